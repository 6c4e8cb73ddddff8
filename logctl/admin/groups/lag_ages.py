"""Gives every lagging position the age of its oldest unread record.

Theory of operation
-------------------
An exact age takes a Fetch of a whole batch (`unread.py`), which is too much for all positions of a shared cluster. So,
unless the positions are few, each age is first estimated: from the group's timeline, which costs no request, or else
from searches by time (`estimates.py`). Records are then fetched where they decide a verdict or an alert:

- at a position without an estimate;
- at a position that stands before one or two offsets, which may be transaction markers;
- at an old position at which a member stands, because that record may be the cause;
- at the oldest of a group's old positions in each topic, and then at those that still seem older than that record.

These rules look at one group at a time. In a first sample, every position counts as standing.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain, groupby
from types import MappingProxyType
from typing import Final, NamedTuple

from logctl.admin.groups.age_records import UnreadRecords
from logctl.admin.groups.age_search import TimestampSearch
from logctl.admin.groups.lag_figures import AgePrecision, GroupLag, PartitionLag
from logctl.admin.groups.markers import MarkerFilter, Position
from logctl.admin.timeline.timeline import Timeline
from logctl.client.deadline import Deadline, now_ms
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

FEW_POSITIONS: Final = 200
"""Up to this number of new positions, a sample fetches all records."""
_OLD_MS: Final = 30_000


class AgedLags(NamedTuple):
    """`failures`: why records could not be fetched."""

    lags: list[GroupLag]
    failures: Mapping[str, LogctlError]


@dataclass(slots=True)
class _Lagging:
    """A partition in which a group lags. `index`: among the group's partitions."""

    group: str
    index: int
    row: PartitionLag
    at: Position
    end: int
    estimate_ms: int | None = None


