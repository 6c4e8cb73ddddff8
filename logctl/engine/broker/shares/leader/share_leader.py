"""`broker.share_leader`: the share partitions that this node leads, their timers, and the share sessions."""

from __future__ import annotations

from dataclasses import dataclass, field
from heapq import heappop, heappush
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.partition_lookup import replica_of
from logctl.engine.broker.shares.leader.given_up import GivenUpLedger
from logctl.engine.broker.shares.leader.partition import IDLE_MS, OnStored, SharePartition
from logctl.engine.broker.shares.leader.sessions import PartitionId, ShareSession, ShareSessions
from logctl.engine.broker.shares.leader.spans import RENEW, DeliveryRules, WindowSnapshot
from logctl.engine.broker.shares.state.model import SharePartitionKey
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.request import Peer, Request
    from logctl.engine.controller.delta import Delta
    from logctl.engine.controller.image import Image

_LONGEST_MEMBER_ID: Final = 36
_SHORTEST_LOCK_MS: Final = 1000


@dataclass(slots=True)
class ShareTotals:
    """Counts of records since the node's start, and of failed writes. `acknowledged` is by type of acknowledgement."""

    delivered: int = 0
    redelivered: int = 0
    expired_locks: int = 0
    failed_writes: int = 0
    acknowledged: list[int] = field(default_factory=lambda: [0] * (RENEW + 1))


def admit(broker: Broker, request: Request[Any]) -> ShareLeader:
    """Check what ShareFetch and ShareAcknowledge have in common, and return the node's leader. Raises WireError."""
    body = request.body
    if not _has_share_groups(broker.image):
        raise WireError(errors.UNSUPPORTED_VERSION, "Share groups need the feature share.version at level 1 or higher")
    if body.group_id is None:
        raise WireError(errors.INVALID_REQUEST, "The request has no group id")
    broker.require(request, AclOperation.READ, AclResource.GROUP, body.group_id)
    if not body.member_id or len(body.member_id) > _LONGEST_MEMBER_ID:
        raise WireError(errors.INVALID_REQUEST, f"The member id must have 1 to {_LONGEST_MEMBER_ID} characters")
    if broker.share_leader is None:
        broker.share_leader = broker.components.add(ShareLeader(broker, request.received_ms))
    return broker.share_leader


def _has_share_groups(image: Image) -> bool:
    return image.features.get("share.version", 0) > 0


