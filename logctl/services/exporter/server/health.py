"""The health checks and the log directories of a reading.

On a large cluster these cost more than all other parts, so a result is repeated for up to a minute, and only while
brokers, topics, leaders and in-sync replicas are unchanged and no partition moves. The result carries the time at which
it was read.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import Topic
from logctl.admin.contexts.session import Session
from logctl.admin.health.causes.services import SERVICE_CHECKS, HealthWithServices
from logctl.admin.health.findings import HealthThresholds
from logctl.admin.health.monitor import HealthReport
from logctl.admin.nodes.cluster_view import unanswered
from logctl.admin.nodes.reuse import NoReuse, Reuse
from logctl.client.connection.link import NotOffered
from logctl.client.routing import ClusterBroker, leaderless
from logctl.common.errors import LogctlError, Unreachable
from logctl.services.exporter.model.scope import HEALTH

_REUSE_FACTOR: Final = 2000
"""A result is repeated for this multiple of the CPU time that it took."""
_LONGEST_REUSE_S: Final = 60.0
_LOG_DIR_CHECKS: Final = ("offline-log-dirs", "offline-partitions")
"""Their view has the log directories and the topics."""


class TimedHealth(NamedTuple):
    """`checks`: the names of those that were made. `read_s`: the wall-clock time."""

    report: HealthReport
    checks: tuple[str, ...]
    read_s: float

    @property
    def check_failures(self) -> dict[str, LogctlError]:
        """Why checks could not run. An API that the cluster does not have is no failure."""
        obstacles = ((finding.check, finding.obstacle) for finding in self.report.findings)
        return {check: error for check, error in obstacles if error is not None and not isinstance(error, NotOffered)}

    def size_failures(self, topics: Mapping[str, Topic]) -> dict[str, LogctlError]:
        """Why sizes of these topics are missing."""
        view = self.report.view
        if "log_dirs" in view.unseen:
            return {"log directories": view.unseen["log_dirs"]}
        failures: dict[str, LogctlError] = {f"broker {broker}": error for broker, error in view.silent.items()}
        for directories in view.log_dirs.values():
            failures.update((f"{entry.broker} {entry.path}", entry.failure) for entry in directories if entry.failure)
        assignments = {partition.replicas for topic in topics.values() for partition in topic.partitions}
        for broker in set().union(*assignments) - view.brokers.keys():
            failures[f"broker {broker}"] = Unreachable(f"broker {broker} has replicas but is offline")
        offline = [
            (name, partition.number)
            for name, topic in topics.items()
            for partition in topic.partitions
            if partition.leader is None
        ]
        if offline:
            failures["leaders"] = leaderless(offline)
        return failures


class HealthReader:
    def __init__(self, parts: Collection[str]) -> None:
        never = NoReuse()  # so that all data of a result has the result's time
        self._monitor = HealthWithServices(() if HEALTH in parts else _LOG_DIR_CHECKS, HealthThresholds(), never)
        self._reuse = Reuse()
        self._last: TimedHealth | None = None

    def reusable(self, brokers: Mapping[int, ClusterBroker], topics: Mapping[str, Topic]) -> TimedHealth | None:
        """The last result, if it may be repeated for a cluster with these brokers and topics."""
        last, now_s = self._last, time.monotonic()
        if last is None or not self._reuse.is_fresh(HEALTH, now_s):
            return None
        view = last.report.view
        is_moving = view.moves or view.is_between_waves
        if is_moving or now_s - view.taken_s > _LONGEST_REUSE_S or any(map(unanswered, last.check_failures.values())):
            return None
        return last if view.brokers == brokers and view.topics == topics else None

    def forget(self) -> None:
        self._last = None

    def read(self, session: Session) -> TimedHealth:
        self._last, read_s = None, time.time()
        with self._reuse.reading(HEALTH, time.monotonic(), _REUSE_FACTOR):
            report = self._monitor.look(session)
        if any(finding.check in SERVICE_CHECKS for finding in report.findings):
            session.close_services()  # a service may return at another address
        self._last = TimedHealth(report, tuple(self._monitor.checks), read_s)
        return self._last
