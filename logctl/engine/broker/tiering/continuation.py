"""Continuing a leader's log behind the remote segments that it lacks.

A log ends below its remote segments after the loss of its folder or of unflushed records, and after an unclean
election. New records would take offsets that the store has. So a new leader serves nothing (`leadership.hold`) until it
has compared its log with the catalogue. That takes no time if the catalogue is loaded and the log is long enough.

Otherwise the log restarts behind the newest remote segment, as a new follower does. Its local segments are set aside,
because the objects were not compared with them. The log stays as it is if it has taken new records already: if its
last batch is of a later leader epoch than the segments, or differs from the stored batch.
"""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Final, cast

from logctl.engine.broker.partitions import leadership
from logctl.engine.broker.tiering import blocks
from logctl.engine.broker.tiering.follower_restart import read_remote_part
from logctl.engine.broker.tiering.segment_check import OtherRecords, StoredFile
from logctl.engine.broker.transactions.marker_writer import Marker, write_markers
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.epochs import LeaderEpochs
from logctl.engine.log.producers import NO_OFFSET, ProducerStates
from logctl.engine.log.remote_part import RemotePart, set_aside_segments
from logctl.engine.log.replay import replay_producers
from logctl.tier import objects
from logctl.tier.events import SegmentState
from logctl.tier.other_records import differ
from logctl.tier.store import ObjectDamaged
from logctl.wire import records
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.common.errors import LogctlError
    from logctl.engine.broker.jobs import Rest
    from logctl.engine.broker.tiering.partition import TieredPartition
    from logctl.engine.log.disk import File
    from logctl.engine.log.scan import Header
    from logctl.tier.catalogue import PartitionSegments
    from logctl.tier.segment import RemoteSegment
    from logctl.tier.store import ObjectStore

_SEARCHED_SEGMENTS: Final = 8
"""For a producer snapshot, before the newest segment."""


