"""Hands chunks of records to DuckDB, and takes results back, through Arrow's C interface, without copying them."""

from __future__ import annotations

import ctypes
import errno
import itertools
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

import duckdb
import nanoarrow as na
import numpy as np
from numpy.typing import NDArray

from logctl.wire.record_chunk import BinaryColumn, RecordChunk

ExtraColumns = Mapping[str, BinaryColumn | NDArray[np.int8]]

_TYPES: Final = {
    "_partition": na.int32(),
    "_offset": na.int64(),
    "_timestamp_ms": na.int64(),
    "_key": na.large_binary(),
    "_value": na.large_binary(),
}
_SCHEMA: Final = na.c_schema(na.struct(_TYPES))


class ChunkTable:
    """For `database.register`: _partition, _offset, _timestamp_ms, _key and _value. It can be scanned many times.
    `extra`: further columns of a single chunk."""

    def __init__(self, chunks: Sequence[RecordChunk], extra: ExtraColumns | None = None) -> None:
        self._schema = _SCHEMA
        if extra:
            types = {name: na.large_binary() if isinstance(one, tuple) else na.int8() for name, one in extra.items()}
            self._schema = na.c_schema(na.struct(_TYPES | types))
        self._arrays = [_struct_array(chunk, self._schema, extra or {}) for chunk in chunks]

    def __arrow_c_stream__(self, requested_schema: object = None) -> Any:
        from nanoarrow.c_array_stream import CArrayStream

        return CArrayStream.from_c_arrays(self._arrays, self._schema, validate=False).__arrow_c_stream__()


class NumberTable:
    """For `database.register`: columns of numbers without nulls. It can be scanned many times."""

    def __init__(self, columns: Mapping[str, NDArray[np.int64] | NDArray[np.float64]]) -> None:
        types = {name: na.int64() if values.dtype == np.int64 else na.float64() for name, values in columns.items()}
        children = [
            na.c_array_from_buffers(types[name], len(values), [None, values.tobytes()])
            for name, values in columns.items()
        ]
        self._array = na.c_array_from_buffers(na.struct(types), len(children[0]), [None], children=children)

    def __arrow_c_stream__(self, requested_schema: object = None) -> Any:
        return na.c_array_stream(self._array).__arrow_c_stream__()


def _struct_array(chunk: RecordChunk, schema: Any, extra: ExtraColumns) -> Any:
    children = [
        na.c_array_from_buffers(na.int32(), chunk.rows, [None, chunk.partitions]),
        na.c_array_from_buffers(na.int64(), chunk.rows, [None, chunk.offsets]),
        na.c_array_from_buffers(na.int64(), chunk.rows, [None, chunk.timestamps_ms]),
        _binary_array(chunk.keys),
        _binary_array(chunk.values),
    ]
    children += [
        _binary_array(one) if isinstance(one, tuple) else na.c_array_from_buffers(na.int8(), chunk.rows, [None, one])
        for one in extra.values()
    ]
    return na.c_array_from_buffers(schema, chunk.rows, [None], children=children)


def _binary_array(column: BinaryColumn) -> Any:
    validity = np.packbits(column.is_present, bitorder="little")
    return na.c_array_from_buffers(na.large_binary(), len(column.is_present), [validity, column.bounds, column.data])


def query_arrays(database: duckdb.DuckDBPyConnection, select: str) -> tuple[Any, list[Any]]:
    """The Arrow schema and arrays of a result. Raises duckdb.Error."""
    with na.c_array_stream(database.sql(select).__arrow_c_stream__()) as stream:
        try:
            return stream.get_schema(), list(stream)
        except RuntimeError as error:  # nanoarrow's, with DuckDB's message
            raise duckdb.InvalidInputException(str(error)) from None


def first_column(arrays: Sequence[Any]) -> NDArray[np.int8]:
    """The values of a first column of type TINYINT, without nulls."""
    columns = [array.child(0).view() for array in arrays]
    parts = [np.frombuffer(column.buffer(1), np.int8)[column.offset :][: len(column)] for column in columns]
    return np.concatenate([np.zeros(0, np.int8), *parts])


