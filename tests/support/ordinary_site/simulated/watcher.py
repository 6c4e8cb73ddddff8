"""Plays a story, and gives its samples to logctl's monitor and to the rules of `cluster health`."""

from __future__ import annotations

import math
import random
from bisect import bisect_right
from typing import NamedTuple

from support.fakes.cluster_views import SOUND
from support.ordinary_site.simulated.application import GROUP, TOPIC, Application, wall_ms
from support.ordinary_site.simulated.stories import FAULT

from logctl.admin.groups.groups import GroupSelection
from logctl.admin.health.causes.backlogs import backlogs_of
from logctl.admin.health.causes.evidence import Evidence, RetentionRules
from logctl.admin.health.causes.groups import group_causes
from logctl.admin.health.causes.mutes import Mute
from logctl.admin.health.causes.round_store import KeptRounds, decoded, encoded
from logctl.admin.lag import spans
from logctl.admin.lag.model import JudgedGroup
from logctl.admin.lag.monitor import LagMonitor
from logctl.admin.quotas.quotas import Quota, Subject
from logctl.admin.timeline.group_log import GroupLog
from logctl.client.admin.group_kinds import SHARE

_JOB = Mute(f"group-stopped group {GROUP}", 2**62)


def past_times_ms(now_ms):
    return [now_ms - age_s * 1000 for age_s in spans.AGES_S]


def chosen_past(lag, log, columns, now_ms):
    """Return the part of a whole past that health reads. `columns`: the ends of each partition at `past_times_ms`."""
    ends = {place: dict(zip(spans.AGES_S, column, strict=True)) for place, column in columns.items()}
    short = _log_since(log, now_ms - spans.SHORT_S * 1000)
    return spans.short_past(lag, short, ends, now_ms, doubts_idle=True) or spans.past_of(lag, log, ends, now_ms)


def _log_since(log, since_ms):
    commits = {place: [one for one in logged if one.at_ms >= since_ms] for place, logged in log.commits.items()}
    return log._replace(
        commits={place: logged for place, logged in commits.items() if logged},
        changes=[change for change in log.changes if change.at_ms >= since_ms],
        spans=[(max(from_ms, since_ms), until_ms) for from_ms, until_ms in log.spans[-1:]],
        read_spans=[(max(from_ms, since_ms), until_ms) for from_ms, until_ms in log.read_spans[-1:]],
    )


class SimulatedProbes(NamedTuple):
    """Answers in place of `ClusterProbes`, like a cluster that does not report the use of quotas."""

    app: Application
    may_read_commits: bool
    clock_error_s: int = 0
    broker_count: int = 1

    def pasts(self, prompt, late):
        if not self.may_read_commits:
            return {}, {}
        app, now_ms = self.app, wall_ms(self.app.now_s + self.clock_error_s)
        times_ms = past_times_ms(now_ms)
        log = _log_since(GroupLog(app.commit_log, app.changes, [(0, wall_ms(app.now_s))]), times_ms[0])

        def end_at(number, at_ms):
            position = bisect_right(app.arrivals[number], at_ms + app.event_age_s * 1000, key=wall_ms)
            return position * app.stride + app.has_markers

        rows = [row for lag in late for row in lag.partitions if row.end is not None]
        ends = {row[:2]: [min(row.end, end_at(row.partition, at_ms)) for at_ms in times_ms] for row in rows}
        pasts = {GROUP: chosen_past(late[0], log, ends, now_ms)} if late else {}
        return {GROUP: log} if prompt else {}, pasts

    def allowed_delays(self):
        return {}

    def consumer_quotas(self):
        return [Quota(Subject((("client-id", None),)), {"consumer_byte_rate": self.app.quota})] * bool(self.app.quota)

    def quota_usage(self, names):
        return None

    def outages(self, groups):
        return dict.fromkeys(groups, "a disk is full") if self.app.is_disk_full else {}


