"""Deriving aborted transactions from batch headers and markers, since a `.txnindex` file has no checksum.

`AbortReplay` derives the abort index of a whole log. `aborted_in_range` answers one fetch until that is done.

The batches do not determine an entry where earlier batches of its transaction are gone: before the log's start, by
compaction, or by damage. There the stored entry is kept, provided that the remaining batches do not contradict it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from logctl.engine.log.disk import File
from logctl.engine.log.producers import NO_OFFSET, ProducerStates
from logctl.engine.log.scan import Header, Scanner
from logctl.engine.log.transaction_index import AbortedTransaction
from logctl.wire import records
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.log.segment import Segment

_MARKER_SEARCH_BYTES: Final = 4 << 20
"""How far one fetch reads behind its own records, on the thread that serves requests."""


class AbortReplay:
    """Takes the batches of a log in order, from `first_offset` on.

    `open_transactions`: producer id -> first offset, as of `first_offset`; None if they are not known.
    """

    def __init__(self, first_offset: int, open_transactions: Mapping[int, int] | None) -> None:
        self.entries: list[AbortedTransaction] = []
        """Of the current segment."""
        self._open = dict(open_transactions or {})
        self._last_markers: dict[int, int] = {}
        self._stored: dict[int, AbortedTransaction] = {}
        self._next_offset = first_offset
        self._complete_from = first_offset if open_transactions is None else 0
        """No batch from this offset on is missing."""
        self._has_met_damage = False

    def begin_segment(self, stored: Iterable[AbortedTransaction]) -> None:
        """Begin the next segment, whose file has these entries."""
        self.entries = []
        self._stored = {entry.last_offset: entry for entry in stored if entry.is_plausible}

    def add(self, file: File, position: int, header: Header) -> None:
        """Raises DiskFault."""
        offset, producer_id = header[0], header[9]
        if offset != self._next_offset:
            self._complete_from = offset
        self._next_offset = offset + header[6] + 1
        if not header[5] & records.TRANSACTIONAL:
            return
        if not header[5] & records.CONTROL:
            self._open.setdefault(producer_id, offset)
        elif (aborts := _aborts(file, position, header)) is not None:
            first_offset = self._open.pop(producer_id, None)
            if aborts:
                self._abort(producer_id, first_offset, offset)
            self._last_markers[producer_id] = offset

    def skip_damage(self, end_offset: int) -> None:
        """The batches up to `end_offset` cannot be read: keep the stored entries of their markers."""
        self._has_met_damage = True
        for offset, entry in sorted(self._stored.items()):
            if self._next_offset <= offset < end_offset:
                self.entries.append(entry)
                self._open.pop(entry.producer_id, None)
        self._next_offset = end_offset

    def _abort(self, producer_id: int, first_offset: int | None, offset: int) -> None:
        stable_offset = min(self._open.values(), default=offset + 1)
        start_offset = offset if first_offset is None else first_offset
        derived = AbortedTransaction(producer_id, start_offset, offset, stable_offset)
        stored = self._stored.get(offset)
        if stored is not None and stored.producer_id == producer_id and self._may_be_true(stored, derived):
            self.entries.append(stored)
        elif first_offset is not None:
            self.entries.append(derived)

    def _may_be_true(self, stored: AbortedTransaction, derived: AbortedTransaction) -> bool:
        if stored.first_offset <= self._last_markers.get(stored.producer_id, -1):
            return False
        pairs = (stored.first_offset, derived.first_offset), (stored.last_stable_offset, derived.last_stable_offset)
        return self._has_met_damage or all(old == new or old < min(new, self._complete_from) for old, new in pairs)


def aborted_in_range(segments: Sequence[Segment], position: int, length_bytes: int) -> list[tuple[int, int]] | None:
    """(producer id, first offset in the range) of the aborted transactions with records in this range of the first
    segment. None if a marker is too far behind the range, or behind damage. Raises DiskFault."""
    undecided: dict[int, int] = {}
    found: list[tuple[int, int]] = []
    range_end = position + length_bytes
    for segment in segments:
        if not segment.size:
            continue
        file = segment.file()
        scanner = Scanner(file, position, segment.size, next_offset=segment.base, check=False)
        for at, header in scanner:
            if at >= range_end and (not undecided or at > range_end + _MARKER_SEARCH_BYTES):
                return None if undecided else sorted(found, key=lambda entry: entry[1])
            if not header[5] & records.TRANSACTIONAL:
                continue
            producer_id = header[9]
            if not header[5] & records.CONTROL:
                if at < range_end and header[12]:
                    undecided.setdefault(producer_id, header[0])
            elif producer_id in undecided and (aborts := _aborts(file, at, header)) is not None:
                first_offset = undecided.pop(producer_id)
                found += [(producer_id, first_offset)] * aborts
        if scanner.damage or not undecided:
            break
        position, range_end = 0, range_end - segment.size
    return None if undecided else sorted(found, key=lambda entry: entry[1])


def open_transactions(producers: ProducerStates | None) -> dict[int, int] | None:
    """Producer id -> first offset of its open transaction; None if the producers are not known."""
    if producers is None:
        return None
    return {key: state.transaction_start for key, state in producers.items() if state.transaction_start != NO_OFFSET}


def is_abort_marker(file: File, position: int, header: Header) -> bool:
    """Raises DiskFault."""
    return bool(header[5] & records.CONTROL and _aborts(file, position, header))


def _aborts(file: File, position: int, header: Header) -> bool | None:
    """Whether a control batch aborts or commits; None if it is no transaction marker."""
    try:
        kind, _ = records.control_type(file.pread(header[1] + records.LENGTH_PREFIX_BYTES, position))
    except WireError:
        return None
    return kind == records.CONTROL_ABORT if kind in (records.CONTROL_ABORT, records.CONTROL_COMMIT) else None
