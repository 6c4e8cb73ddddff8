"""What an apply may remove: with --prune what the files have dropped, with --delete also what lies in their scopes."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from typing import NamedTuple


class Removals(NamedTuple):
    """The options of the command, and what the applied record says. Resources have the names of their records."""

    deletes: bool = False
    prunes: bool = False
    left_behind: Mapping[str, str] = {}
    """The resources that only these files declared, and no longer do, each with its owner."""
    earlier_fields: Mapping[str, Collection[str]] = {}
    """The settings, limits and mechanisms that the files once declared for the resources that they still declare."""
    holder: Callable[[str], str] = lambda name: ""
    """Returns the owners whose other files have applied a resource; else ''."""
    reverted_fields: Mapping[str, Collection[str]] = {}
    """The fields that were added outside the files, and that --revert-drift removes."""

    def was_declared(self, name: str, field: str) -> bool:
        return field in self.earlier_fields.get(name, ())

    def removes_field(self, name: str, field: str, *, is_complete: bool) -> bool:
        """Whether the apply removes a field that a declaration lacks. `is_complete`: the declaration lists fields."""
        is_pruned = self.prunes and self.was_declared(name, field)
        return is_pruned or (self.deletes and is_complete) or field in self.reverted_fields.get(name, ())
