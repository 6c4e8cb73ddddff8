"""Triggers compaction on clusters without a request for it, by changing topic settings for a while.

Theory of operation
-------------------
Apache Kafka cleans a log soon when its `min.cleanable.dirty.ratio` is 0. It never cleans the active segment, so
`segment.ms` is lowered too: a record that arrives meanwhile rolls the segment. One step sets both, waits for the
cleaner, and restores the operator's values, also after a failure or an interruption.

The journal has the operator's values before anything changes, and an entry `restored` once they are back. A trigger
without that entry is *open*: its process was killed. `compact restore`, and the next trigger, take the operator's
values from there. A setting that no longer has its temporary value was changed by an operator, and stays. Without
the journal, the two temporary values together show a trigger, but the operator's values are lost.

Brokers report only the sizes of logs. Progress is a log that shrinks; a log that is written to shrinks again and again,
so only its first time counts. Sizes cannot prove that a partition is compacted, so the records that existed at the
start are searched for repeated keys afterwards, in every replica.
"""

from __future__ import annotations

from collections.abc import Collection, Generator, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple, NotRequired, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.effect import on_each
from logctl.admin.changes.events import Event, ExplainedOutcomes, Outcomes, Progressed, Remains, RunningAction
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest
from logctl.admin.compaction.replicas import (
    DOWN,
    AssignedReplica,
    assigned_replicas,
    partitions_text,
    replica_sizes,
    uncompacted_replicas,
)
from logctl.admin.compaction.segment_roll import MarkerWriter, Tombstones, marker_obstacle, write_tombstones_to
from logctl.admin.compaction.superseded import find_uncompacted, find_uncompacted_followers
from logctl.admin.configs.changes import ConfigArguments, change_settings, config_arguments
from logctl.admin.contexts.session import Session
from logctl.admin.journal.cluster_plans import LEASE_ADVICE, cluster_plans
from logctl.admin.journal.history import DONE, JournalledPlan
from logctl.admin.journal.journal import entry_time
from logctl.admin.journal.journals import journal_to_read, journal_to_write
from logctl.admin.listings.units import size_text
from logctl.client.admin.configs import Entity, describe_each, describe_settings
from logctl.client.deadline import Deadline
from logctl.client.description import ClusterFact, Support, Trait, description_of
from logctl.client.names import matching_hint
from logctl.client.positions import Range, TopicPartition, by_topic, ranges
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import Declined, LogctlError, OperationFailed
from logctl.common.patterns import may_be_pattern

TEMPORARY: Final = {"min.cleanable.dirty.ratio": "0.0", "segment.ms": "10000"}
TEMPORARY_TEXT: Final = ", ".join(map("=".join, TEMPORARY.items()))
BY_SETTINGS: Final = "compaction.hurry"
_BACKOFF: Final = "log.cleaner.backoff.ms"
_DEFAULT_BACKOFF_MS: Final = 15_000
_ROLL_S: Final = int(TEMPORARY["segment.ms"]) / 1000
_POLL_S: Final = 0.5
_MARKER_DELAY_S: Final = 2.0
"""The coordinator confirms a commit before it writes the markers."""
_RESTORE_TIMEOUT_S: Final = 30.0
_LAG: Final = "min.compaction.lag.ms"
SLOW: Final = "still waiting for its log cleaner"
LAG_ADVICE: Final = f"repeat the command later, or lower {_LAG} of the topic"

TopicSettings = Mapping[str, str | None]
"""Settings of a topic itself by name; None where it inherits the value."""


class RestoreSettingsArguments(TypedDict):
    before: Mapping[str, TopicSettings]


class HurryArguments(RestoreSettingsArguments):
    places: list[list[Any]]  # [topic, partition]
    closes_segments: NotRequired[bool]
    tombstones: NotRequired[Tombstones]
    """In an erasure: writing these again closes the segments, without a marker."""


def compaction_of(topic: str) -> Resource:
    return Resource("compaction", topic)


# -- the journal -------------------------------------------------------------------------------------------------------


