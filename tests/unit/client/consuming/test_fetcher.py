"""What each reader does about a log that was truncated and has grown again, and which readers use fetch sessions."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import Any

import pytest
from support.fakes.scripted import ScriptedCluster
from support.fakes.scripted_logs import ScriptedLogs, ScriptedPartition
from support.waiting import wait_until

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.consuming.batch_reader import BatchReader
from logctl.client.consuming.chunk_reader import ChunkReader
from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.consuming.read_errors import LogTruncated
from logctl.client.consuming.span_reader import Notice, PartitionUnreadable
from logctl.client.deadline import Deadline
from logctl.client.positions import END, Range
from logctl.client.routing import Cluster
from logctl.client.topic_table import RecordsLost, TableCursor
from logctl.wire import errors
from logctl.wire.messages.fetch import FetchResponse
from logctl.wire.messages.offset_for_leader_epoch import (
    EpochEndOffset,
    OffsetForLeaderEpochResponse,
    OffsetForLeaderTopicResult,
)
from logctl.wire.records import read_header

PARTITION = ("t", 0)


class ElectedLogs(ScriptedLogs):
    """Partition 0 has a, b and c from leader epoch 1. Requests must name the present epoch."""

    def __init__(self, cluster: ScriptedCluster) -> None:
        super().__init__(cluster)
        self.epoch = 1
        self.session_id = 0
        for value in (b"a", b"b", b"c"):
            self.partitions[0].add(value, leader_epoch=1)
        cluster.answer("OffsetForLeaderEpoch", self.epoch_ends)
        cluster.answer("Metadata", self.metadata)

    def elect(self, kept: int, *values: bytes) -> None:
        """The next leader has the first `kept` records, and appends `values`."""
        log = ScriptedPartition()
        log.batches, log.end = self.partitions[0].batches[:kept], kept
        for value in values:
            log.add(value, leader_epoch=2)
        self.epoch, self.partitions[0] = 2, log

    def requests(self, name: str) -> list[Any]:
        return [request for asked, _, request in self.cluster.brokers[1].asked if asked == name]

    def metadata(self, request: Any, version: int) -> Any:
        response = self.cluster._metadata(request, version)
        for partition in response.topics[0].partitions:
            partition.leader_epoch = self.epoch
        return response

    def epoch_ends(self, request: Any, version: int) -> OffsetForLeaderEpochResponse:
        ends = []
        for asked in request.topics[0].partitions:
            log = self.partitions[asked.partition]
            later = [header for header in map(read_header, log.batches) if header.leader_epoch > asked.leader_epoch]
            end_offset = later[0].base_offset if later else log.end
            ends.append(EpochEndOffset(errors.NONE, asked.partition, asked.leader_epoch, end_offset))
        return OffsetForLeaderEpochResponse(topics=[OffsetForLeaderTopicResult("t", ends)])

    def fetch(self, request: Any, version: int) -> Any:
        response = super().fetch(request, version) if request.topics else FetchResponse()
        response.session_id = self.session_id if request.session_epoch >= 0 else 0
        return response

    def _one(self, asked: Any, trouble: int | None) -> Any:
        answer = super()._one(asked, trouble)
        if asked.current_leader_epoch != self.epoch:  # after the read, because the test's thread may elect meanwhile
            return super()._one(asked, errors.FENCED_LEADER_EPOCH)
        answer.last_stable_offset = answer.high_watermark
        return answer


@pytest.fixture
def logs() -> Iterator[ElectedLogs]:
    with ScriptedCluster(1, topics={"t": [1, 1]}) as scripted:
        yield ElectedLogs(scripted)


@pytest.fixture
def cluster(logs: ElectedLogs, monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    monkeypatch.setattr("logctl.client.consuming.consumer.METADATA_MAX_AGE_S", 3600)
    with Client(parse_addresses(logs.cluster.bootstrap)) as client:
        cluster = Cluster(client)
        cluster.refresh(Deadline(30), ["t"])
        yield cluster


def opened(cluster: Cluster, kind: type[Consumer] = Consumer, **options: Any) -> Any:
    consumer = kind(cluster, ["t"], ConsumeOptions(**{"partitions": (0,), "stop": None, **options}))
    consumer.open(Deadline(30))
    return consumer


def take(events: Iterator[Any], count: int) -> list[Any]:
    """The next events, each a notice or the value of a batch's record."""
    return [event.records[0].value if isinstance(event, Delivered) else event for event in islice(events, count)]


