"""The coordinator of all groups in the partitions of `__consumer_offsets` that this node leads.

`coordinators/runtime.py` loads the partitions and runs requests. This module adds what only groups need: the topics of
the image, one queue of deadlines for all groups, and the expiry of offsets every `offsets.retention.check.interval.ms`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from logctl.engine.broker.coordinators.result import CoordinatorResult, RequestContext
from logctl.engine.broker.coordinators.runtime import CoordinatorRuntime
from logctl.engine.broker.coordinators.shard import CoordinatorTopic
from logctl.engine.broker.coordinators.timers import Timer, Timers
from logctl.engine.broker.groups.names import OFFSETS_TOPIC
from logctl.engine.broker.groups.settings import GroupSettings, SettingsSource
from logctl.engine.controller.delta import Delta
from logctl.engine.controller.image import Image, ResourceType
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.coordinators.partition import CoordinatorPartition
    from logctl.engine.broker.groups.shard import Shard
    from logctl.engine.broker.groups.share.settings import ShareGroupSettings
    from logctl.engine.broker.partitions.purgatory import DelayedOperationPurgatory
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.partitions.replica_manager import ReplicaManager
    from logctl.wire.messages.offset_commit import OffsetCommitRequest


class GroupCoordinator(CoordinatorRuntime["Shard"]):
    """`fresh_id` returns sixteen new random bytes."""

    def __init__(
        self,
        node_id: int,
        settings: SettingsSource,
        replicas: ReplicaManager,
        waiting: DelayedOperationPurgatory,
        fresh_id: Callable[[], bytes],
        clock: Callable[[], int],
        log_event: Callable[[str, str], None],
    ) -> None:
        topic = CoordinatorTopic(
            OFFSETS_TOPIC,
            "groups",
            settings.integer("offsets.topic.num.partitions"),
            settings.integer("offsets.commit.timeout.ms"),
            settings.integer("offsets.topic.compression.codec"),
        )
        super().__init__(topic, node_id, replicas, waiting, log_event)
        self.settings = GroupSettings.read(settings, self._overrides)
        self._source = settings
        self._fresh_id = fresh_id
        self._clock = clock
        self._timers = Timers()
        self._version = 0
        self._share_settings: dict[str | None, ShareGroupSettings] = {}
        """By group id; under None, those of all groups without configs."""

    def _overrides(self, group_id: str) -> Mapping[str, str]:
        return self._image.configs.get((ResourceType.GROUP, group_id), {})

    def share_settings(self, group_id: str) -> ShareGroupSettings:
        """The settings that hold for a share group now, whichever node coordinates it. Costs two look-ups."""
        key = group_id if (ResourceType.GROUP, group_id) in self._image.configs else None
        settings = self._share_settings.get(key)
        if settings is None:
            from logctl.engine.broker.groups.share.settings import ShareGroupSettings

            settings = self._share_settings[key] = ShareGroupSettings.read(self.settings, group_id)
        return settings

    def _new_shard(self, replica: Replica) -> Shard:
        from logctl.engine.broker.groups.shard import Shard

        shard = Shard(self.settings, self._timers, self._fresh_id, self._clock)
        shard.see(self._image, self._version, topics_came=True)
        return shard

    # Following the cluster.

    def start(self, image: Image, version: int, now_ms: int) -> None:
        self._version = version
        self._share_settings.clear()
        super().start(image, version, now_ms)

    def apply(self, delta: Delta, version: int, now_ms: int) -> None:
        self._image, self._version = delta.new, version
        for coordinator in self._coordinators.values():
            coordinator.shard.see(delta.new, version, topics_came=bool(delta.created))
        if delta.configs:
            self._share_settings.clear()
        if any(kind == ResourceType.BROKER for kind, _ in delta.configs):
            self._configure()
        super().apply(delta, version, now_ms)
        deleted = frozenset(topic.name for topic in delta.deleted)
        if deleted - {OFFSETS_TOPIC}:
            self._forget_topics(deleted, now_ms)

    def _configure(self) -> None:
        """Settings of the node have changed."""
        self.settings = GroupSettings.read(self._source, self._overrides)
        for coordinator in self._coordinators.values():
            coordinator.shard.configure(self.settings)

    def _forget_topics(self, topics: frozenset[str], now_ms: int) -> None:
        for coordinator in list(self._coordinators.values()):
            self._check_writes(coordinator)
            if coordinator.loading:
                coordinator.shard.deleted_while_loading |= topics
            else:
                self._step(coordinator, now_ms, lambda shard, result: shard.forget_topics(result, topics))

    # Requests.

    def commit_again(
        self,
        coordinator: CoordinatorPartition[Shard],
        now_ms: int,
        caller: RequestContext,
        request: OffsetCommitRequest,
    ) -> None:
        """Commit an offset of a partition that `coordinator` has accepted before. The caller responds when the record
        is durable. Raises WireError, also when only `run` can word the response."""
        if coordinator.loading or coordinator.replica.refusal or coordinator.has_lost_writes:
            raise WireError(errors.NOT_COORDINATOR)
        result = CoordinatorResult(now_ms, self._wall.ahead_ms)
        code = coordinator.shard.commit_one(result, caller, request)
        if code:
            raise WireError(code)
        self._finish(coordinator, result)

    # Time.

    def tick(self, now_ms: int) -> None:
        """Continue loading and expiry, and run the timers that are due."""
        super().tick(now_ms)
        for timer in self._timers.due(now_ms):
            self._on_timer(timer, now_ms)

    def _on_timer(self, timer: Timer, now_ms: int) -> None:
        """A deadline of a group has come. Timers of groups that were unloaded meanwhile mean nothing."""
        group: Any = timer.arguments[0]
        # Not by the hash of the id, which names another partition if the topic has been enlarged.
        for coordinator in self._coordinators.values():
            if coordinator.shard.groups.get(group.group_id) is group and not coordinator.loading:
                self._step(coordinator, now_ms, lambda _shard, result: timer.act(result, *timer.arguments))
                return

    def _expiry_interval_ms(self) -> int:
        return self.settings.offsets_retention_check_interval_ms

    def _expire(self, shard: Shard, result: CoordinatorResult) -> None:
        shard.expire_offsets(result)

    def next_deadline_ms(self) -> int | None:
        due_ms, timer_ms = super().next_deadline_ms(), self._timers.next_deadline_ms()
        return due_ms if due_ms is None or timer_ms is None else min(due_ms, timer_ms)
