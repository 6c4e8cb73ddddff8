"""logctl quota: the catalogue's commands, export, and the flags of kafka-configs."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any

import typer

from logctl.cli.shell.command import cluster_command
from logctl.cli.shell.documents import DocumentForm, write_document
from logctl.cli.shell.output import Format
from logctl.cli.shell.registered import add_noun

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session


def register(app: typer.Typer) -> None:
    """Add `logctl quota`."""
    add_noun(app, "quota", {"set": set_flags, "unset": unset_flags}).command("export")(export_command)


def set_flags(
    arguments: dict[str, Any],
    *,
    add_config: Annotated[str | None, typer.Option("--add-config", metavar="LIMIT=VALUE,...", hidden=True)] = None,
) -> dict[str, Any]:
    """Limits as kafka-configs takes them."""
    return {**arguments, "limits": [*(arguments["limits"] or ()), *_split(add_config)]}


def unset_flags(
    arguments: dict[str, Any],
    *,
    delete_config: Annotated[str | None, typer.Option("--delete-config", metavar="LIMIT,...", hidden=True)] = None,
) -> dict[str, Any]:
    """Names of limits as kafka-configs takes them."""
    return {**arguments, "limits": [*(arguments["limits"] or ()), *_split(delete_config)]}


def _split(text: str | None) -> list[str]:
    return [part for part in (text or "").split(",") if part.strip()]


@cluster_command
def export_command(session: Session, form: DocumentForm = Format.YAML) -> None:
    """Print all quotas as YAML or JSON, for `logctl quota import` or `logctl state apply`.

    \b
    Example:
      logctl quota export > quotas.yaml
    """
    from logctl.admin.quotas.quotas import list_quotas
    from logctl.admin.state.export import quota_document

    quotas = list_quotas(session.cluster, session.deadline)
    write_document({"quotas": [quota_document(quota) for quota in quotas]}, form)
