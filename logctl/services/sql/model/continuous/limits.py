"""The plans that steps can compute."""

from __future__ import annotations

from typing import Final

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import TABLE_AGGREGATES, QueryPlan

# A ROWTIME plus a few durations fits into BIGINT.
MAX_DURATION_MS: Final = 1 << 60
MAX_WINDOWS_PER_RECORD: Final = 10_000


def check_plan(plan: QueryPlan) -> None:
    """Raises UsageError."""
    window = plan.window
    if plan.source.kind == "TABLE":
        if window is not None or any(join.right.kind == "STREAM" for join in plan.joins):
            raise UsageError(
                f"{plan.source.name} is a table, but windows and joins with streams need a stream in the FROM clause."
            )
        for call in plan.aggregates:
            if call.function not in TABLE_AGGREGATES:
                raise UsageError(
                    f"{call.function} cannot aggregate table {plan.source.name}, whose rows can be updated.",
                    f"The aggregates over a table are {', '.join(TABLE_AGGREGATES)}.",
                )
    for join in plan.joins:
        if join.right.topic in plan.lookup_topics and join.kind not in ("INNER", "LEFT"):
            raise UsageError(
                f"A {join.kind} JOIN of a stream with table {join.right.name} is not supported.",
                "To join a stream with a table, use JOIN or LEFT JOIN.",
            )
    if plan.emit_final and window is None:
        raise UsageError(
            "EMIT FINAL needs a WINDOW clause.", "Add a WINDOW clause, or replace EMIT FINAL with EMIT CHANGES."
        )
    durations_ms = [
        *(window or ())[:3],
    ]
    durations_ms += [span_ms for join in plan.joins for span_ms in (join.before_ms, join.after_ms, join.grace_ms)]
    if not all(0 <= duration_ms <= MAX_DURATION_MS for duration_ms in durations_ms):
        raise UsageError(f"The durations of windows and joins must lie between 0 and {MAX_DURATION_MS} ms.")
    if window is not None and not 0 < window.advance_ms <= window.size_ms <= window.advance_ms * MAX_WINDOWS_PER_RECORD:
        raise UsageError(
            f"A window of {window.size_ms} ms cannot advance by {window.advance_ms} ms.",
            f"Choose SIZE and ADVANCE BY so that a record falls into 1 to {MAX_WINDOWS_PER_RECORD:,} windows.",
        )
