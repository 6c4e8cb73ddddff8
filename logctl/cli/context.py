"""logctl context: list, show, use, add, remove, test. Clusters by name, kept in one file (admin/contexts)."""

from __future__ import annotations

import json
import time
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

import typer

from logctl.admin.contexts.context_listing import LISTED, ListedContext, context_item
from logctl.admin.listings.columns import DETAIL, USEFUL, Column, moment, plain
from logctl.admin.listings.listing import Listing, View
from logctl.cli.shell import output
from logctl.cli.shell.command import add_group, local_listing
from logctl.cli.shell.options import DEFAULT_TIMEOUT, Timeout
from logctl.common.errors import OperationFailed, UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.contexts import Contexts
    from logctl.admin.contexts.session import Session
    from logctl.admin.contexts.target import ConnectionSettings

Name = Annotated[str, typer.Argument(metavar="CONTEXT", help="The name of a context (a saved cluster connection).")]
MaybeName = Annotated[
    str | None,
    typer.Argument(metavar="[CONTEXT]", help="A context (a saved cluster connection). Default: the current context."),
]
_PROPERTY_HELP = "A Kafka client property. Give a secret as env:VAR, file:PATH, keyring:SERVICE/USER or prompt:."
_Guard = Annotated[
    str,
    typer.Option(
        "--guard",
        metavar="none|confirm|type-name|read-only",
        help="Protect the context's cluster: 'confirm' asks before a change, 'type-name' asks for the resource's "
        "name before a risky change, and 'read-only' refuses all changes.",
    ),
]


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
        remove=remove_command,
        test=try_command,
    )


# -- looking at them ---------------------------------------------------------------------------------------------------


class ShownContext(ListedContext):
    command_config: Annotated[str | None, "file of client properties; the context's own properties override the file"]
    properties: Annotated[dict[str, str], "client properties; for a secret, only its source, such as env:VAR"]
    nodes: Annotated[list[str], "names of the cluster's machines that this context lists for SSH access"]
    node_fields: Annotated[
        dict[str, dict[str, str | list[str] | dict[str, str]]],
        "for each machine, its inventory fields after merging node_defaults; values are text, as in the file",
    ]


class TestedContext(TypedDict):
    name: Annotated[str, "name of the context; empty if no context is used"]
    cluster_id: str | None
    expected_cluster_id: str | None
    brokers: Annotated[int, "number of brokers in the cluster"]
    latency_ms: Annotated[float, "round-trip time to the cluster: the fastest of three requests"]
    security_protocol: str
    login: Annotated[str | None, "SASL mechanism and user name of the login; null without a login"]
    tls_version: str | None
    certificate_until_ms: Annotated[int | None, "expiry of the broker's certificate, ms since 1970; null without TLS"]


