"""The cleaner reads and filters thousands of records at once: the result is that of one record after another."""

from __future__ import annotations

from random import Random

import pytest
from support.fakes.compaction import clean
from support.fakes.plain_compaction import check_cleaned, last_offsets, what_stays
from support.generators.logs import NOW, append, open_log, stored

from logctl.engine.log.compaction.batch_filter import FoundBatch, read_together
from logctl.engine.log.compaction.offset_map import OffsetMap, hash_keys
from logctl.engine.log.log import LogConfig
from logctl.engine.simulation.disk import SimulatedDisk
from logctl.wire import record_columns as columns
from logctl.wire.compression import NAMES
from logctl.wire.records import HEADER_BYTES, InvalidRecord, NewRecord, build_batch, read_header

CONFIG = LogConfig(segment_bytes=400_000, cleanup_policy=frozenset({"compact"}))


def random_record(random: Random, number: int, key_bytes: int) -> NewRecord:
    key = b"%d" % random.randrange(400) + b"." * random.choice((0, 0, 3, key_bytes))
    value = None if random.random() < 0.02 else bytes(random.choice((0, 9, 100, random.choice((50, 9000)))))
    headers = (("from", b"test"),) if random.random() < 0.1 else ()
    return NewRecord(random.choice((key,) * 9 + (b"",)), value, headers, NOW + number + random.randint(-99_999, 99))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_what_stays_is_what_a_plain_loop_leaves(seed: int) -> None:
    """Batches of one to a hundred records, keys longer and shorter than what is hashed at once, all codecs."""
    random = Random(seed)
    disk = SimulatedDisk(random)
    disk.mkdirs("/data")
    log = open_log(disk, "/data/orders-0", config=CONFIG)
    for number in range(120):
        count = random.choice((1, 3, 20, 20, 20, 70, 100))
        made = [random_record(random, number, 100 * seed) for _ in range(count)]
        append(log, memoryview(build_batch(made, compression=random.choice((*NAMES, "none")))))
    for now_ms in (NOW, NOW + CONFIG.delete_retention_ms):
        before, bound = stored(log), log.segments[-1].base
        dirty = [batch for batch in before if int.from_bytes(batch[:8]) < bound]
        latest = last_offsets(dirty)
        clean(disk, log, now_ms=now_ms)
        after = {batch[:8]: batch for batch in stored(log)}
        for batch in dirty:
            kept, gets_horizon = what_stays(batch, latest, now_ms)
            cleaned = after.get(batch[:8])
            if kept:
                assert cleaned is not None
                check_cleaned(batch, cleaned, kept, now_ms + CONFIG.delete_retention_ms if gets_horizon else None)
            else:
                assert cleaned is None or cleaned[HEADER_BYTES:] == b""


@pytest.mark.parametrize(
    "text",
    [b"some text ", b"zeros \x00\x00\x00\x00", b"\x00" * 10, b"\xf0\x00\x05\x00"],
    ids=["text", "some", "all", "high"],
)
def test_the_records_of_a_long_batch_are_found(text: bytes) -> None:
    """Whatever looks like the beginning of a record inside of their values."""
    random = Random(5)
    made = [NewRecord(b"%d" % number, text * random.randrange(30), (), NOW + number) for number in range(1000)]
    found = columns.read([build_batch(made)[HEADER_BYTES:]], [1000])
    assert [found.data[at : at + size] for at, size in zip(found.key, found.key_length, strict=True)] == [
        record.key for record in made
    ]
    assert found.delta.tolist() == found.since.tolist() == list(range(1000))


@pytest.mark.parametrize("codec", ["none", "lz4", "zstd"])
def test_batches_larger_than_the_buffer_for_unpacking_are_read(codec: str) -> None:
    values = [b"first", b"large" * 2_000_000, b"last"]
    built = [memoryview(build_batch([NewRecord(b"k", value, (), NOW)], compression=codec)) for value in values]
    groups = [found for _, found in read_together([FoundBatch(read_header(data), data) for data in built])]
    assert [len(found.key) for found in groups] == [2, 1]
    read = [bytes(found.data[begin:end]) for found in groups for begin, end in zip(found.start, found.end, strict=True)]
    assert read == [build_batch([NewRecord(b"k", value, (), NOW)])[HEADER_BYTES:] for value in values]


def payload(*keys: bytes, size: int = 10) -> bytes:
    return bytes(build_batch([NewRecord(key, bytes(size), (), NOW) for key in keys])[HEADER_BYTES:])


@pytest.mark.parametrize("together", [1, 60])
@pytest.mark.parametrize(
    ("data", "count", "message"),
    [
        (payload(b"a", b"b")[:-1], 2, "batch is truncated or malformed: a record is incomplete"),
        (payload(b"a", b"b"), 1, r"18 extra bytes follow its records \(count: 1\)"),
        (payload(b"a"), 2, "batch is truncated or malformed"),
        (b"\x08\x00\x00\x00\x7e", 1, "its key is incomplete"),
        (b"\x18\x00" + b"\xff" * 11, 1, "more than ten bytes"),
        (b"\xff" * 12, 1, "batch is truncated or malformed|more than ten bytes"),
    ],
    ids=["cut", "too many", "too few", "key too long", "endless number", "endless length"],
)
def test_records_that_make_no_sense_are_refused(data: bytes, count: int, message: str, together: int) -> None:
    with pytest.raises(InvalidRecord, match=message):
        columns.read([data] * together, [count] * together)


def test_the_map_finds_the_last_offset_of_each_key() -> None:
    """Also when it is nearly full, and with keys that differ in their last byte, in zeros at their end or in length."""
    random, known = Random(3), dict[bytes, int]()
    names = [bytes(size) + b"%d" % number for size in (0, 6, 7, 8, 130) for number in range(180)]
    names += [bytes(size) for size in range(99)]
    keys = OffsetMap(10_000, 1013 * 16, 0.99)
    for begin in range(5_000_000_000, 5_000_010_000, 500):
        chosen = [random.choice(names) for _ in range(500)]
        found = columns.read([payload(*chosen)], [500])
        keys.put(hash_keys(found), begin + found.delta)
        known.update({key: begin + at for at, key in enumerate(chosen)})
    assert keys.count == len(known) == 999 < keys.limit
    order = sorted(known)
    assert keys.get(hash_keys(columns.read([payload(*order)], [999]))).tolist() == [known[key] for key in order]
    assert keys.get(hash_keys(columns.read([payload(b"none", b"neither")], [2]))).tolist() == [-1, -1]
    keys.latest = 5_000_009_999
    newest = keys.newest()
    assert newest is not None
    assert (newest.nonzero()[0] + keys.first).tolist() == sorted(known.values())
