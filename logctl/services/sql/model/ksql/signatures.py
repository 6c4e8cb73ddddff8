"""The forms of a scalar function: its parameters, its result and its text in DuckDB."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

import duckdb

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.expression_text import filled, once, switch, unless
from logctl.services.sql.model.ksql.casts import as_time, refusal_at, string_literal, unified, widened
from logctl.services.sql.model.ksql.rules import QueryRules
from logctl.services.sql.model.ksql.type_rules import (
    SIMPLE_TYPES,
    TIME_TYPES,
    common_type,
    element_type,
    family,
    is_number,
)

MAX_BUILT_LENGTH: Final = 1_000_000
"""A number in a record decides the length of a series or a padding. A longer result fails the row."""


class FunctionForm(NamedTuple):
    """`parameters`: separated by blanks. Each is a simple type of KSQL, or NUMBER, ARRAY, MAP, ANY, UNIT, LITERAL (a
    string in quotes) or SAME (the SAME arguments are widened to one type). `...` after the last lets it repeat.

    `result`: DuckDB's type, in which `{first}` is the first argument's type and `{element}` the type of its elements.
    `sql`: a function of the arguments, or a template with `{0}`, `{1}`, ... and `{all}`. The text is cast to `result`.
    `takes_rules`: whether the function gets the query's rules before the arguments.
    """

    parameters: str
    result: str | Callable[[Sequence[SqlExpression]], str]
    sql: str | Callable[..., str]
    takes_rules: bool = False

    def apply(
        self,
        name: str,
        arguments: Sequence[SqlExpression],
        rules: QueryRules,
        former_sql: Callable[[str, Sequence[SqlExpression], QueryRules], str | None],
    ) -> SqlExpression | None:
        """None if the arguments do not fit. A text from `former_sql` replaces the form's own."""
        kinds = self.parameters.removesuffix("...").split()
        if self.parameters.endswith("..."):
            kinds += kinds[-1:] * (len(arguments) - len(kinds))
        if len(kinds) != len(arguments) or not all(map(_fits, kinds, arguments, strict=False)):
            return None
        pairs = [
            (kind, as_time(argument, kind) if kind in TIME_TYPES else argument)
            for kind, argument in zip(kinds, arguments, strict=True)
        ]
        same = iter(unified([argument for kind, argument in pairs if kind == "SAME"], f"The arguments of {name}"))
        arguments = [
            next(same) if kind == "SAME" else widened(argument, SIMPLE_TYPES.get(kind, argument.type))
            for kind, argument in pairs
        ]
        if former := former_sql(name, arguments, rules):
            sql = former
        elif isinstance(self.sql, str):
            sql = filled(self.sql, *(argument.sql for argument in arguments))
        else:
            sql = self.sql(rules, *arguments) if self.takes_rules else self.sql(*arguments)
        type_ = self._result_type(arguments)
        return SqlExpression(f"CAST({sql} AS {type_})", type_)

    def _result_type(self, arguments: Sequence[SqlExpression]) -> str:
        if not isinstance(self.result, str):
            return self.result(arguments)
        first = arguments[0].type if arguments else ""
        return self.result.format(first=first, element=element_type(first) if "{element}" in self.result else "")


def _fits(kind: str, argument: SqlExpression) -> bool:
    if kind in TIME_TYPES and argument.type == "VARCHAR":
        return True
    if kind in SIMPLE_TYPES:
        return common_type(argument.type, SIMPLE_TYPES[kind]) == SIMPLE_TYPES[kind]
    if kind == "LITERAL":
        return string_literal(argument) is not None
    if kind == "NUMBER":
        return is_number(argument.type)
    return kind in ("ANY", "SAME") or family(argument.type) == kind


def chosen(option: SqlExpression, noun: str, results: Mapping[str, str]) -> str:
    """Return the result that the option names, in any letter case. An unknown constant is refused."""
    name = string_literal(option)
    if name is None:

        def by_row(key: str) -> str:
            return switch(key, results, unless(f"{key} IS NOT NULL", "NULL", f"the {noun} is unknown"))

        return once(f"lower({option.sql})", by_row)
    if name.lower() not in results:
        hint = f"Use the {noun} {' or '.join(map(repr, filter(None, results)))}."
        raise refusal_at(option, f"The {noun} {name[:60]!r} is not supported.", hint)
    return results[name.lower()]


@lru_cache(maxsize=256)
def duckdb_refusal(query: str, value: str) -> str | None:
    """Run a query with one parameter. Return the first line of DuckDB's error, if there is one."""
    with duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1}) as database:
        try:
            database.execute(query, [value]).fetchall()
        except duckdb.Error as error:
            return str(error).partition("\n")[0].partition(": ")[2]
    return None
