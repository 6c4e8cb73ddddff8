"""What two samples reveal about the traffic of brokers that do not report their clients."""

from __future__ import annotations

import time
from collections.abc import Collection
from contextlib import suppress
from typing import Final, NamedTuple

from logctl.client.admin.transactions import Wanted, list_transactions, producers_of
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

_SAMPLE_S: Final = 1.0
_RECENT_MS: Final = 300_000
_SEQUENCES: Final = 2**31


class SeenProducer(NamedTuple):
    """An idempotent producer, with the records a second that it writes to each topic."""

    producer_id: int
    transactional_id: str | None
    record_rates: dict[str, float]


def recent_producers(
    cluster: Cluster, places: Collection[TopicPartition], deadline: Deadline
) -> tuple[list[SeenProducer], LogctlError | None]:
    """Return the producers that wrote to these partitions in the last five minutes, and why some may be missing.

    The rates come from the growth of the sequence numbers in a second. A new epoch starts its sequence anew, so the
    rate of a producer with several transactions a second is too low.
    """
    try:
        first = producers_of(cluster, places, deadline)
        began_s = time.monotonic()
        deadline.pause(_SAMPLE_S if first.states else 0)
        second = producers_of(cluster, set(places) - first.failures.keys(), deadline) if first.states else first
    except LogctlError as error:
        return [], error
    elapsed_s = max(_SAMPLE_S, time.monotonic() - began_s)
    before = {(state.place, state.producer_id, state.producer_epoch): state.last_sequence for state in first.states}
    rates: dict[int, dict[str, float]] = {}
    for state in second.states:
        sequence = before.get((state.place, state.producer_id, state.producer_epoch), -1)
        records = (state.last_sequence - sequence) % _SEQUENCES if state.last_sequence >= 0 else 0
        if records or now_ms() - state.last_timestamp_ms < _RECENT_MS:
            by_topic = rates.setdefault(state.producer_id, {})
            by_topic[state.place[0]] = by_topic.get(state.place[0], 0.0) + records / elapsed_s
    names = _transactional_ids(cluster, rates, deadline) if rates else {}
    producers = [SeenProducer(number, names.get(number), by_topic) for number, by_topic in rates.items()]
    return producers, next(iter({**first.failures, **second.failures}.values()), None)


def _transactional_ids(cluster: Cluster, producer_ids: Collection[int], deadline: Deadline) -> dict[int, str]:
    with suppress(LogctlError):
        overviews = list_transactions(cluster, Wanted(producer_ids=tuple(producer_ids)), deadline)[0]
        return {entry.producer_id: entry.transactional_id for entry in overviews}
    return {}
