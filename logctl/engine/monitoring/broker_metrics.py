"""The metrics of a broker's quotas, cleaner, groups, transactions and tiered storage. The generators yield None
wherever a pause is possible."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from heapq import heappush, heappushpop
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from logctl.common.metrics.exposition import Family
from logctl.security.quotas import CLIENT_ID, IP, USER
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.groups.coordinator import GroupCoordinator
    from logctl.engine.broker.partitions.log_cleaner import LogCleaner
    from logctl.engine.broker.quotas.client_quotas import ClientQuotas
    from logctl.engine.broker.tiering.tiered_storage import TieredStorage
    from logctl.engine.broker.transactions.coordinator import TransactionCoordinator

MOST_CLIENTS: Final = 100
"""With a series for one kind of quota. Clients choose their names, so there may be any number."""
LONGEST_NAME: Final = 256
_GROUP_STATES: Final = {
    "classic": "Empty PreparingRebalance CompletingRebalance Stable",
    "consumer": "Empty Assigning Reconciling Stable",
    "share": "Empty Stable",
    "streams": "Empty NotReady Assigning Reconciling Stable",
}


def counter(name: str, text: str, value: float | None) -> Family:
    return Family(f"logctl_{name}_total", "counter", text).add(value)


def gauge(name: str, text: str, value: float | None) -> Family:
    return Family(f"logctl_{name}", "gauge", text).add(value)


def of_quotas(quotas: ClientQuotas, now_ms: int) -> Iterator[Family | None]:
    """The clients that are nearest to their limits, and the number of all."""
    labels = ("quota", "user", "client_id", "ip")
    ratios = Family("logctl_quota_usage_ratio", "gauge", "A client's recent usage as a fraction of its quota.", labels)
    clients = Family(
        "logctl_quota_clients", "gauge", "Number of recently active clients that have a quota.", ("quota",)
    )
    for table in (quotas.produce, quotas.fetch, quotas.time, quotas.mutations, quotas.connections):
        if table is None:
            continue
        highest: list[tuple[float, tuple[str, ...]]] = []
        active = 0
        for entity, usage in table.usages():
            yield None
            ratio = usage.per_second(now_ms) / usage.limit
            active += ratio > 0
            names = tuple(dict(entity).get(kind) or "" for kind in (USER, CLIENT_ID, IP))
            if ratio > 0 and max(map(len, names)) <= LONGEST_NAME:
                (heappush if len(highest) < MOST_CLIENTS else heappushpop)(highest, (ratio, names))
        # An empty name and a missing name have the same label; the higher ratio is kept.
        ratios.rows += {(table.key, *names): ratio for ratio, names in sorted(highest)}.items()
        clients.add(active, table.key)
    yield from (ratios, clients)


def of_cleaner(cleaner: LogCleaner) -> list[Family]:
    totals, failed = cleaner.totals, sum(not replica.removed for replica in cleaner.failures)
    return [
        counter("cleaner_rounds", "Finished log compaction runs.", totals.rounds),
        counter("cleaner_failures", "Failed log compaction runs.", totals.failures),
        counter("cleaner_seconds", "Total seconds spent in finished log compaction runs.", totals.took_ms / 1000),
        counter("cleaner_input_bytes", "Total bytes of segments before their compaction.", totals.before_bytes),
        counter("cleaner_output_bytes", "Total bytes of segments after their compaction.", totals.after_bytes),
        gauge("cleaner_uncleanable_partitions", "Partitions whose last log compaction failed.", failed),
    ]


def of_groups(coordinator: GroupCoordinator) -> Iterator[Family | None]:
    """The gauges are absent while a partition of the coordinator is loading."""
    try:
        shards = [partition.shard for partition in coordinator.coordinators()]
    except WireError:
        return
    groups = Counter({(kind, state): 0 for kind, states in _GROUP_STATES.items() for state in states.split()})
    members = dict.fromkeys(_GROUP_STATES, 0)
    for shard in shards:
        for group in list(shard.groups.values()):
            groups[group.kind, group.state if isinstance(group.state, str) else group.state.value] += 1
            members[group.kind] += len(group.members)
            yield None
    by_state = Family("logctl_coordinator_groups", "gauge", "Groups that this broker coordinates.", ("type", "state"))
    for labels, count in groups.items():
        by_state.add(count, *labels)
    yield by_state
    by_type = Family("logctl_coordinator_group_members", "gauge", "Members of this broker's groups.", ("type",))
    for kind, count in members.items():
        by_type.add(count, kind)
    yield by_type


def of_transactions(coordinator: TransactionCoordinator, now_ms: int) -> list[Family]:
    """The gauges are absent while a partition of the coordinator is loading."""
    ended = Family("logctl_transactions_total", "counter", "Transactions completed by this broker.", ("outcome",))
    ended.add(coordinator.commits, "commit").add(coordinator.aborts, "abort")
    try:
        shards = [partition.shard for partition in coordinator.coordinators()]
    except WireError:
        return [ended]
    starts_ms = [transaction.began_ms for shard in shards for transaction in shard.unfinished.values()]
    age_ms = now_ms - min(starts_ms, default=now_ms)
    return [
        ended,
        gauge("transactions_open", "Unfinished transactions that this broker coordinates.", len(starts_ms)),
        gauge("transaction_oldest_age_seconds", "Age of the oldest unfinished transaction, in seconds.", age_ms / 1000),
    ]


def of_tier(tier: TieredStorage) -> Iterator[Family | None]:
    backlog_bytes = 0
    for replica, partition in list(tier.partitions.items()):
        if replica.is_leader and replica.awake and partition.uploads:
            tiered_end = partition.remote.end_offset
            backlog_bytes += sum(one.size for one, after in pairwise(replica.log.segments) if after.base > tiered_end)
        yield None
    totals = tier.totals
    failures = Family("logctl_tier_errors_total", "counter", "Failed operations on remote storage.", ("task",))
    failures.add(totals.upload_errors, "upload").add(totals.read_errors, "read").add(totals.deletion_errors, "deletion")
    yield failures
    yield counter("tier_uploaded_segments", "Segments copied to remote storage.", totals.uploaded_segments)
    yield counter("tier_uploaded_bytes", "Bytes of the segments copied to remote storage.", totals.uploaded_bytes)
    yield counter("tier_fetched_bytes", "Bytes of batches read from remote storage.", totals.fetched_bytes)
    yield counter("tier_deleted_segments", "Segments deleted from remote storage.", totals.deleted_segments)
    yield gauge(
        "tier_backlog_bytes",
        "Bytes of closed segments that this broker, as leader, has yet to upload to remote storage.",
        backlog_bytes,
    )
