"""Groups whose committed offset does not move: stalled, stopped, or without an owner for a partition.

A share group is never offered a reset: that would deliver the finished records behind the new offset again.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from logctl.admin.health.causes.backlog_wording import (
    STALL_TITLES,
    age_text,
    deciding_command,
    delay_advice,
    oldest_of,
    partition_effects,
    partition_name,
    read_position,
    record_remedy,
    reset_remedy,
)
from logctl.admin.health.causes.evidence import Backlog, Evidence, Judged
from logctl.admin.health.causes.model import (
    Cause,
    Remedy,
    cause,
    positional,
    read_remedy,
    set_aside_remedy,
)
from logctl.admin.lag.words import (
    STALL_ADVICE,
)
from logctl.admin.listings.units import rate_count_text
from logctl.admin.listings.wording import counted
from logctl.common.advice import Command

if TYPE_CHECKING:
    from logctl.admin.groups.lag_figures import PartitionLag

_DEAD_LETTER_ENDINGS: Final = ("dlt", "dlq")


def stalled_cause(evidence: Evidence, backlog: Backlog) -> Cause | None:
    """Return the cause for stalled partitions. A skip is offered only where the record is the likely fault."""
    stuck = [judged for judged in backlog.partitions if judged[1].word == "stalled" and not _is_left_out(judged)]
    if not stuck:
        return None
    entry, verdict = oldest_of(stuck)
    hint = STALL_ADVICE.get(verdict.progress, "check the consumer's log for an error at the committed offset")
    if verdict.progress == "stuck-consumer":
        hint += "; the consumer commits in none of its partitions, so it may also hang or have stopped polling"
    if verdict.progress not in ("rebalancing", "overdue") and not verdict.blames_record:
        hint += f"; if the group pauses by design, {delay_advice(backlog)}"
    remedies = _record_remedies(backlog, entry)
    if verdict.progress in STALL_ADVICE:
        remedies = [_show_members(backlog)]
    elif verdict.blames_record and entry.oldest_offset is not None and not entry.is_shared:
        remedies.append(set_aside_remedy(entry.topic, entry.partition, entry.oldest_offset))
        skip: dict[str, object] = {"to_offset": entry.oldest_offset + 1}
        if backlog.members or verdict.progress == "restarting":  # such a consumer may have joined by then
            skip["remove_members"] = True
            hint += (
                "; a group with members cannot be reset, so skipping its next record needs a reset with "
                "--remove-members; the removed members then rejoin, which rewinds those that have read past "
                "their commit"
            )
        remedies.append(reset_remedy("skip the group's next record", backlog, [partition_name(entry)], **skip))
    detail = _position_text(evidence, backlog, stuck)
    if backlog.low_quota:
        detail += f"; {backlog.low_quota.shortfall_text}"
        remedies.append(read_remedy("list the quotas", ["quota", "list"]))
    return cause(
        "group-stalled",
        "warning",
        f"group {backlog.group}",
        f"Group {backlog.group} {STALL_TITLES.get(verdict.progress, 'is stalled')}",
        detail,
        hint=hint,
        effects=partition_effects(stuck),
        remedies=remedies,
        since_ms=evidence.now_ms - round(verdict.still_s * 1000),
    )


def _is_left_out(judged: Judged) -> bool:
    """Return whether the fault is in a partition that has neither an offset nor an owner."""
    entry, verdict = judged
    return verdict.word in ("stalled", "stopped") and entry.committed is None and not entry.members


def unowned_cause(evidence: Evidence, backlog: Backlog) -> Cause | None:
    """Return the cause for the partitions that no consumer of a running group reads."""
    unowned = [judged for judged in backlog.partitions if judged[1].word == "stopped" or _is_left_out(judged)]
    if not unowned or not (
        backlog.members or backlog.is_committing or any(row.word == "stalled" for _, row in unowned)
    ):
        return None
    hint = "the group's consumers choose their own partitions: check that every instance runs, and restart or "
    hint += "reconfigure a job that has missed added partitions"
    if backlog.members:
        hint = "no member is assigned these partitions: check the members' subscriptions and assignor, and restart a "
        hint += "member to force a rebalance"
    if any(map(_is_left_out, unowned)):
        hint += "; in a partition without an offset, auto.offset.reset=latest skips the existing records"
    return cause(
        "group-stalled",
        "warning" if any(verdict.is_confirmed for _, verdict in unowned) else "info",
        f"group {backlog.group}",
        f"Group {backlog.group} does not read {counted(len(unowned), 'partition')}",
        _position_text(evidence, backlog, unowned),
        hint=hint,
        effects=partition_effects(unowned),
        remedies=[_show_members(backlog)] if backlog.members else [],
    )


def repeating_cause(evidence: Evidence, backlog: Backlog) -> Cause | None:
    repeating = [judged for judged in backlog.partitions if judged[1].progress == "repeating"]
    if not repeating:
        return None
    return cause(
        "group-stalled",
        "warning",
        f"group {backlog.group}",
        f"Group {backlog.group} keeps reading the same records",
        _position_text(evidence, backlog, repeating),
        hint="check whether the consumer seeks back when it starts or fails, and whether a second application commits "
        "under this group id",
        effects=partition_effects(repeating),
    )


def _show_members(backlog: Backlog) -> Remedy:
    return read_remedy("show the group's members", ["group", "members", *positional(backlog.group)])


def suspicion_note(evidence: Evidence, backlog: Backlog) -> Cause | None:
    """Return a note on the partitions whose commit is overdue, before the samples suffice for a verdict."""
    overdue = [judged for judged in backlog.partitions if judged[1].progress == "overdue" and not judged[1].word]
    if not overdue:
        return None
    return cause(
        "group-stalled",
        "info",
        f"group {backlog.group}",
        f"Group {backlog.group} may be stalled",
        "; ".join(filter(None, (oldest_of(overdue)[1].facts, _position_text(evidence, backlog, overdue)))),
        hint=f"the group may be slow rather than stalled: {deciding_command(backlog)}",
        effects=partition_effects(overdue),
        remedies=_record_remedies(backlog, oldest_of(overdue)[0]),
    )


def _position_text(evidence: Evidence, backlog: Backlog, stuck: Sequence[Judged]) -> str:
    entry, verdict = oldest_of(stuck)
    more = f" and {len(stuck) - 1:,} more" if len(stuck) > 1 else ""
    if entry.committed is None:
        return f"in {partition_name(entry)}{more}, {verdict.reason}"
    return f"at {partition_name(entry)} offset {_next_offset(entry):,}{more}, {_unread_text(evidence, backlog, stuck)}"


def full_window_cause(evidence: Evidence, backlog: Backlog) -> Cause | None:
    """Removing the holder from the group is no remedy: the leader keeps the member's locks."""
    held = [judged for judged in backlog.partitions if judged[1].word == "window-full"]
    if not held:
        return None
    entry, verdict = oldest_of(held)
    return cause(
        "group-window-full",
        "warning",
        f"group {backlog.group}",
        f"Group {backlog.group} has a full window",
        f"in {partition_name(entry)}, {verdict.reason}",
        hint="the member must accept or reject the record; otherwise the record is delivered again when its lock "
        "expires, up to share.delivery.count.limit. A higher share.partition.max.record.locks lets more records pass",
        effects=partition_effects(held),
        remedies=_record_remedies(backlog, entry),
        since_ms=evidence.now_ms - round(verdict.still_s * 1000) if verdict.still_s else None,
    )


