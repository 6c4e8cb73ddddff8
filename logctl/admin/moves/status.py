"""How far a reassignment is, and which throttles are set.

The cluster reports only the wave that is moving. Earlier and later waves are known from a file or the journal.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Final

from logctl.admin.listings.wording import with_noun
from logctl.admin.moves import move_listing
from logctl.admin.moves.balance.waves import ReplicaMove, busiest_bytes
from logctl.admin.moves.journalled import NamedReassignment, targets_of, unfinished_reassignments
from logctl.admin.moves.leftovers import open_claims
from logctl.admin.moves.monitor import MoveMonitor, RunningMoves
from logctl.admin.moves.move_listing import ListedProgress, ListedThrottle
from logctl.admin.moves.reassignments import TargetReplicas
from logctl.admin.moves.replica_paths import replica_paths
from logctl.admin.moves.stopped_brokers import awaited_brokers
from logctl.admin.moves.throttles import LOG_DIR_RATE, replication_throttles, throttle_settings
from logctl.admin.partitions.partitions import partitions_now, place_text
from logctl.client.admin.log_dirs import leader_sizes
from logctl.client.admin.partitions import under_way
from logctl.client.deadline import Deadline
from logctl.client.positions import by_topic
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, OperationFailed

_SAMPLE_S: Final = 2.0
_JOURNAL_EVERY_S: Final = 5.0
_WHOLE_CLUSTER: Final = NamedReassignment("cluster", (), None)


def current_reassignment(cluster: Cluster, deadline: Deadline) -> NamedReassignment:
    """Return the journal's last running reassignment, or else its last unfinished one, or else whatever is moving."""
    for last in sorted(unfinished_reassignments(cluster, deadline), key=lambda record: record.running)[-1:]:
        return NamedReassignment(f"plan {last.plan_id}", targets_of(last), last)
    return _WHOLE_CLUSTER


class ReassignmentStatus:
    """`with_others`: partitions that are moving count even if they are not of this reassignment."""

    def __init__(self, reassignment: NamedReassignment, *, with_others: bool) -> None:
        self._name, self._targets, self._record = reassignment
        self._places = None if with_others else [target.place for target in self._targets]
        self._monitor = MoveMonitor()
        self._interrupted_ids: set[str] = set()
        self._next_journal_read = Deadline(0.0)

    def sample(self, cluster: Cluster, deadline: Deadline) -> None:
        """Look and wait, so that the next look has rates."""
        if self._monitor.look(cluster, deadline, self._places).moves:
            deadline.extend(_SAMPLE_S)
            deadline.pause(_SAMPLE_S)

    def look(self, cluster: Cluster, deadline: Deadline) -> ListedProgress:
        seen = self._monitor.look(cluster, deadline, self._places)
        moving = {one.rest.place for one in seen.moves}
        arrived, waiting, differing = _resting(
            cluster, [one for one in self._targets if one.place not in moving], deadline
        )
        done_bytes, later_bytes = (sum(move.copied_bytes for move in moves) for moves in (arrived, waiting))
        left = seen.left_with(later_bytes, busiest_bytes(waiting))
        likely_ms, least_ms, most_ms = (None,) * 3 if left is None else (round(seconds * 1000) for seconds in left)
        topics = () if moving else by_topic(target.place for target in self._targets)
        state = _state(seen, waiting, differing)
        throttled = sorted(replication_throttles(cluster, topics, deadline).topics) if topics else []
        has_work = self._is_moving(seen) or (state == "done" and bool(throttled))
        return {
            "name": self._name,
            "state": state,
            "partitions": len(moving) + len(arrived) + len(waiting) + len(differing),
            "arrived": len(arrived),
            "waiting": [place_text(move.place) for move in waiting],
            "differing": differing,
            "copied_bytes": done_bytes + sum(one.copied_bytes or 0 for one in seen.moves),
            "total_bytes": done_bytes + sum(one.total_bytes or 0 for one in seen.moves) + later_bytes,
            "bytes_per_second": seen.bytes_per_s,
            "left_ms": likely_ms,
            "left_least_ms": least_ms,
            "left_most_ms": most_ms,
            "throttle_bytes_per_second": seen.throttle_bytes_per_s,
            "stuck": seen.stuck or None,
            "throttled_topics": throttled,
            "interrupted_plan": self._interrupted_plan(cluster, deadline) if has_work else None,
            "moves": [move_listing.move_row(one) for one in seen.moves],
            "advice": seen.stopped.advice or _start_advice(waiting, cluster.brokers),
        }

    def _is_moving(self, seen: RunningMoves) -> bool:
        wanted = {target.place: target.replicas for target in self._targets}
        return any(wanted.get(move.rest.place) == move.rest.after for move in seen.moves)

    def _interrupted_plan(self, cluster: Cluster, deadline: Deadline) -> str | None:
        """Return the plan's id if the plan is unfinished, and no process carries it out."""
        if self._record is None:
            return None
        if self._next_journal_read.expired:
            unfinished = unfinished_reassignments(cluster, deadline)
            self._interrupted_ids = {record.plan_id for record in unfinished if not record.running}
            self._next_journal_read = Deadline(_JOURNAL_EVERY_S)
        return self._record.plan_id if self._record.plan_id in self._interrupted_ids else None


