"""A node with tiered storage and without sockets, threads or files. Its clock stands still unless a test moves it.

    node = TierNode()
    node.tiered()
    values = node.write(20)
    assert node.read() == values

Every step runs the node until it is idle, and fails if it never is.
"""

from __future__ import annotations

from collections import deque
from pathlib import Path
from random import Random
from typing import Any, Final

from support.fakes import configs
from support.fakes.assembled import Assembled
from support.fakes.group_node import GroupNode

from logctl.engine.simulation.disk import SimulatedDisk
from logctl.tier.identity import identity_key
from logctl.tier.store import ObjectMissing, StoredObject, StoreFault
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.describe_tiered_storage import DescribeTieredStorageRequest
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from logctl.wire.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import NewRecord, build_batch, iter_batches, iter_records, read_header

TOPIC: Final = "events"
INTERVAL_MS: Final = 30_000
BATCH_BYTES: Final = 270
"""Of `write`: three batches fill a segment."""


class DictStore:
    """As much of an `ObjectStore` as a node uses. `reads`: the key and position of each `get`. The objects that name
    a cluster are in `identities`, not in `content`."""

    url = "file:///bucket"

    def __init__(self) -> None:
        self.content: dict[str, bytes] = {}
        self.identities: set[str] = set()
        self.reads: list[tuple[str, int]] = []
        self.is_away = False

    def put(self, key, parts, size_bytes):
        self._reach()
        if key.startswith(identity_key("")):
            self.identities.add(key)
        else:
            self.content[key] = b"".join(parts)

    def get(self, key, position=0, length=None):
        size = self.size(key)
        self.reads.append((key, position))
        return self.content[key][position : size if length is None else position + length]

    def size(self, key):
        self._reach()
        if key not in self.content and key not in self.identities:
            raise ObjectMissing(self.url, key)
        return len(self.content.get(key, b""))

    def delete(self, keys):
        self._reach()
        for key in keys:
            self.content.pop(key, None)

    def objects(self, folder):
        return (StoredObject(key, self.size(key), 0) for key in self.content if key.startswith(f"{folder}/"))

    def named(self, suffix=".log"):
        return sorted(key for key in self.content if key.endswith(suffix))

    def start_offsets(self):
        return [int(key.rpartition("/")[2][:20]) for key in self.named()]

    def _reach(self):
        if self.is_away:
            raise StoreFault(f"{self.url} does not answer")


class QueuedJobs(deque):
    """A job runner whose jobs wait for the test."""

    start = deque.append

    def run_next(self):
        self.popleft().run(lambda size_bytes: None)()


