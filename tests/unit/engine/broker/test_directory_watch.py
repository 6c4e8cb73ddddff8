"""Log directories that refuse writes or are closed: what a single node serves meanwhile, and how it comes back."""

from __future__ import annotations

import errno
import os
import shutil
from pathlib import Path
from random import Random

import pytest
from support.fakes.assembled import Assembled
from support.generators.logs import batch

from logctl.engine.log.disk import DiskFault, RealDisk
from logctl.engine.simulation.disk import Accident, SimulatedDisk
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest
from logctl.wire.messages.delete_records import DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic
from logctl.wire.messages.describe_damage import DescribeDamageRequest
from logctl.wire.messages.find_coordinator import FindCoordinatorRequest

CHANGES = frozenset({"create", "write", "rename", "remove", "truncate"})


@pytest.fixture
def disk():
    return SimulatedDisk(Random(1))


def started(disk, **settings):
    node = Assembled(Path("/data"), settings, disk)
    node.ask(CreateTopicsRequest(topics=[CreatableTopic("orders", 1, 1)], timeout_ms=1000), 7)
    append(node)
    return node


def append(node):
    node.broker.replicas.get("orders", 0).append(batch(1), -1, node.now_ms)
    node.settle()


def close_directory(node, code):
    log = node.broker.replicas.get("orders", 0).log
    node.broker.log_dir_failed(log, DiskFault("Flushing", f"{log.path}/{0:020d}.log", code))
    node.pass_time(0)


def pass_seconds(node, seconds):
    for _ in range(seconds):
        node.pass_time(1000)


@pytest.mark.parametrize("code", [errno.ENOSPC, errno.EDQUOT, errno.EROFS, errno.EACCES, errno.EMFILE])
def test_a_log_that_cannot_be_created_leaves_the_others_served_and_is_created_later(disk, code):
    node = started(disk, **{"offsets.topic.num.partitions": "1"})
    disk.accident = Accident(code, frozenset({"create"}))
    node.ask(FindCoordinatorRequest(coordinator_keys=["billing"]), 4)
    pass_seconds(node, 3)
    [directory] = node.parts.directories
    assert (directory.failed, directory.fault.code) == (False, code)
    with pytest.raises(WireError) as refused:
        node.broker.groups.coordinator("billing")
    assert refused.value.code == errors.NOT_COORDINATOR
    append(node)
    disk.heal()
    pass_seconds(node, 2)
    assert node.broker.groups.coordinator("billing").partition == 0
    assert (directory.fault, node.reopenings_asked) == (None, 0)


def test_a_closed_directory_is_reopened_once_it_has_room(disk):
    node = started(disk)
    disk.capacity_bytes = disk.used_bytes() + 10
    close_directory(node, errno.ENOSPC)
    pass_seconds(node, 100)
    assert (node.reopenings_asked, node.fatal_reasons) == (0, [])
    disk.capacity_bytes *= 2
    pass_seconds(node, 3)
    assert node.reopenings_asked == 1
    node.restart()
    append(node)
    assert node.broker.replicas.get("orders", 0).high_watermark == 2


@pytest.mark.parametrize(("first", "lasting"), [(errno.EIO, errno.EIO), (errno.ENOSPC, errno.EROFS)])
def test_a_node_whose_only_disk_fails_exits_after_the_timeout(disk, first, lasting):
    node = started(disk, **{"log.dir.failure.timeout.ms": "5000"})
    disk.accident = Accident(lasting, CHANGES)
    close_directory(node, first)
    pass_seconds(node, 4)
    assert node.fatal_reasons == []
    pass_seconds(node, 4)
    [reason] = node.fatal_reasons
    assert os.strerror(lasting) in reason


def test_a_node_with_another_directory_outlasts_the_timeout(disk):
    node = started(disk, **{"log.dirs": "/data/a,/data/b", "metadata.log.dir": "/data/m"})
    failing = node.broker.replicas.log_dir_of(node.broker.replicas.get("orders", 0))
    disk.accident = Accident(errno.EIO, CHANGES, failing.path)
    close_directory(node, errno.EIO)
    pass_seconds(node, 60)
    assert (node.reopenings_asked, node.fatal_reasons) == (0, [])


def test_the_pause_doubles_while_a_directory_closes_again_at_once(disk):
    node = started(disk)

    def seconds_until_reopened():
        asked, begun_ms = node.reopenings_asked, node.now_ms
        close_directory(node, errno.EIO)
        while node.reopenings_asked == asked:
            node.pass_time(1000)
        node.restart()
        return (node.now_ms - begun_ms) // 1000

    assert [seconds_until_reopened() for _ in range(4)] == [1, 2, 4, 8]
    pass_seconds(node, 10)
    assert seconds_until_reopened() == 1


@pytest.mark.parametrize("is_unmounted", [False, True])
def test_records_stay_when_the_disk_refuses_their_deletion(disk, is_unmounted):
    node = started(disk)
    request = DeleteRecordsRequest([DeleteRecordsTopic("orders", [DeleteRecordsPartition(0, 1)])], 1000)
    if is_unmounted:
        disk.rename("/data/node-1/meta.properties", "/data/away")
    else:
        disk.accident = Accident(errno.ENOSPC, CHANGES)
    assert node.ask(request, 2).topics[0].partitions[0].error_code == errors.KAFKA_STORAGE_ERROR
    disk.heal()
    if is_unmounted:
        disk.rename("/data/away", "/data/node-1/meta.properties")
    node.parts.directories[0].save_corrections()
    assert node.broker.replicas.get("orders", 0).log.start_offset == 0
    node.crash()
    assert node.broker.replicas.get("orders", 0).log.start_offset == 0


