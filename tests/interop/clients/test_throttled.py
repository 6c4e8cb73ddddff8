"""A producer above its quota is slowed down to it, by what librdkafka itself reports; another one is not."""

from __future__ import annotations

import time
from contextlib import ExitStack
from pathlib import Path

import pytest
from confluent_kafka import Producer
from support.clusters.engines import started

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.wire.messages.alter_client_quotas import AlterClientQuotasRequest, AlterClientQuotasRequestEntryData, OpData
from logctl.wire.stored.client_quota_record import EntityData

LIMIT = 200_000
WINDOW_S = 5
"""What a quiet client may send at once was allowed in this time."""
EXCESS_S = 1.5
RECORD = b"." * 10_000


class ThrottledProducer:
    """`until` is when the last pause ends that the broker has asked for."""

    def __init__(self, address: str, client_id: str) -> None:
        self.until = 0.0
        self.throttled: list[float] = []
        settings = {"bootstrap.servers": address, "client.id": client_id, "batch.size": 50_000, "linger.ms": 1}
        self.client = Producer(settings | {"throttle_cb": self._paused})
        self.send(1)
        self.client.flush()

    def _paused(self, event: object) -> None:
        seconds: float = event.throttle_time  # type: ignore[attr-defined]
        if seconds:
            self.throttled.append(seconds)
            self.until = max(self.until, time.monotonic() + seconds)

    def send(self, count: int) -> None:
        for _ in range(count):
            self.client.produce("orders", RECORD)


def set_limit(address: str, client_id: str) -> None:
    entity = [EntityData("client-id", client_id)]
    entry = AlterClientQuotasRequestEntryData(entity, [OpData("producer_byte_rate", LIMIT)])
    with Client(parse_addresses(address)) as client:
        request = AlterClientQuotasRequest(entries=[entry], validate_only=False)
        answer = client.ask_one_of(parse_addresses(address), request, Deadline(10.0))
        assert answer.entries[0].error_code == 0


def test_a_greedy_producer_is_throttled_to_its_quota_and_a_polite_one_is_not(tmp_path: Path) -> None:
    window = {"quota.window.num": "2", "quota.window.size.seconds": str(WINDOW_S)}
    with started("logctl", tmp_path, window) as node, ExitStack() as clients:
        greedy, polite = (ThrottledProducer(node.address, name) for name in ("greedy", "polite"))
        for producer in (greedy, polite):
            clients.callback(producer.client.close)
        set_limit(node.address, "greedy")
        began, count = time.monotonic(), round((WINDOW_S + EXCESS_S) * LIMIT / len(RECORD))
        greedy.send(count)
        polite.send(20)
        assert polite.client.flush(10) == 0
        assert len(greedy.client) > 0, "it still waits for its quota"
        assert greedy.client.flush(20) == 0
        rate = count * len(RECORD) / (WINDOW_S + greedy.until - began)
        assert rate == pytest.approx(LIMIT, rel=0.1)
        assert greedy.throttled
        assert polite.throttled == []
