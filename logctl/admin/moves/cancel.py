"""Cancelling reassignments: the partitions keep the replicas that they had before (KIP-455).

A running reassignment is looked at as `move orders:3`; it does not exist once it has ended.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, NamedTuple, NotRequired, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.consequence_classes import allowed_kinds
from logctl.admin.changes.effect import always
from logctl.admin.changes.events import ExplainedOutcomes, Outcomes
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo, merge_plans
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest
from logctl.admin.changes.state_check import ended_sentence
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.admin.moves.held import HeldPartition, every_partition, first_names
from logctl.admin.moves.leftovers import (
    CLAIMS,
    UNCLAIMED,
    claims_ending_with,
    claims_in,
    foreign_throttle_warnings,
    minimum_restoration,
    restoration,
)
from logctl.admin.moves.reassignments import MOVES, TargetReplicas, arguments_of, move_state
from logctl.admin.moves.wave_run import move_replicas
from logctl.admin.partitions.partitions import parse_place, place_text
from logctl.client.admin.partitions import alter_reassignments, under_way
from logctl.client.capabilities import need
from logctl.common.advice import Command
from logctl.common.errors import UsageError


class CancelArguments(TypedDict):
    partitions: list[list[Any]]  # [topic, partition]
    allowed: NotRequired[list[str]]  # the allowed kinds of harm


class CancelMoves(NamedTuple):
    """Cancel the reassignments of these partitions (by topic; None: all of a topic), or with `places` None of all."""

    places: Mapping[str, Collection[int] | None] | None = None
    allowed: Collection[str] = ()
    keeps_throttles: bool = False

    def check(self) -> None:
        """Raises UsageError."""
        allowed_kinds(self.allowed)
        if self.places is not None and not self.places:
            hint = "name the partitions as TOPIC or TOPIC:PARTITION, or give --all"
            raise UsageError("no partition was named", hint)

    def wants(self) -> SnapshotRequest:
        resources = MOVES, CLAIMS, *(() if self.keeps_throttles else (UNCLAIMED,))
        return SnapshotRequest(None if self.places is None else tuple(self.places), near=True, resources=resources)

    def plan(self, snapshot: Snapshot) -> Plan:
        snapshot.raise_any_failure()
        moving = snapshot.states.get(MOVES) or {}
        chosen = [
            one
            for one in every_partition(snapshot)
            if place_text(one.place) in moving and self._means(one.place[0], one.place[1])
        ]
        warnings = *_order_warnings(chosen), *foreign_throttle_warnings(snapshot)
        changes = tuple(Change(_move(one), dict(moving[place_text(one.place)]), None) for one in chosen)
        allowed = allowed_kinds(self.allowed)
        steps = (_step(chosen, sorted(allowed)),) if chosen else ()
        cancelled = Plan("", changes, steps, consequences=warnings, allowed=allowed)
        title = f"cancel {counted(len(chosen), 'reassignment')}"
        minimums = Plan("") if self.keeps_throttles else minimum_restoration(snapshot, (one.place for one in chosen))
        plan = merge_plans(title, (cancelled, minimums, self._restoration(snapshot, chosen)))
        if not plan.steps:
            return plan._replace(notes=("no selected partition is being reassigned",))
        named = [
            place_text((topic, number)) for topic, numbers in (self.places or {}).items() for number in numbers or ()
        ]
        resting = [name for name in named if name not in moving]
        return plan._replace(notes=(f"no reassignment to cancel for: {first_names(resting)}",) if resting else ())

    def _restoration(self, snapshot: Snapshot, chosen: list[HeldPartition]) -> Plan:
        left_over = [one for one in claims_in(snapshot) if one.is_left_over]
        ending = claims_ending_with([one.place for one in chosen], snapshot)
        plan = restoration([] if self.keeps_throttles else [*left_over, *ending])
        places = {one.place for one in chosen}
        running = (one for one in claims_in(snapshot) if one.is_running and places.intersection(one.claim.places))
        # The process of such a plan removes its throttle, but only from the brokers that answer.
        return plan.with_consequences(restoration(running).consequences)

    def _means(self, topic: str, number: int) -> bool:
        if self.places is None:
            return True
        numbers = self.places.get(topic, ())
        return numbers is None or number in numbers


def _order_warnings(chosen: list[HeldPartition]) -> tuple[Consequence, ...]:
    """Kafka lists the replicas that a reassignment removes last, and a cancellation keeps that order."""
    reordered = [one for one in chosen if len(one.settled) > 1 and not {*one.target}.issuperset(one.settled)]
    if not reordered:
        return ()
    names = [place_text(one.place) for one in reordered]
    message = (
        "after a cancellation, the replicas that were to be removed come last in the replica list, which can change "
        f"the preferred leader of {first_names(names)}"
    )
    advice = (
        f"{Command('reassign rollback last')} reverts the whole reassignment and restores the replica order, and "
        f"{Command('reassign execute --leaders')} balances the leaders"
    )
    return (warning("replica-order", message, advice, partitions=names),)


def _move(one: HeldPartition) -> Resource:
    return Resource("move", place_text(one.place))


def _step(chosen: list[HeldPartition], allowed: Collection[str]) -> Step:
    named = ", ".join(place_text(one.place) for one in chosen[:3]) + (" and others" if len(chosen) > 3 else "")
    again = arguments_of(TargetReplicas(one.place, one.target) for one in chosen)
    return Step(
        cancel.name,
        f"cancel the reassignment of {named} and keep the original replicas",
        CancelArguments(partitions=[list(one.place) for one in chosen], allowed=list(allowed)),
        about=tuple(map(_move, chosen)),
        undo=Undo(move_replicas.name, f"move {named} again", again),
    )


def observe_move(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read the reassignments of these partitions ('orders:3'), as {"adding": [..], "removing": [..]}."""
    found = under_way(session.cluster, [parse_place(name) for name in names], session.deadline)
    return ObservedStates({place_text(place): move_state(move) for place, move in found.items()}, {})


@action("move.cancel", always(Risk.DISRUPTIVE), apis=("AlterPartitionReassignments", "ListPartitionReassignments"))
def cancel(session: Session, arguments: CancelArguments, dry: bool) -> Outcomes:
    """Cancel the reassignments of partitions. Kafka has no dry run for this request."""
    need(session.cluster, "AlterPartitionReassignments", session.deadline)
    outcomes = ExplainedOutcomes()
    if dry:
        return outcomes
    places = [(str(topic), int(number)) for topic, number in arguments["partitions"]]
    refusals, ended = alter_reassignments(session.cluster, dict.fromkeys(places), session.deadline)
    for place, error in refusals.items():
        resource = Resource("move", place_text(place))
        outcomes[resource] = error
        outcomes.sentences[resource] = (
            ended_sentence(resource) if place in ended else f"cancelled the reassignment of {resource.name}"
        )
    return outcomes
