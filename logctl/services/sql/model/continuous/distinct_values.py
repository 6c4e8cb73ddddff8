"""The values that COUNT_DISTINCT has seen, as a row for each group and value."""

from __future__ import annotations

from collections.abc import Mapping

from logctl.services.sql.model.continuous.accumulators import Accumulator, StateColumn
from logctl.services.sql.model.continuous.keyed_state import KeyedState
from logctl.services.sql.model.continuous.step_tables import StepTables


class DistinctValues:
    """A step looks up only its own values, and the group's row holds only their number.

    `value` names the column of the argument. `keys`: the columns of a group, with their types. `closing`: when a
    group's window closes, as an expression over `keys`; None without a window."""

    def __init__(
        self, tables: StepTables, value: str, value_type: str, keys: Mapping[str, str], closing: str | None
    ) -> None:
        self._tables = tables
        self._value = value
        self._groups = ", ".join(keys)
        self._keys = [*keys, value]
        self._expiry = "" if closing is None else f", {closing} AS _expires_ms"
        values = {} if closing is None else {"_expires_ms": "BIGINT"}
        self.state = KeyedState(tables, f"state_distinct_{value}", {**keys, value: value_type}, values)
        count = StateColumn(f"{value}_count", "BIGINT", f"coalesce({value}_new, 0)")
        self.accumulator = Accumulator([count], count.name)

    def add(self, changes: str) -> str:
        """Store the values of a step's changes. Return a query with further changes, which count the new values."""
        distinct, new = f"step_distinct_{self._value}", f"step_new_{self._value}"
        rows = f"FROM ({changes}) WHERE {self._value} IS NOT NULL"
        self._tables.fill(distinct, f"SELECT DISTINCT {', '.join(self._keys)}{self._expiry} {rows}")
        same_value = " AND ".join(f"given.{key} IS NOT DISTINCT FROM stored.{key}" for key in self._keys)
        stored = self.state.candidates(distinct)
        if self._tables.fill(new, f"FROM {distinct} AS given ANTI JOIN {stored} AS stored ON {same_value}"):
            self.state.insert(new)
        return f"SELECT {self._groups}, 1 AS {self._value}_new, 0 AS _sign FROM {new}"
