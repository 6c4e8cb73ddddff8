"""The functions that logctl adds to DuckDB's in an ad-hoc query, or hides."""

from __future__ import annotations

from typing import Final

from logctl.services.sql.model.ksql.script import lexemes

_SESSION_NAMES: Final = ("user", "current_user", "session_user", "current_role", "current_catalog", "current_schema")
"""DuckDB reads such a name as a call without arguments if no table has the column."""
_ESCAPED: Final = r"'([ -\[\]-~]|\\x[0-9A-F]{2})*\\x[0-9A-F]{2}([ -\[\]-~]|\\x[0-9A-F]{2})*'"
_BYTES: Final = f"if(regexp_full_match(text, {_ESCAPED}), TRY_CAST(text AS BLOB), encode(text))"
_MACROS: Final = {
    "kafka_integer": (
        f"(text) AS CASE octet_length({_BYTES}) WHEN 4 THEN CAST(CAST({_BYTES} AS BIT) AS INTEGER) "
        f"WHEN 8 THEN CAST(CAST({_BYTES} AS BIT) AS BIGINT) END"
    ),
    **dict.fromkeys(_SESSION_NAMES, "(no_such_column) AS NULL"),
}


def function_definitions(select: str) -> list[str]:
    """Return the statements that define the functions whose names occur in the SELECT."""
    words = {lexeme.text.strip('"').lower() for lexeme in lexemes(select)}
    return [f'CREATE TEMP MACRO "{name}"{body}' for name, body in _MACROS.items() if name in words]
