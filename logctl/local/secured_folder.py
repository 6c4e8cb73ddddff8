"""The files and settings of a data folder that was made with --secure.

DATA/tls/                    an authority, and the certificate of the folder's nodes (`logctl tls list`)
DATA/tls/admin.properties    client properties of the first user, as --command-config and Apache's tools take them
DATA/tls/logctl-KIND.properties    those of a service's user
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

from logctl.common.errors import OperationFailed
from logctl.local.start_options import load
from logctl.security.node_principal import NODE_PRINCIPAL, NODE_RULE
from logctl.security.secrets import Secret

TLS_FOLDER: Final = "tls"
ADMIN: Final = "admin"
APACHE_SETTINGS: Final = {"connections.max.reauth.ms": "600000"}
"""Apache Kafka keeps the sessions of a removed credential until their clients must log in again."""
_LISTENERS: Final = "listener.security.protocol.map"


def admin_properties(folder: Path) -> Path:
    return login_properties(folder, ADMIN)


def login_properties(folder: Path, user: str) -> Path:
    return folder / TLS_FOLDER / f"{user}.properties"


def is_secured(folder: Path) -> bool:
    """Its nodes were started so. A first start that has failed leaves the files, but no settings."""
    return admin_properties(folder).exists() and _LISTENERS in load(folder).settings


def requires_logins(folder: Path) -> bool:
    """Return whether the folder is secured, and its nodes admit no client without a login."""
    return is_secured(folder) and load(folder).settings.get("ssl.mode", "require") == "require"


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


def first_users(folder: Path) -> dict[str, Secret]:
    """The users that the cluster of a folder begins with; none without --secure."""
    path = admin_properties(folder)
    if not path.exists():
        return {}
    from logctl.security.first_users import from_properties

    return from_properties(path)