class OpenTrigger(NamedTuple):
    """The last trigger of a topic, which has not restored its settings. `pid`: of its process, while that runs.
    `by`: its author, if the trigger is from another machine."""

    plan_id: str
    before: TopicSettings
    pid: int | None
    by: str | None = None


UNKNOWN_TRIGGER: Final = OpenTrigger("", dict.fromkeys(TEMPORARY), None)
"""Stands for a trigger that only a topic's settings show."""


def triggered_topics(cluster: Cluster, topics: Iterable[str], deadline: Deadline) -> list[str]:
    """Return those of the topics that have both temporary values."""
    described = describe_each(cluster, [Entity("topic", topic) for topic in topics], deadline, TEMPORARY)
    return sorted(
        entity.name
        for entity, configs in described.answers.items()
        if TEMPORARY.items() <= {(config.name, config.value) for config in configs if config.is_set}
    )


def open_triggers(cluster: Cluster) -> dict[str, OpenTrigger]:
    return triggers_in(cluster_plans(cluster))


def triggers_in(records: Iterable[JournalledPlan]) -> dict[str, OpenTrigger]:
    """Return the triggers that have not restored their settings, by topic."""
    triggers: dict[str, OpenTrigger] = {}
    for record in records:
        for number, step in enumerate(record.document.get("steps", ())):
            if step.get("action") != BY_SETTINGS or number not in record.steps:
                continue
            for topic, recorded in step["arguments"]["before"].items():
                # Journals of earlier releases have no `restored`, and may hold temporary values as the operator's.
                before = operator_settings(recorded, triggers.pop(topic, None))
                if topic not in record.restored and (record.step(number).state != DONE or before != recorded):
                    pid, by = record.pid if record.running else None, record.by if record.is_foreign else None
                    triggers[topic] = OpenTrigger(record.plan_id, before, pid, by)
    return triggers


def operator_settings(now: TopicSettings, trigger: OpenTrigger | None) -> dict[str, str | None]:
    """Return the settings that a trigger changes, without the temporary values of an open one."""
    return {
        name: trigger.before.get(name) if trigger and now.get(name) == temporary else now.get(name)
        for name, temporary in TEMPORARY.items()
    }


def refuse_running(triggers: Mapping[str, OpenTrigger], topics: Iterable[str]) -> None:
    """Raise Declined while another process triggers one of the topics."""
    for topic in topics:
        if topic in triggers and triggers[topic].pid is not None:
            hint = "wait for the running `compact trigger` to finish; it restores the topic's settings"
            if (by := triggers[topic].by) is not None:
                raise Declined(f"{by} is triggering the compaction of topic {topic}", f"{hint}; {LEASE_ADVICE}")
            raise Declined(
                f"another logctl process (pid {triggers[topic].pid}) is triggering the compaction of topic {topic}",
                hint,
            )


# -- triggering --------------------------------------------------------------------------------------------------------


def trigger_support(cluster: Cluster, topics: Sequence[str], deadline: Deadline) -> ClusterFact:
    """Return whether a trigger can work: the temporary settings must take effect, and sizes must show the progress.
    Another vendor's cluster is asked which settings the first of the `topics` has."""
    description, names = description_of(cluster, deadline), None
    if topics and not description.is_standard and cluster.offers("DescribeConfigs"):
        for configs in describe_each(cluster, [Entity("topic", topics[0])], deadline).answers.values():
            names = [config.name for config in configs]
    facts = [*(description.topic_setting(name, names) for name in TEMPORARY), description.fact(Trait.LOG_DIRS)]
    return max(facts, key=lambda fact: (bool(fact.obstacle), fact.support is Support.UNKNOWN))


