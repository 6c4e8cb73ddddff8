"""What a plan of moves has to know besides the metadata: sizes, disks, write rates, min.insync.replicas.

A cluster may refuse to report these. The plan is then made without them, and says so.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping
from types import MappingProxyType
from typing import Any, Final, NamedTuple

from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, observe
from logctl.admin.contexts.session import Session
from logctl.admin.moves.capacities import Brokers, by_file_system
from logctl.admin.topics.disk_room import spare_bytes
from logctl.admin.topics.min_isr import min_isr_for_checks
from logctl.client.admin.cluster import fenced_brokers
from logctl.client.admin.log_dirs import BrokerLogDir, describe_log_dirs
from logctl.client.deadline import Deadline
from logctl.client.description import Trait, description_of
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

DISKS: Final = Resource("move-facts", "disks")
WRITE_RATES: Final = Resource("move-facts", "write rates")
MIN_ISR: Final = Resource("move-facts", "min.insync.replicas")
PAST_RATES: Final = "rates over ms "

RATES_PERIOD_MS: Final = 3_600_000
RESERVE_PERCENT: Final = 10
"""Of a volume; no move is planned into it."""
_SAMPLE_S: Final = 2.0
_SAME_VOLUME_BYTES: Final = 64 << 20


class MoveFacts(NamedTuple):
    """`sizes`: of the largest replica of each partition. `write_rates`: the present bytes a second, for throttles.
    `mean_write_rates`, `read_rates` and the notes: see `PastTraffic`. `fenced_racks`: the racks of brokers that are
    down, where the cluster reports them. The obstacles say why no user can move or throttle here."""

    log_dirs: tuple[BrokerLogDir, ...] = ()
    sizes: Mapping[TopicPartition, int] = MappingProxyType({})
    write_rates: Mapping[TopicPartition, int] = MappingProxyType({})
    min_isr: Mapping[str, int] = MappingProxyType({})
    fenced_racks: Mapping[int, str | None] = MappingProxyType({})
    move_obstacle: str = ""
    throttle_obstacle: str = ""
    mean_write_rates: Mapping[TopicPartition, int] = MappingProxyType({})
    read_rates: Mapping[TopicPartition, int] = MappingProxyType({})
    rate_notes: tuple[str, ...] = ()
    method_notes: tuple[str, ...] = ()
    brokers: Brokers = MappingProxyType({})

    @property
    def shared_volumes(self) -> dict[tuple[int, ...], list[BrokerLogDir]]:
        """The volumes of each set of brokers that share a volume, as health judges that. A volume is given as one
        directory with the replicas of all those brokers."""
        joined: dict[tuple[int, ...], list[BrokerLogDir]] = {}
        for group in by_file_system(volumes_of(self.log_dirs), self.brokers):
            sharing = {entry.broker for entry in group}
            fullest = min(group, key=lambda entry: entry.usable_bytes or 0)
            volumes = [fullest._replace(replicas=tuple(replica for entry in group for replica in entry.replicas))]
            for others in [others for others in joined if sharing.intersection(others)]:
                sharing.update(others)
                volumes += joined.pop(others)
            joined[tuple(sorted(sharing))] = volumes
        return {brokers: volumes for brokers, volumes in joined.items() if len(brokers) > 1}

    @property
    def shared_room_bytes(self) -> dict[tuple[int, ...], int]:
        """The room that brokers on one volume have together."""
        shared = self.shared_volumes.items()
        return {brokers: sum(room_of(volume) or 0 for volume in volumes) for brokers, volumes in shared}

    @property
    def closed_brokers(self) -> frozenset[int]:
        """Those without a directory that takes replicas."""
        return frozenset(one.broker for one in self.log_dirs) - {one.broker for one in self.log_dirs if is_open(one)}


def past_rates(period_ms: int | None = None) -> Resource:
    """Return the resource for the mean rates of a period that ends now."""
    return Resource(DISKS.kind, f"{PAST_RATES}{period_ms or RATES_PERIOD_MS}")


def with_past_rates(session: Session, snapshot: Snapshot, period_ms: int | None = None) -> Snapshot:
    """Return the snapshot with the past rates of all partitions."""
    rates = observe(session, SnapshotRequest(None, resources=(past_rates(period_ms),)))
    return snapshot._replace(states={**snapshot.states, **rates.states})


def facts_of(snapshot: Snapshot) -> MoveFacts:
    fields: dict[str, Any] = {"brokers": snapshot.brokers}
    for resource, state in snapshot.states.items():
        if resource.kind == DISKS.kind:
            fields |= state or {}
    return MoveFacts(**fields)


def racks_of(snapshot: Snapshot) -> dict[int, str | None]:
    """Return the racks of the running brokers, and of the stopped brokers that the cluster reports."""
    return {**facts_of(snapshot).fenced_racks, **{node: broker.rack for node, broker in snapshot.brokers.items()}}


def is_open(log_dir: BrokerLogDir) -> bool:
    return log_dir.failure is None and not log_dir.cordoned


def room_of(log_dir: BrokerLogDir) -> int | None:
    """Return the bytes that the directory's volume takes until only the reserve is free, or for as long as the volume
    has ample room for the directory's data; None if that is not reported."""
    if log_dir.total_bytes is None or log_dir.usable_bytes is None:
        return None
    above_reserve = log_dir.usable_bytes - log_dir.total_bytes * RESERVE_PERCENT // 100
    spare = spare_bytes(log_dir, log_dir.size_bytes)
    return max(above_reserve, spare) if spare > 0 else above_reserve


