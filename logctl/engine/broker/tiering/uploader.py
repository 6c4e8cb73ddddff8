"""Uploading the closed segments of one partition, in order, while this node leads it.

    inspect the segment  ->  COPY_STARTED  ->  put its objects  ->  COPY_FINISHED

Each step begins when the one before is seen to be complete. A failed put is repeated under the same segment id, so a
bucket that is away for hours leaves one unfinished segment. Only records below the last stable offset are uploaded,
and only once the scrub has checked the log's abort index. A log that is known to have other records than the store
uploads nothing, so that the store does not get segments of two logs.

The following segment is inspected during a put, so that the store does not wait for the processor. Nothing is published
or reported about that segment before its turn.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.engine.broker.partitions.damaged_replicas import DamagedReplica
from logctl.engine.log.config import LogConfig
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.epochs import LeaderEpochs
from logctl.engine.log.scrub import Suspicion
from logctl.engine.log.segment_export import DamagedExport, ExportedIndexes, SegmentExport
from logctl.tier.events import SegmentState
from logctl.tier.objects import IndexKind, put_segment
from logctl.tier.segment import RemoteSegment

if TYPE_CHECKING:
    from logctl.common.errors import LogctlError
    from logctl.engine.broker.jobs import PooledJob, Rest
    from logctl.engine.broker.tiering.partition import TieredPartition
    from logctl.engine.broker.tiering.segment_check import OtherRecords
    from logctl.engine.log.log import Log
    from logctl.engine.log.segment import Segment
    from logctl.tier.catalogue import PartitionSegments

_DAMAGE_BACKOFF_MS: Final = 600_000
_UNCHECKED_PAUSE_MS: Final = 200


class _Upload(NamedTuple):
    export: SegmentExport
    segment: RemoteSegment
    indexes: dict[IndexKind, bytes]


@dataclass
class _Inspection:
    """`source`: the log, and its count of truncations. `indexes`: the result, once the job has ended."""

    export: SegmentExport
    due: tuple[Segment, int]
    source: tuple[Log, int]
    job: PooledJob[ExportedIndexes]
    indexes: ExportedIndexes | None = None


class Uploader:
    def __init__(self, partition: TieredPartition) -> None:
        self.fault = partition.new_fault("Uploading")
        self.waiting_since_ms = -1
        """When the next segment became due, or was inspected."""
        self._partition = partition
        self._tier = partition.tier
        self._source: tuple[Log, int] | None = None
        """The log that the current segment is from, and its count of truncations."""
        self._job: PooledJob[Any] | None = None
        self._upload: _Upload | None = None
        self._awaited: SegmentExport | None = None
        """The current segment, while `_job` inspects it."""
        self._following: _Inspection | None = None
        """Of the segment behind the current one."""
        self._conflict: tuple[OtherRecords, Log, int] | None = None
        """With the log that it is about, and its count of truncations."""

    @property
    def segment_id(self) -> bytes | None:
        return self._upload.segment.segment_id if self._upload else None

    @property
    def has_job(self) -> bool:
        """Whether a job for the next segment is running or queued."""
        return self._job is not None and self.waiting_since_ms >= 0

    @property
    def progress_ms(self) -> int:
        """When the upload of the next segment last made progress, or else became due; -1 if none is due."""
        if self._job is None or self.waiting_since_ms < 0:
            return self.waiting_since_ms
        return self._tier.uploads.progress_ms(self._job)

    def advance(self, known: PartitionSegments, now_ms: int) -> None:
        """Take the next step. The catalogue must have all events of this node. Raises DiskFault."""
        if self._source is not None and not self._is_wanted():
            self.cancel()
        if self._job is not None or self._partition.wait_for(self.fault, now_ms):
            return
        if self._upload is not None and self._upload.segment.segment_id not in known.copying:
            self.cancel()  # another leader has taken it for abandoned
        if self._upload is not None:
            put = partial(self._put, self._upload, self._tier.store_check())
            self._job = self._tier.uploads.submit(put, self._uploaded, self._failed)
            self._inspect_following(self._upload, now_ms)
        elif (due := self._due_segment(self._partition.remote.end_offset, now_ms)) is None:
            self.stop()
        elif (conflict := self._open_conflict(known)) is not None:
            self.fault.failed(conflict, now_ms)
        else:
            self._begin(due, now_ms)

    def _begin(self, due: tuple[Segment, int], now_ms: int) -> None:
        """Make this segment the current one. Raises DiskFault."""
        log, inspection = self._partition.replica.log, self._following
        if inspection is None or (inspection.due, inspection.source) != (due, (log, log.cut_count)):
            self._drop_following()
            inspection = self._inspect(due)
        self._following = None
        self._awaited, self._source, self._job = inspection.export, inspection.source, inspection.job
        self.waiting_since_ms = now_ms if self.waiting_since_ms < 0 else self.waiting_since_ms
        if inspection.indexes is not None:
            self._inspected(inspection.export, inspection.indexes)

    def _inspect(self, due: tuple[Segment, int]) -> _Inspection:
        """Submit the job. Raises DiskFault."""
        log = self._partition.replica.log
        export = log.tiering.export(*due)
        done, failed = partial(self._inspected, export), partial(self._inspection_failed, export)
        return _Inspection(export, due, (log, log.cut_count), self._tier.uploads.submit(export.inspect, done, failed))

    def _inspect_following(self, upload: _Upload, now_ms: int) -> None:
        """Does nothing while puts fail, or jobs wait for a thread."""
        if not self.fault.message and not self._tier.uploads.queued:
            with suppress(DiskFault):  # reported in the segment's turn
                due = self._due_segment(upload.segment.end_offset, now_ms)
                self._following = None if due is None else self._inspect(due)

    def _drop_following(self) -> None:
        if self._following is not None:
            self._following.job.is_cancelled = True
            self._following = None

    def note_conflict(self, error: OtherRecords) -> None:
        """Begin no upload until the contradicting segment is deleted, or the log is truncated."""
        if (replica := self._partition.replica).awake:
            self._conflict = error, replica.log, replica.log.cut_count

    def _open_conflict(self, known: PartitionSegments) -> OtherRecords | None:
        if self._conflict is not None:
            error, log, cut_count = self._conflict
            if log is self._partition.replica.log and log.cut_count == cut_count and known.is_finished(error.segment):
                return error
        self._conflict = None
        return None

    def stop(self) -> None:
        """This replica has nothing to upload."""
        self.cancel()
        self.fault.forget()
        self.waiting_since_ms = -1

    def cancel(self) -> None:
        """Give the current segment up. A running job does that when it ends."""
        self._source = None
        self._drop_following()
        if self._job is not None:
            self._job.is_cancelled = True
        elif self._upload is not None:
            segment, self._upload = self._upload.segment, None
            self._tier.writer.publish([segment], SegmentState.DELETE_STARTED)
            # The event is ignored if another node has deleted the segment while its objects were still being written.
            self._tier.deletion.discard(segment)

    def _is_wanted(self) -> bool:
        replica = self._partition.replica
        if not replica.is_leader or not self._partition.uploads or self._source != (replica.log, replica.log.cut_count):
            return False
        return self._upload is None or self._upload.segment.end_offset > self._partition.remote.end_offset

    def _due_segment(self, offset: int, now_ms: int) -> tuple[Segment, int] | None:
        replica = self._partition.replica
        found = replica.log.tiering.closed_segment_at(offset)
        if found is None or found[1] > replica.last_stable_offset or not replica.is_established:
            return None
        if not self._tier.broker.scrubber.ensure_checked(replica):
            self._tier.wake_at(replica, now_ms + _UNCHECKED_PAUSE_MS)
            return None
        return found if is_due(replica.log, found[0], self._tier.broker.wall.at(now_ms)) else None

    def _inspection_failed(self, export: SegmentExport, error: LogctlError) -> None:
        if self._following is not None and self._following.export is export:
            self._following = None
        if export is self._awaited:
            self._awaited = None
            self._failed(error)

    def _inspected(self, export: SegmentExport, found: ExportedIndexes) -> None:
        if self._following is not None and self._following.export is export:
            self._following.indexes = found
        if export is not self._awaited:
            return
        self._job = self._awaited = None
        self._partition.wake()
        if not self._is_wanted():
            return
        broker, now_ms = self._tier.broker, self._tier.broker.clock()
        history = LeaderEpochs(export.epochs or [(0, export.start_offset)])
        indexes = {
            IndexKind.OFFSET: found.offsets,
            IndexKind.TIMESTAMP: found.timestamps,
            IndexKind.PRODUCER_SNAPSHOT: found.producers,
            IndexKind.LEADER_EPOCH: history.encode(),
        }
        if found.aborted:
            indexes[IndexKind.TRANSACTION] = found.aborted
        history.truncate_from_start(export.start_offset)
        segment = RemoteSegment(
            self._partition.key,
            broker.replicas.new_id(),
            export.start_offset,
            export.end_offset,
            export.size_bytes,
            found.newest_ms if found.newest_ms >= 0 else export.modified_ms,
            tuple(history.entries),
            bool(found.aborted),
            broker.node_id,
            broker.wall.at(now_ms),
        )
        self._upload, self.waiting_since_ms = _Upload(export, segment, indexes), now_ms
        self._tier.writer.publish([segment], SegmentState.COPY_STARTED)

    def _put(self, upload: _Upload, check_store: Callable[[], None], rest: Rest) -> None:
        check_store()
        put_segment(self._tier.store, upload.segment, upload.export.parts(rest), upload.indexes)

    def _uploaded(self, _: None) -> None:
        assert self._upload is not None
        self._job = None
        self._partition.wake()
        segment, known = self._upload.segment, self._partition.refresh()
        if known is None or not self._is_wanted() or segment.segment_id not in known.copying:
            self.cancel()
            return
        self._upload, self._source, self.waiting_since_ms = None, None, -1
        self.fault.succeeded()
        self._tier.totals.uploaded_segments += 1
        self._tier.totals.uploaded_bytes += segment.size_bytes
        self._tier.writer.publish([segment], SegmentState.COPY_FINISHED)
        self._tier.deletion.note_upload(segment)

    def _failed(self, error: LogctlError) -> None:
        job, self._job = self._job, None
        self._drop_following()  # the result would be old when the store works again
        self._partition.wake()
        if job is not None and job.is_cancelled:
            self.cancel()
            return
        broker, replica = self._tier.broker, self._partition.replica
        self._tier.totals.upload_errors += 1
        is_damage = isinstance(error, DamagedExport)
        self.fault.failed(error, broker.clock(), _DAMAGE_BACKOFF_MS if is_damage else 0)
        if isinstance(error, DamagedExport):
            broker.replicas.damages.found(DamagedReplica(replica, Suspicion(error.start_offset, error.position)))


def is_due(log: Log, segment: Segment, wall_ms: int) -> bool:
    """Whether a closed segment has waited as remote.copy.lag.ms or remote.copy.lag.bytes ask. Raises DiskFault."""
    lag_ms, lag_bytes = _copy_lags(log.config)
    if not lag_ms or not lag_bytes:
        return True
    newest_ms = segment.largest_timestamp() if segment.size else -1
    age_ms = wall_ms - (newest_ms if newest_ms >= 0 else segment.modified_ms())
    newer_bytes = sum(other.size for other in log.segments if other.base > segment.base)
    return (lag_ms > 0 and not 0 <= age_ms < lag_ms) or 0 < lag_bytes <= newer_bytes


def _copy_lags(config: LogConfig) -> tuple[int, int]:
    """-1 follows the local retention, which may be unlimited."""
    lag_ms, lag_bytes = config.remote_copy_lag_ms, config.remote_copy_lag_bytes
    if not lag_ms:
        return 0, 0
    local = config.local
    return local.retention_ms if lag_ms < 0 else lag_ms, local.retention_bytes if lag_bytes < 0 else lag_bytes
