"""logctl metrics: the verbs of the noun."""

from __future__ import annotations

import typer

from logctl.cli.metrics.export import run_command, show_command
from logctl.cli.metrics.setup import setup_command
from logctl.cli.shell.command import add_group


def register(app: typer.Typer) -> None:
    """Add `logctl metrics`."""
    help_text = "Export a cluster's metrics to Prometheus."
    add_group(app, "metrics", help_text, run=run_command, show=show_command, setup=setup_command)
