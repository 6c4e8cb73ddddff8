"""Replicas whose data was lost while the node was down.

Theory of operation
-------------------
Such a replica must not lead, even as the last in-sync member: the others would truncate their logs to its empty one. So
before the broker asks to be unfenced, it reports the directory LOST for the replica. The controller removes it from the
in-sync set, and a replica in a lost directory is never elected, not even uncleanly. Once another replica leads, there
is something to copy: the broker reports the replica's new directory, and it follows from the beginning.

A loss is certain when the image names a directory that this node does not have, when the directory's checkpoint has
offsets but there is no folder, or when it has higher offsets than recovery found. A folder that was never flushed is in
no checkpoint, and held nothing that was acknowledged. Nothing is reported if another replica leads and this one is
neither in sync nor an eligible leader, or if there is no other replica.

Sources: KIP-858 (reserved directory ids), KIP-966 (eligible leader replicas).
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from logctl.engine.broker.partitions.checkpoints import ReplicaLocation
from logctl.engine.broker.partitions.log_dirs import LogDir, LogPosition
from logctl.engine.controller.election_rules import DIRECTORIES_SINCE
from logctl.engine.controller.image import (
    LOST_DIRECTORY,
    MIGRATING_DIRECTORY,
    NO_LEADER,
    UNASSIGNED_DIRECTORY,
    Image,
    PartitionRegistration,
)

_NAMES_NONE: Final = (MIGRATING_DIRECTORY, UNASSIGNED_DIRECTORY)

Key = tuple[bytes, int]
"""(topic id, partition)."""


class LostReplicas:
    """The lost replicas of one broker that cannot be copied from another yet."""

    def __init__(self, node_id: int) -> None:
        self._node_id = node_id
        self._keys: dict[Key, None] = {}
        self._can_report = False
        self.incomplete: set[tuple[str, int]] = set()
        """The logs in which a loss was found, also those that need no report, by topic and partition."""

    def begin(self, image: Image) -> None:
        """Losses are reported only if there are other brokers, which could lead instead."""
        self._can_report = len(image.brokers) > 1 and image.metadata_version >= DIRECTORIES_SINCE

    def is_certain(
        self, place: LogPosition, partition: PartitionRegistration, log_dir: LogDir, directories: Iterable[LogDir]
    ) -> bool:
        """Whether a replica without a folder had something, and might be elected without it."""
        named = partition.directory_of(self._node_id)
        is_elsewhere = named not in _NAMES_NONE and all(one.directory_id != named for one in directories)
        had_records = is_elsewhere or log_dir.recovery_point(place) > 0 or log_dir.high_watermark(place) > 0
        return had_records and self._note_loss(place, partition)

    def is_cut(self, place: LogPosition, partition: PartitionRegistration, log_dir: LogDir, end_offset: int) -> bool:
        """Whether a log ends before what its directory has noted as flushed, and might be elected so."""
        return end_offset < log_dir.recovery_point(place) and self._note_loss(place, partition)

    def _note_loss(self, place: LogPosition, partition: PartitionRegistration) -> bool:
        """Remember a loss, and return whether the directory LOST must be reported for it."""
        self.incomplete.add(place)
        if not self._can_report or len(partition.replicas) < 2:
            return False
        return not self._is_led_by_another(partition) or self._counts(partition)

    def _counts(self, partition: PartitionRegistration) -> bool:
        """Whether it is taken for one that has everything, and may be elected for that."""
        return self._node_id in partition.isr or self._node_id in partition.elr

    def add(self, key: Key) -> None:
        self._keys[key] = None

    def __contains__(self, key: Key) -> bool:
        return key in self._keys

    def is_still_one(self, location: ReplicaLocation, partition: PartitionRegistration) -> bool:
        """Return whether the replica was reported as lost before, and no other replica leads the partition yet.

        A folder that was put back since is not lost, so that the operator's election can choose it.
        """
        if partition.directory_of(self._node_id) != LOST_DIRECTORY or self._is_led_by_another(partition):
            return False
        replica, directory = location
        has_records = replica.log.written_end > 0 if replica.awake else directory.has_records(location.place)
        return replica.fenced or not has_records or self._node_id in partition.holders

    def end(self, key: Key, partition: PartitionRegistration) -> bool:
        """Whether there is a leader to copy from now."""
        if key not in self._keys or not self._is_led_by_another(partition) or self._counts(partition):
            return False
        del self._keys[key]
        return True

    def forget(self, key: Key) -> None:
        self._keys.pop(key, None)

    def are_known(self, image: Image) -> bool:
        """Whether the image has the directory LOST for all of them."""
        return all(self._is_noted(image, key) for key in self._keys)

    def _is_noted(self, image: Image, key: Key) -> bool:
        topic = image.topic_by_id(key[0])
        partition = topic.partitions.get(key[1]) if topic is not None else None
        return partition is None or partition.directory_of(self._node_id) == LOST_DIRECTORY

    def _is_led_by_another(self, partition: PartitionRegistration) -> bool:
        return partition.leader not in (NO_LEADER, self._node_id)
