"""Rewrites the metadata log of a stopped node, so that a quorum without a majority can continue.

Theory of operation
-------------------
The *survivor* gets a snapshot of its whole log with a new voter set, in the next generation of epochs
(`wire/generations.py`). Every other node discards its metadata log, and fetches that snapshot at its next start. Each
change takes effect with one rename, after the old log has been archived.

The old quorum may have committed more than the survivor has. The snapshot therefore skips the offsets (which are broker
epochs), leader epochs and producer ids that may be in use. It also fences all brokers, so that the controller compares
the replicas' logs before it elects leaders.
"""

from __future__ import annotations

import io
import tarfile
from contextlib import suppress
from itertools import count
from typing import Final, NamedTuple

from logctl.engine.broker.metadata.loader import DIRECTORY, load, peek_log
from logctl.engine.broker.metadata.snapshot_policy import Options, SnapshotTask
from logctl.engine.broker.metadata.snapshots import OffsetAndEpoch, list_snapshots
from logctl.engine.broker.metadata.voter_records import NEWEST_KRAFT_VERSION, controls_of
from logctl.engine.controller.brokers import fence_broker
from logctl.engine.controller.decision import Controller, ControllerSettings
from logctl.engine.controller.image import Image
from logctl.engine.controller.replay import apply
from logctl.engine.log.disk import Disk
from logctl.engine.log.strays import RECOVERED
from logctl.engine.quorum.election_state import FILE_NAME as STATE_FILE
from logctl.engine.quorum.election_state import DamagedState, ElectionState, decode_state, encode_state
from logctl.engine.quorum.voters import VotersAtOffset, VoterSet
from logctl.engine.storage.meta_properties import JOINS, LOG_DISCARDED
from logctl.wire.generations import was_recovered_between

_DISCARDED: Final = f"discarded_metadata-0.{'0' * 32}-delete"
"""Named like a deleted partition, which a node removes at its start."""


class StoppedLog(NamedTuple):
    """The metadata log of a stopped node. `epoch` is that of the last record, and `seen_epoch` the latest that the node
    has heard of. `voters` is empty if the settings fix the voters."""

    epoch: int = 0
    end_offset: int = 0
    seen_epoch: int = 0
    image: Image = Image()
    voters: VoterSet = VoterSet()
    last_append_ms: int = 0

    @property
    def is_superseded(self) -> bool:
        """Whether the node has met a quorum that was recovered without this log."""
        return was_recovered_between(self.epoch, self.seen_epoch)


def read_stopped_log(disk: Disk, path: str) -> StoppedLog:
    """Read the folder of a metadata log without changing a file. Raises OperationFailed, DiskFault."""
    image, end, voters, last_append_ms = peek_log(disk, path)
    seen_epoch = end.epoch
    if disk.exists(f"{path}/{STATE_FILE}"):
        with suppress(DamagedState):
            seen_epoch = max(seen_epoch, decode_state(disk.read_file(f"{path}/{STATE_FILE}")).epoch)
    return StoppedLog(end.epoch, end.end_offset, seen_epoch, image, voters, last_append_ms)


def archive_path(disk: Disk, log_dir: str) -> str:
    """Return an unused path for the copy of a metadata log. Apache Kafka accepts no unknown folder, so it is a file."""
    paths = (f"{log_dir}/metadata-before-recovery-{number}.tar" for number in count(1))
    return next(path for path in paths if not disk.exists(path))


def continue_log(
    disk: Disk,
    log_dir: str,
    source: StoppedLog,
    voters: VoterSet,
    *,
    epoch: int,
    rules: ControllerSettings,
    now_ms: int,
) -> None:
    """Replace the node's metadata log by the content of `source`, with these voters. `epoch` begins a new generation.
    Raises OperationFailed, DiskFault."""
    path = f"{log_dir}/{DIRECTORY}"
    disk.mkdirs(path)
    disk.sync_dir(log_dir)
    _archive(disk, log_dir)
    disk.write_file(f"{log_dir}/{RECOVERED}", b"")
    end = OffsetAndEpoch(max(source.end_offset, read_stopped_log(disk, path).end_offset) + epoch, epoch)
    controller = Controller(source.image.transaction_start or source.image, now_ms, end.end_offset, bytes, rules)
    controls = controls_of(VotersAtOffset(-1, NEWEST_KRAFT_VERSION, voters))
    SnapshotTask(disk, path, end, _recovered_image(controller, epoch), now_ms, now_ms, controls).run()
    # The recovery has taken effect. A node also starts if the rest is interrupted.
    disk.write_file(f"{path}/{STATE_FILE}", encode_state(ElectionState(epoch), None))
    load(disk, log_dir, Options().segment_bytes, now_ms=now_ms, clean=False).log.close(True)
    for older in list_snapshots(disk, path)[1:]:
        disk.remove(f"{path}/{older.file_name}")


def _recovered_image(controller: Controller, epoch: int) -> Image:
    image = controller.image
    for broker in controller.image.brokers.values():
        if not broker.fenced:
            fencing = fence_broker(controller._replace(image=image), broker.broker_id, unheard=set(image.brokers))
            image = apply(image, fencing.records)
    topics = {}
    for name, topic in image.topics.items():
        partitions = {number: partition._replace(leader_epoch=epoch) for number, partition in topic.partitions.items()}
        topics[name] = topic._replace(partitions=partitions)
    return image._replace(topics=topics, next_producer_id=image.next_producer_id + epoch)


def discard_log(disk: Disk, log_dir: str) -> None:
    """Archive and remove the node's metadata log, so that the node joins the recovered quorum. Raises DiskFault."""
    discarded = f"{log_dir}/{_DISCARDED}"
    _archive(disk, log_dir)
    disk.write_file(f"{log_dir}/{RECOVERED}", b"")
    disk.write_file(f"{log_dir}/{JOINS}", LOG_DISCARDED)
    disk.rename(f"{log_dir}/{DIRECTORY}", discarded)
    disk.sync_dir(log_dir)
    for name in disk.listdir(discarded):
        disk.remove(f"{discarded}/{name}")
    disk.remove_dir(discarded)


def _archive(disk: Disk, log_dir: str) -> None:
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w") as archive:
        for name in disk.listdir(f"{log_dir}/{DIRECTORY}"):
            entry = tarfile.TarInfo(f"{DIRECTORY}/{name}")
            data = disk.read_file(f"{log_dir}/{entry.name}")
            entry.size, entry.mtime = len(data), disk.modified_ms(f"{log_dir}/{entry.name}") // 1000
            archive.addfile(entry, io.BytesIO(data))
    disk.write_file(archive_path(disk, log_dir), content.getvalue())
