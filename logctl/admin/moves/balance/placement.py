"""The moves that a goal demands whatever the balance is: drain, replace, replication factor, racks.

Large partitions are placed first. A new replica goes to a rack with the fewest of its partition, and there to the
broker with room that has the fewest of its topic, then the least load. Partitions that weigh next to nothing go by the
number of replicas, or all of them would end on one broker. On unequal disks, loads count in proportion to capacity, and
a broker has room only up to its share of bytes.
"""

from __future__ import annotations

from bisect import bisect_left, insort
from collections import Counter
from typing import Final

from logctl.admin.listings.wording import counted
from logctl.admin.moves.balance.layout import ReplicaLayout, Replicas, added, substituted
from logctl.common.advice import Command
from logctl.common.errors import Declined

_LIGHT_SHARE: Final = 20
"""A partition is light when it has less than the average weight divided by this."""


def place_demanded(layout: ReplicaLayout) -> int:
    """Returns the bytes that are copied for it. Raises Declined where a partition cannot have its replicas."""
    goal, leaving = layout.goal, layout.goal.leaving
    affected = [
        index
        for index, one in enumerate(layout.partitions)
        if one.factor or not leaving.isdisjoint(one.replicas) or (goal.repair_racks and not one.pinned)
    ]
    placer, copied_bytes = _Placer(layout), 0
    for index in sorted(affected, key=layout.weights.__getitem__, reverse=True):
        before = layout.replicas[index]
        placer.place(index)
        copied_bytes += layout.sizes[index] * len(added(before, layout.replicas[index]))
    return copied_bytes


