"""The health check `tier`: failing tasks of tiered storage, slow uploads, and brokers that differ, with their causes.

Apache Kafka reports neither errors nor a backlog, so there only the replicas of the metadata topic are checked.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from enum import Enum
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import Topic, topics_of
from logctl.admin.contexts.session import Session
from logctl.admin.health.causes.evidence import Unexplained, finding_text, severity_of
from logctl.admin.health.causes.hooks import HealthReader
from logctl.admin.health.causes.model import (
    Cause,
    Kind,
    Remedy,
    brokers_text,
    cause,
    change_remedy,
    positional,
    read_remedy,
)
from logctl.admin.health.findings import FindingSeverity, HealthFinding, not_permitted
from logctl.admin.listings.units import duration_text, size_text
from logctl.admin.listings.wording import counted
from logctl.admin.nodes.cluster_view import ClusterView, unanswered
from logctl.admin.topics.tier_status import (
    BrokerTier,
    PartitionTier,
    TierProblem,
    TierStatus,
    TopicTier,
    tier_status,
    tiered_topics,
)
from logctl.client.deadline import Deadline, now_ms
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Cancelled, LogctlError
from logctl.tier.names import METADATA_TOPIC, URL_SETTING

TIER_CHECK: Final = "tier"
_STALLED_MS: Final = 300_000
_BEHIND_SEGMENTS: Final = 8
_BEHIND_BYTES: Final = 64 << 20
_EFFECTS_SHOWN: Final = 3
_RIGHT: Final = "DescribeConfigs on all topics"


class TierCode(Enum):
    """The value ends the name of the cause, which scripts read. The code of a failed task has the task's name."""

    UPLOAD = "upload"
    READ = "read"
    LOCAL_RETENTION = "local retention"
    FOLLOWER = "follower"
    DELETION = "deletion"
    METADATA = "metadata"
    CONTINUATION = "continuation"
    OTHER = "other"
    STALLED = "stalled"
    BACKLOG = "backlog"
    NO_STORE = "no store"
    OTHER_URL = "other url"
    FEW_REPLICAS = "few replicas"


class _TierEvent(NamedTuple):
    """`start`: of the finding's sentence. `hint`: used where the broker gives none."""

    code: TierCode
    start: str
    kind: Kind
    title: str
    hint: str


_CHECK_STORE: Final = "check that the broker can reach the remote storage, and that its credentials are valid"
_FASTER: Final = (
    "check the speed of the remote storage, and raise remote.log.manager.copy.max.bytes.per.second or "
    "remote.log.manager.copier.thread.pool.size; segments stay on disk until they are uploaded"
)
_TASKS: Final = {
    task: _TierEvent(TierCode(task), start, "tier-failing", title, hint)
    for task, start, title, hint in (
        ("upload", "uploads fail", "Segment uploads to remote storage fail", _CHECK_STORE),
        ("read", "remote reads fail", "Reads from remote storage fail", _CHECK_STORE),
        ("local retention", "local retention fails", "Local retention of tiered topics fails", _CHECK_STORE),
        ("follower", "new replicas cannot start", "New replicas of tiered topics cannot catch up", _CHECK_STORE),
        ("deletion", "deletions fail", "Deletions in remote storage fail", _CHECK_STORE),
        (
            "metadata", "reading or writing the metadata of remote segments fails", "Remote log metadata has errors",
            f"check that {METADATA_TOPIC} has leaders, and that the brokers may read and write it",
        ),
        (
            "continuation", "a log lacks its remote segments", "Logs cannot continue behind their remote segments",
            _CHECK_STORE,
        ),
        ("other", "a task of tiered storage fails", "Tiered storage fails", _CHECK_STORE),
    )
}  # fmt: skip
_STALLED: Final = _TierEvent(
    TierCode.STALLED, "uploads are stalled", "tier-behind", "Remote storage uploads are stalled", _FASTER
)
_BEHIND: Final = _TierEvent(
    TierCode.BACKLOG, "uploads are behind", "tier-behind", "Remote storage uploads are behind", _FASTER
)
_NO_STORE: Final = _TierEvent(
    TierCode.NO_STORE, "the broker has no remote storage", "tier-misconfigured", "A broker has no remote storage",
    f"restart the broker with `logctl up --tier URL`, or with the setting {URL_SETTING}; "
    "until then it cannot serve remote records",
)  # fmt: skip
_OTHER_URL: Final = _TierEvent(
    TierCode.OTHER_URL, f"{URL_SETTING} differs", "tier-misconfigured", "Brokers use different remote storage",
    "restart the brokers so that all use one remote storage URL: a broker cannot read segments stored at another URL",
)  # fmt: skip
_FEW_REPLICAS: Final = _TierEvent(
    TierCode.FEW_REPLICAS, "too few replicas", "tier-misconfigured", "Remote log metadata has too few replicas",
    f"add replicas to topic {METADATA_TOPIC}: without that topic, no broker finds the remote segments",
)  # fmt: skip
_EVENTS: Final[Mapping[Enum | None, _TierEvent]] = {
    event.code: event for event in (*_TASKS.values(), _STALLED, _BEHIND, _NO_STORE, _OTHER_URL, _FEW_REPLICAS)
}


