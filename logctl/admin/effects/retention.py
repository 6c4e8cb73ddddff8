"""What a lower retention or the end of tiered storage deletes now, and which groups have not read those records; also
what a lower local retention moves off the disks.

The figures are estimates for a preview: brokers delete whole segments, and the protocol does not show them. Records are
taken to be of equal size.
"""

from __future__ import annotations

import math
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.config_values import is_true
from logctl.admin.changes.consequence import Consequence, Severity, note, notes_only, unknown, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.topic_transition import TopicTransition, net_transitions
from logctl.admin.configs.losses import (
    BY_RETENTION,
    LIMITS,
    POLICY,
    SHORT_RETENTION_MS,
    bytes_awaiting_writes,
    deleted_bytes,
    ends_tiering,
    future_loss_text,
)
from logctl.admin.contexts.session import Session
from logctl.admin.effects.topic_budget import estimated_in_time
from logctl.admin.groups.unread_records import GroupPositions
from logctl.admin.listings.units import duration_text, size_text, time_text
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.admin.records.offsets import default_when
from logctl.admin.topics.segment_size import effective_segment_bytes
from logctl.admin.topics.service_topics import service_topics
from logctl.admin.topics.tier_status import PartitionTier, TopicTier, remote_parts, tier_status
from logctl.client.admin.configs import topic_configs
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC, leaders_of
from logctl.client.admin.log_dirs import describe_log_dirs
from logctl.client.admin.partition_offsets import spots_at
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, list_offsets, ranges
from logctl.client.reading import connect_ahead, one_reading, together
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError
from logctl.tier.names import TOPIC_SWITCH
from logctl.wire.special_timestamps import MAX_TIMESTAMP

_TOPICS_ASSESSED: Final = 5
_LOW_LIMITS: Final = {"retention.ms": SHORT_RETENTION_MS, "retention.bytes": 100 << 20}
"""Below these values, a preview says that new records are deleted too."""
_FAR_AHEAD_MS: Final = 300_000
_SOON_MS: Final = 300_000
"""Records with a retention.ms up to the default interval of the retention checks count as deleted now."""


class _Cut(NamedTuple):
    """A partition of `size_bytes` loses `deleted_bytes`: the records from `first` up to `offset`. It loses
    `awaiting_bytes` of them only after further writes."""

    size_bytes: int
    deleted_bytes: int
    first: int
    offset: int
    awaiting_bytes: int


def retention_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield what a shorter retention deletes now, and the groups that have not read those records."""
    losing = plan.topics_losing_records
    wanted = _new_limits((transition for transition in plan.transitions if transition.after.name in losing), "")
    if not (topics := sorted(wanted, key=lambda topic: topic.startswith("__"))):
        return
    limit = plan.list_limit(_TOPICS_ASSESSED)
    positions = GroupPositions(session, topics[:limit])

    def estimate(batch: Sequence[str]) -> Iterator[Consequence]:
        [topic] = batch
        try:
            yield deletion_by_limits(session, topic, wanted[topic], positions)
        except LogctlError as error:
            yield unknown(f"topic {topic}: cannot estimate how much data the new retention deletes ({error.message})")

    with one_reading(session.cluster):
        connect_ahead(session.cluster)
        consequences = list(estimated_in_time("the new retention", topics[:limit], estimate, session.deadline))
    yield from consequences
    if rest := topics[limit:]:
        yield unknown(f"what the new retention deletes of {join_names(rest)} was not estimated", topics=rest)


@notes_only
def held_retention_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the records with a future timestamp. Retention by time deletes neither their segment nor a later one."""
    limits = _new_limits((entry for entry in plan.transitions if entry.after.name in plan.topics_losing_records), "")
    topics = [topic for topic in limits if "retention.ms" in limits[topic]][:_TOPICS_ASSESSED]
    cluster, deadline = session.cluster, session.deadline
    if not topics or default_when(cluster, deadline) != MAX_TIMESTAMP:
        return
    described = cluster.refresh(deadline, topics).topics
    places = [(topic.name, entry.partition_index) for topic in described for entry in topic.partitions]
    newest, now_ms = spots_at(cluster, places, MAX_TIMESTAMP, False, deadline).found, int(time.time() * 1000)
    future = [(place, spot) for place, spot in sorted(newest.items()) if spot.timestamp_ms > now_ms + _FAR_AHEAD_MS]
    for (topic, number), (offset, timestamp_ms, _) in future[:_TOPICS_ASSESSED]:
        wait = duration_text(timestamp_ms + limits[topic]["retention.ms"] - now_ms)
        message = (
            f"the record at offset {offset} of {topic}:{number} has the future timestamp {time_text(timestamp_ms)}, so "
            f"retention.ms deletes neither its segment nor any later record for {wait}"
        )
        trim = Command(t"topic trim {f'{topic}:{number}'} --before-offset {offset + 1}")
        advice = f"to delete the records up to that one, run {trim}"
        fields = {"topic": topic, "partition": number, "offset": offset, "timestamp_ms": timestamp_ms}
        yield note("retention-held", message, advice, **fields)


