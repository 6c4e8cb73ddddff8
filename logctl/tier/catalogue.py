"""The remote segments of partitions, as the events of the metadata topic leave them.

    COPY_STARTED --> COPY_FINISHED --> DELETE_STARTED --> DELETE_FINISHED
          |                                  ^
          +----------------------------------+

Any other step is ignored, as in Apache Kafka. So an event may be written twice, and a deletion cannot be undone.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from operator import attrgetter
from typing import Final

from logctl.tier.events import SegmentEvent, SegmentState
from logctl.tier.segment import RemotePartition, RemoteSegment

_END: Final = attrgetter("end_offset")
_COPY_FINISHED: Final = int(SegmentState.COPY_FINISHED)


class PartitionSegments:
    """The segments of one partition. Those of different leaders may overlap."""

    def __init__(self, partition: RemotePartition) -> None:
        self.partition = partition
        self.copying: dict[bytes, RemoteSegment] = {}
        self.finished: list[RemoteSegment] = []
        """Readable segments by end offset; of two with the same, the later upload is first."""
        self.deleting: dict[bytes, RemoteSegment] = {}
        self.size_bytes = 0
        """Of the finished segments."""
        self.deleted_end = 0
        """The highest end offset of a finished segment whose deletion has begun."""
        self.additions = 0
        self.removals = 0
        """How often `finished` has gained and lost a segment."""

    def ending_after(self, offset: int) -> Iterator[RemoteSegment]:
        """The finished segments with records at or above this offset, by end offset."""
        finished = self.finished
        return (finished[at] for at in range(bisect_right(finished, offset, key=_END), len(finished)))

    def apply(self, segment_id: bytes, state: int, segment: RemoteSegment | None) -> None:
        if segment is not None:
            if segment_id not in self.deleting and not self.is_finished(segment):
                self.copying[segment_id] = segment
        elif state == _COPY_FINISHED:
            self._finish(segment_id)
        elif state == SegmentState.DELETE_STARTED:
            self._begin_deletion(segment_id)
        elif state == SegmentState.DELETE_FINISHED:
            self.deleting.pop(segment_id, None)

    def is_finished(self, segment: RemoteSegment) -> bool:
        if not self.finished or self.finished[-1].end_offset < segment.end_offset:
            return False
        first = bisect_left(self.finished, segment.end_offset, key=_END)
        last = bisect_right(self.finished, segment.end_offset, key=_END)
        return any(known.segment_id == segment.segment_id for known in self.finished[first:last])

    def _finish(self, segment_id: bytes) -> None:
        segment, finished = self.copying.pop(segment_id, None), self.finished
        if segment is None:
            return
        if finished and finished[-1].end_offset >= segment.end_offset:
            finished.insert(bisect_left(finished, segment.end_offset, key=_END), segment)
        else:
            finished.append(segment)
        self.size_bytes += segment.size_bytes
        self.additions += 1

    def _begin_deletion(self, segment_id: bytes) -> None:
        if segment_id in self.copying:
            self.deleting[segment_id] = self.copying.pop(segment_id)
        elif segment_id not in self.deleting:  # the oldest segments are deleted first, so the search is short
            at = next((at for at, known in enumerate(self.finished) if known.segment_id == segment_id), None)
            if at is not None:
                segment = self.deleting[segment_id] = self.finished.pop(at)
                self.size_bytes -= segment.size_bytes
                self.deleted_end = max(self.deleted_end, segment.end_offset)
                self.removals += 1


class SegmentCatalogue(dict[RemotePartition, PartitionSegments]):
    """A partition without events is added when it is first looked up."""

    def __missing__(self, partition: RemotePartition) -> PartitionSegments:
        segments = self[partition] = PartitionSegments(partition)
        return segments

    def apply(self, event: SegmentEvent) -> None:
        partition, segment_id, state, segment = event
        self[partition].apply(segment_id, state, segment)
