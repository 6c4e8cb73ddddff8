"""The inventory of a context: the machines that its nodes run on, how to log in there, and what runs.

    contexts:
      prod:
        bootstrap_servers: kafka-1:9092
        node_defaults: {user: ops, key: ~/.ssh/id_ed25519, jump: ops@bastion:22, sudo: true}
        nodes:
          kafka-1: {host: 10.0.0.1, node_id: 1}            # a field of a node wins over the default
          kafka-2: {host: 10.0.0.2, node_id: 2, service: kafka.service, engine: apache}
          kafka-3: {node_id: 3, rack: c, roles: [broker], settings: {log.retention.hours: 48}}

Every field is optional: without `host` the name is the address. What the inventory leaves open is taken from
`~/.ssh/config`. The context file is read strictly, and a wrong value is named with its line
(`inventory_fields.py`); contexts without an inventory stay as they are.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.contexts.contexts import Context, load, path, there_are_some
from logctl.admin.contexts.inventory_fields import FLAGS, JUMP, ROLES
from logctl.admin.contexts.ssh_config import SSH_PORT, SshDestination, SshOptions, ssh_host
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.target import ClusterTarget

UNITS: Final = {"logctl": "logctl.service", "apache": "kafka.service"}


class RemoteHost(NamedTuple):
    """One machine. `user` None: the name of the local user. `key`: a private key file, besides those of the agent.

    `jump`: a node of the inventory, or [USER@]HOST[:PORT]. `sudo`: the service and its files need root. `service`: the
    systemd unit. `log`: a file that the node logs to, where that is not the journal of systemd. `home`: the folder of
    what `node install` brings. `identities`: files with keys that `~/.ssh/config` names; `ssh`: its other options.
    `rack`, `roles` and `listeners` are empty where the inventory omits them; a listener may lack its host.
    """

    name: str
    host: str
    port: int = SSH_PORT
    user: str | None = None
    key: str | None = None
    jump: str | None = None
    sudo: bool = False
    engine: str = "logctl"
    service: str = UNITS["logctl"]
    directories: tuple[str, ...] = ()
    log: str | None = None
    node_id: int | None = None
    home: str = "/opt/logctl"
    identities: tuple[str, ...] = ()
    rack: str = ""
    roles: tuple[str, ...] = ()
    listeners: tuple[str, ...] = ()
    settings: Mapping[str, str] = MappingProxyType({})
    ssh: SshOptions = SshOptions()
    known_hosts_files: tuple[str, ...] = ()
    destination: SshDestination = SshDestination("")
    """The machine as it was named, before the SSH configuration was applied."""

    @property
    def login_name(self) -> str:
        """The user at the other end."""
        import getpass

        return self.user or getpass.getuser()


def hosts_of(context: Context) -> dict[str, RemoteHost]:
    """The machines of the context by name, in the file's order."""
    return {name: _host(name, fields) for name, fields in merged_fields(context).items()}


def node_hosts(context: Context | None) -> list[RemoteHost]:
    """The machines that have a node_id; none without a context."""
    return [host for host in hosts_of(context).values() if host.node_id is not None] if context else []


def listed_nodes(context: Context | None) -> list[tuple[int, str, Sequence[str]]]:
    """Return the id, the machine's name and the roles of each node, without reading the SSH configuration."""
    machines = merged_fields(context).items() if context else ()
    return [(int(fields["node_id"]), name, fields.get("roles", ())) for name, fields in machines if "node_id" in fields]


def merged_fields(context: Context) -> dict[str, dict[str, Any]]:
    """The fields of each machine as the file states them, merged with `node_defaults`."""
    return {name: _merged(context.node_defaults, fields) for name, fields in context.nodes.items()}


def _merged(defaults: Mapping[str, Any], fields: Mapping[str, Any]) -> dict[str, Any]:
    return {**defaults, **fields, "settings": {**defaults.get("settings", {}), **fields.get("settings", {})}}


