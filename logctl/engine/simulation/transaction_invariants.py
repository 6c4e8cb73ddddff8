"""The invariants of transactions, in addition to those of `storage_invariants.py`.

Clients note what they have requested and what was answered. Records and markers are noted when a leader commits them.
The outcome of a transaction is known from the first evidence: a marker, the response to EndTxn, or its offsets in the
response to OffsetFetch. The message of `InvariantViolation` begins with the invariant's name:

- *torn*: all records of a transaction end with markers of one kind;
- *durable*: the outcome that EndTxn has answered is final, whatever fails afterwards;
- *unrequested*: a transaction is committed only by its own EndTxn, and aborted only by that, by InitProducerId or after
  its timeout. So a delayed EndTxn never ends the next transaction;
- *zombie*: no two instances get the same producer epoch, and a replaced instance commits nothing;
- *once*: a batch that is sent again is written once;
- *aborted read*: a `read_committed` consumer gets no record of an open or aborted transaction; *skipped*: it drops no
  record of a committed one;
- *atomic*: the stable offset of a group is that of its last committed transaction, so no input is processed twice.

Before version 2 of the protocol a delayed EndTxn does end the next transaction, in Apache Kafka too (KAFKA-17754). Such
a transaction is *unprotected*: each of its records has the outcome of the marker that follows the record.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.simulation.client_ledger import Partition, ensure
from logctl.engine.simulation.cluster_invariants import batches_of
from logctl.engine.simulation.storage_invariants import StorageLedger, number_of
from logctl.wire.records import CONTROL_COMMIT, Record, control_type, iter_records, read_header

if TYPE_CHECKING:
    from logctl.engine.log.log import Log

COMMIT: Final = "commit"
ABORT: Final = "abort"
_ANSWER: Final = "the response to EndTxn"
_OFFSETS: Final = "an OffsetFetch response that contains the group offset written by this transaction"
_FASTEST_PACE: Final = 1.02
_LATE_REQUEST_MS: Final = 10_000
"""A request without a response may still be handled for so long, by a node that was suspended."""


class ProducerEpoch(NamedTuple):
    producer_id: int
    epoch: int


@dataclass(slots=True, eq=False)
class ExpectedTransaction:
    """`requested` and `outcome` are COMMIT, ABORT or empty. `began_ms` is the true time."""

    number: int
    transactional_id: str
    producer: ProducerEpoch
    began_ms: int
    timeout_ms: int
    requested: str = ""
    outcome: str = ""
    evidence: str = ""
    """What has shown the outcome."""
    is_zombie: bool = False
    """A newer instance had its epoch before the commit was requested."""
    is_unprotected: bool = False
    group: str = ""
    """The group whose offset the transaction commits."""
    predecessor: int = 0
    """The number of the transaction at whose offset the input begins."""

    def __str__(self) -> str:
        return (
            f"simulated transaction {self.number} of transactional id {self.transactional_id} "
            f"(producer id {self.producer.producer_id}, epoch {self.producer.epoch})"
        )


class TransactionLedger(StorageLedger):
    """Times are true times, not those of a machine's clock."""

    def __init__(self) -> None:
        super().__init__()
        self._time_ms = 0
        self._clock_errors_ms = 0, 0
        """The furthest that any wall clock has been behind, and ahead."""
        self._restarts = self._restarted_ms = 0
        self.transactions: dict[int, ExpectedTransaction] = {}
        self.last_committed: dict[str, int] = {}
        """By group, the number of the newest transaction that is known to be committed."""
        self._of_record: dict[int, ExpectedTransaction] = {}
        self._offsets: dict[tuple[Partition, int], int] = {}
        """(partition, number of a record) -> offset."""
        self._open: dict[tuple[Partition, int], list[Record]] = {}
        """(partition, producer id) -> the records behind the producer's last marker."""
        self._markers: dict[tuple[Partition, int], str] = {}
        """(partition, offset of a record) -> the kind of its marker."""
        self._read: dict[tuple[Partition, int], bool] = {}
        """(partition, offset) -> whether a consumer kept the record, until the record's marker is noted."""
        self._instances: dict[ProducerEpoch, str] = {}
        self._newest_epochs: dict[int, int] = {}
        self._initializing: Counter[str] = Counter()
        self._initialized_ms: dict[str, int] = {}
        """By transactional id, the latest time at which InitProducerId may have been handled."""
        self._successors: dict[tuple[str, int], ExpectedTransaction] = {}

    def note_time(self, time_ms: int, wall_times_ms: list[int], restarts: int) -> None:
        """The true time, what the machines' wall clocks show, and how many processes have ended."""
        errors_ms = [*self._clock_errors_ms, *(wall_ms - time_ms for wall_ms in wall_times_ms)]
        self._time_ms, self._clock_errors_ms = time_ms, (min(errors_ms), max(errors_ms))
        if restarts != self._restarts:
            self._restarts, self._restarted_ms = restarts, time_ms

    # Noted by clients.

    def initializing(self, transactional_id: str) -> None:
        """A client begins to send InitProducerId, which aborts an open transaction."""
        self._initializing[transactional_id] += 1

    def initialized(self, transactional_id: str, *, is_certain: bool) -> None:
        """The client has stopped sending InitProducerId. `is_certain`: every attempt was answered."""
        self._initializing[transactional_id] -= 1
        until_ms = self._time_ms + (0 if is_certain else _LATE_REQUEST_MS)
        self._initialized_ms[transactional_id] = max(until_ms, self._initialized_ms.get(transactional_id, 0))

    def granted(self, instance: str, producer: ProducerEpoch) -> None:
        other = self._instances.setdefault(producer, instance)
        ensure(other == instance, f"zombie: producer instances {other} and {instance} both got {producer}")
        newest = self._newest_epochs.get(producer.producer_id, -1)
        self._newest_epochs[producer.producer_id] = max(newest, producer.epoch)

    def begin(self, transactional_id: str, producer: ProducerEpoch, timeout_ms: int) -> ExpectedTransaction:
        number = len(self.transactions) + 1
        self.transactions[number] = ExpectedTransaction(number, transactional_id, producer, self._time_ms, timeout_ms)
        return self.transactions[number]

    def writing(self, transaction: ExpectedTransaction, numbers: list[int]) -> None:
        self._of_record |= dict.fromkeys(numbers, transaction)

    def ending(self, transaction: ExpectedTransaction, outcome: str) -> None:
        """EndTxn is sent for the first time."""
        transaction.requested = outcome
        transaction.is_zombie = self._newest_epochs[transaction.producer.producer_id] > transaction.producer.epoch

    def ended(self, transaction: ExpectedTransaction) -> None:
        """EndTxn was answered without an error."""
        self._decide(transaction, transaction.requested, _ANSWER)

    def offset_fetched(self, group: str, number: int, least: int) -> None:
        """A stable offset is that of transaction `number`, or 0. `least`: `last_committed` when it was requested."""
        ensure(
            number >= least,
            f"atomic: OffsetFetch returned a stale offset of orders-0 for group {group}: the offset is from simulated "
            f"transaction {number}, but the later transaction {least} had already replaced it",
        )
        if number:
            self._decide(self.transactions[number], COMMIT, _OFFSETS)

    def consumed(self, partition: Partition, record: Record, *, kept: bool) -> None:
        """A `read_committed` consumer has kept or dropped a record of a transaction."""
        place, transaction = (partition, record.offset), self._of_record[number_of(record)]
        if place in self._markers:
            self._check_read(place, self._markers[place], kept=kept)
            return
        self._read[place] = kept  # the leader may have ended before its marker could be noted
        ensure(
            not kept or transaction.requested == COMMIT or transaction.is_unprotected,
            f"aborted read: a read_committed consumer read {self._name(place)}, but {transaction} is open or aborted",
        )

    def start_offset(self, partition: Partition) -> int:
        """The first offset that no replica has deleted."""
        return self._committed[partition].start_offset if partition in self._committed else 0

    # Noted from logs.

    def _note_batches(self, partition: Partition, log: Log, start: int, end: int) -> None:
        if log.local_start_offset > start:  # markers may have been deleted before they were noted
            self._open = {key: records for key, records in self._open.items() if key[0] != partition}
        for offset, data in batches_of(log, max(start, log.local_start_offset), end):
            header = read_header(data)
            if header.is_control and header.count:
                kind = COMMIT if control_type(data)[0] == CONTROL_COMMIT else ABORT
                self._note_marker(partition, offset, header.producer_id, kind)
            elif header.is_transactional:
                for record in iter_records(data):
                    self._note_record(partition, record, header.producer_id)

    def _note_record(self, partition: Partition, record: Record, producer_id: int) -> None:
        """A replica that was created after the first copy had been deleted cannot recognise the second."""
        committed, key = self._committed[partition], (partition, number_of(record))
        first = self._offsets.get(key, -1)
        ensure(
            first < committed.start_offset,
            f"once: {self._name((partition, record.offset))} duplicates the record at offset {first}",
        )
        self._offsets[key] = record.offset
        self._open.setdefault((partition, producer_id), []).append(record)
        committed.hidden.add(record.offset)

    def _note_marker(self, partition: Partition, offset: int, producer_id: int, kind: str) -> None:
        for record in self._open.pop((partition, producer_id), []):
            place = partition, record.offset
            self._markers[place] = kind
            self._decide(self._of_record[number_of(record)], kind, f"the marker at {self._name((partition, offset))}")
            if kind == COMMIT:
                self._committed[partition].hidden.remove(record.offset)
            if place in self._read:
                self._check_read(place, kind, kept=self._read.pop(place))

    # Checks.

    def _check_read(self, place: tuple[Partition, int], marker: str, *, kept: bool) -> None:
        if kept:
            ensure(
                marker == COMMIT,
                f"aborted read: {self._name(place)} was read by a read_committed consumer, but its transaction is "
                "aborted",
            )
        else:
            ensure(
                marker == ABORT,
                f"skipped: {self._name(place)} was skipped by a read_committed consumer, but its transaction is "
                "committed",
            )

    def _decide(self, transaction: ExpectedTransaction, outcome: str, evidence: str) -> None:
        if transaction.is_unprotected or transaction.outcome == outcome:
            return
        sources = evidence, transaction.evidence
        invariant = "atomic" if _OFFSETS in sources else "durable" if _ANSWER in sources else "torn"
        ensure(
            not transaction.outcome,
            f"{invariant}: the outcome of {transaction} is {transaction.outcome} according to {transaction.evidence}, "
            f"but {outcome} according to {evidence}",
        )
        ensure(
            transaction.requested == outcome or (outcome == ABORT and self._may_be_aborted(transaction)),
            f"{'atomic' if evidence == _OFFSETS else 'unrequested'}: the outcome of {transaction} is {outcome} "
            f"according to {evidence}, but the producer did not request that outcome",
        )
        transaction.outcome, transaction.evidence = outcome, evidence
        if outcome == COMMIT:
            self._check_commit(transaction)

    def _may_be_aborted(self, transaction: ExpectedTransaction) -> bool:
        name, began_ms = transaction.transactional_id, transaction.began_ms
        may_be_fenced = self._initializing[name] > 0 or self._initialized_ms[name] > began_ms
        age_ms = (self._time_ms - began_ms + 2) * _FASTEST_PACE
        if self._restarted_ms >= began_ms:  # a restarted coordinator has only the stored start time
            age_ms += self._clock_errors_ms[1] - self._clock_errors_ms[0]
        return may_be_fenced or age_ms >= transaction.timeout_ms

    def _check_commit(self, transaction: ExpectedTransaction) -> None:
        ensure(
            not transaction.is_zombie, f"zombie: {transaction} was committed after a newer producer epoch was granted"
        )
        group = transaction.group
        if group:
            other = self._successors.setdefault((group, transaction.predecessor), transaction)
            ensure(
                other is transaction, f"atomic: {other} and {transaction} have both committed the same input offsets"
            )
            self.last_committed[group] = max(self.last_committed.get(group, 0), transaction.number)

    def _name(self, place: tuple[Partition, int]) -> str:
        return f"offset {place[1]} of {self.name_of(place[0])}"
