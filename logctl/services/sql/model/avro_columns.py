"""Many Avro records of one flat schema as JSON, a field at a time: numpy finds the field in all records at once, and
DuckDB writes the text. Records that this does not take are left to `avro_json`."""

from __future__ import annotations

import os
from contextlib import closing
from functools import cache
from pathlib import Path
from typing import Any, Final

import duckdb
import nanoarrow as na
import numpy as np
from numpy.typing import NDArray

from logctl.schemas.avro.types import AvroType, avro_logical_type
from logctl.services.sql.model.arrow import query_arrays
from logctl.services.sql.model.database import open_database, quote_name, quote_text
from logctl.services.sql.model.formats.json_reading import DAYS
from logctl.wire.record_chunk import BinaryColumn

_HEADER_BYTES: Final = 5
_FIELDS_MAX: Final = 200
_SYMBOLS_MAX: Final = 300
_DEPTH_MAX: Final = 8
_NAME_CHARACTERS_MAX: Final = 100
_UNITS_PER_DAY: Final = {"date": 1, "millis": 86_400_000, "micros": 86_400_000_000}
_Rows = NDArray[np.bool_]


def is_flat(root: AvroType) -> bool:
    """Whether the schema is a small record without arrays, maps, unions of several types and rare scalars."""
    pending = [(root, 0)]
    for avro, depth in pending:
        names = [field.name for field in avro.fields]
        if avro.kind == "record":
            is_taken = 0 < len(names) == len({name.lower() for name in names})
        elif avro.kind == "union":
            is_taken = len(avro.members) == 2 and any(branch.kind == "null" for branch in avro.members)
        else:
            is_taken = avro.kind in ("null", "boolean", "int", "long", "double", "string", "enum")
            is_taken &= avro_logical_type(avro) != "TIME" and len(avro.symbols) <= _SYMBOLS_MAX
        pending += [(inner, depth + 1) for inner in (*avro.members, *(field.type for field in avro.fields))]
        is_small = len(pending) <= _FIELDS_MAX and depth <= _DEPTH_MAX
        if not (is_taken and is_small) or max(map(len, (*names, *avro.symbols, ""))) > _NAME_CHARACTERS_MAX:
            return False
    return root.kind == "record"


def flat_to_json(root: AvroType, payloads: BinaryColumn, rows: _Rows) -> BinaryColumn:
    """`rows`: the payloads that begin with the id of this schema. The document of any other row is null, and so is that
    of a row that is damaged or has an unusual value."""
    scan = _FieldScan(payloads, rows)
    document = scan.value(root, rows)
    is_read = scan.column(scan.is_valid & (scan.at == scan.ends))
    with closing(_database().cursor()) as cursor:
        cursor.register("records", scan.table())
        select = f"SELECT CASE WHEN {is_read} = 1 THEN to_json({document}) END FROM records"
        try:
            _, arrays = query_arrays(cursor, select)
        except duckdb.Error:  # a string is not UTF-8
            return BinaryColumn.from_list([None] * len(rows))
    return _joined([array.child(0) for array in arrays])


@cache
def _database() -> duckdb.DuckDBPyConnection:
    """Its statements keep no rows, so nothing spills."""
    return open_database(Path(os.devnull), threads=1)


