"""logctl context: clusters by name, kept in one file (admin/contexts)."""

from __future__ import annotations

import typer

from logctl.cli.context.connection_check import try_command
from logctl.cli.context.editing import add_command, remove_command, set_command, unset_command, use_command
from logctl.cli.context.listing import list_command, show_command
from logctl.cli.shell.command import add_group


def register(app: typer.Typer) -> None:
    """Add `logctl context`."""
    help_text = "Manage contexts: named clusters with addresses, client properties and confirmation rules."
    add_group(
        app,
        "context",
        help_text,
        list=list_command,
        show=show_command,
        use=use_command,
        add=add_command,
        set=set_command,
        unset=unset_command,
        remove=remove_command,
        test=try_command,
    )
