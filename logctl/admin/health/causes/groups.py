"""Groups that are stalled, have stopped, fall behind, have left a topic, or lose unread records to retention.

A share group is never offered a reset: that would deliver the finished records behind the new offset again.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from logctl.admin.configs.losses import SHORT_RETENTION_MS
from logctl.admin.groups.dead_letters import TOPIC_SETTING
from logctl.admin.groups.share_listing import given_up_text, latest_given_up
from logctl.admin.health.causes.emergency_limits import longer_retention, restoring_remedies
from logctl.admin.health.causes.evidence import Backlog, Evidence
from logctl.admin.health.causes.expiring_offsets import expiring_offsets
from logctl.admin.health.causes.expiry import expiry_threats
from logctl.admin.health.causes.group_setup import setup_causes
from logctl.admin.health.causes.hooks import GroupAdvice
from logctl.admin.health.causes.merging import with_groups_merged
from logctl.admin.health.causes.model import (
    SHOW_HISTORY,
    Cause,
    Remedy,
    cause,
    change_remedy,
    positional,
    read_remedy,
    set_aside_remedy,
)
from logctl.admin.health.causes.settings import duration_setting
from logctl.admin.health.causes.slow_groups import burst_note, burst_text, quota_cause
from logctl.admin.lag.words import (
    FASTER_CONSUMERS,
    FEWER_REDELIVERIES,
    MORE_CONSUMERS,
    MORE_MEMBERS,
    STALL_ADVICE,
)
from logctl.admin.listings.units import duration_text, rate_count_text
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.admin.plugins import hooks
from logctl.client.positions import by_topic
from logctl.common.system import shell_words

if TYPE_CHECKING:
    from logctl.admin.groups.lag_figures import PartitionLag
    from logctl.admin.lag.verdict import LagVerdict

    Judged = tuple[PartitionLag, LagVerdict]

_HOUR_MS: Final = 3_600_000
_PAST_STEP_MS: Final = 60_000
"""The past dates a standstill to within this time."""
_SHOWN_PARTITIONS: Final = 5
_LONGEST_FIRST_CYCLE_S: Final = 660.0
"""Sinks commonly rotate their files every ten minutes."""
_NO_PAUSES: Final = ("stuck-partition", "restarting", "rebalancing")
_STALL_TITLES: Final[Mapping[str | None, str]] = {
    "never-committed": "is stalled before its first commit",
    "restarting": "is stalled and keeps restarting",
    "rebalancing": "keeps rebalancing",
}


def group_causes(evidence: Evidence) -> Iterator[Cause]:
    """Yield the causes of groups, the largest backlog first. Only notes are merged, so that each warning can be
    found and muted."""
    by_kind: dict[str, list[Cause]] = {}
    for found in (*setup_causes(evidence), *_given_up(evidence)):
        by_kind.setdefault(found["kind"], []).append(found)
    advisers = hooks(lambda plugin: plugin.group_advice, GroupAdvice) if evidence.backlogs else []
    for whole in sorted(evidence.backlogs, key=_affected_records, reverse=True):
        backlog = whole._replace(partitions=tuple(pair for pair in whole.partitions if pair[1].word != "unsubscribed"))
        losing = _lost(evidence, backlog) or _about_to_lose(evidence, backlog)
        throttled = _throttled(evidence, backlog)
        standing = _full_window(evidence, backlog) or throttled or _stalled(evidence, backlog)
        standing = standing or _unowned(evidence, backlog) or _repeating(evidence, backlog)
        if not (standing or losing):
            standing = _stopped(evidence, backlog) or _overdue(backlog) or _slow(evidence, backlog)
            standing = standing or _suspected(evidence, backlog) or burst_note(evidence, backlog) or _late(backlog)
        if standing and standing is throttled:
            standing["may_be_older"] = standing["since_ms"] is None
        elif standing:
            _date(standing, evidence, backlog)
            standing["quiet_until_ms"] = _quiet_until_ms(evidence, backlog)
        if standing and not backlog.partitions[0][0].is_shared:
            history = ["group", "history", *positional(backlog.group)]
            standing["remedies"].append(read_remedy(SHOW_HISTORY, history))
        expiring = expiring_offsets(evidence, backlog)
        for found in filter(None, (standing, losing, expiring, _redelivering(backlog), _unsubscribed(whole))):
            found["extent_text"] = found["extent_text"] or _lag_text(whole)
            for advice in advisers:
                advice.amend(found, backlog.group)
            by_kind.setdefault(found["kind"], []).append(found)
    lost = {f"group {backlog.group}": _lost_records(backlog) for backlog in evidence.backlogs}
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


def _lost_records(backlog: Backlog) -> int:
    return sum(entry.lost for entry, _ in backlog.partitions)


def _lag_text(backlog: Backlog) -> str:
    """Return the lag of the whole group, as `group lag` counts it."""
    unread = backlog.unread(backlog.partitions)
    total = backlog.total_lag or unread.known
    return f"lag {'≥' if unread.is_minimum else ''}{total:,}" if total else ""


def _date(found: Cause, evidence: Evidence, backlog: Backlog) -> None:
    """Give a cause its beginning: the onset of a slow group's backlog, or else the start of the standstill. A
    standstill may be older if the next record is."""
    entry, verdict = _oldest(_affected(backlog))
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


def _delay_advice(backlog: Backlog) -> str:
    command = shell_words.join(["logctl", "group", "delay", "set", *positional(backlog.group), "DURATION"])
    return f"declare its allowed delay with `{command}`"


# -- a committed offset that does not move -----------------------------------------------------------------------------


def _stalled(evidence: Evidence, backlog: Backlog) -> Cause | None:
    """Return the cause for stalled partitions. A skip is offered only where the record is the likely fault."""
    stuck = [judged for judged in backlog.partitions if judged[1].word == "stalled" and not _is_left_out(judged)]
    if not stuck:
        return None
    entry, verdict = _oldest(stuck)
    hint = STALL_ADVICE.get(verdict.progress, "check the consumer's log for an error at the committed offset")
    if verdict.progress == "stuck-consumer":
        hint += "; the consumer commits in none of its partitions, so it may also hang or have stopped polling"
    if verdict.progress not in ("rebalancing", "overdue") and not verdict.blames_record:
        hint += f"; if the group pauses by design, {_delay_advice(backlog)}"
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
        remedies.append(_reset("skip the group's next record", backlog, [_name(entry)], **skip))
    detail = _position_text(evidence, backlog, stuck)
    if backlog.low_quota:
        detail += f"; {backlog.low_quota.shortfall_text}"
        remedies.append(read_remedy("list the quotas", ["quota", "list"]))
    return cause(
        "group-stalled",
        "warning",
        f"group {backlog.group}",
        f"Group {backlog.group} {_STALL_TITLES.get(verdict.progress, 'is stalled')}",
        detail,
        hint=hint,
        effects=_partition_effects(stuck),
        remedies=remedies,
        since_ms=evidence.now_ms - round(verdict.still_s * 1000),
    )


def _is_left_out(judged: Judged) -> bool:
    """Return whether the fault is in a partition that has neither an offset nor an owner."""
    entry, verdict = judged
    return verdict.word in ("stalled", "stopped") and entry.committed is None and not entry.members


def _unowned(evidence: Evidence, backlog: Backlog) -> Cause | None:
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
        effects=_partition_effects(unowned),
        remedies=[_show_members(backlog)] if backlog.members else [],
    )


def _repeating(evidence: Evidence, backlog: Backlog) -> Cause | None:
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
        effects=_partition_effects(repeating),
    )


def _show_members(backlog: Backlog) -> Remedy:
    return read_remedy("show the group's members", ["group", "members", *positional(backlog.group)])


def _suspected(evidence: Evidence, backlog: Backlog) -> Cause | None:
    """Return a note on the partitions whose commit is overdue, before the samples suffice for a verdict."""
    overdue = [judged for judged in backlog.partitions if judged[1].progress == "overdue" and not judged[1].word]
    if not overdue:
        return None
    return cause(
        "group-stalled",
        "info",
        f"group {backlog.group}",
        f"Group {backlog.group} may be stalled",
        "; ".join(filter(None, (_oldest(overdue)[1].facts, _position_text(evidence, backlog, overdue)))),
        hint=f"the group may be slow rather than stalled: {_deciding_command(backlog)}",
        effects=_partition_effects(overdue),
        remedies=_record_remedies(backlog, _oldest(overdue)[0]),
    )


def _late(backlog: Backlog) -> Cause | None:
    """Return a note with the facts about a late group that has no verdict."""
    if not (late := [judged for judged in backlog.partitions if judged[1].facts]):
        return None
    return cause(
        "group-falling-behind",
        "info",
        f"group {backlog.group}",
        f"Group {backlog.group} is late",
        _oldest(late)[1].facts,
        hint=_deciding_command(backlog),
        effects=_partition_effects(late),
    )


def _deciding_command(backlog: Backlog) -> str:
    command = ["logctl", "group", "lag", "--fail-on", "warning", *positional(backlog.group)]
    return f"`{shell_words.join(command)}` waits for a verdict"


def _position_text(evidence: Evidence, backlog: Backlog, stuck: Sequence[Judged]) -> str:
    entry, verdict = _oldest(stuck)
    more = f" and {len(stuck) - 1:,} more" if len(stuck) > 1 else ""
    if entry.committed is None:
        return f"in {_name(entry)}{more}, {verdict.reason}"
    return f"at {_name(entry)} offset {_next_offset(entry):,}{more}, {_unread_text(evidence, backlog, stuck)}"


def _full_window(evidence: Evidence, backlog: Backlog) -> Cause | None:
    """Removing the holder from the group is no remedy: the leader keeps the member's locks."""
    held = [judged for judged in backlog.partitions if judged[1].word == "window-full"]
    if not held:
        return None
    entry, verdict = _oldest(held)
    return cause(
        "group-window-full",
        "warning",
        f"group {backlog.group}",
        f"Group {backlog.group} has a full window",
        f"in {_name(entry)}, {verdict.reason}",
        hint="the member must accept or reject the record; otherwise the record is delivered again when its lock "
        "expires, up to share.delivery.count.limit. A higher share.partition.max.record.locks lets more records pass",
        effects=_partition_effects(held),
        remedies=_record_remedies(backlog, entry),
        since_ms=evidence.now_ms - round(verdict.still_s * 1000) if verdict.still_s else None,
    )


