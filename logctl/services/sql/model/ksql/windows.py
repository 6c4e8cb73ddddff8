"""The window of a query with GROUP BY, and how long the windows of its result are kept."""

from __future__ import annotations

from typing import Final

from logctl.services.sql.model.continuous.plan import QueryPlan, TimeWindow
from logctl.services.sql.model.ksql.refusals import refusal
from logctl.services.sql.model.ksql.statements import WindowClause

_DEFAULT_OPEN_MS: Final = 24 * 3_600_000


def with_window(plan: QueryPlan, clause: WindowClause | None) -> QueryPlan:
    """Return the plan of an aggregate with its window. The windows of the input's keys do not reach the result."""
    sink = plan.sink._replace(window_size_ms=None, has_sessions=False)
    if clause is None:
        return plan._replace(sink=sink)
    default_ms = 0 if plan.emit_final else max(_DEFAULT_OPEN_MS - clause.size_ms, 0)
    grace_ms = default_ms if clause.grace_ms is None else clause.grace_ms
    if clause.retention_ms is not None and clause.retention_ms < clause.size_ms + grace_ms:
        length = "gap" if clause.is_session else "size"
        raise refusal(
            clause.position,
            f"RETENTION must be at least the window's {length} plus its grace, {clause.size_ms + grace_ms:,} ms.",
            f"Raise RETENTION, or set a shorter GRACE PERIOD. The default grace is 24 hours less the {length}.",
        )
    sink = sink._replace(has_sessions=True) if clause.is_session else sink._replace(window_size_ms=clause.size_ms)
    return plan._replace(
        sink=sink._replace(window_retention_ms=clause.retention_ms),
        window=TimeWindow(clause.size_ms, clause.advance_ms, grace_ms, clause.is_session),
    )
