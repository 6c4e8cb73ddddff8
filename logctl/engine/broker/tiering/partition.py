"""One replica of a tiered topic: its remote log, and what its owner does about it from time to time.

The leader uploads (`uploader.py`), applies the total retention, and marks remote segments for deletion. Every replica
applies the local retention. It removes local segments only after it has itself read their records in the store, and
repairs the objects first if necessary (`object_checks.py`). A damaged segment that no other replica can replace is
removed the same way, with all before it and whatever the local retention, so that the store serves its records.

A remote segment is marked for deletion only when all in-sync replicas have reported a start offset above it. So no new
leader needs it, and a leader that was replaced without noticing deletes nothing.
"""

from __future__ import annotations

from collections.abc import Hashable
from functools import partial
from itertools import islice, takewhile
from typing import TYPE_CHECKING, Final

from logctl.common.errors import LogctlError
from logctl.engine.broker.tiering.continuation import LogContinuation
from logctl.engine.broker.tiering.faults import TaskFault
from logctl.engine.broker.tiering.object_checks import ObjectChecks
from logctl.engine.broker.tiering.remote_log import RemoteLog
from logctl.engine.broker.tiering.uploader import Uploader
from logctl.engine.log.disk import DiskFault
from logctl.tier.events import SegmentState
from logctl.tier.names import METADATA_TOPIC
from logctl.tier.segment import RemotePartition

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.damaged_replicas import Damage
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.tiering.remote_log import RemotePiece
    from logctl.engine.broker.tiering.tiered_storage import TieredStorage
    from logctl.tier.catalogue import PartitionSegments
    from logctl.tier.segment import RemoteSegment

_CHECKED_AT_ONCE: Final = 10
_DELETED_AT_ONCE: Final = 1000


