"""The events in a group's history: when it stalled, resumed, was rewound and rebalanced."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import groupby, pairwise
from statistics import median_low
from typing import Final, NamedTuple

from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit, covers
from logctl.admin.timeline.onsets import late_periods
from logctl.admin.timeline.timeline import UNKNOWN, Timeline
from logctl.admin.timeline.words import EventKind
from logctl.client.positions import TopicPartition

_MIN_STOP_MS: Final = 10_000
_STOP_INTERVALS: Final = 2.5
_DEFAULT_INTERVAL_MS: Final = 5000
_TOGETHER_MS: Final = 5000


class GroupEvent(NamedTuple):
    """Unless `is_exact`, the event may be older."""

    at_ms: int
    kind: EventKind
    detail: str
    is_exact: bool = True


class PartitionEvent(NamedTuple):
    """`extent`: the offsets of a rewind, or the milliseconds of a stop. Unless `is_exact`, the event may be older."""

    at_ms: int
    place: TopicPartition
    extent: int
    is_exact: bool


def group_events(log: GroupLog, timeline: Timeline) -> list[GroupEvent]:
    """Return the events in the order of time. The timeline has seconds since 1970, and its period begins at the second
    sample."""
    times_ms = [round(sample.at_s * 1000) for sample in timeline.samples]
    places, interval_ms = timeline.places, commit_interval_ms(log)
    pause_ms = max(_MIN_STOP_MS, _STOP_INTERVALS * interval_ms)
    rests = [
        (stop, resumption)
        for index in range(len(places))
        for stop, resumption in _stops(log, timeline, index, times_ms)
        if stop.extent >= pause_ms
    ]
    backlogs_ms = {at: _backlog_commits_ms(log, timeline, n, times_ms, pause_ms) for n, at in enumerate(places)}
    resting = {stop.place for stop, _ in rests}
    resting.update(at for at, ms in backlogs_ms.items() if any(b - a >= pause_ms for a, b in pairwise(ms)))
    turns_ms = sorted(at_ms for place in resting for at_ms in backlogs_ms[place])
    stops, resumptions = [], []
    for stop, resumption in rests:
        # A consumer works off a backlog one partition at a time. Such partitions rest in turn, or fell behind only now.
        new = (ms for at, ms in backlogs_ms.items() if at not in resting and ms and ms[0] > stop.at_ms - 2 * pause_ms)
        until_ms = resumption.at_ms if resumption else times_ms[-1]
        if not _is_busy([turns_ms, *new], stop.at_ms, until_ms, pause_ms, times_ms[1] - times_ms[0]):
            stops.append(stop)
            resumptions += [resumption] if resumption else []
    advances_ms = sorted(at_ms for place in places for at_ms in _advances_ms(log, place))

    def is_near(first_ms: int, at_ms: int) -> bool:
        return at_ms - first_ms <= _TOGETHER_MS + interval_ms

    def is_same_stop(first_ms: int, at_ms: int) -> bool:
        return bisect_right(advances_ms, first_ms + _TOGETHER_MS + interval_ms) >= bisect_right(advances_ms, at_ms)

    events = [
        *_rebalances(log),
        *(_event("stalled", parts, len(places)) for parts in _merged(stops, is_same_stop)),
        *(_event("resumed", parts, len(places)) for parts in _merged(resumptions, is_near)),
        *(_event("rewound", parts, len(places)) for parts in _merged(rewinds(log, places), is_near)),
    ]
    return sorted(event for event in events if times_ms[1] <= event.at_ms <= times_ms[-1])


def rewinds(log: GroupLog, places: Iterable[TopicPartition]) -> Iterator[PartitionEvent]:
    """Yield each commit that moved a position back."""
    for place in places:
        for earlier, later in pairwise(log.commits.get(place, ())):
            if later.offset < earlier.offset:
                is_exact = covers(log.read_spans or log.spans, earlier.at_ms, later.at_ms)
                yield PartitionEvent(later.at_ms, place, earlier.offset - later.offset, is_exact)


def commit_interval_ms(log: GroupLog) -> int:
    """Return the usual time between two commits of the group's busiest partition. A pause that was not read whole
    may contain more commits, so it counts as the shortest such pause."""
    spans = log.read_spans or log.spans

    def pauses_of(commits: Sequence[LoggedCommit]) -> list[int]:
        pauses = [(b.at_ms - a.at_ms, covers(spans, a.at_ms, b.at_ms)) for a, b in pairwise(commits)]
        shortest_ms = min((pause_ms for pause_ms, is_read in pauses if not is_read), default=0)
        return [pause_ms if is_read else shortest_ms for pause_ms, is_read in pauses]

    pauses_ms = map(pauses_of, log.commits.values())
    return min((median_low(pauses) for pauses in pauses_ms if len(pauses) > 1), default=_DEFAULT_INTERVAL_MS)


def _advances_ms(log: GroupLog, place: TopicPartition) -> list[int]:
    """Return the times of the first commit, and of the commits that moved the position forward."""
    commits = log.commits.get(place, ())
    return [commit.at_ms for n, commit in enumerate(commits) if not n or commit.offset > commits[n - 1].offset]


def _sampled_advances_ms(log: GroupLog, timeline: Timeline, index: int, times_ms: Sequence[int]) -> list[int]:
    """Return the times of a partition's advances. An advance whose commit was not read has the time of the first
    sample with the new position."""
    read_ms = _advances_ms(log, timeline.places[index])
    positions = zip(times_ms, (sample.committed[index] for sample in timeline.samples), strict=True)
    unread_ms = (
        until_ms
        for (from_ms, before), (until_ms, after) in pairwise(pair for pair in positions if pair[1] != UNKNOWN)
        if before < after and bisect_right(read_ms, from_ms) == bisect_right(read_ms, until_ms)
    )
    return sorted([*read_ms, *unread_ms])


def _backlog_commits_ms(
    log: GroupLog, timeline: Timeline, index: int, times_ms: Sequence[int], pause_ms: float
) -> list[int]:
    """Return the times at which a partition's position advanced through records that had waited."""
    advances_ms, offset = [], UNKNOWN
    for commit in log.commits.get(timeline.places[index], ()):
        earlier = timeline.samples[max(0, bisect_right(times_ms, commit.at_ms - pause_ms) - 1)]
        if offset < commit.offset < earlier.ends[index]:
            advances_ms.append(commit.at_ms)
        offset = commit.offset
    return advances_ms