def _position(entry: PartitionLag) -> int:
    """Return the committed offset, or the first offset of a partition without a commit."""
    return (entry.start or 0) if entry.committed is None else entry.committed


def _next_offset(entry: PartitionLag) -> int:
    """Transaction markers, aborted batches and compaction gaps may lie between the committed offset and the record."""
    return (
        _position(entry) if entry.oldest_offset is None or entry.share.front_until is not None else entry.oldest_offset
    )


def _stopped(evidence: Evidence, backlog: Backlog) -> Cause | None:
    """Return the cause for a group without members. It is a note if the group may be restarting, or if its topics
    get no records and it may be a batch job or retired."""
    stuck = [judged for judged in backlog.partitions if judged[1].word == "stopped"]
    if not stuck or any(verdict.progress == "overdue" for _, verdict in stuck):
        return None
    is_written = any(verdict.produce_rate or verdict.progress == "lag-growing" for _, verdict in stuck)
    is_lasting = any(verdict.is_confirmed for _, verdict in stuck)
    unread = backlog.partitions  # includes the backlogs that are too recent for a verdict
    return cause(
        "group-stopped",
        "warning" if (is_written or backlog.has_quit) and is_lasting else "info",
        f"group {backlog.group}",
        f"Group {backlog.group} has no members",
        f"no members, {_unread_text(evidence, backlog, unread)}",
        hint=f"start the group's consumers; if the group is a job that runs at intervals, {_delay_advice(backlog)}",
        effects=_partition_effects(unread),
        remedies=_record_remedies(backlog, _oldest(stuck)[0], "show what waits until consumers are started"),
    )


