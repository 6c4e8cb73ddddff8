"""Decodes the new records of one input and gives each row its place in time.

The stages of a step pass rows with these columns:

    l, r           structs with the columns of the source and the joined relation, so that `l."NAME"` finds a field
    _time_ms       ROWTIME
    _arrival_ms    the higher of the partition's stream time and the watermark when the record was read; only the
                   watermark for a record that a query has written. With time for each partition, the watermark counts
                   only up to the partition's stream time
    _order         stream time, partition, offset: follows the offsets of a partition, and merges partitions by time
    _is_tombstone  the record's value is null
    _key           only for a table: identifies the row
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from logctl.services.sql.model.continuous.event_time import EventTime
from logctl.services.sql.model.continuous.output import passes_key_on
from logctl.services.sql.model.continuous.plan import QueryPlan, SqlRelation
from logctl.services.sql.model.continuous.step_tables import StepTables
from logctl.services.sql.model.database import quote_name
from logctl.services.sql.model.formats.decoding import RECORD_TIME, RowDecoder
from logctl.services.sql.model.schemas import SqlSchemas
from logctl.wire.record_chunk import RecordChunk

ORDER_TYPE: Final = "STRUCT(t BIGINT, p INTEGER, o BIGINT)"


class FirstUnreadable(NamedTuple):
    topic: str
    partition: int
    offset: int
    reason: str


class LoadedInput(NamedTuple):
    records: int = 0
    rows: int = 0
    unreadable: int = 0
    first_unreadable: FirstUnreadable | None = None


class QueryInput:
    """`side`: a key of `plan.sides`. After `load`, `table` has the new rows. `order_shift` is added to the offset in
    `_order`."""

    def __init__(
        self,
        tables: StepTables,
        plan: QueryPlan,
        side: str,
        schemas: SqlSchemas | None,
        mask: str | None,
        order_shift: int,
    ) -> None:
        self._order_shift = order_shift
        self.side = side
        self.relation = plan.sides[side]
        self._tables = tables
        self._decoder = RowDecoder(self.relation, schemas, mask)
        self._fields = _used_fields(plan, self.relation)
        self._key_fields = _key_fields(self.relation)
        self.written_ms = f"{side}.{quote_name(RECORD_TIME)}" if RECORD_TIME in self._fields else None
        """The SQL for a row's record timestamp, if a join needs it."""
        self.row_type = _struct_type(self._fields)
        self.key_type = _struct_type(self._key_fields)
        self._condition = "_key IS NOT NULL" if self.relation.kind == "TABLE" else "true"
        self._has_partition_time = plan.has_partition_time
        self.table = f"step_input_{side}"

    def load(
        self, chunks: Sequence[RecordChunk], time: EventTime, derived_offsets: Mapping[tuple[str, int], int]
    ) -> LoadedInput:
        """Also advances the stream times. A table's records without a key are left out and count as failed."""
        records = sum(chunk.rows for chunk in chunks)
        if not records:
            return LoadedInput()
        view = f"step_decoded_{self.side}"
        unreadable = self._decoder.decode(self._tables.database, chunks, view, with_record_time=bool(self.written_ms))
        times_ms = time.stream_times_ms.setdefault(self.side, {})
        derived = {number: at for (topic, number), at in derived_offsets.items() if topic == self.relation.topic}
        rows = self._tables.fill(self.table, self._query(times_ms, time.watermark_ms, derived))
        self._tables.failed_rows += records - unreadable.count - rows
        highest = f"SELECT ROWPARTITION, max(ROWTIME) FROM {view} WHERE {self._condition} GROUP BY 1"
        for partition, time_ms in self._tables.database.execute(highest).fetchall():
            times_ms[partition] = max(time_ms, times_ms.get(partition, time_ms))
        if not unreadable.count:
            return LoadedInput(records, rows)
        first = FirstUnreadable(self.relation.topic, unreadable.partition, unreadable.offset, unreadable.reason)
        return LoadedInput(records, rows, unreadable.count, first)

    def _query(self, times_ms: dict[int, int], watermark_ms: int, derived_offsets: dict[int, int]) -> str:
        before = f"{by_partition(times_ms)}[ROWPARTITION]"
        running = "max(ROWTIME) OVER (PARTITION BY ROWPARTITION ORDER BY ROWOFFSET ROWS UNBOUNDED PRECEDING)"
        offset = f"ROWOFFSET + {self._order_shift}"
        columns = [f"{{'t': greatest({before}, {running}), 'p': ROWPARTITION, 'o': {offset}}} AS _order"]
        if self.relation.kind == "TABLE":
            columns.append(f"{_struct(self._key_fields)} AS _key")
        closed = f"least({watermark_ms}, _order.t)" if self._has_partition_time else str(watermark_ms)
        arrival = f"greatest(_order.t, {closed})"
        if derived_offsets:
            is_derived = f"_order.o - {self._order_shift} >= {by_partition(derived_offsets)}[_order.p]"
            arrival = f"CASE WHEN {is_derived} THEN {closed} ELSE {arrival} END"
        return f"SELECT *, {arrival} AS _arrival_ms FROM {self._decoded(*columns)}"

    def _decoded(self, *more_columns: str) -> str:
        columns = [f"{_struct(self._fields)} AS {self.side}", "_is_tombstone", "ROWTIME AS _time_ms", *more_columns]
        return f"(SELECT {', '.join(columns)} FROM step_decoded_{self.side} AS decoded WHERE {self._condition})"


