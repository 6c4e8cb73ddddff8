"""A table of a query's state, in which a step finds the rows of its keys without reading the other rows."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from logctl.services.sql.model.continuous.step_tables import StepTables

# A look-up in the index costs as much as scanning about this many rows.
ROWS_PER_LOOKUP: Final = 400
SMALL_STATE_ROWS: Final = 2048


def key_hash(columns: Sequence[str]) -> str:
    return f"hash({', '.join(columns) or '0'})"


class KeyedState:
    """`keys` and `values` map column names to types. A key may have several rows. `_expires_ms`, if it is among the
    values, is the time at which a row leaves the state.

    DuckDB uses an index only for a list of constants in one column, and only if the scan has no other filter, not even
    one that it derives from a join. So the index is on a hash of the key, a statement selects by hashes alone, and the
    keys themselves are compared afterwards."""

    def __init__(self, tables: StepTables, name: str, keys: Mapping[str, str], values: Mapping[str, str]) -> None:
        self._tables = tables
        self._name = name
        self._keys = list(keys)
        self._hash = key_hash(list(keys))
        self.columns = ", ".join([*keys, *values])
        definitions = ", ".join(f"{column} {column_type}" for column, column_type in {**keys, **values}.items())
        tables.database.execute(f"CREATE TABLE IF NOT EXISTS {name} (_hash UBIGINT, {definitions})")
        tables.database.execute(f"CREATE INDEX IF NOT EXISTS {name}_by_hash ON {name} (_hash)")
        # Another release of DuckDB, with another hash function, may have written the file.
        tables.database.execute(f"UPDATE {name} SET _hash = {self._hash} WHERE _hash <> {self._hash}")
        self.count()

    def count(self) -> int:
        # Counting reads the whole table, so steps keep an estimate. A rollback makes the estimate wrong, not a result.
        self._estimated_rows = int(self._tables.row(f"SELECT count(*) FROM {self._name}")[0])
        return self._estimated_rows

    def candidates(self, wanted: str, condition: str = "true") -> str:
        """A table or subquery with the rows that meet `condition` and whose keys occur in `wanted`, which has the key
        columns. There may be rows of other keys too."""
        if self._estimated_rows <= SMALL_STATE_ROWS:
            return f"(SELECT {self.columns} FROM {self._name} WHERE {condition})"
        rows = f"SELECT {self.columns} FROM {self._name} WHERE {self._has_hash_in(wanted)}"
        table = f"step_from_{self._name}"
        self._tables.fill(table, f"FROM ({rows} OFFSET 0) WHERE {condition}")  # OFFSET keeps the filter out of the scan
        return table

    def take(self, wanted: str, into: str) -> int:
        """Move the rows whose keys occur in `wanted` to a temporary table."""
        same_key = " AND ".join(f"wanted.{key} IS NOT DISTINCT FROM stored.{key}" for key in self._keys)
        is_wanted = f"EXISTS (SELECT 1 FROM {wanted} AS wanted WHERE {same_key or 'true'})"
        if self._estimated_rows <= SMALL_STATE_ROWS:
            return self._move(is_wanted, into)
        taken = self._move(self._has_hash_in(wanted), into)
        collisions = f"FROM {into} AS stored WHERE NOT {is_wanted}"
        if taken and self.insert(f"({collisions})"):
            taken -= self._tables.row(f"DELETE {collisions}")[0]
        return taken

    def update(self, wanted: str, assignment: str) -> None:
        """`assignment` may also be applied to rows whose keys do not occur in `wanted`."""
        self._tables.row(f"UPDATE {self._name} SET {assignment} WHERE {self._has_hash_in(wanted)}")

    def insert(self, rows: str) -> int:
        count = int(self._tables.row(f"INSERT INTO {self._name} SELECT {self._hash}, {self.columns} FROM {rows}")[0])
        self._estimated_rows += count
        return count

    def take_expired(self, time_ms: int, into: str) -> int:
        return self._move(f"_expires_ms <= {time_ms}", into)

    def remove_expired(self, time_ms: int) -> None:
        self._estimated_rows -= self._tables.row(f"DELETE FROM {self._name} WHERE _expires_ms <= {time_ms}")[0]

    def _move(self, condition: str, into: str) -> int:
        removal = f"DELETE FROM {self._name} AS stored WHERE {condition} RETURNING {self.columns}"
        count = self._tables.fill(into, f"WITH removed AS ({removal}) SELECT * FROM removed")
        self._estimated_rows -= count
        return count

    def _has_hash_in(self, wanted: str) -> str:
        hashes = f"SELECT DISTINCT {self._hash} AS h FROM {wanted}"
        if self._estimated_rows > SMALL_STATE_ROWS:
            most = int(self._estimated_rows / ROWS_PER_LOOKUP)
            count, listed = self._tables.row(f"SELECT count(*), string_agg(h, ',') FROM ({hashes} LIMIT {most + 1})")
            if count <= most:
                return f"_hash IN '[{listed}]'::UBIGINT[]" if count else "false"
        return f"_hash IN ({hashes})"
