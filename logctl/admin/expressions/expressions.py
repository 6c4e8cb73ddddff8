"""Expressions of playbooks: CEL, Google's Common Expression Language, over observed facts and parameters.

CEL has no loops, no access to files or to Python, and no side effects. The implementation is the `cel` crate behind
`common-expression-language`. An expression is compiled when its playbook is read, so that `playbook lint` finds a wrong
one. Text may hold expressions as `${...}`; a text that is one expression and nothing else becomes that value.
"""

from __future__ import annotations

import json
import logging
import re
import sys
import threading
from collections.abc import Iterator, Mapping
from functools import cache
from importlib.machinery import PathFinder
from importlib.util import module_from_spec
from typing import Any, Final, NamedTuple

from logctl.admin.expressions.comparisons import check_comparisons
from logctl.admin.expressions.functions import CALLABLES, check_calls, constant_calls
from logctl.admin.expressions.shapes import Shape
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.extras import install_command

LONGEST: Final = 2000
"""Characters of one expression."""
_MACRO: Final = re.compile(r"\.\s*(?:all|exists|exists_one|map|filter)\s*\(\s*([A-Za-z_]\w*)\s*,")
_REMEDY_ARGUMENT: Final = re.compile(r"""\barguments(?:['"]\s*\])?\s*\[""")
_COLUMN: Final = re.compile(r"<input>:(\d+):(\d+): (?:Syntax error: )?(.*)")
_LOADING: Final = threading.Lock()
_HINT: Final = "write expressions in CEL (Common Expression Language), as in size(topics) > 3 && broker.rack == 'a'"


class FaultyExpression(OperationFailed):
    """An expression that fails whatever the state of the cluster is."""


class CelNotInstalled(UsageError):
    """This installation lacks the package that evaluates expressions. The expression itself may be valid."""


class Expression(NamedTuple):
    """A compiled expression. `names`: the variables that it reads. `where`: FILE:LINE:COLUMN."""

    text: str
    names: frozenset[str]
    where: str = ""

    def value(self, facts: Mapping[str, Any]) -> Any:
        """What it is with these variables. Raises OperationFailed."""
        variables = {name: facts[name] for name in self.names if name in facts}
        try:
            return _program(self.text).execute(_cel().Context(variables, CALLABLES))
        except (ArithmeticError, LookupError, RuntimeError, TypeError, ValueError) as error:
            nulls = _null_fields(variables, {*re.findall(r"\w+", self.text)})
            if not isinstance(error, ArithmeticError | LookupError) and (null := next(nulls, None)):
                field, entry = null
                raise OperationFailed(
                    f"{self.where}: `{self.text}` cannot be evaluated: `{field}` is null{entry and f' for {entry}'}",
                    f"test `{field}` with `!= null` before you use it; if you do, check the other operands' types",
                ) from None
            failure = OperationFailed if self._may_pass_later(error) else FaultyExpression
            raise failure(f"{self.where}: `{self.text}` cannot be evaluated: {_reason(error)}", _HINT) from None

    def _may_pass_later(self, error: Exception) -> bool:
        """Return whether other values could mend the error: a missing entry or a zero.

        Facts have fixed fields. Only a remedy's `arguments` vary, and the key that a fact looks up in a map literal."""
        if isinstance(error, KeyError):
            is_named = re.search(rf"""[.'"]\s*{re.escape(str(error.args[0]))}\b""", self.text)
            return bool(_REMEDY_ARGUMENT.search(self.text)) or ("{" in self.text and not is_named)
        return isinstance(error, ArithmeticError | IndexError)

    def truth(self, facts: Mapping[str, Any]) -> bool:
        """The same for a condition. Raises OperationFailed when it is neither true nor false."""
        value = self.value(facts)
        if not isinstance(value, bool):
            failure = OperationFailed if value is None else FaultyExpression
            raise failure(f"{self.where}: condition `{self.text}` is {value!r}, neither true nor false", _HINT)
        return value


def _null_fields(value: Any, names: set[str], entry_name: str = "") -> Iterator[tuple[str, str]]:
    """Yield each of the named fields that is null, with the name of the list entry that has the field."""
    if isinstance(value, Mapping):
        for name in (name for name in value if name in names):
            yield from [(name, entry_name)] if value[name] is None else _null_fields(value[name], names, entry_name)
    elif isinstance(value, list | tuple):
        for entry in value:
            labels = (entry[key] for key in ("name", "group", "topic") if isinstance(entry, Mapping) and key in entry)
            yield from _null_fields(entry, names, str(next(labels, entry_name)))


def expression(text: str, where: str = "") -> Expression:
    """Raises UsageError for a text that is no expression."""
    if len(text) > LONGEST:
        message = f"the expression has {len(text)} characters, but at most {LONGEST} are allowed"
        raise UsageError(message, "split the expression, or match a pattern instead of listing names")
    try:
        names = _program(text).variables()
    except (RuntimeError, ValueError) as error:
        raise UsageError(f"`{text}` is not a valid expression: {_syntax(str(error))}", _HINT) from None
    return Expression(text, frozenset(names) - set(_MACRO.findall(text)), where)


@cache
def _program(text: str) -> Any:
    with _LOADING:
        cel = _cel()
    return cel.compile(text)


def _cel() -> Any:
    """The compiled module alone: the package around it imports its interactive shell, which takes 0.2 s."""
    if "cel.cel" not in sys.modules:
        package = PathFinder.find_spec("cel")
        found = package and PathFinder.find_spec("cel.cel", package.submodule_search_locations)
        if not found or found.loader is None:
            name = "common-expression-language"
            raise CelNotInstalled(
                f"this installation cannot check conditions or evaluate expressions without the Python package {name}",
                f"use logctl's container image, or add the package, which needs Rust on musl: {install_command(name)}",
            )
        module = module_from_spec(found)
        found.loader.exec_module(module)
        sys.modules["cel.cel"] = module
        logging.getLogger("cel").setLevel(logging.CRITICAL)  # it logs each error of a function, which it also raises
    return sys.modules["cel.cel"]


