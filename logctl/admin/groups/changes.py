"""Changes of groups: their observed state, and the actions: set committed offsets, delete them, delete a group.

The state of a group, as plans see it: its type, its state, its members, what is read and subscribed to, and `offsets`:
`topic-partition` -> the next offset to read. Setting an offset and deleting it are one action, so that every change of
offsets can be undone by the same action: with the offset before, or None where there was none. A state and a
step have `metadata` and `leader_epochs` under the same keys, for the commits that have them.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, NotRequired, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.effect import Effect, StepContext, on_each
from logctl.admin.changes.operation import Change, Plan, Risk, Step
from logctl.admin.changes.preview_tables import deleted_groups
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, State
from logctl.admin.contexts.session import Session
from logctl.admin.groups.committed import key, offsets_by_key
from logctl.admin.groups.groups import owners_of
from logctl.admin.groups.stored_offsets import StoredOffsets, positions_of
from logctl.client.admin.group_kinds import SHARE, Group
from logctl.client.admin.groups import delete_group, describe
from logctl.client.admin.offsets import alter_offsets, delete_offsets
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster

Offsets = Mapping[TopicPartition, int | None]
"""TopicPartition -> offset, None for no position."""


class GroupArguments(TypedDict):
    group: str


class SetOffsetsArguments(GroupArguments):
    type: NotRequired[str | None]
    offsets: list[list[Any]]  # [topic, partition, offset]; None deletes the offset
    remove_members: NotRequired[bool]
    before: NotRequired[Mapping[str, int]]  # with remove_members
    metadata: NotRequired[Mapping[str, str] | None]  # None: withheld from a shared journal
    leader_epochs: NotRequired[Mapping[str, list[Any]]]  # [leader epoch, topic id]


def observe_groups(session: Session, names: tuple[str, ...]) -> ObservedStates:
    return group_states(session.cluster, names, session.deadline)


def group_states(cluster: Cluster, names: tuple[str, ...], deadline: Deadline) -> ObservedStates:
    """Read the state of each group. A group that does not exist has neither a state nor a failure."""
    coordinators = Coordinators(cluster)
    described = describe(coordinators, dict.fromkeys(names), deadline)
    failures = dict(described.failures)
    positions = positions_of(coordinators, described.groups, failures, deadline)
    if unidentified := {topic for topics in positions.values() for topic in topics} - cluster.topic_ids.keys():
        cluster.lookup(deadline, sorted(unidentified))
    states: dict[str, State] = {
        name: _state(group, positions[name], cluster.topic_ids)
        for name, group in described.groups.items()
        if name in positions
    }
    return ObservedStates(states, failures)


def _state(group: Group, topics: StoredOffsets, topic_ids: Mapping[str, bytes]) -> dict[str, Any]:
    state: dict[str, Any] = {
        "type": group.kind,
        "state": group.state,
        "members": [member.sentence for member in group.members],
        "reads": {key(at): member.sentence for at, member in owners_of(group).items()},
        "offsets": offsets_by_key(topics),
    }
    for topic, commits in topics.items():
        for commit in commits:
            name = key((topic, commit.partition))
            if commit.metadata:
                state.setdefault("metadata", {})[name] = commit.metadata
            if commit.leader_epoch >= 0 and group.kind != SHARE and any(topic_ids.get(topic, b"")):
                state.setdefault("leader_epochs", {})[name] = [commit.leader_epoch, topic_ids[topic].hex()]
    return state


# -- the actions -------------------------------------------------------------------------------------------------------


def _offset_effects(arguments: SetOffsetsArguments, context: StepContext) -> Iterator[Effect]:
    """Yield the effect on the group. The return of a deleted group, whose step has the group's type, is harmless."""
    group = Resource("group", arguments["group"])
    if any(offset is None for *_, offset in arguments["offsets"]):
        yield Effect(Risk.DESTRUCTIVE, resource=group, deletes=True)
    elif context.before.get(group, {}) is not None:
        yield Effect(Risk.DISRUPTIVE, resource=group)
    elif not arguments.get("type"):
        yield Effect(Risk.DISRUPTIVE)


def _has_only_advanced(step: Step, change: Change, seen: State) -> bool:
    """Return whether the step removes the group's members, and no offset has gone back since the plan was made. Those
    members keep committing while the operator reads the preview."""
    if not (step.arguments.get("remove_members") and change.before and seen):
        return False
    return all(seen["offsets"].get(name, -1) >= offset for name, offset in change.before["offsets"].items())


def without_new_offsets(undo: Plan, snapshot: Snapshot) -> Plan:
    """Return the undo that expects no offset in the partitions that had none before the change. A reset does not list
    those partitions in its earlier state."""

    def completed(change: Change) -> Change:
        resource, now, wanted = change
        if resource.kind != "group" or not (now and wanted and "offsets" in wanted):
            return change
        return change._replace(after={**wanted, "offsets": dict.fromkeys(now.get("offsets", ())) | wanted["offsets"]})

    return undo._replace(changes=tuple(map(completed, undo.changes)))


@action(
    "group.set_offsets",
    _offset_effects,
    words="set offsets",
    is_restorable=True,
    harms_clients=True,
    tolerates=_has_only_advanced,
    tabled_as="offsets",
)
def set_offsets(session: Session, arguments: SetOffsetsArguments, dry: bool) -> dict[Any, Any]:
    """Set a group's offsets, and delete those that are None. For `remove_members`, see `live_reset.py`. Kafka has no
    dry run for these requests."""
    cluster, deadline = session.cluster, session.deadline
    if dry:
        return {}
    group = arguments["group"]
    offsets = {(topic, number): offset for topic, number, offset in arguments["offsets"]}
    set_to = {at: offset for at, offset in offsets.items() if offset is not None}
    forgotten = [at for at, offset in offsets.items() if offset is None]
    coordinators = Coordinators(cluster)
    error = None
    if set_to:
        cluster.refresh(deadline, sorted({topic for topic, _ in set_to}))
        if arguments.get("remove_members"):
            from logctl.admin.groups.live_reset import reset_live_group

            return reset_live_group(coordinators, group, arguments["before"], set_to, deadline)
        details = {at: _metadata_and_epoch(cluster, arguments, at) for at in set_to}
        error = alter_offsets(coordinators, group, arguments.get("type"), set_to, deadline, details)
    if forgotten and error is None:
        error = delete_offsets(coordinators, group, arguments.get("type"), forgotten, deadline)
    return {Resource("group", group): error}


def _metadata_and_epoch(cluster: Cluster, arguments: SetOffsetsArguments, at: TopicPartition) -> tuple[str, int]:
    """Return what to commit with an offset. A leader epoch is invalid in a topic that was created again."""
    epoch, topic_id = arguments.get("leader_epochs", {}).get(key(at), (-1, ""))
    is_same_topic = cluster.topic_ids.get(at[0], b"").hex() == topic_id
    return (arguments.get("metadata") or {}).get(key(at), ""), epoch if is_same_topic else -1


@action(
    "group.delete",
    on_each("group", "group", Risk.DESTRUCTIVE, deletes=True),
    apis=("DeleteGroups",),
    summary=lambda plan: (f"delete {len(plan.steps)} groups", deleted_groups(plan)),
)
def delete(session: Session, arguments: GroupArguments, dry: bool) -> dict[Any, Any]:
    """Delete the group. Kafka has no dry run for this request."""
    if dry:
        return {}
    group = arguments["group"]
    return {Resource("group", group): delete_group(Coordinators(session.cluster), group, session.deadline)}
