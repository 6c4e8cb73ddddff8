"""Session windows: the records of a group merge while they are at most the gap apart.

A session closes when the gap and the grace period have passed after its last record. So a record *reaches* back from
its ROWTIME by the gap, but not to a session that had closed when it arrived. A session is a union of overlapping spans
from reach to ROWTIME, which depends neither on the order of the records nor on the steps.

A record is *overdue* if a session of that record alone would have closed already. Such a record joins the session that
was open at its arrival and began at most the gap after it. Without such a session, the record is late.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from math import isqrt
from typing import Final

from logctl.services.sql.model.continuous.accumulators import Accumulator, StateColumn
from logctl.services.sql.model.continuous.aggregation import GroupAggregation
from logctl.services.sql.model.continuous.distinct_values import SessionValues
from logctl.services.sql.model.continuous.plan import TimeWindow

_LONG_SESSIONS: Final = -1


class SessionAggregation(GroupAggregation):
    """A session starts at `_window_ms` and ends at `_time_ms`.

    The state is keyed by group and by a bucket of the session's end, so that a step does not read all open sessions of
    a group. The few sessions that are longer than a bucket share the bucket `_LONG_SESSIONS`."""

    def _add_window(self, window: TimeWindow) -> str:
        self._gap_ms, self._grace_ms = window.size_ms, window.grace_ms
        open_ms = self._gap_ms + self._grace_ms
        # This width gives a group as many long sessions, at most, as a bucket has short sessions.
        self._bucket_ms = 2 * isqrt(self._gap_ms * open_ms)
        self._window_end = "_time_ms"
        self._columns += [
            StateColumn("_window_ms", "BIGINT", "_time_ms", "min({0})"),
            StateColumn("_reach_ms", "BIGINT", "_reach_ms", "min({0})"),
            StateColumn("_expires_ms", "BIGINT", f"_time_ms + {open_ms + 1}", "max({0})"),
        ]
        self._value_sets: list[SessionValues] = []
        return "_bucket"

    def _add_distinct_values(self, name: str, keys: dict[str, str]) -> Accumulator:
        groups = {group: keys[group] for group in self._groups}
        values = SessionValues(self._tables, name, self._values[name].type, groups)
        self._value_sets.append(values)
        self.states += values.states
        return values.accumulator

    def step(self, rows: str | None, previous_watermark_ms: int, watermark_ms: int) -> None:
        if rows is not None:
            self._evaluate_stream(rows, ["_time_ms", "_arrival_ms", "_order"])
            self._tables.count_faults("step_evaluated")
            self._assign_sessions()
            self._merge_sessions()
        # Without EMIT FINAL a closed session may stay for a while, because no record reaches it.
        interval_ms = 1 if self._plan.emit_final else self._gap_ms
        if watermark_ms // interval_ms > previous_watermark_ms // interval_ms:
            self._close_windows(watermark_ms // interval_ms * interval_ms)

    def _close_windows(self, watermark_ms: int) -> None:
        if not self._value_sets:
            super()._close_windows(watermark_ms)
        elif self._state.take_expired(watermark_ms, "step_closed"):
            for values in self._value_sets:
                values.remove("step_closed")
            if self._plan.emit_final:
                self._evaluate_groups("step_closed")
                self._emit()

    @property
    def _arrivals(self) -> str:
        reach = f"greatest(_time_ms, _arrival_ms - {self._grace_ms}) - {self._gap_ms}"
        return (
            f"(SELECT *, rowid AS _item, 1 AS _sign, {reach} AS _reach_ms FROM step_evaluated WHERE {self._is_grouped})"
        )

    def _assign_sessions(self) -> None:
        """Fill `step_members` with the `_session` of each `_item`: a record that is not late, or a stored session.

        An overdue record has only its reach as its span, so the record neither begins nor connects sessions."""
        groups, width_ms = ", ".join(self._groups), self._bucket_ms
        spans = f"(SELECT *, greatest(_time_ms, _reach_ms) AS _top_ms FROM {self._arrivals})"
        buckets = f"generate_series(greatest(_reach_ms, 0) // {width_ms}, _top_ms // {width_ms} + 1)"
        probes = f"(SELECT DISTINCT {groups}, unnest({buckets} || [{_LONG_SESSIONS}]) AS _bucket FROM {spans})"
        self._state.take(probes, "step_stored_sessions")
        items = f"""SELECT {groups}, _item, _reach_ms, _top_ms, _time_ms AS _start_ms, _order FROM {spans} UNION ALL
            SELECT {groups}, -1 - rowid, _reach_ms, _time_ms, _window_ms, NULL FROM step_stored_sessions"""
        earlier = f"PARTITION BY {groups} ORDER BY _reach_ms ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING"
        self._tables.fill(
            "step_members",
            f"""SELECT _item, _start_ms, _order, _item >= 0 AND _start_ms < _reach_ms AS _is_overdue,
                sum(_is_first::INTEGER) OVER (ORDER BY {groups}, _reach_ms) AS _session
            FROM (SELECT *, coalesce(max(_top_ms) OVER ({earlier}) < _reach_ms, true) AS _is_first FROM ({items}))""",
        )
        if self._tables.row("SELECT bool_or(_is_overdue) FROM step_members")[0]:
            self._drop_late_records()

    def _drop_late_records(self) -> None:
        # A window function with FILTER takes DuckDB many times as long.
        known = "min(if(_is_overdue, NULL, _start_ms)) OVER (PARTITION BY _session ORDER BY _order NULLS FIRST)"
        doubtful = self._tables.database.execute(
            f"""SELECT _item, _session, _start_ms, {known} AS _known
            FROM step_members QUALIFY _is_overdue AND coalesce(_start_ms < _known, true) ORDER BY _order"""
        ).fetchall()
        if late := list(_late_items(doubtful, self._gap_ms)):
            self._tables.database.execute(f"DELETE FROM step_members WHERE _item IN (FROM unnest('{late}'::BIGINT[]))")
            self._tables.late += len(late)

    def _merge_sessions(self) -> None:
        """As in Kafka Streams, each replaced session gets a tombstone, unless the new session is a single instant."""
        groups = ", ".join(self._groups)
        members = "(SELECT _item, _session FROM step_members)"
        over_rows = ", ".join(column.over_rows for column in self._columns)
        self._tables.fill(
            "step_groups",
            f"SELECT {groups}, _session, {over_rows} FROM {self._arrivals} JOIN {members} USING (_item) "
            f"GROUP BY {groups}, _session",
        )
        stored = f"(SELECT *, -1 - rowid AS _item FROM step_stored_sessions) JOIN {members} USING (_item)"
        self._state.insert(f"(FROM {stored} ANTI JOIN step_groups USING (_session))")
        replaced = f"SELECT * EXCLUDE (_item) FROM {stored} SEMI JOIN step_groups USING (_session)"
        over_states = ", ".join(column.over_states for column in self._columns)
        is_short = f"_time_ms - _reach_ms <= {self._bucket_ms}"
        has_sessions = self._tables.fill(
            "step_sessions",
            f"""SELECT * REPLACE (_is_in_result AND _window_ms = _time_ms AS _is_in_result),
                CASE WHEN {is_short} THEN _time_ms // {self._bucket_ms} ELSE {_LONG_SESSIONS} END AS _bucket
            FROM (SELECT {groups}, _session, {over_states} FROM ({replaced} UNION ALL BY NAME FROM step_groups)
                GROUP BY {groups}, _session)""",
        )
        if not has_sessions:
            return
        for values in self._value_sets:
            values.merge("step_sessions", f"({replaced})", f"{self._arrivals} JOIN {members} USING (_item)")
        if self._plan.emit_final:
            self._store("step_sessions")
            return
        spanning = "SELECT _session FROM step_sessions WHERE _window_ms < _time_ms"
        removed = f"SELECT * REPLACE (0 AS _rows) FROM ({replaced}) WHERE _session IN ({spanning})"
        self._store(f"(FROM step_sessions UNION ALL BY NAME {removed})")


def _late_items(overdue: Iterable[tuple[int, int, int, int | None]], gap_ms: int) -> Iterator[int]:
    """Yield the overdue records that join no session. Each record that joins can move the start for the next record.

    `overdue`: in the order of arrival, each record's item, session and time, and the session's start without the
    overdue records of this step; None if the session did not exist yet."""
    starts_ms: dict[int, int] = {}
    for item, session, time_ms, known_ms in overdue:
        if known_ms is None or time_ms + gap_ms < min(known_ms, starts_ms.get(session, known_ms)):
            yield item
        else:
            starts_ms[session] = min(time_ms, starts_ms.get(session, time_ms))
