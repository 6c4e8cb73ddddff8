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
_PARTITIONS_PER_INPUT: Final = 1 << 20
"""Each further input has lower partition numbers in `_order`, so its records come first among those of one time."""


class TableTableJoin:
    """Each record meets the other table's rows as they were at its place in the order of both inputs. The result has
    the left table's key, of type `key_type`. A tombstone keeps the structs of both sides, which give its key columns.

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
        lefts, rights = [], []
        if left is not None:
            lefts += self._take_changes(left, self._left, self._left_key, self._left_rows, "left")
        if right is not None:
            rights += self._take_changes(right, self._right, self._right_key, self._right_rows, "right")
            lefts.append(f"FROM {self._referring_rows()} SEMI JOIN step_right_changes USING (k)")
        if left is not None:
            rights.append(f"FROM {self._right_rows.candidates('step_left_changes')}")
        self._number_versions(_versions(lefts), _versions(rights))
        changes = self._changes(*self._meeting_rows())
        if self._tables.merges_updates:
            changes = f"FROM ({changes}) QUALIFY row_number() OVER (PARTITION BY _key ORDER BY _order DESC) = 1"
        count = self._tables.fill(self._joined, changes)
        is_new_row = "_order IS NOT NULL AND _until IS NULL AND _exists"
        if left is not None:
            self._left_rows.insert(f"(SELECT *, {_reference('k')} FROM step_left_versions WHERE {is_new_row})")
        if right is not None:
            self._right_rows.insert(f"(FROM step_right_versions WHERE {is_new_row})")
        return self._joined if count else None

    def _take_changes(
        self, rows: str, operand: JoinOperand, key: SqlExpression, state: KeyedState, name: str
    ) -> list[str]:
        """Take the rows that the new rows replace out of the state. Return queries for the new and the taken rows."""
        carried = [*operand.row_types, "_key", "_time_ms", "_is_tombstone"]
        keyed = evaluate(rows, {"k": key}, [*carried, "_order"])
        if self._join.is_foreign_key:
            has_failed = "_has_failed AND NOT _is_tombstone AS _has_failed"
            self._tables.fill("step_keyed", f"SELECT * REPLACE ({has_failed}) FROM ({keyed})")
            self._tables.count_faults("step_keyed")
            keyed = "FROM step_keyed"
        if self._tables.merges_updates:
            keyed = f"FROM ({keyed}) QUALIFY row_number() OVER (PARTITION BY _key ORDER BY _order DESC) = 1"
        shift = _PARTITIONS_PER_INPUT * len(self._left.row_types) if operand is self._right else 0
        order = f"{{'t': _order.t, 'p': _order.p - {shift}, 'o': _order.o}} AS _order"
        self._tables.fill(f"step_{name}_changes", f"SELECT {', '.join(carried)}, k, {order} FROM ({keyed})")
        state.take(f"step_{name}_changes", f"step_{name}_replaced")
        stored = "*, _key AS k" if operand is self._left and not self._join.is_foreign_key else "*"
        return [f"FROM step_{name}_changes", f"SELECT {stored} FROM step_{name}_replaced"]

    def _number_versions(self, lefts: str, rights: str) -> None:
        """Fill a table with the versions of each side. The right versions of a key have a `_number`, which is 0 for the
        stored row. A left version meets the numbers from `_first` to `_last`. Raises StepTooLarge."""
        shared = (
            "k, _time_ms, _order, _exists, lag(_exists, 1, false) OVER w AS _existed, lead(_order) OVER w AS _until"
        )
        self._tables.fill(
            "step_right_versions",
            f"""SELECT {self._right.columns}, {shared}, count(_order) OVER w AS _number
            FROM {rights} WHERE k IS NOT NULL WINDOW w AS (PARTITION BY k ORDER BY _order NULLS FIRST)""",
        )
        has_moved = "lag(k) OVER w IS DISTINCT FROM k OR NOT _exists" if self._join.is_foreign_key else "false"
        self._tables.fill(
            "step_left_versions",
            f"""SELECT {self._left.columns}, _key, {shared}, _existed AND ({has_moved}) AS _has_moved
            FROM {lefts} WINDOW w AS (PARTITION BY _key ORDER BY _order NULLS FIRST)""",
        )
        moments = """SELECT rowid AS _version, k, unnest([_order, _until]) AS _at FROM step_left_versions
            UNION ALL BY NAME SELECT k, _order AS _at, _number FROM step_right_versions WHERE _number > 0"""
        seen = "count(_number) OVER (PARTITION BY k ORDER BY _at NULLS LAST)"
        self._tables.fill(
            "step_spans",
            f"""SELECT versions.*, if(_order IS NULL, 0, _lowest) AS _first,
                if(_order IS NULL, _lowest, _highest) AS _last
            FROM step_left_versions AS versions JOIN (SELECT _version, min(_seen) AS _lowest, max(_seen) AS _highest
                FROM (SELECT _version, {seen} AS _seen FROM ({moments})) GROUP BY _version)
                ON versions.rowid = _version""",
        )
        if self._join.is_foreign_key:
            self._tables.expect_rows(self._tables.row("SELECT coalesce(sum(_last - _first), 0) FROM step_spans")[0])

    def _meeting_rows(self) -> tuple[str, str]:
        """Return queries for the left and the right rows. A changed row has the same `k` and `_meeting` as the
        unchanged rows that it meets."""
        left, right = f"{self._left.columns}, _key, k, _time_ms", f"{self._right.columns}, k, _time_ms"
        return (
            f"""SELECT {left}, _order, _exists, _existed, _has_moved, _first AS _meeting
            FROM step_spans WHERE _order IS NOT NULL UNION ALL
            SELECT {left}, {_UNCHANGED}, false, -unnest(generate_series(_first + 1, _last))
            FROM step_spans WHERE _exists""",
            f"""SELECT {right}, _order, _exists, _existed, -_number AS _meeting
            FROM step_right_versions WHERE _order IS NOT NULL UNION ALL
            SELECT {right}, {_UNCHANGED}, _number FROM step_right_versions WHERE _exists""",
        )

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
            FROM ({lefts}) AS a {"LEFT" if self._join.is_foreign_key else "FULL"} JOIN ({rights}) AS b
                ON a.k = b.k AND a._meeting = b._meeting
            WHERE (a._order IS NOT NULL OR b._order IS NOT NULL) AND (a._exists <> b._exists OR a._has_moved
                OR ({is_in_result("a._exists", "b._exists")}) OR ({is_in_result("a._existed", "b._existed")}))"""


def _versions(queries: list[str]) -> str:
    """Return the new and the stored rows of one side. A stored row has no `_order`."""
    new_columns = f"SELECT NULL::{ORDER_TYPE} AS _order, false AS _is_tombstone WHERE false"
    rows = " UNION ALL BY NAME ".join([*queries, new_columns])
    return f"(SELECT *, _is_tombstone IS NOT TRUE AS _exists FROM ({rows}))"


def _reference(key: str) -> str:
    """Return the column by which the index finds the left rows of a foreign key. MD5 is the same in every release of
    DuckDB, and -0.0 must find 0.0."""
    return f"md5_number_lower(replace({key}::VARCHAR, '-0.0', '0.0')) AS _reference"
