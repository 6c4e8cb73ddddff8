"""`--throttle auto`: as fast as the cluster bears. The rate rises by half while it is used, and is halved under strain.

Strain is read over the protocol, without writing to any topic: a replica has left an in-sync set, or a broker of the
move answers much later than before the move. That request waits in the same queues as produce requests do.

An operator's rate ends the adjustment. `changes/automatic_rates.py` recognises such a rate.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from statistics import median
from typing import Final, NamedTuple

from logctl.admin.changes.automatic_rates import LEAST_BYTES_PER_S
from logctl.admin.changes.snapshot import topics_of
from logctl.client.admin.cluster import probe_brokers
from logctl.client.admin.partitions import under_way
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster

ADJUST_EVERY_S: Final = 5.0
_LATENCY_FACTOR: Final = 3
_HARMLESS_LATENCY_MS: Final = 50
_PROBES: Final = 5
_PROBE_TIMEOUT_S: Final = 1.0


class ClusterStrain(NamedTuple):
    """`latency_ms`: of the slowest broker. `lagging`: replicas that are neither in sync nor being added."""

    latency_ms: float
    lagging: int


def next_rate(rate: int, used: float, ingress: int, calm: ClusterStrain, now: ClusterStrain) -> int:
    """Return the next rate in bytes a second. `used`: by the busiest broker; `ingress`: what new records take of it;
    `calm`: before."""
    if now.lagging > calm.lagging or now.latency_ms > max(calm.latency_ms * _LATENCY_FACTOR, _HARMLESS_LATENCY_MS):
        rate //= 2
    elif used >= rate / 2:
        rate += rate // 2
    return max(rate, lowest_rate(ingress))


def lowest_rate(ingress_bytes_per_s: int) -> int:
    return ingress_bytes_per_s * 5 // 4 + LEAST_BYTES_PER_S


def measure_strain(cluster: Cluster, brokers: Sequence[int], deadline: Deadline) -> ClusterStrain:
    topics, _ = topics_of(cluster, cluster.refresh(deadline, None))
    adding = {place: one.adding for place, one in under_way(cluster, None, deadline).items()}
    lagging = sum(
        len(set(one.replicas).difference(one.isr, adding.get((name, one.number), ())))
        for name, topic in topics.items()
        for one in topic.partitions
    )
    probed = [broker for broker in brokers if broker in cluster.brokers]
    took_ms = []
    for _ in range(_PROBES):
        began_s = time.monotonic()
        probe_brokers(cluster, probed, deadline.at_most(_PROBE_TIMEOUT_S))
        took_ms.append((time.monotonic() - began_s) * 1000)
    return ClusterStrain(median(took_ms), lagging)
