"""Checks the destinations of moves that were planned earlier: those of an undo, a plan file or a resumed plan."""

from __future__ import annotations

from contextlib import suppress
from itertools import takewhile
from typing import Final

from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Observe, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.moves.gates import cancel_gates
from logctl.admin.moves.held import every_partition, refuse_stopped
from logctl.admin.moves.reassignments import MOVES, targets_in
from logctl.client.positions import TopicPartition, by_topic
from logctl.common.errors import Declined

_STARTING_BROKERS: Final = ("process.", "restart.", "service.", "machine.", "engine.", "program.")
"""The actions after which other brokers may be running."""


def refuse_stopped_destinations(plan: Plan, session: Session, observe: Observe) -> Plan:
    """Raises OperationFailed if a step would copy a replica to a broker that is not running. Raises Declined if the
    undo of the plan `undoes` would cancel a move away from such a broker."""
    steps, undoes = plan.steps, plan.undoes
    targets: dict[TopicPartition, tuple[int, ...]] = {}
    for step in takewhile(lambda step: not step.action.startswith(_STARTING_BROKERS), steps):
        if step.action == "replicas.move":
            with suppress(KeyError, TypeError, ValueError):  # the rehearsal names the fault of an edited plan file
                targets |= targets_in(step.arguments)
    running = session.cluster.refresh(session.deadline).brokers
    doubtful = [place for place, brokers in targets.items() if not running.keys() >= {*brokers}]
    if not doubtful:
        return plan
    snapshot = observe(SnapshotRequest(tuple(by_topic(doubtful)), resources=(MOVES,)))
    every = {held.place: held for held in every_partition(snapshot, snapshot.states.get(MOVES) or {})}
    partitions = [every[place] for place in doubtful if place in every]
    for held in partitions:
        refuse_stopped((broker for broker in targets[held.place] if broker not in held.settled), running)
    moving = [held for held in partitions if held.is_moving and undoes]
    for closed in cancel_gates(moving, running):
        hint = f"to proceed anyway, run `logctl reassign rollback {undoes} --allow {closed.gate}`"
        raise Declined(closed.sentence, hint)
    return plan
