"""The settings that the inventory gives a node, in a form that both engines start with. Pure functions.

Listeners have their purpose by name: CONTROLLER serves the quorum, INTERNAL serves replication, and all others serve
clients. A node gets only the listeners of its roles.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from logctl.admin.changes.config_values import entries_of
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.inventory_fields import ROLES
from logctl.admin.remote.node_files import KEYSTORE_SUFFIX, data_directories, places_of
from logctl.common.errors import UsageError
from logctl.local.secured_folder import APACHE_SETTINGS, secured_settings
from logctl.security.exposure import protocols_of, requires_login
from logctl.security.node_principal import NODE_RULE
from logctl.security.sasl.jaas import SCRAM_MODULE

Settings = Mapping[str, str]

STATIC_VOTERS: Final = "controller.quorum.voters"
BOOTSTRAP_SERVERS: Final = "controller.quorum.bootstrap.servers"
REPLICATION: Final = ("default.replication.factor", "offsets.topic.replication.factor", "min.insync.replicas")
_PROTOCOL_MAP: Final = "listener.security.protocol.map"
_INTER_BROKER: Final = "inter.broker.listener.name"
_PROTOCOLS: Final = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
_WILDCARDS: Final = ("0.0.0.0", "::")
_LOOPBACK: Final = {"": "localhost", "0.0.0.0": "127.0.0.1", "::": "::1"}
_CLIENT_PORT: Final = 9092
_QUORUM_PORT: Final = 9093
_INTERNAL_PORT: Final = 9094


class NodeListener(NamedTuple):
    name: str
    host: str
    port: int

    @property
    def address(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    def __str__(self) -> str:
        return f"{self.name}://{self.address}"


def _parsed(texts: Iterable[str], default_host: str = "") -> list[NodeListener]:
    """Entries that are not NAME://HOST:PORT are left out: the node reports them."""
    parts = ((name, *address.rpartition(":")[::2]) for name, _, address in (text.partition("://") for text in texts))
    return [
        NodeListener(name.upper(), host.strip("[]") or default_host, int(port))
        for name, host, port in parts
        if port.isdecimal()
    ]


def listeners_in(settings: Settings) -> list[NodeListener]:
    return _parsed(entries_of(settings.get("listeners", "")))


def roles_in(settings: Settings) -> tuple[str, ...]:
    return tuple(role for role in ROLES if role in entries_of(settings.get("process.roles", role)))


def is_secured(settings: Settings) -> bool:
    """Whether these are the settings of `node install --secure`."""
    has_keystore = settings.get("ssl.keystore.location", "").endswith(KEYSTORE_SUFFIX)
    return has_keystore and NODE_RULE in settings.values()


def _controller_name(settings: Settings) -> str:
    return next(iter(entries_of(settings.get("controller.listener.names", "").upper())), "CONTROLLER")


def advertised_listeners(host: RemoteHost, settings: Settings) -> list[NodeListener]:
    named = {listener.name: listener for listener in _parsed(entries_of(settings.get("advertised.listeners", "")))}
    return [_reachable(named.get(listener.name, listener), host) for listener in listeners_in(settings)]


def may_advertise(settings: Settings, host: str, port: int) -> bool:
    """Return whether a broker with these settings can register this address. A listener without a host gets a name of
    its machine, and variables and port 0 are resolved at the start, so those match any value."""
    stated = settings.get("advertised.listeners", "")
    listeners = (*_parsed(entries_of(stated)), *listeners_in(settings))
    if not listeners or "${" in stated + settings.get("listeners", ""):
        return True
    hosts = ("", *_WILDCARDS, host.strip("[]").lower())
    effective = {listener.name: listener for listener in reversed(listeners)}
    return any(listener.host.lower() in hosts and listener.port in (0, port) for listener in effective.values())


def _reachable(listener: NodeListener, host: RemoteHost) -> NodeListener:
    return listener._replace(host=host.host) if listener.host in ("", *_WILDCARDS) else listener


def controller_listener(host: RemoteHost, settings: Settings) -> NodeListener:
    """Return the address at which other nodes reach this controller. Raises UsageError."""
    name = _controller_name(settings)
    found = next((listener for listener in advertised_listeners(host, settings) if listener.name == name), None)
    if found is None:
        hint = f"add {name}://HOST:PORT to the node's `listeners`"
        raise UsageError(f"{host.name} is a controller, but has no listener {name}", hint)
    return found


def client_listener(host: RemoteHost, settings: Settings) -> NodeListener | None:
    """Return the first advertised address for clients; None for a node that is no broker."""
    names = _controller_name(settings), "INTERNAL"
    return next((listener for listener in advertised_listeners(host, settings) if listener.name not in names), None)


