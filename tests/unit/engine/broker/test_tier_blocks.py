"""Remote segments of many blocks, whole and damaged: a reader gets the right records or an error."""

from __future__ import annotations

from random import Random

import pytest
from support.fakes.tier_node import BATCH_BYTES, INTERVAL_MS, TierNode

from logctl.engine.broker.tiering import blocks
from logctl.engine.log import segment_export
from logctl.wire import errors
from logctl.wire.records import iter_batches, iter_records

COUNT = 14
"""Records of the first segment, in blocks of three."""


@pytest.fixture(scope="module")
def filled():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(blocks, "BLOCK_BYTES", 3 * BATCH_BYTES)
        patch.setattr(segment_export, "_INDEX_INTERVAL_BYTES", 1)
        node = TierNode()
        node.tiered(internal_segment_bytes=str(COUNT * BATCH_BYTES), retention_ms="-1")
        node.write(COUNT + 1, timestamps=range(100, 101 + COUNT))
        node.write(0)
        yield node, dict(node.store.content)


def damage(filled, suffix, position, replacement):
    """The node with this one change in the store, and with an empty cache."""
    node, content = filled
    [key] = node.store.named(suffix)
    data = content[key]
    node.store.content = content | {key: data[:position] + replacement + data[position + len(replacement) :]}
    node.run(2 * INTERVAL_MS)
    return node


def is_served(node, offset):
    """Fails if the answer begins behind the offset, or has a record at a wrong offset."""
    fetched = node.fetch(offset)
    if fetched.error_code == errors.CORRUPT_MESSAGE:
        return False
    records = [record for batch in iter_batches(memoryview(fetched.records)) for record in iter_records(batch)]
    assert [(one.offset, int(one.value)) for one in records] == [(offset + at,) * 2 for at in range(len(records) or 1)]
    return True


def test_each_block_is_read_once(filled):
    node = damage(filled, ".log", 0, b"")
    node.store.reads.clear()
    assert all(is_served(node, offset) for offset in range(COUNT))
    positions = [position for key, position in node.store.reads if key.endswith(".log")]
    assert positions == list(range(0, COUNT * BATCH_BYTES, 3 * BATCH_BYTES))


@pytest.mark.parametrize("shift", [-4, -1, 1, 1 << 40])
def test_a_changed_base_offset_never_makes_a_consumer_skip_or_repeat(filled, shift):
    for damaged in (0, 3, 5, 6, 12, 13):
        node = damage(filled, ".log", damaged * BATCH_BYTES, (damaged + shift).to_bytes(8, signed=True))
        assert [is_served(node, damaged), is_served(node, damaged)] == [False, False]
        assert all(is_served(node, offset) for offset in (1, 2, 4, 7, 11) if offset < damaged - 1)


def test_any_changed_byte_of_a_header_gives_the_right_records_or_an_error(filled):
    random, refusals = Random(1), 0
    for _ in range(25):
        damaged = random.randrange(COUNT)
        node = damage(filled, ".log", damaged * BATCH_BYTES + random.randrange(22), random.randbytes(1))
        refusals += sum(not is_served(node, offset) for offset in (damaged, random.randrange(COUNT), damaged))
    assert refusals > 20


def test_any_changed_index_entry_gives_the_right_records_or_an_error(filled):
    random = Random(2)
    for _ in range(20):
        node = damage(filled, ".indexes", random.randrange(2 * COUNT) * 4 + 3, bytes([random.randrange(COUNT)]))
        assert sum(is_served(node, offset) for offset in random.sample(range(COUNT), COUNT // 2)) > 0


@pytest.mark.parametrize("wrong", [0, 9, COUNT, 200])
def test_a_wrong_offset_in_the_time_index_does_not_change_a_search(filled, wrong):
    node, content = filled
    entry = content[node.store.named(".indexes")[0]].index((105).to_bytes(8))
    damage(filled, ".indexes", entry + 8, wrong.to_bytes(4))
    assert [node.listed(time).offset for time in (105, 106, 107)] == [5, 6, 7]
