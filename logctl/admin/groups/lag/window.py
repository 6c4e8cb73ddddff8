"""What several looks at the lag of groups have in common: the window that verdicts are made over.

Each look keeps two numbers for a partition, in flat arrays: a window over a hundred thousand partitions stays small.
"""

from __future__ import annotations

from array import array
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from statistics import median_high
from typing import Final, NamedTuple

from logctl.admin.groups.lag.measure import GroupLag, PartitionLag
from logctl.admin.groups.lag.verdict import (
    PATIENCE_S,
    RECENT_S,
    LagFacts,
    LagSample,
    LagVerdict,
    judge,
    judge_group,
    judge_once,
    patience_for,
)
from logctl.admin.groups.share_verdict import ShareHistory
from logctl.admin.groups.streams_status import is_unready
from logctl.client.admin.group_kinds import SHARE, Group, classic_subscriptions, topics_read
from logctl.client.positions import TopicPartition

LOOKS: Final = 24
"""How many looks a window holds; the oldest gives way. Rapid looks are kept longer, to span the patience."""
_RAPID_LOOKS_FACTOR: Final = 8

_UNKNOWN: Final = -1


class JudgedGroup(NamedTuple):
    """A group with its verdict, and one for each of its partitions in their order."""

    found: GroupLag
    verdict: LagVerdict
    partitions: tuple[LagVerdict, ...]


class _Kept(NamedTuple):
    """One look at one group. `held_back`: by the number of the place, where an open transaction holds records back."""

    at_s: float
    places: tuple[TopicPartition, ...]
    committed: array[int]
    end: array[int]
    has_members: bool
    held_back: Mapping[int, int]


