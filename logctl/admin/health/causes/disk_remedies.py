"""Remedies for a filling volume: the largest limit that keeps the volume below the threshold, a quota, or a move.

A log exceeds its retention.bytes by its oldest segment, and by all that is written until the next retention check and
the end of file.delete.delay.ms. The limit leaves room for both. Where the volume has no room for those writes, only a
quota works in time.

Neither retention.bytes nor DeleteRecords removes an active segment, and only a write rolls it. Where active segments
hold the space that is needed, the remedy is retention.ms, which removes them without further writes.

A tiered topic gets the same limit as its local retention. Its total retention is never offered: that deletes the oldest
records first, which are remote and free no space.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from logctl.admin.configs.losses import bytes_awaiting_writes, deleted_bytes
from logctl.admin.health.causes.balance import byte_shares
from logctl.admin.health.causes.emergency_limits import MIN_AGE_MS
from logctl.admin.health.causes.evidence import Evidence, LocalRetention, RetentionRules
from logctl.admin.health.causes.model import Remedy, change_remedy, read_remedy
from logctl.admin.health.causes.settings import duration_setting, limit_setting, size_setting
from logctl.admin.health.causes.tier import status_remedy
from logctl.admin.health.causes.volumes import FillingVolume
from logctl.admin.listings.units import duration_text, size_text
from logctl.common.advice import Command

_CHECK_MARGIN_MS: Final = 15_000
"""The time in which the effect of a retention check shows in the sizes of the logs."""
_MIN_SEGMENT_BYTES: Final = 1 << 20
_MARGIN_SHARE: Final = 0.02
"""The limit aims this far below the threshold."""


class _Limit(NamedTuple):
    """`deleted_bytes`: of the topic's replicas on the volume. `awaiting_bytes`: the part that is deleted only after
    further writes."""

    remedy: Remedy
    deleted_bytes: int
    awaiting_bytes: int = 0


def disk_remedies(evidence: Evidence, volume: FillingVolume) -> list[Remedy]:
    """Return the remedies for a volume. Cancelling the moves onto the volume loses no record, so it is first."""
    if not is_receiving_replicas(evidence, volume):
        return _space_remedies(evidence, volume)
    cancel = change_remedy("cancel the reassignments (loses no records)", "reassign cancel")
    return [cancel, *_space_remedies(evidence, volume)]


def is_receiving_replicas(evidence: Evidence, volume: FillingVolume) -> bool:
    """Return whether a running reassignment copies a replica onto the volume. A replica that none of its broker's
    directories lists yet may be created on the volume."""
    paths = {(entry.broker, entry.path) for entry in volume.directories}
    brokers = volume.brokers
    incoming = {
        (broker, *place) for place, move in evidence.view.moves.items() for broker in move.adding if broker in brokers
    }
    elsewhere = (
        (broker, replica.topic, replica.partition)
        for broker in brokers
        for entry in evidence.view.log_dirs.get(broker, ())
        if (broker, entry.path) not in paths
        for replica in entry.replicas
    )
    return bool(incoming and incoming.difference(elsewhere))


def _space_remedies(evidence: Evidence, volume: FillingVolume) -> list[Remedy]:
    """Return the remedies that make room. A remedy that deletes most of a topic is last, unless the topic grows."""
    quota, moves = _quota_remedies(evidence, volume), _move_remedies(evidence, volume)
    show = read_remedy("show the log directories of all brokers", ["logdir", "list"])
    local = evidence.retention.get(volume.topic or "", RetentionRules()).local
    if local is not None and not local.frees_space:
        label = "resume uploads to remote storage"
        resume = [] if local.uploads else [change_remedy(label, "tier enable", topics=[volume.topic])]
        return [*resume, status_remedy(volume.topic), *quota, *moves, show]
    limit = _retention_remedy(evidence, volume)
    if limit is None:
        return [*quota, *moves, show]
    if not volume.topic_rate and 2 * limit.deleted_bytes > sum(volume.replica_sizes):
        return [*moves, show, limit.remedy]
    return [*quota, limit.remedy, *moves, show]


def uncompactable_topics(evidence: Evidence) -> set[str]:
    """Return the topics whose compaction has failed on a broker whose disk is still full."""
    full = tuple(f" on broker {fault.broker}" for fault in evidence.view.storage_faults.log_dirs if fault.is_full)
    return {name.partition(" ")[0].rpartition("-")[0] for name in evidence.view.uncompacted if name.endswith(full)}


def is_retention_late(evidence: Evidence, volume: FillingVolume) -> bool:
    """Whether the writes until retention frees space would fill the volume, now or once the topic is at a limit."""
    retention = evidence.retention.get(volume.topic or "")
    if retention is None or not volume.topic_rate:
        return False
    above_threshold_bytes = (1 - evidence.limits.full_share) * volume.total_bytes
    room_bytes = min(volume.free_bytes, _budget_bytes(evidence, volume) / 2 + above_threshold_bytes)
    return (volume.rate or 0.0) * retention.delay_ms / 1000 >= room_bytes


def retention_obstacle(evidence: Evidence, volume: FillingVolume) -> str:
    """Return why the limits that the topic has have not freed its space; empty if the topic is within its limits."""
    retention = evidence.retention.get(volume.topic or "")
    if retention is None or not retention.deletes or retention.local is not None or volume.is_topic_growing:
        return ""
    topic, delay = f"topic {volume.topic}", duration_text(retention.delay_ms)
    if retention.newest_ms is not None and 0 <= retention.retention_ms <= max(MIN_AGE_MS, _idle_ms(evidence, volume)):
        if retention.newest_ms > evidence.now_ms + MIN_AGE_MS:
            return f"retention.ms cannot delete records of {topic} whose timestamps are in the future"
        return f"waiting for retention.ms to empty {topic}, which frees the space within {delay} of the records' expiry"
    if _is_limit_blocked(volume, retention):
        return f"retention.bytes frees nothing without further writes: {topic} is in active segments"
    if 0 <= retention.retention_bytes < max(volume.replica_sizes, default=0) / 2:
        return f"{topic} exceeds retention.bytes, which frees closed segments within {delay}, but no active segment"
    return ""


def _idle_ms(evidence: Evidence, volume: FillingVolume) -> int:
    """The age of the topic's newest record; 0 if that is unknown."""
    newest_ms = evidence.retention[volume.topic or ""].newest_ms
    return 0 if newest_ms is None or volume.is_topic_growing else evidence.now_ms - newest_ms


