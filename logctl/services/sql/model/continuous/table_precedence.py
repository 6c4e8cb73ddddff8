"""Finds the records of joined tables that precede all records of the streams that a query has yet to read."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from logctl.services.sql.model.continuous.plan import QueryPlan

PartitionOffsets = Mapping[tuple[str, int], int]


class TablePrecedence:
    """After the query has read a table's records, it sets a barrier at the ends of its streams. What follows the
    barrier was written after these records. Nothing is stored: a new object sets a barrier for all earlier records.

    `set_barrier` returns a function that checks whether the streams, read to the given offsets, have passed the
    barrier."""

    def __init__(self, plan: QueryPlan, set_barrier: Callable[[], Callable[[PartitionOffsets], bool]]) -> None:
        self._topics = plan.lookup_topics.intersection(join.right.topic for join in plan.joins if not join.is_as_of)
        self._set_barrier = set_barrier
        self._has_passed: Callable[[PartitionOffsets], bool] | None = None
        self._table_offsets: PartitionOffsets = {}

    def advance(self, offsets: PartitionOffsets) -> PartitionOffsets:
        """Return `preceding_offsets` for the step that reads up to `offsets`: empty unless a barrier passes now."""
        if self._has_passed is None:
            table_offsets = {partition: at for partition, at in offsets.items() if partition[0] in self._topics and at}
            if table_offsets == self._table_offsets:
                return {}
            self._has_passed, self._table_offsets = self._set_barrier(), table_offsets
        if not self._has_passed(offsets):
            return {}
        self._has_passed = None
        return self._table_offsets
