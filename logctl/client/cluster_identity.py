"""The cluster that a client keeps to, also when another cluster takes over its addresses."""

from __future__ import annotations

from logctl.client.routing import metadata_request
from logctl.common.errors import Unreachable


class ExpectedCluster:
    """Each new connection asks for the cluster's id before it sends a call. Clients of several threads may share this
    object. Without `cluster_id`, the first id that is reported becomes the expected id. `name` is for messages."""

    def __init__(self, name: str, cluster_id: str | None = None) -> None:
        self.request = metadata_request()
        self._name = name
        self._cluster_id = cluster_id

    def check(self, address: str, cluster_id: str | None) -> None:
        """Raises Unreachable for another cluster: the expected cluster does not answer at this address."""
        if self._cluster_id is None:
            self._cluster_id = cluster_id
        if cluster_id != self._cluster_id:
            raise Unreachable(
                f"{address} now serves cluster {cluster_id}, not {self._name} {self._cluster_id}",
                f"make {self._name} reachable at {address} again",
            )
