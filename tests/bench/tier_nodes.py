"""The two brokers of `tier.py`, each with a folder as its store, and the requests that fill and read their topics."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from bench.brokers import FLUSH, JVM, Broker, OurNode
from bench.wire import Conversation
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic
from support.ports import free_port

from logctl.tier.objects import MANIFEST
from logctl.wire import errors
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData

METADATA_PARTITIONS = 50
TASK_INTERVAL = "remote.log.manager.task.interval.ms"
SETTINGS = {
    TASK_INTERVAL: "200",
    "rlmm.config.remote.log.metadata.topic.num.partitions": str(METADATA_PARTITIONS),
    "log.initial.task.delay.ms": "100",
    "log.retention.check.interval.ms": "200",
    "log.segment.delete.delay.ms": "100",
}
PLUGIN_CACHE = {
    "rsm.config.fetch.chunk.cache.class": "io.aiven.kafka.tieredstorage.fetch.cache.MemoryChunkCache",
    "rsm.config.fetch.chunk.cache.size": str(128 << 20),
    "rsm.config.fetch.chunk.cache.prefetch.max.size": str(16 << 20),
}
"""The size of logctl's cache and of its read-ahead. By default the plugin reads a whole chunk for every fetch."""
TIERED = {"remote.storage.enable": "true", "local.retention.bytes": "1"}
PRODUCE_VERSION, FETCH_VERSION = 7, 12
TIMEOUT_S = 300
Note = Callable[[str, float], None]


@dataclass
class TieredBroker:
    """`admin` is set while the broker runs."""

    node: Broker
    store: Path
    admin: Any = None

    def __enter__(self) -> TieredBroker:
        self.node.start()
        self.admin = AdminClient({"bootstrap.servers": self.node.address})
        return self

    def __exit__(self, *_: object) -> None:
        self.admin = None
        self.node.stop()

    @property
    def data(self) -> Path:
        return self.node.directory / "data"

    def create(self, topic: str, partitions: int, configs: Mapping[str, str]) -> None:
        """Returns when every partition is served."""
        new = NewTopic(topic, partitions, 1, config={"retention.ms": "-1", **configs})
        self.admin.create_topics([new])[topic].result(TIMEOUT_S)
        request = fetch_request(topic, dict.fromkeys(range(partitions), 0), 1, wait_ms=0)
        with Conversation(self.node.address) as line:
            wait_for(lambda: all(one.error_code == errors.NONE for one in fetched(line, request)), f"topic {topic}")

    def delete(self, topic: str) -> None:
        self.admin.delete_topics([topic])[topic].result(TIMEOUT_S)

    def enable_tiering(self, topic: str) -> None:
        entries = [ConfigEntry(*pair, incremental_operation=AlterConfigOpType.SET) for pair in TIERED.items()]
        resource = ConfigResource(ConfigResource.Type.TOPIC, topic, incremental_configs=entries)
        self.admin.incremental_alter_configs([resource])[resource].result(TIMEOUT_S)

    def local_bases(self, topic: str, partition: int) -> list[int]:
        return sorted(int(path.stem) for path in (self.data / f"{topic}-{partition}").glob("*.log"))

    def wait_until_remote(self, topic: str, partitions: int) -> None:
        """Only the active segments are local."""
        wait_for(
            lambda: all(len(self.local_bases(topic, number)) == 1 for number in range(partitions)),
            f"the removal of the local segments of {topic}",
        )

    def objects(self, topic: str) -> list[str]:
        return [path.name for path in self.store.glob(f"{topic}-*/*/*")]

    def uploaded_segments(self, topic: str) -> int:
        return sum(name.endswith(MANIFEST) for name in self.objects(topic))


def tiered_broker(name: str, directory: Path) -> TieredBroker:
    """Not started yet. Neither broker flushes its logs."""
    store, settings = directory / "store", SETTINGS | FLUSH[name]["os"]
    store.mkdir(parents=True)
    if name == "logctl":
        url = {"remote.log.storage.url": store.as_uri()}
        return TieredBroker(OurNode(directory / "node", free_port(), settings | url), store)
    from support.clusters.aiven import aiven_node

    node = aiven_node(directory / "node", store, settings | PLUGIN_CACHE, quick=False)
    node.jvm_flags = JVM
    return TieredBroker(node, store)


def wait_for(condition: Callable[[], object], awaited: str) -> None:
    deadline_s = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < deadline_s, f"no end of waiting for {awaited}"
        time.sleep(0.02)


def produce_request(topic: str, partitions: int, batch: bytes) -> ProduceRequest:
    """The same batch for every partition."""
    data = [PartitionProduceData(number, batch) for number in range(partitions)]
    return ProduceRequest(acks=-1, timeout_ms=30_000, topic_data=[TopicProduceData(topic, partition_data=data)])


def check_produced(response: Any) -> None:
    codes = {one.error_code for one in response.responses[0].partition_responses}
    assert codes == {errors.NONE}, codes


def fetch_request(topic: str, offsets: Mapping[int, int], partition_bytes: int, wait_ms: int = 500) -> FetchRequest:
    wanted = [FetchPartition(number, -1, offset, -1, -1, partition_bytes) for number, offset in offsets.items()]
    topics = [FetchTopic(topic, partitions=wanted)]
    return FetchRequest(max_wait_ms=wait_ms, min_bytes=1, max_bytes=50 << 20, topics=topics)


def fetched(line: Conversation, request: FetchRequest) -> Any:
    """The partitions of the response."""
    return line.ask(request, FETCH_VERSION).responses[0].partitions
