"""Quotas in virtual time: the production server slows a simulated producer down to its limit."""

from __future__ import annotations

from typing import Any

import pytest
from support.fakes.in_memory_broker import batch

from logctl.engine.simulation.session import SimulatedSession
from logctl.engine.simulation.single_node import SingleNodeSimulation
from logctl.wire import errors
from logctl.wire.messages.alter_client_quotas import AlterClientQuotasRequest, AlterClientQuotasRequestEntryData, OpData
from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.stored.client_quota_record import EntityData

LIMIT = 100_000
WINDOWS_S = 2 * 11
SIZE = 20_000


class GreedyProducer:
    """Sends the next request when the last one is answered, whatever pause it asks for."""

    def __init__(self, world: SingleNodeSimulation) -> None:
        self.sent_bytes = 0
        self.pauses_ms: list[int] = []
        self._session = SimulatedSession(world, "greedy", lambda: None)
        assert self._session.open()
        topic = CreatableTopic("orders", num_partitions=1, replication_factor=1)
        self._session.ask(CreateTopicsRequest(topics=[topic], timeout_ms=1000), 7, self._limit)

    def _limit(self, answer: Any) -> None:
        assert answer.topics[0].error_code == errors.NONE
        entity = [EntityData("client-id", "greedy")]
        entry = AlterClientQuotasRequestEntryData(entity, [OpData("producer_byte_rate", LIMIT)])
        self._session.ask(AlterClientQuotasRequest(entries=[entry], validate_only=False), 1, self._produce)

    def _produce(self, answer: Any) -> None:
        self.pauses_ms.append(answer.throttle_time_ms)
        data = [PartitionProduceData(0, batch(b"." * SIZE))]
        self.sent_bytes += SIZE
        body = ProduceRequest(acks=1, timeout_ms=1000, topic_data=[TopicProduceData("orders", partition_data=data)])
        self._session.ask(body, 9, self._produce)


def test_a_producer_that_ignores_its_pauses_is_slowed_down_all_the_same() -> None:
    world = SingleNodeSimulation(1)
    world.machine.start()
    producer = GreedyProducer(world)
    world.loop.call_later(WINDOWS_S, world.loop.stop)
    world.loop.run_forever()
    world.loop.close()
    assert world.problem is None
    assert producer.sent_bytes / WINDOWS_S == pytest.approx(LIMIT, rel=0.1)
    assert max(producer.pauses_ms) > 0
