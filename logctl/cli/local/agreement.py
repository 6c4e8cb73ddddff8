"""Waits until the brokers that `logctl up` has started list each other.

A broker is ready when it has applied its own admission by the controller. The other brokers apply that record a moment
later, and a command that followed `logctl up` at once could find a broker missing.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.common.errors import LogctlError
from logctl.local import start_options
from logctl.local.node_identity import is_protected

_PATIENCE_S: Final = 10.0


def wait_until_listed(folder: Path, ports: Mapping[int, int]) -> None:
    """`ports`: of the started brokers, by id. Brokers that need a login of the user's own are not asked. A broker that
    does not answer or lags ends the wait without an error: the nodes have started."""
    from logctl.admin.access.secured_folder import admin_properties, is_secured
    from logctl.admin.contexts.session import ClusterTarget, open_session
    from logctl.admin.nodes.join import wait_until_all_list

    login = str(admin_properties(folder)) if is_secured(folder) else None
    if not ports or (login is None and is_protected(start_options.load(folder).settings)):
        return
    target = ClusterTarget(",".join(f"127.0.0.1:{port}" for port in ports.values()), command_config=login)
    with suppress(LogctlError), open_session(target, _PATIENCE_S) as session:
        wait_until_all_list(session.cluster, set(ports), session.deadline)
