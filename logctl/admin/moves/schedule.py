"""From the replicas that partitions shall have to the steps of a plan. Every command that moves replicas ends here."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import accumulate
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Step, Undo, merge_plans
from logctl.admin.changes.snapshot import Resource, Snapshot
from logctl.admin.listings.units import rate_text
from logctl.admin.listings.wording import counted
from logctl.admin.moves import gates
from logctl.admin.moves.auto_throttle import lowest_rate
from logctl.admin.moves.balance.waves import ReplicaMove, Wave, busiest_bytes, ingress_bytes_per_s, stages, waves
from logctl.admin.moves.facts import DISKS, MIN_ISR, WRITE_RATES, MoveFacts, facts_of, room_bytes
from logctl.admin.moves.held import HeldPartition, every_partition, first_names
from logctl.admin.moves.leftovers import (
    CLAIMS,
    UNCLAIMED,
    claims_ending_with,
    claims_in,
    foreign_throttle_warnings,
    minimum_restoration,
    present_settings,
    restoration,
    running_elsewhere,
    unclaimed_settings,
)
from logctl.admin.moves.limits import GATES, MoveLimits
from logctl.admin.moves.overlap import broker_rates, joint_limits, without_rates_of
from logctl.admin.moves.owned_throttles import ThrottleClaim, claim_of, throttled
from logctl.admin.moves.reassignments import MOVES, MoveArguments, TargetReplicas, WaveOptions, arguments_of, held
from logctl.admin.moves.throttle_access import THROTTLE_ACCESS, denied_throttle_warnings
from logctl.admin.moves.throttles import RATES
from logctl.admin.moves.wave_run import move_replicas
from logctl.admin.partitions.partitions import parse_place, place_text
from logctl.client.connection.link import NotOffered
from logctl.client.description import VENDOR_HINT
from logctl.client.positions import by_topic
from logctl.common.errors import StalePlan

_NAMES_CELLS_MAX: Final = 100
_TAKEN_OVER: Final = Resource("moves", "taken over")


def resources_for(limits: MoveLimits) -> tuple[Resource, ...]:
    """Return the resources that the snapshot for `schedule` must have."""
    rates = () if limits.bytes_per_s is None else (WRITE_RATES,)
    return MOVES, DISKS, MIN_ISR, CLAIMS, UNCLAIMED, *rates, *((THROTTLE_ACCESS,) if limits.is_default else ())


def taking_over(claims: Iterable[ThrottleClaim], snapshot: Snapshot) -> Snapshot:
    """Return a snapshot whose schedule also waits for the moving partitions of these claims."""
    places = {place_text(place): True for claim in claims for place in claim.places}
    return snapshot._replace(states={**snapshot.states, _TAKEN_OVER: places})


def with_wave_arguments(steps: Iterable[Step], **added: object) -> tuple[Step, ...]:
    """Return the steps with further arguments for those that move replicas."""
    return tuple(
        step._replace(arguments={**step.arguments, **added}) if step.action == move_replicas.name else step
        for step in steps
    )


def wave_sentence(wave: Wave) -> str:
    names = first_names(place_text(move.place) for move in wave)
    if len(wave) > 4 or (len(wave) > 1 and len(names) > _NAMES_CELLS_MAX):
        names = f"{counted(len(wave), 'partition')} of {first_names(by_topic(move.place for move in wave))}"
    brokers = sorted({broker for move in wave for broker in move.after})
    if len({move.after for move in wave}) == 1:
        brokers = list(wave[0].after)  # the order names the preferred leader
    return f"move {names} to broker{'s' * (len(brokers) > 1)} {first_names(map(str, brokers))}"


class MoveSchedule(NamedTuple):
    """`partitions`: all of the snapshot. `rolls_back`: the moves take back running reassignments."""

    snapshot: Snapshot
    facts: MoveFacts
    limits: MoveLimits
    partitions: Sequence[HeldPartition]
    waves: Sequence[Wave]
    rolls_back: bool
    throttle_warnings: tuple[Consequence, ...]

    @property
    def moves(self) -> Wave:
        return [move for wave in self.waves for move in wave]

    @property
    def closed(self) -> list[Consequence]:
        """The gates that the plan of this schedule would meet."""
        targets = [{move.place: move.after for move in wave} for wave in self.waves]
        rate = None if self.limits.adapts else self.limits.bytes_per_s
        return gates.closed_gates(targets, self.snapshot, rate, rolls_back=self.rolls_back)

    def plan(self, title: str, *, elects: bool = True) -> Plan:
        """Return the plan of the waves, which first removes the throttles that earlier runs have left. `elects`: each
        wave ends with the election of its preferred leaders."""
        changes = tuple(
            Change(held(move.place), {"brokers": sorted(move.before)}, {"brokers": sorted(move.after)})
            for move in sorted(self.moves)
        )
        claim, others = self.claim(), claims_in(self.snapshot)
        options = WaveOptions() if "disk" in self.limits.allowed else WaveOptions(checks_room=True)
        allowed: list[str] = []
        if self.limits.allowed is not GATES:  # the command has the argument `allow`
            options["allowed"] = allowed = list(self.limits.allowed)
        if self.rolls_back:
            options["rolls_back"] = True
        if elects:
            options["elects"] = True
        if claim is not None:
            options["throttle"] = claim.for_waves()
        warnings = *self.throttle_warnings, *foreign_throttle_warnings(self.snapshot)
        plan = Plan(title, changes, tuple(self._steps(options)), consequences=warnings).allowing(*allowed)
        if claim is not None:
            replaces = bool(others or _rates_of_others(self.moves, self.snapshot))
            plan = throttled(plan, claim, replaces=replaces, is_implied=self.limits.is_default)
        elif not self.waves:
            plan = plan.with_consequences(warning("other-move", text) for text in running_elsewhere(others))
        first = restoration(one for one in others if one.is_left_over)
        last = restoration(claims_ending_with([move.place for move in self.moves], self.snapshot))
        minimums = minimum_restoration(self.snapshot, (move.place for move in self.moves))
        return merge_plans(title, (first, plan, minimums, last))

    def claim(self) -> ThrottleClaim | None:
        """Return the throttle of the moves; None if they copy nothing or are not throttled."""
        copying, rate = [move for move in self.moves if move.adding], self.limits.bytes_per_s
        if rate is None or not copying:
            return None
        if self.limits.adapts:
            rate = max(rate, lowest_rate(max(map(ingress_bytes_per_s, self.waves))))
        brokers = {broker for move in copying for broker in (*move.before, *move.after)} & self.snapshot.brokers.keys()
        before = unclaimed_settings(self.snapshot)
        claim = claim_of(before, [move.place for move in self.moves], sorted(brokers), rate, RATES)
        return claim._replace(adapts=self.limits.adapts)

    def _steps(self, options: WaveOptions) -> Iterator[Step]:
        copied = [*accumulate(sum(move.copied_bytes for move in wave) for wave in self.waves)]
        busiest = [*accumulate(map(busiest_bytes, self.waves))]
        for number, wave in enumerate(self.waves):
            forth: MoveArguments = {**arguments_of(TargetReplicas(move.place, move.after) for move in wave), **options}
            back: MoveArguments = {**arguments_of(TargetReplicas(move.place, move.before) for move in wave), **options}
            if copied[number] < copied[-1]:
                forth["later"] = [copied[-1] - copied[number], busiest[-1] - busiest[number]]
            names = first_names(place_text(move.place) for move in wave)
            undo = Undo(move_replicas.name, f"move {names} back", back)
            about = tuple(held(move.place) for move in wave)
            yield Step(move_replicas.name, wave_sentence(wave), forth, about=about, undo=undo)


def schedule(targets: Iterable[TargetReplicas], snapshot: Snapshot, limits: MoveLimits) -> MoveSchedule:
    """Partitions that are where they shall be are left out; those on their way there are waited for. Raises NotOffered
    and StalePlan."""
    facts, moving = facts_of(snapshot), snapshot.states.get(MOVES) or {}
    partitions = every_partition(snapshot)
    awaited = moving.keys() & (snapshot.states.get(_TAKEN_OVER) or {}).keys()
    wanted = {
        one.place: TargetReplicas(one.place, one.target)
        for one in partitions
        if one.is_moving and place_text(one.place) in awaited
    }
    wanted |= {target.place: target for target in targets}
    named = [one for one in partitions if one.place in wanted]
    changing = [one for one in named if one.is_moving or one.target != wanted[one.place].replicas]
    moves = [_move(one, wanted[one.place], facts) for one in changing]
    if moves and facts.move_obstacle:
        raise NotOffered(f"cannot move replicas: {facts.move_obstacle}", VENDOR_HINT)
    denied = _unthrottled_warnings(moves, snapshot, facts, limits)
    if denied:
        limits = limits._replace(bytes_per_s=None, adapts=False)
    warnings = denied or limits.consequences()
    if limits.bytes_per_s is not None and any(move.adding for move in moves):
        snapshot, limits, shared = _beside_other_moves(moves, snapshot, limits)
        warnings += shared
    staged, without_room = stages(moves, room_bytes(facts.log_dirs), facts.shared_room_bytes)
    if "disk" in limits.allowed or without_room:
        staged = stages(moves, {})[0]
    found = [wave for stage in staged for wave in waves(stage, limits.per_broker, limits.at_once)]
    rolls_back = any(one.is_moving and {*one.target} == {*wanted[one.place].origin} for one in named)
    return MoveSchedule(snapshot, facts, limits, partitions, found, rolls_back, warnings)


def _beside_other_moves(
    moves: Wave, snapshot: Snapshot, limits: MoveLimits
) -> tuple[Snapshot, MoveLimits, tuple[Consequence, ...]]:
    """Return the snapshot in which no other move's rate counts as an operator's, the joint limits, and a warning."""
    others = set(map(parse_place, snapshot.states.get(MOVES) or {})) - {move.place for move in moves}
    own_settings = {"settings": without_rates_of(others, unclaimed_settings(snapshot))}
    shared = snapshot._replace(states={**snapshot.states, UNCLAIMED: own_settings})
    if not (in_force := _rates_of_others(moves, shared)):
        return snapshot, limits, ()
    limits = joint_limits(limits, in_force, [entry.claim.bytes_per_s for entry in claims_in(snapshot)])
    rate = "an automatic rate" if limits.adapts else rate_text(limits.bytes_per_s or 0)
    message = (
        f"another reassignment is throttled to {rate_text(min(in_force.values()))} on "
        f"broker{'s' * (len(in_force) > 1)} {first_names(in_force)}, and a broker has one rate: both share {rate} "
        f"until the last one ends and removes the throttle; `reassign throttle set` changes the rate"
    )
    return shared, limits, (warning("throttle-shared", message),)


def _rates_of_others(moves: Wave, snapshot: Snapshot) -> dict[str, int]:
    """Return the rates that other unfinished moves have set on the brokers of these moves."""
    claims, ending = claims_in(snapshot), claims_ending_with([move.place for move in moves], snapshot)
    present, own = broker_rates(present_settings(snapshot)), broker_rates(unclaimed_settings(snapshot))
    unknown = present.keys() - own.keys() - {broker for entry in claims for broker in entry.claim.rates}
    live = (entry.claim for entry in claims if not entry.is_left_over and entry not in ending)
    used = unknown | {broker for claim in live for broker, rates in claim.rates.items() if RATES[0] in rates}
    used &= {str(broker) for move in moves if move.adding for broker in (*move.before, *move.after)}
    return {broker: rate for broker, rate in present.items() if broker in used}


def _unthrottled_warnings(
    moves: Wave, snapshot: Snapshot, facts: MoveFacts, limits: MoveLimits
) -> tuple[Consequence, ...]:
    """Return why the default throttle is left out, if it is. Raises NotOffered for a rate that cannot be set."""
    if facts.throttle_obstacle and limits.bytes_per_s is not None and any(move.adding for move in moves):
        if not limits.adapts:
            hint = "give --throttle none; only the cluster's own limits then apply"
            raise NotOffered(f"cannot throttle the reassignment: {facts.throttle_obstacle}", hint)
        return (warning("unthrottled", f"replicas are copied without a throttle, because {facts.throttle_obstacle}"),)
    return denied_throttle_warnings(moves, snapshot) if limits.is_default else ()


def _move(one: HeldPartition, target: TargetReplicas, facts: MoveFacts) -> ReplicaMove:
    if target.origin and set(one.target) not in (set(target.origin), set(target.replicas)):
        was, now = (",".join(map(str, replicas)) for replicas in (target.origin, one.target))
        raise StalePlan(
            f"partition {place_text(one.place)} was expected to have the replica list {was}, but has {now}",
            "plan the reassignment again",
        )
    return gates.move_of(one, target.replicas, facts)
