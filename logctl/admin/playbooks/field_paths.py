"""Finds the fields that an expression reads and its facts do not have, without evaluating the expression.

The type of a variable is followed through fields, indexes and CEL's macros: in `lags.filter(g, g.records > 0)[0].name`
both `g` and the first result are entries of `lags`. The result of a function or of `map` is not checked.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from types import GenericAlias, NoneType, UnionType
from typing import Any, Final, NamedTuple, Union, get_args, get_origin, get_type_hints, is_typeddict

from logctl.admin.expressions.tokens import MACROS, closing, tokens_of
from logctl.admin.playbooks.facts import FACTS, NOW, MachineFacts
from logctl.admin.playbooks.model import MACHINE

_LITERAL_INDEX: Final = re.compile(r"""\[[rR]?('{3}|"{3}|['"])([^'"\\]+)\1\]""")

Types = Mapping[str, Any]
"""Name of a variable or field -> its type hint; None where the type is unknown."""
FACT_TYPES: Final[Types] = {
    name: fields
    if name in ("access", "acl_listing", "cluster", "quorum", "recent_changes", NOW)
    else GenericAlias(list, fields)
    for name, fields in FACTS.items()
}


class UnknownField(NamedTuple):
    """`owner`: the variable at which the path begins. `valid`: the fields at that place; empty for a list."""

    owner: str
    name: str
    valid: tuple[str, ...]


def item_type(noun: str) -> type:
    """Return the type of a loop's item."""
    return MachineFacts if noun == MACHINE else FACTS[f"{noun}s"]


def entry_type(text: str, variables: Types) -> Any:
    """Return the type of the entries of a list variable, which may be filtered; None for any other expression."""
    tokens, at = tokens_of(text), 1
    while tokens[at : at + 3] == [".", "filter", "("]:
        at = closing(tokens, at + 2) + 1
    return _entry(variables.get(tokens[0])) if at == len(tokens) else None


def unknown_fields(text: str, variables: Types) -> Iterator[UnknownField]:
    """Yield each field that the expression reads from a table or list that lacks it."""
    return _in_tokens(tokens_of(text), variables)


def _in_tokens(tokens: Sequence[str], variables: Types) -> Iterator[UnknownField]:
    owner, hint, at = "", None, 0
    while at < len(tokens):
        token, name = tokens[at], "".join(tokens[at + 1 : at + 2])
        if token == "." and "".join(tokens[at + 2 : at + 3]) == "(":
            end = closing(tokens, at + 2)
            if name in MACROS:
                yield from _in_tokens(tokens[at + 4 : end], {**variables, tokens[at + 3]: _entry(hint)})
            else:
                yield from _in_tokens(tokens[at + 3 : end], variables)
            hint, at = hint if name == "filter" else None, end + 1
        elif token == "." or (key := _literal_key(tokens[at : at + 3])):
            name, at = (name, at + 2) if token == "." else (key, at + 3)
            fields = _fields(hint)
            if (fields or _entry(hint) or hint in (bool, int, float, str)) and name not in fields:
                yield UnknownField(owner, name, tuple(fields))
            hint = fields.get(name)
        elif token == "[":
            end = closing(tokens, at)
            yield from _in_tokens(tokens[at + 1 : end], variables)
            hint, at = _entry(hint), end + 1
        else:
            owner, hint, at = token, variables.get(token), at + 1


def _literal_key(tokens: Sequence[str]) -> str:
    """Return the name in an index such as ['name']; '' for other tokens."""
    index = _LITERAL_INDEX.fullmatch("".join(tokens))
    return index[2] if index else ""


def _entry(hint: Any) -> Any:
    """Return the type of a list's entries; None for another type."""
    return get_args(hint)[0] if get_origin(hint) is list else None


@cache
def _fields(hint: Any) -> Types:
    """Return the fields of a table; none for another type."""
    hints = get_type_hints(hint) if is_typeddict(hint) else {}
    return {name: _without_null(field) for name, field in hints.items()}


def _without_null(hint: Any) -> Any:
    kinds = [kind for kind in get_args(hint) if kind is not NoneType]
    return kinds[0] if get_origin(hint) in (Union, UnionType) and len(kinds) == 1 else hint
