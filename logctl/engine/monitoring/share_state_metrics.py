"""The metrics of the share coordinator, of its client and of dead-letter queues."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING

from logctl.common.metrics.exposition import Family
from logctl.engine.monitoring.broker_metrics import counter, gauge
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.shares.state.coordinator import ShareCoordinator


def of_share_state(broker: Broker, coordinator: ShareCoordinator) -> Iterator[Family]:
    """The gauges are absent while a partition of the coordinator is loading."""
    appended = coordinator.appended_records
    yield counter("share_coordinator_records", "Records appended to `__share_group_state` by this broker.", appended)
    with suppress(WireError):
        partitions = list(coordinator.coordinators())
        states = sum(partition.shard.count() for partition in partitions)
        logs = [partition.replica.log for partition in partitions if not partition.replica.refusal]
        yield gauge("share_coordinator_partitions", "Share partitions whose state this broker coordinates.", states)
        yield gauge(
            "share_coordinator_log_records",
            "Records that another broker would replay to take over this broker's share coordinator.",
            sum(log.end_offset - log.start_offset for log in logs),
        )
    client = broker.share_state
    yield counter("share_state_writes", "Changes of share partitions that this broker had stored.", client.writes)
    yield counter("share_state_write_seconds", "Total seconds that the stored changes waited.", client.write_ms / 1000)
    yield counter("share_state_timeouts", "Calls that no share coordinator answered in time.", client.timeouts)
    letters = Family(
        "logctl_share_dead_letters_total",
        "counter",
        "Dead letters by outcome: written, written without the content that was to be copied, or dropped.",
        ("group", "outcome"),
    )
    for group_id, totals in broker.dead_letters.totals.items():
        letters.add(totals.written, group_id, "written").add(totals.without_content, group_id, "without_content")
        letters.add(totals.dropped, group_id, "dropped")
    yield letters
