"""The alert rules and Grafana panels of mirrors."""

from typing import Final

from logctl.services.exporter.admin.alerts import LONG, MEDIUM, AlertRule
from logctl.services.exporter.admin.panels import GrafanaPanel
from logctl.services.exporter.admin.prometheus import ServiceMetrics

ALERTS = (
    AlertRule(
        "MirrorBehind", "warning", LONG, "max by (@cluster, mirror) (logctl_mirror_lag_seconds{@service})", "> 300",
        "Mirror {{ $labels.mirror }} is {{ $value | humanizeDuration }} behind its source cluster",
        "logctl mirror status CLUSTER -- <mirror>",
    ),
    AlertRule(
        "MirrorStopped", "critical", MEDIUM,
        "sum by (@cluster, mirror) (logctl_mirror_stopped_partitions{@service})", "> 0",
        "Number of partitions that mirror {{ $labels.mirror }} has stopped copying: {{ $value }}",
        "logctl mirror status CLUSTER -- <mirror>",
    ),
    AlertRule(
        "MirrorLeavesTopics", "warning", LONG,
        'max by (@cluster, mirror) (logctl_mirror_left_behind{@service, kind="topic"})', "> 0",
        "Number of selected topics with records that mirror {{ $labels.mirror }} does not copy: {{ $value }}",
        "logctl mirror account CLUSTER -- <mirror>",
    ),
)  # fmt: skip
PANELS = (
    GrafanaPanel(
        "timeseries", "Mirror lag", "s", {"{{mirror}}": "max by (mirror) (logctl_mirror_lag_seconds{@service})"}
    ),
)


SERVICE_METRICS: Final = ServiceMetrics(ALERTS, PANELS)
