"""What the exporter adds to the suite."""

from logctl.admin.plugins import Plugin, ServiceCommand, ServiceRight

PLUGIN = Plugin(
    user_rights={
        "metrics": (
            ServiceRight("read describe-configs", "topic", "*"),  # the lag in seconds needs the records' timestamps
            ServiceRight("describe", "group", "*"),
            ServiceRight("describe", "transactional-id", "*"),
            ServiceRight("describe describe-configs", "cluster", "kafka-cluster"),
        )
    },
    commands=(
        ServiceCommand(
            "metrics",
            "Export a cluster's metrics to Prometheus.",
            "Clusters and nodes",
            shell="logctl.cli.metrics.metrics",
        ),
    ),
)
