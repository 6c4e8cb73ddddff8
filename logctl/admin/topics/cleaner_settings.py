"""Triggers compaction on clusters without a request for it, by changing topic settings for a while.

Theory of operation
-------------------
Apache Kafka cleans a log soon when its `min.cleanable.dirty.ratio` is 0. It never cleans the active segment, so
`segment.ms` is lowered too: a record that arrives meanwhile rolls the segment. One step sets both, waits for the
cleaner, and restores the operator's values, also after a failure or an interruption.

The journal has the operator's values before anything changes, and an entry `restored` once they are back. A trigger
without that entry is *open*: its process was killed. `compact restore`, and the next trigger, take the operator's
values from there. A setting that no longer has its temporary value was changed by an operator, and stays.

Brokers report only the sizes of logs. Progress is a log that shrinks; a log that is written to shrinks again and again,
so only its first time counts.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.events import Event, ExplainedOutcomes, Outcomes, Progressed, RunningAction
from logctl.admin.changes.history import DONE, read_history
from logctl.admin.changes.journal import Journal, entry_time
from logctl.admin.changes.operation import Change, Plan, Step, Undo
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest
from logctl.admin.configs.changes import ConfigArguments, change_settings, config_arguments
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import size_text
from logctl.admin.topics.superseded import KeySample, sample_keys
from logctl.admin.wording import counted
from logctl.client.admin.configs import Entity, describe_each, describe_settings
from logctl.client.admin.log_dirs import leader_sizes
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import Declined, LogctlError, OperationFailed
from logctl.common.patterns import may_be_pattern

TEMPORARY: Final = {"min.cleanable.dirty.ratio": "0.0", "segment.ms": "10000"}
BY_SETTINGS: Final = "compaction.hurry"
_BACKOFF: Final = "log.cleaner.backoff.ms"
_ROLL_S: Final = int(TEMPORARY["segment.ms"]) / 1000
_POLL_S: Final = 0.5
_RESTORE_TIMEOUT_S: Final = 30.0
_NOT_CLEANED: Final = "this cluster compacts neither the active segment nor records younger than min.compaction.lag.ms"

TopicSettings = Mapping[str, str | None]
"""Settings of a topic itself by name; None where it inherits the value."""


class RestoreSettingsArguments(TypedDict):
    before: Mapping[str, TopicSettings]


class HurryArguments(RestoreSettingsArguments):
    places: list[list[Any]]  # [topic, partition]


def compaction_of(topic: str) -> Resource:
    return Resource("compaction", topic)


# -- the journal -------------------------------------------------------------------------------------------------------


class OpenTrigger(NamedTuple):
    """The last trigger of a topic, which has not restored its settings. `pid`: of its process, while that runs."""

    plan_id: str
    before: TopicSettings
    pid: int | None


def open_triggers(cluster_id: str | None) -> dict[str, OpenTrigger]:
    """Return the triggers that have not restored their settings, by topic, from this machine's journal."""
    triggers: dict[str, OpenTrigger] = {}
    for record in read_history(Journal()).records:
        for number, step in enumerate(record.document.get("steps", ())):
            if record.cluster_id != cluster_id or step.get("action") != BY_SETTINGS or number not in record.steps:
                continue
            for topic, recorded in step["arguments"]["before"].items():
                # Journals of earlier releases have no `restored`, and may hold temporary values as the operator's.
                before = operator_settings(recorded, triggers.pop(topic, None))
                if topic not in record.restored and (record.step(number).state != DONE or before != recorded):
                    triggers[topic] = OpenTrigger(record.plan_id, before, record.pid if record.running else None)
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
            hint = "wait for the running `logctl compact trigger` to finish; it restores the topic's settings"
            raise Declined(
                f"another logctl process (pid {triggers[topic].pid}) is triggering the compaction of topic {topic}",
                hint,
            )


# -- triggering --------------------------------------------------------------------------------------------------------


def trigger_by_settings(session: Session, arguments: HurryArguments, dry: bool) -> Outcomes | RunningAction:
    """Set the temporary values, wait for the log cleaner, and restore the settings."""
    before = arguments["before"]
    if dry:
        checked = change_settings(session, _edits(dict.fromkeys(before, TEMPORARY)), True)
        return {compaction_of(entity.name): error for entity, error in checked.items()}
    return _trigger(session, [(str(topic), int(number)) for topic, number in arguments["places"]], before)


def _edits(settings: Mapping[str, TopicSettings]) -> ConfigArguments:
    return {"each": [config_arguments(Entity("topic", topic), dict(new)) for topic, new in settings.items()]}


