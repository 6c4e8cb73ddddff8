"""Partitions whose replicas are in fewer racks than the cluster allows."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache

from logctl.admin.nodes.cluster_view import ClusterView


def crowded_partitions(view: ClusterView) -> Iterator[tuple[str, list[int]]]:
    """By topic. A rack is available if it has a running broker that is not cordoned. Partitions that are moving, or
    have a replica on a broker that is down or has no rack, are not judged."""
    racks = {broker.node_id: broker.rack for broker in view.brokers.values() if broker.rack is not None}
    cordoned = {broker for broker, log_dirs in view.log_dirs.items() if all(entry.cordoned for entry in log_dirs)}
    available = {rack for broker, rack in racks.items() if broker not in cordoned}

    @cache
    def is_crowded(replicas: tuple[int, ...]) -> bool:
        used = {racks.get(broker) for broker in replicas}
        return None not in used and len(used) < len(replicas) and not available <= used

    for name, topic in sorted(view.topics.items()) if len(available) > 1 else ():
        crowded = (partition.number for partition in topic.partitions if is_crowded(partition.replicas))
        if numbers := [number for number in crowded if (name, number) not in view.moves]:
            yield name, numbers
