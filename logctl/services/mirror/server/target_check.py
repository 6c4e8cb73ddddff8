"""Checks that target partitions are as the mirror left them: the same topic, no copy lost, no foreign record.

End offsets mostly suffice: a partition ends with the last copy and one marker. Other offsets behind the last copy are
read, because the mirror's aborted batches and repeated markers take offsets too.
"""

from __future__ import annotations

import time
from collections.abc import Iterable
from typing import Any, Final, NamedTuple

from logctl.client.admin.configs import topic_configs
from logctl.client.admin.partition_offsets import OffsetsByPartition, edges
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster
from logctl.services.mirror.model.failback import records_left_out
from logctl.services.mirror.model.progress import PartitionStop, StopCause
from logctl.services.mirror.server import target_stops
from logctl.services.mirror.server.copier_partition import CopiedPartition
from logctl.services.mirror.server.target_scan import ScanRange, ScanResult, ScanVerdict, scan_ranges
from logctl.wire import errors
from logctl.wire.primitives import ZERO_UUID

_PATIENCE_S: Final = 2.0
"""How long a topic may be unknown, or a transaction open, before the partition stops. Brokers learn of a new topic one
by one, and a marker follows the end of its transaction."""

Verdicts = dict[CopiedPartition, PartitionStop | None]
"""None is a pass; a partition without an entry is undecided."""


class TargetFindings(NamedTuple):
    """`problem`: why some partitions are undecided."""

    stops: Verdicts
    problem: str | None


def known_offsets(offsets: OffsetsByPartition, topics: Iterable[str]) -> dict[TopicPartition, int]:
    return {(name, at): offset for name in topics for at, offset in enumerate(offsets.of(name)) if offset is not None}


def check_targets(cluster: Cluster, parts: list[CopiedPartition], deadline: Deadline) -> TargetFindings:
    """Call it between transactions. Raises Unreachable and DeadlineExceeded."""
    stops: Verdicts = {}
    existing = _check_topics(cluster, parts, stops, deadline)
    wanted = by_topic(part.partition for part in existing)
    found = edges(cluster, wanted, deadline)
    starts, ends = known_offsets(found.first, wanted), known_offsets(found.end, wanted)
    ranges: dict[CopiedPartition, ScanRange] = {}
    for part in existing:
        start, end = starts.get(part.partition), ends.get(part.partition)
        if start is None or end is None:
            continue
        if not part.is_stored and (left_out := records_left_out(part.source, part.position)):
            stops[part] = left_out
        elif end < part.position.target_offset:
            stops[part] = target_stops.target_truncated(part, end)
        elif unread := _unread(part, start, end):
            ranges[part] = unread
        else:
            stops[part], part.missing_since_s = None, None
    results = scan_ranges(cluster, {part.partition: unread for part, unread in ranges.items()}, deadline)
    for part, unread in ranges.items():
        _judge(part, results[part.partition], unread, stops)
    return TargetFindings(stops, next((error.message for error in found.failures.values()), None))


def _check_topics(
    cluster: Cluster, parts: list[CopiedPartition], stops: Verdicts, deadline: Deadline
) -> list[CopiedPartition]:
    """Returns the partitions whose offsets are to be checked."""
    names = {part.partition[0] for part in parts}
    topics = {topic.name: topic for topic in cluster.refresh(deadline, names).topics}
    restamping = _still_restamping(cluster, parts, deadline)
    existing = []
    for part in parts:
        topic, part.new_target_id = topics[part.partition[0]], None
        if topic.error_code == errors.TOPIC_AUTHORIZATION_FAILED:
            stops[part] = target_stops.not_authorized(part, "DESCRIBE")
        elif not topic.error_code and _is_recreated(part, topic):
            stops[part], part.new_target_id = target_stops.target_recreated(part), topic.topic_id
        elif part.partition[1] >= len(topic.partitions):
            if _has_lasted(part):
                stops[part] = target_stops.target_deleted(part)
        elif topic.name in restamping:
            stops[part] = target_stops.restamped(part)
        else:
            part.topic_id = topic.topic_id
            if part.position.target_topic_id != topic.topic_id and topic.topic_id != ZERO_UUID:
                if part.position.source_topic_id != part.topic.source_id and _is_unused(part):
                    part.new_target_id = topic.topic_id
                    part.begin_anew()  # both topics are new, so the operator has nothing to accept
                part.position = part.position._replace(target_topic_id=topic.topic_id)
                part.suspect()
            existing.append(part)
    return existing


def _still_restamping(cluster: Cluster, parts: list[CopiedPartition], deadline: Deadline) -> set[str]:
    """Another attempt would abort the transaction of all partitions, so the setting is read first."""
    stopped = {part.partition[0] for part in parts if part.stop and part.stop.cause is StopCause.TARGET_UNSUITABLE}
    settings, _ = topic_configs(cluster, stopped, deadline, ["message.timestamp.type"])
    return {name for name, entries in settings.items() if any(one.value == "LogAppendTime" for one in entries)}


def _is_recreated(part: CopiedPartition, topic: Any) -> bool:
    """A topic that was replaced before the first copy has lost nothing."""
    ids = {part.position.target_topic_id, topic.topic_id}
    return len(ids) == 2 and ZERO_UUID not in ids and part.position.target_offset > 0


def _is_unused(part: CopiedPartition) -> bool:
    return not (part.position.target_offset or part.is_reading)


def _has_lasted(part: CopiedPartition) -> bool:
    if part.missing_since_s is None:
        part.missing_since_s = time.monotonic()
    return time.monotonic() - part.missing_since_s >= _PATIENCE_S


def _unread(part: CopiedPartition, start: int, end: int) -> ScanRange | None:
    """The offsets that have to be read."""
    if end < part.checked_offset:
        part.suspect()
    if start > part.checked_offset:
        part.checked_offset, part.markers_due = start, 0
    at_position = part.checked_offset == part.position.target_offset
    follows_copy = part.ends_with_copy and at_position and start < part.checked_offset
    if end > part.checked_offset + part.markers_due or (part.is_suspect and follows_copy):
        return ScanRange(part.checked_offset, end, follows_copy)
    return None


def _judge(part: CopiedPartition, result: ScanResult, unread: ScanRange, stops: Verdicts) -> None:
    verdict, offset = result
    if offset > part.checked_offset:
        part.checked_offset, part.markers_due = offset, 0
    if verdict is ScanVerdict.CLEAN:
        stops[part], part.is_suspect, part.missing_since_s = None, False, None
    elif verdict is ScanVerdict.FOREIGN:
        stops[part] = target_stops.foreign_records(part, offset, unread.end)
    elif verdict is ScanVerdict.COPY_MISSING:
        part.suspect()
        stops[part] = target_stops.target_truncated(part, unread.end)
    elif verdict is ScanVerdict.DENIED:
        stops[part] = target_stops.not_authorized(part, "READ")
    elif verdict is ScanVerdict.OPEN and _has_lasted(part):
        stops[part] = target_stops.foreign_transaction(part, offset)


def with_foreign_gaps(cluster: Cluster, parts: Iterable[CopiedPartition], deadline: Deadline) -> list[CopiedPartition]:
    """The partitions in which the open transaction's batches may have passed over foreign records."""
    gaps = {part: list(part.gaps) for part in parts if part.gaps}
    while gaps:
        ranges = {part.partition: ScanRange(*left.pop()) for part, left in gaps.items()}
        results = scan_ranges(cluster, ranges, deadline)
        if found := [part for part in gaps if results[part.partition].verdict is not ScanVerdict.CLEAN]:
            return found
        gaps = {part: left for part, left in gaps.items() if left}
    return []
