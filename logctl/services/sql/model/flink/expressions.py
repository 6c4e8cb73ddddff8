"""The operators that KSQL and DuckDB's SQL have in common, as Flink SQL. A node without a translation is refused."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from decimal import Decimal
from typing import Any, Final

from sqlglot import exp

from logctl.services.sql.model.flink.syntax import flink_name, flink_text, unsupported

_OPERATORS: Final[dict[type[exp.Expr], str]] = {
    exp.And: "AND", exp.Or: "OR", exp.EQ: "=", exp.NEQ: "<>", exp.LT: "<", exp.LTE: "<=", exp.GT: ">", exp.GTE: ">=",
    exp.NullSafeEQ: "IS NOT DISTINCT FROM", exp.NullSafeNEQ: "IS DISTINCT FROM",
    exp.Add: "+", exp.Sub: "-", exp.Mul: "*", exp.DPipe: "||",
}  # fmt: skip
_LONGEST_LITERAL_DIGITS: Final = 18


class FlinkTranslator:
    """A node is translated by the method `_of_` and its key, such as `_of_between`. Results bind like an operand."""

    def __init__(self, column: Callable[[exp.Column], str]) -> None:
        self._of_column = column

    def sql(self, node: exp.Expr) -> str:
        """Raises UsageError."""
        method: Callable[[Any], str] | None = getattr(self, f"_of_{node.key}", None)
        return self._other(node) if method is None else method(node)

    def _other(self, node: exp.Expr) -> str:
        if type(node) in _OPERATORS:
            return self._operation(node)
        raise unsupported(f"the function {node.sql_name()}" if isinstance(node, exp.Func) else node.key.upper())

    def _operation(self, node: exp.Expr) -> str:
        return f"({self.sql(node.this)} {_OPERATORS[type(node)]} {self.sql(node.expression)})"

    def _list(self, nodes: Iterable[exp.Expr]) -> str:
        return ", ".join(map(self.sql, nodes))

    def _of_paren(self, node: exp.Paren) -> str:
        return self.sql(node.this)

    def _of_null(self, node: exp.Null) -> str:
        return "NULL"

    def _of_boolean(self, node: exp.Boolean) -> str:
        return "TRUE" if node.this else "FALSE"

    def _of_literal(self, node: exp.Literal) -> str:
        """Flink's text literals are CHAR, and would be padded to a common length."""
        if node.is_string:
            return f"CAST({flink_text(node.name)} AS STRING)"
        number = Decimal(node.name)
        if "e" in node.name.lower():
            return f"CAST('{float(number)!r}' AS DOUBLE)"
        text = f"{number:f}"
        whole, _, fraction = text.lstrip("-0").partition(".")
        if len(whole + fraction) <= _LONGEST_LITERAL_DIGITS or (not fraction and abs(number) < 1 << 63):
            return f"({text})" if number.is_signed() else text
        return f"CAST('{text}' AS DECIMAL({len(whole + fraction)}, {len(fraction)}))"

    def _of_neg(self, node: exp.Neg) -> str:
        return f"(- {self.sql(node.this)})"

    def _of_not(self, node: exp.Not) -> str:
        return f"(NOT {self.sql(node.this)})"

    def _of_is(self, node: exp.Is) -> str:
        return self._negated(node, f"({self.sql(node.this)} IS {self.sql(node.expression)})")

    def _of_between(self, node: exp.Between) -> str:
        if node.args.get("symmetric"):
            raise unsupported("BETWEEN SYMMETRIC")
        return f"({self.sql(node.this)} BETWEEN {self.sql(node.args['low'])} AND {self.sql(node.args['high'])})"

    def _of_in(self, node: exp.In) -> str:
        if query := node.args.get("query"):
            return f"({self.sql(node.this)} IN {self.sql(query)})"
        if not node.expressions:
            raise unsupported("IN without a list in parentheses")
        return f"({self.sql(node.this)} IN ({self._list(node.expressions)}))"

    def _of_like(self, node: exp.Like) -> str:
        return self._like(node, "")

    def _of_escape(self, node: exp.Escape) -> str:
        if not isinstance(node.this, exp.Like) or not node.expression.is_string or len(node.expression.name) != 1:
            raise unsupported("ESCAPE outside LIKE, or with anything but one literal character,")
        return self._like(node.this, node.expression.name)

    def _like(self, node: exp.Like, escape: str) -> str:
        """As a regular expression: Flink's LIKE treats backslashes differently for different patterns."""
        if not node.expression.is_string:
            raise unsupported("LIKE with a pattern that is not a literal")
        parts, characters = [], iter(node.expression.name)
        for character in characters:
            if character == escape:
                parts.append(regex_literal(next(characters, escape)))
            else:
                parts.append({"%": ".*", "_": "."}.get(character) or regex_literal(character))
        value, pattern = self.sql(node.this), flink_text(rf"(?s)\A{''.join(parts)}\z")
        return self._negated(node, f"REGEXP({value}, {pattern})")

    def _negated(self, node: exp.Expr, sql: str) -> str:
        return f"(NOT {sql})" if node.args.get("negate") else sql

    def _of_case(self, node: exp.Case) -> str:
        parts = [] if node.this is None else [self.sql(node.this)]
        parts += [f"WHEN {self.sql(one.this)} THEN {self.sql(one.args['true'])}" for one in node.args["ifs"]]
        parts += [f"ELSE {self.sql(default)}"] if (default := node.args.get("default")) else []
        return f"(CASE {' '.join(parts)} END)"

    def _of_dot(self, node: exp.Dot) -> str:
        if not isinstance(node.expression, exp.Identifier):
            raise unsupported("a function call of the form value.function()")
        return f"({self.sql(node.this)}).{flink_name(node.expression.name)}"

    def _divisor(self, node: exp.Expr) -> str:
        """A division by zero would fail the job, again after each restart."""
        return f"NULLIF({self.sql(node)}, 0)"


def regex_literal(text: str) -> str:
    """A Java pattern that matches the text."""
    return "".join(char if char.isalnum() and char.isascii() else f"\\x{{{ord(char):x}}}" for char in text)
