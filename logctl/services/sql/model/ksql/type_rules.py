"""Column types as DuckDB's text: their parts, their names in KSQL, and the type that two types have in common."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Final

from logctl.services.sql.model.ksql.script import lexemes

NULL_TYPE: Final = '"NULL"'
"""The type of the literal NULL, until a cast or another operand gives it a type."""
INTEGER_TYPES: Final = ("INTEGER", "BIGINT")
TIME_TYPES: Final = ("DATE", "TIME", "TIMESTAMP")
MAX_PRECISION: Final = 38
SIMPLE_TYPES: Final = {
    "BOOLEAN": "BOOLEAN",
    "INT": "INTEGER",
    "INTEGER": "INTEGER",
    "BIGINT": "BIGINT",
    "DOUBLE": "DOUBLE",
    "STRING": "VARCHAR",
    "VARCHAR": "VARCHAR",
    "BYTES": "BLOB",
    "DATE": "DATE",
    "TIME": "TIME",
    "TIMESTAMP": "TIMESTAMP",
}
"""DuckDB's type for each of KSQL's types without parameters."""
_DECIMAL: Final = re.compile(r"DECIMAL\((\d+), ?(\d+)\)")


def decimal_type(precision: int, scale: int) -> str:
    return f"DECIMAL({min(precision, MAX_PRECISION)},{scale})"


def map_type(value_type: str) -> str:
    return f"MAP(VARCHAR, {value_type})"


def struct_type(fields: Iterable[tuple[str, str]]) -> str:
    return "STRUCT(" + ", ".join('"' + name.replace('"', '""') + f'" {type_}' for name, type_ in fields) + ")"


def family(type_: str) -> str:
    """ARRAY, MAP, STRUCT, DECIMAL, or the type itself."""
    return "ARRAY" if type_.endswith("[]") else type_.partition("(")[0]


def is_number(type_: str) -> bool:
    return family(type_) in (*INTEGER_TYPES, "DOUBLE", "DECIMAL")


def is_nested(type_: str) -> bool:
    return family(type_) in ("ARRAY", "MAP", "STRUCT")


def decimal_digits(type_: str) -> tuple[int, int]:
    """The precision and scale of a decimal type, or of the decimal type that holds an integer type."""
    if found := _DECIMAL.fullmatch(type_):
        return int(found[1]), int(found[2])
    return (10, 0) if type_ == "INTEGER" else (19, 0)


def element_type(type_: str) -> str:
    """The type of an array's elements or of a map's values."""
    return type_[:-2] if family(type_) == "ARRAY" else _parameters(type_)[1]


@lru_cache(maxsize=1024)
def struct_fields(type_: str) -> Mapping[str, str]:
    fields = {}
    for parameter in _parameters(type_):
        name = next(lexemes(parameter))
        unquoted = name.text[1:-1].replace('""', '"') if name.kind == "quoted" else name.text
        fields[unquoted] = parameter[name.end :].strip()
    return fields


def inner_types(type_: str) -> list[str]:
    """The type and every type inside it."""
    if not is_nested(type_):
        return [type_]
    parts = struct_fields(type_).values() if family(type_) == "STRUCT" else [element_type(type_)]
    return [type_, *(inner for part in parts for inner in inner_types(part))]


def ksql_type_name(type_: str) -> str:
    """The type as a KSQL statement writes it."""
    match family(type_):
        case "ARRAY":
            return f"ARRAY<{ksql_type_name(element_type(type_))}>"
        case "MAP":
            return f"MAP<STRING, {ksql_type_name(element_type(type_))}>"
        case "STRUCT":
            fields = (f"{ksql_name(name)} {ksql_type_name(part)}" for name, part in struct_fields(type_).items())
            return f"STRUCT<{', '.join(fields)}>"
    return {"VARCHAR": "STRING", "BLOB": "BYTES", NULL_TYPE: "NULL"}.get(type_, type_)


def ksql_name(name: str) -> str:
    """The name as a KSQL statement writes it."""
    return name if re.fullmatch(r"[A-Z_][A-Z0-9_]*", name) else "`" + name.replace("`", "``") + "`"


def common_type(first: str, second: str) -> str | None:
    """The narrowest type for the values of both types, or None."""
    if first == second or NULL_TYPE in (first, second):
        return second if first == NULL_TYPE else first
    if is_number(first) and is_number(second):
        return _common_number_type(first, second)
    if {first, second} == {"DATE", "TIMESTAMP"}:
        return "TIMESTAMP"
    if family(first) != family(second) or not is_nested(first):
        return None
    if family(first) == "STRUCT":
        ours, theirs = struct_fields(first), struct_fields(second)
        fields = {name: common_type(ours[name], theirs[name]) or "" for name in ours if name in theirs}
        return struct_type(fields.items()) if ours.keys() == theirs.keys() and all(fields.values()) else None
    element = common_type(element_type(first), element_type(second))
    return element and (f"{element}[]" if family(first) == "ARRAY" else map_type(element))


def _common_number_type(first: str, second: str) -> str:
    if "DOUBLE" in (first, second):
        return "DOUBLE"
    if first in INTEGER_TYPES and second in INTEGER_TYPES:
        return "BIGINT"
    digits = [decimal_digits(first), decimal_digits(second)]
    scale = max(scale for _, scale in digits)
    return decimal_type(max(precision - scale for precision, scale in digits) + scale, scale)


@lru_cache(maxsize=1024)
def _parameters(type_: str) -> tuple[str, ...]:
    """The texts between the commas of the outer parentheses."""
    parameters, depth, start = [], 0, 0
    for lexeme in lexemes(type_):
        if depth == 1 and lexeme.text in (",", ")"):
            parameters.append(type_[start : lexeme.start].strip())
        depth += (lexeme.text == "(") - (lexeme.text == ")")
        if depth == 1 and lexeme.text in ("(", ","):
            start = lexeme.end
    return tuple(parameters)
