"""Many records of one topic as arrays, in Apache Arrow's layout."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray


class BinaryColumn(NamedTuple):
    """Row i is `data[bounds[i] : bounds[i + 1]]`, or null where `is_present[i]` is false."""

    bounds: NDArray[np.int64]
    data: NDArray[np.uint8]
    is_present: NDArray[np.bool_]

    @classmethod
    def from_list(cls, rows: Sequence[bytes | None]) -> BinaryColumn:
        bounds = np.cumsum([0, *(len(row or b"") for row in rows)], dtype=np.int64)
        data = np.frombuffer(b"".join(row or b"" for row in rows), np.uint8)
        return cls(bounds, data, np.array([row is not None for row in rows], np.bool_))

    def to_list(self) -> list[bytes | None]:
        data = self.data.tobytes()
        spans = zip(pairwise(self.bounds.tolist()), self.is_present.tolist(), strict=True)
        return [data[start:end] if is_present else None for (start, end), is_present in spans]


class RecordChunk(NamedTuple):
    """One row for each record; the offsets of a partition ascend. `timestamps_ms` is -1 for a record without a time.

    `headers`: the header section of each record as it is stored, or None if the reader did not ask for headers."""

    partitions: NDArray[np.int32]
    offsets: NDArray[np.int64]
    timestamps_ms: NDArray[np.int64]
    keys: BinaryColumn
    values: BinaryColumn
    headers: BinaryColumn | None = None

    @property
    def rows(self) -> int:
        return len(self.offsets)
