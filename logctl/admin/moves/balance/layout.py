"""The planner's input, and where replicas are while a plan is made."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from itertools import groupby
from math import inf
from types import MappingProxyType
from typing import Literal, NamedTuple

from logctl.admin.moves.balance.quotas import Disks, whole_quotas_of
from logctl.client.positions import TopicPartition

Measure = Literal["bytes", "replicas", "rate"]
Replicas = tuple[int, ...]


class PlacedPartition(NamedTuple):
    """A partition with its replicas, the preferred leader first, and the size of one of them. `pinned`: they stay where
    they are. `factor`: how many it shall have; 0 for as many as now. `lagging`: those that are not in sync.
    `bytes_per_s`: the writes, which every replica receives. `read_bytes_per_s`: the reads, which the leader serves."""

    place: TopicPartition
    replicas: Replicas
    size_bytes: int
    pinned: bool = False
    bytes_per_s: int = 0
    factor: int = 0
    lagging: Replicas = ()
    read_bytes_per_s: int = 0

    @property
    def led_bytes_per_s(self) -> int:
        """The traffic between clients and the partition's leader."""
        return self.bytes_per_s + self.read_bytes_per_s


class BalanceGoal(NamedTuple):
    """`racks`: the running brokers with their racks. `by`: what each gets its share of; None: only what must move does.
    `replace`: the new broker for each old one. `excluded` brokers neither give nor take. `room_bytes`: what a broker
    may get in addition, where that is known. `fill`: the only broker that receives replicas, with `by` 'replicas'.
    Without `has_topics`, each partition counts as a topic of its own. `then_by`: a second measure, which is balanced as
    far as that takes no broker out of its tolerance of `by`. `fenced_racks`: the racks of stopped brokers, where the
    cluster reports them. `capacities`: the bytes that each broker has for logs; without them, shares are equal."""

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
    has_topics: bool = True
    then_by: Measure | None = None
    fenced_racks: Mapping[int, str | None] = MappingProxyType({})
    capacities: Mapping[int, int] = MappingProxyType({})

    @property
    def leaving(self) -> frozenset[int]:
        return self.drain.union(self.replace)

    @property
    def measures(self) -> list[Measure]:
        """The measures that are balanced over all brokers."""
        return [measure for measure in (self.by, self.then_by) if measure and self.fill is None]


class KeptBalance(NamedTuple):
    """A measure that is balanced already, while another is: each broker's load has to stay within its bounds."""

    weights: list[int]
    load: dict[int, int]
    lower: Mapping[int, int]
    upper: Mapping[int, int]

    def leeway(self, source: int, destination: int) -> int:
        """Return the load that may move between the brokers."""
        return max(0, min(self.load[source] - self.lower[source], self.upper[destination] - self.load[destination]))


