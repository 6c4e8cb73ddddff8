"""DuckDB's errors as errors for the operator."""

from __future__ import annotations

import re
from collections.abc import Sequence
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


def adhoc_failure(error: Exception, remarks: Sequence[str] = ()) -> LogctlError:
    """`remarks`: about the types of fields, which may explain the error."""
    text = str(error)
    if isinstance(error, duckdb.OutOfMemoryException) or DuckDbFault.OUT_OF_MEMORY.found_in(error):
        return OperationFailed(
            "the query needs more memory than its limit, or more temporary disk space than is free",
            "raise the query's memory limit with --memory, or select fewer columns and rows",
        )
    if isinstance(error, duckdb.PermissionException):
        return UsageError(
            f"a query may read only files given with --allow-file: {_sentence(text).partition(' - ')[0]}",
            "to let the query read a file, name the file with --allow-file",
        )
    if (unknown := DuckDbFault.UNKNOWN_FUNCTION.found_in(error)) and _is_ksql_function(name := unknown["name"].upper()):
        return UsageError(
            f"{name} is a KSQL function, but a SELECT without EMIT runs in DuckDB and accepts only DuckDB's functions",
            f"replace {name} with a DuckDB function, such as strftime(epoch_ms(ROWTIME), '%H:%M') for a time as text; "
            "or, to use KSQL's functions, add EMIT CHANGES to a SELECT from a declared stream or table",
        )
    if (column := DuckDbFault.UNKNOWN_COLUMN.found_in(error)) and column["hidden"]:
        return UsageError(f'Referenced column "{column["hidden"]}" not found in FROM clause!', "; ".join(remarks))
    if isinstance(error, _MISTAKES):
        if _TYPOGRAPHIC_QUOTE.search(_sentence(text)):
            remarks = ["SQL does not take typographic quotes: write 'text' and \"name\"", *remarks]
        return UsageError(_sentence(text), "; ".join(remarks))
    return OperationFailed(f"the query failed: {_sentence(text)}", "; ".join(remarks))


def quoting_hints(database: duckdb.DuckDBPyConnection, select: str) -> list[str]:
    """Return hints for the names after FROM and JOIN that SQL takes only in quotes."""
    [(reserved,)] = database.execute(_RESERVED_WORDS).fetchall()
    starts = [after.start for token, after in pairwise(lexemes(select)) if token.text.upper() in ("FROM", "JOIN")]
    names = [name[0] for start in starts if (name := _TOPIC_NAME.match(select, start))]
    return [
        f'write the name of a topic in double quotes: "{name}"'
        for name in dict.fromkeys(names)
        if "-" in name or any(part[:1].isdigit() for part in name.split(".")) or name.lower() in reserved
    ]


def _is_ksql_function(name: str) -> bool:
    from logctl.services.sql.model.ksql.functions import AGGREGATES, FUNCTIONS

    return name in FUNCTIONS or name in AGGREGATES


def _sentence(text: str) -> str:
    """On one line, without the error's class, the list of all overloads, and the excerpt of the rewritten query."""
    text = re.split(r"\n\s*(?:LINE \d+:|Candidate functions:|Candidate bindings:)", text)[0]
    text = re.sub(r"^[A-Z][A-Za-z ]* Error: ", "", text)
    return "; ".join(filter(None, map(str.strip, text.splitlines())))[:_LONGEST_MESSAGE]
