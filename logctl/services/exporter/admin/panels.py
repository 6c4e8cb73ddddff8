"""The panels of the Grafana dashboard. In a query, `@node`, `@exporter` and `@service` select the series of that role
in the chosen cluster, and `@cluster` stands for the label that identifies the cluster. `@topic` and `@group` select the
chosen topics and groups."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, Literal, NamedTuple

from logctl.services.exporter.admin import cluster_counts
from logctl.services.exporter.admin.prometheus import service_metrics

Colours = Sequence[tuple[float | None, str]]
"""The colour from each value upwards; the first has no value."""

_NEUTRAL: Final[Colours] = ((None, "text"),)
_ZERO_OR_RED: Final[Colours] = ((None, "green"), (1, "red"))
_ZERO_OR_ORANGE: Final[Colours] = ((None, "green"), (1, "orange"))
_EXACTLY_ONE: Final[Colours] = ((None, "red"), (1, "green"), (2, "red"))
_SERVICES: Final = "Services (needs logctl services)"
_GROUP: Final = "{{consumergroup}}"
_INSTANCE: Final = "{{instance}}"


class GrafanaPanel(NamedTuple):
    """`unit`: Grafana's id of the unit. `queries`: by the template of their legend."""

    kind: Literal["stat", "timeseries", "table"]
    title: str
    unit: str
    queries: Mapping[str, str]
    description: str = ""
    colours: Colours = _NEUTRAL


def _stat(title: str, query: str, colours: Colours = _NEUTRAL, unit: str = "none") -> GrafanaPanel:
    return GrafanaPanel("stat", title, unit, {title: query}, colours=colours)


def _graph(title: str, unit: str, queries: Mapping[str, str], description: str = "") -> GrafanaPanel:
    return GrafanaPanel("timeseries", title, unit, queries, description)


def _rate(counter: str, by: str = "", selection: str = "@node") -> str:
    return f"sum by ({by}) (rate({counter}{{{selection}}}[$__rate_interval]))"


def _of_topics(counter: str) -> str:
    return _rate(f"kafka_server_brokertopicmetrics_{counter}_total")


def _p99(histogram: str, by: str, selection: str = "@node") -> str:
    return f"histogram_quantile(0.99, {_rate(f'{histogram}_bucket', f'{by}, le', selection)})"


def _top(query: str) -> str:
    return f"topk(10, {query})"


def _of_groups(gauge: str) -> str:
    return _top(f"sum by (consumergroup) (max by (consumergroup, topic) ({gauge}{{@exporter, @group, @topic}}))")


def _offset_rate(gauge: str, by: str, selection: str) -> str:
    """Return a query for the growth of offsets. `rate` would take a rewound offset for a counter's restart."""
    growth = f"clamp_min(deriv({gauge}{{@exporter, {selection}}}[$__rate_interval]), 0)"
    return f"sum by ({by}) (max by (consumergroup, topic, partition) ({growth}))"


_END_OFFSET: Final = "kafka_topic_partition_current_offset"
_REDELIVERIES: Final = (
    "max by (consumergroup, topic, partition) "
    "(rate(logctl_sharegroup_redeliveries_total{@exporter, @group, @topic}[$__rate_interval]))"
)
_PRODUCED_ON_CLUSTER: Final = _offset_rate(_END_OFFSET, "topic", "@topic")
_PRODUCED_ON_NODES: Final = _rate("kafka_server_brokertopicmetrics_messagesin_total", "topic", "@node, @topic")
_VERDICTS: Final = (
    "max by (consumergroup, verdict) (logctl_consumergroup_verdict{@exporter, @group} or on (consumergroup) "
    'label_replace(kafka_consumergroup_members{@exporter, @group}, "verdict", "unknown", "", ""))'
)
_REQUEST_TIME: Final = "logctl_request_duration_seconds"
_FIRING: Final = 'ALERTS{cluster="$cluster", alertname=~"Logctl.+", alertstate="firing"}'
_FINDINGS: Final = "max by (severity, check, subject, outcome) (logctl_health_finding{@exporter})"
_EXPORTER_BYTES: Final = _rate("logctl_exporter_fetched_bytes_total", selection="@exporter")
_CONSUMED: Final = f"clamp_min({_of_topics('bytesout')} - ({_EXPORTER_BYTES} or vector(0)), 0)"

