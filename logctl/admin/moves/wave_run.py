"""The step that moves replicas: one wave, from its throttle until the new replicas are in sync.

Theory of operation
-------------------
The cluster carries out a reassignment once it has accepted it, and does not need the client any more. So the step only
waits; after an interruption or a timeout it is resumed with the same request, which the cluster treats as the
reassignment in progress. The deadline counts while no replica and no byte arrives.

Arguments besides `partitions`, each optional:

    throttle      see WaveThrottle; with `adapts`, see auto_throttle
    later         bytes of the waves that follow, in all and of their busiest brokers
    checks_room   wait until the destinations have room: brokers delete the replicas of earlier waves with a delay
    elects        let new preferred leaders lead
    request       see continuation
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import nullcontext, suppress
from typing import Final

from logctl.admin.changes.action import ResumedStep, action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.effect import Effect, StepContext, TopicChange
from logctl.admin.changes.events import Event, ItemFailed, Outcomes, Progressed, Remains, RunningAction, StepStalled
from logctl.admin.changes.operation import Risk
from logctl.admin.changes.snapshot import DISPLACED, Resource
from logctl.admin.changes.state_check import state_of
from logctl.admin.contexts.session import Session
from logctl.admin.journal.journal import entry_time
from logctl.admin.listings.units import rate_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.moves.auto_throttle import ADJUST_EVERY_S, ClusterStrain, measure_strain, next_rate
from logctl.admin.moves.balance.waves import ReplicaMove, Wave, busiest_bytes, ingress_bytes_per_s, stages
from logctl.admin.moves.cordons import cordons_lifted, obstructing_cordons
from logctl.admin.moves.estimate import STUCK_AFTER_S
from logctl.admin.moves.facts import present_room
from logctl.admin.moves.gates import disk_gate
from logctl.admin.moves.grid import copied_share
from logctl.admin.moves.monitor import MoveMonitor, RunningMoves
from logctl.admin.moves.owned_throttles import WaveThrottle, apply_edits
from logctl.admin.moves.reassignments import MoveArguments, MoveCancelled, held, targets_in
from logctl.admin.moves.stopped_brokers import StoppedBrokers
from logctl.admin.moves.throttle_changes import was_cleared_since
from logctl.admin.partitions.cordoned import explain_placement
from logctl.admin.partitions.elections import elect
from logctl.admin.partitions.partitions import partitions_now, place_text
from logctl.client.admin.log_dirs import leader_sizes
from logctl.client.admin.partitions import alter_reassignments, under_way
from logctl.client.capabilities import need
from logctl.client.deadline import Backoff
from logctl.client.positions import TopicPartition
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed, Unreachable

_METADATA_LAG_S: Final = 3.0
"""The metadata of a broker may be older than the end of a reassignment."""
_HEARTBEATS_S: Final = 6.0
_DELETION_DELAY_S: Final = 120.0
"""Twice the default of log.segment.delete.delay.ms."""


def _move_effects(arguments: MoveArguments, context: StepContext) -> Iterator[Effect]:
    """Yield the disruption, and each topic in which a partition is left with fewer replicas."""
    yield Effect(Risk.DISRUPTIVE)
    for before, after, *_ in context.transitions:
        if before and any(len(after.replicas[number]) < len(old) for number, old in before.replicas.items()):
            yield Effect(Risk.DISRUPTIVE, resource=Resource("topic", after.name))


def _placement(arguments: MoveArguments) -> TopicChange:
    placed: dict[str, dict[int, tuple[int, ...]]] = {}
    for topic, number, replicas in arguments["partitions"]:
        placed.setdefault(topic, {})[int(number)] = tuple(replicas)
    return TopicChange(placed=placed)


def _is_due(resumed: ResumedStep) -> bool:
    """Return whether the step is left to do. The cluster finishes a wave by itself, but not the wave's elections."""
    if resumed.is_open or not (resumed.is_cut_short and resumed.step.arguments.get("elects")):
        return resumed.is_open
    return any((state_of(resumed.snapshot, resource) or {}).get(DISPLACED) for resource in resumed.resources)


def _target_brokers(arguments: MoveArguments) -> set[int]:
    return {broker for _, _, brokers in arguments["partitions"] for broker in brokers}


