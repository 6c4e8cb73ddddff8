"""Gives a parsed expression its names and types, and writes it as DuckDB's text with KSQL's meaning.

The `tree` of the result is a copy of the parsed tree (see `expression_parser`). Each column in it is named as in the
text, such as `l."ID"` or `g0`, and each value has its type in `meta["type"]` (DuckDB's text) and in `type`. A string
that is compared with a time is a Cast, or a number of milliseconds. Implicit widening of numbers is not in the tree.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from datetime import datetime, timedelta
from typing import Any, Final, Protocol

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.database import quote_name, quote_text
from logctl.services.sql.model.ksql import type_rules as types
from logctl.services.sql.model.ksql.arithmetic import arithmetic, concatenation
from logctl.services.sql.model.ksql.casts import cast_sql, refusal_at, string_literal, unified, widened
from logctl.services.sql.model.ksql.expression_parser import cast_node, data_type
from logctl.services.sql.model.ksql.functions import call_function
from logctl.services.sql.model.ksql.literals import instant_ms, number_literal, time_literal
from logctl.services.sql.model.ksql.refusals import name_hint, position_of, refusal
from logctl.services.sql.model.ksql.rules import QueryRules
from logctl.services.sql.model.ksql.tokens import repeated_name
from logctl.services.sql.model.ksql.type_rules import NULL_TYPE, family, ksql_type_name

MAX_SQL_CHARACTERS: Final = 2_000_000
TIME_COLUMNS: Final = ("ROWTIME", "WINDOWSTART", "WINDOWEND")
_ARITHMETIC: Final[dict[type, str]] = {exp.Add: "+", exp.Sub: "-", exp.Mul: "*", exp.Div: "/", exp.Mod: "%"}
_ORDERINGS: Final[dict[type, str]] = {exp.LT: "<", exp.LTE: "<=", exp.GT: ">", exp.GTE: ">="}
_COMPARISONS: Final[dict[type, str]] = {
    exp.EQ: "=",
    exp.NEQ: "<>",
    exp.NullSafeEQ: "IS NOT DISTINCT FROM",
    exp.NullSafeNEQ: "IS DISTINCT FROM",
    **_ORDERINGS,
}
_OPERATOR_NAMES: Final[dict[type, str]] = {
    exp.BitwiseAnd: "The operator &",
    exp.BitwiseOr: "The operator |",
    exp.BitwiseXor: "The operator ^",
    exp.BitwiseLeftShift: "The operator <<",
    exp.BitwiseRightShift: "The operator >>",
    exp.AtTimeZone: "AT TIME ZONE",
    exp.Star: "An asterisk (*) in this place",
}


class NameScope(Protocol):
    rules: QueryRules

    def resolve(self, node: exp.Expression) -> SqlExpression | None:
        """The value that stands for the whole node, as for a column. None: compile the node from its operands."""


def compile_expression(parsed: exp.Expression, scope: NameScope) -> SqlExpression:
    """Raises UsageError. The parsed tree stays as it is."""
    holder = exp.Paren(this=parsed.copy())
    result = _Compiler(scope).compile(holder.this)
    return result._replace(tree=holder.this.pop())


def compile_condition(parsed: exp.Expression, scope: NameScope, clause: str) -> SqlExpression:
    return _condition(compile_expression(parsed, scope), clause)


def _condition(operand: SqlExpression, place: str) -> SqlExpression:
    if operand.type not in ("BOOLEAN", NULL_TYPE):
        raise refusal_at(operand, f"{place} needs a BOOLEAN condition, not {ksql_type_name(operand.type)}.")
    return widened(operand, "BOOLEAN")


def _put(node: Any, result: SqlExpression) -> SqlExpression:
    """Record the type in the tree. If the result has a tree of its own, that tree replaces the node."""
    if result.tree is not None:
        replacement = result.tree.copy()
        replacement.meta["position"] = position_of(node)
        _replace(node, replacement)
        node = replacement
    node.meta["type"] = result.type
    node.type = data_type(result.type)
    return result._replace(tree=node)


def _replace(node: Any, replacement: exp.Expression) -> None:
    """sqlglot's `replace` renumbers the whole list that a node is in, which takes quadratic time for a long list."""
    if node.index is None:
        node.replace(replacement)
    else:
        node.parent.args[node.arg_key][node.index] = replacement
        replacement.parent, replacement.arg_key, replacement.index = node.parent, node.arg_key, node.index


