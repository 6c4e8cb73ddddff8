"""Truncates a follower's log where it diverges from the leader's, and keeps the records that may have been committed.

A follower's high watermark lags, after a crash by up to one checkpoint interval, so records above it can be committed
too. They are discarded only if the next leader epoch followed theirs directly: an in-sync replica took over then, and
had every committed record. Every other election passes through an epoch without a leader.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.controller.leader_election import RECOVERING
from logctl.engine.log.strays import Truncation, stray_path
from logctl.wire.errors import KAFKA_STORAGE_ERROR, WireError
from logctl.wire.generations import was_recovered_between

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.controller.image import Image

_SMALL_COPY_BYTES: Final = 256 << 10
"""So much is copied in a full log directory too."""


class DivergedLogs:
    """`note_elections` listens to the metadata log from the node's start on. `new_id` returns sixteen fresh bytes."""

    def __init__(self, new_id: Callable[[], bytes], log_event: Callable[[str, str], None]) -> None:
        self._new_id = new_id
        self._log_event = log_event
        self._unclean_epochs: dict[tuple[bytes, int], int] = {}
        """The leader epoch of the last unclean election, by topic id and partition."""

    def note_elections(self, old: Image, new: Image, records: list[Any] | None) -> None:
        """Remember the unclean elections among these records; the image shows them only for a moment."""
        for record in records or ():
            is_unclean = getattr(record, "leader_recovery_state", None) == RECOVERING
            if is_unclean and (topic := new.topic_by_id(record.topic_id)):
                number = record.partition_id
                self._unclean_epochs[topic.topic_id, number] = topic.partitions[number].leader_epoch

    def note_forgotten(self, partitions: Iterable[tuple[bytes, int]], stored: Image) -> None:
        """Count the next elections of these partitions as unclean: the quorum has forgotten their in-sync sets."""
        for topic_id, number in partitions:
            if topic := stored.topic_by_id(topic_id):
                self._unclean_epochs[topic_id, number] = topic.partitions[number].leader_epoch + 1

    def truncate(self, replica: Replica, offset: int) -> None:
        """Truncate a follower's log to this offset, and write that to the node's log. Raises DiskFault, WireError."""
        log = replica.log
        end_offset, first_offset = log.written_end, max(offset, log.local_start_offset)
        epoch = log.epoch_at(first_offset)
        was_unclean = self._unclean_epochs.get((replica.topic_id, replica.partition), -1) > epoch
        was_recovered = was_recovered_between(epoch, replica.leader_epoch)
        is_loss = first_offset < replica.high_watermark or was_unclean or was_recovered
        message = (
            f"{log.name} is truncated from offset {end_offset} to {offset}, where the log of leader "
            f"{replica.leader_id} diverges"
        )
        stray = None
        if first_offset < end_offset and (is_loss or replica.leader_epoch != epoch + 1):
            segment, position = log.history.locate(first_offset)
            if (size_bytes := segment.size - position) > _SMALL_COPY_BYTES and not replica.has_space_for(size_bytes):
                raise WireError(KAFKA_STORAGE_ERROR, "The disk has no space to keep the records that the leader lacks")
            stray = stray_path(log.path, self._new_id())
            log.truncation.prepare_stray(stray, Truncation(first_offset, end_offset, is_loss))
            message += f". The removed records are kept in {stray}"
        replica.cut(offset, stray)
        if offset < end_offset:
            self._log_event("replication", message)
