"""Batches as columns, against the reader of single records."""

from __future__ import annotations

import random

import pytest

from logctl.wire.record_chunk import UnpackedBatch, chunk_of
from logctl.wire.records import (
    HEADER_BYTES,
    InvalidRecord,
    NewRecord,
    build_batch,
    iter_records,
    read_header,
    read_header_section,
)


def unpacked(batch: bytes, since: int = 0, until: int = 1 << 62) -> UnpackedBatch:
    return UnpackedBatch(3, read_header(batch), memoryview(batch)[HEADER_BYTES:], since, until)


@pytest.mark.parametrize("seed", range(12))
def test_columns_equal_the_records(seed):
    chance, is_json = random.Random(seed), seed % 2 == 0

    def payload(most: int) -> bytes | None:
        return None if chance.random() < 0.2 else chance.randbytes(chance.randrange(most))

    def record() -> NewRecord:
        value = b'{"a":"%s"}' % (b"x" * chance.randrange(200)) if is_json else payload(chance.choice((9, 300, 9000)))
        headers = (("h", payload(5)),) * chance.randrange(3)
        return NewRecord(payload(20), value, headers, chance.randrange(1 << 3 * seed))

    batches = [
        build_batch(
            [record() for _ in range(chance.choice((1, 5, 250)))],
            base_offset=1000 * number,
            log_append_time=chance.choice((None, 77)),
        )
        for number in range(4)
    ]
    since, until = chance.choice(((0, 9999), (1, 3001)))
    chunk = chunk_of([unpacked(batch, since, until) for batch in batches], with_headers=True, pads_json=True)
    values = [value.rstrip(b" ") if is_json else value for value in chunk.values.to_list()]
    headers = map(read_header_section, chunk.headers.to_list())
    numbers = chunk.offsets.tolist(), chunk.timestamps_ms.tolist()
    found = zip(*numbers, chunk.keys.to_list(), values, headers, strict=True)
    assert list(found) == [one for batch in batches for one in iter_records(batch) if since <= one.offset < until]


def test_a_value_that_runs_past_its_record_is_refused():
    batch = build_batch([NewRecord(None, b"abc"), NewRecord(None, b"def")])
    batch[batch.index(b"abc") - 1] += 2
    with pytest.raises(InvalidRecord, match="its value is incomplete"):
        chunk_of([unpacked(batch)])
