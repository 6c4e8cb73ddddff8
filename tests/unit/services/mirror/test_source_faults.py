"""The source reader against brokers that are older, or answer as no real node does on request."""

from __future__ import annotations

import struct
from collections.abc import Iterator
from typing import Any

import pytest
from support.fakes.scripted import ScriptedCluster
from support.fakes.scripted_logs import ScriptedLogs, ScriptedPartition
from support.fakes.source_readings import Reading
from support.generators.source_logs import TOPIC, start_at

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.routing import Cluster
from logctl.services.mirror.model.progress import StopCause
from logctl.services.mirror.server.source_reader import SourceReader
from logctl.wire import errors
from logctl.wire.checksum import crc32c
from logctl.wire.messages.fetch import FetchResponse
from logctl.wire.messages.offset_for_leader_epoch import (
    EpochEndOffset,
    OffsetForLeaderEpochResponse,
    OffsetForLeaderTopicResult,
)
from logctl.wire.records import CRC_START, NewRecord, build_batch, read_header


@pytest.fixture
def logs() -> Iterator[ScriptedLogs]:
    """One partition with three records, on broker 1 of two. The brokers grant no fetch session."""
    with ScriptedCluster(1, 2, topics={"t": [1]}) as cluster:
        logs = ScriptedLogs(cluster)
        logs.partitions[0].add(b"a", b"b", b"c", leader_epoch=4)
        yield logs


@pytest.fixture
def read(logs: ScriptedLogs) -> Iterator[Reading]:
    with Client(parse_addresses(logs.cluster.bootstrap)) as client:
        cluster = Cluster(client)
        yield Reading(SourceReader(cluster, {("t", 0): (TOPIC, start_at())}), cluster)


def answer_epochs(logs: ScriptedLogs, epoch: int, end_offset: int) -> None:
    def answer(request: Any, version: int) -> OffsetForLeaderEpochResponse:
        ends = [EpochEndOffset(errors.NONE, 0, epoch, end_offset)]
        return OffsetForLeaderEpochResponse(topics=[OffsetForLeaderTopicResult("t", ends)])

    logs.cluster.answer("OffsetForLeaderEpoch", answer)


def values(read: Reading) -> list[bytes | None]:
    return [record.value for record in read.records()]


@pytest.mark.parametrize(
    "trouble",
    [
        errors.NOT_LEADER_OR_FOLLOWER,
        errors.UNKNOWN_SERVER_ERROR,
        lambda: None,
        lambda: FetchResponse(error_code=errors.FETCH_SESSION_ID_NOT_FOUND),
        lambda: FetchResponse(throttle_time_ms=1),
    ],
    ids=["moved", "server error", "hung up", "session evicted", "quota"],
)
def test_a_passing_error_loses_no_record(logs: ScriptedLogs, read: Reading, trouble: Any) -> None:
    logs.troubles.append(trouble)
    read.until_offset(3)
    assert (values(read), read.stops, read.reader.away) == ([b"a", b"b", b"c"], [], None)


@pytest.mark.parametrize(
    ("code", "cause"),
    [(errors.TOPIC_AUTHORIZATION_FAILED, StopCause.NOT_AUTHORIZED), (errors.CORRUPT_MESSAGE, StopCause.SOURCE_DAMAGED)],
)
def test_a_refusal_stops_until_its_cause_ends(logs: ScriptedLogs, read: Reading, code: int, cause: StopCause) -> None:
    logs.troubles.append(code)
    stop = read.until_stop()
    assert (stop.cause, read.events) == (cause, [])
    assert (stop.resumed and stop.resumed.source_offset) == (1 if cause is StopCause.SOURCE_DAMAGED else None)
    read.reader.seek(("t", 0), start_at())
    read.until_offset(3)


def test_a_partition_without_a_leader_is_reported_and_read_from_the_next_leader(
    logs: ScriptedLogs, read: Reading
) -> None:
    logs.cluster.topics["t"] = [-1]
    read.until(lambda: read.reader.away)
    assert read.reader.away.message == "partition 0 of t has no leader"
    logs.cluster.topics["t"] = [2]
    read.until_offset(3)
    assert (logs.cluster.brokers[1].count("Fetch"), read.reader.away) == (0, None)


