"""The verification of the transactional batches in one produce request, and the errors that the producer gets."""

from __future__ import annotations

from collections.abc import Callable
from struct import Struct
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.transactions.shard import ProducerIdentity
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.transactions.transaction import Codes

FIRST_VERSION_WITH_ABORTABLE: Final = 11
FIRST_VERSION_THAT_ADDS: Final = 12
_PRODUCER: Final = Struct(">43xqhi")
"""Producer id, epoch and first sequence number in the header of a batch."""
_TEMPORARY: Final = (
    errors.CONCURRENT_TRANSACTIONS,
    errors.COORDINATOR_LOAD_IN_PROGRESS,
    errors.COORDINATOR_NOT_AVAILABLE,
    errors.NETWORK_EXCEPTION,
    errors.NOT_COORDINATOR,
)
"""Clients do not expect these in a produce response. They get NOT_ENOUGH_REPLICAS, after which every client retries."""


class ProduceCheck:
    """Call `add` for each transactional batch, then `start`, and `admit` right before each batch is appended."""

    def __init__(self, broker: Broker, transactional_id: str, version: int) -> None:
        self.on_done: Callable[[], None] | None = None
        self._verifier = broker.verifier
        self._transactional_id = transactional_id
        self._version = version
        self._adds = version >= FIRST_VERSION_THAT_ADDS
        self._producer: tuple[int, int] | None = None
        self._replicas: list[Replica] = []
        self._codes: Codes | None = None

    def add(self, replica: Replica, batch: memoryview) -> None:
        producer_id, epoch, _ = _PRODUCER.unpack_from(batch)
        if self._verifier.is_needed(replica, producer_id, epoch, adds=self._adds):
            self._producer = self._producer or (producer_id, epoch)
            self._replicas.append(replica)

    def start(self) -> bool:
        """Ask the coordinator, if a batch needs that. True if the request must wait for `on_done`."""
        if self._producer is None:
            return False
        producer = ProducerIdentity(self._transactional_id, *self._producer)
        self._verifier.verify(producer, self._replicas, self._finish, adds=self._adds)
        return self._codes is None

    def _finish(self, codes: Codes) -> None:
        self._codes = codes
        if self.on_done is not None:
            self.on_done()

    def admit(self, replica: Replica, batch: memoryview) -> None:
        """Raises WireError unless the batch may be appended now."""
        producer_id, epoch, sequence = _PRODUCER.unpack_from(batch)
        if not self._verifier.is_needed(replica, producer_id, epoch, adds=self._adds):
            return
        if self._producer not in (None, (producer_id, epoch)):
            message = "The produce request has transactional batches of more than one producer"
            raise WireError(errors.INVALID_PRODUCER_ID_MAPPING, message)
        first_sequence = sequence
        if replica.log.producers.get(producer_id) is None:  # in version 2 every transaction begins with 0
            first_sequence = 0 if self._adds else self._verifier.first_sequence(replica, producer_id, epoch, sequence)
        # A partition without a code has changed its leader, or got a marker, while other partitions were verified.
        if code := (self._codes or {}).get((replica.topic, replica.partition), errors.CONCURRENT_TRANSACTIONS):
            raise self._error(code)
        if sequence > first_sequence:
            message = f"Producer {producer_id} sent sequence number {sequence} before sequence number {first_sequence}"
            raise WireError(errors.OUT_OF_ORDER_SEQUENCE_NUMBER, message)

    def _error(self, code: int) -> WireError:
        if code == errors.TRANSACTION_ABORTABLE:
            code = code if self._version >= FIRST_VERSION_WITH_ABORTABLE else errors.INVALID_TXN_STATE
            return WireError(code, "The partition was not added to the transaction")
        if code in _TEMPORARY and not (self._adds and code == errors.CONCURRENT_TRANSACTIONS):
            message = f"Could not verify that the partition is in the transaction: {errors.describe(code).name}"
            return WireError(errors.NOT_ENOUGH_REPLICAS, message)
        return WireError(code)
