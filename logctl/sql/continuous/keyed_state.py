"""A table of a query's state, in which a step finds the rows of its keys without reading the other rows."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.sql.continuous.step_tables import StepTables

# A look-up in the index costs as much as scanning about this many rows.
ROWS_PER_LOOKUP: Final = 200
SMALL_STATE_ROWS: Final = 2048


class KeyedState:
    """`keys` and `values` map column names to types. A key may have several rows. `_expires_ms`, if it is among the
    values, is the time at which a row leaves the state.

    DuckDB uses an index only for one column and a list of constants. So the index is on a hash of the key, and each
    statement lists the hashes. The keys themselves are compared as well."""

    def __init__(self, tables: StepTables, name: str, keys: Mapping[str, str], values: Mapping[str, str]) -> None:
        self._tables = tables
        self._name = name
        self._keys = list(keys)
        self._hash = f"hash({', '.join(keys) or '0'})"
        self.columns = ", ".join([*keys, *values])
        definitions = ", ".join(f"{column} {column_type}" for column, column_type in {**keys, **values}.items())
        tables.database.execute(f"CREATE TABLE IF NOT EXISTS {name} (_hash UBIGINT, {definitions})")
        tables.database.execute(f"CREATE INDEX IF NOT EXISTS {name}_by_hash ON {name} (_hash)")
        # Another release of DuckDB, with another hash function, may have written the file.
        tables.database.execute(f"UPDATE {name} SET _hash = {self._hash} WHERE _hash <> {self._hash}")

    def count(self) -> int:
        return int(self._tables.row(f"SELECT count(*) FROM {self._name}")[0])

    def candidates(self, wanted: str) -> str:
        """A subquery for the rows whose keys occur in `wanted`, a table or subquery with the key columns. It may have
        some rows of other keys too."""
        return f"(SELECT {self.columns} FROM {self._name} WHERE {self._has_hash_in(wanted)})"

    def take(self, wanted: str, into: str) -> int:
        """Move the rows whose keys occur in `wanted` to a temporary table."""
        same_key = " AND ".join(f"wanted.{key} IS NOT DISTINCT FROM {self._name}.{key}" for key in self._keys)
        is_wanted = f"EXISTS (SELECT 1 FROM {wanted} AS wanted WHERE {same_key or 'true'})"
        return self._move(f"{self._has_hash_in(wanted)} AND {is_wanted}", into)

    def update(self, wanted: str, assignment: str, condition: str) -> None:
        """`condition` alone selects the rows. Their keys occur in `wanted`."""
        self._tables.row(f"UPDATE {self._name} SET {assignment} WHERE {self._has_hash_in(wanted)} AND {condition}")

    def insert(self, rows: str) -> None:
        self._tables.row(f"INSERT INTO {self._name} SELECT {self._hash}, {self.columns} FROM {rows}")

    def take_expired(self, time_ms: int, into: str) -> int:
        return self._move(f"_expires_ms <= {time_ms}", into)

    def remove_expired(self, time_ms: int) -> None:
        self._tables.row(f"DELETE FROM {self._name} WHERE _expires_ms <= {time_ms}")

    def _move(self, condition: str, into: str) -> int:
        removal = f"DELETE FROM {self._name} WHERE {condition} RETURNING {self.columns}"
        return self._tables.fill(into, f"WITH removed AS ({removal}) SELECT * FROM removed")

    def _has_hash_in(self, wanted: str) -> str:
        state_rows = self.count()
        if state_rows <= SMALL_STATE_ROWS:
            return "true"
        hashes = f"SELECT DISTINCT {self._hash} AS h FROM {wanted}"
        most = int(state_rows / ROWS_PER_LOOKUP)
        count, listed = self._tables.row(f"SELECT count(*), string_agg(h, ',') FROM ({hashes} LIMIT {most + 1})")
        if count > most:
            return f"_hash IN ({hashes})"
        return f"_hash IN '[{listed}]'::UBIGINT[]" if count else "false"
