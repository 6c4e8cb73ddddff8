"""The summary of a batch, which skips values, against the decoder of whole records."""

from __future__ import annotations

from random import Random

import pytest

from logctl.wire import record_columns as columns
from logctl.wire import record_summary
from logctl.wire.record_summary import RecordSummary, summarize_records
from logctl.wire.records import HEADER_BYTES, InvalidRecord, NewRecord, build_batch, read_header, read_varint

pytestmark = pytest.mark.slow


def random_records(random: Random, count: int, sizes: tuple[int, ...]) -> list[NewRecord]:
    def field() -> bytes | None:
        return random.choice((None, random.randbytes(random.choice(sizes))))

    spread = 1 << random.choice((0, 6, 13, 20, 40))
    return [NewRecord(field(), field(), (), (1 << 41) + random.randint(-spread, spread)) for _ in range(count)]


@pytest.mark.parametrize(("count", "batches"), [(1, 200), (5, 200), (70, 30), (8200, 1)])
def test_the_summary_has_the_keyless_records_and_the_range_of_timestamps(count: int, batches: int) -> None:
    for seed in range(batches):
        records = random_records(Random(seed), count, (0, 1, 57, 63, 64, 8192))
        batch, times = build_batch(records), [record.timestamp for record in records]
        keyless = [index for index, record in enumerate(records) if record.key is None]
        assert summarize_records(batch, read_header(batch)) == (keyless, min(times), max(times)), seed


def test_changed_records_are_refused_or_the_cleaner_finds_the_same_keys() -> None:
    refused = 0
    for seed in range(2000):
        random = Random(seed)
        batch = build_batch(random_records(random, 3, (0, 2)))
        batch[random.randrange(HEADER_BYTES, len(batch))] = random.randrange(256)
        try:
            summary = summarize_records(batch, read_header(batch))
        except InvalidRecord:
            refused += 1
            continue
        lengths = columns.read([bytes(batch[HEADER_BYTES:])], [3]).key_length
        assert summary.keyless == [index for index in range(3) if lengths[index] < 0], seed
    assert 0 < refused < 2000


def plain_summary(batch: bytearray) -> RecordSummary | None:
    """By a walk over every field up to each key; None for a malformed batch."""
    header, data = read_header(batch), bytes(batch[HEADER_BYTES:])
    keyless, times, end = [], [], 0
    try:
        for index in range(header.count):
            length, at = read_varint(data, end)
            end = at + length
            delta, at = read_varint(data, at + 1)
            _, at = read_varint(data, at)
            key_length, at = read_varint(data, at)
            if key_length < -1 or at + max(key_length, 0) + 2 > end:
                return None
            times.append(header.base_timestamp + delta)
            keyless += [index] * (key_length < 0)
    except IndexError, OverflowError, InvalidRecord:
        return None
    return RecordSummary(keyless, min(times), max(times)) if end == len(data) else None


def batch_of_runs(random: Random) -> bytearray:
    """Up to three series of records. Those of a series have one size, as far as their varints allow."""
    records = [NewRecord(b"k", b"", (), 1 << 41)] * (random.random() < 0.1)
    for _ in range(random.randint(1, 3)):
        key = random.choice((None, b"", b"k", b"k" * 64))
        value = bytes([random.choice((0, 1, 2, 16, 0x80))]) * random.choice((0, 1, 2, 60))
        time_ms = (1 << 41) + (random.choice((0, -40, 100, -9000, 1 << 30)) if records else 0)
        spread_ms, count = random.choice((0, 5, 30, 70)), random.choice((63, 64, 65, 130))
        records += [NewRecord(key, value, (), time_ms + random.randint(0, spread_ms)) for _ in range(count)]
    return build_batch(records)


def change_at_random(batch: bytearray, random: Random) -> None:
    """A bit or a byte of the records, the record count, or the length; or nothing."""
    position, kind = random.randrange(HEADER_BYTES, len(batch)), random.randrange(8)
    if kind < 3:
        batch[position] ^= 1 << random.choice((0, 1, 6, 7))
    elif kind < 5:
        batch[position] = random.choice((0, 1, 3, 0x7E, 0xFF))
    elif kind == 5:
        batch[57:61] = (read_header(batch).count + random.choice((-1, 1, 64))).to_bytes(4)
    elif kind == 6:
        batch[:] = random.choice((batch[:position], batch[:-1], batch + b"\0"))
        batch[8:12] = (len(batch) - 12).to_bytes(4)


def test_records_of_one_size_are_summarized_and_refused_as_by_a_plain_walk() -> None:
    refused = 0
    for seed in range(1500):
        change_at_random(batch := batch_of_runs(random := Random(seed)), random)
        try:
            summary = summarize_records(batch, read_header(batch))
        except InvalidRecord:
            summary, refused = None, refused + 1
        assert summary == plain_summary(batch), seed
    assert 300 < refused < 1200


def test_records_of_one_size_are_not_visited_one_by_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(record_summary, "_LENGTH_BITS", ())
    batch = build_batch([NewRecord(b"%04d" % number, bytes(100), (), number // 50) for number in range(3000)])
    assert summarize_records(batch, read_header(batch)) == ([], 0, 59)


def test_an_offset_delta_beyond_64_bits_is_refused_among_records_of_its_size() -> None:
    header = build_batch([NewRecord(b"", b"")] * 100)[:HEADER_BYTES]
    sound, malformed = (b"\x1e\0\0" + b"\x80" * 9 + last + b"\0\0\0" for last in (b"\1", b"\2"))
    fields = read_header(header)._replace(length=HEADER_BYTES + 100 * len(sound))
    assert summarize_records(header + sound * 100, fields) == ([], -1, -1)
    with pytest.raises(InvalidRecord):
        summarize_records(header + sound * 99 + malformed, fields)
