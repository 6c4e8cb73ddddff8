"""What a lower retention or the end of tiered storage deletes now, and which groups have not read those records; also
what a lower local retention moves off the disks.

The figures are estimates for a preview: brokers delete whole segments, and the protocol does not show them. Records are
taken to be of equal size.
"""

from __future__ import annotations

import math
import time
from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.operation import Plan
from logctl.admin.configs.losses import deleted_bytes
from logctl.admin.listings.units import size_text
from logctl.admin.topics.tier_status import PartitionTier, TopicTier, is_true, remote_parts, tier_status
from logctl.admin.wording import counted, listed
from logctl.client.admin.configs import topic_configs
from logctl.client.admin.log_dirs import describe_log_dirs
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, list_offsets, ranges
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.tier.names import TOPIC_SWITCH

_LIMITS: Final = ("retention.bytes", "retention.ms")
_TIMEOUT_S: Final = 3.0
_TOPICS_SHOWN: Final = 5
_GROUPS_SHOWN: Final = 5


class _Cut(NamedTuple):
    """A partition of `size_bytes` loses `deleted_bytes`: the records from `first` up to `offset`."""

    size_bytes: int
    deleted_bytes: int
    first: int
    offset: int


def retention_impact(plan: Plan, cluster: Cluster, deadline: Deadline) -> list[str]:
    """A line for each of the first topics whose limits the plan sets."""
    lines = []
    for topic, limits in list(_new_limits(plan, "").items())[:_TOPICS_SHOWN]:
        try:
            lines.append(_deletion_line(cluster, topic, limits, deadline))
        except LogctlError as error:
            lines.append(f"topic {topic}: cannot estimate how much data the new retention deletes ({error.message})")
    return lines


def local_retention_impact(plan: Plan, cluster: Cluster) -> list[str]:
    """A line for each of the first topics whose local limits the plan sets."""
    lines, deadline = [], Deadline(_TIMEOUT_S)
    for topic, limits in list(_new_limits(plan, "local.").items())[:_TOPICS_SHOWN]:
        try:
            sizes, tiered = _sizes(cluster, topic, deadline), _remote_parts(cluster, topic, deadline)
            starts = {place: partition.local_start_offset or 0 for place, partition in tiered.items()}
            moved = sum(cut.deleted_bytes for cut in _cuts(cluster, topic, limits, sizes, starts, deadline).values())
        except LogctlError as error:
            lines.append(f"topic {topic}: cannot estimate how much data the local retention removes ({error.message})")
            continue
        effect = f"up to {size_text(moved)} are deleted locally, in whole segments, after upload to remote storage"
        held = f"topic {topic} holds {size_text(sum(sizes.values()))} on disk, not counting replication"
        lines.append(f"{held}; with the new local retention, {effect if moved else 'nothing is deleted locally yet'}")
    return lines


def remote_loss_impact(plan: Plan, cluster: Cluster, deadline: Deadline) -> list[str]:
    """A line for each of the first topics whose tiered storage the plan switches off, and a line for the others.
    Any replica may lead next, so the one with the shortest local log counts."""
    topics = [
        resource.name
        for resource, before, after in plan.changes
        if resource.kind == "topic" and is_true((before or {}).get("configs", {}).get(TOPIC_SWITCH))
        if not is_true((after or {}).get("configs", {}).get(TOPIC_SWITCH, "true"))
    ]
    try:
        tiered = list(tier_status(cluster, topics, deadline).topics.values()) if topics else []
    except LogctlError as error:
        return [f"cannot count the records that are only in remote storage ({error.message})"]
    tiered = [tier._replace(partitions=tuple(one.on_shortest_replica() for one in tier.partitions)) for tier in tiered]
    lines = [_remote_loss_line(cluster, tier, deadline) for tier in tiered[:_TOPICS_SHOWN]]
    if rest := tiered[_TOPICS_SHOWN:]:
        together = rest[0]._replace(partitions=tuple(partition for tier in rest for partition in tier.partitions))
        names = listed([tier.name for tier in rest])
        losing = f"topic {names} loses" if len(rest) == 1 else f"topics {names} together lose"
        lines.append(f"if tiered storage is disabled, {losing} {remote_only_text(together)}")
    if any(one.shortest is None for tier in tiered for one in tier.partitions):
        lines.append(
            "some followers do not report where their local log starts, so disabling tiered storage may lose more "
            "records than estimated if a follower with a shorter local log becomes the leader"
        )
    return lines


