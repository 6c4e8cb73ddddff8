"""Damaged logs and faulty log directories of logctl's brokers, and what an operator can do about them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from types import MappingProxyType
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.listings.wording import counted
from logctl.admin.nodes.leaderless import LeaderlessPartition, leaderless_partitions
from logctl.admin.topics.slow_disks import SlowFlushes, slow_flushes_of
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC
from logctl.client.admin.storage import describe_damage
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, ClusterBroker, refusal
from logctl.common.advice import Command
from logctl.tier.names import METADATA_TOPIC

_FENCED_PATIENCE_S: Final = 0.5
_TRANSACTIONS: Final = "If the log has transactions, read_committed results around the damage are unreliable"


class LogDamage(NamedTuple):
    """The first of `places` damaged places in a replica. `others`: the partition's other replicas."""

    broker: int
    topic: str
    partition: int
    offset: int
    end_offset: int
    description: str
    places: int = 1
    is_replaced: bool = False
    others: tuple[int, ...] = ()
    is_lost: bool = False
    is_tiered: bool = False
    is_compact_only: bool = False
    intact_on: int | None = None
    """If every in-sync replica is damaged: a broker among them that has these records."""

    @property
    def is_internal(self) -> bool:
        return self.topic in (OFFSETS_TOPIC, TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC, METADATA_TOPIC)

    @property
    def subject(self) -> str:
        return f"partition {self.topic}-{self.partition} on broker {self.broker}"

    @property
    def sentence(self) -> str:
        if self.is_lost:
            offsets = f"from offset {self.offset} to {self.end_offset - 1}"
            return f"the only replica has lost its records {offsets}: {self.description}"
        state = "was set aside after damage" if self.is_replaced else "is damaged"
        more = f" and in {counted(self.places - 1, 'later place')}" if self.places > 1 else ""
        return f"the replica {state} at offset {self.offset}{more}: {self.description}"

    @property
    def hint(self) -> str:
        if self.is_lost:
            return (
                "consumers continue behind these offsets. To get the records back, stop the node and restore the "
                "folder from a backup, which drops the records since the loss. This finding ends with the node's next "
                "start"
            )
        if self.is_replaced:
            return (
                "the broker copies the replica from the leader; check the disk, and keep the *-stray folder until the "
                "replica is in sync again"
            )
        if self.is_tiered:
            return (
                "the broker serves these records from remote storage as soon as it has read their objects; "
                f"{Command(t'tier status {self.topic} --partitions')} shows errors and what is uploaded. Only for "
                f"records that are not in remote storage: {self._replace(is_tiered=False).hint}"
            )
        return f"check the broker's disk; {self._remedy}. {_TRANSACTIONS}"

    @property
    def _remedy(self) -> str:
        if self.intact_on is not None:
            return (
                f"every in-sync replica is damaged, so all stay in use, but broker {self.intact_on} has these records "
                f"intact. To repair, stop broker {self.broker}, move the damaged file out of its folder, and copy in "
                f"the file with the same name and size from broker {self.intact_on}, if that file is undamaged. Until "
                f"then {Command(t'partition transfer-leader {self._place} --to {self.intact_on}')} serves the records"
            )
        if self.others:
            replaced = "the replica is replaced once a scrub has found another in-sync replica undamaged"
            if self.is_internal:
                return f"{replaced}. If there is none, stop the node and restore the file from a backup"
            return f"{replaced}. If there is none, a replica that lacks the records catches up only after {self._trim}"
        restore = "Stop the node and restore the file from a backup"
        if self.topic == OFFSETS_TOPIC:
            return (
                f"there is no other replica. {restore}, or move that segment's files (NUMBER.*) out of the folder. "
                "Groups then lose the offsets that they committed in that segment: set them with "
                f"{Command('group reset')}"
            )
        if self.is_internal:
            return f"there is no other replica, and an internal topic cannot be trimmed. {restore}"
        return (
            f"there is no other replica, so consumers stop at the damage. {restore}, or move consumers to offset "
            f"{self.end_offset} with {Command('group reset')}. The finding also ends with {self._trim}"
        )

    @property
    def _place(self) -> str:
        return f"{self.topic}:{self.partition}"

    @property
    def _trim(self) -> str:
        trim = (
            f"{Command(t'topic trim {self._place} --before-offset {self.end_offset}')}, which deletes the damaged "
            "records and all earlier records"
        )
        if not self.is_compact_only:
            return trim
        settings = ["cleanup.policy=compact,delete", "retention.ms=-1", "retention.bytes=-1"]
        keep = Command(t"config set {settings} --topic {self.topic}")
        return f"{trim}. The topic is compacted: first run {keep}, and afterwards set cleanup.policy=compact again"

    def spares(self, other: LogDamage) -> bool:
        """Whether this replica is known to have the first damaged records of the other replica."""
        return other.end_offset <= self.offset or (self.places == 1 and self.end_offset <= other.offset)


class LogDirFault(NamedTuple):
    """A log directory that is closed, or refuses writes. `is_full`: it refuses only producers' records."""

    broker: int
    path: str
    is_closed: bool
    description: str
    remedy: str
    is_full: bool = False

    @property
    def sentence(self) -> str:
        refusal = "refuses producers' records" if self.is_full else "refuses writes"
        state = "is offline, and so are its replicas" if self.is_closed else refusal
        return f"log directory {self.path} {state}: {self.description}"

    @property
    def hint(self) -> str:
        remedy = self.remedy[:1].lower() + self.remedy[1:] or "check the disk and the node's log"
        return f"{remedy}; the node then goes on without a restart"


