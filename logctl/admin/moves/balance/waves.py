"""Cuts moves into waves that run one after the other.

During a wave a partition takes room on its old and its new brokers. So the moves that fit into the free room come
first, then those that fit once these have left their old brokers, and so on. Within each such stage large partitions go
first, each into the first wave in which its brokers are not busy: moves of a wave then end at about the same time.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from math import inf
from typing import NamedTuple

from logctl.admin.moves.balance.layout import Replicas, added
from logctl.client.positions import TopicPartition


class ReplicaMove(NamedTuple):
    """A partition that moves. Its `leader` sends the copies; `bytes_per_s` is written to it meanwhile."""

    place: TopicPartition
    before: Replicas
    after: Replicas
    leader: int
    size_bytes: int = 0
    bytes_per_s: int = 0

    @property
    def adding(self) -> list[int]:
        return added(self.before, self.after)

    @property
    def removing(self) -> list[int]:
        return added(self.after, self.before)

    @property
    def copied_bytes(self) -> int:
        return self.size_bytes * len(self.adding)


Wave = Sequence[ReplicaMove]


def stages(
    moves: Iterable[ReplicaMove],
    room_bytes: Mapping[int, int],
    shared_bytes: Mapping[tuple[int, ...], int] | None = None,
) -> tuple[list[Wave], Wave]:
    """Return the moves in an order in which no broker exceeds its room, and those for which there is no room.
    `shared_bytes`: the room that brokers on one volume have together."""
    room: dict[tuple[int, ...], int] = {(broker,): size for broker, size in room_bytes.items()}
    room.update(shared_bytes or {})
    groups_of = defaultdict[int, list[tuple[int, ...]]](list)
    for group in room:
        for broker in group:
            groups_of[broker].append(group)
    found: list[Wave] = []
    left = sorted(moves, key=lambda move: -move.size_bytes)
    while True:
        fitting, waiting = [], []
        for move in left:
            taking = [group for broker in move.adding for group in groups_of[broker]]
            if not move.size_bytes or all(room[group] >= taking.count(group) * move.size_bytes for group in taking):
                fitting.append(move)
                for group in taking:
                    room[group] -= move.size_bytes
            else:
                waiting.append(move)
        if not fitting:
            return found, waiting
        for move in fitting:
            for broker in move.removing:
                for group in groups_of[broker]:
                    room[group] += move.size_bytes
        found.append(fitting)
        left = waiting


def waves(stage: Wave, per_broker: int | None, at_once: int | None) -> list[Wave]:
    """Divide the moves into waves of at most `at_once` partitions, of which a broker sends or takes at most
    `per_broker`."""
    found: dict[int, list[ReplicaMove]] = defaultdict(list)
    limits = defaultdict[int | None, float](lambda: per_broker or inf, {None: at_once or inf})  # None: the cluster
    busy: Counter[tuple[int, int | None]] = Counter()
    first_free: Counter[int | None] = Counter()
    for move in stage:
        used = (None, move.leader, *move.adding) if move.adding else (None,)
        number = max(first_free[one] for one in used)
        while any(busy[number, one] >= limits[one] for one in used):
            number += 1
        found[number].append(move)
        for one in used:
            busy[number, one] += 1
            while busy[first_free[one], one] >= limits[one]:
                first_free[one] += 1
    return [sorted(wave) for _, wave in sorted(found.items())]


class ThrottledTraffic(NamedTuple):
    """What one broker has to send, or to take, in a wave, and the writes that count against its throttle meanwhile."""

    copied_bytes: int
    ingress_bytes_per_s: int


def traffic(wave: Wave) -> list[ThrottledTraffic]:
    """Return the throttled traffic of each broker in the wave. On a leader, what goes to followers that are in sync
    counts too."""
    copied, ingress = Counter[tuple[str, int]](), Counter[tuple[str, int]]()
    for move in wave:
        for broker in move.adding:
            for side in (("takes", broker), ("sends", move.leader)):
                copied[side] += move.size_bytes
                ingress[side] += move.bytes_per_s
        if move.adding:
            ingress["sends", move.leader] += move.bytes_per_s * (len(move.before) - 1)
    return [ThrottledTraffic(size, ingress[side]) for side, size in copied.items()]


def ingress_bytes_per_s(wave: Wave) -> int:
    """Return the highest rate of new records on a broker. The wave ends only with a throttle above this rate."""
    return max((one.ingress_bytes_per_s for one in traffic(wave)), default=0)


def busiest_bytes(wave: Wave) -> int:
    """Return the bytes that the busiest broker has to send or take."""
    return max((one.copied_bytes for one in traffic(wave)), default=0)


def duration_s(wave: Wave, throttle_bytes_per_s: int) -> float:
    """Infinite when the throttle is too low."""
    spare = [(one.copied_bytes, throttle_bytes_per_s - one.ingress_bytes_per_s) for one in traffic(wave)]
    return max((size / rate if rate > 0 else inf for size, rate in spare), default=0.0)
