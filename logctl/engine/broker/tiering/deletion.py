"""Deleting the objects of remote segments, also those of topics that are deleted or no longer tiered.

DELETE_STARTED cannot be undone, so any broker may delete such a segment; the leader of its metadata partition does. The
work therefore survives the loss of every replica of the topic.

The catalogue can be ahead of this node's image: a topic that is missing from the image may just have been created. So
segments are first noted, then the node waits for a record that it has the controller write (a block of producer ids,
which every controller grants), and only a topic that is still missing or not tiered then loses the noted segments. For
a topic that still exists its leader does this, so that it never relies on these segments when tiering is enabled again.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from itertools import chain, islice
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.tiering.faults import TaskFault
from logctl.engine.controller.tiered_topics import is_tiered
from logctl.tier.events import SegmentState
from logctl.tier.objects import delete_segments
from logctl.wire.messages.allocate_producer_ids import AllocateProducerIdsRequest

if TYPE_CHECKING:
    from logctl.common.errors import LogctlError
    from logctl.engine.broker.jobs import Rest
    from logctl.engine.broker.tiering.tiered_storage import TieredStorage
    from logctl.tier.catalogue import PartitionSegments
    from logctl.tier.segment import RemotePartition, RemoteSegment

_MARKED_AT_ONCE: Final = 2000
_DELETED_AT_ONCE: Final = 300
_RETRY_MS: Final = 500


class SegmentDeletion:
    def __init__(self, tier: TieredStorage) -> None:
        self.fault = TaskFault("Deleting remote segments", tier.log_event)
        self.due_ms: int | None = None
        self._tier = tier
        self._deleting: set[RemotePartition] = set()
        self._discarded: list[RemoteSegment] = []
        self._finishing: list[RemoteSegment] = []
        self._repaired: dict[bytes, RemoteSegment] = {}
        self._discard_fault = TaskFault("Deleting cancelled segment uploads from remote storage", tier.log_event)
        self._noted: dict[RemotePartition, list[RemoteSegment]] = {}
        self._barrier: int | None = None
        """The image is new enough for the noted segments when its next producer id is at least this."""

    def wake(self, due_ms: int = 0) -> None:
        self.due_ms = due_ms if self.due_ms is None else min(self.due_ms, due_ms)

    def concerns(self, known: PartitionSegments) -> bool:
        """Whether a change of these segments may give it work."""
        return bool(known.deleting) or self._is_unwanted(known.partition)

    @property
    def pending_count(self) -> int:
        """The marked segments that this node has to delete."""
        return sum(len(known.deleting) for known in self._led())

    def _led(self) -> list[PartitionSegments]:
        reader, node_id = self._tier.reader, self._tier.broker.node_id
        homes = (home for home in reader.partitions if home.is_loaded and reader.leader_of(home) == node_id)
        return [known for home in homes for known in home.catalogue.values()]

    def tick(self, now_ms: int) -> None:
        if self._finishing:
            self._discard_ignored_uploads()
        if self.due_ms is None or now_ms < self.due_ms:
            return
        self.due_ms = None
        self._delete_marked(now_ms)
        self._delete_discarded(now_ms)
        if self._barrier is not None and self._tier.broker.image.next_producer_id >= self._barrier:
            noted, self._noted, self._barrier = self._noted, {}, None
            for partition, segments in noted.items():
                if self._is_unwanted(partition):
                    self._tier.writer.publish(segments, SegmentState.DELETE_STARTED)
        if not self._noted:
            self._note_unwanted()

    # ---- marked segments ----

    def _delete_marked(self, now_ms: int) -> None:
        tier = self._tier
        marked = [known for known in self._led() if known.deleting]
        if not marked:
            self.fault.forget()
        elif now_ms < self.fault.retry_ms:
            self.wake(self.fault.retry_ms)
            return
        for known in marked:
            if known.partition not in self._deleting and not tier.writer.is_publishing(known.partition):
                segments = list(islice(known.deleting.values(), _DELETED_AT_ONCE))
                self._deleting.add(known.partition)
                work = partial(self._delete, segments, tier.store_check())
                tier.deletions.submit(work, partial(self._deleted, segments), partial(self._failed, known.partition))

    def _delete(self, segments: list[RemoteSegment], check_store: Callable[[], None], rest: Rest) -> None:
        check_store()
        delete_segments(self._tier.store, segments)

    def _deleted(self, segments: list[RemoteSegment], _: None) -> None:
        self._deleting.discard(segments[0].partition)
        self.fault.succeeded()
        self._tier.totals.deleted_segments += len(segments)
        self._tier.writer.publish(segments, SegmentState.DELETE_FINISHED)

    def _failed(self, partition: RemotePartition, error: LogctlError) -> None:
        self._deleting.discard(partition)
        self._tier.totals.deletion_errors += 1
        self.fault.failed(error, self._tier.broker.clock())
        self.wake(self.fault.retry_ms)

    # ---- cancelled uploads ----

    def discard(self, segment: RemoteSegment) -> None:
        """Delete the objects of this node's cancelled upload, which the metadata topic may not list any more."""
        self._discarded.append(segment)
        self.wake()

    def note_upload(self, segment: RemoteSegment) -> None:
        """This node has published COPY_FINISHED, which is ignored if a new leader has deleted the segment meanwhile."""
        self._finishing.append(segment)

    def _discard_ignored_uploads(self) -> None:
        for segment in list(self._finishing):
            known = self._tier.reader.segments_of(segment.partition)
            if known is not None and not self._tier.writer.is_publishing(segment.partition):
                self._finishing.remove(segment)
                if not known.is_finished(segment):
                    self.discard(segment)

    def note_repair(self, segment: RemoteSegment) -> None:
        """This node has put objects of a finished segment, which another node may just have deleted."""
        self._repaired[segment.segment_id] = segment

    def discard_late_repairs(self) -> None:
        """Delete the objects of repaired segments once more, after the deletion of these segments has begun."""
        for segment in list(self._repaired.values()):
            known = self._tier.reader.segments_of(segment.partition)
            if known is None or known.is_finished(segment):
                continue
            has_topic = segment.partition.topic_id in self._tier.broker.image.topic_names
            if not has_topic or segment.end_offset <= known.deleted_end:
                self.discard(self._repaired.pop(segment.segment_id))

    def _delete_discarded(self, now_ms: int) -> None:
        fault = self._discard_fault
        if not self._discarded:
            return
        if now_ms < fault.retry_ms:
            self.wake(fault.retry_ms)
            return
        segments, self._discarded = self._discarded, []

        def failed(error: LogctlError) -> None:
            self._discarded += segments
            fault.failed(error, self._tier.broker.clock())
            self.wake(fault.retry_ms)

        work = partial(self._delete, segments, self._tier.store_check())
        self._tier.deletions.submit(work, lambda _: fault.succeeded(), failed)

    # ---- topics that are deleted or no longer tiered ----

    def _is_unwanted(self, partition: RemotePartition) -> bool:
        """Whether the image has no use for the partition's segments, and this node is the one to mark them."""
        broker, reader = self._tier.broker, self._tier.reader
        name = broker.image.topic_names.get(partition.topic_id)
        if name is None:
            home = reader.home_of(partition)
            return home is not None and reader.leader_of(home) == broker.node_id
        replica = broker.replicas.get_by_id(partition.topic_id, partition.partition)
        return replica is not None and replica.is_leader and not is_tiered(broker.image.topic_configs(name))

    def forget_deleted_topics(self) -> None:
        """Remove their partitions from the catalogue once no segment is left."""
        names = self._tier.broker.image.topic_names
        for home in self._tier.reader.partitions:
            for known in [known for key, known in home.catalogue.items() if key.topic_id not in names]:
                if not (known.copying or known.finished or known.deleting):
                    del home.catalogue[known.partition]

    def _note_unwanted(self) -> None:
        tier, room = self._tier, _MARKED_AT_ONCE
        for known in [known for home in tier.reader.partitions if home.is_loaded for known in home.catalogue.values()]:
            has_segments = known.finished or known.copying
            if room and has_segments and self._is_unwanted(known.partition):
                if tier.writer.is_publishing(known.partition):
                    continue
                self._noted[known.partition] = list(islice(chain(known.finished, known.copying.values()), room))
                room -= len(self._noted[known.partition])
        if self._noted:
            request = AllocateProducerIdsRequest(broker_id=tier.broker.node_id, broker_epoch=tier.broker.broker_epoch)
            tier.broker.ask_controller(request, self._on_block)

    def _on_block(self, block: Any) -> None:
        if block is None or block.error_code:
            self._noted = {}
            self.wake(self._tier.broker.clock() + _RETRY_MS)
        else:
            self._barrier = block.producer_id_start + block.producer_id_len
            self.wake()
