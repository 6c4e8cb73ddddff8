"""Parses KSQL's expressions into sqlglot's trees. sqlglot reads the operators, and this module their operands.

name, alias.name   Column                    a->b             Dot(this, Identifier)
f(x, y)            Anonymous, in upper case  a[i]             Bracket(this, [i]); arrays start at 1
ARRAY[x]           Array                     MAP(k := v)      Map(keys=Array, values=Array)
STRUCT(a := x)     Struct of PropertyEQ      CAST(x AS type)  Cast; `meta["type"]` is the target
SECONDS            Var, as the first argument of TIMESTAMPADD and its relatives
(a, b) => x        Lambda(this=x, [Identifier]); a and b in x are Placeholder
"""

from __future__ import annotations

import re
from functools import lru_cache, partial
from typing import Final, cast

from sqlglot import exp
from sqlglot.tokenizer_core import TokenType

from logctl.services.sql.model.ksql import type_rules
from logctl.services.sql.model.ksql.refusals import ADHOC_HINT, refusal
from logctl.services.sql.model.ksql.tokens import UNIT_MS, TokenCursor

MAX_OPERATOR_DEPTH: Final = 150
UNIT_FUNCTIONS: Final = frozenset({"TIMESTAMPADD", "TIMESTAMPSUB", "DATEADD", "DATESUB", "TIMEADD", "TIMESUB"})
LAMBDA_FUNCTIONS: Final = ("TRANSFORM", "FILTER", "REDUCE")
_NUMBER: Final = re.compile(r"(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:E[+-]?[0-9]+)?")
_UNSUPPORTED_SUFFIXES: Final = {
    ("OVER", "("): ("A window function (OVER)", ADHOC_HINT),
    ("FILTER", "("): ("FILTER after an aggregate", "To filter an aggregate's rows, use CASE in its argument."),
    ("AT", "TIME"): ("AT TIME ZONE", "To convert a timestamp to another time zone, use CONVERT_TZ."),
    ("::",): ("The cast operator ::", "To convert a value to another type, write CAST(value AS type)."),
    ("=>",): ("A lambda function (=>) in this place", "TRANSFORM, FILTER and REDUCE take lambda functions."),
    ("==",): ("The operator ==", "To test two values for equality, compare with =."),
    ("ILIKE",): ("ILIKE", "To match a pattern in any letter case, write LCASE(value) LIKE 'pattern'."),
    ("NOT", "ILIKE"): ("ILIKE", "To exclude a pattern in any letter case, write LCASE(value) NOT LIKE 'pattern'."),
}


