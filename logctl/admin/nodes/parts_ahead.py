"""Reads the parts of a cluster's view together, on the assumption that every node answers promptly.

A request that waits for a silent node delays all answers behind it, so a timeout here does not show which part is at
fault. All results are dropped then, and `health.look` reads the parts one by one.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.client.deadline import Deadline
from logctl.client.reading import all_together
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, LogctlError, Unreachable

if TYPE_CHECKING:
    from logctl.admin.nodes.cluster_view import ClusterView

PartReader = Callable[[Cluster, "ClusterView", Deadline], "ClusterView"]

_TIMEOUT_S: Final = 2.0
_NEEDED_S: Final = 9.0
"""With less time, a failed attempt would leave too little to find a silent controller."""
_MAX_PARTITIONS: Final = 5000
"""In a larger cluster the size of the responses decides the time, and the attempt would often fail."""


class PartsAhead:
    """The fields of the view, or the refusal, of each part that was read ahead."""

    def __init__(self, readers: Mapping[str, PartReader]) -> None:
        self._left = dict(readers)
        self._results: dict[str, dict[str, Any] | LogctlError] = {}

    def read_rest(self, cluster: Cluster, view: ClusterView, deadline: Deadline) -> None:
        """In a reading, read all parts that were not added yet. Call this once every broker has answered."""
        reading, limit = cluster.reading, deadline.at_most(_TIMEOUT_S)
        if reading is None or reading.has_timeouts or deadline.left_s < _NEEDED_S:
            return
        if sum(len(topic.partitions) for topic in view.topics.values()) > _MAX_PARTITIONS:
            return
        parts = sorted(self._left, key=lambda part: part != "certificates")  # that part reopens idle connections
        results = all_together(cluster, (partial(_fields, self._left[part], cluster, view, limit) for part in parts))
        is_unanswered = any(isinstance(result, Unreachable | DeadlineExceeded) for result in results)
        if not (is_unanswered or reading.has_timeouts or limit.expired):
            self._results = dict(zip(parts, results, strict=True))

    def add(self, part: str, cluster: Cluster, view: ClusterView, deadline: Deadline) -> ClusterView:
        """Return the view with this part, which is read now unless its result is at hand. Raises the part's error."""
        read, result = self._left.pop(part), self._results.get(part)
        if isinstance(result, LogctlError):
            raise result
        if result is None or _is_incomplete(part, view._replace(**result)):
            return read(cluster, view, deadline)
        return view._replace(**result)


def _fields(read: PartReader, cluster: Cluster, view: ClusterView, deadline: Deadline) -> dict[str, Any] | LogctlError:
    try:
        fields = read(cluster, view, deadline)._asdict()
    except LogctlError as error:
        return error
    return {name: value for name, value in fields.items() if value is not getattr(view, name)}


def _is_incomplete(part: str, view: ClusterView) -> bool:
    """Return whether the part must ask nodes that other parts have revealed, or wait longer for new coordinators."""
    if part == "builds":
        return view.quorum is not None and any(voter.node_id not in view.brokers for voter in view.quorum.voters)
    return bool(view.fenced if part == "damage" else part == "coordinators" and view.coordinator_faults)
