"""Handles a disk fault in a log directory: the directory refuses writes, or goes offline with all its replicas."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING

from logctl.engine.log.disk import DiskFault

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.checkpoints import ReplicaLocation
    from logctl.engine.broker.partitions.log_dir_moves import LogDirMoves
    from logctl.engine.broker.partitions.log_dirs import LogDir


class DirectoryFaults:
    """Applies disk faults to the replicas in `locations`. The replica manager updates that and `is_only_broker`."""

    def __init__(
        self,
        locations: Mapping[tuple[str, int], ReplicaLocation],
        moves: LogDirMoves,
        log_event: Callable[[str, str], None],
    ) -> None:
        self.is_only_broker = True
        self._locations = locations
        self._moves = moves
        self._log_event = log_event

    def tolerates(self, directory: LogDir, fault: DiskFault) -> bool:
        """Return whether the directory stays open after this fault, and only refuses writes (`directory_watch.py`)."""
        if not directory.outlasts(fault, is_only_broker=self.is_only_broker):
            return False
        if directory.fault is None:
            directory.fault, directory.space.credit_bytes = fault.detached(), 0
            self._log_event("disk", f"The log directory {directory.path} refuses writes: {fault.message}. {fault.hint}")
        return True

    def fail(self, directory: LogDir, fault: DiskFault) -> None:
        """Take a directory offline: none of its logs is read or written any more."""
        if directory.failed:
            return
        directory.close(fault)
        self._moves.leave(directory)
        fenced = [location.replica for location in self._locations.values() if location.directory is directory]
        for replica in fenced:
            replica.fence()
            if replica.awake:
                replica.log.close(clean=False)  # so that removing its files frees their space
        noun = "partition" if len(fenced) == 1 else "partitions"
        self._log_event(
            "disk",
            f"The log directory {directory.path} and its {len(fenced)} {noun} are offline until it "
            f"can be written again: {fault.message}. {fault.hint}".strip(),
        )

    def fail_at(self, location: ReplicaLocation, fault: DiskFault) -> None:
        """Log the partition at which the fault occurred, and take its directory offline."""
        if not location.directory.failed:
            self._log_event("disk", f"Partition {location.place.folder} is not served: {fault.message}")
            self.fail(location.directory, fault)

    def attempt[Result](self, work: Callable[[], Result]) -> Result | None:
        """Run `work` and return its result. After a disk fault, log the reason and return None."""
        try:
            return work()
        except DiskFault as fault:
            self._log_event("disk", f"{fault.message}. {fault.hint}")
            return None
