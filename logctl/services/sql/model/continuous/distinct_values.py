"""The values that COUNT_DISTINCT has seen, as a row for each group and value.

A step looks up only its own values, and the group's row holds only their number. In both classes, `value` names the
column of the argument."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from logctl.services.sql.model.continuous.accumulators import Accumulator, StateColumn
from logctl.services.sql.model.continuous.keyed_state import KeyedState
from logctl.services.sql.model.continuous.step_tables import StepTables


class DistinctValues:
    """`keys`: the columns of a group, with their types. `closing`: when a group's window closes, as an expression over
    `keys`; None without a window."""

    def __init__(
        self, tables: StepTables, value: str, value_type: str, keys: Mapping[str, str], closing: str | None
    ) -> None:
        self._tables = tables
        self._value = value
        self._groups = list(keys)
        self._expiry = "" if closing is None else f", {closing} AS _expires_ms"
        values = {} if closing is None else {"_expires_ms": "BIGINT"}
        self.state = KeyedState(tables, f"state_distinct_{value}", {**keys, value: value_type}, values)
        count = StateColumn(f"{value}_count", "BIGINT", f"coalesce({value}_new, 0)")
        self.accumulator = Accumulator([count], count.name)

    def add(self, changes: str) -> str:
        """Store the values of a step's changes. Return a query with further changes, which count the new values."""
        groups, new = ", ".join(self._groups), f"step_new_{self._value}"
        given = (
            f"SELECT DISTINCT {groups}, {self._value}{self._expiry} FROM ({changes}) WHERE {self._value} IS NOT NULL"
        )
        _insert_new(self._tables, self.state, [*self._groups, self._value], given, new)
        return f"SELECT {groups}, 1 AS {self._value}_new, 0 AS _sign FROM {new}"


class SessionValues:
    """Each session has a set of values, which is named by the time of one of the session's records. When sessions
    merge, the largest set takes the values of the other sets, so a value moves a logarithmic number of times.

    `groups`: the grouping columns, with their types."""

    def __init__(self, tables: StepTables, value: str, value_type: str, groups: Mapping[str, str]) -> None:
        self._tables = tables
        self._value = value
        self._groups = ", ".join(groups)
        self._column = f"{value}_set"
        set_key = {**groups, "_set": "BIGINT"}
        self._keys = [*set_key, value]
        self._by_value = KeyedState(tables, f"state_distinct_{value}", {**set_key, value: value_type}, {})
        self._by_set = KeyedState(tables, f"state_sets_{value}", set_key, {value: value_type})
        self.states = [self._by_value, self._by_set]
        of_row = "struct_pack(size := 0, name := _time_ms)"
        column = StateColumn(self._column, "STRUCT(size BIGINT, name BIGINT)", of_row, "max({0})")
        self.accumulator = Accumulator([column], f"{self._column}.size")

    def merge(self, sessions: str, replaced: str, rows: str) -> None:
        """Give the merged sessions their values, and update their sizes in the table `sessions`.

        `replaced`: the stored sessions that went into them. `rows`: the new rows. All three have `_session`."""
        column, value = self._column, self._value
        names = f"(SELECT _session, {column}.name AS _merged_set FROM {sessions})"
        self._tables.fill(
            "step_absorbed",
            f"""SELECT {self._groups}, {column}.name AS _set, _session FROM {replaced} JOIN {names} USING (_session)
            WHERE {column}.size > 0 AND {column}.name <> _merged_set""",
        )
        values = f"SELECT {self._groups}, {value}, _session FROM {rows} WHERE {value} IS NOT NULL"
        if self._take("step_absorbed"):
            same_set = " AND ".join(f"moved.{key} IS NOT DISTINCT FROM absorbed.{key}" for key in self._keys[:-1])
            values += f""" UNION ALL SELECT moved.* EXCLUDE (_set), _session
                FROM step_moved_values AS moved JOIN step_absorbed AS absorbed ON {same_set}"""
        given = f"SELECT DISTINCT * RENAME (_merged_set AS _set) FROM ({values}) JOIN {names} USING (_session)"
        if _insert_new(self._tables, self._by_value, self._keys, given, "step_new_values"):
            self._by_set.insert("step_new_values")
            self._tables.row(
                f"""UPDATE {sessions} SET {column} = struct_update({column}, size := {column}.size + added.size)
                FROM (SELECT _session, count(*) AS size FROM step_new_values GROUP BY _session) AS added
                WHERE {sessions}._session = added._session"""
            )

    def remove(self, sessions: str) -> None:
        self._take(f"(SELECT {self._groups}, {self._column}.name AS _set FROM {sessions})")

    def _take(self, sets: str) -> int:
        """Move the values of these sets from the state to `step_moved_values`, and return their number."""
        count = self._by_set.take(sets, "step_moved_values")
        if count:
            self._by_value.take("step_moved_values", "step_removed_values")
        return count


def _insert_new(tables: StepTables, state: KeyedState, keys: Sequence[str], given: str, into: str) -> int:
    """Insert the rows of the query `given` whose keys the state lacks. Also put them in `into`; return their number."""
    tables.fill("step_given_values", given)
    same_key = " AND ".join(f"given.{key} IS NOT DISTINCT FROM stored.{key}" for key in keys)
    stored = state.candidates("step_given_values")
    count = tables.fill(into, f"FROM step_given_values AS given ANTI JOIN {stored} AS stored ON {same_key}")
    if count:
        state.insert(into)
    return count
