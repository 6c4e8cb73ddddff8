"""Finds comparisons of unlike types, without evaluating the expression.

In CEL text never equals a number or a boolean, and that is no error: `configs['retention.ms'] != -1` is always true.
Only operands whose types are both known are judged. An expression that allows for both types passes, whether it calls
`type` or has both spellings, as in `x == 1 || x == '1'`.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.expressions.shapes import ANY_KEY, BOOLEAN, NUMBER, TEXT, Shape, common_shape, entry_shape
from logctl.admin.expressions.tokens import MACROS, closing, split_at, tokens_of
from logctl.common.errors import UsageError

_EQUALITIES: Final = ("==", "!=", "in")
_BY_PRECEDENCE: Final = (("?", ":"), ("||", "&&"), (*_EQUALITIES, "<", "<=", ">", ">="), ("+", "-", "*", "/", "%"))
_RESULTS: Final = {
    "string": TEXT,
    **dict.fromkeys(("int", "uint", "double", "size", "to_ms", "to_bytes", "sum"), NUMBER),
    **dict.fromkeys(("has", "all", "exists", "exists_one", "contains", "startsWith", "endsWith", "matches"), BOOLEAN),
}
_LITERAL: Final = r"(-?\d+(?:\.\d+)?|true|false)"
_CONVERSION: Final = re.compile(r"""\b(?:string|int|double)\(|['"()]""")


class _Comparison(NamedTuple):
    """For `in`, `right_shape` is that of the list's entries."""

    left: str
    operator: str
    right: str
    left_shape: Shape
    right_shape: Shape

    def __str__(self) -> str:
        return f"{self.left} {self.operator} {self.right}"

    @property
    def unlike_types(self) -> tuple[str, str] | None:
        if {self.left, self.right} & {"''", '""'}:  # asks whether a value was given
            return None
        left, right = self.left_shape, self.right_shape
        while isinstance(left, list) and isinstance(right, list):
            left, right = left[0], right[0]
        return (left, right) if isinstance(left, str) and isinstance(right, str) and left != right else None

    @property
    def unconverted(self) -> frozenset[str]:
        return frozenset(_CONVERSION.sub("", operand) for operand in (self.left, self.right))


def check_comparisons(text: str, variables: Mapping[str, Shape]) -> None:
    """Raise UsageError, with the right spelling, if a valid expression tests unlike types for equality."""
    if re.search(r"\btype\s*\(", text):
        return
    inference = _Inference(variables, [])
    inference.shape(tokens_of(text))
    sound = {comparison.unconverted for comparison in inference.comparisons if not comparison.unlike_types}
    for comparison in inference.comparisons:
        if (types := comparison.unlike_types) and comparison.unconverted not in sound:
            result = "always" if comparison.operator == "!=" else "never"
            message = f"`{comparison}` compares {types[0]} with {types[1]}, so it is {result} true"
            raise UsageError(message, _advice(comparison, *types))


def _advice(comparison: _Comparison, left_type: str, right_type: str) -> str:
    if right := _literal_as(comparison.right, left_type):
        return f"write `{comparison._replace(right=right)}`"
    if left := _literal_as(comparison.left, right_type):
        return f"write `{comparison._replace(left=left)}`"
    if BOOLEAN in (left_type, right_type) or isinstance(comparison.left_shape, list):
        return "give both sides the same type: `x == 'true'` turns text into a boolean, and `int(x)` into a number"
    function = "string" if right_type == TEXT else "int"
    advice = f"write `{comparison._replace(left=f'{function}({comparison.left})')}`"
    is_text_list = comparison.operator == "in" and right_type == TEXT
    return f"{advice}, or give a list parameter `items: integer`" if is_text_list else advice


def _literal_as(operand: str, wanted: str) -> str:
    """Return a literal, or a list of literals, in the wanted type; '' if there is no such spelling."""
    bare = re.sub("['\"]", "", operand)
    if not re.fullmatch(rf"\[?{_LITERAL}(, {_LITERAL})*\]?", bare):
        return ""
    if wanted == TEXT:
        return re.sub(_LITERAL, r"'\1'", bare)
    return bare if (wanted == NUMBER) == any(map(str.isdigit, bare)) else ""


class _Inference(NamedTuple):
    """Infers the shapes of an expression's parts, and collects their tests for equality in `comparisons`."""

    variables: Mapping[str, Shape]
    comparisons: list[_Comparison]

    def shape(self, tokens: Sequence[str]) -> Shape:
        if not tokens:
            return None
        for level in _BY_PRECEDENCE:
            operands, operators = split_at(tokens, level)
            if operators:
                return self._operation(operands, operators)
        if tokens[0] == "!":
            self.shape(tokens[1:])
            return BOOLEAN
        return self._path(tokens)

    def _operation(self, operands: list[Sequence[str]], operators: list[str]) -> Shape:
        shapes, operator = [self.shape(operand) for operand in operands if operand], operators[0]
        if operator == "?":
            return common_shape([*shapes[1::2], shapes[-1]])
        if operator in _BY_PRECEDENCE[-1]:
            return common_shape(shapes)
        if operator in _EQUALITIES:
            right = entry_shape(shapes[1]) if operator == "in" else shapes[1]
            self.comparisons.append(_Comparison(_source(operands[0]), operator, _source(operands[1]), shapes[0], right))
        return BOOLEAN

    def _each(self, tokens: Sequence[str]) -> list[Shape]:
        return [self.shape(entry) for entry in split_at(tokens, (",",))[0] if entry]

    def _path(self, tokens: Sequence[str]) -> Shape:
        """Return the shape of a value with the fields, indexes and calls that follow the value."""
        end = closing(tokens, 0)
        shape = self._primary(tokens[0], tokens[1:end])
        while (at := end + 1) < len(tokens):
            end = closing(tokens, at)
            inner = tokens[at + 1 : end]
            if tokens[at] == "(":
                shape = self._call(shape, tokens[at - 1], inner)
            elif tokens[at] == "[":
                is_literal = self.shape(inner) == TEXT and len(inner) == 1 and inner[0][0] in "'\""
                shape = entry_shape(shape) or _field(shape, inner[0][1:-1] if is_literal else ANY_KEY)
            elif tokens[at] != "." and "(" not in tokens[at + 1 : at + 2]:
                shape = _field(shape, tokens[at])
        return shape

    def _primary(self, token: str, inner: Sequence[str]) -> Shape:
        if token in ("(", "[", "{"):
            shape = common_shape(self._each(inner))
            return None if token == "{" else [shape] if token == "[" else shape
        if re.match(r"[rR]?['\"]", token):
            return TEXT
        if re.match(r"\.?\d", token):
            return NUMBER
        return BOOLEAN if token in ("true", "false") else self.variables.get(token)

    def _call(self, receiver: Shape, name: str, arguments: Sequence[str]) -> Shape:
        bound = {arguments[0]: entry_shape(receiver)} if name in MACROS and arguments else {}
        shapes = self._replace(variables={**self.variables, **bound})._each(arguments)
        if bound and name in ("filter", "map"):
            return [shapes[0 if name == "filter" else -1]]
        return _RESULTS.get(name)


def _field(table: Shape, name: str) -> Shape:
    return table.get(name, table.get(ANY_KEY)) if isinstance(table, dict) else None


def _source(tokens: Sequence[str]) -> str:
    return "".join({",": ", ", "in": " in "}.get(token, token) for token in tokens)