def _host(name: str, fields: Mapping[str, Any]) -> RemoteHost:
    engine = fields.get("engine", "logctl")
    service = fields.get("service", UNITS[engine])
    destination = SshDestination(fields.get("host", name), fields.get("user"), int(fields.get("port", 0)) or None)
    machine = _configured(name, destination)
    return machine._replace(
        key=os.path.expanduser(fields["key"]) if "key" in fields else None,
        jump=fields.get("jump", machine.jump),
        sudo=FLAGS[fields.get("sudo", "no")],
        engine=engine,
        service=service if "." in service else f"{service}.service",
        directories=tuple(fields.get("directories", ())),
        log=fields.get("log"),
        node_id=int(fields["node_id"]) if "node_id" in fields else None,
        home=fields.get("home", machine.home),
        rack=fields.get("rack", ""),
        roles=tuple(role for role in ROLES if role in fields.get("roles", ())),
        listeners=tuple(fields.get("listeners", ())),
        settings={name: value.strip() for name, value in fields["settings"].items()},
    )


def jump_host(text: str, hosts: Mapping[str, RemoteHost]) -> RemoteHost:
    """The machine that a `jump` names: a node of the inventory, or any other. `~/.ssh/config` can name several with
    commas between them, the first to connect to first. Raises UsageError for what names no machine."""
    if text in hosts:
        return hosts[text]
    before, _, last = text.rpartition(",")
    named = JUMP.fullmatch(last.strip())
    if named is None:
        raise UsageError(
            f"{text!r} is not a valid jump host", "write the jump host as [USER@]HOST[:PORT] in ~/.ssh/config"
        )
    machine = _configured(text, SshDestination(named[2].strip("[]"), named[1], int(named[3] or 0) or None))
    return machine._replace(jump=before or machine.jump)


def _configured(name: str, destination: SshDestination) -> RemoteHost:
    """The machine as the SSH configuration describes it."""
    found = ssh_host(destination)
    return RemoteHost(
        name,
        found.host,
        found.port,
        found.user,
        jump=found.jump,
        identities=found.identities,
        ssh=found.options,
        known_hosts_files=found.known_hosts_files,
        destination=destination,
    )


def jump_hosts(host: RemoteHost, hosts: Mapping[str, RemoteHost]) -> list[RemoteHost]:
    """The machines on the way to the host, the first to connect to first. Raises UsageError for a cycle."""
    way = [host]
    while way[-1].jump is not None:
        way.append(jump_host(way[-1].jump, hosts))
        if way[-1].name in (passed.name for passed in way[:-1]):
            raise UsageError(f"the jump hosts form a cycle: {' -> '.join(passed.name for passed in way)}")
    return way[:0:-1]


def tunnel_hosts(context: Context) -> list[RemoteHost]:
    """Return the machines of the context's SSH tunnel in the order of connecting; none without such a tunnel."""
    if not context.ssh:
        return []
    hosts = hosts_of(context)
    last = jump_host(context.ssh, hosts)
    return [*jump_hosts(last, hosts), last]


def inventory(name: str | None) -> tuple[Context, dict[str, RemoteHost]]:
    """The context of that name, or the current one, and its machines. Raises UsageError where it lists none."""
    contexts = load()
    chosen = name or contexts.current
    if not chosen:
        raise UsageError("no context was named, and no current context is set", "select a context with -C")
    context = contexts.named(chosen)
    hosts = hosts_of(context)
    if not hosts:
        hint = f"add `nodes:` to the context in {path()}; docs/guides/remote.md has an example"
        raise UsageError(f"context {chosen} lists no machines to reach over SSH", hint)
    return context, hosts


def listing_context(target: ClusterTarget) -> Context | None:
    """Return the target's context, or the current one, if that context lists machines. Connects to nothing."""
    if target.context is None and (target.bootstrap or not there_are_some()):
        return None
    contexts = load()
    name = target.context or contexts.current
    context = contexts.named(name) if name else None
    return context if context and context.nodes else None


def select(hosts: Mapping[str, RemoteHost], names: Sequence[str]) -> list[str]:
    """The names that were asked for, each once; all where none was. A node is also found by its id. Raises
    UsageError."""
    from difflib import get_close_matches

    by_id = {str(host.node_id): name for name, host in hosts.items() if host.node_id is not None}
    found: dict[str, None] = {}
    for name in names or hosts:
        known = name if name in hosts else by_id.get(name)
        if known is None:
            near = get_close_matches(name, hosts, 1)
            hint = f"did you mean the node {near[0]}?" if near else f"known nodes: {', '.join(hosts)}"
            raise UsageError(f"the context lists no node {name}", hint)
        found[known] = None
    return list(found)