def _next_offset(entry: PartitionLag) -> int:
    """Transaction markers, aborted batches and compaction gaps may lie between the committed offset and the record."""
    return (
        read_position(entry)
        if entry.oldest_offset is None or entry.share.front_until is not None
        else entry.oldest_offset
    )


def stopped_cause(evidence: Evidence, backlog: Backlog) -> Cause | None:
    """Return the cause for a group without members. It is a note if the group may be restarting, or if its topics
    get no records and it may be a batch job or retired."""
    stuck = [judged for judged in backlog.partitions if judged[1].word == "stopped"]
    if not stuck or any(verdict.progress == "overdue" for _, verdict in stuck):
        return None
    unread = backlog.partitions  # includes the backlogs that are too recent for a verdict
    hint = f"start the group's consumers; if the group is a job that runs at intervals, {delay_advice(backlog)}"
    topic = stuck[0][0].topic
    if topic.lower().endswith(_DEAD_LETTER_ENDINGS):
        redrive = Command(t"record copy {topic} --to-origin --group {backlog.group}")
        hint = f"dead letters wait; if the group belongs to a redrive, run {redrive}; otherwise {hint}"
    return cause(
        "group-stopped",
        "warning" if any(verdict.is_problem for _, verdict in stuck) else "info",
        f"group {backlog.group}",
        f"Group {backlog.group} has no members",
        f"no members, {_unread_text(evidence, backlog, unread)}",
        hint=hint,
        effects=partition_effects(unread),
        remedies=_record_remedies(backlog, oldest_of(stuck)[0], "show what waits until consumers are started"),
    )


def _growth(stuck: Sequence[Judged]) -> float:
    return sum(verdict.produce_rate or 0.0 for _, verdict in stuck)


def _unread_text(evidence: Evidence, backlog: Backlog, stuck: Sequence[Judged]) -> str:
    unread, growth = backlog.unread(stuck), _growth(stuck)
    return unread.text + (f" (+{rate_count_text(growth)})" if growth else age_text(evidence, stuck))


def _record_remedies(backlog: Backlog, entry: PartitionLag, label: str = "show the next unread record") -> list[Remedy]:
    if entry.lag is None:
        return []
    if entry.share.front_until is not None:
        peek = ["group", "peek", f"--topic={partition_name(entry)}", *positional(backlog.group)]
        return [read_remedy("show the records that may be unfinished", peek)]
    return [record_remedy(label, entry.topic, entry.partition, _next_offset(entry))]
