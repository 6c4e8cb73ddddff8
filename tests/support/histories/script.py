"""The means of a scripted history: raw requests to one node, and a transcript with a line for each answer.

    @history
    def a_record_is_delivered(script: Script) -> None: ...

A history uses short names. On the node they have the history's prefix, so that histories can run at the same time. A
line leaves out what an engine makes up: ids, addresses, sentences, the order of lists, and fields with their default.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from time import time
from typing import Any

from support.clusters.engines import Node
from support.fakes.live_server import Client
from support.waiting import wait_until

from logctl.wire import errors
from logctl.wire.messages import incremental_alter_configs as incremental
from logctl.wire.messages.create_partitions import CreatePartitionsRequest, CreatePartitionsTopic
from logctl.wire.messages.create_topics import CreatableTopic, CreatableTopicConfig, CreateTopicsRequest
from logctl.wire.messages.delete_groups import DeleteGroupsRequest
from logctl.wire.messages.delete_records import DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic
from logctl.wire.messages.delete_topics import DeleteTopicsRequest
from logctl.wire.messages.describe_configs import DescribeConfigsRequest, DescribeConfigsResource
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from logctl.wire.messages.list_groups import ListGroupsRequest
from logctl.wire.messages.metadata import MetadataRequest, MetadataRequestTopic
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import NewRecord, Record, build_batch, iter_batches, iter_records, read_header
from logctl.wire.schema import Message

History = Callable[["Script"], None]

SETTINGS = {
    "offsets.topic.num.partitions": "2",
    "transaction.state.log.num.partitions": "1",
    "share.coordinator.state.topic.num.partitions": "1",
    "log.cleaner.backoff.ms": "100",
    "group.initial.rebalance.delay.ms": "0",
    "group.consumer.assignment.interval.ms": "0",
    "group.share.assignment.interval.ms": "0",
    "group.share.assignor.offload.enable": "false",
    "group.share.min.record.lock.duration.ms": "1000",
    "group.share.min.session.timeout.ms": "1000",
    "group.share.min.heartbeat.interval.ms": "100",
    "group.share.max.size": "5",
    "group.share.max.share.sessions": "100",
    "group.streams.assignment.interval.ms": "0",
    "group.streams.assignor.offload.enable": "false",
    "group.streams.initial.rebalance.delay.ms": "0",
    "group.streams.min.session.timeout.ms": "1000",
    "group.streams.min.heartbeat.interval.ms": "100",
    "group.streams.max.size": "5",
}
"""Of the node. Assignments are there when a heartbeat is answered, and all share state is in one log."""
TOPIC, BROKER, GROUP = 2, 4, 32
UNKNOWN_TOPIC_ID = b"?" * 16
TIMEOUT_S = 30.0

HISTORIES: dict[str, History] = {}
NODE_WIDE: dict[str, History] = {}
"""Histories that change the whole node. They run alone, in this order, after all others."""

_LEFT_OUT = {"throttle_time_ms", "status_detail", "client_host", "documentation"}


def history(function: History) -> History:
    assert function.__name__ not in HISTORIES
    HISTORIES[function.__name__] = function
    return function


def node_wide_history(function: History) -> History:
    NODE_WIDE[function.__name__] = function
    return function


def error_name(code: int) -> str:
    return errors.describe(code).name


def label(*words: object, **options: object) -> str:
    return " ".join(
        [*(str(word) for word in words if word != ""), *(f"{key}={value}" for key, value in options.items())]
    )


class Peer:
    """A node, and what all histories on the node share."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.port = int(node.address.rpartition(":")[2])
        self.lock = threading.Lock()
        self.settle: Callable[[], None] = lambda: None


