"""Conversions between types: the implicit ones of operators and functions, and CAST."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from datetime import datetime, timedelta
from typing import Final

from sqlglot import exp

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.database import quote_name, quote_text
from logctl.services.sql.model.expression_text import filled, unless
from logctl.services.sql.model.ksql.expression_parser import cast_node
from logctl.services.sql.model.ksql.literals import instant_ms, time_literal
from logctl.services.sql.model.ksql.refusals import refusal
from logctl.services.sql.model.ksql.rules import FormerRule, QueryRules
from logctl.services.sql.model.ksql.statements import TextPosition
from logctl.services.sql.model.ksql.type_rules import (
    INTEGER_TYPES,
    NULL_TYPE,
    TIME_TYPES,
    common_type,
    decimal_digits,
    decimal_type,
    element_type,
    family,
    is_nested,
    is_number,
    ksql_type_name,
    struct_fields,
)
from logctl.services.sql.model.ksql.typed_trees import put, typed
from logctl.services.sql.model.ksql.value_texts import value_text

TRIMMED: Final = r"regexp_replace({0}, '^[\x00-\x20]+|[\x00-\x20]+$', '', 'g')"
FROM_BASE64: Final = "from_base64({0} || repeat('=', -length({0}) & 3))"
_WHOLE_DATE: Final = "CASE length({0}) WHEN 4 THEN {0} || '-01-01' WHEN 7 THEN {0} || '-01' ELSE {0} END"
_WHOLE_TIME: Final = (
    r"regexp_replace(regexp_replace({0}, 'T(\d\d)($|[Z+-])', 'T\1:00\2'), '(T\d\d:\d\d)([Z+-])', '\1:00\2')"
)
_FINITE: Final = unless("NOT isfinite({0})", "{0}", "the number is not finite")
_SPECIAL_CASTS: Final = {
    ("TIMESTAMP", "DATE"): ("CAST({0} AS DATE)",),
    ("TIMESTAMP", "TIME"): ("CAST({0} AS TIME)",),
    ("DATE", "TIMESTAMP"): ("CAST({0} AS TIMESTAMP)",),
    # A cast straight to TIMESTAMP would ignore an offset such as +02:00.
    ("VARCHAR", "TIMESTAMP"): (
        "trim({0})",
        _WHOLE_DATE,
        f"epoch_ms(epoch_ms(coalesce(TRY_CAST({{0}} AS TIMESTAMPTZ), CAST({_WHOLE_TIME} AS TIMESTAMPTZ))))",
    ),
    ("VARCHAR", "DATE"): ("trim({0})", _WHOLE_DATE, "CAST({0} AS DATE)"),
    ("VARCHAR", "TIME"): ("CAST({0} AS TIME)",),
    ("VARCHAR", "BOOLEAN"): (TRIMMED, "(lower({0}) IN ('t', 'tr', 'tru', 'true', 'y', 'ye', 'yes'))"),
    ("VARCHAR", "BLOB"): (TRIMMED, FROM_BASE64),
    ("VARCHAR", "DOUBLE"): ("CAST(replace({0}, '_', '?') AS DOUBLE)", _FINITE),
    # DuckDB would round '1.5', and read '1e3', '0x10' and '1_000'. The replacement makes those casts fail.
    **{("VARCHAR", type_): (f"CAST(regexp_replace({{0}}, '[._a-zA-Z]', '?') AS {type_})",) for type_ in INTEGER_TYPES},
}
"""The templates that are applied in turn."""
_FORMER_CASTS: Final = {
    **dict.fromkeys((("VARCHAR", target) for target in ("BOOLEAN", "DOUBLE", "DECIMAL", "DATE")), "CAST({0} AS {1})"),
    ("VARCHAR", "TIMESTAMP"): "epoch_ms(epoch_ms(CAST({0} AS TIMESTAMPTZ)))",
    **dict.fromkeys((("DOUBLE", "DECIMAL"), ("TIME", "VARCHAR"), ("DECIMAL", "VARCHAR")), "CAST({0} AS {1})"),
}
"""By the types' families: the casts whose results have changed since version 1 of a query's definition."""
_DOUBLE_DIGITS: Final = 15


def refusal_at(operand: SqlExpression, message: str, hint: str = "") -> UsageError:
    return refusal(TextPosition() if operand.tree is None else operand.tree, message, hint)


def string_literal(operand: SqlExpression) -> str | None:
    node = None if operand.tree is None else operand.tree.unnest()
    return node.name if isinstance(node, exp.Literal) and node.is_string else None


def widened(operand: SqlExpression, type_: str) -> SqlExpression:
    """The operand as a type that holds all its values."""
    return operand if operand.type == type_ else operand._replace(sql=f"CAST({operand.sql} AS {type_})", type=type_)


def converted_in_tree(operand: SqlExpression, type_: str) -> SqlExpression:
    """Return the operand after an implicit CAST, which its tree shows too."""
    result = SqlExpression(cast_sql(operand.sql, operand.type, type_) or operand.sql, type_)
    return (
        result
        if operand.tree is None
        else put(operand.tree, result._replace(tree=cast_node(operand.tree.copy(), type_)))
    )


def as_time(operand: SqlExpression, type_: str) -> SqlExpression:
    """Return a STRING as a DATE, TIME or TIMESTAMP, and a string literal also as a BIGINT of milliseconds."""
    text = string_literal(operand)
    if text is None or operand.tree is None:
        return converted_in_tree(operand, type_) if operand.type == "VARCHAR" and type_ in TIME_TYPES else operand
    result = time_literal(text, type_, operand.tree)
    time_ms = instant_ms(text) or 0
    if type_ == "BIGINT":
        return put(operand.tree, result._replace(tree=typed(exp.Literal(this=str(time_ms), is_string=False), type_)))
    if type_ != "TIME":
        try:
            text = (datetime(1970, 1, 1) + timedelta(milliseconds=time_ms)).isoformat(" ", "milliseconds")
        except OverflowError:
            raise refusal_at(operand, f"The time {text!r} lies outside the years 1 to 9999.") from None
    literal = typed(exp.Literal.string(text[:10] if type_ == "DATE" else text), "VARCHAR")
    return put(operand.tree, result._replace(tree=cast_node(literal, type_)))


def unified(operands: Sequence[SqlExpression], subject: str) -> list[SqlExpression]:
    """The operands as their common type. `subject` names them in the refusal, such as "The results of CASE".

    Beside a date or time, a string is read as one."""
    if time_type := next((operand.type for operand in operands if operand.type in TIME_TYPES), None):
        operands = [as_time(operand, time_type) for operand in operands]
    type_ = NULL_TYPE
    for operand in operands:
        common = common_type(type_, operand.type)
        if common is None:
            names = f"{ksql_type_name(type_)} and {ksql_type_name(operand.type)}"
            message = f"{subject} have the incompatible types {names}."
            raise refusal_at(operand, message, "Use CAST to convert values of incompatible types to one type.")
        type_ = common
    return [widened(operand, type_) for operand in operands]


def cast_sql(sql: str, source: str, target: str, rules: QueryRules | None = None, depth: int = 0) -> str | None:
    """CAST with KSQL's meaning, or None if KSQL has no such cast."""
    if source == target:
        return sql
    if former := rules and _former_cast_sql(sql, source, target, rules):
        return former
    if (source, target) in _SPECIAL_CASTS:
        for template in _SPECIAL_CASTS[source, target]:
            sql = filled(template, sql)
        return sql
    if target == "VARCHAR" and source != "BLOB":
        return value_text(sql, source, rules or QueryRules())
    if is_nested(source):

        def cast_part(value: str, part_source: str, part_target: str, part_depth: int) -> str | None:
            return cast_sql(value, part_source, part_target, rules, part_depth)

        return nested_cast_sql(sql, source, target, cast_part, depth) if family(source) == family(target) else None
    if target in INTEGER_TYPES and family(source) in ("DOUBLE", "DECIMAL"):
        return f"CAST(trunc({sql}) AS {target})"
    if family(target) == "DECIMAL" and source in ("VARCHAR", "DOUBLE"):
        return _decimal_cast_sql(sql, source, target)
    is_plain = source == NULL_TYPE or (is_number(source) and is_number(target))
    return f"CAST({sql} AS {target})" if is_plain else None