@action(
    "replicas.move",
    _move_effects,
    _placement,
    apis=("AlterPartitionReassignments", "ListPartitionReassignments"),
    is_due=_is_due,
    needed_nodes=_target_brokers,
)
def move_replicas(session: Session, arguments: MoveArguments, dry: bool) -> Outcomes | RunningAction:
    """Move one wave of replicas. Kafka has no dry run for this request."""
    need(session.cluster, "AlterPartitionReassignments", session.deadline)
    run = _WaveRun(session, arguments)
    return {} if dry else run.events()


class _WaveRun:
    def __init__(self, session: Session, arguments: MoveArguments) -> None:
        self._session = session
        self._cluster = session.cluster
        self._arguments = arguments
        self._deadline = session.deadline
        self._targets = targets_in(arguments)
        self._outcomes: dict[TopicPartition, LogctlError | None] = {}
        self._open: set[TopicPartition] = set()
        self._ended_s: dict[TopicPartition, float] = {}
        """Since when a partition no longer moves and has other replicas, as it does after a cancellation."""
        self._throttle: WaveThrottle | None = None
        self._calm: ClusterStrain | None = None
        self._adjusted_s = time.monotonic()
        self._begun_at = entry_time()
        self._is_cleared = False
        self._reported: set[str] = set()

    def events(self) -> RunningAction:
        self._cancel_superseded()
        wave, begun = self._wave()
        if self._arguments.get("checks_room") and "disk" not in self._session.allowed:
            yield from self._wait_for_room([one for one in wave if one.place not in begun])
        if throttle := self._arguments.get("throttle"):
            self._throttle = WaveThrottle(self._cluster, wave, throttle)
            self._throttle.begin(self._deadline)
            if throttle["adapts"]:
                self._calm = measure_strain(self._cluster, self._throttle.brokers, self._deadline)
        self._start()
        yield from (ItemFailed(held(place), error) for place, error in self._outcomes.items() if error is not None)
        if self._open:
            yield from self._wait()
        if self._throttle is not None:
            with suppress(OperationFailed):  # a topic was deleted; the last step of the plan sees to the others
                self._throttle.end(self._deadline)
        if self._arguments.get("elects"):
            displaced = (one.place for one in wave if one.after[0] != one.leader)
            yield from self._elect([place for place in displaced if not self._outcomes[place]])
        return {held(place): error for place, error in self._outcomes.items()}

    def _cancel_superseded(self) -> None:
        """Apache Kafka never ends a reassignment whose new target lacks a replica that it was adding. Not where no
        original replica is in sync: the cancellation would be an unclean election."""
        moving = under_way(self._cluster, self._targets, self._deadline)
        superseded = [place for place, one in moving.items() if not set(one.adding).issubset(self._targets[place])]
        found = partitions_now(self._cluster, superseded, self._deadline)[0] if superseded else {}
        if safe := [place for place, one in found.items() if set(one.isr).difference(moving[place].adding)]:
            alter_reassignments(self._cluster, dict.fromkeys(safe), self._deadline)[0]

    def _wave(self) -> tuple[Wave, set[TopicPartition]]:
        """Return the moves from where the partitions are now, and those that the cluster has begun."""
        moving = under_way(self._cluster, self._targets, self._deadline)
        wave = []
        for place, one in partitions_now(self._cluster, self._targets, self._deadline)[0].items():
            before = tuple(
                broker for broker in one.replicas if place not in moving or broker not in moving[place].adding
            )
            wave.append(ReplicaMove(place, before, self._targets[place], -1 if one.leader is None else one.leader))
        return wave, set(moving)

    def _wait_for_room(self, wave: Wave) -> Iterator[Event]:
        sizes = leader_sizes(self._cluster, [one.place for one in wave], self._deadline)
        wave = [one._replace(size_bytes=sizes.get(one.place, 0)) for one in wave]
        self._deadline.extend(_DELETION_DELAY_S)
        backoff = Backoff()
        while True:
            room, shared = present_room(self._cluster, self._deadline)
            fitting, never = stages(wave, room, shared)
            closed = next(disk_gate([*never, *(one for later in fitting[1:] for one in later)], shared), None)
            if closed is None:
                self._deadline.renew()
                return
            yield Progressed("partition", 0, len(self._targets), stuck=closed.message)
            backoff.pause(self._deadline)
            if self._deadline.left_s < self._deadline.timeout_s / 2:
                raise OperationFailed(
                    f"the next batch of partition moves was not started: {closed.message}",
                    "free up disk space on the brokers that receive replicas, or plan the reassignment again",
                )

    def _start(self) -> None:
        """Start the wave's moves, and lift the cordons that are in their way only by the cluster's rule."""
        self._outcomes = alter_reassignments(self._cluster, self._targets, self._deadline)[0]
        if any(map(_is_cordon_refusal, self._outcomes.values())):
            brokers = obstructing_cordons(self._session, [(move.before, move.after) for move in self._wave()[0]])
            with cordons_lifted(self._session, brokers) if brokers else nullcontext():
                self._repeat_start()
        explain_placement(self._outcomes.values(), self._cluster, self._deadline)
        self._open = {place for place, error in self._outcomes.items() if error is None}
        for place, error in self._outcomes.items():
            if error is not None and error.kafka_name == "UNKNOWN_TOPIC_OR_PARTITION":
                self._outcomes[place] = None  # the verification reports the deleted topic

    def _repeat_start(self) -> None:
        """Repeat the request: the controller learns of a lifted cordon only with the broker's next heartbeat."""
        patience, backoff = self._deadline.at_most(_HEARTBEATS_S), Backoff()
        while not patience.expired and any(map(_is_cordon_refusal, self._outcomes.values())):
            backoff.pause(patience)
            self._outcomes = alter_reassignments(self._cluster, self._targets, self._deadline)[0]

    def _wait(self) -> Iterator[Event]:
        monitor, backoff, total = MoveMonitor(), Backoff(), len(self._open)
        last, stopped = Progressed("partition", 0, total), StoppedBrokers()
        yield last
        while self._open:
            backoff.pause(self._deadline)
            if self._deadline.expired:
                raise self._no_progress(last.stuck, stopped)
            try:
                seen = monitor.look(self._cluster, self._deadline, self._open)
                self._settle(self._open - {one.rest.place for one in seen.moves})
            except Unreachable, DeadlineExceeded:
                continue
            progress = self._progress(seen, total)
            if (progress.done, progress.done_bytes) != (last.done, last.done_bytes):
                self._deadline.renew()
                if seen.throttle_bytes_per_s:
                    self._deadline.extend(max(0.0, STUCK_AFTER_S - self._deadline.timeout_s))
            yield from self._keep_throttle()
            if self._throttle is not None and (rate := self._throttle.operator_rate):
                self._report_operator_rate(rate)
            elif not self._is_cleared:
                self._adjust(seen)
            last, stopped = progress, seen.stopped
            yield progress

    def _keep_throttle(self) -> Iterator[Event]:
        """Set the throttle again where another client has removed it, unless `reassign throttle clear` has."""
        if self._throttle is None or self._is_cleared:
            return
        try:
            lost = self._throttle.lost_settings(self._deadline.at_most(self._deadline.left_s / 3))
        except LogctlError:
            return  # the next round reads the settings again
        self._is_cleared = bool(lost) and was_cleared_since(self._cluster, self._begun_at)
        if not lost or self._is_cleared:
            return
        effect = "the throttle is set again" if self._open else "the last data was copied at full speed"
        try:
            apply_edits(self._cluster, lost if self._open else {}, self._deadline)
        except LogctlError as error:
            effect = f"setting the throttle again failed ({error.message})"
        if effect not in self._reported:
            self._reported.add(effect)
            message = f"another client removed the replication throttle of {join_names(lost)}; {effect}"
            advice = "during a move, pause tools that revert settings, such as Strimzi's operators"
            yield Remains(warning("throttle-lost", message, advice, resources=[*map(str, lost)]))

    def _report_operator_rate(self, bytes_per_s: int) -> None:
        """Warn that an operator's rate holds. The session shows each warning once."""
        planned = "its planned rate" if self._calm is None else "an automatic rate"
        self._cluster.warn_operator(
            f"the throttle was set to {rate_text(bytes_per_s)}: the move keeps that rate instead of {planned}, "
            "and restores the earlier throttle settings when it ends"
        )

    def _no_progress(self, stuck: str, stopped: StoppedBrokers) -> StepStalled:
        left = f"with {counted(len(self._open), 'partition')} left to move{f': {stuck}' if stuck else ''}"
        error = StepStalled(
            f"the reassignment made no progress for {self._deadline.timeout_s:g} s, {left}",
            stopped.advice
            or f"the reassignment continues: follow it with {Command('reassign status')}, or run "
            f"{Command('reassign cancel')}",
        )
        error.stopped_brokers = stopped.brokers
        return error

    def _progress(self, seen: RunningMoves, total: int) -> Progressed:
        left = seen.left_with(*self._arguments.get("later", (0, 0)))
        sizes = seen.copied_bytes, seen.total_bytes
        return Progressed("partition", total - len(self._open), total, *sizes)._replace(
            left_s=left.likely_s if left else None,
            left_range_s=(left.least_s, left.most_s) if left else None,
            throttle_bytes_per_s=seen.throttle_bytes_per_s,
            stuck=seen.stuck,
            copied=(
                *((place, 1.0) for place, error in self._outcomes.items() if not error and place not in self._open),
                *((move.rest.place, copied_share(move.copied_bytes, move.total_bytes)) for move in seen.moves),
            ),
        )

    def _settle(self, ended: set[TopicPartition]) -> None:
        """Record the outcome of the partitions that no longer move. They have arrived, were deleted, or were cancelled
        by another client."""
        found = partitions_now(self._cluster, ended, self._deadline)[0] if ended else {}
        for place in ended:
            if place not in found or found[place].replicas == self._targets[place]:
                self._open.remove(place)
            elif time.monotonic() - self._ended_s.setdefault(place, time.monotonic()) >= _METADATA_LAG_S:
                if set(found[place].replicas) != set(self._targets[place]):
                    self._outcomes[place] = MoveCancelled(f"the reassignment of {place_text(place)} was cancelled")
                self._open.remove(place)

    def _adjust(self, seen: RunningMoves) -> None:
        if self._throttle is None or self._calm is None or time.monotonic() - self._adjusted_s < ADJUST_EVERY_S:
            return
        self._adjusted_s = time.monotonic()
        ingress = ingress_bytes_per_s([one.rest for one in seen.moves])
        copying = [(one.rest, one.bytes_per_s) for one in seen.moves if one.bytes_per_s]
        used = busiest_bytes([rest._replace(size_bytes=round(rate / len(rest.adding))) for rest, rate in copying])
        with suppress(LogctlError):  # a broker has just gone; the rate stays until the next time
            strain = measure_strain(self._cluster, self._throttle.brokers, self._deadline)
            rate = next_rate(self._throttle.bytes_per_s, used + ingress, ingress, self._calm, strain)
            self._throttle.adapt(rate, self._deadline)

    def _elect(self, places: list[TopicPartition]) -> Iterator[Event]:
        """Elect the preferred leaders until they are seen to lead. A refused election leaves a leader that works, so it
        is a warning."""
        patience, backoff = self._deadline.at_most(min(_METADATA_LAG_S, self._deadline.left_s / 2)), Backoff()
        while places and self._cluster.offers("ElectLeaders"):
            elect(self._session, {"kind": "preferred", "partitions": places}, False)
            found = partitions_now(self._cluster, places, self._deadline)[0]
            places = [place for place in places if place in found and found[place].leader != self._targets[place][0]]
            if not places or patience.expired:
                break
            backoff.pause(patience)
        if names := [*map(place_text, places)]:
            message = f"the preferred leader does not lead yet in {join_names(names)}"
            advice = f"when the replicas are in sync, run {Command('partition elect --preferred --all')}"
            yield Remains(warning("leaders-not-elected", message, advice, partitions=names))


def _is_cordon_refusal(error: LogctlError | None) -> bool:
    """Return whether the controller refused a cordoned broker, for which it has no error code of its own."""
    return error is not None and "cordoned" in error.kafka_message
