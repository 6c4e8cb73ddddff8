"""Merges the items of a step into the states of their groups: once, or after each record.

An *item* is a stored state, or the contribution of a row. Items have the state's columns, which may be null, and:

    _place     sorts the items of a group; null for the stored state
    _is_shown  the state after this item is an update of the result. At the same place, the other items come first
    _sign      -1 for a row that is retracted

The last item of each group is shown.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from logctl.services.sql.model.arrow import NumberTable
from logctl.services.sql.model.continuous.accumulators import StateColumn
from logctl.services.sql.model.continuous.step_tables import StepTables

_ITEM_ORDER: Final = "_place NULLS FIRST, _is_shown"
_MERGED_IN_PASS: Final = 4
_ENTRIES_PER_ROW: Final = 4
"""This many entries of lists take about as much memory as a row of the result."""


class RunningStates:
    """`keys`: the columns that identify a group. Both methods return a subquery with the keys, the state's columns,
    `_place`, `_sign` and `_is_last`, which marks the newest state of a group."""

    def __init__(self, tables: StepTables, keys: Sequence[str], columns: Sequence[StateColumn]) -> None:
        self._tables = tables
        self._keys = ", ".join(keys)
        self._columns = columns
        self._lists = [column for column in columns if column.merges_lists]
        self._double_sums = [column for column in columns if column.is_double_sum]

    def after_all(self, items: str) -> str:
        """Return the state of each group after its last item."""
        columns = ", ".join(
            f"sum({column.name} ORDER BY {_ITEM_ORDER}) AS {column.name}" if column.is_double_sum else column.merged()
            for column in self._columns
        )
        return f"""(SELECT {self._keys}, {columns}, max(_place) AS _place, max(_sign) AS _sign, true AS _is_last
            FROM {items} GROUP BY {self._keys})"""

    def after_each(self, items: str) -> str:
        """Return the state after each item that is shown. Raises StepTooLarge."""
        later = [*self._lists, *self._double_sums]
        columns = [column.name if column in later else column.merged(" OVER so_far") for column in self._columns]
        running = f"""SELECT {self._keys}, _place, _sign, _is_shown, {", ".join(columns)},
                row_number() OVER so_far AS _number, lead(false, 1, true) OVER so_far AS _is_last
            FROM {items} WINDOW so_far AS (PARTITION BY {self._keys} ORDER BY {_ITEM_ORDER} ROWS UNBOUNDED PRECEDING)"""
        if not later:
            return f"({running} QUALIFY _is_shown)"
        if self._tables.fill("step_running", f"{running} ORDER BY {self._keys}, _number"):
            if self._double_sums:
                self._add_doubles()
            if self._lists:
                self._merge_lists()
        return "(FROM step_running WHERE _is_shown)"

    def _add_doubles(self) -> None:
        """Add doubles in the order of their rows. A window function adds partial sums, which are rounded otherwise."""
        database, names = self._tables.database, [column.name for column in self._double_sums]
        terms = ", ".join(f"coalesce({name}, 0) AS {name}" for name in names)
        columns = database.execute(f"SELECT _number > 1 AS _continues, {terms} FROM step_running").fetchnumpy()
        continuing_rows, sums = np.flatnonzero(columns["_continues"]).tolist(), {}
        for name in names:
            values = columns[name].tolist()
            for row in continuing_rows:
                values[row] += values[row - 1]
            sums[name] = np.array(values) + 0.0  # a sum starts at 0.0, so it is never -0.0
        database.register("step_sums", NumberTable(sums))
        others = f"(SELECT * EXCLUDE ({', '.join(names)}) FROM step_running)"
        self._tables.fill("step_running", f"FROM {others} POSITIONAL JOIN step_sums")

    def _merge_lists(self) -> None:
        """Merge in passes, each of which multiplies the number of items that a row covers. A list of all earlier items
        for each row would take quadratic time, also for a result of bounded size."""
        sizes = " + ".join(["0", *(f"coalesce(len({c.name}), 0)" for c in self._lists if c.type.endswith("[]"))])
        covered, is_complete = 1, False
        while not is_complete:
            longest, entries = self._tables.row(f"SELECT max(_number), sum({sizes}) FROM step_running")
            self._tables.expect_rows(entries * min(longest, _MERGED_IN_PASS) // _ENTRIES_PER_ROW)
            is_complete = covered * _MERGED_IN_PASS >= longest
            merged = ", ".join(column.merged(" OVER parts", is_complete=is_complete) for column in self._lists)
            parts = f"PARTITION BY {self._keys}, _number % {covered} ORDER BY _number"
            self._tables.fill(
                "step_running",
                f"""SELECT * REPLACE ({merged}) FROM step_running
                WINDOW parts AS ({parts} ROWS {_MERGED_IN_PASS - 1} PRECEDING)""",
            )
            covered *= _MERGED_IN_PASS