@action(
    BY_SETTINGS,
    on_each("topic", "places", Risk.DISRUPTIVE, deletes=True),
    words="trigger compaction",
    is_temporary=True,
)
def trigger_by_settings(session: Session, arguments: HurryArguments, dry: bool) -> Outcomes | RunningAction:
    """Set the temporary values, wait for the log cleaner, and restore the settings."""
    before = arguments["before"]
    if dry:
        checked = change_settings(session, _edits(dict.fromkeys(before, TEMPORARY)), True)
        return {compaction_of(entity.name): error for entity, error in checked.items()}
    partitions = [(str(topic), int(number)) for topic, number in arguments["places"]]
    return _trigger(
        session, partitions, before, arguments.get("closes_segments", False), arguments.get("tombstones", [])
    )


def _edits(settings: Mapping[str, TopicSettings]) -> ConfigArguments:
    return {"each": [config_arguments(Entity("topic", topic), dict(new)) for topic, new in settings.items()]}


def _trigger(
    session: Session,
    partitions: Sequence[TopicPartition],
    before: Mapping[str, TopicSettings],
    closes_segments: bool,
    tombstones: Tombstones,
) -> RunningAction:
    cluster, deadline = session.cluster, session.deadline
    cluster.refresh(deadline, list(before))
    backoff_s = _backoff_s(cluster, deadline)
    replicas = assigned_replicas(cluster, partitions, deadline)
    sizes = LogSizes.measured(cluster, [replica for replica, state in replicas.items() if state != DOWN], deadline)
    held = ranges(cluster, partitions, True, deadline)
    try:
        changed = change_settings(session, _edits(dict.fromkeys(before, TEMPORARY)), False)
        if not all(changed.values()):
            yield Progressed("replica", 0, len(replicas), 0, sum(sizes.first.values()))
            if closes_segments or tombstones:
                accepted = [place for place in partitions if not changed[Entity("topic", place[0])]]
                closes_segments = yield from _close_segments(session, accepted, tombstones)
            rolled = Deadline((0 if closes_segments else _ROLL_S) + 2 * backoff_s + 1)
            yield from _wait_for_cleaner(cluster, len(replicas), sizes, backoff_s, rolled, deadline)
    finally:
        restored = _restore(session.until(Deadline(_RESTORE_TIMEOUT_S)), before)
    search = find_uncompacted(cluster, held, deadline)
    deadline.renew()
    lagging, unread = _check_followers(cluster, held, search.left, deadline)
    outcomes = ExplainedOutcomes()
    for (_, topic), refused in changed.items():
        error = refused or restored.get(topic)
        if error is None and sizes.has_not_shrunk(topic) and deadline.timeout_s <= backoff_s:
            hint = f"raise --timeout: the log cleaner checks for work only every {backoff_s:g} s ({_BACKOFF})"
            error = OperationFailed(
                f"topic {topic} did not shrink {deadline.limit}; its original compaction settings were restored", hint
            )
        if error is None and (left := by_topic(sorted(search.left)).get(topic)):
            reason, advice = _why_left(session, topic, left, closes_segments)
            if sizes.has_not_shrunk(topic):
                error = sizes.nothing_removed(topic, f"old records remain in {partitions_text(left)}; {reason}", advice)
            else:
                yield partitions_left(session, topic, left, reason, advice)
        outcomes[compaction_of(topic)] = error
        outcomes.sentences[compaction_of(topic)] = sizes.sentence(topic, "logctl found no repeated key")
        if error is None:
            yield from replicas_left(
                session, {replica: why for replica, why in lagging.items() if replica.topic == topic}
            )
            yield from _unchecked(session, topic, {*search.unchecked, *unread}, sizes)
    deadline.renew()
    return outcomes


def _close_segments(
    session: Session, partitions: Sequence[TopicPartition], tombstones: Tombstones
) -> Generator[Event, None, bool]:
    """Wait until every active segment is older than the temporary segment.ms, and then write the tombstones, or else
    markers. Return False, after a warning, if they cannot be written."""
    deadline = session.deadline
    wait = Deadline(_ROLL_S + _POLL_S, whole=deadline)
    try:
        markers = None if tombstones else MarkerWriter(session.cluster, deadline)
        while not wait.expired:
            wait.pause(_POLL_S)
        deadline.renew()
        if not deadline.cancelled:
            if markers:
                markers.write(partitions, deadline)
                deadline.pause(_MARKER_DELAY_S)
            else:
                write_tombstones_to(session.cluster, partitions[0][0], tombstones, deadline)
    except LogctlError as error:
        for topic in by_topic(partitions):
            message = f"the active segments of topic {topic} were not closed: {error.message}"
            yield Remains(warning("segments-open", message, error.hint, topic=topic))
        return False
    return True


