"""What the names in an expression mean: the columns of the inputs before grouping, and groups and aggregates after."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final

from sqlglot import exp

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import AggregateCall, SqlExpression, SqlRelation
from logctl.services.sql.model.database import quote_name
from logctl.services.sql.model.ksql.aggregate_functions import call_aggregate
from logctl.services.sql.model.ksql.expression_parser import identifier
from logctl.services.sql.model.ksql.expressions import compile_expression
from logctl.services.sql.model.ksql.functions import AGGREGATES
from logctl.services.sql.model.ksql.refusals import name_hint, refusal, spelling_hint
from logctl.services.sql.model.ksql.rules import FormerRule, QueryRules

PSEUDO_COLUMNS: Final = {"ROWTIME": "BIGINT", "ROWPARTITION": "INTEGER", "ROWOFFSET": "BIGINT"}
WINDOW_COLUMNS: Final = {"WINDOWSTART": "BIGINT", "WINDOWEND": "BIGINT"}


@dataclass(frozen=True)
class NamedInput:
    """`side`: the name of the input in the plan."""

    alias: str
    side: str
    relation: SqlRelation

    @cached_property
    def column_types(self) -> dict[str, str]:
        window = WINDOW_COLUMNS if self.relation.is_windowed else {}
        return {**{column.name: column.type for column in self.relation.columns}, **window, **PSEUDO_COLUMNS}

    def column(self, name: str) -> SqlExpression:
        tree = exp.Column(this=identifier(name), table=exp.Identifier(this=self.side, quoted=False))
        return SqlExpression(f"{self.side}.{quote_name(name)}", self.column_types[name], tree)


def is_aggregate(node: exp.Expr) -> bool:
    return isinstance(node, exp.Anonymous) and node.name in AGGREGATES


class RowScope:
    """`join_key`: what `join_key_name` means in a join whose key is no column of an input."""

    def __init__(
        self,
        inputs: Sequence[NamedInput],
        rules: QueryRules,
        join_key: SqlExpression | None = None,
        join_key_name: str = "ROWKEY",
    ) -> None:
        self.inputs = inputs
        self.rules = rules
        self.join_key = join_key
        self.join_key_name = join_key_name

    def resolve(self, node: exp.Expression) -> SqlExpression | None:
        if is_aggregate(node):
            hint = "An aggregate needs GROUP BY, and is allowed only in SELECT or HAVING, outside other aggregates."
            raise refusal(node, f"The aggregate function {node.name} is not allowed in this part of the query.", hint)
        if not isinstance(node, exp.Column):
            return None
        if isinstance(node.this, exp.Star):
            raise refusal(node, f"{node.table}.* must stand alone in the SELECT list, not inside an expression.")
        if self.join_key is not None and (node.table, node.name) == ("", self.join_key_name):
            return self.join_key
        owners = [each for each in self.inputs_of(node) if node.name in each.column_types]
        if not owners:
            raise self._unknown(node)
        if len(owners) > 1:
            choices = " or ".join(f"{each.alias}.{node.name}" for each in owners)
            which = "Both" if len(self.inputs) == 2 else "Several"
            raise refusal(node, f"{which} inputs of the join have a column {node.name}.", f"Write {choices}.")
        return owners[0].column(node.name)

    def inputs_of(self, node: exp.Column | exp.Star) -> list[NamedInput]:
        """The input that the column names before its dot, or all inputs."""
        alias = node.table if isinstance(node, exp.Column) else ""
        if not alias:
            return list(self.inputs)
        found = [each for each in self.inputs if each.alias == alias]
        found = found or [each for each in self.inputs if each.relation.name == alias]
        if len(found) != 1:
            is_column = any(alias in each.column_types for each in self.inputs)
            hint = name_hint(alias, [each.alias for each in self.inputs], "inputs")
            hint = f"Read a field of a STRUCT with {alias}->{node.name}." if is_column else hint
            message = f"The column qualifier {alias} does not identify exactly one stream or table of the query."
            raise refusal(node, message, hint)
        return found

    def _unknown(self, node: exp.Column) -> UsageError:
        inputs = self.inputs_of(node)
        columns = [name for each in inputs for name in each.column_types]
        hint = name_hint(node.name, columns, "columns")
        if node.name in WINDOW_COLUMNS:
            hint = f"{node.name} needs a WINDOW clause, and is allowed only in SELECT or HAVING, outside aggregates."
        elif node.name == "ROWKEY":
            hint = "Declare the key as a column with KEY or PRIMARY KEY, and use that column's name."
        elif node.name != node.name.upper() and not spelling_hint(node.name, columns, "columns"):
            hint += " Double quotes enclose a name; a string needs single quotes."
        names = " or ".join(dict.fromkeys(each.relation.name for each in inputs))
        return refusal(node, f"There is no column {node.name} in {names}.", hint)


class GroupScope:
    """Collects the aggregates of the expressions that are compiled in it. Equal calls share an aggregate."""

    def __init__(self, rows: RowScope, group_by: Sequence[SqlExpression], *, has_window: bool) -> None:
        self.aggregates: list[AggregateCall] = []
        self.rules = rows.rules
        self._rows = rows
        self._has_window = has_window
        self._groups = {group.sql: _slot(f"g{n}", group.type) for n, group in enumerate(group_by)}
        self._group_classes = {type(group.tree.unnest()) for group in group_by if group.tree is not None}
        self._slots: dict[AggregateCall, SqlExpression] = {}

    def resolve(self, node: exp.Expression) -> SqlExpression | None:
        if is_aggregate(node):
            return self._aggregate(node)
        if self._is_window_bound(node):
            return SqlExpression(quote_name(node.name), "BIGINT", exp.Column(this=identifier(node.name)))
        # A constant inside a larger expression stays a constant: functions need their patterns as literals.
        is_inner_constant = node.find(exp.Column) is None and node.parent is not None and node.parent.parent is not None
        if isinstance(node, exp.Column):
            return self._groups.get(compile_expression(node, self._rows).sql) or self._refuse_column(node)
        if type(node) in self._group_classes and not is_inner_constant and self._is_row_value(node):
            return self._groups.get(compile_expression(node, self._rows).sql)
        return None

    def _is_window_bound(self, node: exp.Expr) -> bool:
        return self._has_window and isinstance(node, exp.Column) and node.name in WINDOW_COLUMNS

    def _is_row_value(self, node: exp.Expression) -> bool:
        return not any(is_aggregate(part) or self._is_window_bound(part) for part in node.walk())

    def _refuse_column(self, node: exp.Column) -> SqlExpression:
        hint = f"Add {node.name} to GROUP BY, or use an aggregate such as LATEST_BY_OFFSET({node.name})."
        if any(sql.isdigit() for sql in self._groups):
            hint += " In a continuous query, a number after GROUP BY is a constant, not a column position."
        raise refusal(node, f"The column {node.name} is neither in GROUP BY nor inside an aggregate.", hint)

    def _aggregate(self, node: exp.Expression) -> SqlExpression:
        is_over_table = self._rows.inputs[0].relation.kind == "TABLE"
        call = call_aggregate(node, lambda value: compile_expression(value, self._rows), is_over_table=is_over_table)
        if call.function in ("SUM", "AVG") and self.rules.keeps(FormerRule.NULL_SUM):
            call = call._replace(is_null_without_values=True)
        is_text_extreme = call.function in ("MIN", "MAX") and call.type in ("VARCHAR", "BLOB")
        if is_text_extreme and self.rules.keeps(FormerRule.FUNCTIONS, call.function):
            call = call._replace(has_binary_order=True)
        key = call._replace(argument=call.argument and call.argument._replace(tree=None))
        if key not in self._slots:
            self._slots[key] = _slot(f"a{len(self.aggregates)}", call.type)
            self.aggregates.append(call)
        return self._slots[key]


def _slot(name: str, type_: str) -> SqlExpression:
    return SqlExpression(name, type_, exp.Column(this=exp.Identifier(this=name, quoted=False)))
