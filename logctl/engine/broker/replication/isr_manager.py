"""Follower fetching on this node, and the in-sync sets of the partitions it leads.

Theory of operation
-------------------
Replicas that follow are handed to the fetcher of their leader (`fetcher.py`) as the image says. Replicas that lead are
watched: a member of the in-sync set that has not been caught up for `replica.lag.time.max.ms` is to leave it, a
follower that has what the members have is to join.

A member that does not fetch at all is removed sooner. If only the network between the two nodes is cut, the controller
still gets its heartbeats, and writes with acks=all would wait. Once it is silent (`silent_followers.py`), the follower
leaves the sets of all partitions in which it lacks something. A follower that cannot fetch yet, because its disk is
slow, sends empty requests (`fetcher.py`). Members in a full log directory may leave at once (`full_replicas.py`).

Only the controller may decide about these sets: what is wanted is proposed with AlterPartition, all of a node's
proposals in one request and one request at a time. Until the image shows what became of a proposal, members of the old
and of the proposed set count (`followers.py`). An answer that leaves that open, because it was lost, is asked again;
one that says that the partition has changed meanwhile waits for the image.

Sources: KIP-497 (AlterPartition), KIP-841 and KIP-903 (only unfenced brokers may join, with the epoch under which they
fetched).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Any, Final, Protocol

from logctl.engine.broker.replication.fetcher import LANE, Fetcher, FetchLimits
from logctl.engine.broker.replication.full_replicas import have_whole_log, members_with_space
from logctl.engine.broker.replication.silent_followers import Silence
from logctl.engine.controller.versions import ENGINE_FEATURE
from logctl.engine.log.disk import DiskFault
from logctl.wire import errors
from logctl.wire.messages.alter_partition import (
    AlterPartitionRequest,
    AlterPartitionRequestPartitionData,
    AlterPartitionRequestTopicData,
    BrokerState,
)
from logctl.wire.schema import Message

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.quorum_channel import Done, Transport
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.partitions.replica_manager import ReplicaManager
    from logctl.engine.broker.replication.divergence import DivergedLogs
    from logctl.engine.broker.replication.followers import Followers
    from logctl.engine.broker.replication.throttles import ReplicationQuotas, Throttle
    from logctl.engine.controller.image import Image
    from logctl.engine.log.log import Log

_AGAIN_MS: Final = 50
_MANY_ROLES: Final = 500
_POSTPONED_MS: Final = 5
_REFUSED: Final = (
    errors.INELIGIBLE_REPLICA,
    errors.INVALID_REQUEST,
    errors.INVALID_REPLICA_ASSIGNMENT,
    errors.UNKNOWN_TOPIC_ID,
    errors.UNKNOWN_TOPIC_OR_PARTITION,
)
"""It was not done, and will not be."""


class ReplicationContext(Protocol):
    """What is asked of the broker."""

    node_id: int
    diverged_logs: DivergedLogs

    @property
    def image(self) -> Image: ...
    @property
    def broker_epoch(self) -> int: ...
    @property
    def throttles(self) -> ReplicationQuotas: ...
    def clock(self) -> int: ...
    @property
    def log_event(self) -> Callable[[str, str], None]: ...
    def ask_controller(self, message: Message, done: Done) -> None: ...
    def log_dir_failed(self, log: Log, fault: DiskFault) -> None: ...
    def restart_behind_remote_part(self, replica: Replica, start_offset: int) -> None: ...


class IsrManager:
    """`lag_ms` answers replica.lag.time.max.ms as it is now; `session_ms` is broker.session.timeout.ms."""

    def __init__(
        self,
        replicas: ReplicaManager,
        transport: Transport,
        context: ReplicationContext,
        pace: FetchLimits,
        lag_ms: Callable[[], int],
        session_ms: int,
    ) -> None:
        self._replicas = replicas
        self._transport = transport
        self._context = context
        self._pace = pace
        self._fetchers: dict[int, Fetcher] = {}
        self._following: dict[Replica, int] = {}
        self._led: dict[Replica, None] = {}
        self._lag_ms = lag_ms
        self._look_at_ms = 0
        self._silence = Silence(session_ms)
        self._wanted: dict[Replica, tuple[int, ...]] = {}
        self._asking = False
        self._ask_from_ms = 0
        self._postponed_until_ms: int | None = None
        self._begin_later: dict[Replica, None] = {}
        self.node_id = context.node_id
        replicas.changed_roles = dict.fromkeys(replicas)

    # ---- for fetchers ----

    def clock(self) -> int:
        return self._context.clock()

    def broker_epoch(self) -> int:
        return self._context.broker_epoch

    def ask(self, node_id: int, request: Message, done: Done) -> None:
        timeout_ms = self.idle_wait_ms(node_id) + self._pace.response_timeout_ms
        self._transport.ask(node_id, LANE, request, done, None, timeout_ms)

    def idle_wait_ms(self, leader_id: int) -> int:
        """The wait of a fetch after an empty response. It grows with the number of leaders, so that an idle node of a
        large cluster sends no more requests than a node of a small cluster. Apache Kafka's brokers cannot be made to
        answer early for a new partition, so their fetches keep the usual wait."""
        pace = self._pace
        leader = self._context.image.brokers.get(leader_id) if len(self._fetchers) > 2 else None
        if leader is None or ENGINE_FEATURE not in leader.features:
            return pace.wait_max_ms
        longest_ms = min(pace.idle_wait_max_ms, self._lag_ms() // 4)
        return max(pace.wait_max_ms, min(pace.wait_max_ms * (len(self._fetchers) - 1), longest_ms))

    @property
    def throttle(self) -> Throttle:
        return self._context.throttles.follower

    def truncate(self, replica: Replica, offset: int) -> None:
        self._context.diverged_logs.truncate(replica, offset)

    def after_cuts(self, cut: Iterable[Replica]) -> None:
        cut = list(cut)
        for replica in cut:
            self._replicas.moves.source_was_cut(replica)
        for replica, fault in self._replicas.notes.save_recovery_points(cut):
            self.disk_failed(replica, fault)

    def begins_later(self, replica: Replica) -> None:
        """Its log begins where its leader's does: the next question says so, and must be true after a crash."""
        self._begin_later[replica] = None

    def moved_to_tier(self, replica: Replica, start_offset: int) -> None:
        self._context.restart_behind_remote_part(replica, start_offset)

    def disk_failed(self, replica: Replica, fault: DiskFault) -> None:
        replica.log.fence(fault)
        self._context.log_dir_failed(replica.log, fault)

    def log_event(self, message: str) -> None:
        self._context.log_event("replication", message)

    # ---- periodic work ----

    def tick(self, now_ms: int) -> None:
        """At the end of every tick."""
        if self._replicas.changed_roles:
            if len(self._replicas.changed_roles) > _MANY_ROLES and self._is_postponed(now_ms):
                return
            self._postponed_until_ms = None
            changed_roles, self._replicas.changed_roles = self._replicas.changed_roles, {}
            for replica in changed_roles:
                self._seat(replica)
        if self._begin_later:
            self._note_beginnings()
        for leader_id, fetcher in list(self._fetchers.items()):
            fetcher.advance(now_ms)
            if fetcher.is_idle:
                del self._fetchers[leader_id]
        if now_ms >= self._look_at_ms:
            self._look(now_ms)
        if self._silence.is_due(now_ms):
            self._look_at_silent(now_ms)
        if self._wanted and not self._asking and now_ms >= self._ask_from_ms:
            self._propose()

    def _is_postponed(self, now_ms: int) -> bool:
        """Fetchers take long to begin with thousands of partitions. The responses of this tick leave first: from the
        controller they bring the new leaders to the other brokers, which then work at the same time."""
        if self._postponed_until_ms is None:
            self._postponed_until_ms = self.clock() + _POSTPONED_MS
        return now_ms < self._postponed_until_ms

    def _note_beginnings(self) -> None:
        moved, self._begin_later = self._begin_later, {}
        held = [one for one in moved if self._replicas.get_by_id(one.topic_id, one.partition) is one and not one.fenced]
        try:
            self._replicas.notes.save_start_offsets(held)
        except DiskFault as fault:
            for replica in held:
                self.disk_failed(replica, fault)

    def next_deadline_ms(self) -> int | None:
        if self._replicas.changed_roles:
            return self._postponed_until_ms or 0
        dues = [due for one in self._fetchers.values() if (due := one.next_deadline_ms()) is not None]
        if self._led:
            dues += [self._look_at_ms, self._silence.due_ms]
        if self._wanted and not self._asking:
            dues.append(self._ask_from_ms)
        return min(dues, default=None)

    def _seat(self, replica: Replica) -> None:
        """A replica has become leader or follower, or is removed: update its fetcher."""
        gone = self._replicas.get_by_id(replica.topic_id, replica.partition) is not replica
        follows = not gone and replica.leader_id not in (self.node_id, -1)
        before = self._following.pop(replica, None)
        if before is not None and (not follows or before != replica.leader_id):
            self._fetchers[before].remove(replica)
        if follows:
            self._following[replica] = replica.leader_id
            fetcher = self._fetchers.get(replica.leader_id)
            if fetcher is None:
                fetcher = self._fetchers[replica.leader_id] = Fetcher(replica.leader_id, self, self._pace)
            fetcher.add(replica)
        self._wanted.pop(replica, None)
        if not gone and replica.followers is not None:
            self._led[replica] = None
            self._silence.expect(replica.followers.isr, self.clock())
            if replica.followers.proposed is not None:
                self._wanted[replica] = replica.followers.proposed
            self._check_space(replica)
        else:
            self._led.pop(replica, None)

    # ---- in-sync sets ----

    def _look(self, now_ms: int) -> None:
        """Propose to remove followers that lag."""
        lag_ms = self._lag_ms()
        self._look_at_ms = now_ms + max(lag_ms // 2, 1)
        for replica in self._led:
            self._check_space(replica)
        for replica, followers in self._decidable():
            late = followers.late(replica.log.written_end, now_ms, lag_ms)
            if late:
                self._drop(replica, late, f"has not caught up for {lag_ms} ms")

    def _look_at_silent(self, now_ms: int) -> None:
        """Propose to remove followers that lack records and have stopped fetching."""
        silence = self._silence
        overdue = silence.overdue(now_ms) - {self.node_id}
        if not overdue:
            return
        members = {one for replica in self._led if replica.followers is not None for one in replica.followers.isr}
        silence.forget(overdue - members)
        silent = {one for one in overdue & members if silence.is_silent(one, now_ms)}
        for broker_id in sorted(overdue & members - silent):
            self._transport.probe(broker_id)
        for replica, followers in self._decidable() if silent else ():
            late = followers.late(replica.log.written_end, now_ms, silence.overdue_ms)
            if gone := [one for one in late if one in silent]:
                self._drop(replica, gone, "has stopped fetching")

    def machine_unreachable(self, broker_id: int) -> None:
        self._silence.note_unreachable(broker_id)

    def _decidable(self) -> Iterator[tuple[Replica, Followers]]:
        """The partitions led here whose in-sync set may be changed now."""
        for replica in self._led:
            followers = replica.followers
            if followers is not None and followers.proposed is None and not replica.refusal and replica.awake:
                yield replica, followers

    def _drop(self, replica: Replica, late: list[int], reason: str) -> None:
        assert replica.followers is not None
        reasons = "; ".join(f"follower {one} {reason}" for one in late)
        self.log_event(f"{replica.topic}-{replica.partition}: {reasons}")
        self._want(replica, tuple(one for one in replica.followers.isr if one not in late))

    def heard(self, broker_id: int, wait_ms: int) -> None:
        """A follower has asked, and may be answered after `wait_ms`."""
        self._silence.heard(broker_id, self.clock(), wait_ms)

    def noted(self, replica: Replica, broker_id: int, *, is_full: bool) -> None:
        """A follower has asked: it may have what it takes to be in sync."""
        followers = replica.followers
        if followers is None or replica.refusal:
            return
        if is_full != (broker_id in followers.full):
            followers.full ^= {broker_id}
        self._check_space(replica)
        if followers.may_join(broker_id, replica.joining_offset) and (not is_full or followers.lack_space):
            registered = self._context.image.brokers.get(broker_id)
            start_offset = (replica.outline or replica.log).start_offset
            has_missed_a_trim = 0 <= followers.members[broker_id].start_offset < start_offset
            if registered is not None and registered.active and not has_missed_a_trim:
                self._want(replica, (*followers.isr, broker_id))

    def space_changed(self) -> None:
        """Inform the leaders, and review the led partitions: a log directory has become full, or has space again."""
        self._look_at_ms = 0
        for fetcher in self._fetchers.values():
            fetcher.ask_all_again()

    def _check_space(self, replica: Replica) -> None:
        """Propose to remove the full members of the in-sync set, if enough others remain."""
        followers = replica.followers
        if followers is None or replica.refusal:
            return
        if not (followers.full or followers.lack_space or replica.space.is_full):
            return
        members = members_with_space(replica, followers)
        minimum = min(self._replicas.config_of(replica.topic).min_insync_replicas, replica.size)
        followers.lack_space = len(members) < minimum
        if followers.lack_space or followers.proposed is not None or members == followers.isr:
            return
        if self.node_id in members or have_whole_log(replica, followers, members):
            self._want(replica, members)

    def _want(self, replica: Replica, isr: tuple[int, ...]) -> None:
        assert replica.followers is not None
        replica.followers.propose(isr)
        self._wanted[replica] = isr

    def _propose(self) -> None:
        wanted = dict(self._wanted)
        topics: dict[bytes, list[AlterPartitionRequestPartitionData]] = {}
        for replica, isr in wanted.items():
            assert replica.followers is not None
            topics.setdefault(replica.topic_id, []).append(
                AlterPartitionRequestPartitionData(
                    partition_index=replica.partition,
                    leader_epoch=replica.leader_epoch,
                    new_isr_with_epochs=[BrokerState(one, self._epoch_of(replica, one)) for one in isr],
                    partition_epoch=replica.followers.partition_epoch,
                )
            )
        request = AlterPartitionRequest(
            broker_id=self.node_id,
            broker_epoch=self.broker_epoch(),
            topics=[AlterPartitionRequestTopicData(topic_id, several) for topic_id, several in topics.items()],
        )
        self._asking = True
        self._context.ask_controller(request, lambda response: self._answered(wanted, response))

    def _epoch_of(self, replica: Replica, broker_id: int) -> int:
        """The broker epoch under which the follower has fetched, so that a restarted one does not join for it."""
        if replica.followers is not None and (epoch := replica.followers.proposed_epoch(broker_id)) >= 0:
            return epoch
        registered = self._context.image.brokers.get(broker_id)
        return -1 if registered is None else registered.epoch

    def _answered(self, wanted: dict[Replica, tuple[int, ...]], response: Any) -> None:
        self._asking = False
        self._ask_from_ms = self.clock() + _AGAIN_MS
        if response is None or response.error_code:
            return
        by_key = {(replica.topic_id, replica.partition): replica for replica in wanted}
        for topic in response.topics:
            for result in topic.partitions:
                replica = by_key.get((topic.topic_id, result.partition_index))
                # What is wanted again after the partition has changed is another wish, though of the same members.
                if replica is not None and self._wanted.get(replica) is wanted[replica]:
                    self._decided(replica, result)

    def _decided(self, replica: Replica, result: Any) -> None:
        """Done, or to be seen in the image: nothing is asked again. Refused for good: what was wanted is forgotten."""
        if result.error_code in (errors.NOT_CONTROLLER, errors.REQUEST_TIMED_OUT, errors.UNKNOWN_SERVER_ERROR):
            return
        self._wanted.pop(replica, None)
        if result.error_code in _REFUSED and replica.followers is not None:
            replica.followers.withdraw()
            replica.watermark_may_move()
