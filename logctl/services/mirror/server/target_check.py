"""Checks that target partitions are as the mirror left them: the same topic, no copy lost, no foreign record.

End offsets mostly suffice: a partition ends with the last copy. Other offsets behind it are read. They may hold
records that the intent has announced, or markers and aborted batches, which are no records.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

from logctl.client.admin.configs import topic_configs
from logctl.client.admin.partition_offsets import OffsetsByPartition, edges
from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition, by_topic
from logctl.client.producing.intents import WrittenRecords, find_written
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError
from logctl.services.mirror.model.copy_intent import CopyIntent
from logctl.services.mirror.model.failback import records_left_out
from logctl.services.mirror.model.progress import PartitionStop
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
    """`problem`: why some partitions are undecided. `written`: the partitions that have owed records, and are
    checked again when a position behind those is committed."""

    stops: Verdicts
    problem: str | None
    written: dict[CopiedPartition, WrittenRecords]


def known_offsets(offsets: OffsetsByPartition, topics: Iterable[str]) -> dict[TopicPartition, int]:
    return {(name, at): offset for name in topics for at, offset in enumerate(offsets.of(name)) if offset is not None}


def check_targets(cluster: Cluster, parts: list[CopiedPartition], deadline: Deadline) -> TargetFindings:
    """The partitions have no announced batch and nothing to commit. Raises Unreachable and DeadlineExceeded."""
    if not parts:
        return TargetFindings({}, None, {})
    stops: Verdicts = {}
    existing = _check_topics(cluster, parts, stops, deadline)
    wanted = by_topic(part.partition for part in existing)
    found = edges(cluster, wanted, deadline)
    starts, ends = known_offsets(found.first, wanted), known_offsets(found.end, wanted)
    problems = [error.message for error in found.failures.values()]
    sound = []
    for part in (part for part in existing if part.partition in starts and part.partition in ends):
        if not part.is_stored and (left_out := records_left_out(part.source, part.position)):
            stops[part] = left_out
        elif ends[part.partition] < part.position.target_offset:
            stops[part] = target_stops.target_truncated(part, ends[part.partition])
        else:
            sound.append(part)
            if ends[part.partition] < part.offset:
                part.suspect()
    searched = _search_intents(cluster, sound, stops, problems, deadline)
    written = {part: records for part, records in searched.items() if records.count}
    ranges: dict[CopiedPartition, ScanRange] = {}
    for part in (
        part for part in sound if not (part.owed or part.replaced) or (part in searched and part not in written)
    ):
        if part in searched and searched[part].doubtful:
            cluster.warn_operator(searched[part].doubts(part.target_name)[-1])
        if unread := _unread(part, starts[part.partition], ends[part.partition]):
            ranges[part] = unread
        else:
            stops[part], part.missing_since_s = None, None
    results = scan_ranges(cluster, {part.partition: unread for part, unread in ranges.items()}, deadline)
    for part in ranges:
        _judge(part, results[part.partition], ends[part.partition], stops)
    return TargetFindings(stops, next(iter(problems), None), written)


def _search_intents(
    cluster: Cluster, parts: list[CopiedPartition], stops: Verdicts, problems: list[str], deadline: Deadline
) -> dict[CopiedPartition, WrittenRecords]:
    """Return what the target has of the owed records or, if it has none of them, of the replaced records."""
    found = _search(cluster, {part: part.copy_intent() for part in parts if part.owed}, stops, problems, deadline)
    unwritten = (part for part in parts if not part.owed or (part in found and not found[part].count))
    replaced = {part: part.replaced for part in unwritten if part.replaced}
    found = {part: written for part, written in found.items() if part not in replaced}
    return found | _search(cluster, replaced, stops, problems, deadline)


def _search(
    cluster: Cluster,
    parts: Mapping[CopiedPartition, CopyIntent],
    stops: Verdicts,
    problems: list[str],
    deadline: Deadline,
) -> dict[CopiedPartition, WrittenRecords]:
    """Return what the target has of these intents. After an error each topic is searched by itself."""
    intents = {part.partition: intent.to_search() for part, intent in parts.items()}
    try:
        found = find_written(cluster, intents, deadline) if parts else {}
        return {part: found[part.partition] for part in parts if part.partition in found}
    except LogctlError as error:
        searched: dict[CopiedPartition, WrittenRecords] = {}
        if len(topics := by_topic(intents)) > 1 and not deadline.expired:
            for topic in topics:
                some = {part: intent for part, intent in parts.items() if part.partition[0] == topic}
                searched |= _search(cluster, some, stops, problems, deadline)
        elif isinstance(error, AccessDenied):
            stops |= {part: target_stops.not_authorized(part, "READ") for part in parts}
        else:
            problems.append(error.message)
        return searched


def _check_topics(
    cluster: Cluster, parts: list[CopiedPartition], stops: Verdicts, deadline: Deadline
) -> list[CopiedPartition]:
    """Returns the partitions whose offsets are to be checked."""
    names = {part.partition[0] for part in parts}
    topics = {topic.name: topic for topic in cluster.refresh(deadline, names).topics}
    restamping = _restamping(cluster, parts, deadline)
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


def _restamping(cluster: Cluster, parts: list[CopiedPartition], deadline: Deadline) -> set[str]:
    """Return the topics that would replace timestamps, among those with a partition that has yet to start."""
    stopped = {part.partition[0] for part in parts if not part.is_reading}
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
    """Return the next offsets that have to be read: a gap, or those behind the last copy."""
    part.offset = max(part.offset, start)
    part.gaps = [Range(max(first, start), behind) for first, behind in part.gaps if behind > start]
    if part.gaps:
        return ScanRange(*part.gaps[0], producer_id=part.identity[0])
    follows_copy = part.ends_with_copy and start < part.offset == part.position.target_offset
    if end > part.offset or (part.is_suspect and follows_copy):
        return ScanRange(part.offset, end, follows_copy, part.identity[0])
    return None


def _judge(part: CopiedPartition, result: ScanResult, end: int, stops: Verdicts) -> None:
    verdict, offset, repeats_end = result
    part.offset = max(part.offset, offset)
    if verdict is ScanVerdict.CLEAN and part.gaps:
        del part.gaps[0]
    elif verdict is ScanVerdict.CLEAN:
        stops[part], part.is_suspect, part.missing_since_s = None, False, None
    elif verdict is ScanVerdict.FOREIGN:
        stops[part] = target_stops.foreign_records(part, offset, end)
    elif verdict is ScanVerdict.REPEATED:
        stops[part] = target_stops.repeated_records(part, offset, repeats_end, end)
    elif verdict is ScanVerdict.COPY_MISSING:
        part.suspect()
        stops[part] = target_stops.target_truncated(part, end)
    elif verdict is ScanVerdict.DENIED:
        stops[part] = target_stops.not_authorized(part, "READ")
    elif verdict is ScanVerdict.OPEN and _has_lasted(part):
        stops[part] = target_stops.foreign_transaction(part, offset)


def with_other_ends(cluster: Cluster, parts: list[CopiedPartition], deadline: Deadline) -> list[CopiedPartition]:
    """Return the partitions that are seen not to end where their next batch is expected. Only logctl nodes refuse such
    a batch."""
    places = by_topic(part.partition for part in parts)
    ends = known_offsets(edges(cluster, places, deadline, first=False).end, places) if parts else {}
    return [part for part in parts if ends.get(part.partition, part.offset) != part.offset]