class ReplicaLayout:
    """Partitions are known by their index in `partitions`, topics by their index in `topics`. `load`, `count` and
    `room` have the brokers that take part."""

    def __init__(self, partitions: Iterable[PlacedPartition], goal: BalanceGoal) -> None:
        self.goal = goal
        self.racks = {**goal.fenced_racks, **goal.racks}
        """Also of stopped brokers. A broker that is missing may be in any rack."""
        self.partitions = sorted(partitions)
        self.replicas = [one.replicas for one in self.partitions]
        self.sizes = [one.size_bytes for one in self.partitions]
        self.measure = goal.by
        self.weights = self._weights_of(goal.by)
        """What a replica adds to the load of its broker."""
        self.kept: KeptBalance | None = None
        self.brokers = sorted(goal.racks.keys() - goal.leaving - goal.excluded)
        self.room = {broker: goal.room_bytes.get(broker, inf) for broker in self.brokers}
        self.intake = dict.fromkeys(self.brokers, inf)
        """The bytes that a broker may still receive before its disk has more than its share."""
        self.disks = Disks.of({broker: goal.racks[broker] for broker in self.brokers}, goal.capacities)
        self.has_unequal_disks = bool(self.disks.brokers)
        self.capacity = {broker: size for broker, _, size in self.disks.brokers} or dict.fromkeys(self.brokers, 1)
        has_rates = "rate" in goal.measures
        self.traffic = [partition.led_bytes_per_s if has_rates else 0 for partition in self.partitions]
        """What a partition adds to the led traffic of its leader, where the goal includes rates."""
        self.load = dict.fromkeys(self.brokers, 0)
        self.count = dict.fromkeys(self.brokers, 0)
        self.rack_members: dict[str | None, list[int]] = {}
        for broker in self.brokers:
            self.rack_members.setdefault(goal.racks[broker], []).append(broker)
        names = [one.place[0] if goal.has_topics else one.place for one in self.partitions]
        self.topics = [[*indexes] for _, indexes in groupby(range(len(names)), names.__getitem__)]
        """The partitions of each topic."""
        self.topic_of = [topic for topic, indexes in enumerate(self.topics) for _ in indexes]
        self.quotas = [
            whole_quotas_of(self.disks, len(indexes), self.replicas_to_share(indexes)) if self.has_unequal_disks else {}
            for indexes in self.topics
        ]
        self.topic_count = [{broker: -quota for broker, quota in quotas.items()} for quotas in self.quotas]
        """The replicas of each topic by broker; on unequal disks, those beyond the broker's quota."""
        self.outranked: set[int] = set()
        """The topics that stay uneven, because a small disk would otherwise be too full."""
        for topic, weight, replicas in zip(self.topic_of, self.weights, self.replicas, strict=True):
            of_topic = self.topic_count[topic]
            for broker in replicas:
                of_topic[broker] = of_topic.get(broker, 0) + 1
                if broker in self.load:
                    self.load[broker] += weight
                    self.count[broker] += 1

    def replicas_to_share(self, indexes: Iterable[int]) -> int:
        """Return how many replicas of the partitions the plan leaves on the brokers that take part."""
        movable = self.goal.leaving.union(self.brokers)
        return sum(
            max(0, (partition.factor or len(partition.replicas)) - len(set(partition.replicas) - movable))
            for partition in map(self.partitions.__getitem__, indexes)
        )

    def _weights_of(self, measure: Measure | None) -> list[int]:
        if measure in ("replicas", "rate"):
            return [partition.bytes_per_s if measure == "rate" else 1 for partition in self.partitions]
        return self.sizes

    def measure_by(self, measure: Measure | None, kept: KeptBalance | None = None) -> None:
        """Switch `weights` and `load` to this measure."""
        self.measure, self.kept, self.weights = measure, kept, self._weights_of(measure)
        self.load = self.load_of(self.replicas)

    def load_of(self, assignment: Iterable[Replicas], weights: list[int] | None = None) -> dict[int, int]:
        load = dict.fromkeys(self.brokers, 0)
        for weight, replicas in zip(weights or self.weights, assignment, strict=True):
            for broker in replicas:
                if broker in load:
                    load[broker] += weight
        return load

    def assign(self, index: int, replicas: Replicas) -> None:
        before, of_topic = self.replicas[index], self.topic_count[self.topic_of[index]]
        for sign, brokers, others in ((-1, before, replicas), (1, replicas, before)):
            for broker in brokers:
                if broker not in others:
                    of_topic[broker] = of_topic.get(broker, 0) + sign
                    if broker in self.load:
                        self.load[broker] += sign * self.weights[index]
                        self.count[broker] += sign
                        self.room[broker] -= sign * self.sizes[index]
                        self.intake[broker] -= sign * self.sizes[index]
                        if self.kept is not None:
                            self.kept.load[broker] += sign * self.kept.weights[index]
        self.replicas[index] = replicas

    def restore(self, assignment: Iterable[Replicas]) -> None:
        for index, replicas in enumerate(assignment):
            if replicas != self.replicas[index]:
                self.assign(index, replicas)

    def prefer(self, index: int, broker: int) -> None:
        """Make the broker the partition's preferred leader."""
        self.replicas[index] = (broker, *(other for other in self.replicas[index] if other != broker))

    def electable(self) -> list[list[int]]:
        """Return the brokers that may lead each partition; none where the leader must stay."""
        return [
            [ids[0], *[broker for broker in ids[1:] if broker in self.load and broker not in partition.lagging]]
            if ids[0] in self.load and not partition.pinned
            else []
            for partition, ids in zip(self.partitions, self.replicas, strict=True)
        ]

    def fullness(self, broker: int) -> float:
        return self.load[broker] / self.capacity[broker]

    def changed_topics(self) -> list[int]:
        changed = (index for index, one in enumerate(self.partitions) if self.replicas[index] != one.replicas)
        return sorted({self.topic_of[index] for index in changed})

    def topic_surplus(self, topic: int, source: int, destination: int) -> int:
        """Return how many more replicas of the topic the source has than the destination. While this is positive,
        moving a replica leaves the topic at least as even as it is."""
        count = self.topic_count[topic]
        return count.get(source, 0) - count.get(destination, 0)

    def has_room(self, index: int, broker: int) -> bool:
        return self.sizes[index] <= self.room[broker] and self.sizes[index] <= self.intake[broker]

    def fits(self, index: int, source: int, destination: int) -> bool:
        """Whether the topic, the disk and the racks allow the move."""
        keeps_topic = self.topic_surplus(self.topic_of[index], source, destination) > 0
        return keeps_topic and self.has_room(index, destination) and self.may_move(index, source, destination)

    def rack_mates(self, broker: int, replicas: Iterable[int]) -> int:
        """Return how many others of the replicas are in the broker's rack. A broker without a rack is alone."""
        racks = self.racks
        rack = racks.get(broker)
        return 0 if rack is None else len([one for one in replicas if one != broker and racks.get(one) == rack])

    def racks_to_keep(self, before: Replicas, after: Replicas) -> set[str | None]:
        """Return the racks that a partition leaves although a replica stays in an unknown rack, which any new rack may
        be."""
        if all(broker in self.racks for broker in after):
            return set()
        return {*map(self.racks.get, before)} - {None, *map(self.racks.get, after)}

    def may_move(self, index: int, source: int, destination: int) -> bool:
        """Return whether the destination lacks the partition, and its rack has no more other replicas than the
        source's."""
        replicas = self.replicas[index]
        if source not in replicas or destination in replicas:
            return False
        return keeps_racks(self.racks, replicas, source, destination)


def keeps_racks(racks: Mapping[int, str | None], replicas: Replicas, source: int, destination: int) -> bool:
    """Whether the replica of `source` has no more company in the rack of `destination` than it has now. Brokers
    that are missing in `racks` count as company in the new rack."""
    old, new = racks[source], racks[destination]
    if new is None or new == old:
        return True
    used = [racks.get(broker, new) for broker in replicas]
    return used.count(new) < (1 if old is None else used.count(old))


def substituted(replicas: Replicas, old: int, new: int) -> Replicas:
    return tuple([new if broker == old else broker for broker in replicas])


def added(before: Replicas, after: Replicas) -> list[int]:
    return [broker for broker in after if broker not in before]