class Script:
    """One run of a history on one node."""

    def __init__(self, peer: Peer, prefix: str) -> None:
        self.peer = peer
        self.lines: list[str] = []
        self.topic_ids: dict[str, bytes] = {}
        self._prefix = f"{prefix}-"
        self._topic_names = {UNKNOWN_TOPIC_ID: "?"}
        self._clients: list[Client] = []
        self._barriers = 0
        self.client = self.connect()

    def connect(self) -> Client:
        client = Client(self.peer.port)
        client.sock.settimeout(TIMEOUT_S)
        self._clients.append(client)
        return client

    def close(self) -> None:
        for client in self._clients:
            client.close()

    def name(self, short_name: str) -> str:
        """Return the name on the node. Empty and internal names stay, and so does the prefix of dead-letter queues."""
        if not short_name.strip() or short_name.startswith("__"):
            return short_name
        return f"dlq.{self.name(short_name[4:])}" if short_name.startswith("dlq.") else self._prefix + short_name

    def topic_id(self, topic: str) -> bytes:
        return self.topic_ids.get(topic, UNKNOWN_TOPIC_ID)

    # The transcript.

    def note(self, request: str, answer: object) -> None:
        self.lines.append(f"{request} -> {self.text(answer) or 'ok'}")

    def ask(self, request: str, body: Message, version: int) -> Any:
        """Send a request, and write down the whole response."""
        try:
            response = self.client.ask(body, version)
        except TimeoutError:
            self.client, response = self.connect(), "no response"
        self.note(request, response)
        return response

    def text(self, value: Any) -> str:
        """Return a response, or a part of a response, as the transcript shows it."""
        if isinstance(value, list):
            items = (f"({self.text(item)})" if hasattr(item, "fields") else self.text(item) for item in value)
            return f"[{' '.join(sorted(items))}]"
        if isinstance(value, bytes | memoryview):
            return self._topic_names.get(bytes(value)) or bytes(value).hex()
        if not hasattr(value, "fields"):
            return str(value).replace(self._prefix, "")
        defaults, words = type(value)(), []
        for name in (entry.name for entry in value.fields):
            content = getattr(value, name)
            if name in _LEFT_OUT or name.endswith("error_message") or content == getattr(defaults, name):
                continue
            if name == "error_code":
                words.append(error_name(content))
            else:
                words.append(
                    f"{name}=({self.text(content)})" if hasattr(content, "fields") else f"{name}={self.text(content)}"
                )
        return " ".join(words)

    @contextmanager
    def unrecorded(self) -> Iterator[None]:
        length = len(self.lines)
        yield
        del self.lines[length:]

    def until[Result](self, step: Callable[[], Result], condition: Callable[[Result], object]) -> Result:
        """Repeat a step until its result meets the condition. Only the last attempt is written down."""
        length, results = len(self.lines), []

        def attempt() -> object:
            del self.lines[length:]
            results[:] = [step()]
            return condition(results[0])

        wait_until(attempt, "a condition", TIMEOUT_S)
        return results[0]

    # Metadata.

    def apply_metadata(self) -> None:
        """Wait until the whole broker has the changes so far: a second change shows only after that."""
        key = "consumer.session.timeout.ms"
        with self.unrecorded():
            for _ in range(2):
                self._barriers += 1
                value = str(45_000 + self._barriers)
                assert self.alter_configs("barrier", {key: value}) == errors.NONE
                self.until(lambda: self.configs("barrier", key), lambda configs, value=value: configs[0].value == value)

    def create_topic(self, topic: str, partitions: int = 1, configs: Mapping[str, str] | None = None) -> None:
        entries = [CreatableTopicConfig(*pair) for pair in (configs or {}).items()]
        request = CreateTopicsRequest([CreatableTopic(self.name(topic), partitions, 1, configs=entries)], 20_000)
        [created] = self.client.ask(request, 7).topics
        assert created.error_code == errors.NONE, created
        if topic in self.topic_ids:
            self.topic_ids[f"old-{topic}"] = self.topic_ids[topic]
            self._topic_names[self.topic_ids[topic]] = f"old-{topic}"
        self.topic_ids[topic] = created.topic_id
        self._topic_names[created.topic_id] = topic
        self.apply_metadata()

    def enlarge_topic(self, topic: str, partitions: int) -> None:
        request = CreatePartitionsRequest([CreatePartitionsTopic(self.name(topic), partitions, None)], 20_000)
        self.note(f"enlarge {topic} to {partitions}", error_name(self.client.ask(request, 3).results[0].error_code))
        self.apply_metadata()

    def delete_topic(self, topic: str) -> None:
        response = self.client.ask(DeleteTopicsRequest(topic_names=[self.name(topic)], timeout_ms=20_000), 5)
        self.note(f"delete topic {topic}", error_name(response.responses[0].error_code))
        self.apply_metadata()

    def alter_configs(
        self, name: str, configs: Mapping[str, str | None], *, kind: int = GROUP, validate_only: bool = False
    ) -> int:
        """Set configs, or delete those without a value. Return the error code."""
        entries = [incremental.AlterableConfig(key, int(value is None), value) for key, value in configs.items()]
        resource = incremental.AlterConfigsResource(kind, self.name(name), entries)
        [result] = self.client.ask(incremental.IncrementalAlterConfigsRequest([resource], validate_only), 1).responses
        self.note(self.text(label("configure", name, **configs)), error_name(result.error_code))
        return int(result.error_code)

    def configure(self, configs: Mapping[str, str | None], name: str = "g", kind: int = GROUP) -> None:
        self.alter_configs(name, configs, kind=kind)
        self.apply_metadata()

    def configs(self, name: str, *keys: str, kind: int = GROUP) -> list[Any]:
        request = DescribeConfigsRequest([DescribeConfigsResource(kind, self.name(name), list(keys) or None)], True)
        return list(self.client.ask(request, 4).results[0].configs)

    def note_topic(self, topic: str) -> None:
        """Write down a topic's size and its own configs."""
        request = MetadataRequest([MetadataRequestTopic(name=self.name(topic))], False)
        [metadata] = self.client.ask(request, 12).topics
        own = [f"{entry.name}={entry.value}" for entry in self.configs(topic, kind=TOPIC) if entry.config_source == 1]
        self.note(
            f"topic {topic}", label(*sorted(own), partitions=len(metadata.partitions), internal=metadata.is_internal)
        )

    # Records.

    def append(self, batch: bytearray, topic: str = "t", partition: int = 0) -> int:
        data = TopicProduceData(self.name(topic), partition_data=[PartitionProduceData(partition, batch)])
        [result] = self.client.ask(ProduceRequest(None, -1, 20_000, [data]), 11).responses[0].partition_responses
        assert result.error_code == errors.NONE, result
        return int(result.base_offset)

    def produce(self, *sizes: int, topic: str = "t", partition: int = 0, age_ms: int = 0, **options: Any) -> None:
        """Write one batch of each size."""
        record = NewRecord(b"key", b"v" * 100, (), int(time() * 1000) - age_ms)
        offsets = [self.append(build_batch([record] * size, **options), topic, partition) for size in sizes]
        self.note(label("produce", f"{topic}-{partition}", *sizes), f"at {offsets[0]}")

    def trim(self, offset: int, topic: str = "t") -> None:
        request = DeleteRecordsRequest(
            [DeleteRecordsTopic(self.name(topic), [DeleteRecordsPartition(0, offset)])], 20_000
        )
        self.note(f"trim {topic}-0 to {offset}", self.client.ask(request, 2).topics[0].partitions[0])

    def read(self, topic: str, partition: int = 0) -> list[Record]:
        """Return the records of a partition that starts at offset 0, as a plain consumer gets them."""
        records: list[Record] = []
        offset = 0
        while True:
            wanted = [
                FetchTopic(
                    self.name(topic), partitions=[FetchPartition(partition, -1, offset, partition_max_bytes=1 << 20)]
                )
            ]
            data = self.client.ask(FetchRequest(session_epoch=-1, topics=wanted), 12).responses[0].partitions[0].records
            batches = list(iter_batches(data or b""))
            if not batches:
                return records
            records += [record for batch in batches for record in iter_records(batch)]
            header = read_header(batches[-1])
            offset = header.base_offset + header.last_offset_delta + 1

    # Groups of any kind.

    def list_groups(self, version: int = 5, **filters: list[str]) -> None:
        response = self.client.ask(ListGroupsRequest(**filters), version)
        response.groups = [group for group in response.groups if group.group_id.startswith(self._prefix)]
        self.note(label(f"list groups v{version}", **filters), response)

    def delete_groups(self, *groups: str, version: int = 2) -> None:
        self.ask(label("delete groups", *groups), DeleteGroupsRequest([*map(self.name, groups)]), version)
