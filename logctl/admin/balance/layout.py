"""The planner's input, and where replicas are while a plan is made."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from math import inf
from types import MappingProxyType
from typing import Literal, NamedTuple

from logctl.client.positions import TopicPartition

Measure = Literal["bytes", "replicas", "rate"]
Replicas = tuple[int, ...]


class PlacedPartition(NamedTuple):
    """A partition with its replicas, the preferred leader first, and the size of one of them. `pinned`: they stay where
    they are. `factor`: how many it shall have; 0 for as many as now. `lagging`: those that are not in sync."""

    place: TopicPartition
    replicas: Replicas
    size_bytes: int
    pinned: bool = False
    bytes_per_s: int = 0
    factor: int = 0
    lagging: Replicas = ()


class BalanceGoal(NamedTuple):
    """`racks`: the running brokers with their racks. `by`: what each gets its share of; None: only what must move does.
    `replace`: the new broker for each old one. `excluded` brokers neither give nor take. `room_bytes`: what a broker
    may get in addition, where that is known. `fill`: the only broker that receives replicas, with `by` 'replicas'."""

    racks: Mapping[int, str | None]
    by: Measure | None = None
    tolerance_percent: int = 5
    drain: frozenset[int] = frozenset()
    replace: Mapping[int, int] = MappingProxyType({})
    excluded: frozenset[int] = frozenset()
    repair_racks: bool = False
    leaders: bool = False
    room_bytes: Mapping[int, int] = MappingProxyType({})
    fill: int | None = None

    @property
    def leaving(self) -> frozenset[int]:
        return self.drain.union(self.replace)


class ReplicaLayout:
    """Partitions are known by their index in `partitions`. `load`, `count` and `room` have the brokers that take
    part."""

    def __init__(self, partitions: Iterable[PlacedPartition], goal: BalanceGoal) -> None:
        self.goal = goal
        self.partitions = sorted(partitions)
        self.replicas = [one.replicas for one in self.partitions]
        self.sizes = [one.size_bytes for one in self.partitions]
        self.weights = self.sizes
        """What a replica adds to the load of its broker."""
        if goal.by in ("replicas", "rate"):
            self.weights = [one.bytes_per_s if goal.by == "rate" else 1 for one in self.partitions]
        self.brokers = sorted(goal.racks.keys() - goal.leaving - goal.excluded)
        self.room = {broker: goal.room_bytes.get(broker, inf) for broker in self.brokers}
        self.load = dict.fromkeys(self.brokers, 0)
        self.count = dict.fromkeys(self.brokers, 0)
        for weight, replicas in zip(self.weights, self.replicas, strict=True):
            for broker in replicas:
                if broker in self.load:
                    self.load[broker] += weight
                    self.count[broker] += 1

    def assign(self, index: int, replicas: Replicas) -> None:
        for sign, brokers in ((-1, self.replicas[index]), (1, replicas)):
            for broker in brokers:
                if broker in self.load:
                    self.load[broker] += sign * self.weights[index]
                    self.count[broker] += sign
                    self.room[broker] -= sign * self.sizes[index]
        self.replicas[index] = replicas

    def rack_mates(self, broker: int, replicas: Iterable[int]) -> int:
        """How many others of the replicas are in the broker's rack. A broker without a rack is alone."""
        racks = self.goal.racks
        rack = racks.get(broker)
        return 0 if rack is None else len([one for one in replicas if one != broker and racks.get(one) == rack])

    def may_move(self, index: int, source: int, destination: int) -> bool:
        """Not to a broker that has the partition, nor to a rack in which it would have more company than now."""
        replicas = self.replicas[index]
        if source not in replicas or destination in replicas:
            return False
        if self.goal.racks[source] == self.goal.racks[destination]:
            return True
        return self.rack_mates(destination, replicas) <= self.rack_mates(source, replicas)


def substituted(replicas: Replicas, old: int, new: int) -> Replicas:
    return tuple([new if broker == old else broker for broker in replicas])


def added(before: Replicas, after: Replicas) -> list[int]:
    return [broker for broker in after if broker not in before]
