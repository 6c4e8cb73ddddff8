"""The metrics of the share partitions that a broker leads."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from logctl.common.metrics.exposition import Family
from logctl.engine.monitoring.broker_metrics import counter, gauge

if TYPE_CHECKING:
    from logctl.engine.broker.shares.leader.share_leader import ShareLeader

_ACKNOWLEDGEMENT_TYPES: Final = ("gap", "accept", "release", "reject", "renew")


def of_share_leader(leader: ShareLeader) -> Iterator[Family | None]:
    """Yields None wherever a pause is possible."""
    in_flight = 0
    for key in list(leader.partitions):
        snapshot = leader.snapshot(key)
        in_flight += 0 if snapshot is None else snapshot.in_flight
        yield None
    totals = leader.totals
    yield gauge("share_sessions", "Open share sessions.", len(leader.sessions))
    yield gauge("share_partitions", "Share partitions that this broker leads and has loaded.", len(leader.partitions))
    yield gauge("share_locked_records", "Records that members of share groups hold on this broker.", in_flight)
    yield counter("share_deliveries", "Records delivered to members of share groups.", totals.delivered)
    yield counter("share_redeliveries", "Deliveries of records that were delivered before.", totals.redelivered)
    yield counter("share_expired_locks", "Records whose lock expired without acknowledgement.", totals.expired_locks)
    yield counter("share_given_up_records", "Records given up at the delivery limit.", leader.given_up.total)
    yield counter("share_failed_writes", "Changes of share partitions that were not stored.", totals.failed_writes)
    acknowledged = Family(
        "logctl_share_acknowledgements_total", "counter", "Acknowledged records, by type of acknowledgement.", ("type",)
    )
    for name, count in zip(_ACKNOWLEDGEMENT_TYPES, totals.acknowledged, strict=True):
        acknowledged.add(count, name)
    yield acknowledged
