"""The summary of a batch, which skips values, against the decoder of whole records."""

from __future__ import annotations

from random import Random

import pytest

from logctl.wire import record_columns as columns
from logctl.wire.record_summary import summarize_records
from logctl.wire.records import HEADER_BYTES, InvalidRecord, NewRecord, build_batch, read_header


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
