"""The requests about reassignments (KIP-455), and partitions as plans observe them.

A partition that moves has the replicas of before and of after at once. What is looked at as `replicas orders:3` are the
brokers that held it before the move until the move is over, and those of after then: never something in between.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.changes.snapshot import IN_PROGRESS, ObservedStates, Partition, Resource, State, topics_of
from logctl.admin.topics.partitions import parse_place, place_text
from logctl.client.capabilities import need
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import LogctlError, OperationFailed
from logctl.wire import errors

MOVES: Final = Resource("moves", "all")


class TargetReplicas(NamedTuple):
    """Where a partition shall be, the preferred leader first. `origin`: where it was when that was planned, if known.
    `log_dirs`: the directory of each replica, or "any"."""

    place: TopicPartition
    replicas: tuple[int, ...]
    origin: tuple[int, ...] = ()
    log_dirs: tuple[str, ...] = ()


class RunningReassignment(NamedTuple):
    """`replicas`: those of before and of after."""

    replicas: frozenset[int]
    adding: frozenset[int]
    removing: frozenset[int]

    def state(self) -> State:
        return {"adding": sorted(self.adding), "removing": sorted(self.removing)}


def held(place: TopicPartition) -> Resource:
    return Resource("replicas", place_text(place))


class MoveCancelled(OperationFailed):
    """Another client has cancelled the reassignment of a partition."""


def arguments_of(targets: Iterable[TargetReplicas]) -> dict[str, Any]:
    """Of a step that moves replicas."""
    return {"partitions": [[*target.place, list(target.replicas)] for target in targets]}


def targets_in(arguments: Mapping[str, Any]) -> dict[TopicPartition, tuple[int, ...]]:
    return {(str(topic), int(number)): tuple(map(int, ids)) for topic, number, ids in arguments["partitions"]}


def under_way(
    cluster: Cluster, places: Iterable[TopicPartition] | None, deadline: Deadline
) -> dict[TopicPartition, RunningReassignment]:
    """Each of these partitions (None: of all) that moves."""
    from logctl.wire.messages.list_partition_reassignments import (
        ListPartitionReassignmentsRequest,
        ListPartitionReassignmentsTopics,
    )

    need(cluster, "ListPartitionReassignments", deadline)
    topics = [ListPartitionReassignmentsTopics(name, numbers) for name, numbers in by_topic(places or ()).items()]
    timeout_ms = deadline.left_ms
    request = ListPartitionReassignmentsRequest(timeout_ms=timeout_ms, topics=None if places is None else topics)
    response = cluster.ask(request, deadline)
    if response.error_code:
        raise refusal("cannot list the running reassignments", response.error_code, response.error_message)
    return {
        (topic.name, one.partition_index): RunningReassignment(
            frozenset(one.replicas), frozenset(one.adding_replicas), frozenset(one.removing_replicas)
        )
        for topic in response.topics
        for one in topic.partitions
    }


def reassign(
    cluster: Cluster, targets: Mapping[TopicPartition, Sequence[int] | None], deadline: Deadline
) -> dict[TopicPartition, LogctlError | None]:
    """Start reassignments, or cancel them with None. Returns the refusal of each partition, or None."""
    return _alter(cluster, targets, deadline)[0]


def cancel_reassignments(
    cluster: Cluster, places: Iterable[TopicPartition], deadline: Deadline
) -> tuple[dict[TopicPartition, LogctlError | None], set[TopicPartition]]:
    """Returns the refusal of each partition or None, and the partitions whose reassignment had already ended."""
    return _alter(cluster, dict.fromkeys(places), deadline)


def _alter(
    cluster: Cluster, targets: Mapping[TopicPartition, Sequence[int] | None], deadline: Deadline
) -> tuple[dict[TopicPartition, LogctlError | None], set[TopicPartition]]:
    from logctl.wire.messages.alter_partition_reassignments import (
        AlterPartitionReassignmentsRequest,
        ReassignablePartition,
        ReassignableTopic,
    )

    topics: dict[str, list[ReassignablePartition]] = {}
    for (topic, number), replicas in targets.items():
        topics.setdefault(topic, []).append(ReassignablePartition(number, None if replicas is None else list(replicas)))
    request = AlterPartitionReassignmentsRequest(
        timeout_ms=deadline.left_ms,
        topics=[ReassignableTopic(name, partitions) for name, partitions in topics.items()],
    )
    response = cluster.ask(request, deadline)
    if response.error_code:
        refused = refusal("cannot move replicas", response.error_code, response.error_message)
        return dict.fromkeys(targets, refused), set()
    results = {(topic.name, one.partition_index): one for topic in response.responses for one in topic.partitions}
    ended = {place for place, result in results.items() if result.error_code == errors.NO_REASSIGNMENT_IN_PROGRESS}
    return {place: _outcome(place, results.get(place), cancels=ids is None) for place, ids in targets.items()}, ended


def _outcome(place: TopicPartition, result: Any, *, cancels: bool) -> LogctlError | None:
    if result is None:
        return OperationFailed(f"the cluster reported no result for the reassignment request for {place_text(place)}")
    if result.error_code in (errors.NONE, errors.NO_REASSIGNMENT_IN_PROGRESS):  # it has ended meanwhile
        return None
    verb = "cancel the reassignment of" if cancels else "move"
    return refusal(f"cannot {verb} {place_text(place)}", result.error_code, result.error_message)


def partitions_now(
    cluster: Cluster, places: Iterable[TopicPartition], deadline: Deadline
) -> tuple[dict[TopicPartition, Partition], dict[str, LogctlError]]:
    """Those of the partitions that exist, and why others could not be looked at, by name."""
    wanted = dict.fromkeys(places)
    topics, failures = topics_of(cluster, cluster.refresh(deadline, by_topic(wanted)))
    every = {(name, one.number): one for name, topic in topics.items() for one in topic.partitions}
    return (
        {place: every[place] for place in wanted if place in every},
        {place_text(place): failures[place[0]] for place in wanted if place[0] in failures},
    )


def observe_moves(cluster: Cluster, names: tuple[str, ...], deadline: Deadline) -> ObservedStates:
    """All moves under way, as {"orders:3": {"adding": [..], "removing": [..]}}."""
    found = {place_text(place): one.state() for place, one in under_way(cluster, None, deadline).items()}
    return ObservedStates(dict.fromkeys(names, found), {})


def observe_replicas(cluster: Cluster, names: tuple[str, ...], deadline: Deadline) -> ObservedStates:
    """Each partition ('orders:3') as {"brokers": [...]}, sorted: those that hold it, while it moves those of before."""
    places = [parse_place(name) for name in names]
    moving = under_way(cluster, places, deadline)
    found, failures = partitions_now(cluster, places, deadline)
    states: dict[str, State] = {place_text(place): {"brokers": sorted(one.replicas)} for place, one in found.items()}
    for place, one in moving.items():
        states[place_text(place)] = {"brokers": sorted(one.replicas - one.adding), IN_PROGRESS: True}
    return ObservedStates(states, failures)