class ExpressionParser(TokenCursor):
    _variables: tuple[str, ...] = ()

    def expect_expression(self) -> exp.Expression:
        with self.nested():
            tree = cast(exp.Expression, self._parse_disjunction())
        if self._nesting == 0 and _depth(tree) > MAX_OPERATOR_DEPTH:
            message = f"The expression chains more than {MAX_OPERATOR_DEPTH} operators."
            raise refusal(tree, message, "Replace a chain of OR comparisons with IN (...).")
        return tree

    # The next five methods replace sqlglot's, which accept the forms of many other dialects.

    def _parse_unary(self) -> exp.Expr | None:
        position = self.position
        operator = self.take_any("+", "-", "NOT")
        if operator is None:
            return self._operand()
        with self.nested():
            operand = self._parse_equality() if operator == "NOT" else self._parse_unary()
        node = {"+": exp.Paren, "-": exp.Neg, "NOT": exp.Not}[operator](this=operand)
        node.meta["position"] = position
        return node

    def _parse_in(self, this: exp.Expr | None, alias: bool = False) -> exp.In:
        return exp.In(this=this, expressions=list(self.enclosed(self.expect_expression)))

    def _parse_between(self, this: exp.Expr | None) -> exp.Between:
        if self.word() == "SYMMETRIC":
            self.fail("BETWEEN SYMMETRIC is not supported.", "Use BETWEEN lower_bound AND upper_bound.")
        low = self._parse_bitwise()
        self.expect("AND")
        return exp.Between(this=this, low=low, high=self._parse_bitwise())

    def _parse_is(self, this: exp.Expr | None) -> exp.Expr | None:
        is_negated = self.take("NOT")
        if self.take("DISTINCT", "FROM"):
            return (exp.NullSafeEQ if is_negated else exp.NullSafeNEQ)(this=this, expression=self._parse_bitwise())
        if not self.take("NULL"):
            self.fail_expecting("NULL or DISTINCT FROM after IS")
        test = exp.Is(this=this, expression=exp.Null())
        return exp.Not(this=test) if is_negated else test

    def _parse_escape(self, this: exp.Expr | None) -> exp.Expr | None:
        return exp.Escape(this=this, expression=self._operand()) if self.take("ESCAPE") else this

    def _operand(self) -> exp.Expression:
        position = self.position
        node = self._literal() or self._construct() or self._column_or_call()
        node.meta["position"] = position
        while suffix := self.take_any("->", "["):
            if suffix == "[":
                node = exp.Bracket(this=node, expressions=[self.expect_expression()])
                self.expect("]")
            else:
                field = exp.Star() if self.take("*") else identifier(self.expect_name("a field name"))
                node = exp.Dot(this=node, expression=field)
        following = (self.word(), self.word(1))
        if unsupported := _UNSUPPORTED_SUFFIXES.get(following) or _UNSUPPORTED_SUFFIXES.get(following[:1]):
            name, hint = unsupported
            self.fail(f"{name} is not supported.", hint)
        return node

    def _literal(self) -> exp.Expression | None:
        if (text := self.take_string()) is not None:
            return exp.Literal.string(text)
        if word := self.take_any("NULL", "TRUE", "FALSE"):
            return exp.Null() if word == "NULL" else exp.Boolean(this=word == "TRUE")
        has_point = self.word() == "." and self._next.token_type == TokenType.NUMBER
        if not has_point and (self._curr.token_type != TokenType.NUMBER or self.is_at_name):
            return None
        number = "0." + self.word(1) if has_point else self.word()
        last = self._next if has_point else self._curr
        end = last.start + len(last.text)
        if not _NUMBER.fullmatch(number) or self.sql[end : end + 1].isidentifier():
            self.fail("A numeric literal is malformed.", "Put backticks around a name that starts with a digit.")
        self._advance(1 + has_point)
        return exp.Literal(this=number, is_string=False)

    def _construct(self) -> exp.Expression | None:
        if self.word() in ("SELECT", "EXISTS") and "SELECT" in (self.word(), self.word(2)):
            self.fail("A subquery is not supported.", "Define the subquery separately with CREATE ... AS SELECT.")
        if self.word() == "DISTINCT":
            self.fail("DISTINCT is not supported.", "Use GROUP BY, COUNT_DISTINCT or COLLECT_SET.")
        if self.word() in ("INTERVAL", *type_rules.TIME_TYPES) and self._next.token_type == TokenType.STRING:
            self.fail(
                f"A literal of the form {self.word()} '...' is not supported.",
                "Use CAST to write a date or time, and TIMESTAMPADD to add an interval.",
            )
        if self.take("("):
            inner = self.expect_expression()
            if self.word() == ",":
                self.fail(
                    "A list in parentheses is not supported here.",
                    "Write the list of expressions without parentheses: a, b instead of (a, b).",
                )
            self.expect(")")
            return exp.Paren(this=inner)
        if self.take("CASE"):
            return self._case()
        return self._constructor()

    def _constructor(self) -> exp.Expression | None:
        start = (self.word(), self.word(1))
        if start not in (("CAST", "("), ("ARRAY", "["), ("MAP", "("), ("STRUCT", "(")):
            return None
        if self.word(2) in (")", "]"):
            self.fail(f"{start[0]} needs at least one value between its brackets.")
        self._advance()
        if start[0] == "ARRAY":
            return exp.Array(expressions=list(self.enclosed(self.expect_expression, "[]")))
        if start[0] == "MAP":
            keys, values = zip(*self.enclosed(lambda: (self.expect_expression(), self._assigned())), strict=True)
            return exp.Map(keys=exp.Array(expressions=list(keys)), values=exp.Array(expressions=list(values)))
        if start[0] == "STRUCT":
            fields = self.enclosed(lambda: (identifier(self.expect_name("a field name")), self._assigned()))
            return exp.Struct(expressions=[exp.PropertyEQ(this=name, expression=value) for name, value in fields])
        self.expect("(")
        operand = self.expect_expression()
        self.expect("AS")
        node = cast_node(operand, self.expect_type())
        self.expect(")")
        return node

    def _assigned(self) -> exp.Expression:
        self.expect(":=")
        return self.expect_expression()

    def _case(self) -> exp.Case:
        subject = None if self.word() == "WHEN" else self.expect_expression()
        branches: list[exp.If] = []
        while not branches or self.word() == "WHEN":
            self.expect("WHEN")
            condition = self.expect_expression()
            self.expect("THEN")
            branches.append(exp.If(this=condition, true=self.expect_expression()))
        default = self.expect_expression() if self.take("ELSE") else None
        self.expect("END")
        return exp.Case(this=subject, ifs=branches, default=default)

    def _column_or_call(self) -> exp.Expression:
        name = self.expect_name("an expression")
        if self.word() == "(":
            return self._call(name.upper())
        if not self.take("."):
            if name in self._variables:
                return exp.Placeholder(this=name)
            return exp.Column(this=identifier(name))
        column = exp.Star() if self.take("*") else identifier(self.expect_name("a column name"))
        if self.word() == ".":
            hint = "Read a field of a STRUCT with ->, as in ADDRESS->CITY."
            self.fail("A column reference can have only one dot, as in STREAM.COLUMN.", hint)
        return exp.Column(this=column, table=identifier(name))

    def _call(self, name: str) -> exp.Anonymous:
        if self.take("(", ")"):
            return exp.Anonymous(this=name, expressions=[])
        if self.take("(", "*", ")"):
            return exp.Anonymous(this=name, expressions=[exp.Star()])
        if name in ("EXTRACT", "TRY_CAST"):
            raise refusal(self._position_at(self._prev.start), f"The function {name} is not supported.")
        arguments = list(self.enclosed(self._lambda_or_value if name in LAMBDA_FUNCTIONS else self.expect_expression))
        first = arguments[0]
        if name in UNIT_FUNCTIONS and isinstance(first, exp.Column) and first.name.removesuffix("S") in UNIT_MS:
            arguments[0] = exp.Var(this=first.name.removesuffix("S"))
        return exp.Anonymous(this=name, expressions=arguments)

    def _lambda_or_value(self) -> exp.Expression:
        ahead = 2
        while self.word(ahead) == ",":
            ahead += 2
        has_list = (self.word(), self.word(ahead), self.word(ahead + 1)) == ("(", ")", "=>")
        if not has_list and self.word(1) != "=>":
            return self.expect_expression()
        read_name = partial(self.expect_name, "the name of a variable")
        names = self.enclosed(read_name) if has_list else (read_name(),)
        if len(set(names)) < len(names):
            self.fail("A lambda function has two variables of the same name.")
        self.expect("=>")
        outer, self._variables = self._variables, (*self._variables, *names)
        body = self.expect_expression()
        self._variables = outer
        return exp.Lambda(this=body, expressions=list(map(identifier, names)))


