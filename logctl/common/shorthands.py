"""Short names of broker settings. A shorthand and its full name are the same setting wherever settings are stored."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

SHORTHANDS: Final = {"flush": "log.flush.policy"}


def with_synonyms(names: Iterable[str]) -> set[str]:
    """The names, and the shorthand or full name of each setting that has both."""
    given = set(names)
    return given.union(*(pair for pair in SHORTHANDS.items() if not given.isdisjoint(pair)))
