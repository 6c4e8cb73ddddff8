"""Which records of a topic's successor are new, and which partitions they get."""

from __future__ import annotations

import pytest

from logctl.client.producing.partitioner import partition_for
from logctl.services.backup.admin.joining import without_restored
from logctl.services.backup.model.key_routing import KeyRouter, PlacedRecord
from logctl.wire.records import NewRecord


def written(partitioner, numbers, count, producer_id=1):
    keys = [f"{partitioner}-{number}".encode() for number in numbers]
    return [PlacedRecord(partition_for(key, count, partitioner), producer_id, 0, NewRecord(key, b"")) for key in keys]


def moved(saved, new, *, is_reshaped=True):
    router = KeyRouter(saved, new, 3, is_reshaped=is_reshaped)
    return [placed._replace(partition=router.partition_of(placed)) for placed in new], router.unplaced


@pytest.mark.parametrize("count", [1, 2, 5])
def test_each_producer_keeps_its_partitioner(count):
    def of_both(numbers, count):
        return written("murmur2", numbers, count) + written("crc32", numbers, count, -1)

    assert moved(of_both(range(30), 3), of_both(range(60), count)) == (of_both(range(60), 3), 0)


def test_new_keys_follow_the_partitioner_of_the_saved_keys():
    new = range(30, 60)
    assert moved(written("fnv1a", range(30), 3), written("fnv1a", new, 1)) == (written("fnv1a", new, 3), 0)


def test_with_an_unknown_partitioner_only_saved_keys_move():
    saved, new = written("random", range(60), 3), written("random", range(65), 1)
    assert moved(saved, new) == (saved + new[60:], 5)


def test_equal_partitions_are_corrected_only_after_a_growth():
    saved, explicit = written("crc32", range(30), 3), written("random", range(60), 3)
    assert moved(saved, written("crc32", range(30), 1), is_reshaped=False) == (saved, 0)
    assert moved(written("random", range(60), 3), explicit, is_reshaped=False) == (explicit, 0)


@pytest.mark.parametrize(
    ("present", "new"), [("xy", "xy"), ("abx", "x"), ("axbcy", "xy"), ("xab", "x"), ("bdx", "x"), ("abcda", "a")]
)
def test_the_records_of_an_earlier_restore_are_not_new(present, new):
    def records(values):
        return (PlacedRecord(0, 1, 0, NewRecord(None, value.encode(), (), 1)) for value in values)

    assert list(without_restored(records(present), lambda: records("abcd"), 1)) == list(records(new))
