"""Which partition a record goes to: by a hash of the key, as the common clients do, or the sticky one without a key.

The order of a key is kept only while all writers use the same hash, and the defaults of clients differ. Records without
a key stay with one partition until a batch is full (KIP-480), which makes few large batches instead of many small ones.
"""

from __future__ import annotations

import os
import zlib
from collections.abc import Callable, Sequence
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.wire.murmur import murmur2, murmur2_of_each

_POSITIVE: Final = 0x7FFFFFFF
_WORD: Final = 0xFFFFFFFF
DEFAULT_PARTITIONER: Final = "murmur2"
_RANDOM: Final = "random"


class KeyHash(NamedTuple):
    """`of` returns the number whose remainder by the partition count is a key's partition."""

    of: Callable[[bytes], int]
    clients: str


def _signed(number: int) -> int:
    return ((number + 0x80000000) & _WORD) - 0x80000000


def _fnv1a(key: bytes) -> int:
    state = 0x811C9DC5
    for byte in key:
        state = ((state ^ byte) * 0x01000193) & _WORD
    return state


def _kafkajs_legacy(key: bytes) -> int:
    """Return murmur2 as KafkaJS 1 computes it: with floating-point products, and the last bytes also as a word."""

    def product(number: float) -> float:
        return number * float(0x5BD1E995)

    def shifted(number: float, bits: int) -> int:
        word = int(number) & _WORD
        return _signed(word ^ (word >> bits))

    state: float = _signed(0x9747B28C ^ len(key))
    for start in range(0, len(key), 4):
        word = _signed(int.from_bytes(key[start : start + 4], "little"))
        state = _signed(int(product(state)) ^ int(product(shifted(product(word), 24))))
    if rest := key[len(key) & ~3 :]:
        state = product(_signed(int(state) ^ int.from_bytes(rest, "little")))
    return shifted(product(shifted(state, 13)), 15) & _POSITIVE


KEY_HASHES: Final = {
    DEFAULT_PARTITIONER: KeyHash(lambda key: murmur2(key) & _POSITIVE, "Java, kafka-python, KafkaJS 2"),
    "crc32": KeyHash(zlib.crc32, "librdkafka, kcat, Confluent's clients other than Java"),
    "fnv1a": KeyHash(lambda key: abs(_signed(_fnv1a(key))), "Sarama"),
    "fnv1a-reference": KeyHash(lambda key: _fnv1a(key) & _POSITIVE, "Sarama's reference partitioner"),
    "kafkajs-legacy": KeyHash(_kafkajs_legacy, "KafkaJS 1"),
}
_LIBRDKAFKA_NAMES: Final = {
    "consistent": "crc32",
    "consistent_random": "crc32",
    "murmur2_random": DEFAULT_PARTITIONER,
    "fnv1a_random": "fnv1a",
}


def partitioner_named(name: str) -> str:
    """Return logctl's name of a partitioner, which may be given by librdkafka's name. Raises UsageError."""
    known = _LIBRDKAFKA_NAMES.get(name, name)
    if known not in (*KEY_HASHES, _RANDOM):
        choices = "; ".join(f"{choice} ({entry.clients})" for choice, entry in KEY_HASHES.items())
        raise UsageError(f"{name!r} is not a known partitioner", f"choose one of: {choices}; {_RANDOM}")
    return known


def _hash_of(key: bytes, partitioner: str) -> int:
    return int.from_bytes(os.urandom(4)) if partitioner == _RANDOM else KEY_HASHES[partitioner].of(key)


def partition_for(key: bytes, count: int, partitioner: str = DEFAULT_PARTITIONER) -> int:
    """The partition of a key among `count` partitions."""
    return _hash_of(key, partitioner) % count


def key_hashes(keys: Sequence[bytes | None], partitioner: str = DEFAULT_PARTITIONER) -> list[int | None]:
    """For each key the number whose remainder by the partition count is its partition; None for a null key."""
    if partitioner != DEFAULT_PARTITIONER:
        return [None if key is None else _hash_of(key, partitioner) for key in keys]
    hashes = murmur2_of_each([key for key in dict.fromkeys(keys) if key is not None])
    return [None if key is None else hashes[key] & _POSITIVE for key in keys]


class Sticky:
    """The partition for records without a key: the same until `move_on`, then the next one that is available."""

    __slots__ = ("_current",)

    def __init__(self, start: int) -> None:
        self._current = start

    def current(self, available: list[int]) -> int:
        return available[self._current % len(available)]

    def move_on(self) -> None:
        self._current += 1