def identifier(name: str) -> exp.Identifier:
    return exp.Identifier(this=name, quoted=True)


def cast_node(operand: exp.Expression, type_: str) -> exp.Cast:
    node = exp.Cast(this=operand, to=data_type(type_).copy())
    node.meta["type"] = type_
    return node


@lru_cache(maxsize=256)
def data_type(type_: str) -> exp.DataType:
    """sqlglot's form of a type. The result is shared: copy it before it joins a tree."""
    family = type_rules.family(type_)
    parts: list[exp.Expr] = []
    if family == "STRUCT":
        fields = type_rules.struct_fields(type_).items()
        parts = [exp.ColumnDef(this=identifier(name), kind=data_type(part).copy()) for name, part in fields]
    elif family in ("ARRAY", "MAP"):
        parts = [data_type("VARCHAR").copy()] if family == "MAP" else []
        parts.append(data_type(type_rules.element_type(type_)).copy())
    elif family == "DECIMAL":
        parts = [exp.DataTypeParam(this=exp.Literal.number(digits)) for digits in type_rules.decimal_digits(type_)]
    kind = exp.DType.__members__.get({"INTEGER": "INT", "BLOB": "VARBINARY"}.get(family, family), exp.DType.UNKNOWN)
    return exp.DataType(this=kind, expressions=parts, nested=type_rules.is_nested(type_))


def _depth(tree: exp.Expr) -> int:
    depth, level = 0, [tree]
    while level:
        depth, level = depth + 1, [child for node in level for child in node.iter_expressions()]
    return depth
