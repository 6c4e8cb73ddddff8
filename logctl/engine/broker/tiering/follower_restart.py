"""Starting a follower whose next record is only in remote storage (OFFSET_MOVED_TO_TIERED_STORAGE).

The follower copies only the leader's local part. In place of the rest it needs the leader epochs and the producers as
of the end of a remote segment, which that segment's indexes hold:

1. ListOffsets: where the leader's local log starts.
2. The first remote segment that ends there or later; with follower.fetch.last.tiered.offset.enable the last one.
3. OffsetForLeaderEpoch: whether the leader's log has the whole segment. If not, the next segment is tried.
4. The objects of the follower's own records are checked, and repaired from them: they may be the last good copy.
5. The two indexes are read, and the log restarts behind the segment.

Any failure ends the attempt; the follower's next fetch begins another.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.common.errors import LogctlError
from logctl.engine.broker.request import TIER_WRITE_LANE
from logctl.engine.broker.tiering.segment_check import OtherRecords
from logctl.engine.log import producer_snapshot
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.epochs import LeaderEpochs
from logctl.engine.log.remote_part import RemotePart
from logctl.tier import objects
from logctl.tier.objects import IndexKind
from logctl.tier.store import ObjectDamaged
from logctl.wire import errors
from logctl.wire.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from logctl.wire.messages.offset_for_leader_epoch import (
    OffsetForLeaderEpochRequest,
    OffsetForLeaderPartition,
    OffsetForLeaderTopic,
)
from logctl.wire.special_timestamps import EARLIEST_LOCAL

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.quorum_channel import Done
    from logctl.engine.broker.tiering.partition import TieredPartition
    from logctl.tier.segment import RemoteSegment
    from logctl.tier.store import ObjectStore
    from logctl.wire.schema import Message

_TIMEOUT_MS: Final = 30_000


class FollowerRestart:
    """One attempt. `start_offset` is the log start offset of the leader."""

    def __init__(self, partition: TieredPartition, start_offset: int) -> None:
        self._partition = partition
        self._replica = replica = partition.replica
        self._broker = partition.tier.broker
        self._start_offset = max(start_offset, replica.log.start_offset)
        self._began_with = replica.log, replica.leader_epoch, replica.log.end_offset
        self._candidates: list[RemoteSegment] = []

    def begin(self) -> None:
        replica = self._replica
        self._partition.is_restarting = True
        asked = ListOffsetsPartition(replica.partition, replica.leader_epoch, EARLIEST_LOCAL)
        topics = [ListOffsetsTopic(replica.topic, [asked])]
        self._ask(ListOffsetsRequest(replica_id=self._broker.node_id, topics=topics), self._on_local_start)

    def _ask(self, request: Message, done: Done) -> None:
        def answered(response: Any) -> None:
            answer = None if response is None else response.topics[0].partitions[0]
            if answer is not None and answer.error_code == errors.TOPIC_AUTHORIZATION_FAILED:
                hint = f"Grant the brokers' principal DESCRIBE on topic {self._replica.topic}"
                self._failed(LogctlError(f"Broker {self._replica.leader_id} refuses to list offsets", hint))
            elif answer is None or answer.error_code or not self._is_current():
                self._partition.is_restarting = False
            else:
                done(answer)

        self._broker.send_to_node(self._replica.leader_id, TIER_WRITE_LANE, request, answered, _TIMEOUT_MS)

    def _is_current(self) -> bool:
        replica = self._replica
        if replica.removed or replica.fenced or not replica.awake or not replica.log.config.remote_storage_enable:
            return False
        return self._began_with == (replica.log, replica.leader_epoch, replica.log.end_offset)

    def _on_local_start(self, answer: Any) -> None:
        known = self._partition.tier.reader.segments_of(self._partition.key)
        if known is None or answer.offset <= self._replica.log.end_offset:
            self._partition.is_restarting = False
            return
        self._candidates = list(known.ending_after(answer.offset - 1))
        if not self._broker.settings.flag("follower.fetch.last.tiered.offset.enable"):
            self._candidates.reverse()
        self._try_next()

    def _try_next(self) -> None:
        if not self._candidates:
            message = (
                f"The follower of {self._replica.log.name} must start replicating where a remote segment ends, but no "
                "remote segment ends within the leader's local log"
            )
            hint = f"Wait until the leader of {self._replica.log.name} uploads a segment; its follower then replicates"
            self._failed(LogctlError(message, hint))
            return
        replica = self._replica
        asked = OffsetForLeaderPartition(replica.partition, replica.leader_epoch, self._candidates[-1].last_epoch)
        topics = [OffsetForLeaderTopic(replica.topic, [asked])]
        self._ask(OffsetForLeaderEpochRequest(replica_id=self._broker.node_id, topics=topics), self._on_epoch_end)

    def _on_epoch_end(self, answer: Any) -> None:
        segment = self._candidates.pop()
        if answer.leader_epoch != segment.last_epoch or answer.end_offset < segment.end_offset:
            self._try_next()
        else:
            self._check_from(self._start_offset, segment)

    def _check_from(self, offset: int, behind: RemoteSegment) -> None:
        """An object that this replica cannot repair does not keep the replica from following."""
        partition = self._partition
        if not self._is_current() or partition.refresh() is None:
            partition.is_restarting = False
            return

        def checked(end_offset: int, error: LogctlError | None) -> None:
            if error is None or isinstance(error, ObjectDamaged | OtherRecords):
                self._check_from(end_offset, behind)
            else:
                self._failed(error)

        offset = max(offset, self._replica.log.local_start_offset)
        piece = next(partition.remote.pieces(offset, behind.end_offset), None)
        if piece is not None and piece.segment is not None:
            partition.objects.check(piece.segment, partial(checked, piece.end_offset))
        else:
            work = partial(read_remote_part, partition.tier.store, behind, self._start_offset)
            partition.tier.checks.submit(lambda rest: work(), self._restart, self._failed)

    def _restart(self, part: RemotePart) -> None:
        partition, replica, replication = self._partition, self._replica, self._broker.isr_manager
        partition.is_restarting = False
        if replication is None or not self._is_current() or replica.log.is_flushing:
            return
        try:
            replica.restart_behind(part, self._broker.clock())
        except DiskFault as fault:
            replication.disk_failed(replica, fault)
            return
        replication.after_cuts([replica])
        partition.restart_fault.succeeded()
        partition.tier.log_event(
            f"Replication of {partition.key.name} restarts at offset {part.end_offset}: the earlier records are in "
            "remote storage"
        )

    def _failed(self, error: LogctlError) -> None:
        self._partition.is_restarting = False
        self._partition.restart_fault.failed(error, self._broker.clock())


def read_remote_part(store: ObjectStore, segment: RemoteSegment, start_offset: int) -> RemotePart:
    """What a log needs to begin behind this segment. Raises StoreFault."""
    manifest = objects.manifest_of(store, segment)
    try:
        epochs = LeaderEpochs.decode(objects.read_index(store, manifest, IndexKind.LEADER_EPOCH))
        producers = producer_snapshot.decode(objects.read_index(store, manifest, IndexKind.PRODUCER_SNAPSHOT))
        if epochs.at(segment.end_offset - 1) != segment.last_epoch:
            raise ValueError("the leader epoch index does not match the segment's last leader epoch")
    except ValueError as problem:
        raise objects.damaged(store, objects.key_of(segment, objects.INDEXES), str(problem)) from None
    return RemotePart(start_offset, segment.end_offset, epochs.below(segment.end_offset), producers)
