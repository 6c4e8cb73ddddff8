"""The password with which the nodes of a data folder log in to each other, where they have no certificate.

    DATA/nodes.password    made at the first start that needs it; only its owner may read it

A folder needs it when -c has turned on TLS, logins or ACLs, and has not secured the listeners between nodes. Without
it, a connection to these listeners would get past the protection, or the authorizer would refuse the nodes.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from logctl.common.errors import OperationFailed
from logctl.common.system.private_folders import make_private_folder
from logctl.local import local_nodes
from logctl.security.exposure import protocols_of

CONTROLLER: Final = "CONTROLLER"
INTER_BROKER: Final = "INTERNAL"
_FILE: Final = "nodes.password"


def super_users(settings: Mapping[str, str]) -> list[str]:
    return [name.strip() for name in settings.get("super.users", "").split(";") if name.strip()]


def is_protected(settings: Mapping[str, str]) -> bool:
    """Whether the settings keep out some connections without TLS or a login."""
    return _refuses_anonymous(settings) or any(protocol != "PLAINTEXT" for protocol in _protocols(settings).values())


def listeners_with_password(settings: Mapping[str, str]) -> list[str]:
    """The listeners between nodes that get the folder's password."""
    if not is_protected(settings):
        return []
    protocols = _protocols(settings)
    names = [INTER_BROKER] if protocols.get(INTER_BROKER, "PLAINTEXT") == "PLAINTEXT" else []
    if CONTROLLER not in protocols or (protocols[CONTROLLER] == "PLAINTEXT" and _refuses_anonymous(settings)):
        names.append(CONTROLLER)
    return names


def client_listener(settings: Mapping[str, str]) -> str:
    """PLAINTEXT, or where listener.security.protocol.map lacks that name, its first name that is not for nodes."""
    names = [name for name in protocols_of(settings) if name not in (CONTROLLER, INTER_BROKER)]
    return names[0] if names and "PLAINTEXT" not in names else "PLAINTEXT"


def _protocols(settings: Mapping[str, str]) -> dict[str, str]:
    used = (client_listener(settings), CONTROLLER, INTER_BROKER)
    return {name: protocol for name, protocol in protocols_of(settings).items() if name in used}


def _refuses_anonymous(settings: Mapping[str, str]) -> bool:
    return bool(settings.get("authorizer.class.name")) and "User:ANONYMOUS" not in super_users(settings)


def password(folder: Path) -> str:
    """Raises OperationFailed."""
    path = folder / _FILE
    try:
        if not path.exists():
            make_private_folder(folder)
            local_nodes.write_private(path, os.urandom(24).hex())
        return path.read_text(encoding="utf-8").strip()
    except OSError as error:
        raise OperationFailed(f"the nodes' password file {path} cannot be used: {error.strerror}") from None