SHOWN: Final = Listing(
    "contexts",
    ShownContext,
    (
        *LISTED.columns,
        plain("COMMAND-CONFIG", "command_config", spare=USEFUL),
        Column("PROPERTIES", lambda one: " ".join(f"{name}={value}" for name, value in one["properties"].items())),
        plain("NODES", "nodes", wide=True),
        Column("NODE-FIELDS", lambda item: json.dumps(item["node_fields"], ensure_ascii=False), wide=True),
    ),
)
TESTED: Final = Listing(
    "contexts",
    TestedContext,
    (
        plain("CONTEXT", "name"),
        plain("CLUSTER", "cluster_id", spare=DETAIL),
        plain("BROKERS", "brokers", number=True),
        Column("LATENCY", lambda one: f"{one['latency_ms']:.1f} ms", number=True, value=lambda one: one["latency_ms"]),
        plain("PROTOCOL", "security_protocol"),
        plain("LOGIN", "login"),
        plain("TLS", "tls_version"),
        moment("CERTIFICATE-UNTIL", "certificate_until_ms", wide=True),
        plain("EXPECTED-CLUSTER", "expected_cluster_id", wide=True),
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
    context = contexts.named(_name_or_current(name, contexts))
    properties = {key: shown(key, value) for key, value in context.properties.items()}
    more = {"command_config": command_config_of(context), "properties": properties, "nodes": list(context.nodes)}
    nodes = merged_fields(context)
    view = SHOWN.view([{**context_item(context, contexts), **more, "node_fields": nodes}])
    return view._replace(footnotes=[line for node, fields in nodes.items() for line in _node_lines(node, fields)])


def _node_lines(node: str, fields: dict[str, Any]) -> list[str]:
    """Return a line with the node's fields, and a line for each of its settings."""
    texts = {name: ",".join(value) if isinstance(value, list | tuple) else value for name, value in fields.items()}
    settings = fields["settings"]
    stated = " ".join(f"{name}={text}" for name, text in texts.items() if name != "settings")
    return [f"{node}: {stated or 'default fields'}", *(f"  {name}={text}" for name, text in settings.items())]


def _name_or_current(name: str | None, contexts: Contexts) -> str:
    found = name or contexts.current
    if not found:
        raise UsageError(
            "no context was named, and no current context is set",
            "name a context from `logctl context list`, or set the current context with `logctl context use NAME`",
        )
    return found


# -- changing them -----------------------------------------------------------------------------------------------------


def use_command(name: Name) -> None:
    """Set the current context, which commands use when no cluster is given.

    \b
    Example:
      logctl context use local
    """
    from logctl.admin.contexts.contexts import changing

    with changing() as held:
        held.append(held[0]._replace(current=held[0].named(name).name))
    output.note(f"the current context is {name}")


def add_command(
    name: Name,
    bootstrap: Annotated[
        str | None,
        typer.Option("-b", "--bootstrap-server", metavar="HOST:PORT,...", help="Bootstrap brokers of the cluster."),
    ] = None,
    properties: Annotated[
        list[str] | None,
        typer.Option("-X", metavar="NAME=VALUE", help=_PROPERTY_HELP),
    ] = None,
    command_config: Annotated[
        str | None,
        typer.Option(
            "--command-config", metavar="FILE", help="File of client properties, read whenever the context is used."
        ),
    ] = None,
    cluster_id: Annotated[
        str | None,
        typer.Option(
            "--cluster-id",
            metavar="ID",
            help="Expected cluster id; logctl makes no changes if the brokers report another id.",
        ),
    ] = None,
    colour: Annotated[
        str | None,
        typer.Option("--colour", "--color", metavar="COLOUR", help="Colour in which the context's name is shown."),
    ] = None,
    guard: _Guard = "none",
    use: Annotated[bool, typer.Option("--use", help="Make the new context the current context.")] = False,
    replace: Annotated[bool, typer.Option("--replace", help="Overwrite an existing context of the same name.")] = False,
) -> None:
    """Add a context for a cluster, without connecting. Check the connection with `logctl context test`.

    \b
    Example:
      logctl context add local -b localhost:9092 --use
    """
    from logctl.admin.contexts.contexts import changing, made
    from logctl.admin.contexts.properties import from_file, relative_paths

    context = made(name, bootstrap, properties or (), command_config, cluster_id, colour, guard)
    with changing() as held:
        if name in held[0].contexts and not replace:
            raise UsageError(f"context {name} already exists", "add --replace to overwrite the existing context")
        before = held[0].contexts.get(name)
        if before is not None:  # the inventory is kept: no flag here describes it
            context = context._replace(node_defaults=before.node_defaults, nodes=before.nodes)
        after = held[0].with_context(context)
        held.append(after._replace(current=name) if use else after)
    for sentence in relative_paths(from_file(context.command_config)[0] if context.command_config else ()):
        output.warn(sentence)
    if before is not None and before.cluster_id and not context.cluster_id:
        output.warn(
            f"context {name} no longer expects cluster id {before.cluster_id}, and accepts any cluster; "
            f"`logctl context test {name} --remember` stores the id again"
        )
    if before is not None and before.guard != "none" and guard == "none":
        output.warn(f"context {name} no longer has the guard {before.guard}; to keep it, add --guard {before.guard}")
    output.note(f"added context {name}" + (", which is now the current context" if use else ""))


def remove_command(name: Name) -> None:
    """Remove a context. The cluster itself is not changed.

    \b
    Example:
      logctl context remove local
    """
    from logctl.admin.contexts.contexts import changing

    with changing() as held:
        held.append(held[0].without(name))
    output.note(f"removed context {name}")


# -- trying one --------------------------------------------------------------------------------------------------------


@local_listing(TESTED)
def try_command(
    _: None,
    name: MaybeName = None,
    remember: Annotated[
        bool,
        typer.Option(
            "--remember",
            help="Store the cluster id in the context; logctl then refuses to make changes if the context's brokers "
            "report a different cluster id.",
        ),
    ] = False,
    timeout: Timeout = DEFAULT_TIMEOUT,
) -> View:
    """Connect to a context's cluster, and show the cluster id, the round-trip time and the login.

    \b
    Example:
      logctl context test local --remember
    """
    from logctl.admin.contexts.contexts import load
    from logctl.admin.contexts.target import ClusterTarget
    from logctl.cli.shell.session import connected

    found = _name_or_current(name, load())
    with connected(ClusterTarget(context=found), timeout) as session:
        item = _tested(session)
        if session.expected_cluster_id not in (None, item["cluster_id"]):
            raise OperationFailed(
                f"context {found} expects cluster {session.expected_cluster_id}, "
                f"but cluster {item['cluster_id']} answered",
                "check the context's bootstrap address, or redefine the context with `logctl context add --replace`",
            )
    if remember:
        _remember(found, item["cluster_id"])
    return TESTED.view([item])


def _tested(session: Session) -> dict[str, Any]:
    cluster, deadline = session.cluster, session.deadline
    cluster.refresh(deadline)
    entrance = cluster.entrance(deadline)
    took_ms = []
    for _ in range(3):
        began_s = time.monotonic()
        cluster.refresh(deadline)
        took_ms.append((time.monotonic() - began_s) * 1000)
    secured, connection_settings = cluster.client.secured(entrance), session.connection_settings
    return {
        "name": session.context or "",
        "cluster_id": cluster.cluster_id,
        "expected_cluster_id": session.expected_cluster_id,
        "brokers": len(cluster.brokers),
        "latency_ms": round(min(took_ms), 3),
        "security_protocol": connection_settings.protocol,
        "login": _login(connection_settings),
        "tls_version": secured.version if secured else None,
        "certificate_until_ms": secured.valid_until_ms if secured else None,
    }


def _login(connection_settings: ConnectionSettings) -> str | None:
    login = connection_settings.access.login if connection_settings.access is not None else None
    return f"{login.mechanism} as {login.user}" if login is not None else None


def _remember(name: str, cluster_id: str | None) -> None:
    from logctl.admin.contexts.contexts import changing

    if cluster_id is None:
        raise OperationFailed("the cluster does not report its id", "cluster ids require Apache Kafka 0.10.1 or newer")
    with changing() as held:
        held.append(held[0].with_context(held[0].named(name)._replace(cluster_id=cluster_id)))
    output.note(f"context {name} now expects cluster id {cluster_id}")
