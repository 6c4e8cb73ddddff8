"""Plans `mirror failover`: stop the mirror, move the groups, apply what was held back, and record the completion.

The translated offsets are not part of the plan: they are final only when the mirror has stopped. The first step is
about every resource of the plan, so nothing else is done if that step fails.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple, NotRequired

from logctl.admin.acls.rules import rule_of
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Risk, Step
from logctl.admin.changes.snapshot import SnapshotRequest
from logctl.admin.configs.changes import alter_settings
from logctl.admin.contexts.protection import is_read_only
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import time_text
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.admin.restoring.closing import FAILED
from logctl.client.admin.configs import Entity
from logctl.client.deadline import now_ms
from logctl.client.validation import may_validate
from logctl.common.durations import parse_duration_s
from logctl.common.errors import DeadlineExceeded, Unreachable, UsageError
from logctl.services.mirror.admin.account import mirror_account
from logctl.services.mirror.admin.account_report import account_lines, account_warnings, named_items
from logctl.services.mirror.admin.catch_up import CatchUp, FailoverRefused, follow_hint
from logctl.services.mirror.admin.finding import FoundMirror, find_mirror, kept_source, read_mirror
from logctl.services.mirror.admin.group_handover import handover_plans
from logctl.services.mirror.admin.groups import by_group, group_exceptions, group_loss, is_movable
from logctl.services.mirror.admin.held_back import (
    acl_warnings,
    held_back_digest,
    held_back_plans,
    wait_for_last_changes,
)
from logctl.services.mirror.admin.left_behind import (
    chosen_items,
    decision_plan,
    leave_labels,
    parse_leave,
    refuse_undecided,
)
from logctl.services.mirror.admin.partition_progress import running_statuses
from logctl.services.mirror.admin.setting_reports import waiting_lines
from logctl.services.mirror.admin.states import (
    FailoverStage,
    MirrorArguments,
    PlannedMirrorChange,
    failover_resource,
    failover_stage,
    failover_state,
    group_resource,
    irreversible_plan,
)
from logctl.services.mirror.admin.status import mirror_problems, reported_losses
from logctl.services.mirror.model.account import AccountKind, AccountReason, ItemKey, SourceAccount
from logctl.services.mirror.model.account_records import left_items
from logctl.services.mirror.model.acls import narrowed_acls
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_rules import unmoved_groups
from logctl.services.mirror.model.group_sync import GroupsPlan, plan_groups
from logctl.services.mirror.model.instance_status import copies_as_0_4, has_denied_extras, refuse_old_instances
from logctl.services.mirror.model.selection import is_selected
from logctl.services.mirror.model.topic_records import stored_topics
from logctl.wire.closed_topics import SEAL_SETTINGS

_QUIET_PERIOD: Final = "2s"
_SEAL_TEXT: Final = " and ".join(f"{name}={value}" for name, value in SEAL_SETTINGS.items())


class FailoverArguments(MirrorArguments):
    source: str | None
    source_lost: bool


class StopArguments(FailoverArguments):
    held_back: str  # the digest of the held-back settings and ACLs
    quiet_s: NotRequired[float]  # unless the source is lost
    closed: NotRequired[list[str]]  # the source's topics that get a seal
    left: NotRequired[list[str]]  # the items of --leave, as KIND:NAME
    diff: NotRequired[list[str]]  # the account of the source


class MoveGroupsArguments(FailoverArguments):
    groups: list[str]
    diff: list[str]
    warned: list[str]


class FailOverMirror(NamedTuple):
    mirror: str | None = None
    source: str | None = None
    is_source_lost: bool = False
    quiet_period: str | None = None
    leave: tuple[str, ...] = ()
    leaves_open: bool = False

    def check(self) -> None:
        for option, value in (("--from", self.source), ("--quiet-period", self.quiet_period)):
            if value is not None and self.is_source_lost:
                hint = f"leave out {option} or --source-lost"
                raise UsageError(f"{option} cannot be combined with --source-lost", hint)
        if self.quiet_period is not None:
            parse_duration_s(self.quiet_period)
        parse_leave(self.leave)

    def resolve(self, session: Session) -> PlannedMirrorChange:
        target, deadline, mirror = session.cluster, session.deadline, find_mirror(session, self.mirror)
        name, phase, stage = mirror.name, mirror.control.phase, failover_stage(mirror.control)
        title = f"fail over mirror {name}"
        if stage is FailoverStage.COMPLETE:
            note = f"mirror {name} already failed over to the target cluster at {time_text(phase.failed_over_ms)}"
            plan = self._late_decision(session, mirror)
            return PlannedMirrorChange(plan._replace(title=title, notes=() if plan.steps else (note,)))
        is_source_lost = self.is_source_lost or phase.is_source_lost
        if stage is FailoverStage.ACTIVE and not is_source_lost:
            refuse_old_instances(mirror.control.instances.values(), now_ms())
        arguments: FailoverArguments = {"mirror": name, "source": self.source, "source_lost": is_source_lost}
        reading = None if is_source_lost else source_for_failover(session, mirror.definition, self.source)
        source = None if reading is None else reading.cluster
        groups = plan_groups(source, target, mirror.definition, deadline)
        account, left = self._decided_account(session, mirror, reading)
        warnings = _loss_warnings(session, mirror, account) if source is None else []
        warnings += account_warnings(account, {str(rule_of(acl)) for acl in narrowed_acls(mirror.control)})
        warnings += [warning("unknown", f"{subject}: {error.message}") for subject, error in groups.failures.items()]
        if reading is not None and stage is FailoverStage.ACTIVE:
            refuse_groups(name, groups, is_copied=False)
            catch_up = CatchUp(reading, session, mirror)
            warnings += _problem_warnings(mirror, catch_up.check(deadline).deleted_topics)
            if changed := wait_for_last_changes(session, reading.cluster, mirror.definition):
                raise catch_up.refusal(changed, follow_hint(name))
            mirror = read_mirror(target, name, deadline)
        if stage is FailoverStage.ACTIVE:
            from logctl.services.mirror.admin.record_schemas import schema_warnings

            warnings += schema_warnings(session, reading, mirror, account.mirrored_topics())
        warnings += (warning("source-settings-wait", line) for line in waiting_lines(mirror.control))
        warnings += [*acl_warnings(source, target, mirror, deadline), *_uncopied_warnings(mirror, account)]
        digest = held_back_digest(mirror.control)
        stopping = StopArguments(mirror=name, source=self.source, source_lost=is_source_lost, held_back=digest)
        stopping["left"] = leave_labels(left)
        stopping["diff"] = account_lines(account, f"`mirror account {name}`")
        if reading is not None and stage is not FailoverStage.STOPPED and not self.leaves_open:
            stopping["closed"] = _topics_to_close(reading, mirror, warnings)
        stops = () if stage is FailoverStage.STOPPED else (self._stop_step(stopping),)
        plans = [
            Plan("", steps=stops, consequences=tuple(warnings)),
            decision_plan(name, () if stops else left - left_items(mirror.control)),
            _groups_plan(mirror, groups, arguments),
            *handover_plans(session, source, mirror, groups),
            *held_back_plans(session, mirror.definition),
            _completion_plan(name, stage),
        ]
        return PlannedMirrorChange(irreversible_plan(title, plans))

    def _decided_account(
        self, session: Session, mirror: FoundMirror, reading: Session | None
    ) -> tuple[SourceAccount, set[ItemKey]]:
        """The account with the operator's decisions, and the items that are left. Raises FailoverRefused for an
        undecided item, unless the mirror has stopped for good."""
        account = mirror_account(session, mirror, reading)
        left = left_items(mirror.control) | chosen_items(account, self.leave)
        if failover_stage(mirror.control) < FailoverStage.STOPPED:
            refuse_undecided(session, mirror.definition, account, left, self.source, is_source_lost=reading is None)
        session.deadline.renew()
        return account.leaving(left), left

    def _late_decision(self, session: Session, mirror: FoundMirror) -> Plan:
        """The plan of --leave after a complete failover."""
        if not self.leave:
            return Plan("")
        is_lost = self.is_source_lost or (mirror.control.phase.is_source_lost and self.source is None)
        reading = None if is_lost else source_for_failover(session, mirror.definition, self.source)
        return decision_plan(
            mirror.name, self._decided_account(session, mirror, reading)[1] - left_items(mirror.control)
        )

    def _stop_step(self, arguments: StopArguments) -> Step:
        name = arguments["mirror"]
        if arguments["source_lost"]:
            sentence = f"stop mirror {name} permanently, and give up the records that it has not copied"
            return Step("mirror.stop", sentence, arguments, Risk.DESTRUCTIVE)
        sentence = f"wait until mirror {name} has copied every record, then stop the mirror permanently"
        if closed := arguments.get("closed"):
            sentence += (
                f", and close {with_noun('topic', closed, 5)} on the source cluster until a failback, with "
                f"{_SEAL_TEXT}: {FAILED}"
            )
        quiet_s = parse_duration_s(self.quiet_period or _QUIET_PERIOD)
        return Step("mirror.stop", sentence, StopArguments({**arguments, "quiet_s": quiet_s}), Risk.DISRUPTIVE)


def _topics_to_close(source: Session, mirror: FoundMirror, warnings: list[Consequence]) -> list[str]:
    """Return the mirrored topics of the source, or none and a harm if they cannot be closed."""
    cluster, deadline = source.cluster, source.deadline
    names = sorted(topic for topic in stored_topics(mirror.control) if is_selected(mirror.definition, topic))
    names = [topic.name for topic in cluster.refresh(deadline, names).topics if topic.partitions] if names else []
    if not names:
        return []
    if is_read_only(source.target, source.connection_settings):
        obstacle = "a read-only context protects that cluster"
    elif not may_validate(cluster, deadline):
        obstacle = "that cluster may refuse or ignore the settings"
    else:
        changes = {Entity("topic", name): SEAL_SETTINGS for name in names}
        refusals = filter(None, alter_settings(cluster, changes, deadline, True).values())
        obstacle = next((error.message for error in refusals), "")
    if not obstacle:
        return names
    message = (
        f"the source's topics cannot be closed, so a producer could still write there, and lose its records: {obstacle}"
    )
    warnings.append(warning("source-left-open", message, "name a login with AlterConfigs on these topics with --from"))
    return []


def source_for_failover(session: Session, definition: MirrorDefinition, source: str | None) -> Session:
    try:
        return kept_source(session, definition, source)
    except (DeadlineExceeded, Unreachable) as error:
        raise Unreachable(
            f"cannot reach the source cluster of mirror {definition.name}: {error.message}",
            "name the source cluster with --from; if that cluster is lost, fail over with --source-lost",
        ) from error


def refuse_groups(name: str, groups: GroupsPlan, *, is_copied: bool = True) -> None:
    """Raises unless the offsets of all groups on the source are known, are final, and can be moved. `is_copied` as for
    `unmoved_groups`."""
    for failure in groups.failures.values():
        raise failure
    if active := sorted({one.group for one in (*groups.translations, *groups.unstarted) if one.is_active_on_source}):
        subject = f"group {active[0]} has" if len(active) == 1 else f"groups {join_names(active, 10)} have"
        raise FailoverRefused(
            f"cannot fail over mirror {name}: {subject} members on the source cluster",
            "stop the consumers on the source cluster first, "
            "or exclude their groups with `logctl mirror run --exclude-group`",
        )
    for _, problem, advice in unmoved_groups(groups.translations, is_copied=is_copied):
        raise FailoverRefused(f"cannot fail over mirror {name}: {problem}", advice)


def _completion_plan(name: str, stage: FailoverStage) -> Plan:
    """As a disruptive step, this step is skipped after any failure."""
    resource, sentence = failover_resource(name), f"mark the failover of mirror {name} as complete"
    change = Change(resource, failover_state(stage), failover_state(FailoverStage.COMPLETE))
    step = Step("mirror.complete", sentence, MirrorArguments(mirror=name), Risk.DISRUPTIVE, (resource,))
    return Plan("", (change,), (step,), wants=SnapshotRequest(resources=(resource,)))


def _problem_warnings(mirror: FoundMirror, deleted_topics: list[str]) -> Iterator[Consequence]:
    for topic in deleted_topics:
        message = f"topic {topic} was deleted on the source cluster; its copy may be incomplete"
        yield warning("source-topic-deleted", message, topic=topic)
    yield from (warning("mirror-problem", text) for text in mirror_problems(mirror.control, with_groups=False))


def _uncopied_warnings(mirror: FoundMirror, account: SourceAccount) -> list[Consequence]:
    """Name the items that the failover cannot wait for, because of the mirror's release or its rights."""
    kinds = AccountKind.ACL, AccountKind.SUBJECT, AccountKind.SETTING
    lacking = [item for item in account.items if item.kind in kinds and item.reason is AccountReason.NOT_YET]
    extras = [item for item in lacking if item.kind is not AccountKind.ACL]
    if extras and has_denied_extras(mirror.control.instances.values(), now_ms()):
        return [
            warning(
                "items-not-copied",
                f"the mirror has not copied {named_items(extras)}: the target's registry has denied some of its "
                "writes; set these items up on the target",
            )
        ]
    if not lacking or not copies_as_0_4(mirror.control.instances.values(), now_ms()):
        return []
    return [
        warning(
            "items-not-copied",
            f"the mirror has not copied {named_items(lacking)}: its release leaves out transactional ids, the subjects "
            "of other topics and most settings of the registry; restart `logctl mirror run` with this release before "
            "the failover, or set these items up on the target",
        )
    ]


