"""Joins the current rows of two tables, on their primary keys or on a foreign key of the left table."""

from __future__ import annotations

from typing import Final

from logctl.services.sql.model.continuous.inputs import ORDER_TYPE
from logctl.services.sql.model.continuous.join_parts import JoinOperand, JoinTime
from logctl.services.sql.model.continuous.keyed_state import KeyedState
from logctl.services.sql.model.continuous.plan import SqlExpression, StreamJoin
from logctl.services.sql.model.continuous.step_tables import StepTables, evaluate

_IS_IN_RESULT: Final = {"INNER": "{0} AND {1}", "LEFT": "{0}", "RIGHT": "{1}", "FULL": "{0} OR {1}"}
"""By kind of join: whether a key has a result row, given whether it has a left row and a right row."""
_UNCHANGED: Final = f"NULL::{ORDER_TYPE} AS _order, true AS _exists, true AS _existed"


class TableTableJoin:
    """A step gives one change for each key of the result whose left or right row has changed. The result has the key of
    the left table; `key_type` is its type. A tombstone keeps the structs of both sides, which give its key columns.

    `k` is the value that rows are joined on. A left row is found by its `_key`, and by `k` if that is a foreign key."""

    def __init__(
        self, tables: StepTables, join: StreamJoin, left: JoinOperand, right: JoinOperand, key_type: str
    ) -> None:
        self._tables = tables
        self._join = join
        self._left = left
        self._right = right
        self._joined = f"step_joined{right.suffix}"
        self._left_key, self._right_key = join.left_key, join.right_key
        if not join.is_foreign_key:
            self._left_key = SqlExpression("_key", key_type)
            self._right_key = SqlExpression("struct_values(_key)", key_type)
        k, time = {"k": self._left_key.type}, {"_time_ms": "BIGINT"}
        self._left_rows = KeyedState(
            tables,
            f"state_left_rows{right.suffix}",
            {"_key": key_type},
            {**left.row_types, **time, **({**k, "_reference": "UBIGINT"} if join.is_foreign_key else {})},
            second_index="_reference" if join.is_foreign_key else None,
        )
        self._right_rows = KeyedState(tables, f"state_right_rows{right.suffix}", k, {**right.row_types, **time})
        self.states = [self._left_rows, self._right_rows]
        self.order_type = f"STRUCT(t BIGINT, p INTEGER, o BIGINT, k {key_type})"

    def step(self, left: str | None, right: str | None, time: JoinTime) -> str | None:
        if left is None and right is None:
            return None
        left_columns, right_columns = f"{self._left.columns}, _key, k, _time_ms", f"{self._right.columns}, k, _time_ms"
        lefts, rights = [], []
        if left is not None:
            self._take_changes(left, self._left, self._left_key, self._left_rows, "left")
            had_other = "old.k IS DISTINCT FROM new.k OR _is_tombstone" if self._join.is_foreign_key else "false"
            lefts.append(
                f"""SELECT new.* EXCLUDE (_is_tombstone), NOT _is_tombstone AS _exists,
                    old._key IS NOT NULL AS _existed, old._key IS NOT NULL AND ({had_other}) AS _has_moved
                FROM step_left_changes AS new LEFT JOIN step_left_replaced AS old USING (_key)"""
            )
        if right is not None:
            self._take_changes(right, self._right, self._right_key, self._right_rows, "right")
            rights.append(
                f"""SELECT {right_columns}, _order, NOT _is_tombstone AS _exists,
                k IN (SELECT k FROM step_right_replaced) AS _existed FROM step_right_changes WHERE k IS NOT NULL"""
            )
            referring = f"{self._referring_rows()} SEMI JOIN step_right_changes USING (k)"
            lefts.append(f"SELECT {left_columns}, {_UNCHANGED}, false AS _has_moved FROM {referring}")
        if left is not None:
            rights.append(
                f"SELECT {right_columns}, {_UNCHANGED} FROM {self._right_rows.candidates('step_left_changes')}"
            )
        count = self._tables.fill(self._joined, self._changes(*map(" UNION ALL BY NAME ".join, (lefts, rights))))
        if left is not None:
            self._left_rows.insert(f"(SELECT *, {_reference('k')} FROM step_left_changes WHERE NOT _is_tombstone)")
        if right is not None:
            self._right_rows.insert("(FROM step_right_changes WHERE NOT _is_tombstone AND k IS NOT NULL)")
        return self._joined if count else None

    def _take_changes(self, rows: str, operand: JoinOperand, key: SqlExpression, state: KeyedState, name: str) -> None:
        """Put the last new row of each key into one table, and move the rows that they replace into another."""
        carried = [*operand.row_types, "_key", "_time_ms", "_is_tombstone"]
        keyed = evaluate(rows, {"k": key}, [*carried, "_order"])
        if self._join.is_foreign_key:
            has_failed = "_has_failed AND NOT _is_tombstone AS _has_failed"
            self._tables.fill("step_keyed", f"SELECT * REPLACE ({has_failed}) FROM ({keyed})")
            self._tables.count_faults("step_keyed")
            keyed = "FROM step_keyed"
        self._tables.fill(
            f"step_{name}_changes",
            f"""SELECT {", ".join(carried)}, k, {{'t': _order.t, 'p': _order.p, 'o': _order.o}} AS _order
            FROM ({keyed}) AS keyed QUALIFY row_number() OVER (PARTITION BY _key ORDER BY keyed._order DESC) = 1""",
        )
        state.take(f"step_{name}_changes", f"step_{name}_replaced")

    def _referring_rows(self) -> str:
        """Return the unchanged left rows whose right row has changed. There may be other rows too."""
        if self._join.is_foreign_key:
            return self._left_rows.second_candidates(f"(SELECT {_reference('k')} FROM step_right_changes)")
        return f"(SELECT *, _key AS k FROM {self._left_rows.candidates('(SELECT k AS _key FROM step_right_changes)')})"

    def _changes(self, lefts: str, rights: str) -> str:
        """Return a query for the changes of the result. As in Kafka Streams, a deletion also gives a tombstone if the
        key had no result row, but the other side has a row."""
        is_in_result = _IS_IN_RESULT[self._join.kind].format
        key = "a._key" if self._join.is_foreign_key else "coalesce(a._key, b.k)"
        structs = [
            f"CASE WHEN {name}._exists OR _is_tombstone THEN {side} END AS {side}"
            for name, operand in (("a", self._left), ("b", self._right))
            for side in operand.row_types
        ]
        return f"""SELECT {key} AS _key, ({is_in_result("a._exists", "b._exists")}) IS NOT TRUE AS _is_tombstone,
                {", ".join(structs)}, greatest(a._time_ms, b._time_ms) AS _time_ms,
                struct_insert(greatest(a._order, b._order), k := {key}) AS _order
            FROM ({lefts}) AS a {"LEFT" if self._join.is_foreign_key else "FULL"} JOIN ({rights}) AS b ON a.k = b.k
            WHERE (a._order IS NOT NULL OR b._order IS NOT NULL) AND (a._exists <> b._exists OR a._has_moved
                OR ({is_in_result("a._exists", "b._exists")}) OR ({is_in_result("a._existed", "b._existed")}))"""


def _reference(key: str) -> str:
    """Return the column by which the index finds the left rows of a foreign key. MD5 is the same in every release of
    DuckDB, and -0.0 must find 0.0."""
    return f"md5_number_lower(replace({key}::VARCHAR, '-0.0', '0.0')) AS _reference"
