"""Volumes that are nearly full, or will be full within a week.

The time until a volume is full comes from `disk_forecast`. A watcher's own samples decide only the next hour, where
they see what timestamps cannot: a surge of the last minutes, compacted, tiered and backdated topics, and other files.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Final, NamedTuple

from logctl.admin.health.causes.evidence import Evidence, RetentionRules
from logctl.admin.health.causes.growth import Growth, Shrink, topic_sizes
from logctl.admin.health.disk_forecast.levels import Course
from logctl.admin.health.disk_forecast.rates import DAY_S
from logctl.admin.moves.capacities import by_file_system
from logctl.admin.topics.disk_room import has_ample_room
from logctl.client.admin.log_dirs import BrokerLogDir

_SOON_S: Final = 3600.0
_FOREIGN_SPAN_S: Final = 60.0
"""Other programs write in bursts, so their files get no forecast, and are blamed only after growing for this time."""
_URGENT_SHARE: Final = 0.25
"""A forecast does not wait for sustained growth if the logs have just grown by this share of the free space."""
_RETENTION_DELAY_S: Final = 360.0
"""The defaults of log.retention.check.interval.ms and file.delete.delay.ms together."""
_LOG_SHARE: Final = 0.25
"""Topics are blamed only if their logs make up this share of the usage or of the growth."""


class FillingVolume(NamedTuple):
    """The log directories on one file system. `rate`: bytes per second, None without steady growth. `topic`: the topic
    that grows most, or else the largest; None if the logs do not fill the volume. `freeing`: deleted segments that
    still wait for file.delete.delay.ms. `watched_s`: the time since the first sample. `paused_s`: the time since the
    growth has paused; the rates then include the growth before the pause. `course`: the forecast from past rates,
    where the other figures come from that."""

    directories: tuple[BrokerLogDir, ...]
    share: float
    free_bytes: int
    rate: float | None
    topic: str | None
    topic_rate: float
    freeing: tuple[Shrink, ...] = ()
    watched_s: float = 0.0
    paused_s: float = 0.0
    course: Course | None = None

    @property
    def is_topic_growing(self) -> bool:
        return bool(self.topic_rate) and not self.paused_s

    @property
    def total_bytes(self) -> int:
        return _total_bytes(self.directories[0])

    @property
    def freeing_bytes(self) -> int:
        return sum(shrink.size_bytes for shrink in self.freeing)

    @property
    def left_s(self) -> float | None:
        if self.course:
            return self.course.full_in_s
        return self.free_bytes / self.rate if self.rate and self.free_bytes <= self.rate * _SOON_S else None

    @property
    def growth_share(self) -> float:
        """The blamed topic's share of the forecast growth."""
        if self.course is None:
            return 1.0
        growing = [size_bytes for size_bytes in self.course.daily_bytes.values() if size_bytes > 0]
        return max(growing) / sum(growing) if growing else 1.0

    @property
    def brokers(self) -> list[int]:
        return sorted({directory.broker for directory in self.directories})

    @property
    def replica_sizes(self) -> list[int]:
        """Of the blamed topic."""
        replicas = (replica for directory in self.directories for replica in directory.replicas)
        return [replica.size_bytes for replica in replicas if replica.topic == self.topic]


def filling_volumes(evidence: Evidence) -> list[FillingVolume]:
    """The volumes above the threshold without ample room, and those that are full within a week."""
    volumes = []
    for volume in (_volume(evidence, group) for group in _by_file_system(evidence) if _may_fill(evidence, group)):
        if _is_full_soon(evidence, volume):
            volumes.append(volume)
        elif course := _course(evidence, volume.directories):
            topic = max(course.daily_bytes, key=course.daily_bytes.__getitem__)
            rate = course.daily_bytes[topic] / DAY_S
            volumes.append(volume._replace(rate=rate, topic=topic, topic_rate=rate, paused_s=0.0, course=course))
        elif _is_nearly_full(evidence, volume):
            volumes.append(volume)
    return volumes


def _course(evidence: Evidence, directories: Sequence[BrokerLogDir]) -> Course | None:
    """Return the earliest forecast that deserves a warning, unless the volume is full already."""
    places = {(entry.broker, entry.path) for entry in directories}
    if any(fault.is_full and (fault.broker, fault.path) in places for fault in evidence.view.storage_faults.log_dirs):
        return None
    courses = (course for place, course in evidence.disk_alarms.items() if place in places and course.full_in_s)
    return min(courses, key=lambda course: course.full_in_s or 0, default=None)


