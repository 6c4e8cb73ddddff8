"""The comparison of `mirror verify` on logs in memory: cases, and seeded histories with and without a planted fault."""

from __future__ import annotations

import random
from itertools import groupby

import pytest

from logctl.client.consuming.read_errors import UnreadableBatch
from logctl.services.mirror.admin.verify.comparison import MappedSpan, compare_partition
from logctl.services.mirror.admin.verify.logs import ComparedBatch, EmptyUntil, LogCursor, LogStart
from logctl.services.mirror.model.progress import OffsetRun
from logctl.wire.records import NewRecord, build_batch, read_header

MARKER, GAP = "marker", "gap"


class MemoryLog:
    """An entry for each offset: a record, a marker, or a gap that compaction has left."""

    def __init__(self, entries, first=0, batch_records=3, **options):
        self.entries, self.first, self.batch_records, self.options = list(entries), first, batch_records, options

    def offsets(self):
        return [offset for offset, entry in enumerate(self.entries) if isinstance(entry, NewRecord)]

    def read(self, start, end):
        end = len(self.entries) if end is None else min(end, len(self.entries))
        return LogCursor(self.events(start, end), start, end, "partition 0 of orders")

    def events(self, start, end):
        yield LogStart(self.first)
        places = groupby(enumerate(self.entries), lambda pair: (pair[0] // self.batch_records, kind_of(pair[1])))
        for (_, kind), group in places:
            offsets, entries = zip(*group, strict=True)
            if kind != GAP and offsets[-1] >= max(start, self.first) and offsets[0] < end:
                records = [NewRecord(None, None)] * len(entries) if kind == MARKER else entries
                batch = memoryview(build_batch(records, base_offset=offsets[0], **self.options))
                yield ComparedBatch(batch, read_header(batch), kind != MARKER)
        yield EmptyUntil(end)

    def compact(self, until, drops_tombstones_until=0):
        newest = {self.entries[offset].key: offset for offset in self.offsets() if offset < until}
        for offset in self.offsets():
            key, value = self.entries[offset][:2]
            if offset < until and (offset < newest[key] or (value is None and offset < drops_tombstones_until)):
                self.entries[offset] = GAP


def kind_of(entry):
    return "record" if isinstance(entry, NewRecord) else entry


def record(text):
    """'a1': key a and value 1. 'a': a tombstone."""
    return NewRecord(text[:1].encode(), text[1:].encode() or None, (), 1000)


def log(text, **options):
    return MemoryLog([{"|": MARKER, "_": GAP}.get(word) or record(word) for word in text.split()], **options)


def runs_of(source_offsets, target_offsets):
    runs = []
    for source_offset, target_offset in zip(source_offsets, target_offsets, strict=False):
        if runs and (source_offset, target_offset) == (runs[-1][0] + runs[-1][2], runs[-1][1] + runs[-1][2]):
            runs[-1] = runs[-1]._replace(length=runs[-1].length + 1)
        else:
            runs.append(OffsetRun(source_offset, target_offset, 1))
    return runs


def compare(source, target, runs=None, ends=None, begins=(0, 0), **options):
    runs = runs_of(source.offsets(), target.offsets()) if runs is None else [OffsetRun(*run) for run in runs]
    span = MappedSpan(*begins, *(ends or (len(source.entries), len(target.entries))))
    return compare_partition(source, target, lambda: runs, span, **options)


def test_markers_batch_sizes_and_codecs_make_no_difference():
    counts = compare(log("a1 b2 | c3 d4 e5"), log("| a1 | b2 c3 d4 e5 |", batch_records=2, compression="gzip"))
    assert (counts.equal, counts.different, counts.first_difference) == (5, 0, None)


@pytest.mark.parametrize(
    ("target", "runs", "sentence"),
    [
        ("a1 c3 d4", None, "the record at source offset 1 is missing on the target"),
        ("a1 c3 d4", [(0, 0, 1), (2, 1, 2)], "the record at source offset 1 is missing on the target"),
        ("a1 | c3 d4", [(0, 0, 4)], "the record at source offset 1 is missing on the target"),
        ("a1 b2 c3", [(0, 0, 3)], "the record at source offset 3 is missing on the target"),
        ("a1 b2 b2 c3 d4", None, "the record at target offset 2 repeats the record at target offset 1"),
        ("a1 b2 b2 c3", [(0, 0, 2), (2, 3, 1)], "the record at target offset 2 repeats the record at target offset 1"),
        ("a1 x9 b2 c3 d4", None, "the record at target offset 1 is not in the source topic"),
        ("a1 c3 b2 d4", None, "the record at source offset 1 was copied out of order, to target offset 2"),
        ("a1 x9 c3 d4", None, "the record at source offset 1 and its copy at target offset 1 differ in key, value"),
        (
            "a1 b2 c3 d4",
            [(0, 0, 1), (1, 2, 2)],
            "the mirror's offset translation is wrong at source offset 1 and target offset 1",
        ),
        (
            "a1 b2 c3 d4",
            [(0, 0, 4), (1, 1, 1)],
            "the mirror's offset translation is wrong at source offset 1 and target offset 1",
        ),
    ],
)
def test_the_first_difference_is_named_whatever_the_map_says(target, runs, sentence):
    assert compare(log("a1 b2 c3 d4"), log(target), runs).first_difference.sentence == sentence


def test_a_map_that_follows_a_reordering_does_not_hide_it():
    assert compare(log("a1 b2 c3"), log("a1 c3 b2"), [(0, 0, 1), (1, 2, 1), (2, 1, 1)]).different


def test_a_map_that_pairs_two_markers_is_wrong():
    assert compare(log("a1 | b2"), log("a1 | b2"), [(0, 0, 3)]).first_difference.kind == "offset_map"


def test_the_same_bytes_with_another_append_time_differ_in_the_timestamp():
    counts = compare(log("a1 b2 c3", log_append_time=5000), log("a1 b2 c3"))
    assert (counts.different, counts.first_difference.fields) == (3, ("timestamp",))


def test_records_behind_the_position_and_before_the_map_are_no_difference():
    counts = compare(log("x1 a1 b2 c3"), log("y1 y2 a1 b2 z9"), [(1, 2, 3)], ends=(3, 4), begins=(1, 2))
    assert (counts.equal, counts.unmapped, counts.different) == (2, 2, 0)


def test_records_that_retention_has_removed_on_one_side_are_counted():
    counts = compare(log("a1 b2 c3 d4 e5", first=1), log("a1 b2 c3 d4 e5", first=4))
    assert (counts.equal, counts.expired, counts.different) == (1, 3, 0)


@pytest.mark.parametrize(
    ("source", "target", "kind"),
    [
        ("_ b1 a2", "a1 b1 a2", None),
        ("a1 b1 a", "_ b1 _", None),
        ("_ b1 _", "a1 b1 a", None),
        ("_ b1 _ a2", "a1 b1 _ _", "key_missing"),
        ("_ b1 c1", "a1 b1 c1", "key_extra"),
        ("a1 b1 a", "a1 b1 _", "key_extra"),
        ("a1 b1 c1", "_ b1 c1", "key_missing"),
    ],
)
def test_after_compaction_the_newest_record_of_each_key_must_agree(source, target, kind):
    found = compare(log(source), log(target), [(0, 0, len(source.split()))]).first_difference
    assert (found and found.kind) == kind


def test_a_newer_record_that_is_not_copied_yet_explains_a_gap():
    counts = compare(log("_ b1 a2"), log("a1 b1"), [(0, 0, 2)], ends=(2, 2))
    assert (counts.equal, counts.compacted, counts.different) == (1, 1, 0)


@pytest.mark.parametrize(("has_other_writers", "different"), [(True, 0), (False, 1)])
def test_after_a_failover_an_application_may_have_deleted_a_key(has_other_writers, different):
    counts = compare(log("a1 b1"), log("_ b1 _ c1"), [(0, 0, 2)], ends=(2, 2), has_other_writers=has_other_writers)
    assert (counts.different, counts.compacted) == (different, 1 - different)


def test_a_damaged_batch_is_not_compared():
    batch = build_batch([record("a1")])
    batch[-2] ^= 1
    with pytest.raises(UnreadableBatch, match=r"partition 0 of orders, offset 0: .* checksum"):
        LogCursor(iter([ComparedBatch(memoryview(batch), read_header(batch), True)]), 0, 1, "partition 0 of orders")


def random_records(dice, keys):
    return [
        NewRecord(b"%d" % dice.randrange(keys), dice.choice([b"%d" % n] * 3 + [None]), (("n", b"%d" % n),), n // 4)
        for n in range(dice.randint(4, 30))
    ]


def random_log(dice, records):
    share = dice.choice([0, 0.3])
    entries = [entry for one in records for entry in ([MARKER, one] if dice.random() < share else [one])]
    return MemoryLog(entries, batch_records=dice.choice([1, 4, 4, 50]))


@pytest.mark.slow
def test_a_correct_copy_is_equal_under_any_retention_and_compaction(monkeypatch):
    monkeypatch.setattr("logctl.services.mirror.admin.verify.keys._PENDING_ROWS", 3)
    for seed in range(300):
        dice = random.Random(seed)
        records = random_records(dice, keys=6)
        source, target = random_log(dice, records), random_log(dice, records)
        pairs = list(zip(source.offsets(), target.offsets(), strict=True))
        copied = dice.randint(1, len(pairs))
        runs, ends = runs_of(*zip(*pairs, strict=True)), [offset + 1 for offset in pairs[copied - 1]]
        for side, end in zip((source, target), ends, strict=True):
            side.compact(dice.choice([0, dice.randint(0, len(side.entries))]), dice.randint(0, end))
            side.first = dice.choice([0, dice.randint(0, len(side.entries))])
        counts = compare(source, target, runs, ends)
        held = [{offset for offset in side.offsets() if offset >= side.first} for side in (source, target)]
        sides = [(one in held[0]) + (other in held[1]) for one, other in pairs[:copied]]
        assert counts.first_difference is None, seed
        assert (counts.equal, counts.expired + counts.compacted) == (sides.count(2), sides.count(1)), seed


def with_fault(dice, records, kind):
    copies, at = list(records), dice.randrange(len(records) - 1)
    if kind == "missing":
        del copies[at]
    elif kind == "doubled":
        copies.insert(dice.randint(at + 1, len(copies)), copies[at])
    elif kind == "extra":
        copies.insert(at, record("x9"))
    elif kind == "reordered":
        copies.insert(dice.randint(at + 1, len(copies) - 1), copies.pop(at))
    else:
        field, value = dice.choice([("key", None), ("value", b""), ("headers", ()), ("timestamp", 99)])
        copies[at] = copies[at]._replace(**{field: value})
    return copies


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["missing", "doubled", "extra", "reordered", "changed"])
def test_no_map_hides_a_fault(kind):
    for seed in range(40):
        dice = random.Random(seed)
        records = random_records(dice, keys=100)
        source, target = random_log(dice, records), random_log(dice, with_fault(dice, records, kind))
        assert compare(source, target).first_difference.kind == kind, seed
        by_content = [
            (offset, target.entries.index(source.entries[offset]))
            for offset in source.offsets()
            if source.entries[offset] in target.entries
        ]
        assert compare(source, target, runs_of(*zip(*by_content, strict=True))).different, seed
        arbitrary = sorted((dice.randrange(30), dice.randrange(30), dice.randrange(30)) for _ in range(3))
        assert compare(source, target, arbitrary).different, seed
