"""A compacted log gives the same latest values as before, whatever it held and wherever a crash happened."""

from __future__ import annotations

import errno
from dataclasses import replace
from pathlib import Path
from random import Random

import pytest
from support.fakes.compaction import clean, committed, markers, table
from support.generators.logs import NOW, append, batch, end_transaction, numbered, offsets, open_log, real_log, stored

from logctl.engine.log.compaction import cleaner, offset_map
from logctl.engine.log.compaction.batch_filter import UnpackedBatches
from logctl.engine.log.compaction.cleaner import Cleaning
from logctl.engine.log.compaction.dirtiness import MIN_LAG, STABLE_OFFSET, measure, plan_round
from logctl.engine.log.compaction.plan import CleanedGroup
from logctl.engine.log.disk import DiskFault, RealDisk
from logctl.engine.log.log import Log, LogConfig
from logctl.engine.simulation.disk import ProcessEnds, SimulatedDisk
from logctl.wire.compression import NAMES
from logctl.wire.errors import WireError
from logctl.wire.records import NewRecord, Record, build_batch

pytestmark = pytest.mark.slow

CONFIG = LogConfig(segment_bytes=3000, index_interval_bytes=300, cleanup_policy=frozenset({"compact"}))
DAY = CONFIG.delete_retention_ms


class Producers:
    """Random batches: plain, idempotent and transactional, with tombstones and headers, in every codec."""

    def __init__(self, random: Random, keys: int = 12) -> None:
        self.random = random
        self.keys = keys
        self.sequences = dict.fromkeys(range(1, 5), 0)
        self.open: set[int] = set()

    def record(self, number: int) -> NewRecord:
        random = self.random
        key = b"key-%d" % random.randrange(self.keys)
        value = None if random.random() < 0.2 else b"%d" % number * random.randint(1, 30)
        found = (("from", b"test"), ("null", None)) if random.random() < 0.2 else ()
        return NewRecord(key, value, found, NOW + number + random.randint(-300, 300))

    def write(self, log: Log, rounds: int) -> None:
        for number in range(rounds):
            made = [self.record(number) for _ in range(self.random.choice((1, 1, 3, 10)))]
            codec = self.random.choice(NAMES)
            producer_id = self.random.choice((0, *self.sequences))
            if not producer_id:
                append(log, memoryview(build_batch(made, compression=codec)))
                continue
            transactional = producer_id > 2
            numbers = {"producer_id": producer_id, "producer_epoch": 0, "base_sequence": self.sequences[producer_id]}
            append(log, memoryview(build_batch(made, compression=codec, transactional=transactional, **numbers)))
            self.sequences[producer_id] += len(made)
            if transactional:
                self.open.add(producer_id)
            if self.open and self.random.random() < 0.5:
                self.end(log, self.open.pop())

    def end(self, log: Log, producer_id: int) -> None:
        end_transaction(log, producer_id, commit=self.random.random() < 0.6, timestamp=NOW)


