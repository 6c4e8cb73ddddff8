"""The source reader against a real node."""

from __future__ import annotations

import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from random import Random

import pytest
from confluent_kafka import Producer
from support.clusters.mirrors import MirrorSide
from support.clusters.node import running_node
from support.clusters.registry_process import NODE_SETTINGS
from support.fakes.source_readings import Reading
from support.generators.source_logs import TOPIC, copied, start_at

from logctl.client.deadline import Deadline
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.progress import CopyPosition, StopCause
from logctl.services.mirror.server.source_reader import MEMORY_BYTES, SourceReader
from logctl.wire.records import NewRecord


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MirrorSide]:
    with running_node(tmp_path_factory.mktemp("source"), NODE_SETTINGS) as node:
        yield MirrorSide(node.address, node)


def described(source: MirrorSide, name: str) -> MirroredTopic:
    with source.cluster() as cluster:
        [found] = cluster.refresh(Deadline(60), [name]).topics
    return TOPIC._replace(source=name, target=name, source_id=found.topic_id, partitions=len(found.partitions))


@contextmanager
def reading(
    source: MirrorSide,
    name: str,
    change: Callable[[CopyPosition], CopyPosition] = lambda position: position,
    memory_bytes: int = MEMORY_BYTES,
) -> Iterator[Reading]:
    topic = described(source, name)
    partitions = {(name, number): (topic, change(start_at(0, topic))) for number in range(topic.partitions)}
    with source.cluster() as cluster:
        yield Reading(SourceReader(cluster, partitions, memory_bytes), cluster)


def test_only_committed_records_are_read_and_an_open_transaction_is_waited_for(source: MirrorSide) -> None:
    source.create("ledger")
    producer = Producer({"bootstrap.servers": source.address, "transactional.id": "ledger", "compression.type": "lz4"})
    producer.init_transactions(60)
    ends = {b"kept": producer.commit_transaction, b"aborted": producer.abort_transaction, b"open": None}
    for value, end in ends.items():
        producer.begin_transaction()
        producer.produce("ledger", value, partition=0)
        producer.flush(60)
        if end:
            end(60)
    with reading(source, "ledger") as read:
        read.until_offset(4)
        assert ([record.value for record in read.records()], read.last().stable_offset) == ([b"kept"], 4)
        producer.commit_transaction(60)
        read.until_offset(6)
        assert read.records() == source.records("ledger")[0]


def test_seek_returns_records_again_and_reports_an_idle_partition(source: MirrorSide) -> None:
    source.create("again")
    source.fill("again", 10)
    with reading(source, "again") as read:
        read.until_offset(10)
        for offset in (10, 4):
            read.events.clear()
            read.reader.seek(("again", 0), start_at(offset, described(source, "again")))
            read.until_offset(10)
            assert read.records() == source.records("again")[0][offset:]


def test_partitions_take_turns_within_the_memory_limit(source: MirrorSide) -> None:
    source.create("turns", 4)
    for partition in range(4):
        for _ in range(4):
            source.produce("turns", [NewRecord(None, Random(partition).randbytes(50_000))], partition)
    with reading(source, "turns", memory_bytes=180_000) as read:
        read.until(lambda: sum(len(read.records(number)) for number in range(4)) == 16)
    served = [event.partition[1] for event in read.events if event.batches]
    assert set(served[:5]) == {0, 1, 2, 3}  # the first response of a session does not change the order
    assert read.largest_poll_bytes <= 60_000


def test_idle_and_paused_partitions_are_left_out_of_requests(source: MirrorSide) -> None:
    source.create("wide", 60)
    with reading(source, "wide") as read:
        read.until(lambda: len(read.events) == 60)
        client = read.cluster.client
        read.reader.pause([("wide", 1)])
        requests, sent_bytes = client.requests_sent, client.bytes_sent
        read.until(lambda: client.requests_sent >= requests + 2)
        assert (client.bytes_sent - sent_bytes) / (client.requests_sent - requests) < 200
        source.fill("wide", 1, 1)
        source.fill("wide", 1, 2)
        read.until_offset(1, 2)
        assert read.records(1) == []
        read.reader.resume([("wide", 1)])
        read.until_offset(1, 1)


def test_deleted_records_stop_a_copy_that_has_begun_but_not_a_new_copy(source: MirrorSide) -> None:
    source.create("expired", 2)
    source.fill("expired", 10, 0)
    source.fill("expired", 3, 1)
    source.admin.delete_before("expired", 0, 6)
    with reading(source, "expired") as read:
        read.until_offset(10)
        assert [record.offset for record in read.records()] == [6, 7, 8, 9]
    with reading(source, "expired", lambda position: position._replace(updated_ms=1, caught_up_ms=1)) as read:
        stop = read.until_stop()
        assert (stop.cause, stop.resumed.source_offset, stop.resumed.skipped) == (StopCause.RECORDS_EXPIRED, 6, 6)
        assert "offsets 0 to 5 of partition 0 of topic expired" in stop.problem
        read.until_offset(3, 1)
        read.reader.seek(("expired", 0), stop.resumed)
        read.until_offset(10)


def test_a_deleted_topic_stops_and_so_does_a_new_topic_of_its_name(source: MirrorSide) -> None:
    source.create("twice")
    source.fill("twice", 3)
    with reading(source, "twice") as read:
        read.until_offset(3)
        position = start_at(3, described(source, "twice"))._replace(source_epoch=read.last().source_epoch)
        source.logctl("topic", "delete", "twice", "--yes")
        assert read.until_stop().cause is StopCause.SOURCE_DELETED
        source.create("twice")
        source.fill("twice", 5, first=100)
        read.events.clear()
        read.reader.seek(("twice", 0), position)
        stop = read.until_stop()
        assert (stop.cause, read.records()) == (StopCause.SOURCE_RECREATED, [])
        assert "may be the last copy" in stop.advice
        read.reader.seek(("twice", 0), stop.resumed)
        read.until_offset(5)
        assert read.records() == source.records("twice")[0]


def test_a_source_that_returns_without_its_last_records_stops_although_it_has_grown_again(tmp_path: Path) -> None:
    with running_node(tmp_path / "node", NODE_SETTINGS) as node:
        source = MirrorSide(node.address, node)
        source.create("lossy", 2)
        source.fill("lossy", 4, 0)
        [folder] = tmp_path.glob("node/**/lossy-0")
        shutil.copytree(folder, tmp_path / "backup")
        source.fill("lossy", 3, 0)
        source.fill("lossy", 2, 1)
        with reading(source, "lossy") as read:
            read.until_offset(7)
            read.until_offset(2, 1)
            node.kill()
            read.until(lambda: read.reader.away is not None)
            shutil.rmtree(folder)
            shutil.copytree(tmp_path / "backup", folder)
            node.start()
            source.fill("lossy", 10, 0, first=100)
            source.fill("lossy", 2, 1)
            stop = read.until_stop()
            read.until_offset(4, 1)
            assert (stop.cause, stop.resumed.source_offset) == (StopCause.SOURCE_TRUNCATED, 4)
            assert "offsets 4 to 6" in stop.problem
            assert (len(read.records()), read.reader.away) == (7, None)


def test_append_times_become_the_records_own_timestamps(source: MirrorSide) -> None:
    source.create("stamped", 1, {"message.timestamp.type": "LogAppendTime"})
    source.produce("stamped", [NewRecord(None, b"v", (), 5), NewRecord(None, b"w", (), 6)])
    with reading(source, "stamped") as read:
        read.until_offset(2)
    assert copied(read.last().batches) == source.records("stamped")[0]
