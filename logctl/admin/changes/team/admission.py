"""Checks an entry that was read from the cluster, where any writer may have forged it."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

_ID: Final = re.compile(r"[0-9a-z]{10}")
_KEY: Final = re.compile(r"[0-9a-f]{12}\.[0-9]{1,9}")
_WHEREABOUTS: Final = {"context": None, "bootstrap": "", "brokers": "", "command_config": None}


def admitted(entry: Mapping[str, Any], cluster_id: str) -> dict[str, Any] | None:
    """Return the entry marked as `foreign`, without the author's addresses and files; None for a malformed entry."""
    if not all(isinstance(entry.get(name), str) for name in ("id", "serial", "event", "at")):
        return None
    if not (_ID.fullmatch(entry["id"]) and _KEY.fullmatch(entry["serial"])):
        return None
    return {**entry, **_WHEREABOUTS, "foreign": True}
