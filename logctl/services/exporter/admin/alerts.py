"""The alert rules for Prometheus.

In a query, `@node`, `@exporter` and `@service` select a role (`prometheus.py`), `@cluster` stands for the labels that
identify a cluster, and `@window` for the range of a rate. In a command, CLUSTER stands for the option that selects the
alert's cluster, and `<label>` for a label's value in quotes.
"""

from __future__ import annotations

import re
from typing import Final, Literal, NamedTuple

from logctl.services.exporter.admin import cluster_counts
from logctl.services.exporter.admin.prometheus import service_metrics, with_selection, yaml_text

# Times, in scrape intervals; at 15 s they are 30 s, 1 min, 5 min and 2 min.
SHORT: Final = 2
MEDIUM: Final = 4
LONG: Final = 20
_WINDOW: Final = 8


class AlertRule(NamedTuple):
    """`measure` selects the series, and `condition` keeps the series that alert. `waits`: for how many
    scrape intervals the condition must hold."""

    name: str
    severity: Literal["critical", "warning"]
    waits: int
    measure: str
    condition: str
    summary: str
    command: str = "logctl cluster health CLUSTER"


_NODE: Final = "{{ or $labels.node $labels.broker $labels.instance }}"
_GROUP: Final = "{{ $labels.consumergroup }}"
_SERVICE: Final = "{{ or $labels.local_service $labels.instance }}"
_VOLUME: Final = "The volume of {{ or $labels.log_dir $labels.path }} on node " + _NODE
_MISSING_BROKERS: Final = 'logctl_health_findings{@exporter, check="missing-brokers", severity="warning"}'
_CERTIFICATE_DAYS: Final = "(logctl_listener_certificate_expiry_timestamp_seconds{@node} - time()) / 86400"
_CERTIFICATE: Final = "The TLS certificate of listener {{ $labels.listener }} on node " + _NODE
_WITH_OWN_ALERT: Final = "missing-brokers|under-replicated|at-min-isr|full-log-dirs|lagging-quorum|quorum-voters"
"""The health checks whose warnings another rule reports."""
_UNLESS_GROUP_OK: Final = 'unless on (cluster, consumergroup) logctl_consumergroup_verdict{@exporter, verdict="ok"}'
_ALLOWED_DELAY: Final = "max by (cluster, consumergroup) (logctl_consumergroup_allowed_delay_seconds{@exporter})"
_UNLESS_NODE_DOWN: Final = "unless on (cluster) up{@node} == 0"


def _of_volumes(template: str) -> str:
    """A query over FREE and SIZE: from the nodes, or from the exporter for a broker that is not scraped."""

    def filled(free: str, size: str) -> str:
        return template.replace("FREE", free).replace("SIZE", size)

    of_nodes = filled("logctl_log_dir_free_bytes{@node}", "logctl_log_dir_size_bytes{@node}")
    of_exporter = filled("logctl_log_dir_usable_bytes{@exporter}", "logctl_log_dir_total_bytes{@exporter}")
    scraped = 'label_replace(logctl_node_info{@node}, "broker", "$1", "node_id", "(.*)")'
    return f"({of_nodes} or max by (@cluster, broker, path) ({of_exporter}) unless on (cluster, broker) {scraped})"


def _failing(api: str) -> AlertRule:
    def rate(outcome: str) -> str:
        counter = f"kafka_server_brokertopicmetrics_{outcome}{api.lower()}requests_total{{@node}}"
        return f"sum by (@cluster, topic) (rate({counter}[@window]))"

    return AlertRule(
        f"{api}RequestsFailing", "warning", LONG, f"{rate('failed')} / {rate('total')}", "> 0.05",
        "{{ $value | humanizePercentage }} of the " + api + " requests for topic {{ $labels.topic }} fail",
        "logctl topic describe CLUSTER -- <topic>",
    )  # fmt: skip


