"""The newest records of all partitions, also where timestamps are out of order."""

import pytest
from support.fakes.scripted import ScriptedCluster
from support.fakes.scripted_logs import ScriptedLogs

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.consuming.consumer import ConsumeOptions, Delivered
from logctl.client.consuming.newest import NewestConsumer
from logctl.client.deadline import Deadline
from logctl.client.positions import BEGINNING, END, parse_position
from logctl.client.routing import Cluster
from logctl.wire.records import NewRecord, build_batch


def newest(partitions, count, start=BEGINNING, keys=None):
    """Read partitions with these timestamps. Return the delivered timestamps and the number of notices."""
    topics = {"t": [1] * len(partitions)}
    with ScriptedCluster(1, topics=topics) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        for log, times_ms in zip(ScriptedLogs(scripted).partitions, partitions, strict=True):
            for offset, time_ms in enumerate(times_ms):
                record = NewRecord(keys and keys[offset].encode(), b"v", (), time_ms)
                log.batches.append(build_batch([record], base_offset=offset))
            log.end = len(times_ms)
        consumer = NewestConsumer(Cluster(client), ["t"], ConsumeOptions(start=start, stop=END, at_most=count))
        consumer.open(Deadline(10))
        events = list(consumer.read())
    delivered = [event.records for event in events if isinstance(event, Delivered)]
    return [record.timestamp for records in delivered for record in records], len(events) - len(delivered)


@pytest.mark.parametrize(
    ("partitions", "count", "start", "expected"),
    [
        ([[1, 2, 3], [4, 5, 6, 7]], 3, BEGINNING, [5, 6, 7]),
        ([[1, 2, 3], []], 5, BEGINNING, [1, 2, 3]),
        ([[9, 1, 2, 3]], 2, BEGINNING, [3, 9]),
        ([[9, 8, 1, 2, 3]], 2, parse_position("1"), [3, 8]),
        ([[1, 2]], 0, BEGINNING, []),
    ],
)
def test_the_newest_records_behind_the_start_come_oldest_first(partitions, count, start, expected):
    assert newest(partitions, count, start) == (expected, 0)


@pytest.mark.parametrize(
    ("times_ms", "keys", "notices"), [([9, 1], "aa", 1), ([9, 1], "ab", 0), ([1, 9], "aa", 0), ([9, 2, 1], "aba", 1)]
)
def test_a_later_record_of_the_same_key_with_an_older_timestamp_is_named(times_ms, keys, notices):
    assert newest([times_ms], 1, keys=keys) == ([9], notices)
