"""What moves mean for replication factors, racks and disks. Pure; for the report of a plan and for previews."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Final

from logctl.admin.changes.consequence import Consequence, Severity, note, unknown, warning
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.listings.wording import counted
from logctl.admin.moves.balance.waves import ReplicaMove, Wave
from logctl.admin.moves.facts import MoveFacts, facts_of, racks_of, volumes_of
from logctl.admin.moves.gates import in_fewer_racks, rack_count
from logctl.admin.moves.held import first_names
from logctl.admin.partitions.partitions import place_text
from logctl.admin.topics.disk_room import FULL_SHARE
from logctl.admin.topics.min_isr import UNREADABLE, tolerance_text
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.client.positions import by_topic
from logctl.common.advice import Command

FEWER_REPLICAS: Final = "fewer-replicas"
_NAMED_IN_COMMAND: Final = 5


def placement_consequences(moves: Wave, snapshot: Snapshot, stated: Collection[str]) -> Iterator[Consequence]:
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
    subject = f"{'topic' if is_whole else 'partition'}{'s' * (len(names) > 1)} {first_names(names)}"
    if minimum is None:
        effect = "min.insync.replicas is unknown"
    elif new < minimum:
        effect = f"there are fewer replicas than min.insync.replicas={minimum}, so no broker may stop"
    else:
        effect = f"with min.insync.replicas={minimum}, " * (new > 1) + tolerance_text(new, minimum)
    is_harmful = is_unasked or (new < old and minimum is not None and 1 < minimum >= new)
    return Consequence(
        FEWER_REPLICAS if is_unasked else "replication-factor",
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
        return f"{lead}: " + Command(t"reassign move {list(names)} --to {','.join(map(str, brokers))}").line
    topics = [word for name in names for word in ("--topic", name)]
    return f"{lead}: " + Command(t"reassign execute {topics} --to-brokers {','.join(map(str, sorted(brokers)))}").line


def _racks(moves: Wave, racks: Mapping[int, str | None]) -> Iterator[Consequence]:
    if fewer := in_fewer_racks(moves, racks):
        names = [place_text(move.place) for move in fewer]
        message = f"the replicas of these partitions would be in fewer racks than now: {first_names(names)}"
        yield warning("racks-lost", message, "choose brokers in more racks", partitions=names)
    elif moves and all(racks.get(broker) is not None for move in moves for broker in move.after):
        least = min(rack_count(move.after, racks) for move in moves)
        message = f"afterwards each moved partition has replicas in at least {counted(least, 'rack')}"
        yield note("racks", message, racks=least)


def disk_consequences(moves: Wave, facts: MoveFacts) -> Iterator[Consequence]:
    """Yield the fullest disk among the brokers that get more data. The volumes of a broker count together, and so
    do the brokers on one volume."""
    growth: Counter[int] = Counter()
    for move in moves:
        growth.update(dict.fromkeys(move.adding, move.size_bytes))
        growth.subtract(dict.fromkeys(move.removing, move.size_bytes))
    volumes: dict[int, list[BrokerLogDir]] = {}
    for volume in volumes_of(facts.log_dirs):
        volumes.setdefault(volume.broker, []).append(volume)
    growing = []
    for brokers, shared in facts.shared_volumes.items():
        if (size := sum(growth.pop(broker, 0) for broker in brokers)) > 0:
            growing.append((f"the volume of brokers {first_names(map(str, brokers))}", shared, size))
    growing += [(f"broker {broker}", volumes.get(broker, []), size) for broker, size in (+growth).items()]
    yield from fullest_disk(growing)


def fullest_disk(growing: Iterable[tuple[str, Sequence[BrokerLogDir], int]]) -> Iterator[Consequence]:
    """Yield the disk that will be fullest. `growing`: a name, its volumes, and the bytes that are added to them."""
    shares = []
    for name, volumes, added_bytes in growing:
        if not (total_bytes := sum(volume.total_bytes or 0 for volume in volumes)):
            yield unknown(f"the free disk space of {name} is not reported; that needs Apache Kafka 3.3 or later")
            return
        share = 1 - sum(volume.usable_bytes or 0 for volume in volumes) / total_bytes
        shares.append((share + added_bytes / total_bytes, share, name))
    if shares:
        after, before, name = max(shares)
        becomes_full = before < FULL_SHARE <= after
        yield Consequence(
            "fullest-disk",
            Severity.WARNING if becomes_full else Severity.NOTE,
            f"fullest disk that receives data: {name}, {before:.0%} -> {after:.0%} full",
            {"disk": name, "used_share_before": round(before, 4), "used_share_after": round(after, 4)},
        )
