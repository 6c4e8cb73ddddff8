"""Computes the topics as steps would leave them, with the values that they inherit from the brokers.

Only the steps' arguments count, because these are what the executor sends, also for an undo or an edited plan file.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Final, NamedTuple

from logctl.admin.changes.operation import Step
from logctl.admin.changes.snapshot import SnapshotRequest, observe_topics, with_running_moves
from logctl.admin.configs.losses import inherited
from logctl.admin.contexts.session import Session
from logctl.admin.rules.conditions import TopicValues
from logctl.client.admin.configs import OF_A_MOVE, Config, Entity, describe_each
from logctl.client.admin.topics import CreatedTopic, TopicCreation, create_topics

_SOURCES: Final = {"topic": "topic", "broker": "broker", "all": "all brokers"}
"""The source of a setting by the kind of entity that has the setting, strongest first."""
_STATIC: Final = "static"
_RENAMED: Final = {
    "message.max.bytes": "max.message.bytes",
    "log.roll.ms": "segment.ms",
    "log.roll.jitter.ms": "segment.jitter.ms",
    "log.index.size.max.bytes": "segment.index.bytes",
    "log.flush.interval.messages": "flush.messages",
    "log.flush.interval.ms": "flush.ms",
    "log.segment.delete.delay.ms": "file.delete.delay.ms",
    "log.cleaner.min.cleanable.ratio": "min.cleanable.dirty.ratio",
}
_OTHER_UNITS_MS: Final = {
    "retention.ms": {"retention.hours": 3_600_000, "retention.minutes": 60_000},
    "segment.ms": {"roll.hours": 3_600_000},
}
"""The broker settings that give a default in another unit, weakest first."""
_Layers = dict[str, dict[str, str]]
"""The values of each setting, by source."""


class TopicTransition(NamedTuple):
    """`before` is None for a new topic. `loses_replicas`: some partition ends with fewer replicas."""

    before: TopicValues | None
    after: TopicValues
    loses_replicas: bool


@dataclass
class _ForecastTopic:
    """`partitions` is 0, and a partition's replica count is 0, where the cluster does not report the number."""

    name: str
    partitions: int
    replica_counts: dict[int, int]
    layers: _Layers
    brokers: set[int] = field(default_factory=set)

    def setting(self, name: str) -> str | None:
        layers = self.layers.get(name, {})
        return next((layers[source] for source in (*_SOURCES.values(), _STATIC) if source in layers), None)

    def values(self) -> TopicValues:
        counts = {"partitions": self.partitions, "replication_factor": min(self.replica_counts.values(), default=0)}
        return {
            **{name: value for name in self.layers if (value := self.setting(name)) is not None},
            **{name: count for name, count in counts.items() if count > 0},
            "name": self.name,
            "internal": self.name.startswith("__"),
        }

    def edit(self, name: str, source: str, edit: Any) -> None:
        if isinstance(edit, Mapping):
            entries = dict.fromkeys((*(self.setting(name) or "").split(","), *edit.get("append", ())))
            edit = ",".join(entry for entry in entries if entry and entry not in edit.get("subtract", ()))
        if edit is None:
            self.layers.get(name, {}).pop(source, None)
        else:
            self.layers.setdefault(name, {})[source] = str(edit).strip()

    def inherit(self, entity: Entity, edits: Mapping[str, Any]) -> None:
        if entity.broker is None or not self.brokers or entity.broker in self.brokers:
            for name, edit in edits.items():
                if _topic_setting(name) in self.layers:
                    self.edit(_topic_setting(name), _SOURCES[entity.kind], edit)