class Window:
    """The looks so far, by group. `patience_s`: the operator's, in place of what the commit intervals give."""

    def __init__(self, patience_s: float | None = None, looks: int = LOOKS) -> None:
        self._patience_s = patience_s
        self._looks = looks
        self._groups: dict[str, deque[_Kept]] = {}
        self._shares = ShareHistory(patience_s)
        self._sampled_intervals_s: dict[str, float] = {}
        self.commit_intervals_s: dict[str, float] = {}
        """By group, from the times of commits. These go before the intervals that the looks have shown."""

    def add(self, at_s: float, lags: Sequence[GroupLag]) -> None:
        """Keep a look, made at `at_s` (seconds of any steady clock). The history of groups that are not in it is
        dropped: one that appears again is a new group. So is a group that gets its first member. A group that
        loses its last member keeps the looks at its final offsets."""
        kept: dict[str, deque[_Kept]] = {}
        self._shares.add(at_s, (group for group in lags if group.group.kind == SHARE))
        for group in (group for group in lags if group.group.kind != SHARE):
            past = self._groups.get(group.group.name) or deque(maxlen=self._looks * _RAPID_LOOKS_FACTOR)
            has_members = bool(group.group.members)
            if past and past[-1].has_members != has_members:
                past = deque(() if has_members else _at_final_offsets(past, group), past.maxlen)
            self._make_room(past, at_s, self._interval_s(group.group.name))
            places = tuple((entry.topic, entry.partition) for entry in group.partitions)
            if past and past[-1].places == places:
                places = past[-1].places
            past.append(
                _Kept(
                    at_s,
                    places,
                    array("q", [_or_unknown(entry.committed) for entry in group.partitions]),
                    array("q", [_or_unknown(entry.end) for entry in group.partitions]),
                    has_members,
                    {number: entry.held_back for number, entry in enumerate(group.partitions) if entry.held_back},
                )
            )
            kept[group.group.name] = past
        self._groups = kept
        for intervals_s in (self.commit_intervals_s, self._sampled_intervals_s):
            for name in intervals_s.keys() - kept.keys():
                del intervals_s[name]

    def _interval_s(self, group: str) -> float | None:
        return self.commit_intervals_s.get(group, self._sampled_intervals_s.get(group))

    def _make_room(self, past: deque[_Kept], at_s: float, interval_s: float | None) -> None:
        """Drop old samples. The oldest sample stays until the others span the patience."""
        is_blocked = bool(past and past[-1].held_back)
        span_s = self._patience_s or max(patience_for(interval_s), PATIENCE_S if is_blocked else 0.0)
        while len(past) >= self._looks and at_s - past[1].at_s >= span_s:
            past.popleft()
        if len(past) == past.maxlen:
            thinned = list(past)[::2]
            past.clear()
            past.extend(thinned)

    def judge(self, group: GroupLag) -> JudgedGroup:
        """Return the verdicts on a group of the look that was added last."""
        if group.group.kind == SHARE:
            return _judged_share(group, self._shares.judge(group))
        if is_unready(group.group):
            return _judged_unready(group)
        name = group.group.name
        past = self._groups[name]
        known = _known(past, past[-1].places) if len(past) > 1 else []
        recent = [look for look in known if look[0].at_s <= past[-1].at_s - RECENT_S][-1:] or known[:1]
        facts = LagEvidence(group.group, self._interval_s(name))
        verdicts = tuple(
            self._judge_one(known, recent, number, entry, facts.of(entry))
            for number, entry in enumerate(group.partitions)
        )
        if known and (gaps_s := [verdict.commit_interval_s for verdict in verdicts if verdict.commit_interval_s]):
            self._sampled_intervals_s[name] = median_high(gaps_s)
        whole = _summed_up(group, verdicts)
        if group.held_back:
            whole = _with_held_back(whole, group.partitions)
            pairs = zip(verdicts, group.partitions, strict=True)
            verdicts = tuple(_with_held_back(verdict, (entry,)) for verdict, entry in pairs)
        return JudgedGroup(group, whole, verdicts)

    def _judge_one(
        self, known: Known, recent: Known, number: int, entry: PartitionLag, circumstances: LagFacts
    ) -> LagVerdict:
        """Return the verdict on one partition. A partition without lag usually needs only a recent sample and the last
        sample."""
        if entry.held_back:
            looks = _looks(known, number) or [LagSample(0.0, entry.committed, entry.end, entry.held_back)]
            return judge(looks, circumstances, self._patience_s)
        if not known:
            verdict, interval_s = judge_once(entry.committed, entry.end, circumstances), circumstances.commit_interval_s
            return verdict if interval_s is None else verdict._replace(patience_s=patience_for(interval_s))
        looks = _looks(recent, number) if entry.lag == 0 else []
        is_known = looks and looks[0].committed is not None and looks[0].end is not None
        if is_known and (circumstances.read or looks[0].committed == entry.committed):
            return judge([*looks, LagSample(known[-1][0].at_s, entry.committed, entry.end)], circumstances)
        return judge(_looks(known, number), circumstances, self._patience_s)


def _summed_up(group: GroupLag, verdicts: Sequence[LagVerdict]) -> LagVerdict:
    names = (f"{entry.topic}:{entry.partition}" for entry in group.partitions)
    return judge_group(zip(names, verdicts, strict=True), [entry.lag for entry in group.partitions])


def _judged_share(group: GroupLag, verdicts: tuple[LagVerdict, ...]) -> JudgedGroup:
    if not verdicts:
        reason = "the group has no start offset in a topic that this user may describe"
        return JudgedGroup(group, LagVerdict(None, reason), ())
    return JudgedGroup(group, _summed_up(group, verdicts), verdicts)


def _judged_unready(group: GroupLag) -> JudgedGroup:
    """Return the verdict 'not-ready' for a streams group without tasks, whatever its lag."""
    details = "; ".join(status.detail for status in group.statuses) or "the coordinator refuses the topology's topics"
    verdict = LagVerdict("not-ready", f"no tasks are assigned: {details}")
    partitions = tuple(verdict._replace(never=bool(entry.lag)) for entry in group.partitions)
    return JudgedGroup(group, verdict._replace(never=bool(group.total)), partitions)


