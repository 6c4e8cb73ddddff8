"""Copies partitions exactly once: batches and positions are written in one transaction."""

from __future__ import annotations

from collections.abc import Mapping

from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.mirror.definition import MirroredTopic
from logctl.mirror.progress import CopyPosition, PartitionStop
from logctl.services.mirror.copier_types import CopierLimits, CopierProgress

Partitions = Mapping[TopicPartition, MirroredTopic]


class Copier:
    """Partitions have the source's topic names. The copier needs both clusters' connections for itself, and belongs to
    one thread, except for `progress` and `accept`. It may be used again after CopierLost and after `finish`."""

    def __init__(
        self, source: Cluster, target: Cluster, name: str, transactional_id: str, limits: CopierLimits
    ) -> None:
        self._progress = CopierProgress({})

    def fence(self) -> None:
        """Take the transactional id, and wait until its open transaction has ended.

        Raises CopierLost while the target is away; AccessDenied, NotOffered or OperationFailed if it refuses."""
        raise NotImplementedError

    def start(
        self, partitions: Partitions, first_positions: Mapping[TopicPartition, CopyPosition] | None = None
    ) -> None:
        """Load the positions. `first_positions` apply to partitions without a stored position; other such partitions
        start at the source's first record. Raises as `fence` does."""
        raise NotImplementedError

    def run_once(self, max_wait_s: float) -> None:
        """Read, write and commit as far as that is due. Raises CopierLost, and another LogctlError if the target
        refuses the transactional id or the state topics."""
        raise NotImplementedError

    def update_topics(self, topics: Mapping[str, MirroredTopic]) -> None:
        """Adopt changed limits and ids, by source topic. Other partitions need `finish`, `fence` and `start`."""
        raise NotImplementedError

    def accept(self, partition: TopicPartition, stop: PartitionStop) -> None:
        """Go on from `stop.resumed` if the partition has this very stop, now or later. May be repeated."""
        raise NotImplementedError

    def finish(self) -> None:
        """Commit the open transaction. Raises as `run_once` does."""
        raise NotImplementedError

    def close(self) -> None:
        """Abort the open transaction if the target answers soon. The connections stay open."""

    def progress(self) -> CopierProgress:
        return self._progress