def remote_only_text(tier: TopicTier) -> str:
    """'1,200 records (1.5 MiB)'."""
    records, size_bytes = tier.total("remote_only_records"), tier.total("remote_only_bytes")
    if records is None:
        return "an unknown number of records"
    return f"{counted(records, 'record')} ({'size not reported' if size_bytes is None else size_text(size_bytes)})"


def _remote_loss_line(cluster: Cluster, tier: TopicTier, deadline: Deadline) -> str:
    if tier.total("remote_only_records") == 0:
        return f"topic {tier.name} loses no record by disabling tiered storage now: all are on the brokers' disks"
    line = f"if tiered storage is disabled, topic {tier.name} loses {remote_only_text(tier)}"
    line += ", which some replicas have only in remote storage"
    if tier.total("remote_only_records") is None:
        return line
    cuts = {one.place: _Cut(0, 0, one.start_offset or 0, one.local_start_offset or 0) for one in tier.partitions}
    return f"{line}; {_readers_text(cluster, cuts, deadline)}"


def _new_limits(plan: Plan, prefix: str) -> dict[str, dict[str, int]]:
    found: dict[str, dict[str, int]] = {}
    for resource, before, after in plan.changes:
        if resource.kind in ("topic", "tier") and before is not None and after is not None:
            for name in _LIMITS:
                old, text = (str(state.get("configs", {}).get(prefix + name)) for state in (before, after))
                if text.isdecimal() and text != old:
                    found.setdefault(resource.name, {})[name] = int(text)
    return found


def _deletion_line(cluster: Cluster, topic: str, limits: Mapping[str, int], deadline: Deadline) -> str:
    """The limits are those of the whole log, with its remote part."""
    sizes, tiered = _sizes(cluster, topic, deadline), _remote_parts(cluster, topic, deadline)
    remote = {place: tiered[place].remote_only_bytes if place in tiered else 0 for place in sizes}
    whole = {place: size_bytes + (remote[place] or 0) for place, size_bytes in sizes.items()}
    if None not in remote.values():
        return _line(cluster, topic, _cuts(cluster, topic, limits, whole, {}, deadline), deadline)
    if "retention.bytes" in limits:
        raise LogctlError("the brokers do not report the size of the records in remote storage")
    cuts = _cuts(cluster, topic, limits, dict.fromkeys(sizes, 1), {}, deadline)
    held = f"topic {topic} holds {size_text(sum(sizes.values()))} on disk (its size in remote storage is unknown)"
    if not (records := sum(cut.offset - cut.first for cut in cuts.values())):
        return f"{held}; the new retention deletes nothing now"
    deleted = f"the new retention deletes up to {counted(records, 'record')}, in whole segments"
    return f"{held}; {deleted}; {_readers_text(cluster, cuts, deadline)}"