class LogContinuation:
    def __init__(self, partition: TieredPartition) -> None:
        self.fault = partition.new_fault("Continuing the log behind the remote segments of")
        self._partition = partition
        self._replica = partition.replica
        self._tier = partition.tier
        self._epoch = -1
        """The leader epoch in which the comparison was last begun."""
        self._has_job = False
        self._examined: set[bytes] = set()
        """The unfinished uploads whose objects were looked for."""

    def begin(self, *, is_new: bool = False, is_unclean: bool = False) -> None:
        """Hold the replica if it has begun to lead, and may lack remote segments. `is_new`: its topic was just
        created. `is_unclean`: it was not in sync, so it may have missed events of the metadata topic too."""
        replica, reader = self._replica, self._tier.reader
        if replica.leader_id != self._tier.broker.node_id or replica.leader_epoch == self._epoch or replica.fenced:
            return
        self._epoch = replica.leader_epoch
        home = reader.home_of(self._partition.key)
        if home is None or is_new:
            return
        if is_unclean:
            reader.catch_up(home)
        known = home.catalogue[self._partition.key]
        has_segments = known.finished or known.copying
        if not home.is_current or (has_segments and (not replica.awake or self._next_step(known))):
            leadership.hold(replica)
            self._partition.wake()

    def advance(self, now_ms: int) -> None:
        """Take the next step for a replica that is held. Raises DiskFault, WireError."""
        partition, tier = self._partition, self._tier
        home = tier.reader.home_of(partition.key)
        if home is None:
            self._release()
        elif home.is_current and not self._has_job and not tier.writer.is_publishing(partition.key):
            known = home.catalogue[partition.key]
            segment = self._next_step(known) if known.finished or known.copying else None
            if segment is None:
                self._release()
            elif not partition.wait_for(self.fault, now_ms):
                self._submit(segment, known)

    def _next_step(self, known: PartitionSegments) -> RemoteSegment | None:
        """An unfinished upload of this node that the log lacks, else the newest such remote segment. A segment of a
        later leader epoch than the replica's only shows that the replica will not lead for long."""
        log, node_id = self._replica.log, self._tier.broker.node_id
        epochs = range(log.epoch_at(log.end_offset - 1), self._replica.leader_epoch + 1)
        unfinished = [one for one in known.copying.values() if one.broker_id == node_id]
        unfinished = [one for one in unfinished if one.segment_id not in self._examined]
        for segments in (unfinished, known.ending_after(log.end_offset)):
            if lacking := [one for one in segments if one.end_offset > log.end_offset and one.last_epoch in epochs]:
                return max(lacking, key=lambda one: (one.last_epoch, one.end_offset))
        return None

    def _submit(self, segment: RemoteSegment, known: PartitionSegments) -> None:
        log, jobs = self._replica.log, self._tier.checks
        if segment.segment_id in known.copying:
            jobs.submit(partial(self._is_complete, segment), partial(self._on_unfinished, segment), self._failed)
        else:
            earlier = (one for one in reversed(known.finished) if one.end_offset <= segment.start_offset)
            newest = [segment, *islice(earlier, _SEARCHED_SEGMENTS)]
            work = partial(self._read, newest, self._last_batch(known), log.start_offset)
            jobs.submit(work, partial(self._restart, (self._epoch, log.end_offset), known), self._failed)
        self._has_job = True

    def _last_batch(self, known: PartitionSegments) -> tuple[Header, RemoteSegment] | None:
        """The log's last batch, if it is sound, and a segment that has its offset in the same leader epoch."""
        log = self._replica.log
        if log.end_offset <= log.local_start_offset:
            return None
        try:
            found = log.read(log.end_offset - 1, 1, log.end_offset)
            batch = found.file.pread(found.length, found.position) if found.file else b""
            records.check_batch(batch)
        except WireError:
            return None
        for one in known.ending_after(log.end_offset - 1):
            if one.start_offset < log.end_offset == one.shared_end(log.epochs.entries, log.end_offset):
                return records.HEADER.unpack_from(batch), one
        return None

    # ---- jobs ----

    def _is_complete(self, segment: RemoteSegment, rest: Rest) -> bool:
        with suppress(ObjectDamaged):
            return bool(objects.manifest_of(self._tier.store, segment))
        return False

    def _on_unfinished(self, segment: RemoteSegment, is_complete: bool) -> None:
        """The process may have ended between the upload and its event."""
        self._has_job = False
        self._examined.add(segment.segment_id)
        if is_complete:
            self._tier.writer.publish([segment], SegmentState.COPY_FINISHED)
        self._partition.wake()

    def _read(
        self, newest: list[RemoteSegment], last: tuple[Header, RemoteSegment] | None, start_offset: int, rest: Rest
    ) -> RemotePart:
        """Raises StoreFault, OtherRecords."""
        store = self._tier.store
        if last is not None:
            header, holder = last
            with suppress(ObjectDamaged):
                stored = blocks.batch_at(store, holder, header[0], rest)
                if stored is not None and differ(header, records.HEADER.unpack_from(stored)):
                    raise OtherRecords(store, holder, header[0])
        part = _remote_part(store, newest, start_offset, rest)
        return part._replace(producers=_transactional(part.producers))

    def _failed(self, error: LogctlError) -> None:
        self._has_job = False
        self._partition.wake()
        if isinstance(error, OtherRecords):
            self._partition.uploader.note_conflict(error)
            self._release()
        self.fault.failed(error, self._tier.broker.clock())

    def _restart(self, began_with: tuple[int, int], known: PartitionSegments, part: RemotePart) -> None:
        replica, broker = self._replica, self._tier.broker
        self._has_job = False
        self._tier.wake_at(replica, broker.clock() + 1)
        if not replica.is_held or not replica.awake or replica.log.is_flushing or broker.isr_manager is None:
            return
        if began_with != (replica.leader_epoch, replica.log.end_offset):
            return
        shared = (one for one in known.finished if one.shared_end(part.epochs, part.end_offset) > one.start_offset)
        start_offset = min((one.start_offset for one in shared), default=part.end_offset)
        try:
            kept = set_aside_segments(replica.log.segments, broker.replicas.new_id())
            replica.restart_behind(part._replace(start_offset=max(start_offset, part.start_offset)), broker.clock())
        except DiskFault as fault:
            broker.isr_manager.disk_failed(replica, fault)
            return
        broker.isr_manager.after_cuts([replica])
        self._tier.start_offset_moved(replica)
        self._tier.log_event(
            f"{replica.log.name} ended at offset {began_with[1]}, below its remote segments, and continues behind them "
            f"at offset {part.end_offset}. Any later records that were not uploaded are lost"
            + (f". Its local segments were moved to {kept}" if kept else "")
        )
        self._partition.wake()

    def _release(self) -> None:
        leadership.release(self._replica)
        self.fault.succeeded()
        self.abort_lost_transactions()

    def abort_lost_transactions(self) -> None:
        """Only decided transactions are uploaded. One that is open and began in the remote part has therefore lost its
        marker, and would stop read_committed consumers for ever. Its outcome is unknown, and its end may be lost."""
        replica, broker = self._replica, self._tier.broker
        if not replica.is_leader or not replica.awake or replica.short_of_isr:
            return
        log, first = replica.log, replica.log.producers.first_unstable_offset
        if (
            first is None
            or first >= log.local_start_offset
            or not (log.tiering.has_remote_mark and log.has_remote_part)
        ):
            return
        for producer_id, state in log.producers.items():
            if NO_OFFSET < state.transaction_start < log.local_start_offset:
                marker = Marker(producer_id, state.epoch, False, state.coordinator_epoch, 0)
                write_markers(broker, marker, [(replica.topic, replica.partition)], lambda codes: None, broker.clock())
                self._tier.log_event(
                    f"{log.name}: aborting the transaction of producer {producer_id} that began at offset "
                    f"{state.transaction_start}; its marker was lost with the end of the log"
                )


def _remote_part(store: ObjectStore, newest: list[RemoteSegment], start_offset: int, rest: Rest) -> RemotePart:
    """Up to the end of the first of these segments. Where its indexes are faulty, the producers are those of the next
    older segment, with the batches replayed that can be read. Raises StoreFault."""
    if not newest:
        return RemotePart(start_offset, 0, [], ProducerStates())
    with suppress(ObjectDamaged):
        return read_remote_part(store, newest[0], start_offset)
    segment, before = newest[0], _remote_part(store, newest[1:], start_offset, rest)
    with suppress(ObjectDamaged):
        batches = StoredFile(store, objects.key_of(segment, objects.LOG), rest)
        replay_producers(cast("File", batches), batches.size_bytes, before.end_offset, before.producers, rest)
    epochs = LeaderEpochs(before.epochs)
    for epoch, first in segment.epochs:
        epochs.assign(epoch, first)
    return RemotePart(start_offset, segment.end_offset, epochs.entries, before.producers)


def _transactional(producers: ProducerStates) -> ProducerStates:
    """The later sequence numbers of all producers are lost. A transaction that has lost batches must fail for that gap,
    but a gap is a fatal error for some idempotent producers; without a state they can go on."""
    kept = ProducerStates()
    for producer_id, state in producers.items():
        if state.coordinator_epoch >= 0 or state.transaction_start != NO_OFFSET:
            kept.restore(producer_id, state)
    return kept