def _loss_warnings(session: Session, mirror: FoundMirror, account: SourceAccount) -> list[Consequence]:
    warnings = [warning("uncopied-records-lost", text) for text in reported_losses(session, mirror, account)]
    running = running_statuses(mirror.control)
    if running and not any(status.away for status in running):
        warnings.append(
            warning(
                "source-still-reached",
                "the mirror still reaches the source cluster",
                "leave out --source-lost to lose no records",
            )
        )
    return warnings


def _groups_plan(mirror: FoundMirror, groups: GroupsPlan, arguments: FailoverArguments) -> Plan:
    """The step is there even without groups, because a group may commit its first offset before the mirror stops."""
    pending = by_group(one for one in groups.translations if one.group not in mirror.control.phase.groups)
    moved = {name: found for name, found in pending.items() if any(map(is_movable, found))}
    resources = tuple(group_resource(mirror.name, group) for group in moved)
    lines = [
        f"group {group}: {counted(sum(map(is_movable, found)), 'partition')}"
        + (f"; {group_loss(found, mirror.control).sentence()}" if arguments["source_lost"] else "")
        for group, found in moved.items()
    ]
    warnings = tuple(
        warning("group-moves-inexactly", sentence, group=group)
        for group, found in pending.items()
        for sentence in group_exceptions(group, found)
    )
    step = Step(
        "mirror.move_groups",
        f"commit the translated offsets of {counted(len(moved), 'group')} on the target cluster",
        MoveGroupsArguments(
            {**arguments, "groups": list(moved), "diff": lines, "warned": [entry.message for entry in warnings]}
        ),
        about=resources or (failover_resource(mirror.name),),
    )
    changes = tuple(Change(resource, None, {}) for resource in resources)
    return Plan("", changes, (step,), consequences=warnings, wants=SnapshotRequest(resources=resources))