def _trigger(
    session: Session, partitions: Sequence[TopicPartition], before: Mapping[str, TopicSettings]
) -> RunningAction:
    cluster, deadline = session.cluster, session.deadline
    cluster.refresh(deadline, list(before))
    backoff_s = _backoff_s(cluster, deadline)
    sizes = LogSizes(leader_sizes(cluster, partitions, deadline))
    try:
        changed = change_settings(session, _edits(dict.fromkeys(before, TEMPORARY)), False)
        if not all(changed.values()):
            yield from _wait_for_cleaner(cluster, partitions, sizes, backoff_s, deadline)
    finally:
        restored = _restore(session.until(Deadline(_RESTORE_TIMEOUT_S)), before)
    deadline.renew()
    outcomes = ExplainedOutcomes()
    for (_, topic), refused in changed.items():
        error = refused or restored.get(topic)
        if error is None and not sizes.has_shrunk(topic) and deadline.timeout_s <= backoff_s:
            hint = f"raise --timeout: the log cleaner checks for work only every {backoff_s:g} s ({_BACKOFF})"
            error = OperationFailed(
                f"topic {topic} did not shrink {deadline.limit}; its original compaction settings were restored", hint
            )
        reason = ""
        if error is None and not sizes.has_shrunk(topic):
            sample = sample_keys(cluster, topic, [number for name, number in partitions if name == topic])
            reason, error = _why_not_smaller(topic, sample, sizes)
        outcomes[compaction_of(topic)] = error
        outcomes.sentences[compaction_of(topic)] = sizes.sentence(topic, reason)
    deadline.renew()
    return outcomes


def _why_not_smaller(topic: str, sample: KeySample | None, sizes: LogSizes) -> tuple[str, LogctlError | None]:
    """Return why the topic did not shrink, and an error if records remain that compaction should remove."""
    if sample is None:
        unread = "logctl could not read records to check for repeated keys"
        return f"{unread}; the topic may be compacted already, and {_NOT_CLEANED}", None
    if not sample.superseded:
        unique = f"logctl found no repeated key in the topic's last {counted(sample.records, 'record')}"
        return f"{unique}, so there may be nothing to remove", None
    reason = (
        f"{sample.superseded:,} of the topic's last {sample.records:,} records are superseded by a newer record with "
        f"the same key, but {_NOT_CLEANED}"
    )
    hint = "repeat the command while producers write to every partition: only a new record closes the active segment"
    return reason, sizes.nothing_removed(topic, reason, hint)


def _backoff_s(cluster: Cluster, deadline: Deadline) -> float:
    """Return how long the cleaner rests when nothing is due."""
    broker = Entity("broker", str(min(cluster.brokers)))
    values = {config.name: config.value for config in describe_settings(cluster, broker, deadline, (_BACKOFF,))}
    return int(values.get(_BACKOFF) or 15_000) / 1000


class LogSizes:
    """The sizes of partitions at their leaders during a compaction, in bytes."""

    def __init__(self, first: Mapping[TopicPartition, int]) -> None:
        self.first = first
        self.last = dict(first)
        self.grown: set[TopicPartition] = set()
        self.shrunk: set[TopicPartition] = set()

    def update(self, sizes: Mapping[TopicPartition, int]) -> bool:
        """Take new sizes; returns whether they show progress of the cleaner."""
        smaller = {partition for partition, size in sizes.items() if size < self.last.get(partition, size)}
        progress = smaller - (self.shrunk & self.grown)
        self.grown |= {partition for partition, size in sizes.items() if size > self.last.get(partition, size)}
        self.shrunk |= smaller
        self.last.update(sizes)
        return bool(progress)

    def has_shrunk(self, topic: str) -> bool:
        return any(name == topic for name, _ in self.shrunk)

    def sentence(self, topic: str, why_not_smaller: str) -> str:
        """Return the result of a trigger for the operator."""
        effect = self._effect(topic)
        if effect and not self.has_shrunk(topic):
            effect = f"the topic did not shrink ({effect}): {why_not_smaller}"
        return triggered(topic, effect or "the brokers do not report the topic's size")

    def nothing_removed(self, topic: str, reason: str, hint: str) -> OperationFailed:
        """Return the failure of a trigger that left records which compaction should remove."""
        effect = self._effect(topic) or "size not reported"
        return OperationFailed(f"topic {topic} did not shrink ({effect}): {reason}", hint)

    def total_before(self, topic: str) -> int | None:
        return _total(self.first, self.first, topic)

    def _effect(self, topic: str) -> str:
        first, last = self.total_before(topic), _total(self.last, self.first, topic)
        return "" if first is None else f"{size_text(first)} before, {size_text(last)} now"


