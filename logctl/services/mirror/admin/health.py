"""The health check `mirror`: mirrors into this cluster that do not copy, or copy too slowly, and their causes.

Only the target is read: the findings rest on what the instances last reported.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from enum import Enum, auto
from typing import TYPE_CHECKING, Final

from logctl.admin.contexts.session import Session
from logctl.admin.health.causes.evidence import Backlog, Unexplained, extent_of, severity_of
from logctl.admin.health.causes.hooks import BacklogFilter, HealthReader
from logctl.admin.health.causes.model import Cause, Kind, Remedy, cause, change_remedy, read_remedy
from logctl.admin.health.causes.retention import read_retention
from logctl.admin.health.causes.services import START_MS, starting_finding
from logctl.admin.health.findings import FindingSeverity, HealthFinding, not_permitted
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.client.admin.partition_offsets import spots_at
from logctl.client.deadline import Deadline, now_ms
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Cancelled, LogctlError, OperationFailed
from logctl.services.mirror.model.names import control_topic, mirror_names

if TYPE_CHECKING:
    from logctl.services.mirror.model.control import MirrorControl
    from logctl.services.mirror.model.definition import MirrorDefinition
    from logctl.services.mirror.model.instance_status import InstanceStatus
    from logctl.services.mirror.model.progress import PartitionStop

MIRROR_CHECK: Final = "mirror"
_BEHIND_MS: Final = 300_000
_NEAR_RETENTION_SHARE: Final = 0.75


class MirrorCode(Enum):
    NOT_RUNNING = auto()
    CLUSTER_AWAY = auto()
    STOPPED = auto()
    NEAR_RETENTION = auto()
    BEHIND = auto()
    LEFT_BEHIND = auto()
    DELETED = auto()
    SETTING_WAITS = auto()
    PROBLEM = auto()


_EVENTS: Final[Mapping[Enum | None, tuple[Kind, str]]] = {
    MirrorCode.NOT_RUNNING: ("mirror-stopped", "is not running"),
    MirrorCode.CLUSTER_AWAY: ("mirror-stopped", "waits for a cluster"),
    MirrorCode.STOPPED: ("mirror-stopped", "has stopped partitions"),
    MirrorCode.NEAR_RETENTION: ("mirror-behind", "is near the source's retention"),
    MirrorCode.BEHIND: ("mirror-behind", "is behind"),
    MirrorCode.LEFT_BEHIND: ("service-problem", "leaves selected data behind"),
    MirrorCode.DELETED: ("service-problem", "has lost copied records"),
    MirrorCode.SETTING_WAITS: ("service-problem", "awaits a decision on a setting"),
    MirrorCode.PROBLEM: ("service-problem", "has a problem"),
}
"""A finding's code -> the kind of its cause, and the end of the cause's title."""
_TITLES: Final[Mapping[Enum | None, str]] = {
    MirrorCode.CLUSTER_AWAY: "cannot reach a cluster",
    MirrorCode.NEAR_RETENTION: "may lose uncopied records",
}
"""Where the title ends differently from the cause's name, which scripts read."""


def mirror_findings(session: Session, view: ClusterView, *, is_named: bool) -> list[HealthFinding] | None:
    """Return the findings, or None if no mirror copies to the cluster. A mirror that the user may not read is reported
    only if the check was asked for by name."""
    names = mirror_names(
        [topic.name for topic in session.cluster.refresh(session.deadline, None).topics] if is_named else view.topics
    )
    if not (names or is_named):
        return None
    findings = []
    for name in names:
        try:
            findings += _read_findings(session.cluster, name, session.deadline)
        except AccessDenied as error:
            if is_named:
                right = f"Read on topic {control_topic(name)}"
                findings.append(not_permitted(MIRROR_CHECK, f"mirror {name}", "the mirror health check", error, right))
        except Cancelled:
            raise
        except LogctlError as error:
            findings.append(_finding(name, f"the mirror health check could not run: {error.message}", error.hint))
    return findings


