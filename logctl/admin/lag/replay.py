"""Rebuilds the history that a watcher would have of a group, from the cluster's past.

Past positions come from the offsets topic, and past ends from the timestamps of records. Producers may set any
timestamp, so records that were written a second ago can seem to have waited for minutes. The past therefore confirms a
stall only in a partition that was written again and again. Elsewhere a commit interval has to pass under observation.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from operator import attrgetter
from typing import Final, NamedTuple

from logctl.admin.groups.commit_pattern import PATIENCE_S, CommitPattern, patience_for, pattern_of
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.lag.habits import LONG_WAIT_S
from logctl.admin.lag.history import CRASH_LOOP_OWNERS, GroupHistory
from logctl.admin.lag.pace import Paces
from logctl.admin.lag.trend import TREND_S
from logctl.admin.timeline.group_log import GroupLog
from logctl.admin.timeline.timeline import UNKNOWN
from logctl.client.admin.group_kinds import Member
from logctl.client.positions import TopicPartition

_JOIN_MS: Final = 10_000
"""A new member may skip the records of this time, before it has looked up the end."""
_WRITES_NEEDED: Final = 3
_RECENT_MS: Final = 180_000
_TRENDS_MS: Final = 300_000
_EARLIER_MEMBERS: Final = frozenset({"unknown"})


class GroupPast(NamedTuple):
    """`ends`: of each partition, at `times_ms`. `now_ms`: the time of the sample that follows this past."""

    log: GroupLog
    times_ms: Sequence[int]
    ends: Mapping[TopicPartition, Sequence[int]]
    now_ms: int

    def write_times_ms(self, entry: PartitionLag) -> list[int]:
        """Return the times by which the partition had grown."""
        ends = [*self.ends.get(entry[:2], ()), entry.end or UNKNOWN]
        steps = zip(pairwise(ends), [*self.times_ms[1:], self.now_ms], strict=False)
        return [at_ms for (before, after), at_ms in steps if UNKNOWN < before < after]

    def says_little_of(self, entry: PartitionLag) -> bool:
        """Return whether too little was read to show a stall, and that little shows no move of the position."""
        is_short = not self.log.spans or self.now_ms - self.log.spans[-1][0] < _RECENT_MS
        is_unsearched = self.ends.get(entry[:2], [UNKNOWN])[-1] == UNKNOWN
        commits = self.log.commits.get(entry[:2], ())
        return (is_short or is_unsearched) and all(commit.offset == entry.committed for commit in commits)


def replayed(present: GroupHistory, past: GroupPast, trend_s: float = TREND_S) -> GroupHistory:
    """Return a history with the past, followed by the latest sample of `present`."""
    lag, now_s = present.lag, present.samples[-1].at_s
    history = GroupHistory(lag)
    history.habits.pattern = pattern_of(past.log)
    for at_ms, earlier in _without_repeats(list(_earlier_lags(lag, past))):
        history.add(now_s - (past.now_ms - at_ms) / 1000, earlier)
        if past.now_ms - at_ms <= _TRENDS_MS and history.has_backlog:
            Paces(history, trend_s).keep_slow()
    history.add(now_s, lag)
    history.watched_since_s, history.has_past = now_s, True
    if lag.group.members:
        ages_s = [(past.now_ms - change.at_ms) / 1000 for change in past.log.changes if change.members]
        history.rebalances.suspect(ages_s, lag.group.is_rebalancing)
    else:
        _discount_resets(history, past.log, history.habits.pattern)
    writes_ms = {entry[:2]: past.write_times_ms(entry) for entry in lag.partitions}
    all_ms = set().union(*writes_ms.values())
    active_ms = max([history.habits.pattern.active_ms, *all_ms])
    for entry in lag.partitions:
        if entry[:2] in history.standstills:
            _keep_what_is_certain(history, entry, past, writes_ms[entry[:2]], active_ms)
    if len(all_ms) < _WRITES_NEEDED or past.now_ms - max(all_ms) > _RECENT_MS:
        del history.samples[:-1]  # quiet topics look like topics that get old timestamps, so the rates are unknown
        history.slow = {}
    return history


def _discount_resets(history: GroupHistory, log: GroupLog, pattern: CommitPattern) -> None:
    """Keep resets from counting as a job without members. Scattered commits are no job, and a single wait before
    moves in quick succession is no rhythm."""
    if len(log.spans) == 1 and not pattern.is_self_assigned:
        history.memberless_moves = min(1, history.memberless_moves)
    for place, commits in log.commits.items():
        moves_ms = (later.at_ms for earlier, later in pairwise(commits) if later.offset != earlier.offset)
        if any(later_ms - earlier_ms < LONG_WAIT_S * 1000 for earlier_ms, later_ms in pairwise(moves_ms)):
            history.habits.add_prompt_move(place)


def _keep_what_is_certain(
    history: GroupHistory, entry: PartitionLag, past: GroupPast, writes_ms: list[int], active_ms: int
) -> None:
    """Shorten a standstill to what the past proves. A member may have got the partition only in a recent rebalance.
    `active_ms`: the last write or commit; if this machine's clock is ahead, both seem to have ended together."""
    standstill = history.standstills[entry[:2]]
    since_ms = max(past.now_ms - standstill.still_s * 1000, entry.oldest_ms or 0)
    is_written = len(writes_ms) >= _WRITES_NEEDED and active_ms - since_ms >= min(
        PATIENCE_S * 1000, past.now_ms - active_ms
    )
    is_dated = is_written and (writes_ms[-1] > since_ms + 1 or (entry.oldest_ms or 0) >= writes_ms[-2])
    changes = [change for change in past.log.changes if change.at_ms > since_ms]
    left_ms = max((change.at_ms for change in changes if not change.members), default=0)
    joined_ms = next((change.at_ms for change in changes if change.at_ms > left_ms), 0)
    is_recent = past.now_ms - joined_ms < 1000 * patience_for(history.habits.interval_s)
    if is_recent and standstill.owner_count < CRASH_LOOP_OWNERS:
        if is_dated and not left_ms:
            standstill.before_rebalance_s = (joined_ms - since_ms) / 1000
        since_ms, standstill.overtaken = joined_ms, 0
    standstill.still_s = max(0.0, past.now_ms - since_ms) / 1000
    if standstill.still_s < PATIENCE_S and not is_recent and past.says_little_of(entry):
        standstill.is_from_start = True
    elif not is_dated and (standstill.still_s > history.allowance_s or len(writes_ms) < _WRITES_NEEDED):
        standstill.earlier_s, standstill.still_s, standstill.is_from_start = standstill.still_s, 0.0, True
        standstill.overtaken = min(standstill.overtaken, 2)


