"""Resets of committed offsets: every option of kafka-consumer-groups --reset-offsets.

Theory of operation
-------------------
A reset is planned from three things: the positions that the groups have (their observed state), the first and the end
offset of each partition, and, for a reset to a time, the offset that the time means in each. The last two are looked up
before planning, by `prepare`; given these, the plan is a pure function, and a plan in a file holds plain offsets.

An offset outside of its partition is brought back to the nearest end of it, with a warning. A time after the last
record means the end. An offset beyond the end, or a future time, is harm if the group then skips unread records. Where
a group has no position, `current` means the end, and a shift cannot be determined: an error.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from enum import Enum
from types import MappingProxyType
from typing import Any, Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, State
from logctl.admin.groups.changes import group_states
from logctl.admin.groups.groups import unknown_group
from logctl.admin.groups.misspelling import is_misspelling
from logctl.admin.groups.operations import (
    group_resource,
    is_live,
    live_group,
    moves_text,
    plan_offset_change,
    positions,
    state_of_group,
)
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.partitions.partitions import place_text
from logctl.client.admin.group_kinds import SHARE
from logctl.client.admin.offsets import pending_offsets
from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import Deadline, now_ms
from logctl.client.names import near_names, unknown_topics
from logctl.client.positions import Range, TopicPartition, by_topic, ranges
from logctl.client.routing import Cluster, refusal
from logctl.common.advice import Command
from logctl.common.durations import CLOCK_SKEW_MS
from logctl.common.errors import NotFound, OperationFailed, UsageError
from logctl.common.times import seconds_hint
from logctl.wire import errors

_OFFSET_RAISED: Final = "offset-raised"
_OFFSET_LOWERED: Final = "offset-lowered"


class ResetTo(Enum):
    EARLIEST = "the earliest offset"
    LATEST = "the end"
    CURRENT = "the current offset"
    OFFSET = "the offset"
    SHIFT = "by a shift"
    TIME = "the time"
    FILE = "the offsets in the file"


class ResetTarget(NamedTuple):
    """The position that a reset moves a group to. `value`: the offset, the shift in records, or milliseconds since
    1970."""

    to: ResetTo
    value: int = 0


class ResetGroups(NamedTuple):
    """Move groups to `target`. `places`: the partitions meant, None: those that each group has a position in. `held`:
    what each partition holds; `times`: the offset of the time (-1 for none so new); `filed`: the offsets of the file.
    `skip_live`: groups with members are passed over with a warning, instead of refused. `existing`: the groups there
    are, for suggestions. `remove_members`: members are removed in the step that sets the offsets. `pending`: the
    groups and partitions for which an open transaction has an offset. `matched`: as in `ResetScope`.
    `filled`: without `places`, the partitions with records in the topics of the groups."""

    names: tuple[str, ...]
    target: ResetTarget
    places: tuple[TopicPartition, ...] | None = None
    held: Mapping[TopicPartition, Range] = MappingProxyType({})
    times: Mapping[TopicPartition, int] = MappingProxyType({})
    filed: Mapping[str, Mapping[TopicPartition, int]] = MappingProxyType({})
    skip_live: bool = False
    existing: tuple[str, ...] = ()
    remove_members: bool = False
    pending: frozenset[tuple[str, TopicPartition]] = frozenset()
    consequences: tuple[Consequence, ...] = ()
    matched: Mapping[str, Sequence[TopicPartition]] = MappingProxyType({})
    filled: Sequence[TopicPartition] = ()

    def check(self) -> None:
        """Raise UsageError if there is no group to reset."""
        if not self.names:
            raise UsageError("there is no group to reset: no group was named or matched")

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=tuple(map(group_resource, self.names)))

    def plan(self, snapshot: Snapshot) -> Plan:
        title = "reset " + (f"group {self.names[0]}" if len(self.names) == 1 else f"{len(self.names)} groups")
        changes: list[Change] = []
        steps: list[Step] = []
        notes, warnings = [], list(self.consequences)
        for name in self.names:
            state = state_of_group(snapshot, name)
            if name in self.matched and not (self.matched[name] or self.places):
                warnings.append(
                    warning(
                        "groups-not-reset",
                        f"group {name} has no committed offsets in matching topics; the group is skipped",
                    )
                )
                continue
            if state is not None and is_live(state) and not self.remove_members:
                refused = live_group(name, state)
                if not self.skip_live:
                    refused.hint = (
                        f"add --remove-members to reset a running group, or to preview that; or {refused.hint}"
                    )
                    raise refused
                warnings.append(warning("groups-not-reset", f"{refused.message}; the group is skipped"))
                continue
            wanted, doubts = self.wanted(name, state)
            warnings += doubts
            current = positions(state)
            # A share group may have read records behind its start offset: only setting the offset clears that.
            anew = state is not None and state["type"] == SHARE and self.target.to is not ResetTo.CURRENT
            new = {at: offset for at, offset in wanted.items() if anew or current.get(at) != offset}
            if not new:
                notes.append(f"group {name} is already at the requested offsets")
                continue
            if state is None:
                warnings.append(self._creation_warning(name))
            change, step = plan_offset_change(
                name, state, new, f"reset the offsets of group {name}: {moves_text(current, new)}"
            )
            if self.remove_members and state is not None:
                change, step = with_removal(change, step, state)
            changes.append(change)
            steps.append(step)
        wants = SnapshotRequest(resources=tuple(change.resource for change in changes))
        return Plan(
            title,
            changes=tuple(changes),
            steps=tuple(steps),
            notes=tuple(notes),
            consequences=tuple(warnings),
            wants=wants,
        )

    def wanted(self, name: str, state: State) -> tuple[dict[TopicPartition, int], list[Consequence]]:
        """Return the group's target offset in every selected partition, and warnings where the request cannot be
        met."""
        current = positions(state)
        offsets: dict[TopicPartition, int] = {}
        doubts: list[Consequence] = []
        for at in self._places(name, state, current):
            if at not in self.held:
                doubts.append(
                    warning(
                        "partition-gone",
                        f"partition {place_text(at)} no longer exists: the committed offset of group {name} is not "
                        "changed",
                    )
                )
                continue
            offsets[at] = self._within(name, at, current, doubts)
        if self.target.to is ResetTo.TIME and self.target.value > now_ms() + CLOCK_SKEW_MS:
            doubts.append(_future_warning(name, sum(self._unread(at, current) for at in offsets)))
        if pending := [place_text(at) for at in offsets if (name, at) in self.pending]:
            doubts.append(
                warning(
                    "offsets-pending",
                    f"an open transaction has pending offsets of group {name} in {', '.join(pending)}, and its commit "
                    "may undo the reset: wait until the transaction has ended, or end it with "
                    f"{Command('txn terminate')}",
                )
            )
        return offsets, [*doubts, *self._left_out_warnings(name, current)]

    def _left_out_warnings(self, name: str, current: Mapping[TopicPartition, int]) -> Iterator[Consequence]:
        """Yield a warning if partitions with records stay without an offset in the topics of the group."""
        topics = by_topic(current)
        if left_out := [at for at in self.filled if at[0] in topics and at not in current]:
            options = " ".join(f"--topic {topic}" for topic in by_topic(left_out))
            yield (
                warning(
                    "partitions-not-reset",
                    f"group {name} has no offset in {join_names([*map(place_text, left_out)])}, so the reset leaves "
                    f"these partitions to the consumers' auto.offset.reset; to include them, name the topic: {options}",
                )
            )

    def _places(self, name: str, state: State, current: Mapping[TopicPartition, int]) -> Sequence[TopicPartition]:
        if self.target.to is ResetTo.FILE:
            return list(self.filed.get(name, ()))
        if self.places is not None:
            return list(dict.fromkeys([*self.places, *self.matched.get(name, ())]))
        if state is None:
            raise unknown_group(name, self.existing)
        return list(current)

    def _asked(self, name: str, at: TopicPartition, current: Mapping[TopicPartition, int]) -> int:
        held, value = self.held[at], self.target.value
        match self.target.to:
            case ResetTo.EARLIEST:
                return held.first
            case ResetTo.LATEST:
                return held.end
            case ResetTo.CURRENT:
                return current.get(at, held.end)
            case ResetTo.OFFSET:
                return value
            case ResetTo.TIME:
                return held.end if self.times[at] < 0 else self.times[at]
            case ResetTo.FILE:
                return self.filed[name][at]
            case ResetTo.SHIFT:
                if at not in current:
                    sentence = f"group {name} has no committed offset in partition {place_text(at)} to shift from"
                    raise OperationFailed(sentence, "use --to-earliest or --to-latest instead of --shift-by")
                return current[at] + value

    def _unread(self, at: TopicPartition, current: Mapping[TopicPartition, int]) -> int:
        """Return the offsets between the group's position and the end; none without a position."""
        held = self.held[at]
        return max(0, held.end - max(current.get(at, held.end), held.first))

    def _within(
        self, name: str, at: TopicPartition, current: Mapping[TopicPartition, int], doubts: list[Consequence]
    ) -> int:
        """Return the partition's offset that is nearest to the requested offset, and add a warning if they differ."""
        held, asked = self.held[at], self._asked(name, at, current)
        offset = min(max(asked, held.first), held.end)
        if offset == asked:
            return offset
        edge = f"partition {place_text(at)} {'begins' if asked < offset else 'ends'} at offset {offset}"
        fields: dict[str, Any] = {"topic": at[0], "partition": at[1], "offset": offset, "requested": asked}
        hint = seconds_hint(asked, "--to-datetime ") if self.target.to is ResetTo.OFFSET and asked > offset else ""
        if asked > offset and self.target.to is not ResetTo.SHIFT and (unread := self._unread(at, current)):
            skipped = counted(unread, "unread record")
            message = f"{edge}, before the requested {asked}, so group {name} skips up to {skipped}"
            advice = hint or "name an offset that the partition has, or skip all records with --to-latest"
            doubts.append(warning("offset-beyond-end", message, advice, unread=unread, **fields))
        else:
            message = f"{edge}: resetting the group to {offset}, not the requested {asked}"
            kind = _OFFSET_RAISED if asked < offset else _OFFSET_LOWERED
            doubts.append(warning(kind, message, hint, **fields))
        return offset

    def _creation_warning(self, name: str) -> Consequence:
        message = f"group {name} does not exist and will be created"
        if meant := [other for other in self.existing if is_misspelling(name, other)]:
            return warning("group-misspelt", message, f"did you mean the group {' or '.join(meant)}?", group=name)
        hint = unknown_group(name, self.existing).hint if near_names(name, self.existing) else ""
        return warning("group-created", message, hint, group=name)


