"""Reads the retention settings of the topics that a cause may name."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Final

from logctl.admin.changes.config_values import is_true
from logctl.admin.changes.snapshot import Topic
from logctl.admin.health.causes.evidence import LocalRetention, RetentionRules
from logctl.admin.health.causes.tier import is_upload_stuck
from logctl.admin.topics.tier_status import COPY_DISABLE, remote_parts, tier_status, topic_tier
from logctl.client.admin.configs import Entity, describe_each, topic_configs
from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import Deadline, now_ms
from logctl.client.routing import Cluster
from logctl.tier.names import TOPIC_SWITCH

_SETTINGS: Final = [
    "cleanup.policy", "retention.ms", "retention.bytes", "segment.bytes", "segment.ms", "file.delete.delay.ms",
    TOPIC_SWITCH, COPY_DISABLE, "local.retention.ms", "local.retention.bytes",
    "remote.copy.lag.ms", "remote.copy.lag.bytes",
]  # fmt: skip
_CHECK_INTERVAL: Final = "log.retention.check.interval.ms"
_DEFAULT_CHECK_INTERVAL_MS: Final = 300_000
_SAMPLED_PARTITIONS: Final = 16


def read_retention(cluster: Cluster, topics: Iterable[str], deadline: Deadline) -> dict[str, RetentionRules]:
    """Topics whose settings the user may not read are left out."""
    described, _ = topic_configs(cluster, sorted(topics), deadline, _SETTINGS)
    found = {}
    for name, entries in described.items():
        values = {entry.name: entry.value for entry in entries if entry.value is not None}
        found[name] = RetentionRules(
            "delete" in values.get("cleanup.policy", "delete"),
            int(values.get("retention.ms", -1)),
            int(values.get("retention.bytes", -1)),
            int(values.get("segment.bytes", 1 << 30)),
            int(values.get("file.delete.delay.ms", 60_000)),
            local=_local_retention(name, values) if is_true(values.get(TOPIC_SWITCH)) else None,
            segment_ms=int(values.get("segment.ms", RetentionRules().segment_ms)),
            compacts="compact" in values.get("cleanup.policy", ""),
        )
    return found


def read_check_interval_ms(cluster: Cluster, brokers: Iterable[int], deadline: Deadline) -> int:
    """Return the longest time between the retention checks of these brokers; the default if it cannot be read."""
    entities = [Entity("broker", str(broker)) for broker in brokers]
    answers = describe_each(cluster, entities, deadline, [_CHECK_INTERVAL]).answers.values()
    intervals = (int(config.value) for configs in answers for config in configs if config.value)
    return max(intervals, default=_DEFAULT_CHECK_INTERVAL_MS)


def _local_retention(name: str, values: Mapping[str, str]) -> LocalRetention:
    tier = topic_tier(name, values)
    return LocalRetention(
        -1 if tier.local_retention_ms is None else tier.local_retention_ms,
        -1 if tier.local_retention_bytes is None else tier.local_retention_bytes,
        tier.uploads,
        copy_lag_ms=int(values.get("remote.copy.lag.ms", 0)),
        copy_lag_bytes=int(values.get("remote.copy.lag.bytes", -1)),
    )


def with_uploads(cluster: Cluster, topic: str, retention: RetentionRules, deadline: Deadline) -> RetentionRules:
    """With the state of a tiered topic's uploads, where the brokers report it."""
    if retention.local is None or not cluster.offers("DescribeTieredStorage"):
        return retention
    status = tier_status(cluster, [topic], deadline)
    partitions = [partition for tiered in status.topics.values() for partition in tiered.partitions]
    tasks = {problem.task for broker in status.brokers for problem in broker.problems}
    is_stuck = bool(tasks & {"metadata", "settings"}) or any(is_upload_stuck(one, now_ms()) for one in partitions)
    return retention._replace(local=retention.local._replace(is_stuck=is_stuck))


def tiered_sizes(
    cluster: Cluster, retention: Mapping[str, RetentionRules], deadline: Deadline
) -> dict[tuple[str, int], int]:
    """The bytes that count towards retention.bytes, for the partitions of tiered topics with that limit."""
    topics = [name for name, rules in retention.items() if rules.local and rules.retention_bytes >= 0]
    tiered = remote_parts(cluster, topics, deadline).values() if topics else ()
    return {
        partition.place: partition.local_bytes + partition.remote_only_bytes
        for partition in tiered
        if partition.local_bytes is not None and partition.remote_only_bytes is not None
    }


def with_timing(
    cluster: Cluster, topic: Topic, retention: RetentionRules, brokers: Collection[int], deadline: Deadline
) -> RetentionRules:
    """With what a remedy for a filling volume needs: the brokers' check interval, and the topic's newest record."""
    from logctl.admin.records.sample import Span, glance

    retention = retention._replace(check_interval_ms=read_check_interval_ms(cluster, brokers, deadline))
    numbers = [entry.number for entry in topic.partitions][:_SAMPLED_PARTITIONS]
    ends = edges(cluster, {topic.name: set(numbers)}, deadline)
    firsts, stables = ends.first.of(topic.name), ends.stable.of(topic.name)
    spans = {
        (topic.name, number): Span(max(first, end - 2), end)  # the last offset may be a transaction marker
        for number, (first, end) in enumerate(zip(firsts, stables, strict=False))
        if first is not None and end is not None and first < end
    }
    glances = glance(cluster, spans, deadline).found.values()
    timestamps = (record.timestamp for glanced in glances for record in glanced.records if record.timestamp >= 0)
    return retention._replace(newest_ms=max(timestamps, default=None))