def _earlier_lags(lag: GroupLag, past: GroupPast) -> Iterator[tuple[int, GroupLag]]:
    """Yield the group at each time at which its positions are known. Before its first logged commit, a position counts
    as not committed."""
    log, places = _until_sample(past.log, lag), [entry[:2] for entry in lag.partitions]
    whole_since_ms = log.spans[-1][0] if log.spans else past.now_ms
    joined_ms = log.changes[-1].at_ms if log.changes else 0
    is_started = any(entry.committed is not None for entry in lag.partitions)
    known: set[TopicPartition] = set()
    committed = [(entry[:2], entry.committed) for entry in lag.partitions if entry.committed is not None]
    no_ends = [UNKNOWN] * len(past.times_ms)
    ends_by_place = [past.ends.get(place, no_ends) for place in places]
    earlier, earlier_state = lag, None
    for number, (at_ms, member_ids) in enumerate(zip(past.times_ms, _member_ids(lag, past), strict=True)):
        offsets = {place: log.committed_at(place, at_ms, present) for place, present in committed}
        unknown = {place for place, offset in offsets.items() if offset is None}
        if at_ms >= past.now_ms or unknown & known or (at_ms < whole_since_ms and (unknown or not offsets)):
            continue
        known |= offsets.keys() - unknown
        is_joining = at_ms < joined_ms + _JOIN_MS and (is_started or at_ms >= joined_ms)
        state = offsets, [ends[number] for ends in ends_by_place], member_ids, is_joining
        if state != earlier_state:
            earlier, earlier_state = _earlier_lag(lag, *state), state
        yield at_ms, earlier


