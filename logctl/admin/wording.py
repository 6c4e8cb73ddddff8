"""Words that sentences about plans and findings share."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import Final


def counted(number: int, noun: str, separator: str = ",") -> str:
    """(1, 'topic') -> '1 topic', (1200, 'topic') -> '1,200 topics'."""
    return f"{number:{separator}} {noun}{'' if number == 1 else 's'}"


counted_plain: Final = partial(counted, separator="")
"""(1200, 'topic') -> '1200 topics'."""


def listed(names: Iterable[object], shown: int = 3, separator: str = ",") -> str:
    """'a, b, c and 4 more'."""
    texts = [str(name) for name in names]
    more = f" and {len(texts) - shown:{separator}} more" if len(texts) > shown else ""
    return ", ".join(texts[:shown]) + more


listed_plain: Final = partial(listed, separator="")
"""'a, b, c and 1200 more'."""


def first_paragraph(text: str) -> str:
    """On one line."""
    return text.strip().split("\n\n")[0].replace("\n", " ")
