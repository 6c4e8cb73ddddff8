"""Errors in a statement, with their line and column."""

from __future__ import annotations

import difflib
from collections.abc import Iterable
from typing import Final

from sqlglot import exp

from logctl.common.errors import UsageError
from logctl.services.sql.model.ksql.statements import TextPosition

ADHOC_HINT: Final = (
    "To use SQL that a continuous query does not support, write the query's result to a table, "
    "then query the table with a SELECT without EMIT."
)
_LISTED_NAMES: Final = 20


def refusal(place: TextPosition | exp.Expr, message: str, hint: str = "") -> UsageError:
    position = place if isinstance(place, TextPosition) else position_of(place)
    return UsageError(f"Line {position.line}, column {position.column}: {message}", hint)


def position_of(node: exp.Expr) -> TextPosition:
    """An operator has the position of its first operand."""
    return next((part.meta["position"] for part in node.dfs() if "position" in part.meta), TextPosition())


def spelling_hint(name: str, known: Iterable[str], plural: str) -> str:
    """Return a hint that suggests the nearest of the known names; empty if none is near."""
    names = {candidate.upper(): candidate for candidate in known}
    if not (close := difflib.get_close_matches(name.upper()[:100], names, n=1, cutoff=0.7)):
        return ""
    nearest = names[close[0]]
    kind = " or ".join(word.removesuffix("s") for word in plural.split(" and "))
    written = nearest if nearest == close[0] else f"`{nearest}`, in backticks"
    return f"Did you mean the {kind} {written}?"


def name_hint(name: str, known: Iterable[str], plural: str) -> str:
    """Return a hint with the nearest of the known names, or with a list of them."""
    names = list({candidate.upper(): candidate for candidate in known}.values())
    listed = ", ".join(names[:_LISTED_NAMES]) + (", ..." if len(names) > _LISTED_NAMES else "")
    return spelling_hint(name, names, plural) or (
        f"The {plural} are: {listed}." if names else f"There are no {plural}."
    )
