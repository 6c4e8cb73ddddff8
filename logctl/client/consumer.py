"""Reads records of partitions between two offsets, or without an end.

Theory of operation
-------------------
Each partition has a cursor: the offset to read next and, unless it follows the log, the offset to stop at, fixed when
reading began. All cursors of one leader share one Fetch request (without a fetch session, since few follow), one at a
time per leader; the next one is sent before the records of the last are unpacked, so the broker reads while the
consumer decodes. The order of a partition is kept; partitions interleave as their answers come.

A cursor moves by the offset range of the batches, not by the records in them: compacted gaps, control
batches and aborted transactions are walked over. With `committed`, batches of aborted transactions are left out by the
list that the broker sends along (KIP-98): a producer is in an aborted transaction from the offset named until its abort
marker.

A consumer without an end looks for new partitions, and for new topics that match its pattern, every few seconds. It
reads them from their beginning: all their records were written after it began.

After errors (a leader moved, a broker went away) the metadata is refreshed and the request repeated, until there was no
progress for the timeout. Records that the partition no longer has are reported in a notice, and reading continues at
its first offset.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.client.aborted import batches_read
from logctl.client.damage_hint import damage_hint
from logctl.client.deadline import Backoff, Deadline
from logctl.client.link import Call
from logctl.client.names import check_name, is_internal, unknown_topics
from logctl.client.positions import BEGINNING, END, Position, PositionKind, Range, TopicPartition, ranges, resolve
from logctl.client.read_errors import may_pass, read_refusal
from logctl.client.remote_waits import RemoteWaits
from logctl.client.routing import METADATA_MAX_AGE_S, Cluster, leaderless, refusal
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed, Unreachable, UsageError
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from logctl.wire.record_list import read_records
from logctl.wire.records import HEADER_BYTES, MAGIC, BatchHeader, Record, check_batch, read_header

_MAX_BYTES: Final = 32 << 20
_PARTITION_BYTES: Final = 4 << 20
_SHORT_PARTITION_BYTES: Final = 128 << 10
_SHORT_COUNT: Final = 1000
_MAX_WAIT_MS: Final = 500
_WITHHELD_AT_MOST: Final = 5


class ConsumeOptions(NamedTuple):
    """From where to where. `stop` None: follow for ever. `at_most`: so many records in all. `committed`: leave out what
    belongs to open or aborted transactions. `timeout_s`: how long to retry without progress after errors.
    `prepare` masks each record before `keep` looks at it, which picks those that are delivered and counted against
    `at_most`; `idle_s`: end when no record came for so long, though more may come. `wants_topic`: which topics that
    are created meanwhile are followed too. `spans`: by partition, the first offset and the end, in place of `start`
    and `stop`."""

    start: Position = BEGINNING
    stop: Position | None = END
    partitions: tuple[int, ...] | None = None
    at_most: int | None = None
    committed: bool = False
    timeout_s: float = 30.0
    keep: Callable[[Record], bool] | None = None
    idle_s: float | None = None
    prepare: Callable[[Record], Record] | None = None
    wants_topic: Callable[[str], object] | None = None
    spans: Mapping[int, tuple[int, int]] | None = None


class Delivered(NamedTuple):
    """Records of one partition, in order. With a filter it may be that none of those that were read is left."""

    topic: str
    partition: int
    records: Sequence[Record]


class Notice(NamedTuple):
    """Something the reader should know: records that were expected are not there."""

    sentence: str


class UnreadableBatch(OperationFailed):
    """A batch is damaged."""


class _Cursor:
    __slots__ = ("offset", "partition", "stop")

    def __init__(self, partition: TopicPartition, offset: int, stop: int | None) -> None:
        self.partition = partition
        self.offset = offset
        self.stop = stop

    @property
    def finished(self) -> bool:
        return self.stop is not None and self.offset >= self.stop


class _Flight(NamedTuple):
    """A Fetch on its way; when `deadline` passes without an answer the leader counts as gone."""

    call: Call
    deadline: Deadline
    asked: dict[TopicPartition, _Cursor]


class _Portion(NamedTuple):
    """The batches of one partition in an answer, from where the cursor stood when they were asked for."""

    cursor: _Cursor
    since: int
    until: int
    batches: list[memoryview]


class Consumer:
    """Reads topics; see the module's theory of operation."""

    def __init__(self, cluster: Cluster, topics: Sequence[str], options: ConsumeOptions) -> None:
        for topic in topics:
            check_name(topic)
        self.scanned = 0
        """How many records were read, wanted or not."""
        self.done: dict[TopicPartition, int] = {}
        """Where to go on in each partition, behind everything that was delivered and that the caller came back from."""
        self.on_turn: Callable[[], None] = lambda: None
        """Called at least once a second while reading; may `take` partitions and `drop` them."""
        self.waits_for_partitions = False
        """Go on without a partition: some may come."""
        self.is_member = False
        """A group assigns the partitions, new ones too."""
        self._topic_ids: dict[str, bytes] = {}
        self._first_partitions: set[TopicPartition] = set()
        self._metadata_age = Deadline(METADATA_MAX_AGE_S)
        self._cluster = cluster
        self.topics = tuple(dict.fromkeys(topics))
        self._options = options
        self._cursors: dict[TopicPartition, _Cursor] = {}
        self._flying: dict[int, _Flight] = {}
        self._notices: list[Notice] = []
        self._stale = False
        self._leaderless: set[TopicPartition] = set()
        self._withheld = 0
        self._backoff = Backoff()
        self._trouble: tuple[Deadline, LogctlError] | None = None
        self._remote = RemoteWaits(cluster, options.timeout_s, self.note)

    # -- where to begin ----------------------------------------------------------------------------------------------

    def open(self, deadline: Deadline) -> None:
        """Find the partitions and the offsets to begin and stop at.

        Raises OperationFailed for an unknown topic or a position where no partition has records, and UsageError for a
        partition that a topic does not have.
        """
        partitions, spans = self.partitions(deadline), self._options.spans or {}
        firsts, ends = ({place: spans[place[1]][side] for place in partitions if spans} for side in (0, 1))
        self.take(partitions, firsts, deadline, ends)

    def take(
        self,
        partitions: Sequence[TopicPartition],
        offsets: Mapping[TopicPartition, int],
        deadline: Deadline,
        until: Mapping[TopicPartition, int] | None = None,
    ) -> None:
        """Read these partitions too, from the `offsets` given up to those of `until`, and otherwise from where to where
        the options say."""
        options = self._options
        held = ranges(self._cluster, partitions, options.committed, deadline)
        starts = self._resolve(options.start, held, deadline)
        if self._first_partitions:
            starts |= {
                partition: found.first for partition, found in held.items() if partition not in self._first_partitions
            }
        stops: dict[TopicPartition, int] = {}
        if options.stop is not None:
            stops = {**self._resolve(options.stop, held, deadline), **(until or {})}
        written = held
        if options.committed and any(offsets.get(at, starts[at]) > held[at].end for at in held):
            written = ranges(self._cluster, partitions, False, deadline)
        if options.start.kind is PositionKind.OFFSET:
            if all(starts[partition] > written[partition].end for partition in held):
                raise _beyond(options.start.value, written)
            if options.stop is not None and all(starts[partition] > held[partition].end for partition in held):
                raise _held_back(options.start.value, held)
        for partition, found in held.items():
            stop = min(stops[partition], found.end) if partition in stops else None
            start = offsets.get(partition, starts[partition])
            self._cursors[partition] = _Cursor(partition, self._within(partition, start, written[partition]), stop)

    def _resolve(
        self, position: Position, held: Mapping[TopicPartition, Range], deadline: Deadline
    ) -> dict[TopicPartition, int]:
        if position.kind is not PositionKind.BEFORE_END:
            return resolve(self._cluster, position, held, self._options.committed, deadline)
        from logctl.client.last_records import last_records_start

        starts = last_records_start(self._cluster, held, position.value, self._options)
        deadline.renew()
        return starts

    def drop(self, partitions: Iterable[TopicPartition]) -> None:
        """Read these partitions no longer; what is on its way from them is not delivered."""
        for partition in partitions:
            self._cursors.pop(partition, None)
            self.done.pop(partition, None)

    @property
    def ahead(self) -> int:
        """How many offsets lie before the positions to stop at; what follows without end counts as none."""
        return sum(max(0, cursor.stop - cursor.offset) for cursor in self._cursors.values() if cursor.stop is not None)

    def partitions(self, deadline: Deadline) -> list[TopicPartition]:
        """The partitions of the topics, those that the options name. Raises as `open`."""
        found = self._cluster.refresh(deadline, self.topics).topics
        missing = [entry.name for entry in found if entry.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION]
        if missing:
            raise unknown_topics(missing, [entry.name for entry in self._cluster.refresh(deadline, None).topics])
        partitions = []
        for entry in found:
            if entry.error_code not in (errors.NONE, errors.LEADER_NOT_AVAILABLE):
                raise refusal(f"topic {entry.name}", entry.error_code)
            partitions += self._chosen(entry.name, len(entry.partitions))
        self._first_partitions = set(partitions)
        return partitions

    def _find_new_partitions(self) -> bool:
        """Follow the partitions and matching topics that were added; returns whether there are any to read."""
        options, before = self._options, len(self._cursors)
        if options.stop is not None:
            return False
        try:
            asked = None if options.wants_topic else self.topics
            found = self._cluster.refresh(Deadline(options.timeout_s), asked).topics
        except (Unreachable, DeadlineExceeded):
            return False  # fetching reports a cluster that stays away
        finally:
            self._metadata_age.renew()
        for entry in found:
            if entry.name not in self.topics:
                if is_internal(entry) or not (options.wants_topic and options.wants_topic(entry.name)):
                    continue
                self.topics += (entry.name,)
            for number in () if self.is_member else range(len(entry.partitions)):
                if options.partitions is None or number in options.partitions:
                    self._cursors.setdefault((entry.name, number), _Cursor((entry.name, number), 0, None))
        return len(self._cursors) > before

    def _chosen(self, topic: str, count: int) -> list[TopicPartition]:
        numbers = self._options.partitions
        for number in numbers or ():
            if not 0 <= number < count:
                raise UsageError(f"topic {topic} has partitions 0 to {count - 1}; there is no partition {number}")
        return [(topic, number) for number in (range(count) if numbers is None else numbers)]

    def _within(self, partition: TopicPartition, offset: int, held: Range) -> int:
        if offset < held.first:
            if self._options.start.kind is PositionKind.OFFSET or self._options.spans:
                self._notices.append(_gone(partition, offset, held.first))
            return held.first
        return min(offset, held.end)

    # -- reading -----------------------------------------------------------------------------------------------------

    def read(self) -> Iterator[Delivered | Notice]:
        """Everything from start to stop. Raises Unreachable or OperationFailed when errors last longer than the
        timeout."""
        left = self._options.at_most
        for event in self._events():
            if isinstance(event, Notice) or left is None:
                yield event
                continue
            if len(event.records) >= left:
                yield event._replace(records=event.records[:left])
                self.done[event.topic, event.partition] = event.records[left - 1].offset + 1
                return
            left -= len(event.records)
            yield event

    def _events(self) -> Iterator[Delivered | Notice]:
        if self._options.at_most == 0:
            return
        idle = Deadline(self._options.idle_s or 0.0)
        while self._goes_on():
            self.on_turn()
            self._refresh_metadata()
            self._dispatch()
            if not self._flying and self._leaderless:
                self._note_failure(leaderless(self._leaderless))
            elif not self._flying:
                Deadline(1.0).pause(_MAX_WAIT_MS / 1000)
            calls = [flight.call for flight in self._flying.values()]
            self._cluster.client.turn(calls, 1.0)
            if any(call.throttled_s for call in calls):
                idle.renew()
                for flight in self._flying.values():
                    flight.deadline.renew()
            portions = [portion for node in self._landed() for portion in self._absorb(node)]
            if not (self._stale or self._metadata_age.expired):
                self._dispatch()
            yield from self._drain_notices()
            for portion in portions:
                yield from self._unpack(portion)
            is_idle = self._options.idle_s is not None and idle.expired and not self._remote.is_waiting(self._cursors)
            if portions or (is_idle and self._find_new_partitions()):
                idle.renew()
            elif is_idle:
                break
        yield from self._drain_notices()

    def _refresh_metadata(self) -> None:
        if self._stale:
            self._relearn()
        if self._metadata_age.expired:
            self._metadata_age.renew()
            self._find_new_partitions()

    def _goes_on(self) -> bool:
        return self.waits_for_partitions or any(not cursor.finished for cursor in self._cursors.values())

    def note(self, sentence: str) -> None:
        """Hand a sentence to the reader between the records."""
        self._notices.append(Notice(sentence))

    def _drain_notices(self) -> Iterator[Notice]:
        notices, self._notices = self._notices, []
        yield from notices

    def _landed(self) -> list[int]:
        return [node for node, flight in self._flying.items() if flight.call.done or flight.deadline.expired]

    def _restart_recreated_topics(self) -> None:
        """Offsets belong to a topic id. Raises OperationFailed where they were to be read up to an end."""
        for topic in self.topics:
            now = self._cluster.topic_ids.get(topic)
            if now is None or self._topic_ids.setdefault(topic, now) == now:
                continue
            self._topic_ids[topic] = now
            partitions = [
                partition
                for partition, cursor in self._cursors.items()
                if partition[0] == topic and not cursor.finished
            ]
            if self.is_member or not partitions:
                continue
            if self._options.stop is not None:
                raise OperationFailed(
                    f"topic {topic} was deleted and created again while it was read",
                    f"repeat the command to read the newly created topic {topic}",
                )
            self.note(f"topic {topic} was deleted and created again: reading continues at its beginning")
            self.drop(partitions)
            self.waits_for_partitions = True
            self._find_new_partitions()

    def _dispatch(self) -> None:
        self._restart_recreated_topics()
        open_still = [partition for partition, cursor in self._cursors.items() if not cursor.finished]
        grouped = self._cluster.by_leader(open_still)
        without = set(grouped.pop(-1, ()))
        if without:
            self._stale = True
        if new := without - self._leaderless:
            self._notices.append(Notice(f"{leaderless(new).message}: reading continues when a leader is elected"))
        self._leaderless = without
        for node, partitions in grouped.items():
            if node not in self._flying:
                address = self._cluster.address(node)
                call = self._cluster.client.submit(address, self._request(partitions))
                asked = {partition: self._cursors[partition] for partition in partitions}
                self._flying[node] = _Flight(call, Deadline(self._options.timeout_s), asked)

    def _request(self, partitions: list[TopicPartition]) -> FetchRequest:
        wanted = self._options.at_most
        short = wanted is not None and wanted <= _SHORT_COUNT and self._options.keep is None
        most = _SHORT_PARTITION_BYTES if short else _PARTITION_BYTES
        topics: dict[str, list[FetchPartition]] = {}
        for topic, number in partitions:
            offset = self._cursors[topic, number].offset
            entry = FetchPartition(partition=number, fetch_offset=offset, partition_max_bytes=most)
            topics.setdefault(topic, []).append(entry)
        known = self._cluster.topic_ids
        return FetchRequest(
            max_wait_ms=_MAX_WAIT_MS,
            min_bytes=1,
            max_bytes=_MAX_BYTES,
            isolation_level=int(self._options.committed),
            topics=[
                FetchTopic(topic=name, topic_id=known.get(name, bytes(16)), partitions=entries)
                for name, entries in topics.items()
            ],
        )

    def _absorb(self, node: int) -> list[_Portion]:
        """Take an answer: move the cursors over it and leave the batches for unpacking."""
        call, deadline, asked = self._flying.pop(node)
        try:
            response = self._cluster.client.finish(call, deadline)
        except Unreachable as error:
            self._note_failure(error)
            return []
        if response.error_code:
            self._note_failure(refusal("the broker refused the fetch request", response.error_code))
            return []
        names = {topic_id: name for name, topic_id in self._cluster.topic_ids.items()}
        portions: list[_Portion] = []
        gaps: dict[TopicPartition, Any] = {}
        answers = [answer for topic in response.responses for answer in topic.partitions]
        is_empty = not response.throttle_time_ms and not any(answer.records for answer in answers)
        for topic in response.responses:
            name = topic.topic or names.get(topic.topic_id, "")
            for answer in topic.partitions:
                cursor = asked.get((name, answer.partition_index))
                if cursor is not None and cursor is self._cursors.get(cursor.partition):
                    portions += self._absorb_one(cursor, answer)
                    if is_empty and not answer.error_code and cursor.offset < self._readable(answer):
                        gaps[cursor.partition] = answer
        for partition in self._remote.local_among(node, {partition: asked[partition].offset for partition in gaps}):
            portions += self._pass_gap(asked[partition], gaps[partition])
        self._note_withheld(node, throttled=response.throttle_time_ms > 0 and not portions)
        return portions

    def _note_withheld(self, node: int, *, throttled: bool) -> None:
        """A broker sends nothing while a quota is exceeded, and a batch that alone exceeds it is never sent."""
        self._withheld = self._withheld + 1 if throttled else 0
        if self._withheld == _WITHHELD_AT_MOST:
            self._notices.append(
                Notice(
                    f"broker {node} throttled the last {_WITHHELD_AT_MOST} fetches and returned no records: the record "
                    "batches may be too large for this client's consumer_byte_rate quota"
                )
            )

    def _absorb_one(self, cursor: _Cursor, answer: Any) -> list[_Portion]:
        code = answer.error_code
        if code == errors.OFFSET_OUT_OF_RANGE:
            self._find_again(cursor)
            return []
        if code:
            refused = read_refusal(cursor.partition, code, cursor.offset)
            if not may_pass(code):
                raise refused
            if code == errors.KAFKA_STORAGE_ERROR:
                self._remote.refused(cursor.partition, cursor.offset)
            self._note_failure(refused)
            return []
        self._trouble = None
        self._backoff = Backoff()
        since = cursor.offset
        if answer.records or since >= self._readable(answer):
            self._remote.end(cursor.partition)
        batches = self._walk(cursor, answer)
        return [_Portion(cursor, since, cursor.offset, batches)] if cursor.offset > since else []

    def _readable(self, answer: Any) -> int:
        return int(answer.last_stable_offset if self._options.committed else answer.high_watermark)

    def _pass_gap(self, cursor: _Cursor, answer: Any) -> list[_Portion]:
        """Compaction may have removed the last records before the end. A broker always sends a local batch that it has,
        so an answer without any, for all partitions, says that nothing is left up to where records may be read."""
        readable, since = self._readable(answer), cursor.offset
        if cursor.stop is None or since >= min(cursor.stop, readable):
            return []
        cursor.offset = min(cursor.stop, readable)
        return [_Portion(cursor, since, cursor.offset, [])]

    def _walk(self, cursor: _Cursor, answer: Any) -> list[memoryview]:
        """The batches of an answer that hold records for us; the cursor ends up behind them all. A broker sends as much
        as fits, also behind the position to stop at."""
        kept = []
        try:
            for batch, header, is_read in batches_read(answer, _header):
                if is_read and (cursor.stop is None or header.base_offset < cursor.stop):
                    kept.append(batch)
                cursor.offset = max(cursor.offset, header.last_offset + 1)
        except WireError as error:
            raise self._unreadable(cursor.partition, cursor.offset, error) from error
        return kept

    def _unreadable(self, partition: TopicPartition, offset: int, error: WireError) -> UnreadableBatch:
        message = f"{_where(partition)}, offset {offset}: the batch cannot be read: {error}"
        return UnreadableBatch(message, damage_hint(self._cluster, partition, error))

    def _unpack(self, portion: _Portion) -> Iterator[Delivered]:
        (topic, number), stop = portion.cursor.partition, portion.cursor.stop
        prepare, keep = self._options.prepare, self._options.keep
        for batch in portion.batches:
            try:
                records = read_records(batch)
            except WireError as error:
                raise self._unreadable(portion.cursor.partition, read_header(batch).base_offset, error) from error
            if records and (records[0].offset < portion.since or (stop is not None and records[-1].offset >= stop)):
                end = (1 << 63) if stop is None else stop
                records = [record for record in records if portion.since <= record.offset < end]
            self.scanned += len(records)
            if prepare is not None:
                records = list(map(prepare, records))
            if records and keep is not None:
                yield Delivered(topic, number, [record for record in records if keep(record)])
            elif records:
                yield Delivered(topic, number, records)
            self.done[topic, number] = read_header(batch).last_offset + 1
        self.done[topic, number] = portion.until if stop is None else min(stop, portion.until)

    # -- errors --------------------------------------------------------------------------------------------------------

    def _note_failure(self, error: LogctlError) -> None:
        """Another failure without progress in between: look again, or give up when that has gone on for too long."""
        self._stale = True
        if self._trouble is None:
            self._trouble = Deadline(self._options.timeout_s), error
        elif self._trouble[0].expired:
            raise self._trouble[1]
        elif not isinstance(error, DeadlineExceeded):
            self._trouble = self._trouble[0], error

    def _relearn(self) -> None:
        deadline = self._trouble[0] if self._trouble is not None else Deadline(self._options.timeout_s)
        self._backoff.pause(deadline)
        try:
            self._cluster.refresh(deadline.at_most(5.0), self.topics)
        except (Unreachable, DeadlineExceeded) as error:
            self._note_failure(error)
            return
        self._stale = False

    def _find_again(self, cursor: _Cursor) -> None:
        """The partition no longer holds what we were about to read: go on where it begins, or ends, and say so."""
        deadline = Deadline(self._options.timeout_s)
        held = ranges(self._cluster, [cursor.partition], self._options.committed, deadline)[cursor.partition]
        if cursor.offset < held.first:
            self._notices.append(_gone(cursor.partition, cursor.offset, held.first))
            cursor.offset = held.first
        elif cursor.offset > held.end:
            self._notices.append(
                Notice(
                    f"{_where(cursor.partition)} now ends at offset {held.end}, before the read position "
                    f"{cursor.offset}: records were lost"
                )
            )
            cursor.offset = held.end
            cursor.stop = None if cursor.stop is None else held.end


