"""Segments that were set aside because of a gap left by compaction are restored, also after a crash in between."""

from __future__ import annotations

from random import Random

import pytest
from support.generators.logs import append, batch, compact, end_transaction, numbered, offsets, open_log, stored

from logctl.engine.log.disk import Disk
from logctl.engine.log.log import Log, LogConfig
from logctl.engine.log.restored_segments import MARK, set_aside_bases
from logctl.engine.simulation.disk import ProcessEnds, SimulatedDisk
from logctl.wire.records import iter_batches, iter_records

PATH = "/data/orders-0"
CONFIG = LogConfig(segment_bytes=2000, index_interval_bytes=300)
SUFFIXES = (".log", ".index", ".timeindex", ".txnindex", ".snapshot")


def opened(disk: Disk, *, clean: bool = True, recovery_point: int = 0, takes_back: bool = True) -> Log:
    return open_log(disk, PATH, config=CONFIG, clean=clean, recovery_point=recovery_point, takes_back=takes_back)


def bases(disk: Disk) -> list[int]:
    return sorted(int(name[:20]) for name in disk.listdir(PATH) if name.endswith(".log"))


def set_aside(disk: SimulatedDisk) -> list[int]:
    """A compacted log of which all but the first segment were set aside, as was done when every gap counted as a loss.
    Returns the offsets that it should hold."""
    disk.mkdirs("/data")
    log = opened(disk)
    for number in range(20):
        append(log, numbered(1, number * 2, 2, size=60), batch(size=60), epoch=number // 8)
    append(log, numbered(7, 0, transactional=True), epoch=2)
    end_transaction(log, 7, commit=False, epoch=2)
    log.close(clean=True)
    compact(disk, PATH, lambda header: header.base_offset % 5 and not 10 <= header.base_offset < 18)
    kept = [
        record.offset
        for base in bases(disk)
        for view in iter_batches(disk.read_file(f"{PATH}/{base:020d}.log"))
        for record in iter_records(view)
    ]
    for base in bases(disk)[1:]:
        for suffix in SUFFIXES:
            name = f"{PATH}/{base:020d}{suffix}"
            if disk.exists(name):
                disk.rename(name, f"{name}.damaged")
    disk.sync_dir("")
    disk.sync_dir("/data")
    disk.sync_dir(PATH)
    opened(disk, takes_back=False).close(clean=True)
    return kept


@pytest.fixture
def disk() -> SimulatedDisk:
    return SimulatedDisk(Random(1))


def test_set_aside_segments_are_restored_with_their_state(disk: SimulatedDisk) -> None:
    kept = set_aside(disk)
    log = opened(disk)
    assert offsets(stored(log)) == kept
    assert "were restored to the log, because they continue where the log ended" in log.notes[0]
    assert not [name for name in disk.listdir(PATH) if name.endswith(".damaged")]
    assert log.epochs.entries == [(0, 0), (1, 24), (2, 48)]
    assert log.producers.get(1).batches[-1].last_sequence == 39
    assert [entry.producer_id for entry in log.aborted_transactions(0, log.end_offset)] == [7]
    [appended] = append(log, batch(), epoch=3)
    assert appended.base_offset == kept[-1] + 1
    log.close(clean=True)
    assert opened(disk).notes == []


@pytest.mark.slow
@pytest.mark.parametrize("power", [False, True])
@pytest.mark.parametrize("seed", range(3))
def test_a_crash_at_any_point_delays_the_restore(power: bool, seed: int) -> None:
    changes = 0
    while True:
        disk = SimulatedDisk(Random(seed))
        kept = set_aside(disk)
        end = opened(disk, takes_back=False).end_offset
        disk.end_after(changes, power=power)
        try:
            log = opened(disk, recovery_point=end)
        except ProcessEnds:
            changes += 1
            again = opened(disk.survivor(), clean=False, recovery_point=end)
            assert offsets(stored(again)) == kept, f"after {changes} changes"
            continue
        assert offsets(stored(log)) == kept
        assert changes > 20
        return


def test_segments_behind_new_records_are_not_restored(disk: SimulatedDisk) -> None:
    set_aside(disk)
    log = opened(disk, takes_back=False)
    before, aside = offsets(stored(log)), set_aside_bases(disk.listdir(PATH))
    append(log, batch(), epoch=3)
    log.close(clean=True)
    log = opened(disk)
    assert offsets(stored(log)) == [*before, log.end_offset - 1]
    assert log.notes == [
        f"The segments in {PATH} that this node had set aside as *.damaged files (count: {len(aside)}, "
        f"first offset: {aside[0]}) were not restored to the partition's log: "
        "newer records have been appended to the log in leader epoch 3"
    ]
    assert set_aside_bases(disk.listdir(PATH)) == aside


def test_segments_behind_damage_are_not_restored(disk: SimulatedDisk) -> None:
    """What the crash tore is a hole, though the log was compacted."""
    set_aside(disk)
    opened(disk).close(clean=True)
    first, second = (f"{PATH}/{base:020d}.log" for base in bases(disk)[:2])
    disk.write_file(first, disk.read_file(first)[:-10])
    log = opened(disk, clean=False)
    assert log.end_offset < bases(disk)[0] + 100
    log.close(clean=True)
    log = opened(disk)
    assert "is damaged" in log.notes[0]
    assert disk.exists(f"{second}.damaged")


@pytest.mark.parametrize("returned", [0, 1])
def test_restored_segments_that_the_next_leader_lacks_are_set_aside_again(disk: SimulatedDisk, returned: int) -> None:
    """It may have copied some segments before it became leader."""
    kept = set_aside(disk)
    end = opened(disk, takes_back=False).end_offset
    log = opened(disk)
    end = log.segments[1 + returned].base if returned else end
    assert not log.truncation.may_take_back()
    log.truncation.truncate_to(end)
    assert log.truncation.may_take_back()
    assert not [name for name in disk.listdir(PATH) if name.endswith(".deleted")]
    log.close(clean=True)
    assert offsets(stored(opened(disk, takes_back=False))) == [offset for offset in kept if offset < end]
    assert offsets(stored(opened(disk))) == kept


def test_segments_are_restored_without_those_before_them(disk: SimulatedDisk) -> None:
    """Retention has removed the segments before those that were set aside."""
    kept = set_aside(disk)
    [first] = bases(disk)
    for suffix in SUFFIXES:
        if disk.exists(f"{PATH}/{first:020d}{suffix}"):
            disk.remove(f"{PATH}/{first:020d}{suffix}")
    log = opened(disk)
    begin = log.segments[0].base
    assert offsets(stored(log)) == [offset for offset in kept if offset >= begin]
    log.truncation.truncate_to(begin)
    assert (log.end_offset, append(log, batch(), epoch=5)[0].base_offset) == (begin, begin)


def test_a_truncation_within_restored_segments_keeps_the_rest(disk: SimulatedDisk) -> None:
    kept = set_aside(disk)
    log = opened(disk)
    middle = next(header for header in kept if header > log.segments[1].base + 4)
    log.truncation.truncate_to(middle)
    [copy] = [name for name in disk.listdir(PATH) if ".log." in name and name[-9:-8].isdigit()]
    rest = [record.offset for view in iter_batches(disk.read_file(f"{PATH}/{copy}")) for record in iter_records(view)]
    assert offsets(stored(log)) + rest == [offset for offset in kept if offset <= rest[-1]]


def test_restored_segments_on_all_replicas_are_truncated_like_others(disk: SimulatedDisk) -> None:
    set_aside(disk)
    log = opened(disk)
    log.truncation.note_committed(log.end_offset - 1)
    assert disk.exists(f"{PATH}/{MARK}")
    log.truncation.note_committed(log.end_offset)
    assert not disk.exists(f"{PATH}/{MARK}")
    log.truncation.truncate_to(0)
    assert not set_aside_bases(disk.listdir(PATH))
