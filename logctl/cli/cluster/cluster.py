"""logctl cluster: the catalogue's commands, mutes, notifications, and a flag of kafka-features."""

from __future__ import annotations

from typing import Annotated, Any

import typer

from logctl.cli.cluster.mutes import mute_command, mutes_command, unmute_command
from logctl.cli.cluster.notify import NOTIFYING
from logctl.cli.shell.registered import add_noun


def register(app: typer.Typer) -> None:
    """Add `logctl cluster`."""
    shell_flags = {"feature-upgrade": metadata_flag, "feature-downgrade": metadata_flag}
    group = add_noun(app, "cluster", shell_flags, read_modes={"health": NOTIFYING})
    for verb, command in (("mute", mute_command), ("unmute", unmute_command), ("mutes", mutes_command)):
        group.command(verb)(command)


def metadata_flag(
    arguments: dict[str, Any],
    *,
    metadata: Annotated[str | None, typer.Option("--metadata", metavar="LEVEL", hidden=True)] = None,
) -> dict[str, Any]:
    """The level of metadata.version, as older releases of kafka-features take it."""
    if metadata is None:
        return arguments
    return {**arguments, "levels": [*(arguments["levels"] or ()), f"metadata.version={metadata}"]}
