"""Compaction of topics: how dirty their logs are, and having them cleaned now.

Theory of operation
-------------------
Nodes of logctl have requests for both (DescribeCompaction, CompactPartitions). Each broker cleans its own replicas, so
all that hold one are asked.

Apache Kafka and others offer neither. There the sizes and settings of the logs are all that is known, and the trigger
changes settings for a while (`cleaner_settings.py`).
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.effect import on_each
from logctl.admin.changes.events import Event, ExplainedOutcomes, Outcomes, Progressed, RunningAction
from logctl.admin.changes.operation import Change, Operation, Plan, Risk, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.compaction.cleaner_settings import (
    LAG_ADVICE,
    SLOW,
    TEMPORARY,
    TEMPORARY_TEXT,
    HurryArguments,
    LogSizes,
    OpenTrigger,
    compaction_of,
    open_triggers,
    operator_settings,
    partitions_left,
    refuse_running,
    replicas_left,
    restore,
    trigger_by_settings,
    trigger_support,
    triggered,
)
from logctl.admin.compaction.erasure import prove_erasure, write_tombstones
from logctl.admin.compaction.replicas import DOWN, AssignedReplica, assigned_replicas, replica_sizes
from logctl.admin.compaction.segment_roll import marker_obstacle
from logctl.admin.contexts.session import Session
from logctl.admin.journal.lease_wait import wait_for_leases
from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import counted
from logctl.admin.partitions.partitions import place_text
from logctl.client.admin.cluster import denied_topics, unmanaged_team_topics
from logctl.client.admin.configs import Config, Entity, describe_each
from logctl.client.admin.storage import compact_partitions, describe_compaction
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.names import TEAM_TOPICS, unknown_topics
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster, refusal, refusal_in
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed, UsageError
from logctl.common.patterns import is_pattern, matching, refuse_regexes, report_patterns
from logctl.security.secrets import Secret
from logctl.wire import errors

if TYPE_CHECKING:
    from logctl.wire.messages.describe_compaction import CompactionPartition

HELD_BY: Final = ("", "active segment", "last stable offset", "min.compaction.lag.ms")
_RELEASED_BY: Final = {
    "last stable offset": "repeat the command when open transactions have ended and the replicas are in sync",
    "min.compaction.lag.ms": LAG_ADVICE,
}
_POLICY: Final = "cleanup.policy"
_RATIO: Final = "min.cleanable.dirty.ratio"
_AT_REST: Final = ("clean", "held")
_PAUSE_S: Final = 0.3


class TriggerArguments(TypedDict):
    places: list[list[Any]]  # [topic, partition]
    waits: bool


class CompactedReplica(NamedTuple):
    """A replica of a compacted partition. None: the broker does not report it. `state` in a few words."""

    place: TopicPartition
    broker: int
    is_leader: bool
    state: str
    size_bytes: int | None
    dirty_bytes: int | None = None
    held_bytes: int | None = None
    held_by: str | None = None
    dirty_ratio: float | None = None
    min_dirty_ratio: float | None = None
    first_dirty_offset: int | None = None
    end_offset: int | None = None
    last_cleaned_ms: int | None = None
    failure: str | None = None


class CompactionStatus(NamedTuple):
    """The compaction state of replicas. `is_exact`: brokers have reported it; otherwise it comes from sizes and
    settings."""

    replicas: list[CompactedReplica]
    failures: dict[str, LogctlError]
    is_exact: bool


# ---- looking ----


def compaction_status(
    cluster: Cluster, topics: Sequence[str], deadline: Deadline, *, only_reported: bool = False
) -> CompactionStatus:
    """Return the compaction state of the replicas of these topics, or of all compacted topics if none is named. Raises
    OperationFailed for a topic that does not exist, or is not compacted. A shell pattern selects among the compacted
    topics. `only_reported`: on logctl nodes, leave out the replicas that no broker has reported."""
    if topics and not (topics := _selected(cluster, topics, deadline)):
        return CompactionStatus([], {}, is_exact=True)
    names = _existing(cluster, topics, deadline)
    if cluster.offers("DescribeCompaction"):
        status = _reported(cluster, names if topics else None, deadline)
        for name in denied_topics(cluster, topics, deadline) if topics else ():
            status.failures[name] = refusal(f"cannot describe topic {name}", errors.TOPIC_AUTHORIZATION_FAILED)
        omitted = set(TEAM_TOPICS).difference(names)
        reported = status.replicas
        if not only_reported:
            reported = sorted([*_with_absent(cluster, reported, deadline), *_leaderless(cluster, names, deadline)])
        return status._replace(replicas=[replica for replica in reported if replica.place[0] not in omitted])
    compacted, failures = _compacted(cluster, names, deadline)
    _refuse_others(topics, compacted, failures)
    places = [place for place in cluster.leaders if place[0] in compacted]
    states = assigned_replicas(cluster, places, deadline)
    sizes, replicas = replica_sizes(cluster, states, deadline), []
    for place in places:
        if cluster.leaders[place].node_id < 0:
            states[AssignedReplica(*place, -1)] = "no leader"
    for replica, state in sorted(states.items()):
        ratio, leader = compacted[replica.topic].get(_RATIO), cluster.leaders[replica.place].node_id
        if leader >= 0 or replica.broker < 0:
            limit = None if ratio is None or ratio.value is None else float(ratio.value)
            known = replica.place, replica.broker, replica.broker == leader, state or "unknown", sizes.get(replica)
            replicas.append(CompactedReplica(*known, min_dirty_ratio=limit))
    return CompactionStatus(replicas, failures, is_exact=False)


def _with_absent(cluster: Cluster, reported: Sequence[CompactedReplica], deadline: Deadline) -> list[CompactedReplica]:
    """Return the reported replicas, and the other replicas of their partitions that are down or out of sync."""
    replicas = {AssignedReplica(*replica.place, replica.broker): replica for replica in reported}
    for key, state in assigned_replicas(cluster, {replica.place for replica in reported}, deadline).items():
        replica = replicas.get(key, CompactedReplica(key.place, key.broker, False, state, None))
        if state and not replica.failure:
            replicas[key] = replica._replace(state=state)
    return list(replicas.values())


def _leaderless(cluster: Cluster, names: Sequence[str], deadline: Deadline) -> list[CompactedReplica]:
    """Return the compacted partitions of these topics that have no leader to report them."""
    places = [place for place, leader in cluster.leaders.items() if leader.node_id < 0]
    topics = sorted({topic for topic, _ in places}.intersection(names))
    compacted = _compacted(cluster, topics, deadline)[0] if topics else {}
    return [CompactedReplica(place, -1, True, "no leader", None) for place in places if place[0] in compacted]


def _selected(cluster: Cluster, topics: Sequence[str], deadline: Deadline) -> list[str]:
    """Return the exact names, and the matching topics that are compacted or whose settings cannot be read."""
    names = [name for name in topics if not is_pattern(name)]
    refuse_regexes(names)
    if patterns := list(filter(is_pattern, topics)):
        existing = _existing(cluster, (), deadline, patterns)
        report_patterns(patterns, existing, "topic", cluster.warn_operator)
        compacted, failures = _compacted(cluster, matching(existing, patterns), deadline)
        for pattern in patterns:
            if matching(existing, [pattern]) and not matching((*compacted, *failures), [pattern]):
                cluster.warn_operator(f"no compacted topic matches {pattern}")
        names += [*compacted, *failures]
    return list(dict.fromkeys(names))


def _existing(cluster: Cluster, topics: Sequence[str], deadline: Deadline, patterns: Sequence[str] = ()) -> list[str]:
    """Return the named topics, or else all topics that a listing with these patterns has."""
    described = cluster.lookup(deadline, topics or None).topics
    missing = [topic.name for topic in described if topic.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION]
    if missing:
        raise unknown_topics(missing, [topic.name for topic in cluster.refresh(deadline, None).topics])
    names = [topic.name for topic in described]
    omitted = unmanaged_team_topics(cluster, names, (*topics, *patterns), deadline)
    return [name for name in names if name not in omitted]


def _compacted(
    cluster: Cluster, names: Iterable[str], deadline: Deadline
) -> tuple[dict[str, dict[str, Config]], dict[str, LogctlError]]:
    """Return the settings of the topics that are compacted, by topic and name."""
    wanted = (_POLICY, *TEMPORARY)
    described = describe_each(cluster, [Entity("topic", name) for name in names], deadline, wanted)
    each = {entity.name: {config.name: config for config in configs} for entity, configs in described.answers.items()}
    compacted = {
        name: configs for name, configs in each.items() if _POLICY in configs and "compact" in configs[_POLICY].shown
    }
    return compacted, {entity.name: error for entity, error in described.missing.items()}


def _refuse_others(
    topics: Sequence[str], compacted: Mapping[str, object], failures: Mapping[str, LogctlError] | None = None
) -> None:
    others = [name for name in topics if name not in compacted and name not in (failures or {})]
    if others:
        hint = f"to enable compaction, run {Command(t'config append --topic {others[0]} cleanup.policy=compact')}"
        raise OperationFailed(f"topic {others[0]} is not compacted: its cleanup.policy lacks 'compact'", hint)


def _reported(cluster: Cluster, names: Sequence[str] | None, deadline: Deadline) -> CompactionStatus:

    gathered = describe_compaction(cluster, names, deadline)
    failures: dict[str, LogctlError] = {f"broker {node}": error for node, error in gathered.missing.items()}
    replicas = []
    for (node, partition), entry in gathered.answers.items():
        if entry.error_code == errors.POLICY_VIOLATION:
            _refuse_others([partition[0]], {})
        if entry.error_code != errors.NONE:
            failures[f"{place_text(partition)} on broker {node}"] = refusal(place_text(partition), entry.error_code)
        else:
            replicas.append(_replica(cluster, node, partition, entry))
    return CompactionStatus(sorted(replicas), failures, is_exact=True)


def _replica(cluster: Cluster, node: int, place: TopicPartition, entry: CompactionPartition) -> CompactedReplica:
    leader = cluster.leaders.get(place)
    return CompactedReplica(
        place=place,
        broker=node,
        is_leader=leader is not None and leader.node_id == node,
        state=_state(entry),
        size_bytes=entry.clean_bytes + entry.dirty_bytes + entry.held_bytes,
        dirty_bytes=entry.dirty_bytes,
        held_bytes=entry.held_bytes,
        held_by=HELD_BY[entry.held_by] if 0 <= entry.held_by < len(HELD_BY) else "unknown",
        dirty_ratio=entry.dirty_ratio,
        min_dirty_ratio=entry.min_ratio,
        first_dirty_offset=entry.first_dirty_offset,
        end_offset=entry.end_offset if entry.end_offset >= 0 else None,
        last_cleaned_ms=entry.last_ended_ms if entry.last_ended_ms >= 0 else None,
        failure=entry.failure,
    )


def _state(entry: CompactionPartition) -> str:
    if entry.is_running:
        return "cleaning"
    if entry.failure:
        return "failed"
    if entry.is_triggered:
        return "triggered"
    if entry.dirty_bytes and entry.dirty_ratio > entry.min_ratio:
        return "due"
    if entry.dirty_bytes:
        return "dirty"
    return "held" if entry.held_bytes > entry.clean_bytes else "clean"


# ---- triggering ----


class CompactNow(NamedTuple):
    """Have these topics cleaned now, or some of their partitions. `waits`: until it is done; others always wait.
    `closes_segments` and `tombstones`: see `segment_roll.py`; logctl nodes always close the segments."""

    topics: tuple[str, ...]
    partitions: tuple[int, ...] = ()
    waits: bool = False
    closes_segments: bool = False
    tombstones: Sequence[tuple[int, Secret]] = ()

    def check(self) -> None:
        """Raise UsageError for a negative partition number."""
        if any(number < 0 for number in self.partitions):
            raise UsageError("a partition number must be 0 or more")

    def resolve(self, session: Session) -> Operation:
        """Look up the partitions to compact, and the settings of their topics. Raises OperationFailed for a topic or
        partition that does not exist, or is not compacted."""
        cluster, deadline = session.cluster, session.deadline
        names = _existing(cluster, self.topics, deadline)
        has_request = cluster.offers("CompactPartitions")
        left_open = {} if has_request else open_triggers(cluster)
        foreign = [trigger.plan_id for topic, trigger in left_open.items() if topic in names and trigger.by]
        if wait_for_leases(session, foreign):
            left_open = open_triggers(cluster)
        compacted, failures = _compacted(cluster, names, deadline)
        for error in failures.values():
            raise error
        _refuse_others(names, compacted)
        places = [place for place in sorted(cluster.leaders) if place[0] in compacted]
        chosen = [place for place in places if not self.partitions or place[1] in self.partitions]
        for name in names:
            for number in self.partitions:
                if (name, number) not in chosen:
                    raise OperationFailed(
                        f"topic {name} has no partition {number}",
                        f"run {Command('partition list')} to list the partitions",
                    )
        leaderless = [place for place in chosen if cluster.leaders[place].node_id < 0]
        if leaderless:
            hint = f"run {Command('partition list --offline')} to find the brokers to start"
            where = place_text(leaderless[0])
            raise OperationFailed(f"partition {where} has no leader, so it cannot be compacted", hint)
        settings = {
            name: {setting: _own(configs.get(setting)) for setting in (_POLICY, *TEMPORARY)}
            for name, configs in compacted.items()
        }
        if not has_request and (obstacle := trigger_support(cluster, names, deadline).obstacle):
            message = f"compaction cannot be triggered here: {obstacle}, which a trigger needs"
            raise NotOffered(message, "wait for the cluster, which compacts topics on its own schedule")
        refuse_running(left_open, names)
        if self.closes_segments and not has_request and (hindrance := marker_obstacle(cluster, names, deadline)):
            kind = AccessDenied if hindrance.grant else NotOffered
            raise kind(f"the active segments cannot be closed: {hindrance.reason}", hindrance.grant)
        return TriggerCompaction(
            tuple(chosen), settings, self.waits, has_request, left_open, self.closes_segments, self.tombstones
        )


def observe_compaction(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read each topic's overrides of the settings that control compaction."""
    described = describe_each(
        session.cluster, [Entity("topic", name) for name in names], session.deadline, (_POLICY, *TEMPORARY)
    )
    states: dict[str, State] = {
        entity.name: {"configs": {config.name: _own(config) for config in configs}}
        for entity, configs in described.answers.items()
    }
    return ObservedStates(states, {entity.name: error for entity, error in described.missing.items()})


