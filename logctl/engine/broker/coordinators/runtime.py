"""The partitions of a coordinator's topic that this node leads: loading, requests and periodic expiry.

For each such partition there is a `CoordinatorPartition`, loaded slice by slice from `tick`; a partition that another
node leads, or that is gone, is closed. `coordinator(key)` refuses with the error that makes a client wait
(COORDINATOR_LOAD_IN_PROGRESS) or look for another node (NOT_COORDINATOR). Expiry handles one partition per tick.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.coordinators.result import CoordinatorResult, PendingReply
from logctl.engine.broker.coordinators.shard import CoordinatorShard, CoordinatorTopic
from logctl.engine.controller.delta import Delta
from logctl.engine.controller.image import Image
from logctl.engine.log.disk import DiskFault
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.offsets_topic import partition_for
from logctl.wire.schema import Message

if TYPE_CHECKING:
    from logctl.engine.broker.coordinators.partition import CoordinatorPartition
    from logctl.engine.broker.partitions.purgatory import DelayedOperationPurgatory
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.partitions.replica_manager import ReplicaManager


LOAD_BYTES_PER_TICK: Final = 256 << 10
MAX_KEY_BYTES: Final = 0x7FFF
_RETRY_MS: Final = 1000


class CoordinatorRuntime[ShardType: CoordinatorShard]:
    """A subclass provides the state machine (`_new_shard`) and its expiry. `log_event(kind, message)` writes to the
    node's log."""

    def __init__(
        self,
        topic: CoordinatorTopic,
        node_id: int,
        replicas: ReplicaManager,
        waiting: DelayedOperationPurgatory,
        log_event: Callable[[str, str], None],
    ) -> None:
        self._topic = topic
        self._node_id = node_id
        self._replicas = replicas
        self._wall = replicas.wall
        self._waiting = waiting
        self._log_event = partial(log_event, topic.content)
        self._coordinators: dict[int, CoordinatorPartition[ShardType]] = {}
        self._loading: dict[int, None] = {}
        self._image = Image()
        self._now_ms = 0
        self._expiry_due_ms = 0
        self._to_expire: list[int] = []
        self._retry_ms: int | None = None
        """When to load the partitions again whose logs the disk has refused."""

    def _new_shard(self, replica: Replica) -> ShardType:
        raise NotImplementedError

    def _expiry_interval_ms(self) -> int:
        raise NotImplementedError

    def _expire(self, shard: ShardType, result: CoordinatorResult) -> None:
        raise NotImplementedError

    # Following the cluster.

    def start(self, image: Image, version: int, now_ms: int) -> None:
        """The replicas are open: load the partitions that this node leads. `version` rises with every image."""
        self._image = image
        self._expiry_due_ms = now_ms + self._expiry_interval_ms()
        self._follow_leaders(now_ms)

    def apply(self, delta: Delta, version: int, now_ms: int) -> None:
        """The image has changed, and the replicas have followed it."""
        self._image, name = delta.new, self._topic.name
        if any(topic.name == name for topic in delta.deleted):
            for partition in list(self._coordinators):
                self._close(partition, now_ms)
        if delta.old.topics.get(name) is not delta.new.topics.get(name):
            self._follow_leaders(now_ms)

    def _follow_leaders(self, now_ms: int) -> None:
        topic = self._image.topics.get(self._topic.name)
        for number, partition in topic.partitions.items() if topic else ():
            replica = self._replicas.get(self._topic.name, number)
            coordinator = self._coordinators.get(number)
            leads = replica is not None and partition.leader == self._node_id
            if coordinator is not None and (not leads or coordinator.leader_epoch != partition.leader_epoch):
                self._close(number, now_ms)
            if leads and number not in self._coordinators and replica is not None:
                self._open(replica, now_ms)

    def _open(self, replica: Replica, now_ms: int) -> None:
        """An empty partition serves at once. The import is late, so that a node without the topic starts sooner."""
        from logctl.engine.broker.coordinators.partition import CoordinatorPartition

        try:
            replica.wake()
        except WireError:
            self._retry_ms = now_ms + _RETRY_MS
            return
        new_shard = partial(self._new_shard, replica)
        coordinator = CoordinatorPartition(replica, self._topic, new_shard, self._waiting, self._wall, self._log_event)
        self._coordinators[replica.partition] = coordinator
        if replica.log.start_offset == replica.log.written_end:
            coordinator.load(now_ms)
        else:
            self._loading[replica.partition] = None

    def _close(self, partition: int, now_ms: int) -> None:
        self._loading.pop(partition, None)
        self._coordinators.pop(partition).close(now_ms)

    # Requests.

    def partition_of(self, key: str) -> int:
        """The partition that holds a group or a transactional id."""
        topic = self._image.topics.get(self._topic.name)
        return partition_for(key, len(topic.partitions) if topic else self._topic.default_partitions)

    def coordinator(self, key: str) -> CoordinatorPartition[ShardType]:
        """The coordinator of the key. Raises WireError: NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, and
        INVALID_REQUEST for a key that no record can hold."""
        if len(key) > MAX_KEY_BYTES // 4 and len(key.encode()) > MAX_KEY_BYTES:
            raise WireError(errors.INVALID_REQUEST)
        return self.coordinator_at(self.partition_of(key))

    def coordinator_at(self, partition: int) -> CoordinatorPartition[ShardType]:
        """The same by the number of the partition."""
        coordinator = self._coordinators.get(partition)
        if coordinator is None or coordinator.replica.refusal:
            raise WireError(errors.NOT_COORDINATOR)
        self._check_writes(coordinator)
        if coordinator.loading:
            raise WireError(errors.COORDINATOR_LOAD_IN_PROGRESS)
        return coordinator

    def _check_writes(self, coordinator: CoordinatorPartition[ShardType]) -> None:
        """Load the partition again if its log has lost a write. Call this before every use of the shard."""
        if coordinator.has_lost_writes and not coordinator.replica.refusal and not coordinator.loading:
            content = self._topic.content
            self._log_event(
                f"An unacknowledged write to {coordinator.name} did not reach the disk; reloading the {content} from "
                "that partition"
            )
            coordinator.start_over(self._now_ms, errors.COORDINATOR_NOT_AVAILABLE)
            self._loading[coordinator.partition] = None

    def coordinators(self) -> Iterator[CoordinatorPartition[ShardType]]:
        """All partitions of this node. Raises WireError COORDINATOR_LOAD_IN_PROGRESS while a partition is loading."""
        if self._loading:
            raise WireError(errors.COORDINATOR_LOAD_IN_PROGRESS)
        return iter(self._coordinators.values())

    def run(
        self, key: str, now_ms: int, reply: PendingReply, act: Callable[[ShardType, CoordinatorResult], Message | None]
    ) -> None:
        """Take one step in the key's shard. The response that `act` returns, and those in the result, are sent once the
        step's records are durable. Raises WireError when the step is refused."""
        coordinator = self.coordinator(key)
        result = CoordinatorResult(now_ms, self._wall.ahead_ms)
        try:
            response = act(coordinator.shard, result)
            if response is not None:
                result.answer(reply, response)
        finally:
            self._settle(coordinator, result)

    def change[Result](
        self, key: str, now_ms: int, act: Callable[[ShardType, CoordinatorResult], Result]
    ) -> tuple[CoordinatorPartition[ShardType], Result]:
        """As `run`, but the caller responds, with `when_durable` of the coordinator."""
        coordinator = self.coordinator(key)
        result = CoordinatorResult(now_ms, self._wall.ahead_ms)
        try:
            response = act(coordinator.shard, result)
        finally:
            self._finish(coordinator, result)
        return coordinator, response

    def _finish(self, coordinator: CoordinatorPartition[ShardType], result: CoordinatorResult) -> None:
        try:
            coordinator.finish(result)
        finally:
            if coordinator.loading:
                self._loading[coordinator.partition] = None

    def _settle(self, coordinator: CoordinatorPartition[ShardType], result: CoordinatorResult) -> None:
        """Finish a step whose responses are all in the result: if the log refuses, they are errors already."""
        with suppress(WireError):
            self._finish(coordinator, result)

    def _step(
        self,
        coordinator: CoordinatorPartition[ShardType],
        now_ms: int,
        act: Callable[[ShardType, CoordinatorResult], None],
    ) -> None:
        """A step without a request."""
        result = CoordinatorResult(now_ms, self._wall.ahead_ms)
        act(coordinator.shard, result)
        self._settle(coordinator, result)

    # Time.

    def tick(self, now_ms: int) -> None:
        """Continue loading and expiry."""
        self._now_ms = now_ms
        for coordinator in list(self._coordinators.values()):
            self._check_writes(coordinator)
        if self._retry_ms is not None and now_ms >= self._retry_ms:
            self._retry_ms = None
            self._follow_leaders(now_ms)
        self._load(now_ms)
        self._continue_expiry(now_ms)

    def _load(self, now_ms: int) -> None:
        """About a slice, of one partition or of several small ones. A partition that cannot be read is not served."""
        left = LOAD_BYTES_PER_TICK
        while self._loading and left > 0:
            partition = next(iter(self._loading))
            coordinator = self._coordinators[partition]
            try:
                left -= coordinator.load(now_ms)
            except (DiskFault, WireError) as error:
                content = self._topic.content
                self._log_event(f"{coordinator.name} cannot be loaded, and its {content} are not served: {error}")
                self._close(partition, now_ms)
                if isinstance(error, DiskFault):
                    self._retry_ms = now_ms + _RETRY_MS
            else:
                if not coordinator.loading:
                    del self._loading[partition]

    def _continue_expiry(self, now_ms: int) -> None:
        if now_ms >= self._expiry_due_ms:
            self._expiry_due_ms = now_ms + self._expiry_interval_ms()
            self._to_expire = list(self._coordinators)
        if self._to_expire:
            coordinator = self._coordinators.get(self._to_expire.pop())
            if coordinator is not None and not coordinator.loading:
                self._step(coordinator, now_ms, self._expire)

    def next_deadline_ms(self) -> int | None:
        if self._loading or self._to_expire:
            return self._now_ms
        if self._retry_ms is not None:
            return min(self._retry_ms, self._expiry_due_ms)
        return self._expiry_due_ms if self._coordinators else None
