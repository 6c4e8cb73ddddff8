"""The flush journal: what it has made durable survives a power failure, and nothing else comes back."""

from __future__ import annotations

import errno
import fcntl
import os
from random import Random

import pytest
from support.generators.logs import NOW, append, batch, open_log, stored

from logctl.engine.broker.partitions.log_dirs import LogDir
from logctl.engine.log import disk as disk_module
from logctl.engine.log.config import LogConfig
from logctl.engine.log.directory import prepare
from logctl.engine.log.disk import BLOCK_BYTES, CLEANED, DiskFault, RealDisk
from logctl.engine.log.flush_journal import FlushJournal, JournalLimits
from logctl.engine.log.journal_files import FOLDER, replay_journal
from logctl.engine.log.segment import OpenFiles
from logctl.engine.log.strays import Truncation, list_strays
from logctl.engine.simulation.disk import ProcessEnds, SimulatedDisk, SimulatedFile
from logctl.engine.storage.flusher import plan_round
from logctl.local.apache.flush_journals import replay_flush_journals

CONFIG = LogConfig(segment_bytes=8000)


class Directory:
    """A log directory whose journal is open."""

    def __init__(self, disk, count=2, path="/data"):
        self.disk, self.path, self.files = disk, path, OpenFiles(disk)
        disk.mkdirs(path)
        disk.sync_dir("")
        self.journal = self.files.journals[path] = FlushJournal(disk, path, lambda: b"t" * 16)
        self.journal.limits = JournalLimits(file_bytes=16 << 10, saved_syncs=0)
        run(self.journal.upkeep(0))
        self.logs = [self.open(number) for number in range(count)]
        self.write(self.logs)

    def open(self, number):
        return open_log(self.disk, f"{self.path}/orders-{number}", files=self.files, config=CONFIG)

    def write(self, logs, size=20):
        """Append a batch to each log, and run a round of the flusher."""
        for log in logs:
            append(log, batch(size=size))
        work, tasks = plan_round(set(logs), self.files.journals, None)
        for log, flush in work:
            flush.run()
            log.flushed(flush)
        for task in tasks:
            run(task)
        assert all(log.flushed_end == log.end_offset for log in logs)


def run(task):
    if task is not None:
        task.run()
        task.finish()


def recovered(disk, number):
    return stored(open_log(disk, f"/data/orders-{number}", clean=False, config=CONFIG))


@pytest.fixture
def directory():
    return Directory(SimulatedDisk(Random(0)))


def test_a_round_of_many_logs_takes_one_sync(monkeypatch):
    directory, synced = Directory(SimulatedDisk(Random(0)), count=50), []
    monkeypatch.setattr(SimulatedFile, "sync", lambda file: synced.append(file.path))
    directory.write(directory.logs)
    assert synced == [f"/data/{FOLDER}/a.journal"]


@pytest.mark.parametrize("seed", range(60))
def test_a_power_failure_keeps_exactly_the_flushed_batches(seed):
    random = Random(seed)
    directory, background = Directory(SimulatedDisk(random), count=3), None
    for _ in range(random.randrange(1, 50)):
        number, roll = random.randrange(3), random.random()
        log = directory.logs[number]
        if roll < 0.1:
            log.truncation.truncate_to(max(0, log.end_offset - random.randint(1, 3)))
        elif roll < 0.15:
            log.retire(random.randbytes(4).hex())
            directory.disk.sync_dir("/data")
            directory.logs[number] = directory.open(number)
        elif roll < 0.4:
            run(background)
            background = directory.journal.upkeep(0)
        else:
            directory.write(random.sample(directory.logs, random.randint(1, 3)), random.choice((20, 900)))
    expected = [stored(log) for log in directory.logs]

    disk = directory.disk.crash()
    disk.end_after(random.randrange(20), power=True)
    try:
        replay_journal(disk, "/data")
    except ProcessEnds:
        replay_journal(disk := disk.survivor(), "/data")
    disk = disk.crash()
    assert [recovered(disk, number) for number in range(3)] == expected
    assert not disk.exists(f"/data/{FOLDER}")


def test_a_replay_does_not_undo_a_compaction(directory):
    log, disk = directory.logs[0], directory.disk
    first = stored(log)[0]
    directory.write([log])
    log.appender.roll(NOW)
    old = log.segments[0]
    disk.write_file(old.path(".log") + CLEANED, first)
    assert log.retention.replace_segments([old], old.successor(4096), NOW)
    replay_journal(disk, "/data")
    assert disk.read_file(old.path(".log")) == first


@pytest.mark.parametrize("is_garbage", [True, False])
def test_a_replay_overwrites_garbage_but_no_batches_of_another_program(directory, is_garbage):
    log, disk = directory.logs[0], directory.disk
    directory.write([log])
    path, (first, second) = log.active.path(".log"), stored(log)
    other = b"?" * len(second) if is_garbage else (1).to_bytes(8) + bytes(batch(key=b"x"))[8:]
    disk.corrupt(path, first + other)
    [note] = replay_journal(disk, "/data")
    assert disk.read_file(path) == first + (second if is_garbage else other)
    assert ("were restored" if is_garbage else "were set aside") in note
    assert len(list(list_strays(disk, "/data"))) == (not is_garbage)


