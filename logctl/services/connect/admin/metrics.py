"""The alert rules and Grafana panels of Kafka Connect. Each worker reports the states of its whole group."""

from typing import Final

from logctl.services.exporter.admin.alerts import MEDIUM, AlertRule
from logctl.services.exporter.admin.panels import GrafanaPanel
from logctl.services.exporter.admin.prometheus import ServiceMetrics

_TASKS = "kafka_connect_connector_task_status{@service}"
_FAILED = (
    'kafka_connect_connector_status{@service, status="failed"} or '
    'kafka_connect_connector_task_status{@service, status="failed"}'
)

ALERTS = (
    AlertRule(
        "ConnectorFailed", "critical", MEDIUM, f"max by (@cluster, connector) ({_FAILED})", "> 0",
        "Connector {{ $labels.connector }}, or one of its tasks, has failed",
    ),
)  # fmt: skip
PANELS = (
    GrafanaPanel(
        "timeseries",
        "Connector tasks",
        "short",
        {"{{connector}} {{status}}": f"count by (connector, status) (max by (connector, task, status) ({_TASKS}))"},
    ),
)


SERVICE_METRICS: Final = ServiceMetrics(ALERTS, PANELS)
