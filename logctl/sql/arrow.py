"""Hands chunks of records to DuckDB through Arrow's C interface, without copying them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

import nanoarrow as na
import numpy as np

from logctl.wire.record_chunk import BinaryColumn, RecordChunk

_SCHEMA: Final = na.struct(
    {
        "_partition": na.int32(),
        "_offset": na.int64(),
        "_timestamp_ms": na.int64(),
        "_key": na.large_binary(),
        "_value": na.large_binary(),
    }
)


class ChunkTable:
    """For `database.register`: _partition, _offset, _timestamp_ms, _key and _value. It can be scanned many times."""

    def __init__(self, chunks: Sequence[RecordChunk]) -> None:
        self._arrays = [_struct_array(chunk) for chunk in chunks]

    def __arrow_c_stream__(self, requested_schema: object = None) -> Any:
        from nanoarrow.c_array_stream import CArrayStream

        return CArrayStream.from_c_arrays(self._arrays, na.c_schema(_SCHEMA), validate=False).__arrow_c_stream__()


def _struct_array(chunk: RecordChunk) -> Any:
    children = [
        na.c_array_from_buffers(na.int32(), chunk.rows, [None, chunk.partitions]),
        na.c_array_from_buffers(na.int64(), chunk.rows, [None, chunk.offsets]),
        na.c_array_from_buffers(na.int64(), chunk.rows, [None, chunk.timestamps_ms]),
        _binary_array(chunk.keys),
        _binary_array(chunk.values),
    ]
    return na.c_array_from_buffers(_SCHEMA, chunk.rows, [None], children=children)


def _binary_array(column: BinaryColumn) -> Any:
    validity = np.packbits(column.is_present, bitorder="little")
    return na.c_array_from_buffers(na.large_binary(), len(column.is_present), [validity, column.bounds, column.data])
