"""The name, labels and meaning of each metric of the exporter. The `kafka_` names are those of kafka_exporter."""

from __future__ import annotations

from typing import Final

from logctl.common.metrics.exposition import Family
from logctl.common.metrics.process import BUILD_LABELS

_TOPIC: Final = ("topic",)
_PARTITION: Final = ("topic", "partition")
_GROUP: Final = ("consumergroup",)
_GROUP_TOPIC: Final = (*_GROUP, *_TOPIC)
_GROUP_PARTITION: Final = (*_GROUP, *_PARTITION)
_LOG_DIR: Final = ("broker", "path")
_PART: Final = ("part",)

EXPORTED: Final[dict[str, tuple[tuple[str, ...], str]]] = {
    "kafka_brokers": ((), "Number of brokers in the cluster's metadata."),
    "kafka_broker_info": (("id", "address"), "Always 1; the labels give each broker's id and address."),
    "logctl_cluster_info": (("cluster_id",), "Always 1; the label gives the cluster id."),
    "kafka_topic_partitions": (_TOPIC, "Number of partitions of the topic."),
    "kafka_topic_partition_leader": (_PARTITION, "Broker id of the partition's leader; absent without a leader."),
    "kafka_topic_partition_leader_is_preferred": (_PARTITION, "1 if the preferred replica is the leader, else 0."),
    "kafka_topic_partition_replicas": (_PARTITION, "Number of replicas of the partition."),
    "kafka_topic_partition_in_sync_replica": (_PARTITION, "Number of in-sync replicas of the partition."),
    "kafka_topic_partition_under_replicated_partition": (_PARTITION, "1 if a replica is not in sync, else 0."),
    "kafka_topic_partition_current_offset": (_PARTITION, "High watermark of the partition."),
    "kafka_topic_partition_oldest_offset": (_PARTITION, "Log start offset of the partition."),
    "kafka_consumergroup_members": (_GROUP, "Number of members of the group."),
    "logctl_consumergroup_state": ((*_GROUP, "type", "state"), "Always 1; the labels give the group's type and state."),
    "logctl_consumergroup_verdict": (
        (*_GROUP, "verdict"),
        "Always 1; the label gives the group's lag verdict, such as ok, blocked or stalled. Absent while unknown.",
    ),
    "logctl_consumergroup_progress": (
        (*_GROUP, "progress"),
        "Always 1; the label says more than the verdict, such as catching-up or never-committed. Otherwise absent.",
    ),
    "logctl_consumergroup_catch_up_seconds": (_GROUP, "Estimated time until a group that is catching up has no lag."),
    "logctl_consumergroup_quota_limited": (_GROUP, "1 while a quota holds the group back; otherwise absent."),
    "logctl_consumergroup_partitions_without_commit": (
        _GROUP_TOPIC,
        "Partitions with records in which the group has no offset, and so no lag series; absent if there are none.",
    ),
    "logctl_consumergroup_lost_records": (_GROUP_TOPIC, "Records deleted before the group read them; absent if none."),
    "logctl_consumergroup_expiry_seconds": (
        _GROUP_TOPIC,
        "Time until retention may delete unread records. Present only near that time, if the group does not keep up.",
    ),
    "logctl_consumergroup_client_members": ((*_GROUP, "client_id"), "Number of the group's members per client id."),
    "kafka_consumergroup_current_offset": (_GROUP_PARTITION, "The group's committed offset in the partition."),
    "kafka_consumergroup_current_offset_sum": (_GROUP_TOPIC, "Sum of the group's committed offsets in the topic."),
    "kafka_consumergroup_lag": (_GROUP_PARTITION, "High watermark minus the group's committed offset."),
    "kafka_consumergroup_lag_sum": (_GROUP_TOPIC, "The group's lag in the topic's partitions with a committed offset."),
    "logctl_consumergroup_held_back_records": (_GROUP_TOPIC, "Unread records held back by open transactions."),
    "logctl_consumergroup_lag_seconds": (_GROUP_PARTITION, "Age in seconds of the oldest unread record; 0 if no lag."),
    "logctl_consumergroup_max_lag_seconds": (
        _GROUP,
        "Age of the group's oldest unread record in any partition; a minimum where the group has no offset.",
    ),
    "logctl_consumergroup_partitions_with_estimated_age": (
        _GROUP_TOPIC,
        "Partitions whose lag in seconds is an estimate; absent if there are none.",
    ),
    "logctl_consumergroup_allowed_delay_seconds": (
        _GROUP,
        "The allowed delay of the team or of the exporter's machine; it replaces the 5 minutes of LogctlConsumerLag.",
    ),
    "logctl_consumergroup_partitions_without_timestamp": (
        _GROUP_TOPIC,
        "Partitions whose oldest unread record has no timestamp, or one in the future; absent if there are none.",
    ),
    "logctl_sharegroup_waiting_records": (_GROUP_TOPIC, "Unfinished records that no member holds. From logctl nodes."),
    "logctl_sharegroup_in_flight_records": (_GROUP_TOPIC, "Records that members hold. From logctl nodes."),
    "logctl_sharegroup_redelivered_records": (
        _GROUP_TOPIC,
        "Records in flight that were delivered before. From logctl nodes.",
    ),
    "logctl_sharegroup_given_up_records": (
        _GROUP_TOPIC,
        "Records given up at the delivery limit; falls when a broker restarts. From logctl nodes.",
    ),
    "logctl_sharegroup_window_usage_ratio": (
        _GROUP_PARTITION,
        "Size of the window, divided by its limit; from 1 on, no further batch is delivered. From logctl nodes.",
    ),
    "logctl_sharegroup_deliveries_total": (_GROUP_PARTITION, "Records delivered to members. From logctl nodes."),
    "logctl_sharegroup_redeliveries_total": (
        _GROUP_PARTITION,
        "Deliveries after a release or an expired lock. From logctl nodes.",
    ),
    "logctl_sharegroup_partitions_without_start_offset": (
        _GROUP_TOPIC,
        "Partitions in which the share group has no start offset yet, and so no known lag.",
    ),
    "logctl_sharegroup_dead_letter_topic_usable": (
        _GROUP_TOPIC,
        "1 if the share group's dead-letter topic can take records, else 0; absent without such a topic.",
    ),
    "logctl_streamsgroup_tasks": ((*_GROUP, "role"), "Number of the streams group's active, standby or warmup tasks."),
    "logctl_streamsgroup_status": (
        (*_GROUP, "status"),
        "Always 1; the label gives a fault of the streams group, such as missing-source-topics.",
    ),
    "logctl_topic_partition_size_bytes": (_PARTITION, "Size of the partition's local log on its leader."),
    "logctl_topic_size_bytes": (_TOPIC, "Size of the topic's local logs, counting only the leader replicas."),
    "logctl_topic_all_replicas_size_bytes": (_TOPIC, "Bytes in the topic's local logs, counting all replicas."),
    "logctl_broker_logs_size_bytes": (("broker",), "Bytes in the broker's local logs of the exported topics."),
    "logctl_log_dir_total_bytes": (_LOG_DIR, "Total size in bytes of the disk volume that holds the log directory."),
    "logctl_log_dir_usable_bytes": (_LOG_DIR, "Free space on the volume of the log directory."),
    "logctl_health_verdict": (
        ("verdict",),
        "1 if the verdict label (healthy, degraded or critical) is the cluster's current health, else 0.",
    ),
    "logctl_health_findings": (
        ("check", "severity"),
        "Number of problems that the health check found; absent if the check could not run.",
    ),
    "logctl_health_finding": (
        ("check", "severity", "subject", "outcome"),
        "Number of findings of the health check, per affected resource. The outcome is 'found' or 'could not run'. "
        "The check unread-records lists groups that have lost records (critical) or are about to (warning).",
    ),
    "logctl_node_build_info": (
        ("node_id", *BUILD_LABELS),
        "Always 1; the labels give each logctl node's build. Read with the health checks.",
    ),
    "logctl_health_mute": (
        ("cause", "severity"),
        "Always 1, for each mute of the team or of the exporter's machine. Muted findings are still counted.",
    ),
    "logctl_health_partitions": (("check",), "Number of partitions in which the health check found a problem."),
    "logctl_exporter_up": ((), "1 if the cluster answered the exporter's latest poll, else 0."),
    "logctl_exporter_complete": (
        _PART,
        "1 if the exporter's latest poll read this category of metrics (such as offsets) completely, else 0.",
    ),
    "logctl_exporter_errors_total": (
        _PART,
        "Number of times the exporter could not read this category of metrics (such as offsets) completely.",
    ),
    "logctl_exporter_fetched_bytes_total": (
        (),
        "Bytes of records that the exporter fetched to measure lag. Brokers count them as consumed.",
    ),
    "logctl_exporter_last_success_timestamp_seconds": (
        _PART,
        "When the exporter last read this category of metrics (such as offsets) completely.",
    ),
    "logctl_exporter_reading_timestamp_seconds": ((), "When the exporter's latest poll of the cluster began."),
    "logctl_exporter_reading_duration_seconds": ((), "Duration of the exporter's latest poll of the cluster."),
    "logctl_exporter_unmeasured_positions": (
        (),
        "Number of committed offsets whose lag in seconds could be neither measured nor estimated.",
    ),
}
"""Name -> labels and help."""


def family(name: str) -> Family:
    """A new family without rows."""
    labels, meaning = EXPORTED[name]
    return Family(name, "counter" if name.endswith("_total") else "gauge", meaning, labels)
