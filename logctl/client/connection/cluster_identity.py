"""Keeps all connections of a client to one cluster: an advertised or reused address may lead to another cluster.

Theory of operation
-------------------
The first Metadata response on each connection must carry the expected cluster id; otherwise the connection is closed.
A link sends that request ahead of its first call, unless the call is a Metadata request itself. Reads follow without
waiting: responses arrive in order, so no caller gets a response of another cluster. Every other request waits for the
check, which costs a round trip only where a change is the first request of a connection.
"""

from __future__ import annotations

import threading
from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from logctl.common.errors import Unreachable
from logctl.wire.api import API
from logctl.wire.schema import Message

if TYPE_CHECKING:
    from logctl.client.routing import ClusterBroker

_READS: Final = ("List", "Fetch", "OffsetF", "Metadata", "ApiVersions")
"""Prefixes of API names. FindCoordinator is missing because it can create the coordinators' topic."""


class OtherCluster(Unreachable):
    """Another cluster answers at the address. That cluster has received no change."""


class ExpectedCluster:
    """The cluster that connections must belong to; clients of several threads may share this object. Without
    `cluster_id`, the first id that is reported becomes the expected id. `name` is for messages. `brokers`: those of
    the latest metadata that any of the clients has received."""

    def __init__(self, name: str = "the bootstrap broker's cluster", cluster_id: str | None = None) -> None:
        self.cluster_id = cluster_id
        self.brokers: Mapping[int, ClusterBroker] = {}
        self._name = name
        self._lock = threading.Lock()

    def check(self, address: str, cluster_id: str | None) -> None:
        """Raise OtherCluster unless the id that the server at `address` reports is the expected id."""
        with self._lock:
            if self.cluster_id is None:
                self.cluster_id = cluster_id
        if cluster_id != self.cluster_id:
            served = "no broker with a cluster id" if cluster_id is None else f"cluster {cluster_id}"
            raise OtherCluster(
                f"{address} serves {served}, not {self._name} {self.cluster_id}",
                f"make cluster {self.cluster_id} reachable at {address}, give a context --map-address, or correct its "
                "advertised.listeners; if the cluster was replaced on purpose, start this command again",
            )


def is_safe_on_any_cluster(request: Message) -> bool:
    """Return whether the request changes nothing, and so may be sent before the cluster id has arrived."""
    name = API[request.api_key].name
    may_create = getattr(request, "allow_auto_topic_creation", False) and getattr(request, "topics", ())
    return (name.startswith(_READS) or "Describe" in name) and not may_create


def needs_check(request: Message) -> bool:
    """Return False for DescribeDamage: a node that has lost its metadata log answers that request, but no Metadata."""
    return API[request.api_key].name != "DescribeDamage"