class _Compiler:
    def __init__(self, scope: NameScope) -> None:
        self._scope = scope

    def compile(self, node: Any) -> SqlExpression:
        result = self._scope.resolve(node)
        if result is None:
            rule = _RULES.get(type(node))
            if rule is None:
                raise refusal(node, f"{_OPERATOR_NAMES.get(type(node), node.key.upper())} is not supported.")
            result = rule(self, node)._replace(tree=None)
        if len(result.sql) > MAX_SQL_CHARACTERS:
            hint = "To shorten the SQL expression, compute any large part of it as a column in a separate query."
            raise refusal(node, "The SQL expression is too large.", hint)
        return _put(node, result)

    def each(self, nodes: Sequence[exp.Expr]) -> list[SqlExpression]:
        return [self.compile(node) for node in list(nodes)]

    def literal(self, node: exp.Literal) -> SqlExpression:
        return SqlExpression(quote_text(node.name), "VARCHAR") if node.is_string else number_literal(node.name, node)

    def negation(self, node: exp.Neg) -> SqlExpression:
        is_literal = isinstance(node.this, exp.Literal)
        operand = self.compile(node.this)
        if not types.is_number(operand.type):
            raise refusal(node, f"The minus sign needs a number, not {ksql_type_name(operand.type)}.")
        if is_literal and isinstance(node.this, exp.Literal):
            return number_literal(f"-{node.this.name}", node)
        return SqlExpression(f"(- {operand.sql})", operand.type)

    def arithmetic(self, node: exp.Binary) -> SqlExpression:
        return arithmetic(_ARITHMETIC[type(node)], self.compile(node.this), self.compile(node.expression))

    def connective(self, node: exp.Binary) -> SqlExpression:
        word = node.key.upper()
        left, right = _condition(self.compile(node.this), word), _condition(self.compile(node.expression), word)
        return SqlExpression(f"({left.sql} {word} {right.sql})", "BOOLEAN")

    def comparison(self, node: exp.Binary) -> SqlExpression:
        left, right = self._comparable([node.this, node.expression], is_ordered=type(node) in _ORDERINGS)
        return SqlExpression(f"({left} {_COMPARISONS[type(node)]} {right})", "BOOLEAN")

    def between(self, node: exp.Between) -> SqlExpression:
        value, low, high = self._comparable([node.this, node.args["low"], node.args["high"]], is_ordered=True)
        return SqlExpression(f"({value} BETWEEN {low} AND {high})", "BOOLEAN")

    def membership(self, node: exp.In) -> SqlExpression:
        value, *choices = self._comparable([node.this, *node.expressions], is_ordered=False)
        return SqlExpression(f"({value} IN ({', '.join(choices)}))", "BOOLEAN")

    def _comparable(self, nodes: Sequence[exp.Expr], *, is_ordered: bool) -> list[str]:
        operands = self.each(nodes)
        time_type = next(filter(None, map(_time_type, operands)), None)
        if time_type is not None:
            operands = [_as_time(operand, time_type) for operand in operands]
        operands = unified(operands, "The compared values")
        if is_ordered and types.is_nested(operands[0].type):
            raise refusal_at(operands[0], f"Values of type {family(operands[0].type)} cannot be compared with < or >.")
        return [operand.sql for operand in operands]

    def like(self, node: exp.Like, escape: str = "") -> SqlExpression:
        operands = self.each([node.this, node.expression])
        for operand in operands:
            if operand.type not in ("VARCHAR", NULL_TYPE):
                raise refusal_at(operand, f"LIKE needs STRING operands, not {ksql_type_name(operand.type)}.")
        operator = "NOT LIKE" if node.args.get("negate") else "LIKE"
        return SqlExpression(f"({operands[0].sql} {operator} {operands[1].sql}{escape})", "BOOLEAN")

    def escaped_like(self, node: exp.Escape) -> SqlExpression:
        character = node.expression.name if node.expression.is_string else ""
        if len(character.encode()) != 1:
            raise refusal(node.expression, "ESCAPE needs one ASCII character in single quotes.")
        return _put(node.this, self.like(node.this, f" ESCAPE {quote_text(character)}"))

    def case(self, node: exp.Case) -> SqlExpression:
        branches, default = node.args["ifs"], node.args.get("default")
        if node.this is None:
            subject, tests = "", [_condition(test, "WHEN").sql for test in self.each([b.this for b in branches])]
        else:
            subject, *tests = self._comparable([node.this, *(branch.this for branch in branches)], is_ordered=False)
        values = [branch.args["true"] for branch in branches] + ([] if default is None else [default])
        results = unified(self.each(values), "The results of CASE")
        parts = [f"WHEN {test} THEN {result.sql}" for test, result in zip(tests, results, strict=False)]
        otherwise = "" if default is None else f" ELSE {results[-1].sql}"
        return SqlExpression(f"(CASE {subject} {' '.join(parts)}{otherwise} END)", results[0].type)

    def cast(self, node: exp.Cast) -> SqlExpression:
        operand, target = self.compile(node.this), node.meta["type"]
        sql = cast_sql(operand.sql, operand.type, target)
        if sql is None:
            message = f"CAST from {ksql_type_name(operand.type)} to {ksql_type_name(target)} is not supported."
            raise refusal(node, message, _cast_hint(operand.type, target))
        return SqlExpression(sql, target)

    def field(self, node: exp.Dot) -> SqlExpression:
        owner, name = self.compile(node.this), node.expression.name
        if family(owner.type) != "STRUCT":
            hint = "Use ['key'] for a MAP, and EXTRACTJSONFIELD for JSON in a STRING."
            raise refusal(node, f"The operator -> needs a STRUCT, not {ksql_type_name(owner.type)}.", hint)
        if isinstance(node.expression, exp.Star):
            raise refusal(node, "->* must stand alone in the SELECT list, not inside an expression.")
        fields = types.struct_fields(owner.type)
        if name not in fields:
            raise refusal(node, f"The STRUCT has no field {name}.", name_hint(name, fields, "fields"))
        return SqlExpression(f"struct_extract({owner.sql}, {quote_text(name)})", fields[name])

    def subscript(self, node: exp.Bracket) -> SqlExpression:
        owner, index = self.compile(node.this), self.compile(node.expressions[0])
        if family(owner.type) == "ARRAY" and index.type in types.INTEGER_TYPES:
            return SqlExpression(f"list_extract({owner.sql}, {index.sql})", types.element_type(owner.type))
        if family(owner.type) == "MAP" and index.type == "VARCHAR":
            return SqlExpression(f"map_extract_value({owner.sql}, {index.sql})", types.element_type(owner.type))
        owner_type, index_type = ksql_type_name(owner.type), ksql_type_name(index.type)
        message = f"A value of type {owner_type} cannot be indexed with a value of type {index_type}."
        raise refusal(node, message, "Index an ARRAY with a number from 1, and a MAP with a STRING.")

    def array(self, node: exp.Array) -> SqlExpression:
        elements = unified(self.each(node.expressions), "The elements")
        return SqlExpression(f"[{', '.join(element.sql for element in elements)}]", f"{elements[0].type}[]")

    def map(self, node: exp.Map) -> SqlExpression:
        keys, values = self.each([node.args["keys"], node.args["values"]])
        if keys.type != "VARCHAR[]":
            raise refusal(node, "A MAP with keys other than STRING is not supported.")
        return SqlExpression(f"map({keys.sql}, {values.sql})", types.map_type(types.element_type(values.type)))

    def struct(self, node: exp.Struct) -> SqlExpression:
        names = [field.this.name for field in node.expressions]
        if repeated := repeated_name(names):
            raise refusal(node, f"The STRUCT has two fields named {repeated}.")
        fields = dict(zip(names, self.each([field.expression for field in node.expressions]), strict=True))
        sql = ", ".join(f"{quote_name(name)} := {value.sql}" for name, value in fields.items())
        return SqlExpression(f"struct_pack({sql})", types.struct_type((name, v.type) for name, v in fields.items()))

    def call(self, node: exp.Anonymous) -> SqlExpression:
        return call_function(node, self.each)


