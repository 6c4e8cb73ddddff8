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
_LONGEST_FIRST_CYCLE_S: Final = 660.0
"""Sinks commonly rotate their files every ten minutes."""
_NO_PAUSES: Final = ("stuck-partition", "restarting", "rebalancing")


def group_causes(evidence: Evidence) -> Iterator[Cause]:
    """Yield the causes of groups, the largest backlog first. Only notes are merged, so that each warning can be
    found and muted."""
    by_kind: dict[str, list[Cause]] = {}
    for found in (*setup_causes(evidence), *given_up_causes(evidence)):
        by_kind.setdefault(found["kind"], []).append(found)
    advisers = hooks(lambda plugin: plugin.group_advice, GroupAdvice) if evidence.backlogs else []
    for whole in sorted(evidence.backlogs, key=_affected_records, reverse=True):
        backlog = whole._replace(partitions=tuple(pair for pair in whole.partitions if pair[1].word != "unsubscribed"))
        losing = loss_cause(evidence, backlog) or expiry_cause(evidence, backlog)
        throttled = throttled_cause(evidence, backlog)
        standing = full_window_cause(evidence, backlog) or throttled or stalled_cause(evidence, backlog)
        standing = standing or unowned_cause(evidence, backlog) or repeating_cause(evidence, backlog)
        if not (standing or losing):
            standing = stopped_cause(evidence, backlog) or overdue_cause(backlog) or slow_cause(evidence, backlog)
            standing = (
                standing or suspicion_note(evidence, backlog) or burst_note(evidence, backlog) or late_note(backlog)
            )
        if standing and standing is throttled:
            standing["may_be_older"] = standing["since_ms"] is None
        elif standing:
            _date(standing, evidence, backlog)
            standing["quiet_until_ms"] = _quiet_until_ms(evidence, backlog)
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


def _quiet_until_ms(evidence: Evidence, backlog: Backlog) -> int | None:
    """Return until when a young group's standstill may be a pause between two commits or two runs."""
    verdicts = [verdict for _, verdict in _affected(backlog)]
    may_pause = all(one.word in ("stalled", "stopped") and one.progress not in _NO_PAUSES for one in verdicts)
    if backlog.young_for_s is None or not may_pause:
        return None
    left_s = _LONGEST_FIRST_CYCLE_S - max(verdict.still_s for verdict in verdicts)
    return evidence.now_ms + round(left_s * 1000) if left_s > 0 else None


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
