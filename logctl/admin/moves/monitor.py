"""Progress of running reassignments over the protocol alone: of each partition and of all, from look to look."""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from math import inf
from typing import NamedTuple

from logctl.admin.listings.wording import with_noun
from logctl.admin.moves.balance.waves import ReplicaMove, busiest_bytes, duration_s
from logctl.admin.moves.estimate import CopyHistory, TimeLeft
from logctl.admin.moves.facts import reported_log_dirs
from logctl.admin.moves.stopped_brokers import StoppedBrokers, stopped_brokers
from logctl.admin.moves.throttles import NO_THROTTLES, Throttles, replication_throttles
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.client.admin.partitions import under_way
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster, PartitionReassignment
from logctl.common.errors import LogctlError


class RunningMove(NamedTuple):
    """A partition that is being moved. `rest`: the move with the bytes that each new replica still lacks.
    `total_bytes`: what all added replicas will have together, `copied_bytes`: what they have; None where a broker did
    not report it. `stuck`: why it cannot end. `starved`: why it makes no progress, unless it waits for its turn."""

    rest: ReplicaMove
    copied_bytes: int | None = None
    total_bytes: int | None = None
    bytes_per_s: float | None = None
    left: TimeLeft | None = None
    throttle_bytes_per_s: int | None = None
    stuck: str = ""
    starved: str = ""


class RunningMoves(NamedTuple):
    """The bytes include partitions that have arrived since the first look."""

    moves: Sequence[RunningMove] = ()
    copied_bytes: int = 0
    total_bytes: int = 0
    bytes_per_s: float | None = None
    left: TimeLeft | None = None
    throttle_bytes_per_s: int | None = None
    stuck: str = ""
    stopped: StoppedBrokers = StoppedBrokers()

    def left_with(self, later_bytes: int, later_busiest_bytes: int) -> TimeLeft | None:
        """Including waves that have not begun: at the throttle as far as this wave reaches it, else at its rate."""
        if self.left is None or not later_bytes:
            return self.left
        rest_bytes = busiest_bytes([one.rest for one in self.moves])
        if self.throttle_bytes_per_s:
            reached = rest_bytes / self.left.likely_s if rest_bytes and self.left.likely_s else inf
            return self.left.plus(later_busiest_bytes / min(self.throttle_bytes_per_s, reached))
        return self.left.plus(later_bytes / self.bytes_per_s) if self.bytes_per_s else None


