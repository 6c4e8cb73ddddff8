"""Reads the records of topics between two positions, or without an end.

The positions become offsets when reading begins; `span_reader.py` reads the batches between them.

A consumer without an end looks for new partitions, and for new topics that match its pattern, every few seconds. It
reads them from their beginning: all their records were written after it began. Only a consumer that does not end by
itself uses fetch sessions.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Final, NamedTuple

from logctl.client.consuming.fetch_session import FetchCursor
from logctl.client.consuming.last_records import last_records_start
from logctl.client.consuming.open_transactions import OpenTransaction, settled_ranges
from logctl.client.consuming.read_errors import TopicCreatedAgain, partition_text
from logctl.client.consuming.span_reader import (
    Notice,
    Portion,
    PositionMoved,
    Prefilter,
    SpanReader,
    deleted_text,
    fetch_options,
)
from logctl.client.consuming.time_search import resolve
from logctl.client.deadline import Deadline
from logctl.client.names import check_name, is_internal, unknown_topics
from logctl.client.positions import BEGINNING, END, Position, PositionKind, Range, TopicPartition, ranges
from logctl.client.routing import METADATA_MAX_AGE_S, Cluster, Metadata, refusal
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, OperationFailed, Unreachable, UsageError
from logctl.common.times import seconds_hint
from logctl.wire import errors
from logctl.wire.records import Record

_FAR_OFFSETS: Final = 100_000


class ConsumeOptions(NamedTuple):
    """From where to where. `stop` None: follow for ever. `at_most`: so many records in all. `committed`: leave out what
    belongs to open or aborted transactions. `timeout_s`: how long to retry without progress after errors.
    `prepare` masks each record before `keep` looks at it, which picks those that are delivered and counted against
    `at_most`; `idle_s`: end when no record came for so long, though more may come. `wants_topic`: which topics that
    are created meanwhile are followed too. `spans`: by partition, the first offset and the end, in place of `start`
    and `stop`. `rewinds`: a truncated log is a notice instead of an error, for callers that show notices."""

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
    rewinds: bool = False
    prepare_in: Callable[[str, Record], Record] | None = None
    """In place of `prepare`, where the topic matters."""
    prefilter_in: Callable[[str], Prefilter | None] | None = None
    """Returns a topic's prefilter, which sees the stored records and must flag all that `keep` needs to see."""
    metadata: Metadata | None = None
    """A fresh answer about exactly the topics, which replaces the consumer's first request."""
    settles: bool = False
    """A read of committed records up to an end looks for open transactions, as `open_transactions.py` describes."""


class Delivered(NamedTuple):
    """Records of one partition, in order. With a filter it may be that none of those that were read is left."""

    topic: str
    partition: int
    records: Sequence[Record]


