"""Finds the shell patterns that match a name, without trying each pattern."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator
from functools import cache
from typing import NamedTuple

from logctl.common.patterns import EVERYTHING, is_pattern, text_matcher

Fields = tuple[str, ...]
"""The names of a resource, such as an ACL's principal and topic, or a pattern for each of those names."""


class _Literal(NamedTuple):
    """A text that each match of a pattern has in one field: anywhere if `is_inner`, and otherwise at the start."""

    is_inner: bool
    field: int
    text: str


class PatternIndex:
    """Stores each pattern under its literal that the fewest other patterns have. A look-up tries only the patterns
    whose literal occurs in the names."""

    def __init__(self, patterns: Iterable[Fields]) -> None:
        literals = {pattern: [*_literals(pattern)] for pattern in patterns}
        counts = Counter(literal for of_pattern in literals.values() for literal in of_pattern)
        self._matcher = cache(lambda text: text_matcher(text) if is_pattern(text) else text.__eq__)
        self._tables: dict[tuple[bool, int, int], dict[str, list[Fields]]] = {}
        for pattern, choices in literals.items():
            is_inner, field, text = min(choices, key=lambda choice: (not choice.text, counts[choice], choice.is_inner))
            self._tables.setdefault((is_inner, field, len(text)), {}).setdefault(text, []).append(pattern)

    def matching(self, names: Fields) -> list[Fields]:
        """Return the patterns that match in every field."""
        candidates = {
            pattern: None
            for (is_inner, field, length), table in self._tables.items()
            for start in (range(len(names[field]) - length + 1) if is_inner else (0,))
            for pattern in table.get(names[field][start : start + length], ())
        }
        return [
            pattern
            for pattern in candidates
            if all(text == EVERYTHING or self._matcher(text)(name) for text, name in zip(pattern, names, strict=True))
        ]


def _literals(pattern: Fields) -> Iterator[_Literal]:
    for field, text in enumerate(pattern):
        first, *inner = re.split(r"(?s)[*?]|\[[^]!][^]]*\]|\[.*", text)
        yield _Literal(False, field, first)
        yield from (_Literal(True, field, part) for part in inner if part)