def _future_warning(name: str, unread: int) -> Consequence:
    if not unread:
        return warning("time-after-records", f"the time is in the future, so group {name} is set to the end")
    message = f"the time is in the future, so group {name} skips up to {counted(unread, 'unread record')}"
    advice = "correct the time, or skip all records with --to-latest"
    return warning("time-in-future", message, advice, group=name, unread=unread)


def with_removal(change: Change, step: Step, state: Mapping[str, Any]) -> tuple[Change, Step]:
    """Return the change and the step of a reset that first removes the members. Members come and go, so the group's
    state does not make the plan stale."""
    offsets = (change.before or {})["offsets"]
    members = f"remove {counted(len(state['members']), 'member')} and " if state["members"] else ""
    arguments = {**step.arguments, "remove_members": True, "before": offsets}
    step = step._replace(sentence=members + step.sentence, arguments=arguments)
    return change._replace(before={"offsets": offsets}), step


class ResetScope(NamedTuple):
    """What is meant: groups, and topics with some of their partitions; None: those the groups have positions in.
    `matched`: further partitions of each group, which patterns of topics have selected."""

    names: tuple[str, ...]
    topics: tuple[tuple[str, tuple[int, ...] | None], ...] | None = None
    skip_live: bool = False
    matched: Mapping[str, Sequence[TopicPartition]] = MappingProxyType({})


