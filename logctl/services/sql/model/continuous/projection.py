"""Filter and projection: the last stage of a query without aggregates."""

from __future__ import annotations

from logctl.services.sql.model.continuous.event_time import ClosingTimes
from logctl.services.sql.model.continuous.inputs import QueryInput
from logctl.services.sql.model.continuous.join_parts import either_side
from logctl.services.sql.model.continuous.keyed_state import KeyedState
from logctl.services.sql.model.continuous.output import StepOutput
from logctl.services.sql.model.continuous.plan import QueryPlan
from logctl.services.sql.model.continuous.step_tables import StepTables, evaluate


class RowProjection:
    """Without WHERE each record gives one, and a null value stays null. With WHERE a stream loses its null values, and
    a table keeps the keys that pass as state: a key gets a tombstone when it no longer passes."""

    def __init__(self, tables: StepTables, plan: QueryPlan, source: QueryInput, output: StepOutput) -> None:
        self._tables = tables
        self._where = plan.where
        self._output = output
        self._arrays = {f"e{number}": array for number, array in enumerate(plan.exploded)}
        start, end = (
            either_side(bound, plan.sides) if plan.sink.is_windowed else "NULL::BIGINT"
            for bound in ("WINDOWSTART", "WINDOWEND")
        )
        self._window = f"{start} AS _window_ms, {end} AS _window_end_ms"
        self._passing: KeyedState | None = None
        if plan.source.kind == "TABLE" and plan.where is not None:
            self._passing = KeyedState(tables, "state_passing_keys", {"_key": source.key_type}, {})
        self.states = [] if self._passing is None else [self._passing]

    def step(self, rows: str | None, previous_ms: ClosingTimes, closing_ms: ClosingTimes) -> None:
        if rows is None:
            return
        carried = ["_time_ms", "_order", "_is_tombstone", "_window_ms", "_window_end_ms"]
        rows = f"SELECT *, {self._window} FROM {rows}"
        if self._arrays:
            self._explode(f"({rows} WHERE NOT _is_tombstone)", carried)
            return
        if self._passing is not None:
            carried.append("_key")
        elif self._where is not None:
            rows += " WHERE NOT _is_tombstone"
        keeps_rejected = self._passing is not None
        evaluated = evaluate(f"({rows})", self._output.expressions, carried, self._where, keeps_rejected=keeps_rejected)
        has_failed = "_has_failed AND NOT _is_tombstone AS _has_failed"
        if not self._tables.fill("step_projected", f"SELECT * REPLACE ({has_failed}) FROM ({evaluated})"):
            return
        self._tables.count_faults("step_projected")
        if self._passing is None:
            self._output.fill("(FROM step_projected WHERE _passes)", "_order")
        else:
            self._filter_table(self._passing)

    def _explode(self, rows: str, carried: list[str]) -> None:
        """Only the outputs are stored for each element: a copy of the record's arrays would take quadratic memory."""
        if not self._tables.fill("step_arrays", evaluate(rows, self._arrays, ["*"], self._where)):
            return
        self._tables.count_faults("step_arrays")
        elements = ", ".join(f"unnest({name}) AS {name}" for name in self._arrays)
        longest = f"greatest({', '.join(f'len({name})' for name in self._arrays)})"
        exploded = (
            f"(SELECT * REPLACE ({elements}), unnest(range({longest})) AS _element FROM step_arrays WHERE _passes)"
        )
        self._tables.fill("step_projected", evaluate(exploded, self._output.expressions, [*carried, "_element"]))
        self._tables.count_faults("step_projected")
        self._output.fill("step_projected", "_order, _element")

    def _filter_table(self, passing: KeyedState) -> None:
        passing.take("step_projected", "step_passed")
        self._tables.fill(
            "step_filtered",
            """SELECT * EXCLUDE (_is_present) REPLACE (NOT _is_present AS _is_tombstone),
                coalesce(lag(_is_present) OVER by_key, _passed, false) AS _was_present,
                lead(true, 1, false) OVER by_key AS _is_replaced
            FROM (SELECT *, _passes AND NOT _is_tombstone AS _is_present FROM step_projected)
                LEFT JOIN (SELECT _key AS _passed_key, true AS _passed FROM step_passed)
                ON _key IS NOT DISTINCT FROM _passed_key
            WINDOW by_key AS (PARTITION BY _key ORDER BY _order)""",
        )
        passing.insert("(FROM step_filtered WHERE NOT _is_tombstone AND NOT _is_replaced)")
        self._output.fill("(FROM step_filtered WHERE NOT _is_tombstone OR _was_present)", "_order")
