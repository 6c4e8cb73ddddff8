"""Offsets missing between segments: what compaction has removed is no damage, whatever the topic's cleanup.policy is
today, and what is lost is found in a compacted log too."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest
from support.generators.logs import append, batch, compact, offsets, real_log, stored

from logctl.engine.log.config import LogConfig
from logctl.engine.log.disk import RealDisk
from logctl.engine.log.log import Log
from logctl.engine.log.scrub import Scrub, ScrubPlan, SegmentFindings
from logctl.wire.records import BatchHeader, iter_batches

DISK = RealDisk()
END = 100
SIZES = {"segment_bytes": 2000, "index_interval_bytes": 300}


def config(cleanup: str = "delete") -> LogConfig:
    return LogConfig(**SIZES, cleanup_policy=frozenset({cleanup}))


def opened(folder: Path, cleanup: str = "delete", **options: object) -> Log:
    return real_log(folder.parent, config=config(cleanup), **options)


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Segments of nine batches each, with two records in a batch."""
    log = real_log(tmp_path, config=config())
    for number in range(END // 2):
        append(log, batch(2, size=60, timestamp=1_000_000 + number))
    log.close(clean=True)
    return Path(log.path)


def bases(folder: Path) -> list[int]:
    return sorted(int(path.stem) for path in folder.glob("*.log"))


def file(folder: Path, number: int, suffix: str = ".log") -> Path:
    return folder / f"{bases(folder)[number]:020}{suffix}"


def ends_of_segments(folder: Path) -> Callable[[BatchHeader], bool]:
    """Compaction that removes the last batch of each segment, and leaves no other trace."""
    ends = bases(folder)
    return lambda header: header.last_offset + 1 not in ends


def every_third(header: BatchHeader) -> bool:
    return bool(header.base_offset % 3)


def suspected(folder: Path, cleanup: str = "delete") -> bool:
    steps = Scrub(ScrubPlan(DISK, str(folder), cleanup == "compact", 4096, END)).steps()
    return any(step.suspicions for step in steps if isinstance(step, SegmentFindings))


def all_offsets(folder: Path) -> list[int]:
    return offsets([bytes(view) for path in sorted(folder.glob("*.log")) for view in iter_batches(path.read_bytes())])


@pytest.mark.parametrize("cleanup", ["delete", "compact"])
def test_what_compaction_has_removed_is_no_damage(folder: Path, cleanup: str) -> None:
    compact(DISK, folder, every_third)
    kept = all_offsets(folder)
    assert len(kept) < END * 3 / 4
    assert not suspected(folder, cleanup)
    log = opened(folder, cleanup, clean=False)
    assert log.notes == []
    assert offsets(stored(log)) == kept


def test_the_only_gaps_may_lie_between_segments(folder: Path) -> None:
    """Then Apache Kafka's checkpoint has the offset up to which it has compacted."""
    compact(DISK, folder, ends_of_segments(folder))
    kept = all_offsets(folder)
    (folder.parent / "cleaner-offset-checkpoint").write_text(f"0\n1\norders 0 {bases(folder)[-1]}\n")
    assert not suspected(folder)
    log = opened(folder, clean=False)
    assert (log.notes, offsets(stored(log))) == ([], kept)


@pytest.mark.parametrize("note", ["orders 1 90\n", "orders 0 20\n", "nonsense\n"])
def test_without_any_trace_of_compaction_a_gap_is_a_loss(folder: Path, note: str) -> None:
    compact(DISK, folder, ends_of_segments(folder))
    (folder.parent / "cleaner-offset-checkpoint").write_text(f"0\n1\n{note}")
    assert suspected(folder)
    assert "compaction does not explain the gap" in opened(folder, clean=False).notes[0]


def lose_a_segment(folder: Path) -> str:
    file(folder, 2).unlink()
    return "is missing"


def cut_between_batches(folder: Path) -> str:
    path = file(folder, 2)
    *_, last = iter_batches(path.read_bytes())
    path.write_bytes(path.read_bytes()[: -len(last)])
    return "has lost its last records, according to its index"


def empty_a_segment(folder: Path) -> str:
    file(folder, 2).write_bytes(b"")
    return "has lost its last records, according to its index"


@pytest.mark.parametrize("cleanup", ["delete", "compact"])
@pytest.mark.parametrize("harm", [lose_a_segment, cut_between_batches, empty_a_segment])
def test_a_loss_is_found_in_a_compacted_log(folder: Path, harm: Callable[[Path], str], cleanup: str) -> None:
    compact(DISK, folder, every_third)
    reason = harm(folder)
    assert suspected(folder, cleanup)
    log = opened(folder, cleanup, clean=False)
    assert reason in log.notes[-1]
    assert len(log.segments) == 3 - (harm is lose_a_segment)


def test_a_segment_that_compaction_replaced_is_not_missed(folder: Path) -> None:
    """Apache Kafka was killed between renaming its batches and its index."""
    compact(DISK, folder, every_third)
    path = file(folder, 2)
    path.rename(path.with_name(path.name + ".deleted"))
    kept = all_offsets(folder)
    log = opened(folder, clean=False)
    assert (log.notes, offsets(stored(log))) == ([], kept)
    assert not list(folder.glob("*.damaged"))
