"""The hash by which Kafka chooses a partition."""

from __future__ import annotations

import struct
from array import array
from collections import defaultdict
from collections.abc import Iterable
from typing import Final

MULTIPLIER: Final = 0x5BD1E995
SEED: Final = 0x9747B28C
_MASK: Final = 0xFFFFFFFF
_FEWEST_TOGETHER: Final = 8


def murmur2(data: bytes) -> int:
    """MurmurHash2, 32 bits, with the seed that Kafka's clients use; unsigned."""
    length = len(data)
    h = SEED ^ length
    whole = length & ~3
    for k in memoryview(data)[:whole].cast("I") if _LITTLE else _words(data, whole):
        k = k * MULTIPLIER & _MASK
        k ^= k >> 24
        h = (h * MULTIPLIER & _MASK) ^ (k * MULTIPLIER & _MASK)
    rest = data[whole:]
    if rest:
        h = (h ^ int.from_bytes(rest, "little")) * MULTIPLIER & _MASK
    h ^= h >> 13
    h = h * MULTIPLIER & _MASK
    return h ^ (h >> 15)


def murmur2_of_each(keys: Iterable[bytes]) -> dict[bytes, int]:
    """`murmur2` of each key. Keys of the same length are hashed together."""
    by_length: defaultdict[int, list[bytes]] = defaultdict(list)
    for key in keys:
        by_length[len(key)].append(key)
    hashes: dict[bytes, int] = {}
    for length, alike in by_length.items():
        found = map(murmur2, alike) if len(alike) < _FEWEST_TOGETHER else _together(alike, length)
        hashes.update(zip(alike, found, strict=True))
    return hashes


def _together(keys: list[bytes], length: int) -> Iterable[int]:
    """The steps of `murmur2` on one large integer that has 64 bits for each key: room for a product of two words."""
    padding = bytes(-length % 8)
    word_pairs = array("Q", padding.join([*keys, b""]))
    ones = int.from_bytes((1).to_bytes(8, "little") * len(keys), "little")
    mask, h, pair = _MASK * ones, (SEED ^ length) * ones, 0
    for at in range(0, length, 4):
        pair = pair >> 32 if at % 8 else int.from_bytes(word_pairs[at // 8 :: (length + 7) // 8], "little")
        k = pair & mask
        if at + 4 <= length:
            k = k * MULTIPLIER & mask
            k ^= k >> 24 & mask
            h = (h * MULTIPLIER ^ k * MULTIPLIER) & mask
        else:
            h = (h ^ k) * MULTIPLIER & mask
    h ^= h >> 13 & mask
    h = h * MULTIPLIER & mask
    h ^= h >> 15 & mask
    return struct.unpack(f"<{len(keys)}Q", h.to_bytes(8 * len(keys), "little"))


def _words(data: bytes, end: int) -> list[int]:
    return [int.from_bytes(data[at : at + 4], "little") for at in range(0, end, 4)]


_LITTLE: Final = memoryview(b"\1\0\0\0").cast("I")[0] == 1
