"""Decides which login the ports of a service require.

A service that logs in to its cluster opens no port without a login, unless --insecure is given. Where the options name
no login, a service of a secured data folder takes the folder's login, and any other service is refused.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from logctl.cli.shell.output import note
from logctl.common.errors import Declined
from logctl.local import folder_logins
from logctl.local.secured_folder import ADMIN, requires_logins
from logctl.security.secret_sources import password_in

if TYPE_CHECKING:
    from logctl.cli.service.run_command import ServiceCall
    from logctl.security.secrets import Secret


def api_passwords(call: ServiceCall, kind: str, logins: Sequence[str], *, has_other_login: bool) -> dict[str, Secret]:
    """Return the passwords of a service's REST API by user. `logins`: the values of --login. `has_other_login`: other
    options require a login already. Raises LogctlError."""
    from logctl.services.runtime.login_options import read_passwords

    if logins or has_other_login or not _needs_login(call):
        return read_passwords(list(logins), call.ask)
    risk = f"any local user could use the {kind} service, and with it this command's rights on the cluster"
    path = _folder_password(call, kind, risk, f"--login {ADMIN}=file:PATH")
    return {ADMIN: password_in(str(path), f"the login for the {kind} service")}


def metrics_password_file(call: ServiceCall, kind: str) -> str | None:
    """Return the file with the password of metrics for which no option names one. Raises LogctlError."""
    if not _needs_login(call):
        return None
    risk = f"any local user could read the names of topics and groups in the metrics of the {kind} service"
    return str(_folder_password(call, folder_logins.METRICS, risk, "--metrics-password-file FILE"))


def refuse_flink(call: ServiceCall) -> None:
    """Raise Declined on a secured cluster, because Flink's ports cannot require a login."""
    if _needs_login(call):
        raise flink_refusal()


def flink_refusal(alternative: str = "") -> Declined:
    return Declined(
        "Flink's ports have no login, so any local user could run code through them, and read the secured "
        "cluster's records",
        f"{alternative}add --insecure if only trusted users can use this machine",
    )


def secured_folder_of(call: ServiceCall) -> Path | None:
    """Return the secured data folder that holds the command's client properties."""
    context = call.connection_settings.context
    properties = call.target.command_config or (context.command_config if context else None)
    folder = Path(properties).expanduser().parent.parent if properties else None
    return folder if folder and requires_logins(folder) else None


def _needs_login(call: ServiceCall) -> bool:
    access = call.connection_settings.access
    return not call.insecure and access is not None and bool(access.login or (access.tls and access.tls.identity))


def _folder_password(call: ServiceCall, kind: str, risk: str, option: str) -> Path:
    from logctl.admin.nodes.secured_folder import add_service_logins

    if (folder := secured_folder_of(call)) is None:
        raise Declined(f"without a login, {risk}", f"add {option}, or --insecure if only trusted users can connect")
    if not folder_logins.login_file(folder, kind).exists():
        folder_logins.make_logins(folder)
        add_service_logins(folder)
    note(f"the port requires the login in {folder_logins.login_file(folder, kind)}")
    return folder_logins.password_file(folder, kind)
