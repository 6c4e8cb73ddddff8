"""Batches of the offsets topic become group logs, and a position is right or unknown."""

import random
import struct

import pytest
from kafka.record.legacy_records import LegacyRecordBatchBuilder

from logctl.admin.timeline.offsets_scan import OffsetsScan
from logctl.admin.timeline.offsets_topic import choose_ranges
from logctl.admin.timeline.past_commits import position_at
from logctl.wire.records import NewRecord, build_batch, end_txn_marker
from logctl.wire.stored.consumer_group_member_metadata import ConsumerGroupMemberMetadataKey
from logctl.wire.stored.framing import coordinator_record_bytes
from logctl.wire.stored.offset_commit import OffsetCommitKey, OffsetCommitValue

PLACE = "orders", 0
PRESENT_MS = 10_000


def commit(at_ms, offset, partition=0, group="billing"):
    value = None if offset is None else OffsetCommitValue(offset=offset)
    return NewRecord(*coordinator_record_bytes(OffsetCommitKey(group, "orders", partition), value, 3), (), at_ms)


def log_of(batches, end, members=()):
    scan = OffsetsScan({"billing"}, 0, end)
    scan.add(b"".join(batches), 0, end)
    return scan.logs({"billing": frozenset(members)}, 0, PRESENT_MS)["billing"]


@pytest.mark.parametrize("compression", ["none", "gzip", "zstd"])
def test_a_batch_may_hold_several_groups(compression):
    batch = build_batch([commit(10, 7, group="billing-2"), commit(10, 5)], compression=compression)
    log = log_of([batch], 2)
    assert (log.commits, log.spans) == ({PLACE: [(10, 5)]}, [(0, PRESENT_MS)])


def test_a_transactional_commit_counts_from_its_commit_marker():
    def marker(at_ms, is_commit):
        return end_txn_marker(commit=is_commit, coordinator_epoch=0, timestamp=at_ms)

    records = commit(10, 1), marker(20, False), commit(30, 2), marker(40, True), commit(50, 3)
    batches = [
        build_batch([record], base_offset=n, producer_id=9, transactional=True, control=bool(n % 2))
        for n, record in enumerate(records)
    ]
    assert log_of(batches, 5).commits == {PLACE: [(40, 2)]}


def test_commits_in_an_old_record_format_are_read():
    builder, record = LegacyRecordBatchBuilder(1, 0, 1000), commit(10, 5)
    builder.append(0, record.timestamp, record.key, record.value)
    assert log_of([builder.build()], 1).commits == {PLACE: [(10, 5)]}


@pytest.mark.parametrize(
    ("prefix", "changes"),
    [(b"", [(20, {"m1", "m2"})]), (b"\0\3", [(20, {"m1", "m2"})]), (b"\x7f", [])],
    ids=["Apache Kafka", "Redpanda", "undecodable"],
)
def test_a_record_of_members_never_costs_the_commits(prefix, changes):
    members = (prefix + b"\0\2" + name + b"\xff\xff\0\1c\0\1h" + bytes(16) for name in (b"m1", b"m2"))
    value = b"\0\3\0\x08consumer" + struct.pack(">ihhqi", 1, -1, -1, 20, 2) + b"".join(members)
    group, cut_off = NewRecord(b"\0\2\0\7billing", value, (), 20), commit(25, 6)._replace(value=b"\0\3\0")
    log = log_of([build_batch([commit(10, 5), group, cut_off, commit(30, 7)])], 4)
    assert (log.commits, log.changes) == ({PLACE: [(10, 5), (30, 7)]}, changes)


def test_a_tombstone_ends_a_position():
    log = log_of([build_batch([commit(10, 5), commit(20, None), commit(30, 5)])], 3)
    assert [position_at(log, PLACE, at_ms, 5) for at_ms in (5, 15, 25, 35)] == ["no-offset", 5, "no-offset", 5]


def test_compaction_is_a_gap_up_to_the_commit_that_is_left():
    log = log_of([build_batch([commit(at_ms, at_ms)], base_offset=n) for n, at_ms in ((4, 50), (8, 90))], 9)
    assert log.spans == [(50, 50), (90, PRESENT_MS)]
    assert [position_at(log, PLACE, at_ms, 90) for at_ms in (20, 70, 95)] == ["offsets-compacted", 50, 90]


def test_members_are_worked_back_from_the_present():
    def member(at_ms, name, value):
        key, _ = coordinator_record_bytes(ConsumerGroupMemberMetadataKey("billing", name), None, 0)
        return NewRecord(key, value, (), at_ms)

    batch = build_batch([member(10, "b", b"\0\0"), member(20, "a", None), member(30, "c", b"\0\0")])
    assert log_of([batch], 3, "bc").changes == [(10, {"a", "b"}), (20, {"b"}), (30, {"b", "c"})]


@pytest.mark.parametrize("seed", range(30))
def test_a_position_is_right_or_unknown_whatever_is_compacted_or_unread(seed):
    chance, end = random.Random(seed), 120
    partitions = chance.choices(range(4), weights=(20, 10, 3, 1), k=end)
    cleaned = chance.choice((0, chance.randrange(end)))
    batches = {
        n: build_batch([commit(10 * n + 10, n, partition)], base_offset=n)
        for n, partition in enumerate(partitions)
        if partition not in partitions[n + 1 : cleaned]
    }
    scan, is_whole = OffsetsScan({"billing"}, 0, end), seed % 3 == 0
    starts = chance.sample(range(0, end, 10), 12 if is_whole else 6)
    for start in starts:
        scan.add(b"".join(batch for n, batch in batches.items() if n >= start), start, start + chance.randint(10, 15))
    log = scan.logs({}, 0, PRESENT_MS)["billing"]
    for partition in set(partitions):
        offsets = [n for n in range(end) if partitions[n] == partition]
        for moment in range(offsets[0], end):
            truth = max(n for n in offsets if n <= moment)
            allowed = {truth} if is_whole and moment >= cleaned else {truth, None}
            assert log.committed_at(("orders", partition), 10 * moment + 15, offsets[-1]) in allowed


def test_windows_are_spread_within_the_limit_and_quiet_times_are_read_whole():
    quiet, busy = [range(n, n + 1) for n in (0, 5, 10)], [range(n, n + 100) for n in range(1000, 7000, 1000)]
    assert choose_ranges(quiet + busy, 350) == [range(11), *busy[1::2]]
