"""Which logs a node compacts, and when; what it does with those that it cannot."""

from __future__ import annotations

import errno
import struct
from pathlib import Path

import pytest
from support.fakes.assembled import Assembled
from support.fakes.compaction import committed, table
from support.fakes.topics import alter, create, delete, produce

from logctl.engine.broker.partitions.log_cleaner import CleanerSettings, CleaningTask
from logctl.engine.broker.partitions.log_dirs import LogPosition
from logctl.engine.broker.partitions.replica import Replica
from logctl.engine.log.checkpoints import COMPACTED, read_offsets
from logctl.engine.log.compaction.cleaner import Cleaning
from logctl.engine.log.disk import DiskFault, RealDisk
from logctl.wire import errors
from logctl.wire.messages.compact_partitions import CompactPartitionsRequest, CompactPartitionsTopic
from logctl.wire.messages.describe_compaction import DescribeCompactionRequest
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import NewRecord, build_batch

pytestmark = pytest.mark.slow

BACKOFF_MS = 15_000


@pytest.fixture
def node(tmp_path: Path) -> Assembled:
    node = Assembled(tmp_path)
    node.pass_time(1)
    create(node, "table", cleanup_policy="compact", segment_bytes="1048576", file_delete_delay_ms="1000")
    return node


def update(node: Assembled, rounds: int, name: str = "table") -> Replica:
    """Give ten keys new values of 100 kB, `rounds` times."""
    for number in range(rounds):
        for key in range(10):
            record = NewRecord(b"%d" % key, b"%d" % number * 100_000, (), node.now_ms)
            data = [PartitionProduceData(0, memoryview(build_batch([record])))]
            request = ProduceRequest(acks=-1, topic_data=[TopicProduceData(name=name, partition_data=data)])
            answer = node.ask(request, 9)
            assert answer.responses[0].partition_responses[0].error_code == errors.NONE
    replica = node.broker.replicas.get(name, 0)
    assert replica is not None
    return replica


def test_a_dirty_log_is_compacted(node: Assembled) -> None:
    log = update(node, 5).log
    before, size = table(committed(log)), log.size_bytes
    node.pass_time(BACKOFF_MS)
    assert table(committed(log)) == before
    assert log.size_bytes < size // 2
    assert "table-0 is compacted up to offset" in node.said("compaction")[0]
    node.pass_time(1000)
    assert not list(Path(log.path).glob("*.deleted"))


def test_the_checkpoint_has_how_far_it_is_clean(node: Assembled) -> None:
    log = update(node, 5).log
    node.pass_time(BACKOFF_MS)
    node.restart()
    assert read_offsets(RealDisk(), f"{node.log_dir}/{COMPACTED}", []) == {("table", 0): log.segments[-1].base}
    node.pass_time(1)
    node.pass_time(BACKOFF_MS)
    assert len(node.said("compaction")) == 1


def test_a_log_is_left_alone_until_enough_of_it_is_dirty(node: Assembled) -> None:
    update(node, 5)
    node.pass_time(BACKOFF_MS)
    alter(node, 2, "table", "min.cleanable.dirty.ratio", "0.9")
    update(node, 3)
    node.pass_time(BACKOFF_MS)
    assert len(node.said("compaction")) == 1
    alter(node, 2, "table", "min.cleanable.dirty.ratio", "0.5")
    node.pass_time(BACKOFF_MS)
    assert len(node.said("compaction")) == 2


def test_other_topics_keep_everything(node: Assembled) -> None:
    create(node, "orders", segment_bytes="1048576")
    log = update(node, 5, "orders").log
    node.pass_time(BACKOFF_MS)
    assert len(committed(log)) == 50


def test_nothing_is_compacted_where_the_cleaner_is_off(tmp_path: Path) -> None:
    node = Assembled(tmp_path, {"log.cleaner.enable": "false"})
    create(node, "table", cleanup_policy="compact", segment_bytes="1048576")
    update(node, 3)
    node.pass_time(1)
    node.pass_time(BACKOFF_MS)
    assert node.said("compaction") == []


def test_a_trigger_has_the_whole_log_compacted(node: Assembled) -> None:
    replica = update(node, 5)
    node.broker.cleaner.trigger(replica, node.now_ms)
    node.settle()
    node.pass_time(1)
    assert len(committed(replica.log)) == 10
    assert not node.broker.cleaner.is_triggered(replica)


