"""Stops a query that may have missed the tombstones of a table, and so would keep deleted rows for ever.

Compaction removes a tombstone delete.retention.ms after its record at the earliest. So a query has missed none unless
it has been behind for that long, and compaction has removed records that it has yet to read.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.client.admin.configs import TopicSettings, topic_settings
from logctl.client.consuming.fetch_session import FetchOptions
from logctl.client.consuming.span_reader import Portion, SpanReader
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition, ranges
from logctl.client.routing import Cluster
from logctl.services.sql.model.definitions import QueryDefinition
from logctl.services.sql.server.commits import TIMEOUT_S
from logctl.services.sql.server.problems import QueryFailed

_FETCH: Final = FetchOptions(max_bytes=4 << 20, partition_bytes=1 << 20)
_RETENTION: Final = "delete.retention.ms"
_DEFAULT_RETENTION_MS: Final = 86_400_000
_LONGEST_INTERVAL_S: Final = 60.0


class TombstoneWatch:
    """`caught_up_ms`: the query has read all records that its tables had at this time; None for a new query."""

    def __init__(self, cluster: Cluster, query: QueryDefinition, caught_up_ms: int | None, lifetime: Deadline) -> None:
        self.caught_up_ms = caught_up_ms
        self._cluster, self._lifetime = cluster, lifetime
        self._tables = {relation.topic for relation in query.inputs if relation.kind == "TABLE"}
        self._interval = Deadline(0.0)
        self._mark: tuple[int, Mapping[TopicPartition, int]] | None = None
        """A time, and the ends that the tables had then."""

    def check(self, offsets: Mapping[TopicPartition, int]) -> None:
        """Compare the committed offsets with the tables, from time to time. Raises QueryFailed."""
        if not self._tables or not self._interval.expired:
            return
        deadline, checked_ms = Deadline(TIMEOUT_S, whole=self._lifetime), now_ms()
        places = [place for place in offsets if place[0] in self._tables]
        ends = {place: held.end for place, held in ranges(self._cluster, places, True, deadline).items()}
        for time_ms, marked in filter(None, (self._mark, (checked_ms, ends))):
            if self.caught_up_ms is None or all(offsets[place] >= end for place, end in marked.items()):
                self.caught_up_ms, self._mark = time_ms, None
        self._mark = self._mark or (checked_ms, ends)
        retentions_ms = self._retentions_ms(deadline)
        behind_ms = checked_ms - (self.caught_up_ms or checked_ms)
        overdue = (place for place in places if offsets[place] < ends[place] and behind_ms > retentions_ms[place[0]])
        if place := self._first_compacted({place: (offsets[place], ends[place]) for place in overdue}):
            raise QueryFailed(
                f"the query has been behind topic {place[0]} for longer than its {_RETENTION}, and compaction has "
                f"removed unread records of partition {place[1]}, so the results could keep deleted rows"
            )
        self._interval = Deadline(max(1.0, min(_LONGEST_INTERVAL_S, min(retentions_ms.values()) / 4000)))

    def _retentions_ms(self, deadline: Deadline) -> dict[str, int]:
        """Return each table's setting, or Kafka's default if the service may not read it."""
        found = topic_settings(self._cluster, self._tables, deadline)
        values = {name: one.values.get(_RETENTION) for name, one in found.items() if isinstance(one, TopicSettings)}
        return {name: int(values.get(name) or _DEFAULT_RETENTION_MS) for name in self._tables}

    def _first_compacted(self, spans: Mapping[TopicPartition, tuple[int, int]]) -> TopicPartition | None:
        """Return a partition that lacks offsets within its span."""
        reader, expected = (
            SpanReader(self._cluster, _FETCH, TIMEOUT_S),
            {place: spans[place][0] for place in spans},
        )
        reader.add(spans)
        for event in reader.events() if spans else ():
            if self._lifetime.cancelled:
                break
            if not isinstance(event, Portion):
                continue
            for _, header, _ in event.walked:
                if header.base_offset > expected[event.partition] or header.count <= header.last_offset_delta:
                    return event.partition
                expected[event.partition] = header.last_offset + 1
        return None
