"""The same requests to our node and to Apache Kafka, answer beside answer.

What may differ is left out: sentences, ids and addresses that each makes up, the time told with a duplicate, and null
records, which Apache leaves without an answer.

Apache Kafka's answers are recorded (support/recording.py). They depend on what earlier cases wrote: run the whole file.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

import pytest
from support.clusters.engines import Node, started
from support.fakes.in_memory_broker import batch
from support.fakes.live_server import Client
from support.recording import Question, Recording, recorded
from support.waiting import wait_until

from logctl.wire import errors
from logctl.wire.checksum import crc32c
from logctl.wire.frames import LENGTH
from logctl.wire.messages.create_topics import CreatableTopic, CreatableTopicConfig, CreateTopicsRequest
from logctl.wire.messages.describe_topic_partitions import DescribeTopicPartitionsRequest, TopicRequest
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic, ForgottenTopic, ReplicaState
from logctl.wire.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from logctl.wire.messages.metadata import MetadataRequest, MetadataRequestTopic
from logctl.wire.messages.offset_for_leader_epoch import (
    OffsetForLeaderEpochRequest,
    OffsetForLeaderPartition,
    OffsetForLeaderTopic,
)
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.primitives import ZERO_UUID
from logctl.wire.records import HEADER, NewRecord, build_batch, read_header
from logctl.wire.schema import Message

RECORDING = Path(__file__).with_name("apache_answers.jsonl")
TOPICS = {
    "plain": {},
    "stamped": {"message.timestamp.type": "LogAppendTime"},
    "small": {"max.message.bytes": "300"},
    "table": {"cleanup.policy": "compact"},
    "headers": {"retention.ms": "-1"},
    "compacted-headers": {"cleanup.policy": "compact"},
}
LOST = b"?" * 16
NOW_MS = 1_700_000_000_000
KEPT = {"log.retention.ms": "-1"}
"""Records of that time have expired, and Apache Kafka applies retention 30 s after its start."""


class Connection:
    """A connection to one engine, and the ids that the engine gave the topics."""

    def __init__(self, node: Node) -> None:
        self._port = int(node.address.rpartition(":")[2])
        self._connect()
        self._ids = self._create_topics()

    def _connect(self) -> None:
        self.client = Client(self._port)
        self.client.sock.settimeout(5)

    def reconnect(self) -> None:
        self.close()
        self._connect()

    def close(self) -> None:
        self.client.close()

    def _create_topics(self) -> dict[str, bytes]:
        topics = [
            CreatableTopic(name, 2, 1, configs=[CreatableTopicConfig(*pair) for pair in configs.items()])
            for name, configs in TOPICS.items()
        ]
        answer = self.client.ask(CreateTopicsRequest(topics, 20_000), 7)
        assert {topic.error_code for topic in answer.topics} == {errors.NONE}
        for name in TOPICS:
            for partition in (0, 1):
                wait_until(lambda: self._leads(name, partition), f"a leader of {name}-{partition}")  # noqa: B023
        return {topic.name: topic.topic_id for topic in answer.topics}

    def _leads(self, topic: str, partition: int) -> bool:
        answer = self.client.ask(list_offsets(-1, topic, partition), 9)
        return bool(answer.topics[0].partitions[0].error_code == errors.NONE)

    def ask(self, body: Message, version: int) -> Any:
        """Return the answer as a JSON value, or "closed" if the engine closed the connection."""
        try:
            answer = self.client.ask(_with_ids(body, self._ids, version), version)
        except (ConnectionError, TimeoutError) as error:
            self.reconnect()
            return "silence" if isinstance(error, TimeoutError) else "closed"
        return _plain(answer, {topic_id: name for name, topic_id in self._ids.items()})


class Pair:
    """Both engines. Only a live recording has a connection to Apache Kafka."""

    def __init__(self, recording: Recording, ours: Connection, apache: Connection | None = None) -> None:
        self._recording, self._ours, self._apache = recording, ours, apache

    def run(self, question: Question, exchange: Callable[[Connection], Any]) -> tuple[Any, Any]:
        """Return the result of the exchange with our node, and with Apache Kafka."""
        return exchange(self._ours), self._recording.answer(question, lambda: exchange(self._apache))

    def ask(self, body: Message, version: int) -> tuple[Any, Any]:
        """Return our node's answer to the request, and Apache Kafka's."""
        question = f"{type(body).__name__} v{version}", _encoded(body, version)
        return self.run(question, lambda connection: connection.ask(body, version))


def _encoded(body: Message, version: int) -> bytes:
    """Return the request's bytes with topic ids that are the same in every run."""
    ids = {name: bytes([number]) * 16 for number, name in enumerate(TOPICS, 1)}
    return _with_ids(body, ids, version).encode(version)


