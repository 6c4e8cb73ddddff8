"""Finds out whether records that a reader with read_uncommitted has shown belong to aborted transactions.

A transaction's marker decides if the reader passes the marker. The other shown batches are fetched again with
read_committed, for which the broker lists the aborted transactions, however far away their markers lie.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Sequence
from typing import Final

from logctl.client.consuming.span_reader import Portion, SpanReader, WalkedBatch, fetch_options
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, ranges
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.wire.records import CONTROL_ABORT, BatchHeader, control_type

_SETTLE_S: Final = 5.0


class AbortWatch:
    """`has_aborted`: a shown record is aborted; `on_aborted` is called when that becomes known. `has_undecided`: after
    `settle`, the outcome of a shown record's transaction is still unknown."""

    def __init__(self, on_aborted: Callable[[], None] = lambda: None) -> None:
        self.has_aborted = self.has_undecided = False
        self._on_aborted = on_aborted
        self._since: dict[TopicPartition, int] = {}
        """The first offset of each partition's last response."""
        self._markers: dict[TopicPartition, dict[int, list[tuple[int, bool]]]] = {}
        """The offset of each marker in that response, and whether the marker aborts, by producer."""
        self._unknown: dict[TopicPartition, dict[int, list[int]]] = {}
        """The offsets of the shown batches whose marker was not passed, by producer."""

    def walked(self, partition: TopicPartition, walked: Sequence[WalkedBatch]) -> None:
        """Note the markers of a response. Call this before its records are shown."""
        if self.has_aborted or not walked:
            return
        markers: dict[int, list[tuple[int, bool]]] = {}
        for batch, header, _ in walked:
            if header.is_control and header.is_transactional:
                is_abort = control_type(batch)[0] == CONTROL_ABORT
                markers.setdefault(header.producer_id, []).append((header.base_offset, is_abort))
        self._since[partition], self._markers[partition] = walked[0][1].base_offset, markers
        unknown = self._unknown.get(partition, {})
        for producer in unknown.keys() & markers.keys():
            marker, is_abort = markers[producer][0]
            if unknown[producer][-1] < marker:
                del unknown[producer]
                self._note_outcome(is_abort)

    def shown(self, partition: TopicPartition, header: BatchHeader | None) -> None:
        """Note that a record of this batch was printed or counted."""
        if self.has_aborted or header is None or not header.is_transactional:
            return
        offset, markers = header.base_offset, self._markers.get(partition, {}).get(header.producer_id, [])
        following = bisect_left(markers, (offset, False))
        if following < len(markers) and offset >= self._since[partition]:
            self._note_outcome(markers[following][1])
        else:
            self._unknown.setdefault(partition, {}).setdefault(header.producer_id, []).append(offset)

    def _note_outcome(self, is_abort: bool) -> None:
        if is_abort and not self.has_aborted:
            self.has_aborted = True
            self._on_aborted()

    def settle(self, cluster: Cluster) -> None:
        """Ask the brokers for the outcomes that no marker has shown."""
        unknown = {
            place: sorted(offset for offsets in by_producer.values() for offset in offsets)
            for place, by_producer in self._unknown.items()
            if by_producer
        }
        self._unknown = {}
        if unknown and not self.has_aborted:
            try:
                self._fetch_committed(cluster, unknown)
            except LogctlError:
                self.has_undecided = True

    def _fetch_committed(self, cluster: Cluster, unknown: dict[TopicPartition, list[int]]) -> None:
        reader = SpanReader(cluster, fetch_options(committed=True, count=1), _SETTLE_S)
        for place, stable in ranges(cluster, list(unknown), True, Deadline(_SETTLE_S)).items():
            offsets = unknown[place]
            self.has_undecided |= offsets[-1] >= stable.end
            del offsets[bisect_left(offsets, stable.end) :]
            if offsets:
                reader.add({place: (offsets[0], offsets[-1] + 1)})
        for event in reader.events():
            if not isinstance(event, Portion):
                continue
            offsets = unknown[event.partition]
            passed = bisect_left(offsets, event.until)
            dropped = {header.base_offset for _, header, is_read in event.walked if not is_read}
            self._note_outcome(not dropped.isdisjoint(offsets[:passed]))
            if self.has_aborted:
                return
            del offsets[:passed]
            if offsets and offsets[0] > event.until:
                reader.add({event.partition: (offsets[0], offsets[-1] + 1)})
