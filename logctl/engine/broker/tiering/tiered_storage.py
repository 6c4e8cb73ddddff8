"""The tiered storage of one broker: its parts, and when each partition is visited.

Theory of operation
-------------------
The state of tiered storage is the log of events in `__remote_log_metadata`, and each replica's own log. The parts here
compare the two and take the next step, so after a crash or a change of leader nothing has to be resumed:

- `metadata_reader.py` keeps the catalogue of remote segments, `metadata_writer.py` adds events to it.
- `remote_log.py` picks the segments of the catalogue that belong to a replica's log.
- `partition.py` and `uploader.py` upload, and apply the two retentions. `deletion.py` deletes objects.
- `segment_check.py` compares objects with local segments, and repairs them.
- `continuation.py` lets a leader's log continue behind the remote segments that it lacks.
- `remote_reader.py` and `offset_lookup.py` serve clients; `follower_restart.py` starts a new replica.

A partition is visited every remote.log.manager.task.interval.ms, and at once when its events, its leader or its configs
have changed, or one of its jobs has ended. Only jobs use the store, so a slow store delays nothing else.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Final

from logctl.common.errors import LogctlError
from logctl.engine.broker.auto_creation import create_missing
from logctl.engine.broker.jobs import JobPool, JobRunner
from logctl.engine.broker.partitions import leadership
from logctl.engine.broker.partitions.purgatory import WatchKey
from logctl.engine.broker.tiering.deletion import SegmentDeletion
from logctl.engine.broker.tiering.faults import TaskFault
from logctl.engine.broker.tiering.follower_restart import FollowerRestart
from logctl.engine.broker.tiering.metadata_reader import MetadataReader
from logctl.engine.broker.tiering.metadata_writer import MetadataWriter
from logctl.engine.broker.tiering.offset_lookup import OffsetLookup
from logctl.engine.broker.tiering.partition import TieredPartition
from logctl.engine.broker.tiering.remote_reader import RemoteReader
from logctl.engine.controller.image import Image, ResourceType
from logctl.engine.log.disk import DiskFault
from logctl.tier.identity import ensure_own
from logctl.tier.names import METADATA_TOPIC
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.controller.delta import Delta
    from logctl.engine.log.log import Log
    from logctl.tier.segment import RemotePartition
    from logctl.tier.store import ObjectStore

_PORTION: Final = 16
"""Partitions that one tick visits."""
_SOUGHT_SEGMENTS: Final = 20
"""Of as many partitions, in a store that lacks the cluster's object (`tier/identity.py`)."""
_CREATE_AGAIN_MS: Final = 1000
_READ_FAULT_MS: Final = 60_000
"""How long a store that was away counts as the error of a partition that is not read any more."""


@dataclass(slots=True)
class TierTotals:
    """Since the start of the node."""

    uploaded_segments: int = 0
    uploaded_bytes: int = 0
    upload_errors: int = 0
    fetched_bytes: int = 0
    read_errors: int = 0
    deleted_segments: int = 0
    deletion_errors: int = 0