def volumes_of(log_dirs: Collection[BrokerLogDir]) -> Iterator[BrokerLogDir]:
    """Yield an open directory for each volume whose size is reported. Directories of a broker that report the same
    size and nearly the same free space count as one volume. A broker that is cordoned as a whole gets replicas only
    after its cordon is lifted, so all its working directories count."""
    uncordoned = {log_dir.broker for log_dir in log_dirs if is_open(log_dir)}
    volumes: dict[tuple[int, int], list[int]] = {}
    for log_dir in log_dirs:
        if log_dir.failure is not None or (log_dir.cordoned and log_dir.broker in uncordoned):
            continue
        if log_dir.total_bytes is not None and log_dir.usable_bytes is not None:
            counted = volumes.setdefault((log_dir.broker, log_dir.total_bytes), [])
            if all(abs(log_dir.usable_bytes - other) > _SAME_VOLUME_BYTES for other in counted):
                counted.append(log_dir.usable_bytes)
                yield log_dir


def room_bytes(log_dirs: Collection[BrokerLogDir]) -> dict[int, int]:
    """Return the room of each broker."""
    room: Counter[int] = Counter()
    for volume in volumes_of(log_dirs):
        room[volume.broker] += room_of(volume) or 0
    return dict(room)


def reported_log_dirs(
    cluster: Cluster, deadline: Deadline, topics: Mapping[str, Iterable[int]] | None = None
) -> tuple[BrokerLogDir, ...]:
    """Return the log directories of the brokers that answer. A broker that hangs leaves time for the rest of the
    work."""
    try:
        brokers = tuple(cluster.brokers)
        return tuple(describe_log_dirs(cluster, deadline.at_most(deadline.timeout_s / 3), brokers, topics).found)
    except LogctlError:
        return ()


def present_room(cluster: Cluster, deadline: Deadline) -> tuple[dict[int, int], dict[tuple[int, ...], int]]:
    """Return `room_bytes` and `shared_room_bytes` as the brokers report them now. The sizes of replicas are read only
    if they can change the result: on a volume with less than twice the reserve free, or one that seems shared."""
    log_dirs = reported_log_dirs(cluster, deadline, {})
    is_tight = any((one.used_share or 0.0) > 1 - 2 * RESERVE_PERCENT / 100 for one in log_dirs)
    if is_tight or MoveFacts(log_dirs, brokers=cluster.brokers).shared_volumes:
        log_dirs = reported_log_dirs(cluster, deadline)
    return room_bytes(log_dirs), MoveFacts(log_dirs, brokers=cluster.brokers).shared_room_bytes


def observe_facts(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read fields of MoveFacts. The present write rates are the growth of logs between two looks."""
    cluster, deadline = session.cluster, session.deadline
    log_dirs = reported_log_dirs(cluster, deadline)
    disks: dict[str, Any] = {"log_dirs": log_dirs, "sizes": (sizes := _sizes(log_dirs))}
    description = description_of(cluster, deadline)
    disks["move_obstacle"] = description.fact(Trait.REASSIGNMENT).obstacle
    disks["throttle_obstacle"] = description.fact(Trait.THROTTLES).obstacle
    seen = ObservedStates({DISKS.name: disks}, {})
    if any(broker.rack is not None for broker in cluster.brokers.values()):
        disks["fenced_racks"] = _fenced_racks(cluster, deadline)
    if WRITE_RATES.name in names and log_dirs:
        began_s = time.monotonic()
        deadline.extend(_SAMPLE_S)
        deadline.pause(_SAMPLE_S)
        later, took_s = _sizes(reported_log_dirs(cluster, deadline)), time.monotonic() - began_s
        rates = {place: max(0, round((size - sizes.get(place, size)) / took_s)) for place, size in later.items()}
        seen.states[WRITE_RATES.name] = {"write_rates": rates}
        disks["sizes"] = sizes | later
    if MIN_ISR.name in names:
        seen.states[MIN_ISR.name] = {"min_isr": min_isr_for_checks(cluster, cluster.topic_ids, deadline)}
    return seen


def _fenced_racks(cluster: Cluster, deadline: Deadline) -> dict[int, str | None]:
    try:
        fenced = fenced_brokers(cluster, deadline.at_most(deadline.timeout_s / 3))
    except LogctlError:
        return {}
    return {node: broker.rack for node, broker in fenced.items()}


def _sizes(log_dirs: Iterable[BrokerLogDir]) -> dict[TopicPartition, int]:
    sizes: dict[TopicPartition, int] = {}
    for log_dir in log_dirs:
        for replica in log_dir.replicas:
            place = replica.topic, replica.partition
            sizes[place] = max(sizes.get(place, 0), replica.size_bytes)
    return sizes


def with_min_isr(snapshot: Snapshot, plan: Plan) -> Snapshot:
    """Return the snapshot with the min.insync.replicas that the forecast gives the topics at the plan's end."""
    topics = (transition.after for transition in plan.transitions if not transition.after.is_hidden)
    minimums = {topic.name: count for topic in topics if (count := topic.number("min.insync.replicas"))}
    state = {"min_isr": {**facts_of(snapshot).min_isr, **minimums}}
    return snapshot._replace(states={**snapshot.states, MIN_ISR: state})
