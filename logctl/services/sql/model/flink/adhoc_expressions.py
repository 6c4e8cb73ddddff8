"""The part of DuckDB's SELECT that has the same meaning in Flink SQL. The tree must be qualified and typed."""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final

from sqlglot import exp

from logctl.services.sql.model.flink.expressions import FlinkTranslator
from logctl.services.sql.model.flink.syntax import cast, flink_name, flink_type, parsed_time, unsupported

_FUNCTIONS: Final[dict[type[exp.Expr], tuple[str, tuple[str, ...]]]] = {
    exp.Min: ("MIN", ("this",)),
    exp.Max: ("MAX", ("this",)),
    exp.Abs: ("ABS", ("this",)),
    exp.Floor: ("FLOOR", ("this",)),
    exp.Ceil: ("CEIL", ("this",)),
    exp.Round: ("ROUND", ("this", "decimals")),
    exp.Lower: ("LOWER", ("this",)),
    exp.Upper: ("UPPER", ("this",)),
    exp.Coalesce: ("COALESCE", ("this", "expressions")),
    exp.Nullif: ("NULLIF", ("this", "expression")),
    exp.Trim: ("TRIM", ("this",)),
    exp.StartsWith: ("STARTSWITH", ("this", "expression")),
    exp.EndsWith: ("ENDSWITH", ("this", "expression")),
}
"""Flink's name, and the arguments in their order."""
_TIME_UNITS: Final = ("YEAR", "QUARTER", "MONTH", "DAY", "HOUR", "MINUTE", "SECOND")
_ORDER_AND_LIMIT: Final = ("order", "limit", "offset")
_CLAUSE_NAMES: Final = {"with_": "WITH", "laterals": "LATERAL", "pivots": "PIVOT", "windows": "WINDOW"}


