"""Share groups on logs that have more than plain records: transactions, holes, damage, a remote part, a new place."""

from __future__ import annotations

import pytest
from support.fakes.share_leader_node import ShareLeaderNode, ShareMember, acquired, only_partition
from support.fakes.tier_node import TOPIC
from support.generators.logs import NOW, append, compact, end_transaction, numbered

from logctl.engine.broker.shares.leader.spans import ACCEPT, RELEASE
from logctl.wire import errors
from logctl.wire.messages.alter_replica_log_dirs import (
    AlterReplicaLogDir,
    AlterReplicaLogDirsRequest,
    AlterReplicaLogDirTopic,
)
from logctl.wire.messages.delete_topics import DeleteTopicsRequest
from logctl.wire.records import NewRecord, build_batch

TIERED = {"remote_storage_enable": "true", "local_retention_bytes": "1", "internal_segment_bytes": "1024"}


@pytest.fixture
def node():
    node = ShareLeaderNode(log_dirs="/data/a,/data/b")
    yield node
    assert not node.broker.waiting.faults


def drain(member, **fields):
    """The offsets that a member gets while it accepts everything."""
    offsets = []
    while ranges := member.fetch(**fields):
        offsets += [offset for first, last, _ in ranges for offset in range(first, last + 1)]
        assert member.acknowledge(*((first, last, ACCEPT) for first, last, _ in ranges)) == errors.NONE
    return offsets


def transact(node, *steps):
    """A step is a producer id with a number of records, or with whether it commits."""
    log, sequences = node.log(), {}
    for producer_id, step in steps:
        if isinstance(step, bool):
            end_transaction(log, producer_id, commit=step)
        else:
            append(log, numbered(producer_id, sequences.get(producer_id, 0), step, transactional=True))
            sequences[producer_id] = sequences.get(producer_id, 0) + step
    node.broker.appends.dirty.add(log)
    node.run()


@pytest.mark.parametrize(("reset", "first"), [("earliest", 0), ("by_duration:PT1H", 2), ("by_duration:PT1S", 4)])
@pytest.mark.parametrize("topic_configs", [{}, TIERED], ids=["local", "tiered"])
def test_a_group_starts_where_its_setting_says(node, reset, first, topic_configs):
    node.share(**topic_configs)
    node.set_group(share_auto_offset_reset=reset)
    node.write(4, timestamps=[NOW - age_ms for age_ms in (7_300_000, 7_200_000, 60_000, 50_000)])
    member = ShareMember(node, "ann")
    offsets = drain(member)
    node.produce(1)
    assert offsets + drain(member) == list(range(first, 5))


def test_a_start_at_the_end_outlasts_the_leader(node):
    node.share()
    node.set_group(share_auto_offset_reset="latest")
    node.produce(3)
    assert ShareMember(node, "ann").fetch() == []
    node.produce(2)
    node.crash()
    node.load()
    assert ShareMember(node, "ann").fetch() == [(3, 4, 1)]


@pytest.mark.parametrize("fields", [{}, {"max_records": 1, "share_acquire_mode": 1}], ids=["batches", "singly"])
@pytest.mark.parametrize("topic_configs", [{}, TIERED | {"internal_segment_bytes": "200"}], ids=["local", "tiered"])
def test_read_committed_delivers_no_aborted_or_open_records(node, fields, topic_configs):
    node.share(**topic_configs)
    node.set_group(share_isolation_level="read_committed")
    transact(node, (1, 2), (2, 2), (1, 1), (1, False), (1, 2), (2, True), (1, True), (2, 1))
    node.run(30_000)
    assert node.log().has_remote_part == bool(topic_configs)
    offsets = drain(ShareMember(node, "ann"), **fields)
    assert [offset for offset in offsets if fields or offset not in (5, 8, 9)] == [2, 3, 6, 7]
    assert node.snapshot().start_offset == 10


def test_an_aborted_transaction_longer_than_the_window_is_passed_in_portions(node):
    node.share()
    node.set_group(share_isolation_level="read_committed", share_partition_max_record_locks="100")
    transact(node, *[(1, 100)] * 12, (1, False))
    node.produce(1)
    asked = ShareMember(node, "ann").start_fetch(max_wait_ms=5000)
    node.run(1)
    assert acquired(asked) == [(1200, 1201, 1)]


