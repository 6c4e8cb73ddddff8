"""One reading of a cluster, part by part, within a time limit.

Theory of operation
-------------------
The metadata comes first; without it nothing else is read. Committed offsets are read before the ends of partitions, so
that a lag is never too small. The health checks run meanwhile. Each of the three has its own connections and thread,
and each step gets a share of the time, so a broker that hangs costs only the values that it holds. A part that fails
leaves its field empty and its errors in `failures`; nothing of an earlier reading takes its place. Only the mutes
and allowed delays stay as they were, so that a slow broker does not raise the alerts that they hold back.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from typing import Final

from logctl.admin.changes.snapshot import Topic, topics_of
from logctl.admin.contexts.contexts import Context
from logctl.admin.contexts.session import session_with
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.admin.groups.groups import GroupSelection
from logctl.admin.groups.lag_figures import AgePrecision, GroupLag
from logctl.admin.groups.lag_reading import with_losses_checked
from logctl.admin.health.causes.evidence import RetentionRules
from logctl.admin.health.causes.mutes import Mute, batch_jobs_in, mutes_at
from logctl.admin.health.causes.retention import read_retention
from logctl.admin.journal.team_topics import STATE_TOPIC, discover_in, team_topics
from logctl.admin.lag.declared import allowed_delays
from logctl.admin.lag.model import JudgedGroup
from logctl.admin.lag.monitor import LagMonitor
from logctl.admin.lag.probes import ClusterProbes
from logctl.admin.nodes.cluster_view import unanswered
from logctl.client.admin.partition_offsets import Edges, OffsetsByPartition, edges
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline, now_ms
from logctl.client.routing import Cluster, Metadata
from logctl.common.errors import Declined, LogctlError, Unreachable
from logctl.services.exporter.model.scope import GROUPS, HEALTH, METADATA, OFFSETS, SIZES, TIME_LAG, ExportScope
from logctl.services.exporter.server.group_offsets import GroupCommits, read_commits, sample_of
from logctl.services.exporter.server.health import HealthReader, TimedHealth
from logctl.services.exporter.server.worker import ClusterWorker, PendingRead

_METADATA_SHARE: Final = 0.75
_DECLARATIONS_SHARE: Final = 0.2
_GROUPS_SHARE: Final = 0.6
"""Of the time that is left when the step begins."""


def _no_edges() -> Edges:
    return Edges(OffsetsByPartition(), OffsetsByPartition(), OffsetsByPartition(), {})


@dataclass
class ClusterReading:
    """`topics`: the selected topics. `failures`: by part; a part without an entry is complete."""

    parts: tuple[str, ...]
    began_s: float = field(default_factory=time.time)
    duration_s: float = 0.0
    metadata: Metadata | None = None
    topics: Mapping[str, Topic] = field(default_factory=dict)
    ends: Edges = field(default_factory=_no_edges)
    commits: GroupCommits | None = None
    lags: Sequence[GroupLag] = ()
    judged: Sequence[JudgedGroup] = ()
    retention: Mapping[str, RetentionRules] = field(default_factory=dict)
    health: TimedHealth | None = None
    mutes: Mapping[str, Mute] = field(default_factory=dict)
    delays_s: Mapping[str, float] = field(default_factory=dict)
    failures: dict[str, list[LogctlError]] = field(default_factory=dict)

    def note(self, part: str, failures: Mapping[str, LogctlError]) -> None:
        if failures and part in self.parts:
            self.failures.setdefault(part, []).extend(failures.values())

    @contextmanager
    def step(self, *parts: str) -> Iterator[None]:
        """An error ends the block, and becomes a failure of these parts."""
        try:
            yield
        except LogctlError as error:
            for part in parts:
                self.note(part, {part: error})


class ClusterReader:
    """Makes one reading at a time. Use as a context manager."""

    def __init__(
        self,
        connection_settings: ConnectionSettings,
        target: ClusterTarget,
        scope: ExportScope,
        *,
        is_watcher: bool = False,
    ) -> None:
        self._scope = scope
        self._context = connection_settings.context
        self._exits = ExitStack()
        sessions = [self._exits.enter_context(session_with(connection_settings, target, 0.0)) for _ in range(4)]
        self._workers = [ClusterWorker(session.cluster) for session in sessions]
        self._topic_worker, self._group_worker, self._team_worker, self._health_worker = self._workers
        self._health_session = sessions[-1]
        self._groups = LagMonitor(GroupSelection(), fetch_limit=scope.fetch_limit)
        self._groups.is_watcher = is_watcher
        self._health = HealthReader(scope.parts)
        self._topics: Mapping[str, Topic] = {}
        self._declared: tuple[Mapping[str, Mute], Mapping[str, float]] = {}, {}

    def __enter__(self) -> ClusterReader:
        return self

    def __exit__(self, *_: object) -> None:
        for worker in self._workers:
            worker.stop()
        self._exits.close()

    def read(self, timeout_s: float) -> ClusterReading:
        """Returns within about a second after `timeout_s`, and raises nothing."""
        reading, deadline = ClusterReading(self._scope.parts), Deadline(timeout_s)
        with reading.step(*reading.parts):
            metadata, self._topics, refused = self._topic_worker.run(self._read_metadata, timeout_s * _METADATA_SHARE)
            accepts = self._scope.topics.accepts
            reading.metadata = metadata
            reading.topics = {name: self._topics[name] for name in sorted(self._topics) if accepts(name)}
            reading.note(METADATA, {name: error for name, error in refused.items() if accepts(name)})
            self._read_declarations(reading, deadline)
        if reading.metadata is None:
            self._health.forget()
        elif HEALTH in reading.parts or SIZES in reading.parts:
            self._read_with_health(reading, reading.metadata, deadline)
        else:
            self._read_offsets(reading, deadline)
        if reading.commits is None:
            self._groups.skip()
        reading.duration_s = deadline.elapsed_s
        return reading

    def _read_metadata(
        self, cluster: Cluster, deadline: Deadline
    ) -> tuple[Metadata, dict[str, Topic], dict[str, LogctlError]]:
        metadata = checked_metadata(cluster, self._context, None, deadline)
        topics, refused = topics_of(cluster, metadata)
        _forget_deleted(cluster, topics)
        discover_in(cluster, metadata)
        return metadata, topics, refused

    def _read_declarations(self, reading: ClusterReading, deadline: Deadline) -> None:
        """Add the mutes and delays. Only a shared cluster is asked, by a worker that no other part waits for."""
        worker = self._team_worker if STATE_TOPIC in self._topics else self._topic_worker
        with suppress(LogctlError):
            self._declared = worker.run(_declarations, deadline.left_s * _DECLARATIONS_SHARE)
        reading.mutes, reading.delays_s = self._declared

    def _read_with_health(self, reading: ClusterReading, metadata: Metadata, deadline: Deadline) -> None:
        pending: PendingRead[TimedHealth] | None = None
        health = self._health.reusable(metadata.brokers, self._topics)
        if health is None:
            with reading.step(HEALTH, SIZES):
                pending = self._health_worker.start(self._read_health, deadline.left_s)
        self._read_offsets(reading, deadline)
        with reading.step(HEALTH, SIZES):
            if pending is not None:
                health = pending.result()
            elif health and any(unanswered(error) for errors in reading.failures.values() for error in errors):
                health = self._health_worker.run(self._read_health, deadline.left_s)
            if health is not None:
                reading.health = health
                reading.note(HEALTH, health.check_failures)
                reading.note(SIZES, health.size_failures(reading.topics))

    def _read_health(self, cluster: Cluster, deadline: Deadline) -> TimedHealth:
        _forget_deleted(cluster, self._topics)
        return self._health.read(self._health_session.until(deadline))

    def _read_offsets(self, reading: ClusterReading, deadline: Deadline) -> None:
        if GROUPS in reading.parts:
            with reading.step(GROUPS, TIME_LAG):
                work = self._pruned(lambda cluster, limit: read_commits(cluster, self._scope.groups, limit))
                reading.commits = self._group_worker.run(work, deadline.left_s * _GROUPS_SHARE)
                for part in (GROUPS, TIME_LAG):
                    reading.note(part, reading.commits.failures)
        with reading.step(OFFSETS):
            wanted = {name: range(len(topic.partitions)) for name, topic in reading.topics.items()}
            reading.ends = self._topic_worker.run(lambda cluster, limit: edges(cluster, wanted, limit), deadline.left_s)
            reading.note(OFFSETS, reading.ends.failures)
        if reading.commits is not None:
            at_s = time.monotonic()
            reading.lags = sample_of(reading.commits, reading.topics, reading.ends, self._scope.subscribed_only)
            self._read_ages(reading, deadline)
            self._judge(reading, at_s, deadline)

    def _read_ages(self, reading: ClusterReading, deadline: Deadline) -> None:
        rows = (row for lag in reading.lags for row in lag.partitions if row.committed is not None)
        if OFFSETS in reading.failures and any(row.lag is None for row in rows):
            reading.note(TIME_LAG, {OFFSETS: reading.failures[OFFSETS][0]})
        times = AgePrecision.ESTIMATED if TIME_LAG in reading.parts else AgePrecision.NONE
        with reading.step(TIME_LAG):
            reading.lags, failures = self._topic_worker.run(
                lambda cluster, limit: self._groups.read_ages(cluster, reading.lags, limit, times), deadline.left_s
            )
            reading.note(TIME_LAG, failures)
        topics = {row.topic for lag in reading.lags for row in lag.partitions if row.oldest_ms or row.record_bytes}
        if topics and TIME_LAG in reading.parts:
            with reading.step(TIME_LAG):
                reading.retention = self._topic_worker.run(
                    lambda cluster, limit: read_retention(cluster, topics, limit), deadline.left_s
                )

    def _judge(self, reading: ClusterReading, at_s: float, deadline: Deadline) -> None:
        sample = list(reading.lags)
        with suppress(LogctlError):  # the losses are then reported as they were read
            sample = self._group_worker.run(
                lambda cluster, limit: with_losses_checked(Coordinators(cluster), sample, limit), deadline.left_s / 2
            )
        self._groups.add(sample, at_s, now_ms())
        with suppress(LogctlError):  # as for a failure of a single probe
            self._group_worker.run(
                lambda cluster, limit: self._groups.probe(sample, ClusterProbes(cluster, limit, reading.delays_s)),
                deadline.left_s,
            )
        self._groups.batch_jobs = batch_jobs_in(reading.mutes)
        reading.judged = [self._groups.judge(lag) for lag in sample]

    def _pruned[T](self, work: Callable[[Cluster, Deadline], T]) -> Callable[[Cluster, Deadline], T]:
        def run(cluster: Cluster, deadline: Deadline) -> T:
            _forget_deleted(cluster, self._topics)
            return work(cluster, deadline)

        return run


def _declarations(cluster: Cluster, deadline: Deadline) -> tuple[Mapping[str, Mute], Mapping[str, float]]:
    team_topics(cluster)  # raises for a silent cluster, which would count as not shared
    mutes: Mapping[str, Mute] = {}
    with suppress(LogctlError):  # a file that cannot be read mutes nothing
        mutes = mutes_at(now_ms()).read(cluster)
    return mutes, allowed_delays(cluster)


def checked_metadata(
    cluster: Cluster, context: Context | None, topics: tuple[str, ...] | None, deadline: Deadline
) -> Metadata:
    """As `Cluster.refresh`. Raises Declined for another cluster than that of the context."""
    metadata = cluster.refresh(deadline, topics)
    if not metadata.brokers:
        raise Unreachable("the cluster lists no broker")
    if context is not None and context.cluster_id and context.cluster_id != metadata.cluster_id:
        raise Declined(
            f"context {context.name} expects cluster {context.cluster_id}, but is connected to cluster "
            f"{metadata.cluster_id}",
            "check the bootstrap address, and the cluster id that the context expects",
        )
    return metadata


def _forget_deleted(cluster: Cluster, topics: Mapping[str, Topic]) -> None:
    """A `Cluster` keeps the leaders of all topics that it has seen, and the exporter runs for months."""
    if deleted := cluster.topic_ids.keys() - topics.keys():
        cluster.topic_ids = {name: topic_id for name, topic_id in cluster.topic_ids.items() if name not in deleted}
        cluster.leaders = {place: leader for place, leader in cluster.leaders.items() if place[0] not in deleted}
