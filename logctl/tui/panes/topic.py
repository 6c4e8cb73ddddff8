"""The pane of a topic: its traffic, the skew of its partitions, its writers and its readers."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from heapq import nlargest
from operator import itemgetter
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.listings.columns import Column, count, plain
from logctl.admin.listings.units import rate_text, size_text
from logctl.admin.timeline.changes import resource_filter
from logctl.tui.charts.drawing import PER_SECOND, RECORDS, Chart, ChartSet, Curve
from logctl.tui.charts.marks import time_marks
from logctl.tui.charts.pasts import loading_remarks, past_notes
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.past import past_series, topic_past
from logctl.tui.data.series import Series
from logctl.tui.data.sources import CHANGES, HEALTH, PRODUCE_RATE
from logctl.tui.data.store import ReadingStore
from logctl.tui.data.trends import TOPIC_WRITES
from logctl.tui.panes.parts import current_items, relative_bars
from logctl.tui.view import PaneTable
from logctl.tui.widgets.columns import MUTED, WARNING, TableColumn, listed
from logctl.tui.widgets.rate_columns import topic_rate
from logctl.tui.widgets.styled import Span

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.client.positions import TopicPartition

_ROWS: Final = 30
_GROUPS_READ: Final = 50
_RATE_SPAN_S: Final = 60.0
"""Producers without keys fill one partition at a time, which looks like skew in a short span."""
_TOTALS_KEPT: Final = 200
"""Enough to continue a past until that past is read again."""
_PATIENCE_S: Final = 2.0
_SKEWED: Final = 2.0


def traffic_sources(store: ReadingStore, topic: str) -> Sequence[PolledSource]:
    """Return the chart's sources. A recording has the rates of all topics, also of those that were not selected."""
    return topic_past(store, topic), _shares(topic), CHANGES, *([PRODUCE_RATE] if store.is_replay else [])


def _shares(topic: str) -> PolledSource:
    return PolledSource(f"writes by partition of {topic}", 3.0, _ShareReader(topic))


def traffic_charts(store: ReadingStore, topic: str, title: str = "Writes") -> ChartSet:
    """Return the records a second that are written to a topic, with the present bytes in and out."""
    source = topic_past(store, topic)
    own = Series(*zip(*store.fact(_shares(topic).name, "totals") or (), strict=True))
    writes = past_series(store, source.name, topic, "writes").filled_with(own)
    if store.is_replay:
        writes = writes.filled_with(store.trend(TOPIC_WRITES).series(topic))
    loading, notes = loading_remarks(store, source), past_notes(store, source, topic)
    if not (writes.is_known or loading):
        return ChartSet(notes=notes)
    byte_rates = [
        (f"{direction} {rate_text(rate)}", MUTED)
        for direction in ("in", "out")
        if (rate := topic_rate(store, direction, topic)) is not None and not store.is_stale(HEALTH)
    ]
    chart = Chart(title, PER_SECOND, [Curve(writes, "writes")], [*loading, *byte_rates])
    marks = time_marks(store, None, resource_filter({f"topic {topic}"}))
    return ChartSet([chart], marks, notes)


