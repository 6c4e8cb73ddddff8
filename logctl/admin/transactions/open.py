"""Which open transactions hold up the readers of committed records: each partition's last stable offset is where its
oldest open transaction began."""

from __future__ import annotations

import time
from collections.abc import Collection, Iterable
from typing import NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError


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
    from logctl.client.admin.transactions import producers_of

    try:
        states = producers_of(cluster, places, deadline.at_most(deadline.left_s / 2)).states
    except LogctlError:
        return {}
    oldest = {}
    for state in sorted(states, key=lambda state: -state.start_offset):
        if state.is_open:
            oldest[state.place] = state
    ids = _ids_of(cluster, {state.producer_id for state in oldest.values()}, deadline)
    ages_ms = _ages_ms(cluster, ids.values(), deadline)
    return {
        place: OpenTransaction(
            ids.get(state.producer_id), state.producer_id, state.start_offset, ages_ms.get(state.producer_id)
        )
        for place, state in oldest.items()
    }


def _ages_ms(cluster: Cluster, ids: Collection[str], deadline: Deadline) -> dict[int, int]:
    """Return the age of each open transaction by producer id. A start in the future is left out."""
    from logctl.client.admin.transactions import describe_transactions

    try:
        described = (
            describe_transactions(cluster, ids, deadline.at_most(deadline.left_s / 2)).transactions if ids else []
        )
    except LogctlError:
        return {}
    now_ms = int(time.time() * 1000)
    return {
        transaction.producer_id: now_ms - transaction.start_ms
        for transaction in described
        if transaction.is_open and 0 <= transaction.start_ms <= now_ms
    }


def _ids_of(cluster: Cluster, producer_ids: set[int], deadline: Deadline) -> dict[int, str]:
    from logctl.client.admin.transactions import Wanted, list_transactions

    if not producer_ids:
        return {}
    try:
        wanted = Wanted(producer_ids=tuple(sorted(producer_ids)))
        found = list_transactions(cluster, wanted, deadline.at_most(deadline.left_s / 2))
    except LogctlError:
        return {}
    return {one.producer_id: one.transactional_id for one in found.transactions}
