"""The offset map against a plain dictionary, with the two state topics as lists."""

import random
from bisect import bisect_left

import pytest

from logctl.services.mirror.model import run_tree
from logctl.services.mirror.model.offset_map import Accuracy, Translation, find_offset, runs_from
from logctl.services.mirror.model.positions import PositionLog, PositionUpdate, decode_position
from logctl.services.mirror.model.progress import CopyPosition, OffsetRun, UnmatchedRecords
from logctl.services.mirror.model.run_tree import SOURCE, TARGET, decode_chunk
from logctl.services.mirror.model.state_reader import UnreadableMirrorState

PARTITION = ("orders", 3)
KEY = b"orders:3"
EXACT, AHEAD, BEFORE_MAP = Accuracy.EXACT, Accuracy.AHEAD, Accuracy.BEFORE_MAP


class Stored:
    """One partition's state. The offsets topic is compacted at once, and `copied` is the expected map."""

    def __init__(self, source_offset=0, target_offset=0):
        self.log = PositionLog()
        self.position = CopyPosition(b"s" * 16, b"t" * 16, source_offset, target_offset)
        self.copied = {}
        self.chunks = {}
        self.offsets = {}
        self.end = 0
        self.reads = 0

    def commit(self, position, runs=(), *, aborts=False):
        records = self.log.prepare({PARTITION: PositionUpdate(position, runs)})
        offsets = range(self.end, self.end + 2 * len(records), 2)  # other instances write in between
        self.end = offsets.stop
        [record] = self.log.position_records(offsets)
        if aborts:
            return
        self.log.committed()
        self.position, self.value = position, record.value
        for offset, chunk in zip(offsets, records, strict=True):
            self.chunks.pop(self.offsets.pop(chunk.key, None), None)
            if chunk.value is not None:
                self.offsets[chunk.key], self.chunks[offset] = offset, chunk.value
        self.copied.update((source + n, target + n) for source, target, length in runs for n in range(length))

    def copy(self, shapes, *, aborts=False):
        """Each shape: the gap on the source, the gap on the target, and the length."""
        source, target, runs = self.position.source_offset, self.position.target_offset, []
        for source_gap, target_gap, length in shapes:
            runs.append(OffsetRun(source + source_gap, target + target_gap, length))
            source, target = source + source_gap + length, target + target_gap + length
        self.commit(self.position._replace(source_offset=source, target_offset=target), runs, aborts=aborts)

    def resume(self, **changes):
        self.commit(self.position._replace(**changes))

    def load(self):
        return decode_position("positions", KEY, self.value)

    def read(self, level, offset):
        self.reads += 1
        return decode_chunk(level, self.chunks[offset])

    def find(self, offset, side=SOURCE):
        return find_offset(self.load(), self.read, side, offset)


@pytest.fixture
def small_chunks(monkeypatch):
    for name, value in {"FANOUT": 3, "TAIL_RUNS": 3, "CHUNK_RUNS": 4, "_TOMBSTONES": 2}.items():
        monkeypatch.setattr(run_tree, name, value)


def play(chance, stored):
    """Returns the target's log start."""
    log_start = 0
    for _ in range(chance.randrange(1, 90)):
        event, position = chance.random(), stored.position
        if event < 0.04 and position.source_offset:
            cut = chance.randrange(max(0, position.source_offset - 60), position.source_offset)
            stored.resume(source_offset=cut)
            stored.copied = {source: target for source, target in stored.copied.items() if source < cut}
        elif event < 0.07 and position.target_offset > log_start:
            cut = chance.randrange(max(log_start, position.target_offset - 60), position.target_offset)
            stored.resume(target_offset=cut)
            stored.copied = {source: target for source, target in stored.copied.items() if target < cut}
        elif event < 0.08:
            stored.resume(source_offset=0, source_topic_id=chance.randbytes(16))
            stored.copied = {}
        elif event < 0.13:
            log_start = chance.randint(log_start, (log_start + position.target_offset) // 2)
            stored.log.note_log_start(PARTITION, log_start)
        elif event < 0.17:
            stored.resume(source_offset=position.source_offset + 2)
        elif event < 0.22:
            stored.log = PositionLog({PARTITION: stored.load()})
        else:
            gaps = chance.choices((0, 0, 1, 200), k=chance.choice((1, 1, 2, 5, 30)))
            shapes = [(gap, chance.choice((0, 1)), chance.randint(1, 3)) for gap in gaps]
            stored.copy(shapes, aborts=event > 0.9)
    stored.copy([(0, 1, 1)])
    return log_start


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(25))
def test_lookups_agree_with_a_dictionary(small_chunks, seed):
    chance, stored = random.Random(seed), Stored()
    stored.resume()
    log_start = play(chance, stored)
    sources, targets = list(stored.copied), list(stored.copied.values())
    for side, own, other in (SOURCE, sources, targets), (TARGET, targets, sources):
        near = [max(0, offset + step) for offset in chance.choices(own, k=25) for step in (-1, 0, 1)]
        for offset in [0, *(offset for offset in near if offset <= own[-1])]:
            index, found = bisect_left(own, offset), stored.find(offset, side)
            if found.accuracy is EXACT:
                assert found.offset == other[index]
            else:
                assert found.accuracy is BEFORE_MAP
                assert side == TARGET or found.offset <= max(log_start, targets[index])
                assert index == 0 or targets[index - 1] < log_start
    start = chance.choice(sources)
    runs = runs_from(stored.load(), stored.read, start)
    listed = {source + n: target + n for source, target, length in runs for n in range(length)}
    kept = {source: target for source, target in stored.copied.items() if source >= start}
    assert listed.items() <= kept.items()
    assert list(listed) == sorted(listed)
    assert all(target < log_start for source, target in kept.items() if source not in listed)