class _Placer:
    def __init__(self, layout: ReplicaLayout) -> None:
        self._layout = layout
        self._goal = layout.goal
        self._leaving = layout.goal.leaving
        self._light = sum(layout.weights) // max(1, len(layout.weights)) // _LIGHT_SHARE
        self._by_load = sorted((load / layout.capacity[broker], broker) for broker, load in layout.load.items())
        self._by_count = sorted((count / layout.capacity[broker], broker) for broker, count in layout.count.items())
        self._racks = Counter(self._goal.racks[broker] for broker in layout.brokers)
        self._placement_of = {broker: (rack, broker in layout.load) for broker, rack in layout.racks.items()}
        self._crowded: dict[tuple[object, ...], int | None] = {}

    def place(self, index: int) -> None:
        partition = self._layout.partitions[index]
        replicas, factor = partition.replicas, partition.factor or len(partition.replicas)
        while len(replicas) > factor:
            replicas = self._without_one(index, replicas)
        for old, new in self._goal.replace.items():
            replicas = replicas if new in replicas else substituted(replicas, old, new)
        for old in [broker for broker in replicas if broker in self._leaving]:
            replicas = substituted(replicas, old, self._destination(index, replicas))
        while len(replicas) < factor:
            replicas = (*replicas, self._destination(index, replicas))
        if self._goal.repair_racks:
            replicas = self._spread(index, replicas)
        if replicas == partition.replicas:
            return
        if partition.pinned:
            raise Declined(
                f"topic {partition.place[0]} is pinned (--pin forbids moving its replicas), "
                "but this reassignment must move them",
                f"change --pin so that it does not match topic {partition.place[0]}",
            )
        self._assign(index, replicas)

    def _without_one(self, index: int, replicas: Replicas) -> Replicas:
        layout, partition = self._layout, self._layout.partitions[index]

        def dispensable(broker: int) -> tuple[float, ...]:
            mates = layout.rack_mates(broker, replicas)
            load = self._measure(index).get(broker, 0) / layout.capacity.get(broker, 1)
            of_topic = layout.topic_count[layout.topic_of[index]][broker]
            return broker in self._leaving, broker in partition.lagging, mates, broker != replicas[0], of_topic, load

        candidates = [broker for broker in reversed(replicas) if broker not in self._goal.excluded]
        if not candidates:
            raise Declined(
                f"cannot remove a replica of {partition.place[0]}:{partition.place[1]}: "
                "every broker that holds a replica is excluded from the reassignment, by --exclude or because all its "
                "log directories are cordoned or have failed"
            )
        dropped = max(candidates, key=dispensable)
        return tuple(broker for broker in replicas if broker != dropped)

    def _spread(self, index: int, replicas: Replicas) -> Replicas:
        """Followers move before the preferred leader."""
        while (position := self._crowded_position(replicas)) is not None:
            replicas = substituted(replicas, replicas[position], self._destination(index, replicas))
        return replicas

    def _crowded_position(self, replicas: Replicas) -> int | None:
        """Return the position of the replica with the most rack mates, if another rack has fewer. That depends only on
        the racks of the replicas, and on which of their brokers take part."""
        layout, pattern = self._layout, tuple(map(self._placement_of.get, replicas))
        if pattern not in self._crowded:
            movable = [at for at in reversed(range(len(replicas))) if replicas[at] in layout.load]
            mates = {at: layout.rack_mates(replicas[at], replicas) for at in movable}
            can_improve = any(mates.values()) and self._fewest_mates(replicas) < max(mates.values())
            self._crowded[pattern] = max(mates, key=mates.__getitem__) if can_improve else None
        return self._crowded[pattern]

    def _fewest_mates(self, replicas: Replicas) -> int:
        """Return the least company that a further replica can have in its rack."""
        racks = self._layout.racks
        used = [racks.get(broker) for broker in replicas]
        taken = [racks[broker] for broker in replicas if broker in self._layout.load]
        free = [rack for rack, brokers in self._racks.items() if brokers > taken.count(rack)]
        return min((0 if rack is None else used.count(rack) for rack in free), default=len(replicas))

    def _destination(self, index: int, replicas: Replicas) -> int:
        """Return the broker for a further replica. Where no broker of the right rack has room, choose the broker with
        the most room, which the gate for disks then names."""
        layout, partition = self._layout, self._layout.partitions[index]
        staying = tuple(broker for broker in replicas if broker not in self._leaving)
        racks, used = layout.racks, [*map(layout.racks.get, staying)]
        fewest, full = self._fewest_mates(staying), []
        emptiest_racks = {rack for rack in self._racks if (0 if rack is None else used.count(rack)) == fewest}
        emptiest_racks = emptiest_racks & layout.racks_to_keep(partition.replicas, staying) or emptiest_racks
        of_topic, best, best_count = layout.topic_count[layout.topic_of[index]], None, len(layout.partitions) + 1
        for _, broker in self._by_load if self._measure(index) is layout.load else self._by_count:
            if racks[broker] not in emptiest_racks or broker in replicas:
                continue
            if (count := of_topic.get(broker, 0)) < best_count:
                if not layout.has_room(index, broker):
                    full.append(broker)
                elif count or layout.quotas[layout.topic_of[index]]:
                    best, best_count = broker, count
                else:
                    return broker
        if best is not None:
            return best
        if not full:
            raise Declined(
                f"too few brokers for topic {partition.place[0]} ({partition.factor or len(replicas)} replicas): only "
                f"{counted(len(layout.brokers), 'broker')} can receive replicas",
                "add a broker first, or lower the replication factor: "
                f"{Command('topic alter NAME --replication-factor N')}",
            )
        if fitting := [broker for broker in full if partition.size_bytes <= layout.room[broker]]:
            return min(
                fitting, key=lambda broker: (layout.load[broker] + partition.size_bytes) / layout.capacity[broker]
            )
        return max(full, key=layout.room.__getitem__)

    def _measure(self, index: int) -> dict[int, int]:
        return self._layout.load if self._layout.weights[index] > self._light else self._layout.count

    def _assign(self, index: int, replicas: Replicas) -> None:
        layout = self._layout
        changed = [broker for broker in {*replicas} ^ {*layout.replicas[index]} if broker in layout.load]
        orders = (self._by_load, layout.load), (self._by_count, layout.count)
        for order, measure in orders:
            for broker in changed:
                del order[bisect_left(order, (measure[broker] / layout.capacity[broker], broker))]
        layout.assign(index, replicas)
        for order, measure in orders:
            for broker in changed:
                insort(order, (measure[broker] / layout.capacity[broker], broker))