def prepare(
    cluster: Cluster,
    scope: ResetScope,
    target: ResetTarget,
    filed: Mapping[str, Mapping[TopicPartition, int]],
    deadline: Deadline,
) -> ResetGroups:
    """Look up what the plan of a reset depends on. Raises OperationFailed for a topic that does not exist, UsageError
    for a partition that it does not have."""
    filled: list[TopicPartition] = []
    if target.to is ResetTo.FILE:
        asked = list(dict.fromkeys(at for offsets in filed.values() for at in offsets))
        there = _existing(cluster, asked, deadline)
        for at in asked:
            if at not in there:
                raise NotFound(f"partition {place_text(at)} in the offsets file does not exist")
        places = tuple(asked)
        of_group = {name: list(offsets) for name, offsets in filed.items()}
    elif scope.topics is not None:
        places = tuple(_partitions(cluster, scope.topics, deadline))
        further = sorted({at for partitions in scope.matched.values() for at in partitions} - {*places})
        there = places + _existing(cluster, further, deadline)
        of_group = {name: sorted({*places, *scope.matched.get(name, ())}) for name in scope.names}
    else:
        seen = group_states(cluster, scope.names, deadline)
        of_group = {name: list(positions(state)) for name, state in seen.states.items()}
        asked = list(dict.fromkeys(at for partitions in of_group.values() for at in partitions))
        places = there = tuple(_existing(cluster, asked, deadline))
        if target.to not in (ResetTo.CURRENT, ResetTo.SHIFT):
            filled = _filled_without_offset(cluster, of_group.values(), deadline)
    held = ranges(cluster, there, False, deadline) if there else {}
    times: dict[TopicPartition, int] = {}
    if target.to is ResetTo.TIME and there:
        from logctl.client.consuming.time_search import offsets_at_time

        times = offsets_at_time(cluster, there, target.value, deadline)
    meant = None if scope.topics is None else places
    readable = {name: [at for at in partitions if at in held] for name, partitions in of_group.items()}
    pending = pending_offsets(cluster, readable, deadline)
    return ResetGroups(
        scope.names,
        target,
        meant,
        held,
        times,
        filed,
        scope.skip_live,
        pending=pending,
        matched=scope.matched,
        filled=filled,
    )