class TimeLagReader:
    """Reads the ages in successive samples. `fetch_limit`: a sample fetches this number of records, the deciding
    records first, however many positions lag."""

    def __init__(self, clock: Callable[[], float] = time.monotonic, fetch_limit: int | None = None) -> None:
        self._clock, self._fetch_limit = clock, fetch_limit
        self._records, self._search, self._markers = UnreadRecords(clock), TimestampSearch(), MarkerFilter(clock)
        self._earlier: Container[Position] | None = None
        self._topic_ids: dict[str, bytes] = {}

    def read(
        self,
        cluster: Cluster,
        lags: Sequence[GroupLag],
        deadline: Deadline,
        times: AgePrecision = AgePrecision.ESTIMATED,
        timelines: Mapping[str, Timeline] = MappingProxyType({}),
        healthy: Container[str] = (),
    ) -> AgedLags:
        """Return the lags with their ages, and without the lag that holds no record.

        `times`: EXACT fetches all records, and NONE only checks for transaction markers. `timelines`: the earlier
        samples of each group. `healthy`: the groups for which estimates are enough in any case.
        """
        by_group = [_lagging(lag) for lag in lags]
        lagging, records = list(chain.from_iterable(by_group)), self._records
        ends = {one.at: one.end for one in lagging}
        self._begin(cluster, ends)
        if times is not AgePrecision.NONE:
            self._estimate_from_samples(lagging, timelines)
            wanted = records.unknown(one.at for one in lagging if one.group not in healthy)
            if times is AgePrecision.EXACT or len(wanted) <= (
                FEW_POSITIONS if self._fetch_limit is None else self._fetch_limit
            ):
                records.fetch(cluster, wanted, deadline)
            self._estimate_from_searches(cluster, lagging, deadline.at_most(deadline.left_s * 2 / 3))
            self._fetch_deciding(cluster, lagging, deadline)
            if self._fetch_limit:
                records.fetch(cluster, sorted(wanted, key=lambda at: at.offset - ends[at]), deadline)
            records.renew(cluster, deadline)
        self._earlier = ends
        unchecked = {at: ends[at] for at in records.unknown(ends) if at not in records.asked}
        empty = {*self._markers.without_records(cluster, unchecked, deadline), *records.empty_until}
        return AgedLags([self._aged(*pair, empty) for pair in zip(lags, by_group, strict=True)], records.failures)

    def _begin(self, cluster: Cluster, ends: Mapping[Position, int]) -> None:
        """Begin a sample, without what is known of topics that were created again."""
        same = {topic for topic, topic_id in self._topic_ids.items() if cluster.topic_ids.get(topic) == topic_id}
        self._topic_ids = dict(cluster.topic_ids)
        self._records.begin(ends, same, self._fetch_limit)
        self._search.keep_topics(same)

    def _estimate_from_samples(self, lagging: Iterable[_Lagging], timelines: Mapping[str, Timeline]) -> None:
        at_s, present_ms = self._clock(), now_ms()
        for one in lagging:
            timeline = timelines.get(one.group)
            if timeline and one.index < len(timeline.places) and timeline.places[one.index] == one.at.partition:
                arrival_s = timeline.arrival_s(one.index, one.at.offset, one.end, at_s)
                one.estimate_ms = None if arrival_s is None else present_ms - int((at_s - arrival_s) * 1000)

    def _estimate_from_searches(self, cluster: Cluster, lagging: Iterable[_Lagging], deadline: Deadline) -> None:
        unknown = [one for one in lagging if one.estimate_ms is None and one.at not in self._records]
        estimates = self._search.estimate(cluster, {one.at: one.end for one in unknown}, deadline)
        for one in unknown:
            one.estimate_ms = estimates[one.at]

    def _fetch_deciding(self, cluster: Cluster, lagging: Sequence[_Lagging], deadline: Deadline) -> None:
        old_ms, fetched = now_ms() - _OLD_MS, self._records.fetched
        old = [one for one in lagging if (one.estimate_ms or 0) <= old_ms or one.at in fetched]
        by_topic = [list(of_topic) for _, of_topic in groupby(old, lambda one: (one.group, one.row.topic))]
        oldest = [at for of_topic in by_topic for at in self._older_than_fetched(of_topic)[:1]]
        standing = lagging if self._earlier is None else [one for one in lagging if one.at in self._earlier]
        held = [one.at for one in standing if one.row.member and (one.estimate_ms or 0) <= old_ms]
        markers = [one.at for one in standing if one.row.may_be_markers]
        unestimated = [one.at for one in old if one.estimate_ms is None]
        self._records.fetch(cluster, [*oldest, *held, *markers, *unestimated], deadline)
        self._records.fetch(cluster, chain.from_iterable(map(self._older_than_fetched, by_topic)), deadline)

    def _older_than_fetched(self, of_topic: Sequence[_Lagging]) -> list[Position]:
        """Return the positions whose estimates are older than all fetched records, the oldest first."""
        records = self._records
        exact = (records.fetched[one.at].timestamp_ms or math.inf for one in of_topic if one.at in records.fetched)
        oldest_ms = min(exact, default=math.inf)
        older = [(one.estimate_ms, one.at) for one in of_topic if (one.estimate_ms or math.inf) < oldest_ms]
        return records.unknown(at for _, at in sorted(older))

    def _aged(self, lag: GroupLag, lagging: Sequence[_Lagging], empty: Container[Position]) -> GroupLag:
        if not lagging:
            return lag
        rows, fetched = list(lag.partitions), self._records.fetched
        sizes = {one.row.topic: fetched[one.at].record_bytes for one in lagging if one.at in fetched}
        for one in lagging:
            row = one.row
            if record := fetched.get(one.at):
                row = row.with_oldest(record.timestamp_ms, record.offset, record.record_bytes)
            elif one.at in empty:
                row = row._replace(read_all=row.share.front_until is None)
            elif not (one.at in self._records.asked and row.may_be_markers):  # a marker's age would raise alerts
                record_bytes = sizes.get(row.topic) or self._markers.record_bytes.get(row.topic, 0)
                row = row.with_oldest(one.estimate_ms, row.oldest_offset, record_bytes)
            rows[one.index] = row
        return lag._replace(partitions=tuple(rows))


def _lagging(lag: GroupLag) -> list[_Lagging]:
    return [
        _Lagging(lag.group.name, index, row, Position(row.topic, row.partition, begin), row.end)
        for index, row in enumerate(lag.partitions)
        if row.committed is not None
        and row.end is not None
        and row.committed < row.end
        and row.lag
        and (begin := row.aged_offset) < row.end
    ]