def _total(sizes: Mapping[TopicPartition, int], partitions: Iterable[TopicPartition], topic: str) -> int | None:
    measured = [sizes[partition] for partition in partitions if partition[0] == topic]
    return sum(measured) if measured else None


def triggered(topic: str, effect: str) -> str:
    return f"triggered the compaction of topic {topic}; {effect}"


def _wait_for_cleaner(
    cluster: Cluster, partitions: Sequence[TopicPartition], sizes: LogSizes, backoff_s: float, deadline: Deadline
) -> Iterator[Event]:
    """Wait until two rounds of the cleaner, or the timeout, have passed without progress."""
    rounds_s = 2 * backoff_s + 1
    quiet, rolled = Deadline(rounds_s), Deadline(_ROLL_S + rounds_s)
    total_bytes = sum(sizes.first.values())
    deadline.renew()
    yield Progressed("partition", 0, len(partitions), 0, total_bytes)
    while not deadline.expired and not (quiet.expired and (rolled.expired or not sizes.grown)):
        deadline.pause(_POLL_S)
        if sizes.update(leader_sizes(cluster, partitions, Deadline(deadline.timeout_s, whole=deadline))):
            quiet.renew()
            deadline.renew()
            removed_bytes = max(0, total_bytes - sum(sizes.last.values()))
            yield Progressed("partition", len(sizes.shrunk), len(partitions), removed_bytes, total_bytes)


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
                f"{' and '.join(others)} of topic {topic} changed while `logctl compact trigger` was running; "
                f"the new {'value is' if len(others) == 1 else 'values are'} kept"
            )
            outcomes[topic] = OperationFailed(sentence, f"run `logctl topic describe {topic}` to check the settings")
    changed = change_settings(session, _edits(wanted), False) if wanted else {}
    triggers = open_triggers(session.cluster.cluster_id)
    for (_, topic), error in changed.items():
        outcomes[topic] = error or outcomes.get(topic)
        if error is None and topic in triggers:
            Journal().append({"id": triggers[topic].plan_id, "at": entry_time(), "event": "restored", "topic": topic})
    return outcomes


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
        triggers = open_triggers(session.cluster.refresh(session.deadline).cluster_id)
        refuse_running(triggers, self.topics)
        for pattern in filter(may_be_pattern, self.topics):
            session.front_end.warn(f"{pattern} selects nothing: give topic names, or none to restore all topics")
        chosen = [topic for topic in self.topics or triggers if topic in triggers and triggers[topic].pid is None]
        return CloseTriggers({topic: triggers[topic] for topic in chosen})


class CloseTriggers(NamedTuple):
    triggers: Mapping[str, OpenTrigger]

    def check(self) -> None: ...

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(tuple(self.triggers), configs=True)

    def plan(self, snapshot: Snapshot) -> Plan:
        snapshot.raise_any_failure()
        changes, steps, warnings = [], [], []
        for topic in sorted(self.triggers.keys() & snapshot.topics.keys()):
            trigger, resource = self.triggers[topic], Resource("topic", topic)
            now = {name: (snapshot.topics[topic].configs or {}).get(name) for name in TEMPORARY}
            wanted = operator_settings(now, trigger)
            changes.append(Change(resource, {"configs": now}, {"configs": wanted}))
            undo = Undo(
                "config.change",
                f"reapply the temporary compaction settings that `logctl compact trigger` set on topic {topic}",
                _edits({topic: now}),
            )
            sentence = (
                f"restore the settings of topic {topic} changed by `logctl compact trigger` (plan id {trigger.plan_id})"
            )
            arguments = RestoreSettingsArguments(before={topic: wanted})
            steps.append(Step("compaction.restore", sentence, arguments, about=(resource,), undo=undo))
            kept = [name for name in TEMPORARY if wanted[name] != trigger.before.get(name)]
            warnings += [
                f"{name} of topic {topic} changed after `logctl compact trigger` ran; the new value is kept"
                for name in kept
            ]
        notes = () if steps else ("no topic settings changed by `logctl compact trigger` need to be restored",)
        title = "restore compaction settings"
        return Plan(
            title,
            changes=tuple(changes),
            steps=tuple(steps),
            notes=notes,
            warnings=tuple(warnings),
            cluster_id=snapshot.cluster_id,
            wants=self.wants(),
        )
