"""Running groups that read too little, and the reasons: a quota, a burst of writes, or repeated deliveries."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Final

from logctl.admin.health.causes.authors import last_quota_change, last_unplanned_change, moment_text
from logctl.admin.health.causes.backlog_wording import (
    SHOWN_PARTITIONS,
    STALL_TITLES,
    age_text,
    deciding_command,
    delay_advice,
    oldest_of,
    partition_effects,
    partition_name,
    record_remedy,
)
from logctl.admin.health.causes.evidence import Backlog, Evidence
from logctl.admin.health.causes.model import (
    Cause,
    cause,
    change_remedy,
    positional,
    read_remedy,
    undo_remedy,
)
from logctl.admin.lag.words import (
    FASTER_CONSUMERS,
    FEWER_REDELIVERIES,
    MORE_CONSUMERS,
    MORE_MEMBERS,
    STALL_ADVICE,
    hot_advice,
)
from logctl.admin.listings.units import duration_text, rate_count_text, rate_text
from logctl.admin.listings.wording import counted
from logctl.admin.past_changes.model import UNKNOWN

if TYPE_CHECKING:
    from logctl.admin.lag.quotas import ReachedQuota

_LIMIT: Final = "consumer_byte_rate"
_QUOTA_AGE_MS: Final = 30_000
"""The quotas are not read in every round, so the journal may be this far ahead."""
_NOTED_AFTER_MS: Final = 120_000
_LATE_TITLES: Final[Mapping[str | None, str]] = {
    "overdue": "exceeds its allowed delay",
    "catching-up": "is catching up",
}


def throttled_cause(evidence: Evidence, backlog: Backlog) -> Cause | None:
    slow = [judged for judged in backlog.partitions if judged[1].word in ("behind", "falling-behind", "stalled")]
    if not (slow and backlog.quota):
        return None
    return quota_cause(evidence, backlog.group, backlog.quota, partition_effects(slow))


def overdue_cause(backlog: Backlog) -> Cause | None:
    """Return the cause for records that are older than the group's declared delay."""
    late = [judged for judged in backlog.partitions if judged[1].progress == "overdue" and judged[1].word]
    if not late or any(verdict.is_late or verdict.hot_share for _, verdict in late):
        return None
    entry, verdict = oldest_of(late)
    advice = "start the group's consumers" if verdict.word == "stopped" else "check that the consumers run and keep up"
    return cause(
        "group-falling-behind",
        "warning",
        f"group {backlog.group}",
        f"Group {backlog.group} exceeds its allowed delay",
        f"in {partition_name(entry)}, {verdict.reason}",
        hint=f"{advice}; if the group may be later, {delay_advice(backlog)}",
        effects=partition_effects(late),
    )


def slow_cause(evidence: Evidence, backlog: Backlog) -> Cause | None:
    """Return the cause for a group that reads too little, or is late for any other reason."""
    slow = [judged for judged in backlog.partitions if judged[1].is_slow or judged[1].is_late]
    if not slow:
        return None
    slow.sort(key=lambda judged: -(judged[0].lag or 0))
    (entry, verdict), growth = slow[0], sum(verdict.lag_rate or 0.0 for _, verdict in slow)
    is_growing = any(verdict.word == "falling-behind" for _, verdict in slow)
    hint = MORE_MEMBERS if entry.is_shared else FASTER_CONSUMERS if backlog.is_fully_scaled else MORE_CONSUMERS
    title = "is falling behind" if is_growing else _LATE_TITLES.get(verdict.progress, "stays behind")
    details = [burst_text(evidence, backlog.group), backlog.unread(slow).text]
    details[1] += (f" (+{rate_count_text(growth)})" if growth > 0 else "") + age_text(evidence, slow)
    remedies = []
    if (verdict.is_late or verdict.progress == "overdue") and not is_growing:
        details.append(f"in {partition_name(entry)}, {verdict.reason}")
    if verdict.hot_share:
        hint = hot_advice(partition_name(entry), verdict.hot_share)
        details.append(f"{partition_name(entry)} has {verdict.hot_share:.0%} of its topic's load")
        if key := evidence.hot_keys.get(entry[:2]):
            details[-1] += f", and one key has {key.share:.0%} of its newest records"
            remedies = [
                record_remedy("show a record with that key", *entry[:2], key.offset) | {"record": None},
                read_remedy("show the hottest keys", ["topic", "stats", *positional(entry.topic)]),
            ]
    if verdict.progress == "catching-up" and not is_growing:
        hint = f"wait for the group to catch up; to be faster: {hint}"
    if 3 * growth <= sum(verdict.produce_rate or 0.0 for _, verdict in slow) or not is_growing:
        hint += f"; if the group is late by design, {delay_advice(backlog)}"
    return cause(
        "group-falling-behind",
        "warning",
        f"group {backlog.group}",
        f"Group {backlog.group} {STALL_TITLES.get(verdict.progress, title)}",
        "; ".join(filter(None, details)),
        hint=STALL_ADVICE.get(verdict.progress, hint),
        effects=partition_effects(slow),
        remedies=remedies,
    )


