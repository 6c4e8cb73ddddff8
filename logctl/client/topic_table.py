"""A compacted topic with one partition as a table: many readers, and one writer at a time.

Theory of operation
-------------------
Readers use read_committed. They load the topic to its end, and then follow it; `position` is the next offset.

All writers of a table share one transactional id. Opening a `TableWriter` takes a new epoch of that id: the coordinator
ends the previous writer's transaction and refuses its further writes, however long that writer was paused. The new
writer then writes any record, and waits until its reader has passed that record. From then on its reader's table is
complete: if a later write succeeds, no other writer has written in between. No step depends on a clock.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Final

from logctl.client.admin.cluster import topic_operations
from logctl.client.admin.configs import Entity, describe_settings
from logctl.client.admin.topics import TopicCreation, create_topics
from logctl.client.consuming.read_errors import LogTruncated, TopicCreatedAgain
from logctl.client.consuming.span_reader import Portion, SpanReader, fetch_options
from logctl.client.deadline import Backoff, Deadline, now_ms
from logctl.client.names import check_name
from logctl.client.positions import Range, list_offsets, ranges
from logctl.client.producing.producer import ProduceOptions, Producer
from logctl.client.producing.transaction_requests import NO_IDENTITY, TransactionRequests
from logctl.client.producing.transactions import TransactionalProducer
from logctl.client.routing import Cluster, refusal
from logctl.common.advice import Command
from logctl.common.errors import Cancelled, DeadlineExceeded, LogctlError, OperationFailed, UsageError
from logctl.common.system.clocks import boot_time_s
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.record_list import read_records
from logctl.wire.records import NewRecord, Record
from logctl.wire.special_timestamps import LATEST

TIMEOUT_S: Final = 10.0
"""For each step."""
_REPLICAS: Final = 3
_WRITE_BIT: Final = 1 << 4
"""Among the authorized operations."""
_TRANSACTION_TIMEOUT_MS: Final = 30_000
_MIN_ABSENCE_S: Final = 60.0


class UnsuitableTopic(UsageError):
    """The topic would lose or reorder the table's records, or is no longer the topic that was loaded."""


class RecordsLost(UnsuitableTopic):
    """The topic no longer has records that the reader has read."""


class TableOutdated(OperationFailed):
    """The reader may have missed changes, and must load the table again."""


def create_table(
    cluster: Cluster,
    topic: str,
    deadline: Deadline,
    settings: Mapping[str, str] | None = None,
    least_replicas: int = 1,
    preferred: Mapping[str, str] | None = None,
) -> bool:
    """Create the topic unless it exists, with a replica on up to three brokers, or with `least_replicas` if these are
    more. While the cluster refuses the settings, the last of the `preferred` settings is left out. Returns whether the
    topic was created."""
    check_name(topic)
    metadata = cluster.refresh(deadline, (topic,))
    if metadata.topics[0].error_code != errors.UNKNOWN_TOPIC_OR_PARTITION:
        return False
    configs = {"cleanup.policy": "compact", "unclean.leader.election.enable": "false", **(settings or {})}
    replicas = max(least_replicas, min(_REPLICAS, len(metadata.brokers)))
    optional = list((preferred or {}).items())
    for count in range(len(optional), -1, -1):
        creation = TopicCreation(topic, 1, replicas, configs | dict(optional[:count]))
        result = create_topics(cluster, [creation], deadline)[topic]
        if not (isinstance(result, LogctlError) and result.kafka_name in ("POLICY_VIOLATION", "INVALID_CONFIG")):
            break
    if isinstance(result, LogctlError) and result.kafka_name != "TOPIC_ALREADY_EXISTS":
        raise result
    backoff = Backoff(0.01)
    while cluster.refresh(deadline, (topic,)).topics[0].error_code and not deadline.expired:
        backoff.pause(deadline)
    return not isinstance(result, LogctlError)


def check_table(cluster: Cluster, topic: str, topic_id: bytes | None, deadline: Deadline) -> float:
    """Returns how long the topic keeps tombstones, in seconds. Raises UnsuitableTopic, and the cluster's refusals."""
    if error := partitions_error(topic, _count_partitions(cluster, topic, topic_id, deadline)):
        raise error
    names = ("cleanup.policy", "delete.retention.ms")
    values = {
        config.name: config.value for config in describe_settings(cluster, Entity("topic", topic), deadline, names)
    }
    if error := policy_error(topic, values.get("cleanup.policy")):
        raise error
    return int(values.get("delete.retention.ms") or 0) / 1000


