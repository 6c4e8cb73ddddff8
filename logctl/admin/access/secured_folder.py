"""What the nodes of a data folder need for TLS, passwords and ACLs.

    DATA/tls/                    an authority, and the certificate of the folder's nodes (`logctl tls list`)
    DATA/tls/admin.properties    client properties of the first user, as --command-config and Apache's tools take them

A context of the folder's name uses the properties.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from logctl.common.errors import OperationFailed, UsageError
from logctl.local import local_nodes
from logctl.local.start_options import load
from logctl.security.node_principal import NODE_PRINCIPAL, NODE_RULE
from logctl.security.secrets import Secret

ADMIN: Final = "admin"
CERTIFICATE_DAYS: Final = 825
_LISTENERS: Final = "listener.security.protocol.map"


def admin_properties(folder: Path) -> Path:
    return login_properties(folder, ADMIN)


def login_properties(folder: Path, user: str) -> Path:
    return folder / "tls" / f"{user}.properties"


def is_secured(folder: Path) -> bool:
    """Its nodes were started so. A first start that has failed leaves the files, but no settings."""
    return admin_properties(folder).exists() and _LISTENERS in load(folder).settings


def make_files(folder: Path) -> None:
    """The certificates and the first user's properties, as far as they are missing. Raises LogctlError."""
    from logctl.admin.access.certificates import WantedCertificate, make

    wanted = [WantedCertificate("node", ("localhost", "127.0.0.1", "::1"))]
    make(admin_properties(folder).parent, wanted, CERTIFICATE_DAYS, replace=False)
    make_admin(folder)


def make_admin(folder: Path) -> None:
    """The first user's properties with a new password, unless they exist. Raises OperationFailed."""
    if not admin_properties(folder).exists():
        write_login(folder, ADMIN, new_password())
    make_private(folder)


def make_private(folder: Path) -> None:
    """Keep other local users from the records, and from secrets in the metadata log. Raises OperationFailed."""
    try:
        if folder.stat().st_mode & 0o077:
            folder.chmod(0o700)
    except OSError as error:
        hint = "give --data a folder owned by the system user that runs logctl"
        raise OperationFailed(
            f"cannot restrict the permissions of {folder} to its owner: {error.strerror}", hint
        ) from None


def secured_settings(folder: Path, client_listener: str) -> dict[str, str]:
    """Clients log in; nodes know each other by their certificates."""
    tls = admin_properties(folder).parent
    settings = {
        _LISTENERS: f"{client_listener}:SASL_SSL,CONTROLLER:SSL,INTERNAL:SSL",
        "ssl.keystore.location": str(tls / "node.pem"),
        "ssl.truststore.location": str(tls / "ca.pem"),
        "sasl.enabled.mechanisms": "SCRAM-SHA-512,SCRAM-SHA-256",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": f"User:{ADMIN};{NODE_PRINCIPAL}",
    }
    for name in ("controller", "internal"):
        settings[f"listener.name.{name}.ssl.client.auth"] = "required"
        settings[f"listener.name.{name}.ssl.principal.mapping.rules"] = NODE_RULE
    return settings


def new_password() -> Secret:
    from secrets import token_urlsafe

    return Secret(token_urlsafe(24))


def write_login(folder: Path, user: str, password: Secret) -> None:
    """Write the client properties of a SCRAM user. Raises OperationFailed."""
    from logctl.security.sasl.jaas import SCRAM_MODULE

    path = login_properties(folder, user)
    lines = (
        "security.protocol=SASL_SSL",
        "ssl.truststore.type=PEM",
        f"ssl.truststore.location={path.with_name('ca.pem')}",
        "sasl.mechanism=SCRAM-SHA-512",
        f'sasl.jaas.config={SCRAM_MODULE} required username="{user}" password="{password.reveal()}";',
    )
    try:
        local_nodes.write_private(path, "".join(f"{line}\n" for line in lines))
    except OSError as error:
        raise OperationFailed(f"the client properties file {path} cannot be written: {error.strerror}") from None


def save_context(folder: Path, addresses: Sequence[str]) -> None:
    """Make the folder's context, or bring it up to date. Raises UsageError."""
    from logctl.admin.contexts.contexts import changing, made

    name, path = folder.name, str(admin_properties(folder))
    everywhere = [address for node in local_nodes.nodes_in(folder) for address in node.addresses] or addresses
    context = made(name, ",".join(everywhere), (), path, None, None, "none")
    with changing() as held:
        before = held[0].contexts.get(name)
        if before is not None and before.command_config != path:
            raise UsageError(f"a context named {name} already exists for another cluster")
        after = held[0].with_context(context)
        held.append(after if after.current else after._replace(current=name))
