"""When retention may delete the unread records of a group. Health and the exporter share this rule."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.admin.groups.lag_figures import PartitionLag
from logctl.admin.health.causes.evidence import Backlog, RetentionRules
from logctl.admin.health.causes.settings import duration_setting, size_setting
from logctl.admin.lag.verdict import LagVerdict
from logctl.admin.listings.units import duration_text, size_text
from logctl.client.positions import TopicPartition

_HOUR_MS: Final = 3_600_000


class ExpiryThreat(NamedTuple):
    """`left_ms`: the time until retention may delete the oldest unread record; None without a rate. `longer`: the
    setting with a value that gains time. `is_confirmed`: the group is known not to keep up."""

    topic: str
    left_ms: float | None
    limit: str
    longer: dict[str, str]
    is_confirmed: bool = True


def expiry_threats(
    backlog: Backlog,
    retention: Mapping[str, RetentionRules],
    sizes: Mapping[TopicPartition, int],
    now_ms: int,
    is_single_run: bool = False,
) -> list[ExpiryThreat]:
    """Return the limits that the group's unread records are close to, the most urgent first. Without a partition's
    size, its records are taken to be as large as the oldest unread records. A single run has no later sample to wait
    for, so its threats count as confirmed, unless the records were probably written with old timestamps."""
    threats = []
    for entry, verdict in backlog.partitions:
        rules = retention.get(entry.topic)
        if rules is None or not rules.deletes or verdict.word == "unsubscribed":
            continue
        is_known = verdict.word is not None
        is_reading = verdict.progress == "waiting" or (verdict.commit_rate and verdict.progress != "delayed")
        aged = verdict._replace(aging=1.0) if is_single_run and is_reading else verdict  # the past shows no aging
        if by_time := _by_time(entry, aged, rules.retention_ms, now_ms):
            reading_ms = 1000 * (entry.lag or 0) / verdict.commit_rate if verdict.aging and verdict.commit_rate else 0
            has_aged = is_single_run and now_ms - (entry.oldest_ms or 0) <= 2 * rules.retention_ms
            threats.append(by_time._replace(is_confirmed=is_known or has_aged or reading_ms > (by_time.left_ms or 0)))
        if by_size := _by_size(entry, verdict, rules.retention_bytes, sizes.get(entry[:2])):
            threats.append(by_size._replace(is_confirmed=is_known or is_single_run))
    return sorted(threats, key=lambda threat: (not threat.is_confirmed, threat.left_ms is None, threat.left_ms))


def notice_ms(limit_ms: int) -> float:
    """Return how long before the end of a retention time a loss is announced."""
    return max(limit_ms / 4, min(_HOUR_MS, limit_ms / 2))


def _unread_share(verdict: LagVerdict) -> float:
    """Return the share of the produced records that the group does not read; 1 for a group without progress."""
    if verdict.word == "ok" and (verdict.aging or verdict.catch_up_s is not None):
        return 0.0
    if not verdict.commit_rate:
        return 1.0
    return max(0.0, 1 - verdict.commit_rate / verdict.produce_rate) if verdict.produce_rate else 0.0


def _by_time(entry: PartitionLag, verdict: LagVerdict, limit_ms: int, now_ms: int) -> ExpiryThreat | None:
    aging = max(verdict.aging, _unread_share(verdict))
    if limit_ms < 0 or entry.oldest_ms is None or not aging:
        return None
    age_ms = now_ms - entry.oldest_ms
    left_ms = max(0, limit_ms - age_ms) / aging
    if left_ms > notice_ms(limit_ms):
        return None
    is_in_time = verdict.catch_up_s is not None and left_ms > verdict.catch_up_s * 1000
    is_reading = verdict.progress == "delayed" or (verdict.aging and not verdict.never)
    if is_reading and (is_in_time or age_ms > 2 * limit_ms):
        return None  # the group is done in time, or the records were that old when they were written
    longer = {"retention.ms": duration_setting(3 * max(limit_ms, age_ms))}
    return ExpiryThreat(entry.topic, left_ms, duration_text(limit_ms), longer)


def _by_size(entry: PartitionLag, verdict: LagVerdict, limit_bytes: int, size_bytes: int | None) -> ExpiryThreat | None:
    records = (entry.log_end or 0) - (entry.start or 0)
    if limit_bytes < 0 or records <= 0 or not _unread_share(verdict):
        return None
    record_bytes = entry.record_bytes if size_bytes is None else size_bytes / records
    unread_bytes = record_bytes * (entry.lag or 0)
    if not unread_bytes or unread_bytes < limit_bytes * 0.75:
        return None
    growth = (verdict.produce_rate or 0.0) * _unread_share(verdict) * record_bytes
    left_ms = max(0.0, limit_bytes - unread_bytes) / growth * 1000 if growth else None
    longer = {"retention.bytes": size_setting(3 * max(limit_bytes, unread_bytes))}
    return ExpiryThreat(entry.topic, left_ms, size_text(limit_bytes), longer)
