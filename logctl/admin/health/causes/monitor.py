"""Reads a cluster round after round for `cluster health`: the view, the findings, and the causes."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.admin.health.causes.authors import PlanReader
from logctl.admin.health.causes.backlogs import BacklogReader, GroupReadings, require_past, require_verdicts
from logctl.admin.health.causes.brokers import down_brokers
from logctl.admin.health.causes.diagnosis import causes_of
from logctl.admin.health.causes.emergency_limits import EmergencyLimitReader
from logctl.admin.health.causes.evidence import GROUPS, WAITS, Evidence, ProducerQuota, RetentionRules
from logctl.admin.health.causes.growth import GrowthMeter, ReplicaId
from logctl.admin.health.causes.hooks import BacklogFilter
from logctl.admin.health.causes.hot_keys import hot_keys
from logctl.admin.health.causes.model import Cause
from logctl.admin.health.causes.mutes import mutes_at
from logctl.admin.health.causes.onsets import OnsetReader
from logctl.admin.health.causes.producer_quota import QuotaReader
from logctl.admin.health.causes.retention import read_retention, tiered_sizes, with_timing, with_uploads
from logctl.admin.health.causes.round_store import KeptRounds, RoundStore
from logctl.admin.health.causes.shared_samples import SharedSampler
from logctl.admin.health.causes.silent_topics import SilenceReader
from logctl.admin.health.causes.unfinished import UnfinishedWorkReader
from logctl.admin.health.causes.volumes import filling_volumes
from logctl.admin.health.checks import CHECKS
from logctl.admin.health.disk_forecast.alarms import AlarmReader
from logctl.admin.health.findings import HealthThresholds
from logctl.admin.health.monitor import HealthReport
from logctl.admin.nodes.cluster_view import ClusterView, log_dir_paths, missing
from logctl.admin.nodes.local_node import emptied_beside, lost_majority_hint, with_processes
from logctl.admin.nodes.reuse import Reuse
from logctl.admin.past_changes.recent import ChangeWatch
from logctl.admin.plugins import hooks
from logctl.admin.topics.segment_size import effective_segment_bytes
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.reading import together
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError
from logctl.common.idle_backoff import FOR_FIGURES
from logctl.local import known_folders, local_nodes
from logctl.local.node_faults import faults_of

_PATIENCE_S: Final = 10.0
_LAG_PATIENCE_S: Final = 24.0
"""Reading the past of a large cluster's groups takes up to half of this time."""
_COMMITS: Final = "commits in __consumer_offsets"
_ENDS_EVERY_S: Final = 55.0
"""How often a watch reads the ends of all topics, unless a topic has a limit of silence."""
_REUSE: Final = 50
"""A watch stores its rounds again after this multiple of the CPU time that the last time took."""