def _time_type(operand: SqlExpression) -> str | None:
    """The type as which a string is read if it is compared with the operand."""
    if operand.type in types.TIME_TYPES:
        return operand.type
    return "BIGINT" if isinstance(operand.tree, exp.Column) and operand.tree.name in TIME_COLUMNS else None


def _as_time(operand: SqlExpression, type_: str) -> SqlExpression:
    text = string_literal(operand)
    if text is None or operand.tree is None:
        return operand
    result = time_literal(text, type_, operand.tree)
    time_ms = instant_ms(text) or 0
    if type_ == "BIGINT":
        return _put(operand.tree, result._replace(tree=_typed(exp.Literal(this=str(time_ms), is_string=False), type_)))
    if type_ == "TIMESTAMP":
        try:
            text = (datetime(1970, 1, 1) + timedelta(milliseconds=time_ms)).isoformat(" ", "milliseconds")
        except OverflowError:
            raise refusal_at(operand, f"The time {text!r} lies outside the years 1 to 9999.") from None
    return _put(operand.tree, result._replace(tree=cast_node(_typed(exp.Literal.string(text), "VARCHAR"), type_)))


def _typed(node: exp.Expression, type_: str) -> exp.Expression:
    _put(node, SqlExpression("", type_))
    return node


def _cast_hint(source: str, target: str) -> str:
    if "BLOB" in (source, target):
        return "Use TO_BYTES or FROM_BYTES."
    if "TIMESTAMP" in (source, target):
        return "Use FROM_UNIXTIME or UNIX_TIMESTAMP."
    return "Use TO_JSON_STRING." if target == "VARCHAR" else ""


