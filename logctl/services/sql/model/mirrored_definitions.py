"""The rule for SQL definitions that a mirror writes. Pure."""

from __future__ import annotations

from collections.abc import Iterable

from logctl.services.mirror.model.local_copies import LocalCopies
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC


def definitions_mirror(mirrors: Iterable[LocalCopies]) -> LocalCopies | None:
    """Return the mirror that has copied SQL definitions to this cluster, and has not failed over."""
    for entry in mirrors:
        definitions = entry.topics.get(DEFINITIONS_TOPIC)
        if definitions is not None and definitions.has_records and not entry.phase.is_failed_over:
            return entry
    return None