def _check_followers(
    cluster: Cluster, held: Mapping[TopicPartition, Range], left: Collection[TopicPartition], deadline: Deadline
) -> tuple[dict[AssignedReplica, str], set[TopicPartition]]:
    """Return why replicas are not compacted, and the partitions with a follower that was not read in full. `left`:
    the partitions that are reported as a whole."""
    if deadline.cancelled:
        return {}, set()
    cluster.refresh(deadline, list(by_topic(held)))
    states = assigned_replicas(cluster, list(held), deadline)
    followers = {
        replica: held[replica.place]
        for replica, state in states.items()
        if not state and replica.place not in left and replica.broker != cluster.leaders[replica.place].node_id
    }
    found = find_uncompacted_followers(cluster, followers, deadline)
    deadline.renew()
    slow = {replica: SLOW for replica, repeats in found.items() if repeats}
    return states | slow, {replica.place for replica in found.keys() - slow}


def replicas_left(session: Session, reasons: Mapping[AssignedReplica, str]) -> Iterator[Remains]:
    """Yield the events for the replicas that a trigger has not compacted."""
    return (Remains(entry, fails=entry.kind not in session.allowed) for entry in uncompacted_replicas(reasons))


def partitions_left(session: Session, topic: str, numbers: Sequence[int], reason: str, advice: str) -> Remains:
    """Return the event for the partitions that a trigger has not compacted in full."""
    message = f"compaction is incomplete in {partitions_text(numbers)} of topic {topic}: {reason}"
    entry = warning("partitions-uncompacted", message, advice, topic=topic, partitions=numbers)
    return Remains(entry, fails=entry.kind not in session.allowed)


def _why_left(session: Session, topic: str, numbers: Sequence[int], closes_segments: bool) -> tuple[str, str]:
    """Return the likely reason why the partitions still hold superseded records, and what to do."""
    configs = describe_settings(session.cluster, Entity("topic", topic), session.deadline, (_LAG,))
    has_lag = any(config.name == _LAG and config.value != "0" for config in configs)
    if not closes_segments:
        reason = "this cluster does not compact the active segment" + f" or records younger than {_LAG}" * has_lag
        return reason, closing_advice(session, topic, numbers)
    if has_lag:
        return f"this cluster does not compact segments with records younger than {_LAG}", LAG_ADVICE
    advice = "repeat the command, and check the brokers' log-cleaner.log if records still remain"
    return "the log cleaner is busy or has failed, or the records have timestamps in the future", advice


def closing_advice(session: Session, topic: str, numbers: Sequence[int]) -> str:
    """Return how this user can have the active segments of the partitions closed."""
    chosen = [word for number in numbers for word in ("--partition", number)] if len(numbers) <= 10 else []
    closing = f"run: {Command(t'compact trigger {topic} {chosen} --close-segments').line}"
    if obstacle := marker_obstacle(session.cluster, [topic], session.deadline):
        way = f"{obstacle.grant}, then {closing}" if obstacle.grant else "write a record to each partition"
        return f"{obstacle.reason}, so to close the active segments, {way}"
    return f"to close the active segments, {closing}"