def _with_ids(body: Message, ids: dict[str, bytes], version: int) -> Message:
    """The request with each topic's id where the version speaks of ids; a topic named "?" gets one nobody knows."""
    for field in ("topic_data", "topics", "forgotten_topics_data"):
        for topic in getattr(body, field, []):
            if hasattr(topic, "topic_id"):
                name = getattr(topic, "name", None) or getattr(topic, "topic", "")
                known = ids.get(name, LOST)
                topic.topic_id = known if version >= 13 else ZERO_UUID
    return body


_MADE_UP = {"error_message", "batch_index_error_message", "node_endpoints", "session_id", "log_append_time_ms"}


def _plain(value: Any, by_id: dict[bytes, str]) -> Any:
    if isinstance(value, list):
        return [_plain(item, by_id) for item in value]
    if isinstance(value, memoryview | bytes):
        return by_id.get(bytes(value), value.hex())
    if not hasattr(value, "fields"):
        return value
    return {
        entry.name: (getattr(value, entry.name) not in (0, -1, None, "", []))
        if entry.name in _MADE_UP
        else _plain(getattr(value, entry.name), by_id)
        for entry in value.fields
        if entry.name not in ("error_message", "batch_index_error_message")
    }


@pytest.fixture(scope="module")
def pair(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Pair]:
    with recorded(pytestconfig, RECORDING, setup=[TOPICS, KEPT]) as recording, ExitStack() as stack:
        connections = []
        for engine in ("logctl", "apache") if recording.is_live else ("logctl",):
            node = stack.enter_context(started(engine, tmp_path_factory.mktemp(engine), KEPT))
            connections.append(stack.enter_context(closing(Connection(node))))
        yield Pair(recording, *connections)


def produce(records: Any, topic: str = "plain", *, partition: int = 0, acks: int = -1) -> ProduceRequest:
    data = [PartitionProduceData(partition, records)]
    return ProduceRequest(acks=acks, timeout_ms=5000, topic_data=[TopicProduceData(topic, partition_data=data)])


def numbered(producer_id: int, sequence: int, *values: bytes, epoch: int = 0) -> bytearray:
    return batch(*values, producer_id=producer_id, producer_epoch=epoch, base_sequence=sequence)


def fetch(topic: str = "plain", offset: int = 0, **more: Any) -> FetchRequest:
    own = ("partition", "partition_max_bytes", "current_leader_epoch", "last_fetched_epoch")
    asked = {"partition": 0, "partition_max_bytes": 1 << 20, **{key: more.pop(key) for key in own if key in more}}
    return FetchRequest(
        **{"max_wait_ms": 0, "min_bytes": 1, "session_epoch": -1, **more},
        topics=[FetchTopic(topic, partitions=[FetchPartition(fetch_offset=offset, **asked)])],
    )


def list_offsets(timestamp: int, topic: str = "plain", partition: int = 0, epoch: int = -1) -> ListOffsetsRequest:
    asked = ListOffsetsPartition(partition, epoch, timestamp)
    return ListOffsetsRequest(-1, topics=[ListOffsetsTopic(topic, [asked])])


def epoch_end(epoch: int, topic: str = "plain", current: int = -1) -> OffsetForLeaderEpochRequest:
    return OffsetForLeaderEpochRequest(-1, [OffsetForLeaderTopic(topic, [OffsetForLeaderPartition(0, current, epoch)])])


def spoilt() -> bytearray:
    data = batch(b"payload")
    data[-1] ^= 1
    return data


def with_byte(place: int, value: int) -> bytearray:
    data = batch(b"payload")
    data[place] = value
    return data