def _is_limit_blocked(volume: FillingVolume, retention: RetentionRules) -> bool:
    """Whether replicas are far above the size limit, and the excess is in active segments. The protocol shows no
    segments, and a segment may be older than segment.bytes: a retention check that left the replica proves it too."""
    largest_bytes = max(volume.replica_sizes, default=0)
    if volume.is_topic_growing or not 0 <= retention.disk_limit_bytes < largest_bytes / 2:
        return False
    is_checked = retention.limit_age_ms > retention.check_interval_ms + _CHECK_MARGIN_MS
    return is_checked or largest_bytes <= retention.segment_bytes


def _budget_bytes(evidence: Evidence, volume: FillingVolume) -> float:
    """The space that the topic's replicas may take without the volume reaching the threshold. Other topics that
    grow keep their share of the room."""
    others_bytes = volume.total_bytes - volume.free_bytes - volume.freeing_bytes - sum(volume.replica_sizes)
    budget_bytes = max(0.0, (evidence.limits.full_share - _MARGIN_SHARE) * volume.total_bytes - max(0, others_bytes))
    return budget_bytes - max(0.0, budget_bytes - sum(volume.replica_sizes)) * (1 - volume.growth_share)


def _quota_bytes(volume: FillingVolume) -> float:
    """What a quota lets producers write until retention frees space."""
    return min(volume.free_bytes / 2, volume.total_bytes / 8)


def _retention_remedy(evidence: Evidence, volume: FillingVolume) -> _Limit | None:
    topic = volume.topic
    if topic is None or topic not in evidence.view.topics or topic not in evidence.retention:
        return None
    retention, sizes = evidence.retention[topic], volume.replica_sizes
    if not retention.deletes:
        if topic in uncompactable_topics(evidence):
            return None
        return _Limit(change_remedy(f"compact {topic}", "compact trigger", topics=[topic]), 0)
    level_bytes = _level_bytes(evidence, volume, retention)
    if evidence.view.topics[topic].internal or level_bytes is None:
        return None
    limit = _size_limit(topic, volume, retention, level_bytes, _keeps_all(evidence, volume, retention))
    is_in_active_segments = max(sizes) <= retention.segment_bytes or _is_limit_blocked(volume, retention)
    awaits_writes = is_in_active_segments or (limit is not None and 2 * limit.awaiting_bytes > limit.deleted_bytes)
    if not awaits_writes or sum(sizes) <= _budget_bytes(evidence, volume):
        return limit
    idle_ms = _idle_ms(evidence, volume)
    if retention.local is not None:
        return _local_age_limit(topic, retention.local, idle_ms) if idle_ms >= MIN_AGE_MS else limit
    if limit is None or idle_ms >= MIN_AGE_MS:
        return _age_limit(topic, volume, retention, max(MIN_AGE_MS, idle_ms), {})
    settings = limit.remedy["arguments"]["settings"]
    if not volume.is_topic_growing:  # a second limit that deletes records is needed only against growth
        settings = {name: value for name, value in settings.items() if name != "retention.bytes"}
    by_age = _age_limit(topic, volume, retention, MIN_AGE_MS, settings)
    return by_age or (limit if volume.is_topic_growing else None)


