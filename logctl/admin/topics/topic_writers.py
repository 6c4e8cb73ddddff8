"""The topics that producers are writing to: by the timestamps of their records, by growing offsets, and by the
reports of logctl nodes. Producers choose the timestamps, so old timestamps do not show that a topic is quiet."""

from __future__ import annotations

import time
from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.admin.records.last_write import newest_timestamps
from logctl.client.admin.clients import ClientFilter, reported_clients
from logctl.client.admin.partition_offsets import edges, spots_at
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster

_RECENT_MS: Final = 60_000
_REPORTED_MS: Final = 330_000
"""A node reports a client for five minutes after its last records, and forgets it within 30 s more."""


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


def observed_writes(session: Session, topics: Collection[str], watch_s: float) -> dict[str, int]:
    """Return, by topic, a time since which the topic has certainly been written, whatever its timestamps say: the
    present if its end offsets grow within `watch_s`, or an earlier time if a node reports a writer."""
    if not topics:
        return {}
    cluster, deadline = session.cluster, session.renewed().deadline
    reports = reported_clients(cluster, deadline, ClientFilter()).answers if cluster.offers("DescribeClients") else {}
    reported = {rate.topic for report in reports.values() for client in report.clients for rate in client.produced}
    written_ms = dict.fromkeys(reported.intersection(topics), now_ms() - _REPORTED_MS)
    growing = growing_topics(session, topics, watch_s)
    return written_ms | dict.fromkeys(growing, now_ms())


def growing_topics(session: Session, topics: Collection[str], watch_s: float) -> set[str]:
    """Return the topics whose end offsets grow within this time. Raises LogctlError."""
    if not topics:
        return set()
    described = session.cluster.refresh(session.renewed().deadline, list(topics)).topics
    partitions = {topic.name: range(len(topic.partitions)) for topic in described}
    before = edges(session.cluster, partitions, session.renewed().deadline, first=False)
    until_s = time.monotonic() + watch_s
    with session.front_end.progress() as show:
        while (left_s := until_s - time.monotonic()) > 0 and not (deadline := session.renewed().deadline).expired:
            if watch_s > 1:
                show(f"watching {counted(len(partitions), 'topic')} for writes, {left_s:.0f} s left")
            deadline.pause(min(1.0, left_s))
    after = edges(session.cluster, partitions, session.renewed().deadline, first=False)
    for error in (before.failures | after.failures).values():
        raise error
    return {topic for topic in partitions if before.end.of(topic) != after.end.of(topic)}
