"""The topics that producers are writing to, as far as the timestamps of their records show that."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.admin.records.last_write import newest_timestamps
from logctl.client.admin.partition_offsets import spots_at
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster

_RECENT_MS: Final = 60_000


class RecentWrites(NamedTuple):
    """The first and the last timestamp of a topic's records of the last minute."""

    first_ms: int
    last_ms: int


def recent_writes(
    cluster: Cluster, spans: Mapping[TopicPartition, tuple[int, int]], deadline: Deadline
) -> dict[str, RecentWrites]:
    """Return the topics with records of the last minute. `spans`: the first and the end offset of each partition."""
    at_ms, filled = now_ms(), {place: span for place, span in spans.items() if span[0] < span[1]}
    newest, _ = newest_timestamps(cluster, filled, deadline)
    written = [place for place, last_ms in newest.items() if abs(at_ms - last_ms) < _RECENT_MS]
    oldest = spots_at(cluster, written, at_ms - _RECENT_MS, False, deadline).found
    times_ms: dict[str, list[int]] = {}
    for place in written:
        first_ms = oldest[place].timestamp_ms if place in oldest else newest[place]
        times_ms.setdefault(place[0], []).extend((first_ms, newest[place]))
    return {topic: RecentWrites(min(of_topic), max(of_topic)) for topic, of_topic in times_ms.items()}
