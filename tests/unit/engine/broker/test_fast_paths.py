"""Any request sent again and again on one connection has the same effect and the same answer, with the fast paths of
Produce and OffsetCommit and without them."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from support.fakes.group_node import GroupNode
from support.fakes.in_memory_broker import NOW_MS, InMemoryBroker, batch

from logctl.engine.broker.groups.commit_path import CommitPath
from logctl.engine.broker.produce_fast_path import GENERAL, ProducePath
from logctl.engine.broker.request import PARKED, Peer
from logctl.engine.broker.request_codec import answer_parts, read_request
from logctl.wire.frames import request_frame
from logctl.wire.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from logctl.wire.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData

pytestmark = pytest.mark.slow

PEER = Peer(1, "127.0.0.1", 5000)
CLIENT_IDS = st.sampled_from([None, "", "app"])
TAGS = st.sampled_from(
    [b"\0\0\0", b"\0\0\1\x09\1\0", b"\0\0\1\x09\4\0\0\0\0", b"\1\x09\2\0\0\0\0", b"\1\x09\2\1\0\0\0"]
)
"""What ends the last partition, the last topic and the request of a flexible version: mostly no tagged fields."""


def frame(api_key: int, version: int, client_id: str | None, body: Any, tags: bytes, flexible_from: int) -> bytes:
    data = request_frame(api_key, version, 7, client_id, body)[4:]
    return data[:-3] + tags if version >= flexible_from else data


# OffsetCommit.


class Committer:
    """A node and one connection to it."""

    def __init__(self, node: GroupNode, path: CommitPath | None) -> None:
        self.node = node
        self.path = path

    def send(self, data: bytes) -> bytes:
        answers: list[Any] = []
        view = memoryview(bytearray(data))
        if not self.path or not self.path.commit(view, 0, len(view), self.node.now_ms, answers, []):
            request = read_request(view, PEER, self.node.now_ms)
            answer = self.node.broker.handle(request, self.node.now_ms)
            if self.path and answer is PARKED:
                self.path.learn(view, request, self.node.broker)
            self.node.settle()
            if answer is PARKED:
                [answer] = [given for asked, given in self.node.broker.outbox if asked is request]
                self.node.broker.outbox.clear()
            answers = answer_parts(request, answer)
        self.node.settle()
        return b"".join(answers)

    def committed(self, group: str) -> Any:
        return self.node.say(OffsetFetchRequest(groups=[OffsetFetchRequestGroup(group, topics=None)]), 8).groups


@pytest.fixture(scope="module")
def nodes() -> Iterator[tuple[GroupNode, GroupNode]]:
    with TemporaryDirectory() as folder:
        yield GroupNode(Path(folder, "fast")), GroupNode(Path(folder, "general"))


METADATA = st.one_of(st.none(), st.text(max_size=20), st.sampled_from(["m\0", "\0", "x" * 100 + "\0\0\0", "\1\0\0\0"]))
COMMITS = st.lists(st.tuples(st.integers(0, 1 << 40), st.integers(-1, 5), METADATA), min_size=2, max_size=4)
PARTITIONS = st.lists(
    st.tuples(st.sampled_from(["orders", "orders", "missing"]), st.integers(0, 5)), min_size=1, max_size=2, unique=True
)


@given(st.integers(2, 10), CLIENT_IDS, PARTITIONS, COMMITS, TAGS)
@example(9, "app", [("orders", 0)], [(11, -1, "m\0"), (11, -1, "m\0")], b"\0\0\0")
@example(3, "app", [("orders", 0)], [(900, -1, "m\0\0"), (900, -1, "m\0\0")], b"\0\0\0")
@example(9, "app", [("orders", 0), ("missing", 0)], [(1, -1, None), (2, -1, None)], b"\0\0\0")
def test_a_commit_sent_again_is_kept_as_it_was_sent(
    nodes: Any, version: int, client_id: str | None, partitions: Any, commits: Any, tags: bytes
) -> None:
    fast, general = Committer(nodes[0], CommitPath()), Committer(nodes[1], None)
    topic_id = nodes[0].broker.metadata.image.topics["orders"].topic_id
    assert topic_id == nodes[1].broker.metadata.image.topics["orders"].topic_id
    for offset, epoch, metadata in commits:
        topics = [
            OffsetCommitRequestTopic(
                name,
                topic_id if name == "orders" else b"?" * 16,
                [OffsetCommitRequestPartition(index, offset + place, epoch, metadata)],
            )
            for place, (name, index) in enumerate(partitions)
        ]
        data = frame(8, version, client_id, OffsetCommitRequest("g", topics=topics), tags, 8)
        assert fast.send(data) == general.send(data)
        assert fast.committed("g") == general.committed("g")


# Produce.


class Writer:
    """A broker and one connection to it."""

    def __init__(self, room: InMemoryBroker, path: ProducePath | None) -> None:
        self.room = room
        self.path = path

    def send(self, data: bytes) -> bytes:
        answers: list[Any] = []
        view = memoryview(bytearray(data))
        if not self.path or self.path.append(view, 0, len(view), NOW_MS, answers, []) == GENERAL:
            request = read_request(view, PEER, NOW_MS)
            answer = self.room.broker.handle(request, NOW_MS)
            if self.path and getattr(answer, "only", None) is not None:
                self.path.learn(view, request, answer.only)
            response = getattr(answer, "response", answer)
            answers = answer_parts(request, response) if response else []
        self.room.end_tick()
        self.room.flush()
        return b"".join(answers)

    def stored(self) -> list[bytes]:
        return [path.read_bytes() for path in sorted(self.room.path.glob("orders-*/*.log"))]


@pytest.fixture(scope="module")
def rooms() -> Iterator[tuple[InMemoryBroker, InMemoryBroker]]:
    with TemporaryDirectory() as folder:
        paths = [Path(folder, name) for name in ("fast", "general")]
        for path in paths:
            path.mkdir()
        fast, general = map(InMemoryBroker, paths)
        for room in (fast, general):
            room.create("orders", partitions=2)
        yield fast, general


RECORDS = st.one_of(
    st.lists(st.binary(max_size=80), min_size=1, max_size=3).map(lambda values: bytes(batch(*values))),
    st.sampled_from([None, b"", bytes(batch(b"a") + batch(b"b")), bytes(batch(b"v" * 200))[:-1], b"\0" * 70]),
)


@given(
    st.integers(3, 13),
    CLIENT_IDS,
    st.sampled_from([-1, 0, 1]),
    st.lists(st.tuples(st.sampled_from(["orders", "orders", "missing"]), st.integers(0, 2)), min_size=1, max_size=2),
    st.lists(RECORDS, min_size=2, max_size=4),
    TAGS,
)
def test_a_batch_is_stored_and_answered_alike_however_often_its_like_was_sent(
    rooms: Any, version: int, client_id: str | None, acks: int, partitions: Any, records: Any, tags: bytes
) -> None:
    fast, general = Writer(rooms[0], ProducePath(rooms[0].broker.replicas.get_by_id)), Writer(rooms[1], None)
    topic_id = rooms[0].metadata.image.topics["orders"].topic_id
    for one in records:
        topics = [
            TopicProduceData(name, topic_id if name == "orders" else b"?" * 16, [PartitionProduceData(index, one)])
            for name, index in partitions
        ]
        data = frame(0, version, client_id, ProduceRequest(None, acks, 1000, topics), tags, 9)
        assert fast.send(data) == general.send(data)
    assert fast.stored() == general.stored()