class TieredPartition:
    def __init__(self, tier: TieredStorage, replica: Replica) -> None:
        self.tier = tier
        self._wall = tier.broker.wall
        self.replica = replica
        self.key = RemotePartition(replica.topic, replica.topic_id, replica.partition)
        self.remote = RemoteLog()
        self.uploader = Uploader(self)
        self.objects = ObjectChecks(self)
        self.continuation = LogContinuation(self)
        self.removal_fault = self.new_fault("Removing uploaded local segments of")
        self.read_fault = self.new_fault("Reading remote segments of")
        self.unreadable: tuple[RemoteSegment, Hashable] | None = None
        """The damaged segment that `read_fault` is about, and the read that has failed."""
        self.restart_fault = self.new_fault("Initializing the follower from the remote segments of")
        self.is_restarting = False
        self._is_checking = False
        self._checked = (0, 0)
        """The generation of the remote log, and the offset below which its objects were just seen."""

    def new_fault(self, task: str) -> TaskFault:
        return TaskFault(f"{task} {self.key.name}", self.tier.log_event)

    @property
    def uploads(self) -> bool:
        config = self.tier.broker.replicas.config_of(self.replica.topic)
        return config.remote_storage_enable and not config.remote_log_copy_disable

    def wake(self) -> None:
        self.tier.wake(self.replica)

    def wait_for(self, fault: TaskFault, now_ms: int) -> bool:
        """Whether a task must pause after an error; the partition is visited when the pause ends."""
        if now_ms < fault.retry_ms:
            self.tier.wake_at(self.replica, fault.retry_ms)
        return now_ms < fault.retry_ms

    def refresh(self) -> PartitionSegments | None:
        """Bring `remote` up to date. None while that is not complete; waiting requests are stirred when it may be.
        Raises WireError when the log cannot be opened."""
        known = self.tier.reader.segments_of(self.key)
        if known is None or self.replica.removed or self.replica.fenced:
            return None
        if not self.remote.update(self.replica.log, known):
            self.wake()
            return None
        if self.remote.holes and self.replica.is_leader and (end_offset := self._deleted_end(known)):
            self._begin_at(end_offset, "the earlier records were deleted")
            return self.refresh()
        return known

    def _deleted_end(self, known: PartitionSegments) -> int:
        """The end of the holes that only show that this replica's start offset is outdated; 0 without such holes."""
        first, log = self.remote.holes[0], self.replica.log
        if not log.tiering.has_remote_mark and first.start_offset <= log.start_offset:
            return first.end_offset
        return max([hole.end_offset for hole in self.remote.holes if hole.end_offset <= known.deleted_end], default=0)

    def _begin_at(self, offset: int, reason: str) -> None:
        self.replica.log.delete_before(offset)
        self.tier.start_offset_moved(self.replica)
        self.tier.log_event(f"{self.key.name}: the log now starts at offset {offset}; {reason}")

    def hole_error(self, hole: RemotePiece) -> LogctlError:
        return LogctlError(
            f"{METADATA_TOPIC} lists no segment for the offsets {hole.start_offset} to {hole.end_offset - 1} of "
            f"{self.key.name}",
            "Recover the missing records with `logctl tier restore`, or accept their loss with `logctl topic trim`",
        )

    def visit(self, now_ms: int) -> None:
        """Do what is due. Raises DiskFault, WireError."""
        replica = self.replica
        if not replica.is_leader or not self.uploads:
            self.uploader.stop()
        known = self.refresh()
        if known is None or replica.is_held or self.tier.writer.is_publishing(self.key):
            return
        if replica.is_leader:
            self.continuation.abort_lost_transactions()
            if (expired_end := self.remote.expired_end(replica.log, self._wall.at(now_ms))) > replica.log.start_offset:
                self._begin_at(expired_end, "the earlier remote segments exceed retention.ms or retention.bytes")
                self.wake()
                return
            if self.uploads:
                self.uploader.advance(known, now_ms)
            self._mark_for_deletion(known)
        try:
            self._remove_local(now_ms)
        except DiskFault as fault:
            self.removal_fault.failed(fault, now_ms)

    def _mark_for_deletion(self, known: PartitionSegments) -> None:
        """Segments below the start offset, and unfinished uploads whose records others have.

        An unfinished upload may still be finished by its broker before the mark is written. That loses nothing, because
        the other segments were finished first. Segments of a later leader are left to that leader.
        """
        replica = self.replica
        start_offset = replica.lowest_start(set(replica.isr))
        covered_end = self.remote.holes[0].start_offset if self.remote.holes else self.remote.end_offset
        expired = takewhile(lambda segment: segment.end_offset <= start_offset, known.finished)
        abandoned = (
            segment
            for segment in known.copying.values()
            if segment.end_offset <= covered_end and segment.segment_id != self.uploader.segment_id
        )
        own = (one for some in (abandoned, expired) for one in some if one.last_epoch <= replica.leader_epoch)
        self.tier.writer.publish(list(islice(own, _DELETED_AT_ONCE)), SegmentState.DELETE_STARTED)

    # ---- local retention ----

    def _remove_local(self, now_ms: int) -> None:
        log, remote = self.replica.log, self.remote
        up_to = min(self.replica.high_watermark, remote.end_offset)
        end_offset = self._damaged_end(up_to)
        if not end_offset and self.uploads:
            end_offset = log.tiering.locally_expired_end(self._wall.at(now_ms), up_to)
        if end_offset <= log.local_start_offset or (remote.holes and not log.tiering.has_remote_mark):
            self.removal_fault.forget()
            return
        generation, checked_end = self._checked
        checked_end = max(checked_end if generation == remote.generation else 0, log.local_start_offset)
        first = log.tiering.closed_segment_at(log.local_start_offset)
        if first is not None and first[1] <= checked_end:
            self._remove_checked(min(end_offset, checked_end), now_ms)
        elif not self._is_checking and not self.wait_for(self.removal_fault, now_ms):
            self._is_checking = True
            self._check(list(islice(remote.pieces(checked_end, end_offset), _CHECKED_AT_ONCE)), 0, remote.generation)

    def _damaged_end(self, up_to: int) -> int:
        """The end of the damaged local segments below `up_to` whose records the store has; 0 without such segments."""
        end_offset = 0
        for damage in self.tier.broker.replicas.damages.in_use(self.replica):
            closed = self.replica.log.tiering.closed_segment_at(damage.segment.base)
            if closed is None or closed[1] > up_to or self._has_same_gap(damage):
                break
            end_offset = closed[1]
        return end_offset

    def _has_same_gap(self, damage: Damage) -> bool:
        """Whether the segment before a gap was uploaded when the gap was already there."""
        stored = (piece.segment for piece in self.remote.pieces(damage.end_offset - 1, damage.end_offset))
        local = damage.segment.base, damage.segment.size
        return damage.is_gap and any(one is None or (one.start_offset, one.size_bytes) == local for one in stored)

    def _remove_checked(self, end_offset: int, now_ms: int) -> None:
        broker, log = self.tier.broker, self.replica.log
        if not log.tiering.prepare_removal(end_offset):
            self.tier.flush_and_wake(self.replica)
        elif removed := log.tiering.remove_uploaded(end_offset, self._wall.at(now_ms)):
            self._checked = 0, 0
            self.removal_fault.succeeded()
            broker.log_event("retention", removed)
            broker.replicas.retention.purge_later(log)
            self.wake()

    def _check(self, pieces: list[RemotePiece], number: int, generation: int) -> None:
        """Check the pieces from this number on, one after the other, up to the first faulty one."""
        piece, done = pieces[number], partial(self._on_checked, pieces, number, generation)
        if piece.segment is None:
            done(self.hole_error(piece))
        else:
            self.objects.check(piece.segment, done)

    def _on_checked(self, pieces: list[RemotePiece], number: int, generation: int, error: LogctlError | None) -> None:
        if error is None:
            self._checked = generation, pieces[number].end_offset
            self.removal_fault.succeeded()
        elif not number:  # otherwise the checked segments are removed first, and the next check begins here
            self.removal_fault.failed(error, self.tier.broker.clock())
        is_same_log = self.replica.awake and self.refresh() is not None and self.remote.generation == generation
        if error is None and is_same_log and number + 1 < len(pieces):
            self._check(pieces, number + 1, generation)
        else:
            self._is_checking = False
            self.wake()