def _earlier_lag(
    lag: GroupLag,
    offsets: Mapping[TopicPartition, int | None],
    ends: Sequence[int],
    member_ids: frozenset[str],
    is_joining: bool,
) -> GroupLag:
    """Return the group with these offsets and members. `is_joining`: no member owns a partition without a commit."""
    members, stand_in = _members(lag, member_ids)
    rows = []
    for entry, end in zip(lag.partitions, ends, strict=True):
        owner = members.get(entry.member.member_id, stand_in) if entry.member else stand_in
        if entry.committed is not None and not entry.member:
            owner = owner or next(iter(members.values()), None)  # a member may since have dropped the topic
        if entry.committed is None and is_joining:
            owner = None
        rows.append(_earlier_row(entry, offsets.get(entry[:2]), end, owner))
    group = lag.group._replace(state="Stable" if members else "Empty", members=tuple(members.values()))
    return GroupLag(group, tuple(rows))


def _until_sample(log: GroupLog, lag: GroupLag) -> GroupLog:
    """Return the log without the commits that followed the sample, which would look like a rewind."""
    commits = {}
    for entry in lag.partitions:
        logged = commits[entry[:2]] = list(log.commits.get(entry[:2], ()))
        while logged and logged[-1].offset > (entry.committed or 0):
            logged.pop()
    return log._replace(commits=commits)


def _earlier_row(entry: PartitionLag, committed: int | None, found_end: int, owner: Member | None) -> PartitionLag:
    """Return a partition at an earlier time. A lag of 1 that has since been read may have been a transaction marker."""
    end = None if found_end == UNKNOWN else max(found_end, committed or 0)
    first_record = (entry.oldest_offset or 0) if committed == entry.committed else (committed or 0) + 1
    read_all = end is not None and (end <= first_record or (entry.read_all and committed == entry.committed))
    return PartitionLag(entry.topic, entry.partition, committed, -1, "", 0, end, end, owner, read_all=read_all)


def _member_ids(lag: GroupLag, past: GroupPast) -> Iterator[frozenset[str]]:
    """Yield the members at each time. Before the first logged change, a group has had members for as long as it
    committed. A run of a job that lies between two times is shown at the later time."""
    log, changes = past.log, past.log.changes
    first_ms = changes[0].at_ms if changes else past.now_ms
    commits_ms = (commit.at_ms for logged in log.commits.values() for commit in logged)
    committed_ms = max((at_ms for at_ms in commits_ms if at_ms < first_ms), default=0)
    present = frozenset(member.member_id for member in lag.group.members)
    is_unchanged = not changes and not lag.group.is_rebalancing
    ids: frozenset[str] = frozenset()
    seen = 0
    for at_ms in past.times_ms:
        if count := bisect_right(changes, at_ms, key=attrgetter("at_ms")):
            runs = [] if ids else [change.members for change in changes[seen:count] if change.members]
            ids, seen = runs[-1] if runs else changes[count - 1].members, count
        elif at_ms <= committed_ms:
            ids = _EARLIER_MEMBERS if changes else present
        else:
            ids = present if is_unchanged and log.spans and at_ms >= log.spans[-1][0] else frozenset()
        yield ids


def _members(lag: GroupLag, ids: frozenset[str]) -> tuple[dict[str, Member], Member | None]:
    """Return these members by id, and the member that is taken to have owned the partitions of later members."""
    present = {member.member_id: member for member in lag.group.members}
    members = {name: present.get(name) or Member(name, None, "", "", None) for name in sorted(ids)}
    return members, next((member for name, member in members.items() if name not in present), None)


def _without_repeats(lags: Sequence[tuple[int, GroupLag]]) -> Iterator[tuple[int, GroupLag]]:
    """Yield only the first and the last of equal samples in a row."""
    for number, (at_ms, lag) in enumerate(lags):
        if not 0 < number < len(lags) - 1 or not lags[number - 1][1] == lag == lags[number + 1][1]:
            yield at_ms, lag
