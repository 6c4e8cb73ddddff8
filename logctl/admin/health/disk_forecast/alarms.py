"""Finds the volumes of which health warns: those that are full within a week, at rates that have lasted long enough."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from typing import Final

from logctl.admin.health.disk_forecast.levels import Course, GrowingLog, Projection
from logctl.admin.health.disk_forecast.rates import LASTING_S, WEEK_S
from logctl.admin.health.disk_forecast.reading import read_logs
from logctl.admin.listings.wording import counted
from logctl.admin.moves.capacities import by_volume
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, LogctlError

_REACH: Final = 24
"""A warning looks ahead at most this many times as long as its rates were measured. The records of that time are on the
disk, so within this reach a log grows by at most this many times its size."""
_SKIPPED_SHARE: Final = 0.1
"""The smallest logs are not read, as long as they can together take at most this share of the free space."""
_REUSE_S: Final = 300.0
_REUSE_WARNING_S: Final = 60.0

Volume = Sequence[BrokerLogDir]
Alarms = Mapping[tuple[int, str], Course]
"""By broker and log directory."""


class AlarmReader:
    """Reads the alarms of a health round. A watcher reuses them for a few minutes."""

    def __init__(self) -> None:
        self.alarms: Alarms = {}
        self._next_s = -math.inf
        self._failure: LogctlError | None = None

    def read(self, cluster: Cluster, view: ClusterView, deadline: Deadline) -> None:
        """Renew the alarms if they are due. Raises the error of the last attempt, which has kept the earlier alarms."""
        if view.taken_s >= self._next_s:
            try:
                self.alarms, self._failure = _read_alarms(cluster, view, deadline), None
            except LogctlError as error:
                self._failure = error
            self._next_s = view.taken_s + (_REUSE_WARNING_S if self.alarms or self._failure else _REUSE_S)
        if self._failure:
            raise self._failure


def _read_alarms(cluster: Cluster, view: ClusterView, deadline: Deadline) -> Alarms:
    directories = [entry for _, entries in sorted(view.log_dirs.items()) for entry in entries]
    volumes = [(volume, deciding_logs(volume)) for volume in by_volume(directories, view.brokers)]
    places = {place for _, deciding in volumes for place in deciding}
    logs, gaps = read_logs(cluster, directories, places, deadline)
    unanswered = cluster.by_leader(place for place, reason in gaps.items() if reason == "unanswered")
    if (count := sum(len(led) for leader, led in unanswered.items() if leader >= 0)) > _SKIPPED_SHARE * len(places):
        raise DeadlineExceeded(
            f"the past offsets of {counted(count, 'partition')} were not read in time, so no disk is forecast",
            f"run {Command('logdir list --timeout 5m')} for the forecast",
        )
    return alarms_of([volume for volume, deciding in volumes if deciding], logs)


def deciding_logs(volume: Volume) -> list[TopicPartition]:
    """Return the partitions whose rates decide whether the volume gets a warning; none if no rate could. Pure."""
    free_bytes = volume[0].usable_bytes
    if free_bytes is None or _REACH * sum(entry.size_bytes for entry in volume) < free_bytes:
        return []
    skipped_bytes, places = 0, []
    for replica in sorted((one for entry in volume for one in entry.replicas), key=lambda one: one.size_bytes):
        skipped_bytes += replica.size_bytes
        if _REACH * skipped_bytes > _SKIPPED_SHARE * free_bytes:
            places.append((replica.topic, replica.partition))
    return places


def alarms_of(volumes: Sequence[Volume], logs: Mapping[TopicPartition, GrowingLog]) -> Alarms:
    """Return the courses that deserve a warning. Where young rates reach too short, the older rates alone are tried, so
    that a new topic cannot hide a warning. Pure."""
    projections = [
        Projection({place: log for place, log in logs.items() if log.span_s >= least_s})
        for least_s in (LASTING_S, WEEK_S / _REACH)
    ]
    alarms: dict[tuple[int, str], Course] = {}
    for volume in volumes:
        for projection in projections:
            course = projection.course(volume)
            if course.full_in_s is None or course.full_in_s > WEEK_S:
                break
            if course.full_in_s <= _REACH * (course.span_s or 0):
                alarms |= {(entry.broker, entry.path): course for entry in volume}
                break
    return alarms
