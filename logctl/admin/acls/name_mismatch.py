"""Names in ACLs and quotas that a cluster stores, but that match no client or resource.

A command refuses such a name as bad usage where it is certainly a mistake. Any other such name of a new quota or
denial is an unmet aim, and that of a grant gets a warning. Whatever is stored can be removed.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from logctl.common.errors import UsageError


class NameMismatch(NamedTuple):
    """Why a name misses what it seems to name, and what to write instead. `is_certain`: no cluster matches the name.
    `is_conditional`: it matches with some brokers or authorizers."""

    reason: str
    hint: str = ""
    is_certain: bool = False
    is_conditional: bool = False

    def __str__(self) -> str:
        return f"{self.reason}: {self.hint}" if self.hint else self.reason


def refuse_certain(mismatches: Iterable[NameMismatch]) -> None:
    """Raise UsageError for the first mismatch that is certain."""
    for mismatch in mismatches:
        if mismatch.is_certain:
            raise UsageError(mismatch.reason, mismatch.hint)


def subject_mismatch(spelling: str) -> NameMismatch:
    return NameMismatch("brokers write a certificate's subject as in RFC 2253", f"write '{spelling}'")
