"""Quotas in force: what clients use is counted with a given clock, and who is above the limit pauses (KIP-219)."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count
from pathlib import Path
from typing import Any

import pytest
from support.fakes.assembled import Assembled
from support.fakes.in_memory_broker import NOW_MS, InMemoryBroker, batch
from support.fakes.live_server import LiveServer
from support.waiting import wait_until

from logctl.engine.broker.quotas.client_quotas import QuotaTable
from logctl.engine.broker.quotas.mutation_usage import MutationUsage
from logctl.engine.broker.quotas.usage import QuotaUsage
from logctl.engine.broker.request import Peer
from logctl.wire import errors
from logctl.wire.messages.api_versions import ApiVersionsRequest
from logctl.wire.messages.create_partitions import CreatePartitionsRequest, CreatePartitionsTopic
from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest
from logctl.wire.messages.delete_topics import DeleteTopicsRequest
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData

ANN, BOB = Peer(1, "127.0.0.1", 5000, principal="User:ann"), Peer(2, "127.0.0.1", 5001, principal="User:bob")
START_MS = 1_000_000
EVERYBODY = (("user", None),)
PRODUCED, FETCHED = "producer_byte_rate", "consumer_byte_rate"


# Rates.


def test_a_quiet_client_may_use_a_whole_window_at_once_and_then_pauses() -> None:
    usage = QuotaUsage(100.0, samples=11, sample_ms=1000)
    assert usage.allowance == 1000
    assert usage.record(1000, START_MS) == 0
    assert usage.record(50, START_MS) == 500, "1050 bytes are 100 a second after 10.5 seconds"
    assert usage.pause_ms(START_MS + 500) == 0
    assert usage.per_second(START_MS) == 105


def test_the_pause_brings_the_rate_down_to_the_limit() -> None:
    usage, now_ms, used = QuotaUsage(1000.0, samples=11, sample_ms=1000), START_MS, 0
    while now_ms < START_MS + 60_000:
        used += 700
        now_ms += max(1, usage.record(700, now_ms))
    assert used * 1000 / (now_ms - START_MS) == pytest.approx(1000, rel=0.12)


def test_old_samples_are_forgotten() -> None:
    usage = QuotaUsage(100.0, samples=3, sample_ms=1000)
    usage.record(150, START_MS)
    usage.record(60, START_MS + 1500)
    assert usage.pause_ms(START_MS + 2999) == 0
    assert usage.per_second(START_MS + 3000) == 24, "60 in the last 1.5 seconds and a sample before them"
    assert not usage.is_idle(START_MS + 3000)
    assert usage.is_idle(START_MS + 4500)


def test_a_changed_limit_holds_for_what_was_used_before() -> None:
    table = QuotaTable(PRODUCED, QuotaUsage, 11, 1000)
    assert table.configure({EVERYBODY: {PRODUCED: 100.0}})
    used = table.usage(ANN, "app", START_MS)
    assert used is not None
    assert used.record(1000, START_MS) == 0
    table.configure({EVERYBODY: {PRODUCED: 50.0}})
    assert table.usage(ANN, "app", START_MS) is used
    assert used.pause_ms(START_MS) == 10_000


def test_a_default_limit_is_counted_for_each_user() -> None:
    table = QuotaTable(PRODUCED, QuotaUsage, 11, 1000)
    table.configure({EVERYBODY: {PRODUCED: 100.0}})
    assert table.usage(ANN, "app", START_MS) is table.usage(ANN, "web", START_MS)
    assert table.usage(ANN, "app", START_MS) is not table.usage(BOB, "app", START_MS)
    assert not table.configure({EVERYBODY: {FETCHED: 1.0}})
    assert table.usage(ANN, "app", START_MS) is None


def test_names_that_clients_make_up_do_not_add_up() -> None:
    table = QuotaTable(PRODUCED, QuotaUsage, 11, 1000)
    table.configure({(("client-id", None),): {PRODUCED: 100.0}})
    busy = table.usage(ANN, "busy", START_MS)
    assert busy is not None
    for number in range(5000):
        busy.record(1, START_MS + number * 100)
        usage = table.usage(ANN, f"client-{number}", START_MS + number * 100)
        assert usage is not None
        usage.record(1, START_MS + number * 100)
    assert len(table._usages) < 2000
    assert table.usage(ANN, "busy", START_MS) is busy


def test_a_large_change_takes_all_tokens_and_holds_up_the_next_one() -> None:
    usage = MutationUsage(5.0, samples=11, sample_ms=1000)
    assert usage.take(60, START_MS, is_strict=True) == 0, "55 tokens are there"
    assert usage.take(1, START_MS, is_strict=True) == 1000
    assert usage.take(5, START_MS, is_strict=False) == usage.pause_ms(START_MS) == 2000
    assert not usage.is_idle(START_MS + 11_500)
    assert usage.take(0, START_MS + 2000, is_strict=True) == 0
    assert usage.is_idle(START_MS + 13_000)


# Over the wire.


@pytest.fixture
def live(tmp_path: Path) -> Iterator[LiveServer]:
    with LiveServer(tmp_path) as live:
        live.create("orders")
        yield live


def limit(live: LiveServer, **limits: float) -> None:
    live.run(lambda: live.room.broker.client_quotas.configure({(("client-id", "test"),): limits} if limits else {}))


def produce(size: int = 1000, acks: int = -1) -> ProduceRequest:
    data = [PartitionProduceData(0, batch(b"v" * size))]
    return ProduceRequest(acks=acks, timeout_ms=1000, topic_data=[TopicProduceData("orders", partition_data=data)])


def are_throttled(live: LiveServer) -> list[bool]:
    return [one.throttled is not None for one in live.server.connections.values()]


def paused_producer(live: LiveServer, version: int, is_quick: bool, pause_ms: int) -> Any:
    """Return a connection that has just been told to pause for this time."""
    client = live.connect()
    if is_quick:
        client.ask(produce(), version)
    size = len(client.frame(produce(), version)) - 4
    limit(live, producer_byte_rate=size / (10 + pause_ms / 1000))
    quick_before = live.server.metrics.requests_quick
    assert client.ask(produce(), version).throttle_time_ms == pause_ms
    assert live.server.metrics.requests_quick - quick_before == is_quick
    return client


@pytest.mark.parametrize("version", [7, 9, 12])
@pytest.mark.parametrize("is_quick", [False, True], ids=["general", "quick"])
def test_a_producer_above_its_quota_is_told_and_not_read_from(live: LiveServer, version: int, is_quick: bool) -> None:
    polite = live.connect()
    client = paused_producer(live, version, is_quick, pause_ms=600_000)
    client.send(ApiVersionsRequest("test", "1"), 3)
    assert polite.ask(ApiVersionsRequest("test", "1"), 3).throttle_time_ms == 0
    assert sorted(live.run(lambda: are_throttled(live))) == [False, True]


@pytest.mark.parametrize("version", [7, 9, 12])
@pytest.mark.parametrize("is_quick", [False, True], ids=["general", "quick"])
def test_a_producer_is_answered_after_its_pause(live: LiveServer, version: int, is_quick: bool) -> None:
    client = paused_producer(live, version, is_quick, pause_ms=100)
    assert client.ask(ApiVersionsRequest("test", "1"), 3).throttle_time_ms == 0
    assert live.run(lambda: are_throttled(live)) == [False]


def test_without_acks_a_producer_pauses_all_the_same(live: LiveServer) -> None:
    client = live.connect()
    client.ask(produce(), 9)
    limit(live, producer_byte_rate=1.0)
    client.sock.sendall(client.frame(produce(acks=0), 9))
    wait_until(lambda: live.run(lambda: are_throttled(live)) == [True], "the client is throttled")
    client.close()
    wait_until(lambda: live.run(lambda: are_throttled(live)) == [], "the connection is gone")


def test_requests_of_one_chunk_are_counted_together(live: LiveServer) -> None:
    client = live.connect()
    client.ask(produce(), 9)
    frames = [client.frame(produce(100), 9) for _ in range(5)]
    limit(live, producer_byte_rate=sum(len(one) - 4 for one in frames) / 10.1)
    client.sock.sendall(b"".join(frames))
    assert [client.receive()[1].throttle_time_ms for _ in frames] == [0, 0, 0, 0, 100]


def fetch(room: InMemoryBroker, session_id: int, epoch: int, offset: int = 0) -> Any:
    asked = [FetchTopic("orders", partitions=[FetchPartition(0, fetch_offset=offset, partition_max_bytes=1 << 20)])]
    body = FetchRequest(session_id=session_id, session_epoch=epoch, topics=asked if offset >= 0 else [], max_wait_ms=0)
    request = room.request(body, 12)
    answer = room.broker.handle(request, room.now_ms)
    return room.read(answer, 12), request.throttle_ms


def records(answer: Any) -> int:
    return sum(len(one.records) for topic in answer.responses for one in topic.partitions)


def test_a_consumer_above_its_quota_gets_nothing_and_loses_nothing(tmp_path: Path) -> None:
    room = InMemoryBroker(tmp_path)
    room.create("orders")
    for _ in range(3):
        room.answer(produce(), 9)
    room.broker.client_quotas.configure({EVERYBODY: {FETCHED: 120.0}})
    first, throttle_ms = fetch(room, 0, 0)
    size = records(first)
    assert 1000 < size < 1200, "one batch of three: a response has what one sample allows, or one batch"
    assert throttle_ms == 0
    full, throttle_ms = fetch(room, 0, 0)
    assert (records(full), full.session_id) == (0, 0), "a full fetch gets no session, and is asked again"
    assert throttle_ms > 0
    again, throttle_ms = fetch(room, first.session_id, 1)
    assert (records(again), again.session_id) == (0, first.session_id)
    epoch = 1
    while throttle_ms:
        room.now_ms, epoch = room.now_ms + throttle_ms, epoch + 1
        again, throttle_ms = fetch(room, first.session_id, epoch, offset=-1)
    assert records(again) == size
    assert room.now_ms - NOW_MS < 2 * size * 1000 / 120


def test_a_batch_larger_than_any_window_is_fetched_once_the_client_is_within_its_quota(tmp_path: Path) -> None:
    room = InMemoryBroker(tmp_path)
    room.create("orders")
    room.answer(produce(5000), 9)
    room.broker.client_quotas.configure({EVERYBODY: {FETCHED: 100.0}})
    answer, throttle_ms = fetch(room, 0, -1)
    assert records(answer) > 5000
    assert throttle_ms > 40_000
    answer, throttle_ms = fetch(room, 0, -1)
    assert records(answer) == 0


def test_a_client_that_names_another_client_id_is_counted_under_it(live: LiveServer) -> None:
    client = live.connect()
    client.ask(produce(), 9)
    limit(live, producer_byte_rate=1.0)
    as_other = client.frame(produce(), 9).replace(b"\0\4test", b"\0\4tess")
    client.sock.sendall(as_other)
    assert client.receive()[1].throttle_time_ms == 0


@pytest.mark.parametrize("is_quick", [False, True], ids=["general", "quick"])
def test_the_time_of_requests_is_counted(live: LiveServer, is_quick: bool) -> None:
    client = live.connect()
    client.ask(produce(), 9)
    worked_ns = count(1, 50_000_000)
    live.server.work_ns = lambda: next(worked_ns)
    limit(live, request_percentage=0.45)
    body, version = (produce(), 9) if is_quick else (ApiVersionsRequest("test", "1"), 3)
    throttle_ms = client.ask(body, version).throttle_time_ms
    assert throttle_ms == 1000, "50 ms are 5 percent of a second; the pause is one sample at most"
    assert live.run(lambda: are_throttled(live)) == [True]


def test_a_quota_of_time_that_is_set_in_between_counts_from_then_on(live: LiveServer) -> None:
    client = live.connect()
    client.ask(produce(), 9)
    quotas = live.room.broker.client_quotas

    def set_limit(*arguments: Any) -> Any:
        quotas.configure({(("client-id", "test"),): {"request_percentage": 50.0}})
        return handle(*arguments)

    handle, live.room.broker.handle = live.room.broker.handle, set_limit  # type: ignore[method-assign]
    frames = client.frame(produce(), 9), client.frame(ApiVersionsRequest("test", "1"), 3)
    live.server.work_ns = lambda: 10**15
    client.sock.sendall(b"".join(frames))
    assert [client.receive()[1].throttle_time_ms for _ in frames] == [0, 0]


def test_an_address_above_its_quota_is_refused_after_a_pause(live: LiveServer) -> None:
    live.run(
        lambda: live.room.broker.client_quotas.configure({(("ip", "127.0.0.1"),): {"connection_creation_rate": 0.199}})
    )
    first, second = live.connect(), live.connect()
    assert first.ask(ApiVersionsRequest("test", "1"), 3).error_code == 0
    assert second.is_closed()
    assert live.said("Refused a connection from 127.0.0.1, which is above its quota")
    live.pass_time(11_000)
    assert live.connect().ask(ApiVersionsRequest("test", "1"), 3).error_code == 0


# Changes of the controller.


def new(*names: str, partitions: int = 1, validate_only: bool = False) -> CreateTopicsRequest:
    topics = [CreatableTopic(name, num_partitions=partitions, replication_factor=1) for name in names]
    return CreateTopicsRequest(topics=topics, timeout_ms=1000, validate_only=validate_only)


def codes(answer: Any) -> list[int]:
    return [one.error_code for one in getattr(answer, "topics", None) or answer.responses]


def test_partitions_above_the_quota_are_refused_to_clients_that_know_the_error(tmp_path: Path) -> None:
    node = Assembled(tmp_path)
    node.broker.client_quotas.configure({EVERYBODY: {"controller_mutation_rate": 1.0}})
    assert codes(node.ask(new("a", "b", "c", partitions=10, validate_only=True), 6)) == [0, 0, 0]
    assert codes(node.ask(new("a", "b", "c", partitions=10), 6)) == [0, 0, errors.THROTTLING_QUOTA_EXCEEDED]
    assert codes(node.ask(new("old", partitions=10), 5)) == [0], "version 5 does not know the error"
    gone = DeleteTopicsRequest(topic_names=["a"], timeout_ms=1000)
    assert codes(node.ask(gone, 5)) == [errors.THROTTLING_QUOTA_EXCEEDED]
    more = CreatePartitionsRequest(topics=[CreatePartitionsTopic("b", 11, None)], timeout_ms=1000, validate_only=False)
    assert node.ask(more, 3).results[0].error_code == errors.THROTTLING_QUOTA_EXCEEDED
    node.now_ms += 19_000
    assert codes(node.ask(gone, 5)) == [0]
