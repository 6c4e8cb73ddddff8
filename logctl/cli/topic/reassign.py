"""logctl reassign: the catalogue's commands, with a group for throttles."""

from __future__ import annotations

import typer

from logctl.cli.shell.registered import add_noun


def register(app: typer.Typer) -> None:
    """Add `logctl reassign`."""
    add_noun(app, "reassign", subgroups={"throttle": "Show, change and remove replication throttles."})
