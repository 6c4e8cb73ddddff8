"""The causes that say why a running group is late: a quota, or a burst of writes."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from logctl.admin.health.causes.authors import last_quota_change, moment_text
from logctl.admin.health.causes.evidence import Backlog, Evidence
from logctl.admin.health.causes.model import Cause, cause, change_remedy, read_remedy, undo_remedy
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted

if TYPE_CHECKING:
    from logctl.admin.lag.quotas import ReachedQuota

_LIMIT: Final = "consumer_byte_rate"
_QUOTA_AGE_MS: Final = 30_000
"""The quotas are not read in every round, so the journal may be this far ahead."""
_NOTED_AFTER_MS: Final = 120_000


def quota_cause(evidence: Evidence, group: str, quota: ReachedQuota, effects: Iterable[str]) -> Cause:
    """Return the cause for a throttled group. An undo is offered for a plan that only lowered this limit.
    The cause began with the later of the quota and the backlog, and has no date unless both times are known."""
    from logctl.admin.quotas.quotas import subject_arguments

    detail, subject = f"{quota} is used up", subject_arguments(quota.subject)
    label = "remove the quota" if subject.keys() & {"user", "client"} else "remove the default quota"
    remedies = [change_remedy(label, "quota unset", limits=[_LIMIT], **subject)]
    change = last_quota_change(evidence.plans, quota.subject.entity(), _LIMIT)
    since_ms = None
    if change and change.rate == quota.rate:
        onset = evidence.onsets.get(group)
        since_ms = max(change.at_ms, onset.at_ms) if onset else None
        detail = f"set by {change.record.by} {moment_text(change.at_ms, evidence.now_ms)}: {quota}"
        if change.is_alone and change.is_lowered and not change.record.undone_by:
            remedies = [undo_remedy("undo the quota", change.record.plan_id)]
    elif change and abs(evidence.now_ms - change.at_ms) < _QUOTA_AGE_MS:
        detail, remedies = f"the {quota} has just been changed", []
    return cause(
        "group-falling-behind",
        "warning",
        f"group {group}",
        f"Group {group} is held back by a quota",
        detail,
        hint="raise the quota, or give the consumers a client id of their own",
        effects=effects,
        remedies=[*remedies, read_remedy("list the quotas", ["quota", "list"])],
        since_ms=since_ms,
    )


def burst_text(evidence: Evidence, group: str) -> str:
    """Describe the burst that began a group's backlog; empty without a burst."""
    onset = evidence.onsets.get(group)
    if not (onset and onset.burst_records):
        return ""
    return f"burst of {counted(onset.burst_records, 'record')} {moment_text(onset.at_ms, evidence.now_ms)}"


def burst_note(evidence: Evidence, backlog: Backlog) -> Cause | None:
    """Return a note on a group that has been working off a burst for minutes, which is no fault."""
    burst = burst_text(evidence, backlog.group)
    if not burst or evidence.now_ms - evidence.onsets[backlog.group].at_ms < _NOTED_AFTER_MS:
        return None
    left_s = max(verdict.catch_up_s or 0 for _, verdict in backlog.partitions)
    return cause(
        "group-falling-behind",
        "info",
        f"group {backlog.group}",
        f"Group {backlog.group} is delayed by a burst",
        burst + (f"; the group catches up in about {duration_text(left_s * 1000)}" if left_s else ""),
        hint="wait for the group to catch up, or add consumers",
        variant="burst",
    )
