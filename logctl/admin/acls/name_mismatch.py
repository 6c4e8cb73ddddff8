"""Names in ACLs and quotas that a cluster stores, but that match no client or resource.

A command refuses such a name where it is certainly a mistake. Files and Apache's scripts store the name as written,
with a warning, and whatever is stored can be removed.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from logctl.common.errors import UsageError


class NameMismatch(NamedTuple):
    """Why a name misses what it seems to name, and what to write instead. `is_certain`: no cluster matches the name."""

    reason: str
    hint: str = ""
    is_certain: bool = False

    def __str__(self) -> str:
        return f"{self.reason}: {self.hint}" if self.hint else self.reason


def refuse_certain(mismatches: Iterable[NameMismatch]) -> None:
    """Raise UsageError for the first mismatch that is certain."""
    for mismatch in mismatches:
        if mismatch.is_certain:
            raise UsageError(mismatch.reason, mismatch.hint)


def subject_mismatch(spelling: str) -> NameMismatch:
    return NameMismatch("brokers write a certificate's subject as in RFC 2253", f"write '{spelling}'")
