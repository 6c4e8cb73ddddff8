"""Looking through a topic page by page: the last records first, then older or newer ones, all or those of a search.

Theory of operation
-------------------
A page covers the offsets [low, high) of each partition, so that the page before it ends where it begins, whatever lies
between: gaps of compaction and markers of transactions are covered like records. Each function takes a page and yields
the next one again and again while it grows; nothing is kept between calls, and a caller may stop at any time.

Towards the beginning a page is read in portions, each forwards and put in front of the last. The first portions are
small, so that something is there at once, and the later ones as large as the size of the records allows.

A page's progress counts offsets, and only those of whole portions, so that the counts of a stopped search agree with
its records. A page lists every match of [low, high). The progress may cover more: `rest` counts the matches that a full
page has no room for, and `follow` keeps the counts of the records that it drops.

Only committed records are read. Reading has no group and commits nothing.
Records of a partition keep their order; partitions are merged by time.

Memory: a page holds at most 64 MiB of whole records, none of them larger than a MiB. Of others it keeps the first KiB
of key, value and each header, of at most 50,000 records; `read_again` reads one of them whole.

Offsets name the same records only while the topic keeps its id, and not after a truncation. A scan with a `topic_id`
ends with TopicRecreated when the id changes, and `read_again` compares the record that it finds with the page's.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from heapq import merge
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.records.masked_record import MaskedRecord
from logctl.admin.records.masks import MASK
from logctl.admin.records.search.terms import Unexamined
from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.consuming.open_transactions import open_transactions_text
from logctl.client.consuming.span_reader import Notice
from logctl.client.consuming.time_search import resolve
from logctl.client.deadline import Deadline
from logctl.client.positions import BEGINNING, END, Position, PositionKind, Range, TopicPartition, list_offsets, ranges
from logctl.client.routing import Cluster
from logctl.common.errors import Cancelled, OperationFailed
from logctl.common.times import seconds_hint
from logctl.wire.records import Record as Record  # the dashboard imports nothing from `wire`
from logctl.wire.special_timestamps import LATEST

if TYPE_CHECKING:
    from logctl.admin.records.search.selection import RecordSelection

PAGE_RECORDS: Final = 500
"""A page has at least so many records, where there are so many."""
PAGE_BYTES_MAX: Final = 64 << 20
CUT_BYTES: Final = 1024
FOLLOWED_RECORDS: Final = 2000
"""While new records are followed, so many of the last ones are kept."""
LISTED_MATCHES: Final = 5000
"""A search of the whole topic lists at least so many matches, and counts the others."""
_FIRST_OFFSETS: Final = 20
_CONTEXT_RECORDS: Final = 3
_GAP_OFFSETS: Final = 10_000
"""The largest portion while no record was found, as in a gap of compaction."""
_SEARCHED_OFFSETS: Final = 2000
_PORTION_OFFSETS: Final = 50_000
_PORTION_BYTES: Final = 16 << 20
_GROWTH: Final = 5
_WHOLE_BYTES_MAX: Final = 1 << 20
_MASK: Final = MASK.encode()


class BrowsedRecord(NamedTuple):
    """A record of a page. `size_bytes`: of key, value and headers as they are in the topic. `is_cut`: only their
    beginning is kept, and `whole_hash` identifies the whole record. `is_masked`: a masking rule has changed it.
    `decoded`: the record as text, masked too, if a format or a schema applies to its topic."""

    partition: int
    record: Record
    size_bytes: int
    is_cut: bool = False
    whole_hash: int = 0
    is_masked: bool = False
    decoded: Record | None = None

    @property
    def readable(self) -> Record:
        """The record as it is shown and searched."""
        return self.decoded or self.record


class TopicRecreated(OperationFailed):
    """The topic was deleted and created again."""


class ScanProgress(NamedTuple):
    """How far reading is: `covered` of `total` offsets, and how many records there were and match.
    `unexamined`: the records that are neither a match nor a miss; `reason`: that of the first of those records."""

    covered: int = 0
    total: int = 0
    records: int = 0
    matched: int = 0
    unexamined: int = 0
    reason: str = ""


class RecordPage(NamedTuple):
    """See the module's theory of operation. `low` and `high` by partition; `held`: what the partitions hold.
    `offline`: the partitions that are left out, since they have no leader. `start`: the position that was asked for, if
    the page begins there. `is_full`: reading ended for lack of room. `is_followed`: new records are being added."""

    records: Sequence[BrowsedRecord] = ()
    low: Mapping[int, int] = {}
    high: Mapping[int, int] = {}
    held: Mapping[int, Range] = {}
    progress: ScanProgress = ScanProgress()
    notices: tuple[str, ...] = ()
    offline: tuple[int, ...] = ()
    start: Position | None = None
    is_full: bool = False
    is_followed: bool = False

    @property
    def offset_count(self) -> int:
        """How many offsets the partitions hold, with those that were followed."""
        followed = sum(end for number, end in self.high.items() if number not in self.held)
        return followed + sum(max(held.end, self.high[number]) - held.first for number, held in self.held.items())

    @property
    def listed_offsets(self) -> int:
        """How many offsets lie in [low, high)."""
        return sum(end - self.low.get(number, 0) for number, end in self.high.items())

    @property
    def unsearched(self) -> int:
        """How many of the held offsets the progress does not cover."""
        return max(0, self.offset_count - self.progress.covered)

    @property
    def is_first(self) -> bool:
        """Nothing lies before it."""
        return all(self.low[number] <= held.first for number, held in self.held.items())

    @property
    def is_last(self) -> bool:
        """Nothing lay behind it when it was read."""
        return all(self.high[number] >= held.end for number, held in self.held.items())


class TopicScan(NamedTuple):
    """What is read, and how: `partition` None for all; `selection` decodes, masks and searches the records. The
    deadline is renewed while there is progress; when it is cancelled, reading stops with Cancelled."""

    cluster: Cluster
    topic: str
    deadline: Deadline
    partition: int | None = None
    selection: RecordSelection | None = None
    topic_id: bytes | None = None
    give_way: Callable[[], None] = lambda: None
    """Called between records; it may wait."""

    @property
    def is_search(self) -> bool:
        return self.selection is not None and self.selection.keep is not None

    def browsed(self, partition: int, stored: Record, prepared: Record) -> BrowsedRecord:
        """Return a whole record of a page. `prepared`: the record as the selection has decoded and masked it."""
        reading = None if self.selection is None else self.selection.reading
        if reading is None or not reading.decodes(self.topic):
            return BrowsedRecord(partition, prepared, _size_bytes(stored), is_masked=prepared != stored)
        record = stored
        if reading.masked is not None:  # the stored bytes of a part with a masked field must not be exported
            record = reading.masked(stored)
            key = prepared.key if record.key != stored.key or _MASK in (prepared.key or b"") else stored.key
            value = prepared.value if record.value != stored.value or _MASK in (prepared.value or b"") else stored.value
            record = record._replace(key=key, value=value)
            record = record if record == stored else MaskedRecord(*record)
        return BrowsedRecord(partition, record, _size_bytes(stored), is_masked=record != stored, decoded=prepared)

    def consumer(self, stop: Position | None = END, at_most: int | None = None) -> Consumer:
        """Return a consumer of the scan's partitions. It may leave out records that cannot match the search."""
        partitions = None if self.partition is None else (self.partition,)
        timeout_s = max(1.0, self.deadline.timeout_s)
        prefilter_in = None if self.selection is None else self.selection.prefilter_in
        options = ConsumeOptions(BEGINNING, stop, partitions, at_most, True, timeout_s, rewinds=True)
        consumer = Consumer(self.cluster, [self.topic], options._replace(prefilter_in=prefilter_in))
        consumer.on_turn = self.check
        return consumer

    def check(self) -> None:
        """Raises Cancelled, and TopicRecreated by the metadata that was read last."""
        self.give_way()
        if self.deadline.cancelled:
            raise Cancelled(f"reading topic {self.topic} was cancelled")
        if self.topic_id is not None and self.cluster.topic_ids.get(self.topic) != self.topic_id:
            raise TopicRecreated(f"topic {self.topic} was deleted and created again")
        self.deadline.renew()


