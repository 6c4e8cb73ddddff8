"""The values that COUNT_DISTINCT has seen, as a row for each group and value.

A step looks up only its own values, and the group's row holds only their number. In both classes, `value` names the
column of the argument."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from logctl.services.sql.model.continuous.accumulators import Accumulator, StateColumn
from logctl.services.sql.model.continuous.keyed_state import KeyedState
from logctl.services.sql.model.continuous.step_tables import StepTables


class DistinctValues:
    """`keys`: the columns of a group, with their types. `closing`: the columns by which a group's window closes."""

    def __init__(
        self, tables: StepTables, value: str, value_type: str, keys: Mapping[str, str], closing: Sequence[StateColumn]
    ) -> None:
        self._tables = tables
        self._value = value
        self._groups = list(keys)
        self._closing = "".join(f", max({column.of_row}) AS {column.name}" for column in closing)
        values = {column.name: column.type for column in closing}
        self.state = KeyedState(tables, f"state_distinct_{value}", {**keys, value: value_type}, values)
        count = StateColumn(f"{value}_count", "BIGINT", "0")
        self.accumulator = Accumulator([count], count.name)

    def add(self, changes: str) -> str:
        """Store the values of a step's changes. Return a query with further items, which count the new values."""
        groups, value, new = ", ".join(self._groups), self._value, f"step_new_{self._value}"
        given = f"""SELECT {groups}, {value}, min(_place) AS _place{self._closing} FROM ({changes})
            WHERE {value} IS NOT NULL GROUP BY {groups}, {value}"""
        if _find_new(self._tables, self.state, [*self._groups, value], given, new):
            self.state.insert(new)
        return f"SELECT {groups}, _place, false AS _is_shown, 1 AS {value}_count FROM {new}"


class SessionValues:
    """Each session has a set of values, which is named by the time of one of the session's records. When sessions
    merge, the largest takes the values of the other sessions, so a value moves a logarithmic number of times.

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
        merge = "struct_pack(size := sum({0}.size){1}, name := arg_min({0}.name, _place){1})"
        column = StateColumn(self._column, "STRUCT(size BIGINT, name BIGINT)", of_row, merge)
        self.accumulator = Accumulator([column], f"{self._column}.size")

    def add(self, items: str) -> str:
        """Store the values of the sessions that remain. Return a query with further items, which correct the sizes.

        `items`: a table with the members of the sessions (see `SessionMerges`), their states and their values."""
        groups, column, value = self._groups, self._column, self._value
        absorbed = f"(SELECT *, {column}.name AS _set FROM {items} WHERE _item < 0 AND NOT (_remains AND _place < 0))"
        values = f"SELECT {groups}, {value}, _session, _place FROM {items} WHERE {value} IS NOT NULL"
        if self._take(absorbed):
            same_set = " AND ".join(f"moved.{key} IS NOT DISTINCT FROM absorbed.{key}" for key in self._keys[:-1])
            values += f""" UNION ALL SELECT moved.* EXCLUDE (_set), _session, _place
                FROM step_moved_values AS moved JOIN {absorbed} AS absorbed ON {same_set}"""
        names = f"(SELECT _session, _remains, arg_min({column}.name, _place) AS _set FROM {items} GROUP BY ALL)"
        given = f"""SELECT {groups}, _set, {value}, _session, _remains, min(_place) AS _place
            FROM ({values}) JOIN {names} USING (_session) GROUP BY ALL"""
        if _find_new(self._tables, self._by_value, self._keys, given, new := f"step_new_{value}"):
            for state in self.states:
                state.insert(f"(FROM {new} WHERE _remains)")
        place = f"{groups}, _session, _place"
        return f"""SELECT {place}, false AS _is_shown, struct_pack(size, name := NULL::BIGINT) AS {column}
            FROM (SELECT {place}, 1 AS size FROM {new} UNION ALL SELECT {place}, -{column}.size FROM {absorbed})"""

    def remove(self, sessions: str) -> None:
        self._take(f"(SELECT {self._groups}, {self._column}.name AS _set FROM {sessions})")

    def _take(self, sets: str) -> int:
        """Move the values of these sets from the state to `step_moved_values`, and return their number."""
        count = self._by_set.take(sets, "step_moved_values")
        if count:
            self._by_value.take("step_moved_values", "step_removed_values")
        return count


def _find_new(tables: StepTables, state: KeyedState, keys: Sequence[str], given: str, into: str) -> int:
    """Put the rows of the query `given` whose keys the state lacks in `into`, and return their number."""
    tables.fill("step_given_values", given)
    same_key = " AND ".join(f"given.{key} IS NOT DISTINCT FROM stored.{key}" for key in keys)
    stored = state.candidates("step_given_values")
    return tables.fill(into, f"FROM step_given_values AS given ANTI JOIN {stored} AS stored ON {same_key}")