def _unchecked(session: Session, topic: str, places: Iterable[TopicPartition], sizes: LogSizes) -> Iterator[Remains]:
    """Yield the partitions whose keys were not all compared. The trigger fails for those that have not shrunk, because
    nothing shows that the log cleaner has worked on them."""
    shrunk = {replica.place for replica in sizes.shrunk}
    numbers = by_topic(sorted(places)).get(topic, [])
    reason = "the records cannot be read, or are too many to compare all keys"
    advice = f"to check a key, run: {Command(t'record consume {topic} --key KEY').line}"
    if cleaned := [number for number in numbers if (topic, number) in shrunk]:
        message = f"old records may remain in {partitions_text(cleaned)} of topic {topic}: {reason}"
        yield Remains(warning("unknown", message, advice, topic=topic, partitions=cleaned))
    if same := [number for number in numbers if (topic, number) not in shrunk]:
        message = f"no compaction was seen in {partitions_text(same)} of topic {topic}, and {reason}"
        entry = warning("partitions-uncompacted", message, advice, topic=topic, partitions=same)
        yield Remains(entry, fails=entry.kind not in session.allowed)


def _backoff_s(cluster: Cluster, deadline: Deadline) -> float:
    """Return how long the cleaner rests when nothing is due; the default if the user may not read the setting."""
    broker = Entity("broker", str(min(cluster.brokers)))
    configs = describe_each(cluster, [broker], deadline, (_BACKOFF,)).answers.get(broker, ())
    values = {config.name: config.value for config in configs}
    return int(values.get(_BACKOFF) or _DEFAULT_BACKOFF_MS) / 1000


class LogSizes:
    """The sizes of replicas during a compaction, in bytes. A topic's size is that of its `leaders`."""

    def __init__(self, first: Mapping[AssignedReplica, int], leaders: Collection[AssignedReplica]) -> None:
        self.first = first
        self.last = dict(first)
        self.leaders = [replica for replica in leaders if replica in first]
        self.grown: set[AssignedReplica] = set()
        self.shrunk: set[AssignedReplica] = set()

    @classmethod
    def measured(cls, cluster: Cluster, replicas: Collection[AssignedReplica], deadline: Deadline) -> LogSizes:
        """Return the present sizes of the replicas."""
        leaders = [replica for replica in replicas if cluster.leaders[replica.place].node_id == replica.broker]
        return cls(replica_sizes(cluster, replicas, deadline), leaders)

    def measure(self, cluster: Cluster, deadline: Deadline) -> bool:
        """Read new sizes; returns whether they show progress of the cleaner."""
        return self.update(replica_sizes(cluster, self.first, Deadline(deadline.timeout_s, whole=deadline)))

    def has_slow_follower(self) -> bool:
        """Return whether a replica has not shrunk, and is larger than a replica of its partition that has."""
        compacted = {replica.place: self.last[replica] for replica in self.shrunk}
        return any(
            size > compacted.get(replica.place, size)
            for replica, size in self.last.items()
            if replica not in self.shrunk
        )

    def update(self, sizes: Mapping[AssignedReplica, int]) -> bool:
        """Take new sizes; returns whether they show progress of the cleaner."""
        smaller = {partition for partition, size in sizes.items() if size < self.last.get(partition, size)}
        progress = smaller - (self.shrunk & self.grown)
        self.grown |= {partition for partition, size in sizes.items() if size > self.last.get(partition, size)}
        self.shrunk |= smaller
        self.last.update(sizes)
        return bool(progress)

    def has_not_shrunk(self, topic: str) -> bool:
        """Return whether the topic's size is reported, and none of its partitions has shrunk."""
        return self.total_before(topic) is not None and not any(one.topic == topic for one in self.shrunk)

    def sentence(self, topic: str, why_not_smaller: str) -> str:
        """Return the result of a trigger for the operator."""
        effect = self._effect(topic)
        if self.has_not_shrunk(topic):
            effect = f"the topic did not shrink ({effect}): {why_not_smaller}"
        elif effect and any(replica.topic == topic for replica in self.grown):
            effect += ", including the records that were written meanwhile"
        return triggered(topic, effect or "the brokers do not report the topic's size")

    def nothing_removed(self, topic: str, reason: str, hint: str) -> OperationFailed:
        """Return the failure of a trigger that left records which compaction should remove."""
        return OperationFailed(f"topic {topic} did not shrink ({self._effect(topic)}): {reason}", hint)

    def total_before(self, topic: str) -> int | None:
        return _total(self.first, self.leaders, topic)

    def _effect(self, topic: str) -> str:
        first, last = self.total_before(topic), _total(self.last, self.leaders, topic)
        return "" if first is None else f"{size_text(first)} before, {size_text(last)} now"


