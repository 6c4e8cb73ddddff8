"""Damaged logs and faulty log directories of logctl's brokers, and what an operator can do about them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import Topic
from logctl.admin.wording import counted
from logctl.client.deadline import Deadline
from logctl.client.link import Address, NotOffered
from logctl.client.routing import Cluster, refusal

_FENCED_PATIENCE_S: Final = 0.5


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
                "new records get these offsets again: move the consumer groups with `logctl group reset`, or stop "
                "the node and restore the folder from a backup. This finding ends with the node's next start"
            )
        if self.is_replaced:
            return "the broker copies the replica from the leader; check the disk, then remove the *-stray folder"
        if self.is_tiered:
            return (
                "the broker serves these records from remote storage as soon as it has read their objects; `logctl "
                f"tier status {self.topic} --partitions` shows errors and what is uploaded. Only for records that are "
                f"not in remote storage: {self._replace(is_tiered=False).hint}"
            )
        trim = f"`logctl topic trim {self.topic}:{self.partition} --before-offset {self.end_offset}`"
        if self.others:
            return (
                "check the broker's disk; the replica is replaced once another replica is in sync. A replica that "
                f"lacks the damaged records catches up only after {trim}, which deletes all earlier records too"
            )
        return (
            "check the broker's disk; there is no other replica, and the other records are still served. Stop the node "
            f"and restore the file from a backup, or move consumers to offset {self.end_offset} with `logctl group "
            f"reset`. {trim} deletes the damaged records and all earlier records"
        )


class LogDirFault(NamedTuple):
    """A log directory that is closed, or refuses writes."""

    broker: int
    path: str
    is_closed: bool
    description: str
    remedy: str

    @property
    def sentence(self) -> str:
        state = "is offline, and so are its replicas" if self.is_closed else "refuses writes"
        return f"log directory {self.path} {state}: {self.description}"

    @property
    def hint(self) -> str:
        remedy = self.remedy[:1].lower() + self.remedy[1:] or "check the disk and the node's log"
        return f"{remedy}; the node then goes on without a restart"


class StorageFaults(NamedTuple):
    """`running_fenced`: the fenced brokers that have answered."""

    damage: tuple[LogDamage, ...] = ()
    log_dirs: tuple[LogDirFault, ...] = ()
    running_fenced: frozenset[int] = frozenset()


def read_storage_faults(
    cluster: Cluster,
    brokers: Iterable[int],
    fenced: Mapping[int, Address],
    topics: Mapping[str, Topic],
    deadline: Deadline,
) -> StorageFaults:
    """Ask these brokers, and briefly the fenced ones. Raises LogctlError if one of `brokers` has the API and does not
    answer, unless others report a fault."""
    from logctl.wire.messages.describe_damage import DescribeDamageRequest

    gathered = cluster.scatter(dict.fromkeys(brokers, DescribeDamageRequest()), deadline)
    to_fenced = {broker: (address, DescribeDamageRequest()) for broker, address in fenced.items()}
    running = cluster.client.scatter(to_fenced, deadline.at_most(_FENCED_PATIENCE_S)).answers if fenced else {}
    log_dirs = tuple(
        LogDirFault(broker, one.log_dir, one.is_closed, one.description, one.hint)
        for broker, response in sorted({**running, **gathered.answers}.items())
        for one in response.log_dirs
    )
    found = []
    for broker, response in sorted(gathered.answers.items()):
        if response.error_code:
            raise refusal(f"cannot ask broker {broker} for damaged logs", response.error_code)
        for one in response.partitions:
            partitions = topics[one.topic].partitions if one.topic in topics else ()
            replicas = next((known.replicas for known in partitions if known.number == one.partition_index), ())
            place = broker, one.topic, one.partition_index, one.offset, one.end_offset
            others = tuple(other for other in replicas if other != broker)
            found.append(LogDamage(*place, one.description, one.places, one.is_replaced, others, one.is_lost))
    for error in gathered.missing.values():
        if not found and not log_dirs and not isinstance(error, NotOffered):
            raise error
    return StorageFaults(tuple(found), log_dirs, frozenset(running))
