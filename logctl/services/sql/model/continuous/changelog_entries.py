"""The bytes of a changelog's entries, and the state that a series of entries gives.

An entry is one Zstandard frame with

    4 bytes    the length of the header, big-endian
    header     JSON: `EntryHeader`
    removed    the ids of the removed rows in ascending order, each as the difference from the id before (int64, little)
    pieces     rows of the state tables with their ids, each piece as an Arrow IPC stream without an end mark

Arrow holds every type of KSQL exactly, at any depth, and HUGEINT and BIGNUM too. It does not hold UHUGEINT, BIT, ENUM.
"""

from __future__ import annotations

import io
import json
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, Final, NamedTuple

import cramjam
import duckdb
import nanoarrow as na
import numpy as np
from nanoarrow import ipc
from numpy.typing import NDArray

from logctl.services.sql.model.continuous.event_time import EventTime
from logctl.services.sql.model.continuous.state_changes import ROW_ID, StateChanges
from logctl.services.sql.model.duckdb_faults import DuckDbFault

_ID_TYPE: Final = "<i8"
_INSERT_BYTES: Final = 4 << 20
"""Of the pieces that one statement restores."""


class RowsPiece(NamedTuple):
    """The rows of `table` with ids from `first_id` and below `end_id`. `is_copy`: part of a snapshot, not new rows."""

    table: str
    is_copy: bool
    first_id: int
    end_id: int
    data: bytes


class EntryHeader(NamedTuple):
    """`table_rows` and the event time are as after the step. `snapshot_step`: the step at which the snapshot began that
    the copies belong to. `pieces`: as `RowsPiece`, with the length of the data."""

    stream_times_ms: dict[str, list[tuple[int, int]]]
    watermark_ms: int
    table_rows: dict[str, int]
    snapshot_step: int | None
    removed_count: int
    pieces: list[tuple[str, bool, int, int, int]]


class StateMismatch(ValueError):
    """The entries do not give the state that the query had."""


def read_piece(
    database: duckdb.DuckDBPyConnection, changes: StateChanges, table: str, ids: range, *, is_copy: bool
) -> RowsPiece:
    condition = f"{ROW_ID} >= {ids.start} AND {ROW_ID} < {ids.stop}"
    rows = database.sql(f"SELECT {ROW_ID}, {changes.tables[table].columns} FROM {table} WHERE {condition}")
    data = io.BytesIO()
    writer = ipc.StreamWriter.from_writable(data)
    try:
        writer.write_stream(rows.__arrow_c_stream__())
    except RuntimeError as error:  # nanoarrow's, with DuckDB's message
        is_memory = DuckDbFault.OUT_OF_MEMORY.found_in(error)
        raise (duckdb.OutOfMemoryException if is_memory else duckdb.InvalidInputException)(str(error)) from None
    finally:
        writer.release()
    return RowsPiece(table, is_copy, ids.start, ids.stop, data.getvalue())


def encode_entry(
    time: EventTime,
    table_rows: dict[str, int],
    snapshot_step: int | None,
    removed_ids: NDArray[np.int64],
    pieces: Sequence[RowsPiece],
) -> tuple[bytes, int]:
    """Return the entry, and its size before compression."""
    times_ms = {side: list(times.items()) for side, times in time.stream_times_ms.items()}
    listed = [(*piece[:4], len(piece.data)) for piece in pieces]
    fields = EntryHeader(times_ms, time.watermark_ms, table_rows, snapshot_step, len(removed_ids), listed)._asdict()
    header = json.dumps(fields, separators=(",", ":")).encode()
    differences = np.diff(np.sort(removed_ids), prepend=0).astype(_ID_TYPE).tobytes()
    plain = b"".join([len(header).to_bytes(4, "big"), header, differences, *(piece.data for piece in pieces)])
    return bytes(cramjam.zstd.compress(plain, 1)), len(plain)


def _decode_entry(entry: bytes) -> tuple[EntryHeader, NDArray[np.int64], Iterator[RowsPiece]]:
    plain = memoryview(cramjam.zstd.decompress(entry))
    start = 4 + int.from_bytes(plain[:4], "big")
    header = EntryHeader(**json.loads(bytes(plain[4:start])))
    differences = np.frombuffer(plain, _ID_TYPE, header.removed_count, start)

    def pieces(position: int) -> Iterator[RowsPiece]:
        for table, is_copy, first_id, end_id, size_bytes in header.pieces:
            yield RowsPiece(table, is_copy, first_id, end_id, bytes(plain[position : position + size_bytes]))
            position += size_bytes

    return header, np.cumsum(differences), pieces(start + differences.nbytes)


