"""GROUP BY, windows and HAVING: the last stage of a query with aggregates."""

from __future__ import annotations

from logctl.services.sql.model.continuous.accumulators import Accumulator, StateColumn, accumulator
from logctl.services.sql.model.continuous.distinct_values import DistinctValues
from logctl.services.sql.model.continuous.inputs import QueryInput
from logctl.services.sql.model.continuous.keyed_state import KeyedState
from logctl.services.sql.model.continuous.output import StepOutput
from logctl.services.sql.model.continuous.plan import QueryPlan, SqlExpression, TimeWindow
from logctl.services.sql.model.continuous.step_tables import StepTables, evaluate


class GroupAggregation:
    """A step aggregates its rows by group, merges these groups with their state, and gives one change for each.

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
            StateColumn("_time_ms", "BIGINT", "_time_ms", "max({0})"),
            StateColumn("_is_in_result", "BOOLEAN", "false", "bool_or({0})"),
        ]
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
        closing = next((column.of_row for column in self._columns if column.name == "_expires_ms"), None)
        values = DistinctValues(self._tables, name, self._values[name].type, keys, closing)
        self._distinct.append(values)
        self.states.append(values.state)
        return values.accumulator

    def _add_window(self, window: TimeWindow) -> str:
        """Add the state columns of windows, and return the name of the key column that follows the grouping values."""
        self._window_end = f"_window_ms + {window.size_ms}"
        self._columns.append(
            StateColumn("_expires_ms", "BIGINT", f"{self._window_end} + {window.grace_ms}", "max({0})")
        )
        return "_window_ms"

    def step(self, rows: str | None, previous_watermark_ms: int, watermark_ms: int) -> None:
        if rows is not None:
            source_rows = self._source_rows
            self._update(self._stream_changes(rows) if source_rows is None else self._retract(rows, source_rows))
        window = self._plan.window
        if window and _closed_windows(window, watermark_ms) != _closed_windows(window, previous_watermark_ms):
            self._close_windows(watermark_ms)

    def _close_windows(self, watermark_ms: int) -> None:
        for values in self._distinct:
            values.state.remove_expired(watermark_ms)
        if not self._plan.emit_final:
            self._state.remove_expired(watermark_ms)
        elif self._state.take_expired(watermark_ms, "step_closed"):
            self._evaluate_groups("step_closed")
            self._emit()

    @property
    def _is_grouped(self) -> str:
        """A row with a null grouping value belongs to no group."""
        return " AND ".join(["_passes", *(f"{name} IS NOT NULL" for name in self._groups)])

    def _evaluate_stream(self, rows: str, carried: list[str]) -> None:
        present = f"(FROM {rows} WHERE NOT _is_tombstone)"
        self._tables.fill("step_evaluated", evaluate(present, self._values, carried, self._plan.where))

    def _stream_changes(self, rows: str) -> str:
        window = self._plan.window
        carried = ["_time_ms"] if window is None else ["_time_ms", "_arrival_ms"]
        if any(call.is_ordered for call in self._plan.aggregates):
            carried.append("_order")
        self._evaluate_stream(rows, carried)
        changes = f"SELECT *, 1 AS _sign FROM step_evaluated WHERE {self._is_grouped}"
        if window is None:
            self._tables.count_faults("step_evaluated")
            return changes
        first_open = _first_window(window, f"greatest(_time_ms, _arrival_ms - {window.grace_ms})")
        is_late = f"{self._is_grouped} AND {first_open} > {_first_window(window, '_time_ms')}"
        self._tables.count_faults("step_evaluated", is_late)
        if window.advance_ms == window.size_ms:
            return f"SELECT *, {first_open} AS _window_ms FROM ({changes}) WHERE _window_ms <= _time_ms"
        starts = f"generate_series({first_open}, _time_ms, {window.advance_ms})"
        return f"SELECT *, unnest({starts}) AS _window_ms FROM ({changes})"

    def _retract(self, rows: str, source_rows: KeyedState) -> str:
        """The last row of each key in this step is added, and the key's earlier row is subtracted."""
        carried = ["_key", "_time_ms", "_order", "_is_tombstone"]
        evaluated = evaluate(rows, self._values, carried, self._plan.where, keeps_rejected=True)
        self._tables.fill(
            "step_evaluated",
            f"""SELECT * REPLACE (_has_failed AND NOT _is_tombstone AS _has_failed),
                row_number() OVER (PARTITION BY _key ORDER BY _order DESC) = 1 AS _is_last FROM ({evaluated})""",
        )
        self._tables.count_faults("step_evaluated")
        source_rows.take("step_evaluated", "step_retracted")
        added = f"(FROM step_evaluated WHERE _is_last AND NOT _is_tombstone AND {self._is_grouped})"
        source_rows.insert(added)
        changes = f"""SELECT {source_rows.columns}, _time_ms, 1 AS _sign FROM {added}
            UNION ALL SELECT old.*, new._time_ms, -1 FROM step_retracted AS old
            JOIN step_evaluated AS new ON old._key IS NOT DISTINCT FROM new._key WHERE _is_last"""
        if not self._plan.keeps_empty_groups:
            return changes
        # A row that this step has also replaced leaves its group behind, as it would in smaller steps.
        replaced = f"FROM step_evaluated WHERE NOT _is_last AND NOT _is_tombstone AND {self._is_grouped}"
        return f"({changes}) UNION ALL BY NAME SELECT {', '.join(self._groups)}, _time_ms, 0 AS _sign {replaced}"

    def _update(self, changes: str) -> None:
        changes = " UNION ALL BY NAME ".join([changes, *(values.add(changes) for values in self._distinct)])
        grouping = f"GROUP BY {', '.join(self._keys)}" if self._keys else "HAVING count(*) > 0"
        over_rows = ", ".join([*self._keys, *(column.over_rows for column in self._columns)])
        if not self._tables.fill("step_groups", f"SELECT {over_rows} FROM ({changes}) {grouping}"):
            return
        merged = "step_groups"
        if self._state.take("step_groups", "step_earlier_groups"):
            over_states = ", ".join([*self._keys, *(column.over_states for column in self._columns)])
            merged = f"(SELECT {over_states} FROM (FROM step_earlier_groups UNION ALL FROM step_groups) {grouping})"
        self._store(merged)

    def _store(self, merged: str) -> None:
        """Put the changed groups into the state, and give their changes unless these wait for EMIT FINAL."""
        if self._plan.emit_final:
            self._state.insert(merged)
            return
        self._evaluate_groups(merged)
        self._state.insert("(SELECT * REPLACE (_passes AS _is_in_result) FROM step_results WHERE _rows > 0 OR _passes)")
        self._emit()

    def _evaluate_groups(self, groups: str) -> None:
        carried = [*self._keys, *(column.name for column in self._columns)]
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

    def _emit(self) -> None:
        """A group that was in the result, and no longer is, gets a tombstone."""
        window = f", {self._window_end} AS _window_end_ms" if self._plan.window else ", NULL::BIGINT AS _window_ms"
        changes = f"(SELECT *, NOT _passes AS _is_tombstone{window} FROM step_results WHERE _passes OR _is_in_result)"
        order = ["_time_ms", "_is_tombstone DESC", *reversed(self._keys)]
        if self._source_rows is not None:
            # A row leaves its old group before it joins the new group.
            same_group = " AND ".join(f"old.{key} IS NOT DISTINCT FROM changed.{key}" for key in self._keys) or "true"
            order.insert(1, f"EXISTS (FROM step_retracted AS old WHERE {same_group}) DESC")
        self._output.fill(f"{changes} AS changed", ", ".join(order))


def _grouping_value(value: SqlExpression) -> SqlExpression:
    """-0.0 and 0.0 are one group, so both must give the same key."""
    return value._replace(sql=f"({value.sql}) + 0.0::DOUBLE") if value.type == "DOUBLE" else value


def _first_window(window: TimeWindow, time: str) -> str:
    """The start of the earliest window that ends after `time`. No window starts before 1970."""
    return f"(greatest({time} - {window.size_ms - window.advance_ms}, 0) // {window.advance_ms} * {window.advance_ms})"


def _closed_windows(window: TimeWindow, watermark_ms: int) -> int:
    return max((watermark_ms - window.grace_ms - window.size_ms) // window.advance_ms + 1, 0)