def test_no_log_is_created_in_the_mount_point_of_a_volume_that_is_gone(disk):
    node = started(disk)
    disk.lose("/data/node-1/meta.properties")
    node.ask(CreateTopicsRequest(topics=[CreatableTopic("new", 1, 1)], timeout_ms=1000), 7)
    pass_seconds(node, 3)
    assert not disk.exists("/data/node-1/new-0")
    assert (node.parts.directories[0].failed, node.reopenings_asked) == (True, 0)


def test_a_reopening_reports_a_log_that_has_gone_before_any_checkpoint(disk):
    node = started(disk)
    disk.lose("/data/node-1/orders-0")
    close_directory(node, errno.ENOENT)
    node.restart()
    [lost] = node.ask(DescribeDamageRequest(), 0).partitions
    assert (lost.topic, lost.end_offset, lost.is_lost) == ("orders", 1, True)
    close_directory(node, errno.EIO)
    node.restart()
    assert node.ask(DescribeDamageRequest(), 0).partitions == [lost]


def test_an_only_log_that_is_shorter_than_its_clean_stop_left_it_is_reported(disk):
    node = started(disk)
    segment = f"/data/node-1/orders-0/{0:020d}.log"
    first_batch_bytes = disk.file_size(segment)
    append(node)
    node.parts.close()
    disk.open(segment).truncate(first_batch_bytes)
    node.crash()
    assert node.broker.replicas.get("orders", 0).log.end_offset == 2, "no offset is given out twice"
    [lost] = node.ask(DescribeDamageRequest(), 0).partitions
    assert (lost.offset, lost.end_offset, lost.is_lost) == (1, 2, True)


def test_a_failed_metadata_log_closes_the_replicas_in_its_directory(disk):
    node = started(disk)
    node.parts.metadata.on_flush_failed(DiskFault("Writing", "/data/node-1/__cluster_metadata-0/x", errno.EIO))
    node.pass_time(0)
    assert node.broker.replicas.get("orders", 0).fenced


@pytest.mark.parametrize("accident", ["deleted", "emptied", "replaced"])
def test_an_idle_node_closes_a_directory_that_is_gone_and_does_not_reopen_it(tmp_path, accident):
    node = Assembled(tmp_path, {}, RealDisk())
    node.ask(CreateTopicsRequest(topics=[CreatableTopic("orders", 1, 1)], timeout_ms=1000), 7)
    append(node)
    [directory] = node.parts.directories
    shutil.copytree(directory.path, tmp_path / "copy")
    shutil.rmtree(directory.path)
    if accident == "emptied":
        os.mkdir(directory.path)
    elif accident == "replaced":
        shutil.copytree(tmp_path / "copy", directory.path)
    assert node.broker.directory_watch.next_deadline_ms() <= node.now_ms + 1000
    pass_seconds(node, 1)
    assert directory.failed
    assert node.parts.metadata.log.failed
    pass_seconds(node, 5)
    assert node.reopenings_asked == 0


def test_a_directory_that_returns_is_reopened(disk):
    node = started(disk)
    disk.rename("/data/node-1", "/data/away")
    pass_seconds(node, 3)
    assert (node.parts.directories[0].failed, node.reopenings_asked) == (True, 0)
    disk.rename("/data/away", "/data/node-1")
    pass_seconds(node, 2)
    assert node.reopenings_asked == 1


def test_the_watch_asks_for_its_next_turn_in_every_state(disk):
    node = started(disk, **{"log.dir.failure.timeout.ms": "1100"})
    watch, probes = node.broker.directory_watch, []
    watch.run = probes.append
    node.pass_time(500)
    assert watch.next_deadline_ms() == node.now_ms + 500
    log = node.broker.replicas.get("orders", 0).log
    node.broker.log_dir_failed(log, DiskFault("Flushing", f"{log.path}/{0:020d}.log", errno.EIO))
    assert watch.next_deadline_ms() == 0
    turns_ms, begun_ms = [], node.now_ms
    watch.tick(begun_ms)
    while (due_ms := watch.next_deadline_ms()) is not None and len(turns_ms) < 9:
        turns_ms.append(due_ms - begun_ms)
        watch.tick(due_ms)
    assert (turns_ms, len(probes), len(node.fatal_reasons)) == ([500, 1000, 1100], 1, 1)


@pytest.mark.parametrize("lost", ["a", "m"])
def test_an_idle_node_closes_only_the_directory_that_was_unmounted(disk, lost):
    node = started(disk, **{"log.dirs": "/data/a,/data/b", "metadata.log.dir": "/data/m"})
    disk.rename(f"/data/{lost}/meta.properties", "/data/away")
    node.pass_time(500)
    assert [one.path for one in node.broker.directory_watch.directories if one.failed] == [f"/data/{lost}"]
    assert (node.broker.metadata.log.failed is not None) == (lost == "m")
