"""KSQL's spellings in a SELECT without EMIT, rewritten for DuckDB."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.services.sql.model.database import quote_name
from logctl.services.sql.model.ksql.script import Lexeme, lexemes

_TIME_COLUMNS: Final = ("ROWTIME", "WINDOWSTART", "WINDOWEND")
_COMPARISON_SYMBOLS: Final = ("<", ">", "=", "!")


def pull_query_text(text: str) -> str:
    """Rewrites three forms, and leaves all other text as it is:

    - a name in backticks, which DuckDB does not accept;
    - `->` before a name, which reads a field. DuckDB's `->` before a string, a number or parentheses reads JSON;
    - a time in quotes that is compared with ROWTIME, WINDOWSTART or WINDOWEND, which are milliseconds since 1970.
    """
    found = list(lexemes(text))
    words = [lexeme.text.upper() for lexeme in found]
    pieces, copied = [], 0
    for index, lexeme in enumerate(found):
        replacement = None
        if lexeme.kind == "backticks":
            replacement = quote_name(lexeme.text[1:-1].replace("``", "`"))
        elif lexeme.text == "->" and _reads_field(found, index):
            replacement = "."
        elif lexeme.text.startswith("'") and lexeme.kind == "string" and _is_time_operand(words, index):
            from logctl.services.sql.model.ksql.literals import (
                instant_ms,  # loads sqlglot, which other ad-hoc queries do without
            )

            time_ms = instant_ms(lexeme.text[1:-1])
            replacement = None if time_ms is None else f"({time_ms})"
        if replacement is not None:
            pieces += [text[copied : lexeme.start], replacement]
            copied = lexeme.end
    return "".join(pieces) + text[copied:]


def _reads_field(found: Sequence[Lexeme], index: int) -> bool:
    if not 0 < index < len(found) - 1:
        return False
    owner, field = found[index - 1], found[index + 1]
    is_name = field.kind in ("backticks", "quoted") or (field.kind == "word" and not field.text[0].isdigit())
    is_call = index + 2 < len(found) and found[index + 2].text == "("
    # In `x -> x + 1`, the arrow is a lambda function in DuckDB's older syntax.
    is_lambda = owner.text.upper() == field.text.upper() and owner.end < found[index].start
    return is_name and not is_call and not is_lambda


def _is_time_operand(words: Sequence[str], index: int) -> bool:
    def word(at: int) -> str:
        return words[at].strip('`"') if 0 <= at < len(words) else ""

    for step in (-1, 1):
        at = index + step
        while word(at) in _COMPARISON_SYMBOLS:
            at += step
        column = at + 2 if step == 1 and word(at + 1) == "." else at
        if at != index + step and word(column) in _TIME_COLUMNS:
            return True
    between = index - 3 if word(index - 1) == "AND" else index - 1
    return word(between) == "BETWEEN" and word(between - 1 - (word(between - 1) == "NOT")) in _TIME_COLUMNS
