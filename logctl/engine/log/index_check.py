"""Comparing the offset index and the time index of a segment with its batches."""

from __future__ import annotations

from logctl.engine.log.index import GrowingIndex
from logctl.engine.log.scan import Header
from logctl.engine.log.segment import Segment
from logctl.wire.records import LENGTH_PREFIX_BYTES


class IndexCheck:
    """Takes the batches of a segment in order, and indexes them in the empty segment `rebuilt`.

    The `stored` index may have other entries than the rebuilt one, as long as each is true and none is missing at the
    end: Apache Kafka, or another index.interval.bytes, may have chosen them. None: the files are missing or unusable.
    """

    def __init__(self, rebuilt: Segment, stored: GrowingIndex | None) -> None:
        self._rebuilt = rebuilt
        self._stored = stored
        self._offsets = list(zip(stored.positions, stored.offsets, strict=True))[::-1] if stored else []
        self._times = list(zip(stored.time_offsets, stored.times, strict=True))[::-1] if stored else []
        """The entries that no batch has confirmed yet, the next one last."""
        self._last_position = 0

    def add(self, position: int, header: Header) -> None:
        segment, offsets, times = self._rebuilt, self._offsets, self._times
        last_offset = header[0] + header[6]
        segment.note(last_offset, position, header[1] + LENGTH_PREFIX_BYTES, header[8])
        self._last_position = position
        relative = last_offset - segment.base
        if offsets and offsets[-1] == (position, relative):
            offsets.pop()
        if times and header[0] - segment.base <= times[-1][0] <= relative and times[-1][1] == segment.max_timestamp:
            times.pop()

    def replacement(self) -> GrowingIndex | None:
        """After the last batch: the rebuilt index, unless the stored one is right."""
        stored, segment = self._stored, self._rebuilt
        is_right = (
            stored is not None
            and not (self._offsets or self._times)
            and max(stored.times[-1:], default=-1) == segment.max_timestamp
            and self._last_position - max(stored.positions[-1:], default=0) <= segment.interval_bytes
        )
        return None if is_right else segment.growing
