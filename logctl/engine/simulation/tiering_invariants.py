"""The invariants of tiered storage, in addition to those of `storage_invariants.py` and `transaction_invariants.py`.

Every batch is noted when a leader has written it, and every event of the metadata topic when it is committed. The
message of `InvariantViolation` begins with the invariant's name:

- *copied*: each offset that a replica has only remotely is in a finished segment with all three objects, in a batch of
  the replica's own leader epoch;
- *kept*: a replica that has a whole segment does not remove it while one of its objects is lost or damaged;
- *continued*: the log of a serving leader does not end below an uploaded segment, so it reuses no stored offset;
- *readable*: a fetch gets the batches that were written, without a gap, and CORRUPT_MESSAGE only before an object that
  was lost or damaged;
- *lookup*: a search by timestamp passes over no record;
- *early*: the start offset moves only by retention.ms, retention.bytes, DeleteRecords, or when tiering is disabled;
- *liveness*: after the last fault every closed segment is uploaded, local retention is applied, and the store has
  nothing of deleted or disabled topics or below a start offset.

Objects without metadata may remain in one case: a former leader has put them after the segment's deletion had begun,
and its process has ended before it could delete them.
"""

from __future__ import annotations

from collections import ChainMap
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.controller.tiered_topics import is_tiered
from logctl.engine.simulation.client_ledger import Partition, ensure
from logctl.engine.simulation.cluster_invariants import batches_of
from logctl.engine.simulation.remote_storage import SimulatedBucket, stem_of
from logctl.engine.simulation.transaction_invariants import TransactionLedger
from logctl.tier.catalogue import PartitionSegments, SegmentCatalogue
from logctl.tier.events import decode_event, stored_values
from logctl.tier.objects import INDEXES, LOG, MANIFEST, key_of
from logctl.tier.segment import RemotePartition, RemoteSegment
from logctl.wire.records import iter_batches, iter_records, read_header

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.controller.image import Image
    from logctl.engine.log.log import Log
    from logctl.engine.simulation.storage_invariants import CommittedRecords

SEGMENT_BYTES: Final = 1500
_SIZE_ERROR_BYTES: Final = 2 * SEGMENT_BYTES
"""retention.bytes counts a segment that is used in part by its offsets, and the whole first local segment."""


@dataclass(slots=True)
class _Written:
    """Of one partition. `batches`: by leader epoch and base offset. `start_offset`: the highest of all replicas.
    `forfeited_end`: of the segments that existed while tiering was disabled. `harmed_end`: of those with an object that
    was lost or damaged. `newest`: the last segment that was finished before a later `leader_epoch` was seen."""

    batches: dict[tuple[int, int], bytes] = field(default_factory=dict)
    start_offset: int = 0
    forfeited_end: int = 0
    harmed_end: int = 0
    leader_epoch: int = -1
    newest: RemoteSegment | None = None
    has_lost_log: bool = False