def late_note(backlog: Backlog) -> Cause | None:
    """Return a note with the facts about a group that has no verdict, and is still within its allowed delay."""
    if not (late := [judged for judged in backlog.partitions if judged[1].facts]):
        return None
    return cause(
        "group-falling-behind" if backlog.members else "group-stopped",
        "info",
        f"group {backlog.group}",
        f"Group {backlog.group} {'is late' if backlog.members else 'has no members'}",
        oldest_of(late)[1].facts,
        hint=deciding_command(backlog),
        effects=partition_effects(late),
    )


def redelivery_cause(backlog: Backlog) -> Cause | None:
    repeating = [judged for judged in backlog.partitions if judged[1].word == "redelivering"]
    if not repeating:
        return None
    effects = [f"{partition_name(entry)}: {verdict.reason}" for entry, verdict in repeating[:SHOWN_PARTITIONS]]
    return cause(
        "group-redelivering",
        "warning",
        f"group {backlog.group}",
        f"Group {backlog.group} gets many records again",
        effects[0],
        hint=FEWER_REDELIVERIES,
        effects=effects[1:],
    )


def quota_cause(evidence: Evidence, group: str, quota: ReachedQuota, effects: Iterable[str]) -> Cause:
    """Return the cause for a throttled group. An undo is offered for a plan that only lowered this limit.
    The cause began with the later of the quota and the backlog, and has no date unless both times are known."""
    from logctl.admin.quotas.quotas import subject_arguments

    detail, subject = f"{quota} is used up", subject_arguments(quota.subject)
    label = "remove the quota" if subject.keys() & {"user", "client"} else "remove the default quota"
    remedies = [change_remedy(label, "quota unset", limits=[_LIMIT], **subject)]
    change = last_quota_change(evidence.plans, quota.subject.entity(), _LIMIT)
    since_ms, onset = None, evidence.onsets.get(group)
    other = last_unplanned_change(evidence.quota_changes, evidence.plans, str(quota.subject), _LIMIT, quota.rate)
    if other:
        since_ms = max(other.at_ms, onset.at_ms) if onset and other.after_ms is None else None
        when = moment_text(other.at_ms, evidence.now_ms)
        if other.after_ms is not None:
            when = f"between {moment_text(other.after_ms, evidence.now_ms)[3:]} and {when[3:]}"
        old_rate = float(other.old) if other.old and other.old != UNKNOWN else 0.0
        former = rate_text(old_rate) if old_rate else "an unknown value" if other.old else "no limit"
        detail = f"changed from {former} {when}, not by a journalled plan: {quota}"
        if old_rate > quota.rate:
            remedies = [change_remedy("restore the former quota", "quota set", limits={_LIMIT: other.old}, **subject)]
    elif change and change.rate == quota.rate:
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
