"""The command with which each service of this machine was last started, in `launch.json` of the service's folder.

The file outlives the service, and holds no secret.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from logctl.local.local_nodes import write_private
from logctl.local.services import service_folder

_FILE: Final = "launch.json"


class StoredLaunch(NamedTuple):
    """`words`: the `run` command, without `logctl`. `folder`: the working folder. `variables`: those that are stored,
    with None for an unset variable. `needed_variables`: those that were set and may hold a secret. `secret_options`:
    the options whose values are left out of `words`. `data`: as in LocalService."""

    words: Sequence[str]
    folder: str
    variables: Mapping[str, str | None]
    needed_variables: Sequence[str] = ()
    secret_options: Sequence[str] = ()
    is_detached: bool = True
    data: str | None = None


def read_launch(name: str) -> StoredLaunch | None:
    """Return the service's stored command; None if there is no readable one."""
    try:
        fields = json.loads((service_folder(name) / _FILE).read_text(encoding="utf-8"))
        return StoredLaunch(**{key: fields[key] for key in StoredLaunch._fields if key in fields})
    except OSError, ValueError, TypeError:
        return None


def store_launch(name: str, launch: StoredLaunch) -> None:
    """Write the service's command. The caller holds the service's lock."""
    write_private(service_folder(name) / _FILE, json.dumps(launch._asdict()))
