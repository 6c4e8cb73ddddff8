"""Consuming: from where to where, in order, over gaps and aborted transactions, through moved leaders."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest
from crc32c import crc32c
from support.fakes.scripted import SILENCE, ScriptedCluster
from support.fakes.scripted_logs import ScriptedLogs

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.consuming.span_reader import Notice
from logctl.client.deadline import Deadline
from logctl.client.positions import END, Position, PositionKind
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, OperationFailed, Unreachable, UsageError
from logctl.wire import errors
from logctl.wire.messages.fetch import AbortedTransaction, FetchableTopicResponse, FetchResponse, PartitionData


@pytest.fixture
def cluster() -> Iterator[ScriptedCluster]:
    with ScriptedCluster(1, 2, topics={"t": [1, 2]}) as made:
        yield made


@pytest.fixture
def logs(cluster: ScriptedCluster) -> ScriptedLogs:
    return ScriptedLogs(cluster)


@contextmanager
def consuming(logs: ScriptedLogs, topic: str = "t", **options: Any) -> Iterator[Iterator[Any]]:
    with Client(parse_addresses(logs.cluster.bootstrap)) as client:
        consumer = Consumer(Cluster(client), [topic], ConsumeOptions(**{"timeout_s": 10.0, **options}))
        consumer.open(Deadline(10))
        yield consumer.read()


def read(logs: ScriptedLogs, **options: Any) -> tuple[list[tuple[int, int, bytes]], list[str]]:
    """(partition, offset, value) of every record in the order of arrival, and the notices."""
    records, notices = [], []
    with consuming(logs, **options) as events:
        for event in events:
            if isinstance(event, Notice):
                notices.append(event.sentence)
            else:
                assert isinstance(event, Delivered)
                records += [(event.partition, record.offset, record.value) for record in event.records]
    return records, notices


def values(logs: ScriptedLogs, **options: Any) -> list[bytes]:
    return [value for _, _, value in read(logs, **options)[0]]


# -- from where to where -----------------------------------------------------------------------------------------------


def test_everything_that_is_there_now_is_read_in_the_order_of_each_partition(logs: ScriptedLogs) -> None:
    logs.partitions[0].add(b"a", b"b")
    logs.partitions[0].add(b"c", compression="zstd")
    logs.partitions[1].add(b"x")
    records, notices = read(logs)
    assert [row for row in records if row[0] == 0] == [(0, 0, b"a"), (0, 1, b"b"), (0, 2, b"c")]
    assert [row for row in records if row[0] == 1] == [(1, 0, b"x")]
    assert not notices


def test_an_empty_topic_is_read_to_its_end_at_once(logs: ScriptedLogs) -> None:
    assert read(logs) == ([], [])


def test_a_base_offset_beyond_the_end_is_damage_and_not_the_end(logs: ScriptedLogs) -> None:
    logs.partitions[0].end = 256
    logs.partitions[0].add(b"a")
    logs.partitions[0].end = 1
    with pytest.raises(OperationFailed, match="base offset 256 is beyond the end of the partition"):
        read(logs)


def test_records_that_compaction_removed_at_the_end_are_not_waited_for(logs: ScriptedLogs) -> None:
    logs.partitions[0].add(b"a")
    logs.partitions[0].end = 5
    assert values(logs) == [b"a"]


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({"start": Position(PositionKind.OFFSET, 1)}, [b"b", b"c", b"d"]),
        ({"start": Position(PositionKind.BEFORE_END, 1)}, [b"d"]),
        ({"start": Position(PositionKind.BEFORE_END, 99)}, [b"a", b"b", b"c", b"d"]),
        ({"start": Position(PositionKind.TIME, 20)}, [b"d"]),
        ({"start": Position(PositionKind.TIME, 99)}, []),
        ({"start": END}, []),
        ({"stop": Position(PositionKind.OFFSET, 1)}, [b"a"]),
        ({"stop": Position(PositionKind.OFFSET, 99)}, [b"a", b"b", b"c", b"d"]),
        ({"stop": Position(PositionKind.TIME, 20)}, [b"a", b"b", b"c"]),
        ({"start": Position(PositionKind.OFFSET, 1), "stop": Position(PositionKind.OFFSET, 3)}, [b"b", b"c"]),
        ({"at_most": 2}, [b"a", b"b"]),
        ({"at_most": 0}, []),
    ],
)
def test_reading_begins_and_ends_at_the_given_offsets(logs: ScriptedLogs, options: Any, expected: list[bytes]) -> None:
    logs.partitions[0].add(b"a", b"b", b"c", timestamp=10)
    logs.partitions[0].add(b"d", timestamp=20)
    assert values(logs, partitions=(0,), **options) == expected


def test_a_deleted_offset_is_reported_and_reading_begins_at_the_first(logs: ScriptedLogs) -> None:
    logs.partitions[0].end = logs.partitions[0].first = 5
    logs.partitions[0].add(b"f")
    records, notices = read(logs, partitions=(0,), start=Position(PositionKind.OFFSET, 2))
    assert records == [(0, 5, b"f")]
    assert notices == ["partition 0 of t begins at offset 5: offsets 2 to 4 have been deleted"]


def test_an_offset_behind_the_end_is_refused_with_where_the_end_is(logs: ScriptedLogs) -> None:
    beyond = "offset 7 is beyond the end of the log: partition 0 of t ends at offset 0"
    with pytest.raises(OperationFailed, match=beyond):
        read(logs, partitions=(0,), start=Position(PositionKind.OFFSET, 7))


def test_a_partition_or_topic_that_does_not_exist_is_refused(logs: ScriptedLogs) -> None:
    with pytest.raises(UsageError, match="partitions 0 to 1; there is no partition 2"):
        read(logs, partitions=(2,))
    with pytest.raises(OperationFailed, match="topic u does not exist"):
        read(logs, topic="u")


def test_later_records_are_read_only_when_following(logs: ScriptedLogs) -> None:
    logs.partitions[0].add(b"a")
    with consuming(logs, partitions=(0,), stop=None) as events:
        assert [record.value for record in next(events).records] == [b"a"]
        logs.partitions[0].add(b"b")
        assert [record.value for record in next(events).records] == [b"b"]


def test_filters_pick_what_is_delivered_and_counted(logs: ScriptedLogs) -> None:
    logs.partitions[0].add(*(b"%d" % number for number in range(10)))
    assert values(logs, keep=lambda record: int(record.value) % 3 == 0) == [b"0", b"3", b"6", b"9"]
    assert values(logs, keep=lambda record: int(record.value) % 3 == 0, at_most=2) == [b"0", b"3"]
    assert values(logs, keep=lambda record: False) == []


def test_a_prefilter_changes_neither_the_count_nor_the_position_nor_errors(logs: ScriptedLogs) -> None:
    held = logs.partitions[0]
    held.add(*[b"miss"] * 6000, b"wanted")
    held.add(b"cancel", producer_id=7, transactional=True)
    held.end_transaction(7, commit=False)
    held.add(b"wanted", b"miss")
    held.add(b"broken")
    held.batches[-1][-1] ^= 1
    held.aborted = [AbortedTransaction(producer_id=7, first_offset=6001)]
    options = ConsumeOptions(Position(PositionKind.OFFSET, 10), partitions=(0,), committed=True)
    options = options._replace(prefilter_in=lambda topic: lambda rows: rows.values.length == 6)
    with Client(parse_addresses(logs.cluster.bootstrap)) as client:
        consumer, offsets = Consumer(Cluster(client), ["t"], options), []
        consumer.open(Deadline(10))
        with pytest.raises(OperationFailed, match="partition 0 of t, offset 6005: the batch cannot be read"):
            offsets.extend(record.offset for event in consumer.read() for record in event.records)
    assert (offsets, consumer.scanned, consumer.done) == ([6000, 6003], 5993, {("t", 0): 6005})


def test_following_may_end_after_an_idle_time(logs: ScriptedLogs) -> None:
    logs.partitions[0].add(b"a")
    assert values(logs, stop=None, idle_s=0.05) == [b"a"]


# -- what lies in the log ----------------------------------------------------------------------------------------------


def test_gaps_that_compaction_left_are_walked_over(logs: ScriptedLogs) -> None:
    held = logs.partitions[0]
    held.add(b"a")
    held.end = 10
    held.add(b"k")
    assert read(logs, partitions=(0,))[0] == [(0, 0, b"a"), (0, 10, b"k")]


def test_a_batch_whose_last_records_were_compacted_away_is_left_behind_as_a_whole(logs: ScriptedLogs) -> None:
    held = logs.partitions[0]
    held.add(b"a")
    batch = held.batches[0]
    batch[23:27] = (4).to_bytes(4, "big")  # it once held offsets 0 to 4
    batch[17:21] = crc32c(memoryview(batch)[21:]).to_bytes(4, "big")
    held.end = 5
    assert read(logs, partitions=(0,))[0] == [(0, 0, b"a")]
    assert [broker.count("Fetch") for broker in logs.cluster.brokers.values()] == [1, 0]


def test_an_aborted_transaction_is_left_out_with_read_committed(logs: ScriptedLogs) -> None:
    held = logs.partitions[0]
    held.add(b"aborted", producer_id=7, transactional=True)
    held.add(b"plain")
    held.add(b"committed", producer_id=8, transactional=True)
    held.end_transaction(7, commit=False)
    held.end_transaction(8, commit=True)
    held.add(b"second", producer_id=7, transactional=True)
    held.end_transaction(7, commit=True)
    everything = [b"aborted", b"plain", b"committed", b"second"]
    assert values(logs, partitions=(0,)) == everything
    assert values(logs, partitions=(0,), start=Position(PositionKind.BEFORE_END, 2)) == everything[-2:]
    held.aborted = [AbortedTransaction(producer_id=7, first_offset=0)]
    assert values(logs, partitions=(0,), committed=True) == everything[1:]


def test_reading_committed_records_ends_before_an_open_transaction(logs: ScriptedLogs) -> None:
    held = logs.partitions[0]
    held.add(b"a")
    held.stable = held.end
    held.add(b"open", producer_id=7, transactional=True)
    assert values(logs, partitions=(0,), committed=True) == [b"a"]


@pytest.mark.parametrize("damage", ["checksum", "magic", "length"])
def test_a_batch_that_cannot_be_read_is_named_with_its_place(logs: ScriptedLogs, damage: str) -> None:
    held = logs.partitions[0]
    held.add(b"a")
    held.add(b"broken")
    batch = held.batches[1]
    if damage == "checksum":
        batch[-1] ^= 1
    elif damage == "magic":
        batch[16] = 1
    else:
        batch[8:12] = (20).to_bytes(4, "big")
    with pytest.raises(OperationFailed, match="partition 0 of t, offset 1: the batch cannot be read"):
        read(logs, partitions=(0,))


# -- errors ------------------------------------------------------------------------------------------------------------


def test_a_leader_that_moved_is_followed(logs: ScriptedLogs) -> None:
    def move() -> FetchResponse:
        logs.cluster.topics["t"] = [2, 2]
        row = PartitionData(partition_index=0, error_code=errors.NOT_LEADER_OR_FOLLOWER)
        answered = FetchableTopicResponse(topic="t", topic_id=b"t".ljust(16, b"\0"), partitions=[row])
        return FetchResponse(responses=[answered])

    logs.partitions[0].add(b"a")
    logs.troubles = [move]
    assert values(logs, partitions=(0,)) == [b"a"]
    assert logs.cluster.brokers[2].count("Fetch") >= 1


def test_a_connection_that_breaks_is_made_again(logs: ScriptedLogs) -> None:
    logs.partitions[0].add(b"a")
    logs.troubles = [lambda: None, lambda: None]
    assert values(logs, partitions=(0,)) == [b"a"]


def test_records_that_retention_deletes_during_reading_are_reported(logs: ScriptedLogs) -> None:
    held = logs.partitions[0]
    held.add(b"a")
    with consuming(logs, partitions=(0,), stop=None) as events:
        next(events)
        held.batches.clear()
        held.first = held.end = 9
        held.add(b"j")
        assert next(events) == Notice("partition 0 of t begins at offset 9: offsets 1 to 8 have been deleted")
        assert next(events).records[0].value == b"j"


def test_lasting_errors_end_the_reading(logs: ScriptedLogs) -> None:
    logs.partitions[0].add(b"a")
    logs.troubles = [errors.NOT_LEADER_OR_FOLLOWER] * 100
    with pytest.raises(OperationFailed, match="partition 0 of t: NOT_LEADER_OR_FOLLOWER"):
        read(logs, partitions=(0,), timeout_s=0.4)


def test_an_unresponsive_leader_ends_the_reading_at_the_timeout(logs: ScriptedLogs) -> None:
    logs.partitions[0].add(b"a")
    logs.troubles = [lambda: SILENCE] * 3
    with pytest.raises((DeadlineExceeded, Unreachable), match="did not answer"):
        read(logs, partitions=(0,), timeout_s=0.4)


# -- partitions without a leader ---------------------------------------------------------------------------------------


def test_a_partition_without_a_leader_is_named_and_no_broker(logs: ScriptedLogs) -> None:
    logs.cluster.topics["t"] = [1, -1]
    with Client(parse_addresses(logs.cluster.bootstrap)) as client:
        consumer = Consumer(Cluster(client), ["t"], ConsumeOptions())
        with pytest.raises(OperationFailed, match=r"^partition 1 of t has no leader$"):
            consumer.open(Deadline(0.5))


def test_a_partition_that_loses_its_leader_while_it_is_read_is_named(logs: ScriptedLogs) -> None:
    def end_the_term() -> Any:
        logs.cluster.topics["t"] = [1, -1]

    logs.partitions[1].add(b"b")
    logs.troubles = [end_the_term]
    notices: list[Any] = []
    lost = pytest.raises(OperationFailed, match="partition 1 of t has no leader")
    with consuming(logs, timeout_s=0.5) as events, lost:
        notices.extend(events)
    assert notices == [Notice("partition 1 of t has no leader: reading continues when a leader is elected")]