class AdhocTranslator(FlinkTranslator):
    def __init__(self) -> None:
        super().__init__(lambda column: ".".join(flink_name(part.name) for part in column.parts))

    def order_and_limit(self, query: exp.Expr) -> str:
        text = f" ORDER BY {self._list(order.expressions)}" if (order := query.args.get("order")) else ""
        if query.args.get("offset") and not query.args.get("limit"):
            raise unsupported("OFFSET without LIMIT")
        for word in ("limit", "offset"):
            if (clause := query.args.get(word)) is not None:
                _only(clause, ("expression",))
                if not clause.expression.is_int:
                    raise unsupported(f"{word.upper()} with anything but an integer literal")
                text += f" {word.upper()} {clause.expression.name}"
        return text

    # -- queries -------------------------------------------------------------------------------------------------------

    def _of_select(self, node: exp.Select) -> str:
        clauses = ("with_", "expressions", "distinct", "from_", "joins", "where", "group", "having", *_ORDER_AND_LIMIT)
        _only(node, clauses)
        if distinct := node.args.get("distinct"):
            _only(distinct, ())
        text = f"{self._with(node)}SELECT {'DISTINCT ' if distinct else ''}{self._list(node.expressions)}"
        text += f" FROM {self.sql(source.this)}" if (source := node.args.get("from_")) else ""
        text += "".join(map(self._join, node.args.get("joins") or ()))
        text += f" WHERE {self.sql(where.this)}" if (where := node.args.get("where")) else ""
        text += self._group(node, group) if (group := node.args.get("group")) else ""
        text += f" HAVING {self.sql(having.this)}" if (having := node.args.get("having")) else ""
        return text + self.order_and_limit(node)

    def _of_union(self, node: exp.SetOperation) -> str:
        _only(node, ("with_", "this", "expression", "distinct", *_ORDER_AND_LIMIT))
        operator = node.key.upper() + ("" if node.args.get("distinct") else " ALL")
        operation = f"({self.sql(node.this)}) {operator} ({self.sql(node.expression)})"
        return self._with(node) + operation + self.order_and_limit(node)

    _of_except = _of_intersect = _of_union

    def _with(self, node: exp.Expr) -> str:
        if not (clause := node.args.get("with_")):
            return ""
        _only(clause, ("expressions",))
        return f"WITH {', '.join(f'{flink_name(cte.alias)} AS ({self.sql(cte.this)})' for cte in clause.expressions)} "

    def _group(self, node: exp.Select, group: exp.Group) -> str:
        _only(group, ("expressions", "all"))
        keys = group.expressions
        if group.args.get("all"):
            keys = [one.unalias() for one in node.expressions if one.find(exp.Column) and not one.find(exp.AggFunc)]
        return f" GROUP BY {self._list(keys)}" if keys else ""

    def _join(self, join: exp.Join) -> str:
        _only(join, ("this", "on", "side", "kind"))
        if join.kind not in ("", "INNER", "OUTER", "CROSS"):
            raise unsupported(f"{join.kind} JOIN")
        if (condition := join.args.get("on")) is None:
            return f" CROSS JOIN {self.sql(join.this)}"
        return f" {join.side or 'INNER'} JOIN {self.sql(join.this)} ON {self.sql(condition)}"

    def _of_table(self, node: exp.Table) -> str:
        _only(node, ("this", "alias"))
        if node.alias_column_names:
            raise unsupported("a table alias with column names")
        return f"{flink_name(node.name)} AS {flink_name(node.alias_or_name)}"

    def _of_subquery(self, node: exp.Subquery) -> str:
        _only(node, ("this", "alias"))
        return f"({self.sql(node.this)})" + (f" AS {flink_name(node.alias)}" if node.alias else "")

    def _of_var(self, node: exp.Var) -> str:
        raise unsupported(f"this use of the keyword {node.name.upper()}")

    def _of_alias(self, node: exp.Alias) -> str:
        return f"{self.sql(node.this)} AS {flink_name(node.alias)}"

    def _of_ordered(self, node: exp.Ordered) -> str:
        direction = "DESC" if node.args.get("desc") else "ASC"
        return f"{self.sql(node.this)} {direction} NULLS {'FIRST' if node.args.get('nulls_first') else 'LAST'}"

    # -- expressions ---------------------------------------------------------------------------------------------------

    def _other(self, node: exp.Expr) -> str:
        if isinstance(node, exp.Anonymous):
            raise unsupported(f"the function {node.name.upper()}")
        if type(node) not in _FUNCTIONS:
            return super()._other(node)
        name, parameters = _FUNCTIONS[type(node)]
        _only(node, parameters)
        given = [node.args[parameter] for parameter in parameters if node.args.get(parameter)]
        return f"{name}({self._list(one for part in given for one in (part if isinstance(part, list) else [part]))})"

    def _of_literal(self, node: exp.Literal) -> str:
        """A time with an offset is converted where a TIMESTAMP is beside it."""
        beside = () if node.parent is None or isinstance(node.parent, exp.Select) else node.parent.iter_expressions()
        is_time = _has_zone(node) and any(other.is_type("timestamp", "timestampntz") for other in beside)
        return parsed_time(super()._of_literal(node), "TIMESTAMP") if is_time else super()._of_literal(node)

    def _of_count(self, node: exp.Count) -> str:
        return "COUNT(*)" if node.this is None or node.this.is_star else self._aggregate("COUNT", node.this, None)

    def _of_sum(self, node: exp.Sum) -> str:
        """Flink's sum has the type of its argument, and wraps around."""
        value = node.this.expressions[0] if isinstance(node.this, exp.Distinct) else node.this
        is_integer = value.is_type(*exp.DataType.INTEGER_TYPES)
        return self._aggregate("SUM", node.this, "DECIMAL(38,0)" if is_integer else None)

    def _of_avg(self, node: exp.Avg) -> str:
        return self._aggregate("AVG", node.this, "DOUBLE")

    def _aggregate(self, name: str, argument: exp.Expr, type_: str | None) -> str:
        is_distinct = isinstance(argument, exp.Distinct)
        value = self._list(argument.expressions) if is_distinct else self.sql(argument)
        return f"{name}({'DISTINCT ' if is_distinct else ''}{value if type_ is None else cast(value, type_)})"

    def _of_filter(self, node: exp.Filter) -> str:
        return f"{self.sql(node.this)} FILTER (WHERE {self.sql(node.expression.this)})"

    def _of_div(self, node: exp.Div) -> str:
        return f"({cast(self.sql(node.this), 'DOUBLE')} / {cast(self._divisor(node.expression), 'DOUBLE')})"

    def _of_intdiv(self, node: exp.IntDiv) -> str:
        return f"({self.sql(node.this)} / {self._divisor(node.expression)})"

    def _of_mod(self, node: exp.Mod) -> str:
        return f"({self.sql(node.this)} % {self._divisor(node.expression)})"

    def _of_length(self, node: exp.Length) -> str:
        return f"{'CARDINALITY' if node.this.is_type('array') else 'CHAR_LENGTH'}({self.sql(node.this)})"

    def _of_cast(self, node: exp.Cast) -> str:
        """DuckDB rounds where Flink truncates, and takes a DOUBLE halfway between two integers to the even integer."""
        type_ = node.to.sql(dialect="duckdb").replace(", ", ",")
        type_, value = {"INT": "INTEGER", "TEXT": "VARCHAR"}.get(type_, type_), self.sql(node.this)
        is_text = node.this.is_type(*exp.DataType.TEXT_TYPES)
        if is_text and type_ in ("TIMESTAMP", "DATE") and (not node.this.is_string or _has_zone(node.this)):
            time = parsed_time(value, type_)
            or_failure = f"CASE WHEN {time} IS NULL THEN {cast(value, type_)} ELSE {time} END"
            return time if isinstance(node, exp.TryCast) else or_failure
        if type_ in ("INTEGER", "BIGINT") and node.this.is_type("double") and not node.this.is_number:
            value = f"CASE WHEN {value} - FLOOR({value}) = 0.5 THEN 2 * ROUND({value} / 2) ELSE ROUND({value}) END"
        elif type_ in ("INTEGER", "BIGINT") and node.this.is_type(*exp.DataType.REAL_TYPES):
            value = f"ROUND({value})"
        return f"{'TRY_CAST' if isinstance(node, exp.TryCast) else 'CAST'}({value} AS {flink_type(type_)})"

    _of_trycast = _of_cast

    def _of_timestamptrunc(self, node: exp.TimestampTrunc) -> str:
        return f"FLOOR({self.sql(node.this)} TO {_unit(node.text('unit'))})"

    def _of_dayofweek(self, node: exp.DayOfWeek) -> str:
        """The parser makes this node of `extract(dow FROM ...)` and of several functions."""
        raise unsupported("extracting the day of the week")

    def _of_extract(self, node: exp.Extract) -> str:
        return f"EXTRACT({_unit(node.name)} FROM {self.sql(node.expression)})"


def _has_zone(node: exp.Expr) -> bool:
    """Return whether the node is a string with a time that Flink's cast does not read."""
    return node.is_string and re.search(r"\dT\d\d:|:[\d.]+ ?[-+Z]", node.name) is not None


def _unit(name: str) -> str:
    if name.upper() not in _TIME_UNITS:
        raise unsupported(f"the time unit {name.upper()}")
    return name.upper()


def _only(node: exp.Expr, translated: Collection[str]) -> None:
    """Refuse a part of the node that its translation would leave out."""
    for name, part in node.args.items():
        if part and name not in translated:
            raise unsupported(f"{_CLAUSE_NAMES.get(name, name.upper())} in {node.key.upper()}")