def tier_findings(session: Session, view: ClusterView, *, is_named: bool) -> list[HealthFinding] | None:
    """Return the findings, or None if the cluster has no tiered storage. A missing right is reported only if the check
    was asked for by name; a silent broker is left to the other checks, if they run."""
    # The metadata topic may be hidden from the user, or its creation may be the fault.
    cluster, deadline = session.cluster, session.deadline
    if not (is_named or METADATA_TOPIC in view.topics or view.has_remote_storage):
        return None
    topics = topics_of(cluster, cluster.refresh(deadline, None))[0] if is_named else view.topics
    try:
        status = _read_status(cluster, topics, deadline)
    except Cancelled:
        raise
    except LogctlError as obstacle:
        status = TierStatus({}, [], {"cluster": obstacle})
    findings = findings_of_tier(status, topics, now_ms())
    for error in status.failures.values():
        if is_named and isinstance(error, AccessDenied):
            return [*findings, not_permitted(TIER_CHECK, "cluster", "the tiered storage health check", error, _RIGHT)]
        if (is_named and unanswered(error)) or "cluster" in status.failures:
            sentence = f"the tiered storage health check could not run: {error.message}"
            return [
                *findings,
                HealthFinding(TIER_CHECK, FindingSeverity.WARNING, "cluster", sentence, error.hint, 0, error),
            ]
    return findings


def _read_status(cluster: Cluster, topics: Mapping[str, Topic], deadline: Deadline) -> TierStatus:
    if cluster.offers("DescribeTieredStorage"):
        return tier_status(cluster, None, deadline)
    failures: dict[str, LogctlError] = {}
    least = topics[METADATA_TOPIC].replication_factor if METADATA_TOPIC in topics else None
    safer = [name for name, topic in sorted(topics.items()) if least is not None and topic.replication_factor > least]
    return TierStatus(tiered_topics(cluster, safer, deadline, failures), [], failures)


def findings_of_tier(status: TierStatus, topics: Mapping[str, Topic], time_ms: int) -> list[HealthFinding]:
    """Pure."""
    findings = [*_store_findings(status), *_replica_findings(status, topics)]
    for broker in status.brokers:
        findings += _failure_findings(f"broker {broker.broker}", broker.problems)
    for name, topic in status.topics.items():
        findings += _failure_findings(f"topic {name}", topic.problems)
        findings += _delay_findings(topic, time_ms)
    return findings


def _finding(event: _TierEvent, subject: str, rest: str, partitions: int = 0) -> HealthFinding:
    return HealthFinding(
        TIER_CHECK, FindingSeverity.WARNING, subject, event.start + rest, event.hint, partitions, code=event.code
    )


def _failure_findings(subject: str, problems: Sequence[TierProblem]) -> Iterator[HealthFinding]:
    """A finding for each task. Records that cannot be read now are critical."""
    by_task: dict[str, list[TierProblem]] = {}
    for problem in problems:
        if problem.task != "settings":  # `_store_findings` reports the missing store
            by_task.setdefault(problem.task, []).append(problem)
    for task, failed in by_task.items():
        event, first = _TASKS.get(task, _TASKS["other"]), failed[0]
        count = len({problem.place for problem in failed if problem.place is not None})
        where = f" in {counted(count, 'partition')} on {brokers_text({one.broker for one in failed})}" if count else ""
        is_unreadable = task in ("read", "continuation") or (task == "metadata" and bool(count))
        yield _finding(event, subject, f"{where}: {first.message}", count)._replace(
            severity=FindingSeverity.CRITICAL if is_unreadable else FindingSeverity.WARNING,
            hint=first.hint or event.hint,
            topic=first.place[0] if first.place and first.advises_verify() else "",
        )


def is_upload_stuck(partition: PartitionTier, time_ms: int) -> bool:
    """Whether uploads fail or are stalled, or a replica cannot remove the uploaded segments."""
    fails = any(problem.task in ("upload", "local retention") for problem in partition.problems)
    return fails or _waited_ms(partition, time_ms) >= _STALLED_MS


def _waited_ms(partition: PartitionTier, time_ms: int) -> int:
    return 0 if partition.waiting_since_ms is None else time_ms - partition.waiting_since_ms