def test_a_broker_that_fetches_by_name_and_checks_no_epochs_is_read(logs: ScriptedLogs, read: Reading) -> None:
    logs.cluster.brokers[1].versions["Fetch"] = (4, 11)
    read.reader.seek(("t", 0), start_at(1)._replace(source_epoch=4))
    read.until_offset(3)
    assert values(read) == [b"b", b"c"]


@pytest.mark.parametrize(
    ("epoch", "end_offset", "resumed_at", "problem"),
    [(4, 1, 1, "has lost offset 1,"), (3, 3, 2, "the logs diverge at or before offset 2")],
)
def test_a_leader_with_another_history_is_not_read(
    logs: ScriptedLogs, read: Reading, epoch: int, end_offset: int, resumed_at: int, problem: str
) -> None:
    answer_epochs(logs, epoch, end_offset)
    read.reader.seek(("t", 0), start_at(2)._replace(source_epoch=4))
    stop = read.until_stop()
    assert (stop.cause, stop.resumed.source_offset, read.events) == (StopCause.SOURCE_TRUNCATED, resumed_at, [])
    assert problem in stop.problem


@pytest.mark.parametrize("epoch", [-1, 4])
def test_a_position_beyond_the_end_is_a_truncation(logs: ScriptedLogs, read: Reading, epoch: int) -> None:
    answer_epochs(logs, -1, -1)
    read.reader.seek(("t", 0), start_at(9)._replace(source_epoch=epoch))
    stop = read.until_stop()
    assert (stop.cause, stop.resumed.source_offset) == (StopCause.SOURCE_TRUNCATED, 3)


def test_an_empty_response_below_the_end_skips_nothing(logs: ScriptedLogs, read: Reading) -> None:
    log = logs.partitions[0]
    withheld, log.batches = log.batches, []
    read.until(lambda: logs.cluster.brokers[1].count("Fetch") >= 3)
    log.batches = withheld
    read.until_offset(3)
    assert values(read) == [b"a", b"b", b"c"]


def test_other_records_behind_a_new_connection_are_a_truncation(logs: ScriptedLogs, read: Reading) -> None:
    answer_epochs(logs, 4, 9)
    read.until_offset(3)
    restored = ScriptedPartition()
    for value in (b"a", b"x", b"y", b"z"):
        restored.add(value, leader_epoch=4)
    read.reader.pause([("t", 0)])
    read.until(lambda: not read.cluster.client.silent_s)
    logs.partitions[0] = restored
    logs.cluster.brokers[1].hang_up()
    read.reader.resume([("t", 0)])
    read.until(lambda: read.stops or read.last().next_offset > 3)
    assert values(read) == [b"a", b"b", b"c"]
    stop = read.until_stop()
    assert (stop.cause, stop.resumed.source_offset) == (StopCause.SOURCE_TRUNCATED, 2)


@pytest.mark.parametrize("change", ["none", "expired", "removed", "compacted", "damaged"])
def test_reading_goes_on_unless_the_last_batch_is_another_batch(logs: ScriptedLogs, read: Reading, change: str) -> None:
    log = logs.partitions[0]
    checksum = read_header(log.batches[0]).crc
    log.add(b"d", leader_epoch=4)
    if change in ("expired", "removed"):
        log.first = 3 if change == "expired" else 0
        del log.batches[0]
    elif change == "compacted":
        log.batches[0] = batch = build_batch([NewRecord(None, b"a")], base_offset=0)
        struct.pack_into(">i", batch, 23, 2)  # the last offset delta stays
        struct.pack_into(">I", batch, CRC_START - 4, crc32c(batch[CRC_START:]))
    elif change == "damaged":
        log.batches[0][-1] ^= 1
    read.reader.seek(("t", 0), start_at(3)._replace(source_checksum=checksum))
    read.until(lambda: read.stops or values(read))
    assert (values(read), read.stops) == ([b"d"], [])
    assert read.last().checksum == read.last().batches[-1].source_checksum == read_header(log.batches[-1]).crc