def restore_state(
    database: duckdb.DuckDBPyConnection,
    changes: StateChanges,
    entries: Callable[[], Iterable[bytes]],
    snapshot_step: int,
) -> None:
    """Fill empty state tables and set the event time, outside of a transaction. Raises StateMismatch.

    `entries` gives the verified entries from `snapshot_step` on, and is called three times. Only the ids of the removed
    rows are held in memory. The copies come first, so that the tables are in the order of their ids."""
    removed_parts = []
    for entry in entries():
        last, removed_ids, _ = _decode_entry(entry)
        removed_parts.append(removed_ids)
    if unknown := last.table_rows.keys() - changes.tables.keys():
        raise StateMismatch(f"it has the state table {min(unknown)}, which this logctl does not have for the query")
    loader = _PieceLoader(database, changes, np.sort(np.concatenate(removed_parts)))
    del removed_parts
    for wants_copies in (True, False):
        for header, _, pieces in map(_decode_entry, entries()):
            if header.snapshot_step == snapshot_step or not wants_copies:
                for piece in pieces:
                    if piece.is_copy == wants_copies:
                        loader.add(piece)
    for table, state in changes.tables.items():
        loader.flush(table)
        if (count := state.count()) != (expected := last.table_rows.get(table, 0)):
            raise StateMismatch(f"it gives {count:,} rows of the state table {table}, which had {expected:,} rows")
    EventTime({side: dict(pairs) for side, pairs in last.stream_times_ms.items()}, last.watermark_ms).store(database)


class _ArrowSource:
    """For `database.register`, which may ask for the stream several times."""

    def __init__(self, open_stream: Callable[[], Any]) -> None:
        self._open_stream = open_stream

    def __arrow_c_stream__(self, requested_schema: object = None) -> Any:
        return self._open_stream().__arrow_c_stream__()


def _schema_bytes(stream: bytes) -> int:
    """Return the length of the first message of an IPC stream: a mark, a length, and the schema."""
    return 8 + int.from_bytes(stream[4:8], "little")


class _PieceLoader:
    """Inserts the rows that were not removed later. Most pieces are small, so a statement takes many."""

    def __init__(
        self, database: duckdb.DuckDBPyConnection, changes: StateChanges, removed_ids: NDArray[np.int64]
    ) -> None:
        self._database = database
        self._changes = changes
        self._removed_ids = removed_ids
        self._waiting: dict[str, list[RowsPiece]] = {table: [] for table in changes.tables}
        self._waiting_bytes = dict.fromkeys(changes.tables, 0)

    def add(self, piece: RowsPiece) -> None:
        waiting, schema = self._waiting[piece.table], piece.data[: _schema_bytes(piece.data)]
        if waiting and (self._waiting_bytes[piece.table] >= _INSERT_BYTES or not waiting[0].data.startswith(schema)):
            self.flush(piece.table)
        waiting.append(piece)
        self._changes.next_row_id = max(self._changes.next_row_id, piece.end_id)
        self._waiting_bytes[piece.table] += len(piece.data)

    def flush(self, table: str) -> None:
        if not (waiting := self._waiting[table]):
            return
        start = _schema_bytes(waiting[0].data)
        stream = b"".join([waiting[0].data[:start], *(piece.data[start:] for piece in waiting)])
        first, end = np.searchsorted(self._removed_ids, [waiting[0].first_id, waiting[-1].end_id]).tolist()
        ids = na.c_array_from_buffers(na.int64(), end - first, [None, self._removed_ids[first:end]])
        removed = na.c_array_from_buffers(na.struct({ROW_ID: na.int64()}), end - first, [None], children=[ids])
        self._database.register("logged_rows", _ArrowSource(lambda: ipc.InputStream.from_readable(io.BytesIO(stream))))
        self._database.register("removed_rows", _ArrowSource(lambda: na.c_array_stream(removed)))
        # Unlike an anti join, whose sides DuckDB may swap, a filter keeps the order of the rows.
        self._changes.tables[table].restore(f"(FROM logged_rows WHERE {ROW_ID} NOT IN (FROM removed_rows))")
        self._database.unregister("logged_rows")
        self._database.unregister("removed_rows")
        waiting.clear()
        self._waiting_bytes[table] = 0