class MoveMonitor:
    """Remembers how far each reassignment was."""

    def __init__(self) -> None:
        self._each: dict[TopicPartition, CopyHistory] = defaultdict(CopyHistory)
        self._all = CopyHistory()
        self._competing: dict[frozenset[TopicPartition], CopyHistory] = {}
        self._sizes: dict[TopicPartition, tuple[int, int]] = {}
        """Copied and total bytes, as last seen."""

    def look(
        self, cluster: Cluster, deadline: Deadline, places: Iterable[TopicPartition] | None = None
    ) -> RunningMoves:
        """Measure these partitions, or all partitions, as far as they are being moved. Raises NotOffered where that is
        not reported."""
        moving = under_way(cluster, places, deadline)
        if not moving:
            return self.measure({}, SeenReplicas(time.monotonic(), (), {}, ()), NO_THROTTLES)
        topics = by_topic(moving)
        cluster.refresh(deadline, topics)
        log_dirs = reported_log_dirs(cluster, deadline, topics)
        leaders = {place: cluster.leaders[place].node_id for place in moving if place in cluster.leaders}
        seen = SeenReplicas(time.monotonic(), cluster.brokers, leaders, log_dirs)
        return self.measure(moving, seen, _throttles(cluster, topics, deadline))

    def measure(
        self, moving: Mapping[TopicPartition, PartitionReassignment], seen: SeenReplicas, throttles: Throttles
    ) -> RunningMoves:
        """Add a sample, and return the progress of the moving partitions. Sends no request."""
        for place in self._each.keys() - moving.keys():
            del self._each[place]
            self._sizes[place] = (self._sizes[place][1],) * 2
        known = len(self._each)
        moves = [self._measured(place, move, seen, throttles) for place, move in sorted(moving.items())]
        if len(self._each) > known:
            self._all = CopyHistory()  # another wave is no growth of logs
        stopped = stopped_brokers((move.rest for move in moves), seen.brokers)
        return self._together(self._with_starved(moves, seen.at_s), seen.at_s)._replace(stopped=stopped)

    def _with_starved(self, moves: list[RunningMove], at_s: float) -> list[RunningMove]:
        """Mark the moves without progress. The moves from one broker share a throttle, as do the moves to one broker,
        so a move only waits for its turn while either set advances."""
        sides = {
            move.rest.place: [("from", move.rest.leader), *(("to", broker) for broker in move.rest.adding)]
            for move in moves
            if move.total_bytes is not None
        }
        by_side: dict[tuple[str, int], set[TopicPartition]] = defaultdict(set)
        for place, of_move in sides.items():
            for side in of_move:
                by_side[side].add(place)
        competing = set(map(frozenset, by_side.values()))
        if len(sides) == len(moves):  # a broker that misses a sample must not end a history
            self._competing = {places: self._competing[places] for places in competing & self._competing.keys()}
        for places in competing:
            copied, total = (sum(self._sizes[place][field] for place in places) for field in (0, 1))
            self._competing.setdefault(places, CopyHistory()).add(at_s, copied, total)
        reasons = {side: self._competing[frozenset(places)].stuck for side, places in by_side.items()}
        starved = {
            place: self._each[place].stuck or ("" if self._each[place].time_left() else reasons[of_move[0]])
            for place, of_move in sides.items()
            if all(reasons[side] for side in of_move)
        }
        return [move._replace(starved=starved.get(move.rest.place, "")) for move in moves]

    def _measured(
        self, place: TopicPartition, one: PartitionReassignment, seen: SeenReplicas, throttles: Throttles
    ) -> RunningMove:
        # The cluster lists the target's replicas first, in their order; the former order is lost.
        before = tuple(sorted({*one.replicas} - {*one.adding}))
        after = tuple(broker for broker in one.replicas if broker not in one.removing)
        rest = ReplicaMove(place, before, after, seen.leader(place))
        throttle = throttles.between(rest.leader, rest.adding) if place[0] in throttles.topics else None
        size = seen.size(place, rest.leader)
        if size is None or not one.adding or not seen.reporting.issuperset(one.adding):
            return RunningMove(rest, throttle_bytes_per_s=throttle, stuck=seen.obstacle(rest))
        copies = [min(seen.size(place, broker) or 0, size) for broker in one.adding]
        self._sizes[place] = copied, total = sum(copies), size * len(copies)
        history = self._each[place]
        history.add(seen.at_s, copied, total)
        rest = rest._replace(size_bytes=size - min(copies), bytes_per_s=round(history.growth / len(copies)))
        stuck = seen.obstacle(rest)
        return RunningMove(rest, copied, total, history.rate, None if stuck else history.time_left(), throttle, stuck)

    def _together(self, moves: list[RunningMove], at_s: float) -> RunningMoves:
        """Partitions take turns under a throttle, so only all together can be stuck for lack of progress."""
        copied, total = (sum(sizes[field] for sizes in self._sizes.values()) for field in (0, 1))
        if not moves:
            return RunningMoves((), copied, total)
        is_measured = any(one.total_bytes is not None for one in moves)
        if is_measured:
            self._all.add(at_s, copied, total)
        throttled = [one for one in moves if one.throttle_bytes_per_s]
        throttle = min((one.throttle_bytes_per_s or 0 for one in throttled), default=None)
        stuck = "; ".join(dict.fromkeys(one.stuck for one in moves if one.stuck)) or self._all.stuck
        by_throttle_s = duration_s([one.rest for one in throttled], throttle) if throttle else None
        left = self._all.time_left(by_throttle_s) if is_measured and not stuck else None
        if left is not None:  # a partition that has waited for its turn gets faster
            moves = [one._replace(left=one.left and min(one.left, left)) for one in moves]
        return RunningMoves(moves, copied, total, self._all.rate, left, throttle, stuck)


class SeenReplicas:
    """What brokers have reported at one look."""

    def __init__(
        self,
        at_s: float,
        brokers: Collection[int],
        leaders: Mapping[TopicPartition, int],
        log_dirs: Sequence[BrokerLogDir],
    ) -> None:
        self.at_s = at_s
        self.reporting = {one.broker for one in log_dirs}
        self.brokers, self._leaders = brokers, leaders
        self._with_failed_dir = {one.broker for one in log_dirs if one.failure is not None}
        self._replicas = {
            ((replica.topic, replica.partition), one.broker): (replica.size_bytes, one.usable_bytes)
            for one in log_dirs
            for replica in one.replicas
            if not replica.is_future
        }

    def leader(self, place: TopicPartition) -> int:
        return self._leaders.get(place, -1)

    def size(self, place: TopicPartition, broker: int) -> int | None:
        return self._replicas.get((place, broker), (None,))[0]

    def obstacle(self, rest: ReplicaMove) -> str:
        if rest.leader < 0:
            down = [broker for broker in rest.before if broker not in self.brokers]
            cause = f"{with_noun('broker', down)} {'is' if len(down) == 1 else 'are'} down, so " if down else ""
            return f"{cause}a moving partition has no leader to copy from"
        for broker in rest.adding:
            size, usable_bytes = self._replicas.get((rest.place, broker), (None, None))
            if broker not in self.brokers:
                return f"broker {broker} is down"
            if self.reporting and broker not in self.reporting:
                return f"broker {broker} does not answer"
            if size is None and broker in self._with_failed_dir:
                return f"a log directory of broker {broker} has failed"
            if usable_bytes is not None and usable_bytes < rest.size_bytes:
                return f"the disk of broker {broker} has no room to finish copying a reassigned partition"
        return ""


def _throttles(cluster: Cluster, topics: Iterable[str], deadline: Deadline) -> Throttles:
    try:
        return replication_throttles(cluster, topics, deadline.at_most(deadline.timeout_s / 3))
    except LogctlError:
        return NO_THROTTLES