def _former_cast_sql(sql: str, source: str, target: str, rules: QueryRules) -> str | None:
    template = _FORMER_CASTS.get((family(source), family(target)))
    if template is None or (family(source) == "DECIMAL" and len(set(decimal_digits(source))) > 1):
        return None
    name = f"CAST({ksql_type_name(family(source))} AS {ksql_type_name(family(target))})"
    return template.format(sql, target) if rules.keeps(FormerRule.FUNCTIONS, name) else None


def _decimal_cast_sql(sql: str, source: str, target: str) -> str:
    """Java rounds a DOUBLE to the precision, and then to the scale. The factor makes printf round an exact half up."""
    precision, scale = decimal_digits(target)
    factor = " * 1.0000000000000002e0" if precision < _DOUBLE_DIGITS else ""
    text = f"printf('%.{precision - 1}e', {sql}{factor})" if source == "DOUBLE" else f"replace({sql}, '_', '?')"
    # DuckDB refuses 4.5e-2 for a type without a digit before the point.
    return f"CAST(CAST({text} AS {decimal_type(precision + 1, scale)}) AS {target})"


def nested_cast_sql(
    sql: str, source: str, target: str, cast_part: Callable[[str, str, str, int], str | None], depth: int
) -> str | None:
    """Convert each element, value or field with `cast_part`, which takes its text, both types and its depth."""
    item = f"_item{depth}"
    if family(source) == "STRUCT":
        known, fields = struct_fields(source), []
        for name, type_ in struct_fields(target).items():
            value = f"struct_extract({item}, {quote_text(name)})" if name in known else "NULL"
            converted = cast_part(value, known.get(name, NULL_TYPE), type_, depth + 1)
            if converted is None:
                return None
            fields.append(f"{quote_name(name)} := {converted}")
        packed = f"CASE WHEN {item} IS NOT NULL THEN struct_pack({', '.join(fields)}) END"
        return f"list_transform([{sql}], lambda {item}: {packed})[1]"
    is_array = family(source) == "ARRAY"
    value = item if is_array else f"struct_extract({item}, 'value')"
    converted = cast_part(value, element_type(source), element_type(target), depth + 1)
    if converted is None:
        return None
    if is_array:
        return f"list_transform({sql}, lambda {item}: {converted})"
    entry = f"struct_pack(key := struct_extract({item}, 'key'), value := {converted})"
    return f"map_from_entries(list_transform(map_entries({sql}), lambda {item}: {entry}))"