class TopicForecast:
    """The topics that some steps change, first as they are in the cluster."""

    def __init__(self, session: Session, steps: Sequence[Step]) -> None:
        self._session = session
        self._broker_edits: list[tuple[Entity, Mapping[str, Any]]] = []
        names = _changed_topics(steps)
        self._topics = {} if names == set() else _observed(session, names)

    def advance(self, steps: Sequence[Step]) -> list[TopicTransition]:
        """Apply the steps, and return the topics that are new or different afterwards."""
        names = _changed_topics(steps)
        chosen = [self._topics[name] for name in (self._topics if names is None else self._topics.keys() & names)]
        before = {topic.name: (topic.values(), dict(topic.replica_counts)) for topic in chosen}
        for step in steps:
            self._apply(step)
            if step.action == "topic.create":
                before.pop(step.arguments["name"], None)
        transitions = []
        for name in sorted(self._topics if names is None else self._topics.keys() & names):
            topic = self._topics[name]
            self._add_static_defaults(topic)
            values, counts = before.get(name, (None, {}))
            loses_replicas = any(topic.replica_counts[number] < count for number, count in counts.items())
            if loses_replicas or values != topic.values():
                transitions.append(TopicTransition(values, topic.values(), loses_replicas))
        return transitions

    def _apply(self, step: Step) -> None:
        arguments, topics = step.arguments, self._topics
        if step.action == "topic.create":
            topics[arguments["name"]] = self._created(arguments)
        elif (written := _written_topic(step)) and written not in topics:
            topics[written] = self._created({"name": written})  # as with auto.create.topics.enable
        elif step.action == "topic.delete":
            topics.pop(arguments["name"], None)
        elif step.action == "topic.add_partitions" and arguments["name"] in topics:
            topics[arguments["name"]].partitions = arguments["total"]
        elif step.action == "replicas.move":
            for name, number, replicas in arguments["partitions"]:
                if name in topics:
                    topics[name].replica_counts[int(number)] = len(replicas)
        for entity, edits in setting_edits(step):
            self._configure(entity, edits)

    def _configure(self, entity: Entity, edits: Mapping[str, Any]) -> None:
        if entity.kind == "topic" and entity.name in self._topics:
            for name, edit in edits.items():
                self._topics[entity.name].edit(name, "topic", edit)
        elif entity.kind in ("broker", "all"):
            self._broker_edits.append((entity, edits))
            for topic in self._topics.values():
                topic.inherit(entity, edits)

    def _created(self, arguments: Mapping[str, Any]) -> _ForecastTopic:
        """Return a new topic. Its defaults come from a validation of its creation, or else from a broker's settings."""
        name, assignment = arguments["name"], arguments.get("assignment", ())
        partitions = len(assignment) or arguments.get("partitions") or -1
        factor = min(map(len, assignment), default=arguments.get("replication_factor") or -1)
        creation = TopicCreation(name, partitions, factor, {})
        validated = create_topics(self._session.cluster, [creation], self._session.deadline, validate_only=True)[name]
        if isinstance(validated, CreatedTopic) and validated.settings.values:
            defaults = validated.settings.values
            partitions, factor = max(partitions, validated.partitions), max(factor, validated.replication_factor)
        else:
            defaults = {**self._static_defaults, **self._broker_settings}
            partitions = partitions if partitions > 0 else int(defaults.get("num.partitions", 0))
            factor = factor if factor > 0 else int(defaults.get("default.replication.factor", 0))
        layers = {setting: {_STATIC: value} for setting, value in defaults.items()}
        topic = _ForecastTopic(name, partitions, {0: factor}, layers)
        for entity, edits in self._broker_edits:
            topic.inherit(entity, edits)
        for setting, value in arguments.get("configs", {}).items():
            topic.edit(setting, "topic", value)
        return topic

    def _add_static_defaults(self, topic: _ForecastTopic) -> None:
        """Add the defaults that a broker has in hours or minutes, which Apache Kafka omits from a topic's sources."""
        for name in _OTHER_UNITS_MS:
            if topic.layers.get(name) == {} and name in self._static_defaults:
                topic.edit(name, _STATIC, self._static_defaults[name])

    @cached_property
    def _broker_settings(self) -> Mapping[str, str]:
        cluster, deadline = self._session.cluster, self._session.deadline
        broker = Entity("broker", str(min(cluster.brokers or cluster.refresh(deadline).brokers)))
        configs = describe_each(cluster, [broker], deadline).answers.get(broker, ())
        return {_topic_setting(config.name): config.value for config in configs if config.value is not None}

    @cached_property
    def _static_defaults(self) -> Mapping[str, str]:
        return {
            name: str(max(-1, int(self._broker_settings[other]) * unit_ms))
            for name, units_ms in _OTHER_UNITS_MS.items()
            for other, unit_ms in units_ms.items()
            if other in self._broker_settings
        }


def setting_edits(step: Step) -> Iterator[tuple[Entity, Mapping[str, Any]]]:
    """Yield each entity whose settings the step changes, with the edits. Replication throttles are left out."""
    if step.action in ("config.change", "tier.configure"):
        for part in step.arguments.get("each") or [step.arguments]:
            if edits := {name: edit for name, edit in part["changes"].items() if name not in OF_A_MOVE}:
                yield Entity(part["kind"], part["name"]), edits


def _written_topic(step: Step) -> str | None:
    return step.arguments.get("topic") if step.action.startswith("record.") else None


def _topic_setting(broker_setting: str) -> str:
    return _RENAMED.get(broker_setting) or broker_setting.removeprefix("log.cleaner.").removeprefix("log.")


def _changed_topics(steps: Iterable[Step]) -> set[str] | None:
    """Return the names of the topics that the steps create or alter; None if any topic may inherit a change."""
    names = set()
    for step in steps:
        if step.action in ("topic.create", "topic.add_partitions"):
            names.add(step.arguments["name"])
        elif written := _written_topic(step):
            names.add(written)
        elif step.action == "replicas.move":
            names.update(entry[0] for entry in step.arguments["partitions"])
        for entity, _ in setting_edits(step):
            if entity.kind in ("broker", "all"):
                return None
            if entity.kind == "topic":
                names.add(entity.name)
    return names


def _observed(session: Session, names: Collection[str] | None) -> dict[str, _ForecastTopic]:
    cluster, deadline = session.cluster, session.deadline
    snapshot = observe_topics(cluster, SnapshotRequest(None if names is None else tuple(names)), deadline)
    topics = {name: _ForecastTopic(name, 0, {}, {}) for name in snapshot.failures}
    described = describe_each(cluster, [Entity("topic", name) for name in snapshot.topics], deadline).answers
    for name, topic in with_running_moves(cluster, snapshot.topics, deadline).items():
        topics[name] = _ForecastTopic(
            name,
            len(topic.partitions),
            {partition.number: topic.replica_count(partition) for partition in topic.partitions},
            {config.name: _layers(config) for config in described.get(Entity("topic", name), ())},
            {broker for partition in topic.partitions for broker in partition.replicas},
        )
    return topics


def _layers(config: Config) -> dict[str, str]:
    dynamic = _SOURCES.values()
    static = tuple(layer for layer in config.layers if layer.source not in dynamic)
    values = {layer.source: layer.value for layer in reversed(config.layers) if layer.source in dynamic}
    values[_STATIC] = inherited(config._replace(is_set=False, layers=static))
    values[config.source if config.source in dynamic else _STATIC] = config.value
    return {source: value for source, value in values.items() if value is not None}