class Consumer(SpanReader):
    """Reads topics; see the module's description."""

    def __init__(self, cluster: Cluster, topics: Sequence[str], options: ConsumeOptions) -> None:
        for topic in topics:
            check_name(topic)
        fetch = fetch_options(committed=options.committed, count=None if options.keep else options.at_most)
        is_endless = options.stop is None and options.at_most is None and options.idle_s is None
        super().__init__(cluster, fetch._replace(uses_session=is_endless), options.timeout_s, rewinds=options.rewinds)
        self.topics = tuple(dict.fromkeys(topics))
        self.scanned = 0
        """How many records were read, wanted or not."""
        self.done: dict[TopicPartition, int] = {}
        """Where to go on in each partition, behind everything that was delivered and that the caller came back from."""
        self.ended_by: dict[TopicPartition, OpenTransaction] = {}
        """With `options.settles`, the open transactions that end the read before its stop."""
        self.waits_for_partitions = False
        """Go on without a partition: some may come."""
        self._options = options
        self._first_metadata = options.metadata
        self._is_assigned = False
        self._first_partitions: set[TopicPartition] = set()
        self._metadata_age = Deadline(METADATA_MAX_AGE_S)
        self._idle = Deadline(options.idle_s or 0.0)
        self._is_idle = False

    # -- where to begin ----------------------------------------------------------------------------------------------

    def open(self, deadline: Deadline) -> None:
        """Find the partitions and the offsets to begin and stop at.

        Raises OperationFailed for an unknown topic or a position where no partition has records, and UsageError for a
        partition that a topic does not have.
        """
        partitions, spans = self.partitions(deadline), self._options.spans or {}
        firsts, ends = ({place: spans[place[1]][side] for place in partitions if spans} for side in (0, 1))
        self.take(partitions, firsts, deadline, ends)

    def assign(
        self, partitions: Sequence[TopicPartition], offsets: Mapping[TopicPartition, int], deadline: Deadline
    ) -> None:
        """As `take`; from now on the consumer adds no partition by itself, because a group assigns them."""
        self._is_assigned = True
        if partitions:
            self.take(partitions, offsets, deadline)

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
        if options.settles and options.committed and options.stop is not None:
            held, still_open = settled_ranges(self._cluster, partitions, deadline)
        else:
            held, still_open = ranges(self._cluster, partitions, options.committed, deadline), {}
        starts = self._resolve(options.start, held, deadline)
        if self._first_partitions:
            starts |= {
                partition: found.first for partition, found in held.items() if partition not in self._first_partitions
            }
        stops: dict[TopicPartition, int] = {}
        if options.stop is not None:
            searched = held
            if (
                options.start.kind is options.stop.kind is PositionKind.TIME
                and options.start.value <= options.stop.value
            ):
                searched = {partition: Range(starts[partition], found.end) for partition, found in held.items()}
            stops = {**self._resolve(options.stop, searched, deadline), **(until or {})}
            if options.stop.kind is PositionKind.OFFSET and (warning := _far_stop_warning(options.stop.value, held)):
                self._cluster.warn_operator(warning)
            self._note_early_ends(still_open, stops, until or {})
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
            self.add({partition: (self._within(partition, start, written[partition]), stop)})

    def _note_early_ends(
        self,
        still_open: Mapping[TopicPartition, OpenTransaction],
        stops: Mapping[TopicPartition, int],
        until: Mapping[TopicPartition, int],
    ) -> None:
        """Keep the transactions that lie before a stop. A stop that is no named offset was resolved up to them."""
        is_offset = self._options.stop is not None and self._options.stop.kind is PositionKind.OFFSET
        for partition, transaction in still_open.items():
            if stops[partition] > transaction.offset - (not (is_offset or partition in until)):
                self.ended_by[partition] = transaction

    def _resolve(
        self, position: Position, held: Mapping[TopicPartition, Range], deadline: Deadline
    ) -> dict[TopicPartition, int]:
        if position.kind is not PositionKind.BEFORE_END:
            return resolve(self._cluster, position, held, self._options.committed, deadline)
        options = self._options
        starts = last_records_start(self._cluster, held, position.value, options.committed, options.timeout_s)
        deadline.renew()
        return starts

    def drop(self, partitions: Iterable[TopicPartition]) -> None:
        for partition in list(partitions):
            super().drop([partition])
            self.done.pop(partition, None)

    @property
    def cluster(self) -> Cluster:
        return self._cluster

    @property
    def ahead(self) -> int:
        """How many offsets lie before the positions to stop at; what follows without end counts as none."""
        return sum(max(0, cursor.stop - cursor.offset) for cursor in self._cursors.values() if cursor.stop is not None)

    def partitions(self, deadline: Deadline) -> list[TopicPartition]:
        """The partitions of the topics, those that the options name. Raises as `open`."""
        metadata, self._first_metadata = self._first_metadata, None
        counts = partition_counts(self._cluster, self.topics, deadline, metadata)
        partitions = [partition for topic, count in counts.items() for partition in self._chosen(topic, count)]
        self._first_partitions = set(partitions)
        return partitions

    def _find_new_partitions(self) -> bool:
        """Follow the partitions and matching topics that were added; returns whether there are any to read."""
        options, before = self._options, len(self._cursors)
        self._metadata_age.renew()
        if options.stop is not None:
            return False
        try:
            asked = None if options.wants_topic else self.topics
            found = self._cluster.refresh(Deadline(options.timeout_s), asked).topics
        except Unreachable, DeadlineExceeded:
            return False  # fetching reports a cluster that stays away
        finally:
            self._metadata_age.renew()
        for entry in found:
            if entry.name not in self.topics:
                if is_internal(entry) or not (options.wants_topic and options.wants_topic(entry.name)):
                    continue
                self.topics += (entry.name,)
            for number in () if self._is_assigned else range(len(entry.partitions)):
                is_chosen = options.partitions is None or number in options.partitions
                if is_chosen and (entry.name, number) not in self._cursors:
                    self.add({(entry.name, number): (0, None)})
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
                self.note(deleted_text(partition, offset, held.first))
            return held.first
        return min(offset, held.end)

    # -- reading -----------------------------------------------------------------------------------------------------

    def read(self) -> Iterator[Delivered | Notice]:
        """Yields everything from start to stop. Raises as `SpanReader.events`."""
        left = self._options.at_most
        if left == 0:
            return
        self._idle.renew()
        for event in self.events():
            if isinstance(event, Notice):
                yield event
            elif isinstance(event, PositionMoved):
                if self.done.get(event.place, 0) > event.offset:
                    self.done[event.place] = event.offset
                yield Notice(event.sentence)
            elif isinstance(event, Portion):
                for delivered in self._unpack(event):
                    if left is not None and len(delivered.records) >= left:
                        yield delivered._replace(records=delivered.records[:left])
                        self.done[event.partition] = delivered.records[left - 1].offset + 1
                        return
                    left = None if left is None else left - len(delivered.records)
                    yield delivered
                self._idle.renew()
            del event  # a portion would keep its whole response in memory while the next is received

    def _unpack(self, portion: Portion) -> Iterator[Delivered]:
        prepare, keep = self._options.prepare, self._options.keep
        if self._options.prepare_in is not None:
            prepare = partial(self._options.prepare_in, portion.partition[0])
        prefilter = self._options.prefilter_in(portion.partition[0]) if self._options.prefilter_in else None
        for records, count, header in self.candidates(portion, prefilter):
            self.scanned += count
            if prepare is not None:
                records = list(map(prepare, records))
            if count:
                yield Delivered(*portion.partition, records if keep is None else list(filter(keep, records)))
            self.done[portion.partition] = header.last_offset + 1
        self.done[portion.partition] = portion.until

    def _goes_on(self) -> bool:
        if self._is_idle:
            if not self._find_new_partitions():
                return False
            self._idle.renew()
        return self.waits_for_partitions or super()._goes_on()

    def _turn(self) -> None:
        if self._metadata_age.expired:
            self._find_new_partitions()
        super()._turn()
        if any(call.throttled_s for call in self._calls):
            self._idle.renew()
        has_records = any(isinstance(event, Portion) for event in self._events)
        is_waiting = has_records or self._remote.is_waiting(self._cursors)
        self._is_idle = self._options.idle_s is not None and self._idle.expired and not is_waiting

    def _may_read_ahead(self) -> bool:
        return super()._may_read_ahead() and not self._metadata_age.expired

    def _on_recreated(self, cursor: FetchCursor, topic_id: bytes) -> None:
        """Raises TopicCreatedAgain where the topic was to be read up to an end. A group keeps its offsets."""
        topic = cursor.partition[0]
        if self._is_assigned:
            self.add({cursor.partition: (cursor.offset, cursor.stop)})
            return
        if self._options.stop is not None:
            raise TopicCreatedAgain(topic)
        self.note(f"topic {topic} was deleted and created again: reading continues at its beginning")
        self.drop(partition for partition in self._cursors if partition[0] == topic)
        self.waits_for_partitions = True
        self._find_new_partitions()