# ---- a stream whose arrays are made when DuckDB asks for them: nanoarrow has none ------------------------------------

PULL_FAILED: Final = object()

_Getter: Final = ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_void_p, ctypes.c_void_p)
_LastError: Final = ctypes.CFUNCTYPE(ctypes.c_void_p, ctypes.c_void_p)
_Release: Final = ctypes.CFUNCTYPE(None, ctypes.c_void_p)
_POINTER_BYTES: Final = ctypes.sizeof(ctypes.c_void_p)
_SCHEMA_BYTES: Final = 2 * 8 + 7 * _POINTER_BYTES
_ARRAY_BYTES: Final = 5 * 8 + 5 * _POINTER_BYTES
"""The sizes of ArrowSchema and ArrowArray. Both end with the release callback and the private data."""
_STREAM_NAME: Final = ctypes.create_string_buffer(b"arrow_array_stream")
_FAILURE: Final = ctypes.create_string_buffer(b"the records could not be read")
_new_capsule: Final = ctypes.PYFUNCTYPE(ctypes.py_object, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_void_p)(
    ("PyCapsule_New", ctypes.pythonapi)
)
_capsule_pointer: Final = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.py_object, ctypes.c_char_p)(
    ("PyCapsule_GetPointer", ctypes.pythonapi)
)


class _ArrowArrayStream(ctypes.Structure):
    _fields_ = (
        ("get_schema", _Getter),
        ("get_next", _Getter),
        ("get_last_error", _LastError),
        ("release", ctypes.c_void_p),
        ("private_data", ctypes.c_void_p),
    )


class PulledStream:
    """For `database.register`; keep it until the connection is closed. `open_scan` is called for each scan, and gives
    a function that DuckDB's threads call for the next array: None at the end, or PULL_FAILED."""

    def __init__(self, schema: Any, open_scan: Callable[[], Callable[[], Any]]) -> None:
        self._schema = schema
        self._open_scan = open_scan
        self._numbers = itertools.count(1)
        self._pulls: dict[int, Callable[[], Any]] = {}
        self._streams: list[_ArrowArrayStream] = []
        self._callbacks = _Getter(self._get_schema), _Getter(self._get_next), _last_error

    def __arrow_c_stream__(self, requested_schema: object = None) -> Any:
        number = next(self._numbers)
        self._pulls[number] = self._open_scan()
        stream = _ArrowArrayStream(*self._callbacks, ctypes.cast(_release, ctypes.c_void_p), number)
        self._streams.append(stream)
        return _new_capsule(ctypes.addressof(stream), ctypes.addressof(_STREAM_NAME), None)

    # An exception cannot pass through C, and ctypes would report success in its place.

    def _get_schema(self, stream: int, target: int) -> int:
        try:
            _move(self._schema.__arrow_c_schema__(), b"arrow_schema", target, _SCHEMA_BYTES)
        except BaseException:
            return errno.EIO
        return 0

    def _get_next(self, stream: int, target: int) -> int:
        try:
            array = self._pulls[_ArrowArrayStream.from_address(stream).private_data]()
            if array is PULL_FAILED:
                return errno.EIO
            if array is None:
                ctypes.memset(target, 0, _ARRAY_BYTES)
            else:
                _move(array.__arrow_c_array__()[1], b"arrow_array", target, _ARRAY_BYTES)
        except BaseException:
            return errno.EIO
        return 0


def _move(capsule: Any, name: bytes, target: int, size_bytes: int) -> None:
    """The target owns the data from now on: the capsule's release callback is cleared."""
    source = _capsule_pointer(capsule, name)
    ctypes.memmove(target, source, size_bytes)
    ctypes.memset(source + size_bytes - 2 * _POINTER_BYTES, 0, _POINTER_BYTES)


def _mark_released(stream: int) -> None:
    _ArrowArrayStream.from_address(stream).release = None


_release: Final = _Release(_mark_released)
_last_error: Final = _LastError(lambda stream: ctypes.addressof(_FAILURE))
