"""Which records of a share fetch are the member's, and how their acknowledgements become ranges."""

from __future__ import annotations

from itertools import pairwise
from random import Random

import pytest

from logctl.client.consuming.share_session import OutcomeRange, ShareOutcome, acquired_in, outcome_ranges
from logctl.wire.messages.share_fetch import AcquiredRecords, PartitionData
from logctl.wire.records import NewRecord, build_batch


def batch_at(offset: int, count: int) -> bytes:
    records = [NewRecord(None, b"%d" % (offset + index)) for index in range(count)]
    return offset.to_bytes(8, "big") + bytes(build_batch(records))[8:]


def offsets_of(ranges: list[OutcomeRange]) -> list[tuple[int, ShareOutcome]]:
    return [(offset, outcome) for first, last, outcome in ranges for offset in range(first, last + 1)]


@pytest.mark.parametrize("seed", range(30))
def test_each_acquired_offset_is_a_record_or_a_gap_and_no_other_record_is_returned(seed: int) -> None:
    random = Random(seed)
    batches = [(first, random.randint(1, 5)) for first in range(0, 50, 5) if random.random() < 0.7]
    stored = {offset for first, count in batches for offset in range(first, first + count)}
    edges = sorted(random.sample(range(55), 8))
    acquired = [AcquiredRecords(edges[at], edges[at + 1], random.randint(1, 5)) for at in range(0, 8, 2)]
    counts = {
        offset: span.delivery_count for span in acquired for offset in range(span.first_offset, span.last_offset + 1)
    }
    random.shuffle(acquired)

    answer = PartitionData(records=b"".join(batch_at(*batch) for batch in batches), acquired_records=acquired)
    records, gaps = acquired_in(answer)

    expected = [(b"%d" % offset, count) for offset, count in counts.items() if offset in stored]
    assert [(record.value, count) for record, count in records] == expected
    assert offsets_of(gaps) == [(offset, ShareOutcome.GAP) for offset in counts if offset not in stored]


def test_a_long_gap_is_one_range() -> None:
    answer = PartitionData(records=batch_at(10**12, 1), acquired_records=[AcquiredRecords(0, 10**12, 1)])
    assert acquired_in(answer)[1] == [OutcomeRange(0, 10**12 - 1, ShareOutcome.GAP)]


@pytest.mark.parametrize("seed", range(10))
def test_ranges_hold_exactly_the_outcomes_and_cannot_be_merged(seed: int) -> None:
    random = Random(seed)
    choices = ShareOutcome.ACCEPT, ShareOutcome.REJECT
    outcomes = [(offset, random.choice(choices)) for offset in random.sample(range(40), 30)]
    ranges = outcome_ranges(outcomes)
    assert offsets_of(ranges) == sorted(outcomes)
    assert all((left.last + 1, left.outcome) != (right.first, right.outcome) for left, right in pairwise(ranges))
