"""What the exporter adds to the suite."""

from logctl.admin.plugins import Plugin

PLUGIN = Plugin()