def _is_busy(backlogs_ms: Iterable[Sequence[int]], from_ms: int, until_ms: int, pause_ms: float, step_ms: int) -> bool:
    """Return whether the group advanced through these backlogs without a pause. At the start, new records have yet to
    show as a backlog."""
    busy_ms = sorted(at for ms in backlogs_ms for at in ms[bisect_right(ms, from_ms) : bisect_left(ms, until_ms)])
    steps = pairwise([from_ms + pause_ms + step_ms, *busy_ms, until_ms])
    return bool(busy_ms) and all(later - earlier < pause_ms for earlier, later in steps)


def _stops(
    log: GroupLog, timeline: Timeline, index: int, times_ms: Sequence[int]
) -> Iterator[tuple[PartitionEvent, PartitionEvent | None]]:
    """Yield each time that a partition's position was known to rest before unread records, and its next advance."""
    place, samples = timeline.places[index], timeline.samples
    advances_ms, spans = _sampled_advances_ms(log, timeline, index, times_ms), log.read_spans or log.spans
    waiting = [number for period in late_periods(samples, [index], 0) for number in period.numbers]
    for advance, same in groupby(waiting, key=lambda n: bisect_right(advances_ms, times_ms[n])):
        numbers = list(same)
        first, last_ms = numbers[0], times_ms[numbers[-1]]
        next_ms = advances_ms[advance] if advance < len(advances_ms) else None
        is_end_exact = next_ms is not None and covers(spans, last_ms, next_ms)
        waited_ms = (next_ms if next_ms and is_end_exact else last_ms) - times_ms[first]
        has_just_moved = first and advance and advances_ms[advance - 1] > times_ms[first - 1]
        from_ms = advances_ms[advance - 1] if has_just_moved else times_ms[first]
        is_exact = from_ms > times_ms[1] and UNKNOWN not in (
            samples[first - 1].committed[index],
            samples[first - 1].ends[index],
        )
        if (next_ms or times_ms[-1]) >= times_ms[1]:
            stop = PartitionEvent(max(from_ms, times_ms[1]), place, waited_ms, is_exact)
            stopped_ms = next_ms - from_ms if next_ms and is_exact and is_end_exact else 0
            yield stop, PartitionEvent(next_ms, place, stopped_ms, is_end_exact) if next_ms else None


def _merged(events: Iterable[PartitionEvent], belongs: Callable[[int, int], bool]) -> list[list[PartitionEvent]]:
    """Group the events. `belongs` gets the time of a group's first event and the time of the next event."""
    merged: list[list[PartitionEvent]] = []
    for event in sorted(events):
        if not merged or not belongs(merged[-1][0].at_ms, event.at_ms):
            merged.append([])
        merged[-1].append(event)
    return merged


def _event(kind: EventKind, parts: Sequence[PartitionEvent], partitions: int) -> GroupEvent:
    places = sorted({part.place for part in parts})
    where = "all partitions" if len(places) == partitions > 1 else join_names(f"{topic}:{n}" for topic, n in places)
    if kind == "rewound":
        detail = f"by {counted(sum(part.extent for part in parts), 'record')} in {where}"
    elif kind == "stalled":
        detail = f"with unread records in {where}"
    else:
        stopped_ms = max(part.extent for part in parts)
        detail = f"in {where}" + (f", after {duration_text(stopped_ms)}" if stopped_ms else "")
    is_exact = parts[0].is_exact
    return GroupEvent(parts[0].at_ms, kind, detail if is_exact else f"{detail} (at this time or earlier)", is_exact)


def _rebalances(log: GroupLog) -> Iterator[GroupEvent]:
    for number, (at_ms, members) in enumerate(log.changes):
        parts = [counted(len(members), "member") if members else "no member remains"]
        if members and number and covers(log.spans, (before := log.changes[number - 1]).at_ms, at_ms):
            moves = {"joined": members - before.members, "left": before.members - members}
            parts += (f"{len(ids)} {verb}" for verb, ids in moves.items() if ids)
        yield GroupEvent(at_ms, "rebalanced", ", ".join(parts))