def _of_verdict(name: str, word: str, summary: str) -> AlertRule:
    """Any verdict counts in the measure, so that a healthy group has a series."""
    verdicts = "max by (@cluster, consumergroup, verdict) (logctl_consumergroup_verdict{@exporter})"
    condition = f'and on (cluster, consumergroup, verdict) logctl_consumergroup_verdict{{@exporter, verdict="{word}"}}'
    return AlertRule(name, "warning", LONG, verdicts, condition, summary, _GROUP_LAG)


_GROUP_LAG: Final = "logctl group lag CLUSTER -- <consumergroup>"
_USED: Final = _of_volumes("1 - FREE / SIZE")

_ALERTS: Final = (
    AlertRule("NodeDown", "critical", SHORT, "up{@node}", "== 0", f"Node {_NODE} does not answer scrapes"),
    AlertRule("NodeNotReady", "warning", MEDIUM, "logctl_node_ready{@node}", "== 0", f"Node {_NODE} is not ready"),
    AlertRule(
        "BrokerDown", "warning", MEDIUM, f"max by (@cluster) ({_MISSING_BROKERS})", f"> 0 {_UNLESS_NODE_DOWN}",
        "Number of brokers that are offline, or do not answer the metrics exporter: {{ $value }}",
    ),
    AlertRule(
        "NoController", "critical", MEDIUM, cluster_counts.CONTROLLERS, "== 0",
        "There is no active controller", "logctl cluster quorum CLUSTER",
    ),
    AlertRule(
        "SeveralControllers", "critical", MEDIUM, cluster_counts.SCRAPED_CONTROLLERS, "> 1",
        "{{ $value }} nodes act as the active controller", "logctl cluster quorum CLUSTER",
    ),
    AlertRule(
        "OfflinePartitions", "critical", SHORT, cluster_counts.OFFLINE, "> 0",
        "Number of partitions without a leader: {{ $value }}", "logctl partition list --offline CLUSTER",
    ),
    AlertRule(
        "UnderMinIsrPartitions", "critical", MEDIUM, cluster_counts.UNDER_MIN_ISR, "> 0",
        "Number of partitions below min.insync.replicas: {{ $value }}",
        "logctl partition list --under-min-isr CLUSTER",
    ),
    AlertRule(
        "UnderReplicatedPartitions", "warning", LONG, cluster_counts.UNDER_REPLICATED, "> 0",
        "Number of partitions with a replica out of sync: {{ $value }}",
        "logctl partition list --under-replicated CLUSTER",
    ),
    AlertRule(
        "DiskFilling", "warning", LONG, _USED, "> 0.85",
        _VOLUME + " is {{ $value | humanizePercentage }} full", "logctl topic size --sort -size CLUSTER",
    ),
    AlertRule(
        "DiskFullSoon", "critical", LONG,
        _of_volumes("1 - predict_linear(FREE[1h], 4 * 3600) / SIZE"), f"> 1 and {_USED} > 0.6",
        _VOLUME + " will be full within 4 hours at the rate of the last hour", "logctl topic size --sort -size CLUSTER",
    ),
    AlertRule(
        "OfflineLogDirectory", "critical", SHORT, "kafka_log_logmanager_offlinelogdirectorycount{@node}", "> 0",
        f"A log directory of node {_NODE} has failed or is full", "logctl logdir list CLUSTER",
    ),
    AlertRule(
        "DiskStalled", "critical", SHORT, "logctl_log_dir_stalled{@node}", "> 0", _VOLUME + " completes no writes",
    ),
    AlertRule(
        "SlowFlushes", "warning", LONG,
        "rate(logctl_flush_duration_seconds_sum{@node}[@window]) / "
        "rate(logctl_flush_duration_seconds_count{@node}[@window])", "> 0.5",
        "Disk flushes on node " + _NODE + " take {{ $value | humanizeDuration }} on average",
        "logctl logdir list CLUSTER",
    ),
    _failing("Produce"),
    _failing("Fetch"),
    AlertRule(
        "TierUploadStalled", "warning", LONG, "logctl_tier_backlog_bytes{@node}",
        "> 0 unless increase(logctl_tier_uploaded_segments_total{@node}[@window]) > 0",
        "Node " + _NODE + " has {{ $value | humanize1024 }}B of segments to upload to tiered storage, but uploads none",
        "logctl tier status CLUSTER",
    ),
    # The unread records of an abandoned group age for ever, so a group without members counts only while its lag grows.
    # Old records alone are no fault: the verdict is ok during a replay, and when last month's events are loaded.
    AlertRule(
        "ConsumerLag", "warning", LONG,
        "max by (@cluster, consumergroup) (logctl_consumergroup_lag_seconds{@exporter})",
        f"> on (cluster, consumergroup) group_left () ({_ALLOWED_DELAY} "
        "or 300 * group by (cluster, consumergroup) (logctl_consumergroup_lag_seconds{@exporter})) "
        f"and on (cluster, consumergroup) ({_ALLOWED_DELAY} "
        "or kafka_consumergroup_members{@exporter} > 0 or delta(kafka_consumergroup_lag_sum{@exporter}[1h]) > 0) "
        f"{_UNLESS_GROUP_OK}",
        "Consumer group {{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind",
        _GROUP_LAG,
    ),
    # A verdict is absent while it is unknown, which must not resolve the alert at once.
    AlertRule(
        "ConsumerGroupStalled", "warning", SHORT,
        "max by (@cluster, consumergroup) "
        '(max_over_time(logctl_consumergroup_verdict{@exporter, verdict="stalled"}[@window]))',
        f"> 0 {_UNLESS_GROUP_OK}", f"Consumer group {_GROUP} is stalled", _GROUP_LAG,
    ),
    AlertRule(
        "ConsumerGroupStopped", "warning", MEDIUM,
        'max by (@cluster, consumergroup) (logctl_consumergroup_verdict{@exporter, verdict="stopped"})',
        '> 0 and on (cluster, consumergroup) logctl_consumergroup_progress{@exporter, progress="lag-growing"}',
        f"Consumer group {_GROUP} has no consumers, and its topics are written", _GROUP_LAG,
    ),
    AlertRule(
        "UnreadRecordsExpiring", "warning", SHORT,
        "min by (@cluster, consumergroup, topic) (logctl_consumergroup_expiry_seconds{@exporter})", ">= 0",
        "Retention may delete records of topic {{ $labels.topic }} before consumer group " + _GROUP + " reads them",
    ),
    # A running consumer soon resets its offset, which ends the series. The alert stays long enough to be sent.
    AlertRule(
        "UnreadRecordsLost", "warning", SHORT,
        "max by (@cluster, consumergroup, topic) "
        "(max_over_time(logctl_consumergroup_lost_records{@exporter}[@window]))", "> 0",
        "Records of topic {{ $labels.topic }} were deleted before consumer group " + _GROUP + " read them", _GROUP_LAG,
    ),
    _of_verdict("ShareWindowFull", "window-full", "A record holds the full window of share group " + _GROUP),
    _of_verdict("ShareGroupRedelivering", "redelivering", f"Share group {_GROUP} gets many records again"),
    _of_verdict("StreamsGroupNotReady", "not-ready", f"Streams group {_GROUP} is not ready"),
    AlertRule(
        "DeadLetterTopicUnusable", "warning", LONG,
        "max by (@cluster, consumergroup, topic) (logctl_sharegroup_dead_letter_topic_usable{@exporter})", "== 0",
        "Share group " + _GROUP + " cannot write to its dead-letter topic {{ $labels.topic }}",
    ),
    AlertRule(
        "CriticalHealthFinding", "critical", MEDIUM,
        'max by (@cluster, check) (logctl_health_findings{@exporter, severity="critical"})', "> 0",
        "Number of critical findings of the health check {{ $labels.check }}: {{ $value }}",
    ),
    AlertRule(
        "LastingHealthWarning", "warning", LONG,
        "max by (@cluster, check) "
        f'(logctl_health_findings{{@exporter, severity="warning", check!~"{_WITH_OWN_ALERT}"}})', "> 0",
        "Number of warnings of the health check {{ $labels.check }}: {{ $value }}",
    ),
    AlertRule(
        "QuorumAtRisk", "warning", LONG,
        'max by (@cluster) (logctl_health_findings{@exporter, severity="warning", '
        'check=~"lagging-quorum|quorum-voters"})', "> 0",
        "A member of the metadata quorum is behind, or the quorum has too few voters", "logctl cluster quorum CLUSTER",
    ),
    AlertRule(
        "CertificateExpiring", "warning", MEDIUM, _CERTIFICATE_DAYS, "< 21 >= 2",
        _CERTIFICATE + ' expires in {{ $value | printf "%.0f" }} days',
    ),
    AlertRule(
        "CertificateAboutToExpire", "critical", MEDIUM, _CERTIFICATE_DAYS, "< 2",
        _CERTIFICATE + " expires within 2 days, or has expired",
    ),
    AlertRule(
        "ClusterUnreachable", "critical", MEDIUM, "max by (@cluster) (logctl_exporter_up{@exporter})", "== 0",
        "No broker answers the metrics exporter",
    ),
    AlertRule(
        "ExporterDown", "warning", MEDIUM, "up{@exporter}", "== 0",
        "The metrics exporter at {{ $labels.instance }} does not answer scrapes", "logctl service list",
    ),
    # The values of a broker that is down cannot be read; that broker has its own alert.
    AlertRule(
        "ExporterErrors", "warning", LONG, "increase(logctl_exporter_errors_total{@exporter}[@window])",
        "> 0 unless on (cluster, instance) logctl_exporter_up{@exporter} == 0 "
        f"{_UNLESS_NODE_DOWN} unless on (cluster) {_MISSING_BROKERS} > 0",
        "The exporter at {{ $labels.instance }} cannot read all data for its {{ $labels.part }} metrics",
        "logctl metrics show CLUSTER > /dev/null",
    ),
    AlertRule(
        "ServiceDown", "critical", MEDIUM, "up{@service}", "== 0",
        f"Service '{_SERVICE}' does not answer scrapes", "logctl service list",
    ),
    AlertRule(
        "ServiceNotReady", "warning", LONG, "logctl_service_ready{@service}", "== 0",
        f"Service '{_SERVICE}' is not ready", "logctl service list",
    ),
)  # fmt: skip


