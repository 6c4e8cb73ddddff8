"""Checks whether addresses accept connections, without a request."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import suppress
from typing import Final

from logctl.client.routing import Cluster
from logctl.security.route import Route

_CONNECT_TIMEOUT_S: Final = 2.0


def is_listening(route: Route, host: str, port: int) -> bool:
    """Whether the address accepts connections from this machine, whatever its security protocol."""
    with suppress(OSError, UnicodeError), route.connect(host, port, _CONNECT_TIMEOUT_S):
        return True
    return False


def has_listening_server(cluster: Cluster) -> bool:
    """Whether a bootstrap address accepts connections. All are tried at once: a lost machine does not refuse."""
    cluster.client.add_fallback()
    addresses = cluster.client.bootstrap
    pool = ThreadPoolExecutor(len(addresses) or 1)
    attempts = [pool.submit(is_listening, cluster.client.route, *address) for address in addresses]
    pool.shutdown(wait=False)
    return any(attempt.result() for attempt in as_completed(attempts))