class ReassignmentWatch:
    """Follows whatever is moving, from one reassignment to the next. Partitions that no plan of the journal names
    stay in the totals after they have arrived."""

    def __init__(self) -> None:
        self._status: ReassignmentStatus | None = None
        self._reassignment = _WHOLE_CLUSTER
        self._total_bytes: dict[str, int] = {}
        """Of each partition that was seen moving."""

    def look(self, cluster: Cluster, deadline: Deadline) -> ListedProgress | None:
        """Return the progress of the moves, or None while nothing moves."""
        moving = set(map(place_text, under_way(cluster, None, deadline)))
        if not moving:
            self._status, self._total_bytes = None, {}
            return None
        if self._status is None or not moving <= self._total_bytes.keys():
            current = current_reassignment(cluster, deadline)
            if moving.isdisjoint(place_text(target.place) for target in current.targets):
                current = _WHOLE_CLUSTER  # an interrupted plan has nothing to do with these moves
            if self._status is None or current.name != self._reassignment.name:
                self._status, self._reassignment = ReassignmentStatus(current, with_others=True), current
                self._total_bytes = {}
        progress = self._status.look(cluster, deadline)
        still_moving = {move["name"]: move["total_bytes"] or 0 for move in progress["moves"]}
        self._total_bytes |= still_moving
        counted = still_moving.keys() | {place_text(target.place) for target in self._reassignment.targets}
        arrived = [size for name, size in self._total_bytes.items() if name not in counted]
        progress["partitions"] += len(arrived)
        progress["arrived"] += len(arrived)
        progress["copied_bytes"] += sum(arrived)
        progress["total_bytes"] += sum(arrived)
        return progress


def _resting(
    cluster: Cluster, targets: Sequence[TargetReplicas], deadline: Deadline
) -> tuple[list[ReplicaMove], list[ReplicaMove], list[str]]:
    """Partitions that do not move: arrived, waiting, and differing."""
    found, failures = partitions_now(cluster, [target.place for target in targets], deadline)
    for failure in failures.values():
        raise failure
    sizes = leader_sizes(cluster, found, deadline.at_most(deadline.timeout_s / 3))
    arrived, waiting, differing = list[ReplicaMove](), list[ReplicaMove](), []
    misplaced = {one.partition for one in replica_paths(cluster, targets, deadline) if one.current != one.wanted}
    for place, replicas, origin, _ in targets:
        now = found[place].replicas if place in found else ()
        # Both sets at once: its wave has begun or ended since the reassignments were listed.
        if now and (now == replicas or set(now) in (set(origin or now), {*origin, *replicas})):
            move = ReplicaMove(place, origin or now, replicas, cluster.leaders[place].node_id, sizes.get(place, 0))
            (arrived if now == replicas and place not in misplaced else waiting).append(move)
        else:
            differing.append(place_text(place))
    return arrived, waiting, differing


def _start_advice(waiting: Sequence[ReplicaMove], running: Collection[int]) -> str | None:
    """Return the advice for moves that have not begun, if they need a stopped broker."""
    stopped = sorted({broker for move in waiting for broker in awaited_brokers(move, running)})
    return f"start {with_noun('broker', stopped)}, which the remaining moves need" if stopped else None


def _state(seen: RunningMoves, waiting: Sequence[object], differing: Sequence[object]) -> str:
    if seen.moves:
        return "stuck" if seen.stuck else "moving"
    return "differs" if differing else "unfinished" if waiting else "done"


def _is_moving(cluster: Cluster, deadline: Deadline) -> bool:
    """Return whether a partition is moving, or the cluster does not list its reassignments to this user."""
    try:
        return bool(under_way(cluster, None, deadline))
    except AccessDenied, OperationFailed:
        return True


def listed_throttles(cluster: Cluster, deadline: Deadline) -> Iterator[ListedThrottle]:
    topics = [topic.name for topic in cluster.refresh(deadline, None).topics]
    now = throttle_settings(cluster, cluster.brokers, topics, deadline)
    claims = [(one, one.claim.restored(now)) for one in open_claims(cluster, deadline)]
    is_idle = not _is_moving(cluster, deadline)
    for name, rate in replication_throttles(cluster, (), deadline).every_broker.items():
        yield {"name": "all brokers", "setting": name, "value": str(rate), "plan_id": None, "left_over": is_idle}
    for entity, values in now.items():
        for name, text in values.items():
            if text:
                owner = next((one for one, without in reversed(claims) if without[entity][name] != text), None)
                plan_id, left_over = (
                    (owner.claim.plan_id, owner.is_left_over) if owner else (None, is_idle and name != LOG_DIR_RATE)
                )
                yield {"name": str(entity), "setting": name, "value": text, "plan_id": plan_id, "left_over": left_over}
