"""Works out which entries of a list can affect an expression, from a key of each entry alone.

`lags.exists(g, g.group == 'billing' && g.records == 0)` depends only on the entries for which `g.group == 'billing'`
holds. Each use of the list gives such a test, in which every part that needs more than the key counts as true.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from logctl.admin.expressions.expressions import Expression, expression
from logctl.admin.expressions.tokens import MACROS, closing, split_at, tokens_of
from logctl.common.errors import LogctlError

_DECISIVE: Final = {"exists": True, "exists_one": True, "filter": True, "all": False}
"""Macro -> the value of its predicate with which an entry affects the result."""
_ALWAYS: Final = "true"


def relevant_keys(
    expressions: Iterable[Expression],
    name: str,
    field: str,
    scopes: Sequence[Mapping[str, Any]],
    read_keys: Callable[[], Sequence[str]],
) -> list[str] | None:
    """Return the values of `field` whose entries in the list `name` can affect the expressions, or None if all can.
    `scopes`: the known variables of each evaluation. `read_keys` returns the field of all entries."""
    if not scopes:
        return []
    uses = [use for part in expressions for use in _selections(tokens_of(part.text), name, field, scopes[0])]
    if None in uses:
        return None
    entries = [{field: key} for key in read_keys()]
    try:
        selected = (use.value({**scope, name: entries}) for use in filter(None, uses) for scope in scopes)
        return sorted({entry[field] for selection in selected for entry in selection})
    except LogctlError:  # the whole expression reports its own faults
        return None


def _selections(tokens: Sequence[str], name: str, field: str, known: Collection[str]) -> Iterator[Expression | None]:
    """Yield an expression for the relevant entries of each use of the list, or None for a use of all entries."""
    for at in _uses(tokens, name):
        match tokens[at + 1 : at + 6]:
            case [".", macro, "(", variable, ","] if macro in _DECISIVE:
                outer = dict(_enclosing_macros(tokens, at))
                fixed = set(known) - outer.keys() - {variable}
                ranges = {item: source for item, source in outer.items() if source and _reads_only(source, fixed)}
                ranges.pop(variable, None)
                predicate = tokens[at + 6 : closing(tokens, at + 3)]
                test = _may_be(_DECISIVE[macro], predicate, variable, field, {*fixed, *ranges})
                prefix = "".join(f"{' '.join(source)}.exists({item}, " for item, source in ranges.items())
                text = f"{name}.filter({variable}, {prefix}{test}{')' * len(ranges)})"
                yield None if test == _ALWAYS else Expression(text, frozenset({name, *fixed.intersection(tokens)}))
            case _:
                yield None


def _uses(tokens: Sequence[str], variable: str) -> list[int]:
    return [at for at, token in enumerate(tokens) if token == variable and (at == 0 or tokens[at - 1] != ".")]


def _enclosing_macros(tokens: Sequence[str], position: int) -> Iterator[tuple[str, Sequence[str]]]:
    """Yield the variable and the list of each macro around the position, the outermost first."""
    for at in range(2, position):
        if tokens[at] in MACROS and tokens[at - 1] == "." and closing(tokens, at + 1) > position:
            openings = (before for before in range(at) if tokens[before] in "([{" and closing(tokens, before) > at)
            operands, _ = split_at(tokens[max(openings, default=-1) + 1 : at - 1], ("&&", "||", "!", ",", "?", ":"))
            is_operand = not split_at(operands[-1], ("+", "-", "*", "/", "%", "in", "==", "!=", "<", "<=", ">", ">="))[
                1
            ]
            yield tokens[at + 2], operands[-1] if is_operand else ()


def _may_be(wanted: bool, tokens: Sequence[str], variable: str, field: str, known: Collection[str]) -> str:
    """Return a test of the key that holds whenever the predicate can have the wanted value."""
    reads_key = all(list(tokens[at + 1 : at + 3]) == [".", field] for at in _uses(tokens, variable))
    if reads_key and _reads_only(tokens, {*known, variable}):
        return f"{'' if wanted else '!'}({' '.join(tokens)})"
    if split_at(tokens, ("?",))[1]:
        return _ALWAYS
    for operator in ("||", "&&"):
        operands, between = split_at(tokens, (operator,))
        if between:
            tests = [_may_be(wanted, operand, variable, field, known) for operand in operands]
            if (operator == "||") == wanted:
                return _ALWAYS if _ALWAYS in tests else f"({' || '.join(tests)})"
            return " && ".join(test for test in tests if test != _ALWAYS) or _ALWAYS
    opening = int(tokens[0] == "!")
    if tokens[opening] == "(" and closing(tokens, opening) == len(tokens) - 1:
        return _may_be(wanted != bool(opening), tokens[opening + 1 : -1], variable, field, known)
    return _ALWAYS


def _reads_only(tokens: Sequence[str], known: Collection[str]) -> bool:
    try:
        return expression(" ".join(tokens)).names.issubset(known)
    except LogctlError:
        return False
