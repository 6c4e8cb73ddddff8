"""The metrics of brokers, topics, sizes and health."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from typing import Final

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.health.causes.mutes import Mute
from logctl.admin.health.findings import FindingSeverity
from logctl.admin.nodes.cluster_view import ClusterView, missing
from logctl.admin.topics.sizes import sum_up
from logctl.client.admin.log_dirs import Directories
from logctl.client.admin.partition_offsets import Edges
from logctl.client.routing import Metadata
from logctl.common.metrics.exposition import Family
from logctl.common.metrics.partition_lines import PartitionLines
from logctl.common.metrics.process import build_labels
from logctl.services.exporter.model.names import family
from logctl.services.exporter.server.health import TimedHealth

_OF_PARTITION: Final[dict[str, Callable[[Partition], int | None]]] = {
    "kafka_topic_partition_leader": lambda partition: partition.leader,
    "kafka_topic_partition_leader_is_preferred": lambda partition: int(partition.replicas[:1] == (partition.leader,)),
    "kafka_topic_partition_replicas": lambda partition: len(partition.replicas),
    "kafka_topic_partition_in_sync_replica": lambda partition: len(partition.isr),
    "kafka_topic_partition_under_replicated_partition": lambda partition: int(bool(missing(partition))),
}
_LOSSES: Final = {
    "logctl_consumergroup_lost_records": "critical",
    "logctl_consumergroup_expiry_seconds": "warning",
}
"""Metric of groups -> the severity with which it is listed as a finding."""
_COUNTED_CHECKS: Final = ("offline-partitions", "under-min-isr", "under-replicated")


def broker_families(metadata: Metadata) -> list[Family]:
    info = family("kafka_broker_info")
    for node_id, broker in sorted(metadata.brokers.items()):
        info.add(1, node_id, str(broker.address))
    cluster = family("logctl_cluster_info").add(1 if metadata.cluster_id else None, metadata.cluster_id or "")
    return [family("kafka_brokers").add(len(metadata.brokers)), info, cluster]


def topic_families(topics: Mapping[str, Topic], lines: PartitionLines) -> list[Family]:
    counts = family("kafka_topic_partitions")
    for name, topic in topics.items():
        counts.add(len(topic.partitions), name)
    found = [counts]
    for metric, value_of in _OF_PARTITION.items():
        found.append(family(metric))
        for name, topic in topics.items():
            lines.add(found[-1], (name,), range(len(topic.partitions)), list(map(value_of, topic.partitions)))
    return found


def offset_families(topics: Mapping[str, Topic], ends: Edges, lines: PartitionLines) -> list[Family]:
    current, oldest = family("kafka_topic_partition_current_offset"), family("kafka_topic_partition_oldest_offset")
    for name in topics:
        for target, offsets in ((current, ends.end.of(name)), (oldest, ends.first.of(name))):
            lines.add(target, (name,), range(len(offsets)), offsets)
    return [current, oldest]


def size_families(topics: Mapping[str, Topic], view: ClusterView, lines: PartitionLines) -> list[Family]:
    found = [entry for _, entries in sorted(view.log_dirs.items()) for entry in entries]
    directories = Directories(found, {}, view.cluster_id, tuple(view.brokers))
    logs: dict[tuple[int | None, str, int], int] = {
        (directory.broker, replica.topic, replica.partition): replica.size_bytes
        for directory, replica in directories.replicas()
        if not replica.is_future
    }
    partitions = family("logctl_topic_partition_size_bytes")
    for name, topic in topics.items():
        sizes = [logs.get((partition.leader, name, partition.number)) for partition in topic.partitions]
        lines.add(partitions, (name,), range(len(sizes)), sizes)
    leaders, replicas = family("logctl_topic_size_bytes"), family("logctl_topic_all_replicas_size_bytes")
    for size in sum_up(list(topics.values()), directories):
        leaders.add(size.leader_bytes, size.name)
        replicas.add(size.all_bytes if size.complete and size.leader_bytes is not None else None, size.name)
    total, usable = family("logctl_log_dir_total_bytes"), family("logctl_log_dir_usable_bytes")
    for directory in found:
        total.add(directory.total_bytes, directory.broker, directory.path)
        usable.add(directory.usable_bytes, directory.broker, directory.path)
    by_broker: dict[int | None, int] = dict.fromkeys((directory.broker for directory in found), 0)
    for (broker, name, _), size_bytes in logs.items():
        by_broker[broker] += size_bytes if name in topics else 0
    brokers = family("logctl_broker_logs_size_bytes")
    for broker, size_bytes in by_broker.items():
        brokers.add(size_bytes, str(broker))
    return [partitions, leaders, replicas, brokers, total, usable]


def health_families(health: TimedHealth, others: Iterable[Family], muted: Iterable[Mute]) -> list[Family]:
    """Return the health metrics. A check that could not run may hide a fault, so "healthy" needs all checks.
    `others`: the other metrics of the reading, which name the groups that lose records."""
    findings = health.report.findings
    verdict = family("logctl_health_verdict")
    if health.report.verdict != "healthy" or not health.check_failures:
        for word in ("healthy", "degraded", "critical"):
            verdict.add(int(word == health.report.verdict), word)
    hindered = {finding.check for finding in findings if finding.obstacle is not None}
    counts = Counter((finding.check, finding.severity) for finding in findings)
    by_check = family("logctl_health_findings")
    for check in (check for check in health.checks if check not in hindered):
        for severity in FindingSeverity:
            by_check.add(counts[check, severity], check, severity.value)
    by_subject = family("logctl_health_finding")
    by_subject.rows += Counter(
        (found.check, found.severity.value, found.subject, "could not run" if found.obstacle else "found")
        for found in findings
    ).items()
    by_subject.rows += Counter(
        ("unread-records", _LOSSES[other.name], f"group {labels[0]}", "found")
        for other in others
        if other.name in _LOSSES
        for labels, _ in other.rows
    ).items()
    partitions = family("logctl_health_partitions")
    for check in (check for check in _COUNTED_CHECKS if check in health.checks and check not in hindered):
        partitions.add(sum(finding.partitions for finding in findings if finding.check == check), check)
    builds = family("logctl_node_build_info")
    for node_id, node in health.report.view.builds.items():
        if node.build is not None:
            builds.add(1, node_id, *build_labels(node.build))
    mutes = family("logctl_health_mute")
    for mute in muted:
        mutes.add(1, mute.name, mute.severity)
    return [verdict, by_check, by_subject, partitions, builds, mutes]
