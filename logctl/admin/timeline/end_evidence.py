"""Reads the evidence on the earlier ends of partitions: searches by time, records, commits and present growth."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import partial
from itertools import islice
from typing import Final

from logctl.admin.timeline.end_search import search_times
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit
from logctl.admin.timeline.past_ends import TOLERANCE_MS, PartitionPast
from logctl.client.admin.partition_offsets import edges
from logctl.client.consuming.fetch_session import FetchCursor, FetchOptions, fetch_once
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.reading import all_together, together
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.wire.errors import WireError
from logctl.wire.records import check_batch, iter_batches, unchecked_records

_SEARCH_SHARE: Final = 0.7
_FEWEST_TIMES: Final = 3
_PROBE_WAVES: Final = (3, 12, 48, 64, 64)
_PROBE_BYTES: Final = 3 << 20
"""The check for backfills fetches about this much, in waves with at most `_PROBE_WAVES` batches."""
_PROBE_RECORDS: Final = 64
_PROBE: Final = FetchOptions(max_bytes=8192, partition_bytes=8192)
_WATCH_S: Final = 3.0
_LONG_WATCH_S: Final = 10.0
_RECENT_MS: Final = 30_000

Edges = Mapping[TopicPartition, tuple[int, int]]
"""The present first and end offsets."""
Pasts = Mapping[TopicPartition, PartitionPast]


def topics_of(pasts: Pasts) -> list[Pasts]:
    return [{(topic, n): pasts[topic, n] for n in numbers} for topic, numbers in by_topic(pasts).items()]


def search_pasts(
    cluster: Cluster, held: Edges, times_ms: range, present_ms: int, deadline: Deadline
) -> tuple[range, Pasts]:
    """Search the partitions for these times, and around the present. If the time runs out, the returned times have the
    shortest step for which all searches were answered."""
    patience = deadline.at_most(deadline.left_s * _SEARCH_SHARE)
    newest, answers = together(
        cluster,
        lambda: search_times(
            cluster, held, [present_ms - TOLERANCE_MS, present_ms + TOLERANCE_MS + 1], patience, may_be_slow=True
        ),
        lambda: search_times(cluster, held, times_ms, patience, may_be_slow=True),
    )
    last = len(times_ms) - 1
    strides = (1 << power for power in range((last // (_FEWEST_TIMES - 1)).bit_length()))
    choices = (slice(last % stride, None, stride) for stride in strides if patience.expired)
    kept = next((kept for kept in choices if all(all(found[kept]) for found in answers.values())), slice(None))
    pasts = {at: PartitionPast(*held[at], present_ms, times_ms[kept], answers[at][kept]) for at in held}
    for place, past in pasts.items():
        past.add_found(newest[place])
    return times_ms[kept], pasts


def logged_commits(log: GroupLog, place: TopicPartition) -> list[LoggedCommit]:
    """Return the commits since the offset was last deleted. Earlier commits may belong to a deleted topic."""
    deleted_ms = max(log.deletions_ms.get(place, ()), default=0)
    return [commit for commit in log.commits.get(place, ()) if commit.at_ms > deleted_ms]


def add_commits(past: PartitionPast, commits: Iterable[LoggedCommit]) -> None:
    """Keep the commits that raise the lower bound of the partition's end."""
    rising: list[LoggedCommit] = []
    for commit in sorted([*past.commits, *commits]):
        if (rising[-1].offset if rising else 0) < commit.offset <= past.end:
            rising.append(commit)
    past.commits = rising


def fetch_records(cluster: Cluster, pasts: Pasts, deadline: Deadline) -> bool:
    """Add the wanted records, first where most offsets are in question. Return False if every fetch failed."""
    sizes: dict[tuple[TopicPartition, int], int] = {}

    def probe(place: TopicPartition, offset: int) -> None:
        sizes[place, offset] = 0
        answer = fetch_once(cluster, [FetchCursor(place, offset)], _PROBE, deadline).answers.get(place)
        if answer and answer.records:
            sizes[place, offset] = len(answer.records)
            with suppress(WireError):
                _add_records(pasts[place], offset, bytes(answer.records))

    with suppress(LogctlError):
        for most in _PROBE_WAVES:
            irregular = {topic for (topic, _), past in pasts.items() if past.is_irregular}
            wanted = sorted(
                (-weight, place, offset)
                for place, past in pasts.items()
                for offset, weight in past.wanted_offsets(place[0] in irregular).items()
                if (place, offset) not in sizes
            )
            count = min(most, len(wanted), (_PROBE_BYTES - sum(sizes.values())) // max([1, *sizes.values()]))
            if count <= 0 or deadline.expired:
                break
            all_together(cluster, (partial(probe, place, offset) for _, place, offset in wanted[:count]))
    return not sizes or any(sizes.values())


def _add_records(past: PartitionPast, start: int, data: bytes) -> None:
    """Add the first records of a fetch from `start`, and the offsets that compaction has removed before them."""
    batches = ((batch, check_batch(batch)) for batch in iter_batches(data))
    found = ((r, header) for batch, header in batches for r in unchecked_records(batch, header) if r.offset >= start)
    expected = start
    for record, header in islice(found, _PROBE_RECORDS):
        past.stamps_ms[record.offset] = record.timestamp
        if not header.has_log_append_time:
            offsets = range(header.base_offset, header.last_offset + 1)
            past.held_ms[offsets] = header.max_timestamp - header.base_timestamp
        past.fetched.add(record.offset)
        if header.is_control:
            past.markers.add(record.offset)
        if record.offset > expected:
            past.removed |= {expected, record.offset - 1}
        expected = record.offset + 1
    if expected == start:
        past.removed.add(start)


def watch_growth(cluster: Cluster, pasts: Pasts, deadline: Deadline) -> None:
    """Wait briefly for a write to the topics that only their timestamps show as idle, and search for its timestamp."""
    waits_s = {place: wait_s for topic in topics_of(pasts) for place, wait_s in _waits_s(topic).items() if wait_s}
    patience, backoff = deadline.at_most(min(deadline.left_s / 2, max(waits_s.values(), default=0))), Backoff()
    with suppress(LogctlError):
        while waits_s and not patience.expired:
            backoff.pause(patience)
            ends = edges(cluster, by_topic(waits_s), deadline, first=False).end
            if grown := [place for place in waits_s if (ends.at(*place) or 0) > pasts[place].end]:
                recent_ms = pasts[grown[0]].present_ms - TOLERANCE_MS
                for place, answers in search_times(cluster, grown, [recent_ms], deadline).items():
                    pasts[place].has_grown = all(answers)
                    pasts[place].add_found(answers)
                settled = by_topic(grown)
                waits_s = {place: wait_s for place, wait_s in waits_s.items() if place[0] not in settled}


def _waits_s(topic: Pasts) -> dict[TopicPartition, float]:
    """Return how long to watch each partition whose last record is not punctual. A write is likely where a group has
    just committed, most of all if the group has reached the end."""
    written = {place: past for place, past in topic.items() if past.first < past.end}
    idle = {place: past for place, past in written.items() if not (past.is_live or past.is_punctual(past.end - 1))}
    waits_s = dict.fromkeys(idle, _WATCH_S if len(idle) == len(written) else 0.0)
    for place, past in idle.items():
        if recent := [commit for commit in past.commits if commit.at_ms > past.present_ms - _RECENT_MS]:
            waits_s[place] = _LONG_WATCH_S if len(recent) > 1 and recent[-1].offset == past.end else _WATCH_S
    return waits_s