def local_listeners(settings: Settings) -> list[NodeListener]:
    """Return the listeners, with addresses that the node's own machine can connect to."""
    return [listener._replace(host=_LOOPBACK.get(listener.host, listener.host)) for listener in listeners_in(settings)]


def broker_listener_names(settings: Settings) -> list[str]:
    controllers = entries_of(settings.get("controller.listener.names", "CONTROLLER").upper())
    return [listener.name for listener in listeners_in(settings) if listener.name not in controllers]


def all_tls_listeners(settings: Settings) -> list[NodeListener]:
    """Return the listeners with TLS, with addresses that the node's own machine can connect to."""
    protocols, listeners = protocols_of(settings), local_listeners(settings)
    return [listener for listener in listeners if protocols.get(listener.name, listener.name).endswith("SSL")]


def tls_listeners(settings: Settings) -> list[NodeListener]:
    """Return the TLS listeners that use the node's keystore."""
    return [
        listener
        for listener in all_tls_listeners(settings)
        if f"listener.name.{listener.name.lower()}.ssl.keystore.location" not in settings
    ]


def host_names(host: RemoteHost, settings: Settings) -> list[str]:
    """Return the names and addresses that the node's certificate must be valid for."""
    bound = (_reachable(listener, host) for listener in listeners_in(settings))
    return list(
        dict.fromkeys([host.host, *(listener.host for listener in (*advertised_listeners(host, settings), *bound))])
    )


# -- a new node --------------------------------------------------------------------------------------------------------


def new_settings(host: RemoteHost, roles: Sequence[str], given: Settings, *, secure: bool) -> dict[str, str]:
    """Return all settings of a new node but those of its quorum and of replication. `given`: from --config."""
    settings = {
        "node.id": str(host.node_id),
        "process.roles": ",".join(roles),
        "listeners": "",
        "controller.listener.names": "CONTROLLER",
        "log.dirs": ",".join(data_directories(host)),
        **({"broker.rack": host.rack} if host.rack else {}),
        **(_secured(host) if secure else {}),
    }
    overrides = {**host.settings, **given}
    listeners = listeners_in(given) or _listeners(host, roles, settings | overrides, secure=secure)
    return settings | _listener_settings(host, listeners, settings | overrides, secure=secure) | overrides


def _secured(host: RemoteHost) -> dict[str, str]:
    places = places_of(host)
    settings = secured_settings(Path(host.home), "SASL_SSL")
    del settings[_PROTOCOL_MAP]
    stores = {"ssl.keystore.location": places.keystore, "ssl.truststore.location": places.truststore}
    settings |= APACHE_SETTINGS if host.engine == "apache" else {}
    return settings | stores | {"ssl.keystore.type": "PEM", "ssl.truststore.type": "PEM"}


def replication_settings(broker_count: int) -> dict[str, str]:
    replicas = max(1, min(3, broker_count))
    return dict(zip(REPLICATION, map(str, (replicas, replicas, max(1, replicas - 1))), strict=True))


def _listeners(host: RemoteHost, roles: Sequence[str], present: Settings, *, secure: bool) -> list[NodeListener]:
    """Return the inventory's listeners. Where the inventory names none for a purpose, take the node's present listener,
    or the default."""
    stated, existing = _parsed(host.listeners, host.host), listeners_in(present)
    controller = _controller_name(present)

    def named(name: str, port: int) -> NodeListener:
        default = NodeListener(name, host.host, port)
        return next((listener for listener in (*stated, *existing) if listener.name == name), default)

    def for_clients(listeners: list[NodeListener]) -> list[NodeListener]:
        return [listener for listener in listeners if listener.name not in (controller, "INTERNAL")]

    found = []
    if "broker" in roles:
        default = NodeListener("SASL_SSL" if secure else "PLAINTEXT", host.host, _CLIENT_PORT)
        found += for_clients(stated) or for_clients(existing) or [default]
    if "controller" in roles:
        found.append(named(controller, _QUORUM_PORT))
    if "broker" in roles and (secure or any(listener.name == "INTERNAL" for listener in (*stated, *existing))):
        found.append(named("INTERNAL", _INTERNAL_PORT))
    if len({listener.address for listener in found}) < len(found):
        raise UsageError(
            f"two listeners of {host.name} have the same address: {','.join(map(str, found))}",
            "give each listener its own port in the inventory's `listeners`",
        )
    return found


