"""What the exporter adds to the suite."""

from logctl.admin.plugins import Plugin, ServiceCommand

PLUGIN = Plugin(
    commands=(ServiceCommand("metrics", "Monitor a cluster", shell="logctl.cli.metrics.metrics"),),
)
