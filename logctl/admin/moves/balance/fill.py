"""Moves replicas to one broker until it holds its share: first of each topic, then of all replicas."""

from __future__ import annotations

from bisect import bisect_left

from logctl.admin.moves.balance.layout import ReplicaLayout, substituted


def fill_broker(layout: ReplicaLayout, broker: int, share: int) -> None:
    """Move replicas to `broker` until it holds `share` of them. A broker that already does gets none."""
    if layout.count[broker] < share:
        for topic in range(len(layout.topics)):
            _fill_topic(layout, broker, topic)
        _fill_total(layout, broker, share)


def _fill_topic(layout: ReplicaLayout, broker: int, topic: int) -> None:
    """Give the broker its share of a topic's replicas. The broker's partitions have the topic's average size together:
    the smallest would leave the broker idle."""
    count, indexes, sizes = layout.topic_count[topic], layout.topics[topic], layout.sizes
    quota = layout.quotas[topic].get(broker, 0)
    if max(count.values()) < 2 and not quota:
        return
    groups = layout.brokers, layout.rack_members[layout.goal.racks[broker]]
    share = max(-(-sum(count.get(member, 0) for member in group) // len(group)) for group in groups)
    held_bytes = sum(sizes[index] for index in indexes if broker in layout.replicas[index])
    missing_bytes = sum(sizes[index] for index in indexes) * (quota + share) // len(indexes) - held_bytes
    held: dict[int, list[int]] = {}
    for index in sorted(indexes, key=sizes.__getitem__):
        for source in layout.replicas[index]:
            if source in layout.count and not layout.partitions[index].pinned:
                held.setdefault(source, []).append(index)
    while held and count.get(broker, 0) < share:
        source = max(held, key=lambda source: (count[source], layout.fullness(source), source))
        if count[source] < count.get(broker, 0) + 2:
            return
        index = _pop_nearest(held[source], sizes, missing_bytes // (share - count.get(broker, 0)))
        if _may_take(layout, index, source, broker):
            layout.assign(index, substituted(layout.replicas[index], source, broker))
            missing_bytes -= sizes[index]
        if not held[source]:
            del held[source]


def _fill_total(layout: ReplicaLayout, broker: int, share: int) -> None:
    """Give the broker its share of all replicas. Each partition is chosen by the bytes that the broker still lacks per
    missing replica."""
    count, sizes = layout.count, layout.sizes
    total_bytes = sum(size * len(replicas) for size, replicas in zip(sizes, layout.replicas, strict=True))
    held_bytes = sum(size for size, replicas in zip(sizes, layout.replicas, strict=True) if broker in replicas)
    missing_bytes = total_bytes * share // max(1, sum(map(len, layout.replicas))) - held_bytes
    candidates = [index for index, partition in enumerate(layout.partitions) if not partition.pinned]
    candidates.sort(key=lambda index: (sizes[index], layout.partitions[index].place[1]))
    while candidates and count[broker] < share:
        index = _pop_nearest(candidates, sizes, missing_bytes // (share - count[broker]))
        sources = [
            (layout.fullness(source), source)
            for source in layout.replicas[index]
            if source in count
            and layout.fullness(source) > (count[broker] + 1) / layout.capacity[broker]
            and _may_take(layout, index, source, broker)
        ]
        if sources:
            layout.assign(index, substituted(layout.replicas[index], max(sources)[1], broker))
            missing_bytes -= sizes[index]


def _may_take(layout: ReplicaLayout, index: int, source: int, broker: int) -> bool:
    """Disk room is left to the gate for disks, which names the broker."""
    if layout.sizes[index] > layout.intake[broker]:
        return False
    return layout.topic_surplus(layout.topic_of[index], source, broker) > 0 and layout.may_move(index, source, broker)


def _pop_nearest(by_size: list[int], sizes: list[int], wanted_bytes: int) -> int:
    """Remove and return the first of the partitions whose size is nearest to `wanted_bytes`."""
    above = bisect_left(by_size, wanted_bytes, key=sizes.__getitem__)
    nearest = min(by_size[max(0, above - 1) : above + 1], key=lambda index: abs(sizes[index] - wanted_bytes))
    return by_size.pop(bisect_left(by_size, sizes[nearest], key=sizes.__getitem__))
