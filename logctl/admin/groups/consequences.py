"""What groups skip, read again or lose when their committed offsets are set or deleted, or their members removed."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, note, unknown, warning
from logctl.admin.changes.hidden_topics import PROBE
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import State
from logctl.admin.contexts.session import Session
from logctl.admin.groups.changes import Offsets, observe_groups
from logctl.admin.groups.groups import GroupSelection
from logctl.admin.groups.lag_figures import AgePrecision, GroupLag, PartitionLag
from logctl.admin.groups.lag_reading import lag_of_groups
from logctl.admin.groups.operations import positions
from logctl.admin.groups.peek import records_between
from logctl.admin.groups.self_assigned import still_committing
from logctl.admin.groups.unread_count import count_unread
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.partitions.partitions import place_text
from logctl.admin.partitions.unread import UnreadCount
from logctl.client.admin.cluster import denied_topics
from logctl.client.admin.group_kinds import SHARE
from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import now_ms
from logctl.client.positions import TopicPartition, by_topic
from logctl.common.advice import Command

_GROUPS_SHOWN: Final = 20


class _Log(NamedTuple):
    """The first offset of a partition, and its last stable offset."""

    first: int
    end: int

    def read(self, offset: int) -> int:
        return max(0, min(offset, self.end) - self.first)


_Logs = Mapping[TopicPartition, _Log]


def offset_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the consequences for each group whose offsets the plan sets or deletes."""
    wanted: dict[str, dict[TopicPartition, int | None]] = {}
    deleted, emptied = set(), set()
    for step in plan.steps:
        if step.action in ("group.set_offsets", "group.delete"):
            group = step.arguments["group"]
            offsets = {(topic, number): offset for topic, number, offset in step.arguments.get("offsets", ())}
            wanted.setdefault(group, {}).update(offsets)
            if step.action == "group.delete":
                deleted.add(group)
            if step.arguments.get("remove_members"):
                emptied.add(group)
    yield from new_offset_consequences(session, wanted, deleted, emptied)
    if deleted and denied_topics(session.cluster, [PROBE], session.deadline):
        message = "offsets in topics that you may not describe are deleted too, and an undo does not restore them"
        yield warning("hidden-offsets", message, groups=sorted(deleted))


def new_offset_consequences(
    session: Session, wanted: Mapping[str, Offsets], deleted: Collection[str] = (), emptied: Collection[str] = ()
) -> Iterator[Consequence]:
    """Yield the consequences of these offsets by group; None deletes an offset. The groups in `deleted` lose all their
    offsets, those in `emptied` their members. Of very many groups, the first are assessed and the rest is counted."""
    shown, rest = list(wanted)[:_GROUPS_SHOWN], list(wanted)[_GROUPS_SHOWN:]
    if not shown:
        return
    observed = observe_groups(session, tuple(shown))
    before = {group: positions(observed.states.get(group)) for group in shown}
    logs, doubtful = logs_of(session, {partition for group in shown for partition in (*before[group], *wanted[group])})
    memberless = [group for group in shown if before[group] and not (observed.states.get(group) or {}).get("members")]
    yield from _still_committing(session, memberless)
    for group in shown:
        old = before[group]
        new: Offsets = dict.fromkeys(old) if group in deleted else wanted[group]
        if group in emptied:
            yield from _rejoining(group, observed.states.get(group), old, new, logs)
        if group in observed.failures or doubtful.intersection(new):
            yield unknown(f"the records that group {group} skips or reads again could not be counted", group=group)
            continue
        if moved := {at: offset for at, offset in new.items() if offset is not None and at in logs}:
            yield _moved(
                session, group, old, moved, logs, is_whole=by_topic(doubtful).keys().isdisjoint(by_topic({*old, *new}))
            )
            yield from _before_log_start(group, moved, logs)
        if lost := {at: old[at] for at, offset in new.items() if offset is None and at in old and at in logs}:
            yield _lost(group, lost, logs, observed.states.get(group))
    if rest:
        yield note("more-groups-changed", f"the plan also changes {counted(len(rest), 'more group')}", groups=rest)