def _read_findings(cluster: Cluster, name: str, deadline: Deadline) -> list[HealthFinding]:
    """The source's retention is taken from the target's topics, or from what the mirror holds back of them."""
    from logctl.services.mirror.admin.setting_reports import source_retentions_ms
    from logctl.services.mirror.model.control import read_control
    from logctl.services.mirror.model.state_topics import MirrorStateLost, check_state_topics

    control = read_control(cluster, name, deadline)
    try:
        check_state_topics(cluster, control, deadline)
    except MirrorStateLost as error:
        return [_finding(name, error.message, error.hint)]
    if control.definition is None or control.phase.is_failed_over:
        return []
    time_ms = now_ms()
    if not control.instances and _is_new(cluster, name, time_ms, deadline):
        return [starting_finding(MIRROR_CHECK, f"mirror {name}")]
    copies = {control.definition.target_topic(topic): topic for topic in _delays_ms(control, time_ms)}
    rules = read_retention(cluster, copies, deadline) if copies else {}
    retention_ms = {copies[copy]: rule.retention_ms for copy, rule in rules.items() if rule.deletes}
    retention_ms |= source_retentions_ms(control) if copies else {}
    return findings_of_mirror(control, retention_ms, time_ms)


def _is_new(cluster: Cluster, name: str, time_ms: int, deadline: Deadline) -> bool:
    """Return whether the first record of the control topic was written within the time that a start may take."""
    first_records, _ = spots_at(cluster, [(control_topic(name), 0)], 0, False, deadline)
    return any(time_ms - timestamp_ms < START_MS for _, timestamp_ms, *_ in first_records.values())


def _finding(name: str, sentence: str, hint: str, code: MirrorCode = MirrorCode.PROBLEM) -> HealthFinding:
    severity = FindingSeverity.INFO if code is MirrorCode.BEHIND else FindingSeverity.WARNING
    return HealthFinding(MIRROR_CHECK, severity, f"mirror {name}", sentence, hint, code=code)


def findings_of_mirror(control: MirrorControl, retention_ms: Mapping[str, int], time_ms: int) -> list[HealthFinding]:
    """Of a mirror that has not failed over. `retention_ms`: by source topic. Pure."""
    name = control.name
    running = [status for status in control.instances.values() if status.is_running(time_ms)]
    findings = [] if running else [_not_running(name, control.instances.values(), time_ms)]
    for side in sorted({status.away for status in running if status.away}):
        hint = f"the mirror continues by itself when the {side} cluster answers"
        if side == "source":
            hint += f"; if the source cluster is lost for good, run {Command('mirror failover --source-lost')}"
        sentence = f"an instance of the mirror cannot reach the {side} cluster"
        findings.append(_finding(name, sentence, hint, MirrorCode.CLUSTER_AWAY))
    findings += [*_stop_findings(control), *_setting_findings(control)]
    findings += _delay_findings(name, _delays_ms(control, time_ms), retention_ms)
    findings += [*_left_behind_findings(control), *_deletion_findings(control)]
    problems = dict.fromkeys(problem for status in running for problem in status.problems)
    return findings + [_finding(name, f"{area}: {problem}", advice) for area, problem, advice in problems]


def _not_running(name: str, instances: Iterable[InstanceStatus], time_ms: int) -> HealthFinding:
    reported_ms = max((status.updated_ms for status in instances), default=None)
    age_ms = None if reported_ms is None else max(0, time_ms - reported_ms)
    since = "" if age_ms is None else f"; the mirror last reported its status {duration_text(age_ms)} ago"
    hint = f"start the mirror with `logctl mirror run`, or delete the mirror with {Command(t'mirror delete {name}')}"
    return _finding(name, f"no instance of the mirror is running{since}", hint, MirrorCode.NOT_RUNNING)


