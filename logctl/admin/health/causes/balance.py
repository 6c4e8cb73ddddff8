"""Brokers that hold or lead clearly different shares of the cluster."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Final

from logctl.admin.health.causes.evidence import Evidence, Unexplained, effects_of
from logctl.admin.health.causes.model import Cause, cause, change_remedy
from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import counted
from logctl.admin.moves.balance.layout import keeps_racks
from logctl.admin.moves.capacities import capacities_of
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.client.connection.link import NotOffered

_MIN_GAP_BYTES: Final = 8 << 20
_MIN_GAP_LEADERS: Final = 4
_UNEVEN: Final = 0.4
"""The gap between the most and the least loaded broker, as a share of the mean."""


def balance_causes(evidence: Evidence, down: set[int], unexplained: Unexplained) -> Iterator[Cause]:
    """None while a broker is down, or replicas move or catch up: the load is about to change then. None beside a
    slow or stalled disk, which should get no more load."""
    view = evidence.view
    is_changing = (
        down
        or view.storage_faults.has_weak_disk
        or view.moves
        or view.is_between_waves
        or any(finding.check == "under-replicated" for finding in evidence.findings)
    )
    can_move = not isinstance(view.unseen.get("moves"), NotOffered)
    if evidence.complete and can_move and not is_changing and len(view.brokers) > 1:
        yield from _by_bytes(view)
        yield from _by_leaders(view, unexplained)


def _gap(loads: Mapping[int, int], at_least: int) -> tuple[int, int] | None:
    """The most and the least loaded broker, if their loads differ by `_UNEVEN` and by `at_least`."""
    most, least = max(loads, key=loads.__getitem__), min(loads, key=loads.__getitem__)
    is_uneven = loads[most] - loads[least] >= max(at_least, _UNEVEN * sum(loads.values()) / len(loads))
    return (most, least) if is_uneven else None


def byte_shares(view: ClusterView) -> dict[int, float]:
    """Return the bytes that each broker should hold, by its capacity. Cordoned brokers are left out."""
    usable = {broker: own for broker, own in view.log_dirs.items() if not all(entry.cordoned for entry in own)}
    capacities = capacities_of([entry for own in view.log_dirs.values() for entry in own], view.brokers)
    return capacities.shares({broker: sum(entry.size_bytes for entry in own) for broker, own in usable.items()})


def _movable_sizes(view: ClusterView, source: int, destination: int) -> Iterator[int]:
    """Yield the sizes of the replicas that the destination lacks, and that the racks allow there."""
    racks = {node: broker.rack for node, broker in view.brokers.items()}
    holders: dict[tuple[str, int], dict[int, int]] = {}
    for broker, directories in view.log_dirs.items():
        for replica in (replica for entry in directories for replica in entry.replicas):
            holders.setdefault((replica.topic, replica.partition), {})[broker] = replica.size_bytes
    for sizes in holders.values():
        if source in sizes and destination not in sizes and keeps_racks(racks, tuple(sizes), source, destination):
            yield sizes[source]


def _by_bytes(view: ClusterView) -> Iterator[Cause]:
    """A cordoned broker is meant to be empty."""
    shares = byte_shares(view)
    usable = {broker: view.log_dirs[broker] for broker in shares}
    if len(usable) < 2 or view.silent or any(entry.failure for entries in usable.values() for entry in entries):
        return
    loads = {broker: sum(entry.size_bytes for entry in directories) for broker, directories in usable.items()}
    mean_bytes = sum(loads.values()) / len(loads)
    scaled = {broker: round(load * mean_bytes / (shares[broker] or 1)) for broker, load in loads.items()}
    gap = _gap(scaled, _MIN_GAP_BYTES)
    if gap is None:
        return
    most, least = gap
    # Twice the bytes whose move makes the two brokers equally full.
    gap_bytes = 2 * (loads[most] * shares[least] - loads[least] * shares[most]) / (shares[most] + shares[least])
    movable = _movable_sizes(view, most, least)
    if sum(size_bytes for size_bytes in movable if size_bytes < 0.9 * gap_bytes) < 0.1 * gap_bytes:
        return  # no move would narrow the gap
    detail = f"broker {most} holds {size_text(loads[most])}, broker {least} only {size_text(loads[least])}"
    if shares[most] != shares[least]:
        detail = (
            f"broker {most} holds {size_text(loads[most])} and broker {least} {size_text(loads[least])}, but their "
            f"shares by disk capacity are {size_text(shares[most])} and {size_text(shares[least])}"
        )
    yield cause(
        "uneven-brokers",
        "info",
        "cluster",
        "Data is spread unevenly over brokers",
        detail,
        hint="move replicas to the brokers that hold less than their share",
        remedies=[change_remedy("spread data evenly over the brokers", "reassign execute", balance="bytes")],
        variant="bytes",
    )


def _by_leaders(view: ClusterView, unexplained: Unexplained) -> Iterator[Cause]:
    partitions = [entry for topic in view.topics.values() for entry in topic.partitions]
    leaders = Counter(entry.leader for entry in partitions)
    holding = {broker for replicas in {entry.replicas for entry in partitions} for broker in replicas}
    loads = {broker: leaders[broker] for broker in view.brokers if broker in holding}
    gap = _gap(loads, _MIN_GAP_LEADERS) if loads else None
    if gap is None:
        return
    most, least = gap
    shares = byte_shares(view)
    if shares.get(most, 0) > shares.get(least, 0) > 0:  # a larger broker holds more replicas, and so may lead more
        scaled = {most: round(loads[most] * shares[least] / shares[most]), least: loads[least]}
        if _gap(scaled, _MIN_GAP_LEADERS) != gap:
            return
    displaced = unexplained.take_check("no-preferred-leader")
    if displaced:
        remedy = change_remedy("elect the preferred leaders", "partition elect", preferred=True, everywhere=True)
    elif any(entry.leader == most and least in entry.isr for entry in partitions):
        remedy = change_remedy("balance the leaders", "reassign execute", leaders=True)
    else:
        return
    yield cause(
        "uneven-brokers",
        "info",
        "cluster",
        "Partition leaders are spread unevenly",
        f"broker {most} leads {counted(loads[most], 'partition')}, broker {least} leads {loads[least]:,}",
        hint="leaders serve all producers and most consumers, so spread the leaders over the brokers",
        effects=effects_of(displaced),
        remedies=[remedy],
        variant="leaders",
    )
