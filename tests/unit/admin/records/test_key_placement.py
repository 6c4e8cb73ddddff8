"""The hashes of keys, and what a sample of keys says about a topic's partitioner."""

from __future__ import annotations

import pytest

from logctl.admin.records.placement_rule import (
    KeyLayout,
    PartitionerChoice,
    Placement,
    choose_placement,
    placement_doubt,
)
from logctl.client.producing.partitioner import KEY_HASHES, key_hashes, partition_for, partitioner_named
from logctl.common.errors import UsageError

KEYS = [b"user%d" % number for number in range(30)]


def sample(partitioner: str, count: int, keys: list[bytes] = KEYS) -> set[tuple[bytes, int]]:
    return {(key, partition_for(key, count, partitioner)) for key in keys}


def doubt(keys: set[tuple[bytes, int]], chosen: str) -> str:
    return placement_doubt(
        "t", Placement(chosen), PartitionerChoice(chosen), KeyLayout(keys, 6), None, "--partitioner "
    )


@pytest.mark.parametrize("writer", ["murmur2", "crc32", "fnv1a"])
@pytest.mark.parametrize("is_stated", [True, False])
def test_an_empty_target_gets_the_hash_of_the_source(writer: str, is_stated: bool) -> None:
    for before in range(2, 9):
        source = KeyLayout(sample(writer, before), before if is_stated else None)
        for after in range(2, 9):
            placement = choose_placement(PartitionerChoice(), KeyLayout((), after), source)
            assert placement == (writer, before == after), (before, after)


def test_the_legacy_hash_is_that_of_kafkajs() -> None:
    """The numbers are from the legacy partitioner of KafkaJS 2.2.4."""
    keys = [b"a", b"abcd", b"order-17", b"user-12345"]
    assert key_hashes(keys, "kafkajs-legacy") == [1337597815, 7668264, 1224363447, 258828504]


def test_the_variants_of_fnv1a_differ_in_the_sign_bit() -> None:
    """0xE40C292C is the published FNV-1a of 'a'."""
    assert key_hashes([b"a", None], "fnv1a") == [(1 << 32) - 0xE40C292C, None]
    assert key_hashes([b"a"], "fnv1a-reference") == [0x640C292C]


@pytest.mark.parametrize("writer", KEY_HASHES)
def test_the_partitioner_that_wrote_the_keys_is_named(writer: str) -> None:
    for chosen in KEY_HASHES:
        warning = doubt(sample(writer, 6), chosen)
        assert warning.endswith(f"--partitioner {writer}") if chosen != writer else not warning


@pytest.mark.parametrize(
    ("keys", "explanation"),
    [
        (sample("murmur2", 4) | sample("murmur2", 6), "fit 4 partitions"),
        (sample("crc32", 6) | sample("fnv1a", 6), "no single known partitioner"),
        ({(b"a", (partition_for(b"a", 6) + 1) % 6)}, "too few keys"),
    ],
)
def test_no_partitioner_is_named_without_evidence(keys: set[tuple[bytes, int]], explanation: str) -> None:
    warning = doubt(keys, "murmur2")
    assert explanation in warning
    assert "--partitioner" not in warning


def test_an_unknown_partitioner_is_refused() -> None:
    with pytest.raises(UsageError, match="'md5'"):
        partitioner_named("md5")