def by_partition(numbers: dict[int, int]) -> str:
    """Return the SQL of a map with a number for each partition."""
    return f"MAP({list(numbers)}::INTEGER[], {list(numbers.values())}::BIGINT[])"


def _needs_record_time(plan: QueryPlan) -> bool:
    """Return whether a stream meets a table's current row, and ROWTIME does not show when each record was written."""
    has_lookup = plan.source.kind == "STREAM" and any(
        join.right.kind == "TABLE" and not join.is_as_of for join in plan.joins
    )
    return has_lookup and any(relation.timestamp_column is not None for relation in plan.inputs)


def _used_fields(plan: QueryPlan, relation: SqlRelation) -> dict[str, str]:
    """Leaves out the columns whose names occur in no expression: joins keep these fields in the state."""
    expressions = [
        *plan.outputs,
        *plan.exploded,
        *plan.group_by,
        plan.where,
        *(call.argument for call in plan.aggregates),
    ]
    expressions += [key for join in plan.joins for key in (join.left_key, join.right_key)]
    text = " ".join(expression.sql for expression in expressions if expression is not None)
    fields = {"ROWTIME": "BIGINT"} | ({"_key": "BLOB"} if passes_key_on(plan) else {})
    optional = {"ROWPARTITION": "INTEGER", "ROWOFFSET": "BIGINT"} | {c.name: c.type for c in relation.columns}
    if _needs_record_time(plan):
        fields[RECORD_TIME] = "BIGINT"
    if relation.is_windowed:
        fields |= {"WINDOWSTART": "BIGINT", "WINDOWEND": "BIGINT"}
    return fields | {name: field_type for name, field_type in optional.items() if quote_name(name)[1:-1] in text}


def _key_fields(relation: SqlRelation) -> dict[str, str]:
    fields = {column.name: column.type for column in relation.key_columns}
    if not fields:
        return {"_key": "BLOB"}
    if relation.has_sessions:
        return fields | {"WINDOWSTART": "BIGINT", "WINDOWEND": "BIGINT"}
    return fields | {"WINDOWSTART": "BIGINT"} if relation.is_windowed else fields


def _struct(fields: dict[str, str]) -> str:
    values = (f"{quote_name(name)} := decoded.{quote_name(name)}" for name in fields)
    return f"struct_pack({', '.join(values)})"


def _struct_type(fields: dict[str, str]) -> str:
    return f"STRUCT({', '.join(f'{quote_name(name)} {field_type}' for name, field_type in fields.items())})"
