"""Notices changes of the source's registry by the end of its topic, so that schemas soon follow their records."""

from __future__ import annotations

from typing import Final

from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition, ranges
from logctl.client.routing import Cluster
from logctl.client.service_records import customary_format
from logctl.common.errors import LogctlError

_REQUEST_S: Final = 1.0


class RegistryWatch:
    """Belongs to the thread of its cluster. A registry's topic with an unusual name, or on another cluster, is not
    watched; only the periodic round copies its schemas."""

    def __init__(self, source: Cluster) -> None:
        self._source = source
        self._ends: dict[TopicPartition, Range] = {}

    def watch(self) -> None:
        """Note the present ends. Call it after the source's topics were listed, and before the schemas are read."""
        names = (
            name for name in self._source.topic_ids if (known := customary_format(name)) and known.role == "schemas"
        )
        self._ends = self._read([(name, 0) for name in names])

    def has_changed(self) -> bool:
        """Return True once for a change since `watch`. After a change or a failure, nothing is watched until then."""
        ends = self._read(list(self._ends))
        is_same = ends == self._ends
        if not is_same:
            self._ends = {}
        return bool(ends) and not is_same

    def _read(self, partitions: list[TopicPartition]) -> dict[TopicPartition, Range]:
        if not partitions:
            return {}
        try:
            return ranges(self._source, partitions, False, Deadline(_REQUEST_S))
        except LogctlError:
            return {}