def _own(config: Config | None) -> str | None:
    """Return the value if it is set on the topic itself, and otherwise None."""
    return config.value if config is not None and config.is_set else None


class TriggerCompaction(NamedTuple):
    """Compact the given partitions now. `settings`: what the topics have of their own, by topic and name. `left_open`:
    their killed triggers."""

    places: tuple[TopicPartition, ...]
    settings: Mapping[str, Mapping[str, str | None]]
    waits: bool
    has_request: bool
    left_open: Mapping[str, OpenTrigger]
    closes_segments: bool = False
    tombstones: Sequence[tuple[int, Secret]] = ()

    def check(self) -> None: ...

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=tuple(map(compaction_of, self.settings)))

    def plan(self, snapshot: Snapshot) -> Plan:
        topics = list(self.settings)
        what = topics[0] if len(topics) == 1 else counted(len(topics), "topic")
        before = {name: operator_settings(own, self.left_open.get(name)) for name, own in self.settings.items()}
        changes = tuple(
            Change(compaction_of(name), {"configs": dict(own)}, {"configs": {**own, **before[name]}})
            for name, own in self.settings.items()
        )
        partitions = [list(partition) for partition in self.places]
        if self.has_request:
            sentence = f"compact {counted(len(self.places), 'partition')} now"
            step = Step(trigger.name, sentence, TriggerArguments(places=partitions, waits=self.waits))
            return Plan(f"compact {what}", changes=changes, steps=(step,), wants=self.wants())
        marking = f"write a transaction marker to {counted(len(partitions), 'partition')}, " * self.closes_segments
        marking += "repeat the tombstone to close the segments, " * bool(self.tombstones)
        sentence = f"set {TEMPORARY_TEXT} on {what}, {marking}wait for the log cleaner, and restore the settings"
        arguments = HurryArguments(places=partitions, before=before, closes_segments=self.closes_segments)
        if self.tombstones:
            arguments["tombstones"] = list(self.tombstones)
        step = Step(trigger_by_settings.name, sentence, arguments)
        consequences = [
            warning(
                "temporary-values-stay",
                f"topic {name} already has {TEMPORARY_TEXT}, which `compact trigger` normally sets only "
                "temporarily, and will keep these values after the compaction",
                f"if an interrupted trigger set them, run {Command(t'compact restore {name}')}, if possible on the "
                "machine of that trigger",
                topic=name,
            )
            for name in topics
            if before[name] == TEMPORARY
        ]
        message = f"if this command is killed, run {Command('compact restore')} to restore the topic settings"
        consequences.append(warning("restore-after-kill", message, topics=topics))
        return Plan(f"compact {what}", changes, (step,), wants=self.wants()).with_consequences(consequences)


