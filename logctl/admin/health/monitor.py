"""The health of a cluster, looked at again and again: whether a move gets on is seen by comparing two looks."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from typing import NamedTuple

from logctl.admin.health.checks import judge, known, parts_of
from logctl.admin.health.findings import HealthFinding, HealthThresholds, verdict
from logctl.admin.health.presumed_moves import presumed_moves
from logctl.admin.moves.monitor import MoveMonitor, SeenReplicas
from logctl.admin.nodes.cluster_view import ClusterView, look
from logctl.admin.nodes.reuse import Reuse
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster


class HealthReport(NamedTuple):
    """The cluster at one moment, and what the checks found."""

    view: ClusterView
    findings: list[HealthFinding]

    @property
    def verdict(self) -> str:
        """'healthy', 'degraded' or 'critical'."""
        return verdict(self.findings)


class HealthMonitor:
    """Makes these checks, or all of them. Raises UsageError for one that does not exist."""

    def __init__(
        self,
        checks: Sequence[str] = (),
        limits: HealthThresholds | None = None,
        clock: Callable[[], float] = time.monotonic,
        reuse: Reuse | None = None,
    ) -> None:
        self.checks = known(checks)
        self._limits = limits or HealthThresholds()
        self._clock = clock
        self._earlier: ClusterView | None = None
        self._reuse = reuse or Reuse()
        self._moves = MoveMonitor()

    def look(self, cluster: Cluster, deadline: Deadline) -> HealthReport:
        """The health now. Raises only when no broker can be reached."""
        parts = parts_of(self.checks)
        view = look(cluster, deadline, parts, earlier=self._earlier, clock=self._clock, reuse=self._reuse)
        if view.are_moves_denied:
            view = view._replace(moves=presumed_moves(view, self._earlier))
        self._earlier = view
        return self.report(view)

    def report(self, view: ClusterView) -> HealthReport:
        """Judge the next view, with the progress of its moves since the earlier views. Sends no request."""
        visible = {place: move for place, move in view.moves.items() if place[0] in view.topics}
        if visible and not view.are_moves_denied:
            view = view._replace(move_progress=self._moves.measure(visible, _seen_replicas(view), view.throttles))
        elif "moves" not in view.unseen:
            self._moves = MoveMonitor()
        return HealthReport(view, judge(view, self.checks, self._limits))


def _seen_replicas(view: ClusterView) -> SeenReplicas:
    leaders = {
        (name, partition.number): partition.leader
        for name in {name for name, _ in view.moves} & view.topics.keys()
        for partition in view.topics[name].partitions
        if partition.leader is not None
    }
    directories = [directory for directories in view.log_dirs.values() for directory in directories]
    return SeenReplicas(view.taken_s, view.brokers, leaders, directories)