def _total(sizes: Mapping[AssignedReplica, int], replicas: Iterable[AssignedReplica], topic: str) -> int | None:
    measured = [sizes[replica] for replica in replicas if replica.topic == topic]
    return sum(measured) if measured else None


def triggered(topic: str, effect: str) -> str:
    return f"triggered the compaction of topic {topic}; {effect}"


def _wait_for_cleaner(
    cluster: Cluster,
    replica_count: int,
    sizes: LogSizes,
    backoff_s: float,
    rolled: Deadline,
    deadline: Deadline,
) -> Iterator[Event]:
    """Wait until two rounds of the cleaner, or the timeout, have passed without progress. While records arrive, also
    wait until `rolled`, by when they have closed the active segments and the cleaner has seen that. A slow
    follower gets the whole timeout."""
    quiet = Deadline(2 * backoff_s + 1)
    total_bytes = sum(sizes.first.values())
    deadline.renew()
    while not deadline.expired:
        if quiet.expired and (rolled.expired or not sizes.grown) and not sizes.has_slow_follower():
            break
        deadline.pause(_POLL_S)
        if sizes.measure(cluster, deadline):
            quiet.renew()
            deadline.renew()
            removed_bytes = max(0, total_bytes - sum(sizes.last.values()))
            yield Progressed("replica", len(sizes.shrunk), replica_count, removed_bytes, total_bytes)


# -- restoring ---------------------------------------------------------------------------------------------------------


def _restore(session: Session, before: Mapping[str, TopicSettings]) -> dict[str, LogctlError | None]:
    """Give the topics the operator's values, and close their triggers in the journal. Returns outcomes by topic."""
    described = describe_each(session.cluster, [Entity("topic", name) for name in before], session.deadline, TEMPORARY)
    outcomes: dict[str, LogctlError | None] = {entity.name: error for entity, error in described.missing.items()}
    wanted: dict[str, TopicSettings] = {}
    for (_, topic), configs in described.answers.items():
        now = {config.name: config.value for config in configs if config.is_set}
        # A value that looks restored is sent too: the broker may not show the temporary one yet.
        others = [name for name, old in before[topic].items() if now.get(name) not in (old, TEMPORARY[name])]
        wanted[topic] = {**before[topic], **{name: now.get(name) for name in others}}
        if others:
            sentence = (
                f"{' and '.join(others)} of topic {topic} changed while `compact trigger` was running; the "
                f"new {'value is' if len(others) == 1 else 'values are'} kept"
            )
            hint = f"run {Command(t'topic describe {topic}')} to check the settings"
            outcomes[topic] = OperationFailed(sentence, hint)
    changed = change_settings(session, _edits(wanted), False) if wanted else {}
    triggers = open_triggers(session.cluster)
    for (_, topic), error in changed.items():
        outcomes[topic] = error or outcomes.get(topic)
        if error is None and topic in triggers:
            entry = {"id": triggers[topic].plan_id, "at": entry_time(), "event": "restored", "topic": topic}
            journal_to_write(session).append(entry)
    return outcomes


@action("compaction.restore", words="restore compaction settings")
def restore(session: Session, arguments: RestoreSettingsArguments, dry: bool) -> Outcomes:
    """Restore the settings that a `compact restore` step names."""
    outcomes = {} if dry else _restore(session, arguments["before"])
    return {Resource("topic", topic): error for topic, error in outcomes.items()}


