"""The logins that the services of a secured data folder require.

DATA/logins/             only its owner may enter it
  KIND.password          the password for a kind of service; `metrics` is for all metrics endpoints, also of the nodes
  KIND.login             USER:PASSWORD, to which the folder's context refers
  registry.properties    the registry's URL and login as client properties, for applications
"""

from __future__ import annotations

from collections.abc import Collection
from pathlib import Path
from typing import Final

from logctl.common.errors import OperationFailed
from logctl.common.metrics_listener import METRICS_USER, parse_address
from logctl.common.system.private_folders import make_private_folder
from logctl.local import known_folders
from logctl.local.local_nodes import write_private
from logctl.local.secured_folder import ADMIN
from logctl.security.exposure import is_loopback
from logctl.security.secret_sources import from_file, password_in
from logctl.security.secrets import Secret

METRICS: Final = "metrics"
_USERS: Final = {"registry": ADMIN, "connect": ADMIN, METRICS: METRICS_USER}
_FOLDER: Final = "logins"


def has_logins(folder: Path) -> bool:
    return (folder / _FOLDER).is_dir()


def password_file(folder: Path, kind: str) -> Path:
    return folder.resolve() / _FOLDER / f"{kind}.password"


def login_file(folder: Path, kind: str) -> Path:
    return password_file(folder, kind).with_suffix(".login")


def registry_properties(folder: Path) -> Path:
    return password_file(folder, "registry").with_suffix(".properties")


def make_logins(folder: Path) -> None:
    """Write the passwords that are missing, and the login of each password. Raises LogctlError."""
    from secrets import token_urlsafe

    for kind, user in _USERS.items():
        if not (path := password_file(folder, kind)).exists():
            _write(path, token_urlsafe(24))
        password = password_in(str(path), f"the login for the {kind} service")
        _write(login_file(folder, kind), f"{user}:{password.reveal()}")
    if not registry_properties(folder).exists():
        _write(registry_properties(folder), "")


def publish_registry(folder: Path, url: str) -> None:
    """Write the client properties of the folder's registry. Raises LogctlError."""
    from logctl.common.files.properties import escaped

    login = escaped(stored_login(folder, "registry").reveal())
    lines = f"schema.registry.url={url}", "basic.auth.credentials.source=USER_INFO", f"basic.auth.user.info={login}"
    _write(registry_properties(folder), "".join(f"{line}\n" for line in lines))


def local_service_login(kind: str, urls: Collection[str]) -> Secret | None:
    """Return the stored login if all URLs are of running services of one data folder of this user. A service holds its
    port while it runs, so the login reaches no other program. Raises UsageError."""
    from logctl.local.services import all_services

    running = (service for service in all_services() if service.kind == kind and service.state == "running")
    folder_at = {service.url: service.data for service in running}
    folders = {folder_at.get(url) for url in urls}
    if len(folders) != 1 or (folder := folders.pop()) is None or not login_file(Path(folder), kind).exists():
        return None
    return stored_login(Path(folder), kind)


def node_metrics_login(cluster_id: str | None, host: str, port: int) -> Secret | None:
    """Return the stored login if a running node of this user serves its metrics at that loopback address. Raises
    UsageError."""
    nodes = (node for folder in known_folders.candidates() for node in known_folders.nodes_of(folder))
    for node in nodes if is_loopback(host) else ():
        is_at_address = node.metrics_address and parse_address(node.metrics_address) in (
            (host, port),
            ("0.0.0.0", port),
        )
        if is_at_address and node.cluster_id == cluster_id and has_logins(folder := Path(node.log_dir).parent):
            return stored_login(folder, METRICS)
    return None


def stored_login(folder: Path, kind: str) -> Secret:
    """Return USER:PASSWORD. Raises UsageError."""
    return Secret(from_file(str(login_file(folder, kind)), f"the login for the {kind} service"))


def _write(path: Path, text: str) -> None:
    try:
        make_private_folder(path.parent)
        write_private(path, text)
    except OSError as error:
        raise OperationFailed(f"the login file {path} cannot be written: {error.strerror}") from None