def test_a_repeated_replay_keeps_just_the_missing_batches_in_one_stray_folder(directory):
    log, disk = directory.logs[0], directory.disk
    for _ in range(3):
        directory.write([log])
    batches = stored(log)
    disk.corrupt(log.active.path(".log"), b"".join(batches[:2]) + (2).to_bytes(8) + bytes(batch(key=b"x"))[8:])
    disk.fail("sync", path_part="orders-0/")
    with pytest.raises(DiskFault):
        replay_journal(disk, "/data")
    replay_journal(disk, "/data")
    [(path, kept)] = list_strays(disk := disk.crash(), "/data")
    assert kept == Truncation(2, 4, is_loss=True, is_from_journal=True)
    assert disk.read_file(f"{path}/{2:020d}.log") == b"".join(batches[2:])


@pytest.mark.parametrize("rounds", [1, 6], ids=["first lap", "second lap"])
def test_a_replay_writes_nothing_into_a_new_topic_of_the_same_name(directory, rounds):
    log, disk = directory.logs[0], directory.disk
    for _ in range(rounds):
        run(directory.journal.upkeep(0))
        directory.write([log])
    path, content = log.active.path(".log"), b"".join(stored(log)[:-1])
    disk.lose(log.path)
    prepare(disk, log.path, b"n" * 16, [])
    disk.write_file(path, content)
    assert (replay_journal(disk, "/data"), disk.read_file(path)) == ([], content)


def test_a_failed_replay_closes_the_directory_and_keeps_the_journal(directory):
    directory.write(directory.logs)
    directory.disk.fail("write", path_part="orders-1")
    assert LogDir(directory.disk, "/data", b"d" * 16).failed
    disk = directory.disk.crash()
    assert not LogDir(disk, "/data", b"d" * 16).failed
    assert len(recovered(disk, 1)) == 2


def test_a_failed_commit_is_never_repeated(directory):
    directory.disk.fail("sync", path_part=FOLDER)
    for _ in range(2):
        with pytest.raises(DiskFault, match=r"a\.journal failed"):
            directory.write(directory.logs)
    assert [log.flushed_end for log in directory.logs] == [1, 1]


def test_logs_are_flushed_directly_if_the_journal_cannot_be_created():
    disk = SimulatedDisk(Random(0))
    disk.fail("write", errno.ENOSPC, path_part="b.journal")
    directory = Directory(disk)
    directory.write(directory.logs)
    assert not disk.exists(f"/data/{FOLDER}")
    assert len(recovered(disk.crash(), 0)) == 2


def test_an_orderly_stop_leaves_the_batches_in_their_segments(directory):
    directory.write(directory.logs)
    directory.journal.remove()
    for disk in [directory.disk.crash() for _ in range(8)]:
        assert (len(recovered(disk, 0)), disk.exists(f"/data/{FOLDER}")) == (2, False)


def test_the_journal_is_replayed_before_apache_kafka_starts(tmp_path):
    directory = Directory(RealDisk(), path=str(tmp_path))
    directory.write(directory.logs)
    directory.journal.close()
    log = directory.logs[0]
    batches = stored(log)
    os.truncate(log.active.path(".log"), len(batches[0]))
    replay_flush_journals(f"{tmp_path}/missing, {tmp_path}")
    assert (stored(log), (tmp_path / FOLDER).exists()) == (batches, False)


def test_a_failed_sync_is_reported_to_every_later_sync_of_the_file(tmp_path, monkeypatch):
    def fail(descriptor, data_only):
        monkeypatch.setattr(disk_module, "fsync", lambda descriptor, data_only: None)
        raise OSError(errno.EIO, "lost")

    monkeypatch.setattr(disk_module, "fsync", fail)
    file = RealDisk().open(str(tmp_path / "segment"), create=True)
    for _ in range(2):
        with pytest.raises(DiskFault, match="Input/output error"):
            file.sync()


@pytest.mark.parametrize("refused", [None, "open", "pwrite"])
@pytest.mark.parametrize("blocks", [1, 100])
def test_direct_writes_are_synchronous_or_fall_back_to_a_sync(tmp_path, monkeypatch, refused, blocks):
    path, data, synced = tmp_path / "journal", Random(0).randbytes(blocks * BLOCK_BYTES), []
    path.write_bytes(bytes(2 * BLOCK_BYTES))

    def refuse_once(*arguments):
        patch.undo()
        raise OSError(errno.EINVAL, "Invalid argument")

    with pytest.MonkeyPatch.context() as patch:
        if refused:
            patch.setattr(os, refused, refuse_once)
        file = RealDisk().open_direct(str(path))
    monkeypatch.setattr(disk_module, "fsync", lambda descriptor, data_only: synced.append(descriptor))
    file.pwritev([data], BLOCK_BYTES)
    file.sync()
    assert path.read_bytes() == bytes(BLOCK_BYTES) + data
    is_synchronous = fcntl.fcntl(file.fileno(), fcntl.F_GETFL) & os.O_DSYNC
    assert synced == ([] if is_synchronous and not refused else [file.fileno()])


@pytest.mark.parametrize("seed", range(5))
def test_a_kept_append_always_equals_the_file(seed):
    random, disk = Random(seed), SimulatedDisk(Random(seed))
    log = open_log(disk, "/data/orders-0")
    ranges, hits = set(), 0
    for _ in range(60):
        position = log.active.size
        append(log, batch(size=random.choice((20, 20, 30, 9000))))
        ranges.add((position, log.active.size - position))
        for position, size in ranges:
            if kept := log.open_files.kept_append(log.active, position, size):
                assert kept == log.active.file().pread(size, position)
                hits += 1
        if random.random() < 0.4:
            log.truncation.truncate_to(max(0, log.end_offset - random.randint(1, 3)))
    assert hits
