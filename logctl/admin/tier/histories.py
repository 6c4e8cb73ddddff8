"""Finds records that contradict each other although their leader epochs agree (`logctl/tier/other_records.py`).

Two logs that have diverged stay different, so the last offset that both have decides.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress

from logctl.admin.restoring.other_producers import batches_between
from logctl.admin.tier import store_contents as contents
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.tier import objects
from logctl.tier.other_records import differ
from logctl.tier.segment import RemotePartition, RemoteSegment
from logctl.tier.store import ObjectDamaged, ObjectStore
from logctl.wire import records
from logctl.wire.errors import WireError

History = Sequence["RemoteSegment"]
"""The segments of one log, oldest first."""


def histories(store: ObjectStore, segments: Iterable[RemoteSegment]) -> list[History]:
    """Split the segments of a partition before each that contradicts an earlier segment. Only segments that overlap
    are read. Raises StoreFault."""
    found: list[list[RemoteSegment]] = []
    reach = 0
    for segment in sorted(segments, key=contents.recency):
        earlier = found[-1] if segment.start_offset < reach else ()
        overlapping = (one for one in earlier if one.end_offset > segment.start_offset)
        if not found or any(_contradicts(store, one, segment) for one in overlapping):
            found.append([])
        found[-1].append(segment)
        reach = max(reach, segment.end_offset)
    return list(found)


def _contradicts(store: ObjectStore, earlier: RemoteSegment, later: RemoteSegment) -> bool:
    offset = earlier.shared_end(later.epochs, later.end_offset) - 1
    if not max(earlier.start_offset, later.start_offset) <= offset < later.end_offset:
        return False
    return _conflict(_stored_header(store, earlier, offset), _stored_header(store, later, offset), offset)


def histories_text(found: Sequence[History]) -> str:
    """Names each of several histories, and the option that selects it."""
    topic, _, number = found[0][0].partition
    choices = (
        f"offsets {min(one.start_offset for one in history)} to {history[-1].end_offset - 1} "
        f"(--up-to-segment {objects.key_of(history[-1], '')})"
        for history in found
    )
    return (
        f"Partition {number} of topic {topic} has segments of {len(found)} logs with other records at the same "
        f"offsets, because its log was begun again; oldest first: {', '.join(choices)}"
    )


def contradicts_leader(
    store: ObjectStore, segment: RemoteSegment, offset: int, cluster: Cluster, deadline: Deadline
) -> bool:
    """Whether the leader serves another batch at this offset than the segment has. Raises LogctlError."""
    served = _served_header(cluster, segment.partition, offset, deadline)
    return served is not None and _conflict(served, _stored_header(store, segment, offset), offset)


def _conflict(one: records.BatchHeader | None, other: records.BatchHeader | None, offset: int) -> bool:
    """Batches of different leader epochs are no conflict: the later leader's count."""
    if one is None or other is None or max(one.base_offset, other.base_offset) > offset:
        return False
    return one.leader_epoch == other.leader_epoch and differ(one, other)


def _stored_header(store: ObjectStore, segment: RemoteSegment, offset: int) -> records.BatchHeader | None:
    """Of the first batch with this offset or a later one. None for damage, which the callers report anyway."""
    with suppress(ObjectDamaged):
        position = contents.position_before(store, objects.manifest_of(store, segment), offset)
        for batch in contents.stored_batches(store, segment, position=position):
            if isinstance(batch, ObjectDamaged):
                break
            if batch.header.last_offset >= offset:
                return batch.header
    return None


def _served_header(
    cluster: Cluster, partition: RemotePartition, offset: int, deadline: Deadline
) -> records.BatchHeader | None:
    """The same of the leader's log. None for damage, and if the log does not have the offset."""
    topic, _, number = partition
    batches = list(batches_between(cluster, (topic, number), (offset, offset + 1), deadline))
    with suppress(WireError):
        return next((one for one in map(records.check_batch, batches) if one.last_offset >= offset), None)
    return None
