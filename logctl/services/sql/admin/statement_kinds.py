"""Classifies a statement for the front ends before it is parsed. No heavy imports."""

from __future__ import annotations

from typing import Final

from logctl.common.errors import UsageError
from logctl.services.sql.model.ksql.script import lexemes, split_statements

_WRITING_WORDS: Final = frozenset({"CREATE", "INSERT", "DROP", "TERMINATE", "PAUSE", "RESUME"})
_SETTING_WORDS: Final = frozenset({"SET", "UNSET"})


def single_statement(text: str) -> str:
    """The statement without its semicolon. Raises UsageError for a script, and for SET, which needs a script."""
    statements = split_statements(text)
    if len(statements) != 1:
        raise UsageError(
            f"expected one SQL statement, but found {len(statements)}",
            "to run several SQL statements, put them in a file and run `logctl sql -f FILE`",
        )
    if _first_word(statements[0].text) in _SETTING_WORDS:
        raise UsageError("SET and UNSET work only in `logctl sql` or in a script, where they apply to later statements")
    return statements[0].text


def writes(statement: str) -> bool:
    return _first_word(statement) in _WRITING_WORDS


def _first_word(statement: str) -> str:
    return next(lexemes(statement)).text.upper()