class ShareLeader:
    """Exists from a node's first ShareFetch or ShareAcknowledge request on."""

    def __init__(self, broker: Broker, now_ms: int) -> None:
        self.broker = broker
        self.sessions = ShareSessions()
        self.partitions: dict[SharePartitionKey, SharePartition] = {}
        self.loaded_keys: set[SharePartitionKey] = set()
        """The share partitions whose state this process may have written."""
        self.totals = ShareTotals()
        self.given_up = GivenUpLedger(lambda message: broker.log_event("shares", message))
        self._timers: list[tuple[int, SharePartitionKey]] = []
        """A heap. An entry counts while its time is the partition's `timer_ms`; keys keep no partition in memory."""
        self._ticked_ms = now_ms

    def snapshot(self, key: SharePartitionKey) -> WindowSnapshot | None:
        """The window of a share partition; None unless this node has it in memory."""
        partition = self.partitions.get(key)
        return None if partition is None or partition.window is None else partition.window.snapshot()

    def windows_in_use(self) -> dict[str, list[tuple[SharePartition, WindowSnapshot]]]:
        """The windows of the partitions that are in a share session, by group."""
        keys = {SharePartitionKey(session.group_id, *name) for session in self.sessions for name in session.partitions}
        windows: dict[str, list[tuple[SharePartition, WindowSnapshot]]] = {}
        for key in sorted(keys):
            if (window := self.snapshot(key)) is not None and not self.partitions[key].reads_under_way:
                windows.setdefault(key.group_id, []).append((self.partitions[key], window))
        return windows

    def rules_of(self, group_id: str) -> DeliveryRules:
        settings = self.broker.groups.share_settings(group_id)
        has_dead_letters = bool(settings.dead_letter_topic) and self.broker.dead_letters.is_enabled(group_id)
        return DeliveryRules(
            settings.lock_duration_ms,
            settings.delivery_count_limit,
            settings.max_record_locks,
            settings.may_renew,
            has_dead_letters,
        )

    # Partitions.

    def partition_of(self, key: SharePartitionKey, topic: str, now_ms: int) -> SharePartition:
        """The share partition, which begins to load if it is new. Raises WireError unless this node leads."""
        replica = replica_of(self.broker, topic, key.partition)
        replica.check_serving()
        partition = self.partitions.get(key)
        if partition is not None and not self._keep(partition):
            partition = None
        if partition is None:
            partition = self.partitions[key] = SharePartition(self, key, replica, now_ms)
            self.wake_at(partition, now_ms + IDLE_MS)
        return partition

    def _keep(self, partition: SharePartition) -> bool:
        """Drop the partition unless this node has led it all the time; no other leader fits between adjacent epochs."""
        replica = partition.replica
        new_epochs = replica.leader_epoch - partition.leader_epoch
        if replica.is_leader and (new_epochs == 0 or (new_epochs == 1 and partition.enter_epoch())):
            return True
        self.drop(partition)
        return False

    def drop(self, partition: SharePartition) -> None:
        """Forget a partition and its locks. The next fetch reads the stored state."""
        if not partition.is_dropped:
            partition.is_dropped, partition.window = True, None
            del self.partitions[partition.key]
            self.broker.waiting.stir(partition)

    def apply(self, delta: Delta) -> None:
        """The image has changed, and the replicas have followed it."""
        if delta.deleted:
            self.loaded_keys = {key for key in self.loaded_keys if key.topic_id in delta.new.topic_names}
        if not _has_share_groups(delta.new):
            self.sessions.clear()
            for partition in list(self.partitions.values()):
                self.drop(partition)
        elif delta.changed or delta.deleted or delta.configs:
            for partition in list(self.partitions.values()):
                if self._keep(partition) and delta.configs:
                    self.broker.waiting.stir(partition)

    # Sessions.

    def open_session(self, group_id: str, member_id: str, peer: Peer) -> ShareSession | None:
        """A new session, or None at the node's limit."""
        limit = self.broker.settings.integer("group.share.max.share.sessions")
        peer.on_close = self._connection_closed
        return self.sessions.open(group_id, member_id, peer.connection_id, limit)

    def update_session(self, session: ShareSession, wanted: list[PartitionId], forgotten: list[PartitionId]) -> None:
        """Add and remove partitions. The group may have been reset before a partition is added."""
        for name in wanted:
            if name not in session.partitions:
                session.partitions[name] = True
                if (partition := self.partitions.get(SharePartitionKey(session.group_id, *name))) is not None:
                    partition.check_state_epoch()
        for name in forgotten:
            session.partitions.pop(name, None)

    def close_session(self, session: ShareSession, done: OnStored) -> int:
        """Release the member's records. Returns the number of writes, at the end of each of which `done` is called."""
        if session.is_closed:
            return 0
        self.sessions.close(session)
        partitions = (self.partitions.get(SharePartitionKey(session.group_id, *name)) for name in session.partitions)
        return sum(partition.release(session.member_id, done) for partition in partitions if partition is not None)

    def _connection_closed(self, connection_id: int) -> None:
        for session in self.sessions.of_connection(connection_id):
            self.close_session(session, lambda error: None)

    # Timers.

    def wake_at(self, partition: SharePartition, due_ms: int | None) -> None:
        """Call the partition's `on_timer` at this time or earlier."""
        if due_ms is not None and (partition.timer_ms is None or due_ms < partition.timer_ms):
            partition.timer_ms = due_ms
            heappush(self._timers, (due_ms, partition.key))

    def tick(self, now_ms: int) -> None:
        self._ticked_ms = now_ms
        self.given_up.tick(now_ms)
        while self._timers and self._timers[0][0] <= now_ms:
            due_ms, key = heappop(self._timers)
            partition = self.partitions.get(key)
            if partition is not None and partition.timer_ms == due_ms:
                partition.timer_ms = None
                partition.on_timer(now_ms)

    def next_deadline_ms(self) -> int | None:
        """A produce request on the fast path can make a waiting fetch acquire records, and the server asks for no new
        deadline then. So with sessions the deadline is never further away than the shortest lock."""
        deadlines_ms = [due_ms for due_ms, _ in self._timers[:1]]
        if (log_ms := self.given_up.next_deadline_ms()) is not None:
            deadlines_ms.append(log_ms)
        if self.sessions:
            deadlines_ms.append(self._ticked_ms + _SHORTEST_LOCK_MS)
        return min(deadlines_ms, default=None)