def alert_rules() -> list[AlertRule]:
    """Return the rules of nodes and of the exporter, then those that services declare."""
    return [*_ALERTS, *(rule for service in service_metrics() for rule in service.alerts)]


def expanded(query: str, interval_s: int) -> str:
    """The query in PromQL."""
    window = f"{_WINDOW * interval_s}s"
    return with_selection(query.replace("@cluster", "cluster, bootstrap, cli_context").replace("@window", window))


def rules_text(interval_s: int) -> str:
    rules = [
        {
            "alert": f"Logctl{alert.name}",
            "expr": expanded(f"{alert.measure} {alert.condition}", interval_s),
            "for": f"{alert.waits * interval_s}s",
            "labels": {"severity": alert.severity},
            "annotations": {
                "summary": alert.summary + " (cluster {{ $labels.cluster }})",
                "command": _command_template(alert.command),
            },
        }
        for alert in alert_rules()
    ]
    return yaml_text({"groups": [{"name": "logctl", "rules": rules}]})


def _command_template(command: str) -> str:
    """Clients choose the names of groups. A quote, a backslash or a control character could end the quoting in some
    shell, and so becomes `?`, which logctl's patterns match with any character."""
    selected = command.replace(
        "CLUSTER",
        "{{ if $labels.cli_context }}-C <cli_context>{{ else if $labels.bootstrap }}-b <bootstrap>"
        "{{ else }}-C <cluster>{{ end }}",
    )
    unsafe = r"[\x27\x5c\pC]"
    return re.sub(r"<(\w+)>", lambda label: f"'{{{{ reReplaceAll `{unsafe}` `?` $labels.{label[1]} }}}}'", selected)
