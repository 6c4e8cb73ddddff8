"""The rules that differ between versions of a query's definition.

A stored query is planned again from its text at each start, and must fit its state and its earlier results. So a query
keeps the meaning of the version that defined it.
"""

from __future__ import annotations

from enum import Enum
from typing import Final

FIRST_VERSION: Final = 1
CURRENT_VERSION: Final = 2


class FormerRule(Enum):
    """A rule of version 1. The value says what the query does, and what a new definition would do."""

    NULL_SUM = "SUM and AVG of no values are null; in a new query they are 0."
    EMPTY_GROUP_DELETED = "A group that loses its last row is deleted; a new query keeps it, with a count of 0."
    PARTIAL_KEY_SKIPPED = "A record with a null in a key column is in no group; a new query groups the record."


class QueryRules:
    """The rules for planning one statement. `kept`: the former rules that have affected the plan."""

    def __init__(self, version: int = CURRENT_VERSION) -> None:
        self._version = version
        self.kept: set[FormerRule] = set()

    def keeps(self, rule: FormerRule) -> bool:
        """Return whether the former rule applies. Call this only where the rule affects the statement."""
        if self._version == FIRST_VERSION:
            self.kept.add(rule)
        return self._version == FIRST_VERSION
