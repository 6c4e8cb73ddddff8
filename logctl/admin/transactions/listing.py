"""Transactions and producers as front ends list them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, TypedDict

from logctl.admin.listings.cells import place_cell, plain_cell
from logctl.admin.listings.columns import DETAIL, Column, duration, moment, plain
from logctl.admin.listings.listing import Listing, OfCluster

if TYPE_CHECKING:
    from logctl.client.admin.transactions import ProducerState, TransactionDescription


class ListedTransaction(TypedDict):
    name: Annotated[str, "the transactional id"]
    coordinator: Annotated[int, "broker id of the transaction coordinator"]
    producer_id: int
    state: Annotated[str, "the transaction's state: Ongoing, CompleteCommit, ..."]


class DescribedTransaction(TypedDict):
    name: Annotated[str, "the transactional id"]
    coordinator: Annotated[int, "broker id of the transaction coordinator"]
    producer_id: int
    producer_epoch: Annotated[int, "the current producer epoch; producers with an older epoch are fenced"]
    state: Annotated[str, "the transaction's state: Ongoing, CompleteCommit, ..."]
    timeout_ms: Annotated[int, "time after which the coordinator aborts an open transaction"]
    start_ms: Annotated[int | None, "when the open transaction began, in ms since 1970; null when none is open"]
    open_ms: Annotated[int | None, "how long the transaction has been open; null: no open transaction"]
    partitions: Annotated[list[str], "the transaction's partitions that have no commit or abort marker yet"]


class ActiveProducer(TypedDict):
    name: Annotated[str, "the partition and producer, as TOPIC-PARTITION:PRODUCER_ID"]
    topic: str
    partition: int
    producer_id: int
    producer_epoch: int
    last_sequence: Annotated[int | None, "sequence number of the producer's last record; null when unknown"]
    last_timestamp_ms: Annotated[int | None, "timestamp of the producer's last batch; null when unknown"]
    coordinator_epoch: Annotated[int | None, "coordinator epoch of the producer's last transaction marker; null: none"]
    start_offset: Annotated[int | None, "first offset of the producer's open transaction; null when none is open"]


class HangingTransaction(ActiveProducer):
    open_ms: Annotated[int | None, "time the transaction has stayed open since its last batch; null when unknown"]
    transactional_id: Annotated[str | None, "the producer's transactional id; null: unknown to all coordinators"]


LISTED = Listing(
    "transactions",
    ListedTransaction,
    (
        plain("TRANSACTIONAL-ID", "name"),
        plain("COORDINATOR", "coordinator", number=True, spare=DETAIL),
        plain("PRODUCER-ID", "producer_id", number=True),
        plain("STATE", "state"),
    ),
    also=OfCluster,
)


DESCRIBED = Listing(
    "transactions",
    DescribedTransaction,
    (
        plain("TRANSACTIONAL-ID", "name"),
        plain("COORDINATOR", "coordinator", number=True, spare=DETAIL),
        plain("PRODUCER-ID", "producer_id", number=True),
        plain("EPOCH", "producer_epoch", number=True, spare=DETAIL),
        plain("STATE", "state"),
        duration("TIMEOUT", "timeout_ms", spare=DETAIL),
        moment("STARTED", "start_ms", wide=True),
        duration("OPEN-FOR", "open_ms"),
        Column(
            "PARTITIONS",
            lambda entry: ",".join(map(place_cell, entry["partitions"])) or None,
            value=lambda entry: plain_cell(entry["partitions"]),
            prose=True,
        ),
    ),
    also=OfCluster,
)


_PRODUCER_COLUMNS = (
    plain("TOPIC", "topic"),
    plain("PARTITION", "partition", number=True),
    plain("PRODUCER-ID", "producer_id", number=True),
    plain("EPOCH", "producer_epoch", number=True, spare=DETAIL),
    plain("COORDINATOR-EPOCH", "coordinator_epoch", number=True, wide=True),
    plain("LAST-SEQUENCE", "last_sequence", number=True, spare=DETAIL),
    moment("LAST-TIMESTAMP", "last_timestamp_ms"),
    plain("START-OFFSET", "start_offset", number=True),
)


PRODUCERS = Listing("producers", ActiveProducer, _PRODUCER_COLUMNS, also=OfCluster)


HANGING = Listing(
    "transactions",
    HangingTransaction,
    (
        *_PRODUCER_COLUMNS,
        duration("OPEN-FOR", "open_ms"),
        plain("TRANSACTIONAL-ID", "transactional_id"),
    ),
    also=OfCluster,
)


def described(one: TransactionDescription, now_ms: int) -> DescribedTransaction:
    start_ms = one.start_ms if one.start_ms > 0 and one.is_open else None
    return {
        "name": one.transactional_id,
        "coordinator": one.coordinator,
        "producer_id": one.producer_id,
        "producer_epoch": one.producer_epoch,
        "state": one.state,
        "timeout_ms": one.timeout_ms,
        "start_ms": start_ms,
        "open_ms": None if start_ms is None else max(0, now_ms - start_ms),
        "partitions": [f"{topic}-{number}" for topic, number in one.places],
    }


def _known(number: int) -> int | None:
    return number if number >= 0 else None


def producer_item(one: ProducerState) -> ActiveProducer:
    topic, number = one.place
    return {
        "name": f"{topic}-{number}:{one.producer_id}",
        "topic": topic,
        "partition": number,
        "producer_id": one.producer_id,
        "producer_epoch": one.producer_epoch,
        "last_sequence": _known(one.last_sequence),
        "last_timestamp_ms": _known(one.last_timestamp_ms),
        "coordinator_epoch": _known(one.coordinator_epoch),
        "start_offset": _known(one.start_offset),
    }


def since_ms(one: ProducerState, now_ms: int) -> int | None:
    return max(0, now_ms - one.last_timestamp_ms) if one.last_timestamp_ms >= 0 else None
