"""Joins two streams within a span of time.

A record is late, and may miss partners, if its last possible partner's time plus grace is before its arrival time.

A row is *due* when that time has passed. It is due on arrival if its key is null, or on an outer side without GRACE
PERIOD. An outer join writes a due row without a partner with nulls, once the watermark has passed that time. A later
partner still gives the pair, so an outer join has every row of the inner join.
"""

from __future__ import annotations

from typing import NamedTuple

from logctl.services.sql.model.continuous.event_time import NO_TIME
from logctl.services.sql.model.continuous.join_parts import JoinOperand, JoinTime
from logctl.services.sql.model.continuous.keyed_state import KeyedState
from logctl.services.sql.model.continuous.plan import SqlExpression, StreamJoin
from logctl.services.sql.model.continuous.step_tables import StepTables, evaluate


class _JoinSide(NamedTuple):
    """A row's partners lie from `before_ms` before to `after_ms` after its ROWTIME. `name`: "l" or "r"."""

    name: str
    rows: JoinOperand
    key: SqlExpression
    before_ms: int
    after_ms: int
    is_outer: bool


class WindowedJoin:
    """A row is kept for the width of the span plus the grace period. Two rows match if the row that arrived first was
    still kept when the other arrived. A row is unmatched if no partner has arrived when the row is due.

    Both rules compare arrival times, so the result does not depend on the order in which steps read the two sides.
    Buffers are keyed by join key and a bucket of time as wide as the span: a row's partners lie in two buckets."""

    _MATCHES = """CASE sign(probe._arrival_ms - partner._arrival_ms)
        WHEN 1 THEN partner._time_ms WHEN -1 THEN probe._time_ms ELSE greatest(probe._time_ms, partner._time_ms) END
        + {kept_ms} >= greatest(probe._arrival_ms, partner._arrival_ms)"""

    def __init__(self, tables: StepTables, join: StreamJoin, left: JoinOperand, right: JoinOperand) -> None:
        self._tables = tables
        self._join = join
        self._suffix = right.suffix
        self._pairs_table = f"step_pairs{self._suffix}"
        self._bucket_ms = join.before_ms + join.after_ms + 1
        self._kept_ms = join.before_ms + join.after_ms + join.grace_ms
        self.order_type = f"STRUCT(t BIGINT, l {left.order_type}, r {right.order_type})"
        self._sides = (
            _JoinSide("l", left, join.left_key, join.before_ms, join.after_ms, join.kind in ("LEFT", "FULL")),
            _JoinSide("r", right, join.right_key, join.after_ms, join.before_ms, join.kind in ("RIGHT", "FULL")),
        )
        self._buffers: dict[str, KeyedState] = {}
        self._waiting: dict[str, KeyedState] = {}
        """The rows that have no partner and are not yet due."""
        for side in self._sides:
            self._create_state(side)
        self.states = [*self._buffers.values(), *self._waiting.values()]

    def step(self, left: str | None, right: str | None, time: JoinTime) -> str | None:
        arrived = [side for side, rows in zip(self._sides, (left, right), strict=True) if self._admit(side, rows)]
        parts = []
        if arrived:
            has_pairs = self._match(arrived)
            for side in self._sides:
                self._keep(side, is_new=side in arrived, has_pairs=has_pairs)
            parts += [f"SELECT {self._columns} FROM {self._pairs_table}"] if has_pairs else []
        for side in self._sides:
            if (unmatched := self._expire(side, time)) is not None and side.is_outer:
                other = self._other(side)
                parts.append(
                    f"SELECT {side.rows.columns}, {other.rows.nulls}, _time_ms, _arrival_ms, "
                    f"_order AS {side.name}_order, NULL::{other.rows.order_type} AS {other.name}_order FROM {unmatched}"
                )
        if not parts:
            return None
        return (
            "(SELECT * EXCLUDE (l_order, r_order), false AS _is_tombstone, "
            "{'t': greatest(l_order.t, r_order.t), 'l': l_order, 'r': r_order} AS _order "
            f"FROM ({' UNION ALL BY NAME '.join(parts)}))"
        )

    @property
    def _columns(self) -> str:
        return ", ".join([*(side.rows.columns for side in self._sides), "_time_ms, _arrival_ms, l_order, r_order"])

    def _other(self, side: _JoinSide) -> _JoinSide:
        return self._sides[side.name == "l"]

    def _name(self, prefix: str, side: _JoinSide) -> str:
        return f"{prefix}_{side.name}{self._suffix}"

    def _create_buffer(self, side: _JoinSide, **more_columns: str) -> None:
        times = dict.fromkeys(("_time_ms", "_arrival_ms", "_expires_ms"), "BIGINT")
        values = {**side.rows.row_types, **times, "_order": side.rows.order_type, **more_columns}
        keys = {"k": side.key.type, "_bucket": "BIGINT"}
        self._buffers[side.name] = KeyedState(self._tables, self._name("state_buffer", side), keys, values)

    def _create_state(self, side: _JoinSide) -> None:
        self._create_buffer(side, _due_ms="BIGINT")
        row = {**side.rows.row_types, "_time_ms": "BIGINT"} if side.is_outer else {}
        self._waiting[side.name] = KeyedState(
            self._tables,
            self._name("state_waiting", side),
            {"_order": side.rows.order_type},
            {**row, "_is_prompt": "BOOLEAN", "_expires_ms": "BIGINT"},
        )

    def _admit(self, side: _JoinSide, rows: str | None) -> bool:
        """Put the new rows into a table, count the late rows, and return whether there are rows."""
        if rows is None:
            return False
        carried = [*side.rows.row_types, "_time_ms", "_arrival_ms", "_order"]
        keyed = evaluate(f"(FROM {rows} WHERE NOT _is_tombstone)", {"k": side.key}, carried)
        timed, is_late = self._timed(side, keyed)
        table = self._name("step_arrived", side)
        if not self._tables.fill(table, f"SELECT *, _time_ms // {self._bucket_ms} AS _bucket FROM ({timed})"):
            return False
        self._tables.count_faults(table, is_late)
        return True

    def _timed(self, side: _JoinSide, rows: str) -> tuple[str, str]:
        """Return the rows with their deadlines, and the condition for a late row: one that may have missed partners.

        A row is due when its span and the GRACE PERIOD have passed. A prompt row is due at its arrival: it has no key,
        or its span has passed already, or it belongs to an outer side of a join without GRACE PERIOD."""
        join = self._join
        is_eager = side.is_outer and not join.has_grace
        is_prompt = "true" if is_eager else f"k IS NULL OR _time_ms + {side.after_ms} < _arrival_ms"
        wait_ms = side.after_ms + (join.grace_ms if join.has_grace else 0)
        timed = f"""SELECT *, true AS _is_open, {is_prompt} AS _is_prompt,
                CASE WHEN {is_prompt} THEN _arrival_ms ELSE _time_ms + {wait_ms} END AS _due_ms,
                greatest(_time_ms + {self._kept_ms}, _arrival_ms) + 1 AS _expires_ms
            FROM (SELECT * REPLACE (greatest(_arrival_ms, _time_ms) AS _arrival_ms) FROM ({rows}))"""
        return timed, f"_time_ms + {side.after_ms + join.grace_ms} < _arrival_ms"

    def _match(self, arrived: list[_JoinSide]) -> bool:
        """Fill the table of pairs, and return whether there are any."""
        pairs = []
        for side in arrived:
            other = self._other(side)
            buffer = self._buffers[other.name]
            partners = buffer.candidates(self._probes(side))
            if side.name == "l" and other in arrived:
                new = f"SELECT {buffer.columns} FROM {self._name('step_arrived', other)} WHERE _is_open"
                partners = f"(FROM {partners} UNION ALL {new})"
            pairs.append(
                f"""SELECT {side.rows.columns}, {other.rows.columns}, {self._pair_columns(side.name, other.name)},
                    greatest(probe._time_ms, partner._time_ms) AS _time_ms,
                    probe._order AS {side.name}_order, partner._order AS {other.name}_order
                FROM {self._probes(side)} AS probe JOIN {partners} AS partner USING (k, _bucket)
                WHERE partner._time_ms BETWEEN probe._time_ms - {side.before_ms} AND probe._time_ms + {side.after_ms}
                    AND {self._MATCHES.format(kept_ms=self._kept_ms)}"""
            )
        return self._tables.fill(self._pairs_table, " UNION ALL BY NAME ".join(pairs)) > 0

    def _probes(self, side: _JoinSide) -> str:
        """The new rows of `side`, once for each bucket that may hold their partners."""
        first = f"greatest(_time_ms - {side.before_ms}, 0) // {self._bucket_ms}"
        last = f"(_time_ms + {side.after_ms}) // {self._bucket_ms}"
        return (
            f"(SELECT * EXCLUDE (_bucket), unnest(generate_series({first}, {last})) AS _bucket "
            f"FROM {self._name('step_arrived', side)} WHERE _is_open AND k IS NOT NULL)"
        )

    def _pair_columns(self, probe: str, partner: str) -> str:
        return f"""greatest(probe._arrival_ms, partner._arrival_ms) AS _arrival_ms,
            partner._arrival_ms <= probe._due_ms AS {probe}_is_met,
            probe._arrival_ms <= partner._due_ms AS {partner}_is_met"""

    def _keep(self, side: _JoinSide, *, is_new: bool, has_pairs: bool) -> None:
        """Store the side's new rows, and end the wait of the rows that have met a partner."""
        waiting = self._waiting[side.name]
        met = f"(SELECT {side.name}_order AS _order FROM {self._pairs_table} WHERE {side.name}_is_met)"
        if has_pairs:
            waiting.take(met, "step_met")
        if is_new:
            arrived = self._name("step_arrived", side)
            self._buffers[side.name].insert(f"(FROM {arrived} WHERE k IS NOT NULL)")
            alone = f"{arrived} ANTI JOIN {met} USING (_order)"
            waiting.insert(f"(SELECT * REPLACE (_due_ms + 1 AS _expires_ms) FROM {alone})")

    def _expire(self, side: _JoinSide, time: JoinTime) -> str | None:
        """Count the unmatched rows that are due, and return them if there are any.

        A prompt row that arrived at the watermark is due only if the inputs are quiet: until then a partner of the
        same time may follow."""
        waiting, table = self._waiting[side.name], self._name("step_expired", side)
        if time.has_risen:
            self._buffers[side.name].remove_expired(time.watermark_ms)
        elif not time.is_quiet:
            return None
        count = waiting.take_expired(time.watermark_ms + time.is_quiet, table)
        is_due = f"(_is_prompt OR _expires_ms <= {time.watermark_ms})"
        if count and time.is_quiet:
            count -= waiting.insert(f"(FROM {table} WHERE NOT {is_due})")
        self._tables.unmatched += count
        return f"(SELECT *, _expires_ms - 1 AS _arrival_ms FROM {table} WHERE {is_due})" if count else None


