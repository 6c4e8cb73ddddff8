"""Replicas with damage in what was flushed long ago: set aside, and copied anew from another (KIP-966).

Theory of operation
-------------------
Damage is found by the scrub (`scrubber.py`), by compaction and uploads, and by a leader whose follower fetches one
offset again and again, as a follower does that refuses a batch. A damaged replica must neither lead nor be in
sync, because others would copy the damage, or miss what is gone. So as soon as another in-sync replica is found sound
(`replication/replica_checks.py`), the broker reports the directory LOST for the replica (as `lost_replicas.py` does).
The controller removes it from the in-sync set and elects another leader. Then the folder is set aside, with everything
in it, and the replica copies from the new leader, beginning with an empty log. Until then the damaged replica stays in
use and in sync; a tiered replica removes the damaged segments whose records the store has (`tiering/partition.py`).

A log that is shorter than a clean shutdown left it is worse, because followers would truncate theirs. It is reported as
lost at once, and not served until then.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.controller.image import LOST_DIRECTORY, NO_LEADER, PartitionRegistration, TopicImage
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.scrub import Suspicion
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.log_dirs import LogDir, LogPosition
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.partitions.replica_manager import ReplicaManager
    from logctl.engine.log.log import Log
    from logctl.engine.log.segment import Segment

_GONE: Final = errors.UNKNOWN_TOPIC_OR_PARTITION
"""What a replica answers that is not held here any more."""
_REMEMBERED_REPLACEMENTS: Final = 100
_SHORT: Final = "is shorter than at the last clean shutdown"
_COPIED_AGAIN: Final = "The log is copied again from the leader once another in-sync replica is found undamaged"
_ONLY_COPY: Final = "There is no other replica, so the log stays in use; `logctl cluster health` has the remedies"


class Damage(NamedTuple):
    """Records that cannot be read, from `offset` up to `end_offset`. `is_gap`: they are missing behind `segment`."""

    offset: int
    end_offset: int
    description: str
    segment: Segment
    is_gap: bool

    def is_in(self, log: Log) -> bool:
        """False once these records are deleted or truncated."""
        is_in_range = log.start_offset < self.end_offset and self.offset < log.end_offset
        return is_in_range and log.checks.segment_at(self.segment.base) is self.segment


class DamageReport(NamedTuple):
    """The first of the damaged `places` of a replica."""

    topic_id: bytes
    partition: int
    offset: int
    end_offset: int
    description: str
    places: int
    is_replaced: bool = False
    is_lost: bool = False


class DamagedReplica(NamedTuple):
    replica: Replica
    suspicion: Suspicion


class DamagedReplicas:
    """What is known of one node's replicas."""

    def __init__(self, node_id: int, replicas: ReplicaManager, log_event: Callable[[str, str], None]) -> None:
        self._node_id = node_id
        self._replicas = replicas
        self._log_event = log_event
        self.on_found: Callable[[Replica], None] = lambda replica: None
        self._waiting: dict[Replica, dict[int, Damage]] = {}
        """Replicas that stay in use until another in-sync replica is found sound, with their damage by offset."""
        self._reported: dict[Replica, DamageReport | None] = {}
        self.past_reports: deque[DamageReport] = deque(maxlen=_REMEMBERED_REPLACEMENTS)

    def found(self, finding: DamagedReplica) -> None:
        """Confirm a suspicion, and act on the damage."""
        replica, suspicion = finding
        if replica in self._reported or replica.refusal == _GONE:
            return
        directory = self._replicas.log_dir_of(replica)
        try:
            directory.check_mounted()
        except DiskFault as fault:
            self._replicas.faults.fail(directory, fault)
            return
        try:
            log = replica.log
            description, segment = log.checks.damage_at(*suspicion), log.checks.segment_at(suspicion.base)
        except DiskFault, WireError:
            return  # the replica manager reports and handles a failing directory
        if not description or segment is None:
            return
        offset = max(suspicion.offset, suspicion.base)
        end_offset = log.checks.offset_behind_damage(segment, suspicion.position)
        damage = Damage(offset, end_offset, description, segment, suspicion.position >= segment.size)
        if damage.is_in(log) and not self._is_known(replica, offset):
            self._waiting.setdefault(replica, {})[offset] = damage
            remedy = _COPIED_AGAIN if replica.size > 1 else _ONLY_COPY
            self._log_event("recovery", f"{log.name} is damaged at offset {offset}: {description}. {remedy}")
            self.on_found(replica)

    def in_use(self, replica: Replica) -> list[Damage]:
        """The damage of an open log that is not given up, by offset."""
        return [one for _, one in sorted(self._waiting.get(replica, {}).items()) if one.is_in(replica.log)]

    def _is_known(self, replica: Replica, offset: int) -> bool:
        known = self._waiting.get(replica, {}).get(offset)
        return known is not None and known.is_in(replica.log)

    def check_sent(self, replica: Replica, offset: int, length_bytes: int) -> None:
        """Check batches that a follower fetches again and again. Raises DiskFault, WireError."""
        if (suspicion := replica.log.checks.suspicion_in(offset, length_bytes)) is not None:
            self.found(DamagedReplica(replica, suspicion))

    def reports(self) -> list[DamageReport]:
        """The damaged logs that are in use, and those that were replaced since the start."""
        in_use = [_report(replica, self._waiting[replica]) for replica in self.replicas_in_use()]
        leaving = [report for replica, report in self._reported.items() if report and not replica.removed]
        return [*in_use, *leaving, *self.past_reports]

    def found_missing(
        self, topic: TopicImage, place: LogPosition, partition: PartitionRegistration, directory: LogDir
    ) -> None:
        """A log has no folder. Report its records as lost if it had some, and there is no other copy."""
        end_offset = max(directory.recovery_point(place), directory.high_watermark(place))
        start_offset = directory.start_offset(place) or 0
        if end_offset > start_offset and len(partition.replicas) == 1:
            self._note_loss(topic.topic_id, place, 0, end_offset, f"the folder {directory.path_of(place)} is missing")

    def check_end(self, replica: Replica, log: Log, place: LogPosition, directory: LogDir) -> None:
        """Report the loss if the only copy of a log, just opened, ends below what was flushed."""
        if log.written_end < (end_offset := directory.recovery_point(place)):
            self._note_loss(replica.topic_id, place, log.written_end, end_offset, f"the end of {log.path} is missing")

    def _note_loss(self, topic_id: bytes, place: LogPosition, offset: int, end_offset: int, reason: str) -> None:
        """A tiered log continues behind its remote segments, and reports that itself."""
        if not self._replicas.config_of(place.topic).remote_storage_enable:
            report = DamageReport(topic_id, place.partition, offset, end_offset, reason, 1, is_lost=True)
            self.past_reports.append(report)
            lost = f"{place.folder} has lost its records from offset {offset} to {end_offset - 1}"
            self._log_event("recovery", f"{lost}: {reason}. New records get these offsets again")

    def found_short(self, replica: Replica) -> None:
        """Its log was opened late, and lacks records."""
        name = f"{replica.topic}-{replica.partition}"
        self._log_event("recovery", f"{name} {_SHORT}: the log will be copied from the leader before it is served")
        replica.fence()
        self._tell(replica)

    @property
    def has_replicated(self) -> bool:
        """Whether a damaged replica in use has other replicas."""
        return bool(self._waiting) and any(replica.size > 1 for replica in self._waiting)

    def replicas_in_use(self) -> list[Replica]:
        """The damaged replicas that are not given up. Forgets damage that is no longer in a log."""
        for replica, known in list(self._waiting.items()):
            is_open = replica.refusal != _GONE and replica.awake
            self._waiting[replica] = {key: one for key, one in known.items() if is_open and one.is_in(replica.log)}
            if not self._waiting[replica]:
                del self._waiting[replica]
        return list(self._waiting)

    def has(self, replica: Replica) -> bool:
        """Whether the replica is known to be damaged."""
        return replica in self._reported or replica in self.replicas_in_use()

    def give_up(self, replica: Replica, sound_broker: int) -> None:
        """Report a damaged replica as lost, if the sound replica on that broker is still in sync."""
        if replica in self.replicas_in_use() and sound_broker in replica.isr:
            self._tell(replica)

    def _tell(self, replica: Replica) -> None:
        known = self._waiting.pop(replica, None)
        self._reported[replica] = _report(replica, known) if known else None
        self._replicas.unreported[replica.topic_id, replica.partition] = LOST_DIRECTORY

    def is_reported(self, replica: Replica) -> bool:
        return replica in self._reported

    def may_be_replaced(self, replica: Replica, partition: PartitionRegistration) -> bool:
        """Whether the controller has taken note, and another one leads. Says so once."""
        if replica not in self._reported or partition.directory_of(self._node_id) != LOST_DIRECTORY:
            return False
        if partition.leader in (NO_LEADER, self._node_id):
            return False
        if (report := self._reported.pop(replica)) is not None:
            self.past_reports.append(report._replace(is_replaced=True))
        return True


def _report(replica: Replica, known: dict[int, Damage]) -> DamageReport:
    offset, end_offset, description, *_ = known[min(known)]
    return DamageReport(replica.topic_id, replica.partition, offset, end_offset, description, len(known))