def partitions_error(topic: str, partitions: int) -> UnsuitableTopic | None:
    """Returns the error for a number of partitions that a table cannot have."""
    if partitions == 1:
        return None
    return UnsuitableTopic(
        f"topic {topic} has {partitions} partitions, but must have one, to keep all its records in order",
        f"replace {topic} with a topic that has one partition; for a schema registry, move the schemas to the new "
        f"topic with {Command('schema export')} and {Command('schema import')}",
    )


def policy_error(topic: str, policy: str | None) -> UnsuitableTopic | None:
    """Returns the error for a cleanup.policy that a table cannot have."""
    if {name.strip() for name in (policy or "").split(",")} == {"compact"}:
        return None
    return UnsuitableTopic(
        f"topic {topic} has cleanup.policy={policy}, so retention would delete its records",
        f"run {Command(t'topic alter {topic} --config cleanup.policy=compact')}",
    )


def _count_partitions(cluster: Cluster, topic: str, topic_id: bytes | None, deadline: Deadline) -> int:
    [found] = cluster.refresh(deadline, (topic,)).topics
    if found.error_code:
        raise refusal(f"topic {topic}", found.error_code, name=topic)
    _check_topic_id(cluster, topic, topic_id)
    return len(found.partitions)


def _check_topic_id(cluster: Cluster, topic: str, topic_id: bytes | None) -> None:
    if topic_id is not None and cluster.topic_ids.get(topic, topic_id) != topic_id:
        raise _created_again(topic)


def _created_again(topic: str) -> RecordsLost:
    return RecordsLost(f"topic {topic} was deleted and created again")


def table_end(cluster: Cluster, topic: str, deadline: Deadline) -> int:
    """The position at which a reader has all committed records."""
    if (topic, 0) not in cluster.leaders:
        cluster.refresh(deadline, (topic,))
    return list_offsets(cluster, {(topic, 0): LATEST}, True, deadline)[topic, 0]


@dataclass
class TableCursor:
    """The next offset of a topic with one partition, and the leader epoch of the batch before that offset. With the
    epoch, a later read notices a truncation in between, also if the log has grown again."""

    topic: str
    committed: bool = True
    offset: int = 0
    epoch: int = -1
    notes_aborted: bool = False
    aborted: tuple[Record, ...] = ()
    """With `notes_aborted`: the records of aborted transactions whose keys have no later committed record."""
    cover: NewRecord | None = None
    """The only record that the table's writers write outside a transaction (see `TableWriter.cover_marker`)."""
    foreign_offset: int = -1
    """With `cover`: the end of the last batch that no TableWriter wrote, as its last record's offset."""

    def read(
        self, cluster: Cluster, held: Range, stop: int | None, timeout_s: float, on_turn: Callable[[], None]
    ) -> Iterator[Sequence[Record] | None]:
        """Yields the records of each batch up to `stop`, with the cursor behind them, and None when the partition was
        disturbed. `held`: the log's start and high watermark. Raises RecordsLost, and as `SpanReader.events`."""
        if held.end < self.offset:
            raise self._lost_from(held.end)
        reader = SpanReader(cluster, fetch_options(committed=self.committed), timeout_s)
        reader.on_turn = on_turn
        epoch = self.epoch if self.offset >= held.first else -1
        reader.add({(self.topic, 0): (max(self.offset, held.first), stop)}, epoch)
        try:
            for event in reader.events():
                if not isinstance(event, Portion):
                    yield None
                    continue
                if self.notes_aborted:
                    self._note_aborted(event)
                for records, header in reader.records(event):
                    if self.aborted:
                        self._forget_replaced(records)
                    if self.cover and not header.is_transactional:
                        self._note_foreign(records, self.cover)
                    if records:
                        self.offset, self.epoch = records[-1].offset + 1, header.leader_epoch
                        yield records
                self.offset, self.epoch = event.until, event.epoch
        except LogTruncated as error:
            raise self._lost_from(error.offset) from error
        except TopicCreatedAgain as error:
            raise _created_again(self.topic) from error

    def _note_aborted(self, portion: Portion) -> None:
        for batch, header, is_committed in portion.walked:
            if not (is_committed or header.is_control) and portion.since <= header.base_offset < portion.until:
                with suppress(WireError):
                    self.aborted += tuple(read_records(batch))

    def _note_foreign(self, records: Sequence[Record], cover: NewRecord) -> None:
        if any(record.key != cover.key or record.value != cover.value for record in records):
            self.foreign_offset = records[-1].offset

    def _forget_replaced(self, records: Sequence[Record]) -> None:
        offsets = {record.key: record.offset for record in records}
        self.aborted = tuple(record for record in self.aborted if record.offset > offsets.get(record.key, -1))

    def _lost_from(self, offset: int) -> RecordsLost:
        last = max(offset, self.offset - 1)
        return RecordsLost(f"topic {self.topic} has lost the records from offset {offset} to {last}")


