"""The earlier ends of partitions for a history: searched by time, then checked against records and commits.

Producers set the timestamps. While live records arrive, a search is right whatever lies between them. A search can be
wrong where it shows a pause: old records may have been written during the pause, or a record from the future may hide
its successors. So the records around the pauses are fetched, first where most offsets depend on the answer.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from itertools import groupby
from typing import Final, NamedTuple

from logctl.admin.timeline.end_search import Answers, end_of
from logctl.admin.timeline.timeline import UNKNOWN
from logctl.admin.timeline.words import GapReason
from logctl.client.consuming.fetch_session import FetchCursor, FetchOptions, fetch_once
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.reading import all_together
from logctl.client.routing import Cluster
from logctl.common.durations import CLOCK_SKEW_MS
from logctl.common.errors import LogctlError
from logctl.wire.errors import WireError
from logctl.wire.records import check_batch, iter_batches, unchecked_records

_PAUSE_MS: Final = 2000
_PROBE_WAVES: Final = (3, 12, 48, 64, 64)
_PROBE_BYTES: Final = 3 << 20
_ONE_BATCH: Final = FetchOptions(max_bytes=1, partition_bytes=1)


class Probe(NamedTuple):
    """The record at an offset. `at_ms` is None if compaction has removed the record."""

    at_ms: int | None
    is_marker: bool = False


class SearchedPartition(NamedTuple):
    """A partition's present first and end offsets; for each time the search's answer, and a group's position or
    UNKNOWN."""

    first: int
    end: int
    times_ms: Sequence[int]
    answers: Answers
    committed: Sequence[int]

    def wanted_probes(self) -> dict[int, int]:
        """Return the offsets whose records would confirm a pause, each with the number of offsets in question."""
        offsets, wanted = self._offsets(), {}
        for offset, pause in self._pauses():
            before = offsets[pause.start - 1] if pause.start else self.committed[0]
            if UNKNOWN < before < offset:
                is_marker_likely = len(pause) > 1 and self.committed[pause[-1]] == offset - 1
                wanted[offset - 1] = self.end if is_marker_likely else offset - before
                if not pause.start:
                    wanted.setdefault(before - 1, offset - before)
            after = offsets[pause.stop] if pause.stop < len(offsets) else self.end
            if after > offset + 1:
                wanted.setdefault(offset + 1, after - offset)
        return {offset: weight for offset, weight in wanted.items() if self.first <= offset < self.end}

    def ends(self, probes: Mapping[int, Probe], present_ms: int) -> list[int | GapReason]:
        """Return the end at each time, or why the end is not known."""
        offsets = self._offsets()
        ends = [self._searched_end(index, present_ms) for index in range(len(offsets))]
        for offset, pause in self._pauses():
            if reason := self._doubt_before(offset, pause, probes):
                for index in (index for index in pause if self.committed[index] < offset and self._is_paused(index)):
                    ends[index] = reason
            answer, following = self.answers[pause.start], probes.get(offset + 1)
            if answer and following and following.at_ms and following.at_ms < answer.timestamp_ms - CLOCK_SKEW_MS:
                for index in (index for index in pause if self.times_ms[index] > following.at_ms):
                    ends[index] = "timestamps"
        for index, (end, later) in enumerate(zip(ends, [*offsets[1:], self.end], strict=True)):
            if isinstance(end, int) and end < (committed := self.committed[index]):
                is_clock_skew = committed <= later and not self._is_paused(index)
                ends[index] = committed if is_clock_skew else "timestamps"
        return ends

    def last_markers(self, probes: Mapping[int, Probe]) -> set[int]:
        """For a transactional topic, return the last offset before each pause, unless a probe found a record there."""
        lasts = (offset - 1 for offset, _ in self._pauses())
        return {offset for offset in lasts if offset not in probes or probes[offset].is_marker}

    def _searched_end(self, index: int, present_ms: int) -> int | GapReason:
        answer = self.answers[index]
        if (end := end_of(answer, self.first, self.end, present_ms)) != UNKNOWN:
            return end
        if answer is None:
            return "no-answer"
        if answer.timestamp_ms > present_ms + CLOCK_SKEW_MS:
            return "timestamps"
        return self.first if self.committed[index] >= self.first else "records-deleted"

    def _doubt_before(self, offset: int, pause: range, probes: Mapping[int, Probe]) -> GapReason | None:
        """Return why the records before this offset may have been written during the pause."""
        if (last := probes.get(offset - 1)) is None:
            return None
        if last.at_ms is None:
            return "records-compacted"
        if pause.start:
            earlier_ms: int | None = self.times_ms[pause.start - 1]
        else:
            earlier_ms = probes.get(self.committed[0] - 1, last).at_ms
        return "timestamps" if earlier_ms and last.at_ms < earlier_ms - CLOCK_SKEW_MS else None

    def _offsets(self) -> list[int]:
        return [UNKNOWN if a is None else self.end if a.offset < 0 else min(a.offset, self.end) for a in self.answers]

    def _is_paused(self, index: int) -> bool:
        answer = self.answers[index]
        return answer is not None and (answer.offset < 0 or answer.timestamp_ms > self.times_ms[index] + _PAUSE_MS)

    def _pauses(self) -> Iterator[tuple[int, range]]:
        """Yield each offset at which the partition seems to have rested, with the indexes of those times."""
        start = 0
        for offset, same in groupby(self._offsets()):
            stop = start + len(list(same))
            if self._is_paused(start):
                yield offset, range(start, stop)
            start = stop


def probe_pauses(
    cluster: Cluster, searched: Mapping[TopicPartition, SearchedPartition], deadline: Deadline
) -> dict[TopicPartition, dict[int, Probe]]:
    """Fetch the most important of the wanted records, by offset. A record that cannot be fetched is left out."""
    probes: dict[TopicPartition, dict[int, Probe]] = {place: {} for place in searched}

    def probe(place: TopicPartition, offset: int) -> int:
        answer = fetch_once(cluster, [FetchCursor(place, offset)], _ONE_BATCH, deadline).answers.get(place)
        data = (answer.records if answer else None) or b""
        with suppress(WireError):
            if batch := next(iter_batches(data), None):
                header = check_batch(batch)
                times_ms = (record.timestamp for record in unchecked_records(batch, header) if record.offset == offset)
                probes[place][offset] = Probe(next(times_ms, None), header.is_control)
        return len(data)

    wanted = sorted(
        (-weight, place, offset) for place, past in searched.items() for offset, weight in past.wanted_probes().items()
    )
    sizes = [1]
    with suppress(LogctlError):
        for most in _PROBE_WAVES:
            count = 0 if deadline.expired else max(0, min(most, (_PROBE_BYTES - sum(sizes)) // max(sizes)))
            sizes += all_together(cluster, (partial(probe, place, offset) for _, place, offset in wanted[:count]))
            del wanted[:count]
    return probes
