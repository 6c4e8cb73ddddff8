"""The records of a share partition that are being delivered (KIP-932). No clock, log or network is used here.

Theory of operation
-------------------
All records below `start` are complete, and none from `end` on was delivered. Sorted spans cover the offsets between
them without a hole. New records enter only while the window is shorter than the limit of record locks.

    available --acquire--> acquired --accept--> acknowledged
        ^                    |  |
        +--release, expiry---+  +--reject, delivery limit--> (archiving -->) archived

An acquisition takes effect at once and is not stored. Every way out of "acquired" has two steps: a method marks spans
as pending and returns them, the owner stores them, and then calls `commit` or `roll_back`. A pending span keeps its
state, so it cannot be acquired or acknowledged, its lock does not expire, and the start offset stays before it.

Records that have failed half of their deliveries go out in ever smaller parts of their unit, and the last attempt has
one record, so that a bad record does not use up the deliveries of its neighbours.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from operator import attrgetter, itemgetter
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.shares.leader.spans import (
    ACCEPT,
    ACKNOWLEDGED,
    ACQUIRED,
    ARCHIVED,
    ARCHIVING,
    AVAILABLE,
    COMPLETE,
    REJECT,
    RELEASE,
    RENEW,
    DeliveryRules,
    Demand,
    OffsetRange,
    RecordSpan,
    WindowSnapshot,
)
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.shares.state.model import StateRange
    from logctl.wire.messages.share_acknowledge import AcknowledgementBatch

Delivery = tuple[int, int, int]
"""First offset, last offset and delivery count of acquired records."""

_FIRST: Final = attrgetter("first")
_UNIT: Final = attrgetter("unit")


class ShareWindow:
    """The window of one share partition, beginning with the stored state."""

    def __init__(self, start_offset: int, stored: Iterable[StateRange] = ()) -> None:
        self.start = self.end = start_offset
        self.spans: list[RecordSpan] = []
        self._first_available: int | None = None
        """A cache; None after a change."""
        for first, last, state, count in stored:
            if last >= self.end:
                self._extend(first)
                self.spans.append(
                    RecordSpan(self.end, last, AVAILABLE if state == ACQUIRED else state, count, (first, last))
                )
                self.end = last + 1
        self._advance()

    # Acquiring.

    def next_offset(self, max_locks: int) -> int | None:
        """The lowest offset that can be acquired; None while the window is full and has no available record."""
        offset = self._first_available
        if offset is None:
            available = (span.first for span in self.spans if span.state == AVAILABLE)
            offset = self._first_available = next(available, self.end)
        return offset if offset < self.end or self.end - self.start < max_locks else None

    def reach(self, demand: Demand, max_locks: int) -> int:
        """The offset whose batch is the last that `acquire` can need."""
        missing = self._budget(demand, max_locks)
        for span in self.spans:
            if span.state == AVAILABLE:
                if len(span) >= missing:
                    return span.first + missing - 1 if span.unit is None or demand.is_strict else span.unit[1]
                missing -= len(span)
        return self.end + missing - 1

    def _budget(self, demand: Demand, max_locks: int) -> int:
        room = max_locks - (self.end - self.start)
        return min(demand.max_records, room) if room > 0 else demand.max_records

    def acquire(
        self, demand: Demand, batches: Sequence[OffsetRange], rules: DeliveryRules, now_ms: int
    ) -> list[Delivery]:
        """Lock records for a member. `batches` are the log's, in order, from the batch that holds `next_offset`."""
        budget, last = self._budget(demand, rules.max_locks), batches[-1][1]
        has_room, deadline_ms = self.end - self.start < rules.max_locks, now_ms + rules.lock_ms
        deliveries: list[Delivery] = []
        available = [span for span in self.spans if span.state == AVAILABLE and span.first <= last]
        self._first_available = None
        for spans in _by_unit(available):
            if spans[0].unit is None:
                taken = self._acquire_new((spans[0].first, min(spans[0].last, last)), batches, demand, budget)
            elif max(span.count for span in spans) < _late_from(rules):
                taken = self._acquire_again(spans, last, budget if demand.is_strict else None, rules)
            elif deliveries:
                return deliveries
            else:
                taken = self._acquire_again(spans, last, budget if demand.is_strict else None, rules)
                budget = 0
            deliveries += _lock(taken, demand.member_id, deadline_ms)
            budget -= sum(map(len, taken))
            if budget <= 0:
                return deliveries
        if has_room and last >= self.end:
            taken = self._acquire_new((self.end, last), batches, demand, budget)
            deliveries += _lock(taken, demand.member_id, deadline_ms)
        return deliveries

    def _acquire_new(
        self, offsets: OffsetRange, batches: Sequence[OffsetRange], demand: Demand, budget: int
    ) -> list[RecordSpan]:
        """Form units of offsets that have none, up to the end of the batch in which the budget runs out."""
        first, last = offsets
        budget_last = first + budget - 1
        if budget_last < last:
            holding = batches[bisect_right(batches, budget_last, key=itemgetter(0)) - 1]
            last = min(last, max(budget_last, holding[1]))
        self._extend(last + 1)
        units = []
        while first <= last:
            following = bisect_left(batches, first + max(demand.batch_size, 1), key=itemgetter(0))
            is_last_unit = demand.is_strict or following == len(batches) or batches[following][0] > last
            unit = first, last if is_last_unit else batches[following][0] - 1
            (span,) = self._isolate(*unit)
            span.unit, first = unit, unit[1] + 1
            units.append(span)
        return self._isolate(offsets[0], min(last, budget_last)) if demand.is_strict else units

    def _acquire_again(
        self, spans: list[RecordSpan], last: int, limit: int | None, rules: DeliveryRules
    ) -> list[RecordSpan]:
        """Choose among the available spans of one unit: no offset above `last`, and at most `limit` offsets."""
        assert spans[0].unit is not None
        unit_size, late_from = spans[0].unit[1] - spans[0].unit[0] + 1, _late_from(rules)
        room = unit_size if limit is None else limit
        taken: list[RecordSpan] = []
        size, is_reduced = 0, False
        for span in spans:
            if rules.delivery_limit > 2 and span.count == rules.delivery_limit - 1:
                return taken or self._isolate(span.first, span.first)
            if span.count >= late_from and not is_reduced:
                part, is_reduced = max(1, unit_size >> (span.count - late_from + 1)), True
                room = min(room, part) if part > size else room
            taken += self._isolate(span.first, min(span.last, last, span.first + room - size - 1))
            size += len(taken[-1])
            if size >= room:
                break
        return taken

    # Records that are not delivered.

    def skip(self, first: int, last: int) -> None:
        """Archive the available offsets of this range, in which the log has no record."""
        self._extend(last + 1)
        for span in self._overlapping(first, last):
            if span.state == AVAILABLE:
                self._isolate(max(first, span.first), min(last, span.last))[0].state = ARCHIVED
        self._advance()

    def discard(self, deliveries: list[Delivery], aborted: Sequence[OffsetRange]) -> list[Delivery]:
        """Archive the records of aborted transactions among those just acquired; returns the other records."""
        kept = []
        for first, last, count in deliveries:
            rest = first
            for aborted_first, aborted_last in aborted:
                if aborted_first <= last and aborted_last >= rest:
                    if aborted_first > rest:
                        kept.append((rest, aborted_first - 1, count))
                    for span in self._isolate(max(rest, aborted_first), min(last, aborted_last)):
                        span.state, span.holder = ARCHIVED, ""
                    rest = aborted_last + 1
            if rest <= last:
                kept.append((rest, last, count))
        self._advance()
        return kept

    def trim(self, log_start_offset: int) -> None:
        """Forget the records below the log's start. Their acknowledgements succeed, and change nothing."""
        if log_start_offset > self.start:
            self.spans = [span for span in self.spans if span.last >= log_start_offset]
            if self.spans:
                self.spans[0].first = log_start_offset
            self.start, self.end = log_start_offset, max(self.end, log_start_offset)
            self._advance()

    # Changes that are stored first.

    def acknowledge(
        self, member_id: str, batches: Sequence[AcknowledgementBatch], rules: DeliveryRules, now_ms: int
    ) -> list[RecordSpan]:
        """Renew locks, and return the spans that the other acknowledgements make pending. The batches are well formed
        and ascending. Raises WireError, with no change, unless the member holds every record."""
        previous_last = -1
        for batch in batches:
            if batch.last_offset >= self.start:
                self._check(member_id, batch, previous_last, rules)
                previous_last = batch.last_offset
        pending = []
        for first, last, kind in _runs(batches):
            for span in self._isolate(max(first, self.start), last) if last >= self.start else ():
                if kind == RENEW:
                    span.deadline_ms = now_ms + rules.lock_ms
                else:
                    span.pending, span.is_rejected = _next_state(span, kind, rules), kind == REJECT
                    span.has_failed = kind in (RELEASE, REJECT)
                    pending.append(span)
        return pending

    def _check(self, member_id: str, batch: AcknowledgementBatch, previous_last: int, rules: DeliveryRules) -> None:
        first, last = max(batch.first_offset, self.start), batch.last_offset
        if self.spans and last >= self.end:
            raise WireError(errors.INVALID_REQUEST, f"No record from offset {self.end} on has been acquired")
        spans = self._overlapping(first, last)
        if (
            not spans
            or first <= previous_last
            or not all(span.is_locked and span.holder == member_id for span in spans)
        ):
            message = f"The member does not hold the locks of all records from offset {first} to {last}"
            raise WireError(errors.INVALID_RECORD_STATE, message)
        if not rules.may_renew and RENEW in batch.acknowledge_types:
            raise WireError(errors.INVALID_RECORD_STATE, "The group does not allow locks to be renewed")

    def release(self, member_id: str, rules: DeliveryRules) -> list[RecordSpan]:
        """Make the release of a member's records pending, and return their spans."""
        return _release([span for span in self.spans if span.is_locked and span.holder == member_id], rules)

    def expire(self, rules: DeliveryRules, now_ms: int) -> list[RecordSpan]:
        """Make the release of the records whose locks have expired pending, and return their spans."""
        return _release([span for span in self.spans if span.is_locked and span.deadline_ms <= now_ms], rules)

    def finish_archiving(self, span: RecordSpan) -> list[RecordSpan]:
        """The dead letters of a span are written: make its archiving pending, unless the log's start has passed it."""
        span.pending = ARCHIVED
        return [span] if span.last >= self.start else []

    def commit(self, spans: Iterable[RecordSpan]) -> None:
        """The pending states take effect."""
        for span in spans:
            assert span.pending is not None
            span.state, span.pending, span.holder = span.pending, None, ""
        self._advance()

    def roll_back(self, spans: Iterable[RecordSpan]) -> None:
        """The pending states were not stored: the locks hold again, with their old deadlines."""
        for span in spans:
            span.pending = None

    # Figures.

    def next_deadline_ms(self) -> int | None:
        """When the first lock expires."""
        return min((span.deadline_ms for span in self.spans if span.is_locked), default=None)

    def complete_count(self) -> int:
        """The number of acknowledged and archived records in the window once the pending states are stored."""
        return sum(len(span) for span in self.spans if span.state in COMPLETE or span.pending in COMPLETE)

    def snapshot(self) -> WindowSnapshot:
        """The window in figures; pending states do not count yet."""
        sizes, available_again, redelivered = [0] * (ARCHIVED + 1), 0, 0
        for span in self.spans:
            sizes[span.state] += len(span)
            available_again += len(span) if span.state == AVAILABLE and span.count else 0
            redelivered += len(span) if span.state == ACQUIRED and span.count > 1 else 0
        complete = sizes[ACKNOWLEDGED] + sizes[ARCHIVED]
        figures = self.start, self.end, sizes[ACQUIRED], available_again, redelivered, sizes[ARCHIVING], complete
        if not self.spans:
            return WindowSnapshot(*figures)
        head = self.spans[0]
        deadline_ms = head.deadline_ms if head.state == ACQUIRED else None
        return WindowSnapshot(*figures, head.state, head.count, head.holder, deadline_ms)

    # The list of spans.

    def _extend(self, end: int) -> None:
        if end > self.end:
            self.spans.append(RecordSpan(self.end, end - 1))
            self.end = end

    def _overlapping(self, first: int, last: int) -> list[RecordSpan]:
        spans = self.spans
        return spans[max(bisect_right(spans, first, key=_FIRST) - 1, 0) : bisect_right(spans, last, key=_FIRST)]

    def _isolate(self, first: int, last: int) -> list[RecordSpan]:
        """Split spans at the ends of a range of the window, and return the spans of that range."""
        return self.spans[self._cut(first) : self._cut(last + 1)]

    def _cut(self, offset: int) -> int:
        """Make a span begin at `offset`, and return its index."""
        index = bisect_left(self.spans, offset, key=_FIRST)
        if index and self.spans[index - 1].last >= offset:
            self.spans.insert(index, self.spans[index - 1].split(offset))
        return index

    def _advance(self) -> None:
        """Move the start over the complete records at the front."""
        spans, count = self.spans, 0
        while count < len(spans) and spans[count].state in COMPLETE:
            count += 1
        del spans[:count]
        self.start = spans[0].first if spans else self.end
        self._first_available = None


