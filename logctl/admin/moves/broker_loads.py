"""The replicas, leaders, bytes, disk usage and traffic of each broker, before and after moves."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from logctl.admin.changes.hidden_topics import hidden_text
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.moves.capacities import used_shares
from logctl.admin.moves.facts import facts_of, racks_of
from logctl.admin.moves.held import HeldPartition
from logctl.admin.moves.plan_listing import BrokerBeforeAfter
from logctl.client.positions import TopicPartition

_SMALL_SHARE: Final = 0.01
SMALL_MOVE_NOTE: Final = f"past traffic is not read for a move of less than {_SMALL_SHARE:.0%} of a broker's load"


def is_small_move(brokers: Sequence[Mapping[str, Any]]) -> bool:
    """Return whether a move changes too little to be worth reading the past traffic of the whole cluster. A drain is
    never small."""
    for figure in ("replicas", "leaders", "bytes"):
        pairs = [(broker[f"{figure}_before"], broker[f"{figure}_after"]) for broker in brokers]
        limit = _SMALL_SHARE * sum(before for before, _ in pairs) / len(pairs)
        if any(abs(after - before) > limit or (before and not after) for before, after in pairs):
            return False
    return True


def brokers_before_after(
    snapshot: Snapshot, partitions: Iterable[HeldPartition], after: Mapping[TopicPartition, Sequence[int]]
) -> list[BrokerBeforeAfter]:
    """Return the figures of each broker. `after`: the new replicas of the partitions that move."""
    facts = facts_of(snapshot)
    replicas, leaders, sizes, rates, led = (Counter[tuple[int, str]]() for _ in range(5))
    writes = facts.mean_write_rates or facts.write_rates
    for one in partitions:
        size, rate = facts.sizes.get(one.place, 0), writes.get(one.place, 0)
        for when, brokers in (("before", one.settled), ("after", after.get(one.place, one.target))):
            leaders[brokers[0], when] += 1
            led[brokers[0], when] += rate + facts.read_rates.get(one.place, 0)
            for broker in brokers:
                replicas[broker, when] += 1
                sizes[broker, when] += size
                rates[broker, when] += rate
    running, racks = snapshot.brokers, racks_of(snapshot)
    growth = {broker: sizes[broker, "after"] - sizes[broker, "before"] for broker in running}
    disk_before, disk_after = used_shares(facts.log_dirs, running, {}), used_shares(facts.log_dirs, running, growth)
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
            "bytes_per_second_before": rates[broker, "before"] if writes else None,
            "bytes_per_second_after": rates[broker, "after"] if writes else None,
            "led_bytes_per_second_before": led[broker, "before"] if facts.mean_write_rates else None,
            "led_bytes_per_second_after": led[broker, "after"] if facts.mean_write_rates else None,
            "disk_share_before": disk_before.get(broker),
            "disk_share_after": disk_after.get(broker),
        }
        for broker in sorted({*running, *(broker for broker, _ in replicas)})
    ]


def hidden_notes(snapshot: Snapshot) -> list[str]:
    """Return a sentence if the brokers' figures lack hidden topics."""
    count, is_complete = len(snapshot.hidden.brokers), snapshot.hidden.is_complete
    topics = hidden_text(count) if is_complete else "any topics that the current user is not authorized to describe"
    return [f"the brokers' figures and their balance leave out {topics}"] if count or not is_complete else []
