"""Numbers and times that a statement writes out."""

from __future__ import annotations

import math
import re
from datetime import UTC, date, datetime, time, timedelta
from typing import Final

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.ksql.refusals import refusal
from logctl.services.sql.model.ksql.type_rules import MAX_PRECISION, decimal_type

_EXAMPLES: Final = {"DATE": "2024-03-01", "TIME": "08:30:00", "TIMESTAMP": "2024-03-01T08:30:00.000+01:00"}


def number_literal(text: str, node: exp.Expr, *, counts_zero: bool = True) -> SqlExpression:
    """Whole numbers are INTEGER or BIGINT, numbers with a point DECIMAL, and numbers with an exponent DOUBLE.

    `counts_zero`: whether the precision of 0.5 includes the digit before the point."""
    if "E" in text:
        if math.isinf(float(text)):
            raise refusal(node, f"The number {text[:50]} is too large for DOUBLE.")
        return SqlExpression(f"CAST('{text}' AS DOUBLE)", "DOUBLE")
    whole, point, fraction = text.lstrip("-").partition(".")
    digits = max(len(whole.lstrip("0")) + len(fraction), 1)
    if digits > MAX_PRECISION:
        hint = f"Write a number of more than {MAX_PRECISION} digits as a DOUBLE with an exponent, such as 1.5E40."
        raise refusal(node, f"A numeric literal can have at most {MAX_PRECISION} digits.", hint)
    type_ = decimal_type(max(digits, len(fraction) + counts_zero), len(fraction))
    if not point:
        value = int(whole.lstrip("0") or "0") * (-1 if text.startswith("-") else 1)
        if -(2**31) < value < 2**31:
            return SqlExpression(f"({value})" if value < 0 else str(value), "INTEGER")
        type_ = "INTEGER" if value == -(2**31) else "BIGINT" if -(2**63) <= value < 2**63 else type_
    return SqlExpression(f"CAST('{text}' AS {type_})", type_)


def _whole_date(text: str) -> str:
    return (text + "-01-01")[:10] if re.fullmatch(r"[0-9]{4}(-[0-9]{2})?", text) else text


def instant_ms(text: str) -> int | None:
    """An ISO 8601 time, from `2024` to `2024-03-01T08:30:00.000+01:00`. Without an offset it is UTC."""
    try:
        moment = datetime.fromisoformat(_whole_date(text))
    except ValueError:
        return None
    if moment.microsecond % 1000:
        return None
    since_1970 = moment.replace(tzinfo=moment.tzinfo or UTC) - datetime(1970, 1, 1, tzinfo=UTC)
    return since_1970 // timedelta(milliseconds=1)


def time_literal(text: str, type_: str, node: exp.Expr) -> SqlExpression:
    """A string where a DATE, TIME or TIMESTAMP is expected. As a BIGINT, the time is in milliseconds since 1970."""
    try:
        if type_ == "DATE":
            return SqlExpression(f"DATE '{date.fromisoformat(_whole_date(text))}'", type_)
        if type_ == "TIME" and time.fromisoformat(text).tzinfo is None:
            return SqlExpression(f"TIME '{time.fromisoformat(text)}'", type_)
    except ValueError:
        pass
    if type_ in ("BIGINT", "TIMESTAMP") and (time_ms := instant_ms(text)) is not None:
        number = f"CAST({time_ms} AS BIGINT)"
        return SqlExpression(number if type_ == "BIGINT" else f"epoch_ms({number})", type_)
    kind = "TIMESTAMP" if type_ == "BIGINT" else type_
    raise refusal(node, f"{text[:50]!r} is not a {kind}.", f"Write a {kind} like '{_EXAMPLES[kind]}'.")