def at_position(scan: TopicScan, position: Position, at_least: int = PAGE_RECORDS) -> Iterator[RecordPage]:
    """The page that begins at a position; the last records for the end, or N before it."""
    held = _held(scan)
    if position.kind in (PositionKind.END, PositionKind.BEFORE_END):
        ends = {number: found.end for number, found in held.items()}
        wanted = position.value if position.kind is PositionKind.BEFORE_END else at_least
        yield from _backwards(scan, _empty_page(scan, ends, held), wanted)
        return
    places = {(scan.topic, number): found for number, found in held.items()}
    starts = resolve(scan.cluster, position, places, True, scan.deadline)
    begin = {number: min(max(starts[scan.topic, number], one.first), one.end) for number, one in held.items()}
    has_records = any(one.end > one.first for one in held.values())
    if has_records and all(begin[number] >= one.end for number, one in held.items()):
        hint = seconds_hint(position.value) if position.kind is PositionKind.OFFSET else ""
        raise OperationFailed(
            "; ".join(filter(None, ("there are no records at or after the requested offset or time", hint)))
        )
    yield from _forwards(scan, _empty_page(scan, begin, held)._replace(start=position), at_least)


def around(scan: TopicScan, offset: int) -> Iterator[RecordPage]:
    """The page of the scan's partition that begins a few records before an offset. Where no record has that offset,
    the last notice gives the reason."""
    held = _held(scan)
    [(number, span)] = held.items()
    begin = {number: min(max(offset, span.first), span.end)}
    start = RecordPage((), begin, begin, held, start=Position(PositionKind.OFFSET, offset))
    earlier, low = _preceding(scan, start)
    for page in _forwards(scan, start, PAGE_RECORDS):
        if page.records or page.is_last:
            notices = (*page.notices, *filter(None, [_why_missing(offset, span, page.records)]))
            yield page._replace(records=[*earlier, *page.records], low=low, notices=notices)