OPEN_ROWS: Final = ("Overview", "Topics", "Consumer groups")
"""The exporter alone fills these rows, for any cluster. The other rows start collapsed."""
_ROWS: Final[Mapping[str, Sequence[GrafanaPanel]]] = {
    "Overview": (
        _stat("Brokers", "max(kafka_brokers{@exporter}) or sum(logctl_node_ready{@node})"),
        _stat("Records produced", _offset_rate(_END_OFFSET, "", 'topic!~"__.*"'), unit="cps"),
        _stat("Active controllers", cluster_counts.CONTROLLERS, _EXACTLY_ONE),
        _stat("Partitions", "sum(max by (topic) (kafka_topic_partitions{@exporter}))"),
        _stat("Offline partitions", cluster_counts.OFFLINE, _ZERO_OR_RED),
        _stat("Under min ISR", cluster_counts.UNDER_MIN_ISR, _ZERO_OR_RED),
        _stat("Under-replicated", cluster_counts.UNDER_REPLICATED, _ZERO_OR_ORANGE),
        _stat("Size on disk", "sum(max by (broker) (logctl_broker_logs_size_bytes{@exporter}))", unit="bytes"),
        GrafanaPanel("table", "Firing alerts", "none", {"Alerts": f"count by (severity, alertname) ({_FIRING})"}),
        GrafanaPanel(
            "table", "Health findings", "none", {"Findings": _FINDINGS},
            "The problems that logctl's `cluster health` reports.",
        ),
    ),
    "Topics": (
        _graph(
            "Records produced per topic", "cps", {"{{topic}}": _top(f"{_PRODUCED_ON_CLUSTER} or {_PRODUCED_ON_NODES}")},
            "Records per second, for the ten busiest of the chosen topics. Transaction markers count as records.",
        ),
        _graph(
            "Topic size", "bytes", {"{{topic}}": _top("max by (topic) (logctl_topic_size_bytes{@exporter, @topic})")},
            "The ten largest of the chosen topics, by the size of their leader replicas on local disk.",
        ),
        _graph("Disk space used", "percentunit", {
            "broker {{broker}} {{path}}": "max by (broker, path) "
            "(1 - logctl_log_dir_usable_bytes{@exporter} / logctl_log_dir_total_bytes{@exporter})",
        }),
    ),
    "Consumer groups": (
        _graph(
            "Consumer lag as record age", "s",
            {_GROUP: _top("max by (consumergroup) (logctl_consumergroup_lag_seconds{@exporter, @group, @topic})")},
            "The age of the oldest unread record, for the ten of the chosen groups that are furthest behind.",
        ),
        _graph("Consumer lag in offsets", "short", {_GROUP: _of_groups("kafka_consumergroup_lag_sum")}),
        _graph("Records committed", "cps", {
            _GROUP: _top(_offset_rate("kafka_consumergroup_current_offset", "consumergroup", "@group, @topic")),
        }),
        _graph("Members per group", "short", {
            _GROUP: _top("max by (consumergroup) (kafka_consumergroup_members{@exporter, @group})"),
        }),
        _graph(
            "Groups by verdict", "short", {"{{verdict}}": f"count by (verdict) ({_VERDICTS})"},
            "The verdicts of logctl's `group lag`.",
        ),
    ),
    "Share and streams groups": (
        _graph(
            "Share group records", "short",
            {
                "{{consumergroup}} waiting": _of_groups("logctl_sharegroup_waiting_records"),
                "{{consumergroup}} in flight": _of_groups("logctl_sharegroup_in_flight_records"),
            },
            "Records that wait for a member, and records that members hold. Only logctl nodes report them.",
        ),
        _graph(
            "Share group redeliveries", "cps",
            {_GROUP: _top(f"sum by (consumergroup) ({_REDELIVERIES})")},
            "Records per second that are delivered again after a release or an expired lock.",
        ),
        _graph("Streams group tasks", "short", {
            "{{consumergroup}} {{role}}":
                _top("max by (consumergroup, role) (logctl_streamsgroup_tasks{@exporter, @group})"),
        }),
    ),
    "Requests (needs logctl nodes)": (
        _graph(
            "Throughput", "binBps", {"produced": _of_topics("bytesin"), "consumed": _CONSUMED},
            "Bytes per second, without the batches that the exporter fetches to measure lag.",
        ),
        _graph("Requests", "reqps", {"{{api}}": _top(_rate("logctl_requests_total", "api"))}),
        _graph(
            "Produce time, 99th percentile", "s", {_INSTANCE: _p99(_REQUEST_TIME, "instance", '@node, api="Produce"')},
            "Time to answer a Produce request, including the wait for the disk flush and for followers.",
        ),
        _graph("Failed requests", "reqps", {
            "produce": _of_topics("failedproducerequests"),
            "fetch": _of_topics("failedfetchrequests"),
            "internal faults": _rate("logctl_request_faults_total"),
        }),
        _graph("Connections", "short", {
            _INSTANCE: "sum by (instance) (kafka_server_socket_server_metrics_connection_count{@node})",
        }),
        _graph(
            "Throttle time", "short", {_INSTANCE: _rate("logctl_throttle_seconds_total", "instance")},
            "Throttle time imposed by quotas, in seconds per second, summed over all clients.",
        ),
        _graph("Oldest open transaction", "s", {_INSTANCE: "logctl_transaction_oldest_age_seconds{@node}"}),
    ),
    "Nodes (needs logctl nodes)": (
        _stat("Nodes ready", "sum(logctl_node_ready{@node})"),
        _stat("Nodes down", "sum(1 - up{@node})", _ZERO_OR_RED),
        _graph(
            "Event loop utilization", "percentunit",
            {_INSTANCE: "1 - kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent{@node}"},
            "Share of time that each node's only request-handling thread is busy; at 100% the node is saturated.",
        ),
        _graph(
            "CPU", "percentunit", {_INSTANCE: _rate("process_cpu_seconds_total", "instance")},
            "CPU usage of each node's process; 100% is one core.",
        ),
        _graph("Resident memory", "bytes", {_INSTANCE: "process_resident_memory_bytes{@node}"}),
        _graph("Partitions led", "short", {_INSTANCE: "kafka_server_replicamanager_leadercount{@node}"}),
        _graph("Under-replicated partitions", "short", {
            _INSTANCE: "kafka_server_replicamanager_underreplicatedpartitions{@node}",
            "whole cluster": cluster_counts.UNDER_REPLICATED,
        }),
        _graph(
            "Quorum epoch", "none", {"epoch": "max(kafka_server_raftmetrics_current_epoch{@node})"},
            "The epoch of the controller quorum, which rises with each controller election.",
        ),
    ),
    "Storage (needs logctl nodes)": (
        _graph("Flush time, 99th percentile", "s", {_INSTANCE: _p99("logctl_flush_duration_seconds", "instance")}),
        _graph("Compaction throughput", "binBps", {_INSTANCE: _rate("logctl_cleaner_input_bytes_total", "instance")}),
        _graph("Remote storage upload backlog", "bytes", {_INSTANCE: "logctl_tier_backlog_bytes{@node}"}),
        _graph("Remote storage throughput", "binBps", {
            "uploaded": _rate("logctl_tier_uploaded_bytes_total"), "fetched": _rate("logctl_tier_fetched_bytes_total"),
        }),
        _graph("Remote storage errors", "ops", {"{{task}}": _rate("logctl_tier_errors_total", "task")}),
    ),
    _SERVICES: (
        _graph(
            "Services ready", "none",
            {"{{local_service}} {{instance}}": "logctl_service_ready{@service} or up{@service}"},
            "1 while the logctl service (such as a schema registry) is ready, else 0.",
        ),
    ),
}  # fmt: skip


def panel_rows() -> dict[str, Sequence[GrafanaPanel]]:
    """Return the panels by the title of their row, with those that services declare."""
    declared = [panel for service in service_metrics() for panel in service.panels]
    return {**_ROWS, _SERVICES: (*_ROWS[_SERVICES], *declared)}
