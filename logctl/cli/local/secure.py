"""`logctl up --secure`: TLS, passwords and ACLs from the first start of a data folder on.

    DATA/tls/                    an authority, and the certificate of the folder's nodes (`logctl tls list`)
    DATA/tls/admin.properties    client properties of the first user, as --command-config and Apache's tools take them

The settings are stored like those given with -c, so every later `logctl up` is the same. A context of the folder's name
uses the properties.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from logctl import local
from logctl.cli.local.starting import TLS_FOLDER, StartFlags
from logctl.cli.shell.output import note
from logctl.errors import OperationFailed, UsageError
from logctl.start_options import load

if TYPE_CHECKING:
    from logctl.admin.access.users import Secret

_ADMIN: Final = "admin"
_NODE: Final = "node"
"""The principal of all nodes."""
_DAYS: Final = 825
_LISTENERS: Final = "listener.security.protocol.map"


def secured(folder: Path, asked: StartFlags) -> StartFlags:
    """The flags with what a secured start needs, which is made first; the same where that was done before. Raises
    LogctlError."""
    if _is_secured(folder):
        return asked
    if local.nodes_in(folder) and not _properties(folder).exists():
        raise UsageError(
            f"the nodes of {folder} were started without --secure, and clients may use them as they are",
            "start with a new --data folder, or change the settings as docs/security.md describes",
        )
    from logctl.admin.access.certificates import WantedCertificate, make

    tls = _properties(folder).parent
    make(tls, [WantedCertificate("node", ("localhost", "127.0.0.1", "::1"))], _DAYS, replace=False)
    if not _properties(folder).exists():
        _write_properties(_properties(folder), tls / "ca.pem")
    return asked._replace(settings=(*_settings(tls), *asked.settings))


def _is_secured(folder: Path) -> bool:
    """Its nodes were started so. A first start that has failed leaves the files, but no settings."""
    return _properties(folder).exists() and _LISTENERS in load(folder).settings


def _settings(tls: Path) -> list[str]:
    """Clients log in; nodes know each other by their certificates."""
    nodes_alone = f"RULE:CN=[^,]*,OU=nodes/{_NODE}/"
    settings = {
        _LISTENERS: "SASL_SSL:SASL_SSL,CONTROLLER:SSL,INTERNAL:SSL",
        "ssl.keystore.location": str(tls / "node.pem"),
        "ssl.truststore.location": str(tls / "ca.pem"),
        "sasl.enabled.mechanisms": "SCRAM-SHA-512,SCRAM-SHA-256",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": f"User:{_ADMIN};User:{_NODE}",
    }
    for name in ("controller", "internal"):
        settings[f"listener.name.{name}.ssl.client.auth"] = "required"
        settings[f"listener.name.{name}.ssl.principal.mapping.rules"] = nodes_alone
    return [f"{name}={text}" for name, text in settings.items()]


def _properties(folder: Path) -> Path:
    return folder / TLS_FOLDER / f"{_ADMIN}.properties"


def _write_properties(path: Path, trust: Path) -> None:
    from secrets import token_urlsafe

    module = "org.apache.kafka.common.security.sasl.scram.ScramLoginModule"
    lines = (
        "security.protocol=SASL_SSL",
        "ssl.truststore.type=PEM",
        f"ssl.truststore.location={trust}",
        "sasl.mechanism=SCRAM-SHA-512",
        f'sasl.jaas.config={module} required username="{_ADMIN}" password="{token_urlsafe(24)}";',
    )
    try:
        local.write_private(path, "".join(f"{line}\n" for line in lines))
    except OSError as error:
        raise OperationFailed(f"{path} cannot be written: {error.strerror}") from None


def first_users(folder: Path) -> dict[str, Secret]:
    """The users that the cluster of a folder begins with; none without --secure."""
    path = _properties(folder)
    if not path.exists():
        return {}
    from logctl.admin.access.first_users import from_properties

    return from_properties(path)


def way_in(folder: Path, addresses: Sequence[str]) -> str | None:
    """The options that select the nodes of a secured folder: a context, which is made or brought up to date. None
    without --secure."""
    if not _is_secured(folder):
        return None
    path = _properties(folder)
    from logctl.admin.contexts.contexts import changing, made

    name = folder.name
    everywhere = [address for node in local.nodes_in(folder) for address in node.addresses] or addresses
    try:
        context = made(name, ",".join(everywhere), (), str(path), None, None, "none")
        with changing() as held:
            before = held[0].contexts.get(name)
            if before is not None and before.command_config != str(path):
                raise UsageError(f"the context {name} is for another cluster")
            after = held[0].with_context(context)
            held.append(after if after.current else after._replace(current=name))
    except UsageError as error:
        note(f"no context was made: {error.message}")
        return f"-b {addresses[0]} --command-config {path}"
    return f"-C {name}"
