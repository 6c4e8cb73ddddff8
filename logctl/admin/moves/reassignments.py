"""Reassignments (KIP-455) and partitions as plans observe them.

A partition that moves has the replicas of before and of after at once. What is looked at as `replicas orders:3` are the
brokers that held it before the move until the move is over, and those of after then: never something in between.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final, NamedTuple, NotRequired, TypedDict

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import DISPLACED, IN_PROGRESS, ObservedStates, Resource, State
from logctl.admin.contexts.session import Session
from logctl.admin.partitions.partitions import parse_place, partitions_now, place_text
from logctl.client.admin.partitions import under_way
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster, PartitionReassignment
from logctl.common.errors import OperationFailed

MOVES: Final = Resource("moves", "all")


class WaveOptions(TypedDict, total=False):
    allowed: list[str]  # the gates that only warn
    rolls_back: bool  # running reassignments of the partitions are taken back
    checks_room: bool
    elects: bool
    throttle: Mapping[str, Any]  # as `ThrottleClaim.for_waves`


class MoveArguments(WaveOptions):
    partitions: list[list[Any]]  # [topic, partition, brokers]
    later: NotRequired[list[int]]  # the bytes of later waves: in all, and on the busiest brokers
    request: NotRequired[str]  # see continuation.py
    hands_over: NotRequired[bool]  # the command does not wait, so no later step could restore a setting
    undoes: NotRequired[str]  # the id of the plan whose moves are taken back
    drains: NotRequired[list[int]]  # the brokers that must be empty at the plan's end
    factor_topics: NotRequired[list[str]]  # the topics whose new replication factor was asked for
    rates_ms: NotRequired[int]  # the period of the rates that the plan balances, for its preview


class TargetReplicas(NamedTuple):
    """Where a partition shall be, the preferred leader first. `origin`: where it was when that was planned, if known.
    `log_dirs`: the directory of each replica, or "any"."""

    place: TopicPartition
    replicas: tuple[int, ...]
    origin: tuple[int, ...] = ()
    log_dirs: tuple[str, ...] = ()


def move_state(move: PartitionReassignment) -> State:
    return {"adding": sorted(move.adding), "removing": sorted(move.removing)}


def held(place: TopicPartition) -> Resource:
    return Resource("replicas", place_text(place))


class MoveCancelled(OperationFailed):
    """Another client has cancelled the reassignment of a partition."""

    is_withdrawn = True


def arguments_of(targets: Iterable[TargetReplicas]) -> MoveArguments:
    """Return the arguments of a step that moves replicas."""
    return {"partitions": [[*target.place, list(target.replicas)] for target in targets]}


def targets_in(arguments: Mapping[str, Any]) -> dict[TopicPartition, tuple[int, ...]]:
    return {(str(topic), int(number)): tuple(map(int, ids)) for topic, number, ids in arguments["partitions"]}


def deleted_partitions(cluster: Cluster, places: Collection[TopicPartition], deadline: Deadline) -> set[TopicPartition]:
    """Return those of the partitions that no longer exist."""
    existing, failures = partitions_now(cluster, places, deadline) if places else ({}, {})
    return {place for place in places if place not in existing and place_text(place) not in failures}


def observe_moves(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read all moves under way, as {"orders:3": {"adding": [..], "removing": [..]}}."""
    found = {
        place_text(place): move_state(move)
        for place, move in under_way(session.cluster, None, session.deadline).items()
    }
    return ObservedStates(dict.fromkeys(names, found), {})


def observe_replicas(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read each partition ('orders:3') as {"brokers": [...]}, sorted: those that hold it, while it moves those of
    before. A partition that does not move also has its "replicas" in their order, and DISPLACED if its preferred leader
    is in sync but does not lead."""
    places = [parse_place(name) for name in names]
    moving = under_way(session.cluster, places, session.deadline)
    found, failures = partitions_now(session.cluster, places, session.deadline)
    states: dict[str, State] = {
        place_text(place): {"brokers": sorted(one.replicas), "replicas": list(one.replicas)}
        | ({DISPLACED: True} if {*one.replicas[:1]}.intersection(one.isr) - {one.leader} else {})
        for place, one in found.items()
    }
    for place, one in moving.items():
        states[place_text(place)] = {"brokers": sorted(set(one.replicas).difference(one.adding)), IN_PROGRESS: True}
    return ObservedStates(states, failures)


MOVES_KIND: Final = ResourceKind("moves", observe=observe_moves)