PRODUCED = {
    "one record": lambda: produce(batch(b"a")),
    "several records": lambda: produce(batch(b"b", b"c")),
    "acks=1": lambda: produce(batch(b"d"), acks=1),
    "the broker's time": lambda: produce(batch(b"a"), "stamped"),
    "acks=5": lambda: produce(batch(b"a"), acks=5),
    "unknown topic": lambda: produce(batch(b"a"), "nowhere"),
    "unknown partition": lambda: produce(batch(b"a"), partition=7),
    "negative partition": lambda: produce(batch(b"a"), partition=-1),
    "no records": lambda: produce(b""),
    "two batches": lambda: produce(batch(b"a") + batch(b"b")),
    "a batch cut off": lambda: produce(batch(b"a")[:-2]),
    "a batch and a bit": lambda: produce(batch(b"a") + b"\0" * 5),
    "wrong checksum": lambda: produce(spoilt()),
    "magic 1": lambda: produce(with_byte(16, 1)),
    "magic 3": lambda: produce(with_byte(16, 3)),
    "base offset 5": lambda: produce(with_byte(7, 5)),
    "too large": lambda: produce(batch(b"x" * 400), "small"),
    "keyless in a compacted topic": lambda: produce(batch(b"x"), "table"),
    "keyed in a compacted topic": lambda: produce(build_batch([NewRecord(b"k", b"v", (), NOW_MS)]), "table"),
    "a control batch": lambda: produce(batch(b"x", control=True)),
    "zstd": lambda: produce(batch(b"x" * 100, compression="zstd")),
    "a timestamp two hours ahead of every clock": lambda: produce(
        build_batch([NewRecord(None, b"v", (), 1 << 60), NewRecord(None, b"v", (), NOW_MS)])
    ),
    "producer 7, first": lambda: produce(numbered(7, 0, b"a", b"b")),
    "producer 7, again": lambda: produce(numbered(7, 0, b"a", b"b")),
    "producer 7, next": lambda: produce(numbered(7, 2, b"c")),
    "producer 7, a gap": lambda: produce(numbered(7, 9, b"d")),
    "producer 7, an older epoch": lambda: produce(numbered(7, 3, b"d", epoch=-1)),
    "producer 7, a newer epoch from the middle": lambda: produce(numbered(7, 3, b"d", epoch=2)),
    "producer 7, a newer epoch": lambda: produce(numbered(7, 0, b"d", epoch=2)),
    "producer 7, the old epoch": lambda: produce(numbered(7, 3, b"d", epoch=1)),
    "producer 8, from the middle": lambda: produce(numbered(8, 40, b"a")),
    "producer 9, no sequence": lambda: produce(numbered(9, -1, b"a")),
    "an internal topic that is not there": lambda: produce(batch(b"a"), "__consumer_offsets"),
}


@pytest.mark.parametrize("name", PRODUCED)
def test_produce(pair: Pair, name: str) -> None:
    ours, apaches = pair.ask(PRODUCED[name](), 12)
    if name.endswith("again"):
        for answer in (ours, apaches):
            answer["responses"][0]["partition_responses"][0]["log_append_time_ms"] = "may differ"
    assert ours == apaches


HEADER_CHANGES = {
    "no max timestamp": {"max_timestamp": -1},
    "max timestamp below the base timestamp": {"max_timestamp": 5},
    "max timestamp in the future, records not": {"max_timestamp": 1 << 60},
    "records in the future, no max timestamp": {"base_timestamp": 1 << 60, "max_timestamp": -1},
    "LogAppendTime": {"attributes": 0x08},
    "delete horizon": {"attributes": 0x40},
    "leader epoch": {"leader_epoch": 9},
    "last offset delta": {"last_offset_delta": 7},
    "negative last offset delta": {"last_offset_delta": -1},
    "count": {"count": 2},
    "no count": {"count": 0},
    "epoch and sequence without a producer": {"producer_epoch": 3, "base_sequence": 4},
}