def unused_retention_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield a warning for the topics that get a retention limit, and whose policy is only `compact`."""
    if topics := sorted(
        topic.name
        for _, topic, _, edited in net_transitions(plan.transitions)
        if any(topic.own.get(name, "").isdecimal() for name in edited.intersection(LIMITS))
        if "delete" not in (topic.setting(POLICY) or "delete")
    ):
        named = with_noun("topic", topics)
        message = f"retention.ms and retention.bytes have no effect on {named}: {POLICY} does not include delete"
        advice = f"set {POLICY}=compact,delete to also delete old records, including the latest record of a key"
        if any(topic.startswith("_") for topic in topics) or service_topics(session.cluster, topics, session.deadline):
            advice = f"keep the {POLICY} of internal topics: brokers and services need the latest record of each key"
        yield warning("retention-unused", message, advice, topics=topics)


@notes_only
def local_retention_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield what a shorter local retention moves off the disks."""
    cluster, deadline = session.cluster, session.deadline
    wanted = _new_limits(plan.transitions, "local.")
    if rest := list(wanted)[_TOPICS_ASSESSED:]:
        yield unknown(f"what the new local retention removes of {join_names(rest)} was not estimated", topics=rest)
    for topic, limits in list(wanted.items())[:_TOPICS_ASSESSED]:
        try:
            settings, sizes, segment_bytes = _logs(cluster, topic, deadline)
            tiered = _remote_parts(cluster, topic, settings, deadline)
            starts = {place: partition.local_start_offset or 0 for place, partition in tiered.items()}
            cuts = _cuts(cluster, segment_bytes, limits, sizes, starts, deadline).values()
        except LogctlError as error:
            yield unknown(f"topic {topic}: cannot estimate how much data the local retention removes ({error.message})")
            continue
        moved, awaiting_bytes = sum(cut.deleted_bytes for cut in cuts), sum(cut.awaiting_bytes for cut in cuts)
        effect = f"up to {size_text(moved)} are deleted locally, in whole segments, after upload to remote storage"
        effect += f"; {_awaiting_text(awaiting_bytes)}" if awaiting_bytes else ""
        held = f"topic {topic} holds {size_text(sum(sizes.values()))} on disk, not counting replication"
        message = f"{held}; with the new local retention, {effect if moved else 'nothing is deleted locally yet'}"
        yield note("local-retention", message, topic=topic, removed_bytes=moved)


