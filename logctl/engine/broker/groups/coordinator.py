"""All groups that this node coordinates: their partitions of `__consumer_offsets`, loading, timers, housekeeping.

The broker owns one `GroupCoordinator`. It follows the image: for each partition of `__consumer_offsets` that this node
leads there is a `CoordinatorPartition`, loaded slice by slice from `tick`; a partition that another node leads, or that
is gone, is closed. Handlers ask `coordinator(group_id)`, which refuses with the error that sends a client to wait
(COORDINATOR_LOAD_IN_PROGRESS) or to look elsewhere (NOT_COORDINATOR), and `run` a step there.

One queue of deadlines serves all groups. Housekeeping goes one partition per tick: offsets that have expired every
`offsets.retention.check.interval.ms`, and logs that have grown are written anew (`coordinator_partition.py`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final, TypeVar

from logctl.engine.broker.groups.coordinator_result import CoordinatorResult, PendingReply, RequestContext
from logctl.engine.broker.groups.names import OFFSETS_TOPIC, partition_for
from logctl.engine.broker.groups.settings import GroupSettings, SettingsSource
from logctl.engine.broker.groups.timers import Timer, Timers
from logctl.engine.controller.delta import Delta
from logctl.engine.controller.image import Image, ResourceType
from logctl.engine.log.disk import DiskFault
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.schema import Message

if TYPE_CHECKING:
    from logctl.engine.broker.groups.coordinator_partition import CoordinatorPartition
    from logctl.engine.broker.groups.shard import Shard
    from logctl.engine.broker.partitions.purgatory import DelayedOperationPurgatory
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.partitions.replica_manager import ReplicaManager
    from logctl.wire.messages.offset_commit import OffsetCommitRequest

Result = TypeVar("Result")

LOAD_BYTES_PER_TICK: Final = 256 << 10


class GroupCoordinator:
    """See above. `fresh_id` answers sixteen new random bytes; `log_event(kind, message)` writes to the node's log."""

    def __init__(
        self,
        node_id: int,
        settings: SettingsSource,
        replicas: ReplicaManager,
        waiting: DelayedOperationPurgatory,
        fresh_id: Callable[[], bytes],
        log_event: Callable[[str, str], None],
    ) -> None:
        self.settings = GroupSettings.read(settings, self._overrides)
        self._source = settings
        self._node_id = node_id
        self._replicas = replicas
        self._waiting = waiting
        self._fresh_id = fresh_id
        self._log_event = log_event
        self._default_partitions = settings.integer("offsets.topic.num.partitions")
        self._codec = settings.integer("offsets.topic.compression.codec")
        self._answer_timeout_ms = settings.integer("offsets.commit.timeout.ms")
        self._timers = Timers()
        self._coordinators: dict[int, CoordinatorPartition] = {}
        self._image = Image()
        self._version = 0
        self._now_ms = 0
        self._loading: dict[int, None] = {}
        self._check_at_ms = 0
        self._to_check: list[int] = []

    def _overrides(self, group_id: str) -> Mapping[str, str]:
        return self._image.configs.get((ResourceType.GROUP, group_id), {})

    # Following the cluster.

    def start(self, image: Image, version: int, now_ms: int) -> None:
        """The replicas are open: take up what the image gives to this node. `version` rises with every image."""
        self._check_at_ms = now_ms + self.settings.offsets_retention_check_interval_ms
        self._see(image, version, topics_came=True)
        self._follow(now_ms)

    def apply(self, delta: Delta, version: int, now_ms: int) -> None:
        """The image has changed, and the replicas have followed it."""
        self._see(delta.new, version, topics_came=bool(delta.created))
        if any(kind == ResourceType.BROKER for kind, _ in delta.configs):
            self._configure()
        deleted = frozenset(topic.name for topic in delta.deleted)
        if any(topic.name == OFFSETS_TOPIC for topic in delta.deleted):
            for partition in list(self._coordinators):
                self._close(partition, now_ms)
        if delta.old.topics.get(OFFSETS_TOPIC) is not delta.new.topics.get(OFFSETS_TOPIC):
            self._follow(now_ms)
        if deleted - {OFFSETS_TOPIC}:
            self._forget_topics(deleted, now_ms)

    def _configure(self) -> None:
        """Settings of the node have changed."""
        self.settings = GroupSettings.read(self._source, self._overrides)
        for coordinator in self._coordinators.values():
            coordinator.shard.configure(self.settings)

    def _see(self, image: Image, version: int, topics_came: bool) -> None:
        self._image, self._version = image, version
        for coordinator in self._coordinators.values():
            coordinator.shard.see(image, version, topics_came)

    def _follow(self, now_ms: int) -> None:
        topic = self._image.topics.get(OFFSETS_TOPIC)
        for partition, placed in topic.partitions.items() if topic else ():
            replica = self._replicas.get(OFFSETS_TOPIC, partition)
            coordinator = self._coordinators.get(partition)
            leads = replica is not None and placed.leader == self._node_id
            if coordinator is not None and (not leads or coordinator.leader_epoch != placed.leader_epoch):
                self._close(partition, now_ms)
            if leads and partition not in self._coordinators and replica is not None:
                self._take_up(replica, now_ms)

    def _take_up(self, replica: Replica, now_ms: int) -> None:
        """Coordinate the groups of a partition. One that was just made serves at once. A node without groups pays
        nothing for their code."""
        from logctl.engine.broker.groups.coordinator_partition import CoordinatorPartition

        coordinator = CoordinatorPartition(
            replica,
            self._new_shard,
            self._waiting,
            lambda said: self._log_event("groups", said),
            codec=self._codec,
            answer_timeout_ms=self._answer_timeout_ms,
        )
        self._coordinators[replica.partition] = coordinator
        if replica.log.start_offset == replica.log.written_end:
            coordinator.load(now_ms)
        else:
            self._loading[replica.partition] = None

    def _new_shard(self) -> Shard:
        from logctl.engine.broker.groups.shard import Shard

        shard = Shard(self.settings, self._timers, self._fresh_id)
        shard.see(self._image, self._version, topics_came=True)
        return shard

    def _close(self, partition: int, now_ms: int) -> None:
        self._loading.pop(partition, None)
        coordinator = self._coordinators.pop(partition)
        coordinator.close(now_ms)

    def _forget_topics(self, topics: frozenset[str], now_ms: int) -> None:
        for coordinator in list(self._coordinators.values()):
            self._check_writes(coordinator)
            if coordinator.loading:
                coordinator.deleted_topics |= topics
            else:
                self._step(coordinator, now_ms, lambda shard, result: shard.forget_topics(result, topics))

    # Asking.

    @property
    def partition_count(self) -> int:
        topic = self._image.topics.get(OFFSETS_TOPIC)
        return len(topic.partitions) if topic else self._default_partitions

    def coordinator(self, group_id: str) -> CoordinatorPartition:
        """The coordinator of the group. Raises WireError: NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS."""
        coordinator = self._coordinators.get(partition_for(group_id, self.partition_count))
        if coordinator is None or coordinator.replica.refusal:
            raise WireError(errors.NOT_COORDINATOR)
        self._check_writes(coordinator)
        if coordinator.loading:
            raise WireError(errors.COORDINATOR_LOAD_IN_PROGRESS)
        return coordinator

    def _check_writes(self, coordinator: CoordinatorPartition) -> None:
        """Before anything else is written or concluded: does the log hold what the shard says?"""
        if coordinator.has_lost_writes and not coordinator.replica.refusal:
            self._log_event(
                "groups", f"A write to {OFFSETS_TOPIC}-{coordinator.partition} was lost; reloading its groups"
            )
            coordinator.start_over(self._now_ms, errors.COORDINATOR_NOT_AVAILABLE)
            self._loading[coordinator.partition] = None

    def coordinators(self) -> Iterator[CoordinatorPartition]:
        """All partitions of this node. Raises WireError COORDINATOR_LOAD_IN_PROGRESS while one is loading."""
        if self._loading:
            raise WireError(errors.COORDINATOR_LOAD_IN_PROGRESS)
        return iter(self._coordinators.values())

    def run(
        self, group_id: str, now_ms: int, reply: PendingReply, act: Callable[[Shard, CoordinatorResult], Message | None]
    ) -> None:
        """Take one step in the group's shard. What `act` answers, and the responses in the result, are sent once the
        records it wrote are durable. Raises WireError when the step is refused."""
        coordinator = self.coordinator(group_id)
        result = CoordinatorResult(now_ms)
        try:
            response = act(coordinator.shard, result)
            if response is not None:
                result.answer(reply, response)
        finally:
            self._settle(coordinator, result)

    def change(
        self, group_id: str, now_ms: int, act: Callable[[Shard, CoordinatorResult], Result]
    ) -> tuple[CoordinatorPartition, Result]:
        """As `run`, for one group of several in a request: the caller answers, `when_durable` of the coordinator."""
        coordinator = self.coordinator(group_id)
        result = CoordinatorResult(now_ms)
        try:
            response = act(coordinator.shard, result)
        finally:
            self._finish(coordinator, result)
        return coordinator, response

    def commit_again(
        self, coordinator: CoordinatorPartition, now_ms: int, caller: RequestContext, request: OffsetCommitRequest
    ) -> None:
        """Commit an offset of a partition that `coordinator` has accepted before. The caller responds when the record
        is durable. Raises WireError, also when only `run` can word the response."""
        if coordinator.loading or coordinator.replica.refusal or coordinator.has_lost_writes:
            raise WireError(errors.NOT_COORDINATOR)
        result = CoordinatorResult(now_ms)
        code = coordinator.shard.commit_one(result, caller, request)
        if code:
            raise WireError(code)
        self._finish(coordinator, result)

    def _finish(self, coordinator: CoordinatorPartition, result: CoordinatorResult) -> None:
        try:
            coordinator.finish(result)
        finally:
            if coordinator.loading:
                self._loading[coordinator.partition] = None

    # Time.

    def tick(self, now_ms: int) -> None:
        """Continue loading, run due timers, expire offsets."""
        self._now_ms = now_ms
        for coordinator in self._coordinators.values():
            self._check_writes(coordinator)
        self._load(now_ms)
        for timer in self._timers.due(now_ms):
            self._on_timer(timer, now_ms)
        self._keep_house(now_ms)

    def _load(self, now_ms: int) -> None:
        """About a slice, of one partition or of several small ones. One that cannot be read is not served."""
        left = LOAD_BYTES_PER_TICK
        while self._loading and left > 0:
            partition = next(iter(self._loading))
            coordinator = self._coordinators[partition]
            try:
                left -= coordinator.load(now_ms)
            except (DiskFault, WireError) as error:
                said = f"{OFFSETS_TOPIC}-{partition} cannot be loaded, and its groups are not served: {error}"
                self._log_event("groups", said)
                self._close(partition, now_ms)
            else:
                if not coordinator.loading:
                    del self._loading[partition]

    def _on_timer(self, timer: Timer, now_ms: int) -> None:
        """A deadline of a group has come. Timers of groups that were unloaded meanwhile mean nothing."""
        group: Any = timer.arguments[0]
        coordinator = self._coordinators.get(partition_for(group.group_id, self.partition_count))
        if (
            coordinator is not None
            and not coordinator.loading
            and coordinator.shard.groups.get(group.group_id) is group
        ):
            self._step(coordinator, now_ms, lambda _shard, result: timer.act(result, *timer.arguments))

    def _settle(self, coordinator: CoordinatorPartition, result: CoordinatorResult) -> None:
        """Finish a step whose responses are all in the result: if the log refuses, they are errors already."""
        try:
            self._finish(coordinator, result)
        except WireError:
            pass

    def _step(
        self, coordinator: CoordinatorPartition, now_ms: int, act: Callable[[Shard, CoordinatorResult], None]
    ) -> None:
        """A step without a request."""
        result = CoordinatorResult(now_ms)
        act(coordinator.shard, result)
        self._settle(coordinator, result)

    def _keep_house(self, now_ms: int) -> None:
        if now_ms >= self._check_at_ms:
            self._check_at_ms = now_ms + self.settings.offsets_retention_check_interval_ms
            self._to_check = list(self._coordinators)
        if self._to_check:
            coordinator = self._coordinators.get(self._to_check.pop())
            if coordinator is not None and not coordinator.loading:
                self._step(coordinator, now_ms, lambda shard, result: shard.expire_offsets(result))

    def next_deadline_ms(self) -> int | None:
        if self._loading or self._to_check:
            return self._now_ms
        if not self._coordinators:
            return None
        due_ms = self._timers.next_deadline_ms()
        return self._check_at_ms if due_ms is None else min(due_ms, self._check_at_ms)
