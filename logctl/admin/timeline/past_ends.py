"""Decides which earlier ends of a topic's partitions are proved. `end_evidence.py` reads the evidence.

Theory of operation
-------------------
There is one rule: an end is shown where its lower and upper bounds meet, and is a gap elsewhere.

The broker's facts always give bounds: a partition had reached every offset committed by then, and had not passed its
present end. A search by time gives both bounds at once, but rests on the producers' timestamps. So the search is

- an upper bound, unless timestamps are ahead of the time at which a commit or the present end included their records;
- a lower bound, unless timestamps are late, or the search found a pause and the record before the pause is removed, is
  out of order, or seems older than the period although a group was still reading up to that record.

Timestamps are late if a partition grew without getting a recent timestamp, if they are often out of order, or if a
group trails them and no record is punctual, which means seen soon after its timestamp. They are also late in a
group's long rest before a batch whose timestamps lie far apart, because a batch arrives at once. Late timestamps do not
affect a time at which a group promptly read punctual records: there the commits confirm the search.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import groupby, pairwise
from operator import itemgetter
from statistics import median_low
from typing import Final

from logctl.admin.timeline.end_search import Answers
from logctl.admin.timeline.group_log import LoggedCommit
from logctl.admin.timeline.timeline import UNKNOWN
from logctl.admin.timeline.words import GapReason

TOLERANCE_MS: Final = 10_000
"""Allows for the differences between clocks, and for the usual interval of commits."""
_PAUSE_MS: Final = 2000
_SHORT_PAUSE_MS: Final = 200
_MIXED_DESCENTS: Final = 3
_MIXED_SHARE: Final = 0.03
_NEWEST_RECORDS: Final = 32
_SAMPLED_RESTS: Final = 2
"""The batches after a group's other rests are fetched only if one of these was held back."""
_HELD_SHARE: Final = 0.25
"""A batch that was held for less than this share of a group's rest does not explain the rest."""


