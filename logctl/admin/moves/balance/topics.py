"""Spreads the replicas of each topic evenly: no broker holds two more than a broker that could take one of them.

On unequal disks, only the replicas beyond a broker's quota count.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from logctl.admin.moves.balance.layout import ReplicaLayout, added, keeps_racks, substituted
from logctl.admin.moves.balance.levelling import Leveller


def even_topics(layout: ReplicaLayout, topics: Iterable[int], *, copies_more: bool = True) -> bool:
    """Returns whether a replica has moved. Without `copies_more`, only the choices of the plan are revised: the broker
    that gets a new replica, and the replica that is removed."""
    has_moved, kind = False, _Replicas if copies_more else _PlannedReplicas
    uneven = [
        topic
        for topic in topics
        if topic not in layout.outranked and (layout.quotas[topic] or max(layout.topic_count[topic].values()) > 1)
    ]
    for topic in sorted(uneven, key=lambda topic: -sum(layout.weights[index] for index in layout.topics[topic])):
        for brokers in _broker_groups(layout, topic):
            while _gap(layout, topic, brokers) > 1 and kind(layout, topic, brokers).level():
                has_moved = True
    return has_moved


def least_topic_bytes(layout: ReplicaLayout, topic: int) -> int:
    """Return the bytes that any plan copies if it spreads the topic as evenly as the layout does: the smallest
    partitions that must leave the brokers with too many, or reach those with too few."""
    partitions = sorted((layout.partitions[index] for index in layout.topics[topic]), key=lambda one: one.size_bytes)
    held: dict[int, list[int]] = {}
    for partition in partitions:
        for broker in partition.replicas:
            held.setdefault(broker, []).append(partition.size_bytes)
    leaving, arriving = sum(sum(held.get(broker, ())) for broker in layout.goal.leaving), 0
    quotas = layout.quotas[topic]
    for brokers in _broker_groups(layout, topic):
        counts = [layout.topic_count[topic].get(broker, 0) for broker in brokers]
        fewest, most = min(counts), max(counts)
        for broker in brokers if fewest or quotas else held.keys() & brokers:
            sizes, quota = held.get(broker, []), quotas.get(broker, 0)
            leaving += sum(sizes[: max(0, len(sizes) - quota - most)])
            if (lacking := quota + fewest - len(sizes)) > 0:
                arriving += sum(one.size_bytes for one in partitions[:lacking])
    return arriving if partitions[0].factor else max(leaving, arriving)


def _gap(layout: ReplicaLayout, topic: int, brokers: Sequence[int]) -> int:
    count = layout.topic_count[topic]
    counts = [count.get(broker, 0) for broker in brokers]
    return max(counts) - min(counts)


def _broker_groups(layout: ReplicaLayout, topic: int) -> Iterable[list[int]]:
    """Return the brokers of each rack by themselves if every partition has one replica in every rack; otherwise all
    brokers together."""
    racks, members = layout.racks, layout.rack_members
    is_confined = None not in members and all(
        len(layout.replicas[index]) == len(members) and members.keys() == set(map(racks.get, layout.replicas[index]))
        for index in layout.topics[topic]
    )
    return members.values() if is_confined else [layout.brokers]


class _Replicas(Leveller):
    """Replicas that the plan copies anyway move first, then the smallest, and of equal ones the followers."""

    def __init__(self, layout: ReplicaLayout, topic: int, brokers: Sequence[int]) -> None:
        self._layout = layout
        costs, members = [], set(brokers)
        for index in layout.topics[topic]:
            partition = layout.partitions[index]
            for broker in () if partition.pinned else members.intersection(layout.replicas[index]):
                size_bytes = partition.size_bytes if broker in partition.replicas else -1
                costs.append((size_bytes, broker == partition.replicas[0], index, broker))
        held: dict[int, list[int]] = {}
        for _, _, index, broker in sorted(costs):
            held.setdefault(broker, []).append(index)
        super().__init__(sorted(brokers, key=layout.fullness), layout.topic_count[topic], held)

    def _destinations(self, source: int, brokers: Iterable[int]) -> Iterator[int]:
        racks, replicas = self._layout.racks, self._layout.replicas
        is_open = {racks[source]: True}
        for broker in brokers:
            if racks[broker] not in is_open:
                held = self._held[source]
                is_open[racks[broker]] = any(keeps_racks(racks, replicas[index], source, broker) for index in held)
            if is_open[racks[broker]]:
                yield broker

    def _allows(self, index: int, source: int, destination: int) -> bool:
        return self._layout.has_room(index, destination) and self._layout.may_move(index, source, destination)

    def _apply(self, index: int, source: int, destination: int) -> None:
        self._layout.assign(index, substituted(self._layout.replicas[index], source, destination))


class _PlannedReplicas(_Replicas):
    def _allows(self, index: int, source: int, destination: int) -> bool:
        partition = self._layout.partitions[index]
        is_new = source not in partition.replicas
        is_removed = destination in added(self._layout.replicas[index], partition.replicas)
        can_stay = is_removed and destination not in partition.lagging and source != partition.replicas[0]
        return (is_new or can_stay) and super()._allows(index, source, destination)