class TopicPane(NamedTuple):
    """`readers`: returns each group that reads the topic, with the number of its members that do."""

    store: ReadingStore
    topic: str
    readers: Callable[[], Sequence[tuple[str, int]]]

    @property
    def shares(self) -> PolledSource:
        return _shares(self.topic)

    @property
    def writers(self) -> PolledSource:
        return PolledSource(f"writers of {self.topic}", 10.0, partial(_read_writers, self.topic))

    @property
    def lags(self) -> PolledSource:
        return PolledSource(f"lag in topic {self.topic}", 5.0, self._read_lags)

    def sources(self) -> Sequence[PolledSource]:
        lags = [self.lags] if self.readers() else []
        return *traffic_sources(self.store, self.topic), self.writers, *lags

    def skew_fields(self) -> list[tuple[str, Span]]:
        """Return the busiest and the largest partition, each relative to the mean of all partitions."""
        rows, fields = current_items(self.store, self.shares), []
        for label, field in (("busiest", "writes"), ("largest", "size_bytes")):
            values = [row[field] for row in rows]
            if len(values) > 1 and None not in values and any(values):
                ratio = max(values) * len(values) / sum(values)
                text = f"partition {max(rows, key=itemgetter(field))['partition']}, {ratio:.1f}x the mean"
                fields.append((label, (text, WARNING if ratio >= _SKEWED else "")))
        return fields

    def partition_table(self, partitions: Sequence[Item], columns: Mapping[str, TableColumn]) -> PaneTable:
        """Return the faulty partitions, and then the busiest. The rows and columns are those of the partitions view."""
        shares = {row["name"]: row for row in current_items(self.store, self.shares)}

        def rank(partition: Item) -> tuple[bool, float, int]:
            share = shares.get(partition["name"], {})
            return _is_faulty(partition), share.get("writes") or 0, share.get("size_bytes") or 0

        rows = [{**row, **shares.get(row["name"], {})} for row in nlargest(_ROWS, partitions, key=rank)]
        has_faults = any(map(_is_faulty, rows))
        shown = [
            listed(plain("PARTITION", "partition", number=True)),
            columns["LEADER"]._replace(spare=1 if has_faults else 4),
            columns["REPLICAS"]._replace(spare=5),
            *([columns["ISR"]._replace(spare=1), columns["FAULTS"]] if has_faults else []),
            *relative_bars("WRITES", rows, "writes", PER_SECOND.text, spare=2),
            *relative_bars("SIZE", rows, "size_bytes", lambda size: size_text(round(size)), spare=3),
        ]
        return PaneTable(shown, rows, len(partitions))

    def writer_table(self) -> PaneTable:
        writers = current_items(self.store, self.writers)
        rows = writers[:_ROWS]
        throttled = Column("THROTTLED", lambda row: f"{row['throttled_percent'] or 0}%", number=True)
        columns = [
            listed(plain("WRITER", "label")),
            *([listed(plain("ADDRESS", "address", spare=2))] if any(row["address"] for row in rows) else []),
            *relative_bars("IN", rows, "bytes_in_per_s", rate_text),
            *relative_bars("WRITES", rows, "records_in_per_s", PER_SECOND.text),
            *([listed(throttled, lambda row: WARNING)] if any(row["throttled_percent"] for row in rows) else []),
        ]
        return PaneTable(columns, rows, len(writers))

    def reader_table(self) -> PaneTable:
        """Return the groups, the largest lag in this topic first."""
        lags = {row["name"]: row for row in current_items(self.store, self.lags)}
        readers: list[Item] = [
            {"name": name, "members": members, "lag": None, **lags.get(name, {})} for name, members in self.readers()
        ]
        rows = nlargest(_ROWS, readers, key=lambda row: row["lag"] or 0)
        columns = [listed(plain("READER", "name")), listed(count("MEMBERS", "members", spare=1))]
        return PaneTable([*columns, *relative_bars("LAG", rows, "lag", RECORDS.text)], rows, len(readers))

    def _read_lags(self, session: Session, visible: Sequence[str]) -> ReadItems:
        from logctl.admin.groups.groups import GroupSelection
        from logctl.admin.groups.lag_figures import AgePrecision
        from logctl.admin.groups.lag_reading import lag_of_groups
        from logctl.admin.groups.whole_topics import with_whole_topics

        groups = GroupSelection(tuple(name for name, _ in self.readers()[:_GROUPS_READ]))
        if not groups.names:  # would select all groups
            return ReadItems(())
        found = lag_of_groups(
            session.cluster,
            groups,
            session.deadline,
            times=AgePrecision.NONE,
            without_markers=True,
            topics=[self.topic],
        )
        items: list[Item] = []
        for lag in with_whole_topics(session.cluster, found, session.deadline, [self.topic]).groups:
            is_minimum = any(row.is_unmeasured for row in lag.partitions)
            if known := [row.lag for row in lag.partitions if row.lag is not None]:
                items.append({"name": lag.group.name, "lag": sum(known), "lag_is_minimum": is_minimum})
        return ReadItems(items)


class _Ends(NamedTuple):
    read_s: float
    offsets: Mapping[TopicPartition, int]

    def rates_since(self, before: _Ends) -> dict[TopicPartition, float]:
        return {
            place: (end - before.offsets[place]) / (self.read_s - before.read_s)
            for place, end in self.offsets.items()
            if before.read_s < self.read_s and place in before.offsets and before.offsets[place] <= end
        }


class _ShareReader:
    """Reads the size of each partition at its leader, and its writes since the oldest read of the last minute.
    The fact `totals` has the time of each read, with the writes to the topic since the read before."""

    def __init__(self, topic: str) -> None:
        self._topic = topic
        self._ends: deque[_Ends] = deque()
        self._totals: deque[tuple[float, float | None]] = deque(maxlen=_TOTALS_KEPT)

    def __call__(self, session: Session, visible: Sequence[str]) -> ReadItems:
        from logctl.client.admin.log_dirs import leader_sizes
        from logctl.client.admin.partition_offsets import spots_at
        from logctl.wire.special_timestamps import LATEST

        cluster, deadline = session.cluster, session.deadline
        topics = cluster.refresh(deadline, [self._topic]).topics
        places = [(self._topic, number) for topic in topics for number in range(len(topic.partitions))]
        spots = spots_at(cluster, places, LATEST, False, deadline.at_most(_PATIENCE_S))
        self._add(_Ends(time.monotonic(), {place: spot.offset for place, spot in spots.found.items()}), len(places))
        rates = self._ends[-1].rates_since(self._ends[0])
        sizes = leader_sizes(cluster, spots.found, deadline.at_most(_PATIENCE_S))
        items = [
            {
                "name": f"{topic}:{number}",
                "partition": number,
                "writes": rates.get((topic, number)),
                "size_bytes": sizes.get((topic, number)),
            }
            for topic, number in places
        ]
        return ReadItems(items, facts={"totals": list(self._totals)})

    def _add(self, ends: _Ends, partitions: int) -> None:
        if self._ends:
            rates = ends.rates_since(self._ends[-1])
            total = round(sum(rates.values()), 2) if len(rates) == partitions else None
            self._totals.append((round(time.time(), 1), total))
        while len(self._ends) > 1 and self._ends[0].read_s < ends.read_s - _RATE_SPAN_S:
            self._ends.popleft()
        self._ends.append(ends)


def _read_writers(topic: str, session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.quotas.client_listing import client_label
    from logctl.admin.quotas.client_monitor import ClientMonitor
    from logctl.client.admin.clients import ClientFilter

    clients = ClientMonitor(ClientFilter(topic), reads_groups=False).look(session).items
    return ReadItems([{**client, "label": client_label(client)} for client in clients if _has_written(client)])


def _is_faulty(partition: Item) -> bool:
    """Return whether the partition lacks a leader or a replica. Another than the preferred leader is harmless."""
    return any(fault != "no-preferred-leader" for fault in partition["faults"])


def _has_written(client: Item) -> bool:
    return client["producer_id"] is not None or any(flow["bytes_in_per_s"] is not None for flow in client["traffic"])