@action("compaction.trigger", on_each("topic", "places", Risk.SAFE, deletes=True))
def trigger(session: Session, arguments: TriggerArguments, dry: bool) -> Outcomes | RunningAction:
    """Ask every logctl node that holds a replica to compact the step's partitions."""
    places = [(str(topic), int(number)) for topic, number in arguments["places"]]
    return {} if dry else _trigger(session, places, bool(arguments["waits"]))


def _trigger(session: Session, places: Sequence[TopicPartition], waits: bool) -> RunningAction:
    cluster, deadline, topics = session.cluster, session.deadline, list(by_topic(places))
    cluster.refresh(deadline, topics)
    left = assigned_replicas(cluster, places, deadline)
    sizes = LogSizes.measured(cluster, [replica for replica, state in left.items() if state != DOWN], deadline)
    deadline.renew()
    gathered = compact_partitions(cluster, places, deadline)
    deadline.renew()
    outcomes = ExplainedOutcomes(map(compaction_of, topics))
    ends: dict[AssignedReplica, int] = {}
    for replica in [replica for replica, state in left.items() if not state]:
        error, entry = gathered.missing.get(replica.broker), gathered.answers.get((replica.broker, replica.place))
        if entry is not None and not (error := refusal_in(entry, f"cannot compact {place_text(replica.place)}")):
            ends[replica] = entry.end_offset
        if error and replica.broker == cluster.leaders[replica.place].node_id:
            outcomes[compaction_of(replica.topic)] = error
        elif replica not in ends:
            left[replica] = f"not triggered ({error.message if error else 'no answer'})"
    if waits:
        left |= yield from _until_clean(cluster, ends, outcomes, deadline)
        deadline.renew()
        sizes.measure(cluster, deadline)
        held = [
            replica
            for replica in _reported(cluster, topics, deadline).replicas
            if replica.held_by in _RELEASED_BY
            if (replica.first_dirty_offset or 0) < ends.get(AssignedReplica(*replica.place, replica.broker), 0)
        ]
        deadline.renew()
        for topic in topics:
            own = [replica for replica in held if replica.place[0] == topic]
            yield from _explain(session, topic, own, sizes, outcomes)
    else:
        outcomes.sentences = {compaction_of(topic): _still_running(topic, sizes) for topic in topics}
    yield from replicas_left(session, {key: why for key, why in left.items() if not outcomes[compaction_of(key.topic)]})
    return outcomes


