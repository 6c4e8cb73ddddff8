"""Reads which producer has written each of some records of the origins. superseded.py says what that decides."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress

from logctl.admin.copying.superseded import Original
from logctl.client.consuming.span_reader import Portion, SpanReader, fetch_options
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed


def original_writers(
    cluster: Cluster, originals: Iterable[Original], deadline: Deadline
) -> dict[Original, tuple[int, int]]:
    """Return the producer id and epoch of each record that this user can read before the deadline."""
    wanted: dict[TopicPartition, list[Original]] = {}
    for original in sorted(originals, reverse=True):
        wanted.setdefault((original[0].topic, original[0].partition), []).append(original)
    writers: dict[Original, tuple[int, int]] = {}
    for partition, left in wanted.items():
        with suppress(AccessDenied, DeadlineExceeded, OperationFailed):
            cluster.lookup(deadline, [partition[0]])
            while left and not deadline.expired:
                writers |= _first_writers(cluster, partition, left, deadline)
    return writers


def _first_writers(
    cluster: Cluster, partition: TopicPartition, left: list[Original], deadline: Deadline
) -> dict[Original, tuple[int, int]]:
    """Fetch once at the lowest offset, which is last in `left`. Removes the originals that the response has passed, and
    all of them if it has no batch."""
    reader = SpanReader(cluster, fetch_options(committed=False, count=1), deadline.left_s)
    reader.add({partition: (left[-1][1], left[0][1] + 1)})
    portion = next((event for event in reader.events() if isinstance(event, Portion) and event.walked), None)
    writers, count = {}, len(left)
    for _, header, _ in portion.walked if portion else ():
        while left and left[-1][1] <= header.last_offset:
            if (original := left.pop())[1] >= header.base_offset and not header.is_control:
                writers[original] = header.producer_id, header.producer_epoch
    if len(left) == count:
        left.clear()
    return writers