def _stop_findings(control: MirrorControl) -> Iterator[HealthFinding]:
    """A finding for each topic and cause."""
    from logctl.services.mirror.model.control import ACCEPTED_ADVICE, is_accepted

    stops: dict[tuple[str, str], dict[int, PartitionStop]] = {}
    for (topic, number), status in sorted(control.partitions.items()):
        if status.stop is not None:
            stops.setdefault((topic, status.stop.cause.value), {})[number] = status.stop
    for (topic, _), by_number in stops.items():
        first = next(iter(by_number.values()))
        where = f"{topic} ({'partition' if len(by_number) == 1 else 'partitions'} {join_names(by_number)})"
        accepted = all(is_accepted(control, (topic, number), stop) for number, stop in by_number.items())
        can_resume = not accepted and first.awaits_resume
        sentence = f"copying has stopped in topic {where}: {first.problem}"
        finding = _finding(control.name, sentence, ACCEPTED_ADVICE if accepted else first.advice, MirrorCode.STOPPED)
        yield finding._replace(partitions=len(by_number), topic=topic if can_resume else "")


def _left_behind_findings(control: MirrorControl) -> Iterator[HealthFinding]:
    """By the stored account. Console consumers come and go, so groups with reserved names alone are no warning."""
    from logctl.services.mirror.admin.account_report import named_items
    from logctl.services.mirror.model.account import AccountReason
    from logctl.services.mirror.model.account_records import stored_account

    account = stored_account(control)
    items = [item for item in account.undecided() if item.reason is not AccountReason.UNREAD_DELETED] if account else []
    if not items:
        return
    sentence = f"the mirror does not copy the selected {named_items(items, 5)}, so the target lacks records or offsets"
    hint = (
        f"{Command(t'mirror account {control.name}')} shows how to copy each item; to do without an item, add "
        "--exclude or --exclude-group to `logctl mirror run`"
    )
    finding = _finding(control.name, sentence, hint, MirrorCode.LEFT_BEHIND)
    is_harmless = all(item.reason is AccountReason.RESERVED_NAME for item in items)
    yield finding._replace(severity=FindingSeverity.INFO) if is_harmless else finding


def _deletion_findings(control: MirrorControl) -> Iterator[HealthFinding]:
    """By the stored account. The copy's own retention is no fault, unless a group has yet to read the records."""
    from logctl.services.mirror.admin.account_report import deletion_sentence, named_items
    from logctl.services.mirror.model.account_records import stored_account

    account = stored_account(control)
    if account is None or not (topics := account.with_deletions()):
        return
    groups = [item for item in account.undecided() if item.deleted_records]
    sentence = deletion_sentence(topics) + (f"; not yet read by {named_items(groups, 5)}" if groups else "")
    hint = f"a failover loses these records; to copy a topic again, delete its copy, and run {Command('mirror resume')}"
    finding = _finding(control.name, sentence, hint, MirrorCode.DELETED)
    is_intended = not groups and all(item.is_by_retention for item in topics)
    yield finding._replace(severity=FindingSeverity.INFO) if is_intended else finding


def _setting_findings(control: MirrorControl) -> Iterator[HealthFinding]:
    from logctl.services.mirror.admin.setting_reports import decision_hint, waiting_changes

    for topics, sentence in waiting_changes(control):
        yield _finding(control.name, sentence, decision_hint(control.name, topics), MirrorCode.SETTING_WAITS)


def _delays_ms(control: MirrorControl, time_ms: int) -> dict[str, int]:
    """By topic, the age of the oldest record that was not copied at the last report."""
    delays_ms: dict[str, int] = {}
    for (topic, _), status in sorted(control.partitions.items()):
        if status.oldest_uncopied_ms is not None and status.oldest_uncopied_ms >= 0:
            delays_ms[topic] = max(delays_ms.get(topic, 0), time_ms - status.oldest_uncopied_ms)
    return delays_ms