class _FieldScan:
    """`at`: the position in each record. Methods read a value in the given rows, and return its SQL."""

    def __init__(self, payloads: BinaryColumn, rows: _Rows) -> None:
        self._payloads = payloads
        self._columns: list[NDArray[Any]] = []
        self.at = payloads.bounds[:-1] + _HEADER_BYTES
        self.ends = payloads.bounds[1:]
        self.is_valid = rows.copy()

    def column(self, values: NDArray[Any]) -> str:
        self._columns.append(values if values.dtype == np.float64 else values.astype(np.int64))
        return f"c{len(self._columns) - 1}"

    def table(self) -> Any:
        bounds, data, is_present = self._payloads
        arrays = {"payload": na.c_array_from_buffers(na.large_binary(), len(is_present), [None, bounds, data])}
        for index, values in enumerate(self._columns):
            kind = na.float64() if values.dtype == np.float64 else na.int64()
            arrays[f"c{index}"] = na.c_array_from_buffers(kind, len(values), [None, values])
        schema = na.struct({name: array.schema for name, array in arrays.items()})
        return na.Array(na.c_array_from_buffers(schema, len(is_present), [None], children=arrays.values()))

    def value(self, avro: AvroType, rows: _Rows) -> str:
        kind = avro.kind
        if kind == "record":
            fields = (f"{quote_name(field.name)} := {self.value(field.type, rows)}" for field in avro.fields)
            return f"struct_pack({', '.join(fields)})"
        if kind == "union":
            index = int(avro.members[0].kind == "null")
            is_present = rows & (self._number(rows, 0, 1) == index)
            return f"CASE WHEN {self.column(is_present)} = 1 THEN {self.value(avro.members[index], is_present)} END"
        if kind == "string":
            sizes = self._number(rows, 0, len(self._payloads.data))
            first = self.at - self._payloads.bounds[:-1]
            self.at += sizes * rows
            return f"decode(payload[{self.column(first + 1)} : {self.column(first + sizes)}])"
        if kind == "enum":
            index_sql = self.column(self._number(rows, 0, len(avro.symbols) - 1) + 1)
            return f"[{', '.join(map(quote_text, avro.symbols))}][{index_sql}]"
        if kind == "boolean":
            flags = self._bytes(rows, 1)[:, 0]
            self.is_valid &= ~rows | (flags < 2)
            return f"{self.column(flags)} = 1"
        if kind == "double":
            numbers = self._bytes(rows, 8).view("<f8")[:, 0].astype(np.float64)
            self.is_valid &= ~rows | np.isfinite(numbers)
            return self.column(numbers)
        return "NULL" if kind == "null" else self._integer(avro, rows)

    def _integer(self, avro: AvroType, rows: _Rows) -> str:
        if not avro_logical_type(avro):
            limit = 1 << (31 if avro.kind == "int" else 63)
            return self.column(self._number(rows, -limit, limit - 1))
        logical = avro.properties["logicalType"]
        per_day = _UNITS_PER_DAY[logical.rpartition("-")[2]]
        number = self.column(self._number(rows, DAYS.start * per_day, DAYS.stop * per_day - 1))
        microseconds = f"{number} * {_UNITS_PER_DAY['micros'] // per_day}"
        zone = "+00:00" if logical.startswith("timestamp") else ""
        whole, exact = (
            f"strftime(make_timestamp({microseconds}), '%Y-%m-%d{time}')"
            for time in (("", "") if logical == "date" else (f"T%H:%M:%S{zone}", f"T%H:%M:%S.%f{zone}"))
        )
        return f"CASE WHEN {microseconds} % 1000000 = 0 THEN {whole} ELSE {exact} END"

    def _bytes(self, rows: _Rows, size: int) -> NDArray[np.uint8]:
        found = self._payloads.data.take(self.at[:, None] + np.arange(size), mode="clip")
        self.at += size * rows
        return found

    def _number(self, rows: _Rows, lowest: int, highest: int) -> NDArray[np.int64]:
        """A row whose number is outside the range is no longer valid, and gives 0."""
        byte = self._bytes(rows, 1)[:, 0]
        unsigned = (byte & 127).astype(np.uint64)
        longer = np.flatnonzero(rows & (byte > 127))
        for shift in range(7, 64, 7):
            byte = self._payloads.data.take(self.at[longer], mode="clip")
            self.at[longer] += 1
            unsigned[longer] |= (byte & 127).astype(np.uint64) << np.uint64(shift)
            longer = longer[byte > (127 if shift < 63 else 1)]
        numbers = (unsigned >> np.uint64(1)).astype(np.int64) ^ -(unsigned & np.uint64(1)).astype(np.int64)
        is_in_range = (numbers >= lowest) & (numbers <= highest)
        is_in_range[longer] = False
        self.is_valid &= ~rows | is_in_range
        return np.where(is_in_range, numbers, 0)


def _joined(texts: list[Any]) -> BinaryColumn:
    """From DuckDB's Arrow arrays of strings, in which no document is empty."""
    sizes, parts = [np.zeros(1, np.int64)], []
    for array in texts:
        view = array.view()
        bounds = np.asarray(view.buffer(1))[view.offset :][: len(view) + 1]
        sizes.append(np.diff(bounds))
        parts.append(np.frombuffer(view.buffer(2), np.uint8)[bounds[0] : bounds[-1]])
    all_sizes = np.concatenate(sizes)
    return BinaryColumn(np.cumsum(all_sizes), np.concatenate(parts), all_sizes[1:] > 0)
