"""What speaks against starting or cancelling moves. A gate is a kind of harm; its function yields a warning."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.listings.units import rate_text, size_text
from logctl.admin.listings.wording import counted
from logctl.admin.moves.balance.waves import ReplicaMove, Wave, ingress_bytes_per_s, stages
from logctl.admin.moves.facts import RESERVE_PERCENT, MoveFacts, facts_of, room_bytes
from logctl.admin.moves.held import HeldPartition, every_partition, first_names, refuse_leaderless, refuse_stopped
from logctl.admin.moves.leftovers import claims_in, running_elsewhere
from logctl.admin.moves.reassignments import MOVES
from logctl.admin.moves.stopped_brokers import stopped_brokers
from logctl.admin.partitions.partitions import place_text
from logctl.admin.topics.min_isr import UNREADABLE
from logctl.client.positions import TopicPartition
from logctl.common.errors import OperationFailed

_WAIT_FOR_MOVE: Final = "wait until that reassignment has ended"
_WAIT_FOR_SYNC: Final = "wait until the replicas are in sync"
_START_BROKERS: Final = "start the brokers that are down"


def closed_gates(
    waves: Sequence[Mapping[TopicPartition, tuple[int, ...]]],
    snapshot: Snapshot,
    fixed_bytes_per_s: int | None = None,
    *,
    rolls_back: bool = False,
) -> list[Consequence]:
    """Return what speaks against giving the partitions these replicas. `rolls_back`: the waves take back the running
    reassignments of their partitions. Raises Declined without a leader, and OperationFailed for a stopped broker."""
    facts, partitions, running = facts_of(snapshot), every_partition(snapshot), snapshot.brokers
    wanted = {place: replicas for wave in waves for place, replicas in wave.items()}
    named = [held for held in partitions if held.place in wanted]
    if not (changing := [held for held in named if held.is_moving or held.target != wanted[held.place]]):
        return []
    by_place = {held.place: move_of(held, wanted[held.place], facts) for held in changing}
    moves = list(by_place.values())
    moving = [held for held in changing if held.is_moving]
    continued = {held.place for held in moving if {*held.target} == {*wanted[held.place]}}
    refuse_leaderless(changing)
    _refuse_stopped_destinations(moves, [by_place[place] for place in sorted(continued)], snapshot)
    superseded = [held for held in moving if not {*held.settled, *wanted[held.place]}.issuperset(held.target)]
    shared = facts.shared_room_bytes
    _, without_room = stages(
        (move for move in moves if move.place not in continued), room_bytes(facts.log_dirs), shared
    )
    return [
        *health_gates(partitions, moves, running),
        *_other_runs(snapshot, wanted if rolls_back else continued),
        *cancel_gates(superseded, running),
        *rack_gates(moves, {node: broker.rack for node, broker in running.items()}, facts.fenced_racks),
        *min_isr_gate(moves, facts.min_isr),
        *disk_gate(without_room, shared),
        *throttle_gate([[by_place[place] for place in wave if place in by_place] for wave in waves], fixed_bytes_per_s),
    ]


def _refuse_stopped_destinations(moves: Wave, continued: Wave, snapshot: Snapshot) -> None:
    """Raise OperationFailed if a new replica is on a broker that is not running. `continued`: the running moves."""
    brokers, advice = stopped_brokers(continued, snapshot.brokers)
    if brokers:
        waiting = [move for move in continued if brokers[0] in move.adding]
        raise OperationFailed(f"broker {brokers[0]} is down, and the move of {_names(waiting)} waits for it", advice)
    refuse_stopped((broker for move in moves for broker in move.adding), snapshot.brokers)


def move_of(held: HeldPartition, replicas: tuple[int, ...], facts: MoveFacts) -> ReplicaMove:
    size, rate, leader = facts.sizes.get(held.place, 0), facts.write_rates.get(held.place, 0), held.partition.leader
    return ReplicaMove(held.place, held.settled, replicas, -1 if leader is None else leader, size, rate)


def _other_runs(snapshot: Snapshot, own: Collection[TopicPartition]) -> Iterator[Consequence]:
    if names := first_names(sorted({*(snapshot.states.get(MOVES) or {})}.difference(map(place_text, own)))):
        yield warning("moving", f"another reassignment is running for {names}", _WAIT_FOR_MOVE)
    elif elsewhere := running_elsewhere(claims_in(snapshot)):
        yield warning("moving", elsewhere[0], _WAIT_FOR_MOVE)
    elif running := [one.claim.plan_id for one in claims_in(snapshot) if one.is_running]:
        yield warning("moving", f"another process is running reassignment {running[0]}", _WAIT_FOR_MOVE)


def health_gates(partitions: Sequence[HeldPartition], moves: Wave, running: Collection[int]) -> Iterator[Consequence]:
    """Yield the gates for replicas that are down or behind. Replicas that the moves remove do not count, nor do the
    other partitions of a stopped broker that the moves leave."""
    after = {move.place: move.after for move in moves}
    kept = [(one, after.get(one.place, one.target)) for one in partitions]
    if down := sorted({broker for replicas in after.values() for broker in replicas if broker not in running}):
        yield warning(
            "broker-down",
            f"brokers in the target replica assignment are down: {first_names(map(str, down))}",
            _START_BROKERS,
            brokers=down,
        )
    leaving = {broker for move in moves for broker in move.removing}
    unmoved = [one for one in partitions if one.place not in after and {*one.target}.difference(running, leaving)]
    if others := sorted({broker for one in unmoved for broker in one.target}.difference(running, leaving, down)):
        sentence = f"brokers that hold partitions outside this reassignment are down: {first_names(map(str, others))}"
        yield warning("broker-down", f"{sentence} ({_names(unmoved)})", _START_BROKERS, brokers=others)
    behind = [one for one, replicas in kept if any(broker in running and broker in replicas for broker in one.lagging)]
    if behind:
        yield warning("under-replicated", f"partitions are under-replicated: {_names(behind)}", _WAIT_FOR_SYNC)


def rack_gates(
    moves: Wave, racks: Mapping[int, str | None], fenced_racks: Mapping[int, str | None]
) -> Iterator[Consequence]:
    """Yield the closed gates for racks. `racks`: of the running brokers. A stopped broker whose rack is not reported
    may have been in any rack."""
    known = {**fenced_racks, **racks}

    def may_lose_rack(move: ReplicaMove) -> bool:
        unknown_before, unknown_after = (len({*brokers} - known.keys()) for brokers in (move.before, move.after))
        most = min(rack_count(move.before, known) + unknown_before, len(move.after))
        return rack_count(move.after, known) + unknown_after < most

    without = [str(broker) for broker, rack in sorted(racks.items()) if rack is None]
    if 0 < len(without) < len(racks):
        rackless = f"broker{'s' * (len(without) > 1)} {first_names(without)}"
        yield warning(
            "racks",
            f"only some brokers have a rack: broker.rack is not set on {rackless}",
            "set broker.rack on all brokers",
        )
    if fewer := in_fewer_racks(moves, known):
        sentence = f"the replicas of these partitions would be in fewer racks than now: {_names(fewer)}"
        yield warning(
            "racks", sentence, "choose brokers in more racks", partitions=[place_text(move.place) for move in fewer]
        )
    elif len(without) < len(racks) and (doubtful := [move for move in moves if may_lose_rack(move)]):
        yield warning(
            "racks",
            "the cluster does not report the rack of a stopped broker, and these partitions may end up in fewer racks "
            f"than now: {_names(doubtful)}",
            _START_BROKERS,
        )


def rack_count(replicas: Sequence[int], racks: Mapping[int, str | None]) -> int:
    return len({racks.get(broker) for broker in replicas} - {None})


def in_fewer_racks(moves: Wave, racks: Mapping[int, str | None]) -> Wave:
    """Return the moves that leave a rack although the partition keeps enough replicas for that rack."""
    return [
        move for move in moves if rack_count(move.after, racks) < min(rack_count(move.before, racks), len(move.after))
    ]


def min_isr_gate(moves: Wave, min_isr: Mapping[str, int]) -> Iterator[Consequence]:
    if short := [move for move in moves if len(move.after) < min(len(move.before), min_isr.get(move.place[0], 1))]:
        sentence = f"partitions would have fewer replicas than min.insync.replicas: {_names(short)}"
        yield warning("min-isr", sentence, "keep more replicas, or first lower min.insync.replicas")
    fewer = (move for move in moves if len(move.after) < len(move.before))
    if unknown := [move for move in fewer if min_isr.get(move.place[0]) == UNREADABLE]:
        reason = "this user cannot read the topics' min.insync.replicas"
        yield warning(
            "min-isr",
            f"partitions would have fewer replicas than now, and {reason}: {_names(unknown)}",
            "run the command as a user with DescribeConfigs on the topics",
        )


def blocked_writes(moves: Wave, min_isr: Mapping[str, int]) -> Iterator[Consequence]:
    """Yield a warning if partitions refuse writes during their move, or may do so; see `lowered_minimum.py`.
    `min_isr`: the values during the move."""
    single = (move for move in moves if move.adding and len(move.before) == 1)
    if unknown := [move for move in single if min_isr.get(move.place[0]) == UNREADABLE]:
        yield warning(
            "writes-blocked",
            f"partitions with one replica may refuse writes with acks=all during their move: {_names(unknown)}",
            "with DescribeConfigs and AlterConfigs on their topics, logctl keeps such partitions writable",
            topics=sorted({move.place[0] for move in unknown}),
            partitions=len(unknown),
        )
    blocked = [move for move in moves if move.adding and len(move.before) < min_isr.get(move.place[0], 1)]
    if blocked:
        their = "its" if len(blocked) == 1 else "their"
        topics = sorted({move.place[0] for move in blocked})
        yield warning(
            "writes-blocked",
            f"{counted(len(blocked), 'partition')} will refuse writes with acks=all until "
            f"{their} new replicas are in sync",
            f"min.insync.replicas is not lowered meanwhile on topic{'s' * (len(topics) > 1)} {first_names(topics)}",
            topics=topics,
            partitions=len(blocked),
        )


def disk_gate(without_room: Wave, sharing: Collection[tuple[int, ...]]) -> Iterator[Consequence]:
    """Yield the gate for moves without room. `sharing`: the sets of brokers that share a volume."""
    needed: Counter[int] = Counter()
    for move in without_room:
        needed.update(dict.fromkeys(move.adding, move.size_bytes))
    if needed:
        sizes = first_names(
            f"{size_text(size)} of replicas for broker {broker}" for broker, size in sorted(needed.items())
        )
        sentence = f"not enough disk space for {sizes}: {RESERVE_PERCENT}% of each disk must stay free"
        for brokers in sharing:
            if needed.keys() & brokers:
                sentence += f", and brokers {first_names(map(str, brokers))} share a volume"
        yield warning(
            "disk",
            f"{sentence}; replicas that have just left a broker keep their space for a minute",
            "free disk space, or choose other brokers",
            brokers=sorted(needed),
        )


def throttle_gate(waves: Sequence[Wave], bytes_per_s: int | None) -> Iterator[Consequence]:
    if bytes_per_s and bytes_per_s <= (ingress := max(map(ingress_bytes_per_s, waves), default=0)):
        yield warning(
            "slow-throttle",
            f"the reassignment never finishes with a throttle of {rate_text(bytes_per_s)}: one broker needs "
            f"{rate_text(ingress)} just to replicate new records of the moving partitions",
            "raise --throttle",
            needed_bytes_per_second=ingress,
        )


def cancel_gates(moving: Sequence[HeldPartition], running: Collection[int]) -> Iterator[Consequence]:
    """Yield the gates that refuse a cancellation. A cancellation deletes the new replicas, which may be the better ones
    by now."""
    if down := [one for one in moving if any(broker not in running for broker in one.settled)]:
        sentence = f"cancelling the reassignment would return partitions to brokers that are down: {_names(down)}"
        yield warning("broker-down", sentence, _START_BROKERS)
    if behind := [one for one in moving if any(broker in running for broker in one.lagging)]:
        sentence = f"cancelling the reassignment would return partitions to out-of-sync replicas: {_names(behind)}"
        yield warning("under-replicated", sentence, _WAIT_FOR_SYNC)


def _names(partitions: Wave | Sequence[HeldPartition]) -> str:
    return first_names(place_text(one.place) for one in partitions)
