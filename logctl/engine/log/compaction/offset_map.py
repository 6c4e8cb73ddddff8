"""The last offset of each key in the part of a log that is about to be cleaned, in a fixed amount of memory.

Theory of operation. An open hash table with 16 bytes a slot: 96 bits of hash, and the offset relative to the first one.
Keys are not kept; two keys are taken for one only when all 96 bits are equal, which for ten million keys has a
probability below 1e-14. Thousands of keys are looked up together: each round of probing is a few operations on arrays,
over those keys that are not decided yet.

The hash is multilinear: a sum of the key's 32-bit words, each multiplied by a secret number, of which the upper half
counts. Two different keys have equal sums with a probability of 2^-32, whatever they are, and three sums are taken.
"""

from __future__ import annotations

from hashlib import blake2b, shake_128
from math import isqrt
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from logctl.wire.record_columns import Columns, Flags, Numbers

SLOT_BYTES: Final = 16
FURTHEST: Final = (1 << 32) - 2
"""How far an offset may lie behind the first one that is noted."""

_FLAGGED_MAX: Final = 1 << 25
_SLOTS_AT_ONCE: Final = 1 << 20

Words = NDArray[np.uint64]

_LANES: Final = 3
_LONGEST_BYTES: Final = 128
"""Longer keys are hashed one by one."""
_SECRET: Final = b"%d" % hash("the hashes of a process have a secret of their own")
_FACTORS: Final[Words] = np.frombuffer(
    shake_128(_SECRET).digest(8 * _LANES * (_LONGEST_BYTES // 4 + 1)), np.uint64
).reshape(-1, _LANES)
_LOWER_BYTES: Final[Words] = np.array([(1 << 8 * count) - 1 for count in range(9)], np.uint64)
_LOWER_HALF: Final = np.uint64(0xFFFFFFFF)
_HALF: Final = np.uint64(32)
_ONE: Final = np.uint64(1)


class Hashes(NamedTuple):
    """Of some keys: 64 bits and 32 more, each in an integer of 64 bits."""

    first: Words
    second: Words

    def at(self, rows: Numbers | slice) -> Hashes:
        return Hashes(self.first[rows], self.second[rows])


def hash_keys(records: Columns) -> Hashes:
    """The hashes of the records' keys; a null key has that of an empty one."""
    lengths = np.maximum(records.key_length, 0)
    sums = [lengths.astype(np.uint64) * factor for factor in _FACTORS[-1]]
    words: Words = np.ndarray((len(records.data) - 7,), "<u8", records.data, strides=(1,))
    rows: Numbers | slice = slice(None)
    for at in range(0, min(int(lengths.max(initial=0)), _LONGEST_BYTES), 8):
        left = lengths - at
        if (shortest := left.min()) <= 0:
            rows = np.flatnonzero(left > 0)
            left = left[rows]
        word = words[records.key[rows] + at]
        if shortest < 8:
            word &= _LOWER_BYTES[np.minimum(left, 8)]
        low, high = word & _LOWER_HALF, word >> _HALF
        for lane in range(_LANES):
            sums[lane][rows] += low * _FACTORS[at // 4, lane] + high * _FACTORS[at // 4 + 1, lane]
    first = (sums[0] >> _HALF) | (sums[1] & ~_LOWER_HALF)
    second = sums[2] >> _HALF
    for row in np.flatnonzero(lengths > _LONGEST_BYTES).tolist():
        key = int(records.key[row])
        digest = blake2b(records.data[key : key + int(lengths[row])], digest_size=12, key=_SECRET).digest()
        first[row], second[row] = int.from_bytes(digest[:8]), int.from_bytes(digest[8:])
    return Hashes(first, second)


class OffsetMap:
    """`first`: the first offset noted. `latest`: the last one that the map covers; -1 while it is empty. `limit`: how
    many keys it takes."""

    __slots__ = ("_ends", "_hashes", "_second", "_slots", "count", "first", "latest", "limit")

    def __init__(self, most_keys: int, memory_bytes: int, load_factor: float = 0.9) -> None:
        slots = _prime_up_to(max(min(2 * most_keys, memory_bytes // SLOT_BYTES), 3))
        self.limit = max(int(slots * min(load_factor, 0.99)), 1)
        self.count = 0
        self.latest = -1
        self._slots = np.uint64(slots)
        self.first = 0
        table = np.zeros((slots, 2), np.uint64)
        self._hashes = table[:, 0]
        self._second, self._ends = table.view(np.uint32)[:, 2], table.view(np.uint32)[:, 3]

    def _probe(self, hashes: Hashes, step: int) -> Numbers:
        """The slot that each key has at this step. The number of slots is prime, so that a key comes to all of them."""
        slots = (hashes.first & _LOWER_HALF) * self._slots >> _HALF
        if step:
            width = (hashes.second * (self._slots - _ONE) >> _HALF) + _ONE
            slots = (slots + width * np.uint64(step)) % self._slots
        return slots.astype(np.int64)

    def put(self, hashes: Hashes, offsets: Numbers) -> None:
        """Note keys and their offsets, in the order of the log. There must be room for all of them."""
        if not self.count and len(offsets):
            self.first = int(offsets[0])
        ends = (offsets - self.first + 1).astype(np.uint32)
        step = 0
        while len(ends):
            slots = self._probe(hashes, step)
            self._claim(slots, hashes)
            found = (self._hashes[slots] == hashes.first) & (self._second[slots] == hashes.second)
            np.maximum.at(self._ends, slots[found], ends[found])
            left = np.flatnonzero(~found)
            hashes, ends = hashes.at(left), ends[left]
            step += 1

    def _claim(self, slots: Numbers, hashes: Hashes) -> None:
        """Give each free slot to one of the keys that would have it."""
        free = np.flatnonzero(self._ends[slots] == 0)
        if not len(free):
            return
        wanted = slots[free]
        numbers = np.arange(1, len(free) + 1, dtype=np.uint32)
        self._ends[wanted] = numbers  # of repeated slots any number may stay
        winners = self._ends[wanted] == numbers
        wanted, free = wanted[winners], free[winners]
        self._ends[wanted] = 1  # taken, and not above any offset
        self._hashes[wanted] = hashes.first[free]
        self._second[wanted] = hashes.second[free]
        self.count += len(free)

    def get(self, hashes: Hashes) -> Numbers:
        """The last offset of each key; -1 where the map does not have it."""
        found = np.full(len(hashes.first), -1, np.int64)
        rows = np.arange(len(found))
        step = 0
        while len(rows):
            slots = self._probe(hashes, step)
            ends = self._ends[slots]
            taken = ends != 0
            same = (self._hashes[slots] == hashes.first) & (self._second[slots] == hashes.second) & taken
            found[rows[same]] = ends[same] + np.int64(self.first - 1)
            left = np.flatnonzero(taken & ~same)
            hashes, rows = hashes.at(left), rows[left]
            step += 1
        return found

    def newest(self) -> Flags | None:
        """For each offset from `first` to `latest` whether it is the last one of its key. None when that would take too
        much memory."""
        count = self.latest - self.first + 1
        if not self.count or count > _FLAGGED_MAX:
            return None
        flags = np.zeros(count + 1, np.bool_)  # the first one is for slots that are free
        for begin in range(0, len(self._ends), _SLOTS_AT_ONCE):
            flags[self._ends[begin : begin + _SLOTS_AT_ONCE]] = True
        return flags[1:]


def _prime_up_to(number: int) -> int:
    return next(found for found in range(number, 1, -1) if all(found % part for part in range(2, isqrt(found) + 1)))
