"""Cancelling reassignments: the partitions keep the replicas that they had before (KIP-455).

A running reassignment is looked at as `move orders:3`; it does not exist once it has ended.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, State, Wants
from logctl.admin.cluster.capabilities import need
from logctl.admin.cluster.deadline import Deadline
from logctl.admin.cluster.routing import Cluster, refusal
from logctl.admin.moves.held import HeldPartition, every_partition
from logctl.admin.moves.reassignments import MOVES, TargetReplicas, arguments_of, under_way
from logctl.admin.topics.partitions import parse_place, place_text
from logctl.admin.wording import counted
from logctl.errors import LogctlError, OperationFailed, UsageError
from logctl.wire import errors


class CancelMoves(NamedTuple):
    """Cancel the reassignments of these partitions (by topic; None: all of a topic), or with `places` None of all."""

    places: Mapping[str, tuple[int, ...] | None] | None = None

    def check(self) -> None:
        """Raises UsageError."""
        if self.places is not None and not self.places:
            raise UsageError("no partition was named", "name TOPIC or TOPIC:PARTITION, or --all")

    def wants(self) -> Wants:
        return Wants(None if self.places is None else tuple(self.places), near=True, looks=(MOVES,))

    def plan(self, snapshot: Snapshot) -> Plan:
        for failure in snapshot.failures.values():
            raise failure
        moving = snapshot.states.get(MOVES) or {}
        chosen = [
            one
            for one in every_partition(snapshot, moving)
            if place_text(one.place) in moving and self._means(one.place[0], one.place[1])
        ]
        if not chosen:
            return Plan("cancel reassignments", notes=("none of them is being moved",), cluster_id=snapshot.cluster_id)
        changes = tuple(Change(_move(one), dict(moving[place_text(one.place)]), None) for one in chosen)
        looks = tuple(change.resource for change in changes)
        title = f"cancel {counted(len(chosen), 'reassignment')}"
        return Plan(title, changes, (_step(chosen),), (), (), snapshot.cluster_id, Wants(looks=looks))

    def _means(self, topic: str, number: int) -> bool:
        if self.places is None:
            return True
        numbers = self.places.get(topic, ())
        return numbers is None or number in numbers


def _move(one: HeldPartition) -> Resource:
    return Resource("move", place_text(one.place))


def _step(chosen: list[HeldPartition]) -> Step:
    named = ", ".join(place_text(one.place) for one in chosen[:3]) + (" and others" if len(chosen) > 3 else "")
    again = arguments_of(TargetReplicas(one.place, one.target) for one in chosen)
    return Step(
        "move.cancel",
        f"cancel the reassignment of {named}: the replicas of before stay",
        {"partitions": [list(one.place) for one in chosen]},
        Risk.SAFE,
        tuple(map(_move, chosen)),
        Undo("replicas.move", f"move {named} again", again, Risk.DISRUPTIVE),
    )


def observe_move(cluster: Cluster, names: tuple[str, ...], deadline: Deadline) -> ObservedStates:
    """The reassignments of these partitions ('orders:3'), as {"adding": [..], "removing": [..]}."""
    found = under_way(cluster, [parse_place(name) for name in names], deadline)
    states: dict[str, State] = {
        place_text(place): {"adding": sorted(adding), "removing": sorted(removing)}
        for place, (adding, removing) in found.items()
    }
    return ObservedStates(states, {})


def cancel(
    cluster: Cluster, arguments: Mapping[str, Any], deadline: Deadline, dry: bool
) -> dict[Resource, LogctlError | None]:
    """The action of a CancelMoves's step. Kafka cannot rehearse it."""
    from logctl.wire.messages.alter_partition_reassignments import (
        AlterPartitionReassignmentsRequest,
        ReassignablePartition,
        ReassignableTopic,
    )

    need(cluster, "AlterPartitionReassignments", deadline)
    topics: dict[str, list[ReassignablePartition]] = {}
    for topic, number in arguments["partitions"]:
        topics.setdefault(str(topic), []).append(ReassignablePartition(int(number), None))
    if dry:
        return {}
    request = AlterPartitionReassignmentsRequest(
        timeout_ms=max(1, int(deadline.left_s * 1000)),
        topics=[ReassignableTopic(name, partitions) for name, partitions in topics.items()],
    )
    response = cluster.ask(request, deadline)
    if response.error_code:
        raise refusal("cannot cancel reassignments", response.error_code, response.error_message)
    named = {f"{topic}:{number}" for topic, number in arguments["partitions"]}
    outcomes: dict[Resource, LogctlError | None] = {
        Resource("move", name): OperationFailed(f"the cluster reported no result for {name}") for name in named
    }
    for found in response.responses:
        for one in found.partitions:
            name = place_text((found.name, one.partition_index))
            outcomes[Resource("move", name)] = _outcome(name, one)
    return outcomes


def _outcome(name: str, one: Any) -> LogctlError | None:
    if one.error_code in (errors.NONE, errors.NO_REASSIGNMENT_IN_PROGRESS):  # it has ended meanwhile
        return None
    return refusal(f"cannot cancel the reassignment of {name}", one.error_code, one.error_message)


ACTIONS: Final = {"cancel": cancel}