def _syntax(said: str) -> str:
    found = _COLUMN.search(said)
    return said.splitlines()[0] if found is None else f"at character {found[2]}: {found[3]}"


def _reason(error: Exception) -> str:
    said = str(error).splitlines()[0].partition(". ")[0]
    said = re.sub(r".*Python function call failed: \w+: ", "", said)
    return f"the expression reads a field or key {said} that does not exist" if isinstance(error, KeyError) else said


# -- text with expressions in it ---------------------------------------------------------------------------------------


class Template(NamedTuple):
    """A text in pieces: plain ones, and expressions."""

    pieces: tuple[str | Expression, ...]

    @property
    def names(self) -> frozenset[str]:
        return frozenset(name for one in self.pieces if isinstance(one, Expression) for name in one.names)

    def value(self, facts: Mapping[str, Any]) -> Any:
        """The text; the value itself where the text is one expression. Raises OperationFailed."""
        if len(self.pieces) == 1 and isinstance(self.pieces[0], Expression):
            return self.pieces[0].value(facts)
        return "".join(one if isinstance(one, str) else shown(one.value(facts)) for one in self.pieces)


def template(text: str, where: str = "") -> Template | str:
    """The text itself when there is no expression in it; `$${` stands for `${`. Raises UsageError."""
    pieces = tuple(_pieces(text, where))
    if any(isinstance(one, Expression) for one in pieces):
        return Template(pieces)
    return "".join(map(str, pieces))


def _pieces(text: str, where: str) -> Iterator[str | Expression]:
    at = 0
    while (begin := text.find("${", at)) >= 0:
        if text[begin - 1 : begin] == "$" and begin > at:
            yield f"{text[at : begin - 1]}${{"
            at = begin + 2
            continue
        end = _end(text, begin + 2)
        if begin > at:
            yield text[at:begin]
        yield expression(text[begin + 2 : end].strip(), where)
        at = end + 1
    if at < len(text):
        yield text[at:]


def _end(text: str, begin: int) -> int:
    """Where the expression ends: at the brace that closes it, outside of quotes."""
    depth, quote = 0, ""
    for at in range(begin, len(text)):
        sign = text[at]
        if quote:
            quote = "" if sign == quote and text[at - 1] != "\\" else quote
        elif sign in "'\"":
            quote = sign
        elif sign == "{":
            depth += 1
        elif sign == "}":
            if depth == 0:
                return at
            depth -= 1
    raise UsageError(
        f"`{text}` has an unclosed expression", "close the expression with }, or write $${ for a literal ${"
    )


def filled(value: Any, facts: Mapping[str, Any]) -> Any:
    """A value of a step with its expressions replaced; lists and tables are gone through. Raises OperationFailed."""
    if isinstance(value, Template):
        return value.value(facts)
    if isinstance(value, list | tuple):
        return [filled(one, facts) for one in value]
    if isinstance(value, Mapping):
        return {name: filled(one, facts) for name, one in value.items()}
    return value


def expressions_in(value: Any) -> Iterator[Expression]:
    """Yield the expressions in a step, or in a part of a step."""
    if isinstance(value, Expression):
        yield value
    elif isinstance(value, Mapping | list | tuple):
        for part in value.values() if isinstance(value, Mapping) else value:
            yield from expressions_in(part)


def names_in(value: Any) -> frozenset[str]:
    """The variables that a value of a step reads."""
    return frozenset(name for part in expressions_in(value) for name in part.names)


def lint_expression(text: str, shapes: Mapping[str, Shape]) -> None:
    """Raise UsageError for a call or a comparison that fails whatever the variables' values are."""
    check_calls(text)
    for call in constant_calls(text):
        try:
            _program(call).execute(CALLABLES)
        except (RuntimeError, ValueError) as error:
            raise UsageError(f"`{call}` cannot be evaluated: {_reason(error)}") from None
    check_comparisons(text, shapes)


def check_types(value: Any, shapes: Mapping[str, Shape]) -> None:
    """Raise FaultyExpression if an expression in the value compares unlike types."""
    for part in expressions_in(value):
        try:
            check_comparisons(part.text, shapes)
        except UsageError as error:
            raise FaultyExpression(f"{part.where}: {error.message}", error.hint) from None


def shown(value: Any) -> str:
    """Return a value for a text: a list of scalars with commas, a table or nested list as JSON."""
    if isinstance(value, list | tuple) and not any(isinstance(entry, list | tuple | Mapping) for entry in value):
        return ", ".join("null" if entry is None else shown(entry) for entry in value)
    if isinstance(value, bool | list | tuple | Mapping):
        return json.dumps(_in_order(value), ensure_ascii=False, default=str)
    return "" if value is None else str(value)


def shown_lines(value: Any) -> str:
    """Return a value for a report: each entry of a list on a line of its own."""
    if not isinstance(value, list):
        return shown(value)
    return "\n".join(json.dumps(entry) if entry in (None, []) else shown(entry) for entry in value)


def _in_order(value: Any) -> Any:
    """Return the value with the keys of its tables sorted: CEL returns them in a random order."""
    if isinstance(value, Mapping):
        return {name: _in_order(value[name]) for name in sorted(value, key=str)}
    return [_in_order(entry) for entry in value] if isinstance(value, list | tuple) else value
