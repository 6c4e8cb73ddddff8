"""The table of clients: what is counted on each path, the rates of throttled clients, and the limits of its size."""

from __future__ import annotations

import random

import pytest
from support.fakes.in_memory_broker import batch
from support.fakes.live_server import LiveServer

from logctl.engine.broker import client_table
from logctl.engine.broker.client_table import KEPT_MS, ClientTable
from logctl.engine.broker.request import Peer
from logctl.wire.messages.api_versions import ApiVersionsRequest
from logctl.wire.messages.describe_clients import NAME_CHARS_MAX, OTHER_TOPICS, DescribeClientsRequest
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData

BATCH = batch(bytes(1000))


@pytest.fixture
def live(tmp_path):
    with LiveServer(tmp_path) as live:
        live.create("orders")
        live.create("prices")
        live.pass_time(0)  # begins a sample by the server's clock
        yield live


def produce(client, topic):
    data = [TopicProduceData(topic, partition_data=[PartitionProduceData(0, BATCH)])]
    return client.ask(ProduceRequest(acks=-1, timeout_ms=1000, topic_data=data), 9)


def described(client, **wanted):
    return client.ask(DescribeClientsRequest(**wanted), 0).clients


def batches(rates, window_s):
    return {rate.topic: round(rate.bytes_per_s * window_s / len(BATCH), 3) for rate in rates}


def test_each_batch_counts_once_on_every_path(live):
    client = live.connect()
    client.ask(ApiVersionsRequest("lib", "1.0"), 3)
    for topic in ("orders", "orders", "prices", "orders", "missing"):
        produce(client, topic)
    assert live.server.metrics.requests_quick == 2
    wanted = [FetchTopic("orders", partitions=[FetchPartition(0, fetch_offset=1, partition_max_bytes=1 << 20)])]
    client.ask(FetchRequest(topics=wanted, max_wait_ms=0), 12)
    live.pass_time(4000)
    [entry] = described(client)
    assert (entry.user, entry.client_id, entry.host, entry.software) == ("ANONYMOUS", "test", "127.0.0.1", "lib 1.0")
    assert (batches(entry.produced, 4), batches(entry.fetched, 4)) == ({"orders": 3, "prices": 1}, {"orders": 2})
    assert batches(described(client, topic="prices")[0].produced, 4) == {"prices": 1}
    assert described(client, user="ann") == described(client, client_id="other") == []


def test_the_fast_path_counts_again_after_its_meter_has_expired(live):
    client = live.connect()
    produce(client, "orders")
    live.pass_time(KEPT_MS + 1)
    assert described(client)[0].produced == []
    produce(client, "orders")
    assert [rate.topic for rate in described(client)[0].produced] == ["orders"]


def test_a_topic_that_the_sender_may_not_describe_is_not_named(live):
    client = live.connect()
    produce(client, "orders")
    live.room.broker.shows = lambda request, resource, name: False
    assert [rate.topic for rate in described(client)[0].produced] == [OTHER_TOPICS]
    assert described(client, topic="orders") == []


@pytest.mark.parametrize("is_quick", [False, True])
def test_a_pause_longer_than_the_window_shows_a_steady_rate_and_a_used_quota(live, is_quick):
    client, admin, quotas = live.connect(), live.connect(), live.room.broker.client_quotas
    if is_quick:
        produce(client, "orders")
        live.pass_time(2000)
    live.run(lambda: quotas.configure({(("client-id", "test"),): {"producer_byte_rate": 5.0}}))
    pause_ms = produce(client, "orders").throttle_time_ms
    for _ in range(10):
        live.pass_time(2000)
        [entry] = described(admin)
        assert batches(entry.produced, pause_ms / 1000) == {"orders": 1}
    assert (entry.throttled_ms, entry.throttled_share) == (20_000, 1.0)
    [(_, usage)] = quotas.produce.usages()
    assert usage.per_second(live.room.now_ms) > usage.limit
    assert usage.pause_left_ms(live.room.now_ms) == pause_ms - 20_000


def test_the_rate_follows_a_change_within_ten_seconds():
    table, peer = ClientTable(0), Peer(1, "10.0.0.1", 1)
    table.attach(peer, "app", 0)
    for second in range(1, 41):
        peer.client.produced["orders"].pending += 5000 if second <= 20 else 100
        table.sweep(second * 1000)
        if not 20 < second < 30 and second > 1:
            rates = table.rates(peer.client, peer.client.produced, second * 1000)
            assert rates == {"orders": 5000 if second <= 20 else 100}, second


@pytest.mark.parametrize("seed", range(5))
def test_the_table_stays_bounded_and_ends_empty(monkeypatch, seed):
    monkeypatch.setattr(client_table, "CLIENTS_MAX", 8)
    monkeypatch.setattr(client_table, "METERS_MAX", 12)
    chance, table, now_ms = random.Random(seed), ClientTable(0), 0
    peers = [Peer(number, "10.0.0.1", number) for number in range(12)]
    for _ in range(1500):
        peer, step = chance.choice(peers), chance.random()
        if peer.client is None or step < 0.1:
            table.attach(peer, str(chance.randrange(50)) * 300, now_ms)
        elif step < 0.3:
            table.detach(peer, now_ms, ends_pause=step < 0.2)
        elif step < 0.4:
            table.note_pause(peer.client, peer.client.produced, chance.randrange(60_000), now_ms)
        else:
            chance.choice((peer.client.produced, peer.client.fetched))[str(chance.randrange(50))].pending += 1
        table.sweep(now_ms := now_ms + chance.randrange(20_000))
        flows = [flow for client in table.clients.values() for flow in (client.produced, client.fetched)]
        assert table.meters == {meter for flow in flows for meter in flow.values()}
        assert len(table.clients) <= 8 + 1
        assert len(table.meters) <= 12 + 2 * (8 + 1)
        assert all(len(identity.client_id) <= NAME_CHARS_MAX for identity in table.clients)
        assert all(table.clients[peer.client.identity] is peer.client for peer in peers if peer.client)
    for peer in peers:
        table.detach(peer, now_ms)
    table.sweep(now_ms + 2 * KEPT_MS)
    assert (table.clients, table.meters) == ({}, set())