def _preceding(scan: TopicScan, start: RecordPage) -> tuple[Sequence[BrowsedRecord], Mapping[int, int]]:
    """The few records before an empty page of one partition, and the offset from which they cover the partition."""
    page = start
    for page in _backwards(scan, start, PAGE_RECORDS):
        if len(page.records) >= _CONTEXT_RECORDS:
            kept = page.records[-_CONTEXT_RECORDS:]
            return kept, {kept[0].partition: kept[0].record.offset}
        if page.progress.covered > _GAP_OFFSETS:
            break
    return page.records, page.low


def _why_missing(offset: int, held: Range, records: Sequence[BrowsedRecord]) -> str:
    """Empty if the first of the records has the offset."""
    if records and records[0].record.offset == offset:
        return ""
    if offset >= held.end:
        return f"offset {offset:,} is not written or not committed yet"
    reason = "was deleted" if offset < held.first else "was compacted away, aborted, or is a transaction marker"
    following = f"next offset: {records[0].record.offset:,}" if records else "no record follows"
    return f"offset {offset:,} {reason}; {following}"


def older(scan: TopicScan, page: RecordPage, at_least: int = PAGE_RECORDS) -> Iterator[RecordPage]:
    """The page before this one."""
    yield from _backwards(scan, _empty_page(scan, page.low, _held(scan)), at_least)


def newer(scan: TopicScan, page: RecordPage, at_least: int = PAGE_RECORDS) -> Iterator[RecordPage]:
    """The page behind this one."""
    yield from _forwards(scan, _empty_page(scan, page.high, _held(scan)), at_least)


def newest(scan: TopicScan) -> RecordPage:
    """Return the last page. A search reads only the first portion, so that following can begin at once."""
    page = RecordPage()
    for page in at_position(scan, END):
        if scan.is_search and page.progress.covered:
            break
    return page


def rest(scan: TopicScan, page: RecordPage) -> Iterator[RecordPage]:
    """Yield the page while it grows to both ends of the partitions. When the page is full, matches are only counted."""
    held = _held(scan)
    if page.held and page.progress.covered == page.listed_offsets:
        low, high = (_within(held, offsets) for offsets in (page.low, page.high))
        page = _empty_page(scan, low, held)._replace(records=page.records, high=high, progress=page.progress)
        page = page._replace(progress=page.progress._replace(covered=page.listed_offsets))
    else:  # the counts include offsets outside the page, which would be counted twice
        page = _empty_page(scan, {number: found.end for number, found in held.items()}, held)
    listed = page
    for extend in (_forwards, _backwards):
        for page in extend(scan, listed, LISTED_MATCHES):
            listed = page._replace(is_full=False)
            yield listed
    counted = listed._replace(records=())
    for extend in (_forwards, _backwards):
        for page in extend(scan, counted, None):
            counted = page
            yield listed._replace(progress=page.progress, notices=page.notices)


