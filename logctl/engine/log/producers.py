"""The state of a partition's producers, by which a batch sent twice is written once (KIP-98), and its open
transactions.

Theory of operation. Per producer id: the epoch, the last five batches, the first offset of its open transaction. A
batch is compared with that before it is written:

    the same sequence numbers as one of the five          a duplicate: answered with its offsets
    the next sequence number (2^31 - 1 is followed by 0)  written
    anything else in the same epoch                       OUT_OF_ORDER_SEQUENCE_NUMBER
    an older epoch                                        INVALID_PRODUCER_EPOCH
    a newer epoch                                         must begin with 0, else OUT_OF_ORDER_SEQUENCE_NUMBER
    an unknown producer                                   written, whatever its number: its state may have expired

A state expires by the timestamp of its last batch. A batch with an old timestamp, such as a copy, counts from its
arrival instead, until the log is closed.

A producer's state is an immutable tuple that each batch replaces. So batches that were staged but could not be written
are undone by restoring the old tuples (`rollback`), and a snapshot for the disk is a plain copy. When a producer's very
first batch is undone, its state becomes "must begin with 0": otherwise its second batch, which may be on its way
already, would be accepted as from a producer whose state has expired, and the first could never follow it.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.wire import append_conditions
from logctl.wire.errors import (
    INVALID_PRODUCER_EPOCH,
    INVALID_TXN_STATE,
    OUT_OF_ORDER_SEQUENCE_NUMBER,
    TRANSACTION_COORDINATOR_FENCED,
    WireError,
)

REMEMBERED_BATCHES: Final = 5
MAX_SEQUENCE: Final = (1 << 31) - 1
NO_OFFSET: Final = -1
_LATE_MS: Final = 60_000

_new = tuple.__new__
"""Makes a named tuple in half the time its own constructor takes; this file is on the path of every batch."""


class ProducedBatch(NamedTuple):
    last_sequence: int
    last_offset: int
    offset_delta: int
    timestamp: int

    @property
    def base_offset(self) -> int:
        return self.last_offset - self.offset_delta


class ProducerStateEntry(NamedTuple):
    """`batches`: newest last. `transaction_start`: first offset of the open transaction, NO_OFFSET if there is none."""

    epoch: int
    batches: tuple[ProducedBatch, ...]
    coordinator_epoch: int = -1
    last_timestamp: int = -1
    transaction_start: int = NO_OFFSET


class CompletedTransaction(NamedTuple):
    producer_id: int
    first_offset: int
    last_offset: int
    aborted: bool


class ProducerStates:
    """Producer id -> Producer. Changes can be taken back until `commit`."""

    __slots__ = ("_arrived_ms", "_completed", "_completed_now", "_ongoing", "_states", "_undo", "snapshot_offset")

    def __init__(self) -> None:
        self._states: dict[int, ProducerStateEntry] = {}
        self._arrived_ms: dict[int, int] = {}
        self._ongoing: dict[int, int] = {}
        self._completed: list[CompletedTransaction] = []
        self._completed_now: list[CompletedTransaction] = []
        self._undo: list[tuple[int, ProducerStateEntry | None]] = []
        self.snapshot_offset = 0
        """The offset of the snapshot that these states were loaded from. A snapshot has no completed transactions, so
        `first_undecided_offset` may be too high for a high watermark below this offset."""

    def get(self, producer_id: int) -> ProducerStateEntry | None:
        return self._states.get(producer_id)

    def items(self) -> list[tuple[int, ProducerStateEntry]]:
        """Every producer, by id."""
        return sorted(self._states.items())

    def __len__(self) -> int:
        return len(self._states)

    # ---- checking and recording batches ----

    def admit(
        self, producer_id: int, epoch: int, base_sequence: int, delta: int, transactional: bool
    ) -> ProducedBatch | None:
        """Check a producer's batch of data: None if it may be written, the earlier batch if it is a duplicate.

        Raises WireError with the reason otherwise.
        """
        state = self._states.get(producer_id)
        if state is None:
            return None
        known, batches, _, _, start = state
        if known == epoch and batches and batches[-1][0] + 1 == base_sequence and (start == NO_OFFSET or transactional):
            return None
        duplicate = _find(state, epoch, base_sequence, delta)
        if duplicate is None:
            self.check(producer_id, epoch, base_sequence, transactional)
        return duplicate

    def check_condition(self, producer_id: int, field: int, end_offset: int) -> None:
        """Raise WireError unless the condition in the leader epoch of a producer's batch holds."""
        state = self._states.get(producer_id)
        last_offset = state.batches[-1].last_offset if state is not None and state.batches else NO_OFFSET
        if not append_conditions.holds(field, end_offset, last_offset):
            message = (
                f"The partition ends at offset {end_offset}, and has records that producer {producer_id} did not expect"
            )
            raise WireError(OUT_OF_ORDER_SEQUENCE_NUMBER, message)

    def has_begun(self, producer_id: int, epoch: int, base_sequence: int, delta: int) -> bool:
        """Return whether a batch is a duplicate, or its producer has a transaction open in this partition."""
        state = self._states.get(producer_id)
        if state is None:
            return False
        return state.transaction_start != NO_OFFSET or _find(state, epoch, base_sequence, delta) is not None

    def check(self, producer_id: int, epoch: int, base_sequence: int, transactional: bool) -> None:
        """Raise WireError unless a batch of data with these numbers may follow; duplicates are not looked for."""
        state = self._states.get(producer_id)
        if state is None:
            return
        self._check_epoch(producer_id, state, epoch)
        self._check_sequence(producer_id, state, epoch, base_sequence)
        if state.transaction_start != NO_OFFSET and not transactional:
            raise WireError(
                INVALID_TXN_STATE, f"Producer {producer_id} has a transaction open and sent a non-transactional batch"
            )

    def check_epoch(self, producer_id: int, epoch: int) -> None:
        """Raise WireError for an old epoch. Batches of coordinators have no sequence numbers to check."""
        state = self._states.get(producer_id)
        if state is not None:
            self._check_epoch(producer_id, state, epoch)

    def _check_epoch(self, producer_id: int, state: ProducerStateEntry, epoch: int) -> None:
        if epoch < state.epoch:
            message = f"Producer {producer_id} wrote with epoch {epoch}, but its current epoch is {state.epoch}"
            raise WireError(INVALID_PRODUCER_EPOCH, message)

    def _check_sequence(self, producer_id: int, state: ProducerStateEntry, epoch: int, base_sequence: int) -> None:
        if epoch != state.epoch:
            if base_sequence != 0 and state.epoch != -1:
                message = f"Producer {producer_id} begins epoch {epoch} with sequence number {base_sequence}, not 0"
                raise WireError(OUT_OF_ORDER_SEQUENCE_NUMBER, message)
            return
        last = state.batches[-1].last_sequence if state.batches else -1
        if base_sequence != last + 1 and not (base_sequence == 0 and last == MAX_SEQUENCE):
            message = (
                f"Producer {producer_id} wrote sequence number {base_sequence}, but {_advance(last, 1)} was expected"
            )
            raise WireError(OUT_OF_ORDER_SEQUENCE_NUMBER, message)

    def record(
        self,
        producer_id: int,
        epoch: int,
        base_sequence: int,
        delta: int,
        last_offset: int,
        timestamp: int,
        transactional: bool,
        now_ms: int = -1,
    ) -> None:
        """Remember a batch of data that was checked. `now_ms` is left out for a batch that is read from the log."""
        if now_ms - timestamp > _LATE_MS:
            self._arrived_ms[producer_id] = now_ms
        state = self._states.get(producer_id)
        self._undo.append((producer_id, state))
        last_sequence = base_sequence + delta
        if last_sequence > MAX_SEQUENCE:
            last_sequence = _advance(base_sequence, delta)
        batch = _new(ProducedBatch, (last_sequence, last_offset, delta, timestamp))
        batches: tuple[ProducedBatch, ...] = (batch,)
        coordinator_epoch, start = -1, NO_OFFSET
        if state is not None:
            known, before, coordinator_epoch, _, start = state
            if known == epoch:
                batches = (*before[1 - REMEMBERED_BATCHES :], batch)
        if transactional and start == NO_OFFSET:
            start = self._ongoing[producer_id] = last_offset - delta
        self._states[producer_id] = _new(ProducerStateEntry, (epoch, batches, coordinator_epoch, timestamp, start))

    def check_marker(self, producer_id: int, epoch: int, coordinator_epoch: int) -> None:
        """Raise WireError unless a transaction marker of these epochs may be written."""
        state = self._states.get(producer_id)
        if state is None:
            return
        self._check_epoch(producer_id, state, epoch)
        if coordinator_epoch < state.coordinator_epoch:
            message = (
                f"The transaction marker has coordinator epoch {coordinator_epoch}, older than "
                f"the latest coordinator epoch {state.coordinator_epoch} of producer {producer_id}"
            )
            raise WireError(TRANSACTION_COORDINATOR_FENCED, message)

    def record_marker(
        self, producer_id: int, epoch: int, coordinator_epoch: int, offset: int, timestamp: int, aborted: bool
    ) -> CompletedTransaction | None:
        """A marker was written at `offset`: the transaction it ended, if it had written anything here."""
        state = self._states.get(producer_id)
        self._undo.append((producer_id, state))
        batches = state.batches if state is not None and state.epoch == epoch else ()
        self._states[producer_id] = ProducerStateEntry(epoch, batches, coordinator_epoch, timestamp)
        start = self._ongoing.pop(producer_id, NO_OFFSET)
        if start == NO_OFFSET:
            return None
        completed = CompletedTransaction(producer_id, start, offset, aborted)
        self._completed.append(completed)
        self._completed_now.append(completed)
        return completed

    def commit(self) -> None:
        """What was recorded so far is in the file."""
        if self._undo:
            self._undo.clear()
            self._completed_now.clear()

    def rollback(self) -> None:
        """What was recorded since `commit` did not reach the file."""
        for producer_id, state in reversed(self._undo):
            self._put(producer_id, state or _still_to_begin(self._states.get(producer_id)))
        self._completed = [entry for entry in self._completed if entry not in self._completed_now]
        self.commit()

    def _put(self, producer_id: int, state: ProducerStateEntry | None) -> None:
        self._ongoing.pop(producer_id, None)
        if state is None:
            self._states.pop(producer_id, None)
            return
        self._states[producer_id] = state
        if state.transaction_start != NO_OFFSET:
            self._ongoing[producer_id] = state.transaction_start

    # ---- transactions ----

    @property
    def first_unstable_offset(self) -> int | None:
        """The first offset of a transaction that is still open; None if there is none."""
        return min(self._ongoing.values()) if self._ongoing else None

    def is_in_transaction(self, producer_id: int, epoch: int) -> bool:
        """Whether the producer has an open transaction of that epoch here."""
        return producer_id in self._ongoing and self._states[producer_id].epoch == epoch

    def is_fenced(self, producer_id: int, epoch: int) -> bool:
        """Whether the log has a later epoch of the producer."""
        state = self._states.get(producer_id)
        return state is not None and epoch < state.epoch

    def forget_stable(self, high_watermark: int) -> None:
        """Forget the transactions whose markers are replicated."""
        if self._completed:
            self._completed = [entry for entry in self._completed if entry.last_offset >= high_watermark]

    def first_undecided_offset(self, high_watermark: int) -> int | None:
        """As Apache counts it: also transactions whose marker lies at or above the high watermark are undecided."""
        if not self._ongoing and not self._completed:
            return None
        self.forget_stable(high_watermark)
        starts = [entry.first_offset for entry in self._completed]
        return min((*starts, *self._ongoing.values()), default=None)

    def stable_offset_after(self, completed: CompletedTransaction) -> int:
        """The last stable offset once `completed` is all that has happened: what the transaction index records."""
        others = [start for producer, start in self._ongoing.items() if producer != completed.producer_id]
        return min(others, default=completed.last_offset + 1)

    # ---- snapshots and expiration ----

    def restore(self, producer_id: int, state: ProducerStateEntry) -> None:
        """Put in place what a snapshot holds."""
        self._put(producer_id, state)

    def has_idle(self, now_ms: int, expiration_ms: int) -> bool:
        """Whether `expire` may remove a producer."""
        states = self._states
        return bool(states) and any(now_ms - state.last_timestamp >= expiration_ms for state in states.values())

    def expire(self, now_ms: int, expiration_ms: int) -> list[int]:
        """Remove producers without an open transaction that have been idle for so long; returns their ids."""
        gone = [
            producer_id
            for producer_id, state in self._states.items()
            if state.transaction_start == NO_OFFSET
            and now_ms - max(state.last_timestamp, self._arrived_ms.get(producer_id, -1)) >= expiration_ms
        ]
        for producer_id in gone:
            del self._states[producer_id]
            self._arrived_ms.pop(producer_id, None)
        return gone


def _still_to_begin(refused: ProducerStateEntry | None) -> ProducerStateEntry | None:
    """The state of a producer whose only batch was undone; None if that was not its first one."""
    if refused is None or len(refused.batches) != 1:
        return None
    batch = refused.batches[0]
    if batch.last_sequence != batch.offset_delta:
        return None
    return ProducerStateEntry(refused.epoch, (), last_timestamp=refused.last_timestamp)


def _find(state: ProducerStateEntry, epoch: int, base_sequence: int, delta: int) -> ProducedBatch | None:
    """The remembered batch with exactly these sequence numbers."""
    if state.epoch != epoch:
        return None
    last_sequence = _advance(base_sequence, delta)
    for batch in state.batches:
        if batch.last_sequence == last_sequence and batch.offset_delta == delta:
            return batch
    return None


def _advance(sequence: int, count: int) -> int:
    """Sequence numbers count to 2^31 - 1 and begin again at 0."""
    return (sequence + count) & MAX_SEQUENCE
