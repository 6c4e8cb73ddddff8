"""What moving replicas means: the replication factor, racks, blocked writes, bytes, time, and the fullest disk."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from logctl.admin.balance.waves import ReplicaMove, Wave, duration_s
from logctl.admin.changes.consequence import Consequence, Severity, note, unknown, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, observe
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import count_text, duration_text, rate_text, size_text
from logctl.admin.moves.broker_loads import brokers_before_after
from logctl.admin.moves.facts import DISKS, MIN_ISR, MoveFacts, facts_of, racks_of, volumes_of
from logctl.admin.moves.gates import blocked_writes, in_fewer_racks, rack_count
from logctl.admin.moves.held import every_partition, listed
from logctl.admin.moves.journalled import grid_moves
from logctl.admin.moves.reassignments import MOVES, held, targets_in
from logctl.admin.nodes.findings import HealthThresholds
from logctl.admin.topics.min_isr import UNREADABLE, tolerance_text
from logctl.admin.topics.partitions import parse_place, place_text
from logctl.admin.wording import counted
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.client.positions import TopicPartition, by_topic

_FEW_PARTITIONS: Final = 20
"""Up to this number, the grid of a single topic tells what each broker gets."""
_NAMED_IN_COMMAND: Final = 5
_FIGURES: Final = (("replicas", count_text), ("leaders", count_text), ("bytes", size_text))


def of_moved_replicas(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the consequences of the steps that move replicas between brokers."""
    planned = grid_moves(plan)
    if all({*move.before} == {*move.after} for move in planned):
        if planned:
            yield _copies([[ReplicaMove(*move, leader=-1) for move in planned]], None, ())
        return
    topics = tuple(by_topic(move.place for move in planned))
    lists_brokers = len(topics) > 1 or len(planned) > _FEW_PARTITIONS
    snapshot = observe(session, SnapshotRequest(None if lists_brokers else topics, resources=(MOVES, DISKS, MIN_ISR)))
    facts, partitions = facts_of(snapshot), every_partition(snapshot, snapshot.states.get(MOVES) or {})
    present = {partition.place: partition for partition in partitions}
    changing = {change.resource for change in plan.changes}
    moves: dict[TopicPartition, ReplicaMove] = {}
    for place, before, after in planned:
        partition = present.get(place)
        if partition and held(place) not in changing and partition.settled == after:
            continue  # an earlier run of the plan has moved the partition
        before = before or (partition.settled if partition else after)
        leader = partition.partition.leader if partition else None
        moves[place] = ReplicaMove(
            place, before, after, before[0] if leader is None else leader, facts.sizes.get(place, 0)
        )
    steps = [step.arguments for step in plan.steps if step.action == "replicas.move"]
    stated = {topic for arguments in steps for topic in arguments.get("factor_topics", ())}
    yield from of_placement([*moves.values()], snapshot, stated)
    yield from blocked_writes([*moves.values()], facts.min_isr)
    waves = [[moves[place] for place in targets_in(arguments) if place in moves] for arguments in steps]
    unsized = {place for place in moves.keys() & present.keys() if place not in facts.sizes}
    yield _copies(waves, steps[0].get("throttle"), unsized)
    yield from of_disks([*moves.values()], facts)
    if lists_brokers:
        after_moves = {place: move.after for place, move in moves.items()}
        yield from _broker_loads(brokers_before_after(snapshot, partitions, after_moves), has_sizes=bool(facts.sizes))


def of_placement(moves: Wave, snapshot: Snapshot, stated: Collection[str]) -> Iterator[Consequence]:
    """Yield the changes of replication factors and of racks. `stated`: the topics whose new factor was asked for."""
    min_isr = facts_of(snapshot).min_isr
    alike: dict[tuple[int, int, int, bool], list[ReplicaMove]] = {}
    for move in moves:
        if len(move.before) != len(move.after):
            topic = move.place[0]
            numbers = len(move.before), len(move.after), min_isr.get(topic, UNREADABLE), topic in stated
            alike.setdefault(numbers, []).append(move)
    for (old, new, minimum, is_stated), members in alike.items():
        yield _factor(
            members, snapshot, None if minimum == UNREADABLE else minimum, is_unasked=new < old and not is_stated
        )
    yield from _racks([move for move in moves if move.adding or move.removing], racks_of(snapshot))


