"""Decides when work is closed, so that its entries may expire."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from logctl.admin.changes.history import DONE


def closed_by(entries: Sequence[Mapping[str, Any]]) -> set[str]:
    """Return the ids of the work that is closed, from the entries that one process has written under one id."""
    if entries[-1].get("outcome") != DONE:
        return set()
    return {entries[0]["id"], *filter(None, [entries[0].get("undoes")])}
