"""A group's earlier positions for a history, and why a position is not known."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from logctl.admin.timeline.group_log import GroupLog, covers
from logctl.admin.timeline.words import GapReason
from logctl.client.positions import TopicPartition

_ACTIVE_MS: Final = 60_000

Offsets = dict[TopicPartition, list[int | GapReason]]
"""For each time of a history, an offset or why the offset is not known."""


def position_at(log: GroupLog, place: TopicPartition, at_ms: int, present: int | None) -> int | GapReason:
    """Return the group's position at a time, or why there is none."""
    if (offset := log.committed_at(place, at_ms, present)) is not None:
        return offset
    if log.is_deleted(place, at_ms) or (present is None and place not in log.commits):
        return "no-offset"
    if covers(log.spans, 0, at_ms) or (covers(log.read_spans, 0, at_ms) and covers(log.spans[-1:], at_ms, at_ms)):
        return "no-offset"
    is_whole = covers(log.spans, at_ms, at_ms) and not covers(log.read_spans, 0, at_ms)
    return "offsets-compacted" if covers(log.read_spans, at_ms, at_ms) and not is_whole else "read-limit"


def begin_ms(log: GroupLog, present: Mapping[TopicPartition, int | None]) -> int:
    """Return the time of a group's first commit, or 0 if the group may have committed earlier."""
    first_ms = min((log.commits[place][0].at_ms for place in present if place in log.commits), default=0)
    is_first = all(position_at(log, place, first_ms - 1, offset) == "no-offset" for place, offset in present.items())
    return first_ms if is_first else 0


def fill_quiet_partitions(
    log: GroupLog,
    times_ms: Sequence[int],
    committed: Offsets,
    ends: Offsets,
    present: Mapping[TopicPartition, int | None],
) -> set[TopicPartition]:
    """Fill in the positions in partitions without writes, for which some clients commit nothing.

    A group that had reached the end is still there. If that commit was not read, the partition counts without lag while
    the group commits elsewhere, unless a later position shows a lag. Return the partitions that were counted so.
    """
    assumed = set()
    for index, at_ms in enumerate(times_ms):
        if not (unread := [place for place, offsets in committed.items() if offsets[index] == "read-limit"]):
            continue
        latest = (log.commits_around(place, at_ms)[0] for place in committed)
        is_active = any(c and c.at_ms > at_ms - _ACTIVE_MS and covers(log.spans, c.at_ms, at_ms) for c in latest)
        for place in unread:
            end, (before, after) = ends[place][index], log.commits_around(place, at_ms)
            if not isinstance(end, int) or (after.offset if after else present[place] or 0) < end:
                continue
            if end == 0 or (before and before.offset == end):
                committed[place][index] = end
            elif is_active and ends[place][index - 1 if index else 1] == end:
                committed[place][index] = end
                assumed.add(place)
    return assumed


def unstarted_partitions(committed: Offsets, ends: Offsets) -> list[TopicPartition]:
    """Return the partitions that had records but no offset, at a time when the group had an offset elsewhere."""
    by_time = enumerate(zip(*committed.values(), strict=True))
    started = [index for index, offsets in by_time if any(isinstance(offset, int) for offset in offsets)]
    return [at for at in committed if any(committed[at][n] == "no-offset" and ends[at][n] for n in started)]