def _factor(moves: Wave, snapshot: Snapshot, minimum: int | None, *, is_unasked: bool) -> Consequence:
    old, new = len(moves[0].before), len(moves[0].after)
    numbers = by_topic(move.place for move in moves)
    is_whole = all(
        topic not in snapshot.topics or len(moved) == len(snapshot.topics[topic].partitions)
        for topic, moved in numbers.items()
    )
    names = [*numbers] if is_whole else [place_text(move.place) for move in moves]
    subject = f"{'topic' if is_whole else 'partition'}{'s' * (len(names) > 1)} {listed(names)}"
    if minimum is None:
        effect = "min.insync.replicas is unknown"
    elif new < minimum:
        effect = f"there are fewer replicas than min.insync.replicas={minimum}, so no broker may stop"
    else:
        effect = f"with min.insync.replicas={minimum}, " * (new > 1) + tolerance_text(new, minimum)
    is_harmful = is_unasked or (new < old and minimum is not None and 1 < minimum >= new)
    return Consequence(
        "replication-factor",
        Severity.WARNING if is_harmful else Severity.NOTE,
        f"replication factor {old} -> {new} for {subject}: {effect}",
        {"topics": [*numbers], "partitions": len(moves), "before": old, "after": new, "min_insync_replicas": minimum},
        _keeping_command(moves, snapshot, names, is_whole=is_whole) if is_unasked else "",
    )


def _keeping_command(moves: Wave, snapshot: Snapshot, names: Sequence[str], *, is_whole: bool) -> str:
    """Return the command that moves to the same brokers and enough others. Brokers that hold no replica yet come first:
    the present ones were left out on purpose."""
    factor, holders = len(moves[0].before), {broker for move in moves for broker in move.before}
    brokers = [*dict.fromkeys(broker for move in moves for broker in move.after)]
    others = sorted(snapshot.brokers.keys() - brokers, key=lambda broker: (broker in holders, broker))
    brokers += others[: max(0, factor - len(brokers))]
    lead = f"to keep {factor} replicas"
    if len(brokers) < factor:
        return f"{lead}, first start another broker"
    if len(names) > _NAMED_IN_COMMAND or not (is_whole or len(brokers) == factor):
        return f"{lead}, name {factor} brokers for each partition"
    if not is_whole:
        return f"{lead}: logctl reassign move {' '.join(names)} --to {','.join(map(str, brokers))}"
    topics = " ".join(f"--topic {name}" for name in names)
    return f"{lead}: logctl reassign execute {topics} --to-brokers {','.join(map(str, sorted(brokers)))}"


def _racks(moves: Wave, racks: Mapping[int, str | None]) -> Iterator[Consequence]:
    if fewer := in_fewer_racks(moves, racks):
        names = [place_text(move.place) for move in fewer]
        message = f"the replicas of these partitions would be in fewer racks than now: {listed(names)}"
        yield warning("racks-lost", message, "choose brokers in more racks", partitions=names)
    elif moves and all(racks.get(broker) is not None for move in moves for broker in move.after):
        least = min(rack_count(move.after, racks) for move in moves)
        message = f"afterwards each moved partition has replicas in at least {counted(least, 'rack')}"
        yield note("racks", message, racks=least)


def _copies(
    waves: Sequence[Wave], throttle: Mapping[str, int] | None, unsized: Collection[TopicPartition]
) -> Consequence:
    moves = [move for wave in waves for move in wave]
    copying, leaders = [move for move in moves if move.adding], sum(move.before[0] != move.after[0] for move in moves)
    is_known = not any(move.place in unsized for move in copying)
    copied_bytes = sum(move.copied_bytes for move in copying) if is_known else None
    freed_bytes = sum(move.size_bytes * len(move.removing) for move in moves)
    takes_ms = None
    if not copying:
        text = "copies nothing" + f", frees {size_text(freed_bytes)}" * bool(freed_bytes)
    elif copied_bytes is None:
        text = "copies an unknown amount, because the cluster does not report the sizes of all partitions"
    elif throttle is None:
        text = f"copies {size_text(copied_bytes)} without a throttle"
    else:
        takes_ms = round(sum(duration_s(wave, throttle["bytes_per_s"]) for wave in waves) * 1000)
        text = f"copies {size_text(copied_bytes)}{_pace(takes_ms, throttle['bytes_per_s'])}"
        text += " (the throttle adapts to the load)" * bool(throttle["adapts"] and takes_ms >= 1000)
    message = f"moves {counted(len(moves), 'partition')}, {text}"
    message += f"; {counted(leaders, 'leader change')}" * bool(leaders)
    fields = {
        "partitions": len(moves),
        "copied_bytes": copied_bytes,
        "duration_ms": takes_ms,
        "leader_changes": leaders,
    }
    return Consequence("replicas-copied", Severity.NOTE, message, fields)


