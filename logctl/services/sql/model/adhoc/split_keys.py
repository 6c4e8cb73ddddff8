"""Counts the keys that lie in several partitions, with eight bytes for each key of a partition."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from logctl.wire.record_chunk import BinaryColumn


class SplitKeys:
    """Compares hashes of 64 bits, so that no Python object is made for a key."""

    def __init__(self) -> None:
        self._hashes: dict[int, list[NDArray[np.uint64]]] = {}

    def add(self, keys: BinaryColumn, partitions: NDArray[np.int32]) -> None:
        self.add_hashes(_hashes(keys)[keys.is_present], partitions[keys.is_present])

    def add_hashes(self, hashes: NDArray[np.uint64], numbers: NDArray[np.int32]) -> None:
        """`numbers`: the partition of each key."""
        for number in np.unique(numbers).tolist():
            runs = self._hashes.setdefault(number, [])
            runs.append(hashes[numbers == number])
            if sum(map(len, runs)) > 2 * len(runs[0]):
                runs[:] = [_distinct(np.concatenate(runs))]

    def count(self) -> int:
        """Return how many keys were seen in more than one partition."""
        if len(self._hashes) < 2:
            return 0
        hashes = np.sort(np.concatenate([_distinct(np.concatenate(runs)) for runs in self._hashes.values()]))
        return len(_distinct(hashes[1:][hashes[1:] == hashes[:-1]]))


def _distinct(hashes: NDArray[np.uint64]) -> NDArray[np.uint64]:
    """Sorting is several times faster than the hash table of `np.unique`."""
    ordered = np.sort(hashes)
    return np.concatenate([ordered[:1], ordered[1:][ordered[1:] != ordered[:-1]]])


def _hashes(keys: BinaryColumn) -> NDArray[np.uint64]:
    """Return for each key the sum of its bytes, each mixed with its position as by SplitMix64."""
    bounds = keys.bounds - keys.bounds[0]
    positions = np.arange(bounds[-1]) - np.repeat(bounds[:-1], np.diff(bounds))
    mixed = (positions * 256 + keys.data[keys.bounds[0] : keys.bounds[-1]] + 1).astype(np.uint64)
    for factor in (0x9E3779B97F4A7C15, 0xBF58476D1CE4E5B9):
        mixed *= np.uint64(factor)
        mixed ^= mixed >> np.uint64(31)
    sums = np.concatenate([np.zeros(1, np.uint64), np.cumsum(mixed)])
    hashes: NDArray[np.uint64] = np.diff(sums[bounds])
    return hashes
