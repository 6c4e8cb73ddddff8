"""A single node on a small volume: when producers are refused, and what frees space meanwhile."""

from __future__ import annotations

import errno
from pathlib import Path
from random import Random
from types import SimpleNamespace
from weakref import WeakSet

import pytest
from support.fakes.assembled import Assembled

from logctl.engine.log.disk import DiskFault, RealDisk
from logctl.engine.log.segment import OpenFiles, Segment
from logctl.engine.simulation.disk import SimulatedDisk
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.create_topics import CreatableTopic, CreatableTopicConfig, CreateTopicsRequest
from logctl.wire.messages.delete_records import DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic
from logctl.wire.messages.delete_topics import DeleteTopicsRequest
from logctl.wire.messages.describe_damage import DescribeDamageRequest
from logctl.wire.records import NewRecord, build_batch

MIB = 1 << 20
LOG_DIR = "/data/node-1"


def started(disk, **configs):
    node = Assembled(Path("/data"), {}, disk)
    given = [CreatableTopicConfig(name.replace("_", "."), value) for name, value in configs.items()]
    topics = [CreatableTopic("clicks", 1, 1, configs=given), CreatableTopic("orders", 1, 1)]
    node.ask(CreateTopicsRequest(topics=topics, timeout_ms=1000), 7)
    node.pass_time(0)
    return node


def append(node, topic, key=b"key", size_bytes=20_000):
    """Stage a batch, and return the error code."""
    batch = build_batch([NewRecord(key, bytes(size_bytes), (), node.now_ms)])
    try:
        node.broker.replicas.get(topic, 0).append(memoryview(batch), -1, node.now_ms)
    except WireError as error:
        return error.code
    return errors.NONE


def flooded(disk, **configs):
    """All batches arrive within one tick."""
    node = started(disk, **configs)
    assert {append(node, "clicks") for _ in range(120)} == {errors.NONE, errors.KAFKA_STORAGE_ERROR}
    node.settle()
    return node


def pass_seconds(node, seconds):
    for _ in range(2 * seconds):
        node.pass_time(500)


@pytest.fixture
def disk():
    return SimulatedDisk(Random(1), 2 * MIB)


def test_records_are_refused_before_the_headroom_and_the_reserve_file_are_used(disk):
    node = flooded(disk)
    assert disk.reserved_bytes(LOG_DIR) == MIB // 8 <= disk.room() < MIB // 4
    pass_seconds(node, 5)
    assert append(node, "orders") == errors.KAFKA_STORAGE_ERROR
    [fault] = node.ask(DescribeDamageRequest(), 0).log_dirs
    assert (fault.is_full, fault.is_closed) == (True, False)
    assert node.said("disk") == [f"The log directory {LOG_DIR} refuses producers' records: {fault.description}"]


@pytest.mark.parametrize(
    ("body", "version"),
    [
        (DeleteTopicsRequest(topic_names=["clicks"], timeout_ms=1000), 5),
        (DeleteRecordsRequest([DeleteRecordsTopic("clicks", [DeleteRecordsPartition(0, -1)])], 1000), 2),
    ],
    ids=["delete", "trim"],
)
def test_a_deletion_frees_space_at_once_after_a_crash_without_a_free_byte(disk, body, version):
    node = flooded(disk)
    disk.capacity_bytes = disk.used_bytes()
    node.crash()
    node.ask(body, version)
    pass_seconds(node, 5)
    assert append(node, "orders") == errors.NONE
    assert disk.reserved_bytes(LOG_DIR) >= disk.capacity_bytes // 16


@pytest.mark.parametrize("configs", [{"retention_ms": "12000"}, {"cleanup_policy": "compact"}], ids=str)
def test_the_active_segment_is_freed_without_the_check_interval_and_the_delete_delay(disk, configs):
    node = flooded(disk, **configs)
    pass_seconds(node, 11)
    assert append(node, "orders") == errors.KAFKA_STORAGE_ERROR
    pass_seconds(node, 10)
    assert append(node, "orders") == errors.NONE


def filled(volume_mib, **configs):
    """Return a node whose volume one partition has filled. Every third record has a key of its own."""
    node = started(SimulatedDisk(Random(1), volume_mib * MIB), **configs)
    number = 0
    while append(node, "clicks", b"key" if number % 3 else b"%d" % number, 100_000) == errors.NONE:
        number += 1
    node.settle()
    return node