def _listener_settings(
    host: RemoteHost, listeners: Sequence[NodeListener], present: Settings, *, secure: bool
) -> dict[str, str]:
    """Return the setting `listeners`, and the settings that must agree with that list."""
    names, controller = [listener.name for listener in listeners], _controller_name(present)
    settings = {"listeners": ",".join(map(str, listeners))}
    if "advertised.listeners" in present or any(listener.host in _WILDCARDS for listener in listeners):
        before = set(listeners_in(present)) if "advertised.listeners" in present else set()
        kept = {listener.name: listener for listener in advertised_listeners(host, present)}
        advertised = (kept[item.name] if item in before else _reachable(item, host) for item in listeners)
        settings["advertised.listeners"] = ",".join(map(str, advertised))
    mapped = protocols_of(present)
    known = (*names, controller, "INTERNAL") if secure else (*names, controller)
    protocols = {name: _protocol(name, controller, secure=secure) for name in known} | mapped
    if protocols != mapped and (mapped or protocols.keys() - {"PLAINTEXT", controller} or secure):
        settings[_PROTOCOL_MAP] = ",".join(f"{name}:{protocol}" for name, protocol in protocols.items())
    of_broker = [name for name in names if name != controller]
    is_chosen = present.get(_INTER_BROKER, "").upper() in names or "security.inter.broker.protocol" in present
    if of_broker and not is_chosen:
        is_stated = secure or any(listener.name == "INTERNAL" for listener in _parsed(host.listeners))
        preferred = ("INTERNAL", "PLAINTEXT") if is_stated else ("PLAINTEXT",)
        replication = next((name for name in preferred if name in names), of_broker[0])
        if replication != "PLAINTEXT" or _INTER_BROKER in present:
            settings[_INTER_BROKER] = replication
    for name in (name for name in names if secure and protocols[name] == "SASL_SSL"):
        for mechanism in ("scram-sha-256", "scram-sha-512"):  # Apache Kafka needs a login module for each
            setting = f"listener.name.{name.lower()}.{mechanism}.sasl.jaas.config"
            if setting not in present:
                settings[setting] = f"{SCRAM_MODULE} required;"
    return settings


def _protocol(name: str, controller: str, *, secure: bool) -> str:
    if secure:
        return "SSL" if name in (controller, "INTERNAL") else "SASL_SSL"
    return name if name in _PROTOCOLS else "PLAINTEXT"


# -- an installed node -------------------------------------------------------------------------------------------------


def inventory_edits(host: RemoteHost, present: Settings) -> dict[str, str]:
    """Return the values that the inventory's rack, roles, listeners and settings give a node with the `present`
    settings."""
    edits = {"broker.rack": host.rack} if host.rack else {}
    roles, secure = host.roles or roles_in(present), is_secured(present)
    if roles != roles_in(present):
        edits["process.roles"] = ",".join(roles)
    if host.listeners or "process.roles" in edits:
        listeners = _listeners(host, roles, {**present, **host.settings}, secure=secure)
        if set(listeners) != set(listeners_in(present)):
            edits |= _listener_settings(host, listeners, {**present, **host.settings}, secure=secure)
    return {**edits, **host.settings}


# -- protection --------------------------------------------------------------------------------------------------------


def missing_protections(settings: Settings) -> dict[str, list[str]]:
    """Return 'TLS' and 'login', each with the listeners that lack it, and 'ACLs' without an authorizer."""
    lower = {name.lower(): value for name, value in settings.items()}
    mapped, mode = protocols_of(settings), settings.get("ssl.mode", "require")
    missing: dict[str, list[str]] = {}
    for name, _, _ in listeners_in(settings):
        protocol = mapped.get(name, name if name in _PROTOCOLS else "PLAINTEXT")
        client_auth = lower.get(f"listener.name.{name.lower()}.ssl.client.auth") or lower.get("ssl.client.auth", "")
        if not protocol.endswith("SSL") or mode != "require":
            missing.setdefault("TLS", []).append(name)
        if not requires_login(protocol, client_auth, mode):
            missing.setdefault("login", []).append(name)
    if not settings.get("authorizer.class.name"):
        missing["ACLs"] = []
    return missing


def is_open(settings: Settings, listener: NodeListener) -> bool:
    """Whether a client may do everything at this listener without any client properties."""
    missing = missing_protections(settings)
    return "ACLs" in missing and all(listener.name in missing.get(kind, ()) for kind in ("TLS", "login"))


def missing_text(missing: Mapping[str, Sequence[str]]) -> str:
    """Return a text such as 'no TLS on listener PLAINTEXT, no ACLs'."""
    parts = (
        f"no {kind} on {'listener' if len(names) == 1 else 'listeners'} {' and '.join(names)}"
        if names
        else f"no {kind}"
        for kind, names in missing.items()
    )
    return ", ".join(parts)