class LagEvidence:
    """What a group's members and commits say about each of its partitions."""

    def __init__(self, group: Group, commit_interval_s: float | None) -> None:
        self._group = group
        self._commit_interval_s = commit_interval_s

    def of(self, entry: PartitionLag) -> LagFacts:
        is_owned = entry.member is not None
        is_unsubscribed = not is_owned and self._topics_read is not None and entry.topic not in self._topics_read
        facts = LagFacts(
            is_owned or self._may_be_owned(entry.topic), entry.start, entry.log_end, entry.lag, is_unsubscribed,
            self._commit_interval_s,
        )  # fmt: skip
        if entry.waits_for is None:
            return facts
        return facts._replace(transaction=str(entry.waits_for), transaction_age_s=(entry.waits_for.age_ms or 0) / 1000)

    def _may_be_owned(self, topic: str) -> bool:
        """Return whether a member may own a partition of the topic that has no visible owner. A member may own any
        partition if its assignment cannot be decoded, or is being replaced in a rebalance. Between the rounds of a
        cooperative rebalance, a classic group is Stable while partitions have no owner."""
        return self._is_assignment_unknown or topic in self._classic_subscriptions

    @cached_property
    def _is_assignment_unknown(self) -> bool:
        members = self._group.members
        return bool(members) and (self._group.is_rebalancing or any(member.assignment is None for member in members))

    @cached_property
    def _classic_subscriptions(self) -> set[str]:
        return classic_subscriptions(self._group)

    @cached_property
    def _topics_read(self) -> set[str] | None:
        return topics_read(self._group) if self._group.members else None


def _at_final_offsets(past: Iterable[_Kept], group: GroupLag) -> Iterator[_Kept]:
    """Yield the looks without the earlier offsets, whose moves would pass for the commits of a consumer that is no
    member."""
    final = {(entry.topic, entry.partition): entry.committed for entry in group.partitions}
    for kept in past:
        pairs = zip(kept.places, kept.committed, strict=True)
        yield kept._replace(committed=array("q", [at if at == final.get(place) else _UNKNOWN for place, at in pairs]))


def _with_held_back(verdict: LagVerdict, partitions: Iterable[PartitionLag]) -> LagVerdict:
    """Return the verdict with a reason that names the open transaction that holds records back."""
    held = [entry for entry in partitions if entry.held_back]
    if not held or verdict.word == "blocked":
        return verdict
    count = sum(entry.held_back for entry in held)
    named = sorted({str(entry.waits_for) for entry in held if entry.waits_for is not None}) or ["a transaction"]
    more = f" and {len(named) - 1} more" if len(named) > 1 else ""
    records = "1 newer record" if count == 1 else f"{count:,} newer records"
    return verdict._replace(reason=f"{verdict.reason}; {records} cannot be read before the end of {named[0]}{more}")


def _or_unknown(offset: int | None) -> int:
    return _UNKNOWN if offset is None else offset


Known = list[tuple[_Kept, Sequence[int]]]


def _known(past: Sequence[_Kept], places: tuple[TopicPartition, ...]) -> Known:
    """Pair each sample with the index of each of `places` in that sample, or -1 if the sample lacks the partition."""
    numbers = range(len(places))
    indexed: Known = []
    for kept in past:
        if kept.places is places:
            indexed.append((kept, numbers))
        else:
            at = {place: number for number, place in enumerate(kept.places)}
            indexed.append((kept, [at.get(place, -1) for place in places]))
    return indexed


def _looks(known: Iterable[tuple[_Kept, Sequence[int]]], number: int) -> list[LagSample]:
    looks = []
    for kept, at in known:
        place = at[number]
        if place >= 0:
            committed, end = kept.committed[place], kept.end[place]
            offsets = None if committed < 0 else committed, None if end < 0 else end
            looks.append(LagSample(kept.at_s, *offsets, kept.held_back.get(place, 0)))
    return looks