class TieringLedger(TransactionLedger):
    """`loses_records`: unclean elections or flush=os may take committed records of any topic but the internal ones. The
    loss of the only replica's folder takes them from one partition."""

    bucket: SimulatedBucket

    def __init__(self) -> None:
        super().__init__()
        self.loses_records = False
        self.catalogue = SegmentCatalogue()
        self.leader_starts: dict[Partition, int] = {}
        self.without_log: set[Partition] = set()
        """The partitions that no leader has served since the loss of their folder."""
        self._event_ends: dict[int, int] = {}
        self._written: dict[Partition, _Written] = {}
        self._noted: dict[Log, tuple[int, int]] = {}
        """The count of truncations and the end offset, when a leader's batches were last noted."""
        self._removable: dict[Log, tuple[int, int]] = {}
        """The count of truncations and the first local offset, when the log was last seen."""
        self._checked: dict[Log, object] = {}
        self._contents: dict[bytes, list[tuple[int, int, int]]] = {}
        """By segment id: the leader epoch, base offset and end offset of each batch."""

    def is_lossy(self, partition: Partition) -> bool:
        return (self.loses_records or self._of(partition).has_lost_log) and partition[0] in self.topic_ids

    def lost_log(self, partition: Partition) -> None:
        """Only what was uploaded is left. Later records may take the offsets of the rest."""
        self._of(partition).has_lost_log = True
        self.without_log.add(partition)
        self._committed.pop(partition, None)
        self._markers = {place: kind for place, kind in self._markers.items() if place[0] != partition}

    def note_harm(self, segment: RemoteSegment) -> None:
        written = self._of((segment.partition.topic_id, segment.partition.partition))
        written.harmed_end = max(written.harmed_end, segment.end_offset)

    def harmed_end(self, partition: Partition) -> int:
        return self._of(partition).harmed_end

    def harmed_segments(self, known: PartitionSegments) -> list[RemoteSegment]:
        stems = set(map(stem_of, self.bucket.harmed))
        return [segment for segment in known.finished if key_of(segment, "") in stems] if stems else []

    def start_offset(self, partition: Partition) -> int:
        return self._of(partition).start_offset

    def _of(self, partition: Partition) -> _Written:
        return self._written.get(partition) or self._written.setdefault(partition, _Written())

    def segments_of(self, replica: Replica) -> PartitionSegments:
        return self.catalogue[RemotePartition(replica.topic, replica.topic_id, replica.partition)]

    # Noted from nodes.

    def note_events(self, replica: Replica) -> None:
        """Of a replica of the metadata topic."""
        position = self._event_ends.get(replica.partition, 0)
        for _, data in batches_of(replica.log, position, replica.high_watermark):
            for offset, _, value in stored_values(data, position):
                self._event_ends[replica.partition] = offset + 1
                if value is not None and (event := decode_event(value)) is not None:
                    self.catalogue.apply(event)

    def note_disabled(self, topic: str, topic_id: bytes) -> None:
        """A node's image has the topic without tiering, so its records in remote storage are given up."""
        known, partition = self.catalogue[RemotePartition(topic, topic_id, 0)], (topic_id, 0)
        written = self._of(partition)
        ends = [segment.end_offset for segment in (*known.finished[-1:], *known.copying.values())]
        written.forfeited_end = max([written.forfeited_end, known.deleted_end, *ends])
        self.cut_at_most[partition] = max(self.cut_at_most.get(partition, 0), written.forfeited_end)

    def observe(self, replica: Replica, cleaner_offset: int) -> None:
        partition, log = (replica.topic_id, replica.partition), replica.log
        written = self._of(partition)
        if replica.is_leader:
            self._note_written(written, log)
            self.leader_starts[partition] = log.start_offset
            self.without_log.discard(partition)
        if replica.topic_id in self.gone:
            return
        if not self.is_lossy(partition):
            super().observe(replica, cleaner_offset)
        elif replica.is_leader:
            self.shown_end[partition] = replica.high_watermark
            if log.config.retention_ms < 0 and log.config.retention_bytes < 0:
                cut = self.cut_at_most.get(partition, 0)
                ensure(
                    log.start_offset <= cut,
                    f"early: {log.name} begins at offset {log.start_offset}, but deletion was requested only below "
                    f"offset {cut}",
                )
        written.start_offset = max(written.start_offset, log.start_offset)
        known = self.segments_of(replica)
        self._check_continued(replica, known, written)
        self._check_kept(log, known, max(written.start_offset, written.forfeited_end))
        state = log.local_start_offset, log.cut_count, known.removals, self.bucket.deletions
        if log.tiering.has_remote_mark and self._checked.get(log) != state:
            self._checked[log] = state
            self._check_copies(log, known, max(written.start_offset, written.forfeited_end))

    def _note_written(self, written: _Written, log: Log) -> None:
        cut_count, end = self._noted.get(log, (-1, 0))
        if (cut_count, end) != (log.cut_count, log.written_end):
            start = max(end if cut_count == log.cut_count else 0, log.local_start_offset)
            for offset, data in batches_of(log, start, log.written_end):
                written.batches[read_header(data).leader_epoch, offset] = data
            self._noted[log] = log.cut_count, log.written_end

    # Checks.

    def _check_expiry(self, partition: Partition, log: Log, committed: CommittedRecords) -> None:
        batches = self._of(partition).batches
        kept_bytes = sum(len(data) for (_, offset), data in batches.items() if offset >= log.start_offset)
        if 0 <= log.config.retention_bytes <= kept_bytes + _SIZE_ERROR_BYTES:
            committed.start_offset = log.start_offset
        else:
            super()._check_expiry(partition, log, committed)

    def _check_continued(self, replica: Replica, known: PartitionSegments, written: _Written) -> None:
        """A deposed leader may finish an upload after the next leader has begun; such a segment does not count."""
        log, newest = replica.log, written.newest
        written.leader_epoch = max(written.leader_epoch, replica.leader_epoch)
        if not replica.is_leader or replica.leader_epoch < written.leader_epoch or not known.finished:
            return
        if newest is not None and newest.end_offset > max(log.end_offset, written.forfeited_end):
            ensure(
                not known.is_finished(newest),
                f"continued: {log.path} is served and ends at offset {log.end_offset}, but remote storage has its "
                f"records up to offset {newest.end_offset}",
            )
        if _is_in(known.finished[-1], log):
            written.newest = known.finished[-1]

    def _check_kept(self, log: Log, known: PartitionSegments, start_offset: int) -> None:
        cut_count, base = self._removable.get(log, (-1, 0))
        self._removable[log] = log.cut_count, log.segments[0].base
        if cut_count != log.cut_count or base == log.segments[0].base:
            return
        whole = [one for one in known.finished if _is_in(one, log)]
        harmed = self.harmed_segments(known)
        for segment in (one for one in harmed if one in whole and max(base, start_offset) <= one.start_offset):
            offset = segment.start_offset
            has_other = any(one.start_offset <= offset < one.end_offset and one not in harmed for one in whole)
            ensure(
                offset >= log.segments[0].base or has_other,
                f"kept: {log.path} has removed its copy of {key_of(segment, '')}, which has a lost or damaged object",
            )

    def _check_copies(self, log: Log, known: PartitionSegments, offset: int) -> None:
        if not any(topic.topic_id == known.partition.topic_id for topic in self.certain()):
            return
        usable = [one for one in known.ending_after(offset) if one.start_offset < log.local_start_offset]
        for base, end, epoch in sorted((b, e, epoch) for one in usable for epoch, b, e in self._content_of(one)):
            if base <= offset < end and log.epochs.at(offset) == epoch:
                offset = end
        ensure(
            offset >= log.local_start_offset,
            f"copied: offset {offset} of {log.path} is lost: remote storage has no copy of it, and the local log "
            f"begins only at offset {log.local_start_offset}",
        )

    def _content_of(self, segment: RemoteSegment) -> list[tuple[int, int, int]]:
        """Empty for an incomplete segment. An object that the simulation has harmed counts as it was."""
        stem, objects = key_of(segment, ""), ChainMap(self.bucket.harmed, self.bucket.objects)
        if any(stem + suffix not in objects for suffix in (LOG, INDEXES, MANIFEST)):
            return []
        if segment.segment_id not in self._contents:
            headers = map(read_header, iter_batches(objects[stem + LOG]))
            found = [(one.leader_epoch, one.base_offset, one.last_offset + 1) for one in headers]
            self._contents[segment.segment_id] = found
        return self._contents[segment.segment_id]

    def fetched(self, partition: Partition, offset: int, batches: Any) -> int:
        """A fetch at this offset has returned these batches. Returns the offset behind them."""
        written, committed = self._of(partition), self._committed.get(partition)
        for batch in iter_batches(batches):
            header, where = read_header(batch), self._name((partition, offset))
            ensure(
                header.base_offset <= offset <= header.last_offset,
                f"readable: a fetch at {where} returned a batch without that offset (base offset {header.base_offset})",
            )
            noted = written.batches.get((header.leader_epoch, header.base_offset), batch)
            ensure(noted == batch, f"readable: the batch fetched at {where} differs from the batch that was written")
            if committed is not None and not header.is_control and header.last_offset in committed.records:
                *_, record = iter_records(batch)
                ensure(
                    committed.records[record.offset] == record,
                    f"readable: the last record of the batch fetched at {where} differs from the record that the "
                    "leader committed",
                )
            offset = header.last_offset + 1
        return offset

    def looked_up(self, partition: Partition, timestamp_ms: int, offset: int, end_offset: int) -> None:
        """A search by timestamp has found this offset, or -1. `end_offset` was committed before the request."""
        committed = self._committed.get(partition)
        for record in committed.from_offset(committed.start_offset) if committed is not None else ():
            is_passed = record.timestamp >= timestamp_ms and record.offset < (end_offset if offset < 0 else offset)
            ensure(
                not is_passed,
                f"lookup: a search by timestamp {timestamp_ms} returned offset {offset}, but the first record with "
                f"that timestamp or a later one is at {self._name((partition, record.offset))}",
            )

    # After the last fault.

    def backlog(self, replica: Replica, remote_end: int) -> str:
        """What a replica of a tiered topic has not done yet; empty when nothing. `remote_end`: of its own chain."""
        log, known = replica.log, self.segments_of(replica)
        bases = [segment.base for segment in log.segments]
        if log.config.local.retention_bytes == 1 and len(bases) > 2 and bases[2] <= remote_end:
            return f"{log.path} still has local copies of uploaded segments below offset {remote_end}"
        if not replica.is_leader:
            return ""
        if remote_end < bases[-1] and not log.config.remote_log_copy_disable:
            return f"{log.name} is in remote storage only up to offset {remote_end}; expected offset {bases[-1]}"
        if known.finished and known.finished[0].end_offset <= log.start_offset:
            return (
                f"remote segment {key_of(known.finished[0], '')} still exists below the start offset {log.start_offset}"
            )
        abandoned = (segment for segment in known.copying.values() if segment.end_offset <= remote_end)
        return next((f"the upload of segment {key_of(segment, '')} is unfinished" for segment in abandoned), "")

    def leftover(self, image: Image) -> str:
        """A segment or an object that should have been deleted; empty without any."""
        listed: set[str] = set()
        for partition, known in self.catalogue.items():
            name, segments = image.topic_names.get(partition.topic_id), [*known.finished, *known.copying.values()]
            if known.deleting:
                return f"the deletion of segment {key_of(next(iter(known.deleting.values())), '')} is not finished"
            if segments and (name is None or not is_tiered(image.topic_configs(name))):
                return f"remote segment {key_of(segments[0], '')} of a deleted or no longer tiered topic still exists"
            listed.update(key_of(segment, "") for segment in segments)
        listed.update(stem for stem, jobs in self.bucket.late.items() if not jobs.loop.alive)
        orphans = (key for key in self.bucket.objects if "/" in key and stem_of(key) not in listed)
        return next((f"object {key}, which belongs to no remote segment, was not deleted" for key in orphans), "")


def _is_in(segment: RemoteSegment, log: Log) -> bool:
    return segment.shared_end(log.epochs.entries, log.end_offset) == segment.end_offset


def has_whole(segment: RemoteSegment, log: Log) -> bool:
    """Whether the log has all records of the segment on its disk."""
    return log.segments[0].base <= segment.start_offset and _is_in(segment, log)
