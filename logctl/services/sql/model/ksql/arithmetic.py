"""The operators + - * / and %, with KSQL's result types.

An inexact quotient of decimals has a result, where ksqlDB drops the value.
"""

from __future__ import annotations

from typing import Final

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.ksql.casts import refusal_at, unified, widened
from logctl.services.sql.model.ksql.rules import FormerRule, QueryRules
from logctl.services.sql.model.ksql.type_rules import (
    MAX_PRECISION,
    NULL_TYPE,
    decimal_digits,
    decimal_type,
    family,
    is_number,
    ksql_type_name,
)

_MIN_QUOTIENT_SCALE: Final = 6


def arithmetic(operator: str, left: SqlExpression, right: SqlExpression) -> SqlExpression:
    types = {left.type, right.type} - {NULL_TYPE}
    if not types or not all(map(is_number, types)):
        names = f"{ksql_type_name(left.type)} and {ksql_type_name(right.type)}"
        hint = f"Use CAST to convert the operands of {operator} to types that the operator accepts."
        raise refusal_at(left, f"The operator {operator} cannot combine {names}.", hint)
    first, second = unified([left, right], "The operands")
    if family(first.type) == "DECIMAL":
        left, right = (first if left.type == NULL_TYPE else left), (second if right.type == NULL_TYPE else right)
        return _decimal_quotient(left, right) if operator == "/" else _decimal_arithmetic(operator, left, right)
    if operator == "/" and first.type != "DOUBLE":
        operator = "//"
    return SqlExpression(f"({first.sql} {operator} {second.sql})", first.type)


def concatenation(node: exp.Binary, left: SqlExpression, right: SqlExpression, rules: QueryRules) -> SqlExpression:
    """`||` skips a null, and `+` writes it as 'null'. The node's `meta["null_text"]` records that text."""
    if left.type == right.type == "BLOB":
        return SqlExpression(f"unhex(concat(hex({left.sql}), hex({right.sql})))", "BLOB")
    for operand in (left, right):
        if operand.type not in ("VARCHAR", NULL_TYPE):
            message = f"The operator || needs STRING operands, not {ksql_type_name(operand.type)}."
            raise refusal_at(operand, message, "Convert each operand of || with CAST(value AS STRING).")
    if rules.keeps(FormerRule.NULL_CONCATENATION):
        return SqlExpression(f"CAST({left.sql} || {right.sql} AS VARCHAR)", "VARCHAR")
    node.meta["null_text"] = null_text = "null" if isinstance(node, exp.Add) else ""
    texts = (f"coalesce({side.sql}, 'null')" if null_text else side.sql for side in (left, right))
    return SqlExpression(f"concat({', '.join(texts)})", "VARCHAR")


def unscaled(value: SqlExpression) -> str:
    """Return the digits of a decimal or an integer as a HUGEINT."""
    return f"CAST(replace(CAST({value.sql} AS VARCHAR), '.', '') AS HUGEINT)"


def scaled(digits: str, scale: int) -> str:
    """Return the decimal whose digits are a HUGEINT."""
    unit = f" * CAST('0.{'1':0>{scale}}' AS {decimal_type(MAX_PRECISION, scale)})" if scale else ""
    return f"CAST({digits} AS DECIMAL(38,0)){unit}"


def _decimal_arithmetic(operator: str, left: SqlExpression, right: SqlExpression) -> SqlExpression:
    left_precision, left_scale = decimal_digits(left.type)
    right_precision, right_scale = decimal_digits(right.type)
    whole_digits = (left_precision - left_scale, right_precision - right_scale)
    scale = left_scale + right_scale if operator == "*" else max(left_scale, right_scale)
    whole = {"*": sum(whole_digits) + 1, "%": min(whole_digits)}.get(operator, max(whole_digits) + 1)
    if scale > MAX_PRECISION:
        message = f"The multiplication would give {scale} decimal places; the limit is {MAX_PRECISION}."
        hint = "CAST an operand of the multiplication to DOUBLE, or to a DECIMAL with fewer decimal places."
        raise refusal_at(left, message, hint)
    type_ = decimal_type(max(whole + scale, 1), scale)
    # DuckDB keeps the result of two short decimals within 18 digits, and fails on overflow.
    operand_digits = MAX_PRECISION if whole + scale > 18 or max(whole_digits) + scale > 18 else 18
    first = widened(left, decimal_type(operand_digits, left_scale if operator == "*" else scale))
    second = widened(right, decimal_type(operand_digits, right_scale if operator == "*" else scale))
    return SqlExpression(f"CAST({first.sql} {operator} {second.sql} AS {type_})", type_)


def _decimal_quotient(left: SqlExpression, right: SqlExpression) -> SqlExpression:
    """DuckDB divides decimals as DOUBLE. Dividing their digits as integers, with one more place to round, is exact."""
    left_precision, left_scale = decimal_digits(left.type)
    right_precision, right_scale = decimal_digits(right.type)
    whole = left_precision - left_scale + right_scale
    scale = max(_MIN_QUOTIENT_SCALE, min(left_scale + right_precision + 1, MAX_PRECISION - 1 - whole))
    type_ = decimal_type(whole + scale, scale)
    dividend, divisor = unscaled(left), unscaled(right)
    shift = scale + 1 + right_scale - left_scale
    if abs(shift) > MAX_PRECISION:
        raise refusal_at(right, "The divisor has too many decimal places.", "CAST the divisor to DOUBLE.")
    digits = f"{dividend} {'*' if shift >= 0 else '//'} CAST('{10 ** abs(shift)}' AS HUGEINT) // {divisor}"
    return SqlExpression(f"CAST({scaled(digits, scale + 1)} AS {type_})", type_)
