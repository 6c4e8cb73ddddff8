"""A sample of the newest records of a topic: how many of them compaction would remove."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.positions import ranges
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

_PARTITIONS: Final = 10
_OFFSETS: Final = 1000
_TIMEOUT_S: Final = 5.0


class KeySample(NamedTuple):
    """The number of sampled records, and how many of them a later record with the same key supersedes."""

    records: int
    superseded: int


def sample_keys(cluster: Cluster, topic: str, partitions: Sequence[int]) -> KeySample | None:
    """Read the ends of the first few partitions, for a limited time. None if the records cannot be read."""
    from logctl.client.consumer import ConsumeOptions, Consumer, Delivered

    deadline = Deadline(_TIMEOUT_S)
    places = [(topic, number) for number in partitions[:_PARTITIONS]]
    consumer = Consumer(cluster, [topic], ConsumeOptions(committed=True, timeout_s=_TIMEOUT_S))
    keys: list[tuple[int, int]] = []
    try:
        held = ranges(cluster, places, True, deadline)
        starts = {place: max(span.first, span.end - _OFFSETS) for place, span in held.items()}
        consumer.take(places, starts, deadline, {place: span.end for place, span in held.items()})
        for event in consumer.read():
            if isinstance(event, Delivered):
                keys += [(event.partition, hash(record.key)) for record in event.records if record.key is not None]
            if deadline.expired:
                break
    except LogctlError:
        return None
    return KeySample(len(keys), len(keys) - len(set(keys)))
