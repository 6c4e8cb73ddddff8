"""Shows a playbook's later steps the cluster as its earlier steps will leave it.

Topics and their settings come from the forecast, and every other resource from the `after` of its last change. The
cluster chooses the brokers of new partitions, so the projection assumes a round-robin placement for them.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

from logctl.admin.changes.operation import Plan, overlaid
from logctl.admin.changes.snapshot import Partition, Resource, Snapshot, SnapshotRequest, State, Topic, observe
from logctl.admin.changes.topic_transition import TopicState
from logctl.admin.configs.inheritance import inherited
from logctl.admin.contexts.session import Session
from logctl.admin.effects.assessment import assess_from
from logctl.admin.effects.forecast import TopicForecast
from logctl.admin.effects.topic_reader import TopicReader
from logctl.admin.users import users
from logctl.client.admin.configs import Config, Entity, Layer
from logctl.wire.primitives import ZERO_UUID


class Projection:
    """The changes planned so far."""

    def __init__(self, session: Session, reader: TopicReader | None = None) -> None:
        self._session, self._forecast = session, TopicForecast(reader or TopicReader(session), complete=True)
        self.after: dict[Resource, State] = {}

    def __bool__(self) -> bool:
        return bool(self.after)

    @property
    def grown_topics(self) -> set[str]:
        """The topics with partitions that the cluster has yet to place."""
        topics = filter(None, self._forecast.changed.values())
        return {topic.name for topic in topics if topic.is_new or len(topic.replicas) < topic.partitions}

    def assess(self, plan: Plan) -> Plan:
        """Return the assessed plan, without adding the plan."""
        return assess_from(plan, self._session, self.observe, self._forecast.branch())

    def add(self, plan: Plan) -> None:
        """Take in what a plan will have done."""
        self._forecast.prepare(plan.steps)
        for step in plan.steps:
            self._forecast.advance(step)
        for resource, _, after in plan.changes:
            self.after[resource] = overlaid(self.after.get(resource), after)

    def observe(self, wants: SnapshotRequest) -> Snapshot:
        """Read the cluster, and return the snapshot with the changes in it."""
        snapshot = observe(self._session, wants)
        if not self.after:
            return snapshot
        topics = self.topics(snapshot.topics, snapshot.brokers, wants.topics)
        entities = (entity for entity in wants.settings if entity in snapshot.settings or self._new_topic(entity))
        changed = snapshot.states.keys() & self.after.keys()
        states = {resource: overlaid(snapshot.states[resource], self.after[resource]) for resource in changed}
        if listed := snapshot.states.get(users.EVERY):
            states[users.EVERY] = {**listed, "users": self._users(listed["users"])}
        return snapshot._replace(
            topics=topics,
            names=tuple(dict.fromkeys((*snapshot.names, *topics))) if snapshot.names else (),
            brokers={node: snapshot.brokers[node] for node in self._remaining(snapshot.brokers)},
            settings={entity: self.settings(entity, snapshot.settings.get(entity, ())) for entity in entities},
            states={**snapshot.states, **states},
        )

    def _users(self, seen: Mapping[str, Any]) -> dict[str, Any]:
        """Return the users as they will be, each with its mechanisms."""
        projected = dict(seen)
        for name, after in ((name, after) for (kind, name), after in self.after.items() if kind == "user"):
            mechanisms = (overlaid(projected.pop(name, None), after) or {}).get("mechanisms", {})
            if kept := {mechanism: count for mechanism, count in mechanisms.items() if count}:
                projected[name] = {"mechanisms": kept}
        return projected

    def _remaining(self, brokers: Iterable[int]) -> list[int]:
        return [broker for broker in brokers if self.after.get(Resource("broker", str(broker)), {}) is not None]

    def _new_topic(self, entity: Entity) -> bool:
        topic = self._forecast.changed.get(entity.name)
        return entity.kind == "topic" and topic is not None and topic.is_new

    def topics(
        self, seen: Mapping[str, Topic], brokers: Iterable[int], only: Collection[str] | None = None
    ) -> dict[str, Topic]:
        """Return the topics as they will be. `only`: no other new topics than these are asked for."""
        topics, remaining = dict(seen), sorted(self._remaining(brokers))
        for name, state in self._forecast.changed.items():
            if state is None:
                topics.pop(name, None)
            elif state.is_new and (only is None or name in only):
                topics[name] = _shaped(Topic(name, ZERO_UUID, False, ()), state, remaining)
            elif name in topics:
                topics[name] = _shaped(topics[name], state, remaining)
        for name in topics.keys() & {name.partition(":")[0] for kind, name in self.after if kind == "partition"}:
            elected = (self._elected(name, partition) for partition in topics[name].partitions)
            topics[name] = topics[name]._replace(partitions=tuple(elected))
        return topics

    def _elected(self, topic: str, partition: Partition) -> Partition:
        leader = (self.after.get(Resource("partition", f"{topic}:{partition.number}")) or {}).get("leader")
        return partition._replace(leader=leader) if leader in partition.replicas else partition

    def settings(self, entity: Entity, seen: Iterable[Config]) -> tuple[Config, ...]:
        """Return the settings of a topic, broker or group as they will be."""
        configs = {config.name: config for config in seen}
        edits = (self.after.get(Resource(*entity)) or {}).get("configs", {})
        if entity.kind == "topic" and (topic := self._forecast.changed.get(entity.name)):
            edits = {name: topic.own.get(name) for name in (*configs, *topic.settings)}
            defaults = topic.inherited
        else:
            defaults = {}
        for name, value in edits.items():
            config = configs.get(name) or Config(name, None, "default", False, False, False, "unknown", None, ())
            below = Layer(name, defaults.get(name) or inherited(config), "default")
            layers = (below,) if value is None else (Layer(name, str(value), entity.kind), below)
            configs[name] = config._replace(
                value=layers[0].value, source=layers[0].source, is_set=value is not None, layers=layers
            )
        return tuple(configs.values())


def can_affect(changed: Collection[Resource], wants: SnapshotRequest) -> bool:
    """Return whether changes of these resources can matter to an operation. Only other topics are known not to."""
    if wants.topics is None or wants.resources or any(resource.kind != "topic" for resource in changed):
        return True
    named = {*wants.topics, *(entity.name for entity in wants.settings)}
    return not changed or any(resource.name in named for resource in changed)


def _shaped(topic: Topic, state: TopicState, brokers: Sequence[int]) -> Topic:
    """Return the topic with the forecast's partitions and settings. Partitions without replicas go to `brokers`."""
    partitions, factor = list(topic.partitions), min(state.replication_factor or 1, len(brokers))
    for number in range(len(partitions), state.partitions or 1):
        assumed = tuple(brokers[(number + index) % len(brokers)] for index in range(factor))
        replicas = state.replicas.get(number, assumed)
        partitions.append(Partition(number, replicas[0] if replicas else None, 0, replicas, replicas, ()))
    for number, partition in enumerate(partitions):
        if (replicas := state.replicas.get(number, partition.replicas)) != partition.replicas:
            leader = partition.leader if partition.leader in replicas else replicas[0]
            partitions[number] = partition._replace(replicas=replicas, isr=replicas, leader=leader)
    return topic._replace(partitions=tuple(partitions), configs=dict(state.own))
