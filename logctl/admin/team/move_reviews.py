"""Reviews the steps that move replicas, and the temporary settings around those steps."""

from __future__ import annotations

from logctl.admin.changes.operation import (
    Change,
    Operation,
    Plan,
    ReadyPlan,
    Risk,
    SimpleOperation,
    Step,
    Undo,
    merge_plans,
)
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest
from logctl.admin.journal.review import reviews
from logctl.admin.listings.units import rate_text
from logctl.admin.listings.wording import join_names
from logctl.admin.moves.balance.waves import ReplicaMove
from logctl.admin.moves.cancel import CancelArguments, CancelMoves, cancel
from logctl.admin.moves.held import every_partition
from logctl.admin.moves.leader_transfer import with_replicas
from logctl.admin.moves.log_dir_moves import LogDirArguments, log_dir_plan, move_to_log_dirs
from logctl.admin.moves.lowered_minimum import (
    MinimumArguments,
    lower_minimums,
    lowering_step,
    plan_of,
    restore_minimums,
    restoring_step,
)
from logctl.admin.moves.owned_throttles import (
    ClaimArguments,
    SetThrottlesArguments,
    ThrottleClaim,
    restore_throttles,
    set_throttles,
    throttled,
)
from logctl.admin.moves.reassignments import MOVES, MoveArguments, TargetReplicas, arguments_of, held, targets_in
from logctl.admin.moves.schedule import wave_sentence
from logctl.admin.moves.wave_run import move_replicas
from logctl.admin.partitions.partitions import place_text
from logctl.client.positions import by_topic
from logctl.common.amounts import is_small_rate


@reviews(move_replicas, leaves=lambda snapshot, arguments: with_replicas(snapshot, targets_in(arguments)))
def review_wave(arguments: MoveArguments) -> Operation:
    """Move the partitions that still exist. The undo returns to where they are now, or are moving to."""
    targets = targets_in(arguments)
    topics = tuple(by_topic(targets))
    arguments = arguments.copy()
    arguments.pop("factor_topics", None)  # the preview must warn of a changed replication factor

    def plan(snapshot: Snapshot) -> Plan:
        snapshot.raise_any_failure()
        named = snapshot._replace(topics={name: snapshot.topics[name] for name in topics if name in snapshot.topics})
        moves, origins = [], []
        for partition in every_partition(named):
            if target := targets.get(partition.place):
                moves.append(ReplicaMove(partition.place, partition.settled, target, -1))
                origin = partition.settled if partition.target == target else partition.target
                origins.append(TargetReplicas(partition.place, origin))
        changes = tuple(
            Change(held(move.place), {"brokers": sorted(move.before)}, {"brokers": sorted(move.after)})
            for move in moves
        )
        forth = {**arguments, **arguments_of(TargetReplicas(move.place, move.after) for move in moves)}
        back = {**arguments, **arguments_of(origins), "drains": []}
        names, pace = join_names(place_text(move.place) for move in moves), _pace_text(arguments)
        undo = Undo(move_replicas.name, f"move {names} back{pace}", back)
        step = Step(move_replicas.name, wave_sentence(moves) + pace, forth, undo=undo)
        return _plan_of("move replicas", changes, step)

    return SimpleOperation(SnapshotRequest(topics, resources=(MOVES,)), plan)


def _pace_text(arguments: MoveArguments) -> str:
    """Describe the rate that a wave sets, which need not be the rate of the plan's other steps."""
    if not (throttle := arguments.get("throttle")):
        return ""
    return f", throttled to {rate_text(throttle['bytes_per_s'])}{' at first' if throttle['adapts'] else ''}"


@reviews(cancel)
def review_cancellation(arguments: CancelArguments) -> Operation:
    places = by_topic((topic, number) for topic, number in arguments["partitions"])
    return CancelMoves(places, keeps_throttles=True)


@reviews(move_to_log_dirs)
def review_log_dir_move(arguments: LogDirArguments) -> Operation:
    broker = arguments["broker"]
    rows = {Resource("replica-dir", f"{row[0]}:{row[1]}@{broker}"): row for row in arguments["replicas"]}

    def plan(snapshot: Snapshot) -> Plan:
        states = [(row, state) for replica, row in rows.items() if (state := snapshot.states.get(replica))]
        wanted = {(topic, number): path for (topic, number, path), _ in states}
        now = {(topic, number): state["path"] for (topic, number, _), state in states if state["path"]}
        title = f"move replicas between the log directories of broker {broker}"
        return merge_plans(title, [log_dir_plan(broker, wanted, now)] if wanted else [], None)

    return SimpleOperation(SnapshotRequest(resources=tuple(rows)), plan)


@reviews(lower_minimums)
def review_lowering(arguments: MinimumArguments) -> Operation:
    return ReadyPlan(merge_plans("lower min.insync.replicas", [plan_of(lowering_step(arguments["topics"]))]))


@reviews(restore_minimums)
def review_restored_minimums(arguments: MinimumArguments) -> Operation:
    step = restoring_step(arguments["topics"])._replace(risk=Risk.DISRUPTIVE)
    return ReadyPlan(merge_plans("restore min.insync.replicas", [plan_of(step)]))


@reviews(set_throttles)
def review_throttling(arguments: SetThrottlesArguments) -> Operation:
    claim, limit, lift = _throttle_actions(arguments, replaces=arguments["replaces"])
    return ReadyPlan(_plan_of("", (Change(claim.resource, {}, {}),), Step(*limit, undo=lift)))


@reviews(restore_throttles)
def review_unthrottling(arguments: ClaimArguments) -> Operation:
    claim, limit, lift = _throttle_actions(arguments, replaces=False)
    step = Step(*lift, undo=lift if claim.plan_id else limit)
    return ReadyPlan(_plan_of("", (Change(claim.resource, {}, {}),), step))


def _throttle_actions(arguments: ClaimArguments, *, replaces: bool) -> tuple[ThrottleClaim, Undo, Undo]:
    """Return the claim, and the actions that set and restore its throttles. The cluster no longer shows the earlier
    values, so the sentence names each value that is claimed."""
    claim = ThrottleClaim(**arguments["claim"])
    steps = throttled(Plan(""), claim, replaces=replaces, is_implied=arguments.get("implied", False)).steps
    limit, lift = (Undo(step.action, step.sentence, step.arguments) for step in steps)
    earlier = [
        f"{setting}={value} on {kind} {name}"
        for kind, entities in (("broker", claim.rates), ("topic", claim.lists))
        for name, values in entities.items()
        for setting, value in values.items()
        if value
    ]
    rates = [int(rate) for values in claim.rates.values() for rate in values.values() if rate]
    restored = ", ".join(earlier) or f"none on brokers {join_names(claim.rates)}"
    lift = lift._replace(sentence=f"{lift.sentence}: {restored}", risk=_risk(rates))
    return claim, limit._replace(risk=_risk([claim.bytes_per_s])), lift


def _risk(rates: list[int]) -> Risk:
    return Risk.DISRUPTIVE if any(map(is_small_rate, rates)) else Risk.SAFE


def _plan_of(title: str, changes: tuple[Change, ...], step: Step) -> Plan:
    return merge_plans(title, [Plan("", changes, (step,))] if changes else [], None)
