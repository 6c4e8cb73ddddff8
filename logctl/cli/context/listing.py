"""logctl context list and show."""

from __future__ import annotations

import json
import os
from typing import TYPE_CHECKING, Annotated, Any, Final

from logctl.admin.contexts.context_listing import LISTED, ListedContext, context_item
from logctl.admin.listings.columns import USEFUL, Column, plain
from logctl.admin.listings.listing import Listing, View
from logctl.cli.context.options import (
    MaybeName,
    name_or_current,
)
from logctl.cli.shell import output
from logctl.cli.shell.command import local_listing

if TYPE_CHECKING:
    from logctl.admin.contexts.contexts import Contexts


class ShownContext(ListedContext):
    rules: Annotated[str | None, "path of the file with the site's rules"]
    backup_store: Annotated[str | None, "folder or bucket in which topics are saved before a deletion"]
    command_config: Annotated[str | None, "file of client properties; the context's own properties override the file"]
    properties: Annotated[dict[str, str], "client properties; for a secret, only its source, such as env:VAR"]
    nodes: Annotated[list[str], "names of the cluster's machines that this context lists for SSH access"]
    node_fields: Annotated[
        dict[str, dict[str, str | list[str] | dict[str, str]]],
        "for each machine, its inventory fields after merging node_defaults; values are text, as in the file",
    ]


SHOWN: Final = Listing(
    "contexts",
    ShownContext,
    (
        *LISTED.columns[:-1],
        plain("COMMAND-CONFIG", "command_config", spare=USEFUL),
        Column("PROPERTIES", lambda one: " ".join(f"{name}={value}" for name, value in one["properties"].items())),
        plain("NODES", "nodes", wide=True),
        Column("NODE-FIELDS", lambda item: json.dumps(item["node_fields"], ensure_ascii=False), wide=True),
        LISTED.columns[-1],  # the columns of CSV keep their places
        plain("RULES", "rules", wide=True),
        plain("BACKUP-STORE", "backup_store", wide=True),
    ),
)


@local_listing(LISTED)
def list_command(_: None) -> View:
    """List all contexts (saved cluster connections).

    \b
    Example:
      logctl context list
    """
    from logctl.admin.contexts.contexts import load

    contexts = load()
    _note_selected(contexts)
    return LISTED.view([context_item(context, contexts) for context in contexts.contexts.values()])


@local_listing(SHOWN)
def show_command(_: None, name: MaybeName = None) -> View:
    """Show all fields of a context, with secrets hidden, and each node's fields after merging node_defaults.

    \b
    Example:
      logctl context show local -o yaml
    """
    from logctl.admin.contexts.contexts import command_config_of, load
    from logctl.admin.contexts.inventory import merged_fields
    from logctl.admin.contexts.properties import shown

    contexts = load()
    if not name:
        _note_selected(contexts)
    context = contexts.named(name_or_current(name, contexts))
    properties = {key: shown(key, value) for key, value in context.properties.items()}
    more = {"command_config": command_config_of(context), "properties": properties, "nodes": list(context.nodes)}
    more["backup_store"] = context.backup_store
    nodes = merged_fields(context)
    view = SHOWN.view(
        [{**context_item(context, contexts), **more, "node_fields": nodes, "rules": context.rules_path or None}]
    )
    lines = [f"rules: {context.rules_path}"] if context.rules else []
    lines += [f"backup store: {context.backup_store}"] if context.backup_store else []
    lines += [line for node, fields in nodes.items() for line in _node_lines(node, fields)]
    return view._replace(footnotes=[f"route: {context.route_options}", *lines] if context.route_options else lines)


def _note_selected(contexts: Contexts) -> None:
    """Print a note if the environment selects another context than the current context."""
    if (selected := os.environ.get("LOGCTL_CONTEXT", "")) not in ("", contexts.current):
        instead = f", not the current context {contexts.current}" if contexts.current else ""
        output.note(f"LOGCTL_CONTEXT is set: commands in this shell use context {selected}{instead}")


def _node_lines(node: str, fields: dict[str, Any]) -> list[str]:
    """Return a line with the node's fields, and a line for each of its settings."""
    texts = {name: ",".join(value) if isinstance(value, list | tuple) else value for name, value in fields.items()}
    settings = fields["settings"]
    stated = " ".join(f"{name}={text}" for name, text in texts.items() if name != "settings")
    return [f"{node}: {stated or 'default fields'}", *(f"  {name}={text}" for name, text in settings.items())]