class Statement(NamedTuple):
    """What logctl says after a sample. `causes`: those that are not muted."""

    judged: JudgedGroup
    causes: list

    @property
    def warnings(self):
        return [cause["title"] for cause in self.causes if cause["severity"] != "info"]

    @property
    def faults(self):
        """The warnings, and the notes that are warnings once a new group's grace has ended."""
        return [cause["title"] for cause in self.causes if cause["severity"] != "info" or cause["quiet_until_ms"]]

    @property
    def offers_skip(self):
        return any("to_offset" in remedy["arguments"] for cause in self.causes for remedy in cause["remedies"])


def statement_of(monitor, lag, now_ms, retention=None, is_batch_job=False, is_single_run=False):
    judged = monitor.judge(lag)
    backlogs = backlogs_of([judged])
    if is_batch_job:
        monitor.batch_jobs = {GROUP}
        judged, monitor.batch_jobs = monitor.judge(lag), ()
    shares = [lag] if lag.group.kind == SHARE else []
    causes = group_causes(
        Evidence(
            SOUND,
            [],
            now_ms,
            backlogs=backlogs,
            retention=retention or {},
            share_groups=shares,
            is_single_run=is_single_run,
            mutes={_JOB.name: _JOB} if is_batch_job else {},
        )
    )
    return Statement(judged, [cause for cause in causes if not (is_batch_job and cause["kind"] == "group-stopped")])


class Store:
    """Hands the rounds of one monitor to the next, in the format of the file."""

    def __init__(self, monitor=None):
        self._monitor = monitor

    def resumed(self, clock):
        earlier, self._monitor = self._monitor, LagMonitor(GroupSelection(), clock=clock)
        if earlier:
            self._monitor.resume(decoded(encoded(KeptRounds(0, 0, 0, lag=earlier.memory()))).lag)
        return self._monitor


class Watcher:
    """Begins to watch at some time in the story's first 200 s. `fault_s`: when the story's fault began."""

    def __init__(self, play, seed):
        chance = random.Random(f"{play.__name__} {seed}")
        self.app = Application(chance)
        self.every_s, self.fault_s = chance.choice([2, 5, 5, 10, 15, 30]), None
        self.probes = SimulatedProbes(self.app, chance.random() < 0.7)
        self.monitor = LagMonitor(GroupSelection(), clock=lambda: self.app.now_s)
        self.monitor.is_watcher = True
        self._events, self._event_s, self.sample_s = play(self.app), 0, chance.randint(1, 200)

    def statements(self, until_s):
        while self.app.now_s < until_s:
            self.play(1)
            if self.app.now_s >= self.sample_s:
                self.sample_s += self.every_s * self.app.chance.uniform(0.9, 1.1)
                yield from self._sampled(self.monitor, self.probes)

    def play(self, span_s):
        for _ in range(span_s):
            while self._event_s <= self.app.now_s:
                if (event := next(self._events, math.inf)) == FAULT:
                    self.fault_s = self.app.now_s
                else:
                    self._event_s += event
            self.app.tick()

    def single_run(self, clock_error_s=0, store=None):
        """Return what a command says that starts now; None if the group cannot be read."""
        monitor = (store or Store()).resumed(lambda: self.app.now_s)
        statement = next(self._sampled(monitor, SimulatedProbes(self.app, True, clock_error_s)), None)
        if wait_s := monitor.second_sample_s():
            self.play(math.ceil(wait_s))
            return next(self._sampled(monitor, SimulatedProbes(self.app, True, clock_error_s)), statement)
        return statement

    def _sampled(self, monitor, probes):
        app = self.app
        lags = [] if app.is_coordinator_down else [app.sample()]
        monitor.add(lags, app.now_s, wall_ms(app.now_s + probes.clock_error_s))
        monitor.probe(lags, probes)
        retention = {TOPIC: RetentionRules(retention_ms=app.retention_s * 1000)}
        for lag in lags:
            yield statement_of(monitor, lag, wall_ms(app.now_s), retention, app.is_batch_job, not monitor.is_watcher)
