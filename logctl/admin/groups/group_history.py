"""Reads the history of a group from the cluster: its lag, writes, reads and events."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from typing import Final

from logctl.admin.groups.groups import GroupSelection
from logctl.admin.groups.lag_figures import AgePrecision, GroupLag
from logctl.admin.groups.lag_reading import lag_of_groups
from logctl.admin.groups.whole_topics import with_whole_topics
from logctl.admin.listings.period import Period
from logctl.admin.listings.wording import join_names
from logctl.admin.records.sample import Span, glance
from logctl.admin.timeline.changes import group_filter
from logctl.admin.timeline.end_evidence import logged_commits, search_pasts
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit
from logctl.admin.timeline.history import (
    Commits,
    checked_ends,
    first_record_ms,
    known_edges,
    partition_names,
    step_notes,
    with_remarks,
)
from logctl.admin.timeline.offsets_topic import read_group_logs
from logctl.admin.timeline.past_commits import (
    Offsets,
    begin_ms,
    fill_quiet_partitions,
    position_at,
    unstarted_partitions,
)
from logctl.admin.timeline.past_markers import skip_markers
from logctl.admin.timeline.points import OffsetHistory, history_of, known
from logctl.admin.timeline.words import GapReason
from logctl.client.admin.group_kinds import SHARE
from logctl.client.deadline import Deadline, now_ms
from logctl.client.names import refuse_partitions
from logctl.client.positions import TopicPartition
from logctl.client.reading import one_reading
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, NotFound

_POLLED_BYTES: Final = 12 << 20
"""The limit for the dashboard, which reads a history repeatedly."""
_MEMBER_SUFFIX_LENGTH: Final = 37
"""The id of a classic group's member is its client id, a hyphen and a UUID."""
_READING_GROUPS: Final = 3
_READING_BYTES: Final = 2 << 20
_FOLLOWING_COMMITS: Final = 3


def group_history(
    cluster: Cluster,
    group: str,
    period: Period,
    deadline: Deadline,
    topics: Collection[str] = (),
    max_bytes: int = _POLLED_BYTES,
    add_changes: Callable[[OffsetHistory, Callable[[str], bool], int], OffsetHistory] | None = None,
    *,
    watches: bool = False,
) -> OffsetHistory:
    """Return a group's lag, writes, reads and events, in all its present topics or in `topics`. `max_bytes` limits what
    is read of the offsets topic. `add_changes` also gets a test of whether a resource concerns the group, and the time
    of the group's beginning. `watches`: wait briefly for writes to idle topics.

    Raises NotFound if there is no such group, or the group reads no such topic.
    """
    with one_reading(cluster):
        refuse_partitions(topics)
        lag, failures = _present_lag(cluster, group, topics, deadline)
        present_ms, rows = now_ms(), {(row.topic, row.partition): row for row in lag.partitions}
        held = known_edges({place: (row.start, row.log_end) for place, row in rows.items()}, failures)
        present = {place: rows[place].committed for place in held}
        first_write_ms = first_record_ms(cluster, held, period, deadline)
        times_ms = period.times_ms(present_ms, len(held), first_write_ms)
        members = {group: frozenset(member.member_id for member in lag.group.members)}
        patience = deadline.at_most(deadline.left_s / 2)
        log = read_group_logs(cluster, members, times_ms, patience, max_bytes, looks_back=True).get(group)
        is_late = patience.expired
        if log:
            times_ms = period.times_ms(present_ms, len(held), max(first_write_ms, begin_ms(log, present)))
        wanted_ms = times_ms
        times_ms, pasts = search_pasts(cluster, held, wanted_ms, present_ms, deadline)
        committed: Offsets
        if log and lag.group.kind != SHARE:
            committed = {at: [position_at(log, at, at_ms, present[at]) for at_ms in times_ms] for at in held}
        else:
            reason: GapReason = "share-group" if lag.group.kind == SHARE else "offsets-unreadable"
            committed = {place: [reason] * len(times_ms) for place in held}
        for place, offsets in committed.items():
            if is_late:
                offsets[:] = ["no-answer" if n in ("read-limit", "offsets-unreadable") else n for n in offsets]
            if times_ms[-1] == present_ms and lag.group.kind != SHARE:
                offsets[-1] = "no-offset" if (offset := present[place]) is None else offset
        commits = {place: _proven_commits(log, place, times_ms, committed[place]) for place in held} if log else {}
        ends, markers, notes = checked_ends(cluster, pasts, commits, deadline, watches=watches)
        notes += step_notes(wanted_ms, times_ms)
        for place, last in markers.items():
            committed[place] = [known(offset) + 1 if offset in last else offset for offset in committed[place]]
        stable = {place: Span(first, rows[place].end or 0) for place, (first, _) in held.items()}
        if unchecked := skip_markers(committed, ends, stable, lambda spans: glance(cluster, spans, deadline).found):
            notes.append(f"the lag in {partition_names(unchecked)} may include transaction markers and aborted records")
    if log and (quiet := fill_quiet_partitions(log, times_ms, committed, ends, present)):
        notes.append(
            f"the lag leaves out {partition_names(quiet)} at times without writes there, for which no commit was read"
        )
    if unstarted := unstarted_partitions(committed, ends):
        notes.append(f"the lag leaves out {partition_names(unstarted)} while the group had no offset there")
    history = history_of(times_ms, ends, committed, log)
    if add_changes:
        history = add_changes(history, _concerns(lag, log), begin_ms(log, present) if log else 0)
    return with_remarks(history, notes, failures)


