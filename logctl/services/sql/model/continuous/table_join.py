"""Joins each record of a stream with the version of a table's row that was valid at the record's ROWTIME."""

from __future__ import annotations

from typing import Final

from logctl.services.sql.model.continuous.inputs import ORDER_TYPE, QueryInput
from logctl.services.sql.model.continuous.keyed_state import KeyedState
from logctl.services.sql.model.continuous.plan import StreamJoin
from logctl.services.sql.model.continuous.step_tables import StepTables, evaluate

DEFAULT_HISTORY_MS: Final = 24 * 3600 * 1000


class TableJoin:
    """A version is valid from the highest ROWTIME of its key so far, so the last record of a key is always the current
    version. A replaced version, and the tombstone of a deleted row, stay for `history_ms` behind the watermark."""

    order_type = ORDER_TYPE
    delay_ms = 0

    def __init__(self, tables: StepTables, join: StreamJoin, left: QueryInput, right: QueryInput) -> None:
        self._tables = tables
        self._join = join
        self._left = left
        self._right = right
        self._history_ms = join.grace_ms or DEFAULT_HISTORY_MS
        keys = {"k": join.right_key.type}
        values = {"r": right.row_type, "_is_tombstone": "BOOLEAN", "_from_ms": "BIGINT", "_expires_ms": "BIGINT"}
        self._current = KeyedState(tables, "state_table_rows", keys, values)
        self._history = KeyedState(tables, "state_table_history", keys, values)
        self.states = [self._current, self._history]

    def step(self, has_left: bool, has_right: bool, watermark_ms: int | None) -> str | None:
        """The joined rows, if there can be any. `watermark_ms`: None unless the watermark has risen."""
        if has_right:
            self._store_versions()
        if has_left:
            self._look_up()
        if watermark_ms is not None:
            for state in self.states:
                state.remove_expired(watermark_ms - self._history_ms)
        return "step_joined" if has_left else None

    def _store_versions(self) -> None:
        carried = ["r", "_is_tombstone", "_time_ms", "_order"]
        self._tables.fill("step_table_changes", evaluate(self._right.table, {"k": self._join.right_key}, carried))
        self._tables.count_faults("step_table_changes")
        self._current.take("step_table_changes", "step_replaced")
        by_key = "PARTITION BY k ORDER BY _order NULLS FIRST"
        self._tables.fill(
            "step_versions",
            f"""SELECT k, r, _is_tombstone, _from_ms, lead(_from_ms) OVER ({by_key}) AS _until_ms
            FROM (SELECT *, max(_time_ms) OVER ({by_key} ROWS UNBOUNDED PRECEDING) AS _from_ms FROM (
                SELECT k, {", ".join(carried)} FROM step_table_changes WHERE k IS NOT NULL
                UNION ALL SELECT k, r, _is_tombstone, _from_ms, NULL FROM step_replaced))""",
        )
        self._current.insert(
            "(SELECT *, CASE WHEN _is_tombstone THEN _from_ms END AS _expires_ms "
            "FROM step_versions WHERE _until_ms IS NULL)"
        )
        self._history.insert("(SELECT *, _until_ms AS _expires_ms FROM step_versions WHERE _until_ms > _from_ms)")

    def _look_up(self) -> None:
        """A record that is older than the history is late. It gets the oldest version that is certain to be kept."""
        rows = f"(SELECT * FROM {self._left.table} WHERE NOT _is_tombstone)"
        keyed = evaluate(rows, {"k": self._join.left_key}, ["l", "_time_ms", "_arrival_ms", "_order"])
        as_of = f"greatest(_time_ms, _arrival_ms - {self._history_ms})"
        self._tables.fill("step_lookups", f"SELECT *, {as_of} AS _as_of_ms FROM ({keyed})")
        self._tables.count_faults("step_lookups", "_as_of_ms > _time_ms")
        versions = self._current.candidates("step_lookups")
        earlier = f"SELECT k, _as_of_ms FROM step_lookups JOIN {versions} USING (k) WHERE _as_of_ms < _from_ms"
        if self._tables.fill("step_earlier", earlier):
            oldest_ms, newest_ms = self._tables.row("SELECT min(_as_of_ms), max(_as_of_ms) FROM step_earlier")
            history = self._history.candidates("step_earlier", f"_expires_ms > {oldest_ms} AND _from_ms <= {newest_ms}")
            versions = f"(FROM {versions} UNION ALL FROM {history})"
        self._tables.fill(
            "step_joined",
            f"""SELECT l, CASE WHEN NOT version._is_tombstone THEN r END AS r, _time_ms, _arrival_ms, _order,
                false AS _is_tombstone
            FROM step_lookups AS lookup ASOF LEFT JOIN {versions} AS version
                ON lookup.k = version.k AND lookup._as_of_ms >= version._from_ms
            WHERE {"NOT version._is_tombstone" if self._join.kind == "INNER" else "true"}""",
        )