def _pace(takes_ms: int, bytes_per_s: int) -> str:
    return f" in about {duration_text(takes_ms)} at {rate_text(bytes_per_s)}" if takes_ms >= 1000 else ""


def of_disks(moves: Wave, facts: MoveFacts) -> Iterator[Consequence]:
    """Yield the fullest disk among the brokers that get more data. The volumes of a broker count together."""
    growth: Counter[int] = Counter()
    for move in moves:
        growth.update(dict.fromkeys(move.adding, move.size_bytes))
        growth.subtract(dict.fromkeys(move.removing, move.size_bytes))
    volumes: dict[int, list[BrokerLogDir]] = {}
    for volume in volumes_of(facts.log_dirs):
        volumes.setdefault(volume.broker, []).append(volume)
    yield from _fullest((f"broker {broker}", volumes.get(broker, []), size) for broker, size in (+growth).items())


def _fullest(growing: Iterable[tuple[str, Sequence[BrokerLogDir], int]]) -> Iterator[Consequence]:
    """`growing`: a name, its volumes, and the bytes that are added to them."""
    shares = []
    for name, volumes, added_bytes in growing:
        if not (total_bytes := sum(volume.total_bytes or 0 for volume in volumes)):
            yield unknown(f"the free disk space of {name} is not reported; that needs Apache Kafka 3.3 or later")
            return
        share = 1 - sum(volume.usable_bytes or 0 for volume in volumes) / total_bytes
        shares.append((share + added_bytes / total_bytes, share, name))
    if shares:
        after, before, name = max(shares)
        becomes_full = before < HealthThresholds().full_share <= after
        yield Consequence(
            "fullest-disk",
            Severity.WARNING if becomes_full else Severity.NOTE,
            f"the fullest disk that receives data is that of {name}: {before:.0%} full now, {after:.0%} afterwards",
            {"disk": name, "used_share_before": round(before, 4), "used_share_after": round(after, 4)},
        )


def _broker_loads(brokers: Iterable[Mapping[str, Any]], *, has_sizes: bool) -> Iterator[Consequence]:
    figures = _FIGURES if has_sizes else _FIGURES[:2]
    for broker in brokers:
        fields = {f"{name}_{when}": broker[f"{name}_{when}"] for name, _ in figures for when in ("before", "after")}
        pairs = [(name, text, fields[f"{name}_before"], fields[f"{name}_after"]) for name, text in figures]
        if any(before != after for _, _, before, after in pairs):
            message = ", ".join(f"{name} {text(before)} -> {text(after)}" for name, text, before, after in pairs)
            fields["broker"] = broker["id"]
            yield Consequence("broker-load", Severity.NOTE, message, fields, label=f"Broker {broker['id']}")


def of_log_dir_moves(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the bytes and the time of moves between the log directories of a broker, and the fullest directory."""
    changes = [change for change in plan.changes if change.resource.kind == "replica-dir"]
    facts = facts_of(observe(session, SnapshotRequest(resources=(DISKS,))))
    growth: Counter[tuple[int, str]] = Counter()
    copied_bytes = 0
    for resource, before, after in changes:
        partition, _, broker = resource.name.rpartition("@")
        size_bytes = facts.sizes.get(parse_place(partition), 0)
        copied_bytes += size_bytes
        growth[int(broker), (after or {}).get("path", "")] += size_bytes
        growth[int(broker), (before or {}).get("path", "")] -= size_bytes
    message = f"copies {counted(len(changes), 'replica')} between log directories: {size_text(copied_bytes)}"
    if not any(step.action == "replicas.move" for step in plan.steps):
        rates = (step.arguments["claim"]["bytes_per_s"] for step in plan.steps if step.action == "throttles.set")
        message += "".join(_pace(copied_bytes * 1000 // rate, rate) for rate in rates)
    yield note("log-dirs-copied", message, replicas=len(changes), copied_bytes=copied_bytes)
    yield from _fullest(
        (f"{log_dir.path} on broker {log_dir.broker}", [log_dir], added_bytes)
        for log_dir in facts.log_dirs
        if (added_bytes := growth[log_dir.broker, log_dir.path]) > 0
    )
