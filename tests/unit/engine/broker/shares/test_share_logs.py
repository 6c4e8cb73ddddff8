"""Share groups on logs that have more than plain records: transactions, holes, damage, a remote part, a new place."""

from __future__ import annotations

import pytest
from support.fakes.share_leader_node import ShareLeaderNode, ShareMember, acquired, only_partition
from support.fakes.tier_node import TOPIC
from support.generators.logs import NOW, append, compact, end_transaction, numbered

from logctl.engine.broker.shares.leader.spans import ACCEPT
from logctl.wire import errors
from logctl.wire.messages.alter_replica_log_dirs import (
    AlterReplicaLogDir,
    AlterReplicaLogDirsRequest,
    AlterReplicaLogDirTopic,
)
from logctl.wire.messages.delete_topics import DeleteTopicsRequest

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
def test_read_committed_delivers_markers_but_no_aborted_or_open_records(node, fields, topic_configs):
    node.share(**topic_configs)
    node.set_group(share_isolation_level="read_committed")
    transact(node, (1, 2), (2, 2), (1, 1), (1, False), (1, 2), (2, True), (1, True), (2, 1))
    node.run(30_000)
    assert node.log().has_remote_part == bool(topic_configs)
    assert drain(ShareMember(node, "ann"), **fields) == [2, 3, 5, 6, 7, 8, 9]


def test_an_aborted_transaction_longer_than_the_window_is_passed_in_portions(node):
    node.share()
    node.set_group(share_isolation_level="read_committed", share_partition_max_record_locks="100")
    transact(node, *[(1, 100)] * 12, (1, False))
    asked = ShareMember(node, "ann").start_fetch(max_wait_ms=5000)
    node.run(1)
    assert acquired(asked) == [(1200, 1200, 1)]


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
