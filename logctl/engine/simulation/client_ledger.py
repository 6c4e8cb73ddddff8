"""What nodes have acknowledged to their clients, and the comparison with the logs and metadata of a restarted node.

The message of `InvariantViolation` begins with the name of the invariant:

- *acknowledged*: a record acknowledged with acks=all is there, once, at its offset, however the node ended;
- *written*: one acknowledged with acks=1 is there as long as the page cache was kept and no disk failed;
- *shown*: records that a consumer has read do not change, and the high watermark does not fall;
- *dense*: the offsets of a log have no gaps; *once*: no value is in it twice; *known*: every value was sent by a
  producer;
- *metadata*: topics, their ids, partitions and configs are as acknowledged; a deleted topic does not return;
- *ids*: no producer id and no topic id is assigned twice;
- *deleted*: only records that a client asked to delete are deleted, and they do not return;
- *commits*: the committed offset of a group never moves back, nor to an offset that was never committed.

An operation without a response may have happened or not. The next restart decides it.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import Any, NamedTuple

Partition = tuple[bytes, int]
"""(topic id, partition)."""


class InvariantViolation(AssertionError):
    """The message begins with the invariant's name."""


@dataclass(slots=True)
class ExpectedTopic:
    """`configs`: the values allowed for each name; one value once the last change was answered."""

    name: str
    topic_id: bytes
    partitions: int
    configs: dict[str, set[str]] = field(default_factory=dict)
    may_be_gone: bool = False
    replica_count: int = 1
    lossy: bool = False
    """An unclean election was requested: nothing is guaranteed about its records any more."""

    def check(self, image: Any, invariant: str) -> None:
        """Compare the topic with the metadata image. A violation has the name `invariant`."""
        found = image.topics.get(self.name)
        ensure(found is not None, f"{invariant}: topic {self.name} is missing, though its creation was acknowledged")
        ensure(found.topic_id == self.topic_id, f"{invariant}: the id of topic {self.name} has changed")
        ensure(
            len(found.partitions) == self.partitions,
            f"{invariant}: topic {self.name} has {len(found.partitions)} partitions; expected {self.partitions}",
        )
        configs = image.topic_configs(self.name)
        for name, acceptable in self.configs.items():
            value = configs.get(name, "")
            ensure(
                value in acceptable,
                f"{invariant}: config {name} of topic {self.name} is {value!r}, but after the config changes that "
                f"the simulated clients requested it must be one of {sorted(acceptable)}",
            )


class ProducedRecord(NamedTuple):
    """One record sent. `outcome`: "ok", "fail" (certainly not written) or "info" (unknown)."""

    process: str
    partition: Partition
    value: int
    began_s: float
    ended_s: float
    outcome: str
    offset: int | None
    acks: int


class ConsumedRecords(NamedTuple):
    process: str
    partition: Partition
    records: tuple[tuple[int, int], ...]
    final: bool


def ensure(condition: bool, message: str) -> None:
    if not condition:
        raise InvariantViolation(message)


