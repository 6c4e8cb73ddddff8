"""The plan of a continuous query as statements of Flink SQL. Each stage of the plan is a subquery.

Flink drops late records by a watermark that it emits now and then, so its result would depend on timing. Here each row
carries the stream time of its partition, and a condition drops late rows as logctl's own engine does. Flink's watermark
is never ahead of that; it only closes windows and expires state.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from sqlglot import exp

from logctl.services.sql.model.continuous.output import passes_key_on
from logctl.services.sql.model.continuous.plan import (
    AggregateCall,
    QueryPlan,
    SqlExpression,
    SqlRelation,
    StreamJoin,
    TimeWindow,
)
from logctl.services.sql.model.flink.connection import FlinkConnection
from logctl.services.sql.model.flink.known_parts import refuse_unknown_parts
from logctl.services.sql.model.flink.ksql_expressions import KsqlTranslator
from logctl.services.sql.model.flink.results import as_text
from logctl.services.sql.model.flink.sinks import (
    SINK_TABLE,
    key_value,
    must_merge_updates,
    sink_definition,
    sink_values,
)
from logctl.services.sql.model.flink.sources import KEY_FIELD, VALUE_FIELD, FlinkSource, TopicReading, declared_time_ms
from logctl.services.sql.model.flink.syntax import cast, epoch_ms, interval, to_stored, unsupported
from logctl.services.sql.model.ksql import type_rules
from logctl.services.sql.model.ksql.rules import FIRST_VERSION

COMMON_SETTINGS: Final = {
    "table.local-time-zone": "UTC",
    "table.dml-sync": "false",
    "table.exec.legacy-cast-behaviour": "DISABLED",
}
_STREAMING_SETTINGS: Final = {
    **COMMON_SETTINGS,
    "execution.runtime-mode": "streaming",
    "table.exec.source.idle-timeout": "15s",
    "table.exec.state.ttl": "0",
    "table.exec.sink.upsert-materialize": "NONE",
    "table.exec.sink.not-null-enforcer": "DROP",
}
_EACH_CHANGE: Final = {"table.exec.emit.early-fire.enabled": "true", "table.exec.emit.early-fire.delay": "0ms"}
_MINI_BATCHES: Final = {
    "table.exec.mini-batch.enabled": "true",
    "table.exec.mini-batch.allow-latency": "200ms",
    "table.exec.mini-batch.size": "20000",
}
_RENAMED_AGGREGATES: Final = {"EARLIEST_BY_OFFSET": "FIRST_VALUE", "LATEST_BY_OFFSET": "LAST_VALUE"}


class FlinkProgram(NamedTuple):
    """A session with these `settings` runs the `definitions`, and then `statement`. Definitions can hold secrets."""

    settings: dict[str, str]
    definitions: list[str]
    statement: str


def insert_program(
    plan: QueryPlan,
    readings: Mapping[str, TopicReading],
    connection: FlinkConnection,
    transactional_prefix: str,
    *,
    merges_updates: bool = False,
) -> FlinkProgram:
    """Writes the result to the sink. `readings`: by topic. Raises UsageError."""
    stages = _QueryStages(plan, readings)
    outputs = stages.outputs()
    time_ms = _sink_time_ms(plan.sink, outputs) if plan.sets_timestamps else stages.time_ms()
    values = sink_values(plan.sink, outputs, time_ms, "window_ms", stages.has_key())
    rows = f"{', '.join(values)}\nFROM {stages.rows()}"
    if plan.sets_timestamps:  # a row without a valid time is left out
        names = ", ".join(f"v{number}" for number in range(len(values)))
        rows = f"{names} FROM (SELECT {time_ms}, {rows}) AS timed(time_ms, {names}) WHERE time_ms >= 0"
    statement = f"INSERT INTO {SINK_TABLE}\nSELECT {rows}"
    merges_updates = merges_updates or must_merge_updates(plan)
    sink = sink_definition(
        plan.sink, time_ms is not None, transactional_prefix, connection.options(), merges_updates=merges_updates
    )
    settings = {
        **stages.settings(merges_updates),
        "execution.checkpointing.interval": "1s",
        "execution.attached": "false",
    }
    settings["execution.checkpointing.mode"] = "EXACTLY_ONCE"
    return FlinkProgram(settings, [*stages.definitions(connection), sink], statement)


def _sink_time_ms(sink: SqlRelation, outputs: Sequence[str]) -> str:
    number = [column.name for column in sink.columns].index(sink.timestamp_column or "")
    return declared_time_ms(outputs[number], sink.columns[number].type, sink.timestamp_format)


def select_program(
    plan: QueryPlan, readings: Mapping[str, TopicReading], connection: FlinkConnection, *, merges_updates: bool = False
) -> FlinkProgram:
    """Gives the rows that `FlinkChangelog` reads. Raises UsageError."""
    stages = _QueryStages(plan, readings)
    values = [as_text(sql, column.type) for sql, column in zip(stages.outputs(), plan.sink.columns, strict=True)]
    values += stages.identity()
    named = ", ".join(f"{sql} AS c{number}" for number, sql in enumerate(values))
    statement = f"SELECT {named}\nFROM {stages.rows()}"
    settings = {**stages.settings(merges_updates or plan.source.kind == "TABLE"), "restart-strategy.type": "none"}
    return FlinkProgram(settings, stages.definitions(connection), statement)


def refuse_idle_wait(idle_wait_ms: int | None) -> None:
    """Raise UsageError if a query for Flink has set how long it waits for a silent partition."""
    if idle_wait_ms is not None:
        raise unsupported("the property 'max.task.idle.ms'", "UNSET the property")


def _check_joins(plan: QueryPlan) -> None:
    """Raise UsageError for the joins that are not translated."""
    if not plan.joins:
        return
    join, *more = plan.joins
    if more:
        raise unsupported("a join of more than two inputs", "join two inputs in one query, and its result in the next")
    if plan.source.kind == "TABLE":
        raise unsupported("a join of two tables")
    if join.right.window_size_ms is not None:
        raise unsupported("a join of windowed keys")
    if join.right.kind == "STREAM" and plan.window is not None:
        hint = "join the streams in one query, and aggregate its result in a second query"
        raise unsupported("a window over a join of two streams", hint)


def join_warnings(plan: QueryPlan) -> list[str]:
    """Return how the plan's joins differ on Flink. They are not refused, because earlier releases ran them."""
    warnings = []
    for join in plan.joins:
        if join.right.kind == "TABLE" and not join.is_as_of:
            warnings.append(
                "on Flink, a record meets only the table's row as of the record's ROWTIME, and no row that is newer; "
                "write ASOF JOIN to confirm that, or leave out --engine flink"
            )
        elif join.kind != "INNER" and not join.has_grace:
            warnings.append(
                f"on Flink, {join.kind} JOIN writes a record without a partner only after its range, and drops records "
                "that are out of order by more; add GRACE PERIOD, or leave out --engine flink"
            )
    return warnings