def test_a_trigger_comes_before_the_flush_of_what_it_is_about(node: Assembled) -> None:
    """The records are not committed yet when the log is measured first."""
    replica = update(node, 5)
    replica.high_watermark = 0
    node.broker.cleaner.trigger(replica, node.now_ms)
    node.broker.tick(node.now_ms + 1)
    assert node.said("compaction") == []
    replica.high_watermark = replica.log.end_offset
    node.pass_time(1000)
    assert len(committed(replica.log)) == 10


def test_a_key_map_that_is_too_small_is_followed_by_another_round(node: Assembled) -> None:
    replica = update(node, 5)
    node.broker.cleaner.settings = CleanerSettings(dedupe_buffer_bytes=24 * 9)
    node.broker.cleaner.trigger(replica, node.now_ms)
    for _ in range(20):
        node.pass_time(300)
    assert len(committed(replica.log)) == 10


def test_a_damaged_log_is_named_and_not_tried_again(node: Assembled) -> None:
    replica = update(node, 5)
    segment = Path(replica.log.segments[1].path(".log"))
    data = bytearray(segment.read_bytes())
    data[5000] ^= 1
    segment.write_bytes(data)
    node.pass_time(BACKOFF_MS)
    for _ in range(5):
        node.pass_time(10_000_000)
    [said] = node.said("compaction")
    assert said.startswith("table-0 cannot be compacted: a record batch does not match its checksum at position 0 of ")
    assert "logctl compact trigger table" in said
    assert "checksum" in node.broker.cleaner.failures[replica].reason


def test_a_full_disk_is_tried_again_later_and_later(node: Assembled, monkeypatch: pytest.MonkeyPatch) -> None:
    replica = update(node, 5)
    fault = DiskFault("Writing to", "x", errno.ENOSPC)
    monkeypatch.setattr(CleaningTask, "advance", lambda task, rest: fault)
    tried = 0
    for _ in range(40):
        node.pass_time(BACKOFF_MS)
        tried = len(node.said("compaction"))
    assert tried == 4
    monkeypatch.undo()
    node.pass_time(3_600_000)
    assert replica not in node.broker.cleaner.failures
    assert len(committed(replica.log)) < 50


def test_a_failed_round_does_not_delay_the_next_log(node: Assembled, monkeypatch: pytest.MonkeyPatch) -> None:
    create(node, "other", cleanup_policy="compact", segment_bytes="1048576")
    replicas = {update(node, 3, name) for name in ("table", "other")}
    monkeypatch.setattr(CleaningTask, "advance", lambda task, rest: DiskFault("Writing to", "x", errno.ENOSPC))
    node.pass_time(BACKOFF_MS)
    node.pass_time(1)
    assert node.broker.cleaner.failures.keys() == replicas


def test_what_changes_while_a_log_is_cleaned(node: Assembled) -> None:
    """Retention waits, and a log that was cut meanwhile keeps what it has."""
    node.broker.cleaner.run = (tasks := list[CleaningTask]()).append
    replica = update(node, 5)
    alter(node, 2, "table", "cleanup.policy", "compact,delete")
    alter(node, 2, "table", "retention.ms", "1")
    node.pass_time(BACKOFF_MS)
    [task] = tasks
    assert replica.log.retention.apply(node.now_ms + 10_000) == []
    outcome = task.advance(lambda size: None)
    replica.cut(replica.log.end_offset - 1)
    before = committed(replica.log)
    node.broker.cleaner.returned(task, outcome, node.now_ms)
    assert committed(replica.log) == before
    assert node.broker.cleaner.task is None
    assert not list(Path(replica.log.path).glob("*.cleaned"))
    assert replica.log.retention.apply(node.now_ms + 10_000) != []


def test_a_log_that_moves_to_another_directory_is_cleaned_afterwards(tmp_path: Path) -> None:
    node = Assembled(tmp_path, {"log.dirs": f"{tmp_path}/a,{tmp_path}/b"})
    node.pass_time(1)
    create(node, "table", cleanup_policy="compact", segment_bytes="1048576")
    replica = update(node, 5)
    replicas = node.broker.replicas
    [target] = [one for one in replicas.directories if one is not replicas.log_dir_of(replica)]
    before = table(committed(replica.log))
    replicas.move(replica, target, node.now_ms)
    node.broker.cleaner.tick(node.now_ms + BACKOFF_MS)
    assert node.said("compaction") == []
    while replicas.moves.of(replica) is not None:
        node.pass_time(5)
    node.pass_time(2 * BACKOFF_MS)
    assert len(node.said("compaction")) == 1
    assert table(committed(replica.log)) == before
    source = replica.log.path
    replicas.move(replica, next(one for one in replicas.directories if one is not target), node.now_ms)
    while replicas.moves.of(replica) is not None:
        node.pass_time(5)
    assert replica.log.path != source
    assert replicas.log_dir_of(replica).compacted_to(LogPosition("table", 0)) == replica.log.segments[-1].base