class CauseMonitor:
    """Works out the causes of each report of a HealthMonitor. Unless all checks run, no group is read.
    `keeps_rounds`: the first round continues from the last round of an earlier process on this machine."""

    def __init__(
        self,
        checks: Sequence[str] = tuple(CHECKS),
        limits: HealthThresholds | None = None,
        clock: Callable[[], float] = time.time,
        sampler: SharedSampler | None = None,
        keeps_rounds: bool = False,
    ) -> None:
        self._complete = set(checks) == CHECKS.keys()
        self._keeps_rounds = keeps_rounds and self._complete
        self.store: RoundStore | None = None
        self.observed_ms: int | None = None
        """The time of the first round that the last round builds on; None if the last round was the first."""
        self._limits = limits or HealthThresholds()
        self._clock = clock
        self._meter = GrowthMeter()
        self._disks = AlarmReader()
        self._sampler = sampler or SharedSampler()
        self._reader = BacklogReader(self._sampler)
        self._quotas = QuotaReader()
        self._emergency_limits = EmergencyLimitReader()
        self._onsets = OnsetReader()
        self._plans = PlanReader()
        self._changes = ChangeWatch()
        self._silence = SilenceReader([pattern for pattern, _ in self._limits.max_silence_ms])
        self._next_ends_s = -math.inf
        self._unfinished = UnfinishedWorkReader()
        self._reuse = Reuse()
        self._groups = GroupReadings()
        self._retention: Mapping[str, RetentionRules] = {}
        self._tiered_sizes: Mapping[tuple[str, int], int] = {}
        self._limits_seen_ms: dict[tuple[str, int], int] = {}
        """By topic and size limit."""
        self._log_dirs: object = None
        self._log_dir_paths: set[str] = set()
        self._since_ms: dict[str, int | None] | None = None
        self._causes: list[Cause] = []
        self._has_groups = False
        self._unread: dict[str, LogctlError] = {}
        self.evidence: Evidence | None = None
        """Of the last round."""

    def causes(self, session: Session, report: HealthReport) -> list[Cause]:
        """Return the causes. Data that cannot be read is named in `evidence.unread` and in a cause of its own."""
        view, cluster = report.view, session.cluster
        if view.log_dirs is not self._log_dirs:
            self._log_dirs = view.log_dirs
            self._meter.add(view.taken_s, view.log_dirs, _out_of_sync(view))
            self._log_dir_paths.update(log_dir_paths(view))
        for_groups = session.deadline.at_most(min(_LAG_PATIENCE_S, session.deadline.left_s * 0.8))
        self.observed_ms = self.observed_ms or (self.evidence.now_ms if self.evidence else None)
        if self._keeps_rounds and view.cluster_id and not self.store:
            self._resume(RoundStore(view.cluster_id, session.context or ""), cluster)
        _, quota, unfinished = together(
            cluster,
            lambda: together(
                cluster,
                lambda: self._read_groups(cluster, view, for_groups, session.watched),
                lambda: self._read_silences(session, view),
                lambda: self._read_disk_alarms(session, view),
            ),
            lambda: self._read_producer_quota(session, view),
            lambda: self._read_unfinished(session, view),
        )
        now_ms = int(self._clock() * 1000)
        evidence = Evidence(view, report.findings, now_ms, self._limits, self._complete, **self._groups._asdict())
        evidence = evidence._replace(growth=self._meter.growth, retention=self._retention, has_groups=self._has_groups)
        evidence = evidence._replace(is_single_run=not session.watched, producer_quota=quota)
        evidence = evidence._replace(unfinished_work=unfinished, silences=self._silence.silences)
        evidence = evidence._replace(disk_alarms=self._disks.alarms)
        with self._reading("retention settings"):
            evidence = self._with_limit_ages(_with_volume_settings(cluster, evidence, _share_of(session.deadline)))
        evidence = self._with_origins(session, evidence)
        if any(finding.serious for finding in report.findings) or view.certificate_days:
            evidence = self._with_nodes(session, evidence)
        try:
            evidence = evidence._replace(mutes=mutes_at(now_ms).read(cluster))
        except LogctlError as error:
            session.front_end.warn(error.with_hint())
        earlier_ms = self.evidence.all_read_ms if self.evidence else None
        evidence = evidence._replace(unread=dict(self._unread), all_read_ms=earlier_ms if self._unread else now_ms)
        self.evidence = _with_partition_sizes(evidence, self._tiered_sizes)
        self._causes = self._dated(causes_of(self.evidence._replace(previous_causes=self._causes)), now_ms)
        if self.store and not self._reuse.is_fresh("store", view.taken_s):
            with self._reuse.reading("store", view.taken_s, _REUSE):
                self.store.save(self._kept(cluster, self.observed_ms or now_ms))
        return self._causes

    def _resume(self, store: RoundStore, cluster: Cluster) -> None:
        self.store = store
        now_ms = int(self._clock() * 1000)
        if kept := store.load(now_ms, cluster.topic_ids):
            self._sampler.resume(kept.lag, kept.at_s + max(0, now_ms - kept.at_ms) / 1000)
            self._silence.progress, self.observed_ms = kept.topics, kept.since_ms

    def _kept(self, cluster: Cluster, since_ms: int) -> KeptRounds:
        now_ms, memory = int(self._clock() * 1000), self._sampler.monitor.memory()
        return KeptRounds(now_ms, self._sampler.now_s, since_ms, cluster.topic_ids, memory, self._silence.progress)

    def _read_silences(self, session: Session, view: ClusterView) -> None:
        """Read the ends of all topics. Without a limit, a failure only means that there is no note."""
        cluster, now_ms = session.cluster, int(self._clock() * 1000)
        read = partial(
            self._silence.read, cluster, view, now_ms, _share_of(session.deadline), is_watcher=session.watched
        )
        if self._limits.max_silence_ms:
            with self._reading("topics of --max-silence"):
                read()
        elif self._complete and view.taken_s >= self._next_ends_s and not down_brokers(view) & view.brokers.keys():
            self._next_ends_s = view.taken_s + _ENDS_EVERY_S
            with suppress(LogctlError):
                read()

    def _read_disk_alarms(self, session: Session, view: ClusterView) -> None:
        """Forecast the volumes, unless a listed broker is silent and would use up the time."""
        with self._reading("write rates of topics"):
            if self._complete and not down_brokers(view) & view.brokers.keys():
                self._disks.read(session.cluster, view, _share_of(session.deadline))

    @contextmanager
    def _reading(self, name: str) -> Iterator[None]:
        """Keep the block's error under this name until the next attempt. A missing API is no error."""
        self._unread.pop(name, None)
        try:
            yield
        except LogctlError as error:
            if not isinstance(error, NotOffered):
                self._unread[name] = error

    def _read_producer_quota(self, session: Session, view: ClusterView) -> ProducerQuota | None:
        """Return the quota that a remedy for a filling volume may have left in force."""
        if self._complete and not down_brokers(view) & view.brokers.keys():
            with suppress(LogctlError, OSError):
                now_ms, deadline = int(self._clock() * 1000), _share_of(session.deadline)
                return self._quotas.read(session.cluster, now_ms, deadline, is_watcher=session.watched)
        return None

    def _with_origins(self, session: Session, evidence: Evidence) -> Evidence:
        """Add the changes behind short retentions and reached quotas, hot keys, and a watcher's onsets."""
        cluster, view = session.cluster, evidence.view
        if not self._complete or down_brokers(view) & view.brokers.keys():
            return evidence
        with suppress(LogctlError, OSError):
            limits = self._emergency_limits.read(cluster, evidence, _share_of(session.deadline))
            evidence = evidence._replace(emergency_limits=limits)
        with suppress(LogctlError):
            evidence = evidence._replace(hot_keys=hot_keys(cluster, evidence.backlogs, _share_of(session.deadline)))
        if is_throttled := any(backlog.quota for backlog in evidence.backlogs):
            with suppress(LogctlError, OSError):
                evidence = evidence._replace(plans=self._plans.read(cluster))
        changes = self._changes.quota_changes(session, view.taken_s, are_needed=is_throttled)
        evidence = evidence._replace(quota_changes=changes)
        if session.watched and evidence.has_groups:
            onsets = self._onsets.read(cluster, evidence.backlogs, evidence.now_ms, _share_of(session.deadline))
            evidence = evidence._replace(onsets=onsets)
        return evidence

    def _read_unfinished(self, session: Session, view: ClusterView) -> list[Cause]:
        """Return the causes for abandoned work, unless a listed broker is silent and would use up the time."""
        with self._reading("unfinished changes"):
            if self._complete and not down_brokers(view) & view.brokers.keys():
                return self._unfinished.causes(session.until(_share_of(session.deadline)), view)
        return []

    def _read_groups(self, cluster: Cluster, view: ClusterView, deadline: Deadline, is_watcher: bool) -> None:
        """Not while a listed broker is silent: its groups would use up the time, and be missing all the same."""
        if not self._complete or self._reuse.is_fresh("lag", view.taken_s):
            return
        if GROUPS not in self._unread and not self._sampler.is_due_for_health:
            return
        self._groups, self._retention, self._tiered_sizes, self._has_groups = GroupReadings(), {}, {}, False
        if silent := down_brokers(view) & view.brokers.keys():
            self._unread[GROUPS] = view.silent[min(silent)]
            self._sampler.skip()
            return
        before_bytes = cluster.client.traffic_bytes
        with self._reading(GROUPS):
            groups = self._reader.read(cluster, deadline, is_watcher=is_watcher)
            if failures := [error for error in self._reader.failures.values() if not isinstance(error, NotOffered)]:
                self._unread[GROUPS] = min(failures, key=lambda error: isinstance(error, AccessDenied))
            backlogs = groups.backlogs
            for backlog_filter in hooks(lambda plugin: plugin.backlog_filter, BacklogFilter):
                backlogs = backlog_filter.select(cluster, view.topics, backlogs, deadline)
            self._groups, self._has_groups = groups._replace(backlogs=backlogs, checked_groups=frozenset()), True
            topics = {entry.topic for backlog in backlogs for entry, _ in backlog.partitions}
            self._retention = self._reader.retention(cluster, topics, deadline)
            self._tiered_sizes = tiered_sizes(cluster, self._retention, deadline)
            self._groups = groups._replace(backlogs=backlogs)
        with self._reading(_COMMITS):
            if not is_watcher and self._sampler.monitor.has_unread_past:
                require_past(cluster, self._groups.backlogs, deadline)
        with self._reading(WAITS):
            if not (is_watcher or self.observed_ms or _COMMITS in self._unread):
                require_verdicts(self._groups.backlogs)
        positions = None if GROUPS in self._unread else self._reader.positions
        self._reuse.keep_if_idle(
            "lag", view.taken_s, positions, cluster.client.traffic_bytes - before_bytes, FOR_FIGURES
        )

    def _with_limit_ages(self, evidence: Evidence) -> Evidence:
        retention, seen_ms = {}, {}
        for topic, rules in evidence.retention.items():
            key = topic, rules.disk_limit_bytes
            seen_ms[key] = self._limits_seen_ms.get(key, evidence.now_ms)
            retention[topic] = rules._replace(limit_age_ms=evidence.now_ms - seen_ms[key])
        self._limits_seen_ms = seen_ms
        return evidence._replace(retention=retention)

    def _with_nodes(self, session: Session, evidence: Evidence) -> Evidence:
        local = known_folders.nodes_of_cluster(evidence.view.cluster_id, sorted(self._log_dir_paths))
        suspended = frozenset(node_id for node_id, node in local.items() if local_nodes.is_suspended(node))
        faults = faults_of(local.values())
        with suppress(LogctlError):  # an unreadable nodes.json is reported by the next start
            emptied = with_processes(emptied_beside(local))
            evidence = evidence._replace(emptied=emptied, lost_majority=lost_majority_hint(emptied))
        return evidence._replace(local=local, suspended=suspended, machines=_machines(session), faults=faults)

    def _dated(self, causes: list[Cause], now_ms: int) -> list[Cause]:
        """A cause without a time of its own dates from the round in which it appeared, unless that is the first.
        A missing right is no event, and has no time."""
        before, is_first = self._since_ms or {}, self._since_ms is None
        for found in causes:
            appeared_ms = None if is_first or found["name"] in before or found["kind"] == "not-permitted" else now_ms
            times_ms = before.get(found["name"]), found["since_ms"]
            if found["kind"] == "group-falling-behind":  # the onset may be read some rounds later
                times_ms = times_ms[::-1]
            found["since_ms"] = times_ms[0] or times_ms[1] or appeared_ms
        self._since_ms = {found["name"]: found["since_ms"] for found in causes}
        return causes


