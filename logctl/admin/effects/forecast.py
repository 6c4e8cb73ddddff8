"""Computes the topics as steps will leave them, for the assessment, the site's rules and the previews of playbooks.

Only the steps' arguments count, because these are what the executor sends, also for an undo or an edited plan file.
An edit of a broker's setting, also in its file, becomes a transition of each topic that may inherit the setting.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from copy import copy
from itertools import chain
from typing import Any, Final

from logctl.admin.changes.action import action_facts
from logctl.admin.changes.config_values import entries_of
from logctl.admin.changes.effect import TopicChange
from logctl.admin.changes.operation import Step, Undo
from logctl.admin.changes.topic_transition import OTHER_TOPICS, TopicState, TopicTransition
from logctl.admin.configs.file_defaults import FILE_DEFAULTS, FileDefaultsChange
from logctl.admin.configs.inheritance import BROKER_SETTINGS, STATIC, TOPIC_SETTINGS
from logctl.admin.configs.losses import LIMITS, POLICY
from logctl.admin.effects.topic_reader import FACTOR, PARTITIONS, TopicReader
from logctl.client.admin.configs import ALL_BROKERS, Entity
from logctl.tier.names import TOPIC_SWITCH

_ALWAYS_READ: Final = (POLICY, *LIMITS, TOPIC_SWITCH, "local.retention.bytes", "segment.bytes")
"""The settings on which the effect of another setting depends."""
_Edits = dict[str, str | None]


class TopicForecast:
    """The topics after the steps so far. A `complete` forecast has all settings, and also follows topics whose settings
    no step edits."""

    def __init__(self, reader: TopicReader, *, complete: bool = False) -> None:
        self._reader, self._is_complete = reader, complete
        self.changed: dict[str, TopicState | None] = {}
        """None for a deleted topic."""
        self._broker_edits: dict[Entity, _Edits] = {}

    def branch(self) -> TopicForecast:
        """Return a forecast whose further steps leave this forecast as it is."""
        branch = copy(self)
        branch.changed, branch._broker_edits = dict(self.changed), dict(self._broker_edits)
        return branch

    def prepare(self, steps: Sequence[Step]) -> None:
        """Read the topics that the steps concern, in few requests."""
        names, settings, reaches_all = set[str](), {*_ALWAYS_READ}, False
        for step in steps:
            with suppress(LookupError, TypeError, ValueError, AttributeError):  # `advance` raises for such a step
                change = _topic_change(step)
                for entity, edits in _topic_edits(change):
                    settings.update(edits)
                    if entity.kind == "topic":
                        names.add(entity.name)
                    else:
                        reaches_all = True
                if file_change := step.arguments.get(FILE_DEFAULTS):
                    settings.update(file_change["after"])
                    reaches_all |= self._reader.is_answering
                if change.created and (change.keeps_existing or self._is_complete):
                    names.add(change.created["name"])
                if self._is_complete:
                    names.update(change.placed)
        wanted = None if self._is_complete else sorted(settings)
        if reaches_all:
            self._reader.load_all(wanted)
        self._reader.load(sorted(names - self.changed.keys()), wanted)

    def advance(self, step: Step) -> list[TopicTransition]:
        """Apply a prepared step, and return its transitions."""
        transitions = [*self.transitions(step)]
        self.changed.update((transition.after.name, transition.after) for transition in transitions)
        self.changed.pop(OTHER_TOPICS, None)
        change = _topic_change(step)
        if change.deleted is not None:
            self.changed[change.deleted] = None
        for entity, edits in _topic_edits(change):
            if entity.kind != "topic":
                self._broker_edits = self._with_broker_edits(entity, edits)
        if file_change := step.arguments.get(FILE_DEFAULTS):
            file = Entity(STATIC, str(file_change["broker"]))
            self._broker_edits = {**self._broker_edits, file: self._broker_edits.get(file, {}) | file_change["after"]}
        return transitions

    def transitions(self, step: Step | Undo) -> Iterator[TopicTransition]:
        """Yield what the step would make of each topic that remains, without applying the step."""
        change = _topic_change(step)
        if change.created:
            is_kept = change.keeps_existing and self._topic(change.created["name"]) is not None
            if not is_kept:
                created = self._created(change.created)
                yield TopicTransition(None, created, Entity("topic", created.name), frozenset(created.own))
        for name, placed in change.placed.items():
            if before := self._topic(name):
                yield TopicTransition(before, _reshaped(before, placed, change.partitions), Entity("topic", name))
        for entity, edits in _topic_edits(change):
            if entity.kind != "topic":
                yield from self._inheriting(entity, edits)
            elif before := self._topic(entity.name):
                yield TopicTransition(before, self._configured(before, edits), entity, frozenset(edits))
        if file_change := step.arguments.get(FILE_DEFAULTS):
            yield from self._inheriting_from_file(file_change)

    def _topic(self, name: str) -> TopicState | None:
        return self.changed.get(name, self._reader.topics.get(name))

    def _created(self, arguments: Mapping[str, Any]) -> TopicState:
        """Return a new topic. The controller decides the missing counts, and answers a user with few rights too."""
        name, replicas = arguments["name"], dict(enumerate(map(tuple, arguments.get("assignment", ()))))
        partitions = len(replicas) or arguments.get("partitions") or 0
        factor = min(map(len, replicas.values()), default=arguments.get("replication_factor") or 0)
        defaults = self._defaults(self._reader.running[0], self._broker_edits)
        has_counts, namesake = partitions and factor, self._reader.topics.get(name)
        if namesake and has_counts:  # the controller would refuse to validate an existing name
            defaults = {setting: value for setting, value in namesake.inherited.items() if value} | defaults
        elif not has_counts or POLICY not in defaults or self._is_complete:
            validated = self._reader.validated_defaults(name, partitions, factor)
            if validated:
                defaults = validated | defaults | {PARTITIONS: validated[PARTITIONS], FACTOR: validated[FACTOR]}
        default_partitions, default_factor = (max(0, int(defaults.pop(count, 0))) for count in (PARTITIONS, FACTOR))
        topic = TopicState(name, partitions or default_partitions, factor or default_factor, replicas, {}, defaults)
        return self._configured(topic._replace(is_new=True), arguments.get("configs", {}))

    def _configured(self, topic: TopicState, edits: Mapping[str, Any]) -> TopicState:
        own, below = dict(topic.own), dict(topic.inherited)
        for name, edit in edits.items():
            if (value := _edited(name, own.pop(name, None), edit)) is not None:
                own[name] = value
            elif below.get(name) is None and (name in BROKER_SETTINGS or self._is_complete):
                default = self._defaults(self._reader.running[0], self._broker_edits).get(name)
                below[name] = default or self._reader.inherited_value(topic.name, name)
        return topic._replace(own=own, inherited=below)

    def _levels(self, broker: int, edits: Mapping[Entity, _Edits]) -> dict[str, _Edits]:
        """Return a broker's defaults by level, after these edits."""
        levels: dict[str, _Edits] = {name: {**own} for name, own in self._reader.defaults([broker])[broker].items()}
        for entity in (Entity(STATIC, str(broker)), Entity("broker", str(broker)), ALL_BROKERS):
            for name, value in edits.get(entity, {}).items():
                levels.setdefault(name, {})[entity.kind] = value
        return levels

    def _defaults(self, broker: int, edits: Mapping[Entity, _Edits]) -> dict[str, str]:
        """Return the known values that topics inherit from a broker after these edits."""
        return {
            name: value
            for name, levels in self._levels(broker, edits).items()
            for level in (STATIC, "all", "broker")  # the last value wins
            if (value := levels.get(level)) is not None
        }

    def _with_broker_edits(self, entity: Entity, edits: Mapping[str, Any]) -> dict[Entity, _Edits]:
        levels = self._levels(self._reader.running[0] if entity.broker is None else entity.broker, self._broker_edits)
        values = {name: _edited(name, levels.get(name, {}).get(entity.kind), edit) for name, edit in edits.items()}
        return {**self._broker_edits, entity: self._broker_edits.get(entity, {}) | values}

    def _inheriting(self, entity: Entity, edits: Mapping[str, Any]) -> Iterator[TopicTransition]:
        """Yield the transitions of the topics on the entity's brokers. Brokers may differ in their defaults, so a topic
        gets a transition for each group of brokers that are alike."""
        brokers = self._reader.defaults(self._reader.running if entity.broker is None else [entity.broker])
        edited = self._with_broker_edits(entity, edits)
        alike: dict[tuple[tuple[str, str | None, str | None], ...], list[int]] = {}
        for broker in brokers:
            old, new = self._defaults(broker, self._broker_edits), self._defaults(broker, edited)
            levels = self._levels(broker, edited) if entity == ALL_BROKERS else {}
            names = (name for name in edits if levels.get(name, {}).get("broker") is None)
            alike.setdefault(tuple((name, old.get(name), new.get(name)) for name in names), []).append(broker)
        for values, group in alike.items():
            if values:
                yield from self._reached(entity, values, group, self._defaults(group[0], self._broker_edits), brokers)

    def _inheriting_from_file(self, change: FileDefaultsChange) -> Iterator[TopicTransition]:
        """Yield the transitions that a broker's next start brings. A dynamic value hides the file's value. The file's
        old values count where the broker does not run; without a cluster, the change reaches unknown topics."""
        broker, old, new = change["broker"], change["before"], change["after"]
        entity = Entity("broker", str(broker))
        if not self._reader.is_answering:
            unknown = TopicState(OTHER_TOPICS, inherited=old, is_hidden=True)
            yield TopicTransition(unknown, unknown._replace(inherited=new), entity, frozenset(new))
            return
        is_running = broker in self._reader.running
        asked = broker if is_running else self._reader.running[0]
        levels, values = self._levels(asked, self._broker_edits), []
        for name in new:
            own = levels.get(name, {})
            if not is_running:
                own = {"all": own.get("all")}
            if own.get("all") is None and own.get("broker") is None:
                values.append((name, own.get(STATIC) or old[name], new[name]))
        if values:
            yield from self._reached(entity, values, [broker], self._defaults(asked, self._broker_edits), [broker])

    def _reached(
        self,
        entity: Entity,
        values: Sequence[tuple[str, str | None, str | None]],
        group: Collection[int],
        defaults: Mapping[str, str],
        running: Collection[int],
    ) -> Iterator[TopicTransition]:
        """Yield the transitions of the topics on a group of brokers. `values`: each name, its old and its new value."""
        topics = {**self._reader.topics, **self.changed}
        future = TopicState(OTHER_TOPICS, inherited=defaults, is_new=True)
        for topic in (future, *filter(None, map(topics.get, sorted(topics)))):
            holders = {*chain(*topic.replicas.values()), *self._reader.hidden_brokers.get(topic.name, ())}
            is_on_stopped_broker = entity == ALL_BROKERS and not holders.issubset(running)
            if not holders or holders.intersection(group) or is_on_stopped_broker:
                before = topic._replace(inherited={**topic.inherited, **{name: old for name, old, _ in values}})
                after = topic._replace(inherited={**topic.inherited, **{name: new for name, _, new in values}})
                reaching = frozenset(name for name, _, _ in values if name not in topic.own)
                yield TopicTransition(before, after, entity, reaching)


