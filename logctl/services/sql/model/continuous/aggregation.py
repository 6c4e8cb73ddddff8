"""GROUP BY, windows and HAVING: the last stage of a query with aggregates.

A record is left out of each window whose end plus grace is at or before the record's arrival time, and counts as late
once. The watermark closes windows. With time for each partition, a window's state has its partition, and a silent
partition keeps its last windows.
"""

from __future__ import annotations

from logctl.services.sql.model.continuous.accumulators import Accumulator, StateColumn, accumulator
from logctl.services.sql.model.continuous.distinct_values import DistinctValues
from logctl.services.sql.model.continuous.event_time import ALL_PARTITIONS, NO_TIME, ClosingTimes
from logctl.services.sql.model.continuous.inputs import QueryInput, by_partition
from logctl.services.sql.model.continuous.keyed_state import KeyedState
from logctl.services.sql.model.continuous.output import StepOutput
from logctl.services.sql.model.continuous.plan import QueryPlan, SqlExpression, TimeWindow
from logctl.services.sql.model.continuous.running_states import RunningStates
from logctl.services.sql.model.continuous.step_tables import StepTables, evaluate


class GroupAggregation:
    """Each row changes the state of its group and gives an update of the result, unless the step merges updates.

    Over a table the state also has the grouping values and arguments of each key, to retract them when the key changes.
    `order_type`: of the rows' `_order`."""

    def __init__(
        self, tables: StepTables, plan: QueryPlan, source: QueryInput, output: StepOutput, order_type: str
    ) -> None:
        self._tables = tables
        self._plan = plan
        self._output = output
        is_over_table = plan.source.kind == "TABLE"
        self._groups = {f"g{number}": _grouping_value(value) for number, value in enumerate(plan.group_by)}
        self._values = dict(self._groups)
        self._results: dict[str, SqlExpression] = {}
        self._columns = [
            StateColumn("_rows", "BIGINT", "_sign"),
            StateColumn("_time_ms", "BIGINT", "_time_ms", "max({0}){1}"),
            StateColumn("_is_in_result", "BOOLEAN", "false", "bool_or({0}){1}"),
        ]
        if plan.has_partition_time:
            self._columns.append(StateColumn("_partition", "INTEGER", "_order.p", "max({0}){1}"))
        keys = {name: value.type for name, value in self._groups.items()}
        if plan.window is not None:
            keys[self._add_window(plan.window)] = "BIGINT"
        self._keys = list(keys)
        self.states: list[KeyedState] = []
        self._distinct: list[DistinctValues] = []
        self._add_aggregates(keys, order_type)
        self._state = KeyedState(tables, "state_groups", keys, {column.name: column.type for column in self._columns})
        self.states.append(self._state)
        self._source_rows: KeyedState | None = None
        if is_over_table:
            types = {name: value.type for name, value in self._values.items()}
            if any(call.is_ordered for call in plan.aggregates):
                types["_order"] = order_type
            self._source_rows = KeyedState(tables, "state_source_rows", {"_key": source.key_type}, types)
            self.states.append(self._source_rows)

    def _add_aggregates(self, keys: dict[str, str], order_type: str) -> None:
        for number, call in enumerate(self._plan.aggregates):
            name = f"x{number}"
            if call.argument is not None:
                self._values[name] = call.argument
            if call.function == "COUNT_DISTINCT":
                columns, result = self._add_distinct_values(name, keys)
            else:
                columns, result = accumulator(call, name, order_type, retracts=self._plan.source.kind == "TABLE")
            self._columns += columns
            self._results[f"a{number}"] = SqlExpression(result, call.type)

    def _add_distinct_values(self, name: str, keys: dict[str, str]) -> Accumulator:
        closing = [column for column in self._columns if column.name in ("_expires_ms", "_partition")]
        values = DistinctValues(self._tables, name, self._values[name].type, keys, closing)
        self._distinct.append(values)
        self.states.append(values.state)
        return values.accumulator

    def _add_window(self, window: TimeWindow) -> str:
        """Add the state columns of windows, and return the name of the key column that follows the grouping values."""
        self._window_end = f"_window_ms + {window.size_ms}"
        self._columns.append(
            StateColumn("_expires_ms", "BIGINT", f"{self._window_end} + {window.grace_ms}", "max({0}){1}")
        )
        return "_window_ms"

    def step(self, rows: str | None, previous_ms: ClosingTimes, closing_ms: ClosingTimes) -> None:
        if rows is not None:
            self._aggregate(rows)
        window = self._plan.window
        if window and any(
            self._closings(window, time_ms) > self._closings(window, previous_ms.get(partition, NO_TIME))
            for partition, time_ms in closing_ms.items()
        ):
            self._close_windows(str(closing_ms.get(ALL_PARTITIONS, f"{by_partition(closing_ms)}[_partition]")))

    def _closings(self, window: TimeWindow, time_ms: int) -> int:
        """Return how often windows have closed up to this time."""
        return max((time_ms - window.grace_ms - window.size_ms) // window.advance_ms + 1, 0)

    def _close_windows(self, closing_time: str) -> None:
        for values in self._distinct:
            values.state.remove_expired(closing_time)
        if not self._plan.emit_final:
            self._state.remove_expired(closing_time)
        elif self._state.take_expired(closing_time, "step_closed"):
            self._emit_closed()

    def _emit_closed(self) -> None:
        self._evaluate_groups("step_closed")
        self._emit("(FROM step_results WHERE _passes)", "_expires_ms, _time_ms")

    @property
    def _merges_updates(self) -> bool:
        return self._tables.merges_updates or self._plan.emit_final

    @property
    def _is_grouped(self) -> str:
        """A row with a null grouping value belongs to no group."""
        return " AND ".join(["_passes", *(f"{name} IS NOT NULL" for name in self._groups)])

    def _count_faults(self, is_late: str = "false") -> None:
        self._tables.count_faults(
            "step_evaluated", is_late, f"_passes AND NOT _has_failed AND NOT ({self._is_grouped})"
        )

    def _evaluated_stream(self, rows: str) -> str:
        carried = ["_time_ms", "_arrival_ms", "_order"]
        return evaluate(f"(FROM {rows} WHERE NOT _is_tombstone)", self._values, carried, self._plan.where)

    def _stream_changes(self, rows: str) -> str:
        window, count = self._plan.window, self._tables.fill("step_evaluated", self._evaluated_stream(rows))
        changes = (
            f"SELECT *, 1 AS _sign, _order AS _place, true AS _is_shown FROM step_evaluated WHERE {self._is_grouped}"
        )
        if window is None:
            self._count_faults()
            return changes
        first_open = _first_window(window, f"greatest(_time_ms, _arrival_ms - {window.grace_ms})")
        self._count_faults(f"{self._is_grouped} AND {first_open} > {_first_window(window, '_time_ms')}")
        if window.advance_ms == window.size_ms:
            return f"SELECT *, {first_open} AS _window_ms FROM ({changes}) WHERE _window_ms <= _time_ms"
        self._tables.expect_rows(count * window.size_ms // window.advance_ms)
        starts = f"generate_series({first_open}, _time_ms, {window.advance_ms})"
        return f"SELECT *, unnest({starts}) AS _window_ms FROM ({changes})"

    def _table_changes(self, rows: str, source_rows: KeyedState) -> str:
        """Return changes that add each row, and subtract it at the next record of its key. A row that stays in its
        group gives one update."""
        carried = ["_key", "_time_ms", "_order", "_is_tombstone"]
        evaluated = evaluate(rows, self._values, carried, self._plan.where, keeps_rejected=True)
        present = ", ".join(f"{flag} AND NOT _is_tombstone AS {flag}" for flag in ("_has_failed", "_passes"))
        self._tables.fill("step_evaluated", f"SELECT * REPLACE ({present}) FROM ({evaluated})")
        self._count_faults()
        source_rows.take("step_evaluated", "step_retracted")
        group = f"CASE WHEN {self._is_grouped} THEN struct_pack({', '.join(self._groups)}) END"
        self._tables.fill(
            "step_versions",
            f"""SELECT *, lead(_place) OVER by_key AS _next_place, lead(_time_ms) OVER by_key AS _next_ms,
                lead({group}) OVER by_key IS DISTINCT FROM {group} AS _leaves_group
            FROM (SELECT *, _order AS _place FROM step_evaluated
                UNION ALL BY NAME SELECT *, true AS _passes FROM step_retracted)
            WINDOW by_key AS (PARTITION BY _key ORDER BY _place NULLS FIRST) QUALIFY {self._is_grouped}""",
        )
        source_rows.insert("(FROM step_versions WHERE _next_ms IS NULL)")
        return f"""SELECT {source_rows.columns}, _time_ms, 1 AS _sign, _place, true AS _is_shown
            FROM step_versions WHERE _time_ms IS NOT NULL UNION ALL
            SELECT {source_rows.columns}, _next_ms, -1, _next_place, _leaves_group
            FROM step_versions WHERE _next_ms IS NOT NULL"""

    def _aggregate(self, rows: str) -> None:
        source_rows, keys = self._source_rows, ", ".join(self._keys)
        changes = self._stream_changes(rows) if source_rows is None else self._table_changes(rows, source_rows)
        contributions = ", ".join(column.contribution for column in self._columns)
        items = [f"SELECT {keys}, _place, _sign, _is_shown, {contributions} FROM ({changes})"]
        items += [values.add(changes) for values in self._distinct]
        if self._state.take(f"({changes})", "step_earlier_groups"):
            items.append("SELECT *, false AS _is_shown FROM step_earlier_groups")
        states = self._states_after(f"({' UNION ALL BY NAME '.join(items)})", self._keys)
        if self._plan.emit_final:
            self._state.insert(states)
            return
        self._evaluate_groups(states, "_place", "_sign", "_is_last")
        self._store_results("_is_last AND (_rows > 0 OR _passes)")
        updates = "step_results"
        if self._plan.having is not None or (source_rows is not None and not self._plan.keeps_empty_groups):
            was_in_result = f"coalesce(lag(_passes) OVER (PARTITION BY {keys} ORDER BY _place), _is_in_result)"
            updates = f"(FROM step_results QUALIFY _passes OR {was_in_result})"
        self._emit(updates, "_place, _sign")

    def _states_after(self, items: str, keys: list[str]) -> str:
        running = RunningStates(self._tables, keys, self._columns)
        return running.after_all(items) if self._merges_updates else running.after_each(items)

    def _store_results(self, condition: str) -> None:
        self._state.insert(f"(SELECT * REPLACE (_passes AS _is_in_result) FROM step_results WHERE {condition})")

    def _evaluate_groups(self, groups: str, *more_columns: str) -> None:
        carried = [*self._keys, *(column.name for column in self._columns), *more_columns]
        bounds = ""
        if self._plan.window is not None:
            bounds = f', _window_ms AS "WINDOWSTART", {self._window_end} AS "WINDOWEND"'
        aggregated = evaluate(groups, self._results, carried)
        rows = f"(SELECT * EXCLUDE (_passes){bounds} FROM ({aggregated}))"
        results = evaluate(
            rows, self._output.expressions, carried, self._plan.having, keeps_rejected=True, failed_before="_has_failed"
        )
        if not self._plan.keeps_empty_groups:
            not_empty = "_passes AND _rows > 0 AS _passes, _has_failed AND _rows > 0 AS _has_failed"
            results = f"SELECT * REPLACE ({not_empty}) FROM ({results})"
        self._tables.fill("step_results", results)
        self._tables.count_faults("step_results")

    def _emit(self, results: str, order: str) -> None:
        """Give the results in this order, and a tombstone for each that does not pass."""
        window = f", {self._window_end} AS _window_end_ms" if self._plan.window else ", NULL::BIGINT AS _window_ms"
        changes = f"(SELECT *, NOT _passes AS _is_tombstone{window} FROM {results})"
        self._output.fill(changes, ", ".join([order, "_window_ms", *self._groups]))


def _grouping_value(value: SqlExpression) -> SqlExpression:
    """-0.0 and 0.0 are one group, so both must give the same key."""
    return value._replace(sql=f"({value.sql}) + 0.0::DOUBLE") if value.type == "DOUBLE" else value


def _first_window(window: TimeWindow, time: str) -> str:
    """The start of the earliest window that ends after `time`. No window starts before 1970."""
    return f"(greatest({time} - {window.size_ms - window.advance_ms}, 0) // {window.advance_ms} * {window.advance_ms})"
