"""Which records a rebuild of a query's state must read again, and how it proves that the state is the same. Only the
queries that a release without changelogs has started are rebuilt, so no later kind of query needs a fingerprint.

A stream is read again record for record, so counting its records proves that none is missing. Three things can still
differ, and a fingerprint covers them:

- Compaction may have removed a table's row in favour of a record that the query has not read yet. Rows can only be
  lost that way, so the number of rows is enough.
- A record that was late only because of the watermark is not late in a replay, and may match a row of an outer
  join. Matches can only be gained that way, so their number is enough.
- Aggregates over a join depend on the order in which the two sides arrived. A sum of hashes covers the joined rows,
  without those of closed windows.
"""

from __future__ import annotations

from typing import Final, NamedTuple

import duckdb

from logctl.services.sql.model.continuous.event_time import NO_TIME, EventTime
from logctl.services.sql.model.continuous.plan import QueryPlan, SqlRelation

_MODULUS: Final = 1 << 62


class StateFingerprint(NamedTuple):
    table_rows: int = 0
    joined_rows: int = 0


def _is_aggregated(plan: QueryPlan) -> bool:
    return bool(plan.group_by or plan.aggregates)


def _joins_streams(plan: QueryPlan) -> bool:
    return any(join.right.kind == "STREAM" for join in plan.joins)


def affects_state(plan: QueryPlan, relation: SqlRelation) -> bool:
    """Whether the records of this input leave anything in the state."""
    if _is_aggregated(plan) or _joins_streams(plan):
        return True
    return relation.kind == "TABLE" and (bool(plan.joins) or plan.where is not None)


def _join_delay_ms(plan: QueryPlan) -> int:
    return sum(join.delay_ms for join in plan.joins)


def highest_stream_time_ms(database: duckdb.DuckDBPyConnection, plan: QueryPlan) -> int:
    return EventTime.load(database).highest_ms(plan.timed_topics)


def result_delay_ms(plan: QueryPlan) -> int | None:
    """How far behind the watermark the results may be that wait for it. None: no result waits for the watermark."""
    if plan.window is not None and plan.emit_final:
        return plan.window.size_ms + plan.window.grace_ms + _join_delay_ms(plan)
    is_waiting = any(join.kind != "INNER" and join.right.kind == "STREAM" and join.has_grace for join in plan.joins)
    return _join_delay_ms(plan) if is_waiting else None


class StateFingerprints:
    """Create the object after the pipeline, outside of a transaction."""

    def __init__(self, database: duckdb.DuckDBPyConnection, plan: QueryPlan) -> None:
        self._database = database
        self._plan = plan
        self._hashes_rows = bool(plan.joins) and _is_aggregated(plan)
        if self._hashes_rows:
            columns = "_expires_ms BIGINT PRIMARY KEY, h BIGINT"
            database.execute(f"CREATE TABLE IF NOT EXISTS state_joined_hashes ({columns})")

    def add(self, joined_rows: str | None) -> None:
        """After each step, with the pipeline's `joined_rows`. MD5 is the same in every release of DuckDB."""
        if not self._hashes_rows or joined_rows is None:
            return
        window, expires = self._plan.window, str(_MODULUS)
        if window is not None:
            open_ms = window.size_ms + window.grace_ms + _join_delay_ms(self._plan)
            expires = f"_time_ms // {window.advance_ms} * {window.advance_ms} + {open_ms}"
        self._database.execute(
            f"INSERT INTO state_joined_hashes SELECT {expires} AS _expires_ms, "
            f"sum(md5_number_lower({{'l': l, 'r': r}}::VARCHAR)) % {_MODULUS} FROM {joined_rows} GROUP BY _expires_ms "
            f"ON CONFLICT DO UPDATE SET h = (h + excluded.h) % {_MODULUS}"
        )

    def current(self, watermark_ms: int | None) -> StateFingerprint:
        plan, join = self._plan, next(iter(self._plan.joins), None)
        table_rows = joined_rows = 0
        if join is not None and join.right.kind == "TABLE":
            table_rows = self._number("SELECT count(*) FROM state_table_rows WHERE NOT _is_tombstone")
        elif plan.source.kind == "TABLE" and affects_state(plan, plan.source):
            table = "state_source_rows" if _is_aggregated(plan) else "state_passing_keys"
            table_rows = self._number(f"SELECT count(*) FROM {table}")
        if join is not None and _joins_streams(plan):
            for side in {"INNER": "", "LEFT": "l", "FULL": "lr"}[join.kind]:
                joined_rows += self._number(f"SELECT count(*) FROM state_buffer_{side} WHERE _is_matched")
        if self._hashes_rows:
            self._database.execute(f"DELETE FROM state_joined_hashes WHERE _expires_ms <= {watermark_ms or NO_TIME}")
            joined_rows += self._number("SELECT coalesce(sum(h), 0) FROM state_joined_hashes")
        return StateFingerprint(table_rows, joined_rows % _MODULUS)

    def _number(self, query: str) -> int:
        return int(self._database.execute(query).fetchall()[0][0])