class RestoreCleaning(NamedTuple):
    """Restore the settings that a killed trigger has left on these topics, or on all."""

    topics: tuple[str, ...] = ()

    def check(self) -> None: ...

    def resolve(self, session: Session) -> CloseTriggers:
        """Find the open triggers of the topics. Raises Declined for a named topic whose trigger still runs."""
        session.cluster.refresh(session.deadline)
        triggers = open_triggers(session.cluster)
        refuse_running(triggers, self.topics)
        for topic in self._without_journal(session, triggers):
            if fault := journal_to_read(session.cluster).fault:
                raise Declined(
                    f"the old settings of topic {topic} may be in the shared journal, which cannot be read: {fault}",
                    f"repeat the command when you can read the journal, or set the values with {Command('config set')}",
                )
            if self.topics:
                triggers[topic] = UNKNOWN_TRIGGER
            else:
                session.front_end.warn(
                    f"{_unknown_text(topic)}; {Command(t'compact restore {topic}')} removes both values"
                )
        for topic, trigger in triggers.items():
            if trigger.by and trigger.pid is not None and not self.topics:
                session.front_end.warn(f"topic {topic} is left to the running trigger of {trigger.by}; {LEASE_ADVICE}")
        for pattern in filter(may_be_pattern, self.topics):
            session.front_end.warn(f"{pattern} selects nothing: {matching_hint(pattern)}")
        chosen = [topic for topic in self.topics or triggers if topic in triggers and triggers[topic].pid is None]
        return CloseTriggers({topic: triggers[topic] for topic in chosen})

    def _without_journal(self, session: Session, triggers: Mapping[str, OpenTrigger]) -> list[str]:
        """Return the topics that have the temporary values of no known trigger."""
        cluster, deadline = session.cluster, session.deadline
        if cluster.offers("CompactPartitions") or not cluster.offers("DescribeConfigs"):
            return []
        topics = self.topics or [topic.name for topic in cluster.refresh(deadline, None).topics]
        return triggered_topics(cluster, (topic for topic in topics if topic not in triggers), deadline)


def _unknown_text(topic: str) -> str:
    return f"topic {topic} has a trigger's {TEMPORARY_TEXT}, but only that trigger's machine knows the earlier values"


class CloseTriggers(NamedTuple):
    triggers: Mapping[str, OpenTrigger]

    def check(self) -> None: ...

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(tuple(self.triggers), configs=True)

    def plan(self, snapshot: Snapshot) -> Plan:
        snapshot.raise_any_failure()
        changes, steps, consequences = [], [], []
        for topic in sorted(self.triggers.keys() & snapshot.topics.keys()):
            trigger, resource = self.triggers[topic], Resource("topic", topic)
            now = {name: (snapshot.topics[topic].configs or {}).get(name) for name in TEMPORARY}
            wanted = operator_settings(now, trigger)
            changes.append(Change(resource, {"configs": now}, {"configs": wanted}))
            undo = Undo(
                change_settings.name,
                f"reapply the temporary compaction settings that `compact trigger` set on topic {topic}",
                _edits({topic: now}),
            )
            sentence = f"restore the settings of topic {topic} changed by `compact trigger` (plan id {trigger.plan_id})"
            if not trigger.plan_id:
                sentence = f"remove {TEMPORARY_TEXT} from topic {topic}"
                message = f"{_unknown_text(topic)}; the brokers' defaults will apply"
                consequences.append(warning("earlier-values-unknown", message, topic=topic))
            is_trusted = trigger.plan_id and (trigger.by is None or not any(wanted.values()))
            arguments, risk = (
                RestoreSettingsArguments(before={topic: wanted}),
                Risk.SAFE if is_trusted else Risk.DISRUPTIVE,
            )
            steps.append(Step(restore.name, sentence, arguments, risk, (resource,), undo))
            kept = [name for name in TEMPORARY if wanted[name] != trigger.before.get(name)]
            for name in kept:
                message = f"{name} of topic {topic} changed after `compact trigger` ran; the new value is kept"
                consequences.append(warning("newer-value-kept", message, topic=topic, setting=name))
        notes = () if steps else ("the journal has no topic settings of a trigger that need to be restored",)
        title = "restore compaction settings"
        return Plan(
            title,
            changes=tuple(changes),
            steps=tuple(steps),
            notes=notes,
            consequences=tuple(consequences),
            wants=self.wants(),
        )
