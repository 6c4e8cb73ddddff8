"""Delivering the markers of decided transactions to the leaders of their partitions, until each has succeeded.

A partition has at most one attempt in flight, so that a marker is not repeated after its transaction is complete.
Partitions of deleted topics need no marker. Leaders are looked up anew for every attempt.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.engine.broker.node_channel import NodeChannel
from logctl.engine.broker.request import MARKER_LANE
from logctl.engine.broker.transactions.marker_writer import Marker, write_markers
from logctl.engine.broker.transactions.transaction import COMMITTED, Codes, TopicPartition, Transaction, by_topic
from logctl.wire import errors
from logctl.wire.messages.write_txn_markers import WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

FIRST_PAUSE_MS: Final = 20
LONGEST_PAUSE_MS: Final = 500
REPORT_AFTER_MS: Final = 30_000
_FINISHED: Final = (errors.NONE, errors.INVALID_PRODUCER_EPOCH)
"""With the second code the partition has a later epoch of the producer, so the transaction has ended there."""


@dataclass(slots=True, eq=False)
class _Delivery:
    """The markers of one transaction."""

    transactional_id: str
    marker: Marker
    unmarked: set[TopicPartition]
    is_wanted: Callable[[], bool]
    done: Callable[[int], None]
    report_ms: int | None


class _Attempt(NamedTuple):
    """The partitions of a delivery that one broker leads. `pause_ms` follows a failure."""

    delivery: _Delivery
    partitions: list[TopicPartition]
    pause_ms: int

    @property
    def key(self) -> int:
        return self.delivery.marker.producer_id

    @property
    def is_wanted(self) -> bool:
        return self.delivery.is_wanted()


class MarkerSender:
    """`later(delay_ms, action)` calls `action` with the time."""

    def __init__(self, broker: Broker, later: Callable[[int, Callable[[int], None]], None]) -> None:
        self._broker = broker
        self._later = later
        self._channel = NodeChannel(broker, MARKER_LANE, _request, self._on_response)

    def send(
        self,
        transaction: Transaction,
        coordinator_epoch: int,
        is_wanted: Callable[[], bool],
        done: Callable[[int], None],
    ) -> None:
        """Calls `done` with the time when all markers are replicated, unless `is_wanted` returns False before."""
        now_ms, commit = self._broker.clock(), transaction.state in COMMITTED
        marker = Marker(transaction.producer_id, transaction.epoch, commit, coordinator_epoch, transaction.version)
        transaction.unmarked = unmarked = set(transaction.partitions)
        delivery = _Delivery(transaction.transactional_id, marker, unmarked, is_wanted, done, now_ms + REPORT_AFTER_MS)
        self._route(delivery, sorted(unmarked), FIRST_PAUSE_MS, now_ms)

    def _route(self, delivery: _Delivery, partitions: list[TopicPartition], pause_ms: int, now_ms: int) -> None:
        if not delivery.is_wanted():
            return
        by_leader: dict[int, list[TopicPartition]] = {}
        for name, number in partitions:
            topic = self._broker.image.topics.get(name)
            if topic is None or number not in topic.partitions:
                delivery.unmarked.discard((name, number))
            else:
                by_leader.setdefault(topic.partitions[number].leader, []).append((name, number))
        if not delivery.unmarked:
            delivery.done(now_ms)
        for leader, led in by_leader.items():
            attempt = _Attempt(delivery, led, pause_ms)
            if leader == self._broker.node_id:
                write_markers(self._broker, delivery.marker, led, partial(self._on_codes, attempt), now_ms)
            elif leader < 0:
                self._on_codes(attempt, dict.fromkeys(led, errors.LEADER_NOT_AVAILABLE))
            else:
                self._channel.add(leader, attempt)

    def _on_response(self, attempts: list[_Attempt], response: Any) -> None:
        results = {result.producer_id: result.topics for result in response.markers} if response else {}
        for attempt in attempts:
            codes = {
                (topic.name, partition.partition_index): partition.error_code
                for topic in results.get(attempt.key, ())
                for partition in topic.partitions
            }
            self._on_codes(attempt, codes)

    def _on_codes(self, attempt: _Attempt, codes: Codes) -> None:
        delivery, now_ms = attempt.delivery, self._broker.clock()
        failed = [partition for partition in attempt.partitions if codes.get(partition) not in _FINISHED]
        delivery.unmarked.difference_update(attempt.partitions)
        delivery.unmarked.update(failed)
        if failed:
            self._report(delivery, failed[0], codes.get(failed[0], errors.NETWORK_EXCEPTION), now_ms)
            next_pause_ms = min(2 * attempt.pause_ms, LONGEST_PAUSE_MS)
            self._later(attempt.pause_ms, partial(self._route, delivery, failed, next_pause_ms))
        elif not delivery.unmarked:
            delivery.done(now_ms)

    def _report(self, delivery: _Delivery, partition: TopicPartition, code: int, now_ms: int) -> None:
        if delivery.report_ms is not None and now_ms >= delivery.report_ms:
            delivery.report_ms = None
            self._broker.log_event(
                "transactions",
                f"The transaction of transactional id {delivery.transactional_id!r} cannot be completed until its "
                f"marker is written to {partition[0]}-{partition[1]}. The last attempt failed with "
                f"{errors.describe(code).name}",
            )


def _request(attempts: list[_Attempt]) -> WriteTxnMarkersRequest:
    markers = []
    for attempt in attempts:
        producer_id, epoch, commit, coordinator_epoch, version = attempt.delivery.marker
        topics = [WritableTxnMarkerTopic(name, numbers) for name, numbers in by_topic(attempt.partitions).items()]
        markers.append(WritableTxnMarker(producer_id, epoch, commit, topics, coordinator_epoch, version))
    return WriteTxnMarkersRequest(markers)