def _filled_without_offset(
    cluster: Cluster, committed: Iterable[Sequence[TopicPartition]], deadline: Deadline
) -> list[TopicPartition]:
    """Return the partitions with records in which a group has no offset, although it has one in the same topic."""
    numbers = by_topic(cluster.leaders)
    lacking: set[TopicPartition] = set()
    for places in committed:
        lacking |= {(topic, number) for topic in by_topic(places) for number in numbers.get(topic, ())} - set(places)
    if not lacking:
        return []
    offsets = edges(cluster, by_topic(lacking), deadline)
    return [at for at in sorted(lacking) if offsets.first.at(*at) != offsets.end.at(*at)]


def _existing(cluster: Cluster, places: Sequence[TopicPartition], deadline: Deadline) -> tuple[TopicPartition, ...]:
    if not places:
        return ()
    topics = cluster.refresh(deadline, sorted({topic for topic, _ in places})).topics
    there = {(topic.name, entry.partition_index) for topic in topics for entry in topic.partitions}
    return tuple(at for at in places if at in there)


class UnknownPartition(UsageError):
    """The topic has no partition with the given number."""


def _partitions(
    cluster: Cluster, topics: Iterable[tuple[str, tuple[int, ...] | None]], deadline: Deadline
) -> Iterable[TopicPartition]:
    """Return every partition meant, each once. `:0,1` of topics that a group never read counts too."""
    wanted = list(topics)
    seen = cluster.refresh(deadline, [name for name, _ in wanted]).topics
    for topic in seen:
        if topic.error_code == errors.TOPIC_AUTHORIZATION_FAILED:
            raise refusal(f"cannot describe topic {topic.name}", topic.error_code)
    counts = {topic.name: len(topic.partitions) for topic in seen}
    missing = [name for name, _ in wanted if not counts.get(name)]
    if missing:
        raise unknown_topics(missing, [topic.name for topic in cluster.refresh(deadline, None).topics])
    partitions: dict[TopicPartition, None] = {}
    for name, numbers in wanted:
        for number in range(counts[name]) if numbers is None else numbers:
            if number >= counts[name]:
                raise UnknownPartition(
                    f"topic {name} has partitions 0 to {counts[name] - 1}; {number} is not one of them"
                )
            partitions[name, number] = None
    return partitions