def disabled_tiering_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the records that are lost when tiered storage is switched off. Any replica may lead next, so the replica
    with the shortest local log counts."""
    topics = [entry.after.name for entry in plan.transitions if entry.is_measurable and ends_tiering(entry)]
    try:
        tiered = list(tier_status(session.cluster, topics, session.deadline).topics.values()) if topics else []
    except LogctlError as error:
        yield unknown(f"cannot count the records that are only in remote storage ({error.message})")
        return
    tiered = [tier._replace(partitions=tuple(one.on_shortest_replica() for one in tier.partitions)) for tier in tiered]
    positions = GroupPositions(session, topics)
    yield from (_remote_loss(tier, positions) for tier in tiered)
    if any(one.shortest is None for tier in tiered for one in tier.partitions):
        yield unknown(
            "some followers do not report where their local log starts, so disabling tiered storage may lose more "
            "records than estimated if a follower with a shorter local log becomes the leader"
        )


def remote_only_text(tier: TopicTier) -> str:
    """Return a text such as '1,200 records (1.5 MiB)'."""
    records, size_bytes = tier.total("remote_only_records"), tier.total("remote_only_bytes")
    if records is None:
        return "an unknown number of records"
    return f"{counted(records, 'record')} ({'size not reported' if size_bytes is None else size_text(size_bytes)})"


def _remote_loss(tier: TopicTier, positions: GroupPositions) -> Consequence:
    records = tier.total("remote_only_records")
    if records == 0:
        message = f"topic {tier.name} loses no record by disabling tiered storage now: all are on the brokers' disks"
        return note("records-deleted", message, topic=tier.name, records=0, unread={})
    message = f"if tiered storage is disabled, topic {tier.name} loses {remote_only_text(tier)}"
    message += ", which some replicas have only in remote storage"
    if records is None:
        return warning("records-deleted", message, topic=tier.name, records=None, unread={})
    spans = {one.place: (one.start_offset or 0, one.local_start_offset or 0) for one in tier.partitions}
    unread = positions.unread(spans)
    message += f"; {unread.text}"
    return Consequence(
        "records-deleted", Severity.WARNING, message, {"topic": tier.name, "records": records, **unread.fields}
    )


def _new_limits(transitions: Iterable[TopicTransition], prefix: str) -> dict[str, dict[str, int]]:
    """Return the lowest limits that take effect in each existing topic, by a new value or a new policy."""
    limits: dict[str, dict[str, int]] = {}
    for transition in transitions:
        topic = transition.after
        if not transition.is_measurable or "delete" not in topic.settings.get(POLICY, "delete"):
            continue
        was_deleting = transition.before is not None and "delete" in (transition.before.setting(POLICY) or "")
        begins_to_delete = transition.changes(POLICY) and not was_deleting
        for name in sorted(LIMITS):
            limit = topic.number(prefix + name)
            if limit is not None and limit >= 0 and (begins_to_delete or transition.changes(prefix + name)):
                own = limits.setdefault(topic.name, {})
                own[name] = min(limit, own.get(name, limit))
    return limits


def deletion_by_limits(
    session: Session, topic: str, limits: Mapping[str, int], positions: GroupPositions
) -> Consequence:
    """Estimate what the limits delete. They are those of the whole log, with its remote part."""
    cluster, deadline = session.cluster, session.deadline
    try:
        settings, sizes, segment_bytes = _logs(cluster, topic, deadline)
    except AccessDenied, NotOffered:
        if "retention.bytes" in limits:
            raise
        return _deletion_by_time(session, topic, limits["retention.ms"], positions)
    tiered = _remote_parts(cluster, topic, settings, deadline)
    remote = {place: tiered[place].remote_only_bytes if place in tiered else 0 for place in sizes}
    has_sizes = None not in remote.values()
    if not has_sizes and "retention.bytes" in limits:
        raise LogctlError("the brokers do not report the size of the records in remote storage")
    whole = {place: size_bytes + (remote[place] or 0) for place, size_bytes in sizes.items()}
    # Compaction leaves offsets without records, also between the log start offset and the first record.
    is_compacted = "compact" in settings.get(POLICY, "")
    starts = list_offsets(cluster, dict.fromkeys(sizes, 0), False, deadline) if is_compacted else {}
    cuts = _cuts(cluster, segment_bytes, limits, whole if has_sizes else dict.fromkeys(sizes, 1), starts, deadline)
    records = sum(cut.offset - cut.first for cut in cuts.values())
    lost_bytes = sum(cut.deleted_bytes for cut in cuts.values()) if has_sizes else None
    held = f"topic {topic} holds {size_text(sum(whole.values()))}"
    held += "" if has_sizes else " on disk (its size in remote storage is unknown)"
    fields: dict[str, object] = {"topic": topic, "records": records, "size_bytes": lost_bytes, "unread": {}}
    fields["cause"] = BY_RETENTION
    later = _later_text(limits)
    if not (records or lost_bytes):
        message = f"{held}; the new retention deletes nothing now{later}"
        return Consequence("records-deleted", Severity.WARNING if later else Severity.NOTE, message, fields)
    unread = positions.unread({place: (cut.first, cut.offset) for place, cut in cuts.items()})
    lost = counted(records, "record")
    lost = lost if lost_bytes is None else f"{size_text(lost_bytes)} ({'at most' if is_compacted else 'about'} {lost})"
    message = f"{held}; the new retention deletes up to {lost}, in whole segments"
    if lost_bytes and (awaiting_bytes := sum(cut.awaiting_bytes for cut in cuts.values())):
        fields["after_writes_bytes"] = awaiting_bytes
        message += f": {size_text(lost_bytes - awaiting_bytes)} now, and {_awaiting_text(awaiting_bytes)}"
    message += f"; {unread.text}{later}"
    fields |= unread.fields
    return Consequence("records-deleted", Severity.WARNING, message, fields)


def _deletion_by_time(session: Session, topic: str, retention_ms: int, positions: GroupPositions) -> Consequence:
    """Count the expired records by their offsets, where the sizes of partitions cannot be read."""
    cluster, deadline = session.cluster, session.deadline
    held = ranges(cluster, [place for place in cluster.leaders if place[0] == topic], False, deadline)
    oldest_ms = max(0, int(time.time() * 1000) - retention_ms)
    kept = list_offsets(cluster, dict.fromkeys(held, oldest_ms), False, deadline)
    spans = {
        place: (span.first, span.end if kept[place] < 0 or retention_ms <= _SOON_MS else kept[place])
        for place, span in held.items()
    }
    records, unread = sum(end - first for first, end in spans.values()), positions.unread(spans)
    effect = f"up to {counted(records, 'record')}, in whole segments; {unread.text}" if records else "nothing now"
    later = _later_text({"retention.ms": retention_ms})
    message = f"the size of topic {topic} cannot be read; the new retention deletes {effect}{later}"
    fields = {"topic": topic, "records": records, "size_bytes": None, "cause": BY_RETENTION, **unread.fields}
    return Consequence("records-deleted", Severity.WARNING if records or later else Severity.NOTE, message, fields)


def _later_text(limits: Mapping[str, int]) -> str:
    is_low = any(limit < _LOW_LIMITS[name] for name, limit in limits.items())
    return f"; from now on, new records are deleted too, {future_loss_text(limits)}" if is_low else ""


def _awaiting_text(size_bytes: int) -> str:
    return f"{size_text(size_bytes)} only after further writes, because a size limit deletes no active segment"


def _cuts(
    cluster: Cluster,
    segment_bytes: int,
    limits: Mapping[str, int],
    sizes: Mapping[TopicPartition, int],
    starts: Mapping[TopicPartition, int],
    deadline: Deadline,
) -> dict[TopicPartition, _Cut]:
    """Return what the limits would delete in each partition. `sizes`: of the records from `starts` on, or from the
    first offset."""
    oldest_ms: dict[TopicPartition, int] = {}
    if "retention.ms" in limits:
        oldest_ms = dict.fromkeys(sizes, max(0, int(time.time() * 1000) - limits["retention.ms"]))
    held, kept = together(
        cluster,
        lambda: ranges(cluster, list(sizes), False, deadline),
        lambda: list_offsets(cluster, oldest_ms, False, deadline),
    )
    cuts = {}
    for place, size_bytes in sizes.items():
        first = max(held[place].first, starts.get(place, 0))
        records = max(1, held[place].end - first)
        by_size = deleted_bytes(size_bytes, limits.get("retention.bytes", math.inf), segment_bytes)
        is_expired = kept.get(place, first) < 0 or limits.get("retention.ms", math.inf) <= _SOON_MS
        expired = records if is_expired else kept.get(place, first) - first
        share = max(by_size / max(1, size_bytes), expired / records) if size_bytes else 0.0
        awaiting_bytes = bytes_awaiting_writes(size_bytes, limits.get("retention.bytes", math.inf), segment_bytes)
        if is_expired:
            awaiting_bytes = 0
        cuts[place] = _Cut(size_bytes, round(share * size_bytes), first, first + round(share * records), awaiting_bytes)
    return cuts


def _logs(cluster: Cluster, topic: str, deadline: Deadline) -> tuple[dict[str, str], dict[TopicPartition, int], int]:
    """Return the topic's settings, the size of each partition's largest replica, and the effective segment size."""
    names = sorted({topic, OFFSETS_TOPIC})  # the groups may be read next
    settings, metadata = together(
        cluster, lambda: _settings(cluster, topic, deadline), lambda: cluster.lookup(deadline, names)
    )
    numbers = list(leaders_of(metadata, topic))
    directories = describe_log_dirs(cluster, deadline, topics={topic: numbers})
    replicas = [replica for directory in directories.found for replica in directory.replicas if replica.topic == topic]
    if len({replica.partition for replica in replicas}) < len(numbers):
        raise LogctlError("the brokers did not report the size of every partition")
    replicas.sort(key=lambda replica: replica.size_bytes)
    segment_bytes = effective_segment_bytes(cluster, int(settings.get("segment.bytes") or 1 << 30), directories.found)
    return settings, {(topic, replica.partition): replica.size_bytes for replica in replicas}, segment_bytes


def _remote_parts(
    cluster: Cluster, topic: str, settings: Mapping[str, str], deadline: Deadline
) -> dict[TopicPartition, PartitionTier]:
    """Return the remote part of each partition. No request about tiered storage is sent for a topic that is not
    tiered."""
    return remote_parts(cluster, [topic], deadline) if is_true(settings.get(TOPIC_SWITCH)) else {}


def _settings(cluster: Cluster, topic: str, deadline: Deadline) -> dict[str, str]:
    described, _ = topic_configs(cluster, [topic], deadline, [POLICY, TOPIC_SWITCH, "segment.bytes"])
    return {entry.name: entry.value for entry in described.get(topic, ()) if entry.value is not None}