def _late_from(rules: DeliveryRules) -> int:
    """The delivery count from which records go out in smaller parts."""
    return max(2, (rules.delivery_limit + 1) // 2)


def _by_unit(spans: list[RecordSpan]) -> Iterator[list[RecordSpan]]:
    """The spans of each unit; a span without a unit stands alone."""
    for unit, members in groupby(spans, _UNIT):
        if unit is None:
            yield from ([span] for span in members)
        else:
            yield list(members)


def _lock(spans: list[RecordSpan], member_id: str, deadline_ms: int) -> list[Delivery]:
    """Lock spans; neighbours of one unit with the same count become one delivery."""
    deliveries: list[Delivery] = []
    unit = None
    for span in spans:
        span.state, span.holder, span.deadline_ms = ACQUIRED, member_id, deadline_ms
        span.count += 1
        continues = span.unit == unit and deliveries[-1][1:] == (span.first - 1, span.count)
        deliveries.append((deliveries.pop()[0] if continues else span.first, span.last, span.count))
        unit = span.unit
    return deliveries


def _release(spans: list[RecordSpan], rules: DeliveryRules) -> list[RecordSpan]:
    for span in spans:
        span.pending, span.is_rejected, span.has_failed = _next_state(span, RELEASE, rules), False, True
    return spans


def _next_state(span: RecordSpan, kind: int, rules: DeliveryRules) -> int:
    if kind == ACCEPT:
        return ACKNOWLEDGED
    if kind == RELEASE and span.count < rules.delivery_limit:
        return AVAILABLE
    return ARCHIVING if rules.has_dead_letters and kind in (RELEASE, REJECT) else ARCHIVED


def _runs(batches: Iterable[AcknowledgementBatch]) -> Iterator[tuple[int, int, int]]:
    """First offset, last offset and type of each run of equal acknowledgements."""
    for batch in batches:
        first, kinds = batch.first_offset, batch.acknowledge_types
        if len(kinds) == 1:
            yield first, batch.last_offset, kinds[0]
            continue
        for kind, run in groupby(kinds):
            size = len(list(run))
            yield first, first + size - 1, kind
            first += size
