"""What moving replicas means: the replication factor, racks, blocked writes, bytes, time, and the fullest disk."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from logctl.admin.changes.consequence import BROKER_CHART, BROKER_LOAD, Consequence, Severity, note, notes_only
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import SnapshotRequest, observe
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import count_text, duration_text, rate_text, size_text
from logctl.admin.listings.wording import counted
from logctl.admin.moves.balance.waves import ReplicaMove, Wave, duration_s
from logctl.admin.moves.broker_loads import SMALL_MOVE_NOTE, brokers_before_after, hidden_notes, is_small_move
from logctl.admin.moves.facts import DISKS, MIN_ISR, facts_of, with_min_isr, with_past_rates
from logctl.admin.moves.gates import blocked_writes
from logctl.admin.moves.held import every_partition
from logctl.admin.moves.journalled import grid_moves
from logctl.admin.moves.lowered_minimum import LOWER_MIN_ISR
from logctl.admin.moves.outlook import disk_consequences, fullest_disk, placement_consequences
from logctl.admin.moves.owned_throttles import SET_THROTTLES, WaveThrottle
from logctl.admin.moves.reassignments import MOVES, held, targets_in
from logctl.admin.partitions.partitions import parse_place
from logctl.client.positions import TopicPartition, by_topic
from logctl.common.errors import LogctlError

_FEW_PARTITIONS: Final = 20
"""Up to this number, the grid of a single topic tells what each broker gets."""
_FIGURES: Final = (("replicas", count_text), ("leaders", count_text), ("bytes", size_text))


def moved_replica_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the consequences of the steps that move replicas between brokers."""
    planned = grid_moves(plan)
    if all({*move.before} == {*move.after} for move in planned):
        if planned:
            yield _copies([[ReplicaMove(*move, leader=-1) for move in planned]], None, ())
        return
    topics = tuple(by_topic(move.place for move in planned))
    snapshot = observe(session, SnapshotRequest(topics, resources=(MOVES, DISKS, MIN_ISR)))
    facts, partitions = facts_of(snapshot), every_partition(snapshot)
    present = {partition.place: partition for partition in partitions}
    changing = {change.resource for change in plan.changes}
    moves: dict[TopicPartition, ReplicaMove] = {}
    for place, before, after in planned:
        partition = present.get(place)
        may_be_done = held(place) not in changing or plan.undoes  # by an earlier run, or by a cancelled move
        if may_be_done and (partition is None or partition.settled == after):
            continue
        before = before or (partition.settled if partition else after)
        leader = partition.partition.leader if partition else None
        moves[place] = ReplicaMove(
            place, before, after, before[0] if leader is None else leader, facts.sizes.get(place, 0)
        )
    steps = [step.arguments for step in plan.steps if step.action == "replicas.move"]
    stated = {topic for arguments in steps for topic in arguments.get("factor_topics", ())}
    if plan.undoes or "undoes" in steps[0]:  # an undo asks for the earlier replicas
        stated = {*topics}
    has_rack_gate = any(entry.kind == "racks" and "partitions" in entry.fields for entry in plan.consequences)
    placement = placement_consequences([*moves.values()], with_min_isr(snapshot, plan), stated)
    yield from (entry for entry in placement if not (has_rack_gate and entry.kind == "racks-lost"))
    lowered = {topic for step in plan.steps if step.action == LOWER_MIN_ISR for topic in step.arguments["topics"]}
    final = facts_of(with_min_isr(snapshot, plan)).min_isr  # a plan sets a lower minimum before its moves
    during = {topic: min(count, final[topic]) for topic, count in facts.min_isr.items() if topic not in lowered}
    yield from blocked_writes([*moves.values()], during)
    waves = [[moves[place] for place in targets_in(arguments) if place in moves] for arguments in steps]
    unsized = {place for place in moves.keys() & present.keys() if place not in facts.sizes}
    throttle = steps[0].get("throttle")
    if throttle and (rate := _operator_rate(plan, throttle, session)):
        message = f"the throttle was set to {rate_text(rate)}, which replaces the planned rate"
        yield note("throttle-replaced", f"{message} of {rate_text(throttle['bytes_per_s'])}", bytes_per_second=rate)
        throttle = {"bytes_per_s": rate}
    yield _copies(waves, throttle, unsized)
    yield from disk_consequences([*moves.values()], facts)