def _header(batch: memoryview) -> BatchHeader:
    """The header of a batch in the current format; the check reports any other."""
    if len(batch) < HEADER_BYTES or batch[16] != MAGIC:
        return check_batch(batch)
    return read_header(batch)


def _where(partition: TopicPartition) -> str:
    return f"partition {partition[1]} of {partition[0]}"


def _gone(partition: TopicPartition, first: int, begins: int) -> Notice:
    return Notice(f"{_where(partition)} begins at offset {begins}: offsets {first} to {begins - 1} have been deleted")


def _beyond(offset: int, held: dict[TopicPartition, Range]) -> OperationFailed:
    ends = ", ".join(f"{_where(partition)} ends at offset {found.end}" for partition, found in list(held.items())[:5])
    return OperationFailed(
        f"offset {offset} is beyond the end of the log: {ends}",
        "use --from end with --follow to wait for new records",
    )


def _held_back(offset: int, stable: dict[TopicPartition, Range]) -> OperationFailed:
    ends = ", ".join(f"{_where(partition)} at offset {found.end}" for partition, found in list(stable.items())[:5])
    return OperationFailed(
        f"offset {offset} cannot be read with read_committed yet: an open transaction blocks reading {ends}",
        "run `logctl txn producers --open` to see the open transaction, and read again when the transaction has ended",
    )
