"""Which cluster is meant, and how it is talked to: flags, environment, contexts and property files, put together.

The address, from the first that names one:

    -b, LOGCTL_BOOTSTRAP_SERVER > -X bootstrap.servers > -C, LOGCTL_CONTEXT > --command-config > the current context
    > the node that `logctl up` runs here

A context that was named holds (properties, guard, expected cluster) even when something before it names the address.
The current context holds only when nothing else names a cluster. Properties: the context's file, the context's own,
--command-config, -X, each over those before it. Other contexts can protect the cluster too (protection.py).

Unless -b or -X names the address, the brokers of the context's inventory are tried after the bootstrap servers. They
count only if they report the context's cluster id, so a context without that id uses them only if it has no other
address.
"""

from __future__ import annotations

import math
import os
from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, NamedTuple, NoReturn, Protocol

from logctl.client.connection.client import Client, parse_addresses, refuse_credentials
from logctl.client.connection.cluster_identity import ExpectedCluster
from logctl.client.connection.link import Address
from logctl.common.errors import UsageError
from logctl.common.system.posix_only import NO_CLUSTER_HINT

if TYPE_CHECKING:
    from logctl.admin.contexts.contexts import Context
    from logctl.admin.contexts.properties import Given
    from logctl.client.routing import Cluster
    from logctl.security.channel import Access
    from logctl.security.secret_sources import Ask
    from logctl.security.secrets import Secret

BOOTSTRAP_VARIABLE: Final = "LOGCTL_BOOTSTRAP_SERVER"
CONTEXT_VARIABLE: Final = "LOGCTL_CONTEXT"
BACKUP_STORE_VARIABLE: Final = "LOGCTL_BACKUP_STORE"
_CONFIRM_S: Final = 3.0
_FEWER_FLAGS: Final = {
    **dict.fromkeys(("apache", "completion", "context", "down", "engine", "help", "service", "tls", "up"), ""),
    **dict.fromkeys(("connect plugin", "metrics setup", "mirror run", "node format", "state lint"), ""),
    **dict.fromkeys(("playbook lint", "playbook list", "playbook show"), ""),
    **dict.fromkeys(("node exec", "node ssh-check"), "-C"),
    **dict.fromkeys(("node logs", "node status"), "-C -b"),
    **dict.fromkeys(("dash", "observe"), "-C -b --command-config"),
    **dict.fromkeys(("audit list", "audit rules", "audit show", "playbook history"), "-C -b --command-config -X"),
    "sql run": "-C -b --command-config -X --registry",
}
"""The nouns and commands that lack some flags for a cluster, each with the flags that it has."""


class ClusterTarget(NamedTuple):
    """The cluster that the flags name, and how to connect to it; None where not given. `services`: the URLs of its
    HTTP services, by name (services.py). `broker_optional`: the command can work with a service alone.
    `is_temporary`: a demo or a rehearsal, which must not reach the services that the environment names.
    `is_mirror_side`: one of a command's several clusters, to which neither -X nor the environment's services apply.
    `override_rules`: the reason for which changes may break the site's rules."""

    bootstrap: str | None = None
    context: str | None = None
    command_config: str | None = None
    properties: Sequence[str] = ()
    services: Mapping[str, str] = MappingProxyType({})
    broker_optional: bool = False
    is_temporary: bool = False
    is_mirror_side: bool = False
    override_rules: str | None = None
    secrets: Sequence[tuple[str, Secret]] = ()
    """Further properties, which a program gives as values. No advised command repeats them."""

    def flags_for(self, words: Sequence[str]) -> list[str]:
        """Return the flags with which the advised command of these words reaches the same cluster and services."""
        from logctl.admin.command_nesting import unnested
        from logctl.admin.contexts.service_kinds import KINDS

        words = unnested(words)
        noun, name = words[0], " ".join(words[:2])
        given = [
            ("-C", self.context),
            ("-b", self.bootstrap),
            ("--command-config", self.command_config),
            *(("-X", pair) for pair in self.properties),
            *((f"--{kind}", url) for kind, url in self.services.items() if {noun, name} & {*KINDS[kind].flag_of}),
        ]
        taken = _FEWER_FLAGS.get(name, _FEWER_FLAGS.get(noun))
        given = [(flag, value) for flag, value in given if taken is None or flag in taken.split()]
        return [word for flag, value in given if value for word in (flag, value)]

    def overriding(self, reason: str | None) -> ClusterTarget:
        """Return the target with a reason to override the site's rules, or with none. Raises UsageError."""
        if reason is not None and not reason.strip():
            hint = "say why the exception is needed, as in 'OPS-123: the topic is retired'"
            raise UsageError("the reason for overriding the rules is empty", hint)
        return self._replace(override_rules=reason)