class TieredStorage:
    """A component of the broker. Requests that wait for remote storage watch `progress`."""

    def __init__(self, broker: Broker, image: Image, store: ObjectStore, runner: JobRunner) -> None:
        def setting(name: str) -> partial[int]:
            return partial(broker.settings.integer, name)

        self.broker = broker
        self.store = store
        self.totals = TierTotals()
        self.progress = WatchKey()
        copy_rate = setting("remote.log.manager.copy.max.bytes.per.second")
        fetch_rate = setting("remote.log.manager.fetch.max.bytes.per.second")
        self.uploads = JobPool(runner, setting("remote.log.manager.copier.thread.pool.size"), copy_rate, broker.clock)
        self.reads = JobPool(runner, setting("remote.log.reader.threads"), fetch_rate)
        self.checks = JobPool(runner, setting("remote.log.manager.follower.thread.pool.size"))
        self.deletions = JobPool(runner, setting("remote.log.manager.expiration.thread.pool.size"))
        self.metadata_fault = TaskFault("Reading the metadata of remote segments", self.log_event)
        self.publishing_fault = TaskFault("Writing the metadata of remote segments", self.log_event)
        self.reader = MetadataReader(broker, self._segments_changed, self._begin_round, self.metadata_fault)
        self.writer = MetadataWriter(broker, self.reader, self.publishing_fault)
        self.deletion = SegmentDeletion(self)
        self.remote_reader = RemoteReader(self)
        self.partitions: dict[Replica, TieredPartition] = {}
        self._due: dict[Replica, None] = {}
        self._later: dict[Replica, int] = {}
        self._later_ms: int | None = None
        self._flushing: dict[Replica, Log] = {}
        self._has_used_store = False
        self._round_ms = 0
        self._create_ms = 0
        self._moved_starts: dict[Replica, None] = {}
        broker.replicas.damages.on_found = self._damage_found
        self.reader.follow(image.topics.get(METADATA_TOPIC))
        for replica in filter(self._is_tiered, broker.replicas):
            self.partition_of(replica).continuation.begin()

    def log_event(self, message: str) -> None:
        self.broker.log_event("tier", message)

    def store_check(self) -> Callable[[], None]:
        """Return the function with which a job makes sure that it writes to the cluster's own store. The function
        raises StoreFault."""
        homes = self.reader.partitions
        newest = (known.finished[-1] for home in homes for known in home.catalogue.values() if known.finished)
        segments = list(islice(newest, _SOUGHT_SEGMENTS))
        is_unused = not (segments or self._has_used_store) and all(home.is_loaded for home in homes)

        def check() -> None:
            ensure_own(self.store, self.broker.cluster_id, segments, is_unused=is_unused)
            self._has_used_store = True

        return check

    def partition_of(self, replica: Replica) -> TieredPartition:
        if replica not in self.partitions:
            self.partitions[replica] = TieredPartition(self, replica)
        return self.partitions[replica]

    def new_lookup(self, replica: Replica) -> OffsetLookup:
        return OffsetLookup(self.partition_of(replica))

    def restart_follower(self, replica: Replica, start_offset: int) -> None:
        """The leader, whose log has this start offset, has the follower's next record only in remote storage."""
        partition = self.partition_of(replica)
        is_paused = self.broker.clock() < partition.restart_fault.retry_ms
        if replica.log.config.remote_storage_enable and not partition.is_restarting and not is_paused:
            FollowerRestart(partition, start_offset).begin()

    # ---- reasons for a visit ----

    def apply(self, delta: Delta) -> None:
        """The image has changed, and the replicas have followed it."""
        self.reader.follow(delta.new.topics.get(METADATA_TOPIC))
        self.deletion.wake()
        if any(kind == ResourceType.BROKER for kind, _ in delta.configs):
            self._begin_round()
        names = {name for kind, name in delta.configs if kind == ResourceType.TOPIC and name in delta.new.topics}
        names.update(after.name for _, after in delta.changed)
        for name in sorted(names):
            for number in delta.new.topics[name].partitions:
                replica = self.broker.replicas.get(name, number)
                if replica is not None and (replica in self.partitions or self._is_tiered(replica)):
                    self.wake(replica)
                    self._note_leader(replica, delta.old)
        self._due.update((replica, None) for replica in self.partitions if replica.removed)

    def _note_leader(self, replica: Replica, old: Image) -> None:
        """Called before any request can reach a new leader."""
        if self._is_tiered(replica):
            topic = old.topic_by_id(replica.topic_id)
            before = None if topic is None else topic.partitions.get(replica.partition)
            is_new = before is None and not replica.leader_epoch
            is_unclean = before is not None and self.broker.node_id not in (*before.isr, *before.elr)
            self.partition_of(replica).continuation.begin(is_new=is_new, is_unclean=is_unclean)

    def _is_tiered(self, replica: Replica) -> bool:
        return not replica.removed and self.broker.replicas.config_of(replica.topic).remote_storage_enable

    def _segments_changed(self, partition: RemotePartition) -> None:
        replica = self.broker.replicas.get_by_id(partition.topic_id, partition.partition)
        if replica is not None:
            self.wake(replica)
        known = self.reader.segments_of(partition)
        if known is not None and self.deletion.concerns(known):
            self.deletion.wake()

    def _damage_found(self, replica: Replica) -> None:
        if self._is_tiered(replica):
            self.wake(replica)

    def _begin_round(self) -> None:
        self._round_ms = 0

    def wake(self, replica: Replica) -> None:
        self._due[replica] = None

    def wake_at(self, replica: Replica, due_ms: int) -> None:
        self._later[replica] = min(self._later.get(replica, due_ms), due_ms)
        self._later_ms = due_ms if self._later_ms is None else min(self._later_ms, due_ms)

    def flush_and_wake(self, replica: Replica) -> None:
        """Visit the partition once its log has prepared the removal of segments."""
        self.broker.appends.dirty.add(replica.log)
        self._flushing[replica] = replica.log

    def _flushed(self) -> list[Replica]:
        return [replica for replica, log in self._flushing.items() if not log.tiering.is_preparing_removal]

    def stir(self) -> None:
        self.broker.waiting.stir(self.progress)

    def start_offset_moved(self, replica: Replica) -> None:
        """The new start offset is saved in the next tick."""
        self._moved_starts[replica] = None
        self.broker.waiting.stir(replica)

    # ---- the component ----

    def next_deadline_ms(self) -> int | None:
        if self._due or self._moved_starts or (self._flushing and self._flushed()):
            return 0
        dues = self._round_ms, self._later_ms, self.reader.due_ms, self.deletion.due_ms, self.writer.next_deadline_ms()
        return min(due_ms for due_ms in dues if due_ms is not None)

    def tick(self, now_ms: int) -> None:
        self.reader.tick(now_ms)
        interval_ms = self.broker.settings.integer("remote.log.manager.task.interval.ms")
        if not now_ms < self._round_ms <= now_ms + interval_ms:
            self._round_ms = now_ms + interval_ms
            self._round(now_ms)
        if self._later_ms is not None and now_ms >= self._later_ms:
            self._due.update((replica, None) for replica, due_ms in self._later.items() if due_ms <= now_ms)
            self._later = {replica: due_ms for replica, due_ms in self._later.items() if due_ms > now_ms}
            self._later_ms = min(self._later.values(), default=None)
        self._due.update(dict.fromkeys(self._flushed()))
        if self._due:
            for replica in list(islice(self._due, _PORTION)):
                del self._due[replica]
                self._visit(replica, now_ms)
            self.stir()
        if self._moved_starts:
            self._save_start_offsets()
        self.deletion.tick(now_ms)
        self.writer.tick(now_ms)

    def _round(self, now_ms: int) -> None:
        self._due.update(dict.fromkeys([*filter(self._is_tiered, self.broker.replicas), *self.partitions]))
        self.deletion.discard_late_repairs()
        self.deletion.forget_deleted_topics()
        self.deletion.wake()
        self.remote_reader.blocks.expire(now_ms)
        self.remote_reader.layouts.expire(now_ms)

    def _visit(self, replica: Replica, now_ms: int) -> None:
        self._flushing.pop(replica, None)
        if replica.fenced or not self._is_tiered(replica):
            if (partition := self.partitions.pop(replica, None)) is not None:
                partition.uploader.stop()
            leadership.release(replica)
            return
        partition = self.partition_of(replica)
        partition.continuation.begin()
        try:
            if replica.is_held:
                partition.continuation.advance(now_ms)
            if self.reader.topic is None:
                self._create_metadata_topic(replica, now_ms)
            elif self.broker.replicas.retention.may_have_records(replica) or self._has_segments(replica):
                _forget_old_faults(partition, now_ms)
                partition.visit(now_ms)
        except DiskFault as fault:
            (partition.continuation if replica.is_held else partition.uploader).fault.failed(fault, now_ms)
        except WireError:
            pass  # the failure to open the log is in the node's log already

    def _has_segments(self, replica: Replica) -> bool:
        known = self.reader.segments_of(self.partition_of(replica).key)
        return known is not None and bool(known.finished or known.copying)

    def _create_metadata_topic(self, replica: Replica, now_ms: int) -> None:
        def created(refused: dict[str, int]) -> None:
            if reason := self.broker.not_created.get(METADATA_TOPIC):
                self.metadata_fault.failed(LogctlError(reason), self.broker.clock())

        self.wake_at(replica, now_ms + _CREATE_AGAIN_MS)
        if now_ms >= self._create_ms:
            self._create_ms = now_ms + _CREATE_AGAIN_MS
            create_missing(self.broker, [METADATA_TOPIC], created)

    def _save_start_offsets(self) -> None:
        moved, self._moved_starts = self._moved_starts, {}
        try:
            self.broker.replicas.notes.save_start_offsets([one for one in moved if not one.removed and not one.fenced])
        except DiskFault as fault:
            self.broker.log_event("disk", f"{fault.message}. {fault.hint}")


def _forget_old_faults(partition: TieredPartition, now_ms: int) -> None:
    """Those of reads and restarts, which no later attempt may come to clear."""
    if partition.unreadable is None:
        if now_ms - partition.read_fault.retry_ms > _READ_FAULT_MS:
            partition.read_fault.forget()
    elif partition.unreadable[0].end_offset <= partition.remote.start_offset:
        partition.unreadable = None
        partition.read_fault.forget()
    if partition.replica.leader_id != partition.tier.broker.node_id:
        partition.continuation.fault.forget()
    if partition.tier.broker.node_id in partition.replica.isr:
        partition.restart_fault.forget()
