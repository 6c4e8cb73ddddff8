"""Samples the lag of groups repeatedly, and gives the model what else it needs from the cluster."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from typing import Final

from logctl.admin.groups.commit_pattern import PATIENCE_S
from logctl.admin.groups.groups import FoundGroups, GroupSelection
from logctl.admin.groups.lag_ages import AgedLags, TimeLagReader
from logctl.admin.groups.lag_figures import AgePrecision, GroupLag
from logctl.admin.groups.lag_reading import lag_of_groups, times_for, with_transactions
from logctl.admin.groups.whole_topics import with_whole_topics
from logctl.admin.lag.evidence import LagEvidence
from logctl.admin.lag.judge import LagLimits
from logctl.admin.lag.late_groups import PastReader
from logctl.admin.lag.memory import LagMemory
from logctl.admin.lag.model import JudgedGroup, LagModel
from logctl.admin.lag.probes import ClusterProbes
from logctl.admin.lag.quotas import QuotaTracker, under_quota
from logctl.admin.lag.samples import add_sample
from logctl.client.deadline import Deadline, now_ms
from logctl.client.reading import together
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

_PROBE_EVERY_S: Final = 10.0
_MAX_SETTLING_S: Final = 13.0
_WRITES_S: Final = 7.0
_RETIRED_S: Final = 86_400.0


class LagMonitor:
    """Judges each group by its samples. `looks`: the number of samples. `topics`: as in `lag_of_groups`, each
    with the partitions that count, or None for all."""

    def __init__(
        self,
        wanted: GroupSelection,
        limits: LagLimits | None = None,
        clock: Callable[[], float] = time.monotonic,
        topics: Mapping[str, Collection[int] | None] | None = None,
        fetch_limit: int | None = None,
    ) -> None:
        self.looks = 0
        self._wanted, self._clock, self._topics = wanted, clock, topics
        self._model = LagModel(limits)
        self._ages = TimeLagReader(clock, fetch_limit)
        self.batch_jobs: Collection[str] = ()
        """The groups that are not stopped while they have no members."""
        self.is_watcher = False
        """Further samples will follow, so the first sample gives no verdict that needs confirmation."""
        self.read_meanwhile: Callable[[Cluster, Sequence[GroupLag], Deadline], None] = lambda *_: None
        """A caller's read that needs only the offsets of a sample. It runs together with the fetches of records."""
        self.read_departures: Callable[[Cluster, Sequence[GroupLag], Deadline], Mapping[str, int]] = lambda *_: {}
        """A caller's read of when groups without members were last active, in ms since 1970."""
        self._quotas, self._has_quotas = QuotaTracker(), False
        self._pasts, self._next_probe_s = PastReader(self._model.limits), 0.0

    def look(
        self,
        cluster: Cluster,
        deadline: Deadline,
        times: AgePrecision = AgePrecision.ESTIMATED,
        *,
        of_faults: bool = False,
    ) -> FoundGroups:
        """Take a sample, and return it. `times`: how precisely to read the ages of the oldest unread records.
        `of_faults`: estimates are enough for the groups that kept up in the last sample, unless consumers have
        quotas, which are compared with the sizes of records."""
        try:
            sample = lag_of_groups(
                cluster, self._wanted, deadline, times=AgePrecision.NONE, topics=self._topics, needs_members=False
            )
            at_s, wall_ms = self._clock(), now_ms()
            lags = self._selected_lags(cluster, sample, deadline)
            limit = deadline if times is AgePrecision.EXACT else deadline.at_most(deadline.left_s / 3)
            aged, ahead, _ = together(
                cluster,
                lambda: self.read_ages(cluster, lags, limit, times, of_faults=of_faults),
                lambda: None if self.looks else ClusterProbes(cluster, deadline).read_ahead(lags),
                lambda: self.read_meanwhile(cluster, lags, deadline),
            )
            lags = aged.lags
            if times is not AgePrecision.NONE:
                lags = with_transactions(cluster, lags, deadline)
        except LogctlError:
            self.skip()
            raise
        if times is AgePrecision.EXACT and not of_faults:
            sample.failures.update(aged.failures)
        self.add(lags, at_s, wall_ms)
        is_thorough = any((self._model.limits.patience_s, self._wanted.names))
        self.probe(lags, ClusterProbes(cluster, deadline, ahead=ahead, is_thorough=is_thorough, of_faults=of_faults))
        return sample._replace(groups=lags)

    def second_sample_s(self) -> float:
        """Return how long after the first sample a second would settle what timestamps left in doubt; else 0."""
        return max(map(_settling_s, self._model.evidence.values()), default=0.0)

    def settle(self, cluster: Cluster, deadline: Deadline, sample: FoundGroups) -> FoundGroups:
        """Sample the doubtful groups of a command's only sample again, if the deadline allows the wait."""
        for name, left_ms in self.read_departures(cluster, sample.groups, deadline).items():
            if evidence := self._model.evidence.get(name):
                evidence.left_s = evidence.time_s(left_ms)
        doubtful = {name: evidence for name, evidence in self._model.evidence.items() if _settling_s(evidence)}
        first_s = max((evidence.watched_s for evidence in doubtful.values()), default=0.0)
        wait_s = first_s + self.second_sample_s() - self._clock()
        if not doubtful or wait_s > 0.75 * deadline.left_s:
            return sample
        deadline.pause(max(0.0, wait_s))
        with suppress(LogctlError):
            names = GroupSelection(tuple(doubtful))
            again = lag_of_groups(cluster, names, deadline, times=AgePrecision.ESTIMATED, topics=self._topics)
            for lag in self._selected_lags(cluster, again, deadline):
                if lag.group.name in doubtful:
                    add_sample(doubtful[lag.group.name], self._clock(), now_ms(), lag)
        lags = {name: evidence.lag for name, evidence in doubtful.items()}
        return sample._replace(groups=[lags.get(lag.group.name, lag) for lag in sample.groups])

    def _selected_lags(self, cluster: Cluster, sample: FoundGroups, deadline: Deadline) -> Sequence[GroupLag]:
        """Return the lags in the selected partitions, including those without a committed offset."""
        lags, topics = with_whole_topics(cluster, sample, deadline, self._topics).groups, self._topics
        if not topics or not any(topics.values()):
            return lags

        def is_selected(topic: str, number: int) -> bool:
            return number in (topics.get(topic) or [number])

        narrowed = (
            lag._replace(partitions=tuple(one for one in lag.partitions if is_selected(one.topic, one.partition)))
            for lag in lags
        )
        return [lag for lag in narrowed if lag.partitions]

    def read_ages(
        self,
        cluster: Cluster,
        lags: Sequence[GroupLag],
        deadline: Deadline,
        times: AgePrecision,
        *,
        of_faults: bool = False,
    ) -> AgedLags:
        """Return a new sample with its ages. The options are those of `look`."""
        timelines = {name: evidence.timeline for name, evidence in self._model.evidence.items()}
        healthy = {lag.group.name for lag in lags if of_faults and not self._has_quotas and self._model.kept_up(lag)}
        return self._ages.read(cluster, lags, deadline, times_for(self._wanted, times), timelines, healthy)

    def add(self, lags: Sequence[GroupLag], at_s: float, wall_ms: int) -> None:
        """Add a sample that was taken at `at_s` of the monitor's clock."""
        self._model.add(at_s, lags, wall_ms)
        self.looks += 1

    def memory(self) -> LagMemory:
        """Return what a later monitor with the same clock needs to continue."""
        return self._model.memory()

    def resume(self, memory: LagMemory) -> None:
        """Continue from an earlier monitor. Call this before the first sample."""
        self._model.resume(memory)

    def skip(self) -> None:
        """Note that the cluster could not be read, so that this time does not count against the consumers."""
        self._model.add(self._clock(), ())

    def probe(self, lags: Sequence[GroupLag], probes: ClusterProbes) -> None:
        """Read what explains the lag in the latest sample."""
        at_s = self._clock()
        model = self._model
        model.allowed_delays = probes.allowed_delays()
        self._pasts.complete(
            {name: model.evidence[name] for name in model.evidence.keys() - model.unread}, probes, at_s
        )
        running = [lag for lag in lags if lag.group.members and self._model.has_unread(lag)]
        if self._model.has_rates(running) and at_s >= self._next_probe_s:
            quotas = probes.consumer_quotas()
            self._has_quotas, self._next_probe_s = bool(quotas), at_s + min(_PROBE_EVERY_S, self.looks)
            limited = [self._model.judge(lag) for lag in under_quota(running, quotas)]
            self._quotas.add(at_s, limited, self._model.evidence, quotas, probes)

    @property
    def has_unread_past(self) -> bool:
        """Return whether the last attempt to read a group's earlier commits has failed."""
        return bool(self._pasts.retries_s)

    def judge(self, lag: GroupLag) -> JudgedGroup:
        """Return the verdicts on a group of the latest sample."""
        return self._quotas.explained(self._model.judge(lag, lag.group.name in self.batch_jobs, self.is_watcher))

    def rejudge(self, judged: JudgedGroup, batch_jobs: Collection[str], is_watcher: bool) -> JudgedGroup:
        """Return a result of `judge` as it would be with these `batch_jobs` and `is_watcher`. Both concern only late
        groups, and groups without members."""
        lag = judged.found
        is_job = lag.group.name in batch_jobs
        if lag.group.members and not (is_job and any(verdict.is_late for verdict in judged.partitions)):
            return judged
        if not is_job and all(verdict.is_confirmed for verdict in judged.partitions):
            return judged
        return self._model.judge(lag, is_job, is_watcher)


