"""Progress of running reassignments: bytes copied, rate and time left of each partition, from look to look."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

from logctl.admin.cluster.deadline import Deadline
from logctl.admin.cluster.positions import Place
from logctl.admin.cluster.routing import Cluster
from logctl.admin.moves.reassignments import under_way
from logctl.admin.moves.throttles import NO_THROTTLES, Throttles, replication_throttles
from logctl.admin.topics.logdirs import describe_log_dirs, leader_sizes
from logctl.errors import LogctlError

_LOOKS_KEPT: Final = 15
_RATE_AFTER_S: Final = 0.5


class RunningMove(NamedTuple):
    """A partition that is being moved. `total_bytes`: what all added replicas will have together, `copied_bytes`: what
    they have; None where a broker did not report it. `bytes_per_s` and `left_s` are None at the first look."""

    place: Place
    adding: tuple[int, ...]
    removing: tuple[int, ...]
    copied_bytes: int | None = None
    total_bytes: int | None = None
    bytes_per_s: float | None = None
    left_s: float | None = None
    throttle_bytes_per_s: int | None = None


class RunningMoves(NamedTuple):
    """Running reassignments by topic and partition, and why something is not known, by what it is about."""

    moves: list[RunningMove]
    failures: Mapping[str, LogctlError]


class MoveMonitor:
    """Remembers how far each reassignment was. `clock`: seconds that only run forward."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._copied: dict[Place, deque[tuple[float, int]]] = {}

    def look(self, cluster: Cluster, deadline: Deadline) -> RunningMoves:
        """Every partition that is being moved. Raises NotOffered where the cluster does not report them."""
        moving = dict(sorted(under_way(cluster, None, deadline).items()))
        self._copied = {place: looks for place, looks in self._copied.items() if place in moving}
        if not moving:
            return RunningMoves([], {})
        cluster.refresh(deadline, dict.fromkeys(topic for topic, _ in moving))
        failures: dict[str, LogctlError] = {}
        adding = {place: added for place, (added, _) in moving.items()}
        sizes, copied = _sizes(cluster, adding, failures, deadline)
        throttles = _throttles(cluster, moving, failures, deadline)
        found = []
        for place, (added, removed) in moving.items():
            one = RunningMove(place, tuple(sorted(added)), tuple(sorted(removed)))
            if place in sizes and all((place, broker) in copied for broker in added):
                total = sizes[place] * len(added)
                done = sum(min(copied[place, broker], sizes[place]) for broker in added)
                one = self._measured(one, done, total)
            throttle = throttles.slowest if place[0] in throttles.topics else None
            found.append(one._replace(throttle_bytes_per_s=throttle))
        return RunningMoves(found, failures)

    def _measured(self, one: RunningMove, done: int, total: int) -> RunningMove:
        now_s = self._clock()
        looks = self._copied.setdefault(one.place, deque(maxlen=_LOOKS_KEPT))
        looks.append((now_s, done))
        began_s, first = looks[0]
        one = one._replace(copied_bytes=done, total_bytes=total)
        if now_s - began_s < _RATE_AFTER_S:
            return one
        rate = max(0.0, (done - first) / (now_s - began_s))
        return one._replace(bytes_per_s=rate, left_s=(total - done) / rate if rate else None)


def _sizes(
    cluster: Cluster, adding: Mapping[Place, frozenset[int]], failures: dict[str, LogctlError], deadline: Deadline
) -> tuple[dict[Place, int], dict[tuple[Place, int], int]]:
    """The size of each partition at its leader, and at each broker that is to have it."""
    brokers = sorted({broker for added in adding.values() for broker in added} & cluster.brokers.keys())
    if not brokers:
        return {}, {}
    by_topic: dict[str, list[int]] = {}
    for topic, number in adding:
        by_topic.setdefault(topic, []).append(number)
    try:
        sizes = leader_sizes(cluster, adding, deadline)
        found = describe_log_dirs(cluster, deadline, brokers, by_topic)
    except LogctlError as error:
        failures["sizes"] = error
        return {}, {}
    failures.update(found.failures)
    silent = found.silent()
    copied = {(place, broker): 0 for place, added in adding.items() for broker in added if broker not in silent}
    for log_dir, replica in found.replicas():
        place = replica.topic, replica.partition
        if (place, log_dir.broker) in copied:
            copied[place, log_dir.broker] = replica.size_bytes
    return sizes, copied


def _throttles(
    cluster: Cluster, moving: Mapping[Place, object], failures: dict[str, LogctlError], deadline: Deadline
) -> Throttles:
    try:
        return replication_throttles(cluster, dict.fromkeys(topic for topic, _ in moving), deadline)
    except LogctlError as error:
        failures["throttles"] = error
        return NO_THROTTLES
