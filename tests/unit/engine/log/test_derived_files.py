"""Derived files that are missing, truncated or changed in one bit are noticed and rebuilt from the batches."""

from __future__ import annotations

import errno
from collections.abc import Callable
from pathlib import Path

import pytest
from support.fakes.compaction import clean, committed, markers
from support.generators.logs import NOW, batch, marker, numbered, real_log

from logctl.engine.log import abort_replay, transaction_index
from logctl.engine.log.disk import DiskFault, RealDisk
from logctl.engine.log.log import CLIENT, COORDINATOR, Log, LogConfig
from logctl.engine.log.scrub import Scrub, SegmentFindings

CONFIG = LogConfig(segment_bytes=1000, index_interval_bytes=150)
COMPACTED = LogConfig(cleanup_policy=frozenset({"compact"}), delete_retention_ms=0)
DERIVED = (".index", ".timeindex", ".txnindex", ".snapshot")
EPOCHS = "leader-epoch-checkpoint"


def append(log: Log, view: memoryview, origin: str = CLIENT, epoch: int = 0) -> None:
    log.appender.stage(view, epoch, NOW, origin)
    log.appender.write()


def transaction(log: Log, sequence: int, *, commit: bool) -> None:
    append(log, numbered(7, sequence, transactional=True))
    append(log, marker(7, commit=commit), COORDINATOR)


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Overlapping transactions of two producers, half of them aborted, in eight leader epochs and several segments."""
    log = real_log(tmp_path, config=CONFIG)
    for number in range(8):
        for producer_id in (1, 2):
            append(log, numbered(producer_id, number, transactional=True, timestamp=NOW + 10 * number), epoch=number)
        append(log, batch(timestamp=NOW + 10 * number + 5), epoch=number)
        for producer_id in (1, 2):
            append(log, marker(producer_id, commit=(number + producer_id) % 2 == 0), COORDINATOR, number)
    log.close(clean=True)
    return Path(log.path)


def reopened(folder: Path, config: LogConfig = CONFIG) -> Log:
    return real_log(folder.parent, config=config)


def scrub(log: Log) -> list[SegmentFindings]:
    running = Scrub(log.checks.scrub_plan())
    findings = [step for step in running.steps() if isinstance(step, SegmentFindings)]
    for segment, found in zip(log.segments, findings, strict=True):
        log.checks.repair(segment, found)
    assert log.checks.end_scrub(running.epoch_ranges, 7, is_replicated=False) is None
    return findings


def files(folder: Path) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in folder.iterdir() if path.suffix in DERIVED or path.name == EPOCHS}


def flip(path: Path, bit: int) -> None:
    data = path.read_bytes()
    path.write_bytes((int.from_bytes(data) ^ 1 << bit).to_bytes(len(data)))


HARMS: dict[str, Callable[[Path], None]] = {
    "missing": Path.unlink,
    "emptied": lambda path: path.write_bytes(b""),
    "truncated": lambda path: path.write_bytes(path.read_bytes()[:-3]),
    "changed": lambda path: flip(path, 8 if path.name == EPOCHS else 4),
}


def test_a_sound_log_is_left_as_it_is(folder: Path) -> None:
    before, log = files(folder), reopened(folder)
    assert not log.checks.is_checked
    assert all(found.is_sound for found in scrub(log))
    assert (log.checks.is_checked, log.notes, files(folder)) == (True, [], before)


@pytest.mark.parametrize("harm", HARMS)
@pytest.mark.parametrize("pattern", [*(f"*{suffix}" for suffix in DERIVED), EPOCHS])
def test_a_derived_file_is_rebuilt(folder: Path, pattern: str, harm: str) -> None:
    before, path = files(folder), min(folder.glob(pattern))
    HARMS[harm](path)
    log = reopened(folder)
    scrub(log)
    log.flush()
    assert files(folder) == before
    assert any(path.stem in note for note in [*log.notes, *log.segments[0].open_files.notes])


@pytest.mark.slow
@pytest.mark.parametrize("pattern", ["*.index", "*.timeindex", "*.txnindex"])
def test_every_changed_byte_of_an_index_is_corrected_or_true(folder: Path, pattern: str) -> None:
    """A time entry stays true if its offset moves to a batch with no later timestamp."""
    path = min(folder.glob(pattern))
    content, times = path.read_bytes(), range(NOW, NOW + 80, 5)
    expected = [reopened(folder).offset_for_timestamp(time, 99) for time in times]
    for bit in range(0, len(content) * 8, 8):
        path.write_bytes(content)
        flip(path, bit)
        scrub(log := reopened(folder))
        assert path.read_bytes() == content or pattern == "*.timeindex"
        assert [log.offset_for_timestamp(time, 99) for time in times] == expected


def test_the_index_of_the_active_segment_is_rebuilt_with_later_appends(tmp_path: Path) -> None:
    config = LogConfig(index_interval_bytes=0)
    log = real_log(tmp_path, config=config)
    for number in range(4):
        append(log, batch(timestamp=NOW + 16 * number))
    log.close(clean=True)
    flip(next(Path(log.path).glob("*.timeindex")), 20 + 32)
    log = real_log(tmp_path, config=config)
    [found] = [step for step in Scrub(log.checks.scrub_plan()).steps() if isinstance(step, SegmentFindings)]
    append(log, batch(timestamp=NOW + 100))
    log.checks.repair(log.segments[0], found)
    assert log.max_timestamp() == (4, NOW + 100, 0)


def test_an_old_leader_epoch_is_corrected_by_the_scrub(folder: Path) -> None:
    path = folder / EPOCHS
    path.write_text(path.read_text().replace("\n1 5\n", "\n1 7\n"))
    log = reopened(folder)
    assert log.end_offset_for_epoch(0) == (0, 7), "opening a log compares only the last epochs"
    scrub(log)
    assert log.end_offset_for_epoch(0) == (0, 5)


def test_retention_does_not_trust_a_time_index_that_is_too_early(folder: Path) -> None:
    min(folder.glob("*.timeindex")).write_bytes((1).to_bytes(8) + bytes(4))
    log = reopened(folder, LogConfig(retention_ms=60_000))
    log.retention.apply(NOW)
    assert log.start_offset == 0


def test_an_unchecked_log_lists_aborted_transactions_by_their_markers(folder: Path) -> None:
    intact = reopened(folder)
    intact.checks.check()
    for path in folder.glob("*.txnindex"):
        path.unlink()
    log = reopened(folder)
    for offset in range(log.end_offset):
        expected = [entry[:2] for entry in intact.aborted_transactions(0, 99) if entry.first_offset == offset]
        assert log.checks.aborted_by_markers(offset, log.read(offset, 1, 99).length) == expected
    assert not log.checks.is_checked


def test_the_search_for_a_marker_is_bounded(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(abort_replay, "_MARKER_SEARCH_BYTES", 10)
    log = reopened(folder)
    assert log.checks.aborted_by_markers(0, log.read(0, 1, 99).length) is None


def test_a_damaged_marker_keeps_its_entry(folder: Path) -> None:
    log = reopened(folder)
    expected, place = log.aborted_transactions(0, 99), log.read(3, 1, 99)
    segment = min(folder.glob("*.log"))
    flip(segment, (segment.stat().st_size - place.position - place.length + 8) * 8)
    log = reopened(folder)
    assert [suspicion.offset for found in scrub(log) for suspicion in found.suspicions] == [3]
    assert log.aborted_transactions(0, 99) == expected


def test_an_upload_has_the_rebuilt_abort_index(folder: Path) -> None:
    path = min(folder.glob("*.txnindex"))
    content = path.read_bytes()
    path.unlink()
    log = reopened(folder)
    assert log.tiering.export(*log.tiering.closed_segment_at(0)).inspect(lambda size_bytes: None).aborted == content


def test_compaction_keeps_the_committed_value_without_the_abort_index(tmp_path: Path) -> None:
    log = real_log(tmp_path, config=COMPACTED)
    transaction(log, 0, commit=True)
    transaction(log, 1, commit=False)
    log.appender.roll(NOW)
    append(log, batch(key=b"other"))
    log.close(clean=True)
    next(Path(log.path).glob("*.txnindex")).unlink()
    log = real_log(tmp_path, config=COMPACTED)
    clean(RealDisk(), log)
    assert [record.offset for record in committed(log)] == [0, 4]
    assert all(found.is_sound for found in scrub(real_log(tmp_path, config=COMPACTED)))


@pytest.mark.parametrize(("suffix", "bit"), [(".index", 32 + 6), (".timeindex", 6)])
def test_a_changed_index_does_not_make_a_gap_of_compaction_a_loss(tmp_path: Path, suffix: str, bit: int) -> None:
    config = LogConfig(cleanup_policy=frozenset({"compact"}), segment_bytes=300, index_interval_bytes=0)
    log = real_log(tmp_path, config=config)
    for key in b"abccdec":
        append(log, batch(key=bytes([key])))
    clean(RealDisk(), log)
    log.close(clean=True)
    flip(min(Path(log.path).glob(f"*{suffix}")), bit)
    assert real_log(tmp_path, config=config, clean=False).end_offset == 7


def test_an_older_snapshot_does_not_reopen_a_transaction_that_compaction_removed(tmp_path: Path) -> None:
    config = LogConfig(cleanup_policy=frozenset({"compact"}), delete_retention_ms=0, segment_bytes=150)
    log = real_log(tmp_path, config=config)
    transaction(log, 0, commit=False)
    append(log, batch(size=40))
    log.appender.roll(NOW)
    older = (Path(log.path) / f"{1:020}.snapshot").read_bytes()
    log.expire_producers(NOW * 2)
    for _ in range(3):
        clean(RealDisk(), log)
    assert not list(markers(log))
    log.close(clean=True)
    for path in Path(log.path).glob("*.snapshot"):
        path.unlink()
    (Path(log.path) / f"{1:020}.snapshot").write_bytes(older)
    assert real_log(tmp_path, config=config).producers.first_unstable_offset is None


def remove_indexes(folder: Path) -> dict[str, bytes]:
    """Returns the abort indexes that were there."""
    before = {path.name: path.read_bytes() for path in folder.glob("*.txnindex")}
    for path in folder.glob("*index"):
        path.unlink()
    return before


@pytest.mark.parametrize("has_snapshots", [True, False])
@pytest.mark.parametrize("use", ["open", "crash", "read", "truncate", "read after a removal while open"])
def test_no_offset_index_returns_without_its_abort_index(folder: Path, use: str, has_snapshots: bool) -> None:
    """Apache Kafka rebuilds an abort index only where the offset index is missing."""
    opened_before = reopened(folder) if "while open" in use else None
    before = remove_indexes(folder)
    for path in () if has_snapshots else folder.glob("*.snapshot"):
        path.unlink()
    log = opened_before or real_log(folder.parent, config=CONFIG, clean=use != "crash", recovery_point=40)
    if use == "truncate":
        log.truncation.truncate_to(log.segments[1].base - 1)
    for segment in log.segments if "read" in use else ():
        segment.position_for(segment.base)
    log.close(clean=True)
    indexed = [path.with_suffix(".txnindex") for path in folder.glob("*.index")]
    assert indexed
    for path in indexed:
        expected = [one for one in transaction_index.decode(before.get(path.name, b"")) if one[2] < log.end_offset]
        assert transaction_index.load(RealDisk(), str(path)) == expected


def test_a_small_log_gets_its_abort_index_back(tmp_path: Path) -> None:
    log = real_log(tmp_path)
    transaction(log, 0, commit=False)
    log.close(clean=True)
    before = remove_indexes(Path(log.path))
    assert real_log(tmp_path).checks.had_abort_index
    assert remove_indexes(Path(log.path)) == before


def test_the_scrub_writes_no_offset_index_after_a_failed_abort_index(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(disk: RealDisk, path: str, entries: object) -> None:
        raise DiskFault("write", path, errno.ENOSPC)

    log = reopened(folder)
    remove_indexes(folder)
    monkeypatch.setattr(transaction_index, "rewrite", fail)
    found = next(step for step in Scrub(log.checks.scrub_plan()).steps() if isinstance(step, SegmentFindings))
    log.checks.repair(log.segments[0], found)
    assert not list(folder.glob("*index"))


@pytest.mark.slow
@pytest.mark.parametrize("segment_number", [0, -1])
def test_a_search_by_time_is_right_before_the_scrub_whatever_happened_to_the_time_index(tmp_path, segment_number):
    written = real_log(tmp_path, config=CONFIG)
    for number in range(30):
        append(written, batch(timestamp=NOW + 10 * number))
    written.close(clean=True)
    folder = Path(written.path)

    def answers():
        log = reopened(folder)
        return [log.offset_for_timestamp(NOW + 10 * number, log.end_offset) for number in range(30)]

    right, path = answers(), sorted(folder.glob("*.timeindex"))[segment_number]
    sound = path.read_bytes()
    changed = [(int.from_bytes(sound) ^ 1 << bit).to_bytes(len(sound)) for bit in range(0, len(sound) * 8, 3)]
    for content in (*changed, *(sound[:length] for length in range(len(sound)))):
        path.write_bytes(content)
        assert answers() == right
