"""What to do about a record batch that cannot be read."""

from __future__ import annotations

from typing import Final

from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError
from logctl.wire.errors import WireError
from logctl.wire.records import CorruptBatch

_SKIP: Final = "skip the unreadable record batch with --from and a later offset"
_METADATA_TIMEOUT_S: Final = 3.0


def damage_hint(cluster: Cluster, partition: tuple[str, int], error: WireError) -> str:
    """Name the other in-sync replicas of a corrupt batch. A batch that its producer has filled with invalid records is
    the same on all replicas."""
    others = _other_replicas(cluster, *partition) if isinstance(error, CorruptBatch) else []
    if not others:
        return _SKIP
    brokers = ("broker " if len(others) == 1 else "brokers ") + ", ".join(map(str, others))
    command = Command(t"partition transfer-leader {partition[0]}:{partition[1]} --to {others[0]}")
    return f"the batch may be intact on {brokers}: run {command} and read again; or {_SKIP}"


def _other_replicas(cluster: Cluster, topic: str, number: int) -> list[int]:
    try:
        topics = cluster.refresh(Deadline(_METADATA_TIMEOUT_S), [topic]).topics
    except LogctlError:
        return []
    partitions = (entry for described in topics for entry in described.partitions if entry.partition_index == number)
    return [broker for entry in partitions for broker in sorted(entry.isr_nodes) if broker != entry.leader_id]
