"""Gives slow brokers the time to accept a watcher's connection.

A request to all brokers skips a broker that is still connecting after a small part of the timeout.
"""

from __future__ import annotations

from logctl.client.connection.link import Address
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError


class BrokerWait:
    """Waits once in each outage of a broker, so that a broker which stays silent does not delay every round."""

    def __init__(self) -> None:
        self._silent: set[Address] = set()

    def connect(self, cluster: Cluster, deadline: Deadline) -> None:
        """Connect to all brokers, within two thirds of the time that is left."""
        brokers = cluster.brokers or cluster.lookup(deadline).brokers
        limit = deadline.at_most(deadline.left_s * 2 / 3)
        for address in [broker.address for broker in brokers.values()]:
            try:
                cluster.client.entrance(limit.at_most(0) if address in self._silent else limit, [address])
                self._silent.discard(address)
            except LogctlError:
                self._silent.add(address)
