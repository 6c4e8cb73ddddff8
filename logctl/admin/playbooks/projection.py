"""The cluster as it will be after the steps that are planned so far: what is observed, with their changes in it.

A playbook is planned as a whole without touching anything. Each step is planned against a snapshot of the cluster in
which the `after` of every earlier change stands in place of what is there now. A change tells only what it decides: the
cluster chooses the brokers of new partitions, so the projection assumes a round-robin placement for them.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.snapshot import Partition, Resource, Snapshot, SnapshotRequest, State, Topic
from logctl.admin.topics.partitions import parse_place
from logctl.client.admin.configs import Config, Entity

_NO_ID: Final = bytes(16)


class Projection:
    """The changes planned so far."""

    def __init__(self) -> None:
        self._after: dict[Resource, State] = {}
        self.grown_topics: set[str] = set()
        """The topics that will be created or get more partitions."""

    def __bool__(self) -> bool:
        return bool(self._after)

    def add(self, plan: Plan) -> None:
        """Take in what a plan will have done."""
        for change in plan.changes:
            self._after[change.resource] = self._merged(change)
        for step in plan.steps:
            if step.action in ("topic.create", "topic.add_partitions"):
                self.grown_topics.add(step.arguments["name"])
            if step.action == "tier.configure":  # its change has the effect of the topic's settings, not the settings
                topic = Resource("topic", step.arguments["name"])
                self._after[topic] = self._merged(Change(topic, {}, {"configs": dict(step.arguments["changes"])}))

    def creates(self, entity: Entity) -> bool:
        """Is it a topic that a step will have changed or created?"""
        return entity.kind == "topic" and self._after.get(Resource(*entity)) is not None

    def affects(self, wants: SnapshotRequest) -> bool:
        """Whether the changes can matter to an operation. Only changes of other topics are known not to."""
        if wants.topics is None or wants.resources or any(resource.kind != "topic" for resource in self._after):
            return True
        named = {*wants.topics, *(entity.name for entity in wants.settings)}
        return not self._after or any(resource.name in named for resource in self._after)

    def _merged(self, change: Change) -> State:
        before = self._after.get(change.resource)
        if change.after is None or before is None:
            return change.after
        return joined(before, change.after)

    def onto(self, snapshot: Snapshot, wants: SnapshotRequest) -> Snapshot:
        """The snapshot with these changes in it, as far as `wants` asks for them."""
        if not self._after:
            return snapshot
        topics = self.topics(snapshot.topics, snapshot.brokers, wants.topics)
        states = {one: _state(seen, one, self._after) for one, seen in snapshot.states.items()}
        return snapshot._replace(
            topics=topics,
            names=tuple(dict.fromkeys((*snapshot.names, *topics))) if snapshot.names else (),
            brokers={node: snapshot.brokers[node] for node in self._remaining(snapshot.brokers)},
            settings={entity: self.settings(entity, seen) for entity, seen in snapshot.settings.items()},
            states=states,
        )

    def _remaining(self, brokers: Iterable[int]) -> list[int]:
        gone = {int(one.name) for one, after in self._after.items() if one.kind == "broker" and after is None}
        return [broker for broker in brokers if broker not in gone]

    def topics(
        self, seen: Mapping[str, Topic], brokers: Iterable[int], only: Iterable[str] | None = None
    ) -> dict[str, Topic]:
        """The topics as they will be. `only`: no others than these are asked for."""
        found, remaining = dict(seen), sorted(self._remaining(brokers))
        wanted = None if only is None else set(only)
        for resource, after in self._after.items():
            if resource.kind == "topic" and (wanted is None or resource.name in wanted):
                if after is None:
                    found.pop(resource.name, None)
                else:
                    found[resource.name] = _changed(resource.name, found.get(resource.name), after, remaining)
        for resource, after in self._after.items():
            if resource.kind in ("replicas", "partition") and after is not None:
                name, number = parse_place(resource.name)
                if name in found:
                    found[name] = _moved(found[name], number, after)
        return found

    def settings(self, entity: Entity, seen: Iterable[Config]) -> tuple[Config, ...]:
        """Return the settings of a topic, broker or group as they will be."""
        after = (self._after.get(Resource(*entity)) or {}).get("configs", {})
        return tuple(_set(one, after[one.name]) if one.name in after else one for one in seen)


def joined(one: Mapping[str, Any], other: Mapping[str, Any]) -> dict[str, Any]:
    """Both states in one; what both have is as the other has it."""
    both = dict(one)
    for key, value in other.items():
        has = both.get(key)
        both[key] = joined(has, value) if isinstance(has, Mapping) and isinstance(value, Mapping) else value
    return both


def _state(seen: State, resource: Resource, after: Mapping[Resource, State]) -> State:
    if resource not in after:
        return seen
    wanted = after[resource]
    return wanted if wanted is None or seen is None else joined(seen, wanted)


def _changed(name: str, topic: Topic | None, after: Mapping[str, Any], brokers: Sequence[int]) -> Topic:
    """The topic with the counts and settings of `after`; new partitions without an assignment go to `brokers`."""
    if topic is None:
        topic = Topic(name, _NO_ID, False, (), {})
    placed = after.get("assignment", {})
    factor = after.get("replication_factor") or topic.replication_factor or 1
    count = max(after.get("partitions") or 1, len(topic.partitions))
    new = []
    for number in range(len(topic.partitions), count):
        assumed = [brokers[(number + index) % len(brokers)] for index in range(min(factor, len(brokers)))]
        replicas = tuple(placed.get(str(number)) or assumed)
        new.append(Partition(number, replicas[0] if replicas else None, 0, replicas, replicas, ()))
    configs = {**(topic.configs or {}), **after.get("configs", {})}
    kept = {key: value for key, value in configs.items() if value is not None}
    return topic._replace(partitions=(*topic.partitions, *new), configs=kept)


def _moved(topic: Topic, number: int, after: Mapping[str, Any]) -> Topic:
    """The topic with one partition on other brokers, or led by another."""
    partitions = list(topic.partitions)
    for at, one in enumerate(partitions):
        if one.number == number:
            wanted = after.get("brokers", one.replicas)
            kept = tuple(broker for broker in one.replicas if broker in wanted)
            replicas = (*kept, *(broker for broker in wanted if broker not in kept))
            leader = after.get("leader", one.leader if one.leader in replicas else replicas[0])
            partitions[at] = one._replace(replicas=replicas, isr=replicas, leader=leader)
    return topic._replace(partitions=tuple(partitions))


def _set(config: Config, value: str | None) -> Config:
    if value is None:
        return config._replace(value=config.default, is_set=False)
    return config._replace(value=value, is_set=True)