def _cuts(
    cluster: Cluster,
    topic: str,
    limits: Mapping[str, int],
    sizes: Mapping[TopicPartition, int],
    starts: Mapping[TopicPartition, int],
    deadline: Deadline,
) -> dict[TopicPartition, _Cut]:
    """`sizes`: of the records from `starts` on, or from the first offset."""
    segment_bytes, held = _segment_bytes(cluster, topic, deadline), ranges(cluster, list(sizes), False, deadline)
    kept: Mapping[TopicPartition, int] = {}
    if "retention.ms" in limits:
        oldest_ms = max(0, int(time.time() * 1000) - limits["retention.ms"])
        kept = list_offsets(cluster, dict.fromkeys(sizes, oldest_ms), False, deadline)
    cuts = {}
    for place, size_bytes in sizes.items():
        first = max(held[place].first, starts.get(place, 0))
        records = max(1, held[place].end - first)
        by_size = deleted_bytes(size_bytes, limits.get("retention.bytes", math.inf), segment_bytes)
        expired = records if kept.get(place, first) < 0 else kept.get(place, first) - first
        share = max(by_size / max(1, size_bytes), expired / records) if size_bytes else 0.0
        cuts[place] = _Cut(size_bytes, round(share * size_bytes), first, first + round(share * records))
    return cuts


def _sizes(cluster: Cluster, topic: str, deadline: Deadline) -> dict[TopicPartition, int]:
    """Of the largest replica of each partition."""
    described = cluster.refresh(deadline, [topic]).topics
    numbers = [entry.partition_index for found in described for entry in found.partitions]
    directories = describe_log_dirs(cluster, deadline, topics={topic: numbers})
    replicas = [replica for directory in directories.found for replica in directory.replicas if replica.topic == topic]
    if len({replica.partition for replica in replicas}) < len(numbers):
        raise LogctlError("the brokers did not report the size of every partition")
    replicas.sort(key=lambda replica: replica.size_bytes)
    return {(topic, replica.partition): replica.size_bytes for replica in replicas}


def _remote_parts(cluster: Cluster, topic: str, deadline: Deadline) -> dict[TopicPartition, PartitionTier]:
    """No request about tiered storage is sent for a topic that is not tiered."""
    return remote_parts(cluster, [topic], deadline) if is_true(_setting(cluster, topic, TOPIC_SWITCH, deadline)) else {}


def _segment_bytes(cluster: Cluster, topic: str, deadline: Deadline) -> int:
    return int(_setting(cluster, topic, "segment.bytes", deadline) or 1 << 30)


def _setting(cluster: Cluster, topic: str, name: str, deadline: Deadline) -> str | None:
    described, _ = topic_configs(cluster, [topic], deadline, [name])
    return next((entry.value for entry in described.get(topic, ()) if entry.name == name), None)


def _line(cluster: Cluster, topic: str, cuts: Mapping[TopicPartition, _Cut], deadline: Deadline) -> str:
    held, deleted = sum(cut.size_bytes for cut in cuts.values()), sum(cut.deleted_bytes for cut in cuts.values())
    if not deleted:
        return f"topic {topic} holds {size_text(held)}; the new retention deletes nothing now"
    readers = _readers_text(cluster, cuts, deadline)
    return (
        f"topic {topic} holds {size_text(held)}; "
        f"the new retention deletes up to {size_text(deleted)}, in whole segments; {readers}"
    )


def _readers_text(cluster: Cluster, cuts: Mapping[TopicPartition, _Cut], deadline: Deadline) -> str:
    from logctl.admin.groups.groups import GroupSelection
    from logctl.admin.groups.lag import lag_of_groups

    try:
        found = lag_of_groups(cluster, GroupSelection(), deadline, times=False)
    except LogctlError:
        return "cannot check whether consumer groups have read the records to be deleted"
    unread = {
        group.group.name: sum(
            max(0, cut.offset - max(cut.first, entry.committed or 0))
            for entry in group.partitions
            if (cut := cuts.get((entry.topic, entry.partition)))
        )
        for group in found.groups
    }
    names = [f"{name} (about {count:,} records)" for name, count in unread.items() if count]
    if not names:
        if found.failures:
            return "some consumer groups could not be checked for unread records"
        return "no consumer group visible to you still has to read the records to be deleted"
    groups = f"{'group' if len(names) == 1 else 'groups'} {listed(names, _GROUPS_SHOWN)}"
    return f"the deletion includes records not yet read by {groups}"
