"""Plans `audit share` and `audit unshare`: the team's topics, the mark and the rules."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.operation import Operation, Plan, ReadyPlan
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, Topic, observe
from logctl.admin.contexts.session import Session
from logctl.admin.journal.team_topics import JOURNAL_TOPIC, LEASE_PREFIX, RULES_TOPIC, STATE_TOPIC, TEAM_TOPICS
from logctl.admin.rules.shared_rules import rules_plan
from logctl.admin.team.rights import missing_topic_rights
from logctl.admin.team.switch import SHARING, switch_plan
from logctl.admin.topics.alter import AlterTopic
from logctl.admin.topics.changes import CombinedOperation, CreateTopic, DeleteTopics
from logctl.client.admin.topics import TopicCreation, create_topics
from logctl.client.description import description_of
from logctl.common.advice import Command
from logctl.common.durations import span_ms
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed, UsageError

_HOUR_MS: Final = 3_600_000
_DEFAULT_RETENTION_MS: Final = 90 * 24 * _HOUR_MS
_REPLICAS: Final = 3
_POLICY: Final = "cleanup.policy"
_STAYS_SMALL: Final = {"segment.bytes": str(1 << 20), "delete.retention.ms": str(2 * _HOUR_MS)}
"""Changes read the state topic from its start, and the cleaner never compacts the active segment."""
_REFUSED_VALUES: Final = ("POLICY_VIOLATION", "INVALID_CONFIG", "INVALID_REPLICATION_FACTOR")
_SUMMARY: Final = (
    "readers of these topics see resource names, settings, ACLs, quotas, user and host names; no secrets or records",
    f"a running change holds a group {LEASE_PREFIX}ID, so __consumer_offsets is created if it is missing",
    "with ACLs, give each operator the rights of `acl preset team`",
)


def parse_retention_ms(text: str) -> int:
    """Return the journal's retention.ms for a duration or 'forever'. Raises UsageError."""
    if text in ("forever", "-1"):
        return -1
    if not _HOUR_MS <= (retention_ms := span_ms(text) or 0) < 1 << 62:
        raise UsageError(f"--retention: {text!r} is not a duration of an hour or more", "write 30d, 52w or forever")
    return round(retention_ms)


class ShareJournal(NamedTuple):
    """Make the cluster keep the journal. None keeps the present retention, and the present rules."""

    retention_ms: int | None = None
    rules_path: str | None = None

    def check(self) -> None:
        if self.rules_path == "":
            raise UsageError(
                "the value of --rules is empty", f"{Command('audit unshare --rules-only')} removes the rules"
            )

    def resolve(self, session: Session) -> Operation:
        rules = [] if self.rules_path is None else [ReadyPlan(rules_plan(session, self.rules_path))]
        snapshot = observe(session, SnapshotRequest((JOURNAL_TOPIC, STATE_TOPIC), resources=(SHARING,)))
        snapshot.raise_any_failure()
        if not snapshot.cluster_id:
            raise OperationFailed("cannot share the journal: the cluster reports no id, which each entry must name")
        parts: list[Operation] = []
        if self.retention_ms is not None and JOURNAL_TOPIC in snapshot.topics:
            parts.append(AlterTopic(JOURNAL_TOPIC, settings={"retention.ms": str(self.retention_ms)}))
        if snapshot.states[SHARING] != {"shared": True}:
            return CombinedOperation("share the journal", (*parts, *self._first_steps(session), *rules))
        parts = [*parts, *rules] or [ReadyPlan(Plan("share the journal", notes=("the journal is already shared",)))]
        return parts[0] if len(parts) == 1 else CombinedOperation("change the journal's retention and rules", (*parts,))

    def _first_steps(self, session: Session) -> Iterator[Operation]:
        """Yield the creation or adoption of each topic, and then the writing of the mark."""
        _require_rights(session, "share", (JOURNAL_TOPIC, STATE_TOPIC), ("read", "write"))
        snapshot = observe(session, SnapshotRequest((JOURNAL_TOPIC, STATE_TOPIC), configs=True))
        snapshot.raise_any_failure()
        expiry = {_POLICY: "delete", "retention.ms": str(self.retention_ms or _DEFAULT_RETENTION_MS)}
        for needed, tuning in (
            (CreateTopic(JOURNAL_TOPIC, 1, configs=expiry), {}),
            (CreateTopic(STATE_TOPIC, 2, configs={_POLICY: "compact"}), _STAYS_SMALL),
        ):
            existing = snapshot.topics.get(needed.name)
            yield _adoption(existing, needed) if existing else _creation(session, snapshot, needed, tuning)
        yield ReadyPlan(switch_plan(shared=True)._replace(summary=_SUMMARY))