class ClientLedger:
    """The clients add what they have sent and received."""

    def __init__(self) -> None:
        self.acknowledged: dict[Partition, dict[int, int]] = {}
        self.written: dict[Partition, dict[int, int]] = {}
        self.shown: dict[Partition, dict[int, int]] = {}
        self.shown_end: dict[Partition, int] = {}
        self.sent: dict[Partition, set[int]] = {}
        self.topics: dict[str, ExpectedTopic] = {}
        self.perhaps: dict[str, int] = {}
        """Topics whose creation was not answered, with their number of partitions."""
        self.gone: set[bytes] = set()
        self.producer_ids: set[int] = set()
        self.topic_ids: set[bytes] = set()
        self.committed: dict[tuple[str, int], int] = {}
        self.attempted: dict[tuple[str, int], int] = {}
        self.cut_at_most: dict[Partition, int] = {}
        """The highest offset of a DeleteRecords request, answered or not."""
        self.cut_at_least: dict[Partition, int] = {}
        """The highest offset of a DeleteRecords request that was answered without an error."""
        self.history: list[ProducedRecord | ConsumedRecords] = []

    # Sent and received by clients.

    def certain(self) -> list[ExpectedTopic]:
        """Topics that exist for certain."""
        return [topic for topic in self.topics.values() if not topic.may_be_gone]

    def is_lossy(self, partition: Partition) -> bool:
        return any(topic.lossy for topic in self.topics.values() if topic.topic_id == partition[0])

    def spread(self, topic: ExpectedTopic) -> None:
        """It may have several replicas from now on, so acks=1 no longer guarantees anything."""
        topic.replica_count = max(topic.replica_count, 2)
        for number in range(topic.partitions):
            self.written.pop((topic.topic_id, number), None)

    def replica_count(self, partition: Partition) -> int:
        """The number of its replicas."""
        return next((topic.replica_count for topic in self.topics.values() if topic.topic_id == partition[0]), 1)

    def name_of(self, partition: Partition) -> str:
        names = (topic.name for topic in self.topics.values() if topic.topic_id == partition[0])
        return f"{next(names, partition[0].hex())}-{partition[1]}"

    def sending(self, partition: Partition, values: list[int]) -> None:
        self.sent.setdefault(partition, set()).update(values)

    def answered(self, partition: Partition, base_offset: int, values: list[int], acks: int) -> None:
        if self.is_lossy(partition) or (acks != -1 and self.replica_count(partition) > 1):
            return  # the next leader need not have it, and a deposed one still accepts such writes
        ledger = self.acknowledged if acks == -1 else self.written
        mine = ledger.setdefault(partition, {})
        for offset, value in enumerate(values, base_offset):
            other = mine.setdefault(offset, value)
            ensure(
                other == value,
                f"acknowledged: {self.name_of(partition)} assigned offset {offset} to two records, with the values "
                f"{other} and {value}",
            )
        self._as_shown(partition, list(enumerate(values, base_offset)), remember=False)

    def seen(self, partition: Partition, records: list[tuple[int, int]], high_watermark: int) -> None:
        """A consumer has received these records, and this high watermark."""
        if self.is_lossy(partition):
            return
        name = self.name_of(partition)
        offsets = [offset for offset, _ in records]
        ensure(
            not offsets or offsets[-1] < high_watermark,
            f"shown: a consumer of {name} got offsets {offsets}, not all below the high watermark {high_watermark}",
        )
        self._as_shown(partition, records, remember=True)
        self.shown_end[partition] = max(self.shown_end.get(partition, 0), high_watermark)

    def _as_shown(self, partition: Partition, records: list[tuple[int, int]], *, remember: bool) -> None:
        mine = self.shown.setdefault(partition, {})
        for offset, value in records:
            other = mine.setdefault(offset, value) if remember else mine.get(offset, value)
            ensure(
                other == value,
                f"shown: a consumer read the value {other} at offset {offset} of {self.name_of(partition)}, which now "
                f"holds the value {value}",
            )

    def new_producer(self, producer_id: int) -> None:
        ensure(producer_id not in self.producer_ids, f"ids: producer id {producer_id} was handed out twice")
        self.producer_ids.add(producer_id)

    def created(self, name: str, topic_id: bytes, partitions: int, replica_count: int = 1) -> None:
        ensure(topic_id not in self.topic_ids, f"ids: topic id {topic_id.hex()} was handed out twice")
        self.topic_ids.add(topic_id)
        self.topics[name] = ExpectedTopic(name, topic_id, partitions, replica_count=replica_count)

    def deleted(self, name: str) -> None:
        self.gone.add(self.topics.pop(name).topic_id)

    def commit_answered(self, group: str, partition: int, offset: int) -> None:
        self.committed[group, partition] = max(self.committed.get((group, partition), -1), offset)

    def commit_found(self, group: str, partition: int, offset: int, least: int | None = None) -> None:
        """`least`: what was committed when the offset was requested, if others may have committed since."""
        key = group, partition
        if least is None:
            least = self.committed.get(key, -1)
        most = self.attempted.get(key, -1)
        ensure(
            least <= offset <= most,
            f"commits: group {group} has committed offset {offset} for orders-{partition}; expected {least}..{most}",
        )
        if offset >= 0:
            self.committed[key] = max(offset, self.committed.get(key, -1))

    def page_cache_lost(self) -> None:
        """The power or a disk failed: records acknowledged with acks=1 may be lost."""
        self.written.clear()

    # After a restart.

    def check(self, broker: Any) -> None:
        """Compare all topics and logs. Operations without a response are decided by what is found."""
        self._check_topics(broker.metadata.image)
        for topic in self.topics.values():
            for number in range(topic.partitions):
                replica = broker.replicas.get(topic.name, number)
                ensure(replica is not None, f"metadata: the restarted node has no log for {topic.name}-{number}")
                self.check_log((topic.topic_id, number), replica)

    def _check_topics(self, image: Any) -> None:
        for name, partitions in self.perhaps.items():
            found = image.topics.get(name)
            if found is not None:
                self.created(name, found.topic_id, partitions)
        self.perhaps.clear()
        for topic in list(self.topics.values()):
            found = image.topics.get(topic.name)
            if found is None and topic.may_be_gone:
                self.deleted(topic.name)
                continue
            topic.check(image, "metadata")
            topic.may_be_gone = False
            topic.configs = {name: {image.topic_configs(topic.name).get(name, "")} for name in topic.configs}
        for name, found in image.topics.items():
            ensure(found.topic_id not in self.gone, f"metadata: deleted topic {name} has reappeared")
            ensure(
                name in self.topics or name.startswith("__"), f"metadata: topic {name} exists, but no client created it"
            )

    def check_log(self, partition: Partition, replica: Any, *, settled: bool = True) -> None:
        """Compare the log of a partition with what clients have sent and received. Not `settled`: its leader has just
        been elected, so its high watermark may still be low."""
        name = self.name_of(partition)
        records = read_all(replica.log)
        offsets = [offset for offset, _ in records]
        start, end = replica.log.start_offset, replica.log.end_offset
        ensure(
            offsets == list(range(start, end)), f"dense: {name} holds offsets {offsets}; expected {start}..{end - 1}"
        )
        cut = self.cut_at_most.get(partition, 0)
        ensure(
            start <= cut,
            f"deleted: {name} begins at offset {start}, but deletion was requested only below offset {cut}",
        )
        twice = [value for value, count in Counter(value for _, value in records).items() if count > 1]
        ensure(not twice, f"once: partition {name} holds duplicates of the records with the values {twice}")
        unknown = {value for _, value in records} - self.sent.get(partition, set())
        ensure(not unknown, f"known: {name} holds the record values {unknown}, which no producer sent")
        if self.is_lossy(partition):
            return
        gone = self.cut_at_least.get(partition, 0)
        ensure(
            start >= gone,
            f"deleted: {name} begins at offset {start}, though the records below offset {gone} were deleted",
        )
        found = dict(records)
        for invariant, ledger in (
            ("acknowledged", self.acknowledged),
            ("written", self.written),
            ("shown", self.shown),
        ):
            for offset, value in ledger.get(partition, {}).items():
                there = found.get(offset)
                ensure(
                    there == value or offset < start,
                    f"{invariant}: offset {offset} of {name} held the value {value}, but now holds {there} (log end "
                    f"offset {end})",
                )
        shown_end = self.shown_end.get(partition, 0)
        known_end = replica.high_watermark if settled else end
        ensure(
            known_end >= shown_end,
            f"shown: {name} ends at offset {known_end}, but a consumer got the high watermark {shown_end}",
        )
        self.history.append(ConsumedRecords("restart", partition, tuple(records), False))


def read_all(log: Any) -> list[tuple[int, int]]:
    """(offset, value) of every record, read as a fetch reads them."""
    from logctl.wire.records import iter_batches, iter_records

    records: list[tuple[int, int]] = []
    position = log.start_offset
    while position < log.end_offset:
        found = log.read(position, 1 << 16, log.end_offset, True)
        ensure(
            found.file is not None and found.length > 0,
            f"dense: a read of {log.name} at offset {position}, below the log end offset, returned no records",
        )
        for batch in iter_batches(memoryview(found.file.pread(found.length, found.position))):
            records += [(one.offset, int(one.value or b"-1")) for one in iter_records(batch) if one.offset >= position]
        position = records[-1][0] + 1
    return records