def _delay_findings(topic: TopicTier, time_ms: int) -> Iterator[HealthFinding]:
    """Of the partitions whose uploads are due and report no error. A backlog is a warning once the disk holds nothing
    else, because local retention then has no segment to remove."""
    due = [one for one in topic.partitions if one.waiting_since_ms is not None and topic.uploads]
    due = [one for one in due if not any(problem.task == "upload" for problem in one.problems)]
    if stalled := [one for one in due if _waited_ms(one, time_ms) >= _STALLED_MS]:
        waited = duration_text(max(_waited_ms(one, time_ms) for one in stalled))
        rest = f" in {counted(len(stalled), 'partition')}: no progress for {waited}; {_backlog(stalled)}"
        yield _finding(_STALLED, f"topic {topic.name}", rest, len(stalled))
    if behind := [one for one in due if _waited_ms(one, time_ms) < _STALLED_MS and _is_far_behind(one)]:
        is_held = any((one.tiered_end_offset or 0) <= (one.local_start_offset or 0) for one in behind)
        rest = f" in {counted(len(behind), 'partition')}: {_backlog(behind)}"
        found = _finding(_BEHIND, f"topic {topic.name}", rest, len(behind))
        yield found if is_held else found._replace(severity=FindingSeverity.INFO)


def _is_far_behind(partition: PartitionTier) -> bool:
    return (partition.backlog_segments or 0) >= _BEHIND_SEGMENTS and (partition.backlog_bytes or 0) >= _BEHIND_BYTES


def _backlog(partitions: Sequence[PartitionTier]) -> str:
    return f"the remote storage upload backlog is {size_text(sum(one.backlog_bytes or 0 for one in partitions))}"


def _store_findings(status: TierStatus) -> Iterator[HealthFinding]:
    """A missing store is only information while no topic is tiered, as during the restarts that add the store."""
    by_url: dict[str, list[BrokerTier]] = {}
    is_expected = bool(status.topics) or any(broker.has_store for broker in status.brokers)
    for broker in status.brokers:
        if broker.url is not None:
            by_url.setdefault(broker.url, []).append(broker)
        elif is_expected and not broker.has_store:
            rest = ", but holds replicas of tiered topics" if broker.problems else ""
            found = _finding(_NO_STORE, f"broker {broker.broker}", rest)
            yield found if status.topics or broker.problems else found._replace(severity=FindingSeverity.INFO)
    if len(by_url) > 1:
        urls = (f"{url} on {brokers_text(one.broker for one in brokers)}" for url, brokers in by_url.items())
        yield _finding(_OTHER_URL, "cluster", f" between brokers: {'; '.join(urls)}")


def _replica_findings(status: TierStatus, topics: Mapping[str, Topic]) -> Iterator[HealthFinding]:
    if METADATA_TOPIC in topics:
        least = topics[METADATA_TOPIC].replication_factor
        factors = {name: topics[name].replication_factor for name in status.topics if name in topics}
        if (wanted := max(factors.values(), default=0)) > least:
            safest = max(factors, key=factors.__getitem__)
            rest = f": {METADATA_TOPIC} has {least} per partition, while the tiered topic {safest} has {wanted}"
            found = _finding(_FEW_REPLICAS, f"topic {METADATA_TOPIC}", rest)
            command = Command(t"topic alter {METADATA_TOPIC} --replication-factor {wanted}")
            yield found._replace(hint=f"run {command} to {found.hint}", wanted_replicas=wanted)


def tier_causes(unexplained: Unexplained) -> Iterator[Cause]:
    """A cause for each kind of event, however many topics and brokers it concerns. Pure."""
    events: dict[_TierEvent, list[HealthFinding]] = {}
    for finding in unexplained.take_check(TIER_CHECK):
        events.setdefault(_EVENTS[finding.code], []).append(finding)
    if _FEW_REPLICAS in events:
        same = "internal-topics", f"topic {METADATA_TOPIC}"
        events[_FEW_REPLICAS] += unexplained.take(lambda finding: (finding.check, finding.subject) == same)
    for event, (first, *others) in events.items():
        hidden = len(others) - _EFFECTS_SHOWN
        yield cause(
            event.kind,
            severity_of([first, *others]),
            "cluster" if others else first.subject,
            event.title,
            finding_text(first),
            hint=first.hint,
            effects=[*map(finding_text, others[:_EFFECTS_SHOWN]), *[counted(hidden, "more finding")] * (hidden > 0)],
            remedies=_remedies(event, [first, *others]),
        ) | {"name": f"{event.kind} {event.code.value}"}


def _remedies(event: _TierEvent, found: Sequence[HealthFinding]) -> list[Remedy]:
    if event is _FEW_REPLICAS:
        wanted = str(found[0].wanted_replicas)
        label = f"add replicas to {METADATA_TOPIC}"
        return [change_remedy(label, "reassign execute", replication_factor={METADATA_TOPIC: wanted})]
    topics = [finding.name for finding in found if finding.partitions]
    remedies = [status_remedy(topics[0] if len(topics) == 1 else None)]
    if damaged := [finding.topic for finding in found if finding.topic]:
        remedies.append(read_remedy("verify the remote segments", ["tier", "verify", *positional(damaged[0])]))
    return remedies


def status_remedy(topic: str | None) -> Remedy:
    words = ["--partitions", *positional(topic)] if topic else []
    return read_remedy("show the state of tiered storage", ["tier", "status", *words])


HEALTH_READER: Final = HealthReader(tier_findings, tier_causes)
