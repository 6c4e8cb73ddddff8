"""Replicas with damage in what was flushed long ago: set aside, and copied anew from another (KIP-966).

Theory of operation
-------------------
After its start a node checks its logs in the background (`look_over`). A damaged replica must neither lead nor be in
sync, because others would copy the damage, or miss what is gone. So as soon as another member is in sync, the broker
reports the directory LOST for the replica (as `lost_replicas.py` does). The controller removes it from the in-sync set
and elects another leader. Then the folder is set aside, with everything in it, and the replica copies from the new
leader, beginning with an empty log. While no other replica is in sync, the damaged one stays in use.

A log that is shorter than a clean shutdown left it is worse, because followers would truncate theirs. It is reported as
lost at once, and not served until then.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.broker.partitions.log_dirs import LogPosition
from logctl.engine.controller.image import LOST_DIRECTORY, NO_LEADER, PartitionRegistration
from logctl.engine.log.disk import Disk, DiskFault
from logctl.engine.log.scrub import Scrub, ScrubPlan, SegmentFindings, Suspicion
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.partitions.replica_manager import ReplicaManager
    from logctl.engine.log.config import LogConfig

_GONE: Final = errors.UNKNOWN_TOPIC_OR_PARTITION
"""What a replica answers that is not held here any more."""
_SHORT: Final = "is shorter than at the last clean shutdown"


class LogFolder(NamedTuple):
    """A log to look over."""

    replica: Replica
    path: str
    compacts: bool
    end_offset: int


class DamagedReplica(NamedTuple):
    replica: Replica
    suspicion: Suspicion


class DamagedReplicas:
    """What is known of one node's replicas."""

    def __init__(
        self,
        node_id: int,
        replicas: ReplicaManager,
        config_of: Callable[[str], LogConfig],
        log_event: Callable[[str, str], None],
    ) -> None:
        """`config_of` answers what holds for the logs of a topic."""
        self._node_id = node_id
        self._replicas = replicas
        self._config_of = config_of
        self._log_event = log_event
        self._waiting: dict[Replica, None] = {}
        """No other replica is in sync yet."""
        self._reported: dict[Replica, None] = {}

    def folders(self) -> list[LogFolder]:
        """What may be looked over: the logs that others hold, too."""
        found = []
        for replica in self._replicas:
            log_dir = self._replicas.log_dir_of(replica)
            if replica.size > 1 and not log_dir.failed:
                place = LogPosition(replica.topic, replica.partition)
                compacts = self._config_of(replica.topic).compacts
                found.append(LogFolder(replica, log_dir.path_of(place), compacts, log_dir.recovery_point(place)))
        return found

    def found(self, finding: DamagedReplica) -> None:
        """The check of a folder has found damage, unless the log has changed there since."""
        replica, suspicion = finding
        if replica in self._reported or replica in self._waiting or replica.refusal == _GONE:
            return
        try:
            damage = replica.log.damage_at(*suspicion)
        except (DiskFault, WireError):
            return  # its directory fails: that is said, and done about, elsewhere
        if damage:
            self._waiting[replica] = None
            self._log_event(
                "recovery",
                f"{replica.log.name} is damaged: {damage}. The log is copied again from the leader once another "
                "replica is in sync",
            )
            self.tell()

    def found_short(self, replica: Replica) -> None:
        """Its log was opened late, and lacks records."""
        name = f"{replica.topic}-{replica.partition}"
        self._log_event("recovery", f"{name} {_SHORT}: the log will be copied from the leader before it is served")
        replica.fence()
        self._tell(replica)

    def tell(self) -> None:
        """Tell of those that another may replace by now."""
        for replica in list(self._waiting):
            if replica.refusal == _GONE:
                del self._waiting[replica]
            elif set(replica.isr) - {self._node_id}:
                self._tell(replica)

    def _tell(self, replica: Replica) -> None:
        self._waiting.pop(replica, None)
        self._reported[replica] = None
        self._replicas.unreported[replica.topic_id, replica.partition] = LOST_DIRECTORY

    def is_reported(self, replica: Replica) -> bool:
        return replica in self._reported

    def may_be_replaced(self, replica: Replica, partition: PartitionRegistration) -> bool:
        """Whether the controller has taken note, and another one leads. Says so once."""
        if replica in self._waiting:
            self.tell()
        if replica not in self._reported or partition.directory_of(self._node_id) != LOST_DIRECTORY:
            return False
        if partition.leader in (NO_LEADER, self._node_id):
            return False
        del self._reported[replica]
        return True


def look_over_all(disk: Disk, folders: list[LogFolder]) -> Iterator[DamagedReplica | None]:
    """None after each piece read. What cannot be read is passed over: whoever uses it will say so."""
    for replica, path, compacts, end_offset in folders:
        try:
            for step in Scrub(ScrubPlan(disk, path, compacts, 4096, end_offset)).steps():
                if isinstance(step, SegmentFindings):
                    yield from (DamagedReplica(replica, suspicion) for suspicion in step.suspicions)
                else:
                    yield None
        except DiskFault:
            continue
