"""Groups whose offsets will expire while records are unread."""

from __future__ import annotations

from logctl.admin.groups.expiry_listing import time_left_text
from logctl.admin.groups.offset_expiry import CHECK_DELAY_MS, RETENTION_SETTING
from logctl.admin.health.causes.evidence import Backlog, Evidence
from logctl.admin.health.causes.expiry import notice_ms
from logctl.admin.health.causes.model import Cause, cause, positional, read_remedy
from logctl.admin.health.causes.mutes import batch_jobs_in
from logctl.admin.listings.units import duration_text
from logctl.common.advice import Command


def expiring_offsets(evidence: Evidence, backlog: Backlog) -> Cause | None:
    """Return the cause for offsets that are near their expiry. It is a note if the group seems retired: the group is
    not declared to pause, and no record is known to have arrived since it stopped."""
    expiry, group = evidence.offset_expiries.get(backlog.group), backlog.group
    if expiry is None or not backlog.partitions:
        return None
    written_ms = [entry.oldest_ms for entry, _ in backlog.partitions if entry.oldest_ms is not None]
    left_ms = (expiry.since_ms or min(written_ms, default=evidence.now_ms)) + expiry.retention_ms - evidence.now_ms
    if left_ms > notice_ms(expiry.retention_ms):
        return None
    verdicts = [verdict for _, verdict in backlog.partitions]
    if expiry.since_ms:
        when = f"offsets expire {time_left_text(left_ms, expiry.is_minimum)}"
    elif left_ms < -CHECK_DELAY_MS or backlog.is_committing or not any(verdict.word for verdict in verdicts):
        return None  # the age of these records says nothing about the group's last use
    else:
        when = (
            f"the oldest {duration_text(expiry.retention_ms - left_ms)} old; offsets are kept for "
            f"{duration_text(expiry.retention_ms)} after the group's last use, which could not be read"
        )
    is_awaited = (
        expiry.has_new_records
        or group in batch_jobs_in(evidence.mutes)
        or any(row.produce_rate or row.progress in ("lag-growing", "delayed", "overdue") for row in verdicts)
        or max(written_ms, default=0) > (expiry.since_ms or evidence.now_ms)
    )
    export = ["group", "reset", "--all-topics", "--to-current", "--export", *positional(group)]
    return cause(
        "group-offsets-expiring",
        "warning" if is_awaited else "info",
        f"group {group}",
        f"Group {group} {'will' if expiry.since_ms and not expiry.is_minimum else 'may'} lose its offsets",
        f"{backlog.unread(backlog.partitions).text}, {when}",
        hint=_hint(),
        remedies=[read_remedy("print the offsets to save", export)],
        expires_ms=evidence.now_ms + left_ms,
    )


def _hint() -> str:
    return (
        "without offsets, auto.offset.reset=latest skips the unread records. Run the group's consumers, or save the "
        f"offsets and restore them before the next run with {Command('group reset GROUP --from-file FILE')}. "
        f"For longer pauses, raise the brokers' {RETENTION_SETTING}"
    )
