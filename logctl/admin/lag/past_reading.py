"""Reads the pasts of groups in steps that go further back, each step only for the groups that still need it."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Final

from logctl.admin.groups.commit_pattern import PAST_S, pattern_of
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
"""Up to this number, all ends are searched at once, which saves round trips."""


class PastReading:
    """One read of the `logs` of prompt groups and the `pasts` of late groups. `patience` returns the time for a
    request that a silent broker may hold up."""

    def __init__(
        self,
        cluster: Cluster,
        prompt: Sequence[GroupLag],
        late: Sequence[GroupLag],
        deadline: Deadline,
        patience: Callable[[], Deadline],
    ) -> None:
        self.logs: dict[str, GroupLog] = {}
        self.pasts: dict[str, GroupPast] = {}
        self._cluster, self._patience, self._now_ms = cluster, patience, now_ms()
        self._prompt, self._late = {lag.group.name for lag in prompt}, {lag.group.name: lag for lag in late}
        groups = (lag.group for lag in (*prompt, *late))
        members = {group.name: frozenset(member.member_id for member in group.members) for group in groups}
        self._tail = OffsetsTail(cluster, members, deadline)
        self._ends: dict[TopicPartition, dict[int, int]] = {}
        ages_s = PAST_S, PAST_S - _FEW_COMMITS_S, spans.SHORT_S, _FEW_COMMITS_S
        self._whole_ms, self._early_ms, self._short_ms, self._new_ms = self._times_ms(ages_s)

    def run(self) -> None:
        is_small = sum(len(lag.partitions) for lag in self._late.values()) <= _FEW_PARTITIONS
        first_s: Sequence[int] = spans.AGES_S if is_small else spans.SHORT_AGES_S
        other_s = [age_s for age_s in spans.AGES_S if age_s not in first_s]
        with one_reading(self._cluster):
            together(self._cluster, self._read_short_span, lambda: self._search(first_s))
            self._take_short_pasts()
            together(self._cluster, lambda: self._tail.read_since(self._whole_ms), lambda: self._search(other_s))
        for name, log in self._tail.logs(self._whole_ms).items():
            self.pasts[name] = spans.past_of(self._late[name], log, self._ends, self._now_ms)

    def _read_short_span(self) -> None:
        early_ms = [self._early_ms] if self._late else []
        self._tail.open([self._whole_ms, *early_ms, self._short_ms, self._new_ms], self._patience())
        self._take_prompt_logs()
        for since_ms in (self._new_ms, self._short_ms):
            self._tail.read_since(since_ms)
            self._take_prompt_logs()

    def _take_prompt_logs(self) -> None:
        """Keep the logs of the prompt groups, and read no further for the groups whose interval shows."""
        if self._prompt:
            logs = {name: log for name, log in self._tail.logs(self._whole_ms).items() if name in self._prompt}
            self.logs |= logs
            self._prompt = {name for name, log in logs.items() if pattern_of(log).interval_s is None}
            self._tail.keep(self._prompt | self._late.keys())

    def _take_short_pasts(self) -> None:
        """Keep the pasts that need no more than the short span, and leave the other readable groups as late."""
        tail, late, present_ms, standing = self._tail, self._late, self._now_ms, set()
        tail.keep(late)
        logs = tail.logs(self._short_ms)
        for name, log in logs.items():
            if past := spans.short_past(late[name], log, self._ends, present_ms):
                self.pasts[name] = past
            elif spans.is_standing(late[name], log, present_ms, present_ms):
                standing.add(name)
        tail.keep(logs.keys() - self.pasts)
        tail.read_between(standing, self._whole_ms, self._early_ms)
        for name, log in tail.logs(self._whole_ms).items() if standing else ():
            if name in standing and spans.is_standing(late[name], log, present_ms, self._early_ms):
                self.pasts[name] = spans.standing_past(late[name], log, self._ends, present_ms)
        self._late = {name: late[name] for name in logs.keys() - self.pasts}
        tail.keep(self._late)

    def _search(self, ages_s: Sequence[int]) -> None:
        rows = (row for lag in self._late.values() for row in lag.partitions)
        edges = {row[:2]: (row.start or 0, row.end) for row in rows if row.end is not None}
        for place, ends in ends_at(self._cluster, edges, self._times_ms(ages_s), self._patience()).items():
            self._ends.setdefault(place, {}).update(zip(ages_s, ends, strict=True))

    def _times_ms(self, ages_s: Iterable[int]) -> list[int]:
        return [self._now_ms - age_s * 1000 for age_s in ages_s]
