"""Records through the decoder and the encoder of a stream or table."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from logctl.services.sql.model.continuous.plan import SqlColumn, SqlRelation
from logctl.services.sql.model.database import quote_name
from logctl.services.sql.model.formats.decoding import RowDecoder
from logctl.services.sql.model.formats.encoding import RowEncoder
from logctl.wire.record_chunk import BinaryColumn, RecordChunk


def relation_of(values: dict[str, str], keys: dict[str, str] | None = None, topic="t", **settings) -> SqlRelation:
    columns = [SqlColumn(name, kind, True) for name, kind in (keys or {}).items()]
    columns += [SqlColumn(name, kind) for name, kind in values.items()]
    return SqlRelation("S", "STREAM", topic, tuple(columns), **settings)


def chunk_of(values: Sequence[bytes | None], keys=None, *, partition: int = 0, time_ms: int = 1000) -> RecordChunk:
    count = len(values)
    return RecordChunk(
        np.full(count, partition, np.int32),
        np.arange(count, dtype=np.int64),
        np.full(count, time_ms, np.int64),
        BinaryColumn.from_list(keys or [None] * count),
        BinaryColumn.from_list(values),
    )


def decoded(database, relation: SqlRelation, values, keys=None, *, schemas=None, select: str = "", **chunk):
    """The rows, by default with the relation's columns, and the unreadable records."""
    unreadable = RowDecoder(relation, schemas).decode(database, [chunk_of(values, keys, **chunk)], "decoded")
    select = select or ", ".join(quote_name(column.name) for column in relation.columns)
    return database.execute(f"SELECT {select} FROM decoded").fetchall(), unreadable


def encoded(database, relation: SqlRelation, rows: Sequence[str], *, schemas=None, window_start_ms: int = 0):
    """The records of rows, each given as the SQL of its values."""
    columns = ", ".join(f"{quote_name(column.name)} {column.type}" for column in relation.columns)
    columns += ", ROWTIME BIGINT, _is_tombstone BOOL, WINDOWSTART BIGINT"
    database.execute(f"CREATE OR REPLACE TEMP TABLE given ({columns})")
    for row in rows:
        database.execute(f"INSERT INTO given VALUES ({row}, 1000, false, {window_start_ms})")
    return RowEncoder(relation, schemas).encode(database, "given")
