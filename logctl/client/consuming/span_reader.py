"""Reads the batches of partitions between two offsets, or without an end: the base of every reader but the mirror's.

Theory of operation
-------------------
Fetching and retries are in `fetcher.py`. The next Fetch is sent before the batches of the last are handed out, so the
broker reads while the caller decodes. The order of a partition is kept; partitions interleave as their answers come.

A cursor moves by the offset range of the batches, not by the records in them: compacted gaps, control batches and
aborted transactions are walked over (`aborted.py`).

Records that retention has deleted are reported, and reading continues at the partition's first offset. A truncated log
is an error, unless the caller has asked to rewind: then it is reported, and reading continues where the logs diverge.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.consuming.aborted import batches_read
from logctl.client.consuming.damage_hint import damage_hint
from logctl.client.consuming.fetch_session import FetchCursor, FetchOptions
from logctl.client.consuming.fetcher import Fetched, PartitionFetcher
from logctl.client.consuming.read_errors import (
    LogTruncated,
    TopicCreatedAgain,
    UnreadableBatch,
    may_pass,
    partition_text,
    read_refusal,
)
from logctl.client.consuming.remote_waits import RemoteWaits
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, ranges
from logctl.client.routing import Cluster, leaderless
from logctl.common.errors import LogctlError
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.primitives import ZERO_UUID
from logctl.wire.record_list import read_records
from logctl.wire.records import HEADER_BYTES, MAGIC, BatchHeader, Record, check_batch, read_header
from logctl.wire.special_timestamps import LATEST

if TYPE_CHECKING:
    from logctl.wire.messages.fetch import PartitionData
    from logctl.wire.record_columns import Flags
    from logctl.wire.record_rows import PickedBatch, RecordRows

MAX_WAIT_S: Final = 0.5
_MAX_BYTES: Final = 32 << 20
_PARTITION_BYTES: Final = 4 << 20
_SHORT_PARTITION_BYTES: Final = 128 << 10
_SHORT_COUNT: Final = 1000
_WITHHELD_AT_MOST: Final = 5
_FEWEST_PREFILTERED: Final = 100
"""Fewer records in a portion are quicker to test one by one."""
_PLAIN_RECORDS: Final = 5000
"""A reader tests so many records one by one before a prefilter is worth the time of its imports."""
_RECORD_BYTES: Final = 200
"""For both limits, so many stored bytes count as one more record."""

Prefilter = Callable[["RecordRows"], "Flags"]
"""Flags the rows that may be wanted."""

WalkedBatch = tuple[memoryview, BatchHeader, bool]
"""A batch, its header, and whether it is neither a marker nor aborted."""


class Portion(NamedTuple):
    """What a response has of one partition, from `since` to before `until`; `epoch` is that of the cursor at `until`.
    `batches` hold the records, and may reach beyond both offsets. `walked` also has the batches that are left out."""

    partition: TopicPartition
    since: int
    until: int
    epoch: int
    batches: list[memoryview]
    walked: list[WalkedBatch]


class Notice(NamedTuple):
    """Something the reader should know: records that were expected are not there."""

    sentence: str


class PositionMoved(NamedTuple):
    """What was to be read next is gone: reading goes on at `offset`."""

    place: TopicPartition
    offset: int
    sentence: str


class PartitionUnreadable(NamedTuple):
    """The partition cannot be read on from `offset`."""

    place: TopicPartition
    offset: int
    error: LogctlError


ReadEvent = Portion | Notice | PositionMoved | PartitionUnreadable


def fetch_options(*, committed: bool, count: int | None = None) -> FetchOptions:
    """Returns the usual limits, which are smaller where only a `count` of few records is wanted."""
    partition_bytes = _SHORT_PARTITION_BYTES if count is not None and count <= _SHORT_COUNT else _PARTITION_BYTES
    return FetchOptions(_MAX_BYTES, partition_bytes, int(MAX_WAIT_S * 1000), committed)


class SpanReader(PartitionFetcher[FetchCursor]):
    """See the module's theory of operation. The cluster's metadata must have the topics. With `skips_unreadable`, an
    error of one partition is an event, and the other partitions are read to their end."""

    def __init__(
        self,
        cluster: Cluster,
        options: FetchOptions,
        timeout_s: float,
        *,
        rewinds: bool = False,
        skips_unreadable: bool = False,
    ) -> None:
        super().__init__(cluster, timeout_s)
        self.on_turn: Callable[[], None] = lambda: None
        """Called at least once a second while reading; may add partitions and drop them."""
        self.end_offsets: dict[TopicPartition, int] = {}
        """Up to where the last responses let records be read. A partition is missing until its leader has responded."""
        self._fetch = options
        self._request_timeout_s = timeout_s
        self._rewinds = rewinds
        self._skips_unreadable = skips_unreadable
        self._events: list[ReadEvent] = []
        self._leaderless: set[TopicPartition] = set()
        self._withheld = 0
        self._offered = 0
        self._remote = RemoteWaits(cluster, timeout_s, self.note)

    def add(self, spans: Mapping[TopicPartition, tuple[int, int | None]], epoch: int = -1) -> None:
        """Read these partitions too, from the first offset to the end; the end None follows the log. `epoch`: the
        leader epoch of the batch before the first offset, if an earlier reader has seen it."""
        for partition, (start, stop) in spans.items():
            cursor = FetchCursor(partition, start, stop)
            cursor.topic_id, cursor.epoch = self._cluster.topic_ids.get(partition[0], ZERO_UUID), epoch
            self._add(cursor)

    def note(self, sentence: str) -> None:
        """Hand a sentence to the reader between the records."""
        self._events.append(Notice(sentence))

    def events(self) -> Iterator[ReadEvent]:
        """Yields everything from start to stop. Raises LogTruncated, TopicCreatedAgain, UnreadableBatch, refusals, and
        Unreachable or OperationFailed when errors last longer than the timeout."""
        try:
            while self._goes_on():
                self.on_turn()
                self._turn()
                yield from self._take_events()
            yield from self._take_events()
        finally:
            self._end_sessions()

    def records(self, portion: Portion) -> Iterator[tuple[list[Record], BatchHeader]]:
        """Yields the records of each batch that lie within the portion, and the header. Raises UnreadableBatch."""
        for batch in portion.batches:
            yield self._records_of(batch, portion)

    def candidates(self, portion: Portion, prefilter: Prefilter | None) -> Iterator[PickedBatch]:
        """As `records`, but may leave out records that the prefilter does not flag. Between the records and the header
        comes the number of all the batch's records within the portion."""
        batches: Iterable[PickedBatch | memoryview] = portion.batches
        offered = portion.until - portion.since + sum(map(len, portion.batches)) // _RECORD_BYTES
        self._offered += offered
        if prefilter is not None and offered >= _FEWEST_PREFILTERED and self._offered > _PLAIN_RECORDS:
            from logctl.wire.record_rows import picked_batches

            batches = picked_batches(portion.batches, prefilter, portion.since, portion.until)
        for batch in batches:
            if isinstance(batch, tuple):
                yield batch
            else:
                records, header = self._records_of(batch, portion)
                yield records, len(records), header

    def _records_of(self, batch: memoryview, portion: Portion) -> tuple[list[Record], BatchHeader]:
        partition, since, until = portion[:3]
        header = read_header(batch)
        try:
            records = read_records(batch)
        except WireError as error:
            raise self._unreadable(partition, header.base_offset, error) from error
        if records and (records[0].offset < since or records[-1].offset >= until):
            records = [record for record in records if since <= record.offset < until]
        return records, header

    def _goes_on(self) -> bool:
        return any(not cursor.finished for cursor in self._cursors.values())

    def _turn(self) -> None:
        self._send()
        self._receive(2 * MAX_WAIT_S if self._calls else MAX_WAIT_S)
        if self._may_read_ahead():
            self._dispatch()

    def _may_read_ahead(self) -> bool:
        """A Metadata request must not wait behind a Fetch."""
        return not self._held

    def _take_events(self) -> list[ReadEvent]:
        events, self._events = self._events, []
        return events

    # -- responses -----------------------------------------------------------------------------------------------------

    def _fetch_options(self, cursors: Mapping[TopicPartition, FetchCursor], *, is_complete: bool) -> FetchOptions:
        """A session saves nothing for a single partition."""
        return self._fetch if len(self._cursors) > 1 else self._fetch._replace(uses_session=False)

    def _on_fetched(self, fetched: Fetched[FetchCursor]) -> float:
        is_throttled = fetched.response.throttle_time_ms > 0
        is_empty = not (is_throttled or fetched.received_bytes)
        ends_before = {partition: self.end_offsets.get(partition, 0) for partition in fetched.cursors if is_empty}
        short = []
        for cursor, answer in fetched.answers:
            try:
                self._read(cursor, answer)
            except LogctlError as error:
                self._give_up(cursor, error)
            if cursor.stop is not None and answer.high_watermark <= cursor.offset < cursor.stop and is_empty:
                short.append(cursor)
        gaps = {
            partition: fetched.cursors[partition].offset
            for partition in ends_before
            if fetched.cursors[partition].offset < self.end_offsets.get(partition, 0)
        }
        for partition in self._remote.local_among(fetched.node, gaps):
            self._pass_gap(fetched.cursors[partition], ends_before[partition])
        for cursor, end_offset in self._list_offsets(fetched.node, short, LATEST):
            if cursor.stop is not None and end_offset < cursor.stop:
                self._truncated(cursor, end_offset, is_exact=False)
        self._withheld = self._withheld + 1 if is_throttled and not fetched.received_bytes else 0
        if self._withheld == _WITHHELD_AT_MOST:  # a batch that alone exceeds the quota is never sent
            self.note(
                f"broker {fetched.node} throttled the last {_WITHHELD_AT_MOST} fetches and returned no records: the "
                "record batches may be too large for this client's consumer_byte_rate quota"
            )
        return 0.0

    def _read(self, cursor: FetchCursor, answer: PartitionData) -> None:
        """Move the cursor over a partition's answer, and make its event."""
        partition, since = cursor.partition, cursor.offset
        self.end_offsets[partition] = answer.last_stable_offset if self._fetch.committed else answer.high_watermark
        self._leaderless.discard(partition)
        if answer.records or since >= self.end_offsets[partition]:
            self._remote.end(partition)
        batches, walked = self._walk(cursor, answer)
        cursor.was_out_of_range = False
        if cursor.checked_epoch is not None and since <= answer.high_watermark:
            cursor.seen_epoch = cursor.checked_epoch
        if cursor.offset > since:
            self._events.append(Portion(partition, since, cursor.offset, cursor.epoch, batches, walked))

    def _walk(self, cursor: FetchCursor, answer: PartitionData) -> tuple[list[memoryview], list[WalkedBatch]]:
        """Returns the batches with records, and all batches. A broker sends as much as fits, also behind the stop."""
        batches, walked, stop = [], [], cursor.stop
        try:
            for entry in batches_read(answer, header_of):
                batch, header, is_read = entry
                walked.append(entry)
                if stop is not None and header.base_offset >= stop:
                    if header.base_offset > max(cursor.offset, answer.high_watermark):
                        reason = f"its base offset {header.base_offset} is beyond the end of the partition"
                        raise WireError(errors.CORRUPT_MESSAGE, reason)
                    cursor.seek(stop)
                    break
                if is_read:
                    batches.append(batch)
                if (behind := header.last_offset + 1) > cursor.offset:
                    cursor.offset, cursor.epoch = behind, header.leader_epoch
                if stop is not None and behind >= stop:
                    cursor.offset = stop
                    break
        except WireError as error:
            raise self._unreadable(cursor.partition, cursor.offset, error) from error
        return batches, walked

    def _pass_gap(self, cursor: FetchCursor, end_before: int) -> None:
        """Compaction may have removed the last records before the end. A broker always sends a local batch that it has,
        so an answer without any, for all partitions, says that nothing is left up to an end that was known before."""
        since, until = cursor.offset, min(self._gap_limit(cursor, end_before), self.end_offsets[cursor.partition])
        if until > since:
            cursor.offset, cursor.epoch = until, -1
            self._events.append(Portion(cursor.partition, since, until, -1, [], []))

    def _gap_limit(self, cursor: FetchCursor, end_before: int) -> int:
        """Without a stop, the next batch will show the gap."""
        return cursor.stop or 0

    # -- losses and errors ---------------------------------------------------------------------------------------------

    def _unreadable(self, partition: TopicPartition, offset: int, error: WireError) -> UnreadableBatch:
        message = f"{partition_text(partition)}, offset {offset}: the batch cannot be read: {error}"
        return UnreadableBatch(message, damage_hint(self._cluster, partition, error))

    def _give_up(self, cursor: FetchCursor, error: LogctlError) -> None:
        if not self._skips_unreadable:
            raise error
        self._events.append(PartitionUnreadable(cursor.partition, cursor.offset, error))
        cursor.stop = cursor.offset

    def _on_refused(self, cursor: FetchCursor, code: int) -> None:
        refused = read_refusal(cursor.partition, code, cursor.offset)
        try:
            if not may_pass(code):
                raise refused
            if code == errors.KAFKA_STORAGE_ERROR:
                self._remote.refused(cursor.partition, cursor.offset)
            self._delay([cursor], refused)
        except LogctlError as error:
            self._give_up(cursor, error)

    def _on_leaderless(self, cursors: list[FetchCursor]) -> None:
        """The timeout runs only while no other partition can be read."""
        partitions = {cursor.partition for cursor in cursors}
        if new := partitions - self._leaderless:
            self.note(f"{leaderless(new).message}: reading continues when a leader is elected")
        self._leaderless |= partitions
        self._delay(cursors, leaderless(partitions), counts=not any(map(self._ready, self._leaders.values())))

    def _on_expired(self, cursor: FetchCursor, first_offset: int) -> None:
        sentence = deleted_text(cursor.partition, cursor.offset, first_offset)
        if self._confirm_topic(cursor):
            self._events.append(PositionMoved(cursor.partition, first_offset, sentence))
            cursor.seek(first_offset)

    def _on_truncated(self, cursor: FetchCursor, end_offset: int, *, is_exact: bool) -> None:
        partition = cursor.partition
        log_end = ranges(self._cluster, [partition], False, Deadline(self._request_timeout_s))[partition].end
        error = LogTruncated(partition, cursor.offset, end_offset, log_end, is_exact=is_exact)
        if not self._rewinds:
            self._give_up(cursor, error)
            return
        going_on = "" if log_end == end_offset else f"; reading continues at offset {end_offset}"
        self._events.append(PositionMoved(partition, end_offset, error.message + going_on))
        cursor.seek(end_offset)
        cursor.stop = None if cursor.stop is None else min(cursor.stop, log_end)

    def _on_recreated(self, cursor: FetchCursor, topic_id: bytes) -> None:
        self._give_up(cursor, TopicCreatedAgain(cursor.partition[0]))


def deleted_text(partition: TopicPartition, wanted: int, first: int) -> str:
    return f"{partition_text(partition)} begins at offset {first}: offsets {wanted} to {first - 1} have been deleted"


def header_of(batch: memoryview) -> BatchHeader:
    """The header of a batch in the current format; the check reports any other."""
    if len(batch) < HEADER_BYTES or batch[16] != MAGIC:
        return check_batch(batch)
    return read_header(batch)
