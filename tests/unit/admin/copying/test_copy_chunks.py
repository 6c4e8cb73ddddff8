"""The chunks of a copy, which are made with arrays, against a copy that takes one record at a time."""

import random
from collections import defaultdict
from types import SimpleNamespace

import numpy as np
import pytest
from kafka.partitioner import murmur2

from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.admin.copying import chunks
from logctl.admin.copying.chunks import ChunkMaker
from logctl.admin.records.origins import origin_headers
from logctl.admin.records.reading import RecordReading
from logctl.admin.records.search.selection import RecordSelection
from logctl.client.consuming.span_reader import Portion
from logctl.client.producing.partitioner import KEY_HASHES, partition_for
from logctl.wire.murmur_rows import murmur2_at
from logctl.wire.record_list import read_records
from logctl.wire.records import NewRecord, build_batch

SOURCE = ("source", 1)


def copy_to(partitions, partitioner="murmur2"):
    """Return the plan of a copy by key; without `partitions`, of a copy that keeps partitions."""
    plain = {"to_origin": False, "origin_headers": False, "keeps_timestamps": True, "rate": None}
    target = {"targets": {"target": {"partitions": partitions or 2}}, "keeps_partitions": not partitions}
    return {"source": SOURCE[0], "partitioner": partitioner, **plain, **target}


def chunks_of(copy, batches, since, until, window_bytes, selection=None, limit=1 << 20):
    maker = ChunkMaker(copy, selection, {"target": limit}, SimpleNamespace(window_bytes=window_bytes))
    return maker.chunks(Portion(SOURCE, since, until, 0, list(map(memoryview, batches)), []))


def records_of(batch):
    return read_records(memoryview(batch.stamp(1, 0, 0)))


def searching(text):
    return RecordSelection(RecordReading(ClusterTarget(), ConnectionSettings(())), search=text)


def random_batches(chance):
    def data(*sizes):
        return chance.choice([None, b"", b"wanted", *(chance.randbytes(chance.randrange(size)) for size in sizes)])

    batches, offset = [], chance.randrange(1000)
    for _ in range(chance.randint(1, 5)):
        records = [
            NewRecord(
                data(9, 20, 150),
                data(9, 300, 9000),
                tuple((chance.choice("ab"), data(9)) for _ in range(chance.randrange(3))),
                chance.choice([-1, 0, chance.randrange(1 << 42)]),
            )
            for _ in range(chance.randint(1, 30))
        ]
        options = {"compression": chance.choice(["none", "lz4"]), "log_append_time": chance.choice([None, None, 7])}
        batches.append(build_batch(records, base_offset=offset, **options))
        offset += len(records) + chance.randrange(2)
    return batches


@pytest.mark.parametrize("seed", range(60))
def test_chunks_have_the_records_of_a_plain_copy(seed, monkeypatch):
    chance = random.Random(seed)
    monkeypatch.setattr(chunks, "_DECODED_BYTES", chance.choice([1, 3 << 20]))
    batches, partitions = random_batches(chance), chance.choice([None, None, 1, 3, 50])
    copy = copy_to(partitions, chance.choice(["murmur2", "crc32", chance.choice(list(KEY_HASHES))]))
    selection = chance.choice([None, None, searching("wanted"), searching("absent")])
    source = [record for batch in batches for record in read_records(memoryview(batch))]
    since = chance.choice(source[:3]).offset
    until = max(since, chance.choice([source[-1], chance.choice(source)]).offset) + 1
    expected, found, reached = defaultdict(list), defaultdict(list), since
    for record in source:
        if since <= record.offset < until and (not selection or selection.keep(record)):
            number = SOURCE[1] % (partitions or 2)
            if partitions and record.key is not None:
                number = partition_for(record.key, partitions, copy["partitioner"])
            expected["target", number].append(record)
    for chunk in chunks_of(copy, batches, since, until, chance.choice([2000, 1 << 20]), selection):
        for place, batch in chunk.batches:
            offsets = [first + step for first, count in batch.source_runs for step in range(count)]
            assert reached <= offsets[0] <= offsets[-1] < chunk.until
            found[place] += [record._replace(offset=at) for record, at in zip(records_of(batch), offsets, strict=True)]
        reached = chunk.until
    assert (found, reached) == (expected, until)