def _out_of_sync(view: ClusterView) -> frozenset[ReplicaId]:
    return frozenset(
        (broker, name, partition.number)
        for name, topic in view.topics.items()
        for partition in topic.partitions
        if len(partition.isr) < len(partition.replicas)
        for broker in missing(partition)
    )


def _share_of(deadline: Deadline) -> Deadline:
    return deadline.at_most(min(_PATIENCE_S, deadline.left_s / 2))


def _with_volume_settings(cluster: Cluster, evidence: Evidence, deadline: Deadline) -> Evidence:
    volumes = filling_volumes(evidence._replace(retention={}))
    topics = evidence.view.topics
    blamed = {volume.topic: volume.brokers for volume in volumes if volume.topic and volume.topic in topics}
    growths = (evidence.growth.get((entry.broker, entry.path)) for volume in volumes for entry in volume.directories)
    shrunk = {shrink.topic for growth in growths if growth for shrink in growth.shrinks} & topics.keys()
    retention = {**evidence.retention, **read_retention(cluster, shrunk - blamed.keys(), deadline)}
    for topic, found in read_retention(cluster, blamed, deadline).items():
        timed = with_timing(cluster, topics[topic], found, blamed[topic], deadline)
        directories = (entry for volume in volumes if volume.topic == topic for entry in volume.directories)
        segment_bytes = effective_segment_bytes(cluster, timed.segment_bytes, directories)
        retention[topic] = with_uploads(cluster, topic, timed._replace(segment_bytes=segment_bytes), deadline)
    return evidence._replace(retention=retention)


def _with_partition_sizes(evidence: Evidence, tiered: Mapping[tuple[str, int], int]) -> Evidence:
    """Of the topics with a retention.bytes."""
    limited = {topic for topic, retention in evidence.retention.items() if retention.retention_bytes >= 0}
    directories = (entry for entries in evidence.view.log_dirs.values() for entry in entries) if limited else ()
    replicas = (replica for entry in directories for replica in entry.replicas if replica.topic in limited)
    by_size = sorted(replicas, key=lambda replica: replica.size_bytes)
    local = {(entry.topic, entry.partition): entry.size_bytes for entry in by_size}
    return evidence._replace(partition_bytes={**local, **tiered})


def _machines(session: Session) -> frozenset[int]:
    from logctl.admin.contexts.inventory import listed_nodes

    return frozenset(node_id for node_id, _, _ in listed_nodes(session.connection_settings.context))