@pytest.mark.parametrize("codec", ["none", "lz4"])
@pytest.mark.parametrize("topic", ["headers", "compacted-headers"])
@pytest.mark.parametrize("name", HEADER_CHANGES)
def test_a_batch_header_is_refused_or_stored_alike(pair: Pair, name: str, topic: str, codec: str) -> None:
    data = build_batch([NewRecord(b"k", b"v", (), NOW_MS + ms) for ms in (0, 900, -70)], compression=codec)
    sound = read_header(data)
    header = sound._replace(length=sound.length - 12, **HEADER_CHANGES[name])
    HEADER.pack_into(data, 0, *header._replace(attributes=header.attributes | sound.attributes))
    struct.pack_into(">I", data, 17, crc32c(data[21:]))
    ours, apaches = pair.ask(produce(data, topic), 12)
    assert ours == apaches
    offset = max(ours["responses"][0]["partition_responses"][0]["base_offset"], 0)
    ours, apaches = pair.ask(fetch(topic, offset), 12)
    assert ours == apaches


@pytest.mark.parametrize("version", range(3, 14))
@pytest.mark.parametrize("name", ["one record", "unknown topic", "two batches", "zstd", "keyless in a compacted topic"])
def test_produce_in_every_version(pair: Pair, version: int, name: str) -> None:
    ours, apaches = pair.ask(PRODUCED[name](), version)
    assert ours == apaches


@pytest.mark.parametrize("version", range(3))
def test_produce_in_versions_that_are_only_advertised(pair: Pair, version: int) -> None:
    """Written by hand: the codec has no such versions."""
    records = bytes(batch(b"a"))
    body = struct.pack(">hii", 1, 1000, 1) + b"\0\5plain" + struct.pack(">iii", 1, 0, len(records)) + records
    frame = struct.pack(">hhih", 0, version, 1, -1) + body

    def exchange(connection: Connection) -> str:
        connection.client.sock.sendall(LENGTH.pack(len(frame)) + frame)
        received = connection.client.sock.recv(100)
        connection.reconnect()
        return received.hex()

    ours, apaches = pair.run((f"ProduceRequest v{version}", frame), exchange)
    assert ours == apaches


FETCHED = {
    "from the beginning": lambda: fetch(),
    "the end": lambda: fetch(partition=1),
    "out of range": lambda: fetch(offset=1000),
    "a negative offset": lambda: fetch(offset=-1),
    "unknown topic": lambda: fetch("nowhere"),
    "unknown partition": lambda: fetch(partition=9),
    "committed records": lambda: fetch(isolation_level=1),
    "a newer leader epoch": lambda: fetch(current_leader_epoch=5),
    "the leader epoch": lambda: fetch(current_leader_epoch=0),
    "a small limit": lambda: fetch(partition_max_bytes=1),
    "no limit at all": lambda: fetch(partition_max_bytes=0),
    "an epoch that nobody wrote": lambda: fetch(last_fetched_epoch=3, offset=1),
    "the epoch that was written": lambda: fetch(last_fetched_epoch=0, offset=1),
    "an unknown session": lambda: fetch(session_id=77, session_epoch=3),
    "a wait for nothing": lambda: fetch(partition=1, max_wait_ms=20),
}


@pytest.fixture(scope="module")
def filled(pair: Pair) -> Pair:
    pair.ask(produce(batch(b"filled")), 12)
    return pair


@pytest.mark.parametrize("version", [4, 9, 10, 12, 13, 17, 18])
@pytest.mark.parametrize("name", FETCHED)
def test_fetch(filled: Pair, name: str, version: int) -> None:
    ours, apaches = filled.ask(FETCHED[name](), version)
    assert ours == apaches


@pytest.mark.parametrize("version", [12, 15])
def test_who_pretends_to_be_a_replica(filled: Pair, version: int) -> None:
    asked = fetch(replica_id=2) if version < 15 else fetch(replica_state=ReplicaState(2, -1))
    ours, apaches = filled.ask(asked, version)
    assert ours == apaches


@pytest.mark.parametrize("number", [-2, -3, -4])
@pytest.mark.parametrize("version", [12, 15, 18])
def test_consumers_with_odd_replica_ids(filled: Pair, version: int, number: int) -> None:
    """-2 is what Apache Kafka's own tools for debugging say."""
    asked = fetch(replica_id=number) if version < 15 else fetch(replica_state=ReplicaState(number, -1))
    ours, apaches = filled.ask(asked, version)
    assert ours == apaches