class RecordedCluster(Protocol):
    """How a plan or a playbook run of the journal reached its cluster."""

    context: str | None
    bootstrap: str
    brokers: str
    command_config: str | None


def chosen_target(
    bootstrap: str | None = None,
    context: str | None = None,
    command_config: str | None = None,
    properties: Sequence[str] = (),
) -> ClusterTarget:
    """Return the cluster that the arguments name. The address and the context default to their environment
    variables."""
    return ClusterTarget(
        bootstrap or os.environ.get(BOOTSTRAP_VARIABLE) or None,
        context or os.environ.get(CONTEXT_VARIABLE) or None,
        command_config,
        properties,
    )


def selected_cluster(target: ClusterTarget) -> ClusterTarget | None:
    """Return the address or the context of the cluster that a command with this target would use, without a connection
    or a prompt; None if nothing selects a cluster. Raises UsageError."""
    from logctl.admin.contexts.contexts import load
    from logctl.local.local_nodes import default_address

    _, file, flags = property_sources(target, None)
    if address := target.bootstrap or address_in(flags) or (not target.context and address_in(file)):
        return ClusterTarget(address, target.context)
    if context := target.context or load().current:
        return ClusterTarget(context=context)
    local = default_address()
    return ClusterTarget(str(Address(*local))) if local else None


def recorded_target(given: ClusterTarget, record: RecordedCluster) -> ClusterTarget:
    """Return the cluster that the flags name, or else the cluster of a recorded change or playbook run."""
    if given.bootstrap is not None or given.context is not None:
        return given
    config = given.command_config or record.command_config
    if record.context is not None:
        return given._replace(context=record.context, command_config=config)
    addresses = dict.fromkeys(filter(None, f"{record.bootstrap},{record.brokers}".split(",")))
    return given._replace(bootstrap=",".join(addresses) or None, command_config=config)


def named_cluster(word: str) -> ClusterTarget:
    """The cluster of an option such as --from: addresses if the word has a colon, and otherwise a context. Raises
    UsageError."""
    if not word.strip():
        raise UsageError("the name of the cluster is empty", "give the name of a context, or HOST:PORT")
    return ClusterTarget(bootstrap=word) if ":" in word else ClusterTarget(context=word)


def mirror_side(word: str) -> ClusterTarget:
    """As `named_cluster`, for the source or the target of a mirror."""
    return named_cluster(word)._replace(is_mirror_side=True)


