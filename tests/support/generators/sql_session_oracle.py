"""Cases for `sql_oracle` with session windows and EXPLODE.

No event is 15 s behind its partition, so no record is overdue: only for such a record does the result depend on how the
partitions interleave. Some events are beyond the grace period, and so do not reach a session that has closed."""

from __future__ import annotations

import struct
from typing import Any

from support.generators.sql_oracle import OracleCase

_GAP_MS, _GRACE_MS = 3000, 12_000


class SessionCase(OracleCase):
    """A row of the result is the key, the session's start and end, and the values of the `fields`."""

    def _row(self, key: bytes | None, value: bytes | None) -> tuple[Any, ...]:
        name, *fields = super()._row(key[:-16], value)
        return name, *reversed(struct.unpack(">qq", key[-16:])), *fields


def _sessions(rest: str, having: str) -> SessionCase:
    """In the order of time, a record begins a session unless it or a later record reaches the record before it."""
    return SessionCase(
        "TABLE",
        "SELECT item, COUNT(*) AS n, SUM(amount) AS total, COUNT_DISTINCT(customer) AS buyers FROM orders "
        f"WINDOW SESSION ({_GAP_MS} MILLISECONDS, GRACE PERIOD {_GRACE_MS} MILLISECONDS) GROUP BY item {rest}",
        ("orders",),
        ("n", "total", "buyers"),
        f"""WITH marked AS (SELECT *, lag(t) OVER (PARTITION BY item ORDER BY t, n) <
                min(max(t, seen - {_GRACE_MS}) - {_GAP_MS}) OVER (PARTITION BY item ORDER BY t DESC, n DESC) AS begins
                FROM orders),
            numbered AS (SELECT *, total(begins) OVER (PARTITION BY item ORDER BY t, n) AS session FROM marked)
        SELECT item, min(t), max(t), count(*), coalesce(sum(amount), 0), count(DISTINCT customer) FROM numbered
        GROUP BY item, session HAVING {having}""",
    )


SESSION_CASES = {
    "sessions": _sessions("HAVING COUNT(*) <> 2 EMIT CHANGES", "count(*) <> 2"),
    "final_sessions": _sessions("EMIT FINAL", f"max(t) + {_GAP_MS + _GRACE_MS} < (SELECT max(t) FROM all_orders)"),
    "explode": OracleCase(
        "STREAM",
        "SELECT id, EXPLODE(ARRAY[item, customer]) AS label, EXPLODE(ARRAY[amount]) * 2 AS doubled FROM orders "
        "WHERE amount > 30 EMIT CHANGES",
        ("orders",),
        ("label", "doubled"),
        "SELECT id, item, amount * 2 FROM orders WHERE amount > 30 "
        "UNION ALL SELECT id, customer, NULL FROM orders WHERE amount > 30",
    ),
}
