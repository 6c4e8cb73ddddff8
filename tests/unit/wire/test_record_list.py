"""The decoder of whole batches, against the decoder of single records."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from random import Random

import pytest

from logctl.wire import record_list
from logctl.wire.errors import WireError
from logctl.wire.record_list import read_records
from logctl.wire.records import HEADER_BYTES, NewRecord, Record, build_batch, iter_records, stamp_max_timestamp


def random_records(random: Random, count: int, sizes: tuple[int, ...]) -> list[NewRecord]:
    def field() -> bytes | None:
        return random.choice((None, random.randbytes(random.choice(sizes))))

    headers = [(), (), (("é", field()),), (("a", field()), ("", field()))]
    spread = random.choice((0, 1, 64, 8192, 1 << 40))
    times = [(1 << 41) + random.randint(-spread, spread) for _ in range(count)]
    return [NewRecord(field(), field(), random.choice(headers), time) for time in times]


def outcome(read: Callable[[bytearray], Iterable[Record]], batch: bytearray) -> list[Record] | str:
    try:
        return list(read(batch))
    except WireError as error:
        return f"{type(error).__name__}: {error}"


@pytest.mark.slow
@pytest.mark.parametrize(("count", "batches", "largest_bytes"), [(4, 100, 8192), (70, 10, 8191), (8200, 1, 0)])
def test_a_valid_batch_is_decoded_in_one_pass(
    count: int, batches: int, largest_bytes: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delattr(record_list, "unchecked_records")
    for seed in range(batches):
        random = Random(seed)
        records = random_records(random, count, (0, 1, 57, 63, 64, largest_bytes))
        codec, appended_ms = random.choice(("none", "lz4")), random.choice((None, 5))
        batch = build_batch(records, base_offset=seed, compression=codec, log_append_time=appended_ms)
        expected = [Record(seed + n, appended_ms or one.timestamp, *one[:3]) for n, one in enumerate(records)]
        assert read_records(batch) == list(iter_records(batch)) == expected, seed


@pytest.mark.slow
def test_a_changed_batch_gives_the_same_records_or_the_same_error() -> None:
    refused = 0
    for seed in range(1500):
        random = Random(seed)
        batch = build_batch(random_records(random, 5, (0, 2)))
        changed = random.randrange(HEADER_BYTES - 1, len(batch))  # from the last byte of the record count
        batch[changed] = random.choice((random.randrange(8), random.randrange(256)))
        if seed % 20:
            stamp_max_timestamp(batch, 0, log_append_time=False)  # repairs the checksum
        expected = outcome(iter_records, batch)
        assert outcome(read_records, batch) == expected, seed
        refused += isinstance(expected, str)
    assert 0 < refused < 1500


@pytest.mark.parametrize("fields", [b"\3\2v\0", b"\2k\3\0"], ids=["key", "value"])
def test_a_length_of_minus_two_is_not_null(fields: bytes) -> None:
    batch = build_batch([NewRecord(b"", b"v")] * 4)
    batch[-4:] = fields
    stamp_max_timestamp(batch, 0, log_append_time=False)
    assert str(outcome(read_records, batch)).endswith("a key, value or header has the invalid length -2")