def _proven_commits(
    log: GroupLog, place: TopicPartition, times_ms: Sequence[int], positions: Sequence[int | GapReason]
) -> list[LoggedCommit]:
    """Return the commits that were read, or else the position at which the group has rested."""
    rests = (LoggedCommit(*pair) for pair in zip(times_ms[:-1], map(known, positions), strict=False))
    return logged_commits(log, place) if place in log.commits else list(rests)


def commits_in_topics(
    cluster: Cluster, topics: Collection[str], times_ms: Sequence[int], deadline: Deadline
) -> Commits:
    """Return the commits of the few groups that lag least in these topics. A group that has read a partition in one or
    two commits is left out, as such a group shows nothing about the times of writing."""
    commits: dict[TopicPartition, list[LoggedCommit]] = {}
    with suppress(LogctlError):
        found = lag_of_groups(cluster, GroupSelection(), deadline, times=AgePrecision.NONE, topics=topics).groups
        furthest = sorted(found, key=lambda lag: -sum(row.committed or 0 for row in lag.partitions))
        members = {lag.group.name: frozenset[str]() for lag in furthest[:_READING_GROUPS]}
        for log in read_group_logs(cluster, members, times_ms, deadline, _READING_BYTES).values():
            for place in log.commits:
                own = logged_commits(log, place)
                if len({commit.offset for commit in own}) >= _FOLLOWING_COMMITS:
                    commits.setdefault(place, []).extend(own)
    return commits


def _concerns(lag: GroupLag, log: GroupLog | None) -> Callable[[str], bool]:
    """Return a test of whether a resource concerns the group, with its present and earlier members."""
    clients = {member.client_id for member in lag.group.members}
    earlier = (member for change in (log.changes if log else ()) for member in change.members)
    clients.update(member[:-_MEMBER_SUFFIX_LENGTH] for member in earlier)
    return group_filter(lag.group.name, (row.topic for row in lag.partitions), clients)


def _present_lag(
    cluster: Cluster, group: str, topics: Collection[str], deadline: Deadline
) -> tuple[GroupLag, dict[str, LogctlError]]:
    found = lag_of_groups(
        cluster, GroupSelection((group,)), deadline, times=AgePrecision.NONE, topics=topics or None, keeps_all=True
    )
    found = with_whole_topics(cluster, found, deadline, topics or None)
    lag: GroupLag | None = next((lag for lag in found.groups if lag.group.name == group), None)
    unread = sorted(set(topics) - {row.topic for row in lag.partitions}) if lag else []
    if lag and lag.partitions and not unread:
        return lag, found.failures
    if found.failures:
        raise next(iter(found.failures.values()))
    if lag is None:
        hint = f"name one group, not a pattern; {Command('group list')} lists them"
        raise NotFound(f"group {group} does not exist", hint)
    raise NotFound(
        f"group {group} has neither an offset nor an assignment in {join_names(unread) if unread else 'any topic'}",
        f"run {Command('group lag GROUP')} to see a group's topics, or {Command('topic history TOPIC')} for the "
        "writes alone",
    )