@pytest.mark.parametrize("seed", range(8))
def test_the_table_is_the_same_at_every_offset_behind_what_was_cleaned(
    tmp_path: Path, seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    if seed % 2:  # as if offsets were too many to mark the newest ones
        monkeypatch.setattr(offset_map, "_FLAGGED_MAX", 0)
    producers = Producers(Random(seed))
    log = real_log(tmp_path, config=CONFIG)
    cleaned_to = 0
    for day in range(3):
        producers.write(log, 120)
        for producer_id in sorted(producers.open):
            producers.end(log, producer_id)
        producers.open.clear()
        before, state = committed(log), sequences(log)
        cleaned = clean(RealDisk(), log, cleaned_to, now_ms=NOW + day * DAY)
        after = committed(log)
        assert set(after) < set(before)
        assert cleaned_to < cleaned.end_offset == log.segments[-1].base
        for offset in range(cleaned.end_offset, log.end_offset + 1):
            assert table(after, offset) == table(before, offset)
        cleaned_to = cleaned.end_offset
        log.close(clean=True)
        log = real_log(tmp_path, config=CONFIG, clean=day != 1)
        assert committed(log) == after
        assert sequences(log) == state
        assert not log.notes


def sequences(log: Log) -> dict[int, tuple[int, int, int]]:
    """Epoch, last sequence number and last offset of each producer."""
    return {
        producer_id: (state.epoch, state.batches[-1].last_sequence, state.batches[-1].last_offset)
        for producer_id, state in log.producers.items()
    }


def test_no_key_is_left_twice(tmp_path: Path) -> None:
    log = filled(tmp_path)
    clean(RealDisk(), log)
    keys = [record.key for record in committed(log) if record.offset < log.segments[-1].base]
    assert len(keys) == len(set(keys)) == 7


def filled(tmp_path: Path, rounds: int = 100) -> Log:
    """Updates of seven keys in some segments."""
    log = real_log(tmp_path, config=CONFIG)
    for number in range(rounds):
        append(log, batch(2, size=60, key=b"%d" % (number % 7)))
    return log


def test_a_key_map_that_is_too_small_takes_several_rounds(tmp_path: Path) -> None:
    log = real_log(tmp_path, config=CONFIG)
    for number in range(300):
        append(log, batch(key=b"%d" % (number % 100)))
    before = table(committed(log))
    ends = [0]
    while ends[-1] < log.segments[-1].base:
        ends.append(clean(RealDisk(), log, ends[-1], buffer_bytes=24 * 50).end_offset)
        assert ends[-1] > ends[-2]
    assert len(ends) > 3
    assert table(committed(log)) == before
    assert len(committed(log)) < 150


def test_offsets_that_are_too_far_apart_take_several_rounds(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cleaner, "FURTHEST", 50)
    log = filled(tmp_path)
    before = table(committed(log))
    ends = [0]
    while ends[-1] < log.segments[-1].base:
        ends.append(clean(RealDisk(), log, ends[-1]).end_offset)
        assert 0 < ends[-1] - ends[-2] <= 52
    assert table(committed(log)) == before


def test_a_batch_with_more_keys_than_the_map_takes_is_named(tmp_path: Path) -> None:
    log = real_log(tmp_path, config=CONFIG)
    for _ in range(10):
        append(log, batch(50))
    with pytest.raises(WireError, match=r"raise log\.cleaner\.dedupe\.buffer\.size"):
        clean(RealDisk(), log, buffer_bytes=24 * 20)


def test_a_tombstone_stays_until_its_horizon(tmp_path: Path) -> None:
    log = filled(tmp_path)
    append(log, memoryview(build_batch([NewRecord(b"3", None, (), NOW)])))
    log.appender.roll(NOW)
    append(log, batch(key=b"later"))
    cleaned_to = clean(RealDisk(), log).end_offset

    def tombstones() -> list[tuple[bytes | None, int]]:
        return [(one.key, one.timestamp) for one in committed(log) if one.value is None]

    assert tombstones() == [(b"3", NOW)]
    clean(RealDisk(), log, cleaned_to, now_ms=NOW + DAY - 1)
    assert tombstones() == [(b"3", NOW)]
    clean(RealDisk(), log, cleaned_to, now_ms=NOW + DAY)
    assert tombstones() == []


def test_markers_stay_until_nothing_is_left_of_their_transaction(tmp_path: Path) -> None:
    log = real_log(tmp_path, config=CONFIG)
    append(log, numbered(7, 0, 3, transactional=True), numbered(8, 0, 3, transactional=True))
    end_transaction(log, 7, commit=False)
    end_transaction(log, 8, commit=True)
    for _ in range(50):
        append(log, batch(2, size=60))
    append(log, numbered(7, 3, transactional=True), numbered(8, 3, transactional=True))
    end_transaction(log, 7, commit=True)
    end_transaction(log, 8, commit=True)
    log.appender.roll(NOW)
    append(log, batch())
    found = [list(markers(log))]
    for day in range(4):
        clean(RealDisk(), log, 0, now_ms=NOW + day * DAY)
        found.append(list(markers(log)))
    last = [(7, 1), (8, 1)]
    assert found[0] == found[1] == [(7, 0), (8, 1), *last]
    assert found[-1] == last


def test_batches_without_losses_are_copied_as_they_are(tmp_path: Path) -> None:
    log = real_log(tmp_path, config=CONFIG)
    for number in range(100):
        append(log, batch(size=60, key=b"%d" % number, compression=NAMES[number % 5]))
    before = stored(log)
    clean(RealDisk(), log)
    assert stored(log) == before


def test_batches_that_are_replaced_as_a_whole_are_not_unpacked_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    log = real_log(tmp_path, config=CONFIG)
    for _ in range(100):
        append(log, batch(size=60, key=b"k", compression="lz4"))
    unpacked: list[int] = []
    add = UnpackedBatches.add
    monkeypatch.setattr(UnpackedBatches, "add", lambda to, one: unpacked.append(one.header.base_offset) or add(to, one))
    clean(RealDisk(), log)
    [newest] = {offset for offset in unpacked if unpacked.count(offset) > 1}
    assert newest == log.segments[-1].base - 1


def test_records_without_a_key_go(tmp_path: Path) -> None:
    """The topic was not compacted when they came."""
    log = real_log(tmp_path, config=LogConfig(segment_bytes=3000))
    for number in range(100):
        append(log, batch(2, size=60, key=None if number % 2 else b"k"))
    log.config = CONFIG
    clean(RealDisk(), log)
    assert all(record.key for record in committed(log) if record.offset < log.segments[-1].base)


def test_the_end_of_the_log_stays_known(tmp_path: Path) -> None:
    log = filled(tmp_path)
    log.appender.roll(NOW)
    end = log.end_offset
    for now_ms in (NOW, NOW + 2 * DAY):
        clean(RealDisk(), log, now_ms=now_ms)
    log.close(clean=True)
    assert real_log(tmp_path, config=CONFIG).end_offset == end


def test_small_segments_are_joined(tmp_path: Path) -> None:
    log = filled(tmp_path)
    before = len(log.segments)
    clean(RealDisk(), log)
    clean(RealDisk(), log)
    assert len(log.segments) <= 3 < before
    assert [segment.base for segment in log.segments] == sorted({segment.base for segment in log.segments})
    for offset in range(log.end_offset):
        following = [one for one in offsets(stored(log)) if one >= offset]
        assert offsets(stored(log, offset))[-len(following) :] == following


def test_what_may_not_be_cleaned(tmp_path: Path) -> None:
    log = filled(tmp_path)
    log.flush()
    middle = log.segments[3].base + 1
    found = measure(log, 0, middle, NOW)
    assert (found.bound, found.held_by) == (log.segments[3].base, STABLE_OFFSET)
    log.config = LogConfig(segment_bytes=3000, cleanup_policy=CONFIG.cleanup_policy, min_compaction_lag_ms=1000)
    found = measure(log, 0, log.end_offset, NOW)
    assert (found.bound, found.held_by, found.dirty_bytes) == (0, MIN_LAG, 0)
    assert measure(log, 0, log.end_offset, NOW + 2000).bound == log.segments[-1].base


def test_a_log_is_due_by_its_ratio_or_its_age(tmp_path: Path) -> None:
    log = filled(tmp_path)
    log.flush()
    cleaned_to = log.segments[-2].base
    found = measure(log, cleaned_to, log.end_offset, NOW)
    assert 0 < found.ratio < 0.5
    assert not found.is_due(0.5)
    assert found.is_due(0.01)
    log.config = LogConfig(cleanup_policy=CONFIG.cleanup_policy, max_compaction_lag_ms=1000)
    assert not measure(log, cleaned_to, log.end_offset, NOW + 900).is_due(0.5)
    assert measure(log, cleaned_to, log.end_offset, NOW + 1100).is_due(0.5)


def test_a_damaged_segment_is_named_and_nothing_changes(tmp_path: Path) -> None:
    log = filled(tmp_path)
    log.flush()
    before = [segment.base for segment in log.segments]
    path = Path(log.segments[2].path(".log"))
    data = bytearray(path.read_bytes())
    data[700] ^= 1
    path.write_bytes(data)
    with pytest.raises(WireError, match=f"checksum at position .* of {path}"):
        clean(RealDisk(), log)
    assert [segment.base for segment in log.segments] == before


def test_segments_that_went_meanwhile_are_not_replaced(tmp_path: Path) -> None:
    log = filled(tmp_path)
    log.flush()
    plan = plan_round(
        RealDisk(), log, measure(log, 0, log.end_offset, NOW), NOW, dedupe_buffer_bytes=1 << 20, load_factor=0.9
    )
    assert plan is not None
    cleaning = Cleaning(plan)
    while not isinstance(step := cleaning.advance(), CleanedGroup):
        pass
    log.delete_before(log.segments[1].base)
    log.retention.apply(NOW)
    before = stored(log)
    assert not log.retention.replace_segments(step.replaced, step.cleaned, NOW)
    cleaning.abandon()
    assert stored(log) == before
    assert not list(Path(log.path).glob("*.cleaned"))


def crashed(changes: int, *, power: bool) -> tuple[SimulatedDisk, list[Record]] | None:
    """The disk after a crash that came after so many changes of a round, and what the log held before; None when the
    round was over by then."""
    random = Random(changes)
    disk = SimulatedDisk(random)
    disk.mkdirs("/data")
    disk.sync_dir("")
    log = open_log(disk, "/data/orders-0", config=CONFIG)
    producers = Producers(random, keys=5)
    producers.write(log, 60)
    for producer_id in sorted(producers.open):
        producers.end(log, producer_id)
    append(log, batch())
    log.flush()
    before = committed(log)
    disk.end_after(changes, power=power)
    try:
        clean(disk, log, flush=False)
    except ProcessEnds:
        return disk.survivor(), before
    return None


@pytest.mark.parametrize("power", [False, True])
def test_a_crash_at_any_point_leaves_the_old_segments_or_the_new_ones(power: bool) -> None:
    changes = 0
    while (found := crashed(changes, power=power)) is not None:
        disk, before = found
        log = open_log(disk, "/data/orders-0", config=CONFIG, clean=False, recovery_point=1 << 40)
        after = committed(log)
        assert table(after) == table(before), f"after {changes} changes"
        assert set(after) <= set(before)
        left = [name for name in disk.listdir("/data/orders-0") if name.endswith((".cleaned", ".swap", "log.damaged"))]
        assert left == []
        clean(disk, log)
        assert table(committed(log)) == table(before)
        changes += 1
    assert changes > 30


def test_a_full_disk_leaves_the_log_as_it_is() -> None:
    disk = SimulatedDisk(Random(1))
    disk.mkdirs("/data")
    log = open_log(disk, "/data/orders-0", config=CONFIG)
    for _ in range(100):
        append(log, batch(2, size=60))
    log.flush()
    before = stored(log)
    disk.fail("write", errno.ENOSPC, path_part=".cleaned")
    with pytest.raises(DiskFault):
        clean(disk, log)
    assert stored(log) == before
    assert log.failed is None


@pytest.mark.parametrize("timestamp", [NOW, -1])
def test_the_longest_delete_retention_keeps_a_tombstone_and_its_timestamp(tmp_path: Path, timestamp: int) -> None:
    log = real_log(tmp_path, config=replace(CONFIG, delete_retention_ms=2**63 - 1))
    append(log, batch(3), memoryview(build_batch([NewRecord(b"k", None, (), timestamp)])))
    log.appender.roll(NOW)
    for now_ms in (NOW, 1000 * NOW):
        clean(RealDisk(), log, now_ms=now_ms)
        assert committed(log) == [Record(3, timestamp, b"k", None, ())]


def test_a_restart_remembers_the_batches_of_a_producer_that_compaction_has_removed() -> None:
    disk = SimulatedDisk(Random(0))
    log = open_log(disk, "/orders-0", config=CONFIG)
    append(log, *(numbered(7, sequence) for sequence in range(3)))
    log.appender.roll(NOW)
    clean(disk, log)
    for _ in range(10):
        [again] = append(open_log(disk.crash(), "/orders-0", config=CONFIG, clean=False), numbered(7, 0))
        assert (again.duplicate, again.base_offset) == (True, 0)


def test_a_crash_while_a_segment_is_replaced_by_an_empty_one(tmp_path: Path) -> None:
    log = real_log(tmp_path, config=CONFIG)
    append(log, batch())
    log.appender.roll(NOW)
    append(log, batch())
    Path(log.segments[0].path(".log.swap")).touch()
    log = real_log(tmp_path, config=CONFIG, clean=False)
    assert [segment.base for segment in log.segments] == [0, 1]
    assert offsets(stored(log)) == [1]