class _QueryStages:
    """Each stage passes on only the columns that were asked for, so `rows` and then `definitions` come last."""

    def __init__(self, plan: QueryPlan, readings: Mapping[str, TopicReading]) -> None:
        refuse_unknown_parts(plan)
        _check_joins(plan)
        self._plan = plan
        self._readings = readings
        self._joins_table = bool(plan.joins) and plan.joins[0].right.kind == "TABLE"
        self._sources: dict[str, FlinkSource] = {}
        for side, relation in zip("lr", plan.inputs, strict=False):
            reading, as_versions = readings.get(relation.topic, TopicReading()), side == "r" and self._joins_table
            self._sources[side] = FlinkSource(f"source_{side}", relation, reading, as_versions=as_versions)
        self._views: list[str] = []
        self._selected: dict[str, dict[str, str]] = {"l": {}, "r": {}}
        self._is_grouped = bool(plan.group_by or plan.aggregates)
        self._translator = KsqlTranslator(self._column)

    def settings(self, merges_updates: bool) -> dict[str, str]:
        plan = self._plan
        if plan.window is not None:
            return _STREAMING_SETTINGS | ({} if plan.emit_final else _EACH_CHANGE)
        return _STREAMING_SETTINGS | (_MINI_BATCHES if merges_updates and self._is_grouped and not plan.joins else {})

    def outputs(self) -> list[str]:
        pairs = zip(self._plan.outputs, self._plan.sink.columns, strict=True)
        return [cast(self._sql(output), column.type) for output, column in pairs]

    def time_ms(self) -> str | None:
        """ROWTIME of a result row. An aggregate over a table would need every row's time in its state."""
        if self._is_grouped:
            return "time_ms" if self._plan.source.kind == "STREAM" else None
        return self._row_time_ms()

    def identity(self) -> list[str]:
        """Texts that are equal for the versions of one result row."""
        if self._is_grouped:
            groups = [as_text(f"g{number}", group.type) for number, group in enumerate(self._plan.group_by)]
            return groups + ([] if self._plan.window is None else ["CAST(window_ms AS STRING)"])
        columns = self._plan.source.key_columns if self._plan.source.kind == "TABLE" else ()
        return [as_text(self._source_column("l", column.name), column.type) for column in columns]

    def has_key(self) -> str | None:
        """Return the condition for a result with a key, if the key's columns do not show that."""
        is_needed = passes_key_on(self._plan) and self._plan.sink.version != FIRST_VERSION
        return self._select("l", f"{self._sources['l'].key()} IS NOT NULL") if is_needed else None

    def rows(self) -> str:
        """The text after FROM for the outputs."""
        if self._is_grouped:
            return self._groups()
        return self._exploded() if self._plan.exploded else self._filtered()

    def definitions(self, connection: FlinkConnection) -> list[str]:
        return [source.definition(connection.options()) for source in self._sources.values()] + self._views

    # -- columns -------------------------------------------------------------------------------------------------------

    def _sql(self, expression: SqlExpression) -> str:
        if expression.tree is None:
            raise unsupported("an expression of this query")
        return self._translator.sql(expression.tree)

    def _column(self, column: exp.Column) -> str:
        if column.table:
            return self._source_column(column.table, column.name)
        size_ms = self._plan.window.size_ms if self._plan.window else 0
        return {"WINDOWSTART": "window_ms", "WINDOWEND": f"(window_ms + {size_ms})"}.get(column.name, column.name)

    def _source_column(self, side: str, name: str) -> str:
        sql = self._sources[side].column(name)
        if side == "r" and self._joins_table:
            sql = f"CASE WHEN {VALUE_FIELD} IS NOT NULL THEN {sql} END"
        return self._select(side, sql)

    def _select(self, side: str, sql: str) -> str:
        selected = self._selected[side]
        return selected.setdefault(sql, f"_logctl_{side}{len(selected)}")

    def _row_time_ms(self) -> str:
        left = self._source_column("l", "ROWTIME")
        if not self._plan.joins or self._joins_table:
            return left
        right = self._source_column("r", "ROWTIME")
        return f"GREATEST(COALESCE({left}, {right}), COALESCE({right}, {left}))"

    def _stream_time_ms(self, side: str) -> str:
        source = self._sources[side]
        rows = f"PARTITION BY {source.metadata('partition')} ORDER BY {source.processing_time()}"
        frame = "ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW"
        return self._select(side, f"MAX({source.column('ROWTIME')}) OVER ({rows} {frame})")

    # -- stages --------------------------------------------------------------------------------------------------------

    def _input(self, side: str) -> str:
        source = self._sources[side]
        columns = ", ".join(f"{sql} AS {name}" for sql, name in self._selected[side].items()) or "1 AS _logctl_one"
        has_own_time = source.relation.timestamp_column is not None and source.relation.kind == "STREAM"
        where = f" WHERE {source.column('ROWTIME')} >= 0" if has_own_time else ""
        return f"(SELECT {columns} FROM {source.name}{where})"

    def _filtered(self, *conditions: str) -> str:
        plan = self._plan
        conditions += () if plan.where is None else (self._sql(plan.where),)
        if not plan.joins:
            rows = self._input("l")
        elif self._joins_table:
            conditions += (self._select("r", f"{VALUE_FIELD} IS NOT NULL"),) if plan.joins[0].kind == "INNER" else ()
            rows = self._table_join(plan.joins[0])
        else:
            rows = self._stream_join(plan.joins[0])
        return rows + (f"\nWHERE {' AND '.join(conditions)}" if conditions else "")

    def _exploded(self) -> str:
        """Flink's UNNEST drops a struct that is null, so the elements are read by their positions."""
        if any(array.tree is None for array in self._plan.exploded):
            raise unsupported("CUBE_EXPLODE")
        arrays = {f"_logctl_array{number}": self._sql(array) for number, array in enumerate(self._plan.exploded)}
        lengths = [f"COALESCE(CARDINALITY({sql}), 0)" for sql in arrays.values()]
        named = ", ".join(f"{sql} AS {name}" for name, sql in arrays.items())
        places = f"SPLIT(REPEAT('x', GREATEST(0, {', '.join(lengths)})), '') AS _logctl_places"
        elements = ", ".join(f"{name}[_logctl_position] AS e{number}" for number, name in enumerate(arrays))
        return (
            f"(SELECT *, {elements} FROM (SELECT *, {named}, {places} FROM {self._filtered()})\n"
            "CROSS JOIN UNNEST(_logctl_places) WITH ORDINALITY AS places (_logctl_place, _logctl_position))"
        )

    def _left_event_time(self) -> str:
        """A window closes at its end plus grace; Flink fires it when the watermark is 1 ms before its end."""
        delay_ms = 0 if self._plan.window is None else self._plan.window.grace_ms + 1
        return self._select("l", self._sources["l"].event_time(delay_ms))

    def _table_join(self, join: StreamJoin) -> str:
        table, key_columns = self._sources["r"], join.right.key_columns
        tree = join.right_key.tree
        if len(key_columns) != 1 or not isinstance(tree, exp.Column) or tree.name != key_columns[0].name:
            raise unsupported(f"a join with table {join.right.name} on anything but a single-column primary key")
        if join.left_key.type != key_columns[0].type or join.right_key.type != key_columns[0].type:
            hint = "cast the stream's join key to the type of the table's primary key"
            raise unsupported(f"a join with table {join.right.name} on keys of different types", hint)
        version_time, columns = table.event_time(1), [f"{sql} AS {name}" for sql, name in self._selected["r"].items()]
        self._views.append(
            f"CREATE TEMPORARY VIEW versions AS SELECT {', '.join([KEY_FIELD, version_time, *columns])} FROM ("
            f"SELECT *, ROW_NUMBER() OVER (PARTITION BY {KEY_FIELD} ORDER BY {version_time} DESC) AS _logctl_rank "
            f"FROM {table.name} WHERE {KEY_FIELD} IS NOT NULL "
            f"AND ({VALUE_FIELD} IS NULL OR {VALUE_FIELD} IS JSON OBJECT)) WHERE _logctl_rank = 1"
        )
        # Flink wants a plain column on either side of the condition.
        direct = KsqlTranslator(lambda column: self._sources["l"].column(column.name))
        assert join.left_key.tree is not None
        stored = to_stored(direct.sql(join.left_key.tree), join.left_key.type)
        key, time = self._select("l", key_value(join.right, [stored])), self._left_event_time()
        return (
            f"{self._input('l')} AS l\n{join.kind} JOIN versions FOR SYSTEM_TIME AS OF l.{time} AS r "
            f"ON l.{key} = r.{KEY_FIELD}"
        )

    def _stream_join(self, join: StreamJoin) -> str:
        """Conditions on the arrival times decide whether two rows match. Flink's watermark is far enough behind to keep
        both rows until then."""
        kept_ms = join.before_ms + join.after_ms + join.grace_ms
        delay_ms = (join.grace_ms if join.drops_expired else kept_ms) + 1
        left, right = (self._select(side, self._sources[side].event_time(delay_ms)) for side in "lr")
        time = {side: self._source_column(side, "ROWTIME") for side in "lr"}
        arrival = {side: self._stream_time_ms(side) for side in "lr"}
        conditions = [
            f"{self._sql(join.left_key)} = {self._sql(join.right_key)}",
            f"{right} BETWEEN {left} - {interval(join.before_ms)} AND {left} + {interval(join.after_ms)}",
        ]
        filters = {"l": "", "r": ""}
        if join.drops_expired:
            for side, other, reach_ms in (("l", "r", join.after_ms), ("r", "l", join.before_ms)):
                filters[side] = f" WHERE {arrival[side]} <= {time[side]} + {reach_ms + join.grace_ms}"
                conditions.append(f"{arrival[other]} <= {time[side]} + {reach_ms + join.grace_ms}")
        else:
            firsts = (
                f"({arrival[first]} <= {arrival[last]} AND {arrival[last]} <= {time[first]} + {kept_ms})"
                for first, last in ("lr", "rl")
            )
            conditions.append(f"({' OR '.join(firsts)})")
        inputs = [f"(SELECT * FROM {self._input(side)}{filters[side]}) AS {side}" for side in "lr"]
        return f"{inputs[0]}\n{join.kind} JOIN {inputs[1]} ON {' AND '.join(conditions)}"

    def _group_values(self) -> dict[str, str]:
        return {f"g{number}": cast(self._sql(group), group.type) for number, group in enumerate(self._plan.group_by)}

    def _grouped_rows(self, columns: Mapping[str, str]) -> str:
        """A query for the columns of each row that belongs to a group."""
        conditions = [f"{sql} IS NOT NULL" for sql in self._group_values().values()]
        named = ", ".join(f"{sql} AS {name}" for name, sql in columns.items()) or "1 AS v"
        return f"SELECT {named}\nFROM {self._filtered(*conditions)}"

    def _past_groups(self, arguments: Mapping[str, SqlExpression]) -> str:
        """A query with a row of null arguments for each group that the table has ever had. Flink deletes a group
        without rows, and these rows are never retracted: they come from reading the table's topic as a stream."""
        plan = self._plan._replace(source=self._plan.source._replace(kind="STREAM", timestamp_column=None))
        reading = self._readings.get(plan.source.topic, TopicReading())._replace(group_id=None)
        stream = _QueryStages(plan, {plan.source.topic: reading})
        self._sources["past"] = stream._sources["l"]
        self._sources["past"].name = "source_past"
        groups = stream._group_values()
        nulls = (f"{cast('NULL', argument.type)} AS {name}" for name, argument in arguments.items())
        distinct = f"SELECT DISTINCT * FROM ({stream._grouped_rows(groups)})"
        return f"SELECT {', '.join([*groups, *nulls])} FROM ({distinct})"

    def _groups(self) -> str:
        plan = self._plan
        groups = self._group_values()
        results, arguments = list(groups), {}
        for number, call in enumerate(plan.aggregates):
            if plan.keeps_empty_groups and call.argument is None:
                call = call._replace(argument=SqlExpression("1", "INTEGER"))
            if call.argument is not None:
                arguments[f"v{number}"] = call.argument
            results.append(f"{_aggregate(call, f'v{number}')} AS a{number}")
        inputs = groups | {name: cast(self._sql(a) if a.tree else a.sql, a.type) for name, a in arguments.items()}
        if plan.source.kind == "STREAM":
            inputs["row_ms"] = self._row_time_ms()
            results.append("MAX(row_ms) AS time_ms")
        if plan.window is not None:
            inputs |= {"event_time": self._left_event_time(), "stream_ms": self._stream_time_ms("l")}
        rows = self._grouped_rows(inputs)
        rows = f"({rows}\nUNION ALL {self._past_groups(arguments)})" if plan.keeps_empty_groups else f"({rows})"
        keys = list(groups)
        if plan.window is not None:
            rows = _windowed(rows, list(inputs), plan.window)
            keys += ["window_ms", f"TUMBLE(window_time, {interval(1)})"]
            results.append("window_ms")
        grouped = f"(SELECT {', '.join(results)}\nFROM {rows}" + (f"\nGROUP BY {', '.join(keys)})" if keys else ")")
        return grouped if plan.having is None else f"{grouped}\nWHERE {self._sql(plan.having)}"


