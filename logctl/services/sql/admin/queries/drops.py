"""The records that a continuous query has dropped. A record without a partner in a join is not dropped. Pure."""

from __future__ import annotations

import json
from typing import Final

from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted
from logctl.services.sql.model.status import QueryStatus

RECENT_DROP_MS: Final = 300_000
_CLOCK_SKEW_MS: Final = 60_000
_NEARLY_ALL: Final = 0.99
_COUNTS: Final = ("read", "written", "late", "unreadable", "failed_rows", "ungrouped", "mistimed")


def lacks_groups(status: QueryStatus) -> bool:
    """Return whether nearly all rows had a null grouping value. A few such rows are normal. `read` includes the rows
    that WHERE removes, so a query that has no group at all counts too."""
    has_no_group = not (status.written or status.state_rows)
    return status.ungrouped > 0 and (has_no_group or status.ungrouped >= _NEARLY_ALL * status.read)


def has_recent_drop(status: QueryStatus, now_ms: int) -> bool:
    return status.last_drop_ms is not None and now_ms - status.last_drop_ms < RECENT_DROP_MS


def dropped_count(status: QueryStatus) -> int:
    """Return the sum of the numbers in `drops_text`."""
    ungrouped = status.ungrouped if lacks_groups(status) else 0
    return status.late + status.unreadable + status.mistimed + status.failed_rows + ungrouped


def _late_cause(status: QueryStatus) -> str:
    ahead_ms = (status.watermark_ms or 0) - status.updated_ms
    if ahead_ms <= _CLOCK_SKEW_MS:
        return ""
    return f" (a record from the future has moved the query's time {duration_text(ahead_ms)} ahead of the clock)"


def drops_text(status: QueryStatus) -> str:
    """Return the end of a sentence about the query, such as "has skipped 3 late records"; empty without drops."""
    counts = (
        (status.late, "late record", _late_cause(status)),
        (status.unreadable, "unreadable record", ""),
        (status.mistimed, "record", " with a wrong time"),
        (status.ungrouped if lacks_groups(status) else 0, "row", " whose GROUP BY value is null"),
    )
    skipped = [counted(number, noun) + reason for number, noun, reason in counts if number]
    facts = [f"has skipped {', '.join(skipped)}"] if skipped else []
    facts += [f"has counted {counted(status.failed_rows, 'failed row')}"] if status.failed_rows else []
    return " and ".join(facts)


def with_committed_counts(status: QueryStatus, checkpoint: str) -> QueryStatus:
    """Return the status with the counts of a checkpoint, which is committed together with the results. The reported
    status follows up to a second later. `checkpoint`: the metadata of the group's first offset."""
    try:
        head = json.loads(checkpoint)
        totals = head | head["totals"]
        return status._replace(**{name: max(getattr(status, name), totals.get(name, 0)) for name in _COUNTS})
    except ValueError, TypeError, KeyError, RecursionError:
        return status