def _is_nearly_full(evidence: Evidence, volume: FillingVolume) -> bool:
    full_share = evidence.limits.full_share
    return volume.share >= full_share and not all(
        has_ample_room(directory, evidence.view.log_dirs, full_share) for directory in volume.directories
    )


def _by_file_system(evidence: Evidence) -> list[list[BrokerLogDir]]:
    view = evidence.view
    return by_file_system((entry for _, entries in sorted(view.log_dirs.items()) for entry in entries), view.brokers)


def _total_bytes(directory: BrokerLogDir) -> int:
    return directory.total_bytes or 0


def _may_fill(evidence: Evidence, directories: list[BrokerLogDir]) -> bool:
    """A cheap test that spares most volumes the sums by topic."""
    if _course(evidence, directories):
        return True
    growth = evidence.growth.get((directories[0].broker, directories[0].path))
    if growth is not None and growth.volume_rate * _SOON_S >= (directories[0].usable_bytes or 0):
        return True
    return any((directory.used_share or 0.0) >= evidence.limits.full_share for directory in directories)


def _volume(evidence: Evidence, directories: list[BrokerLogDir]) -> FillingVolume:
    free_bytes = min(directory.usable_bytes or 0 for directory in directories)
    share = max(directory.used_share or 0.0 for directory in directories)
    growths = [found for entry in directories if (found := evidence.growth.get((entry.broker, entry.path)))]
    rate = growths[0].volume_rate if growths and growths[0].steady_s else None
    rates: dict[str, float] = {}
    for growth in growths:
        for name, topic_rate in growth.topic_rates.items():
            rates[name] = rates.get(name, 0.0) + topic_rate
    freeing = tuple(shrink for growth in growths for shrink in _freeing(evidence, growth))
    watched_s = min((growth.watched_s for growth in growths), default=0.0)
    volume = FillingVolume(tuple(directories), share, free_bytes, rate, None, 0.0, freeing, watched_s)
    is_soon = rate is not None and free_bytes / rate <= 24 * _SOON_S
    is_by_logs = rate is not None and sum(rates.values()) >= _LOG_SHARE * rate
    if is_soon and is_by_logs and _is_confirmed(volume, growths):
        topic = max(rates, key=rates.__getitem__)
        return volume._replace(topic=topic, topic_rate=rates[topic], paused_s=growths[0].paused_s)
    sizes = sum(map(topic_sizes, directories), Counter[str]())
    if is_soon and not is_by_logs and growths[0].steady_s >= _FOREIGN_SPAN_S:
        return volume._replace(rate=None)
    is_logs = sizes.total() >= _LOG_SHARE * (_total_bytes(directories[0]) - free_bytes) > 0
    return volume._replace(rate=None, topic=sizes.most_common(1)[0][0] if is_logs else None)


def _is_confirmed(volume: FillingVolume, growths: list[Growth]) -> bool:
    """Return whether the growth of the logs is more than a burst, and fills the volume without other files."""
    horizon_s = 24 * _SOON_S if volume.left_s is None else _SOON_S
    is_urgent = sum(growth.recent_bytes for growth in growths) >= _URGENT_SHARE * volume.free_bytes
    return is_urgent or sum(growth.sustained_rate for growth in growths) * horizon_s >= volume.free_bytes


def _freeing(evidence: Evidence, growth: Growth) -> list[Shrink]:
    def delay_s(topic: str) -> float:
        return evidence.retention.get(topic, RetentionRules()).delete_delay_ms / 1000

    return [shrink for shrink in growth.shrinks if growth.watched_s - shrink.at_s <= delay_s(shrink.topic)]


def _is_full_soon(evidence: Evidence, volume: FillingVolume) -> bool:
    """Not if retention.bytes or local.retention.bytes stops the growth in time."""
    if not evidence.complete or volume.left_s is None:
        return False
    retention = evidence.retention.get(volume.topic or "")
    if retention is None or not retention.deletes or retention.disk_limit_bytes < 0:
        return True
    limit_bytes = retention.disk_limit_bytes + retention.segment_bytes
    room_bytes = sum(max(0, limit_bytes - size_bytes) for size_bytes in volume.replica_sizes)
    rate = volume.rate or 0.0
    topic_rate = rate if volume.freeing else volume.topic_rate  # deletions hide a part of the topic's growth
    others_bytes = max(0.0, rate - topic_rate) * _RETENTION_DELAY_S
    needed_bytes = room_bytes + topic_rate * retention.delay_ms / 1000 + others_bytes
    return needed_bytes >= volume.free_bytes + volume.freeing_bytes