def test_a_partial_trim_frees_a_small_volume():
    node = filled(8)
    node.ask(DeleteRecordsRequest([DeleteRecordsTopic("clicks", [DeleteRecordsPartition(0, 50)])], 1000), 2)
    pass_seconds(node, 5)
    assert append(node, "clicks") == errors.NONE


@pytest.mark.parametrize(
    "configs",
    [{"retention_bytes": str(4 * MIB)}, {"cleanup_policy": "compact", "min_cleanable_dirty_ratio": "1"}],
    ids=str,
)
def test_a_small_volume_is_freed_although_more_than_the_headroom_is_kept(configs):
    node = filled(16, **configs)
    pass_seconds(node, 20)
    assert (append(node, "clicks"), node.broker.cleaner.totals.failures) == (errors.NONE, 0)
    assert 4 * MIB < node.broker.replicas.get("clicks", 0).log.size_bytes < 7 * MIB


@pytest.mark.parametrize("remedy", ["trim", "enlarge"])
def test_a_compaction_failure_ends_with_its_reason(remedy):
    node = filled(2, cleanup_policy="compact")
    log = node.broker.replicas.get("clicks", 0).log
    pass_seconds(node, 20)
    assert node.broker.cleaner.failures
    if remedy == "trim":
        log.delete_before(log.end_offset)
    else:
        log.disk.capacity_bytes *= 8
    pass_seconds(node, 16)
    assert not node.broker.cleaner.failures


@pytest.mark.parametrize(("size_gib", "reserve_mib"), [(100, 4), (8, 32)])
def test_a_node_with_space_creates_its_reserve_file_only_after_the_start(size_gib, reserve_mib):
    disk = SimulatedDisk(Random(1), size_gib << 30)
    node = started(disk)
    assert (append(node, "orders"), disk.reserved_bytes(LOG_DIR)) == (errors.NONE, 0)
    pass_seconds(node, 10)
    assert disk.reserved_bytes(LOG_DIR) == reserve_mib * MIB


def test_a_volume_that_reports_no_size_is_never_full(disk, monkeypatch):
    monkeypatch.setattr(disk, "space", lambda path: (0, 0))
    assert append(started(disk), "orders") == errors.NONE


def test_a_disk_quota_that_refuses_the_reserve_file_refuses_records(disk, monkeypatch):
    def refuse(log_dir, size_bytes):
        raise DiskFault("Reserving space in", log_dir, errno.EDQUOT)

    monkeypatch.setattr(disk, "fill_reserve", refuse)
    assert append(started(disk), "orders") == errors.KAFKA_STORAGE_ERROR


def test_a_removed_segment_is_closed_although_a_response_refers_to_it(tmp_path):
    (tmp_path / "orders-0").mkdir()
    files = OpenFiles(RealDisk(), limit=1)
    segments = [Segment(files, f"{tmp_path}/orders-0", base, 0, interval_bytes=1) for base in range(3)]
    removed, kept, _ = (segment.file() for segment in segments)
    files.disk.remove(removed.path)
    files.close_removed()
    removed.sync()
    assert kept.pread(1, 0) == b""
    with pytest.raises(DiskFault):
        removed.pread(1, 0)


def test_an_abandoned_scrub_closes_its_segment(disk, monkeypatch):
    disk.capacity_bytes = None
    node = started(disk)
    for _ in range(200):
        append(node, "clicks")
    opened, jobs, open_file = WeakSet(), [], disk.open
    node.broker.scrubber.start(SimpleNamespace(start=jobs.append))
    node.settle()
    node.pass_time(1000)
    with monkeypatch.context() as patch:
        patch.setattr(disk, "open", lambda path: opened.add(file := open_file(path)) or file)
        jobs[0].run(lambda size_bytes: None)()
    assert opened
    node.ask(DeleteTopicsRequest(topic_names=["clicks"], timeout_ms=1000), 5)
    pass_seconds(node, 1)
    assert not opened


def test_the_fault_of_a_failed_write_refers_to_no_file(disk):
    node = started(disk)
    append(node, "clicks")
    disk.fail("write", errno.ENOSPC)
    [(replica, fault)] = node.parts.appends.write(node.now_ms)
    assert not node.broker.write_failed(replica.log, fault)
    assert (fault.__traceback__, node.parts.directories[0].fault.__traceback__) == (None, None)


def test_an_emptied_directory_that_has_kept_its_reserve_file_is_formatted(disk):
    disk.mkdirs(LOG_DIR)
    disk.write_file(f"{LOG_DIR}/.logctl-reserve", b"")
    assert append(started(disk), "orders") == errors.NONE
