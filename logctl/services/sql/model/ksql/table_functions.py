"""EXPLODE and CUBE_EXPLODE: the functions of a SELECT list that give several rows for a record."""

from __future__ import annotations

from typing import Final

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.ksql import type_rules as types
from logctl.services.sql.model.ksql.expressions import compile_expression
from logctl.services.sql.model.ksql.refusals import refusal
from logctl.services.sql.model.ksql.scopes import RowScope

_MAX_CUBE_ELEMENTS: Final = 20
# Bit n of a mask, counted from the highest, keeps element n. A mask that keeps a null would repeat another mask. The
# negative shift fails the row.
_IS_KEPT: Final = "(_m >> (len(_a) - _i)) & 1 = 1"
_MASKS: Final = (
    f"list_filter(range(1::BIGINT << CASE WHEN len(_a) > {_MAX_CUBE_ELEMENTS} THEN -1 ELSE len(_a) END), "
    f"lambda _m: len(list_filter(_a, lambda _e, _i: _e IS NULL AND {_IS_KEPT})) = 0)"
)
_COMBINATIONS: Final = (
    f"list_transform([{{0}}], lambda _a: list_transform({_MASKS}, "
    f"lambda _m: list_transform(_a, lambda _e, _i: CASE WHEN {_IS_KEPT} THEN _e END)))[1]"
)


class TableFunctionScope:
    """Collects the `arrays` whose elements the expressions use. Equal calls share an array."""

    def __init__(self, rows: RowScope) -> None:
        self.rules = rows.rules
        self.arrays: list[SqlExpression] = []
        self._rows = rows

    def resolve(self, node: exp.Expression) -> SqlExpression | None:
        if not isinstance(node, exp.Anonymous) or node.name not in ("EXPLODE", "CUBE_EXPLODE"):
            return self._rows.resolve(node)
        array = self._argument(node)
        if node.name == "CUBE_EXPLODE":
            array = SqlExpression(_COMBINATIONS.format(array.sql), f"{array.type}[]")
        texts = [known.sql for known in self.arrays]
        if array.sql not in texts:
            self.arrays.append(array)
        name = f"e{[*texts, array.sql].index(array.sql)}"
        tree = exp.Column(this=exp.Identifier(this=name, quoted=False))
        return SqlExpression(name, types.element_type(array.type), tree)

    def _argument(self, node: exp.Anonymous) -> SqlExpression:
        name, source = node.name, self._rows.inputs[0].relation
        if source.kind == "TABLE":
            hint = "Declare a stream over the table's topic: a table cannot have several rows for a key."
            raise refusal(node, f"The table function {name} needs a stream, but {source.name} is a table.", hint)
        if node.find_ancestor(exp.Case) is not None:
            hint = f"Put the CASE inside {name}, or apply the CASE in a second query."
            raise refusal(node, f"The table function {name} is not allowed inside CASE.", hint)
        arguments = [compile_expression(argument, self._rows) for argument in node.expressions]
        if len(arguments) != 1 or types.family(arguments[0].type) != "ARRAY":
            given = ", ".join(types.ksql_type_name(argument.type) for argument in arguments)
            hint = f"Write {name}(ARRAY). MAP_KEYS and MAP_VALUES give the arrays of a MAP."
            raise refusal(node, f"The table function {name} does not take the argument types ({given}).", hint)
        return arguments[0]
