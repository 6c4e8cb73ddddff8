"""KSQL's aggregate functions: the arguments that each takes, and the type of its result."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, NamedTuple, cast

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import TABLE_AGGREGATES, AggregateCall, AggregateFunction, SqlExpression
from logctl.services.sql.model.database import quote_name, quote_text
from logctl.services.sql.model.expression_text import isolated
from logctl.services.sql.model.ksql import type_rules as types
from logctl.services.sql.model.ksql.refusals import refusal


class AggregateForm(NamedTuple):
    """`parameters`: separated by blanks. Each is a key of `_KINDS`, N (a whole number above 0) or IGNORE_NULLS (TRUE or
    FALSE). `...` after a parameter lets it repeat.

    `result`: DuckDB's type, in which `{value}` is the type of the aggregated value, and `{sum}` that of its sum."""

    parameters: str
    result: str


_KINDS: Final[dict[str, Callable[[str], bool]]] = {
    "ANY": lambda type_: types.NULL_TYPE not in types.inner_types(type_),
    "SCALAR": lambda type_: type_ != types.NULL_TYPE and not types.is_nested(type_),
    "NUMBER": types.is_number,
    "STRING": lambda type_: type_ == "VARCHAR",
    "ARRAY<NUMBER>": lambda type_: types.family(type_) == "ARRAY" and types.is_number(types.element_type(type_)),
}
_BY_OFFSET: Final = [
    AggregateForm("ANY", "{value}"),
    AggregateForm("ANY IGNORE_NULLS", "{value}"),
    AggregateForm("ANY N", "{value}[]"),
    AggregateForm("ANY N IGNORE_NULLS", "{value}[]"),
]
AGGREGATE_FORMS: Final[dict[AggregateFunction, list[AggregateForm]]] = {
    "COUNT": [AggregateForm("ANY", "BIGINT")],
    "COUNT_DISTINCT": [AggregateForm("ANY", "BIGINT")],
    "SUM": [AggregateForm("NUMBER", "{sum}")],
    "SUM_LIST": [AggregateForm("ARRAY<NUMBER>", "{sum}")],
    "AVG": [AggregateForm("NUMBER", "DOUBLE")],
    "STDDEV_SAMP": [AggregateForm("NUMBER", "DOUBLE")],
    "STDDEV_SAMPLE": [AggregateForm("NUMBER", "DOUBLE")],
    "CORRELATION": [AggregateForm("NUMBER NUMBER", "DOUBLE")],
    "MIN": [AggregateForm("SCALAR", "{value}")],
    "MAX": [AggregateForm("SCALAR", "{value}")],
    "TOPK": [AggregateForm("SCALAR N", "{value}[]"), AggregateForm("SCALAR ANY... N", "{value}[]")],
    "TOPKDISTINCT": [AggregateForm("SCALAR N", "{value}[]")],
    "EARLIEST_BY_OFFSET": _BY_OFFSET,
    "LATEST_BY_OFFSET": _BY_OFFSET,
    "COLLECT_LIST": [AggregateForm("ANY", "{value}[]")],
    "COLLECT_SET": [AggregateForm("ANY", "{value}[]")],
    "HISTOGRAM": [AggregateForm("STRING", types.map_type("BIGINT"))],
    "ATTR": [AggregateForm("ANY", "{value}")],
}
_COMPARE_VALUES: Final = ("COUNT_DISTINCT", "COLLECT_SET", "ATTR")
_NOTES: Final = {
    "SCALAR": "SCALAR is any type but ARRAY, MAP and STRUCT.",
    "N": "N is a constant INT above 0.",
    "IGNORE_NULLS": "IGNORE_NULLS is TRUE or FALSE.",
}