class ConnectionSettings(NamedTuple):
    """Where to begin, how to enter, and the context in force. `protocol`: as security.protocol names it.
    `is_default`: nothing named a cluster, so this is the current context or the local node. `uses_inventory`: the
    brokers of the context's inventory are tried too. `is_inventory_only`: `addresses` come from the inventory.
    `expected_cluster` keeps all clients of these settings to the cluster that answers first. `named_store`: the value
    of LOGCTL_BACKUP_STORE, if that variable is set and applies to this cluster. `skips_backups`: deletions save
    nothing. `replaces_address`: an option names the address in place of the context. `session_cluster`: the cluster of
    the session that has these settings."""

    addresses: Sequence[Address]
    client_id: str = "logctl"
    access: Access | None = None
    context: Context | None = None
    protocol: str = "PLAINTEXT"
    warnings: Sequence[str] = ()
    is_default: bool = False
    uses_inventory: bool = False
    is_inventory_only: bool = False
    expected_cluster: ExpectedCluster | None = None
    named_store: str | None = None
    skips_backups: bool = False
    replaces_address: bool = False
    session_cluster: Cluster | None = None

    @property
    def route_options(self) -> str:
        """Return the context's route; with a route, the addresses do not identify a cluster of this machine."""
        return self.context.route_options if self.context else ""

    def client(self) -> Client:
        client = Client(self.addresses, self.client_id, self.access)
        client.expected_cluster = self.expected_cluster or client.expected_cluster
        if self.uses_inventory:
            client.find_fallback = self._fallback
            if self.is_inventory_only:
                client.bootstrap.clear()
                client.add_fallback()
        return client

    def _fallback(self) -> dict[Address, ExpectedCluster]:
        from logctl.admin.contexts.inventory_addresses import client_addresses

        assert self.context is not None
        expected = ExpectedCluster(f"context {self.context.name}'s cluster", self.context.cluster_id)
        try:
            return dict.fromkeys(client_addresses(self.context, self.addresses, self.protocol), expected)
        except UsageError:  # a fault of ~/.ssh/config must not hide why the bootstrap servers do not answer
            return {}

    def servers_for_java(self) -> str:
        """Return bootstrap.servers for a client that cannot check a cluster id: of the inventory's brokers, it has
        those that report the context's cluster id now."""
        from logctl.client.deadline import Deadline
        from logctl.client.routing import metadata_request

        with self.client() as client:
            client.add_fallback()
            requests = {address: (address, metadata_request()) for address in client.fallback}
            confirmed = client.scatter(requests, Deadline(_CONFIRM_S)).answers
        return ",".join(map(str, [*(() if self.is_inventory_only else self.addresses), *confirmed] or self.addresses))


def is_read_only_shell() -> bool:
    """Return whether LOGCTL_READ_ONLY refuses every change."""
    return os.environ.get("LOGCTL_READ_ONLY", "") not in ("", "0")


def refuse_empty_variables(what: str) -> None:
    """Refuse a change of the default cluster if a variable that names a cluster is set but empty: the script may have
    meant another cluster. `what`: 'delete topic orders'. Raises UsageError."""
    for variable in (BOOTSTRAP_VARIABLE, CONTEXT_VARIABLE):
        if os.environ.get(variable) == "":
            raise UsageError(
                f"cannot {what}: {variable} is set but empty, and nothing else names the cluster",
                f"give {variable} a value, name the cluster with -C or -b, or unset {variable} to change the default "
                "cluster",
            )


def refuse_to_ask(purpose: str) -> NoReturn:
    """For work without an operator, such as completion. Raises UsageError."""
    raise UsageError("a secret is needed, but this command cannot prompt for one", where=purpose)


def resolve_connection(
    target: ClusterTarget, ask: Ask = refuse_to_ask, timeout_s: float = math.inf
) -> ConnectionSettings:
    """Resolve the target to addresses and client settings, and open the context's SSH tunnel. Nothing is sent to a
    broker; `ask` is called for a password that must be typed. Raises UsageError, and the errors of an SSH login."""
    settings = _resolve(target, ask)._replace(expected_cluster=ExpectedCluster())
    if not (target.is_temporary or target.is_mirror_side):
        settings = settings._replace(named_store=os.environ.get(BACKUP_STORE_VARIABLE))
    if settings.context is not None and settings.context.route_options:
        from logctl.admin.contexts.routes import open_route

        assert settings.access is not None
        settings.access.route = open_route(settings.context, ask, timeout_s)
    return settings


def _resolve(target: ClusterTarget, ask: Ask) -> ConnectionSettings:
    refuse_credentials(target.bootstrap or "")
    has_more = target.context or target.command_config or target.properties or target.secrets
    if target.bootstrap and not has_more and "://" not in target.bootstrap:
        return ConnectionSettings(parse_addresses(target.bootstrap))
    from logctl.admin.contexts.contexts import there_are_some

    if has_more or target.bootstrap or there_are_some():
        return _elaborate(target, ask)
    return ConnectionSettings(_local(target), is_default=True)


