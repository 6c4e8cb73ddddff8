"""Reads the history of a group or of topics from the cluster. Nothing has to be sampled or stored beforehand."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final

from logctl.admin.groups.groups import GroupSelection
from logctl.admin.groups.lag.measure import GroupLag
from logctl.admin.groups.lag.reading import lag_of_groups
from logctl.admin.groups.whole_topics import with_whole_topics
from logctl.admin.timeline.end_search import search_times
from logctl.admin.timeline.offsets_topic import read_group_logs
from logctl.admin.timeline.past_commits import (
    Offsets,
    begin_ms,
    fill_quiet_partitions,
    position_at,
    unstarted_partitions,
)
from logctl.admin.timeline.past_ends import SearchedPartition, probe_pauses
from logctl.admin.timeline.period import Period
from logctl.admin.timeline.points import OffsetHistory, history_of, known
from logctl.admin.timeline.timeline import UNKNOWN
from logctl.admin.timeline.words import EXPLANATIONS, GapReason
from logctl.admin.wording import listed
from logctl.client.admin.group_kinds import SHARE
from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import Deadline, now_ms
from logctl.client.names import check_name, unknown_topics
from logctl.client.positions import TopicPartition
from logctl.client.reading import one_reading
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import DeadlineExceeded, LogctlError, NotFound
from logctl.wire import errors

DEFAULT_MAX_BYTES: Final = 12 << 20

_Edges = Mapping[TopicPartition, tuple[int, int]]


def topic_history(cluster: Cluster, topics: Collection[str], period: Period, deadline: Deadline) -> OffsetHistory:
    """Return the writes to these topics. Raises NotFound for a topic that does not exist."""
    with one_reading(cluster):
        wanted = _partitions_of(cluster, topics, deadline)
        offsets, present_ms = edges(cluster, wanted, deadline), now_ms()
        held = _held(
            {(topic, n): offsets.at(topic, n)[::2] for topic in wanted for n in wanted[topic]}, offsets.failures
        )
        times_ms = period.times_ms(present_ms, len(held), _first_write_ms(cluster, held, period, deadline))
        ends, notes = _read_ends(cluster, held, times_ms, {}, present_ms, deadline)
    return _completed(history_of(times_ms, ends, {}, None), notes, offsets.failures)


def group_history(
    cluster: Cluster,
    group: str,
    period: Period,
    deadline: Deadline,
    topics: Collection[str] = (),
    max_bytes: int = DEFAULT_MAX_BYTES,
) -> OffsetHistory:
    """Return a group's lag, writes, reads and events, in all its present topics or in `topics`. `max_bytes` limits what
    is read of the offsets topic. Raises NotFound if there is no such group, or the group reads no such topic."""
    with one_reading(cluster):
        lag, failures = _present_lag(cluster, group, topics, deadline)
        present_ms, rows = now_ms(), {(row.topic, row.partition): row for row in lag.partitions}
        held = _held({place: (row.start, row.log_end) for place, row in rows.items()}, failures)
        present = {place: rows[place].committed for place in held}
        first_write_ms = _first_write_ms(cluster, held, period, deadline)
        times_ms = period.times_ms(present_ms, len(held), first_write_ms)
        members = {group: frozenset(member.member_id for member in lag.group.members)}
        patience = deadline.at_most(deadline.left_s / 2)
        log = read_group_logs(cluster, members, times_ms, patience, max_bytes, looks_back=True).get(group)
        committed: Offsets
        if log and lag.group.kind != SHARE:
            times_ms = period.times_ms(present_ms, len(held), max(first_write_ms, begin_ms(log, present)))
            committed = {at: [position_at(log, at, at_ms, present[at]) for at_ms in times_ms] for at in held}
        else:
            reason: GapReason = "share-group" if lag.group.kind == SHARE else "offsets-unreadable"
            committed = {place: [reason] * len(times_ms) for place in held}
        for place, offsets in committed.items():
            if patience.expired:
                offsets[:] = ["no-answer" if n in ("read-limit", "offsets-unreadable") else n for n in offsets]
            if times_ms[-1] == present_ms and lag.group.kind != SHARE:
                offsets[-1] = "no-offset" if (offset := present[place]) is None else offset
        ends, notes = _read_ends(cluster, held, times_ms, committed, present_ms, deadline)
    if log and (quiet := fill_quiet_partitions(log, times_ms, committed, ends, present)):
        notes.append(f"the lag leaves out {_names(quiet)} at times without writes there, for which no commit was read")
    if unstarted := unstarted_partitions(committed, ends):
        notes.append(f"the lag leaves out {_names(unstarted)} while the group had no offset there")
    return _completed(history_of(times_ms, ends, committed, log), notes, failures)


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


def _present_lag(
    cluster: Cluster, group: str, topics: Collection[str], deadline: Deadline
) -> tuple[GroupLag, dict[str, LogctlError]]:
    found = lag_of_groups(
        cluster, GroupSelection((group,)), deadline, times=False, topics=topics or None, keeps_all=True
    )
    found = with_whole_topics(cluster, found, deadline, topics or None)
    lag: GroupLag | None = next((lag for lag in found.groups if lag.group.name == group), None)
    unread = sorted(set(topics) - {row.topic for row in lag.partitions}) if lag else []
    if lag and lag.partitions and not unread:
        return lag, found.failures
    if found.failures:
        raise next(iter(found.failures.values()))
    if lag is None:
        raise NotFound(f"group {group} does not exist", "name one group, not a pattern; `logctl group list` lists them")
    raise NotFound(
        f"group {group} has neither an offset nor an assignment in {listed(unread) if unread else 'any topic'}",
        "run `logctl group lag GROUP` to see a group's topics, or `logctl topic history TOPIC` for the writes alone",
    )


def _held(
    offsets: Mapping[TopicPartition, tuple[int | None, int | None]], failures: Mapping[str, LogctlError]
) -> _Edges:
    """Return the partitions whose first and end offsets are known. Raises the first failure if there are none."""
    held = {place: (first, end) for place, (first, end) in offsets.items() if first is not None and end is not None}
    if not held:
        raise next(iter(failures.values()), NotFound(f"these partitions no longer exist: {_names(offsets)}"))
    return held


def _first_write_ms(cluster: Cluster, held: _Edges, period: Period, deadline: Deadline) -> int:
    """Return when the first record was written, if that was within the default period; otherwise 0."""
    if period.length_ms or period.step_ms or any(first for first, _ in held.values()):
        return 0
    written = [place for place, (_, end) in held.items() if end]
    times_ms = period.times_ms(now_ms(), len(held))
    answers = search_times(cluster, written, times_ms[:1], deadline).values()
    first_ms = min((spot.timestamp_ms if spot and spot.offset == 0 else 0 for [spot] in answers), default=0)
    return first_ms if first_ms <= times_ms[-1] else 0


def _read_ends(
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
        notes.append(f"the writes leave out {_names(emptied)}, where all records are deleted")
    if times_ms[-1] == present_ms:
        for place, (_, end) in held.items():
            ends[place][-1] = end
    return ends, notes


def _completed(history: OffsetHistory, notes: list[str], failures: dict[str, LogctlError]) -> OffsetHistory:
    if failures:
        notes.append("the figures leave out the partitions that could not be read")
    if any("no-answer" in point.gaps for point in history.points):
        sentence, remedy = EXPLANATIONS["no-answer"]
        failures["history"] = DeadlineExceeded(f"the history has gaps, because {sentence}", remedy or "")
    return history._replace(notes=notes, failures=failures)


def _names(places: Iterable[TopicPartition]) -> str:
    return listed(f"{topic}:{number}" for topic, number in sorted(places))
