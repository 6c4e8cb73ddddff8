"""How many records topics hold, how fast they grow, and how long they keep records."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.listings.units import duration_text, size_text
from logctl.client.admin.configs import topic_configs
from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.tier.names import TOPIC_SWITCH

_SETTINGS: Final = ["cleanup.policy", "retention.ms", "retention.bytes"]
_FRESH_S: Final = 2.0
_RATE_WINDOW_MAX_S: Final = 120.0


class TopicFigures(NamedTuple):
    """None: not reported. `records`: the offsets between start and end, an upper limit in a compacted topic.
    `retention_ms` and `retention_bytes`: -1 for no limit."""

    name: str
    records: int | None
    records_per_s: float | None
    cleanup_policy: str | None
    retention_ms: int | None
    retention_bytes: int | None
    is_tiered: bool = False


class _Sample(NamedTuple):
    read_s: float
    end: int | None
    figures: TopicFigures


class FigureMeter:
    """Keeps the last sample of each topic: for the rate, and so that a topic that was just read is not read again."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._samples: dict[str, _Sample] = {}

    def look(self, cluster: Cluster, topics: Sequence[str], deadline: Deadline) -> list[TopicFigures]:
        """The figures of those topics that exist and may be described."""
        now_s = self._clock()
        self._samples = {name: kept for name, kept in self._samples.items() if now_s - kept.read_s < _RATE_WINDOW_MAX_S}
        due = [name for name in topics if name not in self._samples or now_s - self._samples[name].read_s >= _FRESH_S]
        if due:
            self._read(cluster, due, deadline)
        return [self._samples[name].figures for name in topics if name in self._samples]

    def _read(self, cluster: Cluster, topics: Sequence[str], deadline: Deadline) -> None:
        found = cluster.refresh(deadline, topics).topics
        counts = {topic.name: len(topic.partitions) for topic in found if topic.partitions}
        offsets = edges(cluster, {name: range(count) for name, count in counts.items()}, deadline)
        now_s = self._clock()
        settings, _ = topic_configs(cluster, counts, deadline, [*_SETTINGS, TOPIC_SWITCH])
        before = {name: self._samples.pop(name, None) for name in topics}
        for name, count in counts.items():
            first, end = _total(offsets.first.of(name), count), _total(offsets.end.of(name), count)
            records = None if first is None or end is None else end - first
            figures = TopicFigures(name, records, _rate(before[name], now_s, end), *_retention(settings.get(name, ())))
            self._samples[name] = _Sample(now_s, end, figures)


def _total(offsets: Sequence[int | None], partitions: int) -> int | None:
    known = [offset for offset in offsets if offset is not None]
    return sum(known) if len(known) == partitions else None


def _rate(before: _Sample | None, now_s: float, end: int | None) -> float | None:
    """Unknown for a topic that was created again, and so has a smaller end."""
    if before is None or before.end is None or end is None or end < before.end:
        return None
    return round((end - before.end) / (now_s - before.read_s), 2)


def _retention(entries: Sequence[Any]) -> tuple[str | None, int | None, int | None, bool]:
    values = {entry.name: entry.value for entry in entries}
    policy, age, size = (values.get(name) for name in _SETTINGS)
    is_tiered = values.get(TOPIC_SWITCH) == "true"
    return policy, None if age is None else int(age), None if size is None else int(size), is_tiered


def retention_text(figures: Mapping[str, Any]) -> str | None:
    """'7 d', '7 d, 1.0 GiB', 'compact', 'compact, 7 d' or 'forever'; None if the settings are not reported."""
    policy, age_ms, size_bytes = figures["cleanup_policy"], figures["retention_ms"], figures["retention_bytes"]
    if policy is None:
        return None
    parts = ["compact"] if "compact" in policy else []
    if "delete" in policy:
        parts += [duration_text(age_ms)] if age_ms is not None and 0 <= age_ms < 1 << 62 else []
        parts += [size_text(size_bytes)] if size_bytes is not None and 0 <= size_bytes < 1 << 62 else []
    return ", ".join(parts) or "forever"
