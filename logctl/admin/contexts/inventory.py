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
`~/.ssh/config`. The context file is read strictly, and a wrong value is named with its line (`context_file.py`);
contexts without an inventory stay as they are.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping, Sequence
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.contexts.ssh_config import SshOptions, ssh_host
from logctl.common.errors import UsageError
from logctl.security.secrets import looks_secret

if TYPE_CHECKING:
    from logctl.admin.contexts.contexts import Context

SSH_PORT: Final = 22
ENGINES: Final = ("logctl", "apache")
ROLES: Final = ("broker", "controller")
UNITS: Final = {"logctl": "logctl.service", "apache": "kafka.service"}
_HOST: Final = re.compile(r"[\w.:%][\w.:%-]*")
_NODE_NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,252}")
_USER: Final = re.compile(r"[\w.][\w.@\\-]*\$?")
_UNIT: Final = re.compile(r"[A-Za-z0-9:_.\\][A-Za-z0-9:_.@\\-]*")
_JUMP: Final = re.compile(r"(?:([^@\s]+)@)?(\[[^\]\s]+\]|[^:\s]+)(?::(\d+))?")
_LISTENER: Final = re.compile(r"[A-Za-z][A-Za-z0-9_]*://(\[[\w:.%]+\]|[\w.-]*):([0-9]+)", re.ASCII)
_SETTING: Final = re.compile(r"[\w.-]+", re.ASCII)
_OWN_FIELDS: Final = {
    "node.id": "node_id",
    "broker.id": "node_id",
    "broker.rack": "rack",
    "process.roles": "roles",
    "listeners": "listeners",
    "log.dir": "directories",
    "log.dirs": "directories",
}
_FLAGS: Final = {"true": True, "yes": True, "false": False, "no": False, "on": True, "off": False}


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

    @property
    def login_name(self) -> str:
        """The user at the other end."""
        import getpass

        return self.user or getpass.getuser()


# -- what a field may hold ---------------------------------------------------------------------------------------------


def _like(pattern: re.Pattern[str], what: str) -> Callable[[str], str]:
    return lambda text: "" if pattern.fullmatch(text) else what


def _port(text: str) -> str:
    return "" if text.isascii() and text.isdigit() and 0 < int(text) < 65536 else "a port from 1 to 65535"


def _node_id(text: str) -> str:
    return "" if text.isascii() and text.isdigit() and int(text) < 2**31 else "a node id of 0 or more"


def _one_of(names: Sequence[str]) -> Callable[[str], str]:
    return lambda text: "" if text in names else " or ".join(names)


def _absolute(text: str) -> str:
    return "" if text.startswith("/") and text.isprintable() else "an absolute path"


def _local_file(text: str) -> str:
    return "" if text.startswith(("/", "~")) and text.isprintable() else "a path that begins with / or ~"


def _listener(text: str) -> str:
    found = _LISTENER.fullmatch(text)
    return "" if found and not _port(found[2]) else "NAME://HOST:PORT or NAME://:PORT, with a port from 1 to 65535"


def _rack(text: str) -> str:
    return "" if text and text.isprintable() and text == text.strip() else "the name of a rack"


FIELDS: Final[Mapping[str, Callable[[str], str]]] = {
    "host": _like(_HOST, "a host name or an address"),
    "port": _port,
    "user": _like(_USER, "the name of a user"),
    "key": _local_file,
    "jump": _like(_JUMP, "a node listed in the context, or [USER@]HOST[:PORT]"),
    "sudo": _one_of(tuple(_FLAGS)),
    "engine": _one_of(ENGINES),
    "service": _like(_UNIT, "the name of a systemd unit"),
    "directories": _absolute,
    "log": _absolute,
    "node_id": _node_id,
    "home": _like(re.compile(r"(/[\w.+-]+)+"), "an absolute path without spaces"),
    "rack": _rack,
    "roles": _one_of(ROLES),
    "listeners": _listener,
}
"""Field -> a function that returns what was expected, empty for a value that is right. `settings` is a mapping."""
LIST_FIELDS: Final = ("directories", "roles", "listeners")


def check_list(field: str, texts: Sequence[str]) -> str:
    """The fault of a list whose items are each valid; empty for a valid list."""
    if field == "directories":
        return ""
    keys = [text.partition("://")[0].upper() if field == "listeners" else text for text in texts]
    keys += [text.partition("://")[2] for text in texts if field == "listeners"]
    repeated = next((key for key in keys if keys.count(key) > 1), None)
    return "is empty" if not texts else f"has {repeated} twice" if repeated else ""


