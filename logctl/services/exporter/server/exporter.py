"""Turns readings into metric families, and counts the errors of each part."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping

from logctl.admin.changes.snapshot import Topic
from logctl.admin.records.sample import sampled_total_bytes
from logctl.client.admin.group_kinds import SHARE
from logctl.common.metrics.exposition import Family
from logctl.common.metrics.partition_lines import PartitionLines
from logctl.services.exporter.model.names import family
from logctl.services.exporter.model.scope import HEALTH, SIZES, TIME_LAG
from logctl.services.exporter.server.cluster_families import (
    broker_families,
    health_families,
    offset_families,
    size_families,
    topic_families,
)
from logctl.services.exporter.server.group_families import (
    delay_family,
    lag_families,
    member_families,
    time_lag_families,
    topic_lags,
)
from logctl.services.exporter.server.group_offsets import GroupCommits
from logctl.services.exporter.server.health import TimedHealth
from logctl.services.exporter.server.reading import ClusterReading
from logctl.services.exporter.server.share_families import share_families, streams_families
from logctl.services.exporter.server.verdicts import verdict_families


class ClusterExporter:
    """The families of topics and sizes are made again only when their data has changed."""

    def __init__(self) -> None:
        self._errors: Counter[str] = Counter()
        self._complete_s: dict[str, float] = {}
        self._lines = PartitionLines()
        self._topics: Mapping[str, Topic] = {}
        self._topic_families: list[Family] = []
        self._sized: TimedHealth | None = None
        self._size_families: list[Family] = []

    def families(self, reading: ClusterReading) -> list[Family]:
        """Call once for each reading."""
        found, lines = self._own_families(reading), self._lines
        lines.forget_unused()
        if reading.topics != self._topics:
            self._topics, self._sized = reading.topics, None
            self._topic_families = topic_families(reading.topics, lines)
        if reading.metadata is not None:
            fetched_bytes = sampled_total_bytes(reading.metadata.cluster_id)
            found.append(family("logctl_exporter_fetched_bytes_total").add(fetched_bytes))
            found.append(delay_family(reading.delays_s))
            found += broker_families(reading.metadata) + self._topic_families
            found += offset_families(reading.topics, reading.ends, lines)
        if reading.commits is not None:
            found += self._group_families(reading, reading.commits)
        if reading.health is not None and SIZES in reading.parts:
            if reading.health is not self._sized:
                self._sized = reading.health
                self._size_families = size_families(reading.topics, reading.health.report.view, lines)
            found += self._size_families
        if reading.health is not None and HEALTH in reading.parts:
            found += health_families(reading.health, found, reading.mutes.values())
        return found

    def _group_families(self, reading: ClusterReading, commits: GroupCommits) -> list[Family]:
        topics, end_ms = topic_lags(reading.lags), int((reading.began_s + reading.duration_s) * 1000)
        return [
            *member_families(commits.groups),
            *lag_families(topics, self._lines),
            *verdict_families(reading.judged, reading.retention, int(reading.began_s * 1000)),
            *share_families((lag for lag in reading.lags if lag.group.kind == SHARE), commits.dead_letter_topics),
            *streams_families(commits.groups, commits.statuses),
            *(time_lag_families(topics, reading.judged, end_ms, self._lines) if TIME_LAG in reading.parts else ()),
        ]

    def _own_families(self, reading: ClusterReading) -> list[Family]:
        complete, errors = family("logctl_exporter_complete"), family("logctl_exporter_errors_total")
        succeeded = family("logctl_exporter_last_success_timestamp_seconds")
        for part in reading.parts:
            if part in reading.failures:
                self._errors[part] += 1
            elif part in (HEALTH, SIZES) and reading.health is not None:
                self._complete_s[part] = round(reading.health.read_s, 3)
            else:
                self._complete_s[part] = round(reading.began_s, 3)
            complete.add(int(part not in reading.failures), part)
            errors.add(self._errors[part], part)
            succeeded.add(self._complete_s.get(part), part)
        return [
            family("logctl_exporter_up").add(int(reading.metadata is not None)),
            complete,
            errors,
            succeeded,
            family("logctl_exporter_reading_timestamp_seconds").add(round(reading.began_s, 3)),
            family("logctl_exporter_reading_duration_seconds").add(round(reading.duration_s, 6)),
        ]
