"""The warning of a service's `run` command that a port of a secured cluster's service requires no login."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from logctl.cli.shell.output import warn
from logctl.common.system import shell_words
from logctl.local.folder_logins import METRICS, password_file
from logctl.local.known_folders import folders_at
from logctl.local.secured_folder import ADMIN


def warn_of_open_ports(kind: str, options: Mapping[str, Any], addresses: Iterable[tuple[str, int]]) -> None:
    """Warn of each port for which the command's options give no login. If the brokers at these addresses belong to a
    data folder with logins, the warning names that folder's password file."""
    folders = folders_at(addresses)

    def file_of(login_kind: str) -> str:
        paths = (password_file(folder, login_kind) for folder in folders)
        return next((shell_words.quote(str(path)) for path in paths if path.exists()), "FILE")

    if "port" in options and kind != METRICS and not (options.get("logins") or options.get("https_client_auth")):
        remedy = "the service has no option for a login"
        if "logins" in options:
            remedy = f"`--login {ADMIN}=file:{file_of(kind)}` adds a login"
            if options.get("settings") or options.get("config"):
                remedy = f"unless the service's settings already require a login, {remedy}"
        warn(
            f"the {kind} service has this command's rights on a secured cluster, and was given no login for its own "
            f"port: any local user can reach the cluster through the service; {remedy}"
        )
    if (kind == METRICS or options.get("metrics_port") is not None) and options["metrics_password_file"] is None:
        warn(
            f"the metrics of the {kind} service need no login: any local user can read them, including names from the "
            f"secured cluster; `--metrics-password-file {file_of(METRICS)}` adds a login"
        )