def _windowed(rows: str, names: list[str], window: TimeWindow) -> str:
    """A row for each window that the row is not late for. Its `window_time` is the window's last millisecond, so a
    group window of 1 ms ends with the window. Only group windows can emit changes and still free their state."""
    sizes = f"{interval(window.advance_ms)}, {interval(window.size_ms)}"
    kept = ", ".join(name for name in names if name != "event_time")
    start_ms = epoch_ms("window_start")
    return (
        f"(SELECT {kept}, window_time, {start_ms} AS window_ms FROM TABLE(HOP({rows}, DESCRIPTOR(event_time), {sizes}))"
        f"\nWHERE {start_ms} >= 0 AND stream_ms < {start_ms} + {window.size_ms + window.grace_ms})"
    )


def _aggregate(call: AggregateCall, value: str) -> str:
    if call.argument is None:
        return "COUNT(*)"
    if call.function in ("SUM", "AVG"):
        total = f"{call.function}({cast(value, call.type)})"
        return cast(total if call.is_null_without_values else f"COALESCE({total}, 0)", call.type)
    type_ = call.argument.type
    if call.function != "COUNT" and (type_rules.is_nested(type_) or type_ == "BLOB"):
        raise unsupported(f"{call.function} over values of the type {type_rules.ksql_type_name(type_)}")
    if call.function == "COUNT_DISTINCT":
        return f"COUNT(DISTINCT {value})"
    return f"{_RENAMED_AGGREGATES.get(call.function, call.function)}({value})"