def _age_limit(
    topic: str, volume: FillingVolume, retention: RetentionRules, age_ms: int, size_settings: dict[str, str]
) -> _Limit | None:
    """None if the present limit is as low already. With `size_settings`, a further write rolls the active segment,
    which would otherwise stay young."""
    if 0 <= retention.retention_ms <= age_ms:
        return None
    age, size_bytes = duration_setting(age_ms), sum(volume.replica_sizes)
    settings = {"retention.ms": age, **size_settings}
    label = (
        f"delete ALL records of topic {topic} ({size_text(size_bytes)}), and new records too until "
        f"{Command('audit undo')} restores {', '.join(settings)}"
    )
    return _Limit(change_remedy(label, "config set", topic=[topic], settings=settings), size_bytes)


def _level_bytes(evidence: Evidence, volume: FillingVolume, retention: RetentionRules) -> float | None:
    """The size that each replica may reach; None if a limit on this topic is needless, or cannot help."""
    sizes, budget_bytes = volume.replica_sizes, _budget_bytes(evidence, volume)
    if not sizes:
        return None
    if sum(sizes) > budget_bytes > 0:
        return _highest_level(sizes, budget_bytes)
    if not volume.topic_rate:
        return None
    written_bytes = min(_written_bytes(evidence, volume, retention), budget_bytes / 2)
    return max(max(sizes), (budget_bytes - written_bytes) / max(1, sum(size_bytes > 0 for size_bytes in sizes)))


def _written_bytes(evidence: Evidence, volume: FillingVolume, retention: RetentionRules) -> float:
    """What the topic grows by until retention frees space, under the quota that is set or needed."""
    rate = volume.topic_rate
    if evidence.producer_quota is not None:
        rate = min(rate, evidence.producer_quota.rate * _copies(evidence, volume))
    written_bytes = rate * retention.delay_ms / 1000
    return min(written_bytes, _quota_bytes(volume)) if is_retention_late(evidence, volume) else written_bytes


def _highest_level(sizes: Sequence[int], budget_bytes: float) -> float:
    """The size to which the largest replicas must shrink so that all fit into the budget."""
    left = sorted(sizes, reverse=True)
    while left[-1] * len(left) < budget_bytes:
        budget_bytes -= left.pop()
    return budget_bytes / len(left)


def _keeps_all(evidence: Evidence, volume: FillingVolume, retention: RetentionRules) -> bool:
    """Whether a limit at the topic's present size, which deletes nothing now, keeps the volume from filling."""
    sizes = volume.replica_sizes
    oldest_segments_bytes = sum(min(size_bytes, retention.segment_bytes) + (1 << 20) for size_bytes in sizes)
    needed_bytes = oldest_segments_bytes + _written_bytes(evidence, volume, retention)
    return sum(sizes) <= _budget_bytes(evidence, volume) and needed_bytes <= 0.9 * volume.free_bytes