def check_setting(name: str, value: str) -> None:
    """Raises UsageError for a setting that `settings` cannot have."""
    if not _SETTING.fullmatch(name):
        raise UsageError(
            f"{name!r} cannot be the name of a node setting",
            "use only letters, digits, '.', '_' and '-' in a setting's name",
        )
    if name in _OWN_FIELDS:
        raise UsageError(
            f"{name} cannot be given as a setting, because it comes from `{_OWN_FIELDS[name]}` in the node's entry "
            "in the context",
            f"in contexts.yaml, remove {name} and set `{_OWN_FIELDS[name]}` in the node's entry under `nodes:`",
        )
    refuse_secret(name, value)


def refuse_secret(name: str, value: str) -> None:
    """Raises UsageError for a node setting that holds a password or a key."""
    if looks_secret(name) and "${" not in value:
        raise UsageError(
            f"node setting {name} is a secret and cannot be given in clear text: logctl would store the value in its "
            "change plan and audit journal",
            f"keep the secret in a file on the node's machine, and write {name}=${{file:PATH:KEY}}",
        )


def check_node_name(name: str) -> str:
    """What was expected, as the functions of FIELDS say it."""
    return "" if _NODE_NAME.fullmatch(name) else "letters, digits, '.', '_' and '-'"


# -- hosts -------------------------------------------------------------------------------------------------------------


def hosts_of(context: Context) -> dict[str, RemoteHost]:
    """The machines of the context by name, in the file's order."""
    return {name: _host(name, _merged(context.node_defaults, fields)) for name, fields in context.nodes.items()}


def _merged(defaults: Mapping[str, Any], fields: Mapping[str, Any]) -> dict[str, Any]:
    return {**defaults, **fields, "settings": {**defaults.get("settings", {}), **fields.get("settings", {})}}


def _host(name: str, fields: Mapping[str, Any]) -> RemoteHost:
    engine = fields.get("engine", "logctl")
    service = fields.get("service", UNITS[engine])
    found = ssh_host(fields.get("host", name), fields.get("user"))
    return RemoteHost(
        name,
        found.host,
        int(fields.get("port", found.port or SSH_PORT)),
        fields.get("user", found.user),
        os.path.expanduser(fields["key"]) if "key" in fields else None,
        fields.get("jump", found.jump),
        _FLAGS[fields.get("sudo", "no")],
        engine,
        service if "." in service else f"{service}.service",
        tuple(fields.get("directories", ())),
        fields.get("log"),
        int(fields["node_id"]) if "node_id" in fields else None,
        fields.get("home", "/opt/logctl"),
        found.identities,
        rack=fields.get("rack", ""),
        roles=tuple(role for role in ROLES if role in fields.get("roles", ())),
        listeners=tuple(fields.get("listeners", ())),
        settings={name: value.strip() for name, value in fields["settings"].items()},
        ssh=found.options,
    )


def jump_host(text: str, hosts: Mapping[str, RemoteHost]) -> RemoteHost:
    """The machine that a `jump` names: a node of the inventory, or any other. `~/.ssh/config` can name several with
    commas between them, the first to connect to first. Raises UsageError for what names no machine."""
    if text in hosts:
        return hosts[text]
    before, _, last = text.rpartition(",")
    named = _JUMP.fullmatch(last.strip())
    if named is None:
        raise UsageError(
            f"{text!r} is not a valid jump host", "write the jump host as [USER@]HOST[:PORT] in ~/.ssh/config"
        )
    found = ssh_host(named[2].strip("[]"), named[1])
    port = int(named[3] or found.port or SSH_PORT)
    jump = before or found.jump
    user = named[1] or found.user
    return RemoteHost(text, found.host, port, user, jump=jump, identities=found.identities, ssh=found.options)


def jump_hosts(host: RemoteHost, hosts: Mapping[str, RemoteHost]) -> list[RemoteHost]:
    """The machines on the way to the host, the first to connect to first. Raises UsageError for a cycle."""
    way = [host]
    while way[-1].jump is not None:
        way.append(jump_host(way[-1].jump, hosts))
        if way[-1].name in (passed.name for passed in way[:-1]):
            raise UsageError(f"the jump hosts form a cycle: {' -> '.join(passed.name for passed in way)}")
    return way[:0:-1]


def inventory(name: str | None) -> tuple[Context, dict[str, RemoteHost]]:
    """The context of that name, or the current one, and its machines. Raises UsageError where it lists none."""
    from logctl.admin.contexts.contexts import load, path

    contexts = load()
    chosen = name or contexts.current
    if not chosen:
        raise UsageError("no context was named, and no current context is set", "select a context with -C")
    context = contexts.named(chosen)
    hosts = hosts_of(context)
    if not hosts:
        hint = f"add `nodes:` to the context in {path()}; docs/remote.md has an example"
        raise UsageError(f"context {chosen} lists no machines to reach over SSH", hint)
    return context, hosts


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
