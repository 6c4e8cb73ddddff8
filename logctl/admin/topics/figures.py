"""How many records topics hold, how fast they grow, and how long they keep records."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.listings.units import duration_text, size_text
from logctl.client.admin.configs import topic_configs
from logctl.client.admin.partition_offsets import Edges, edges
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.tier.names import TOPIC_SWITCH

_SETTINGS: Final = ["cleanup.policy", "retention.ms", "retention.bytes", "message.timestamp.type"]
_FRESH_S: Final = 2.0
_RATE_WINDOW_MAX_S: Final = 120.0


class TopicFigures(NamedTuple):
    """A topic's record count, rate and retention. None: not reported. `records`: the offsets between start and end, an
    upper limit in a compacted topic. `retention_ms` and `retention_bytes`: -1 for no limit. `last_write_ms`,
    `last_write_doubt`: as `LastWrite` has them, if the meter reads them."""

    name: str
    records: int | None
    records_per_s: float | None
    cleanup_policy: str | None
    retention_ms: int | None
    retention_bytes: int | None
    is_tiered: bool = False
    timestamp_type: str | None = None
    last_write_ms: int | None = None
    last_write_doubt: str = ""


_Writes = Mapping[str, tuple[int | None, str, LogctlError | None]]
LastWriteReader = Callable[[Cluster, Mapping[str, int], Edges, Deadline], _Writes]
"""Gets the partition counts, and returns the `LastWrite` of each topic."""


class _Sample(NamedTuple):
    read_s: float
    end: int | None
    figures: TopicFigures


class FigureMeter:
    """Keeps the last sample of each topic: for the rate, and so that a topic that was just read is not read again.
    `failures`: why offsets or timestamps were missing in the last reading."""

    def __init__(
        self, clock: Callable[[], float] = time.monotonic, *, last_writes: LastWriteReader | None = None
    ) -> None:
        self.failures: dict[str, LogctlError] = {}
        self._last_writes = last_writes
        self._clock = clock
        self._samples: dict[str, _Sample] = {}

    def look(self, cluster: Cluster, topics: Sequence[str], deadline: Deadline) -> list[TopicFigures]:
        """Return the figures of those topics that exist and may be described."""
        now_s = self._clock()
        self._samples = {name: kept for name, kept in self._samples.items() if now_s - kept.read_s < _RATE_WINDOW_MAX_S}
        due = [name for name in topics if name not in self._samples or now_s - self._samples[name].read_s >= _FRESH_S]
        if due:
            self._read(cluster, due, deadline)
        return [self._samples[name].figures for name in topics if name in self._samples]

    def _read(self, cluster: Cluster, topics: Sequence[str], deadline: Deadline) -> None:
        described = cluster.lookup(deadline, topics).topics
        counts = {topic.name: len(topic.partitions) for topic in described if topic.partitions}
        offsets = edges(cluster, {name: range(count) for name, count in counts.items()}, deadline)
        now_s = self._clock()
        settings, _ = topic_configs(cluster, counts, deadline, [*_SETTINGS, TOPIC_SWITCH])
        before = {name: self._samples.pop(name, None) for name in topics}
        for name, count in counts.items():
            first, end = _total(offsets.first.of(name), count), _total(offsets.end.of(name), count)
            records = None if first is None or end is None else end - first
            figures = TopicFigures(name, records, _rate(before[name], now_s, end), *_settings(settings.get(name, ())))
            self._samples[name] = _Sample(now_s, end, figures)
        self.failures = dict(offsets.failures)
        self._add_last_writes(cluster, counts, offsets, before, deadline)

    def _add_last_writes(
        self,
        cluster: Cluster,
        counts: Mapping[str, int],
        offsets: Edges,
        before: Mapping[str, _Sample | None],
        deadline: Deadline,
    ) -> None:
        """Add the time of the last write to each sample. A topic whose end has not moved keeps its last write."""
        if self._last_writes is None:
            return
        kept: _Writes = {
            name: (sample.figures.last_write_ms, "", None)
            for name in counts
            if (sample := before[name]) and sample.figures.last_write_ms and sample.end == self._samples[name].end
        }
        changed = {name: count for name, count in counts.items() if name not in kept}
        writes = {**kept, **self._last_writes(cluster, changed, offsets, deadline)}
        for name, (at_ms, doubt, error) in writes.items():
            sample = self._samples[name]
            figures = sample.figures._replace(last_write_ms=at_ms, last_write_doubt=doubt)
            self._samples[name] = sample._replace(figures=figures)
            if error is not None:
                self.failures[name] = error


def _total(offsets: Sequence[int | None], partitions: int) -> int | None:
    known = [offset for offset in offsets if offset is not None]
    return sum(known) if len(known) == partitions else None


def _rate(before: _Sample | None, now_s: float, end: int | None) -> float | None:
    """Return the records written per second since the last sample; None if unknown, as for a topic that was created
    again."""
    if before is None or before.end is None or end is None or end < before.end or now_s <= before.read_s:
        return None
    return round((end - before.end) / (now_s - before.read_s), 2)


def _settings(entries: Sequence[Any]) -> tuple[str | None, int | None, int | None, bool, str | None]:
    values = {entry.name: entry.value for entry in entries}
    policy, age, size, timestamp_type = (values.get(name) for name in _SETTINGS)
    is_tiered = values.get(TOPIC_SWITCH) == "true"
    return policy, None if age is None else int(age), None if size is None else int(size), is_tiered, timestamp_type


def retention_text(figures: Mapping[str, Any]) -> str | None:
    """Format the retention as '7 d', '7 d, 1.0 GiB', 'compact', 'compact, 7 d' or 'forever'; None if the settings are
    not reported."""
    policy, age_ms, size_bytes = figures["cleanup_policy"], figures["retention_ms"], figures["retention_bytes"]
    if policy is None:
        return None
    parts = ["compact"] if "compact" in policy else []
    if "delete" in policy:
        parts += [duration_text(age_ms)] if age_ms is not None and 0 <= age_ms < 1 << 62 else []
        parts += [size_text(size_bytes)] if size_bytes is not None and 0 <= size_bytes < 1 << 62 else []
    return ", ".join(parts) or "forever"
