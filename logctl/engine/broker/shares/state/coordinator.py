"""The coordinator of the share partitions in the partitions of `__share_group_state` that this node leads.

`coordinators/runtime.py` loads the partitions, and `shard.py` decides. A request is answered, also with an error, once
the state that it has seen is durable. This module also keeps the logs short, because a new coordinator serves nothing
until it has replayed them:

- Idle snapshots are written again, and logs are trimmed, at the intervals of Apache Kafka's settings.
- A log that has grown by `REWRITE_AFTER_RECORDS` gets new snapshots and is trimmed at once.
- A trim waits until the snapshots that replace the trimmed records are below the high watermark and flushed, under
  every flush policy. The new start offset is on disk at once, so a power cut could otherwise leave no snapshot.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.broker.coordinators.result import CoordinatorResult, PendingReply
from logctl.engine.broker.coordinators.runtime import CoordinatorRuntime
from logctl.engine.broker.coordinators.shard import CoordinatorTopic
from logctl.engine.broker.shares.state.model import SharePartitionKey, StateApi, StateRequest, state_partition
from logctl.engine.broker.shares.state.shard import ShareStateShard
from logctl.engine.controller.names import SHARE_STATE_TOPIC
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.coordinators.partition import CoordinatorPartition
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.controller.delta import Delta
    from logctl.engine.controller.image import Image

REWRITE_AFTER_RECORDS: Final = 50_000
"""Beyond four records for each share partition, which keeps the cost of rewriting below that of the updates."""
_TRIM_RETRY_MS: Final = 100
_REFUSED_RETRY_MS: Final = 30_000


class _Trim(NamedTuple):
    """The log may begin at `start_offset` once `shard`'s records below `end_offset` are durable."""

    shard: ShareStateShard
    start_offset: int
    end_offset: int


def has_partition(image: Image, key: SharePartitionKey) -> bool:
    """Whether the cluster has the partition of the key."""
    name = image.topic_names.get(key.topic_id)
    return name is not None and key.partition in image.topics[name].partitions


class ShareCoordinator(CoordinatorRuntime[ShareStateShard]):
    """Created when the cluster has the topic."""

    def __init__(self, broker: Broker) -> None:
        setting = broker.settings.integer
        topic = CoordinatorTopic(
            SHARE_STATE_TOPIC,
            "share partitions",
            setting("share.coordinator.state.topic.num.partitions"),
            setting("share.coordinator.write.timeout.ms"),
            setting("share.coordinator.state.topic.compression.codec"),
        )
        super().__init__(
            topic, broker.node_id, broker.replicas, broker.waiting, lambda _, line: broker.log_event("shares", line)
        )
        self.appended_records = 0
        self._appends = broker.appends
        self._updates_per_snapshot = setting("share.coordinator.snapshot.update.records.per.snapshot")
        self._idle_ms = setting("share.coordinator.cold.partition.snapshot.interval.ms")
        self._trim_interval_ms = setting("share.coordinator.state.topic.prune.interval.ms")
        self._plan_due_ms = broker.clock() + self._trim_interval_ms
        self._trims: dict[CoordinatorPartition[ShareStateShard], _Trim] = {}
        self._trim_due_ms = 0

    def _new_shard(self, replica: Replica) -> ShareStateShard:
        return ShareStateShard(
            replica.partition,
            lambda: replica.log.end_offset,
            lambda key: has_partition(self._image, key),
            self._updates_per_snapshot,
        )

    def submit(self, request: StateRequest, reply: PendingReply, now_ms: int) -> None:
        """Carry out the request. `reply` gets a `StateAnswer` or fails, possibly before this returns."""
        topic = self._image.topics.get(SHARE_STATE_TOPIC)
        try:
            coordinator = self.coordinator_at(state_partition(request.key, len(topic.partitions)) if topic else -1)
        except WireError as error:
            reply.fail(error.code)
            return
        if coordinator.replica.short_of_isr and request.api is not StateApi.SUMMARIZE:
            reply.fail(errors.COORDINATOR_NOT_AVAILABLE)
            return
        result = CoordinatorResult(now_ms, self._wall.ahead_ms)
        result.answer(reply, coordinator.shard.handle(result, request))
        self._settle(coordinator, result)
        if result.entries and self._is_long(coordinator):
            self._step(coordinator, now_ms, lambda shard, step: shard.rewrite_snapshots(step, 0))
            self._plan_trim(coordinator)

    def _finish(self, coordinator: CoordinatorPartition[ShareStateShard], result: CoordinatorResult) -> None:
        super()._finish(coordinator, result)
        self.appended_records += len(result.entries)

    def _is_long(self, coordinator: CoordinatorPartition[ShareStateShard]) -> bool:
        log, trim = coordinator.replica.log, self._trims.get(coordinator)
        records = log.end_offset - (log.start_offset if trim is None else trim.start_offset)
        return records > REWRITE_AFTER_RECORDS + 4 * coordinator.shard.count() and not coordinator.loading

    def apply(self, delta: Delta, version: int, now_ms: int) -> None:
        super().apply(delta, version, now_ms)
        if delta.deleted:
            self._to_expire = list(self._coordinators)

    def _expiry_interval_ms(self) -> int:
        return self._idle_ms

    def _expire(self, shard: ShareStateShard, result: CoordinatorResult) -> None:
        """Also deletes the state of topics that were deleted while no coordinator could write."""
        replica = self._coordinators[shard.partition].replica
        if not (replica.refusal or replica.short_of_isr):
            shard.delete_orphans(result)
            shard.rewrite_snapshots(result, self._idle_ms)

    # Trimming.

    def tick(self, now_ms: int) -> None:
        super().tick(now_ms)
        if now_ms >= self._plan_due_ms and not self._to_expire:
            self._plan_due_ms = now_ms + self._trim_interval_ms
            for coordinator in self._coordinators.values():
                if coordinator not in self._trims:
                    self._plan_trim(coordinator)
        if self._trims and now_ms >= self._trim_due_ms:
            self._trim_durable_logs(now_ms)

    def _plan_trim(self, coordinator: CoordinatorPartition[ShareStateShard]) -> None:
        if coordinator.loading or coordinator.replica.refusal:
            return
        log, start_offset = coordinator.replica.log, coordinator.shard.needed_offset
        if start_offset > log.start_offset:
            self._trims[coordinator] = _Trim(coordinator.shard, start_offset, log.end_offset)

    def _trim_durable_logs(self, now_ms: int) -> None:
        durable = []
        for coordinator, trim in list(self._trims.items()):
            replica = coordinator.replica
            if coordinator.loading or coordinator.shard is not trim.shard or replica.refusal:
                del self._trims[coordinator]
            elif replica.log.flushed_end < trim.end_offset:
                self._appends.dirty.add(replica.log)
            elif replica.high_watermark >= trim.end_offset:
                durable.append(coordinator)
        refused = self._replicas.notes.raise_start_offsets(
            {coordinator.replica: self._trims[coordinator].start_offset for coordinator in durable}
        )
        for coordinator in durable:
            if coordinator.replica not in refused:
                del self._trims[coordinator]
                self._waiting.stir(coordinator.replica)
        self._trim_due_ms = now_ms + (_REFUSED_RETRY_MS if refused else _TRIM_RETRY_MS)

    def next_deadline_ms(self) -> int | None:
        due_ms = super().next_deadline_ms()
        if due_ms is None:
            return None
        return min(due_ms, self._trim_due_ms if self._trims else self._plan_due_ms)