def _oldest(stuck: Sequence[Judged]) -> Judged:
    return min(stuck, key=lambda judged: (judged[0].oldest_ms is None, judged[0].oldest_ms or 0, -(judged[0].lag or 0)))


def _growth(stuck: Sequence[Judged]) -> float:
    return sum(verdict.produce_rate or 0.0 for _, verdict in stuck)


def _unread_text(evidence: Evidence, backlog: Backlog, stuck: Sequence[Judged]) -> str:
    unread, growth = backlog.unread(stuck), _growth(stuck)
    return unread.text + (f" (+{rate_count_text(growth)})" if growth else _age_text(evidence, stuck))


def _age_text(evidence: Evidence, stuck: Sequence[Judged]) -> str:
    first = _oldest(stuck)[0]
    oldest_ms, mark = first.oldest_ms, "~" if first.is_age_estimated else ""
    oldest = "the oldest at least" if any(entry.share.front_until is not None for entry, _ in stuck) else "the oldest"
    return "" if oldest_ms is None else f", {oldest} {mark}{duration_text(max(0, evidence.now_ms - oldest_ms))} old"


def _partition_effects(stuck: Sequence[Judged]) -> list[str]:
    effects = [f"{_name(entry)}: {_partition_text(entry)}" for entry, _ in stuck[:_SHOWN_PARTITIONS]]
    return effects + ([counted(len(stuck) - len(effects), "more partition")] if len(stuck) > len(effects) else [])