def _within(held: Mapping[int, Range], offsets: Mapping[int, int]) -> dict[int, int]:
    """Return the nearest offset that each partition holds; the first offset for a partition that is not named."""
    return {number: min(max(one.first, offsets.get(number, one.first)), one.end) for number, one in held.items()}


def follow(scan: TopicScan, page: RecordPage) -> Iterator[RecordPage]:
    """The page with the records that come behind it, without end: as they come, the oldest are dropped."""
    consumer = scan.consumer(stop=None)
    places = _with_leader(scan, consumer.partitions(scan.deadline))
    scan.check()
    consumer.take(places, {(scan.topic, number): offset for number, offset in page.high.items()}, scan.deadline)
    reading = _Portion(scan, page)
    page = page._replace(is_full=False, is_followed=True)
    yield page
    for event in consumer.read():
        scan.check()
        if isinstance(event, Notice):
            yield page._replace(notices=(*page.notices, event.sentence))
            continue
        records, number = [*page.records, *reading.kept(event, consumer)], event.partition
        dropped, kept = records[:-FOLLOWED_RECORDS], records[-FOLLOWED_RECORDS:]
        reading.whole_bytes = _whole_bytes(kept)
        before = page.high.get(number, 0)
        end = max(before, consumer.done.get((scan.topic, number), 0), *(one.offset + 1 for one in event.records[-1:]))
        reading.progress = reading.progress._replace(covered=reading.progress.covered + end - before)
        page = page._replace(
            records=kept,
            low={**page.low, **{one.partition: one.record.offset + 1 for one in dropped}},
            high={**page.high, number: end},
            progress=reading.progress,
            start=None if dropped else page.start,
        )
        yield page


def read_record(scan: TopicScan, partition: int, offset: int) -> BrowsedRecord:
    """One record, whole and masked. Raises OperationFailed where it is no longer there."""
    consumer = scan._replace(partition=partition, selection=None).consumer(at_most=1)
    place = scan.topic, partition
    consumer.take(consumer.partitions(scan.deadline), {place: offset}, scan.deadline, {place: offset + 1})
    for event in consumer.read():
        if isinstance(event, Delivered) and event.records and event.records[0].offset == offset:
            record = event.records[0]
            prepared = record if scan.selection is None else scan.selection.prepared(scan.topic, record)
            return scan.browsed(partition, record, prepared)
    raise OperationFailed(f"partition {partition} of topic {scan.topic} no longer has the record at offset {offset}")


def read_again(scan: TopicScan, shown: BrowsedRecord) -> BrowsedRecord:
    """A record of a page, whole. Raises OperationFailed where it is gone, or another record has its offset."""
    found = read_record(scan, shown.partition, shown.record.offset)
    is_same = hash(found.record) == shown.whole_hash if shown.is_cut else found.record == shown.record
    if not is_same or found.is_masked != shown.is_masked:
        raise OperationFailed(
            f"{scan.topic}:{shown.partition} now has a different record "
            f"at offset {shown.record.offset} than the one in the record list",
            "the topic may have been truncated or created again; open the topic again",
        )
    return found


def _held(scan: TopicScan) -> dict[int, Range]:
    """What each partition holds. Raises OperationFailed for an unknown topic, UsageError for an unknown partition."""
    places = _with_leader(scan, scan.consumer().partitions(scan.deadline))
    scan.check()
    return {place[1]: found for place, found in ranges(scan.cluster, places, True, scan.deadline).items()}


def _open_transactions(scan: TopicScan, held: Mapping[int, Range]) -> tuple[str, ...]:
    """Return the notice of the open transactions that end the held ranges, if there are any."""
    places = dict.fromkeys(((scan.topic, number) for number in held), LATEST)
    ends = list_offsets(scan.cluster, places, False, scan.deadline)
    behind = {place: LATEST for place in places if held[place[1]].end < ends[place]}
    stable = list_offsets(scan.cluster, behind, True, scan.deadline) if behind else {}
    blocked = {place: offset for place, offset in stable.items() if offset == held[place[1]].end}
    return (open_transactions_text(blocked),) if blocked else ()


