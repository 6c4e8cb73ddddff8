"""A line of a checkpoint file holds for one log only, and no crash makes it apply to another log of that name."""

from __future__ import annotations

import errno
from pathlib import Path
from unittest.mock import Mock

import pytest
from support.fakes.assembled import Assembled
from support.fakes.fixed_results import Raised, fix_results
from support.fakes.topics import create, delete
from support.generators.logs import batch, numbered
from unit.engine.broker.test_log_dirs import arrive, move, produce, replica

from logctl.engine.broker.partitions import log_retention
from logctl.engine.broker.partitions.checkpoints import ReplicaLocation
from logctl.engine.broker.partitions.damaged_replicas import DamagedReplicas
from logctl.engine.log.checkpoints import read_offsets
from logctl.engine.log.directory import METADATA_FILE
from logctl.engine.log.disk import DiskFault, RealDisk
from logctl.wire.messages.delete_records import DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic
from logctl.wire.primitives import uuid_text


@pytest.fixture
def node(tmp_path: Path) -> Assembled:
    """`orders` lies in the directory `a`, ends at offset 30, is compacted, and begins within a batch at offset 15."""
    node = Assembled(tmp_path, {"log.dirs": f"{tmp_path}/a,{tmp_path}/b"})
    node.pass_time(1)
    create(node, "orders", cleanup_policy="compact,delete")
    produce(node, numbered(7, 0, 10), batch(10, key=b"a"), batch(10, key=b"b"))
    node.broker.cleaner.trigger(replica(node), node.now_ms)
    node.pass_time(1)
    node.ask(DeleteRecordsRequest([DeleteRecordsTopic("orders", [DeleteRecordsPartition(0, 15)])]), 2)
    node.restart()
    assert noted(tmp_path) == {"log-start": 15, "cleaner": 30, "recovery-point": 30, "replication": 30}
    return node


def noted(folder: Path) -> dict[str, int]:
    """The offsets of `orders` in the checkpoint files of the directory `a`."""
    return {
        path.name.removesuffix("-offset-checkpoint"): offset
        for path in folder.glob("a/*-offset-checkpoint")
        if (offset := read_offsets(RealDisk(), str(path), []).get(("orders", 0)))
    }


def offsets_after_a_crash(node: Assembled) -> tuple[int, int]:
    node.crash()
    return replica(node).log.start_offset, replica(node).log.end_offset


def test_a_topic_that_is_created_again_inherits_nothing(node: Assembled, tmp_path: Path) -> None:
    delete(node, "orders")
    assert noted(tmp_path) == {}
    create(node, "orders")
    produce(node, batch(5))
    assert offsets_after_a_crash(node) == (0, 5)


def test_a_topic_created_again_while_the_node_was_down_inherits_nothing(node: Assembled, tmp_path: Path) -> None:
    (tmp_path / "a/orders-0" / METADATA_FILE).write_text(f"version: 0\ntopic_id: {uuid_text(b'x' * 16)}\n")
    node.restart()
    assert noted(tmp_path) == {}
    produce(node, batch(5))
    assert offsets_after_a_crash(node) == (0, 5)


@pytest.mark.parametrize("crashes_first", [False, True])
def test_a_truncation_lowers_every_checkpoint(node, tmp_path, monkeypatch, crashes_first):
    monkeypatch.setattr(DamagedReplicas, "known_end", lambda *_: 0)  # as for a follower: no other log is truncated
    replica(node).cut(20)
    node.crash() if crashes_first else node.broker.replicas.notes.save_recovery_points([replica(node)])
    assert noted(tmp_path) == {"log-start": 15, "cleaner": 20, "recovery-point": 20, "replication": 20}


def test_a_log_that_begins_within_a_batch_moves_with_its_producers(node: Assembled, tmp_path: Path) -> None:
    move(node, f"{tmp_path}/b", 0)
    arrive(node)
    assert offsets_after_a_crash(node) == (15, 30)
    assert replica(node).log.path == f"{tmp_path}/b/orders-0"
    produce(node, numbered(7, 0, 10))
    assert replica(node).log.end_offset == 30, "the batch is a duplicate"


def test_offsets_go_on_after_retention_has_emptied_a_log_that_the_cleaner_rolled(node: Assembled) -> None:
    replica(node).log.appender.roll(node.now_ms)
    replica(node).log.retention.apply(2 * node.now_ms)
    assert offsets_after_a_crash(node) == (30, 30)


@pytest.mark.parametrize(("fails", "high_watermark"), [(False, 35), (True, 30)])
def test_a_directory_whose_log_cannot_write_is_left_out_of_one_round(
    node, tmp_path, monkeypatch, fails, high_watermark
):
    produce(node, batch(5, key=b"c"))
    with monkeypatch.context() as patches:
        if fails:
            fault = DiskFault("write", "index", errno.ENOSPC)
            fix_results(patches, type(replica(node).log), checkpoint=Raised(fault))
        node.broker.replicas.notes.take()
    assert noted(tmp_path)["replication"] == high_watermark
    node.broker.replicas.notes.take()
    assert noted(tmp_path)["replication"] == 35


@pytest.mark.parametrize(
    ("start_offset", "state", "is_blank", "is_opened"),
    [
        (30, {}, False, True),
        (30, {}, True, False),
        (0, {}, False, False),
        (30, {"fenced": True}, False, False),
        (30, {"removed": True}, False, False),
    ],
)
def test_retention_opens_an_empty_log_only_for_files_of_deleted_records(start_offset, state, is_blank, is_opened):
    closed = Mock(topic="t", partition=0, awake=False, summary=Mock(is_blank=is_blank), fenced=False, removed=False)
    closed.configure_mock(**state)
    directory = Mock(has_records=lambda _: False, start_offset=lambda _: start_offset)
    retention = log_retention.LogRetention({("t", 0): ReplicaLocation(closed, directory)}, None, None, None, None)
    assert retention._needs_its_log(closed, 0) == is_opened
