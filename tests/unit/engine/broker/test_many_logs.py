"""What a node with thousands of logs leaves out: files of small logs, logs opened for retention, descriptors."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest
from support.fakes.assembled import Assembled
from support.fakes.topics import alter, create, delete, end, produce
from support.generators.logs import NOW, append, batch, numbered, offsets, open_log, real_log, stored

from logctl.engine.broker.partitions import log_removals, replica_manager
from logctl.engine.log.checkpoints import parse_offsets
from logctl.engine.log.config import LogConfig
from logctl.engine.log.descriptors import DescriptorBudget
from logctl.engine.log.disk import RealDisk
from logctl.engine.log.segment import OpenFiles
from logctl.engine.log.summary import summarize
from logctl.wire.messages.delete_records import DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic

TOPIC = 2
BARE = {"partition.metadata", "leader-epoch-checkpoint", "00000000000000000000.log"}


def names(folder: Path) -> set[str]:
    return {path.name for path in folder.iterdir()}


def is_open(node: Assembled) -> bool:
    return node.broker.replicas.get("orders", 0).awake


@pytest.mark.parametrize("clean", [True, False])
def test_a_small_log_needs_no_index_and_no_snapshot_to_know_its_producers(tmp_path: Path, clean: bool) -> None:
    log = real_log(tmp_path)
    append(log, numbered(7, 0), numbered(7, 1))
    log.checkpoint()
    log.flush()
    log.settle(is_one_of_many=True)
    log.close(clean=clean, is_synced=True)
    assert (names(tmp_path / "orders-0"), log.recovery_point) == (BARE, 2)
    log = real_log(tmp_path, clean=clean, recovery_point=2)
    assert log.notes == []
    assert append(log, numbered(7, 0))[0].duplicate
    assert log.offset_for_timestamp(NOW, 2).offset == 0


def test_a_small_log_that_grew_before_a_crash_gets_its_index_without_a_complaint(tmp_path: Path) -> None:
    log = real_log(tmp_path)
    append(log, batch())
    log.checkpoint()
    append(log, *(batch(size=3000) for _ in range(5)))
    log.flush()
    log = real_log(tmp_path, clean=False, recovery_point=log.recovery_point)
    assert (log.notes, log.recovery_point, offsets(stored(log))) == ([], 1, list(range(6)))
    log.settle(is_one_of_many=True)
    assert (tmp_path / "orders-0/00000000000000000000.index").stat().st_size > 0


@pytest.mark.skipif(sys.platform != "linux", reason="needs syncfs")
def test_a_stop_with_many_small_logs_creates_no_files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(replica_manager, "MANY_OPEN_LOGS", 1)
    monkeypatch.setattr(replica_manager, "_PORTION", 1)
    monkeypatch.setattr(replica_manager, "sync_volume", lambda disk, path: True)
    node = Assembled(tmp_path)
    create(node, "orders", 2)
    for partition in range(2):
        produce(node, b"a", partition=partition)
    node.restart()
    assert (names(node.log_dir / "orders-1"), end(node, 1), node.said("recovery")) == (BARE, 1, [])


def test_retention_opens_a_log_only_when_its_first_batch_has_expired(tmp_path: Path) -> None:
    node = Assembled(tmp_path)
    create(node, "orders")
    produce(node, b"a")
    node.restart()
    node.pass_time(300_000)
    assert not is_open(node)
    alter(node, TOPIC, "orders", "retention.ms", "60000")
    node.pass_time(300_000)
    assert is_open(node)
    assert node.broker.replicas.get("orders", 0).log.start_offset == 1


@pytest.mark.parametrize(("end_offset", "is_renamed"), [(1, True), (2, True), (2, False)])
def test_the_files_of_a_log_that_was_emptied_before_a_restart_are_removed(tmp_path, end_offset, is_renamed):
    node = Assembled(tmp_path)
    create(node, "orders", **{"file.delete.delay.ms": "400000"})
    produce(node, b"a")
    node.broker.replicas.get("orders", 0).log.appender.roll(NOW)
    if end_offset == 2:
        produce(node, b"b")
    node.ask(DeleteRecordsRequest([DeleteRecordsTopic("orders", [DeleteRecordsPartition(0, end_offset)])], 1000), 2)
    node.pass_time(300_000 if is_renamed else 0)
    node.restart()
    assert f"00000000000000000000.log{'.deleted' * is_renamed}" in names(node.log_dir / "orders-0")
    for _ in range(3):
        node.pass_time(300_000)
    assert {name for name in names(node.log_dir / "orders-0") if ".log" in name} == {"00000000000000000001.log"}
    node.restart()
    node.pass_time(300_000)
    assert is_open(node) == (end_offset == 2)  # a full volume needs the roll of an active segment with deleted records


def test_a_summary_shows_every_reason_for_retention(tmp_path: Path) -> None:
    log = real_log(tmp_path)
    append(log, batch())
    log.appender.roll(NOW)
    append(log, batch())
    log.close(clean=True)

    def may_expire(start_offset: int = 0, **config: int) -> bool:
        return summarize(RealDisk(), log.path, start_offset).may_expire(LogConfig(**config), NOW + 10)

    assert not may_expire(retention_ms=10, retention_bytes=log.size_bytes)
    assert may_expire(retention_ms=9)
    assert may_expire(retention_bytes=log.size_bytes - 1)
    assert may_expire(start_offset=1)
    (tmp_path / "orders-0/00000000000000000000.index.deleted").touch()
    assert may_expire()


def test_a_checkpoint_of_one_changed_log_keeps_the_lines_of_the_others(tmp_path: Path) -> None:
    node = Assembled(tmp_path)
    create(node, "orders", 2)
    for partition in (0, 1, 1):
        produce(node, b"a", partition=partition)
        for _ in range(2):
            node.pass_time(60_000)
    for name in ("recovery-point-offset-checkpoint", "replication-offset-checkpoint"):
        assert parse_offsets((node.log_dir / name).read_bytes()) == {("orders", 0): 1, ("orders", 1): 2}


def test_a_topic_is_created_again_before_all_its_folders_were_renamed(tmp_path: Path) -> None:
    node = Assembled(tmp_path)
    last = 2 * log_removals._PORTION
    create(node, "orders", last + 1)
    produce(node, b"old", partition=last)
    node.pass_time(1)
    delete(node, "orders")
    assert (node.log_dir / f"orders-{last}").exists()
    create(node, "orders", last + 1)
    assert end(node, last) == 0
    assert len(list(node.log_dir.glob("*-delete"))) == last + 1
    assert not list(node.log_dir.glob("*-stray"))


def test_logs_share_their_open_files_and_hold_none_when_descriptors_are_scarce(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(DescriptorBudget, "of_process", lambda: DescriptorBudget(4))
    files = OpenFiles(RealDisk())
    logs = [open_log(files.disk, tmp_path / f"orders-{number}", files=files) for number in range(3)]
    for log in logs:
        append(log, batch())
    assert len(files) == 1
    flush = logs[0].flush_targets()
    assert (flush.files, flush.has_closed_files) == ({}, True)
    assert logs[0].segments[0].path(".log") in flush.paths
    assert not logs[0].read(0, 1000, 1, minimum_one_batch=False).length
    assert logs[0].read(0, 1000, 1, minimum_one_batch=True).length