def _with_leader(scan: TopicScan, places: Sequence[TopicPartition]) -> list[TopicPartition]:
    """All of them if none has a leader, so that reading waits for an election."""
    return [place for place in places if scan.cluster.leaders[place].node_id >= 0] or list(places)


def _empty_page(scan: TopicScan, offsets: Mapping[int, int], held: Mapping[int, Range]) -> RecordPage:
    leaders = scan.cluster.leaders.items() if scan.partition is None else ()
    offline = [number for (topic, number), leader in leaders if topic == scan.topic and leader.node_id < 0]
    page = RecordPage((), offsets, offsets, held, notices=_open_transactions(scan, held))
    return page._replace(offline=tuple(sorted(set(offline) - set(held))))


def _backwards(scan: TopicScan, page: RecordPage, at_least: int | None) -> Iterator[RecordPage]:
    """Yield the page while it grows towards the beginning. `at_least` None: matches are only counted."""
    held = page.held
    low = {number: max(one.first, page.low.get(number, one.end)) for number, one in held.items()}
    page = page._replace(low=low, high={number: max(low[number], page.high.get(number, 0)) for number in held})
    reading = _Portion(scan, page, at_least, sum(low[number] - one.first for number, one in held.items()))
    while not page.is_first and not reading.is_full(page):
        open_still = [number for number, one in held.items() if page.low[number] > one.first]
        each = -(-reading.next_offsets() // len(open_still))
        spans = {number: (max(held[number].first, page.low[number] - each), page.low[number]) for number in open_still}
        for notices in reading.read(spans):
            yield page._replace(notices=notices)
        low = {**page.low, **{number: span[0] for number, span in spans.items()}}
        page = page._replace(
            records=[*reading.merged(), *page.records], low=low, progress=reading.progress, notices=reading.notices
        )
        yield page
    yield page._replace(progress=reading.progress, is_full=not page.is_first)


def _forwards(scan: TopicScan, page: RecordPage, at_least: int | None) -> Iterator[RecordPage]:
    """Yield the page while it grows towards the end. `at_least` None: matches are only counted."""
    held = page.held
    page = page._replace(low=_within(held, page.low), high=_within(held, page.high))
    reading = _Portion(scan, page, at_least, sum(one.end - page.high[number] for number, one in held.items()))
    while not page.is_last and not reading.is_full(page):
        open_still = [number for number, one in held.items() if page.high[number] < one.end]
        each = -(-reading.next_offsets() // len(open_still))
        spans = {number: (page.high[number], min(held[number].end, page.high[number] + each)) for number in open_still}
        for notices in reading.read(spans):
            yield page._replace(notices=notices)
        high = {**page.high, **{number: span[1] for number, span in spans.items()}}
        page = page._replace(
            records=[*page.records, *reading.merged()], high=high, progress=reading.progress, notices=reading.notices
        )
        yield page
    yield page._replace(progress=reading.progress, is_full=not page.is_last)


class _Portion:
    """Reads the portions that are added to a page, and continues the page's counts."""

    def __init__(self, scan: TopicScan, page: RecordPage, at_least: int | None = PAGE_RECORDS, ahead: int = 0) -> None:
        """`at_least`: the records of a full page; None keeps no record. `ahead`: the offsets that remain to be read."""
        self.progress = page.progress._replace(total=page.progress.covered + ahead)
        self.notices = page.notices
        self.whole_bytes = _whole_bytes(page.records)
        self._scan = scan
        self._at_least = at_least
        self._offsets = 0
        """Of the last portion."""
        self._read_records = self._read_bytes = self._scanned = 0
        self._consumer: Consumer | None = None
        self._found: dict[int, list[BrowsedRecord]] = {}

    def is_full(self, page: RecordPage) -> bool:
        if self._at_least is None:
            return False
        return len(page.records) >= self._at_least or self.whole_bytes >= PAGE_BYTES_MAX

    def read(self, spans: Mapping[int, tuple[int, int]]) -> Iterator[tuple[str, ...]]:
        """Read these offsets. Yields the notices whenever there is a new notice."""
        scan, before = self._scan, self.progress.covered
        count = sum(end - first for first, end in spans.values())
        if self._consumer is None or not scan.is_search:  # a consumer prefilters only after its first records
            self._consumer, self._scanned = scan.consumer(at_most=None if scan.is_search else count), 0
        consumer = self._consumer
        places = {(scan.topic, number): span for number, span in spans.items()}
        firsts = {place: span[0] for place, span in places.items()}
        consumer.take(list(places), firsts, scan.deadline, {place: span[1] for place, span in places.items()})
        self._found = {}
        for event in consumer.read():
            scan.check()
            if isinstance(event, Notice):
                self.notices = (*self.notices, event.sentence)[-3:]
                yield self.notices
            else:
                self._found.setdefault(event.partition, []).extend(self.kept(event, consumer))
        self.progress = self.progress._replace(covered=before + count)

    def kept(self, event: Delivered, consumer: Consumer) -> list[BrowsedRecord]:
        """Return the records that are looked for, masked and, where they are large, cut."""
        scan, selection = self._scan, self._scan.selection
        found, matched, unexamined, reason = [], 0, 0, self.progress.reason
        for stored in event.records:
            scan.give_way()
            self._read_bytes += _size_bytes(stored)
            try:
                prepared = stored if selection is None else selection.selected(scan.topic, stored)
            except Unexamined as error:
                unexamined, reason = unexamined + 1, reason or f"{error} (at {event.partition}@{stored.offset})"
                continue
            matched += prepared is not None
            if prepared is not None and self._at_least is not None:
                found.append(self._fitted(scan.browsed(event.partition, stored, prepared)))
        scanned, self._scanned = consumer.scanned - self._scanned, consumer.scanned
        self._read_records += len(event.records)
        progress = self.progress
        self.progress = progress._replace(
            records=progress.records + scanned,
            matched=progress.matched + matched,
            unexamined=progress.unexamined + unexamined,
            reason=reason,
        )
        return found

    def _fitted(self, whole: BrowsedRecord) -> BrowsedRecord:
        """Return the record, cut if it is large or the page has no room."""
        if whole.size_bytes <= _WHOLE_BYTES_MAX and self.whole_bytes + whole.size_bytes <= PAGE_BYTES_MAX:
            self.whole_bytes += whole.size_bytes
            return whole
        decoded = whole.decoded and _beginning(whole.decoded)
        return whole._replace(
            record=_beginning(whole.record), is_cut=True, whole_hash=hash(whole.record), decoded=decoded
        )

    def merged(self) -> list[BrowsedRecord]:
        """What was found last, each partition in its order."""
        return list(merge(*self._found.values(), key=lambda one: one.record.timestamp))

    def next_offsets(self) -> int:
        """Return how many offsets the next portion has."""
        done, wanted, is_search = self.progress, self._at_least, self._scan.is_search
        most = _PORTION_OFFSETS if is_search else max(_FIRST_OFFSETS, wanted or 0)
        if is_search and wanted and done.matched:  # a portion should not hold many pages of matches
            most = min(most, max(_SEARCHED_OFFSETS, wanted * done.covered // done.matched // 2))
        if not done.records:
            most = max(most, _GAP_OFFSETS)
        average = self._read_bytes / max(1, self._read_records)
        grown = self._offsets * _GROWTH or (_SEARCHED_OFFSETS if is_search else _FIRST_OFFSETS)
        self._offsets = max(_FIRST_OFFSETS, min(grown, most, int(_PORTION_BYTES / max(1.0, average))))
        return self._offsets


def _whole_bytes(records: Sequence[BrowsedRecord]) -> int:
    return sum(one.size_bytes for one in records if not one.is_cut)


def _size_bytes(record: Record) -> int:
    size = len(record.key or b"") + len(record.value or b"")
    return size + sum(len(name) + len(value or b"") for name, value in record.headers) if record.headers else size


def _beginning(record: Record) -> Record:
    """Copies, so that the batch is not kept."""
    return record._replace(
        key=None if record.key is None else record.key[:CUT_BYTES],
        value=None if record.value is None else record.value[:CUT_BYTES],
        headers=tuple((name[:CUT_BYTES], value and value[:CUT_BYTES]) for name, value in record.headers[:100]),
    )
