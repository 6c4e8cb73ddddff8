"""Offsets that clients commit after logctl has changed a group: an overwritten reset, and an undo that comes late."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from logctl.admin.changes.aims import contested
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Remains
from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import Snapshot, State
from logctl.admin.changes.state_check import ChangeState, agrees, standing_of
from logctl.admin.contexts.session import ClusterTarget, Session
from logctl.admin.groups.changes import group_states
from logctl.admin.groups.committed import place
from logctl.admin.groups.operations import is_live
from logctl.admin.listings.wording import join_names
from logctl.admin.partitions.partitions import place_text
from logctl.client.admin.group_kinds import SHARE
from logctl.client.deadline import Backoff, Deadline
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, StalePlan
from logctl.common.system import shell_words

_LONGEST_INTERVAL_S: Final = 12.0
"""The next commit of a client that commits less often is not waited for."""


def check_offsets(plan: Plan, session: Session) -> Iterator[Remains]:
    """Wait for the next commit of each client that was committing without membership, and yield the changes that such
    a commit has overwritten. A group that has members again was started after the change, and commits rightly."""
    warnings = contested(plan)
    pending = {change.resource.name: change for change in plan.changes if change.resource in warnings}
    intervals_s = {resource.name: entry.fields["interval_s"] for resource, entry in warnings.items()}
    waits_s = (1.5 * interval_s + 1 for interval_s in intervals_s.values() if interval_s <= _LONGEST_INTERVAL_S)
    watch, backoff = Deadline(max(waits_s, default=0), whole=session.deadline), Backoff()
    while pending:
        session.deadline.renew()
        states, failures = group_states(session.cluster, tuple(pending), session.deadline)
        for failure in failures.values():
            raise failure
        for name, change in list(pending.items()):
            if is_live(states.get(name)):
                del pending[name]
            elif not agrees(states.get(name), change.after):
                del pending[name]
                yield _overwritten(change, states.get(name))
        if watch.expired:
            break
        backoff.pause(watch)
    for name, change in pending.items():
        if intervals_s[name] > _LONGEST_INTERVAL_S:
            yield Remains(warnings[change.resource])


def _overwritten(change: Change, seen: State) -> Remains:
    name = change.resource.name
    message = f"a client that is not a member has overwritten the change of group {name}: {_moved(change, seen)}"
    advice = f"stop the client whose group.id is {name}, then repeat the command"
    return Remains(warning("offsets-overwritten", message, advice, group=name), fails=True)


def _moved(change: Change, seen: State) -> str:
    """Name the offsets that are not as the change has left them: 'orders:0 is at 57'."""
    now = (seen or {}).get("offsets", {})
    wanted = dict.fromkeys(now) if change.after is None else change.after.get("offsets", {})
    moved = (key for key, offset in wanted.items() if now.get(key) != offset)
    return join_names(f"{place_text(place(key))} is at {now.get(key, 'no offset')}" for key in moved)


def refuse_late_undo(changes: Sequence[Change], snapshot: Snapshot, target: ClusterTarget) -> None:
    """Raise StalePlan if a group has committed since these changes, and OperationFailed if a group's members prevent
    the undo. The hint has the reset that restores the old offsets."""
    moved = [
        f"group {change.resource.name} has committed since the change ({offsets})"
        for change in changes
        if (seen := snapshot.states.get(change.resource)) and standing_of(change, seen) is ChangeState.MOVED
        if (offsets := _moved(change, seen))
    ]
    live = [change.resource.name for change in changes if _is_held(change, snapshot.states.get(change.resource))]
    if moved:
        hint = f"there were no offsets before the change; {Command('group delete-offsets')} removes the present offsets"
        if command := _reset_command(changes, target, remove_members=False):
            hint = f"to return to the old offsets anyway, stop the consumers and run: {command}"
        raise StalePlan(f"{join_names(moved)}, so an undo would skip or repeat records", hint)
    if live:
        hint = "stop the consumers, then repeat the undo"
        if command := _reset_command(changes, target, remove_members=True):
            hint += f"; or, to remove the members and return to the old offsets, run: {command}"
        groups = join_names(f"group {name} has members" for name in live)
        raise OperationFailed(f"{groups}, and an undo can change only the offsets of an empty group", hint)


def _is_held(change: Change, seen: State) -> bool:
    """Return whether the group has members, so that its coordinator would refuse the undo. Such a group accepts only
    the deletion of offsets that no member reads."""
    if seen is None or not is_live(seen) or seen["type"] == SHARE:
        return False
    if change.before is None:
        return True
    old, now = change.before.get("offsets", {}), seen["offsets"]
    added = ((change.after or {}).get("offsets", {}).keys() - old.keys()) & now.keys()
    return any(now.get(key) != offset for key, offset in old.items()) or not added.isdisjoint(seen["reads"])


def _reset_command(changes: Sequence[Change], target: ClusterTarget, *, remove_members: bool) -> str:
    """Return the command that sets the offsets from before these changes, or '' if there were none."""
    old = {change.resource.name: (change.before or {}).get("offsets", {}) for change in changes}
    rows = [(name, *place(key), offset) for name in old for key, offset in old[name].items() if offset is not None]
    if not rows:
        return ""
    groups = list(dict.fromkeys(row[0] for row in rows))
    arguments = {"groups": groups, "from_file": "-", "remove_members": remove_members}
    reset = find("group", "reset").advised(arguments, target)
    return f"{shell_words.print_lines([','.join(map(str, row)) for row in rows])} | {reset.line} -y"
