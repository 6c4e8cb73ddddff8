"""Rebuilding producer state, leader epochs and aborted transactions from batch headers."""

from __future__ import annotations

from collections.abc import Callable

from logctl.engine.log.disk import File
from logctl.engine.log.epochs import UNDEFINED, LeaderEpochs
from logctl.engine.log.producers import CompletedTransaction, ProducerStates
from logctl.engine.log.scan import Header, Scanner
from logctl.engine.log.segments import LogSegments
from logctl.engine.log.transaction_index import AbortedTransaction
from logctl.wire import records
from logctl.wire.errors import WireError


def replay(
    history: LogSegments, from_offset: int, producers: ProducerStates, epochs: LeaderEpochs, epochs_from: int
) -> list[AbortedTransaction]:
    """Apply the batches from `from_offset` on to `producers`, and those from `epochs_from` on to `epochs`.

    Returns the transactions that were found aborted, in the order of their markers. Raises DiskFault.
    """
    aborted: list[AbortedTransaction] = []
    begin = min(from_offset, epochs_from)
    for segment in history.segments[history.index_of(begin) :]:
        if not segment.size:
            continue
        position = segment.position_for(begin) if begin > segment.base else 0
        file = segment.file()
        latest = None
        for at, header in Scanner(file, position, segment.size, next_offset=segment.base, check=False):
            last_offset = header[0] + header[6]
            if header[2] != latest and last_offset >= epochs_from:
                latest = header[2]
                epochs.is_doubted |= latest != UNDEFINED and latest < epochs.at(header[0] - 1)
                epochs.assign(latest, header[0])
            if last_offset >= from_offset and header[9] >= 0:
                completed = _apply(producers, file, at, header)
                producers.commit()
                if completed is not None and completed.aborted:
                    aborted.append(aborted_entry(producers, completed))
    return aborted


def replay_producers(
    file: File,
    size: int,
    from_offset: int,
    producers: ProducerStates,
    rest: Callable[[int], None],
    end_offset: int | None = None,
) -> list[AbortedTransaction]:
    """Apply the batches of one segment file between these offsets. Returns the transactions that were found aborted.
    Raises DiskFault."""
    aborted: list[AbortedTransaction] = []
    for at, header in Scanner(file, 0, size, next_offset=0, check=False).resting(rest):
        if end_offset is not None and header[0] >= end_offset:
            break
        if header[0] + header[6] >= from_offset and header[9] >= 0:
            completed = _apply(producers, file, at, header)
            producers.commit()
            if completed is not None and completed.aborted:
                aborted.append(aborted_entry(producers, completed))
    return aborted


def _apply(producers: ProducerStates, file: File, position: int, header: Header) -> CompletedTransaction | None:
    base, length, _, _, _, attributes, delta, _, timestamp, producer_id, epoch, sequence, _ = header
    if attributes & records.CONTROL:
        batch = file.pread(length + records.LENGTH_PREFIX_BYTES, position)
        return apply_marker(producers, memoryview(batch), base + delta)
    transactional = bool(attributes & records.TRANSACTIONAL)
    producers.record(producer_id, epoch, sequence, delta, base + delta, timestamp, transactional)
    return None


def apply_marker(producers: ProducerStates, batch: memoryview, offset: int) -> CompletedTransaction | None:
    """Record a control batch of a producer; None unless it ended a transaction."""
    header = records.read_header(batch)
    try:
        kind, value = records.control_type(batch)
        coordinator_epoch = records.end_txn_coordinator_epoch(value)
    except WireError:
        return None
    if kind not in (records.CONTROL_ABORT, records.CONTROL_COMMIT):
        return None
    aborted = kind == records.CONTROL_ABORT
    return producers.record_marker(
        header.producer_id, header.producer_epoch, coordinator_epoch, offset, header.max_timestamp, aborted
    )


def aborted_entry(producers: ProducerStates, completed: CompletedTransaction) -> AbortedTransaction:
    """The entry of an aborted transaction for the transaction index; `producers` must have recorded its end."""
    stable = producers.stable_offset_after(completed)
    return AbortedTransaction(completed.producer_id, completed.first_offset, completed.last_offset, stable)