def _still_committing(session: Session, groups: Collection[str]) -> Iterator[Consequence]:
    """Yield a warning for each of these groups without members in whose name a consumer keeps committing."""
    for group, recent in still_committing(session, groups).items():
        silent_ms = max(0, now_ms() - recent.active_ms)
        yield warning(
            "still-committing",
            f"group {group} has no members, but a client has kept committing, last {duration_text(silent_ms)} ago: "
            "its next commit overwrites this change, so stop that client first",
            group=group,
            last_commit_ms=recent.active_ms,
            interval_s=recent.interval_s or 0.0,
        )


def logs_of(session: Session, partitions: Collection[TopicPartition]) -> tuple[_Logs, set[TopicPartition]]:
    """Return the offsets of all partitions of these partitions' topics, and those that did not report offsets."""
    topics = session.cluster.refresh(session.deadline, sorted(by_topic(partitions))).topics
    existing = {(topic.name, entry.partition_index) for topic in topics for entry in topic.partitions}
    numbers = by_topic(existing)
    offsets = edges(session.cluster, numbers, session.deadline)
    logs = {
        (topic, number): _Log(first, end)
        for topic in numbers
        for number, (first, end) in enumerate(zip(offsets.first.of(topic), offsets.stable.of(topic), strict=False))
        if first is not None and end is not None
    }
    return logs, existing - logs.keys()


def _unread(offsets: Mapping[TopicPartition, int], logs: _Logs, kept: Collection[TopicPartition] = ()) -> UnreadCount:
    """Count what a group at these offsets has not read of the offsets' topics, except in the `kept` partitions."""
    topics = {topic for topic, _ in offsets}
    partitions = (
        PartitionLag(*at, offsets.get(at), -1, "", log.first, log.end, log.end, None)
        for at, log in logs.items()
        if at[0] in topics and at not in kept
    )
    return count_unread(partitions, logs)


def _moved(
    session: Session,
    group: str,
    old: Mapping[TopicPartition, int],
    new: Mapping[TopicPartition, int],
    logs: _Logs,
    *,
    is_whole: bool,
) -> Consequence:
    """Return the consequence for the group's lag. The lag is that of all partitions of the group, and is left out
    unless all of them have reported."""
    moves = [(at, old[at], offset) for at, offset in new.items() if at in old]
    forward = [(at, max(before, logs[at].first), after) for at, before, after in moves]
    skipped = records_between(session.cluster, forward, session.deadline)
    repeated = sum(max(0, logs[at].read(before) - logs[at].read(after)) for at, before, after in moves)
    unread = _unread({**old, **new}, logs)
    lag_before = _unread(old, logs).known if old and is_whole else None
    lag_after = unread.known if is_whole else None
    parts = [f"skips {counted(skipped, 'record')}"] if skipped else []
    parts += [f"reads {counted(repeated, 'record')} again"] if repeated else []
    if started := len(new) - len(moves):
        parts.append(f"gets its first offset in {counted(started, 'partition')}")
    message = f"group {group} {' and '.join(parts) or 'neither skips nor repeats a record'}"
    if lag_after is not None:
        at_least = "at least " if _unread(old, logs).is_minimum else ""
        earlier = "" if lag_before in (None, lag_after) else f"{at_least}{lag_before:,} -> "
        message += f", lag {earlier}{unread.lag_text}"
    return note(
        "offsets-moved", message, group=group, skipped=skipped, repeated=repeated, lag_before=lag_before,
        lag_after=lag_after,
    )  # fmt: skip


def _before_log_start(group: str, offsets: Mapping[TopicPartition, int], logs: _Logs) -> Iterator[Consequence]:
    """Yield a warning if a new offset lies before the first record of its partition."""
    if places := [place_text(at) for at, offset in offsets.items() if offset < logs[at].first]:
        message = (
            f"the new offsets of group {group} lie before the log start in {join_names(places)}, so a consumer with "
            "auto.offset.reset=latest skips all records there"
        )
        advice = f"to read the remaining records, reset those partitions with {Command('group reset --to-earliest')}"
        yield warning("offsets-expired", message, advice, group=group, partitions=places)


