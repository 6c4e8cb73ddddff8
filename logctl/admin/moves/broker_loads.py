"""The replicas, leaders, bytes and write rate of each broker, before and after moves."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.moves.facts import facts_of, racks_of
from logctl.admin.moves.held import HeldPartition
from logctl.admin.moves.plan_listing import BrokerBeforeAfter
from logctl.client.positions import TopicPartition


def brokers_before_after(
    snapshot: Snapshot, partitions: Iterable[HeldPartition], after: Mapping[TopicPartition, Sequence[int]]
) -> list[BrokerBeforeAfter]:
    """Return the figures of each broker. `after`: the new replicas of the partitions that move."""
    facts = facts_of(snapshot)
    replicas, leaders, sizes, rates = (Counter[tuple[int, str]]() for _ in range(4))
    for one in partitions:
        size, rate = facts.sizes.get(one.place, 0), facts.write_rates.get(one.place, 0)
        for when, brokers in (("before", one.settled), ("after", after.get(one.place, one.target))):
            leaders[brokers[0], when] += 1
            for broker in brokers:
                replicas[broker, when] += 1
                sizes[broker, when] += size
                rates[broker, when] += rate
    running, racks = snapshot.brokers, racks_of(snapshot)
    return [
        {
            "id": broker,
            "rack": racks.get(broker),
            "replicas_before": replicas[broker, "before"],
            "replicas_after": replicas[broker, "after"],
            "leaders_before": leaders[broker, "before"],
            "leaders_after": leaders[broker, "after"],
            "bytes_before": sizes[broker, "before"],
            "bytes_after": sizes[broker, "after"],
            "bytes_per_second_before": rates[broker, "before"] if facts.write_rates else None,
            "bytes_per_second_after": rates[broker, "after"] if facts.write_rates else None,
        }
        for broker in sorted({*running, *(broker for broker, _ in replicas)})
    ]
