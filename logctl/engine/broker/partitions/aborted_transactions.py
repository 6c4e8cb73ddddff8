"""The aborted transactions that a reader with `read_committed` must pass over in a local log."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.controller.names import TRANSACTION_TOPIC
from logctl.wire.messages.fetch import AbortedTransaction

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica


def aborted_transactions(
    broker: Broker, replica: Replica, first: int, up_to: int, length_bytes: int
) -> list[AbortedTransaction] | None:
    """The aborted transactions with records in `length_bytes` from offset `first`; None until the scrub has them."""
    log = replica.log
    if log.checks.is_checked_from(first):
        found = log.aborted_transactions(first, up_to, length_bytes)
        return [AbortedTransaction(one.producer_id, one.first_offset) for one in found]
    if not log.checks.had_abort_index and TRANSACTION_TOPIC not in broker.image.topics:
        return []
    broker.scrubber.request(replica)
    marked = log.checks.aborted_by_markers(first, length_bytes)
    if marked is not None:
        return [AbortedTransaction(*entry) for entry in marked]
    if not broker.scrubber.ensure_checked(replica):
        return None
    return aborted_transactions(broker, replica, first, up_to, length_bytes)
