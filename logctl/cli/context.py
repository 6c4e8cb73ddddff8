"""logctl context: list, show, use, add, remove, test. Clusters by name, kept in one file (admin/contexts)."""

from __future__ import annotations

import json
import os
import shlex
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

import typer

from logctl.admin.contexts.context_listing import LISTED, ListedContext, TestedBroker, TestedDuty, context_item
from logctl.admin.listings.columns import DETAIL, USEFUL, Column, moment, plain
from logctl.admin.listings.listing import Listing, View
from logctl.cli.shell import output
from logctl.cli.shell.command import add_group, local_listing, required
from logctl.cli.shell.options import DEFAULT_TIMEOUT, Timeout
from logctl.common.errors import OperationFailed, UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.contexts import Context, Contexts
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
_Rules = Annotated[
    str | None,
    typer.Option("--rules", metavar="FILE", help="File of protected resources and conditions on topics."),
]
_BackupStore = Annotated[
    str | None,
    typer.Option(
        "--backup-store", metavar="URL", help="Folder or bucket for backups; topics are saved there before a deletion."
    ),
]
_Colour = Annotated[
    str | None,
    typer.Option("--colour", "--color", metavar="COLOUR", help="Colour in which the context's name is shown."),
]
_ClusterId = Annotated[
    str | None,
    typer.Option(
        "--cluster-id",
        metavar="ID",
        help="Expected cluster id; logctl makes no changes if the brokers report another id.",
    ),
]
_Ssh = Annotated[
    str | None,
    typer.Option(
        "--ssh",
        metavar="[USER@]HOST[:PORT]",
        help="Reach the cluster through this SSH host, with your SSH configuration, agent and known hosts.",
    ),
]
_Proxy = Annotated[
    str | None,
    typer.Option(
        "--proxy",
        metavar="URL",
        help="Reach the cluster through socks5://[USER@]HOST:PORT or http://[USER@]HOST:PORT, which resolves names.",
    ),
]
_ProxyPassword = Annotated[
    str | None,
    typer.Option(
        "--proxy-password",
        metavar="SOURCE",
        help="Password of the proxy's user: env:VAR, file:PATH or keyring:SERVICE/USER. Default: ask for it.",
    ),
]
_Mappings = Annotated[
    list[str] | None,
    typer.Option(
        "--map-address",
        metavar="ADVERTISED=REACHABLE",
        help="Connect to REACHABLE where the cluster advertises ADVERTISED, as for Docker or `kubectl port-forward`. "
        "Both are HOST:PORT, or both HOST. Repeatable.",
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
    rules: Annotated[str | None, "path of the file with the site's rules"]
    backup_store: Annotated[str | None, "folder or bucket in which topics are saved before a deletion"]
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
    broker_tests: Annotated[list[TestedBroker], "the connection to each broker at its advertised address"]
    duties: Annotated[list[TestedDuty], "which of the six duties this user can do on this cluster"]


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
        Column("BROKER-TESTS", lambda item: json.dumps(item["broker_tests"]), wide=True),
        Column("DUTIES", lambda item: json.dumps(item["duties"]), wide=True),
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
    context = contexts.named(_name_or_current(name, contexts))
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
    cluster_id: _ClusterId = None,
    colour: _Colour = None,
    guard: _Guard = "none",
    rules: _Rules = None,
    backup_store: _BackupStore = None,
    ssh: _Ssh = None,
    proxy: _Proxy = None,
    proxy_password: _ProxyPassword = None,
    mappings: _Mappings = None,
    use: Annotated[bool, typer.Option("--use", help="Make the new context the current context.")] = False,
    replace: Annotated[bool, typer.Option("--replace", help="Overwrite an existing context of the same name.")] = False,
) -> None:
    """Add a context for a cluster, without connecting. Check the connection with `logctl context test`.

    \b
    Example:
      logctl context add local -b localhost:9092 --use
      logctl context add prod -b kafka-1.internal:9092 --ssh ops@bastion.example.com
      logctl context add compose -b localhost:19092 --map-address kafka:9092=localhost:19092
    """
    from logctl.admin.contexts.contexts import changing, made
    from logctl.admin.contexts.routes import with_route

    context = made(name, bootstrap, properties or (), command_config, cluster_id, colour, guard)
    context = _with_store(with_route(context, ssh, proxy, proxy_password, mappings or ()), backup_store)
    if rules is not None:
        context = context._replace(rules=os.path.abspath(os.path.expanduser(required(rules, "--rules names no file"))))
    _check_rules(context)
    with changing() as held:
        if name in held[0].contexts and not replace:
            raise UsageError(f"context {name} already exists", "add --replace to overwrite the existing context")
        before = held[0].contexts.get(name)
        if before is not None:  # the inventory is kept: no flag here describes it
            context = context._replace(node_defaults=before.node_defaults, nodes=before.nodes)
        warnings = list(_warnings(context, before))
        after = held[0].with_context(context)
        held.append(after._replace(current=name) if use else after)
    for sentence in warnings:
        output.warn(sentence)
    output.note(f"added context {name}" + (", which is now the current context" if use else ""))
    if context.route_options:
        output.note(f"next: check the route to each broker with `logctl context test {name}`")


def _with_store(context: Context, store: str | None) -> Context:
    if store is None:
        return context
    from logctl.tier.location import url_of

    return context._replace(backup_store=url_of(store))


def _check_rules(context: Context) -> None:
    """Read the context's rules file, if any, and print what the file holds. Raises UsageError."""
    if context.rules:
        from logctl.admin.rules.rules_file import read_rules
        from logctl.admin.wording import counted

        protected, conditions = read_rules(context.rules_path, checks_types=True)
        counts = f"{counted(len(protected), 'protection')} and {counted(len(conditions), 'condition')} on topics"
        output.note(f"the rules in {context.rules_path} have {counts}")


def _warnings(context: Context, before: Context | None) -> Iterator[str]:
    """Yield the warnings about a new context, and about what it drops of the context that it replaces."""
    from logctl.admin.contexts.inventory import tunnel_hosts
    from logctl.admin.contexts.properties import from_file, relative_paths

    yield from relative_paths(from_file(context.command_config)[0] if context.command_config else ())
    for host in tunnel_hosts(context):
        if ignored := [option for option in host.ssh.ignored if option.lower() != "userknownhostsfile"]:
            yield f"logctl ignores these options of ~/.ssh/config for {host.name}: {', '.join(ignored)}"
    if before is not None:
        yield from _losses(context, before)


def _losses(context: Context, before: Context) -> Iterator[str]:
    """Yield a warning for each field that a context loses when it is replaced."""
    name = context.name
    if before.command_config and not context.command_config:
        yield (
            f"context {name} no longer reads the client properties in {before.command_config}, such as TLS and the "
            f"login; to keep them, add --command-config {shlex.quote(before.command_config)}"
        )
    if dropped := [key for key in before.properties if key not in context.properties]:
        yield f"context {name} no longer sets {', '.join(dropped)}; to keep a property, add -X NAME=VALUE"
    if before.colour and not context.colour:
        yield f"context {name} no longer has a colour; to keep it, add --colour {before.colour}"
    if before.proxy_password and context.proxy and not context.proxy_password:
        yield f"context {name} no longer has the proxy's password; to keep it, add --proxy-password SOURCE"
    if before.cluster_id and not context.cluster_id:
        yield (
            f"context {name} no longer expects cluster id {before.cluster_id}, and accepts any cluster; "
            f"`logctl context test {name} --remember` stores the id again"
        )
    if before.guard != "none" and context.guard == "none":
        yield f"context {name} no longer has the guard {before.guard}; to keep it, add --guard {before.guard}"
    if before.rules and not context.rules:
        yield f"context {name} no longer has rules; to keep them, add --rules {before.rules_path}"
    if before.backup_store and not context.backup_store:
        yield f"context {name} no longer saves deleted topics; to keep that, add --backup-store {before.backup_store}"
    has_lost_tunnel = (before.ssh or before.proxy) and not (context.ssh or context.proxy)
    if has_lost_tunnel or (before.address_map and not context.route_options):
        yield f"context {name} now connects directly; to keep its route, add {before.route_options}"
    elif unmapped := [address for address in before.address_map if address not in context.address_map]:
        yield f"context {name} no longer maps {', '.join(unmapped)}; to keep its route, add {before.route_options}"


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
    """Test the connection to each broker of a context's cluster, and show which duties this user can do there.

    A broker passes if its advertised address, TLS, the login and the cluster id are right; otherwise the exit code is
    4. Nothing is changed in the cluster.

    Details:
    While another broker passes, a broker that does not answer only causes a warning, as it may be restarting. The
    duties are topics, reassignment, quotas, ACLs, compaction and lag. Without a name, LOGCTL_CONTEXT comes before the
    current context.

    \b
    Example:
      logctl context test local --remember
    """
    from logctl.admin.contexts.broker_tests import broker_failures, may_be_restarting, tested_brokers
    from logctl.admin.contexts.contexts import load
    from logctl.admin.contexts.target import ClusterTarget, chosen_target
    from logctl.admin.health.duties import tested_duties
    from logctl.cli.shell.session import connected

    found = _name_or_current(name or chosen_target().context, load())
    _check_rules(load().named(found))
    with connected(ClusterTarget(context=found), timeout) as session:
        session.cluster.checks_mappings = False  # each wrong mapping is listed below
        item = _tested(session)
        if session.expected_cluster_id not in (None, item["cluster_id"]):
            raise OperationFailed(
                f"context {found} expects cluster {session.expected_cluster_id}, "
                f"but cluster {item['cluster_id']} answered",
                "check the context's bootstrap address, or redefine the context with `logctl context add --replace`",
            )
        failures = broker_failures(session.cluster, session.deadline)
        item["broker_tests"] = tested_brokers(session.cluster, failures)
        item["duties"] = tested_duties(session.cluster, set(failures), session.deadline)
        if may_be_restarting(session.cluster, failures):
            for broker, error in failures.items():
                session.front_end.warn(f"broker {broker}: {error.with_hint()}")
            failures = {}
    if remember:
        _remember(found, item["cluster_id"])
    view = TESTED.view([item], {f"broker {broker}": error for broker, error in failures.items()})
    return view._replace(footnotes=list(_test_lines(item["broker_tests"], item["duties"], bool(item["login"]))))


def _test_lines(brokers: list[TestedBroker], duties: list[TestedDuty], has_login: bool) -> Iterator[str]:
    """Yield a line for each broker, and a line for each duty."""
    yield ""
    for broker in brokers:
        checks = ", ".join(filter(None, ("address", broker["tls_version"], "login" if has_login else None)))
        result = "failed" if broker["error"] else f"{checks} and cluster id ok"
        yield f"broker {broker['id']:<6} {broker['address']}: {result}"
    yield ""
    for duty in duties:
        yield f"{duty['name']:<13} {duty['possible']}" + (f": {duty['reason']}" if duty["reason"] else "")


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
