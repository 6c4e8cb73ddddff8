"""One step of a member of a streams group towards its target: revoke first, then assign.

Two rules hold at every moment: one member at most runs a task, and a process has one copy at most of a task, because
the copies of a process would share a state directory. A member changes the role of a task that it has without closing
the task: a standby copy stays until the member may run the task, and a revoked active task is a standby copy at once.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace

from logctl.engine.broker.groups.streams.member import STABLE, UNRELEASED, UNREVOKED, StreamsGroupMember
from logctl.engine.broker.groups.streams.tasks import ACTIVE, NO_TASKS, ROLES, STANDBY, Task, TasksByRole
from logctl.wire import errors
from logctl.wire.errors import WireError

Holders = Callable[[Task], Iterable[tuple[int, str]]]
"""Returns the role and the process of each copy of a task that is assigned or being revoked."""


def check_state(member: StreamsGroupMember, owned: TasksByRole | None) -> None:
    """Fence a member whose record has a state of a later release, unless it owns nothing. Raises WireError."""
    if member.state not in (STABLE, UNREVOKED, UNRELEASED) and owned != NO_TASKS:
        message = "The streams group member is in an unknown state. The member must give up all its tasks and rejoin."
        raise WireError(errors.FENCED_MEMBER_EPOCH, message)


def next_step(
    member: StreamsGroupMember, target_epoch: int, target: TasksByRole, holders: Holders, owned: TasksByRole | None
) -> StreamsGroupMember:
    """Return the member after its heartbeat. `owned` are the tasks that the heartbeat reports, if it reports any."""
    if member.has_reached(target_epoch) or (member.state == UNREVOKED and _still_owns(owned, member.revoking)):
        return member
    current = member.assigned
    wanted = [target[role] - current[role] for role in ROLES]
    granted = TasksByRole(
        *(frozenset(task for task in wanted[role] if _is_free(task, role, member, holders)) for role in ROLES)
    )
    kept = TasksByRole(
        current.active & target.active,
        current.standby & (target.standby | target.active) | granted.standby & (current.active | current.warmup),
        current.warmup & (target.warmup | target.active) | granted.warmup & current.standby,
    )
    copies = kept.standby | kept.warmup
    revoking = TasksByRole(current.active - kept.active, current.standby - copies, current.warmup - copies)
    if any(revoking) and _still_owns(owned, revoking):
        epoch = member.epoch + (member.state == UNREVOKED)
        return _moved(member, epoch, UNREVOKED, kept, revoking)
    assigned = kept.united(granted)
    assigned = TasksByRole(assigned.active, assigned.standby - granted.active, assigned.warmup - granted.active)
    return _moved(member, target_epoch, STABLE if list(granted) == wanted else UNRELEASED, assigned, NO_TASKS)


def _still_owns(owned: TasksByRole | None, tasks: TasksByRole) -> bool:
    return owned is None or owned.overlaps(tasks)


def _is_free(task: Task, role: int, member: StreamsGroupMember, holders: Holders) -> bool:
    """Whether the member may get the task in this role now."""
    for held_as, process_id in holders(task):
        if held_as == ACTIVE == role:
            return False
        is_convertible = task in member.assigned[held_as] and (held_as != ACTIVE or role == STANDBY)
        if process_id == member.metadata.process_id and not is_convertible:
            return False
    return True


def _moved(
    member: StreamsGroupMember, epoch: int, state: int, assigned: TasksByRole, revoking: TasksByRole
) -> StreamsGroupMember:
    known = {task: member.task_epochs[task] for task in member.assigned.active}
    return replace(
        member,
        epoch=epoch,
        previous_epoch=member.epoch,
        state=state,
        assigned=assigned,
        revoking=revoking,
        task_epochs={task: known.get(task, epoch) for task in assigned.active | revoking.active},
    )