def _still_running(topic: str, sizes: LogSizes) -> str:
    before = sizes.total_before(topic)
    size = "" if before is None else f"the topic's size was {size_text(before)}; "
    return triggered(topic, f"{size}compaction is not done yet: {Command(t'compact watch {topic}')} shows the result")


def _explain(
    session: Session, topic: str, held: Sequence[CompactedReplica], sizes: LogSizes, outcomes: ExplainedOutcomes
) -> Iterator[Event]:
    """Add the topic's sizes to the outcomes, and report the `held` partitions, whose records may not be compacted yet.
    A topic with such partitions fails if it did not shrink at all."""
    resource = compaction_of(topic)
    if held and outcomes[resource] is None:
        cause = held[0].held_by or ""
        held_bytes = {replica.place[1]: replica.held_bytes or 0 for replica in held}
        size = size_text(sum(held_bytes.values()))
        article = "the " if cause == "last stable offset" else ""
        reason = f"{size} of records cannot be compacted yet because of {article}{cause}"
        if sizes.has_not_shrunk(topic):
            outcomes[resource] = sizes.nothing_removed(topic, reason, _RELEASED_BY[cause])
        else:
            yield partitions_left(session, topic, list(held_bytes), reason, _RELEASED_BY[cause])
    has_grown = any(replica.topic == topic for replica in sizes.grown)
    reason = "records were written during compaction" if has_grown else "each record is already the newest of its key"
    outcomes.sentences[resource] = sizes.sentence(topic, reason)