def _partition_text(entry: PartitionLag) -> str:
    if entry.lag is None:
        return "never committed"
    if entry.lost:
        return f"{counted(entry.lost, 'record')} deleted before being read by the group"
    return f"{counted(entry.lag or 0, 'record')} unread from offset {_position(entry):,}"


def _record_remedies(backlog: Backlog, entry: PartitionLag, label: str = "show the next unread record") -> list[Remedy]:
    if entry.lag is None:
        return []
    if entry.share.front_until is not None:
        peek = ["group", "peek", f"--topic={_name(entry)}", *positional(backlog.group)]
        return [read_remedy("show the records that may be unfinished", peek)]
    return [_show_record(label, entry.topic, entry.partition, _next_offset(entry))]


def _show_record(label: str, topic: str, number: int, offset: int) -> Remedy:
    words = ["record", "consume", "--partition", str(number), "--from", str(offset), "-n", "1"]
    words = [*words, "--", topic] if topic.startswith("-") else [*words[:2], topic, *words[2:]]
    return read_remedy(label, words, {"topic": topic, "partition": number, "offset": offset})


def _reset(label: str, backlog: Backlog, topics: list[str], **target: object) -> Remedy:
    if backlog.members:
        target["remove_members"] = True
    return change_remedy(label, "group reset", groups=[backlog.group], topic=topics, **target)


def _name(entry: PartitionLag) -> str:
    return f"{entry.topic}:{entry.partition}"


# -- a group that reads too little -------------------------------------------------------------------------------------


def _throttled(evidence: Evidence, backlog: Backlog) -> Cause | None:
    slow = [judged for judged in backlog.partitions if judged[1].word in ("behind", "falling-behind", "stalled")]
    if not (slow and backlog.quota):
        return None
    return quota_cause(evidence, backlog.group, backlog.quota, _partition_effects(slow))


def _overdue(backlog: Backlog) -> Cause | None:
    """Return the cause for records that are older than the group's declared delay."""
    late = [judged for judged in backlog.partitions if judged[1].progress == "overdue" and judged[1].word]
    if not late:
        return None
    entry, verdict = _oldest(late)
    advice = "start the group's consumers" if verdict.word == "stopped" else "check that the consumers run and keep up"
    return cause(
        "group-falling-behind",
        "warning",
        f"group {backlog.group}",
        f"Group {backlog.group} exceeds its allowed delay",
        f"in {_name(entry)}, {verdict.reason}",
        hint=f"{advice}; if the group may be later, {_delay_advice(backlog)}",
        effects=_partition_effects(late),
    )


def _slow(evidence: Evidence, backlog: Backlog) -> Cause | None:
    slow = [judged for judged in backlog.partitions if judged[1].word in ("behind", "falling-behind")]
    if not slow:
        return None
    unread, growth = backlog.unread(slow), sum(verdict.lag_rate or 0.0 for _, verdict in slow)
    is_growing = any(verdict.word == "falling-behind" for _, verdict in slow)
    progress, burst = slow[0][1].progress, burst_text(evidence, backlog.group)
    hint = MORE_MEMBERS if slow[0][0].is_shared else FASTER_CONSUMERS if backlog.is_fully_scaled else MORE_CONSUMERS
    detail = unread.text + (f" (+{rate_count_text(growth)})" if growth > 0 else "") + _age_text(evidence, slow)
    if 3 * growth <= sum(verdict.produce_rate or 0.0 for _, verdict in slow) or not is_growing:
        hint += f"; if the group is late by design, {_delay_advice(backlog)}"
    return cause(
        "group-falling-behind",
        "warning",
        f"group {backlog.group}",
        f"Group {backlog.group} {_STALL_TITLES.get(progress, 'is falling behind' if is_growing else 'stays behind')}",
        f"{burst}; {detail}" if burst else detail,
        hint=STALL_ADVICE.get(progress, hint),
        effects=_partition_effects(slow),
    )


def _redelivering(backlog: Backlog) -> Cause | None:
    repeating = [judged for judged in backlog.partitions if judged[1].word == "redelivering"]
    if not repeating:
        return None
    effects = [f"{_name(entry)}: {verdict.reason}" for entry, verdict in repeating[:_SHOWN_PARTITIONS]]
    return cause(
        "group-redelivering",
        "warning",
        f"group {backlog.group}",
        f"Group {backlog.group} gets many records again",
        effects[0],
        hint=FEWER_REDELIVERIES,
        effects=effects[1:],
    )