def test_the_ends_of_a_map():
    stored = Stored(100, 7)
    stored.copy([(0, 0, 5)])
    stored.resume(source_offset=107)
    assert stored.find(99) == Translation(7, BEFORE_MAP)
    assert [stored.find(offset) for offset in (104, 105, 107)] == [(11, EXACT), (12, EXACT), (12, EXACT)]
    assert stored.find(108) == Translation(12, AHEAD)
    assert [stored.find(offset, TARGET) for offset in (6, 12, 13)] == [(0, BEFORE_MAP), (107, EXACT), (107, AHEAD)]


def test_an_offset_before_the_first_record_of_an_empty_target_is_exact():
    stored = Stored(100, 0)
    stored.copy([(0, 0, 5)])
    assert stored.find(3) == Translation(0, EXACT)


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"source_topic_id": b"n" * 16, "source_offset": 0}, Translation(53, EXACT)),
        ({"target_topic_id": b"n" * 16, "source_offset": 0, "target_offset": 0}, Translation(3, EXACT)),
        ({"target_offset": 20}, Translation(3, EXACT)),
        ({"target_offset": 2}, Translation(2, EXACT)),
        ({"source_offset": 10}, Translation(3, EXACT)),
    ],
    ids=["source recreated", "target recreated", "target cut above", "target cut below", "source cut above"],
)
def test_resuming_begins_a_new_generation(changes, expected):
    stored = Stored()
    stored.copy([(0, 0, 50)])
    stored.resume(**changes)
    stored.copy([(0, 0, 5)])
    assert (stored.find(3), stored.load().tree.generation) == (expected, 1)


@pytest.mark.slow
def test_a_long_history_keeps_the_position_small_and_lookups_short():
    stored, largest = Stored(), 0
    for _ in range(700):
        stored.copy([(1, 1, 1)] * 64)
        largest = max(largest, len(stored.value))
    assert stored.find(21) == Translation(21, EXACT)
    assert stored.reads == 4
    assert largest < 400


def test_chunks_below_the_log_start_are_removed(small_chunks):
    stored, most = Stored(), 0
    for _ in range(600):
        stored.log.note_log_start(PARTITION, max(0, stored.position.target_offset - 60))
        stored.copy([(0, 1, 1)] * 3)
        most = max(most, len(stored.chunks))
    assert most < 40
    stored.resume(source_topic_id=b"n" * 16, source_offset=0)
    for _ in range(20):
        stored.resume()
    assert stored.chunks == {}


def test_the_marker_before_the_first_record_of_a_trimmed_copy_is_exact(small_chunks):
    stored = Stored()
    for log_start in range(100):
        stored.log.note_log_start(PARTITION, log_start)
        stored.copy([(1, 0, 1)] * 2)
        assert stored.find(2 * log_start) == Translation(log_start, EXACT)


def test_every_field_of_a_position_is_stored():
    stored = Stored()
    position = CopyPosition(b"s" * 16, b"t" * 16, (1 << 63) - 1, 1 << 62, *range(1, 7))
    position = position._replace(source_only=UnmatchedRecords(6, 7, 8), target_only=UnmatchedRecords(9, 10, 11))
    stored.commit(position, [OffsetRun((1 << 63) - 2, (1 << 62) - 1, 1)])
    assert stored.load().position == position
    assert stored.find((1 << 63) - 2) == Translation((1 << 62) - 1, EXACT)


def test_a_damaged_position_is_read_or_refused_by_name(small_chunks):
    chance, stored, refused = random.Random(1), Stored(), 0
    play(chance, stored)
    for _ in range(300):
        value = bytearray(stored.value[: chance.randint(1, len(stored.value) + 50)])
        value[chance.randrange(len(value))] = chance.randrange(256)
        try:
            decode_position("positions", KEY, bytes(value))
        except UnreadableMirrorState as error:
            refused += "orders:3" in error.message
    assert refused > 100
    with pytest.raises(UnreadableMirrorState, match="unknown format version"):
        decode_position("positions", KEY, b"\2" + stored.value[1:])
