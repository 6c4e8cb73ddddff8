"""Figures of each broker and the bytes in and out, from the view of the cluster that the health checks have read."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from logctl.admin.nodes.cluster_view import ClusterView
    from logctl.admin.topics.byte_rates import ByteRates


def broker_figures(
    view: ClusterView, last_seen: dict[int, dict[str, Any]], bytes_in: ByteRates, bytes_out: ByteRates
) -> list[dict[str, Any]]:
    """`last_seen` keeps address and rack of each broker: the cluster does not report them for a broker that is down."""
    from logctl.admin.nodes.cluster_view import active_controller, missing, unanswered

    partitions = [partition for topic in view.topics.values() for partition in topic.partitions]
    leaders = Counter(partition.leader for partition in partitions)
    holders = {broker for replicas in {partition.replicas for partition in partitions} for broker in replicas}
    adding = {key: move.adding for key, move in view.moves.items()}
    out_of_sync = Counter(
        broker
        for name, topic in view.topics.items()
        for partition in topic.partitions
        if len(partition.isr) < len(partition.replicas)
        for broker in missing(partition, adding.get((name, partition.number), ()))
    )
    for node_id, broker in view.brokers.items():
        last_seen[node_id] = {"address": str(broker.address), "rack": broker.rack}
    silent = {node_id for node_id, error in view.silent.items() if unanswered(error)}
    has_no_quorum = "quorum" in view.unseen and (bool(silent) or unanswered(view.unseen["quorum"]))
    controller = -1 if has_no_quorum else active_controller(view)
    return [
        {
            "name": f"node-{node_id}",
            "id": node_id,
            **last_seen.get(node_id, {"address": None, "rack": None}),
            "state": "down" if node_id not in view.brokers else "no answer" if node_id in silent else "running",
            "controller": node_id == controller,
            "leaders": leaders[node_id],
            "out_of_sync": out_of_sync[node_id],
            "bytes_in_per_s": bytes_in.by_broker.get(node_id),
            "bytes_out_per_s": bytes_out.by_broker.get(node_id),
            **_disk(view, node_id),
        }
        for node_id in sorted({*view.brokers, *view.fenced, *holders} - {-1})
    ]


def rate_facts(direction: str, rates: ByteRates, view: ClusterView) -> dict[str, Any]:
    """Return the bytes 'in' or 'out' of the cluster, and of the topics whose rate is not 0."""
    by_topic = {name: rates.by_topic.get(name) for name in view.topics}
    busy = {name: rate and round(rate) for name, rate in by_topic.items() if rate != 0}
    return {
        f"bytes_{direction}_per_s": round(sum(rates.by_broker.values())) if rates.by_broker else None,
        f"bytes_{direction}_is_partial": not rates.by_broker.keys() >= view.brokers.keys(),
        f"bytes_{direction}_by_topic": busy if rates.by_topic else None,
    }


def _disk(view: ClusterView, node_id: int) -> dict[str, Any]:
    directories = view.log_dirs.get(node_id, ())
    shares = [round(share, 3) for directory in directories if (share := directory.used_share) is not None]
    size_bytes = sum(directory.size_bytes for directory in directories) if directories else None
    return {"used_share": max(shares, default=None), "size_bytes": size_bytes}