def _operator_rate(plan: Plan, throttle: Mapping[str, Any], session: Session) -> int | None:
    """Return the rate that an operator has set since a resumed plan set its throttle, if that can be read."""
    if any(step.action == SET_THROTTLES for step in plan.steps):
        return None
    deadline = session.deadline.at_most(session.deadline.left_s / 3)
    try:
        return WaveThrottle(session.cluster, [], throttle).read_operator_rate(deadline)
    except LogctlError:
        return None


@notes_only
def broker_load_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the load of each broker before and after the moves, and the source of the rates."""
    after = {move.place: move.after for move in grid_moves(plan)}
    if not after:
        return
    period_ms = next((step.arguments["rates_ms"] for step in plan.steps if "rates_ms" in step.arguments), None)
    snapshot = observe(session, SnapshotRequest(None, resources=(MOVES, DISKS), hidden=True))
    if all(entry.kind != "balance-partial" for entry in plan.consequences):
        yield from (note("hidden-topics", text) for text in hidden_notes(snapshot))
    facts, partitions = facts_of(snapshot), every_partition(snapshot)
    brokers = brokers_before_after(snapshot, partitions, after)
    if len(by_topic(after)) > 1 or len(after) > _FEW_PARTITIONS:
        yield from _broker_loads(brokers, has_sizes=bool(facts.sizes))
    if not period_ms and is_small_move(brokers):
        yield note(BROKER_CHART, SMALL_MOVE_NOTE, brokers=brokers)
        return
    snapshot = with_past_rates(session, snapshot, period_ms)
    source, *caveats = facts_of(snapshot).rate_notes or (
        "rates are unknown, because the cluster reports no partition sizes",
    )
    gaps = [caveat for caveat in caveats if caveat not in facts_of(snapshot).method_notes]
    if not period_ms:  # only the chart uses the rates
        source, caveats = "; ".join([source, *caveats]), []
    brokers = brokers_before_after(snapshot, partitions, after)
    yield note(BROKER_CHART, source, brokers=brokers, rates_ms=period_ms, gaps=gaps)
    yield from (note("rates-incomplete", caveat) for caveat in caveats)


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


def _broker_loads(brokers: Iterable[Mapping[str, Any]], *, has_sizes: bool) -> Iterator[Consequence]:
    figures = _FIGURES if has_sizes else _FIGURES[:2]
    for broker in brokers:
        fields = {f"{name}_{when}": broker[f"{name}_{when}"] for name, _ in figures for when in ("before", "after")}
        pairs = [(name, text, fields[f"{name}_before"], fields[f"{name}_after"]) for name, text in figures]
        if any(before != after for _, _, before, after in pairs):
            message = ", ".join(f"{name} {text(before)} -> {text(after)}" for name, text, before, after in pairs)
            fields["broker"] = broker["id"]
            yield Consequence(BROKER_LOAD, Severity.NOTE, message, fields, label=f"Broker {broker['id']}")


@notes_only
def cancelled_move_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the new replicas that a cancellation deletes."""
    cancelled = (before for resource, before, after in plan.changes if resource.kind == "move" and not after)
    added = Counter(broker for move in cancelled if move for broker in move["adding"])
    if added:
        brokers = sorted(added)
        where = f"broker{'s' * (len(brokers) > 1)} {', '.join(map(str, brokers))}"
        message = f"deletes {counted(added.total(), 'new replica')} on {where}; a later move copies from the start"
        yield note("copies-discarded", message, replicas=added.total(), brokers=brokers)


def log_dir_move_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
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
    yield from fullest_disk(
        (f"{log_dir.path} on broker {log_dir.broker}", [log_dir], added_bytes)
        for log_dir in facts.log_dirs
        if (added_bytes := growth[log_dir.broker, log_dir.path]) > 0
    )