class UnshareJournal(NamedTuple):
    """Delete the team's topics, or only the rules."""

    rules_only: bool = False

    def check(self) -> None: ...

    def resolve(self, session: Session) -> Operation:
        if self.rules_only:
            return ReadyPlan(rules_plan(session, None))
        title, snapshot = (
            "stop sharing the journal",
            observe(session, SnapshotRequest(TEAM_TOPICS, resources=(SHARING,))),
        )
        for name in TEAM_TOPICS:
            snapshot.raise_failure(name)
        if not snapshot.topics:
            return ReadyPlan(Plan(title, notes=("the journal is not shared",)))
        _require_rights(session, "stop sharing", list(snapshot.topics), ("delete",))
        parts: list[Operation] = [ReadyPlan(rules_plan(session, None))] if RULES_TOPIC in snapshot.topics else []
        if snapshot.states.get(SHARING) == {"shared": True}:
            parts.append(ReadyPlan(switch_plan(shared=False)))
        return CombinedOperation(
            title, (*parts, DeleteTopics((JOURNAL_TOPIC, STATE_TOPIC), if_exists=True, internal=True))
        )


def _require_rights(session: Session, verb: str, topics: Sequence[str], operations: Sequence[str]) -> None:
    """Raise AccessDenied if the change would fail halfway. A read-only login may still preview the change."""
    missing = missing_topic_rights(session.cluster, dict.fromkeys(topics, operations), session.deadline)
    if missing and not session.cluster.is_read_only:
        message = f"cannot {verb} the journal: this user lacks {', '.join(missing)}"
        raise AccessDenied(message, f"use an administrator's login, or add the rights with {Command('acl grant')}")


def _adoption(topic: Topic, needed: CreateTopic) -> Operation:
    """Return a plan without steps that uses an existing topic. Raises OperationFailed if the topic does not fit."""
    present = len(topic.partitions), (topic.configs or {}).get(_POLICY, "delete")
    if present != (wanted := (needed.partitions, needed.configs[_POLICY])):
        shape = "partition count {} and cleanup.policy={}"
        raise OperationFailed(
            f"topic {topic.name} exists with {shape.format(*present)}, but the journal needs {shape.format(*wanted)}",
            f"if nothing uses the topic, run {Command(t'topic delete {topic.name} --internal')}, and then try again",
        )
    remark = f"topic {topic.name} exists, and is used with its settings; entries of other clusters there are ignored"
    return ReadyPlan(Plan(f"use topic {topic.name}", consequences=(warning("team-topic-settings", remark),)))


def _creation(session: Session, snapshot: Snapshot, needed: CreateTopic, tuning: Mapping[str, str]) -> Operation:
    """Return the topic's creation, with the replicas and those further settings that the cluster accepts."""
    description, topic = description_of(session.cluster, session.deadline), needed
    factor = min(_REPLICAS, len(session.cluster.brokers))
    replicated = needed._replace(replication_factor=factor)
    if (description.is_standard or factor == _REPLICAS) and _is_accepted(session, replicated):
        topic, tuning = replicated, {"min.insync.replicas": str(max(1, factor - 1)), **tuning}
    for name, value in tuning.items():
        tuned = topic._replace(configs={**topic.configs, name: value})
        if description.topic_setting(name).is_offered and _is_accepted(session, tuned):
            topic = tuned
    plan = topic.plan(snapshot)
    if not description.is_standard:  # the cluster may ignore the replication factor, so that is not verified
        plan = plan._replace(changes=topic._replace(replication_factor=None).plan(snapshot).changes)
    if left_out := ", ".join(name for name in tuning if name not in topic.configs):
        remark = f"topic {topic.name} keeps the default {left_out}, because this cluster may refuse logctl's values"
        plan = plan.with_consequences([warning("team-topic-settings", remark)])
    return ReadyPlan(plan)


def _is_accepted(session: Session, topic: CreateTopic) -> bool:
    creation = TopicCreation(topic.name, topic.partitions or -1, topic.replication_factor or -1, topic.configs)
    result = create_topics(session.cluster, [creation], session.deadline, validate_only=True)[topic.name]
    return not (isinstance(result, LogctlError) and result.kafka_name in _REFUSED_VALUES)
