"""Joins two streams within a span of time."""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.services.sql.model.continuous.event_time import NO_TIME
from logctl.services.sql.model.continuous.inputs import ORDER_TYPE, QueryInput
from logctl.services.sql.model.continuous.keyed_state import KeyedState
from logctl.services.sql.model.continuous.plan import SqlExpression, StreamJoin
from logctl.services.sql.model.continuous.step_tables import StepTables, evaluate

_BUFFERED: Final = {
    "_time_ms": "BIGINT",
    "_arrival_ms": "BIGINT",
    "_expires_ms": "BIGINT",
    "_order": ORDER_TYPE,
    "_is_matched": "BOOLEAN",
}


class _JoinSide(NamedTuple):
    """A row's partners lie from `before_ms` before to `after_ms` after its ROWTIME."""

    name: str
    input: QueryInput
    key: SqlExpression
    before_ms: int
    after_ms: int
    is_outer: bool
    buffer: KeyedState

    @property
    def arrived(self) -> str:
        return f"step_arrived_{self.name}"


class WindowedJoin:
    """A row expires when its last possible partner's time plus the grace period has passed. Two rows match only if each
    arrived before the other expired, so the result does not depend on when a step removes expired rows.

    Buffers are keyed by join key and a bucket of time as wide as the span: a row's partners lie in two buckets."""

    order_type = f"STRUCT(t BIGINT, l {ORDER_TYPE}, r {ORDER_TYPE})"

    def __init__(self, tables: StepTables, join: StreamJoin, left: QueryInput, right: QueryInput) -> None:
        self._tables = tables
        self._grace_ms = join.grace_ms
        self._bucket_ms = join.before_ms + join.after_ms + 1
        # No joined row is further behind the watermark than this. Windows after the join close that much later.
        self.delay_ms = max(join.before_ms, join.after_ms) + join.grace_ms
        keys = {"k": join.left_key.type, "_bucket": "BIGINT"}
        self.states = [
            KeyedState(tables, f"state_buffer_{side.side}", keys, {side.side: side.row_type, **_BUFFERED})
            for side in (left, right)
        ]
        self._left = _JoinSide(
            "l", left, join.left_key, join.before_ms, join.after_ms, join.kind != "INNER", self.states[0]
        )
        self._right = _JoinSide(
            "r", right, join.right_key, join.after_ms, join.before_ms, join.kind == "FULL", self.states[1]
        )

    def step(self, has_left: bool, has_right: bool, watermark_ms: int | None) -> str | None:
        """The joined rows, if there can be any. `watermark_ms`: None unless the watermark has risen."""
        parts = []
        arrived = [side for side, has_rows in ((self._left, has_left), (self._right, has_right)) if has_rows]
        if arrived:
            self._match(arrived)
            parts.append("SELECT l, r, _time_ms, l_order, r_order FROM step_pairs")
        if watermark_ms is not None:
            for side in (self._left, self._right):
                if not side.is_outer:
                    side.buffer.remove_expired(watermark_ms)
                elif side.buffer.take_expired(watermark_ms, f"step_expired_{side.name}"):
                    parts.append(self._unmatched(side))
        if not parts:
            return None
        return (
            f"(SELECT l, r, _time_ms, {NO_TIME}::BIGINT AS _arrival_ms, false AS _is_tombstone, "
            "{'t': greatest(l_order.t, r_order.t), 'l': l_order, 'r': r_order} AS _order "
            f"FROM ({' UNION ALL BY NAME '.join(parts)}))"
        )

    def _other(self, side: _JoinSide) -> _JoinSide:
        return self._right if side is self._left else self._left

    def _match(self, arrived: list[_JoinSide]) -> None:
        for side in arrived:
            self._admit(side)
        pairs = []
        for side in arrived:
            buffer = self._other(side).buffer
            partners = buffer.candidates(self._probes(side))
            if side is self._left and self._right in arrived:
                new = f"SELECT {buffer.columns} FROM {self._right.arrived} WHERE _is_open"
                partners = f"(FROM {partners} UNION ALL {new})"
            pairs.append(self._pairs(side, partners))
        has_pairs = self._tables.fill("step_pairs", " UNION ALL BY NAME ".join(pairs)) > 0
        for side in (self._left, self._right):
            is_matched = f"_order IN (SELECT {side.name}_order FROM step_pairs)" if side.is_outer else "false"
            if side.is_outer and has_pairs and self._other(side) in arrived:
                wanted = f"(SELECT k, {side.name}_bucket AS _bucket FROM step_pairs)"
                side.buffer.update(wanted, f"_is_matched = _is_matched OR {is_matched}")
            if side in arrived:
                is_kept = "_is_open" if side.is_outer else "_is_open AND k IS NOT NULL"
                rows = f"SELECT * REPLACE ({is_matched} AS _is_matched) FROM {side.arrived}"
                side.buffer.insert(f"({rows} WHERE {is_kept})")

    def _admit(self, side: _JoinSide) -> None:
        """A record is late if a partner may have expired before it arrived. It is dropped if it has expired itself."""
        rows = f"(SELECT * FROM {side.input.table} WHERE NOT _is_tombstone)"
        keyed = evaluate(rows, {"k": side.key}, [side.name, "_time_ms", "_arrival_ms", "_order"])
        self._tables.fill(
            side.arrived,
            f"SELECT *, _time_ms // {self._bucket_ms} AS _bucket, false AS _is_matched, "
            f"_time_ms + {side.after_ms + self._grace_ms + 1} AS _expires_ms, _arrival_ms < _expires_ms AS _is_open "
            f"FROM ({keyed})",
        )
        self._tables.count_faults(side.arrived, f"_time_ms + {self._grace_ms} < _arrival_ms")

    def _probes(self, side: _JoinSide) -> str:
        """The new rows of `side`, once for each bucket that may hold their partners."""
        first = f"greatest(_time_ms - {side.before_ms}, 0) // {self._bucket_ms}"
        last = f"(_time_ms + {side.after_ms}) // {self._bucket_ms}"
        return (
            f"(SELECT * EXCLUDE (_bucket), unnest(generate_series({first}, {last})) AS _bucket "
            f"FROM {side.arrived} WHERE _is_open AND k IS NOT NULL)"
        )

    def _pairs(self, side: _JoinSide, partners: str) -> str:
        other = self._other(side).name
        return f"""SELECT probe.k, l, r, greatest(probe._time_ms, partner._time_ms) AS _time_ms,
                probe._order AS {side.name}_order, probe._time_ms // {self._bucket_ms} AS {side.name}_bucket,
                partner._order AS {other}_order, partner._bucket AS {other}_bucket
            FROM {self._probes(side)} AS probe JOIN {partners} AS partner USING (k, _bucket)
            WHERE partner._time_ms BETWEEN probe._time_ms - {side.before_ms} AND probe._time_ms + {side.after_ms}
                AND probe._arrival_ms < partner._expires_ms AND partner._arrival_ms < probe._expires_ms"""

    def _unmatched(self, side: _JoinSide) -> str:
        other = self._other(side)
        return (
            f"SELECT {side.name}, NULL::{other.input.row_type} AS {other.name}, _time_ms, _order AS {side.name}_order, "
            f"NULL::{ORDER_TYPE} AS {other.name}_order FROM step_expired_{side.name} WHERE NOT _is_matched"
        )