def test_a_consumer_that_rewinds_reports_the_loss_and_reads_the_new_records(
    logs: ElectedLogs, cluster: Cluster
) -> None:
    consumer = opened(cluster, rewinds=True)
    events = consumer.read()
    assert take(events, 3) == [b"a", b"b", b"c"]
    logs.elect(1, b"x", b"y", b"z")
    [notice] = take(events, 1)
    assert isinstance(notice, Notice)
    assert "offset 1" in notice.sentence
    assert consumer.done == {PARTITION: 1}
    assert take(events, 3) == [b"x", b"y", b"z"]


def test_a_clean_election_is_not_reported(logs: ElectedLogs, cluster: Cluster) -> None:
    events = opened(cluster).read()
    take(events, 3)
    logs.elect(3, b"d")
    assert take(events, 1) == [b"d"]


def test_other_consumers_fail(logs: ElectedLogs, cluster: Cluster) -> None:
    events = opened(cluster).read()
    take(events, 3)
    logs.elect(2, b"x", b"y")
    with pytest.raises(LogTruncated) as caught:
        next(events)
    assert (caught.value.partition, caught.value.position, caught.value.offset) == (PARTITION, 3, 2)


def test_a_consumer_that_has_only_waited_at_the_end_skips_no_record(logs: ElectedLogs, cluster: Cluster) -> None:
    consumer = opened(cluster, start=END, rewinds=True)

    def elect_after_the_first_response() -> None:
        if consumer.end_offsets and logs.epoch == 1:
            logs.elect(2, b"x", b"y")

    consumer.on_turn = elect_after_the_first_response
    notice, value = take(consumer.read(), 2)
    assert (type(notice), value) == (Notice, b"x")


def test_a_read_ends_when_its_range_is_cut_off(logs: ElectedLogs, cluster: Cluster) -> None:
    consumer = opened(cluster, stop=END, rewinds=True)
    logs.elect(1)
    value, notice = take(consumer.read(), 9)
    assert (value, type(notice)) == (b"a", Notice)


def test_a_reader_of_batches_gives_up_the_partition(logs: ElectedLogs, cluster: Cluster) -> None:
    events = opened(cluster, BatchReader).batches()
    next(events)
    logs.elect(1, b"x", b"y", b"z")
    [event] = events
    assert isinstance(event, PartitionUnreadable)
    assert isinstance(event.error, LogTruncated)
    assert event.error.offset == 1


def test_the_reader_of_sql_fails_before_it_returns_a_new_record(logs: ElectedLogs, cluster: Cluster) -> None:
    reader = ChunkReader(cluster, {PARTITION: (0, None)})
    assert [chunk.rows for _, chunk in reader.poll(30)] == [3]
    logs.elect(1, b"x", b"y", b"z")
    with pytest.raises(LogTruncated) as caught:
        reader.poll(30)
    assert (caught.value.offset, reader.positions) == (1, {PARTITION: 3})


def test_a_table_notices_a_truncation_between_two_reads(logs: ElectedLogs, cluster: Cluster) -> None:
    cursor = TableCursor("t")
    assert len(list(cursor.read(cluster, Range(0, 3), 3, 30, lambda: None))) == 3
    logs.elect(1, b"x", b"y", b"z")
    with pytest.raises(RecordsLost, match="offset 1 to 2"):
        list(cursor.read(cluster, Range(0, 4), 4, 30, lambda: None))


@pytest.mark.parametrize("options", [{"stop": END}, {"at_most": 3}, {"idle_s": 3600}])
def test_a_read_that_ends_needs_no_session_and_no_check(logs: ElectedLogs, cluster: Cluster, options: Any) -> None:
    assert take(opened(cluster, partitions=None, **options).read(), 3) == [b"a", b"b", b"c"]
    assert {request.session_epoch for request in logs.requests("Fetch")} == {-1}
    assert not logs.requests("OffsetForLeaderEpoch")


def test_a_follower_names_only_partitions_that_moved_and_ends_its_session(logs: ElectedLogs, cluster: Cluster) -> None:
    logs.session_id = 7
    events = opened(cluster, partitions=None).read()
    take(events, 3)
    events.close()
    wait_until(lambda: len(logs.requests("Fetch")) == 3, "the end of the session")
    named = [
        (request.session_id, request.session_epoch, sum(len(topic.partitions) for topic in request.topics))
        for request in logs.requests("Fetch")
    ]
    assert named == [(0, 0, 2), (7, 1, 1), (7, -1, 0)]
