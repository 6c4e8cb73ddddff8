"""Takes the due steps of any plan through the gates: those of a command, a file, an undo or a resumed plan."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan, Step
from logctl.admin.changes.snapshot import Observe, Snapshot, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.moves.cordons import lifted_cordons
from logctl.admin.moves.drain import drained_brokers, refuse_hidden_replicas
from logctl.admin.moves.facts import DISKS, MIN_ISR, WRITE_RATES, facts_of, with_min_isr
from logctl.admin.moves.gates import cancel_gates, closed_gates
from logctl.admin.moves.held import every_partition, first_names
from logctl.admin.moves.leftovers import CLAIMS
from logctl.admin.moves.limits import GATES
from logctl.admin.moves.owned_throttles import SET_THROTTLES
from logctl.admin.moves.reassignments import MOVES, targets_in
from logctl.admin.partitions.cordoned import cordon_sentence, cordoned_brokers, lifting_advice
from logctl.admin.partitions.partitions import parse_place, place_text
from logctl.client.positions import TopicPartition, by_topic
from logctl.common.errors import OperationFailed

_STARTING_BROKERS: Final = ("process.", "restart.", "service.", "machine.", "engine.", "program.")
"""The actions after which other brokers may be running."""
_BEFORE_A_START: Final = ("under-replicated", "moving", "broker-down")
"""These gates say that the time is bad for a start. A begun move is better finished than left with its throttles."""


def check_moves(plan: Plan, session: Session, observe: Observe) -> Plan:
    """Return the plan with a warning for each closed gate. Raises as `closed_gates`."""
    if not (steps := list(_checkable_moves(plan, observe))):
        return plan
    waves = [targets_in(step.arguments) for step in steps]
    undoes = plan.undoes or steps[0].arguments.get("undoes")
    if undoes or "allowed" not in steps[0].arguments:
        targets = {place: {*replicas} for wave in waves for place, replicas in wave.items()}
        snapshot = observe(SnapshotRequest(tuple(by_topic(targets)), resources=(MOVES,)))
        named = (held for held in every_partition(snapshot) if held.place in targets)
        if all({*held.settled} == {*held.target} == targets[held.place] for held in named):  # only the order changes
            return with_gates(plan, closed_gates(waves, snapshot), GATES)
    rate, drained = _fixed_rate(plan, steps[0]), drained_brokers(plan)
    resources = MOVES, DISKS, MIN_ISR, CLAIMS, *([WRITE_RATES] if rate else [])
    snapshot = observe(SnapshotRequest(None, resources=resources, hidden=bool(drained)))
    refuse_hidden_replicas(drained, snapshot)
    snapshot = with_min_isr(snapshot, plan)
    if undoes or plan.stored_in:
        _refuse_stopped_targets(waves, snapshot, is_undo=bool(undoes))
    closed = closed_gates(waves, snapshot, rate, rolls_back=bool(undoes or steps[0].arguments.get("rolls_back")))
    plan = plan.with_consequences(_cordon_warnings(plan, waves, snapshot))
    return with_gates(plan, closed, allowed_gates(plan, steps[0]))


def _refuse_stopped_targets(
    waves: Sequence[Mapping[TopicPartition, tuple[int, ...]]], snapshot: Snapshot, *, is_undo: bool
) -> None:
    """Raise OperationFailed if a stored plan would begin a move to a broker that has stopped since."""
    wanted = {place: replicas for wave in waves for place, replicas in wave.items()}
    blocked: dict[int, list[str]] = {}
    for held in every_partition(snapshot):
        stopped = {*wanted.get(held.place, ())}.difference(snapshot.brokers, held.settled)
        if stopped.intersection(held.target):
            return  # a running move waits for the broker, and `closed_gates` has the advice for that
        for broker in stopped:
            blocked.setdefault(broker, []).append(place_text(held.place))
    for broker, names in sorted(blocked.items()):
        other_way = "" if is_undo else "; or repeat the original command, to plan for the running brokers"
        raise OperationFailed(
            f"broker {broker} is not running, so {first_names(names)} cannot be moved {'back ' * is_undo}to it",
            f"start broker {broker}, then repeat this command{other_way}",
        )


def _cordon_warnings(
    plan: Plan, waves: Sequence[Mapping[TopicPartition, tuple[int, ...]]], snapshot: Snapshot
) -> Iterator[Consequence]:
    """Yield a warning for each broker that gets new replicas although it stays cordoned."""
    present = {held.place: held.partition.replicas for held in every_partition(snapshot)}
    added = {
        broker for wave in waves for place in wave for broker in wave[place] if broker not in present.get(place, ())
    }
    lifted = {broker.name for broker in lifted_cordons(plan)}
    for broker in sorted(added & cordoned_brokers(facts_of(snapshot).log_dirs)):
        if str(broker) not in lifted:
            message = f"broker {broker} is cordoned, so the cluster would refuse to give it replicas"
            yield warning("broker-cordoned", message, lifting_advice(broker), brokers=[broker])


def check_cancellations(plan: Plan, session: Session, observe: Observe) -> Plan:
    """Check the steps that cancel moves, as `check_moves` checks the moves. Warn of a drain's cordon, which stays."""
    for step in (step for step in plan.steps if step.action == "move.cancel"):
        names = {resource.name for resource in step.about}
        snapshot = observe(SnapshotRequest(tuple(by_topic(map(parse_place, names))), resources=(MOVES,)))
        moving = [held for held in every_partition(snapshot) if place_text(held.place) in names]
        plan = with_gates(plan, list(cancel_gates(moving, snapshot.brokers)), allowed_gates(plan, step))
        staying = {broker for held in moving for broker in held.settled if broker not in held.target}
        log_dirs = facts_of(observe(SnapshotRequest(resources=(DISKS,)))).log_dirs if staying else ()
        if cordoned := staying & cordoned_brokers(log_dirs):
            message = f"the cancellation lifts no cordon: {cordon_sentence(cordoned)}"
            plan = plan.with_consequences([warning("cordon-stays", message, brokers=sorted(cordoned))])
    return plan