@pytest.mark.parametrize("isolation", ["read_committed", "read_uncommitted"])
def test_a_marker_without_a_record_is_archived_and_leaves_the_stored_lag(node, isolation):
    node.share()
    node.set_group(share_isolation_level=isolation)
    transact(node, (1, 2), (1, True))
    assert drain(ShareMember(node, "ann"), max_records=2) == [0, 1]
    assert node.state_call("summarize").start_offset == 3


def test_gaps_inside_a_batch_are_not_acquired_without_a_record(node):
    node.share(cleanup_policy="compact", internal_segment_bytes="1024", min_cleanable_dirty_ratio="0")
    for keys in (b"abbc", b"b", b"d", b"e"):
        node.append(build_batch([NewRecord(bytes([key]), b"v" * (800 // len(keys)), (), NOW) for key in keys]))
    for _ in range(10):
        node.run(60_000)
    assert drain(ShareMember(node, "ann"), max_records=1, share_acquire_mode=1) == [0, 3, 4, 5, 6]


def lead(node, leader_epoch, *, restarts):
    """Lead in this epoch. A single node would keep its epoch over a restart."""
    if restarts:
        node.restart()
        node.load()
    node.broker.replicas.get(TOPIC, 0).leader_epoch = leader_epoch


def lose_records(node, offset):
    node.broker.replicas.get(TOPIC, 0).cut(offset)


def finish_all_but_offset_1(node):
    node.share()
    node.produce(*[1] * 8)
    member = ShareMember(node, "ann")
    assert member.fetch() == [(0, 7, 1)]
    assert member.acknowledge((0, 0, ACCEPT), (1, 1, RELEASE), (2, 7, ACCEPT)) == errors.NONE
    return member


@pytest.mark.parametrize("new_records", [0, 2, 10])
@pytest.mark.parametrize(("leader_epoch", "restarts"), [(0, True), (1, True), (1, False)])
def test_the_state_moves_back_to_where_the_log_was_cut(node, new_records, leader_epoch, restarts):
    finish_all_but_offset_1(node)
    lose_records(node, 4)
    lead(node, leader_epoch, restarts=restarts)
    node.produce(*[1] * new_records)
    assert drain(ShareMember(node, "bob")) == [1, *range(4, 4 + new_records)]
    assert sum("from offset 4 on" in line for line in node.said("shares")) == 1


def test_a_window_beyond_the_end_is_loaded_again_in_the_same_epoch(node):
    member = finish_all_but_offset_1(node)
    lose_records(node, 1)
    assert member.fetch() == []
    node.produce(2)
    assert drain(member) == [1, 2]


@pytest.mark.parametrize("step", ["initialize", "write"])
def test_a_crash_during_the_repair_skips_nothing(node, step):
    finish_all_but_offset_1(node)
    lose_records(node, 4)
    lead(node, 1, restarts=True)
    node.produce(10)
    setattr(node.broker.share_state, step, lambda *arguments: None)
    ShareMember(node, "bob").start_fetch()
    lead(node, 2, restarts=True)
    assert set(drain(ShareMember(node, "cat"))) >= {1, *range(4, 14)}


def test_a_reset_during_the_repair_wins(node):
    finish_all_but_offset_1(node)
    lose_records(node, 4)
    lead(node, 1, restarts=True)
    node.produce(*[1] * 10)
    client, genuine = node.broker.share_state, node.broker.share_state.initialize
    client.initialize = lambda *arguments: (genuine(node.key(), 5, 12, lambda answer: None), genuine(*arguments))
    assert drain(ShareMember(node, "bob")) == [12, 13]


def test_a_state_that_this_process_wrote_may_reach_beyond_the_end_at_its_start(node):
    finish_all_but_offset_1(node)
    lead(node, 0, restarts=True)
    node.produce(2)
    member = ShareMember(node, "bob")
    assert drain(member) == [1, 8, 9]
    node.broker.share_leader.drop(node.broker.share_leader.partitions[node.key()])
    assert drain(member) == []


@pytest.mark.parametrize("event", ["epoch", "reset", "reset and work"])
def test_the_state_never_moves_back_without_a_loss(node, event):
    member = finish_all_but_offset_1(node)
    assert drain(member) == [1]
    lead(node, 1, restarts=False)
    assert member.fetch() == []
    node.produce(2, 2)
    if event != "epoch":
        node.reset(2, 12 if event == "reset" else 10)
    if event != "reset":
        assert drain(ShareMember(node, "bob"))[-1] == 11
    lead(node, 2, restarts=True)
    node.produce(1)
    assert drain(ShareMember(node, "cat")) == [12]


def test_records_that_compaction_has_removed_are_passed(node):
    node.share(internal_segment_bytes="1024")
    node.write(10)
    member = ShareMember(node, "ann")
    assert member.fetch(max_records=2) == [(0, 1, 1)]
    member.disconnect()
    path = node.log().path
    node.parts.close()
    compact(node._disk, path, lambda header: header.base_offset in (1, 7))
    node.crash()
    node.load()
    assert drain(ShareMember(node, "ann"), max_records=1) == [1, 7, 9]
    assert node.snapshot().start_offset == 10


def test_a_log_that_is_trimmed_to_its_end_moves_the_stored_start(node):
    node.share()
    node.produce(5)
    member = ShareMember(node, "ann")
    assert member.fetch() == [(0, 4, 1)]
    node.produce(5)
    node.log().delete_before(10)
    assert member.fetch() == []
    assert member.acknowledge((0, 4, ACCEPT)) == errors.NONE
    assert node.state_call("summarize").start_offset == 10


@pytest.mark.parametrize(("position", "content"), [(16, b"\x07"), (8, b"\x7f"), (7, b"\x04"), (0, b"\x01")])
def test_a_damaged_header_stops_the_group_and_skips_nothing(node, position, content):
    node.share()
    node.write(6)
    segment, member = node.log().active, ShareMember(node, "ann")
    segment.file().pwritev([content], segment.size // 3 + position)
    assert member.fetch() == [(0, 1, 1)]
    assert only_partition(member.start_fetch((0, 1, ACCEPT))).error_code == errors.CORRUPT_MESSAGE
    assert node.snapshot().start_offset == 2


def test_a_store_that_is_away_is_reported_at_the_deadline(node):
    node.share(**TIERED)
    node.write(10)
    node.store.is_away, member = True, ShareMember(node, "ann")
    asked = member.start_fetch(max_wait_ms=1000)
    assert asked.answer is None
    node.run(1000)
    assert only_partition(asked).error_code == errors.KAFKA_STORAGE_ERROR
    node.store.is_away = False
    node.run(30_000)
    assert drain(member) == list(range(10))


def test_locks_outlast_a_move_to_another_directory(node):
    node.share()
    node.produce(2, 2)
    member = ShareMember(node, "ann")
    assert member.fetch(max_records=2) == [(0, 1, 1)]
    target = "/data/b" if node.log().path.startswith("/data/a") else "/data/a"
    node.say(AlterReplicaLogDirsRequest([AlterReplicaLogDir(target, [AlterReplicaLogDirTopic(TOPIC, [0])])]), 2)
    node.run(1000)
    assert node.log().path.startswith(target)
    assert member.fetch((0, 1, ACCEPT)) == [(2, 3, 1)]


def test_a_topic_that_is_created_again_starts_anew(node):
    node.share()
    node.produce(2)
    old = ShareMember(node, "ann")
    assert old.fetch() == [(0, 1, 1)]
    node.say(DeleteTopicsRequest(topic_names=[TOPIC]), 5)
    assert not node.broker.share_leader.partitions
    node.share()
    node.produce(3)
    result = only_partition(old.start_fetch((0, 1, ACCEPT)))
    assert result.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION
    assert result.acknowledge_error_code == errors.UNKNOWN_TOPIC_ID
    assert ShareMember(node, "bob").fetch() == [(0, 2, 1)]
