"""The intent of an exact writer, and the search for the announced records that a partition has.

Each batch in a log bears its producer and its first sequence number, also after compaction. So the batch headers show
which records of an intent were appended, and at which offsets, whatever other producers have written in between.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.client.admin.transactions import producers_of
from logctl.client.consuming.span_reader import PartitionUnreadable, Portion, SpanReader, fetch_options
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import Range, TopicPartition, ranges
from logctl.client.producing.batch_sender import SEQUENCE_MASK
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded
from logctl.wire.records import BatchHeader

_FETCH: Final = fetch_options(committed=False)._replace(max_wait_ms=0)


class Intent(NamedTuple):
    """The next `records` of a producer in one partition, from `sequence` on. None of them lies below `offset`."""

    producer_id: int
    epoch: int
    sequence: int
    offset: int
    records: int


class WrittenRecords:
    """What a partition has of an intent: its first `count` records.

    `spans`: their offsets, in order. `repeats`: the offsets of the producer's batches that are out of sequence, which
    a broker accepts only after it has forgotten the producer. `removed`: the offsets behind the last span that
    retention or compaction has emptied; so many further records may have been written. `end`: the partition's end.
    `next_sequence`: the number that the leader expects next, if it has the producer's state."""

    def __init__(self, intent: Intent, end: int, next_sequence: int | None = None) -> None:
        self.intent, self.end = intent, end
        known = -1 if next_sequence is None else (next_sequence - intent.sequence) & SEQUENCE_MASK
        self._known_count = known if known <= intent.records else -1
        self.count = self.removed = 0
        self.spans: list[Range] = []
        self.repeats: list[Range] = []
        self._offset = intent.offset

    @property
    def is_complete(self) -> bool:
        return self.count == self.intent.records

    @property
    def is_final(self) -> bool:
        """Whether no later batch can add records."""
        return self.is_complete or self.count == self._known_count

    @property
    def doubtful(self) -> int:
        """The number of records that count as not written, although readers may have got them."""
        return 0 if self.is_final else min(self.removed, self.intent.records - self.count)

    def doubts(self, where: str) -> list[str]:
        """Return a sentence for each range of records that the partition, named by `where`, may get twice."""
        late = [f"{where} gets duplicates: offsets {first} to {end - 1} arrived late" for first, end in self.repeats]
        removed = (
            f"{where} no longer has the offsets at which a stopped writer may have written, so up to {self.doubtful:,} "
            f"of the records from offset {self.end} on may repeat records that were deleted"
        )
        return [*late, removed] if self.doubtful else late

    def take(self, header: BatchHeader) -> None:
        """Go on over the partition's next batch."""
        if self.is_final or not self._offset <= header.base_offset < self.end:
            return
        self._pass_to(header.base_offset)
        self._offset, intent = header.last_offset + 1, self.intent
        if header.producer_id != intent.producer_id or header.producer_epoch > intent.epoch:
            return
        index = (header.base_sequence - intent.sequence) & SEQUENCE_MASK
        count = index + header.last_offset_delta + 1
        if (
            header.producer_epoch == intent.epoch
            and 0 <= index - self.count <= self.removed
            and count <= intent.records
        ):
            self._extend(count)
        else:
            self.repeats.append(Range(header.base_offset, self._offset))

    def finish(self) -> bool:
        """Go on to the end, and count removed records by the leader's sequence number. Returns False if the leader
        has records that cannot be read yet."""
        self._pass_to(self.end)
        if self.repeats or (count := self._known_count) <= self.count:
            return True
        if count - self.count > self.removed:
            return False
        self._offset = (self.spans[-1].end if self.spans else self.intent.offset) + count - self.count
        self._extend(count)
        return True

    def _pass_to(self, offset: int) -> None:
        """Go on over offsets without a batch."""
        self.removed += max(0, offset - self._offset)
        self._offset = max(offset, self._offset)

    def _extend(self, count: int) -> None:
        """Count the records up to `count` as lying directly before the offset that was reached."""
        first = self._offset - (count - self.count)
        if self.spans and self.spans[-1].end == first:
            first = self.spans.pop().first
        self.spans += [Range(first, self._offset)] if count > self.count else []
        self.count, self.removed = count, 0


def find_written(
    cluster: Cluster, intents: Mapping[TopicPartition, Intent], deadline: Deadline
) -> dict[TopicPartition, WrittenRecords]:
    """Read the partitions from the intents' offsets on. The cluster's metadata must have the topics.

    A partition is left out while its leader has announced records that the replicas lack. Raises the errors of reading,
    which needs the right Read on the topics."""
    sequences = _next_sequences(cluster, intents, deadline)
    held = ranges(cluster, intents, False, deadline)
    found = {place: WrittenRecords(intent, held[place].end, sequences.get(place)) for place, intent in intents.items()}
    reader = SpanReader(cluster, _FETCH, deadline.timeout_s, skips_unreadable=True)
    starts = {place: max(held[place].first, intents[place].offset) for place in found if not found[place].is_final}
    reader.add({place: (start, held[place].end) for place, start in starts.items() if start < held[place].end})
    for event in reader.events():
        if isinstance(event, PartitionUnreadable):
            raise event.error
        if isinstance(event, Portion):
            for _, header, _ in event.walked:
                found[event.partition].take(header)
            if found[event.partition].is_final:
                reader.drop([event.partition])
    return {place: written for place, written in found.items() if written.finish()}


def await_written(
    cluster: Cluster, intents: Mapping[TopicPartition, Intent], deadline: Deadline
) -> dict[TopicPartition, WrittenRecords]:
    """As `find_written`, but waits for the replicas. Raises DeadlineExceeded."""
    found: dict[TopicPartition, WrittenRecords] = {}
    backoff = Backoff()
    while left := {place: intent for place, intent in intents.items() if place not in found}:
        found |= find_written(cluster, left, deadline)
        if lacking := left.keys() - found.keys():
            backoff.pause(deadline)
            if deadline.expired:
                topic, number = min(lacking)
                raise DeadlineExceeded(
                    f"the last records of partition {number} of topic {topic} were not replicated {deadline.limit}",
                    "repeat the command when the partition's replicas are in sync",
                )
    return found


def _next_sequences(
    cluster: Cluster, intents: Mapping[TopicPartition, Intent], deadline: Deadline
) -> dict[TopicPartition, int]:
    """Return the sequence number that each leader expects next, where it has the intent's producer and epoch."""
    if not cluster.offers("DescribeProducers"):
        return {}
    producers = producers_of(cluster, intents, deadline)
    for error in producers.failures.values():
        raise error
    return {
        state.place: state.last_sequence + 1
        for state in producers.states
        if (state.producer_id, state.producer_epoch) == intents[state.place][:2]
    }
