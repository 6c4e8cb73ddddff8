"""Chooses the causes of each group from its backlog, and dates them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from logctl.admin.health.causes.backlog_wording import (
    oldest_of,
    partition_effects,
)
from logctl.admin.health.causes.evidence import Backlog, Evidence, Judged
from logctl.admin.health.causes.expiring_offsets import expiring_offsets
from logctl.admin.health.causes.group_setup import setup_causes
from logctl.admin.health.causes.hooks import GroupAdvice
from logctl.admin.health.causes.losing_groups import expiry_cause, given_up_causes, loss_cause, lost_records
from logctl.admin.health.causes.merging import with_groups_merged
from logctl.admin.health.causes.model import (
    SHOW_HISTORY,
    Cause,
    cause,
    change_remedy,
    positional,
    read_remedy,
)
from logctl.admin.health.causes.mutes import batch_jobs_in
from logctl.admin.health.causes.slow_groups import (
    burst_note,
    late_note,
    overdue_cause,
    redelivery_cause,
    slow_cause,
    throttled_cause,
)
from logctl.admin.health.causes.standing_groups import (
    full_window_cause,
    repeating_cause,
    stalled_cause,
    stopped_cause,
    suspicion_note,
    unowned_cause,
)
from logctl.admin.listings.wording import join_names
from logctl.admin.plugins import hooks

_PAST_STEP_MS: Final = 60_000
"""The past dates a standstill to within this time."""


def group_causes(evidence: Evidence) -> Iterator[Cause]:
    """Yield the causes of groups, the largest backlog first. Only notes are merged, so that each warning can be
    found and muted."""
    by_kind: dict[str, list[Cause]] = {}
    for found in (*setup_causes(evidence), *given_up_causes(evidence)):
        by_kind.setdefault(found["kind"], []).append(found)
    advisers = hooks(lambda plugin: plugin.group_advice, GroupAdvice) if evidence.backlogs else []
    jobs = batch_jobs_in(evidence.mutes)
    for whole in sorted(evidence.backlogs, key=_affected_records, reverse=True):
        backlog = whole._replace(partitions=tuple(pair for pair in whole.partitions if pair[1].word != "unsubscribed"))
        losing = loss_cause(evidence, backlog) or expiry_cause(evidence, backlog)
        standing = _lag_cause(evidence, backlog, is_losing=bool(losing), is_job=backlog.group in jobs)
        if standing and not backlog.partitions[0][0].is_shared:
            history = ["group", "history", *positional(backlog.group)]
            standing["remedies"].append(read_remedy(SHOW_HISTORY, history))
        expiring = expiring_offsets(evidence, backlog)
        for found in filter(None, (standing, losing, expiring, redelivery_cause(backlog), _unsubscribed(whole))):
            found["extent_text"] = found["extent_text"] or _lag_text(whole)
            for advice in advisers:
                advice.amend(found, backlog.group)
            by_kind.setdefault(found["kind"], []).append(found)
    lost = {f"group {backlog.group}": lost_records(backlog) for backlog in evidence.backlogs}
    by_kind.get("group-losing-records", []).sort(key=lambda found: -lost.get(found["subject"], 0))
    for causes in by_kind.values():
        notes = []
        for entry in causes:
            if entry["severity"] == "info" and entry["name"] not in evidence.mutes:
                notes.append(entry)
            else:
                yield entry
        yield from with_groups_merged(notes)


def _lag_cause(evidence: Evidence, backlog: Backlog, *, is_losing: bool, is_job: bool) -> Cause | None:
    """Return why a group's records wait. The runs of a declared batch job may begin with records of any age."""
    if throttled := throttled_cause(evidence, backlog):
        throttled["may_be_older"] = throttled["since_ms"] is None
    found = full_window_cause(evidence, backlog) or throttled or stalled_cause(evidence, backlog)
    found = found or unowned_cause(evidence, backlog) or repeating_cause(evidence, backlog)
    is_in_run = is_job and all(verdict.is_late and verdict.word == "behind" for _, verdict in _affected(backlog))
    if not (found or is_losing or is_in_run):
        found = stopped_cause(evidence, backlog) or overdue_cause(backlog) or slow_cause(evidence, backlog)
        found = found or suspicion_note(evidence, backlog) or burst_note(evidence, backlog) or late_note(backlog)
    if found and found is not throttled:
        _date(found, evidence, backlog)
        if backlog.grace_s and found["severity"] != "info":
            found["severity"], found["quiet_until_ms"] = "info", evidence.now_ms + round(backlog.grace_s * 1000)
    return found


def _affected(backlog: Backlog) -> Sequence[Judged]:
    """Return the partitions with a fault, or else all."""
    return [judged for judged in backlog.partitions if judged[1].word not in ("ok", None)] or backlog.partitions


def _affected_records(backlog: Backlog) -> int:
    return sum(
        (entry.end or 0) - (entry.start or 0) if entry.lag is None else entry.lag for entry, _ in _affected(backlog)
    )


def _lag_text(backlog: Backlog) -> str:
    """Return the lag of the whole group, as `group lag` counts it."""
    unread = backlog.unread(backlog.partitions)
    total = backlog.total_lag or unread.known
    return f"lag {'≥' if unread.is_minimum else ''}{total:,}" if total else ""


def _date(found: Cause, evidence: Evidence, backlog: Backlog) -> None:
    """Give a cause its beginning: the onset of a slow group's backlog, or else the start of the standstill. A
    standstill may be older if the next record is."""
    entry, verdict = oldest_of(_affected(backlog))
    if found["kind"] == "group-falling-behind" and (onset := evidence.onsets.get(backlog.group)):
        found["since_ms"], found["may_be_older"] = onset.at_ms, onset.is_minimum
    elif found["kind"] == "group-falling-behind":
        found["may_be_older"] = True
    elif verdict.still_s and (found["severity"] != "info" or found["kind"] == "group-stalled"):
        since_ms = found["since_ms"] = found["since_ms"] or evidence.now_ms - round(verdict.still_s * 1000)
        found["may_be_older"] = (entry.oldest_ms or 0) < since_ms - _PAST_STEP_MS


def _unsubscribed(backlog: Backlog) -> Cause | None:
    """A topic that the group has lately dropped, and that is still written, may be a mistake in a deployment."""
    left = [judged for judged in backlog.partitions if judged[1].word == "unsubscribed"]
    if not left:
        return None
    topics = sorted({entry.topic for entry, _ in left})
    unmeasured = tuple(entry for entry in backlog.unmeasured if entry.topic in topics)
    return cause(
        "group-unsubscribed",
        "warning" if any(verdict.progress == "lag-growing" for _, verdict in left) else "info",
        f"group {backlog.group}",
        f"Group {backlog.group} is unsubscribed from {join_names(topics)}",
        f"no member subscribes, {backlog._replace(unmeasured=unmeasured).unread(left).text}",
        hint="start the consumer that reads these records, or delete the offsets if the group no longer needs them",
        effects=partition_effects(left),
        remedies=[change_remedy("delete the offsets", "group delete-offsets", group=backlog.group, topic=topics)],
    )
