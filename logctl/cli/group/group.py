"""logctl group: the catalogue's commands, with the flags that only the shell has."""

from __future__ import annotations

import typer

from logctl.cli.group.changes import delete_offsets_flags, reset_flags
from logctl.cli.group.delays import delay_commands
from logctl.cli.shell.registered import add_noun


def register(app: typer.Typer) -> None:
    """Add `logctl group`."""
    group = add_noun(app, "group", {"reset": reset_flags, "delete-offsets": delete_offsets_flags})
    group.add_typer(delay_commands(), name="delay")
