"""Reads the history of topics from the cluster. A group's history uses the same steps for its ends."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from logctl.admin.listings.period import Period
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import join_names
from logctl.admin.timeline.end_evidence import (
    Edges,
    Pasts,
    add_commits,
    fetch_records,
    search_pasts,
    topics_of,
    watch_growth,
)
from logctl.admin.timeline.end_search import search_times
from logctl.admin.timeline.group_log import LoggedCommit
from logctl.admin.timeline.past_commits import Offsets
from logctl.admin.timeline.past_ends import is_confirmed, proved_ends
from logctl.admin.timeline.points import OffsetHistory, history_of, known
from logctl.admin.timeline.words import explanation
from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import Deadline, now_ms
from logctl.client.names import check_name, unknown_topics
from logctl.client.positions import TopicPartition
from logctl.client.reading import one_reading
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import DeadlineExceeded, LogctlError, NotFound
from logctl.wire import errors

Commits = Mapping[TopicPartition, Sequence[LoggedCommit]]
CommitReader = Callable[[Cluster, Collection[str], Sequence[int], Deadline], Commits]


class PastEnds(NamedTuple):
    """`markers`: the offsets of the transaction markers before pauses."""

    ends: Offsets
    markers: Mapping[TopicPartition, set[int]]
    notes: list[str]


def topic_history(
    cluster: Cluster,
    topics: Collection[str],
    period: Period,
    deadline: Deadline,
    read_commits: CommitReader | None = None,
) -> OffsetHistory:
    """Return the writes to these topics. With `read_commits`, a topic that seems idle or has doubtful timestamps is
    checked against the commits of its groups, and an idle topic is watched for a few seconds.

    Raises NotFound for a topic that does not exist.
    """
    with one_reading(cluster):
        wanted = _partitions_of(cluster, topics, deadline)
        offsets, present_ms = edges(cluster, wanted, deadline), now_ms()
        held = known_edges(
            {(topic, n): offsets.at(topic, n)[::2] for topic in wanted for n in wanted[topic]}, offsets.failures
        )
        times_ms = period.times_ms(present_ms, len(held), first_record_ms(cluster, held, period, deadline))
        searched_ms, pasts = search_pasts(cluster, held, times_ms, present_ms, deadline)
        busy = {topic for (topic, _), past in pasts.items() if past.is_live and not past.begins_idle}
        idle = {topic for (topic, _), past in pasts.items() if past.end} - busy
        patience = deadline.at_most(deadline.left_s / 3)
        commits = read_commits(cluster, idle, searched_ms, patience) if read_commits and idle else {}
        ends, _, notes = checked_ends(cluster, pasts, commits, deadline, watches=read_commits is not None)
        if read_commits and (doubted := {topic for (topic, _), own in ends.items() if "timestamps" in own} - idle):
            commits = read_commits(cluster, doubted, searched_ms, deadline.at_most(deadline.left_s / 3))
            ends, _, notes = checked_ends(cluster, pasts, commits, deadline)
    notes += step_notes(times_ms, searched_ms)
    return with_remarks(history_of(searched_ms, ends, {}, None), notes, offsets.failures)


def _partitions_of(cluster: Cluster, topics: Collection[str], deadline: Deadline) -> dict[str, range]:
    for name in topics:
        check_name(name)
    described = cluster.lookup(deadline, topics).topics
    for topic in described:
        if topic.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
            raise unknown_topics([topic.name], [other.name for other in cluster.lookup(deadline, None).topics])
        if topic.error_code:
            raise refusal(f"cannot describe topic {topic.name}", topic.error_code, name=topic.name)
    return {topic.name: range(len(topic.partitions)) for topic in described}


def known_edges(
    offsets: Mapping[TopicPartition, tuple[int | None, int | None]], failures: Mapping[str, LogctlError]
) -> Edges:
    """Return the partitions whose first and end offsets are known. Raises the first failure if there are none."""
    held = {place: (first, end) for place, (first, end) in offsets.items() if first is not None and end is not None}
    if not held:
        raise next(iter(failures.values()), NotFound(f"these partitions no longer exist: {partition_names(offsets)}"))
    return held


def first_record_ms(cluster: Cluster, held: Edges, period: Period, deadline: Deadline) -> int:
    """Return when the first record was written, if that was within the default period; otherwise 0."""
    if period.length_ms or period.step_ms or any(first for first, _ in held.values()):
        return 0
    written = [place for place, (_, end) in held.items() if end]
    times_ms = period.times_ms(now_ms(), len(held))
    answers = search_times(cluster, written, times_ms[:1], deadline).values()
    first_ms = min((spot.timestamp_ms if spot and spot.offset == 0 else 0 for [spot] in answers), default=0)
    return first_ms if first_ms <= times_ms[-1] else 0


def checked_ends(
    cluster: Cluster, pasts: Pasts, commits: Commits, deadline: Deadline, *, watches: bool = False
) -> PastEnds:
    """Complete the evidence, and return the proved ends. `watches`: wait briefly for writes to idle topics."""
    for place, past in pasts.items():
        add_commits(past, commits.get(place, ()))
    notes = []
    if not fetch_records(cluster, pasts, deadline.at_most(deadline.left_s / 2)):
        notes.append("no record could be fetched, so the timestamps were not checked for a backfill or compaction")
    if watches:
        watch_growth(cluster, pasts, deadline)
    ends: Offsets = {}
    markers, unconfirmed = {}, set[str]()
    for topic in topics_of(pasts):
        ends.update(zip(topic, proved_ends(topic.values()), strict=True))
        if any(past.markers for past in topic.values()):
            markers.update({place: past.last_markers() for place, past in topic.items()})
        if watches and not is_confirmed(topic.values()):
            unconfirmed.update(at[0] for at in topic if known(ends[at][-2]) > 0 and not topic[at].commits)
    if unconfirmed:
        names = join_names(sorted(unconfirmed))
        notes.append(f"no commit or new write confirms the timestamps in {names}, so a backfill would not be noticed")
    emptied = [at for at, past in pasts.items() if 0 < past.first == past.end and not past.commits]
    if emptied and any(past.first < past.end for past in pasts.values()):
        ends |= {place: [pasts[place].end] * len(ends[place]) for place in emptied}
        notes.append(f"the writes leave out {partition_names(emptied)}, where all records are deleted")
    return PastEnds(ends, markers, notes)


def step_notes(wanted_ms: range, searched_ms: range) -> list[str]:
    """Return a note if slow searches have made the step longer."""
    wanted, step = duration_text(wanted_ms.step), duration_text(searched_ms.step)
    note = f"the searches by time were slow, so the step is {step} instead of {wanted}; raise --timeout for more points"
    return [] if wanted_ms == searched_ms else [note]


def with_remarks(history: OffsetHistory, notes: list[str], failures: dict[str, LogctlError]) -> OffsetHistory:
    """Return the history with these notes and failures. A gap for lack of an answer is a failure too."""
    if failures:
        notes.append("the figures leave out the partitions that could not be read")
    if any("no-answer" in point.gaps for point in history.points):
        sentence, remedy = explanation("no-answer")
        failures["history"] = DeadlineExceeded(f"the history has gaps, because {sentence}", remedy or "")
    return history._replace(notes=notes, failures=failures)


def partition_names(places: Iterable[TopicPartition]) -> str:
    return join_names(f"{topic}:{number}" for topic, number in sorted(places))
