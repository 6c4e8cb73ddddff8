"""Conversions between types: the implicit ones of operators and functions, and CAST."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from sqlglot import exp

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.database import quote_name, quote_text
from logctl.services.sql.model.ksql.refusals import refusal
from logctl.services.sql.model.ksql.statements import TextPosition
from logctl.services.sql.model.ksql.type_rules import (
    INTEGER_TYPES,
    NULL_TYPE,
    TIME_TYPES,
    common_type,
    element_type,
    family,
    is_nested,
    is_number,
    ksql_type_name,
    struct_fields,
)

_SPECIAL_CASTS: Final = {
    ("TIMESTAMP", "VARCHAR"): "strftime({}, '%Y-%m-%dT%H:%M:%S.%g')",
    ("TIMESTAMP", "DATE"): "CAST({} AS DATE)",
    ("TIMESTAMP", "TIME"): "CAST({} AS TIME)",
    ("DATE", "TIMESTAMP"): "CAST({} AS TIMESTAMP)",
    # A cast straight to TIMESTAMP would ignore an offset such as +02:00.
    ("VARCHAR", "TIMESTAMP"): "epoch_ms(epoch_ms(CAST({} AS TIMESTAMPTZ)))",
}


def refusal_at(operand: SqlExpression, message: str, hint: str = "") -> UsageError:
    return refusal(TextPosition() if operand.tree is None else operand.tree, message, hint)


def string_literal(operand: SqlExpression) -> str | None:
    node = None if operand.tree is None else operand.tree.unnest()
    return node.name if isinstance(node, exp.Literal) and node.is_string else None


def widened(operand: SqlExpression, type_: str) -> SqlExpression:
    """The operand as a type that holds all its values."""
    return operand if operand.type == type_ else operand._replace(sql=f"CAST({operand.sql} AS {type_})", type=type_)


def unified(operands: Sequence[SqlExpression], subject: str) -> list[SqlExpression]:
    """The operands as their common type. `subject` names them in the refusal, such as "The results of CASE"."""
    type_ = NULL_TYPE
    for operand in operands:
        common = common_type(type_, operand.type)
        if common is None:
            names = f"{ksql_type_name(type_)} and {ksql_type_name(operand.type)}"
            message = f"{subject} have the incompatible types {names}."
            raise refusal_at(operand, message, "Use CAST to convert values of incompatible types to one type.")
        type_ = common
    return [widened(operand, type_) for operand in operands]


def cast_sql(sql: str, source: str, target: str, depth: int = 0) -> str | None:
    """CAST with KSQL's meaning, or None if KSQL has no such cast."""
    if source == target:
        return sql
    if (source, target) in _SPECIAL_CASTS:
        return _SPECIAL_CASTS[source, target].format(sql)
    if is_nested(source):
        return _nested_cast_sql(sql, source, target, depth) if family(source) == family(target) else None
    if target in INTEGER_TYPES and family(source) in ("DOUBLE", "DECIMAL"):
        return f"CAST(trunc({sql}) AS {target})"
    if target in INTEGER_TYPES and source == "VARCHAR":
        # DuckDB would round '1.5', and read '1e3', '0x10' and '1_000'. The replacement makes those casts fail.
        return f"CAST(regexp_replace({sql}, '[._a-zA-Z]', '?') AS {target})"
    is_plain = (
        source == NULL_TYPE
        or (is_number(source) and is_number(target))
        or (source == "VARCHAR" and (is_number(target) or target in ("BOOLEAN", *TIME_TYPES)))
        or (target == "VARCHAR" and source != "BLOB")
    )
    return f"CAST({sql} AS {target})" if is_plain else None


def _nested_cast_sql(sql: str, source: str, target: str, depth: int) -> str | None:
    item = f"_item{depth}"
    if family(source) == "STRUCT":
        known, fields = struct_fields(source), []
        for name, type_ in struct_fields(target).items():
            value = f"struct_extract({item}, {quote_text(name)})" if name in known else "NULL"
            converted = cast_sql(value, known.get(name, NULL_TYPE), type_, depth + 1)
            if converted is None:
                return None
            fields.append(f"{quote_name(name)} := {converted}")
        packed = f"CASE WHEN {item} IS NOT NULL THEN struct_pack({', '.join(fields)}) END"
        return f"list_transform([{sql}], lambda {item}: {packed})[1]"
    is_array = family(source) == "ARRAY"
    value = item if is_array else f"struct_extract({item}, 'value')"
    converted = cast_sql(value, element_type(source), element_type(target), depth + 1)
    if converted is None:
        return None
    if is_array:
        return f"list_transform({sql}, lambda {item}: {converted})"
    entry = f"struct_pack(key := struct_extract({item}, 'key'), value := {converted})"
    return f"map_from_entries(list_transform(map_entries({sql}), lambda {item}: {entry}))"
