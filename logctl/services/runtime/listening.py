"""Where a service listens: on loopback, unless it requires a login or the operator accepts the risk."""

from __future__ import annotations

import errno
import socket
from typing import Final

from logctl.common.errors import PortUnavailable, UsageError
from logctl.local.services import all_services
from logctl.security.exposure import is_loopback

_ANY_ADDRESS: Final = {"": "127.0.0.1", "0.0.0.0": "127.0.0.1", "::": "::1"}


def check_exposure(host: str, *, is_secured: bool, insecure: bool, how_to_secure: str) -> None:
    """Raises UsageError for an address beyond loopback that anyone could use. `is_secured`: TLS and a login."""
    if not (is_loopback(host) or is_secured or insecure):
        raise UsageError(
            f"listening on {host or 'all addresses'} without both TLS and a login would open the service to other "
            "machines",
            f"{how_to_secure}, or add --insecure to let other machines connect without TLS or without a login",
        )


def listening_socket(host: str, port: int) -> socket.socket:
    """Raises PortUnavailable, which names the service that has the port, if there is one."""
    try:
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        return socket.create_server((host, port), family=family, backlog=1024)
    except OSError as error:
        if error.errno != errno.EADDRINUSE:
            reason = (error.strerror or str(error)).partition(" (while")[0]
            raise PortUnavailable(f"cannot listen on {host}:{port}: {reason}", "check --host and --port") from None
    owner = _port_owner(port) or "another program"
    raise PortUnavailable(f"port {port} of {host} is in use by {owner}", "choose another port with --port")


def _port_owner(port: int) -> str | None:
    """The running service of this user that listens on the port, for a message."""
    for service in all_services():
        if service.is_running and service.url.endswith(f":{port}"):
            return f"the logctl service named {service.name}"
        if service.is_running and (service.metrics_url or "").endswith(f":{port}/metrics"):
            return f"the metrics endpoint of service '{service.name}'"
    return None


def local_url(host: str, port: int, *, has_tls: bool = False) -> str:
    """The URL by which programs of this machine reach a listener."""
    host = _ANY_ADDRESS.get(host, host)
    return f"{'https' if has_tls else 'http'}://{f'[{host}]' if ':' in host else host}:{port}"