@dataclass
class PartitionPast:
    """The evidence on a partition, whose first and end offsets were read at `present_ms`."""

    first: int
    end: int
    present_ms: int
    times_ms: Sequence[int]
    answers: Answers
    commits: Sequence[LoggedCommit] = ()
    """The commits that exceeded all earlier commits."""
    stamps_ms: dict[int, int] = field(default_factory=dict)
    """The timestamps of the records that were found or fetched, by offset."""
    held_ms: dict[range, int] = field(default_factory=dict)
    """By the offsets of each fetched batch, the time from its first to its newest timestamp."""
    fetched: set[int] = field(default_factory=set)
    removed: set[int] = field(default_factory=set)
    markers: set[int] = field(default_factory=set)
    has_grown: bool = False

    def __post_init__(self) -> None:
        self.add_found(self.answers)

    def add_found(self, answers: Answers) -> None:
        self.stamps_ms.update(answer[:2] for answer in answers if answer and answer.offset >= 0)

    @property
    def is_live(self) -> bool:
        return max(self.stamps_ms.values(), default=0) >= self.present_ms - TOLERANCE_MS

    @property
    def begins_idle(self) -> bool:
        """Whether the partition seems to have held records, and got no more, in the first two steps."""
        return self.first < self._offsets()[0] and self.wait_ms(0) > 2 * (self.times_ms[1] - self.times_ms[0])

    @property
    def is_irregular(self) -> bool:
        return bool(self.removed or self.descents())

    def delay_ms(self, offset: int) -> int:
        """Return the time from a record's timestamp until a commit, or else the present end, included the record."""
        index = bisect_right(self.commits, offset, key=itemgetter(1))
        delay_ms = (self.commits[index].at_ms if index < len(self.commits) else self.present_ms) - self.stamps_ms[
            offset
        ]
        return delay_ms if offset < self.end else max(0, delay_ms)

    def is_punctual(self, offset: int) -> bool:
        return offset in self.stamps_ms and abs(self.delay_ms(offset)) <= TOLERANCE_MS

    def is_trailed(self) -> bool:
        """Return whether the commits look like those of a prompt reader of late timestamps: they leave older records
        unread, or follow the timestamps at a constant distance. A group that merely commits rarely does neither."""
        offsets, delays_ms = sorted(self.stamps_ms), []
        for at_ms, committed in self.commits if len(self.commits) > 1 else ():
            index = bisect_left(offsets, committed)
            if index < len(offsets) and self.stamps_ms[offsets[index]] < at_ms - TOLERANCE_MS:
                return True
            if committed - 1 in self.stamps_ms:
                delays_ms.append(self.delay_ms(committed - 1))
        return bool(delays_ms) and max(delays_ms) - min(delays_ms) <= TOLERANCE_MS

    def held_spans(self) -> Iterator[tuple[int, int]]:
        """Yield the long rests (from_ms, until_ms) after which the group read the whole of a batch that its producer
        had held back, and the long rests that lead up to those. Timestamps that are out of order do not show how long a
        batch was held."""
        held = {batch: held_ms for batch, held_ms in self.held_ms.items() if held_ms > TOLERANCE_MS}
        following_ms: dict[LoggedCommit, int] = {}
        for before, after in sorted(self._long_rests(), reverse=True) if held and not self.descents() else ():
            read_ms = (held[batch] for batch in held if before.offset <= batch.start and batch.stop <= after.offset)
            held_ms = max([following_ms.get(after, 0), *read_ms])
            if held_ms > _HELD_SHARE * (after.at_ms - before.at_ms):
                following_ms[before] = held_ms
                yield before.at_ms, after.at_ms

    def ahead(self) -> list[int]:
        """Return the offsets of the records that existed before their timestamps."""
        return [offset for offset in self.stamps_ms if self.delay_ms(offset) < -TOLERANCE_MS]

    def descents(self) -> set[int]:
        """Return the offsets after which the known timestamps go back."""
        pairs = pairwise(sorted(self.stamps_ms.items()))
        return {offset for (offset, at_ms), (_, next_ms) in pairs if next_ms < at_ms - TOLERANCE_MS}

    def wait_ms(self, index: int) -> int:
        """Return how long after one of the times the next record seems to have arrived."""
        answer = self.answers[index]
        return (answer.timestamp_ms if answer and answer.offset >= 0 else self.present_ms) - self.times_ms[index]

    def wanted_offsets(self, is_irregular: bool) -> dict[int, int]:
        """Return the offsets whose records would prove an end, each with the number of offsets in question."""
        offsets = [self.first, *self._offsets(), self.end]
        wanted = {max(self.first, self.end - _NEWEST_RECORDS): _NEWEST_RECORDS, self.end - 1: 1}
        for offset, pause in self._pauses(is_irregular):
            is_marker_likely = len(pause) > 1 and self._reached(pause[-1]) == offset - 1
            wanted[offset - 1] = self.end if is_marker_likely else offset - offsets[pause[0]]
            if (following := offsets[pause[-1] + 2] - offset) > 1:
                wanted.setdefault(offset + 1, following)
            if not pause[0]:
                wanted.setdefault(self._reached(0) - 1, offset - self._reached(0))
        held = set(self.held_spans())
        for before, after in self._long_rests()[: None if held else _SAMPLED_RESTS]:
            if (before.at_ms, after.at_ms) not in held:  # one end at a time, as both may lie in one large batch
                offset = after.offset - 1 if before.offset in self.fetched else before.offset
                wanted.setdefault(offset, after.offset - before.offset)
        wanted |= {offset + 1: self.end for offset in sorted(self.ahead())[:1]}
        unread = wanted.keys() - self.fetched - self.removed
        return {offset: wanted[offset] for offset in unread if self.first <= offset < self.end}

    def ends(
        self, lateness: Sequence[GapReason | None], *, is_ahead: bool, irregularity: GapReason | None
    ) -> list[int | GapReason]:
        """Return the end at each time, or why the bounds do not meet. `lateness` has for each time the reason, if any,
        to take the timestamps as late. The other arguments describe the topic."""
        offsets, doubts, dated = self._offsets(), self._pause_doubts(irregularity), sorted(self.stamps_ms)

        def end_at(index: int, searched: int) -> int | GapReason:
            if (reached := self._reached(index)) == self.end:
                return reached
            if searched == UNKNOWN:
                return "no-answer"
            if is_ahead or self._hides_records(index, searched):
                return "timestamps"
            if reached >= searched:
                return reached
            if searched <= self.first:
                return "records-deleted"
            if (reason := lateness[index]) and not self._was_read_promptly(index, searched, dated):
                return reason
            return doubts.get(index) or searched

        return [end_at(index, searched) for index, searched in enumerate(offsets)]

    def last_markers(self) -> set[int]:
        """For a transactional topic, return the last offset before each pause, unless a record was fetched there."""
        return {offset - 1 for offset, _ in self._pauses(False)} - (self.fetched - self.markers) - self.removed

    def _was_read_promptly(self, index: int, searched: int, dated: Sequence[int]) -> bool:
        """Return whether a group soon committed the end that a search found, and the known records up to the one found
        are punctual. `dated`: the sorted offsets of the known timestamps."""
        if searched == self.end or self._committed(self.times_ms[index] + TOLERANCE_MS) < searched:
            return False
        unread = dated[bisect_left(dated, self._reached(index)) : bisect_right(dated, searched)]
        return all(map(self.is_punctual, unread))

    def _hides_records(self, index: int, offset: int) -> bool:
        """Return whether the record that a search found may have been written before the time of the search."""
        if offset >= self.end:
            return False
        at_ms = self.stamps_ms[offset]
        is_overtaken = self.stamps_ms.get(offset + 1, at_ms) < at_ms - TOLERANCE_MS
        return self.delay_ms(offset) < -TOLERANCE_MS or (is_overtaken and self.wait_ms(index) > _PAUSE_MS)

    def _pause_doubts(self, irregularity: GapReason | None) -> dict[int, GapReason]:
        """Return, by the index of a time, why the record before a pause may have been written during the pause. A
        record that was not fetched is in doubt only in an irregular topic."""
        in_order, newest_ms = set(), 0
        for offset, at_ms in sorted(self.stamps_ms.items()):
            newest_ms = max(newest_ms, at_ms)
            if at_ms >= newest_ms - TOLERANCE_MS:
                in_order.add(offset)
        doubts: dict[int, GapReason] = {}
        for offset, pause in self._pauses(bool(irregularity)):
            if irregularity and offset - 1 not in in_order:
                is_disorder = offset - 1 not in self.removed and len(in_order) < len(self.stamps_ms)
                doubts |= dict.fromkeys(pause, "timestamps" if is_disorder else irregularity)
            elif not pause[0] and self._reached(pause[-1]) > self._reached(0) and not self.is_punctual(offset - 1):
                doubts |= dict.fromkeys(pause, "timestamps")
        return doubts

    def _long_rests(self) -> list[tuple[LoggedCommit, LoggedCommit]]:
        """Return the commits around each long rest of the group before several records, the longest first. The present
        end closes the last rest."""
        pairs = pairwise([*self.commits, LoggedCommit(self.present_ms, self.end)])
        rests = (
            (one, two) for one, two in pairs if two.offset - one.offset > 1 and two.at_ms - one.at_ms > TOLERANCE_MS
        )
        return sorted(rests, key=lambda rest: rest[0].at_ms - rest[1].at_ms)

    def _reached(self, index: int) -> int:
        return self.end if self.times_ms[index] >= self.present_ms else self._committed(self.times_ms[index])

    def _committed(self, at_ms: int) -> int:
        count = bisect_right(self.commits, at_ms, key=itemgetter(0))
        return self.commits[count - 1].offset if count else 0

    def _offsets(self) -> list[int]:
        return [UNKNOWN if a is None else self.end if a.offset < 0 else min(a.offset, self.end) for a in self.answers]

    def _pauses(self, is_irregular: bool) -> Iterator[tuple[int, list[int]]]:
        """Yield each offset at which the partition seems to have rested, with the indexes of those times."""
        offsets, least_ms = self._offsets(), _SHORT_PAUSE_MS if is_irregular else _PAUSE_MS
        paused = (n for n, offset in enumerate(offsets) if offset != UNKNOWN and self.wait_ms(n) > least_ms)
        return ((offset, list(same)) for offset, same in groupby(paused, key=offsets.__getitem__))


