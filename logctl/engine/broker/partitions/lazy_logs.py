"""Creates the folder of a new replica in the background, and opens and checks its log at the first use.

`log_loader.py` says why logs are opened late, and does the work on the disk.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from itertools import islice
from typing import TYPE_CHECKING

from logctl.engine.broker.partitions.damaged_replicas import stored_damage
from logctl.engine.broker.partitions.log_dirs import LogDir
from logctl.engine.log.disk import DiskFault
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.checkpoints import ReplicaLocation
    from logctl.engine.broker.partitions.damaged_replicas import DamagedReplicas
    from logctl.engine.broker.partitions.directory_faults import DirectoryFaults
    from logctl.engine.broker.partitions.log_loader import LogLoader
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.log.log import Log


class LazyLogs:
    """Opens the logs of the replicas in `locations`. `wall_ms` returns the wall time at which a log is opened."""

    def __init__(
        self,
        node_id: int,
        locations: Mapping[tuple[str, int], ReplicaLocation],
        loader: LogLoader,
        faults: DirectoryFaults,
        damages: DamagedReplicas,
        wall_ms: Callable[[], int],
    ) -> None:
        self.without_folder: dict[Replica, None] = {}
        """Replicas whose folder does not exist yet."""
        self._node_id = node_id
        self._locations = locations
        self._loader = loader
        self._faults = faults
        self._damages = damages
        self._wall_ms = wall_ms

    def open(self, replica: Replica) -> Log:
        """Open a replica's log, and check its end against the checkpoints. Raises WireError KAFKA_STORAGE_ERROR."""
        location = self._locations.get((replica.topic, replica.partition))
        if location is None or location.replica is not replica or location.directory.failed:
            raise WireError(errors.KAFKA_STORAGE_ERROR)
        self.without_folder.pop(replica, None)
        try:
            takes_back = replica.size == 1 or replica.leader_id == self._node_id
            log = self._loader.open(
                location.place,
                replica.topic_id,
                location.directory,
                self._wall_ms(),
                replica.closed_at,
                takes_back=takes_back,
            )
            if replica.size == 1:
                self._continue_at_known_end(replica, log, location.directory)
                if location.directory.lower(location.place, log.written_end):
                    location.directory.save_corrections()
            if location.directory.is_cut_short(location.place, log.written_end):
                log.close(clean=False)
                self._damages.found_short(replica)
                raise WireError(errors.KAFKA_STORAGE_ERROR)
            replica.damage = stored_damage(log)
            return log
        except DiskFault as fault:
            if not self._faults.tolerates(location.directory, fault):
                self._faults.fail_at(location, fault)
            raise WireError(errors.KAFKA_STORAGE_ERROR, fault.message) from fault

    def _continue_at_known_end(self, replica: Replica, log: Log, directory: LogDir) -> None:
        try:
            self._damages.continue_at_known_end(replica, log, directory, self._wall_ms())
        except DiskFault:
            with suppress(DiskFault):
                log.close(clean=False)
            raise

    def make_folders(self, count: int) -> None:
        """Create up to `count` of the folders that new logs need."""
        for replica in list(islice(self.without_folder, count)):
            del self.without_folder[replica]
            location = self._locations[replica.topic, replica.partition]
            if location.directory.failed:
                continue
            try:
                self._loader.make_folder(location.place, replica.topic_id, location.directory)
            except DiskFault as fault:
                if not self._faults.tolerates(location.directory, fault):  # else the first use of the log tries again
                    self._faults.fail_at(location, fault)
