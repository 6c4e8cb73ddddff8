"""Stops a node from following a quorum that lacks the node's history.

That happens when the controllers' disks were emptied or restored from old copies. Following such a quorum would undo
changes to topics, settings and access, and would reuse leader epochs, so that different records could pass for equal.

Truncating the uncommitted end of the metadata log is normal, so a node that has just started needs evidence of what was
committed. The file `applied-offset-checkpoint` has the offset behind the last change by an administrator that the node
has applied. The file is not flushed, because an older value only proves less. The partitions are evidence too: a broker
stores records only under a topic and a leader epoch that were committed.

A quorum that has only forgotten changes of in-sync sets is followed, but its leaders may lack acknowledged records. The
file `isr-change-checkpoint` has the offset behind the last such change that the node has applied. Later changes prove
no loss: a controller that outlives the other voters fences them in records that are never committed.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from operator import attrgetter, is_
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.metadata.log_replication import DivergedBelowCommit
from logctl.engine.broker.partitions.log_dirs import LogDir, LogPosition
from logctl.engine.controller.replay import apply
from logctl.engine.log.checkpoints import overwrite_single_offset, read_single_offset
from logctl.engine.log.directory import read_topic_id
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.epochs import FILE_NAME as EPOCHS_FILE
from logctl.engine.log.epochs import UNDEFINED, LeaderEpochs
from logctl.wire.stored.partition_change_record import PartitionChangeRecord

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.metadata_log import MetadataLog
    from logctl.engine.controller.image import Image
    from logctl.engine.log.log import Log

_ADMINISTERED: Final = attrgetter("topic_names", "configs", "quotas", "acls", "kept")


class HistoryGuard:
    """`note_applied` listens to the metadata log, and `check_truncation` is called before each truncation.
    `mark_dirty` asks for a flush of a log."""

    def __init__(self, metadata: MetadataLog, directories: Sequence[LogDir], mark_dirty: Callable[[Log], None]) -> None:
        self._metadata = metadata
        self._directories = directories
        self._mark_dirty = mark_dirty
        self._disk, self._path = metadata.log.disk, f"{metadata.log.path}/applied-offset-checkpoint"
        self._isr_path = f"{metadata.log.path}/isr-change-checkpoint"
        self._applied_offset = self._read_offset(self._path)
        self._isr_offset = self._read_offset(self._isr_path)

    def _read_offset(self, path: str) -> int:
        return min(read_single_offset(self._disk, path) or 0, self._metadata.log_end)

    def _store_isr_offset(self, offset: int) -> None:
        """Store the offset, and let the flusher sync the file."""
        self._isr_offset = offset
        with suppress(DiskFault):
            overwrite_single_offset(self._disk, self._isr_path, offset)
            self._metadata.log.unflushed.add(self._isr_path)
            self._mark_dirty(self._metadata.log)

    def note_applied(self, old: Image, new: Image, records: list[Any] | None) -> None:
        """Store the applied offset after a change to in-sync sets, or to topics, settings, quotas, users or ACLs."""
        offset = self._metadata.applied_offset
        if offset > self._isr_offset and any(map(_changes_isr, records or ())):
            self._store_isr_offset(offset)
        if offset > self._applied_offset and not all(map(is_, _ADMINISTERED(old), _ADMINISTERED(new), strict=False)):
            self._applied_offset = offset
            with suppress(DiskFault):
                self._disk.write_file(self._path, b"%d\n" % offset, durable=False)

    def check_truncation(self, offset: int) -> list[tuple[bytes, int]]:
        """Raise DivergedBelowCommit unless the metadata log may be truncated to this offset. Raises DiskFault.

        Returns the partitions, as (topic id, number), whose committed in-sync sets the quorum has forgotten.
        """
        metadata = self._metadata
        if metadata.high_watermark:
            return []  # the node has followed this quorum since its start
        if offset < self._applied_offset:
            raise DivergedBelowCommit("the quorum lacks committed changes to topics, settings, users or ACLs")
        batches = list(metadata.unapplied_batches())
        kept = [record for batch in batches if batch.header.base_offset < offset for record in batch.records]
        removed = [record for batch in batches if batch.header.base_offset >= offset for record in batch.records]
        common = apply(metadata.image, kept)
        changed = dict.fromkeys((record.topic_id, record.partition_id) for record in removed if hasattr(record, "isr"))
        for topic_id, number in changed:
            if name := metadata.stored_image.topic_names.get(topic_id):
                topic = common.topic_by_id(topic_id)
                epoch = topic.partitions[number].leader_epoch if topic and number in topic.partitions else UNDEFINED
                for directory in self._directories:
                    _roll_back_epochs(directory, LogPosition(name, number), topic_id, epoch)
        forgotten = [
            (record.topic_id, record.partition_id)
            for batch in batches
            if offset <= batch.header.base_offset < self._isr_offset
            for record in filter(_changes_isr, batch.records)
        ]
        if offset < self._isr_offset:
            self._store_isr_offset(offset)
        return forgotten


def _changes_isr(record: object) -> bool:
    return isinstance(record, PartitionChangeRecord) and record.isr is not None


def _roll_back_epochs(directory: LogDir, place: LogPosition, topic_id: bytes, leader_epoch: int) -> None:
    """Remove a log's leader epochs above this one. Raises DivergedBelowCommit if they may have records."""
    disk, path = directory.disk, directory.path_of(place)
    file = f"{path}/{EPOCHS_FILE}"
    if read_topic_id(disk, path, []) != topic_id:
        return
    if leader_epoch == UNDEFINED:
        if any(disk.file_size(f"{path}/{name}") for name in disk.listdir(path) if name.endswith(".log")):
            raise DivergedBelowCommit(f"partition {place.folder} has records here, but is unknown to the quorum")
        return
    try:
        epochs = LeaderEpochs.decode(disk.read_file(file)) if disk.exists(file) else LeaderEpochs()
    except ValueError:
        return  # opening the log rebuilds the file
    if later_starts := [start for epoch, start in epochs.entries if epoch > leader_epoch]:
        if not directory.clean or later_starts[0] < directory.recovery_point(place):
            raise DivergedBelowCommit(
                f"the quorum lacks the election of leader epoch {epochs.latest} in {place.folder}"
            )
        epochs.truncate_from_end(later_starts[0])
        disk.write_file(file, epochs.encode())
