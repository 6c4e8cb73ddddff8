"""Joins each record of a stream with the version of a table's row that was valid at the record's time.

Write times do not count for records from before the query's creation: a table's history is often loaded before a
stream's, and ksqlDB orders that backlog by ROWTIME. A joined pair has the higher write time of its two records.

The removal of replaced versions is a change of state, and survives a restart. After an outer join of streams, the
removal also waits until the watermark has passed the streams' records.

In an as-of join, a record that is further behind its arrival time than the kept history is late, and gets the version
from the start of that history. A record that is older than its key's current version reads all kept versions of the
key.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.services.sql.model.continuous.inputs import by_partition
from logctl.services.sql.model.continuous.join_parts import JoinOperand, JoinTime
from logctl.services.sql.model.continuous.keyed_state import KeyedState
from logctl.services.sql.model.continuous.plan import StreamJoin
from logctl.services.sql.model.continuous.step_tables import StepTables, evaluate
from logctl.services.sql.model.continuous.table_precedence import PartitionOffsets

DEFAULT_HISTORY_MS: Final = 24 * 3600 * 1000


class WriteTimes(NamedTuple):
    """The SQL for the record timestamps of a join's operands. `stream` is null for a record that was written before
    the query was created."""

    stream: str
    table: str


class TableJoin:
    """A version is valid from the highest ROWTIME of its key so far, so the last record of a key is always the current
    version. The tombstone of a deleted row stays for `history_ms` behind the watermark.

    A record meets the version of its arrival time, or the next version if the key has none that is as old. So time
    orders a backlog. A live record meets the current version by two rules:

    - With `write_times`, it meets a later version if that was written no later than the record. A version counts as
      written at the highest record timestamp of its key so far.
    - Producers and queries may set old timestamps. So once the streams have caught up with a table's record,
      `forget_replaced` removes the version that this record has replaced.

    From `absent_ms` on, a key has no row before its first version, as for a query that keeps up. A version without
    columns stands for that absence, and is replaced like any other.

    In an as-of join a record meets only the version of its ROWTIME, so replaced versions stay for `history_ms`."""

    def __init__(
        self,
        tables: StepTables,
        join: StreamJoin,
        left: JoinOperand,
        right: JoinOperand,
        write_times: WriteTimes | None,
        absent_ms: int | None,
    ) -> None:
        self._absent_ms = absent_ms
        self._write_times = write_times
        self._tables = tables
        self._join = join
        self._left = left
        self._side = right.columns
        self._joined = f"step_joined{right.suffix}"
        self._history_ms = join.grace_ms or DEFAULT_HISTORY_MS
        keys = {"k": join.right_key.type}
        values = {**right.row_types, "_is_tombstone": "BOOLEAN", "_from_ms": "BIGINT", "_expires_ms": "BIGINT"}
        if write_times:
            values["_written_ms"] = "BIGINT"
        self._current = KeyedState(tables, f"state_table_rows{right.suffix}", keys, values)
        replaced = values if join.is_as_of else values | {"_replaced_by": right.order_type}
        self._history = KeyedState(tables, f"state_table_history{right.suffix}", keys, replaced)
        self.states = [self._current, self._history]
        self.order_type = left.order_type

    def step(self, left: str | None, right: str | None, time: JoinTime) -> str | None:
        if right is not None:
            self._store_versions(right)
        if left is not None:
            self._look_up(left)
        if time.has_risen:
            self._current.remove_expired(time.watermark_ms - self._history_ms)
            self._history.remove_expired(time.watermark_ms - (self._history_ms if self._join.is_as_of else 0))
        return None if left is None else self._joined

    def forget_replaced(self, preceding_offsets: PartitionOffsets) -> None:
        """Remove the versions that the table's records before these offsets have replaced."""
        offsets = {number: at for (topic, number), at in preceding_offsets.items() if topic == self._join.right.topic}
        if offsets and not self._join.is_as_of:
            self._history.remove(f"_replaced_by.o < {by_partition(offsets)}[_replaced_by.p]")

    def _store_versions(self, rows: str) -> None:
        carried = [self._side, "_is_tombstone", "_time_ms", "_order"]
        self._tables.fill("step_table_changes", evaluate(rows, {"k": self._join.right_key}, carried))
        self._tables.count_faults("step_table_changes")
        self._current.take("step_table_changes", "step_replaced")
        by_key = "PARTITION BY k ORDER BY _order NULLS FIRST"
        so_far = f"OVER ({by_key} ROWS UNBOUNDED PRECEDING)"
        new_written, kept_written = (self._write_times.table, "_written_ms") if self._write_times else ("0", "0")
        if self._absent_ms is not None:
            self._tables.row(
                f"""INSERT INTO step_replaced (k, _is_tombstone, _from_ms) SELECT k, true, {self._absent_ms}
                FROM step_table_changes ANTI JOIN step_replaced USING (k) WHERE k IS NOT NULL
                GROUP BY k HAVING arg_min(_time_ms, _order) > {self._absent_ms}"""
            )
        self._tables.fill(
            "step_versions",
            f"""SELECT k, {self._side}, _is_tombstone, _from_ms, lead(_from_ms) OVER ({by_key}) AS _until_ms,
                _written_ms, lead(_written_ms) OVER ({by_key}) AS _replaced_ms,
                lead(_order) OVER ({by_key}) AS _replaced_by
            FROM (SELECT *, max(_time_ms) {so_far} AS _from_ms, max(_record_ms) {so_far} AS _written_ms FROM (
                SELECT k, {", ".join(carried)}, {new_written} AS _record_ms FROM step_table_changes WHERE k IS NOT NULL
                UNION ALL SELECT k, {self._side}, _is_tombstone, _from_ms, NULL, {kept_written} FROM step_replaced))""",
        )
        self._current.insert(
            "(SELECT *, CASE WHEN _is_tombstone THEN _from_ms END AS _expires_ms "
            "FROM step_versions WHERE _until_ms IS NULL)"
        )
        can_be_met = "_until_ms > _from_ms OR _replaced_ms > _written_ms"
        self._history.insert(f"(SELECT *, _until_ms AS _expires_ms FROM step_versions WHERE {can_be_met})")

    def _look_up(self, rows: str) -> None:
        """In an as-of join, a record that is older than the history is late, and gets the oldest version that is
        certain to be kept."""
        join, side = self._join, self._side
        carried = [*self._left.row_types, "_time_ms", "_arrival_ms", "_order"]
        keyed = evaluate(f"(FROM {rows} WHERE NOT _is_tombstone)", {"k": join.left_key}, carried)
        as_of = f"greatest(_time_ms, _arrival_ms - {self._history_ms if join.is_as_of else 0})"
        lookups = self._tables.fill("step_lookups", f"SELECT *, {as_of} AS _as_of_ms FROM ({keyed})")
        self._tables.count_faults("step_lookups", "_as_of_ms > _time_ms" if join.is_as_of else "false")
        versions, has_later = self._versions()
        choices, later, written = f"WHEN NOT version._is_tombstone THEN version.{side}", "", ""
        if has_later and self._write_times:
            row = f"CASE WHEN NOT written._is_tombstone THEN written.{side} END"
            choices = f"WHEN written._from_ms > _as_of_ms THEN {row} {choices}"
            written = (
                f"ASOF LEFT JOIN {_last_of_each(versions, '_written_ms')} AS written "
                f"ON lookup.k = written.k AND {self._write_times.stream} >= written._written_ms"
            )
            versions = _last_of_each(versions, "_from_ms")
        if has_later and not join.is_as_of:
            # A tombstone that a step may have removed counts as removed, so that the size of the steps has no effect.
            is_removed = f"version.{side} IS NOT NULL AND version._from_ms <= _as_of_ms - {self._history_ms}"
            choices += f" WHEN version._from_ms IS NULL OR ({is_removed}) THEN later.{side}"
            later = (
                f"ASOF LEFT JOIN (FROM {versions} WHERE NOT _is_tombstone) AS later "
                "ON lookup.k = later.k AND lookup._as_of_ms < later._from_ms"
            )
        joined = f"""SELECT {", ".join(carried)}, CASE {choices} END AS {side}, false AS _is_tombstone
            FROM step_lookups AS lookup ASOF LEFT JOIN {versions} AS version
                ON lookup.k = version.k AND lookup._as_of_ms >= version._from_ms {later} {written}"""
        if join.kind == "INNER":
            matched = self._tables.fill(self._joined, f"FROM ({joined}) WHERE {side} IS NOT NULL")
        else:
            self._tables.fill(self._joined, joined)
            [matched] = self._tables.row(f"SELECT count({side}) FROM {self._joined}")
        self._tables.unmatched += lookups - matched

    def _versions(self) -> tuple[str, bool]:
        """Return the versions that the look-ups may meet, and whether any is later than a look-up of its key."""
        versions = self._current.candidates("step_lookups")
        earlier = f"SELECT k, _as_of_ms FROM step_lookups JOIN {versions} USING (k) WHERE _as_of_ms < _from_ms"
        if not self._tables.fill("step_earlier", earlier):
            return versions, False
        oldest_ms, newest_ms = self._tables.row("SELECT min(_as_of_ms), max(_as_of_ms) FROM step_earlier")
        condition = f"_expires_ms > {oldest_ms}" + (f" AND _from_ms <= {newest_ms}" if self._join.is_as_of else "")
        replaced = self._history.candidates("step_earlier", condition)
        return f"(FROM {versions} UNION ALL SELECT {self._current.columns} FROM {replaced})", True


def _last_of_each(versions: str, time_column: str) -> str:
    """Return the versions without those that a version with the same value in `time_column` has replaced."""
    number = f"row_number() OVER (PARTITION BY k, {time_column} ORDER BY _from_ms DESC, _written_ms DESC)"
    return f"(FROM {versions} QUALIFY {number} = 1)"
