"""Looking through a topic page by page: the last records first, then older or newer ones, all or those of a search.

Theory of operation
-------------------
A page covers the offsets [low, high) of each partition, so that the page before it ends where it begins, whatever lies
between: gaps of compaction and markers of transactions are covered like records. Each function takes a page and yields
the next one again and again while it grows; nothing is kept between calls, and a caller may stop at any time.

Towards the beginning a page is read in portions, each forwards and put in front of the last. The first portions are
small, so that something is there at once, and the later ones as large as the size of the records allows.

How far a search is, is counted in offsets: of all that will be looked at, the number is known at the beginning, and at
the end every one is covered, however many records there were.

Reading has no group and commits nothing. Records of a partition keep their order; partitions are merged by time.

Memory: a page holds at most 64 MiB of whole records, none of them larger than a MiB. Of others it keeps the first KiB
of key, value and each header, of at most 50,000 records; `read_again` reads one of them whole.

Offsets name the same records only while the topic keeps its id, and not after a truncation. A scan with a `topic_id`
ends with TopicRecreated when the id changes, and `read_again` compares the record that it finds with the page's.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from heapq import merge
from typing import Final, NamedTuple

from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.consuming.span_reader import Notice
from logctl.client.consuming.time_search import resolve
from logctl.client.deadline import Deadline
from logctl.client.positions import END, Position, PositionKind, Range, TopicPartition, ranges
from logctl.client.routing import Cluster
from logctl.common.errors import Cancelled, OperationFailed
from logctl.common.times import seconds_hint
from logctl.wire.records import Record as Record  # the dashboard imports nothing from `wire`

PAGE_RECORDS: Final = 500
"""A page has at least so many records, where there are so many."""
PAGE_BYTES_MAX: Final = 64 << 20
CUT_BYTES: Final = 1024
FOLLOWED_RECORDS: Final = 2000
"""While new records are followed, so many of the last ones are kept."""
_FIRST_OFFSETS: Final = 20
_CONTEXT_RECORDS: Final = 3
_GAP_OFFSETS: Final = 10_000
"""The largest portion while no record was found, as in a gap of compaction."""
_SEARCHED_OFFSETS: Final = 2000
_PORTION_OFFSETS: Final = 50_000
_PORTION_BYTES: Final = 16 << 20
_GROWTH: Final = 5
_WHOLE_BYTES_MAX: Final = 1 << 20


class BrowsedRecord(NamedTuple):
    """A record of a page. `size_bytes`: of key, value and headers as they are in the topic. `is_cut`: only their
    beginning is kept, and `whole_hash` identifies the whole record. `is_masked`: a masking rule has changed it.
    `decoded`: the record as text, masked too, if its topic has numbers or is an internal topic."""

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
    """How far reading is: `covered` of `total` offsets, and how many records there were and match."""

    covered: int = 0
    total: int = 0
    records: int = 0
    matched: int = 0
    seconds: float = 0.0


class RecordPage(NamedTuple):
    """See the module's theory of operation. `low` and `high` by partition; `held`: what the partitions hold.
    `offline`: the partitions that are left out, since they have no leader."""

    records: Sequence[BrowsedRecord] = ()
    low: Mapping[int, int] = {}
    high: Mapping[int, int] = {}
    held: Mapping[int, Range] = {}
    progress: ScanProgress = ScanProgress()
    notices: tuple[str, ...] = ()
    offline: tuple[int, ...] = ()

    @property
    def is_first(self) -> bool:
        """Nothing lies before it."""
        return all(self.low[number] <= held.first for number, held in self.held.items())

    @property
    def is_last(self) -> bool:
        """Nothing lay behind it when it was read."""
        return all(self.high[number] >= held.end for number, held in self.held.items())


Prepare = Callable[[Record], Record]
"""Masks a record."""
Keep = Callable[[Record], bool]


class TopicScan(NamedTuple):
    """What is read, and how: `partition` None for all; `prepare` masks each record before `keep` looks at it. The
    deadline is renewed while there is progress; when it is cancelled, reading stops with Cancelled."""

    cluster: Cluster
    topic: str
    deadline: Deadline
    partition: int | None = None
    prepare: Prepare | None = None
    keep: Keep | None = None
    topic_id: bytes | None = None
    decode: Prepare | None = None

    def decoded(self, stored: Record) -> Record | None:
        """Return the record as text, masked; None if there is no `decode`."""
        if self.decode is None:
            return None
        return self.decode(stored) if self.prepare is None else self.prepare(self.decode(stored))

    def options(self, stop: Position | None = END, at_most: int | None = None) -> ConsumeOptions:
        partitions = None if self.partition is None else (self.partition,)
        timeout_s = max(1.0, self.deadline.timeout_s)
        return ConsumeOptions(stop=stop, partitions=partitions, at_most=at_most, timeout_s=timeout_s, rewinds=True)

    def check(self) -> None:
        """Raises Cancelled, and TopicRecreated by the metadata that was read last."""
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
    starts = resolve(scan.cluster, position, places, False, scan.deadline)
    begin = {number: min(max(starts[scan.topic, number], one.first), one.end) for number, one in held.items()}
    has_records = any(one.end > one.first for one in held.values())
    if has_records and all(begin[number] >= one.end for number, one in held.items()):
        hint = seconds_hint(position.value) if position.kind is PositionKind.OFFSET else ""
        raise OperationFailed(
            "; ".join(filter(None, ("there are no records at or after the requested offset or time", hint)))
        )
    yield from _forwards(scan, _empty_page(scan, begin, held), at_least)


def around(scan: TopicScan, offset: int) -> Iterator[RecordPage]:
    """The page of the scan's partition that begins a few records before an offset. Where no record has that offset,
    the last notice gives the reason."""
    held = _held(scan)
    [(number, span)] = held.items()
    begin = {number: min(max(offset, span.first), span.end)}
    start = RecordPage((), begin, begin, held)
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
        return f"offset {offset:,} is not written yet"
    reason = "was deleted" if offset < held.first else "was compacted away or is a transaction marker"
    following = f"next offset: {records[0].record.offset:,}" if records else "no record follows"
    return f"offset {offset:,} {reason}; {following}"


def older(scan: TopicScan, page: RecordPage, at_least: int = PAGE_RECORDS) -> Iterator[RecordPage]:
    """The page before this one."""
    yield from _backwards(scan, _empty_page(scan, page.low, _held(scan)), at_least)


def newer(scan: TopicScan, page: RecordPage, at_least: int = PAGE_RECORDS) -> Iterator[RecordPage]:
    """The page behind this one."""
    yield from _forwards(scan, _empty_page(scan, page.high, _held(scan)), at_least)


def follow(scan: TopicScan, page: RecordPage) -> Iterator[RecordPage]:
    """The page with the records that come behind it, without end: as they come, the oldest are dropped."""
    consumer = Consumer(scan.cluster, [scan.topic], scan.options(stop=None))
    consumer.on_turn = scan.check
    places = _with_leader(scan, consumer.partitions(scan.deadline))
    scan.check()
    consumer.take(places, {(scan.topic, number): offset for number, offset in page.high.items()}, scan.deadline)
    reading = _Portion(scan, page.progress, sum(one.size_bytes for one in page.records if not one.is_cut))
    kept, high = list(page.records), dict(page.high)
    yield page
    for event in consumer.read():
        scan.check()
        if isinstance(event, Notice):
            yield page._replace(notices=(*page.notices, event.sentence))
            continue
        kept = [*kept, *reading.kept(event)][-FOLLOWED_RECORDS:]
        reading.whole_bytes = sum(one.size_bytes for one in kept if not one.is_cut)
        high[event.partition] = max(high.get(event.partition, 0), consumer.done.get((scan.topic, event.partition), 0))
        if event.records:
            high[event.partition] = max(high[event.partition], event.records[-1].offset + 1)
        page = page._replace(records=kept, high=dict(high), progress=reading.progress)
        yield page


def read_record(scan: TopicScan, partition: int, offset: int) -> BrowsedRecord:
    """One record, whole and masked. Raises OperationFailed where it is no longer there."""
    options = scan.options(at_most=1)._replace(partitions=(partition,))
    consumer = Consumer(scan.cluster, [scan.topic], options)
    consumer.on_turn = scan.check
    place = scan.topic, partition
    consumer.take(consumer.partitions(scan.deadline), {place: offset}, scan.deadline, {place: offset + 1})
    for event in consumer.read():
        if isinstance(event, Delivered) and event.records and event.records[0].offset == offset:
            record = event.records[0]
            shown = record if scan.prepare is None else scan.prepare(record)
            return BrowsedRecord(
                partition, shown, _size_bytes(record), is_masked=shown != record, decoded=scan.decoded(record)
            )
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
    places = _with_leader(scan, Consumer(scan.cluster, [scan.topic], scan.options()).partitions(scan.deadline))
    scan.check()
    return {place[1]: found for place, found in ranges(scan.cluster, places, False, scan.deadline).items()}


def _with_leader(scan: TopicScan, places: Sequence[TopicPartition]) -> list[TopicPartition]:
    """All of them if none has a leader, so that reading waits for an election."""
    return [place for place in places if scan.cluster.leaders[place].node_id >= 0] or list(places)


def _empty_page(scan: TopicScan, offsets: Mapping[int, int], held: Mapping[int, Range]) -> RecordPage:
    leaders = scan.cluster.leaders.items() if scan.partition is None else ()
    offline = [number for (topic, number), leader in leaders if topic == scan.topic and leader.node_id < 0]
    return RecordPage((), offsets, offsets, held, offline=tuple(sorted(set(offline) - set(held))))


def _backwards(scan: TopicScan, page: RecordPage, at_least: int) -> Iterator[RecordPage]:
    held = page.held
    total = sum(max(0, page.high[number] - one.first) for number, one in held.items() if number in page.high)
    reading = _Portion(scan, ScanProgress(total=total))
    low = {number: max(one.first, page.low.get(number, one.end)) for number, one in held.items()}
    page = page._replace(low=low, high={number: max(low[number], page.high.get(number, 0)) for number in held})
    offsets = _FIRST_OFFSETS if scan.keep is None else _SEARCHED_OFFSETS
    while not page.is_first and not reading.is_full(len(page.records), at_least):
        open_still = [number for number, one in held.items() if page.low[number] > one.first]
        each = -(-offsets // len(open_still))
        spans = {number: (max(held[number].first, page.low[number] - each), page.low[number]) for number in open_still}
        before = page
        for found in reading.read(spans):
            if not found:
                yield before._replace(progress=reading.progress, notices=reading.notices)
        low = {**page.low, **{number: span[0] for number, span in spans.items()}}
        page = page._replace(
            records=[*reading.merged(), *page.records], low=low, progress=reading.progress, notices=reading.notices
        )
        yield page
        offsets = reading.next_offsets(offsets, at_least)
    yield page._replace(progress=reading.progress)


def _forwards(scan: TopicScan, page: RecordPage, at_least: int) -> Iterator[RecordPage]:
    held = page.held
    high = {number: min(max(one.first, page.high.get(number, one.first)), one.end) for number, one in held.items()}
    reading = _Portion(scan, ScanProgress(total=sum(one.end - high[number] for number, one in held.items())))
    page = page._replace(low=high, high=high)
    offsets = _FIRST_OFFSETS if scan.keep is None else _SEARCHED_OFFSETS
    while not page.is_last and not reading.is_full(len(page.records), at_least):
        open_still = [number for number, one in held.items() if page.high[number] < one.end]
        each = -(-offsets // len(open_still))
        spans = {number: (page.high[number], min(held[number].end, page.high[number] + each)) for number in open_still}
        for found in reading.read(spans):
            if not found:
                yield page._replace(progress=reading.progress, notices=reading.notices)
        high = {**page.high, **{number: span[1] for number, span in spans.items()}}
        page = page._replace(
            records=[*page.records, *reading.merged()], high=high, progress=reading.progress, notices=reading.notices
        )
        yield page
        offsets = reading.next_offsets(offsets, at_least)
    yield page._replace(progress=reading.progress)


class _Portion:
    """Reads portions one after the other, and counts."""

    def __init__(self, scan: TopicScan, progress: ScanProgress, whole_bytes: int = 0) -> None:
        self.progress = progress
        self.notices: tuple[str, ...] = ()
        self.whole_bytes = whole_bytes
        self._scan = scan
        self._began_s = time.monotonic()
        self._read_bytes = 0
        self._found: dict[int, list[BrowsedRecord]] = {}

    def is_full(self, records: int, at_least: int) -> bool:
        return records >= at_least or self.whole_bytes >= PAGE_BYTES_MAX

    def read(self, spans: Mapping[int, tuple[int, int]]) -> Iterator[int]:
        """Read these offsets; yields how many records were kept since the last time."""
        scan, before = self._scan, self.progress.covered
        count = sum(end - first for first, end in spans.values())
        options = scan.options(at_most=count if scan.keep is None else None)
        consumer = Consumer(scan.cluster, [scan.topic], options)
        consumer.on_turn = scan.check
        places = {(scan.topic, number): span for number, span in spans.items()}
        firsts = {place: span[0] for place, span in places.items()}
        consumer.take(list(places), firsts, scan.deadline, {place: span[1] for place, span in places.items()})
        self._found = {}
        for event in consumer.read():
            scan.check()
            if isinstance(event, Notice):
                self.notices = (*self.notices, event.sentence)[-3:]
                continue
            kept = self.kept(event)
            self._found.setdefault(event.partition, []).extend(kept)
            covered = sum(max(0, consumer.done.get(place, first) - first) for place, first in firsts.items())
            self.progress = self.progress._replace(covered=before + covered)
            yield len(kept)
        self.progress = self.progress._replace(covered=before + count)

    def kept(self, event: Delivered) -> list[BrowsedRecord]:
        """The records that are looked for, masked and, where they are large, cut."""
        prepare, keep = self._scan.prepare, self._scan.keep
        found = []
        for original in event.records:
            size_bytes = _size_bytes(original)
            self._read_bytes += size_bytes
            record = original if prepare is None else prepare(original)
            decoded = self._scan.decoded(original)
            if keep is None or keep(decoded or record):
                is_cut = size_bytes > _WHOLE_BYTES_MAX or self.whole_bytes + size_bytes > PAGE_BYTES_MAX
                self.whole_bytes += 0 if is_cut else size_bytes
                shown, whole_hash = (_beginning(record), hash(record)) if is_cut else (record, 0)
                decoded = _beginning(decoded) if decoded and is_cut else decoded
                found.append(
                    BrowsedRecord(event.partition, shown, size_bytes, is_cut, whole_hash, record != original, decoded)
                )
        progress = self.progress
        self.progress = progress._replace(
            records=progress.records + len(event.records),
            matched=progress.matched + len(found),
            seconds=time.monotonic() - self._began_s,
        )
        return found

    def merged(self) -> list[BrowsedRecord]:
        """What was found last, each partition in its order."""
        return list(merge(*self._found.values(), key=lambda one: one.record.timestamp))

    def next_offsets(self, offsets: int, at_least: int) -> int:
        """How many offsets the next portion has."""
        most = _PORTION_OFFSETS if self._scan.keep is not None else max(_FIRST_OFFSETS, at_least)
        if not self.progress.records:
            most = max(most, _GAP_OFFSETS)
        average = self._read_bytes / max(1, self.progress.records)
        return max(_FIRST_OFFSETS, min(offsets * _GROWTH, most, int(_PORTION_BYTES / max(1.0, average))))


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
