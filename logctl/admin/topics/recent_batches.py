"""The sizes of the newest record batches of topics, with which previews compare a new limit."""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress
from typing import Final

from logctl.client.admin.partition_offsets import edges
from logctl.client.consuming.fetch_session import FetchCursor, FetchOptions, fetch_once
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.wire.errors import WireError
from logctl.wire.records import iter_batches

_PARTITIONS: Final = 50
_OFFSETS: Final = 1000
"""The sample of batch sizes covers so many last offsets, in at most `_PARTITIONS` partitions."""
_FETCH: Final = FetchOptions(max_bytes=16 << 20, partition_bytes=2 << 20)


def largest_batches(cluster: Cluster, topics: Collection[str], deadline: Deadline) -> dict[str, int]:
    """Return the stored size in bytes of each topic's largest recent batch, with one Fetch to each leader. An empty
    topic has 0. A topic that cannot be read, or that does not fit into the sample, is left out."""
    largest: dict[str, int] = {}
    with suppress(LogctlError):
        tails = _tails(cluster, topics, deadline) if topics else {}
        largest = {topic: 0 for topic, cursors in tails.items() if not cursors}
        in_turns = [cursors[turn] for turn in range(_PARTITIONS) for cursors in tails.values() if turn < len(cursors)]
        for (topic, _), answer in fetch_once(cluster, in_turns[:_PARTITIONS], _FETCH, deadline).answers.items():
            with suppress(WireError):
                for batch in iter_batches(answer.records or b""):
                    largest[topic] = max(largest.get(topic, 0), len(batch))
    return largest


def _tails(cluster: Cluster, topics: Collection[str], deadline: Deadline) -> dict[str, list[FetchCursor]]:
    """Return cursors near the ends of the partitions that hold records, for the topics that report their offsets."""
    numbers = {topic.name: range(len(topic.partitions)) for topic in cluster.refresh(deadline, topics).topics}
    offsets, tails = edges(cluster, numbers, deadline), {}
    for topic in topics:
        if spans := offsets.spans(topic):
            tails[topic] = [
                FetchCursor((topic, number), max(first, end - _OFFSETS), end)
                for number, (first, end) in spans.items()
                if first < end
            ]
    return tails