def _elaborate(target: ClusterTarget, ask: Ask) -> ConnectionSettings:
    from logctl.admin.contexts import properties
    from logctl.admin.contexts.contexts import load

    flags = properties.from_flags(target.properties, target.secrets)
    file, warnings = properties.from_file(target.command_config) if target.command_config else ([], [])
    context = load().named(target.context) if target.context else None
    is_default = context is None and not (target.bootstrap or address_in(flags) or address_in(file))
    if is_default:
        contexts = load()
        context = contexts.named(contexts.current) if contexts.current else None
    given, more_warnings = of_context(context) if context is not None else ([], [])
    named = target.bootstrap
    if named and address_in(flags) not in ("", named):
        source = BOOTSTRAP_VARIABLE if named == os.environ.get(BOOTSTRAP_VARIABLE) else "--bootstrap-server"
        warnings.append(f"-X bootstrap.servers has no effect, because {source} names the cluster: {named}")
    if not named and context is not None and not address_in(flags):
        named = context.bootstrap_servers
    elif context is not None and named and named == os.environ.get(BOOTSTRAP_VARIABLE):
        own = parse_addresses(context.bootstrap_servers or named)
        if set(own).isdisjoint(parse_addresses(named)):
            warnings.append(f"{BOOTSTRAP_VARIABLE}={named} replaces the address of context {context.name}")
    known = properties.assemble([*given, *file, *flags], ask, [*more_warnings, *warnings], named or "")
    addresses = parse_addresses(known.bootstrap_servers) if known.bootstrap_servers else []
    replaces_address = bool(target.bootstrap or address_in(flags))
    is_listed = context is not None and bool(context.nodes) and not replaces_address
    settings = ConnectionSettings(
        addresses, known.client_id, known.access(), context, known.protocol, known.warnings, is_default
    )
    settings = settings._replace(replaces_address=replaces_address or bool(not named and address_in(file)))
    if context is not None and is_listed and not addresses:
        from logctl.admin.contexts.inventory_addresses import client_addresses

        addresses = client_addresses(context, (), known.protocol)
        settings = settings._replace(is_inventory_only=bool(addresses))
    uses_inventory = is_listed and context is not None and context.cluster_id is not None
    return settings._replace(addresses=addresses or _without_address(context, target), uses_inventory=uses_inventory)


def of_context(context: Context) -> tuple[list[Given], list[str]]:
    """The properties of a context, those of its file first, with warnings."""
    from logctl.admin.contexts import properties
    from logctl.admin.contexts.contexts import command_config_of

    path = command_config_of(context)
    file, warnings = properties.from_file(path) if path else ([], [])
    own, more_warnings = properties.from_mapping(context.properties, f"context {context.name}")
    return [*file, *own], [*warnings, *more_warnings]


def property_sources(target: ClusterTarget, context: Context | None) -> list[list[Given]]:
    """Return the properties of the context, of --command-config and of the flags."""
    from logctl.admin.contexts import properties

    saved = of_context(context)[0] if context is not None else []
    file = properties.from_file(target.command_config)[0] if target.command_config else []
    return [saved, file, properties.from_flags(target.properties, target.secrets)]


def address_in(given: Sequence[Given]) -> str:
    """Return the bootstrap servers that the properties name, or ''."""
    named = [one.value for one in given if one.name in ("bootstrap.servers", "metadata.broker.list")]
    return named[-1] if named else ""


def _without_address(context: Context | None, target: ClusterTarget) -> list[Address]:
    if context is not None and target.broker_optional:
        return []
    if context is not None:
        raise UsageError(
            f"context {context.name} has no bootstrap address",
            f"add a bootstrap address to context {context.name}, or give -b HOST:PORT",
        )
    return _local(target)


def _local(target: ClusterTarget) -> list[Address]:
    from logctl.local.local_nodes import default_address

    found = default_address()
    if found is None and target.broker_optional:
        return []
    if found is None:
        raise UsageError("no cluster was named, and no local node is running", NO_CLUSTER_HINT)
    return [Address(*found)]
