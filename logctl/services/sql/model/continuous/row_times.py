"""Finds the ROWTIME of records before a step decodes them."""

from __future__ import annotations

from typing import Final

import duckdb
import numpy as np
from numpy.typing import NDArray

from logctl.services.sql.model.continuous.event_time import NO_TIME
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.formats.decoding import LATEST_TIME_MS, RowDecoder
from logctl.services.sql.model.schemas import SqlSchemas
from logctl.wire.record_chunk import RecordChunk

_FORMATS_WITH_NAMES: Final = ("JSON", "JSON_SR", "AVRO", "PROTOBUF")
"""The other formats find a column by its position, so all their columns are decoded."""


class RowTimes:
    def __init__(
        self, database: duckdb.DuckDBPyConnection, relation: SqlRelation, schemas: SqlSchemas | None, mask: str | None
    ) -> None:
        self._database = database
        self._needs_key = relation.kind == "TABLE"
        time_columns = tuple(column for column in relation.value_columns if column.name == relation.timestamp_column)
        if time_columns and relation.value_format in _FORMATS_WITH_NAMES:
            relation = relation._replace(columns=relation.key_columns + time_columns, header_columns=())
        self._decoder = None if relation.timestamp_column is None else RowDecoder(relation, schemas, mask)

    def read(self, chunk: RecordChunk) -> NDArray[np.int64]:
        """Return each record's ROWTIME, or NO_TIME if it has no valid time or lacks the key of a table."""
        times_ms = chunk.timestamps_ms
        if self._decoder is not None:
            numbered = chunk._replace(offsets=np.arange(chunk.rows, dtype=np.int64))
            self._decoder.decode(self._database, [numbered], "fetched_times")
            columns = self._database.execute("SELECT ROWOFFSET, ROWTIME FROM fetched_times").fetchnumpy()
            times_ms = np.full(chunk.rows, NO_TIME, np.int64)
            times_ms[np.asarray(columns["ROWOFFSET"])] = columns["ROWTIME"]
        is_valid = (times_ms >= 0) & (times_ms <= LATEST_TIME_MS)
        return np.where(is_valid & chunk.keys.is_present if self._needs_key else is_valid, times_ms, NO_TIME)
