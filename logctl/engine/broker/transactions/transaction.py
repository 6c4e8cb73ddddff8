"""The state of one transactional id, and its record in `__transaction_state`."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import IntEnum
from typing import Final

from logctl.wire.stored.transaction_log import PartitionsSchema, TransactionLogValue

TopicPartition = tuple[str, int]
Codes = dict[TopicPartition, int]
"""An error code for each partition."""

NO_PRODUCER_ID: Final = -1
NO_EPOCH: Final = -1
NOT_STARTED: Final = -1
MAX_EPOCH: Final = (1 << 15) - 1
"""No producer gets this epoch: it is reserved for the marker that fences the epoch before."""
EPOCH_PER_TRANSACTION: Final = 2
"""The transaction.version from which every transaction ends with a new epoch (KIP-890)."""
NO_PARTITIONS: Final = frozenset[TopicPartition]()


class TransactionState(IntEnum):
    """Numbered as in the records. The last two are names that clients may filter by; no record has them."""

    EMPTY = 0
    ONGOING = 1
    PREPARE_COMMIT = 2
    PREPARE_ABORT = 3
    COMPLETE_COMMIT = 4
    COMPLETE_ABORT = 5
    DEAD = 6
    PREPARE_EPOCH_FENCE = 7

    @property
    def label(self) -> str:
        """The name in responses, such as PrepareCommit."""
        return self.name.title().replace("_", "")


PREPARED: Final = frozenset({TransactionState.PREPARE_COMMIT, TransactionState.PREPARE_ABORT})
COMMITTED: Final = frozenset({TransactionState.PREPARE_COMMIT, TransactionState.COMPLETE_COMMIT})
ABORTED: Final = frozenset({TransactionState.PREPARE_ABORT, TransactionState.COMPLETE_ABORT})
UNFINISHED: Final = PREPARED | {TransactionState.ONGOING}


@dataclass(slots=True, eq=False)
class Transaction:
    """A transactional id with its producer and its latest transaction.

    When the epochs of a producer id run out, `next_producer_id` is its successor until the markers are written, and
    `previous_producer_id` recognises retries afterwards. `last_epoch` recognises a retried InitProducerId; as in Apache
    Kafka, it is in no record. `unmarked`: while markers are being sent, the partitions that still lack theirs.
    `started_ms` and `updated_ms` are stored wall times; the timeout runs from `began_ms`, which is monotonic.
    """

    transactional_id: str
    producer_id: int
    epoch: int = NO_EPOCH
    timeout_ms: int = 0
    state: TransactionState = TransactionState.EMPTY
    partitions: frozenset[TopicPartition] = NO_PARTITIONS
    started_ms: int = NOT_STARTED
    updated_ms: int = 0
    version: int = 0
    previous_producer_id: int = NO_PRODUCER_ID
    next_producer_id: int = NO_PRODUCER_ID
    last_epoch: int = NO_EPOCH
    unmarked: set[TopicPartition] | None = None
    began_ms: int = 0

    @classmethod
    def from_record(cls, transactional_id: str, value: TransactionLogValue) -> Transaction:
        """Raises ValueError for an unknown state."""
        topics = value.transaction_partitions or ()
        partitions = frozenset((topic.topic, number) for topic in topics for number in topic.partition_ids)
        return cls(
            transactional_id,
            value.producer_id,
            value.producer_epoch,
            value.transaction_timeout_ms,
            TransactionState(value.transaction_status),
            partitions or NO_PARTITIONS,
            value.transaction_start_timestamp_ms,
            value.transaction_last_update_timestamp_ms,
            value.client_transaction_version,
            value.previous_producer_id,
            value.next_producer_id,
        )

    def to_record(self) -> TransactionLogValue:
        topics = [PartitionsSchema(topic, numbers) for topic, numbers in by_topic(self.partitions).items()]
        return TransactionLogValue(
            producer_id=self.producer_id,
            previous_producer_id=self.previous_producer_id,
            next_producer_id=self.next_producer_id,
            producer_epoch=self.epoch,
            transaction_timeout_ms=self.timeout_ms,
            transaction_status=self.state.value,
            transaction_partitions=None if self.state is TransactionState.EMPTY else topics,
            transaction_last_update_timestamp_ms=self.updated_ms,
            transaction_start_timestamp_ms=self.started_ms,
            client_transaction_version=self.version,
        )

    @property
    def is_committed(self) -> bool:
        return self.state in COMMITTED

    @property
    def is_exhausted(self) -> bool:
        """Whether the producer needs a new producer id in place of its next epoch."""
        return self.epoch >= MAX_EPOCH - 1


def by_topic(partitions: Iterable[TopicPartition]) -> dict[str, list[int]]:
    """Sorted, so that records and requests do not depend on the order of a set."""
    grouped: dict[str, list[int]] = {}
    for topic, number in sorted(partitions):
        grouped.setdefault(topic, []).append(number)
    return grouped
