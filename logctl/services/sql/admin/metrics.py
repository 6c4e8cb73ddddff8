"""The alert rules and Grafana panels of continuous queries."""

from typing import Final

from logctl.services.exporter.admin.alerts import MEDIUM, AlertRule
from logctl.services.exporter.admin.panels import GrafanaPanel
from logctl.services.exporter.admin.prometheus import ServiceMetrics

ALERTS = (
    AlertRule(
        "QueryFailed", "critical", MEDIUM,
        'max by (@cluster, query) (logctl_sql_query_state{@service, state="failed"})', "> 0",
        "Continuous query {{ $labels.query }} has failed", "logctl sql query describe CLUSTER -- <query>",
    ),
)  # fmt: skip
PANELS = (
    GrafanaPanel(
        "timeseries",
        "Lag of continuous SQL queries, in offsets",
        "short",
        {
            "{{query}}": "max by (query) (logctl_sql_query_lag_offsets{@service})",
        },
    ),
)


SERVICE_METRICS: Final = ServiceMetrics(ALERTS, PANELS)
