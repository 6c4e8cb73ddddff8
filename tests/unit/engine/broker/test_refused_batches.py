"""An idempotent producer has several batches in flight, and the first is refused for the moment."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from support.fakes.in_memory_broker import NODE
from support.fakes.live_server import Client, LiveServer

from logctl.wire import errors
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import NewRecord, build_batch

NOT_LEADER = errors.NOT_LEADER_OR_FOLLOWER


@pytest.fixture
def live(tmp_path: Path) -> Iterator[LiveServer]:
    with LiveServer(tmp_path) as live:
        live.create("orders", partitions=2)
        yield live


def send(client: Client, sequence: int, producer_id: int = 7, topic: str = "orders", partition: int = 0) -> int:
    """The error code for a batch of two records."""
    records = [NewRecord(None, b"%d" % number) for number in (sequence, sequence + 1)]
    batch = build_batch(records, producer_id=producer_id, producer_epoch=0, base_sequence=sequence)
    data = TopicProduceData(topic, partition_data=[PartitionProduceData(partition, batch)])
    response = client.ask(ProduceRequest(acks=-1, timeout_ms=1000, topic_data=[data]), 9)
    return response.responses[0].partition_responses[0].error_code


def refuse_during_a_leader_change(live: LiveServer, client: Client, sequence: int, producer_id: int = 7) -> None:
    live.run(lambda: live.room.change("orders", leader=-1, leader_epoch=1))
    assert send(client, sequence, producer_id) == NOT_LEADER
    live.run(lambda: live.room.change("orders", leader=NODE, leader_epoch=2))


def test_a_new_leader_reports_no_gap_behind_a_batch_that_it_has_refused(live: LiveServer) -> None:
    """After OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka would write the first batch again under a new epoch."""
    client = live.connect()
    assert send(client, 0) == errors.NONE
    refuse_during_a_leader_change(live, client, 2)
    assert [send(client, sequence) for sequence in (4, 6)] == [NOT_LEADER] * 2
    assert [send(client, sequence) for sequence in (2, 4, 6, 8)] == [errors.NONE] * 4
    assert live.run(lambda: live.room.replica("orders").log.end_offset) == 10


def test_the_second_batch_does_not_overtake_a_first_that_found_no_topic(live: LiveServer) -> None:
    client = live.connect()
    assert send(client, 0, topic="new") == errors.UNKNOWN_TOPIC_OR_PARTITION
    live.create("new")
    assert send(client, 2, topic="new") == errors.UNKNOWN_TOPIC_OR_PARTITION
    assert [send(client, sequence, topic="new") for sequence in (0, 2)] == [errors.NONE] * 2


def test_the_fast_path_does_not_let_the_second_batch_of_a_new_producer_overtake(live: LiveServer) -> None:
    client = live.connect()
    assert send(client, 0) == errors.NONE
    refuse_during_a_leader_change(live, client, 0, producer_id=8)
    assert send(client, 2, producer_id=8) == NOT_LEADER


def test_a_producer_that_gave_up_the_refused_batch_gets_the_gap_reported_at_its_retry(live: LiveServer) -> None:
    client = live.connect()
    assert send(client, 0) == errors.NONE
    refuse_during_a_leader_change(live, client, 2)
    assert [send(client, 4), send(client, 4)] == [NOT_LEADER, errors.OUT_OF_ORDER_SEQUENCE_NUMBER]


def test_other_partitions_and_producers_are_not_refused(live: LiveServer) -> None:
    client = live.connect()
    refuse_during_a_leader_change(live, client, 0)
    assert send(client, 2, partition=1) == errors.NONE
    assert send(client, 2, producer_id=8) == errors.NONE