def _delay_findings(name: str, delays_ms: Mapping[str, int], retention_ms: Mapping[str, int]) -> list[HealthFinding]:
    findings = []
    for topic, delay_ms in delays_ms.items():
        if 0 <= (limit_ms := retention_ms.get(topic, -1)) * _NEAR_RETENTION_SHARE <= delay_ms:
            sentence = (
                f"retention may soon delete uncopied records of topic {topic}: the oldest uncopied record is "
                f"{duration_text(delay_ms)} old, and retention.ms is {duration_text(limit_ms)}"
            )
            hint = f"raise retention.ms of topic {topic} on the source cluster until the mirror has caught up"
            findings.append(_finding(name, sentence, hint, MirrorCode.NEAR_RETENTION))
    if late := sorted((topic for topic in delays_ms if delays_ms[topic] >= _BEHIND_MS), key=lambda t: -delays_ms[t]):
        age = duration_text(delays_ms[late[0]])
        sentence = f"the oldest uncopied record is {age} old; {counted(len(late), 'topic')} behind: {join_names(late)}"
        hint = "if the mirror's lag grows, raise --rate of `logctl mirror run`, or start another mirror instance"
        findings.append(_finding(name, sentence, hint, MirrorCode.BEHIND))
    return findings


def without_mirrored_groups(
    cluster: Cluster, topics: Iterable[str], backlogs: Sequence[Backlog], deadline: Deadline
) -> Sequence[Backlog]:
    """Until the failover a mirrored group has no members on the target, and that is no fault. A remedy that resets
    its offsets would keep the mirror from moving the group."""
    from logctl.services.mirror.model.control import read_control

    for name in mirror_names(topics) if any(not backlog.members for backlog in backlogs) else ():
        with suppress(AccessDenied, OperationFailed):
            control = read_control(cluster, name, deadline)
            if (definition := control.definition) is not None and not control.phase.is_failed_over:
                copies = {definition.target_topic(topic) for topic, _ in control.partitions}
                backlogs = [backlog for backlog in backlogs if not _is_mirrored(backlog, definition, copies)]
    return backlogs


def _is_mirrored(backlog: Backlog, definition: MirrorDefinition, copies: set[str]) -> bool:
    from logctl.services.mirror.model.group_rules import is_followed

    reads_copies = all(entry.topic in copies for entry, _ in backlog.partitions)
    return not backlog.members and reads_copies and is_followed(definition, backlog.group)


def mirror_causes(unexplained: Unexplained) -> Iterator[Cause]:
    """A cause for each mirror and kind of event. Pure."""
    events: dict[tuple[str, Enum | None], list[HealthFinding]] = {}
    for finding in unexplained.take(lambda finding: isinstance(finding.code, MirrorCode)):
        events.setdefault((finding.name, finding.code), []).append(finding)
    for (name, code), found in events.items():
        kind, event = _EVENTS[code]
        yield cause(
            kind,
            severity_of(found),
            found[0].subject,
            f"Mirror {name} {_TITLES.get(code, event)}",
            found[0].sentence,
            hint=found[0].hint,
            effects=[finding.sentence for finding in found[1:]],
            remedies=_remedies(name, found),
            variant=event,
            extent=extent_of(found),
        )


def _remedies(name: str, findings: Sequence[HealthFinding]) -> list[Remedy]:
    if findings[0].code is MirrorCode.PROBLEM:
        return [read_remedy("list the mirrors", ["mirror", "list"])]
    if findings[0].code in (MirrorCode.LEFT_BEHIND, MirrorCode.DELETED):
        return [read_remedy("show the account of the source", ["mirror", "account", name])]
    remedies = [read_remedy("show the mirror's status", ["mirror", "status", name])]
    if topics := list(dict.fromkeys(finding.topic for finding in findings if finding.topic)):
        label = "resume despite lost or doubled records"
        remedies.append(change_remedy(label, "mirror resume", topics=topics, mirror=name))
    return remedies


HEALTH_READER: Final = HealthReader(mirror_findings, mirror_causes)
BACKLOG_FILTER: Final = BacklogFilter(without_mirrored_groups)