def _lost(group: str, offsets: Mapping[TopicPartition, int], logs: _Logs, state: State) -> Consequence:
    setting = "share.auto.offset.reset" if state and state["type"] == SHARE else "auto.offset.reset"
    unread = _unread(offsets, logs, positions(state).keys() - offsets.keys())
    read = sum(logs[at].read(offset) for at, offset in offsets.items())
    topics = sorted({topic for topic, _ in offsets})
    message = f"group {group} loses its position in {join_names(topics)}"
    skipped = unread.qualified(counted(unread.known, "unread record"))
    outcomes = [f"skips {skipped} with {setting}=latest"] if unread.total else []
    outcomes += [f"reads {counted(read, 'record')} again with {setting}=earliest"] if read else []
    if outcomes:
        message += f": a consumer that returns {', or '.join(outcomes)}"
    return note(
        "offsets-lost", message, group=group, topics=topics, partitions=len(offsets), unread=unread.total, read=read
    )


def _rejoining(
    group: str, state: State, old: Mapping[TopicPartition, int], new: Offsets, logs: _Logs
) -> Iterator[Consequence]:
    """Yield what the members read again when they rejoin. Only commits are visible. A member may have read up to the
    end, and then even a skip moves the member back."""
    if not state or not state["members"]:
        return
    resumed = {at: max(old.get(at, 0), new.get(at) or 0) for at in (*old, *new) if at in logs}
    at_most = _unread(resumed, logs).total
    members = len(state["members"])
    message = f"group {group} loses {counted(members, 'member')}; running consumers rejoin at the new offsets"
    if at_most:
        message += f", which rewinds a consumer that has read past its commit by up to {counted(at_most, 'record')}"
    if deleted := sum(max(0, logs[at].first - old[at]) for at in new if at in old and at in logs):
        message += f"; they discard up to {counted(deleted, 'deleted record')} that they may still hold in memory"
    yield warning("members-removed", message, group=group, members=members, remaining=0, repeated_at_most=at_most)


def removed_member_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield, for each group, where the partitions of its removed members go, and what may be read again."""
    removed: dict[str, set[str]] = {}
    for step in plan.steps:
        if step.action == "member.remove":
            removed.setdefault(step.arguments["group"], set()).add(step.arguments["member"])
    if removed:
        lags = lag_of_groups(session.cluster, GroupSelection(tuple(removed)), session.deadline, times=AgePrecision.NONE)
        yield from (_removed(lag, removed[lag.group.name]) for lag in lags.groups if lag.group.name in removed)


def _uncommitted(entry: PartitionLag) -> int:
    """Return how many records members may have received without committing or acknowledging them."""
    return entry.share.window.acquired if entry.share.window else count_unread([entry]).total


def _removed(lag: GroupLag, member_ids: Iterable[str]) -> Consequence:
    present = {member.member_id for member in lag.group.members}
    leaving = present.intersection(member_ids)
    owned = [entry for entry in lag.partitions if any(member.member_id in leaving for member in entry.members)]
    remaining, at_most = len(present) - len(leaving), sum(map(_uncommitted, owned))
    message = f"group {lag.group.name} loses {len(leaving):,} of {counted(len(present), 'member')}"
    if owned:
        fate = f"reassigned to {counted(remaining, 'member')}" if remaining else "left without a reader"
        message += f", with {counted(len(owned), 'partition')} {fate}"
    if at_most:
        message += f"; up to {counted(at_most, 'uncommitted record')} may be read again"
    return warning(
        "members-removed", f"{message}; a removed consumer that is still running will rejoin the group",
        group=lag.group.name, members=len(leaving), remaining=remaining, partitions=len(owned),
        repeated_at_most=at_most,
    )  # fmt: skip
