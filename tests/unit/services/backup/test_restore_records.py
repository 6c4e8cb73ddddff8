"""Restored records and translated offsets, for random logs with the gaps of compaction."""

from __future__ import annotations

import random
from itertools import takewhile
from types import SimpleNamespace

import pytest

from logctl.services.backup.admin.restore_records import PartitionRecords
from logctl.services.backup.admin.until_warnings import until_warnings
from logctl.services.backup.model.points import extents_from, new_point_id
from logctl.services.backup.model.selection import SelectedTopic
from logctl.wire.records import HEADER, NewRecord, build_batch


@pytest.mark.parametrize("seed", range(30))
def test_a_restore_is_a_prefix_and_groups_keep_their_next_record(seed):
    chance, log, extents, end = random.Random(seed), {}, [], 0
    for _ in range(8):
        base, lost_tail = end + chance.randrange(3), chance.randrange(2)
        offsets = range(base, base + chance.randint(1, 4))
        log |= {offset: NewRecord(None, b"%d" % offset, (), offset + chance.randrange(9)) for offset in offsets}
        batch = build_batch([log[offset] for offset in offsets], base_offset=base)
        fields = list(HEADER.unpack_from(batch))
        fields[6] += lost_tail  # the last offset delta
        HEADER.pack_into(batch, 0, *fields)
        first, end = end, offsets.stop + lost_tail
        extents.append({"object": batch, "first_offset": first, "end_offset": end, "records": len(offsets)})
    start, until_ms, committed = chance.randrange(8), chance.randrange(50), range(end + 2)
    saved = {
        "partitions": [{"extents": extents_from(extents, start)}],
        "groups": {offset: {"offsets": [(0, offset, "")]} for offset in committed},
    }
    store = SimpleNamespace(read=lambda extent: extent["object"])
    records = PartitionRecords(store, SelectedTopic(saved, until_ms, {}, []), 0, pytest.fail)
    batches = list(records.batches())
    kept = list(
        takewhile(lambda offset: log[offset].timestamp <= until_ms, (offset for offset in log if offset >= start))
    )
    assert all(batch.header.count == batch.header.last_offset_delta + 1 for batch in batches)
    assert [record for batch in batches for record in batch.new_records()] == [log[offset] for offset in kept]
    assert [*map(records.index_of, committed)] == [sum(old < offset for old in kept) for offset in committed]


@pytest.mark.parametrize("old_offset", [0, 1, 2, None])
def test_until_warns_of_an_old_record_among_current_records_of_a_batch(old_offset):
    time_ms = 1_700_000_000_000
    batch = build_batch([NewRecord(None, b"", (), 1000 if offset == old_offset else time_ms) for offset in range(3)])
    saved = {"partitions": [{"extents": [{"first_offset": 0, "end_offset": 3, "oldest_ms": time_ms}]}], "groups": {}}
    store, source = SimpleNamespace(read=lambda extent: batch), {"topic": "t", "base": new_point_id(time_ms)}
    assert any(until_warnings(store, source, SelectedTopic(saved, time_ms, {}, []))) == (old_offset is not None)