class FormerWindowedJoin(WindowedJoin):
    """The join of a query with `drops_expired`. A row expires when its last possible partner's time plus the grace
    period has passed. Two rows match only if each arrived before the other expired. A row that arrives after its own
    expiry is dropped; any other row of an outer side is unmatched if it expires without a partner."""

    _MATCHES = "probe._arrival_ms < partner._expires_ms AND partner._arrival_ms < probe._expires_ms"

    def _create_state(self, side: _JoinSide) -> None:
        self._create_buffer(side, _is_matched="BOOLEAN")

    def _timed(self, side: _JoinSide, rows: str) -> tuple[str, str]:
        expires = f"_time_ms + {side.after_ms + self._join.grace_ms + 1} AS _expires_ms"
        timed = f"SELECT *, false AS _is_matched, {expires}, _arrival_ms < _expires_ms AS _is_open FROM ({rows})"
        return timed, f"_time_ms + {self._join.grace_ms} < _arrival_ms"

    def _pair_columns(self, probe: str, partner: str) -> str:
        return f"""probe.k, {NO_TIME}::BIGINT AS _arrival_ms,
            probe._time_ms // {self._bucket_ms} AS {probe}_bucket, partner._bucket AS {partner}_bucket"""

    def _keep(self, side: _JoinSide, *, is_new: bool, has_pairs: bool) -> None:
        buffer, pairs = self._buffers[side.name], self._pairs_table
        is_matched = f"_order IN (SELECT {side.name}_order FROM {pairs})" if side.is_outer else "false"
        if side.is_outer and has_pairs:
            wanted = f"(SELECT k, {side.name}_bucket AS _bucket FROM {pairs})"
            buffer.update(wanted, f"_is_matched = _is_matched OR {is_matched}")
        if is_new:
            is_kept = "_is_open" if side.is_outer else "_is_open AND k IS NOT NULL"
            rows = f"SELECT * REPLACE ({is_matched} AS _is_matched) FROM {self._name('step_arrived', side)}"
            buffer.insert(f"({rows} WHERE {is_kept})")

    def _expire(self, side: _JoinSide, time: JoinTime) -> str | None:
        buffer, table = self._buffers[side.name], self._name("step_expired", side)
        if time.has_risen and not side.is_outer:
            buffer.remove_expired(time.watermark_ms)
        elif time.has_risen and buffer.take_expired(time.watermark_ms, table):
            unmatched = f"(SELECT * REPLACE ({NO_TIME}::BIGINT AS _arrival_ms) FROM {table} WHERE NOT _is_matched)"
            self._tables.unmatched += self._tables.row(f"SELECT count(*) FROM {unmatched}")[0]
            return unmatched
        return None