class TableReader:
    """Belongs to one thread, but for `inspect`.

    Its methods raise Cancelled when `lifetime` is cancelled, RecordsLost, and the cluster's errors."""

    def __init__(
        self,
        topic: str,
        lifetime: Deadline,
        clock: Callable[[], float] = boot_time_s,
        *,
        notes_aborted: bool = False,
        cover: NewRecord | None = None,
    ) -> None:
        self.topic = topic
        self.topic_id: bytes | None = None
        self.start_offset = 0
        """When reading began."""
        self._cursor = TableCursor(topic, notes_aborted=notes_aborted, cover=cover)
        self._live_offsets: dict[bytes, int] = {}
        """The last record of each key that has a value. Compaction removes none of them."""
        self._lifetime = lifetime
        self._clock = clock
        self._last_read_s = 0.0
        self._tombstone_retention_s = 0.0

    @property
    def position(self) -> int:
        return self._cursor.offset

    @property
    def aborted(self) -> Sequence[Record]:
        """As in TableCursor. Any thread may ask."""
        return self._cursor.aborted

    @property
    def foreign_offset(self) -> int:
        """As in TableCursor. Any thread may ask."""
        return self._cursor.foreign_offset

    def load(self, cluster: Cluster) -> Iterator[Record]:
        """All records from the beginning to the present end."""
        self._cursor = replace(self._cursor, offset=0, epoch=-1, aborted=())
        self._live_offsets, self._last_read_s = {}, self._clock()
        for records in self._read(cluster, lambda: self._check(cluster), to_end=True):
            self._note_offsets(records or ())
            yield from records or ()

    def follow(self, cluster: Cluster, on_progress: Callable[[Sequence[Record], int], None]) -> None:
        """Call `on_progress` with new records and the position behind them; at least once a second, with none.

        Returns when the partition was disturbed; call it again then. Raises TableOutdated."""

        def advance(records: Sequence[Record] = ()) -> None:
            self._check(cluster)
            self._note_offsets(records)
            on_progress(records, self.position)

        for records in self._read(cluster, advance, to_end=False):
            if records is None:
                return
            advance(records)

    def inspect(self, cluster: Cluster, deadline: Deadline) -> None:
        """Raises UnsuitableTopic if the topic has changed since it was loaded. A trim is RecordsLost only if it has
        passed a live record, because compaction may move the start offset too."""
        _count_partitions(cluster, self.topic, self.topic_id, deadline)
        first, end = ranges(cluster, [(self.topic, 0)], True, deadline)[self.topic, 0]
        if first and self.position >= end and first > min(self._live_offsets.copy().values(), default=first):
            raise RecordsLost(f"topic {self.topic} was trimmed, and has lost its records before offset {first}")
        self._tombstone_retention_s = check_table(cluster, self.topic, self.topic_id, deadline)

    def _note_offsets(self, records: Iterable[Record]) -> None:
        for record in records:
            if record.key is not None and record.value is not None:
                self._live_offsets[record.key] = record.offset
            elif record.key is not None:
                self._live_offsets.pop(record.key, None)

    def _read(
        self, cluster: Cluster, on_turn: Callable[[], None], *, to_end: bool
    ) -> Iterator[Sequence[Record] | None]:
        deadline, partition = Deadline(TIMEOUT_S, whole=self._lifetime), (self.topic, 0)
        if self.topic_id is None:
            self._tombstone_retention_s = check_table(cluster, self.topic, None, deadline)
        else:
            _count_partitions(cluster, self.topic, self.topic_id, deadline)
        self.topic_id = cluster.topic_ids[self.topic]
        held = ranges(cluster, [partition], False, deadline)[partition]
        self.start_offset = held.first
        stop = table_end(cluster, self.topic, deadline) if to_end else None
        return self._cursor.read(cluster, held, stop, TIMEOUT_S / 2, on_turn)

    def _check(self, cluster: Cluster) -> None:
        if self._lifetime.cancelled:
            raise Cancelled(f"reading topic {self.topic} was cancelled by a request to stop")
        _check_topic_id(cluster, self.topic, self.topic_id)
        if self._clock() - self._last_read_s > max(_MIN_ABSENCE_S, self._tombstone_retention_s):
            raise TableOutdated(
                f"topic {self.topic} was not read for longer than its delete.retention.ms, "
                "so tombstones may have been removed before they were read"
            )
        self._last_read_s = self._clock()