def _until_clean(
    cluster: Cluster,
    ends: Mapping[AssignedReplica, int],
    outcomes: dict[Resource, LogctlError | None],
    deadline: Deadline,
) -> Generator[Event, None, dict[AssignedReplica, str]]:
    """Wait until each replica is clean up to its offset, or cannot be cleaned. Time counts from the last progress.
    Return why replicas are not compacted; a topic fails if none of its replicas is."""
    failed: dict[AssignedReplica, str] = {}
    total, left = len(ends), dict(ends)
    yield Progressed("replica", 0, total)
    while left and not deadline.expired:
        deadline.pause(_PAUSE_S)
        before = len(left)
        for replica in _reported(cluster, sorted({key.topic for key in left}), deadline).replicas:
            key = AssignedReplica(*replica.place, replica.broker)
            if key in left and (
                replica.failure or (replica.first_dirty_offset or 0) >= left[key] or replica.state in _AT_REST
            ):
                del left[key]
                if replica.failure:
                    failed[key] = replica.failure
        if len(left) < before:
            deadline.renew()
            yield Progressed("replica", total - len(left), total)
    partly_done = {key.topic for key in ends.keys() - left.keys() - failed.keys()}
    for key in (key for key in (*left, *failed) if key.topic not in partly_done):
        where = f"partition {place_text(key.place)} on broker {key.broker}"
        hint = f"compaction continues on the broker; run {Command(t'compact status {key.topic}')} to check it"
        outcomes[compaction_of(key.topic)] = (
            OperationFailed(f"{where} cannot be compacted: {failed[key]}")
            if key in failed
            else OperationFailed(f"{where} was not compacted {deadline.limit}", hint)
        )
    return dict.fromkeys(left, SLOW) | {key: f"not cleanable ({failure})" for key, failure in failed.items()}


COMPACTION_KIND: Final = ResourceKind(
    "compaction",
    actions=(trigger, trigger_by_settings, restore, write_tombstones, prove_erasure),
    observe=observe_compaction,
    has_wide_consequences=True,
    temporary_settings=TEMPORARY,
)