def is_confirmed(topic: Collection[PartitionPast]) -> bool:
    """Return whether some record of a topic is punctual."""
    return any(past.is_punctual(offset) for past in topic for offset in past.stamps_ms)


def proved_ends(topic: Collection[PartitionPast]) -> list[list[int | GapReason]]:
    """Return for each partition of a topic its end at each time, or why the end is not known."""
    descents, ahead = [past.descents() for past in topic], [past.ahead() for past in topic]
    dated = sum(len(past.stamps_ms) for past in topic)
    is_mixed = sum(map(len, descents)) >= max(_MIXED_DESCENTS, _MIXED_SHARE * dated)
    is_ahead = any(is_mixed or n not in strays for some, strays in zip(ahead, descents, strict=True) for n in some)
    is_trailed = any(past.is_trailed() for past in topic) and not is_confirmed(topic)
    delayed = _delayed_times_ms(topic)
    irregularity: GapReason | None = "timestamps" if any(descents) else None
    if any(past.removed for past in topic):
        irregularity = "records-compacted"

    def lateness(past: PartitionPast) -> list[GapReason | None]:
        doubt: GapReason | None = "timestamps" if is_trailed or (is_mixed and not _is_dense(past)) else None
        return ["producer-delay" if at_ms in delayed else doubt for at_ms in past.times_ms]

    return [past.ends(lateness(past), is_ahead=is_ahead, irregularity=irregularity) for past in topic]


def _delayed_times_ms(topic: Collection[PartitionPast]) -> set[int]:
    """Return the times at which records may have waited in a producer that is known to be late. A record that arrives
    late now does not show since when the producer has been late."""
    times_ms = sorted({at_ms for past in topic for at_ms in past.times_ms})
    if any(past.has_grown and not past.is_live for past in topic):
        return set(times_ms)
    spans = (span for past in topic for span in past.held_spans())
    return {at for first, last in spans for at in times_ms[bisect_left(times_ms, first) : bisect_right(times_ms, last)]}


def _is_dense(past: PartitionPast) -> bool:
    """Return whether current timestamps are so frequent that late records between them do not change a search."""
    return median_low(map(past.wait_ms, range(len(past.answers)))) <= _SHORT_PAUSE_MS