def call_aggregate(
    node: exp.Expression, compile_argument: Callable[[exp.Expression], SqlExpression], *, is_over_table: bool
) -> AggregateCall:
    """Return the call for a parsed aggregate function. Raises UsageError."""
    name = cast(AggregateFunction, node.name)
    if is_over_table and name not in TABLE_AGGREGATES:
        message = f"{name} over a table is not supported: the aggregate cannot retract an updated row's old value."
        raise refusal(node, message, f"The aggregates over a table are {', '.join(TABLE_AGGREGATES)}.")
    if name == "COUNT" and [type(argument) for argument in node.expressions] in ([], [exp.Star]):
        return AggregateCall(name, None, "BIGINT")
    arguments = [compile_argument(argument) for argument in node.expressions]
    for form in AGGREGATE_FORMS[name]:
        kinds = _parameter_kinds(form, len(arguments))
        if len(kinds) != len(arguments) or not all(map(_fits, kinds, arguments, strict=False)):
            continue
        constants = {kind: argument.sql for kind, argument in zip(kinds, arguments, strict=True)}
        value = _aggregated_value(name, arguments[: sum(kind in _KINDS for kind in kinds)])
        return AggregateCall(
            name,
            value,
            form.result.format(value=value.type, sum=_sum_type(value.type)),
            limit=int(constants["N"]) if "N" in constants else None,
            keeps_nulls=constants.get("IGNORE_NULLS") == "false",
        )
    given = ", ".join(types.ksql_type_name(argument.type) for argument in arguments)
    forms = [form.parameters.split() for form in AGGREGATE_FORMS[name]]
    notes = [note for kind, note in _NOTES.items() if any(kind in form for form in forms)]
    hint = "Write " + " or ".join(f"{name}({', '.join(form)})" for form in forms) + "."
    raise refusal(node, f"The function {name} does not take the argument types ({given}).", " ".join([hint, *notes]))


def _parameter_kinds(form: AggregateForm, count: int) -> list[str]:
    parameters = form.parameters.split()
    repeats = max(count - len(parameters), 0) + 1
    return [kind.removesuffix("...") for kind in parameters for _ in range(repeats if kind.endswith("...") else 1)]


def _fits(kind: str, argument: SqlExpression) -> bool:
    if kind == "N":
        return argument.type == "INTEGER" and argument.sql.isdigit() and int(argument.sql) > 0
    if kind == "IGNORE_NULLS":
        return argument.sql in ("true", "false")
    return _KINDS[kind](argument.type)


def _aggregated_value(name: AggregateFunction, arguments: Sequence[SqlExpression]) -> SqlExpression:
    """Return the single value that a row gives to the aggregate. Several arguments become a struct."""
    first = arguments[0]
    if len(arguments) > 1:
        names = ["x", "y"] if name == "CORRELATION" else ["sort_col", *(f"col{n}" for n in range(len(arguments) - 1))]
        fields = dict(zip(names, arguments, strict=True))
        packed = ", ".join(f"{field} := {isolated(argument.sql)}" for field, argument in fields.items())
        return SqlExpression(f"struct_pack({packed})", types.struct_type((f, a.type) for f, a in fields.items()))
    if name == "SUM_LIST":
        type_ = _sum_type(types.element_type(first.type))
        return SqlExpression(f"CAST(list_sum({first.sql}) AS {type_})", type_)
    return first._replace(sql=_with_sorted_maps(first.sql, first.type)) if name in _COMPARE_VALUES else first


def _with_sorted_maps(sql: str, type_: str) -> str:
    """Sort the entries of each map in the value. DuckDB takes maps that differ only in their order as different."""
    if not any(types.family(inner) == "MAP" for inner in types.inner_types(type_)):
        return sql
    if types.family(type_) == "STRUCT":
        fields = ", ".join(
            f"{quote_name(name)} := {_with_sorted_maps(f'struct_extract(_s, {quote_text(name)})', field_type)}"
            for name, field_type in types.struct_fields(type_).items()
        )
        return f"list_transform([{sql}], lambda _s: CASE WHEN _s IS NOT NULL THEN struct_pack({fields}) END)[1]"
    if types.family(type_) == "ARRAY":
        return f"list_transform({sql}, lambda _e: {_with_sorted_maps('_e', types.element_type(type_))})"
    entry = f"struct_pack(key := _e.key, value := {_with_sorted_maps('_e.value', types.element_type(type_))})"
    return f"map_from_entries(list_sort(list_transform(map_entries({sql}), lambda _e: {entry})))"


def _sum_type(type_: str) -> str:
    if types.family(type_) == "DECIMAL":
        return types.decimal_type(types.MAX_PRECISION, types.decimal_digits(type_)[1])
    return "BIGINT" if type_ == "INTEGER" else type_