def _checkable_moves(plan: Plan, observe: Observe) -> Iterator[Step]:
    """Yield the steps that move replicas, except those that need a broker which an earlier step may start."""
    running: Collection[int] | None = None
    for step in plan.steps:
        if step.action.startswith(_STARTING_BROKERS):
            running = observe(SnapshotRequest()).brokers
        elif step.action == "replicas.move":
            with suppress(KeyError, TypeError, ValueError):  # the rehearsal names the fault of an edited plan file
                brokers = {broker for replicas in targets_in(step.arguments).values() for broker in replicas}
                if running is None or brokers.issubset(running):
                    yield step


def _fixed_rate(plan: Plan, wave: Step) -> int | None:
    """Return the fixed throttle that the plan has yet to set. An operator may have raised a throttle that is set."""
    throttle = wave.arguments.get("throttle")
    is_due = any(step.action == SET_THROTTLES for step in plan.steps)
    return throttle.get("bytes_per_s") if is_due and throttle and not throttle.get("adapts") else None


def allowed_gates(plan: Plan, step: Step) -> Collection[str]:
    """Return the gates that the step's arguments allow. A step without that argument only reorders replicas, or is
    from a release that did not record the flag."""
    if plan.undoes:
        return ()
    allowed = step.arguments.get("allowed", () if plan.is_taken_over else GATES) or ()
    return (*allowed, *_BEFORE_A_START) if plan.stored_in == "journal" else allowed


def with_gates(plan: Plan, closed: Sequence[Consequence], allowed: Collection[str]) -> Plan:
    """Return the plan with the warnings of the closed gates, of which those in `allowed` do not refuse it."""
    return plan.with_consequences(closed).allowing(*(gate.kind for gate in closed if gate.kind in allowed))
