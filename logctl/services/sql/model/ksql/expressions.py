"""Gives a parsed expression its names and types, and writes it as DuckDB's text with KSQL's meaning.

The `tree` of the result is a copy of the parsed tree (see `expression_parser`). Each column in it is named as in the
text, such as `l."ID"` or `g0`, and each value has its type in `meta["type"]` (DuckDB's text) and in `type`. A string
that is compared with a time is a Cast, or a number of milliseconds. Implicit widening of numbers is not in the tree.

A call, a cast and an item of a constructor are `isolated`: where one fails, the expression around it gets a null.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final, Protocol

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.database import quote_name, quote_text
from logctl.services.sql.model.expression_text import isolated, required
from logctl.services.sql.model.ksql import type_rules as types
from logctl.services.sql.model.ksql.arithmetic import arithmetic, concatenation
from logctl.services.sql.model.ksql.array_functions import zipped_map
from logctl.services.sql.model.ksql.casts import cast_sql, refusal_at, unified, widened
from logctl.services.sql.model.ksql.comparisons import ARITHMETIC, COMPARISONS, comparable, comparison, like, list_items
from logctl.services.sql.model.ksql.expression_parser import LAMBDA_FUNCTIONS
from logctl.services.sql.model.ksql.functions import call_function
from logctl.services.sql.model.ksql.lambdas import call_with_lambdas
from logctl.services.sql.model.ksql.literals import number_literal
from logctl.services.sql.model.ksql.refusals import name_hint, refusal
from logctl.services.sql.model.ksql.rules import FormerRule, QueryRules
from logctl.services.sql.model.ksql.tokens import repeated_name
from logctl.services.sql.model.ksql.type_rules import NULL_TYPE, family, ksql_type_name
from logctl.services.sql.model.ksql.typed_trees import put

MAX_SQL_CHARACTERS: Final = 2_000_000
_PREDICATES: Final = (*COMPARISONS, exp.Between, exp.In)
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
    return _compiled(exp.Paren(this=parsed.copy()), scope)


def compile_condition(parsed: exp.Expression, scope: NameScope, clause: str) -> SqlExpression:
    holder = exp.Paren(this=parsed.copy())
    holder.meta["is_condition"] = True
    return _condition(_compiled(holder, scope), clause)


def _compiled(holder: exp.Paren, scope: NameScope) -> SqlExpression:
    result = _Compiler(scope, {}).compile(holder.this)
    return result._replace(tree=holder.this.pop())


def _condition(operand: SqlExpression, place: str) -> SqlExpression:
    if operand.type not in ("BOOLEAN", NULL_TYPE):
        raise refusal_at(operand, f"{place} needs a BOOLEAN condition, not {ksql_type_name(operand.type)}.")
    return widened(operand, "BOOLEAN")


def _is_isolated(node: exp.Expr) -> bool:
    """The caller catches the failure of the whole expression."""
    if isinstance(node, exp.Anonymous | exp.Cast):
        user = node.parent
        while isinstance(user, exp.Paren):
            user = user.parent
        return user is not None
    return isinstance(node.parent, exp.Array | exp.PropertyEQ) and node.find(exp.Binary, exp.Neg) is not None


class _Compiler:
    """`variables`: those of the enclosing lambda functions."""

    def __init__(self, scope: NameScope, variables: Mapping[str, SqlExpression], depth: int = 0) -> None:
        self._scope = scope
        self._rules = scope.rules
        self._variables = variables
        self._depth = depth

    def compile(self, node: Any) -> SqlExpression:
        has_variable = self._variables and any(each.name in self._variables for each in node.find_all(exp.Placeholder))
        result = None if has_variable else self._scope.resolve(node)
        if result is None:
            rule = _RULES.get(type(node))
            if rule is None:
                raise refusal(node, f"{_OPERATOR_NAMES.get(type(node), node.key.upper())} is not supported.")
            result = rule(self, node)._replace(tree=None)
            if _is_isolated(node):
                result = result._replace(sql=isolated(result.sql))
        if len(result.sql) > MAX_SQL_CHARACTERS:
            hint = "To shorten the SQL expression, compute any large part of it as a column in a separate query."
            raise refusal(node, "The SQL expression is too large.", hint)
        return put(node, result)

    def each(self, nodes: Sequence[exp.Expr]) -> list[SqlExpression]:
        return [self.compile(node) for node in list(nodes)]

    def _strict(self, value: SqlExpression) -> SqlExpression:
        """In a lambda function, an operator with a null operand fails the whole call, as in ksqlDB."""
        return value._replace(sql=required(value.sql)) if self._variables else value

    def _condition(self, node: exp.Expr, place: str) -> str:
        operand = _condition(self.compile(node), place)
        return operand.sql if isinstance(node.unnest(), (*_PREDICATES, exp.Connector)) else self._strict(operand).sql

    def variable(self, node: exp.Placeholder) -> SqlExpression:
        if node.name not in self._variables:
            raise refusal(node, f"The variable {node.name} of a lambda function cannot be used in this place.")
        return self._variables[node.name]

    def literal(self, node: exp.Literal) -> SqlExpression:
        return SqlExpression(quote_text(node.name), "VARCHAR") if node.is_string else self._number(node.name, node)

    def _number(self, text: str, node: exp.Expr) -> SqlExpression:
        number, former = number_literal(text, node), number_literal(text, node, counts_zero=False)
        user = node.parent.parent if isinstance(node.parent, exp.Neg) else node.parent
        has_effect = number != former and not isinstance(user, (*_PREDICATES, exp.Cast))
        return former if has_effect and self._rules.keeps(FormerRule.FRACTION_PRECISION) else number

    def negation(self, node: exp.Neg) -> SqlExpression:
        is_literal = isinstance(node.this, exp.Literal)
        operand = self.compile(node.this)
        if not types.is_number(operand.type):
            raise refusal(node, f"The minus sign needs a number, not {ksql_type_name(operand.type)}.")
        if is_literal and isinstance(node.this, exp.Literal):
            return self._number(f"-{node.this.name}", node)
        return self._strict(SqlExpression(f"(- {operand.sql})", operand.type))

    def operation(self, node: exp.Binary) -> SqlExpression:
        left, right = self.each([node.this, node.expression])
        is_text = {left.type, right.type} - {NULL_TYPE} == {"VARCHAR"}
        if isinstance(node, exp.DPipe) or (isinstance(node, exp.Add) and is_text):
            return concatenation(node, left, right, self._rules)
        return self._strict(arithmetic(ARITHMETIC[type(node)], left, right))

    def connective(self, node: exp.Binary) -> SqlExpression:
        word = node.key.upper()
        left, right = self._condition(node.this, word), self._condition(node.expression, word)
        if self._variables:  # the right side must not fail if the left side decides
            results = f"{right} ELSE false" if word == "AND" else f"true ELSE {right}"
            return SqlExpression(f"(CASE WHEN {left} THEN {results} END)", "BOOLEAN")
        return SqlExpression(f"({left} {word} {right})", "BOOLEAN")

    def inversion(self, node: exp.Not) -> SqlExpression:
        return SqlExpression(f"(NOT {self._condition(node.this, 'NOT')})", "BOOLEAN")

    def comparison(self, node: exp.Binary) -> SqlExpression:
        return comparison(node, self.each([node.this, node.expression]), self._rules)

    def between(self, node: exp.Between) -> SqlExpression:
        return comparison(node, self.each([node.this, node.args["low"], node.args["high"]]), self._rules)

    def membership(self, node: exp.In) -> SqlExpression:
        return comparison(node, list_items([node.this, *node.expressions], self.compile), self._rules)

    def like(self, node: exp.Like, escape: str = "") -> SqlExpression:
        return self._strict(like(node, self.compile(node.this), self.compile(node.expression), escape))

    def escaped_like(self, node: exp.Escape) -> SqlExpression:
        character = node.expression.name if node.expression.is_string else ""
        if len(character.encode()) != 1:
            raise refusal(node.expression, "ESCAPE needs one ASCII character in single quotes.")
        return put(node.this, self.like(node.this, character))

    def case(self, node: exp.Case) -> SqlExpression:
        branches, default = node.args["ifs"], node.args.get("default")
        if node.this is None:
            subject, tests = "", [self._condition(branch.this, "WHEN") for branch in branches]
        else:
            operands = self.each([node.this, *(branch.this for branch in branches)])
            subject, *tests = (operand.sql for operand in comparable(operands, self._rules, is_ordered=False))
        values = [branch.args["true"] for branch in branches] + ([] if default is None else [default])
        results = unified(self.each(values), "The results of CASE")
        parts = [f"WHEN {test} THEN {result.sql}" for test, result in zip(tests, results, strict=False)]
        otherwise = "" if default is None else f" ELSE {results[-1].sql}"
        return SqlExpression(f"(CASE {subject} {' '.join(parts)}{otherwise} END)", results[0].type)

    def cast(self, node: exp.Cast) -> SqlExpression:
        operand, target = self.compile(node.this), node.meta["type"]
        node.meta["is_first_version"] = self._rules.is_first_version
        sql = cast_sql(operand.sql, operand.type, target, self._rules)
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
        elements = unified(list_items(node.expressions, self.compile), "The elements")
        return SqlExpression(f"[{', '.join(element.sql for element in elements)}]", f"{elements[0].type}[]")

    def map(self, node: exp.Map) -> SqlExpression:
        keys, values = self.each([node.args["keys"], node.args["values"]])
        if keys.type != "VARCHAR[]":
            raise refusal(node, "A MAP with keys other than STRING is not supported.")
        nodes = node.args["keys"].expressions
        has_unique_keys = len({key.name for key in nodes if key.is_string}) == len(nodes)
        is_plain = has_unique_keys or self._rules.keeps(FormerRule.FUNCTIONS, "MAP")
        sql = f"map({keys.sql}, {values.sql})" if is_plain else zipped_map(keys.sql, values.sql)
        return SqlExpression(sql, types.map_type(types.element_type(values.type)))

    def struct(self, node: exp.Struct) -> SqlExpression:
        names = [field.this.name for field in node.expressions]
        if repeated := repeated_name(names):
            raise refusal(node, f"The STRUCT has two fields named {repeated}.")
        fields = dict(zip(names, self.each([field.expression for field in node.expressions]), strict=True))
        sql = ", ".join(f"{quote_name(name)} := {value.sql}" for name, value in fields.items())
        return SqlExpression(f"struct_pack({sql})", types.struct_type((name, v.type) for name, v in fields.items()))

    def call(self, node: exp.Anonymous) -> SqlExpression:
        if node.name not in LAMBDA_FUNCTIONS:
            return call_function(node, self.each, self._rules)

        def compile_with(part: exp.Expr, variables: Mapping[str, SqlExpression]) -> SqlExpression:
            return _Compiler(self._scope, {**self._variables, **variables}, self._depth + 1).compile(part)

        return call_with_lambdas(node, compile_with, self._depth)


def _cast_hint(source: str, target: str) -> str:
    if "BLOB" in (source, target):
        return "Use TO_BYTES or FROM_BYTES."
    return "Use FROM_UNIXTIME or UNIX_TIMESTAMP." if "TIMESTAMP" in (source, target) else ""


_RULES: Final[dict[type, Callable[[_Compiler, Any], SqlExpression]]] = {
    **dict.fromkeys((*ARITHMETIC, exp.DPipe), _Compiler.operation),
    **dict.fromkeys(COMPARISONS, _Compiler.comparison),
    exp.Literal: _Compiler.literal,
    exp.Null: lambda compiler, node: SqlExpression("NULL", NULL_TYPE),
    exp.Boolean: lambda compiler, node: SqlExpression("true" if node.this else "false", "BOOLEAN"),
    exp.Var: lambda compiler, node: SqlExpression(node.name, "UNIT"),
    exp.Paren: lambda compiler, node: compiler.compile(node.this),
    exp.Neg: _Compiler.negation,
    exp.Placeholder: _Compiler.variable,
    exp.And: _Compiler.connective,
    exp.Or: _Compiler.connective,
    exp.Not: _Compiler.inversion,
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
