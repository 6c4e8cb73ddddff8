"""A table of a query's state, in which a step finds the rows of its keys without reading the other rows."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

import numpy as np

from logctl.services.sql.model.continuous.state_changes import ROW_ID
from logctl.services.sql.model.continuous.step_tables import StepTables

# A look-up in the index costs as much as scanning about this many rows.
ROWS_PER_LOOKUP: Final = 400
"""A table with fewer rows than this for each key of a step is scanned instead of searched by its index."""
SMALL_STATE_ROWS: Final = 2048


def key_hash(columns: Sequence[str]) -> str:
    return f"hash({', '.join(columns) or '0'})"


class KeyedState:
    """`keys` and `values` map column names to types. A key may have several rows. `_expires_ms`, if it is among the
    values, is the time at which a row leaves the state. Only these methods may change the table: they report each
    change to the query's changelog.

    DuckDB uses an index only for a list of constants in one column, and only if the scan has no other filter, not even
    one that it derives from a join. So the index is on a hash of the key, a statement selects by hashes alone, and the
    keys themselves are compared afterwards. `second_index`: a value of type UBIGINT by which rows are also found."""

    def __init__(
        self,
        tables: StepTables,
        name: str,
        keys: Mapping[str, str],
        values: Mapping[str, str],
        second_index: str | None = None,
    ) -> None:
        self._second_index = second_index
        self._tables = tables
        self._changes = tables.changes
        self._name = name
        self._keys = list(keys)
        self._hash = key_hash(list(keys))
        self.columns = ", ".join([*keys, *values])
        definitions = ", ".join(f"{column} {column_type}" for column, column_type in {**keys, **values}.items())
        tables.database.execute(f"CREATE TABLE IF NOT EXISTS {name} (_hash UBIGINT, {ROW_ID} BIGINT, {definitions})")
        tables.database.execute(f"CREATE INDEX IF NOT EXISTS {name}_by_hash ON {name} (_hash)")
        # Another release of DuckDB, with another hash function, may have written the file.
        tables.database.execute(f"UPDATE {name} SET _hash = {self._hash} WHERE _hash <> {self._hash}")
        self._number_rows()
        if second_index is not None:
            tables.database.execute(f"CREATE INDEX IF NOT EXISTS {name}_by_second ON {name} ({second_index})")
        self.last_row_id = -1
        """Of the rows that this object has inserted."""
        self._changes.tables[name] = self
        self.count()

    def _number_rows(self) -> None:
        """Give ids to the rows of a release that had none, and continue after the highest id."""
        database, changes = self._tables.database, self._changes
        database.execute(f"ALTER TABLE {self._name} ADD COLUMN IF NOT EXISTS {ROW_ID} BIGINT")
        database.execute(f"UPDATE {self._name} SET {ROW_ID} = {changes.next_row_id} + rowid WHERE {ROW_ID} IS NULL")
        [end_id] = self._tables.row(f"SELECT coalesce(max({ROW_ID}) + 1, 0) FROM {self._name}")
        changes.next_row_id = max(changes.next_row_id, end_id)

    def count(self) -> int:
        # Counting reads the whole table, so steps keep an estimate. A rollback makes the estimate wrong, not a result.
        self.estimated_rows = int(self._tables.row(f"SELECT count(*) FROM {self._name}")[0])
        return self.estimated_rows

    def candidates(self, wanted: str, condition: str = "true") -> str:
        """A table or subquery with the rows that meet `condition` and whose keys occur in `wanted`, which has the key
        columns. There may be rows of other keys too."""
        if self.estimated_rows <= SMALL_STATE_ROWS:
            return f"(SELECT {self.columns} FROM {self._name} WHERE {condition})"
        rows = f"SELECT {self.columns} FROM {self._name} WHERE {self._has_hash_in(wanted)}"
        table = f"step_from_{self._name}"
        self._tables.fill(table, f"FROM ({rows} OFFSET 0) WHERE {condition}")  # OFFSET keeps the filter out of the scan
        return table

    def second_candidates(self, wanted: str) -> str:
        """Return a table with the rows whose value of the second index occurs in `wanted`, which has that column."""
        column, table = self._second_index, f"step_from_{self._name}"
        assert column is not None
        self._tables.fill(table, f"SELECT {self.columns} FROM {self._name} WHERE {self._is_in(column, column, wanted)}")
        return table

    def take(self, wanted: str, into: str) -> int:
        """Move the rows whose keys occur in `wanted` to a temporary table."""
        same_key = " AND ".join(f"wanted.{key} IS NOT DISTINCT FROM stored.{key}" for key in self._keys)
        is_wanted = f"EXISTS (SELECT 1 FROM {wanted} AS wanted WHERE {same_key or 'true'})"
        if self.estimated_rows <= SMALL_STATE_ROWS:
            return self._move(is_wanted, into)
        taken = self._move(self._has_hash_in(wanted), into)
        collisions = f"FROM {into} AS stored WHERE NOT {is_wanted}"
        if taken and self.insert(f"({collisions})"):
            taken -= self._tables.row(f"DELETE {collisions}")[0]
        return taken

    def update(self, wanted: str, assignment: str) -> None:
        """`assignment` may also be applied to rows whose keys do not occur in `wanted`."""
        updated = f"step_updated_{self._name}"
        if self._move(self._has_hash_in(wanted), updated):
            self._tables.row(f"UPDATE {updated} AS {self._name} SET {assignment}")
            self.insert(updated)

    def insert(self, rows: str) -> int:
        count = self._append(f"{self._changes.next_row_id - 1} + row_number() OVER ()", rows)
        if count:
            self._changes.next_row_id += count
            self.last_row_id = self._changes.next_row_id - 1
        return count

    def restore(self, rows: str) -> None:
        """Insert rows that have their ids."""
        self._append(ROW_ID, rows)

    def _append(self, row_id: str, rows: str) -> int:
        target = f"{self._name} (_hash, {ROW_ID}, {self.columns})"
        statement = f"INSERT INTO {target} SELECT {self._hash}, {row_id}, {self.columns} FROM {rows}"
        count = int(self._tables.database.execute(statement).fetchall()[0][0])  # the text is not worth caching
        self.estimated_rows += count
        return count

    def take_expired(self, time_ms: int | str, into: str) -> int:
        return self._move(f"_expires_ms <= {time_ms}", into)

    def remove_expired(self, time_ms: int | str) -> None:
        self.remove(f"_expires_ms <= {time_ms}")

    def remove(self, condition: str) -> None:
        removal = f"DELETE FROM {self._name} WHERE {condition}"
        if self._changes.removed_ids is None:
            self.estimated_rows -= self._tables.row(removal)[0]
        else:
            self.estimated_rows -= self._report_removed(f"{removal} RETURNING {ROW_ID}")

    def _move(self, condition: str, into: str) -> int:
        is_reported = self._changes.removed_ids is not None
        columns = f"{self.columns}, {ROW_ID}" if is_reported else self.columns
        removal = f"DELETE FROM {self._name} AS stored WHERE {condition} RETURNING {columns}"
        count = self._tables.fill(into, f"WITH removed AS ({removal}) SELECT * FROM removed")
        if is_reported:
            if count:
                self._report_removed(f"SELECT {ROW_ID} FROM {into}")
            self._tables.database.execute(f"ALTER TABLE {into} DROP {ROW_ID}")
        self.estimated_rows -= count
        return count

    def _report_removed(self, statement: str) -> int:
        """`statement` gives the ids of removed rows. Returns their number."""
        assert self._changes.removed_ids is not None
        ids = np.asarray(self._tables.database.execute(statement).fetchnumpy()[ROW_ID], np.int64)
        self._changes.removed_ids.append(ids)
        return len(ids)

    def _has_hash_in(self, wanted: str) -> str:
        return self._is_in("_hash", self._hash, wanted)

    def _is_in(self, column: str, value: str, wanted: str) -> str:
        hashes = f"SELECT DISTINCT {value} AS h FROM {wanted}"
        if self.estimated_rows > SMALL_STATE_ROWS:
            most = int(self.estimated_rows / ROWS_PER_LOOKUP)
            count, listed = self._tables.row(f"SELECT count(*), string_agg(h, ',') FROM ({hashes} LIMIT {most + 1})")
            if count <= most:
                return f"{column} IN '[{listed}]'::UBIGINT[]" if listed else "false"
        return f"{column} IN ({hashes})"
