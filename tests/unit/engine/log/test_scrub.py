"""Scrubbing a log finds what recovery does not read: corrupt bytes below the recovery point, and gaps."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

from logctl.engine.log.config import LogConfig
from logctl.engine.log.disk import RealDisk
from logctl.engine.log.log import CLIENT, Log
from logctl.engine.log.scrub import Scrub, ScrubPlan, SegmentFindings, Suspicion
from logctl.wire.records import NewRecord, build_batch

DISK = RealDisk()


def opened(folder: Path, cleanup: str = "delete") -> Log:
    config = LogConfig(segment_bytes=3_000, cleanup_policy=frozenset({cleanup}))
    return Log.open(
        DISK, str(folder), topic="orders", partition=0, topic_id=b"t" * 16, config=config, now_ms=0, clean=True
    )


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Five segments of two records each."""
    log = opened(tmp_path / "orders-0")
    for _ in range(10):
        log.appender.stage(memoryview(bytearray(build_batch([NewRecord(None, b"x" * 1_000, (), 1)]))), 0, 1, CLIENT)
        log.appender.write()
    log.flush()
    log.close(clean=True)
    return tmp_path / "orders-0"


def suspicions(folder: Path, *, compacts: bool = False, end_offset: int = 10) -> list[Suspicion]:
    steps = Scrub(ScrubPlan(DISK, str(folder), compacts, 4096, end_offset)).steps()
    return [suspicion for step in steps if isinstance(step, SegmentFindings) for suspicion in step.suspicions]


def segment(folder: Path, base: int) -> Path:
    return folder / f"{base:020}.log"


def rot(path: Path) -> None:
    data = bytearray(path.read_bytes())
    data[500] ^= 1
    path.write_bytes(data)


def shorten(path: Path) -> None:
    path.write_bytes(path.read_bytes()[: path.stat().st_size // 2])


def test_an_intact_log_gives_no_finding(folder: Path) -> None:
    assert len(list(folder.glob("*.log"))) == 5
    assert suspicions(folder) == []


@pytest.mark.parametrize(
    ("harm", "says"),
    [(rot, "does not match its checksum at position 0"), (shorten, "the records between offset 5 and 6 are missing")],
)
def test_a_finding_is_confirmed_by_the_log(folder: Path, harm: Callable[[Path], None], says: str) -> None:
    harm(segment(folder, 4))
    [found] = suspicions(folder)
    assert found.base == 4
    assert says in opened(folder).checks.damage_at(*found)


@pytest.mark.parametrize("offset", [4, 5])
@pytest.mark.parametrize("raised_by", [1, 256, 1 << 40])
def test_a_raised_base_offset_is_found_at_its_batch(folder: Path, offset: int, raised_by: int) -> None:
    data = bytearray(segment(folder, 4).read_bytes())
    position = (offset - 4) * len(data) // 2
    data[position : position + 8] = (offset + raised_by).to_bytes(8)
    segment(folder, 4).write_bytes(data)
    [found] = suspicions(folder)
    assert found == Suspicion(4, position, offset)
    assert f"begins at offset {offset + raised_by} instead of {offset}" in opened(folder).checks.damage_at(*found)


def test_a_missing_segment_is_found(folder: Path) -> None:
    segment(folder, 4).unlink()
    [found] = suspicions(folder)
    assert "the records between offset 4 and 6 are missing" in opened(folder).checks.damage_at(*found)
    for path in folder.glob(f"{4:020}.*"):
        path.unlink()
    assert suspicions(folder), "compaction has not come so far"
    assert suspicions(folder, compacts=True) == [], "compaction leaves such gaps"


def test_missing_last_segments_are_found_and_missing_first_ones_are_not(folder: Path) -> None:
    segment(folder, 0).unlink()
    assert suspicions(folder) == []
    segment(folder, 8).unlink()
    [found] = suspicions(folder)
    assert found.base == 6
    assert suspicions(folder, end_offset=0) == [], "nothing is known of how far it went"


def test_a_truncation_during_the_scrub_is_no_damage(folder: Path) -> None:
    rot(segment(folder, 4))
    [found] = suspicions(folder)
    log = opened(folder)
    log.truncation.truncate_to(4)
    assert log.checks.damage_at(*found) == ""


def test_a_log_without_segments_gives_no_finding(tmp_path: Path) -> None:
    """A replica that returns empty, before it has copied anything."""
    assert suspicions(tmp_path) == []
