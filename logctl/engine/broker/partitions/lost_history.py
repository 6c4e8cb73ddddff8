"""Stops a node from following a quorum that lacks the history of the node's records.

That happens when the controllers' disks were emptied or restored from old copies. Following such a quorum would make
strays of the node's topics, and would reuse leader epochs, so that different records could pass for equal.

Truncating the end of the metadata log is normal, and a node that has just started has no record of what was committed.
Its partitions are the evidence: a broker stores records only under a topic and a leader epoch that were committed.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from logctl.engine.broker.metadata.log_replication import DivergedBelowCommit
from logctl.engine.broker.partitions.log_dirs import LogDir, LogPosition
from logctl.engine.controller.replay import apply
from logctl.engine.log.directory import read_topic_id
from logctl.engine.log.epochs import FILE_NAME as EPOCHS_FILE
from logctl.engine.log.epochs import UNDEFINED, LeaderEpochs
from logctl.engine.log.strays import Truncation, stray_path
from logctl.engine.quorum.first_election import SKIPPED_EPOCHS

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.metadata_log import MetadataLog


def prepare_truncation(
    metadata: MetadataLog, directories: Sequence[LogDir], new_id: Callable[[], bytes], offset: int
) -> str | None:
    """Check that the metadata log may be truncated to this offset, and return a folder for the removed records if they
    are worth keeping. Raises DivergedBelowCommit, DiskFault."""
    if metadata.high_watermark:
        return None  # the node has followed this quorum since its start
    batches = list(metadata.unapplied_batches())
    kept = [record for batch in batches if batch.header.base_offset < offset for record in batch.records]
    removed = [record for batch in batches if batch.header.base_offset >= offset for record in batch.records]
    common = apply(metadata.image, kept)
    changed = dict.fromkeys((record.topic_id, record.partition_id) for record in removed if hasattr(record, "isr"))
    for topic_id, number in changed:
        if name := metadata.stored_image.topic_names.get(topic_id):
            topic = common.topic_by_id(topic_id)
            leader_epoch = topic.partitions[number].leader_epoch if topic and number in topic.partitions else UNDEFINED
            for directory in directories:
                _roll_back_epochs(directory, LogPosition(name, number), topic_id, leader_epoch)
    log, whole = metadata.log, apply(common, removed)
    settings = ("topic_names", "configs", "quotas", "acls", "kept", "features")
    has_changes = any(getattr(common, name) != getattr(whole, name) for name in settings)
    if not has_changes or metadata.epoch < log.epoch_at(offset - 1) + SKIPPED_EPOCHS:
        return None
    stray = stray_path(log.path, new_id())
    log.truncation.prepare_stray(stray, Truncation(offset, log.end_offset, is_loss=False))
    metadata.notes.append(f"The quorum lacks this node's last changes to topics, settings or access, kept in {stray}")
    return stray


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