def _settling_s(evidence: LagEvidence) -> float:
    """Return how long a command waits for the next commit of a doubtful group; 0 without doubt, or if that is long.

    Only timestamps may show a standstill, and silent members may be returning from an outage of the cluster. For a
    group that has ended, the doubt is whether its topics get records with old timestamps."""
    if evidence.watched_s < evidence.samples[-1].at_s:
        return 0.0
    wait_s, standstills = evidence.logged_interval_s + 2, evidence.standstills.values()
    if not evidence.lag.group.members and not 2 < wait_s <= _MAX_SETTLING_S:
        wait_s = _WRITES_S  # no commit is awaited
    if not (standstills and 2 < wait_s <= _MAX_SETTLING_S):
        return 0.0
    is_unproved = any(entry.since_s - entry.suspected_s >= PATIENCE_S for entry in standstills)
    if evidence.lag.group.members:
        silent_s = evidence.watched_s - max(evidence.committed_s, min(entry.suspected_s for entry in standstills))
        return wait_s * (is_unproved or silent_s >= PATIENCE_S)
    active_s = max(evidence.committed_s, evidence.left_s)
    seems_older = min(map(evidence.oldest_s, evidence.lag.partitions)) < active_s - PATIENCE_S
    return wait_s * (is_unproved and seems_older and evidence.watched_s - active_s < _RETIRED_S)
