"""Session windows: the records of a group merge while they are at most the gap apart. See `session_merges`.

A replaced session gets a tombstone, even with unchanged bounds, unless the session is one instant.
"""

from __future__ import annotations

from collections.abc import Iterable
from math import isqrt
from typing import Final

import numpy as np

from logctl.services.sql.model.arrow import NumberTable
from logctl.services.sql.model.continuous.accumulators import Accumulator, StateColumn
from logctl.services.sql.model.continuous.aggregation import GroupAggregation
from logctl.services.sql.model.continuous.distinct_values import SessionValues
from logctl.services.sql.model.continuous.plan import TimeWindow
from logctl.services.sql.model.continuous.session_merges import SessionMerges

_LONG_SESSIONS: Final = -1
_STORED: Final = "(SELECT *, -1 - rowid AS _item FROM step_stored_sessions)"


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
            StateColumn("_window_ms", "BIGINT", "_time_ms", "min({0}){1}"),
            StateColumn("_reach_ms", "BIGINT", "_reach_ms", "min({0}){1}"),
            StateColumn("_expires_ms", "BIGINT", f"_time_ms + {open_ms + 1}", "max({0}){1}"),
        ]
        self._value_sets: list[SessionValues] = []
        return "_bucket"

    def _add_distinct_values(self, name: str, keys: dict[str, str]) -> Accumulator:
        groups = {group: keys[group] for group in self._groups}
        values = SessionValues(self._tables, name, self._values[name].type, groups)
        self._value_sets.append(values)
        self.states += values.states
        return values.accumulator

    def _closings(self, window: TimeWindow, time_ms: int) -> int:
        # Without EMIT FINAL a closed session may stay for a while, because no record reaches it.
        return time_ms if self._plan.emit_final else time_ms // self._gap_ms

    def _close_windows(self, closing_time: str) -> None:
        if not self._value_sets:
            super()._close_windows(closing_time)
        elif self._state.take_expired(closing_time, "step_closed"):
            for values in self._value_sets:
                values.remove("step_closed")
            if self._plan.emit_final:
                self._emit_closed()

    def _aggregate(self, rows: str) -> None:
        self._tables.fill("step_evaluated", f"FROM ({self._evaluated_stream(rows)}) ORDER BY _order")
        self._count_faults()
        self._assign_sessions()
        self._state.insert(f"(FROM {_STORED} ANTI JOIN step_replacements USING (_item))")
        records = ", ".join([*self._values, "_item", "_sign", *(column.contribution for column in self._columns)])
        has_items = self._tables.fill(
            "step_items",
            f"""SELECT * REPLACE (_remains = 1 AS _remains), _item >= 0 AND _item = _place AS _is_shown
            FROM (SELECT {records} FROM {self._arrivals} UNION ALL BY NAME FROM {_STORED})
            JOIN step_members USING (_item)""",
        )
        if not has_items:
            return
        items = ["FROM step_items", *(values.add("step_items") for values in self._value_sets)]
        states = self._states_after(f"({' UNION ALL BY NAME '.join(items)})", [*self._groups, "_session"])
        is_short = f"_time_ms - _reach_ms <= {self._bucket_ms}"
        sessions = f"SELECT *, if({is_short}, _time_ms // {self._bucket_ms}, {_LONG_SESSIONS}) AS _bucket FROM {states}"
        if self._plan.emit_final:
            self._state.insert(f"({sessions})")
        else:
            self._update_sessions(sessions)

    @property
    def _arrivals(self) -> str:
        reach = f"greatest(_time_ms, _arrival_ms - {self._grace_ms}) - {self._gap_ms}"
        return (
            f"(SELECT *, rowid AS _item, 1 AS _sign, {reach} AS _reach_ms FROM step_evaluated WHERE {self._is_grouped})"
        )

    def _assign_sessions(self) -> None:
        """Take the sessions near the records out of the state, and create `step_members` and `step_replacements`."""
        groups, width_ms = ", ".join(self._groups), self._bucket_ms
        buckets = f"range(greatest(_reach_ms, 0) // {width_ms}, greatest(_time_ms, _reach_ms) // {width_ms} + 2)"
        probes = f"(SELECT DISTINCT {groups}, unnest({buckets} || [{_LONG_SESSIONS}]) AS _bucket FROM {self._arrivals})"
        self._state.take(probes, "step_stored_sessions")
        items = self._tables.database.execute(
            f"""SELECT dense_rank() OVER (ORDER BY {groups}), _item, _reach_ms, _window_ms, _time_ms, _rows
            FROM (FROM {self._arrivals} UNION ALL BY NAME FROM {_STORED}) ORDER BY _item"""
        )
        merges = SessionMerges(self._gap_ms)
        for group, item, reach_ms, start_ms, time_ms, rows in items.fetchall():
            if item < 0:
                merges.add_session(group, item, reach_ms, start_ms, time_ms, rows)
            else:
                merges.add_record(group, item, reach_ms, time_ms)
        self._tables.late += merges.late
        members = merges.members(merges_updates=self._merges_updates)
        self._register("step_members", ("_session", "_item", "_place", "_remains"), members)
        replacements = merges.replacements(merges_updates=self._merges_updates)
        self._register("step_replacements", ("_item", "_replaced_at"), replacements)

    def _register(self, table: str, names: tuple[str, ...], rows: Iterable[tuple[int, ...]]) -> None:
        columns = np.array(list(rows), np.int64).reshape(-1, len(names)).T
        self._tables.database.register(table, NumberTable(dict(zip(names, columns, strict=True))))

    def _update_sessions(self, sessions: str) -> None:
        """Store and give the updates. As in Kafka Streams, each replaced session first gets a tombstone, unless a
        session of the same single instant replaces it."""
        replaced = f"""SELECT * REPLACE (0 AS _rows), _item AS _place FROM {_STORED}
            SEMI JOIN step_replacements USING (_item) WHERE _is_in_result"""
        self._evaluate_groups(f"({sessions} UNION ALL BY NAME {replaced})", "_place")
        self._store_results("_place NOT IN (SELECT _item FROM step_replacements)")
        instants = "SELECT _place FROM step_results WHERE _passes AND _window_ms = _time_ms"
        updates = f"""(FROM step_results WHERE _passes UNION ALL
            SELECT old.* REPLACE (false AS _passes, _replaced_at AS _place)
            FROM step_results AS old JOIN step_replacements ON old._place = _item
            WHERE (old._passes OR _item < 0) AND _replaced_at NOT IN ({instants}))"""
        self._emit(updates, "_place, _passes")
