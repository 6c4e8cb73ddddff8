"""DuckDB's errors as errors for the operator."""

from __future__ import annotations

import re
from collections.abc import Sequence
from contextlib import suppress
from itertools import pairwise
from typing import Final

import duckdb

from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.services.sql.model.duckdb_faults import DuckDbFault
from logctl.services.sql.model.ksql.script import lexemes

_MISTAKES: Final = (duckdb.ProgrammingError, duckdb.NotSupportedError)
_TYPOGRAPHIC_QUOTE: Final = re.compile("[\u2018-\u201f]")
_LONGEST_MESSAGE: Final = 600
_TOPIC_NAME: Final = re.compile(r"(?a)(?=[\w.-]*[A-Za-z])\w(?:[\w.]|-(?!-))*+(?!\s*\()")
_RESERVED_WORDS: Final = "SELECT list(keyword_name) FROM duckdb_keywords() WHERE keyword_category = 'reserved'"
_NO_COLUMN_NAMES: Final = (
    "SELECT list(keyword_name) FROM duckdb_keywords() WHERE keyword_category IN ('reserved', 'type_function')"
)
_BEFORE_A_COLUMN: Final = frozenset(("(", ",", "SELECT", "DISTINCT", "WHERE", "BY", "AND", "OR", "ON"))


def adhoc_failure(error: Exception, remarks: Sequence[str] = ()) -> LogctlError:
    """`remarks`: about the types of fields, which may explain the error."""
    if isinstance(error, duckdb.OutOfMemoryException) or DuckDbFault.OUT_OF_MEMORY.found_in(error):
        return OperationFailed(
            "the query needs more memory than its limit, or more temporary disk space than is free",
            "raise the query's memory limit with --memory, or select fewer columns and rows",
        )
    if isinstance(error, duckdb.PermissionException):
        return UsageError(
            f"a query may read only files given with --allow-file: {failure_sentence(error).partition(' - ')[0]}",
            "to let the query read a file, name the file with --allow-file",
        )
    if (unknown := DuckDbFault.UNKNOWN_FUNCTION.found_in(error)) and (refusal := _of_ksql(unknown["name"].upper())):
        return refusal
    if (column := DuckDbFault.UNKNOWN_COLUMN.found_in(error)) and column["hidden"]:
        return UsageError(f'Referenced column "{column["hidden"]}" not found in FROM clause!', "; ".join(remarks))
    if isinstance(error, _MISTAKES):
        if _TYPOGRAPHIC_QUOTE.search(failure_sentence(error)):
            remarks = ["SQL does not take typographic quotes: write 'text' and \"name\"", *remarks]
        return UsageError(failure_sentence(error), "; ".join(remarks))
    return OperationFailed(f"the query failed: {failure_sentence(error)}", "; ".join(remarks))


def quoting_hints(database: duckdb.DuckDBPyConnection, select: str) -> list[str]:
    """Return hints for the names of topics and columns that SQL takes only in quotes."""
    return _topic_hints(database, select) or _column_hints(database, select)


def _column_hints(database: duckdb.DuckDBPyConnection, select: str) -> list[str]:
    """Return a hint for each keyword that stands in a column's place, if the query parses with the word in quotes."""
    [(keywords,)] = database.execute(_NO_COLUMN_NAMES).fetchall()
    starts: dict[str, list[int]] = {}
    for before, token in pairwise(lexemes(select)):
        if before.text.upper() in _BEFORE_A_COLUMN and token.text.lower() in keywords:
            starts.setdefault(token.text, []).append(token.start)
    hints = []
    for word, places in starts.items():
        cuts = zip([0, *(start + len(word) for start in places)], [*places, len(select)], strict=True)
        with suppress(duckdb.Error):
            database.extract_statements(f'"{word}"'.join(select[start:end] for start, end in cuts))
            hints.append(f'{word} is a keyword of SQL; write a column of that name in double quotes: "{word}"')
    return hints


def _topic_hints(database: duckdb.DuckDBPyConnection, select: str) -> list[str]:
    [(reserved,)] = database.execute(_RESERVED_WORDS).fetchall()
    starts = [after.start for token, after in pairwise(lexemes(select)) if token.text.upper() in ("FROM", "JOIN")]
    names = [name[0] for start in starts if (name := _TOPIC_NAME.match(select, start))]
    return [
        f'write the name of a topic in double quotes: "{name}"'
        for name in dict.fromkeys(names)
        if "-" in name or any(part[:1].isdigit() for part in name.split(".")) or name.lower() in reserved
    ]


def _of_ksql(name: str) -> UsageError | None:
    """Return the refusal of a function that only KSQL has."""
    from logctl.services.sql.model.ksql.aggregate_functions import AGGREGATE_FORMS
    from logctl.services.sql.model.ksql.functions import FUNCTIONS
    from logctl.services.sql.model.ksql.pull_text import KSQL_CALL

    if name in AGGREGATE_FORMS:
        return UsageError(
            f"{name} is a KSQL aggregate, but a SELECT without EMIT has DuckDB's aggregates",
            "use count(DISTINCT x), list(x), max(x, n) or arg_max(x, ROWOFFSET); or add GROUP BY and EMIT CHANGES",
        )
    if name not in FUNCTIONS and name != KSQL_CALL:
        return None
    subject = "the query has KSQL's syntax" if name == KSQL_CALL else f"{name} is a KSQL function"
    return UsageError(
        f"{subject}, but a query of topics alone has only DuckDB's SQL",
        "declare a stream over the topic with CREATE STREAM, or use DuckDB's functions, such as "
        "strftime(_timestamp, '%H:%M') for a time as text",
    )


def failure_sentence(error: Exception) -> str:
    """On one line, without the error's class, the list of all overloads, and the excerpt of the rewritten query."""
    text = re.split(r"\n\s*(?:LINE \d+:|Candidate functions:|Candidate bindings:)", str(error))[0]
    text = re.sub(r"^[A-Z][A-Za-z ]* Error: ", "", text)
    return "; ".join(filter(None, map(str.strip, text.splitlines())))[:_LONGEST_MESSAGE]
