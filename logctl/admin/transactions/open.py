"""Which open transactions hold up the readers of committed records: each partition's last stable offset is where its
oldest open transaction began."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple

from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.client.admin.transactions import ProducerState, TransactionDescription


class OpenTransaction(NamedTuple):
    """`transactional_id` None: no coordinator knows one for this producer. `offset`: where it began in the
    partition. `age_ms`: how long it has been open, if its coordinator tells."""

    transactional_id: str | None
    producer_id: int
    offset: int
    age_ms: int | None = None

    def __str__(self) -> str:
        if self.transactional_id is None:
            return f"a transaction of producer {self.producer_id}"
        return f"transaction {self.transactional_id}"


def oldest_open(
    cluster: Cluster, places: Iterable[TopicPartition], deadline: Deadline
) -> dict[TopicPartition, OpenTransaction]:
    """The transaction that each partition waits for; nothing if the cluster does not report it, or not to this
    client."""
    from logctl.admin.transactions.producers import transactions_of
    from logctl.client.admin.transactions import producers_of

    try:
        states = producers_of(cluster, places, deadline.at_most(deadline.left_s / 2)).states
    except LogctlError:
        return {}
    oldest = {}
    for state in sorted(states, key=lambda state: -state.start_offset):
        if state.is_open:
            oldest[state.place] = state
    producer_ids = {state.producer_id for state in oldest.values()}
    try:
        known = transactions_of(cluster, producer_ids, deadline.at_most(deadline.left_s / 2))[0] if oldest else {}
    except LogctlError:
        known = {}
    return {place: _identified(state, known.get(state.producer_id)) for place, state in oldest.items()}


def _identified(state: ProducerState, known: TransactionDescription | None) -> OpenTransaction:
    """Return the transaction with its id and age at the coordinator. A start in the future gives no age."""
    if known is None:
        return OpenTransaction(None, state.producer_id, state.start_offset)
    age_ms = now_ms() - known.start_ms if known.is_open and 0 <= known.start_ms <= now_ms() else None
    return OpenTransaction(known.transactional_id, state.producer_id, state.start_offset, age_ms)
