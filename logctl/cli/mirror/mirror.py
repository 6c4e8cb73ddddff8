"""logctl mirror: the catalogue's commands, and run."""

from __future__ import annotations

import typer

from logctl.cli.mirror.run import run_command
from logctl.cli.shell.registered import add_noun


def register(app: typer.Typer) -> None:
    """Add `logctl mirror`."""
    group = add_noun(app, "mirror")
    group.command("run")(run_command)
    group.registered_commands.insert(0, group.registered_commands.pop())  # a mirror begins with `run`
