"""What the readers of a shared journal get to see of an entry."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def published(entry: Mapping[str, Any]) -> dict[str, Any]:
    """Return the entry as it is written to the cluster."""
    return {name: value for name, value in entry.items() if name not in ("command_config", "path")}
