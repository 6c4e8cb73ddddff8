"""The commands that change the file of contexts."""

from __future__ import annotations

from collections.abc import Callable, Iterator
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
from logctl.common.system import shell_words

if TYPE_CHECKING:
    from logctl.admin.contexts.contexts import Context, Contexts


def use_command(name: Name) -> None:
    """Set the current context, which commands use when no cluster is given.

    \b
    Example:
      logctl context use local
    """
    from logctl.admin.contexts.contexts import update_contexts

    update_contexts(lambda contexts: contexts.with_current(name))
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
    from logctl.admin.contexts.contexts import Context, check_name, update_contexts
    from logctl.admin.contexts.edits import ContextOptions, has_address, with_options

    options = ContextOptions(
        bootstrap_servers=bootstrap, properties=properties, command_config=command_config, cluster_id=cluster_id,
        colour=colour, guard=guard, rules=rules, backup_store=backup_store, ssh=ssh, proxy=proxy,
        proxy_password=proxy_password, mappings=mappings,
    )  # fmt: skip
    context = with_options(Context(check_name(name)), options)
    if not has_address(context):
        hint = "give the bootstrap address as -b HOST:PORT"
        raise UsageError(f"no bootstrap address was given for context {name}", hint)
    check_rules(context)
    _check_backup_store(context)
    update_contexts(lambda contexts: _added(contexts, context, use=use, replace=replace))
    output.note(f"added context {name}" + (", which is now the current context" if use else ""))
    if context.route_options:
        output.note(f"next: check the route to each broker with `logctl context test {name}`")


def _added(contexts: Contexts, context: Context, *, use: bool, replace: bool) -> Contexts:
    """Return the contexts with a new context, and print the warnings about it."""
    name = context.name
    if (before := contexts.contexts.get(name)) is not None:
        if not replace:
            hint = f"change single fields with `logctl context set {name}`, or add --replace to overwrite all fields"
            raise UsageError(f"context {name} already exists", hint)
        # The inventory is kept: no option describes it.
        context = context._replace(node_defaults=before.node_defaults, nodes=before.nodes)
    for sentence in (*_warnings(context), *(_losses(context, before) if before else ())):
        output.warn(sentence)
    contexts = contexts.with_context(context)
    return contexts.with_current(name) if use else contexts


def set_command(
    name: Name,
    bootstrap: Bootstrap = None,
    properties: Properties = None,
    command_config: CommandConfig = None,
    cluster_id: ClusterId = None,
    colour: Colour = None,
    guard: Guard = None,
    rules: Rules = None,
    backup_store: BackupStore = None,
    ssh: Ssh = None,
    proxy: Proxy = None,
    proxy_password: ProxyPassword = None,
    mappings: Mappings = None,
    use: Annotated[bool, typer.Option("--use", help="Also make the context the current context.")] = False,
) -> None:
    """Change the given fields of a context, without connecting. Other fields, properties and mappings stay.

    \b
    Examples:
      logctl context set local --guard confirm --colour red
      logctl context set local -X client.id=ops
    """
    from logctl.admin.contexts.edits import ContextOptions, with_options
    from logctl.admin.contexts.properties import from_flags, refuse_unusable, unsupported_mechanisms

    options = ContextOptions(
        bootstrap_servers=bootstrap, properties=properties, command_config=command_config, cluster_id=cluster_id,
        colour=colour, guard=guard, rules=rules, backup_store=backup_store, ssh=ssh, proxy=proxy,
        proxy_password=proxy_password, mappings=mappings,
    )  # fmt: skip
    options.refuse_empty(name)
    given = from_flags(properties or ())
    refuse_unusable(given)
    if not (use or any(options)):
        hint = f"add an option such as --guard confirm, or select the context with `logctl context use {name}`"
        raise UsageError("no field to set was given", hint)

    def changed(context: Context) -> Context:
        context = with_options(context, options)
        if rules:
            check_rules(context)
        if backup_store:
            _check_backup_store(context)
        for sentence in _warnings(context) if command_config or ssh else unsupported_mechanisms(given):
            output.warn(sentence)
        return context

    _edit(name, changed)
    if use:
        use_command(name)


