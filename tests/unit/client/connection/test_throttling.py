"""Under a quota a broker names a time to wait (KIP-219): nothing is sent to it meanwhile, and no time is lost by it."""

from __future__ import annotations

import time
from collections.abc import Iterator
from typing import Any

import pytest
from support.fakes.scripted import ScriptedCluster

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.deadline import Deadline
from logctl.client.producing.producer import ProduceOptions, Producer
from logctl.client.routing import Cluster
from logctl.wire import errors
from logctl.wire.messages.create_topics import CreatableTopic, CreatableTopicResult, CreateTopicsRequest
from logctl.wire.messages.create_topics import CreateTopicsResponse as Created
from logctl.wire.messages.fetch import FetchableTopicResponse, FetchResponse, PartitionData
from logctl.wire.messages.list_offsets import (
    ListOffsetsPartitionResponse,
    ListOffsetsResponse,
    ListOffsetsTopicResponse,
)
from logctl.wire.messages.produce import PartitionProduceResponse, ProduceResponse, TopicProduceResponse
from logctl.wire.records import NewRecord, build_batch

WAIT_MS = 1200
LESS_S = 0.8
"""A timeout that the wait would use up."""


class Throttling:
    """Answers with a time to wait, and notes what comes before it is over."""

    def __init__(self, scripted: ScriptedCluster) -> None:
        self.early: list[str] = []
        self._until_s = 0.0
        self._scripted = scripted

    def answer(self, name: str, make: Any) -> None:
        def answer(request: Any, version: int) -> Any:
            if time.monotonic() < self._until_s:
                self.early.append(name)
            response = make(request)
            self._until_s = time.monotonic() + response.throttle_time_ms / 1000
            return response

        self._scripted.answer(name, answer)


@pytest.fixture
def scripted() -> Iterator[ScriptedCluster]:
    with ScriptedCluster(topics={"t": [1]}) as made:
        yield made


@pytest.fixture
def throttling(scripted: ScriptedCluster) -> Throttling:
    return Throttling(scripted)


@pytest.fixture
def cluster(scripted: ScriptedCluster) -> Iterator[Cluster]:
    with Client(parse_addresses(scripted.bootstrap)) as client:
        yield Cluster(client)


def test_a_producer_waits_and_loses_nothing(cluster: Cluster, throttling: Throttling) -> None:
    def taken(request: Any) -> ProduceResponse:
        [topic] = request.topic_data
        answers = [PartitionProduceResponse(index=one.index, base_offset=0) for one in topic.partition_data]
        answered = TopicProduceResponse(name=topic.name, topic_id=topic.topic_id, partition_responses=answers)
        return ProduceResponse(responses=[answered], throttle_time_ms=WAIT_MS)

    throttling.answer("Produce", taken)
    waits_s: list[float] = []
    cluster.client.on_throttle = lambda address, wait_s: waits_s.append(wait_s)
    producer = Producer(cluster, "t", ProduceOptions(timeout_s=LESS_S, batch_bytes=1), lambda: 0)
    producer.open(Deadline(10))
    for number in range(3):
        producer.add(NewRecord(None, b"value"), number)
    producer.flush()
    assert (producer.tally.acknowledged, producer.tally.unknown, producer.tally.unsent) == (3, 0, 0)
    assert not throttling.early
    assert waits_s


def test_a_throttled_consumer_waits_and_does_not_end(cluster: Cluster, throttling: Throttling) -> None:
    def ends(request: Any, version: int) -> ListOffsetsResponse:
        [topic] = request.topics
        [one] = topic.partitions
        offset = 0 if one.timestamp == -2 else 1
        answer = ListOffsetsPartitionResponse(partition_index=0, offset=offset)
        return ListOffsetsResponse(topics=[ListOffsetsTopicResponse(name="t", partitions=[answer])])

    fetches = iter([(b"", WAIT_MS), (build_batch([NewRecord(None, b"value", (), 0)]), 0)])

    def fetched(request: Any) -> FetchResponse:
        records, wait_ms = next(fetches, (b"", 0))
        [topic] = request.topics
        data = PartitionData(partition_index=0, high_watermark=1, records=records)
        answer = FetchableTopicResponse(topic=topic.topic, topic_id=topic.topic_id, partitions=[data])
        return FetchResponse(responses=[answer], throttle_time_ms=wait_ms)

    throttling._scripted.answer("ListOffsets", ends)
    throttling.answer("Fetch", fetched)
    consumer = Consumer(cluster, ["t"], ConsumeOptions(stop=None, at_most=1, timeout_s=LESS_S, idle_s=LESS_S))
    consumer.open(Deadline(10))
    [delivered] = consumer.read()
    assert isinstance(delivered, Delivered)
    assert [record.value for record in delivered.records] == [b"value"]
    assert not throttling.early


def test_a_change_that_the_quota_refuses_is_sent_again(cluster: Cluster, throttling: Throttling) -> None:
    codes = iter([errors.THROTTLING_QUOTA_EXCEEDED, errors.NONE])

    def created(request: Any) -> Created:
        code = next(codes)
        result = CreatableTopicResult(name="new", error_code=code)
        return Created(topics=[result], throttle_time_ms=WAIT_MS if code else 0)

    throttling.answer("CreateTopics", created)
    request = CreateTopicsRequest(topics=[CreatableTopic(name="new", num_partitions=1, replication_factor=1)])
    response = cluster.ask(request, Deadline(LESS_S), lambda answer: [one.error_code for one in answer.topics])
    assert response.topics[0].error_code == errors.NONE
    assert not throttling.early