def _edited(name: str, value: str | None, edit: Any) -> str | None:
    """Return an entity's own value after an edit. Brokers edit a list without an own value from Kafka's default."""
    if edit is None:
        return None
    if not isinstance(edit, Mapping):
        text = str(edit).strip()
        is_boolean = text.lower() in ("true", "false")
        return text.lower() if is_boolean else text
    if value is None and name == POLICY:
        value = "delete"
    entries = dict.fromkeys((*entries_of(value or ""), *edit.get("append", ())))
    return ",".join(entry for entry in entries if entry not in edit.get("subtract", ()))


def _topic_change(step: Step | Undo) -> TopicChange:
    """Return what the step's action declares. A client's write has no action, and may create its topic."""
    if step.action.startswith("record.") and step.arguments.get("topic"):
        return TopicChange(created={"name": step.arguments["topic"]}, keeps_existing=True)
    declared = action_facts(step.action).topic_change
    return declared(step.arguments) if declared else TopicChange()


def _topic_edits(change: TopicChange) -> Iterator[tuple[Entity, Mapping[str, Any]]]:
    """Yield the edits that reach topics, under the names that the settings have in topics."""
    for entity, edits in change.edits:
        if entity.kind == "topic":
            yield entity, edits
        elif entity.kind in ("broker", "all") and (names := sorted(edits.keys() & TOPIC_SETTINGS)):
            yield entity, {TOPIC_SETTINGS[name]: edits[name] for name in names}


def _reshaped(topic: TopicState, placed: Mapping[int, tuple[int, ...]], partitions: int | None) -> TopicState:
    """Return the topic with these replicas and this number of partitions. Its factor is that of its smallest
    partition."""
    replicas = {**topic.replicas, **placed}
    factors = [len(brokers) for brokers in replicas.values()]
    has_unplaced_partitions = len(replicas) < topic.partitions
    if has_unplaced_partitions:
        factors.append(topic.replication_factor)
    if partitions is None:
        partitions = topic.partitions
    return topic._replace(partitions=partitions, replication_factor=min(factors, default=0), replicas=replicas)
