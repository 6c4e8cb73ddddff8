"""What the exporter adds to the suite."""

from logctl.admin.plugins import Plugin, ServiceCommand

PLUGIN = Plugin(
    commands=(
        ServiceCommand(
            "metrics",
            "Export a cluster's metrics to Prometheus.",
            "Clusters and nodes",
            shell="logctl.cli.metrics.metrics",
        ),
    ),
)
