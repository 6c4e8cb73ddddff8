"""KSQL's spellings in a SELECT without EMIT, rewritten for DuckDB."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from itertools import islice
from typing import Final

from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.database import quote_name, quote_text
from logctl.services.sql.model.ksql.script import Lexeme, lexemes

KSQL_CALL: Final = "KSQL_EXPRESSION"
"""Stands for an expression that DuckDB cannot parse. The arguments are the expression's text and its columns."""
_KSQL_SYNTAX: Final = {
    **dict.fromkeys(("MAP", "STRUCT"), re.compile(" : = ")),
    **dict.fromkeys(("TRANSFORM", "FILTER", "REDUCE"), re.compile(" = > ")),
    "CAST": re.compile(r" AS (ARRAY|MAP|STRUCT) < "),
}
"""By the word before a parenthesis: what only KSQL has directly inside the parentheses."""


def in_duckdb_spelling(text: str, declared: Callable[[str], SqlRelation | None]) -> str:
    """KSQL's spellings count in an ad-hoc query that names a stream or table. Backticks count in any ad-hoc query."""
    rewritten = pull_query_text(text)
    if rewritten == text:
        return text
    words = ["", "", *(lexeme.text.lower() for lexeme in lexemes(text)), ""]
    is_ksql = any(
        lexeme.kind == "backticks"
        or (
            lexeme.kind in ("word", "quoted")
            and words[index - 2 : index] not in (["topic", "("], ["latest", "("])
            and words[index + 1] != "."
            and declared(lexeme.text.strip('"'))
        )
        for index, lexeme in enumerate(lexemes(text), 2)
    )
    return rewritten if is_ksql else text


def pull_query_text(text: str) -> str:
    """Rewrites three forms, and leaves all other text as it is. Raises UsageError.

    - a name in backticks, which DuckDB does not accept;
    - `->` before a name or `*`, which reads fields. DuckDB's `->` before a string, a number or parentheses reads JSON;
    - KSQL's constructors, casts to nested types and lambda functions, which become a `KSQL_CALL`.
    """
    found = list(lexemes(text))
    pieces, copied = [], 0
    for index, lexeme in enumerate(found):
        end = lexeme.end
        if lexeme.start < copied:
            continue
        if lexeme.kind == "backticks":
            replacement = quote_name(lexeme.text[1:-1].replace("``", "`"))
        elif lexeme.text == "->" and _reads_field(found, index):
            replacement = "."
        elif closing := _end_of_ksql_syntax(found, index):
            replacement, end = _ksql_call(text, lexeme.start, closing.end), closing.end
        else:
            continue
        pieces += [text[copied : lexeme.start], replacement]
        copied = end
    return "".join(pieces) + text[copied:]


def _end_of_ksql_syntax(found: Sequence[Lexeme], index: int) -> Lexeme | None:
    """Return the closing parenthesis if a call that only KSQL can parse begins at the index."""
    pattern = _KSQL_SYNTAX.get(found[index].text.upper())
    if pattern is None or [lexeme.text for lexeme in found[index + 1 : index + 2]] != ["("]:
        return None
    depth = 0
    words: list[str] = []
    for lexeme in islice(found, index + 1, None):
        depth += (lexeme.text == "(") - (lexeme.text == ")")
        if depth == 0:
            return lexeme if pattern.search(" ".join(words)) else None
        if depth == 1:
            words.append(lexeme.text.upper() if lexeme.kind in ("word", "symbol") else "_")
    return None


def _ksql_call(text: str, start: int, end: int) -> str:
    from sqlglot import exp  # other ad-hoc queries do without sqlglot

    from logctl.services.sql.model.ksql.expression_parser import ExpressionParser

    padded = re.sub(".", " ", text[:start]) + text[start:end]  # for the line and column of a refusal
    columns = ExpressionParser(padded).expect_expression().find_all(exp.Column)
    names = dict.fromkeys(".".join(map(quote_name, filter(None, (column.table, column.name)))) for column in columns)
    return f"{KSQL_CALL}({', '.join([quote_text(text[start:end]), *names])})"


def _reads_field(found: Sequence[Lexeme], index: int) -> bool:
    if not 0 < index < len(found) - 1:
        return False
    owner, field = found[index - 1], found[index + 1]
    if field.text == "*":
        return True
    is_name = field.kind in ("backticks", "quoted") or (field.kind == "word" and not field.text[0].isdigit())
    is_call = index + 2 < len(found) and found[index + 2].text == "("
    # In `x -> x + 1`, the arrow is a lambda function in DuckDB's older syntax.
    is_lambda = owner.text.upper() == field.text.upper() and owner.end < found[index].start
    return is_name and not is_call and not is_lambda
