"""Finds the brokers that show this client a certificate which expires soon."""

from __future__ import annotations

import math
import time
from collections.abc import Collection
from typing import Final

from logctl.client.admin.cluster import probe_brokers
from logctl.client.connection.link import Address
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster

_EXPIRING_DAYS: Final = 30
_CERTIFICATE_REUSE_S: Final = 300.0
"""A connection keeps the certificate of its handshake, so an older connection is opened again."""


def expiring_certificates(cluster: Cluster, brokers: Collection[int], deadline: Deadline) -> dict[int, float]:
    """Return the days left, for each of these brokers whose certificate expires soon."""
    if cluster.client.secured(cluster.entrance(deadline)) is None:
        return {}
    for address in map(cluster.address, brokers):
        age_s = time.monotonic() - cluster.client.connection(address).created_s
        if age_s > _CERTIFICATE_REUSE_S or _days_left(cluster, address) < _EXPIRING_DAYS:
            cluster.client.disconnect(address)  # the connection may be older than a renewal
    reached = probe_brokers(cluster, brokers, deadline).answers
    days = {broker: _days_left(cluster, cluster.address(broker)) for broker in reached}
    return {broker: left for broker, left in days.items() if left < _EXPIRING_DAYS}


def _days_left(cluster: Cluster, address: Address) -> float:
    secured = cluster.client.secured(address)
    if secured is None or secured.valid_until_ms is None:
        return math.inf
    return (secured.valid_until_ms / 1000 - time.time()) / 86_400
