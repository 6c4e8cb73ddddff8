"""The settings that the nodes of a data folder cannot share, whichever engine runs the nodes."""

from __future__ import annotations

import re
from typing import Final

from logctl.common.errors import UsageError

ADVERTISED: Final = "advertised.listeners"
UNIQUE: Final = frozenset(("broker.id", "listeners", "log.dir", "log.dirs", "metadata.log.dir", "node.id"))
"""No two nodes can have the same value, and no value can be derived from that of another node."""
OF_ONE_NODE: Final = UNIQUE | {ADVERTISED, "broker.rack"}
"""These settings stay with the first node when a single node grows."""
OF_QUORUM: Final = frozenset(
    ("controller.listener.names", "controller.quorum.bootstrap.servers", "controller.quorum.voters", "process.roles")
)


def with_shifted_ports(listeners: str, distance: int) -> str:
    """Return a list of listeners with each port raised by `distance`. Port 0 stays. Raises UsageError."""

    def shifted(found: re.Match[str]) -> str:
        port = int(found[0])
        if port and not 0 < port + distance <= 65535:
            raise UsageError(
                f"{ADVERTISED}={listeners}: a further node would get the port {port + distance}",
                "give the address of the first node; the other nodes get the following ports",
            )
        return str(port + distance if port else 0)

    return re.sub(r"(?<=:)\d{1,5}(?=\s*(?:,|$))", shifted, listeners)
