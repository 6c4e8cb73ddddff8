"""`murmur2` for keys that lie within an array. Apart from `murmur.py`, which does not import numpy."""

from __future__ import annotations

from typing import Final

import numpy as np

from logctl.wire.murmur import MULTIPLIER, SEED, murmur2
from logctl.wire.record_columns import Bytes, Numbers

_FEWEST_TOGETHER: Final = 16
"""A step on arrays takes about as long as a word of so many single keys."""


def murmur2_at(data: Bytes, starts: Numbers, lengths: Numbers) -> Numbers:
    """Return the hash of each range of `data`. A step mixes in one word of every key that has more words."""
    order = np.argsort(-lengths)
    starts, lengths = starts[order], lengths[order]
    states, multiplier = (lengths ^ SEED).astype(np.uint32), np.uint32(MULTIPLIER)
    steps = int(lengths[_FEWEST_TOGETHER - 1]) // 4 if len(lengths) >= _FEWEST_TOGETHER else 0
    words = np.ndarray((max(0, len(data) - 3),), "<u4", data, strides=(1,))
    *counts, longer = np.searchsorted(-lengths, -4 * np.arange(1, steps + 2), "right").tolist()
    for step, count in enumerate(counts):
        word = words[starts[:count] + 4 * step] * multiplier
        states[:count] = states[:count] * multiplier ^ (word ^ word >> 24) * multiplier
    rests = lengths & 3
    for byte in range(3):
        rows = np.flatnonzero(rests > byte)
        states[rows] ^= data[(starts + lengths - rests)[rows] + byte].astype(np.uint32) << 8 * byte
    states[rests > 0] *= multiplier
    states = (states ^ states >> 13) * multiplier
    states ^= states >> 15
    for row in range(longer):  # the few keys with more words than steps
        states[row] = murmur2(data[starts[row] : starts[row] + lengths[row]].tobytes())
    hashes = np.empty(len(order), np.int64)
    hashes[order] = states
    return hashes
