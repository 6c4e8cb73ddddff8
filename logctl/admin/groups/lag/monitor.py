"""The lag of groups, looked at again and again: each look is judged by those before it."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection
from typing import TYPE_CHECKING

from logctl.admin.groups.groups import FoundGroups, GroupSelection
from logctl.admin.groups.lag.measure import GroupLag, lag_of_groups
from logctl.admin.groups.lag.window import JudgedGroup, Window
from logctl.admin.groups.markers import MarkerFilter
from logctl.admin.groups.whole_topics import with_whole_topics
from logctl.client.admin.group_kinds import SHARE
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster

if TYPE_CHECKING:
    from logctl.admin.groups.commit_times import CommitTimes


class LagMonitor:
    """Samples the lag of groups repeatedly, and judges each group by its samples. `looks`: how many were made.
    `patience_s`: how long a partition may stand still before it counts as stalled; None: by the group's commit
    interval. `topics`: as `lag_of_groups` has it."""

    def __init__(
        self,
        wanted: GroupSelection,
        patience_s: float | None = None,
        clock: Callable[[], float] = time.monotonic,
        topics: Collection[str] | None = None,
    ) -> None:
        self.looks = 0
        self._wanted = wanted
        self._window = Window(patience_s)
        self._clock = clock
        self._markers = MarkerFilter(clock)
        self._topics = topics
        self._commit_times: CommitTimes | None = None

    def look(
        self, cluster: Cluster, deadline: Deadline, times: bool | None = None, *, commit_times: bool = False
    ) -> FoundGroups:
        """Sample the lag of the groups, add the sample to the window, and return the sample. `times`: as
        `lag_of_groups` has it. `commit_times`: learn the commit intervals in the first look too."""
        lags = lag_of_groups(cluster, self._wanted, deadline, times=times, markers=self._markers, topics=self._topics)
        lags = with_whole_topics(cluster, lags, deadline, self._topics)
        self._window.add(self._clock(), lags.groups)
        self.looks += 1
        if self.looks > 1 or commit_times:
            self._learn_intervals(cluster, lags.groups, deadline)
        return lags

    def _learn_intervals(self, cluster: Cluster, lags: list[GroupLag], deadline: Deadline) -> None:
        if behind := [lag.group.name for lag in lags if lag.group.members and lag.total and lag.group.kind != SHARE]:
            from logctl.admin.groups.commit_times import CommitTimes

            self._commit_times = self._commit_times or CommitTimes(self._clock)
            self._window.commit_intervals_s.update(self._commit_times.intervals_s(cluster, behind, deadline))

    def judge(self, group: GroupLag) -> JudgedGroup:
        """Return the verdicts on a group of the last look."""
        return self._window.judge(group)