class DiskStall(NamedTuple):
    """A log directory whose disk completes no writes. `is_on_probation`: the disk works again, but not yet for long."""

    node_id: int
    path: str
    is_on_probation: bool = False

    @property
    def sentence(self) -> str:
        state = "works again after a stall" if self.is_on_probation else "has stalled, and completes no writes"
        return f"the disk of log directory {self.path} {state}"

    @property
    def hint(self) -> str:
        if self.is_on_probation:
            return "look for the stall's cause in the kernel log; the node is back in full use within three minutes"
        return "check the volume and the kernel log; the node runs, and returns by itself when the disk works again"


class Stray(NamedTuple):
    """A stray folder: the records from `offset` up to `end_offset` that a truncation has removed, or with -1 a whole
    log. `is_loss`: there is evidence that committed records are among them. `is_from_journal`: the records are from a
    flush journal that did not fit the log."""

    broker: int
    path: str
    offset: int = -1
    end_offset: int = -1
    is_loss: bool = False
    is_from_journal: bool = False


class StorageFaults(NamedTuple):
    """`running_fenced`: the fenced brokers that have answered."""

    damage: tuple[LogDamage, ...] = ()
    log_dirs: tuple[LogDirFault, ...] = ()
    running_fenced: frozenset[int] = frozenset()
    leaderless: tuple[LeaderlessPartition, ...] = ()
    strays: tuple[Stray, ...] = ()
    stalls: tuple[DiskStall, ...] = ()
    slow_flushes: SlowFlushes = MappingProxyType({})

    @property
    def has_weak_disk(self) -> bool:
        """Whether a disk is slow, has stalled or is on probation."""
        return bool(self.slow_flushes or self.stalls)

    def stall_of(self, node_id: int) -> DiskStall | None:
        return next((stall for stall in self.stalls if stall.node_id == node_id), None)


def read_storage_faults(
    cluster: Cluster,
    brokers: Iterable[int],
    fenced: Mapping[int, ClusterBroker],
    topics: Mapping[str, Topic],
    deadline: Deadline,
) -> StorageFaults:
    """Ask these brokers, and briefly the fenced ones. Raises LogctlError if one of `brokers` has the API and does not
    answer, unless others report a fault."""
    gathered = describe_damage(cluster, {broker: cluster.address(broker) for broker in brokers}, deadline)
    addresses = {node_id: broker.address for node_id, broker in fenced.items()}
    running = describe_damage(cluster, addresses, deadline.at_most(_FENCED_PATIENCE_S)).answers if fenced else {}
    log_dirs = tuple(
        LogDirFault(broker, one.log_dir, one.is_closed, one.description, one.hint, one.is_full)
        for broker, response in sorted({**running, **gathered.answers}.items())
        for one in response.log_dirs
    )
    stalls = {
        (stall.node_id, stall.log_dir): DiskStall(stall.node_id, stall.log_dir, stall.is_on_probation)
        for response in (*running.values(), *gathered.answers.values())
        for stall in response.stalls
    }
    found = []
    for broker, response in sorted(gathered.answers.items()):
        if response.error_code:
            raise refusal(f"cannot ask broker {broker} about its disks and logs", response.error_code)
        for one in response.partitions:
            known = _partition(topics, one.topic, one.partition_index)
            place = broker, one.topic, one.partition_index, one.offset, one.end_offset
            others = tuple(other for other in known.replicas if other != broker) if known else ()
            damage = LogDamage(*place, one.description, one.places, one.is_replaced, others, one.is_lost)
            found.append(damage._replace(is_compact_only=one.is_compact_only))
    for error in gathered.missing.values():
        if not (found or log_dirs or stalls) and not isinstance(error, NotOffered):
            raise error
    strays = tuple(
        Stray(broker, stray.path, stray.offset, stray.end_offset, stray.is_loss, stray.is_from_journal)
        for broker, response in sorted(gathered.answers.items())
        for stray in response.strays
    )
    leaderless = tuple(leaderless_partitions(gathered.answers, topics))
    return StorageFaults(
        with_intact_copies(found, topics),
        log_dirs,
        frozenset(running),
        leaderless,
        strays,
        tuple(sorted(stalls.values())),
        slow_flushes_of({**running, **gathered.answers}),
    )


def with_intact_copies(found: Sequence[LogDamage], topics: Mapping[str, Topic]) -> tuple[LogDamage, ...]:
    """Set `intact_on` in the partitions whose in-sync replicas are all damaged."""
    in_use = {(one.topic, one.partition, one.broker): one for one in found if not (one.is_replaced or one.is_lost)}

    def intact_on(damage: LogDamage) -> int | None:
        known = _partition(topics, damage.topic, damage.partition)
        keys = [(damage.topic, damage.partition, broker) for broker in known.isr] if known else []
        if not all(key in in_use for key in keys):
            return None
        return next((in_use[key].broker for key in keys if in_use[key].spares(damage)), None)

    return tuple(one._replace(intact_on=intact_on(one)) for one in found)


def _partition(topics: Mapping[str, Topic], topic: str, number: int) -> Partition | None:
    return next((one for one in topics[topic].partitions if one.number == number), None) if topic in topics else None
