"""The actions of the steps of `mirror failover`, and the table of all actions of mirrors. Each can be repeated."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from itertools import chain
from typing import Any, Final

from logctl.admin.changes.action import action
from logctl.admin.changes.events import ExplainedOutcomes, Outcomes, RunningAction, explained
from logctl.admin.contexts.session import Session
from logctl.admin.groups.committed import key
from logctl.admin.listings.wording import counted
from logctl.admin.restoring.closing import seal_topics, unseal_topics
from logctl.client.admin.offsets import Failures
from logctl.client.admin.share_positions import read_offsets
from logctl.client.deadline import Deadline, now_ms, wait_until
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed, StalePlan
from logctl.services.mirror.admin.account import mirror_account
from logctl.services.mirror.admin.account_report import left_out_sentence
from logctl.services.mirror.admin.catch_up import CatchUp, FailoverRefused
from logctl.services.mirror.admin.failover import MoveGroupsArguments, StopArguments, refuse_groups, source_for_failover
from logctl.services.mirror.admin.finding import FoundMirror, read_mirror
from logctl.services.mirror.admin.groups import by_group, group_exceptions, group_loss, is_movable
from logctl.services.mirror.admin.held_back import held_back_digest, held_back_plans
from logctl.services.mirror.admin.left_behind import settle_account
from logctl.services.mirror.admin.partition_progress import running_statuses
from logctl.services.mirror.admin.states import (
    FailoverStage,
    MirrorArguments,
    failover_resource,
    failover_stage,
    group_resource,
    write_stage,
)
from logctl.services.mirror.model.control import ControlReader, ControlWriter, MirrorControl, MirrorPhase, fence_slots
from logctl.services.mirror.model.group_rules import GroupTranslation, share_groups_of
from logctl.services.mirror.model.group_sync import commit_groups, plan_groups
from logctl.services.mirror.model.names import check_mirror_name
from logctl.services.mirror.model.settlement import settle_positions

_INSTANCE_EXIT_S: Final = 5.0
_PROPAGATION_S: Final = 10.0


def _repeat_hint(mirror: str) -> str:
    return f"repeat {Command(t'mirror failover {mirror}')}"


@action("mirror.stop")
def stop_mirror(session: Session, arguments: StopArguments, dry: bool) -> Outcomes | RunningAction:
    check_mirror_name(arguments["mirror"])
    quiet_s = None if arguments["source_lost"] else float(arguments["quiet_s"])
    return {} if dry else _stopping(session, arguments, quiet_s)


def _stopping(session: Session, arguments: StopArguments, quiet_s: float | None) -> RunningAction:
    """`quiet_s` is None if the source is lost."""
    name, source_name, digest = arguments["mirror"], arguments["source"], arguments["held_back"]
    settle = partial(settle_account, session, name, source_name, arguments.get("left", []))
    target, deadline = session.cluster, session.deadline
    mirror, writer = read_mirror(target, name, deadline), ControlWriter(target, name)
    stage = failover_stage(mirror.control)
    _refuse_stale(mirror.control, digest)
    if stage is FailoverStage.STOPPED:
        return {}
    if quiet_s is None:
        settle(None)
        writer.write_phase(MirrorPhase(now_ms(), is_source_lost=True), deadline)
        fence_slots(target, name, deadline)
        settle_positions(target, mirror.definition, deadline)
    else:
        reading = source_for_failover(session, mirror.definition, source_name)
        source, catch_up, closed = reading.cluster, CatchUp(reading, session, mirror), arguments.get("closed", [])
        if stage is FailoverStage.ACTIVE:
            yield from catch_up.wait(quiet_s, deadline)
            refuse_groups(name, plan_groups(source, target, mirror.definition, deadline))
            settle(reading)
            _refuse_stale(_unstopped_control(target, name, deadline), digest)
            writer.write_phase(MirrorPhase(now_ms()), deadline)
        try:
            seal_topics(source, closed, "failover", deadline)
            fence_slots(target, name, deadline)
            settle_positions(target, mirror.definition, deadline)
            if (state := catch_up.check(deadline, is_fenced=True)).pending:
                raise catch_up.refusal(state.pending, state.hint)
            refuse_groups(name, plan_groups(source, target, mirror.definition, deadline, settled=True))
            settle(reading)
        except FailoverRefused as refused:
            deadline.renew()
            unseal_topics(source, closed, "failover", deadline)
            writer.write_phase(MirrorPhase(), deadline)
            _unstopped_control(target, name, deadline)
            hint = (
                "the failover was rolled back, so the mirror is active again (restart `logctl mirror run` if it has "
                f"exited); {refused.hint}"
            )
            raise FailoverRefused(refused.message, hint) from None
        except LogctlError as error:
            error.hint = "; ".join(filter(None, (error.hint, f"the mirror has stopped copying: {_repeat_hint(name)}")))
            raise
    _wait_for_instances(target, name, deadline)
    control = _unstopped_control(target, name, deadline)
    if not control.phase.is_failed_over:
        raise StalePlan(
            f"cannot finish the failover: another command has made mirror {name} active again", _repeat_hint(name)
        )
    _refuse_stale(control, digest)
    write_stage(target, name, FailoverStage.STOPPED, control.phase, deadline)
    return {failover_resource(name): None}


def _unstopped_control(target: Cluster, name: str, deadline: Deadline) -> MirrorControl:
    control = read_mirror(target, name, deadline).control
    if failover_stage(control) >= FailoverStage.STOPPED:
        raise _overtaken(name)
    return control


def _overtaken(name: str) -> StalePlan:
    hint = f"run {Command(t'mirror status {name}')} to see the mirror's state"
    return StalePlan(f"mirror {name} has been failed over by another command", hint)


def _refuse_stale(control: MirrorControl, digest: str) -> None:
    """The later steps apply the settings and ACLs of the preview."""
    if failover_stage(control) is FailoverStage.COMPLETE:
        raise _overtaken(control.name)
    if held_back_digest(control) != digest:
        message = (
            "the source cluster's topic settings or ACLs have changed since the preview, and the failover of "
            f"mirror {control.name} would apply them to the target cluster"
        )
        raise StalePlan(message, _repeat_hint(control.name))


def _wait_for_instances(target: Cluster, name: str, deadline: Deadline) -> None:
    """Fencing does not stop the leader's changes of offsets and settings. An instance that has died never reports its
    end, so the wait is short."""
    deadline.renew()
    reader, patience = ControlReader(target, name), deadline.at_most(_INSTANCE_EXIT_S)
    wait_until(lambda: not running_statuses(reader.read(deadline.at_least(deadline.timeout_s))), patience)
    deadline.renew()


def _stopped_mirror(cluster: Cluster, name: str, deadline: Deadline) -> FoundMirror:
    mirror = read_mirror(cluster, name, deadline)
    if failover_stage(mirror.control) < FailoverStage.STOPPED:
        raise StalePlan(f"the failover cannot continue: mirror {name} has not been stopped", _repeat_hint(name))
    return mirror


@action("mirror.move_groups")
def move_groups(session: Session, arguments: MoveGroupsArguments, dry: bool) -> Outcomes:
    """Groups that an earlier run has recorded are left alone: their consumers may have started on the target."""
    cluster, deadline = session.cluster, session.deadline
    name, planned, is_source_lost = arguments["mirror"], list(arguments["groups"]), arguments["source_lost"]
    if dry:
        return {}
    deadline.renew()
    mirror = _stopped_mirror(cluster, name, deadline)
    definition, phase = mirror.definition, mirror.control.phase
    source = None if is_source_lost else source_for_failover(session, definition, arguments["source"]).cluster
    plan = plan_groups(source, cluster, definition, deadline, settled=True)
    pending = [one for one in plan.translations if one.group not in phase.groups]
    groups = by_group(pending)
    failures = {**plan.failures, **commit_groups(cluster, definition, plan._replace(translations=pending), deadline)}
    moved = _committed_offsets(cluster, name, groups, failures, deadline)
    ControlWriter(cluster, name).write_phase(phase._replace(groups=moved), deadline)
    outcomes = ExplainedOutcomes()
    for group in dict.fromkeys((*planned, *groups)):
        resource, found = group_resource(name, group), groups.get(group, [])
        outcomes[resource] = failures.pop(f"group {group}", None)
        if group in moved:
            outcomes.sentences[resource], outcomes.seen[resource] = _report(found, moved[group], mirror, is_source_lost)
            if group not in planned:
                cluster.warn_operator(f"{outcomes.sentences[resource]} (the preview did not list this group)")
        elif group in phase.groups:
            outcomes.sentences[resource] = (
                f"an earlier run of this failover already moved the offsets of group {group} to the target cluster"
            )
        elif group in planned and outcomes[resource] is None:
            reasons = group_exceptions(group, found) or [f"group {group} has no offsets to move to the target cluster"]
            outcomes[resource] = OperationFailed("; ".join(reasons), _repeat_hint(name))
        for sentence in group_exceptions(group, found) if group not in planned else ():
            if sentence not in arguments["warned"]:
                cluster.warn_operator(sentence)
    if failures:
        outcomes[failover_resource(name)] = next(iter(failures.values()))
    deadline.renew()
    return outcomes


def _committed_offsets(
    target: Cluster, name: str, groups: Mapping[str, Sequence[GroupTranslation]], failures: Failures, deadline: Deadline
) -> dict[str, dict[TopicPartition, int]]:
    """The groups whose translated offsets are seen on the target. Adds the other movable groups to `failures`."""
    wanted = {
        group: {one.target_partition: one.translation.offset for one in found if one.translation and is_movable(one)}
        for group, found in groups.items()
        if f"group {group}" not in failures and any(map(is_movable, found))
    }
    shares = share_groups_of(chain.from_iterable(groups.values()))
    present = read_offsets(target, wanted, shares, failures, deadline)
    moved = {}
    for group, offsets in wanted.items():
        seen = {partition: found.offset for partition, found in present.get(group, {}).items()}
        if seen.items() >= offsets.items():
            moved[group] = offsets
        else:
            message = f"the target cluster does not report the offsets that the failover committed for group {group}"
            failures.setdefault(f"group {group}", OperationFailed(message, _repeat_hint(name)))
    return moved


def _report(
    found: Sequence[GroupTranslation], offsets: Mapping[TopicPartition, int], mirror: FoundMirror, is_source_lost: bool
) -> tuple[str, dict[str, Any]]:
    """The sentence for the operator, and the state for programs."""
    sentence = (
        f"moved the offsets of group {found[0].group} to the target cluster in {counted(len(offsets), 'partition')}"
    )
    state: dict[str, Any] = {"offsets": {key(one): offset for one, offset in sorted(offsets.items())}}
    if not is_source_lost:
        return sentence, state
    loss = group_loss(found, mirror.control)
    return f"{sentence}: {loss.sentence()}", state | loss._asdict()


@action("mirror.complete")
def complete_mirror(session: Session, arguments: MirrorArguments, dry: bool) -> Outcomes:
    cluster, deadline = session.cluster, session.deadline
    name = arguments["mirror"]
    if dry:
        return {}
    _, definition, control = _stopped_mirror(cluster, name, deadline)
    patience = deadline.at_most(min(_PROPAGATION_S, deadline.left_s / 2))
    if not wait_until(lambda: not held_back_plans(session, definition), patience):
        message = (
            f"the failover of mirror {name} is not complete: some topic settings or ACLs of the source cluster "
            "are not yet in effect on the target cluster"
        )
        raise OperationFailed(message, _repeat_hint(name))
    write_stage(cluster, name, FailoverStage.COMPLETE, control.phase, deadline)
    left_out = left_out_sentence(mirror_account(session, read_mirror(cluster, name, deadline), None))
    sentence = f"mirror {name} has failed over: start the clients on the target cluster"
    return explained(failover_resource(name), "; ".join(filter(None, (sentence, left_out))))