@pytest.mark.parametrize("partitions", [None, 3])
@pytest.mark.parametrize("per_batch", [4, 200])
def test_a_chunk_keeps_to_the_pace(partitions, per_batch):
    records = [NewRecord(b"%d" % number, bytes(1000)) for number in range(200)]
    batches = [build_batch(records[at : at + per_batch], base_offset=at) for at in range(0, 200, per_batch)]
    made = chunks_of(copy_to(partitions), batches, 0, 200, 16_000)
    assert 8_000 < max(sum(batch.size_bytes for _, batch in chunk.batches) for chunk in made) <= 16_000


@pytest.mark.parametrize("partitions", [None, 3])
def test_chunks_end_before_the_first_record_that_is_too_large(partitions):
    records = [NewRecord(b"%d" % number, bytes(5000 if number >= 20 else 500)) for number in range(30)]
    count = 0
    for chunk in chunks_of(copy_to(partitions), [build_batch(records)], 0, 30, 30_000, limit=4000):
        count += sum(batch.count for _, batch in chunk.batches)
        if chunk.refused:
            break
    assert (count, chunk.until, chunk.refused.offset) == (20, 20, 20)


def test_a_filter_examines_only_the_records_that_its_prefilter_flags():
    selection, seen = searching("wanted"), []
    selection.keep = seen.append
    batch = build_batch([NewRecord(None, b"wanted" if number == 7 else b"other") for number in range(300)])
    list(chunks_of(copy_to(3), [batch], 0, 300, 1 << 20, selection))
    assert [record.offset for record in seen] == [7]


@pytest.mark.parametrize("count", [0, 1, 15, 16, 300])
def test_hashes_within_an_array_equal_those_of_single_keys(count):
    chance = random.Random(count)
    keys = [chance.randbytes(chance.randrange(chance.choice([5, 40, 200]))) for _ in range(count)]
    lengths = np.array(list(map(len, keys)), np.int64)
    hashes = murmur2_at(np.frombuffer(b"".join(keys), np.uint8), np.cumsum(lengths) - lengths, lengths)
    assert hashes.tolist() == list(map(murmur2, keys))


@pytest.mark.parametrize(
    ("skips", "expected"),
    [(True, [(1, [], None), (2, [1], None), (2, [], None)]), (False, [(1, [], None), (1, [], 1)])],
)
def test_a_copy_stops_at_a_record_that_cannot_be_examined_unless_it_skips_it(skips, expected):
    reading = RecordReading(ClusterTarget(properties=("logctl.mask=value:$.pin",)), ConnectionSettings(()))
    batch = build_batch([NewRecord(None, b'{"a":"wanted"}'), NewRecord(None, b"\xff")])
    copy = copy_to(None) | {"skips_unreadable": skips}
    made = chunks_of(copy, [batch], 0, 2, 1 << 20, RecordSelection(reading, search="wanted"))
    found = [(one.until, [offset for offset, _ in one.unexamined], one.refused and one.refused.offset) for one in made]
    assert found[: len(expected)] == expected


def test_a_first_record_that_is_too_large_stops_a_copy_by_key_at_once():
    chunk = next(
        chunks_of(copy_to(3), [build_batch([NewRecord(b"k", bytes(500))], base_offset=7)], 7, 8, 999, limit=99)
    )
    assert (chunk.batches, chunk.until, chunk.refused.offset) == ((), 7, 7)


OLD, NEW = ("old", b"1"), ("new", b"2")


@pytest.mark.parametrize(
    ("changes", "headers"),
    [
        ({"header_changes": {"drop": ["logctl.*"], "set": []}}, (OLD,)),
        ({"restores": True}, (OLD,)),
        ({"restores": True, "header_changes": {"drop": [], "set": ["new=2"]}}, (OLD, NEW)),
        ({"origin_headers": True}, None),
    ],
)
def test_a_copy_changes_the_headers_and_keeps_a_null_key(changes, headers):
    record = NewRecord(None, b"v", (OLD, ("logctl.origin.topic", b"t")), 5)
    [stored] = read_records(memoryview(batch := build_batch([record])))
    [(_, written)] = next(chunks_of(copy_to(None) | changes, [batch], 0, 1, 999)).batches
    assert records_of(written) == [stored._replace(headers=headers or stored.headers + origin_headers(SOURCE, stored))]
