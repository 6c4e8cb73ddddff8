"""The properties of a distributed worker: derived values, with the operator's settings over them. Pure functions."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.files.properties import escaped
from logctl.local.services import DEFAULT_IDENTITIES
from logctl.security.secrets import looks_secret
from logctl.services.connect.server.plugins import InstalledPlugin
from logctl.services.runtime.listening import check_exposure

DEFAULT_GROUP: Final = DEFAULT_IDENTITIES["connect"]
"""Not the connect-cluster of Apache's sample file: a worker must not join an existing Connect cluster by accident."""
_CLIENT_PREFIXES: Final = ("", "producer.", "consumer.", "admin.")
"""The worker's own clients, and those that it makes for connectors."""
_TOPICS: Final = {"config": "configs", "offset": "offsets", "status": "status"}
_JSON_CONVERTER: Final = "org.apache.kafka.connect.json.JsonConverter"
BASIC_AUTH: Final = "org.apache.kafka.connect.rest.basic.auth.extension.BasicAuthSecurityRestExtension"
_LISTENER_SETTINGS: Final = ("listeners", "admin.listeners")
_LISTENER: Final = re.compile(r"(https?)://(?:\[([0-9a-f:.%\w]+)\]|([^\s:/@\[\]]*)):([0-9]{1,5})", re.IGNORECASE)


class RestListener(NamedTuple):
    scheme: str
    host: str
    port: int

    def __str__(self) -> str:
        return f"{self.scheme}://{f'[{self.host}]' if ':' in self.host else self.host}:{self.port}"


def is_secret_setting(name: str) -> bool:
    """Also for the settings of converters that log in to a schema registry."""
    return (looks_secret(name) and not name.endswith(".credentials.source")) or name.endswith("auth.user.info")


def listeners_in(settings: Mapping[str, str], name: str = "listeners") -> list[RestListener]:
    """Raises UsageError."""
    listeners = []
    for text in filter(None, map(str.strip, settings.get(name, "").split(","))):
        match = _LISTENER.fullmatch(text)
        if match is None or int(match[4]) > 65535:
            raise UsageError(
                f"{name}: {text!r} is not a valid listener URL", "write the listener URL like http://127.0.0.1:8083"
            )
        listeners.append(RestListener(match[1].lower(), match[2] or match[3], int(match[4])))
    return listeners


def with_listener(settings: Mapping[str, str], host: str | None, port: int | None) -> dict[str, str]:
    """Adds `listeners` from --host and --port; with https if a keystore is set for it. Raises UsageError."""
    if not listeners_in(settings):
        scheme = "https" if "listeners.https.ssl.keystore.location" in settings else "http"
        address = "127.0.0.1" if host is None else host.strip("[]")
        return {**settings, "listeners": str(RestListener(scheme, address, 8083 if port is None else port))}
    if host is not None or port is not None:
        raise UsageError(
            "--host and --port cannot be combined with the Connect worker setting 'listeners'",
            "leave out --host and --port, or remove 'listeners' from the worker's settings",
        )
    return dict(settings)


def requires_passwords(settings: Mapping[str, str]) -> bool:
    return BASIC_AUTH in map(str.strip, settings.get("rest.extension.classes", "").split(","))


def has_logins(settings: Mapping[str, str]) -> bool:
    """Return whether each listener of the REST API requires a password or a certificate. Raises UsageError."""
    return all(_has_login(settings, name, one) for name in _LISTENER_SETTINGS for one in listeners_in(settings, name))


def _has_login(settings: Mapping[str, str], name: str, listener: RestListener) -> bool:
    has_certificates = listener.scheme == "https" and settings.get(f"{name}.https.ssl.client.auth") == "required"
    return has_certificates or (requires_passwords(settings) and name == "listeners")


def check_listeners(settings: Mapping[str, str], *, insecure: bool) -> None:
    """Whoever can use the REST API can read passwords and run code as the worker's user. Raises UsageError."""
    for name in _LISTENER_SETTINGS:
        how = f"set {name}.https.ssl.keystore.location, and {name}.https.ssl.client.auth=required"
        for listener in listeners_in(settings, name):
            is_secured = listener.scheme == "https" and _has_login(settings, name, listener)
            check_exposure(listener.host, is_secured=is_secured, insecure=insecure, how_to_secure=how)


def check_bootstrap(settings: Mapping[str, str], bootstrap: str) -> None:
    """The worker and its supervisor must mean the same cluster. Raises UsageError."""
    named = settings.get("bootstrap.servers", bootstrap)
    if {address.strip() for address in named.split(",")} != set(bootstrap.split(",")):
        raise UsageError(
            f"the Connect worker setting bootstrap.servers={named} differs from the cluster of this command, "
            f"{bootstrap}",
            "remove bootstrap.servers from the Connect worker's settings, or give the same broker addresses with -b",
        )


def worker_identity(settings: Mapping[str, str]) -> tuple[str, dict[str, str]]:
    """The worker's group, and the role of each of its storage topics."""
    properties = worker_properties(settings, "", {}, 1, ())
    return properties["group.id"], {properties[f"{role}.storage.topic"]: role for role in _TOPICS}


def worker_properties(
    settings: Mapping[str, str],
    bootstrap: str,
    security: Mapping[str, str],
    brokers: int,
    plugins: Sequence[InstalledPlugin],
) -> dict[str, str]:
    """`settings`: the operator's. `security`: client properties for the cluster."""
    group = settings.get("group.id", DEFAULT_GROUP)
    prefix = re.sub(r"[^A-Za-z0-9._-]", "-", group)
    derived = {"bootstrap.servers": bootstrap, "group.id": group, "offset.flush.interval.ms": "10000"}
    derived |= {"key.converter": _JSON_CONVERTER, "value.converter": _JSON_CONVERTER}
    # With Apache's default, a sink would also write the aborted results of the SQL service and of the mirror.
    derived["consumer.isolation.level"] = "read_committed"
    for kind, suffix in _TOPICS.items():
        derived[f"{kind}.storage.topic"] = f"{prefix}-{suffix}"
        derived[f"{kind}.storage.replication.factor"] = str(min(3, brokers))
    for client in _CLIENT_PREFIXES:
        derived |= {client + name: value for name, value in _not_replaced(security, settings, client).items()}
    # Reading manifests takes half the time of scanning every class, but finds no plugin that lacks a manifest.
    has_manifests = not settings.get("plugin.path") and all(plugin.classes for plugin in plugins)
    derived["plugin.discovery"] = "service_load" if has_manifests else "hybrid_warn"
    paths = ",".join(filter(None, [settings.get("plugin.path"), *(str(plugin.folder) for plugin in plugins)]))
    return derived | dict(settings) | ({"plugin.path": paths} if paths else {})


def _not_replaced(security: Mapping[str, str], settings: Mapping[str, str], client: str) -> dict[str, str]:
    """Java refuses a store that is both a file and a text, so the operator's file replaces the whole store."""
    stores = tuple(store for store in ("ssl.keystore.", "ssl.truststore.") if f"{client}{store}location" in settings)
    return {name: value for name, value in security.items() if not name.startswith(stores)}


def escaped_name(name: str) -> str:
    return re.sub(r"[ \t=:#!]", r"\\\g<0>", escaped(name))
