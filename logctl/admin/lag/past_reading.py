"""Reads the pasts of groups in steps that go further back, each step only for the groups that still need it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from typing import Final

from logctl.admin.groups.commit_pattern import PAST_S, shows_interval
from logctl.admin.groups.lag_figures import GroupLag
from logctl.admin.lag import spans
from logctl.admin.lag.past import GroupPast
from logctl.admin.timeline.end_search import ends_at
from logctl.admin.timeline.group_log import GroupLog
from logctl.admin.timeline.offsets_tail import OffsetsTail
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.reading import one_reading, together
from logctl.client.routing import Cluster

_FEW_COMMITS_S: Final = 35
_FEW_PARTITIONS: Final = 200


def are_few(lags: Iterable[GroupLag]) -> bool:
    """Return whether the groups are so small that round trips cost more than searches that may not be needed."""
    return sum(len(lag.partitions) for lag in lags) <= _FEW_PARTITIONS


class PastReading:
    """One read of the `logs` of prompt groups and the `pasts` of late groups."""

    def __init__(self, cluster: Cluster) -> None:
        self.logs: dict[str, GroupLog] = {}
        self.pasts: dict[str, GroupPast] = {}
        self._cluster, self._tail, self._now_ms = cluster, OffsetsTail(cluster), now_ms()
        self._prompt: set[str] = set()
        self._late: dict[str, GroupLag] = {}
        self._ends: dict[TopicPartition, dict[int, int]] = defaultdict(dict)
        self._bounds_ms = self._times_ms((PAST_S, PAST_S - _FEW_COMMITS_S, spans.SHORT_S, _FEW_COMMITS_S))
        self._whole_ms, self._early_ms, self._short_ms, self._new_ms = self._bounds_ms

    def begin(self, lagging: Sequence[GroupLag], deadline: Deadline) -> None:
        """Read ahead what does not depend on the ages of records. A group without members is always late."""
        absent = [lag for lag in lagging if not lag.group.members]
        together(
            self._cluster, lambda: self._open(lagging, deadline), lambda: self._search(absent, spans.AGES_S, deadline)
        )

    def run(
        self,
        prompt: Sequence[GroupLag],
        late: Sequence[GroupLag],
        deadline: Deadline,
        patience: Callable[[], Deadline],
        *,
        is_thorough: bool,
        of_faults: bool = False,
    ) -> None:
        """Fill `logs` and `pasts`. `patience` returns the time for a request that a silent broker may hold up.
        `is_thorough`: each late group gets the whole past. `of_faults`: so does each group without members, if those
        are few."""
        self._prompt, self._late = {lag.group.name for lag in prompt}, {lag.group.name: lag for lag in late}

        def read_short_span() -> None:
            self._open([*prompt, *late], patience())
            self._take_prompt_logs()
            for since_ms in (self._new_ms, self._short_ms):
                self._tail.read_since(since_ms, deadline)
                self._take_prompt_logs()

        with one_reading(self._cluster):
            ages_s = spans.AGES_S if are_few(late) else spans.SHORT_AGES_S
            together(self._cluster, read_short_span, lambda: self._search(late, ages_s, patience()))
            self._tail.keep(self._late)
            if not is_thorough:
                self._take_short_pasts(deadline, of_faults and are_few(lag for lag in late if not lag.group.members))
            together(
                self._cluster,
                lambda: self._tail.read_since(self._whole_ms, deadline),
                lambda: self._search(self._late.values(), spans.AGES_S, patience()),
            )
        for name, log in self._tail.logs(self._whole_ms).items():
            self.pasts[name] = spans.past_of(self._late[name], log, self._ends, self._now_ms, PAST_S, spans.AGES_S)

    def _open(self, lags: Iterable[GroupLag], deadline: Deadline) -> None:
        members = {lag.group.name: frozenset(member.member_id for member in lag.group.members) for lag in lags}
        if not self._tail.members:
            self._tail.open(members, self._bounds_ms, deadline)
        self._tail.keep(members)

    def _take_prompt_logs(self) -> None:
        """Keep the logs of the prompt groups, and read no further for the groups whose interval shows."""
        if self._prompt:
            logs = {name: log for name, log in self._tail.logs(self._whole_ms).items() if name in self._prompt}
            self.logs |= logs
            self._prompt = {name for name, log in logs.items() if not shows_interval(log)}
            self._tail.keep(self._prompt | self._late.keys())

    def _take_short_pasts(self, deadline: Deadline, doubts_idle: bool) -> None:
        """Keep the pasts that need no more than the short span, and leave the other readable groups as late."""
        tail, late, present_ms, standing = self._tail, self._late, self._now_ms, set()
        logs = tail.logs(self._short_ms)
        for name, log in logs.items():
            if past := spans.short_past(late[name], log, self._ends, present_ms, doubts_idle):
                self.pasts[name] = past
            elif spans.is_standing(late[name], log, present_ms, present_ms):
                standing.add(name)
        tail.keep(logs.keys() - self.pasts)
        tail.read_between(standing, self._whole_ms, self._early_ms, deadline)
        for name, log in tail.logs(self._whole_ms).items() if standing else ():
            if name in standing and spans.is_standing(late[name], log, present_ms, self._early_ms):
                self.pasts[name] = spans.standing_past(late[name], log, self._ends, present_ms)
        self._late = {name: late[name] for name in logs.keys() - self.pasts}
        tail.keep(self._late)

    def _search(self, lags: Iterable[GroupLag], ages_s: Sequence[int], deadline: Deadline) -> None:
        """Add the groups' ends at these ages, unless they were searched before."""
        rows = (row for lag in lags for row in lag.partitions if len(self._ends[row[:2]]) < len(ages_s))
        edges = {row[:2]: (row.start or 0, row.end) for row in rows if row.end is not None}
        ages_s = [age_s for age_s in ages_s if any(age_s not in self._ends[place] for place in edges)]
        for place, ends in ends_at(self._cluster, edges, self._times_ms(ages_s), deadline).items():
            self._ends[place].update(zip(ages_s, ends, strict=True))

    def _times_ms(self, ages_s: Iterable[int]) -> list[int]:
        return [self._now_ms - round(age_s * 1000) for age_s in ages_s]
