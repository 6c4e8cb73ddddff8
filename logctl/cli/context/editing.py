"""The commands that change the file of contexts."""

from __future__ import annotations

import os
import shlex
from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated

import typer

from logctl.cli.context.options import (
    BackupStore,
    Bootstrap,
    ClusterId,
    Colour,
    CommandConfig,
    Guard,
    Mappings,
    Name,
    Properties,
    Proxy,
    ProxyPassword,
    Rules,
    Ssh,
)
from logctl.cli.shell import output
from logctl.cli.shell.command import required
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.contexts import Context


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
    bootstrap: Bootstrap = None,
    properties: Properties = None,
    command_config: CommandConfig = None,
    cluster_id: ClusterId = None,
    colour: Colour = None,
    guard: Guard = "none",
    rules: Rules = None,
    backup_store: BackupStore = None,
    ssh: Ssh = None,
    proxy: Proxy = None,
    proxy_password: ProxyPassword = None,
    mappings: Mappings = None,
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
    check_rules(context)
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


def check_rules(context: Context) -> None:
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