_RULES: Final[dict[type, Callable[[_Compiler, Any], SqlExpression]]] = {
    **dict.fromkeys(_ARITHMETIC, _Compiler.arithmetic),
    **dict.fromkeys(_COMPARISONS, _Compiler.comparison),
    exp.Literal: _Compiler.literal,
    exp.Null: lambda compiler, node: SqlExpression("NULL", NULL_TYPE),
    exp.Boolean: lambda compiler, node: SqlExpression("true" if node.this else "false", "BOOLEAN"),
    exp.Var: lambda compiler, node: SqlExpression(node.name, "UNIT"),
    exp.Paren: lambda compiler, node: compiler.compile(node.this),
    exp.Neg: _Compiler.negation,
    exp.DPipe: lambda compiler, node: concatenation(*compiler.each([node.this, node.expression])),
    exp.And: _Compiler.connective,
    exp.Or: _Compiler.connective,
    exp.Not: lambda compiler, node: SqlExpression(
        f"(NOT {_condition(compiler.compile(node.this), 'NOT').sql})", "BOOLEAN"
    ),
    exp.Is: lambda compiler, node: SqlExpression(f"({compiler.compile(node.this).sql} IS NULL)", "BOOLEAN"),
    exp.Between: _Compiler.between,
    exp.In: _Compiler.membership,
    exp.Like: _Compiler.like,
    exp.Escape: _Compiler.escaped_like,
    exp.Case: _Compiler.case,
    exp.Cast: _Compiler.cast,
    exp.Dot: _Compiler.field,
    exp.Bracket: _Compiler.subscript,
    exp.Array: _Compiler.array,
    exp.Map: _Compiler.map,
    exp.Struct: _Compiler.struct,
    exp.Anonymous: _Compiler.call,
}