def unset_command(
    name: Name,
    fields: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="[FIELD]...",
            help="Fields to remove, named as the options of `context set`: guard, cluster-id, ssh.",
        ),
    ] = None,
    properties: Annotated[
        list[str] | None, typer.Option("-X", metavar="NAME", help="A client property to remove. May be repeated.")
    ] = None,
    addresses: Annotated[
        list[str] | None,
        typer.Option("--unmap-address", metavar="ADVERTISED", help="An address to stop mapping. May be repeated."),
    ] = None,
) -> None:
    """Remove fields, client properties or address mappings from a context.

    \b
    Examples:
      logctl context unset local guard colour
      logctl context unset local -X client.id
    """
    from logctl.admin.contexts.edits import without_fields

    required(fields or properties or addresses, "no field to unset was named")
    _edit(name, lambda context: without_fields(context, fields or (), properties or (), addresses or ()))


def _edit(name: str, change: Callable[[Context], Context]) -> None:
    """Store the change of an existing context, and print what differs."""
    from logctl.admin.contexts.contexts import update_contexts
    from logctl.admin.contexts.edits import differences, has_address

    def edited(contexts: Contexts) -> Contexts:
        context = change(contexts.named(name))
        if not has_address(context) and has_address(contexts.named(name)):
            hint = f"give another address with `logctl context set {name} -b HOST:PORT`, or remove the context"
            raise UsageError(f"context {name} would be left without a bootstrap address", hint)
        return contexts.with_context(context)

    before, after = update_contexts(edited)
    output.note(f"context {name} is unchanged" if before == after else f"changed context {name}")
    for line in differences(before.named(name), after.named(name)):
        output.note(f"  {line}")


def check_rules(context: Context) -> None:
    """Read the context's rules file, if any, and print what the file holds. Raises UsageError."""
    if context.rules:
        from logctl.admin.listings.wording import counted
        from logctl.admin.rules.rules_file import read_rules

        protected, conditions = read_rules(context.rules_path, checks_types=True)
        counts = f"{counted(len(protected), 'protection')} and {counted(len(conditions), 'condition')} on topics"
        output.note(f"the rules in {context.rules_path} have {counts}")


def _check_backup_store(context: Context) -> None:
    """Print a warning if the folder of the context's backup store is missing."""
    from logctl.tier.location import missing_folder

    if context.backup_store and (folder := missing_folder(context.backup_store)):
        output.warn(
            f"the backup store {folder} is not a folder on this machine; backups and topic deletions fail until you "
            "create the folder or mount its volume"
        )


def _warnings(context: Context) -> Iterator[str]:
    """Yield the warnings about a context's properties and its SSH hosts."""
    from logctl.admin.contexts.inventory import tunnel_hosts
    from logctl.admin.contexts.openssh_login import openssh_hops
    from logctl.admin.contexts.properties import from_file, from_mapping, relative_paths, unsupported_mechanisms

    in_file = from_file(context.command_config)[0] if context.command_config else []
    yield from relative_paths(in_file)
    yield from unsupported_mechanisms([*in_file, *from_mapping(context.properties, context.name)[0]])
    hosts = tunnel_hosts(context)
    for host in hosts:
        ignored = [option for option in host.ssh.ignored if option != "UserKnownHostsFile"]
        if ignored and not openssh_hops(hosts):
            yield f"logctl ignores these options of ~/.ssh/config for {host.name}: {', '.join(ignored)}"


def _losses(context: Context, before: Context) -> Iterator[str]:
    """Yield a warning for each field that a context loses when it is replaced."""
    name = context.name
    if before.command_config and not context.command_config:
        yield (
            f"context {name} no longer reads the client properties in {before.command_config}, such as TLS and the "
            f"login; to keep them, add --command-config {shell_words.quote(before.command_config)}"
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
    from logctl.admin.contexts.contexts import update_contexts

    update_contexts(lambda contexts: contexts.without(name))
    output.note(f"removed context {name}")
