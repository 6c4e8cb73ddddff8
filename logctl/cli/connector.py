"""logctl connector: the catalogue's commands, export, and restart --watch."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any

import typer

from logctl.admin.changes.registry import find
from logctl.cli.shell.command import cluster_command
from logctl.cli.shell.documents import DocumentForm, write_document
from logctl.cli.shell.output import Format
from logctl.cli.shell.registered import add_noun
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Unresolved
    from logctl.admin.contexts.session import Session


def register(app: typer.Typer) -> None:
    """Add `logctl connector`."""
    add_noun(app, "connector", {"restart": restart_flags, "set": set_on_command_line}).command("export")(export_command)


def set_on_command_line(arguments: dict[str, Any]) -> Unresolved:
    """Unlike a form of the dashboard, a command line must not hold a secret."""
    from logctl.services.connect.admin.requests import PatchSettings
    from logctl.services.connect.admin.secret_settings import CommandLineValue

    patch = find("connector", "set").operation(arguments)
    assert isinstance(patch, PatchSettings)
    return patch._replace(settings={key: CommandLineValue(value) for key, value in patch.settings.items()})


def restart_flags(
    arguments: dict[str, Any],
    *,
    keep_watching: Annotated[
        bool,
        typer.Option(
            "--watch", help="With --failed: keep restarting failed connector tasks, with back-off, until Ctrl-C."
        ),
    ] = False,
    interval: Annotated[
        str | None,
        typer.Option(
            metavar="DURATION",
            help="With --watch: time between checks for failed connector tasks, and first delay between restarts. "
            "Default: 10s.",
        ),
    ] = None,
    max_backoff: Annotated[
        str | None,
        typer.Option(
            metavar="DURATION",
            help="With --watch: longest delay between restarts of a failed connector task; the delay doubles up to "
            "this limit. Default: 15m.",
        ),
    ] = None,
) -> dict[str, Any] | Unresolved:
    """The repeated restart."""
    if not keep_watching:
        if interval or max_backoff:
            raise UsageError("--interval and --max-backoff require --watch")
        return arguments
    if not arguments["failed"]:
        raise UsageError("--watch requires --failed", "add --failed")
    from logctl.common.durations import parse_duration_s
    from logctl.services.connect.admin.requests import Selected
    from logctl.services.connect.admin.supervision import Supervision

    selected = find("connector", "restart").operation(arguments)
    assert isinstance(selected, Selected)
    return Supervision(selected, parse_duration_s(interval or "10s"), parse_duration_s(max_backoff or "15m"))


@cluster_command
def export_command(
    session: Session,
    connectors: Annotated[
        list[str] | None,
        typer.Argument(metavar="[CONNECTOR]...", help="Names of connectors, or shell patterns. Default: all."),
    ] = None,
    form: DocumentForm = Format.YAML,
) -> None:
    """Print connectors as YAML or JSON, for `logctl connector apply`. Secrets are masked.

    \b
    Example:
      logctl connector export orders-sink > orders-sink.yaml
    """
    from logctl.services.connect.admin.reads import export_document

    write_document(export_document(session, connectors or ()), form)