class TableWriter:
    """Opening fences all earlier writers. After any error the writer must be replaced. Belongs to one thread."""

    def __init__(self, cluster: Cluster, topic: str, transactional_id: str, deadline: Deadline) -> None:
        self._cluster = cluster
        self._topic = topic
        self._transactions = TransactionalProducer(
            cluster, transactional_id, ProduceOptions(timeout_s=TIMEOUT_S), now_ms, _TRANSACTION_TIMEOUT_MS
        )
        self._transactions.init(deadline)
        self._producer = self._transactions.topic(topic, deadline)
        self._plain_producer: Producer | None = None

    @property
    def has_predecessor(self) -> bool:
        """Whether the coordinator knew the transactional id already."""
        return self._transactions.identity[1] > 0

    def write(self, entries: Iterable[tuple[bytes, bytes | None]]) -> int:
        """Write all entries or none; a value of None deletes its key. Returns the position at which a reader has them.

        Raises CommitUnknown if they may have been written; after other errors they were not."""
        self._transactions.begin()
        for number, (key, value) in enumerate(entries, 1):
            self._producer.add(NewRecord(key, value), number, 0)
        self._transactions.flush()
        offsets = self._producer.tally.offsets
        if 0 not in offsets:
            raise OperationFailed(
                f"the broker acknowledged records of topic {self._topic} without their offsets, "
                "so the transaction that wrote them was not committed"
            )
        position = offsets[0][1] + 1
        self._transactions.commit()
        return position

    def cover_marker(self, position: int, record: NewRecord) -> None:
        """Write a record outside a transaction, behind the commit marker of the write that returned `position`. It is
        for readers of other programs that wait for a record at the last offset. No epoch fences this write."""
        deadline, backoff = Deadline(TIMEOUT_S), Backoff(0.002)
        while table_end(self._cluster, self._topic, deadline) < position:  # the marker follows the commit's response
            backoff.pause(deadline)
            if deadline.expired:
                raise DeadlineExceeded(f"topic {self._topic} got no commit marker within {TIMEOUT_S:g} s")
        if self._plain_producer is None:
            options = ProduceOptions(timeout_s=TIMEOUT_S, idempotent=False)
            self._plain_producer = Producer(self._cluster, self._topic, options, now_ms)
            self._plain_producer.open(deadline)
        tally = self._plain_producer.tally
        self._plain_producer.add(record, 1, 0)
        self._plain_producer.flush()
        if tally.acknowledged < tally.taken:
            raise OperationFailed(f"topic {self._topic} did not take a record: {'; '.join(tally.failures)}")


def check_write_rights(cluster: Cluster, topic: str, transactional_id: str, deadline: Deadline) -> None:
    """Raises AccessDenied if a TableWriter would be refused. The present writer is not fenced: the coordinator checks
    the right first, and then refuses a transaction timeout of 0."""
    with suppress(OperationFailed):
        TransactionRequests(cluster, transactional_id).init_producer_id(0, NO_IDENTITY, deadline)
    operations = topic_operations(cluster, [topic], deadline)[topic]
    if operations > 0 and not operations & _WRITE_BIT:
        raise refusal(f"topic {topic}", errors.TOPIC_AUTHORIZATION_FAILED, name=topic)
