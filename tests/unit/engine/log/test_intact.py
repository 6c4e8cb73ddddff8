"""The check that lets recovery wait: whatever it accepts, recovery would have left unchanged."""

from __future__ import annotations

import shutil
from pathlib import Path
from random import Random

import pytest
from support.generators.logs import NOW, append, numbered, real_log

from logctl.engine.log.config import LogConfig
from logctl.engine.log.disk import RealDisk
from logctl.engine.log.intact import has_epochs_of, intact_tail
from logctl.engine.log.log import Log

SHAPES = ("bare", "indexed", "rolled")


def stopped_log(path: Path, shape: str) -> Log:
    log = real_log(path)
    for sequence in range(2 if shape == "bare" else 12):
        if shape == "rolled" and sequence == 4:
            log.appender.roll(NOW)
        append(log, numbered(7, sequence, size=20 if shape == "bare" else 1000, timestamp=NOW + sequence))
    log.settle(is_one_of_many=True)
    log.close(clean=True, is_synced=True)
    return log


def check(folder: Path, end_offset: int) -> bool:
    disk, path = RealDisk(), str(folder)
    tail = intact_tail(disk, path, disk.listdir(path), 0, end_offset, LogConfig().index_interval_bytes)
    return bool(tail) and has_epochs_of(disk, path, tail, 0)


@pytest.mark.parametrize("shape", SHAPES)
def test_a_stopped_log_is_intact_only_with_its_own_end(tmp_path: Path, shape: str) -> None:
    end_offset = stopped_log(tmp_path, shape).end_offset
    assert [check(tmp_path / "orders-0", end_offset + change) for change in (-1, 0, 1)] == [False, True, False]


def test_a_log_whose_time_index_lacks_the_newest_timestamp_is_not_intact(tmp_path: Path) -> None:
    log = real_log(tmp_path)
    append(log, *(numbered(7, sequence, size=1000, timestamp=NOW + sequence) for sequence in range(7)))
    log.checkpoint()
    log.flush()
    assert not check(tmp_path / "orders-0", log.recovery_point)


def damage(folder: Path, random: Random) -> None:
    file = random.choice(sorted(path for path in folder.iterdir() if path.name != "partition.metadata"))
    data = bytearray(file.read_bytes())
    kind = random.choice(("remove", "leftover", "cut", "extend", "flip"))
    if kind == "remove":
        file.unlink()
    elif kind == "leftover":
        file.with_name(file.name + random.choice((".deleted", ".tmp", ".cleaned"))).touch()
    elif kind == "extend" or not data:
        file.write_bytes(data + random.choice((bytes(70), data[:70], data)))
    elif kind == "cut":
        file.write_bytes(data[: random.randrange(len(data))])
    else:
        data[random.randrange(min(len(data), 61))] ^= 1 << random.randrange(8)
        file.write_bytes(data)


@pytest.mark.parametrize("shape", SHAPES)
def test_recovery_finds_nothing_in_a_log_that_passes_the_check(tmp_path: Path, shape: str) -> None:
    end_offset = stopped_log(tmp_path, shape).end_offset
    for seed in range(80):
        folder = Path(shutil.copytree(tmp_path / "orders-0", tmp_path / f"{seed}/orders-0"))
        damage(folder, Random(seed))
        if check(folder, end_offset):
            names = sorted(folder.iterdir())
            log = real_log(folder.parent, clean=False, recovery_point=end_offset, is_synced=True)
            assert (log.notes, log.end_offset, log.epochs.is_doubted) == ([], end_offset, False), seed
            assert sorted(folder.iterdir()) == names, seed
