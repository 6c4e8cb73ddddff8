"""Operations on groups: copy committed offsets, delete them, delete a group. (Resetting: `reset`.)

Members of a group keep their positions in memory and would not notice changed offsets, so each operation requires an
empty group, and its refusal names the members.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.matched_topics import match_topics
from logctl.admin.changes.operation import Change, Plan, Step, Undo
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.admin.groups.changes import GroupArguments, SetOffsetsArguments, delete, set_offsets
from logctl.admin.groups.committed import key, place
from logctl.admin.groups.groups import group_names, unknown_group
from logctl.admin.listings.wording import join_names
from logctl.admin.partitions.partitions import place_text
from logctl.client.admin.group_kinds import IDLE_STATES, SHARE
from logctl.client.names import matching_hint, or_near, refuse_patterns
from logctl.client.positions import TopicPartition
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.patterns import is_pattern

_NAMED = 8
"""So many partitions a sentence names; the others are in the list of changes."""


def group_resource(name: str) -> Resource:
    return Resource("group", name)


def state_of_group(snapshot: Snapshot, name: str) -> State:
    """Return the group as it was observed; None when it does not exist. Raises what kept it from being observed."""
    snapshot.raise_failure(name)
    return snapshot.states.get(group_resource(name))


def is_live(state: State) -> bool:
    return state is not None and state["state"].lower() not in IDLE_STATES


def live_group(name: str, state: Mapping[str, Any]) -> OperationFailed:
    """Return the refusal for a group that has members."""
    members = list(dict.fromkeys(state["members"]))
    shown = join_names(members, 5)
    suffix = f"; its members: {shown}" if shown else ""
    return OperationFailed(
        f"group {name} is {state['state']}, and must be empty{suffix}",
        f"stop the group's consumers, or remove dead members with {Command(t'group remove-members {name} --all')}",
    )


def positions(state: State) -> dict[TopicPartition, int]:
    """Return the offsets of a state, by place."""
    return {} if state is None else {place(name): offset for name, offset in state["offsets"].items()}


def plan_offset_change(
    group: str, state: State, offsets: Mapping[TopicPartition, int], sentence: str, source: State = None
) -> tuple[Change, Step]:
    """Return the change and the step that put a group at `offsets`, with its undo. `source`: the copied group."""
    resource = group_resource(group)
    current = positions(state)
    kind = None if state is None else state["type"]
    before = None
    if state is not None:
        held = {key(at): current[at] for at in offsets if at in current}
        before = {"state": state["state"], "offsets": held}
    change = Change(resource, before, {"offsets": {key(at): offset for at, offset in offsets.items()}})
    back = Undo(
        delete.name, f"delete group {group}, which did not exist before logctl set its offsets",
        GroupArguments(group=group),
    )  # fmt: skip
    if state is not None:
        arguments = _arguments(group, kind, {at: current.get(at) for at in offsets}, state)
        restore = f"restore the offsets that group {group} had before they were changed"
        back = Undo(set_offsets.name, restore, arguments)
    step = Step(
        set_offsets.name, sentence, _arguments(group, kind, offsets, source), about=(resource,),
        undo=None if kind == SHARE else back,
    )  # fmt: skip
    return change, step


def _arguments(
    group: str, kind: str | None, offsets: Mapping[TopicPartition, int | None], source: State = None
) -> SetOffsetsArguments:
    """Return the arguments that commit the offsets with the metadata and leader epochs that they have in `source`."""
    arguments: SetOffsetsArguments = {
        "group": group,
        "type": kind,
        "offsets": [[topic, number, offset] for (topic, number), offset in offsets.items()],
    }
    for field in ("metadata", "leader_epochs"):
        held = (source or {}).get(field, {})
        if kept := {name: held[name] for name in map(key, offsets) if name in held}:
            arguments[field] = kept
    return arguments


def moves_text(current: Mapping[TopicPartition, int], offsets: Mapping[TopicPartition, int]) -> str:
    """Format the first few offset changes: 'orders:0 5 -> 0 (-5), orders:1 no offset -> 0'."""
    parts = []
    for at, offset in offsets.items():
        if at in current:
            parts.append(f"{place_text(at)} {current[at]} -> {offset} ({offset - current[at]:+})")
        else:
            parts.append(f"{place_text(at)} no offset -> {offset}")
    return join_names(parts, _NAMED)


# -- copying -----------------------------------------------------------------------------------------------------------


class CloneOffsets(NamedTuple):
    """Put `target` where `source` is, in all of its topics, or in `topics` and those that match `patterns`. `existing`:
    the groups there are, for suggestions."""

    source: str
    target: str
    topics: tuple[str, ...] = ()
    existing: tuple[str, ...] = ()
    patterns: tuple[str, ...] = ()

    def check(self) -> None:
        """Raise UsageError if a topic name is a pattern, or the source and the target are the same group."""
        refuse_patterns(self.topics, "--topics-matching")
        if self.source == self.target:
            raise UsageError("cannot copy committed offsets: the source group and the target group are the same")

    def resolve(self, session: Session) -> CloneOffsets:
        """Return the operation with the names of the existing groups, for suggestions."""
        return self._replace(existing=group_names(session.cluster, session.deadline))

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(group_resource(self.source), group_resource(self.target)))

    def plan(self, snapshot: Snapshot) -> Plan:
        title = f"copy the committed offsets of group {self.source} to group {self.target}"
        source, target = state_of_group(snapshot, self.source), state_of_group(snapshot, self.target)
        if source is None:
            raise unknown_group(self.source, self.existing)
        if target is not None and is_live(target):
            raise live_group(self.target, target)
        if SHARE in (source["type"], target["type"] if target is not None else ""):
            raise OperationFailed(
                "the offsets of share groups cannot be copied",
                f"run {Command('group reset')} to set a share group's offsets",
            )
        held = positions(source)
        topics = {topic for topic, _ in held}
        named = [topic for topic in self.topics if topic in topics]
        names, _, warnings = match_topics(self.patterns, topics, named=named, owner=f"group {self.source}")
        if self.topics or self.patterns:
            held = {at: offset for at, offset in held.items() if at[0] in names}
        if not held:
            hint = f"run {Command('group lag')} to list committed offsets"
            raise OperationFailed(f"group {self.source} has no committed offsets to copy", hint)
        current = positions(target)
        differing = dict(source.get("metadata", {}).items() ^ (target or {}).get("metadata", {}).items())
        new = {at: offset for at, offset in held.items() if current.get(at) != offset or key(at) in differing}
        if not new:
            note = f"group {self.target} already has the committed offsets of {self.source}"
            return Plan(title, notes=(note,), consequences=warnings)
        sentence = f"set group {self.target} to the offsets of group {self.source}: {moves_text(current, new)}"
        change, step = plan_offset_change(self.target, target, new, sentence, source)
        if is_live(source):
            message = f"group {self.source} is {source['state']}: its offsets may advance after they are copied"
            warnings += (warning("source-group-running", message, group=self.source),)
        wants = SnapshotRequest(resources=(group_resource(self.target),))
        return Plan(title, changes=(change,), steps=(step,), consequences=warnings, wants=wants)


# -- forgetting --------------------------------------------------------------------------------------------------------


class DeleteOffsets(NamedTuple):
    """Delete a group's committed offsets in these topics (partitions None: all of them) and in the topics that match
    `patterns`; with neither, in all topics. `existing`: the groups there are, for suggestions."""

    group: str
    scope: tuple[tuple[str, tuple[int, ...] | None], ...] = ()
    existing: tuple[str, ...] = ()
    if_exists: bool = False
    patterns: tuple[str, ...] = ()

    def check(self) -> None:
        """Accept any scope."""

    def resolve(self, session: Session) -> DeleteOffsets:
        """Return the operation with the names of the existing groups, for suggestions."""
        return self._replace(existing=group_names(session.cluster, session.deadline))

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(group_resource(self.group),))

    def plan(self, snapshot: Snapshot) -> Plan:
        title = f"delete committed offsets of group {self.group}"
        state = state_of_group(snapshot, self.group)
        if state is None:
            if self.if_exists:
                return Plan(title, notes=(f"group {self.group} does not exist",))
            raise unknown_group(self.group, self.existing)
        current = positions(state)
        topics, missing_ok = {topic for topic, _ in current}, self.if_exists or bool(self.scope)
        names, _, warnings = match_topics(self.patterns, topics, missing_ok=missing_ok, owner=f"group {self.group}")
        gone = [at for at in current if at[0] in names or self._includes(at)]
        read = [at for at in gone if key(at) in state["reads"]]
        if read:
            reader = state["reads"][key(read[0])]
            raise OperationFailed(
                f"group {self.group} reads partition {place_text(read[0])} ({reader}), so the partition's "
                "committed offset cannot be deleted",
                "stop the group's consumers, then repeat the command",
            )
        notes = tuple(self._absent(current))
        if not gone:
            notes = notes or (f"group {self.group} has no committed offsets{' in matching topics' * bool(current)}",)
            return Plan(title, notes=notes, consequences=warnings)
        kind = state["type"]
        if kind == SHARE:
            self._check_whole_topics(current, gone)
        resource = group_resource(self.group)
        change = Change(
            resource,
            {"offsets": {key(at): current[at] for at in gone}},
            {"offsets": {key(at): None for at in gone}},
        )
        undo = Undo(
            set_offsets.name, f"restore the deleted offsets of group {self.group}",
            _arguments(self.group, kind, {at: current[at] for at in gone}, state),
        )  # fmt: skip
        partitions = join_names(map(place_text, gone), _NAMED)
        step = Step(
            set_offsets.name, f"delete the committed offsets of group {self.group} in {partitions}",
            _arguments(self.group, kind, dict.fromkeys(gone)), about=(resource,),
            undo=None if kind == SHARE else undo,
        )  # fmt: skip
        return Plan(title, changes=(change,), steps=(step,), notes=notes, consequences=warnings, wants=self.wants())

    def _includes(self, at: TopicPartition) -> bool:
        return not (self.scope or self.patterns) or any(
            at[0] == topic and (numbers is None or at[1] in numbers) for topic, numbers in self.scope
        )

    def _absent(self, current: Mapping[TopicPartition, int]) -> Iterable[str]:
        topics = {at[0] for at in current}
        for topic, numbers in self.scope:
            if is_pattern(topic):
                yield f"{topic} selects nothing: {matching_hint(topic, '--topics-matching')}"
            elif numbers is None and topic not in topics:
                yield or_near(f"group {self.group} has no committed offset in topic {topic}", [topic], topics)
            for number in numbers or ():
                if (topic, number) not in current:
                    yield f"group {self.group} has no committed offset in partition {topic}:{number}"

    def _check_whole_topics(self, current: Mapping[TopicPartition, int], gone: Sequence[TopicPartition]) -> None:
        for topic in {at[0] for at in gone}:
            if any(at[0] == topic and at not in gone for at in current):
                raise OperationFailed(
                    f"a share group's offsets can only be deleted for a whole topic: name {topic} without partitions"
                )


# -- deleting ----------------------------------------------------------------------------------------------------------


class DeleteGroups(NamedTuple):
    """Delete groups with their positions. With `if_exists` those that do not exist are no mistake. `existing`: the
    groups there are, for suggestions. `skip_live`: groups with members are kept with a warning, instead of refused.
    `consequences`: about groups that the selection has left out."""

    names: tuple[str, ...]
    if_exists: bool = False
    existing: tuple[str, ...] = ()
    skip_live: bool = False
    consequences: tuple[Consequence, ...] = ()

    def check(self) -> None:
        """Accept any group name."""

    def resolve(self, session: Session) -> DeleteGroups:
        """Return the operation with the names of the existing groups, for suggestions."""
        return self._replace(existing=group_names(session.cluster, session.deadline))

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=tuple(map(group_resource, self.names)))

    def plan(self, snapshot: Snapshot) -> Plan:
        live = [name for name in self.names if self.skip_live and is_live(state_of_group(snapshot, name))]
        names = [name for name in self.names if name not in live]
        kept = (kept_groups("with members", live),) if live else ()
        title = "delete " + (f"group {names[0]}" if len(names) == 1 else f"{len(names)} groups")
        changes, steps = [], []
        notes = ["no group can be deleted"] if self.skip_live and not names else []
        for name in names:
            state = state_of_group(snapshot, name)
            if state is None:
                if not self.if_exists:
                    raise unknown_group(name, self.existing)
                notes.append(f"group {name} does not exist")
                continue
            if is_live(state):
                raise live_group(name, state)
            brief = {"type": state["type"], "state": state["state"], "offsets": dict(state["offsets"])}
            changes.append(Change(group_resource(name), brief, None))
            steps.append(_deletion(name, state))
        return Plan(
            title,
            changes=tuple(changes),
            steps=tuple(steps),
            notes=tuple(notes),
            consequences=(*self.consequences, *kept),
            wants=self.wants(),
        )


def kept_groups(which: str, names: Collection[str]) -> Consequence:
    """Return the warning that a deletion leaves these groups out. `which` describes them."""
    return warning(
        "groups-not-deleted", f"groups {which} are not deleted: {join_names(names, _NAMED)}", groups=[*names]
    )


def _deletion(name: str, state: Mapping[str, Any]) -> Step:
    held = positions(state)
    undo = None
    if held and state["type"] != SHARE:
        arguments = _arguments(name, state["type"], held, state)
        undo = Undo(set_offsets.name, f"create group {name} again with its offsets", arguments)
    what = f"its {len(held)} committed offsets" if len(held) != 1 else "its committed offset"
    sentence = f"delete {state['type']} group {name} and {what}"
    return Step(delete.name, sentence, GroupArguments(group=name), about=(group_resource(name),), undo=undo)
