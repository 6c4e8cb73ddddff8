"""Plays a recording to logctl's monitor and to the rules of `cluster health`, as a watcher or as a command."""

from __future__ import annotations

import math
from collections.abc import Iterable
from typing import NamedTuple

from support.lag_stories.recording import Recording
from support.ordinary_site.simulated.application import GROUP, wall_ms
from support.ordinary_site.simulated.watcher import Statement, Store, chosen_past, past_times_ms, statement_of

from logctl.admin.groups.groups import GroupSelection
from logctl.admin.lag.monitor import LagMonitor


class Player(NamedTuple):
    """`log_s`: the newest time of the offsets topic that can be read; 0 for a user without the right to read it."""

    recording: Recording
    is_batch_job: bool = False
    log_s: float = math.inf
    ignores_compaction: bool = False

    def watch(self, times_s: Iterable[int]) -> dict[int, Statement]:
        """Return what one watcher says after a sample at each time at which the group exists."""
        monitor, statements = LagMonitor(GroupSelection(), clock=lambda: at_s), {}
        monitor.is_watcher = True
        for at_s in filter(self.recording.has_group, times_s):
            monitor.add([lag := self.recording.lag(at_s)], at_s, wall_ms(at_s))
            monitor.probe([lag], _RecordedProbes(self, at_s))
            statements[at_s] = statement_of(monitor, lag, wall_ms(at_s), is_batch_job=self.is_batch_job)
        return statements

    def job(self, times_s: Iterable[int]) -> dict[int, Statement]:
        """Return what commands say that start at these times on one machine."""
        store = Store()
        return {at_s: self.command(at_s, store) for at_s in filter(self.recording.has_group, times_s)}

    def command(self, at_s: float, store: Store | None = None) -> Statement:
        """Return what a command says that starts at this time."""
        monitor = (store or Store()).resumed(lambda: at_s)
        monitor.add([lag := self.recording.lag(at_s)], at_s, wall_ms(at_s))
        monitor.probe([lag], _RecordedProbes(self, at_s))
        if wait_s := monitor.second_sample_s():
            at_s += wait_s
            monitor.add([lag := self.recording.lag(at_s)], at_s, wall_ms(at_s))
        return statement_of(monitor, lag, wall_ms(at_s), is_batch_job=self.is_batch_job, is_single_run=True)


class _RecordedProbes(NamedTuple):
    """Answers in place of `ClusterProbes`, for a sound cluster without quotas or declared delays."""

    player: Player
    at_s: float
    broker_count: int = 1

    def pasts(self, prompt, late):
        player, recording, times_ms = self.player, self.player.recording, past_times_ms(wall_ms(self.at_s))
        if not (player.log_s and (prompt or late)):
            return {}, {}
        from_ms = max(times_ms[0], wall_ms(self.at_s) - player.log_s * 1000)
        log = recording.log(self.at_s, from_ms, ignores_compaction=player.ignores_compaction)
        if prompt:
            return {GROUP: log}, {}
        ends = {row[:2]: recording.ends(self.at_s, row, times_ms) for row in late[0].partitions}
        return {}, {GROUP: chosen_past(late[0], log, ends, wall_ms(self.at_s))}

    def allowed_delays(self):
        return {}

    def consumer_quotas(self):
        return []

    def outages(self, groups):
        return {}
