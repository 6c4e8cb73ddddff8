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
Consumers get the batches before known damage, and an error at the damage (`Replica.read`). The file `known-damage` in
the log's folder keeps the places for the next opening, which can come long before the next scrub. Each line has a
`Suspicion`, and the checksum of the header there: in a segment that was written anew, the place means nothing.

A log that is shorter than a clean shutdown left it is worse, because followers would truncate theirs. It is reported as
lost at once, and not served until then. Without another replica, the log continues at the end that the checkpoints
have: batches without records, as compaction leaves them, take the lost offsets, and the log's start offset stays.
"""

from __future__ import annotations

import zlib
from collections import deque
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.broker.partitions.log_dirs import LogPosition
from logctl.engine.controller.image import LOST_DIRECTORY, NO_LEADER, PartitionRegistration
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.scrub import Suspicion
from logctl.engine.log.validation import REPLICATION
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.records import HEADER_BYTES, empty_batch

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.log_dirs import LogDir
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
_OFFSETS_OF_A_BATCH: Final = 1 << 30
_PLACES_FILE: Final = "known-damage"


class Damage(NamedTuple):
    """Records that cannot be read, from `offset` up to `end_offset`. `is_gap`: they are missing behind `segment`."""

    offset: int
    end_offset: int
    description: str
    segment: Segment
    is_gap: bool
    suspicion: Suspicion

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
            damage = _confirmed(log, suspicion)
        except DiskFault, WireError:
            return  # the replica manager reports and handles a failing directory
        if damage and not self._is_known(replica, offset := damage.offset):
            self._waiting.setdefault(replica, {})[offset] = damage
            if not damage.is_gap:
                known = {one.offset: one for one in (*replica.damage, damage) if one.is_in(log)}
                replica.damage = [known[first] for first in sorted(known)]
                with suppress(DiskFault):
                    _store_places(log, replica.damage)
            remedy = _COPIED_AGAIN if replica.size > 1 else _ONLY_COPY
            self._log_event("recovery", f"{log.name} is damaged at offset {offset}: {damage.description}. {remedy}")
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

    def known_end(self, replica: Replica, directory: LogDir) -> int:
        """Return the offset at which the only copy of a log must end at least. It is 0 for a replicated log, and for a
        tiered log, which continues behind its remote segments."""
        if replica.size > 1 or self._replicas.config_of(replica.topic).remote_storage_enable:
            return 0
        place = LogPosition(replica.topic, replica.partition)
        return max(directory.recovery_point(place), directory.high_watermark(place))

    def continue_at_known_end(self, replica: Replica, log: Log, directory: LogDir, wall_ms: int) -> None:
        """Report the loss if a log, just opened, ends below its known end, and give out none of the lost offsets again.
        Durable on return. Raises DiskFault."""
        offset, end_offset = log.written_end, self.known_end(replica, directory)
        if offset >= end_offset:
            return
        for base in range(offset, end_offset, _OFFSETS_OF_A_BATCH):
            batch = empty_batch(base, min(end_offset - base, _OFFSETS_OF_A_BATCH), max(log.leader_epoch, 0))
            log.appender.stage(memoryview(batch), log.leader_epoch, wall_ms, REPLICATION)
            log.appender.write()
        log.flush()
        reason = f"they are missing in {log.path}"
        self.past_reports.append(
            DamageReport(replica.topic_id, replica.partition, offset, end_offset, reason, 1, is_lost=True)
        )
        lost = f"{log.name} has lost its records from offset {offset} to {end_offset - 1}"
        self._log_event("recovery", f"{lost}: {reason}. The log continues at offset {end_offset}")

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


def stored_damage(log: Log) -> list[Damage]:
    """Return the damage that was found before the log was opened, and is still there."""
    found = []
    with suppress(DiskFault, ValueError):  # the scrub finds the damage again
        path = f"{log.path}/{_PLACES_FILE}"
        for line in log.disk.read_file(path).splitlines() if log.disk.exists(path) else ():
            base, position, offset, checksum = map(int, line.split())
            if (segment := log.checks.segment_at(base)) and _header_checksum(segment, position) == checksum:
                found.append(_confirmed(log, Suspicion(base, position, offset)))
    return list(filter(None, found))


def _store_places(log: Log, damage: Iterable[Damage]) -> None:
    places = ((*one.suspicion, _header_checksum(one.segment, one.suspicion.position)) for one in damage)
    log.disk.write_file(f"{log.path}/{_PLACES_FILE}", b"".join(b"%d %d %d %d\n" % place for place in places))


def _header_checksum(segment: Segment, position: int) -> int:
    return zlib.crc32(segment.file().pread(HEADER_BYTES, position))


def _confirmed(log: Log, suspicion: Suspicion) -> Damage | None:
    """Return the damage at a suspected place of a log. Raises DiskFault."""
    description, segment = log.checks.damage_at(*suspicion), log.checks.segment_at(suspicion.base)
    if not description or segment is None:
        return None
    offset = max(suspicion.offset, suspicion.base)
    end_offset = log.checks.offset_behind_damage(segment, suspicion.position)
    damage = Damage(offset, end_offset, description, segment, suspicion.position >= segment.size, suspicion)
    return damage if damage.is_in(log) else None
