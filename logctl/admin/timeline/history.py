"""Reads the history of topics from the cluster. A group's history uses the same steps for its ends."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence

from logctl.admin.listings.period import Period
from logctl.admin.listings.wording import join_names
from logctl.admin.timeline.end_search import search_times
from logctl.admin.timeline.past_commits import Offsets
from logctl.admin.timeline.past_ends import SearchedPartition, probe_pauses
from logctl.admin.timeline.points import OffsetHistory, history_of, known
from logctl.admin.timeline.timeline import UNKNOWN
from logctl.admin.timeline.words import EXPLANATIONS
from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import Deadline, now_ms
from logctl.client.names import check_name, unknown_topics
from logctl.client.positions import TopicPartition
from logctl.client.reading import one_reading
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import DeadlineExceeded, LogctlError, NotFound
from logctl.wire import errors

_Edges = Mapping[TopicPartition, tuple[int, int]]


def topic_history(cluster: Cluster, topics: Collection[str], period: Period, deadline: Deadline) -> OffsetHistory:
    """Return the writes to these topics. Raises NotFound for a topic that does not exist."""
    with one_reading(cluster):
        wanted = _partitions_of(cluster, topics, deadline)
        offsets, present_ms = edges(cluster, wanted, deadline), now_ms()
        held = known_edges(
            {(topic, n): offsets.at(topic, n)[::2] for topic in wanted for n in wanted[topic]}, offsets.failures
        )
        times_ms = period.times_ms(present_ms, len(held), first_record_ms(cluster, held, period, deadline))
        ends, notes = read_ends(cluster, held, times_ms, {}, present_ms, deadline)
    return with_remarks(history_of(times_ms, ends, {}, None), notes, offsets.failures)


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
) -> _Edges:
    """Return the partitions whose first and end offsets are known. Raises the first failure if there are none."""
    held = {place: (first, end) for place, (first, end) in offsets.items() if first is not None and end is not None}
    if not held:
        raise next(iter(failures.values()), NotFound(f"these partitions no longer exist: {partition_names(offsets)}"))
    return held


def first_record_ms(cluster: Cluster, held: _Edges, period: Period, deadline: Deadline) -> int:
    """Return when the first record was written, if that was within the default period; otherwise 0."""
    if period.length_ms or period.step_ms or any(first for first, _ in held.values()):
        return 0
    written = [place for place, (_, end) in held.items() if end]
    times_ms = period.times_ms(now_ms(), len(held))
    answers = search_times(cluster, written, times_ms[:1], deadline).values()
    first_ms = min((spot.timestamp_ms if spot and spot.offset == 0 else 0 for [spot] in answers), default=0)
    return first_ms if first_ms <= times_ms[-1] else 0


def read_ends(
    cluster: Cluster, held: _Edges, times_ms: Sequence[int], committed: Offsets, present_ms: int, deadline: Deadline
) -> tuple[Offsets, list[str]]:
    """Return the checked ends, and notes on them. A position in `committed` is moved past a last transaction marker."""
    answers, no_group = search_times(cluster, held, times_ms, deadline), [UNKNOWN] * len(times_ms)
    searched = {
        at: SearchedPartition(*held[at], times_ms, answers[at], [*map(known, committed.get(at, no_group))])
        for at in held
    }
    probes = probe_pauses(cluster, searched, deadline)
    ends = {place: past.ends(probes[place], present_ms) for place, past in searched.items()}
    transactional = {topic for (topic, _), found in probes.items() if any(probe.is_marker for probe in found.values())}
    for place, offsets in committed.items():
        markers = searched[place].last_markers(probes[place]) if place[0] in transactional else ()
        offsets[:] = [known(offset) + 1 if offset in markers else offset for offset in offsets]
    notes = []
    if not any(probes.values()) and any(past.wanted_probes() for past in searched.values()):
        notes.append("no record could be fetched, so the timestamps were not checked for a backfill")
    emptied = [
        at for at, past in searched.items() if 0 < past.first == past.end and max(past.committed[:-1]) == UNKNOWN
    ]
    if emptied and any(first < end for first, end in held.values()):
        ends |= {place: [held[place][1]] * len(times_ms) for place in emptied}
        notes.append(f"the writes leave out {partition_names(emptied)}, where all records are deleted")
    if times_ms[-1] == present_ms:
        for place, (_, end) in held.items():
            ends[place][-1] = end
    return ends, notes


def with_remarks(history: OffsetHistory, notes: list[str], failures: dict[str, LogctlError]) -> OffsetHistory:
    """Return the history with these notes and failures. A gap for lack of an answer is a failure too."""
    if failures:
        notes.append("the figures leave out the partitions that could not be read")
    if any("no-answer" in point.gaps for point in history.points):
        sentence, remedy = EXPLANATIONS["no-answer"]
        failures["history"] = DeadlineExceeded(f"the history has gaps, because {sentence}", remedy or "")
    return history._replace(notes=notes, failures=failures)


def partition_names(places: Iterable[TopicPartition]) -> str:
    return join_names(f"{topic}:{number}" for topic, number in sorted(places))