NAMES = ("not/possible", "..", "x" * 250, "nowhere", "__consumer_offsets", "__cluster_metadata")


@pytest.mark.parametrize("version", [4, 9, 12, 13])
def test_metadata_of_names_that_cannot_be(pair: Pair, version: int) -> None:
    topics = [MetadataRequestTopic(name=name) for name in (*NAMES, "")]
    told = [_codes(answer) for answer in pair.ask(MetadataRequest(topics, False), version)]
    assert told[0] == told[1]


@pytest.mark.parametrize("limit", [2000, 1, 0, -1])
def test_pages_of_partitions(pair: Pair, limit: int) -> None:
    asked = DescribeTopicPartitionsRequest([TopicRequest(name) for name in (*NAMES, "plain")], limit)
    ours, apaches = pair.ask(asked, 0)
    assert _codes(ours) == _codes(apaches)
    assert ours["next_cursor"] == apaches["next_cursor"]


def _codes(answer: Any) -> dict[str, tuple[int, int]]:
    return {topic["name"]: (topic["error_code"], len(topic["partitions"])) for topic in answer["topics"]}


def test_a_session_from_beginning_to_end(filled: Pair) -> None:
    """Both sides are led through the same session, each by its own id."""

    def forget(partition: int) -> list[ForgottenTopic]:
        return [ForgottenTopic("plain", partitions=[partition])]

    def steps(session: int) -> list[FetchRequest]:
        return [
            FetchRequest(min_bytes=1, session_id=session, session_epoch=1),
            fetch(session_id=session, session_epoch=2),
            FetchRequest(min_bytes=1, session_id=session, session_epoch=3),
            FetchRequest(min_bytes=1, session_id=session, session_epoch=3),
            FetchRequest(session_id=session, session_epoch=4, forgotten_topics_data=forget(0)),
            FetchRequest(session_id=session, session_epoch=5, forgotten_topics_data=forget(1)),
            FetchRequest(session_id=session, session_epoch=6),
        ]

    def exchange(connection: Connection) -> list[Any]:
        first = connection.client.ask(opening, 12)
        session, results = first.session_id, []
        for answer in [first, *(connection.client.ask(step, 12) for step in steps(session))]:
            parts = [[topic.topic, part.partition_index] for topic in answer.responses for part in topic.partitions]
            results.append([answer.error_code, answer.session_id == session, answer.session_id == 0, parts])
        return results

    opening = fetch(session_epoch=0, partition=1)
    requests = b"".join(request.encode(12) for request in [opening, *steps(1)])
    ours, apaches = filled.run(("a fetch session", requests), exchange)
    assert ours == apaches


@pytest.mark.parametrize("version", range(1, 12))
@pytest.mark.parametrize("timestamp", [-1, -2, -3, -4, -5, -6, -7, 0, NOW_MS, NOW_MS + 1, 1 << 61])
def test_list_offsets(filled: Pair, version: int, timestamp: int) -> None:
    ours, apaches = filled.ask(list_offsets(timestamp), version)
    assert ours == apaches


@pytest.mark.parametrize(
    "asked",
    [
        lambda: list_offsets(-1, "nowhere"),
        lambda: list_offsets(-1, partition=9),
        lambda: list_offsets(-1, epoch=4),
        lambda: list_offsets(-1, epoch=0),
        lambda: list_offsets(-3, partition=1),
        lambda: list_offsets(NOW_MS, partition=1),
    ],
)
def test_list_offsets_of_odd_places(filled: Pair, asked: Any) -> None:
    ours, apaches = filled.ask(asked(), 10)
    assert ours == apaches


@pytest.mark.parametrize("version", [2, 3, 4])
@pytest.mark.parametrize(
    "asked",
    [
        lambda: epoch_end(0),
        lambda: epoch_end(1),
        lambda: epoch_end(-1),
        lambda: epoch_end(0, "nowhere"),
        lambda: epoch_end(0, current=0),
        lambda: epoch_end(0, current=3),
    ],
)
def test_offset_for_leader_epoch(filled: Pair, version: int, asked: Any) -> None:
    ours, apaches = filled.ask(asked(), version)
    assert ours == apaches
