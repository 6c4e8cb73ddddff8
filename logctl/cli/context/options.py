"""The arguments and options that the commands of `logctl context` share."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.contexts import Contexts

Name = Annotated[str, typer.Argument(metavar="CONTEXT", help="The name of a context (a saved cluster connection).")]
MaybeName = Annotated[
    str | None,
    typer.Argument(metavar="[CONTEXT]", help="A context (a saved cluster connection). Default: the current context."),
]
_PROPERTY_HELP = "A Kafka client property. Give a secret as env:VAR, file:PATH, keyring:SERVICE/USER or prompt:."
Properties = Annotated[list[str] | None, typer.Option("-X", metavar="NAME=VALUE", help=_PROPERTY_HELP)]
Bootstrap = Annotated[
    str | None,
    typer.Option("-b", "--bootstrap-server", metavar="HOST:PORT,...", help="Bootstrap brokers of the cluster."),
]
CommandConfig = Annotated[
    str | None,
    typer.Option(
        "--command-config", metavar="FILE", help="File of client properties, read whenever the context is used."
    ),
]
Guard = Annotated[
    str | None,
    typer.Option(
        "--guard",
        metavar="none|confirm|type-name|read-only",
        help="Protect the context's cluster: 'confirm' asks before a change, 'type-name' asks for the resource's "
        "name before a risky change, and 'read-only' refuses all changes.",
    ),
]
Rules = Annotated[
    str | None,
    typer.Option("--rules", metavar="FILE", help="File of protected resources and conditions on topics."),
]
BackupStore = Annotated[
    str | None,
    typer.Option(
        "--backup-store", metavar="URL", help="Folder or bucket for backups; topics are saved there before a deletion."
    ),
]
Colour = Annotated[
    str | None,
    typer.Option("--colour", "--color", metavar="COLOUR", help="Colour in which the context's name is shown."),
]
ClusterId = Annotated[
    str | None,
    typer.Option(
        "--cluster-id",
        metavar="ID",
        help="Expected cluster id; logctl makes no changes if the brokers report another id.",
    ),
]
Ssh = Annotated[
    str | None,
    typer.Option(
        "--ssh",
        metavar="[USER@]HOST[:PORT]",
        help="Reach the cluster through this SSH host, with your SSH configuration, agent and known hosts.",
    ),
]
Proxy = Annotated[
    str | None,
    typer.Option(
        "--proxy",
        metavar="URL",
        help="Reach the cluster through socks5://[USER@]HOST:PORT or http://[USER@]HOST:PORT, which resolves names.",
    ),
]
ProxyPassword = Annotated[
    str | None,
    typer.Option(
        "--proxy-password",
        metavar="SOURCE",
        help="Password of the proxy's user: env:VAR, file:PATH or keyring:SERVICE/USER. Default: ask for it.",
    ),
]
Mappings = Annotated[
    list[str] | None,
    typer.Option(
        "--map-address",
        metavar="ADVERTISED=REACHABLE",
        help="Connect to REACHABLE where the cluster advertises ADVERTISED, as for Docker or `kubectl port-forward`. "
        "Both are HOST:PORT, or both HOST. Repeatable.",
    ),
]


def name_or_current(name: str | None, contexts: Contexts) -> str:
    found = name or contexts.current
    if not found:
        raise UsageError(
            "no context was named, and no current context is set",
            "name a context from `logctl context list`, or set the current context with `logctl context use NAME`",
        )
    return found
