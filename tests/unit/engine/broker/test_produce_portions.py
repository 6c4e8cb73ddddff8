"""A produce request to many partitions is appended in portions: one for each millisecond of the test's clock."""

from __future__ import annotations

import errno
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from support.fakes.in_memory_broker import NODE, batch, values
from support.fakes.live_server import Client, LiveServer
from support.waiting import wait_until

from logctl.engine.broker.handlers import produce as handler
from logctl.engine.log.disk import DiskFault, File, RealDisk
from logctl.wire import errors
from logctl.wire.messages.api_versions import ApiVersionsRequest
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData

ALL = (0, 1, 2)
OTHER = 2
SHARED = {"replicas": (NODE, OTHER), "isr": (NODE, OTHER), "directories": (b"d" * 16, b"e" * 16)}


class ScarceDisk(RealDisk):
    """Has no descriptor for the paths that contain `refused`."""

    refused = "nothing"

    def open(self, path: str, create: bool = False) -> File:
        if self.refused in path:
            raise DiskFault("Opening", path, errno.EMFILE)
        return super().open(path, create)


@pytest.fixture
def live(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[LiveServer]:
    monkeypatch.setattr(handler, "_PORTION", handler._FIRST_APPEND)
    with LiveServer(tmp_path, disk=ScarceDisk()) as live:
        live.room.metadata.clock = lambda: live.room.now_ms
        live.create("orders", partitions=len(ALL), min_insync_replicas="2")
        yield live


def produce(value: bytes, *partitions: int, acks: int = -1) -> ProduceRequest:
    data = [PartitionProduceData(partition, batch(value)) for partition in partitions]
    return ProduceRequest(acks=acks, timeout_ms=30_000, topic_data=[TopicProduceData("orders", partition_data=data)])


def send(live: LiveServer, *requests: ProduceRequest) -> Client:
    client = live.connect()
    client.sock.sendall(b"".join(client.frame(request, 9) for request in requests))
    wait_until(lambda: len(live.room.waiting), "the request to be parked")
    return client


def advance(live: LiveServer, portions: int = len(ALL) + 1) -> None:
    for _ in range(portions):
        live.pass_time(1)
        live.run(live.server.end_tick)


def results(client: Client) -> list[int]:
    """The base offset or the negative error code of each partition in the next response."""
    [topic] = client.receive()[1].responses
    return [-partition.error_code or partition.base_offset for partition in topic.partition_responses]


def stored(live: LiveServer, partition: int) -> list[bytes | None]:
    return values((live.room.path / f"orders-{partition}/{0:020d}.log").read_bytes())


def test_others_are_served_between_portions_and_the_connection_keeps_its_order(live: LiveServer) -> None:
    client = send(live, produce(b"first", *ALL), produce(b"second", 2))
    advance(live, 1)
    assert live.connect().ask(ApiVersionsRequest("test", "1"), 3).error_code == errors.NONE
    assert [replica.awake for replica in live.room.replicas] == [True, False, False]
    advance(live)
    assert (results(client), results(client)) == ([0, 0, 0], [1])
    assert stored(live, 2) == [b"first", b"second"]


def test_a_producer_without_acks_may_close_at_once(live: LiveServer) -> None:
    send(live, produce(b"first", *ALL, acks=0)).close()
    live.connect().ask(ApiVersionsRequest("test", "1"), 3)
    advance(live)
    wait_until(lambda: len(live.server.connections) == 1, "the node to notice")
    assert stored(live, 2) == [b"first"]


def test_a_refusal_without_acks_closes_the_connection(live: LiveServer) -> None:
    client = send(live, produce(b"a", *ALL, 9, acks=0))
    advance(live, 5)
    assert client.is_closed()
    assert live.server.metrics.requests_failed == 0


@pytest.mark.parametrize("acks", [1, -1])
@pytest.mark.parametrize("failing", [0, 2])
def test_a_failed_write_of_any_portion_is_reported(live: LiveServer, acks: int, failing: int) -> None:
    live.room.disk.refused = f"orders-{failing}/{0:020d}.log"
    client = send(live, produce(b"a", *ALL, acks=acks))
    advance(live)
    assert results(client) == [-errors.KAFKA_STORAGE_ERROR if partition == failing else 0 for partition in ALL]


@pytest.mark.parametrize(
    ("change", "code"),
    [
        ({"leader": OTHER, "leader_epoch": 1}, errors.NOT_LEADER_OR_FOLLOWER),
        ({"leader_epoch": 2}, errors.NOT_LEADER_OR_FOLLOWER),
        ({"isr": (NODE,)}, errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND),
    ],
)
def test_a_change_of_the_partition_after_its_portion_is_reported(live: LiveServer, change: Any, code: int) -> None:
    live.run(lambda: live.room.change("orders", 0, **SHARED))
    client = send(live, produce(b"a", *ALL))
    advance(live, 1)
    live.run(lambda: live.room.change("orders", 0, partition_epoch=1, **change))
    advance(live)
    assert results(client) == [-code, 0, 0]


def test_the_response_waits_for_the_followers(live: LiveServer) -> None:
    live.run(lambda: live.room.change("orders", 0, **SHARED))
    client = send(live, produce(b"a", *ALL))
    advance(live)
    wait_until(lambda: sum(replica.high_watermark for replica in live.room.replicas) == 2, "the flush")
    live.pass_time(30_000)
    assert results(client) == [-errors.REQUEST_TIMED_OUT, 0, 0]