def partition_counts(
    cluster: Cluster, topics: Sequence[str], deadline: Deadline, metadata: Metadata | None = None
) -> dict[str, int]:
    """Returns the number of partitions of each topic. Raises OperationFailed, with near names, for unknown topics."""
    described = (metadata or cluster.refresh(deadline, topics)).topics
    if missing := [topic.name for topic in described if topic.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION]:
        raise unknown_topics(missing, [topic.name for topic in cluster.refresh(deadline, None).topics])
    for topic in described:
        if topic.error_code not in (errors.NONE, errors.LEADER_NOT_AVAILABLE):
            raise refusal(f"topic {topic.name}", topic.error_code, name=topic.name)
    return {topic.name: len(topic.partitions) for topic in described}


def _beyond(offset: int, held: dict[TopicPartition, Range]) -> OperationFailed:
    ends = ", ".join(f"{partition_text(key)} ends at offset {end}" for key, (_, end) in list(held.items())[:5])
    return OperationFailed(
        f"offset {offset} is beyond the end of the log: {ends}",
        seconds_hint(offset)
        or "give a lower offset, or wait for new records with `record consume --from end --follow`",
    )


def _far_stop_warning(offset: int, held: Mapping[TopicPartition, Range]) -> str | None:
    """Return the warning for a stop offset that is far beyond the end of every partition, and so limits nothing."""
    end = max((found.end for found in held.values()), default=offset)
    if offset - end < _FAR_OFFSETS:
        return None
    sentence = f"--to {offset} is far beyond the last end offset, {end}, so the records are read to the end"
    return "; ".join(filter(None, (sentence, seconds_hint(offset))))


def _held_back(offset: int, stable: dict[TopicPartition, Range]) -> OperationFailed:
    ends = ", ".join(f"{partition_text(key)} at offset {end}" for key, (_, end) in list(stable.items())[:5])
    return OperationFailed(
        f"offset {offset} cannot be read with read_committed yet: an open transaction blocks reading {ends}",
        f"run {Command('txn producers --open')} to see the open transaction, and read again when the transaction has "
        "ended",
    )
