"""The log directories that a reassignment names, beside those that its replicas are in."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from logctl.admin.changes.operation import Plan, ReadyPlan, Step
from logctl.admin.moves.log_dir_moves import LogDirArguments, move_to_log_dirs
from logctl.admin.moves.reassignments import TargetReplicas
from logctl.admin.partitions.partitions import place_text
from logctl.client.admin.log_dirs import describe_log_dirs
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster


class ReplicaPath(NamedTuple):
    """`current` is None where the broker does not report the replica; `future`: where it is being copied to."""

    partition: TopicPartition
    broker: int
    wanted: str
    current: str | None
    future: str | None


def replica_paths(cluster: Cluster, targets: Iterable[TargetReplicas], deadline: Deadline) -> list[ReplicaPath]:
    """Return the replicas for which the targets name a directory."""
    wanted = {
        (target.place, broker): path
        for target in targets
        for broker, path in zip(target.replicas, target.log_dirs, strict=False)
        if path != "any"
    }
    if not wanted:
        return []
    described = describe_log_dirs(cluster, deadline, (), by_topic({partition for partition, _ in wanted}))
    paths = {
        ((replica.topic, replica.partition), log_dir.broker, replica.is_future): log_dir.path
        for log_dir, replica in described.replicas()
    }
    return [ReplicaPath(*key, wanted[key], paths.get((*key, False)), paths.get((*key, True))) for key in sorted(wanted)]


def cancel_log_dir_moves(replicas: tuple[ReplicaPath, ...]) -> ReadyPlan:
    """Return the plan that cancels moves between log directories. A broker drops the copy of a replica when it is asked
    for the directory that the replica is in."""
    steps = tuple(
        Step(
            move_to_log_dirs.name,
            f"keep {place_text(partition)} on broker {broker} in its current log directory, {current}",
            LogDirArguments(broker=broker, replicas=[[*partition, current]]),
        )
        for partition, broker, _, current, _ in replicas
    )
    return ReadyPlan(Plan("cancel replica moves between log directories", (), steps))
