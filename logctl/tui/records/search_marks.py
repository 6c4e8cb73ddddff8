"""Highlights what a search has matched in a line."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from itertools import pairwise

from logctl.tui.widgets.styled import REVERSED, Line, Span


def marked_ranges(text: str, patterns: Iterable[re.Pattern[str]], start: int = 0) -> list[tuple[int, int]]:
    """Return the matches from `start` on, in order and without overlaps."""
    ranges: list[tuple[int, int]] = []
    for first, end in sorted(match.span() for pattern in patterns for match in pattern.finditer(text, start)):
        if ranges and first <= ranges[-1][1]:
            ranges[-1] = ranges[-1][0], max(end, ranges[-1][1])
        elif first < end:
            ranges.append((first, end))
    return ranges


def split_at_marks(texts: Sequence[str], ranges: Sequence[tuple[int, int]]) -> list[tuple[int, str, bool]]:
    """Return the pieces of consecutive texts: each with the index of its text, and whether a range covers the piece."""
    pieces, position = [], 0
    for index, text in enumerate(texts):
        end = position + len(text)
        cuts = [position, *(cut for pair in ranges for cut in pair if position < cut < end), end]
        for first, last in pairwise(cuts):
            is_marked = any(low <= first < high for low, high in ranges)
            pieces.append((index, text[first - position : last - position], is_marked))
        position = end
    return pieces


def marked_lines(lines: Sequence[Line], patterns: Sequence[re.Pattern[str]]) -> list[list[Span]]:
    """Return the lines with their matches reversed, also the matches that continue in the next line."""
    spans = [(number, *span) for number, line in enumerate(lines) for span in (*line, ("\n", ""))]
    texts = [text for _, text, _ in spans]
    marked: list[list[Span]] = [[] for _ in lines]
    for index, text, is_marked in split_at_marks(texts, marked_ranges("".join(texts), patterns)):
        number, _, role = spans[index]
        marked[number].append((text, f"{role} {REVERSED}" if is_marked and text.strip() else role))
    return [line[:-1] for line in marked]