def _size_limit(
    topic: str, volume: FillingVolume, retention: RetentionRules, level_bytes: float, keeps_all: bool
) -> _Limit | None:
    sizes = volume.replica_sizes
    segment_bytes = min(retention.segment_bytes, max(level_bytes / 8, _MIN_SEGMENT_BYTES))
    oldest_segment_bytes = max(segment_bytes, min(max(sizes), retention.segment_bytes))
    least_bytes = min(level_bytes, volume.free_bytes / len(sizes)) / 4
    if keeps_all:
        least_bytes = 1.01 * max(sizes) + (1 << 20)  # at least the present size after rounding
    limit = limit_setting(max(level_bytes - oldest_segment_bytes, least_bytes))
    limit_bytes = int(limit.removesuffix("MiB")) << 20
    if 0 <= (present_bytes := retention.disk_limit_bytes) <= limit_bytes:
        if retention.segment_bytes <= 2 * segment_bytes or retention.segment_bytes <= present_bytes:
            return None
        limit, limit_bytes = str(present_bytes), present_bytes
    settings = {"local.retention.bytes" if retention.local else "retention.bytes": limit}
    if retention.segment_bytes > 2 * segment_bytes:
        settings["segment.bytes"] = size_setting(segment_bytes)
    if retention.local is not None:
        settings |= {"remote.copy.lag.bytes": "-1"} if retention.local.copy_lag_bytes > limit_bytes else {}
        return _local_limit(topic, f"{size_text(limit_bytes)} per partition", settings)
    deleted = sum(deleted_bytes(size_bytes, limit_bytes, retention.segment_bytes) for size_bytes in sizes)
    effect = f"deletes up to {size_text(deleted)} on this volume" if deleted else "deletes nothing now"
    awaiting = sum(bytes_awaiting_writes(size_bytes, limit_bytes, retention.segment_bytes) for size_bytes in sizes)
    effect += f", {size_text(awaiting)} of it only after further writes" if awaiting else ""
    label = f"limit topic {topic} to {size_text(limit_bytes)} per partition ({effect})"
    return _Limit(change_remedy(label, "config set", topic=[topic], settings=settings), deleted, awaiting)


def _local_age_limit(topic: str, local: LocalRetention, idle_ms: int) -> _Limit | None:
    """None if the present limit is as low already."""
    if 0 <= local.retention_ms <= idle_ms:
        return None
    settings = {"local.retention.ms": duration_setting(idle_ms)}
    settings |= {"remote.copy.lag.ms": "0"} if local.copy_lag_ms > 0 else {}
    return _local_limit(topic, settings["local.retention.ms"], settings)


def _local_limit(topic: str, limit: str, settings: dict[str, str]) -> _Limit:
    label = f"keep {limit} of topic {topic} on disk (loses nothing: older records are in remote storage)"
    return _Limit(change_remedy(label, "config set", topic=[topic], settings=settings), 0)


def _quota_remedies(evidence: Evidence, volume: FillingVolume) -> list[Remedy]:
    """None while a quota is set that lasts until retention frees space."""
    if volume.topic not in evidence.view.topics or not is_retention_late(evidence, volume):
        return []
    delay_s = evidence.retention[volume.topic or ""].delay_ms / 1000
    rate = _quota_bytes(volume) / delay_s / _copies(evidence, volume)
    if evidence.producer_quota is not None and evidence.producer_quota.rate <= 2 * rate:
        return []
    limits = {"producer_byte_rate": size_setting(rate)}
    label = f"slow ALL producers to {limits['producer_byte_rate']}/s per client id and broker"
    return [change_remedy(label, "quota set", limits=limits, client_defaults=True)]


def _copies(evidence: Evidence, volume: FillingVolume) -> int:
    """A quota holds for each leader, and each replica on the volume stores the records again."""
    brokers = set(volume.brokers)
    by_leader: dict[int | None, int] = {}
    for entry in evidence.view.topics[volume.topic or ""].partitions:
        by_leader[entry.leader] = max(by_leader.get(entry.leader, 0), len(brokers.intersection(entry.replicas)))
    return max(1, sum(by_leader.values()))


def _move_remedies(evidence: Evidence, volume: FillingVolume) -> list[Remedy]:
    """Balancing helps if a broker on another, emptier volume holds clearly less of its share, and can take a
    replica."""
    view = evidence.view
    held = {
        broker: sum(entry.size_bytes for entry in view.log_dirs[broker]) / (share or 1)
        for broker, share in byte_shares(view).items()
    }
    here = max(held.get(broker, 0) for broker in volume.brokers)
    partitions = (partition for topic in view.topics.values() if not topic.internal for partition in topic.partitions)
    assignments = {partition.replicas for partition in partitions}
    movable = [replicas for replicas in assignments if set(replicas).intersection(volume.brokers)]
    for broker in held.keys() - volume.brokers:
        shares = [entry.used_share for entry in view.log_dirs[broker] if entry.used_share is not None]
        is_emptier = held[broker] < 0.8 * here and max(shares, default=1) < volume.share - 0.1
        if is_emptier and volume.topic and not view.moves and any(broker not in replicas for replicas in movable):
            return [change_remedy("move replicas to emptier brokers", "reassign execute", balance="bytes")]
    return []