class TierNode(GroupNode):
    """With `holds_jobs` no job ends, as with a store that hangs."""

    def __init__(self, **settings: str) -> None:
        self.asked = []
        self.store, self.jobs, self.holds_jobs = DictStore(), QueuedJobs(), False
        self.remote_storage = self.store, self.jobs
        given = {
            "remote.log.storage.url": self.store.url,
            "rlmm.config.remote.log.metadata.topic.num.partitions": "2",
            "transaction.state.log.num.partitions": "1",
            "log.retention.check.interval.ms": str(INTERVAL_MS),
            "log.initial.task.delay.ms": "0",
            **{name.replace("_", "."): value for name, value in settings.items()},
        }
        Assembled.__init__(self, Path("/data"), given, SimulatedDisk(Random(1)))

    def _open(self) -> None:
        self.jobs.clear()
        super()._open()
        if any(replica.is_held for replica in self.broker.replicas):
            self.run()  # a client would repeat its request until the remote segments are known

    def run(self, ms: int = 0) -> None:
        self.now_ms += ms
        for _ in range(500):
            self.broker.tick(self.now_ms)
            self.settle()
            deadline_ms = self.broker.next_deadline_ms()
            if self.jobs and not self.holds_jobs:
                self.jobs.run_next()
            elif deadline_ms is None or deadline_ms > self.now_ms:
                return
        raise AssertionError("the node does not become idle")

    def say(self, body: Any, version: int) -> Any:
        asked = self.send(body, version)
        self.run()
        return asked.answer

    def tiered(self, partitions: int = 1, **given: str) -> None:
        """Create the topic. By default only its active segment stays local."""
        usual = {"remote_storage_enable": "true", "local_retention_bytes": "1", "internal_segment_bytes": "1024"}
        configs.create(self, TOPIC, partitions, **usual | given)
        self.run()

    def configure(self, **given: str) -> None:
        configs.put(self, configs.TOPIC, TOPIC, **given)
        self.run()

    def log(self, partition: int = 0) -> Any:
        return self.broker.replicas.get(TOPIC, partition).log

    def append(self, batch: Any, partition: int = 0, topic: str = TOPIC) -> Any:
        data = [TopicProduceData(topic, partition_data=[PartitionProduceData(partition, batch)])]
        asked = self.send(ProduceRequest(acks=-1, topic_data=data), 9)
        self.settle()
        return asked.answer.responses[0].partition_responses[0]

    def write(self, count: int, partition: int = 0, timestamps: Any = None) -> list[bytes]:
        """One record a batch, with its offset as value; then one round of the tasks."""
        first = self.log(partition).end_offset
        values = [b"%0200d" % offset for offset in range(first, first + count)]
        for value, timestamp in zip(values, timestamps or [self.now_ms] * count, strict=True):
            assert not self.append(build_batch([NewRecord(None, value, (), timestamp)]), partition).error_code
        self.run(INTERVAL_MS)
        return values

    def fetch_request(self, offset: int, partitions: Any = (0,), max_bytes: int = 1 << 20, **options: Any) -> Any:
        asked = [FetchPartition(partition, -1, offset, partition_max_bytes=max_bytes) for partition in partitions]
        return FetchRequest(topics=[FetchTopic(TOPIC, bytes(16), asked)], **{"min_bytes": 1} | options)

    def fetch(self, offset: int, partition: int = 0, **options: Any) -> Any:
        """The partition's answer, if need be at the deadline of the request."""
        asked = self.send(self.fetch_request(offset, [partition], **options), 12)
        self.run()
        if asked.answer is None:
            self.run(500)
        return asked.answer.responses[0].partitions[0]

    def read(self, offset: int = 0, partition: int = 0, **options: Any) -> list[bytes]:
        """The values that a read_committed consumer gets. Raises WireError."""
        values, aborting = [], set()
        while offset < self.log(partition).end_offset:
            fetched = self.fetch(offset, partition, isolation_level=1, **options)
            if fetched.error_code != errors.NONE:
                raise WireError(fetched.error_code)
            assert fetched.records, f"nothing at offset {offset}"
            aborted, aborting = {(one.producer_id, one.first_offset) for one in fetched.aborted_transactions}, set()
            for batch in iter_batches(memoryview(bytes(fetched.records))):
                header = read_header(batch)
                begun = {one for one in aborted if one[1] <= header.last_offset}
                aborted, aborting = aborted - begun, aborting | {producer_id for producer_id, _ in begun}
                if header.is_control:
                    aborting.discard(header.producer_id)
                elif header.producer_id not in aborting:
                    values += [bytes(record.value) for record in iter_records(batch) if record.offset >= offset]
                offset = header.last_offset + 1
        return values

    def offset_request(self, timestamp: int, **options: Any) -> Any:
        topics = [ListOffsetsTopic(TOPIC, [ListOffsetsPartition(0, -1, timestamp)])]
        return ListOffsetsRequest(replica_id=-1, topics=topics, **options)

    def listed(self, timestamp: int) -> Any:
        return self.say(self.offset_request(timestamp), 11).topics[0].partitions[0]

    def described(self) -> Any:
        return self.say(DescribeTieredStorageRequest(None), 0)

    def state(self) -> Any:
        return self.described().topics[0].partitions[0]