def test_a_record_waits_no_longer_than_max_compaction_lag(node: Assembled) -> None:
    """Also in a topic that gets no more records."""
    alter(node, 2, "table", "min.cleanable.dirty.ratio", "1")
    alter(node, 2, "table", "max.compaction.lag.ms", "60000")
    replica = update(node, 2)
    produce(node, b"x", name="table")
    node.pass_time(BACKOFF_MS)
    assert node.said("compaction") == []
    for _ in range(5):
        node.pass_time(BACKOFF_MS)
    assert len(committed(replica.log)) == 10


def test_a_log_that_is_not_open_is_described_without_opening_it(node: Assembled) -> None:
    log = update(node, 1).log
    node.restart()
    [topic] = node.ask(DescribeCompactionRequest(None), 0).topics
    [partition] = topic.partitions
    assert (partition.error_code, partition.held_bytes) == (errors.NONE, log.size_bytes)
    assert not node.broker.replicas.get("table", 0).awake


def test_a_trigger_is_answered_for_each_partition(node: Assembled) -> None:
    create(node, "orders")
    replica = update(node, 5)
    wanted = [CompactPartitionsTopic("table", [0, 7]), CompactPartitionsTopic("orders", [0])]
    table_results, orders = node.ask(CompactPartitionsRequest(wanted), 0).topics
    assert [(one.error_code, one.end_offset) for one in table_results.partitions] == [
        (errors.NONE, replica.log.end_offset),
        (errors.UNKNOWN_TOPIC_OR_PARTITION, -1),
    ]
    assert orders.partitions[0].error_code == errors.POLICY_VIOLATION
    node.pass_time(1)
    [partition] = node.ask(DescribeCompactionRequest(["table"]), 0).topics[0].partitions
    assert partition.first_dirty_offset == replica.log.end_offset
    assert (partition.dirty_bytes, partition.is_triggered) == (0, False)
    assert partition.last_after_bytes < partition.last_before_bytes


def test_a_fault_of_the_cleaner_ends_the_round_and_is_named(node: Assembled, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(cleaning: Cleaning) -> None:
        raise struct.error("planted")

    monkeypatch.setattr(Cleaning, "advance", fail)
    replica = update(node, 5)
    node.pass_time(BACKOFF_MS)
    assert "this is an internal fault of the node: error('planted')" in node.said("compaction")[0]
    assert not replica.log.retention.is_being_cleaned


def test_a_triggered_log_that_must_wait_does_not_hold_up_other_logs(node: Assembled) -> None:
    create(node, "other", cleanup_policy="compact", segment_bytes="1048576")
    waiting, other = update(node, 1), update(node, 3, "other")
    waiting.high_watermark = 0
    node.broker.cleaner.trigger(waiting, node.now_ms)
    node.pass_time(BACKOFF_MS)
    assert list(node.broker.cleaner.last) == [other]
    assert node.broker.cleaner.is_triggered(waiting)


@pytest.mark.parametrize("event", ["deleted", "truncated"])
def test_a_trigger_ends_with_its_records(tmp_path: Path, event: str) -> None:
    node = Assembled(tmp_path, {"log.cleanup.policy": "compact"})
    create(node, "table")
    replica = update(node, 1)
    node.pass_time(1)
    node.broker.cleaner.trigger(replica, node.now_ms)
    delete(node, "table") if event == "deleted" else replica.cut(5)
    node.pass_time(1)
    assert not node.broker.cleaner.is_triggered(replica)


def test_a_move_cancels_the_round_and_the_log_is_cleaned_in_its_new_directory(tmp_path: Path) -> None:
    node = Assembled(tmp_path, {"log.dirs": f"{tmp_path}/a,{tmp_path}/b"})
    create(node, "table", cleanup_policy="compact")
    replica, cleaner, replicas = update(node, 3), node.broker.cleaner, node.broker.replicas
    node.pass_time(1)
    run, cleaner.run = cleaner.run, lambda task: None
    cleaner.trigger(replica, node.now_ms)
    node.pass_time(1)
    replicas.move(replica, replicas.directories[1], node.now_ms)
    node.pass_time(5)
    cleaner.run = run
    run(cleaner.task)
    for _ in range(20):
        node.pass_time(200)
    assert replica.log.path == f"{tmp_path}/b/table-0"
    assert [record.offset for record in committed(replica.log)] == list(range(20, 30))