def _given_up(evidence: Evidence) -> Iterator[Cause]:
    """Yield the share groups that gave up a record in the last hour, and have no dead-letter topic that works."""
    for lag in evidence.share_groups:
        name, latest = lag.group.name, latest_given_up(lag.partitions)
        dead_letters = evidence.dead_letter_topics.get(name)
        if latest is None or latest[1].latest_age_ms >= _HOUR_MS or (dead_letters and not dead_letters.fault):
            continue
        entry, given_up = latest
        yield cause(
            "group-gave-up",
            "warning",
            f"group {name}",
            f"Group {name} has given up records",
            given_up_text(lag.partitions),
            hint="the brokers' logs have all offsets; produce these records again to retry them, and set the group's "
            f"{TOPIC_SETTING} to collect later ones. That setting ends this warning, as does an hour without such a "
            "record",
            remedies=[_show_record("show the latest record", entry.topic, entry.partition, given_up.latest_offset)],
        )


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
        effects=_partition_effects(left),
        remedies=[change_remedy("delete the offsets", "group delete-offsets", group=backlog.group, topic=topics)],
    )


# -- retention ---------------------------------------------------------------------------------------------------------


def _lost(evidence: Evidence, backlog: Backlog) -> Cause | None:
    behind = [judged for judged in backlog.partitions if judged[0].lost]
    if not behind:
        return None
    numbers = by_topic(entry[:2] for entry, _ in behind)
    topics = [f"{topic}:{','.join(map(str, partitions))}" for topic, partitions in numbers.items()]
    lost = _lost_records(backlog)
    hint = (
        "after unread records are deleted, auto.offset.reset decides where the group's consumers resume; "
        "'latest' also skips the unread records that still exist"
    )
    remedies = [_reset("move the consumer group to the earliest offset", backlog, topics, to_earliest=True)]
    if behind[0][0].is_shared:
        hint, remedies = "extend the retention; the share group resumes at the first offset by itself", []
    elif all(entry.skipped for entry, _ in behind):
        hint = "the consumers have resumed; with auto.offset.reset=latest they have also skipped records that still "
        hint, remedies = f"{hint}exist, which `logctl group reset --to-earliest` delivers", []
    elif backlog.members:
        hint = "running consumers may still hold these records in memory, and a reset or a restart would discard them; "
        hint, remedies = f"{hint}reset the group to the earliest offset only if its commits have stopped", []
    extensions = [remedy for topic in numbers for remedy in longer_retention(evidence, topic)]
    if extensions and not behind[0][0].is_shared:
        hint += "; extend the retention, or further records are lost while the group is behind"
    return cause(
        "group-losing-records",
        "critical" if backlog.members else "warning",
        f"group {backlog.group}",
        f"Group {backlog.group} has lost unread records",
        f"{counted(lost, 'record')} of {with_noun('topic', numbers)} "
        f"deleted before being read by group {backlog.group}",
        hint=hint,
        effects=_partition_effects(behind),
        remedies=[*remedies, *extensions],
        extent_text=f"{lost:,} lost",
        extent=2,  # a mute of the warning before the loss must not cover the loss
    )


def _way_to_catch_up(backlog: Backlog) -> str:
    if not backlog.members:
        return "start the consumers"
    return FASTER_CONSUMERS if backlog.is_fully_scaled else "add consumers"


def _about_to_lose(evidence: Evidence, backlog: Backlog) -> Cause | None:
    threats = expiry_threats(
        backlog, evidence.retention, evidence.partition_bytes, evidence.now_ms, evidence.is_single_run
    )
    if not threats:
        return None
    topic, left_ms, limit, longer, is_confirmed = threats[0]
    for threat in threats:
        longer = threat.longer | longer if threat.topic == topic else longer
    if 0 <= evidence.retention[topic].retention_ms < SHORT_RETENTION_MS:
        longer.setdefault("retention.ms", duration_setting(SHORT_RETENTION_MS))
    remedies = [change_remedy(f"extend the retention of {topic}", "config set", topic=[topic], settings=longer)]
    if topic in evidence.emergency_limits:
        remedies = restoring_remedies(topic, evidence.emergency_limits[topic])
    when = "soon" if left_ms is None else f"in {duration_text(left_ms)}" if left_ms >= 1000 else "at any time"
    return cause(
        "group-losing-records",
        "warning" if is_confirmed else "info",
        f"group {backlog.group}",
        f"Group {backlog.group} may lose unread records",
        f"retention ({limit}) may delete unread records of topic {topic} {when}",
        hint=f"extend the retention of topic {topic}, then {_way_to_catch_up(backlog)}",
        effects=_partition_effects([judged for judged in backlog.partitions if judged[0].topic == topic]),
        remedies=remedies,
    )
