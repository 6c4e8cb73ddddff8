"""Completion at the SQL prompt: keywords, the names of topics, streams and tables, and their columns."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from typing import Final, NamedTuple, Protocol

from logctl.services.sql.model.ksql.script import Lexeme, is_adhoc, lexemes

_STARTS: Final = (
    "SELECT", "WITH", "FROM", "SUMMARIZE", "CREATE", "INSERT", "SHOW", "DESCRIBE", "PRINT", "DROP", "TERMINATE",
    "PAUSE", "RESUME", "SET",
)  # fmt: skip
KEYWORDS: Final = (
    *_STARTS, "WHERE", "GROUP", "ORDER", "BY", "HAVING", "QUALIFY", "LIMIT", "DISTINCT", "AS", "AND", "OR", "NOT",
    "NULL", "IS", "IN", "LIKE", "BETWEEN", "CASE", "WHEN", "THEN", "ELSE", "END", "CAST", "JOIN", "LEFT", "FULL",
    "INNER", "ON", "USING", "UNION", "ALL", "ASC", "DESC", "OVER", "INTERVAL", "COUNT", "SUM", "AVG", "MIN", "MAX",
    "STREAM", "STREAMS", "TABLE", "TABLES", "QUERIES", "TOPICS", "EXTENDED", "INTO", "VALUES", "IF", "EXISTS", "DELETE",
    "TOPIC", "KEY", "PRIMARY", "PARTITION", "WINDOW", "TUMBLING", "HOPPING", "SESSION", "SIZE", "ADVANCE", "GRACE",
    "PERIOD", "RETENTION", "RETENTION_MS", "EXPLODE", "COLLECT_LIST", "COLLECT_SET", "COUNT_DISTINCT", "TOPK",
    "TOPKDISTINCT", "HISTOGRAM", "EARLIEST_BY_OFFSET", "LATEST_BY_OFFSET", "ASOF", "RIGHT",
    "WITHIN", "SECONDS", "MINUTES", "HOURS", "DAYS", "EMIT", "CHANGES", "FINAL", "KAFKA_TOPIC", "KEY_FORMAT",
    "VALUE_FORMAT", "PARTITIONS", "REPLICAS", "TIMESTAMP", "BOOLEAN", "INTEGER", "BIGINT", "DOUBLE", "DECIMAL",
    "VARCHAR", "SOURCE", "HEADER", "HEADERS", "WRAP_SINGLE_VALUE", "KEY_DELIMITER", "VALUE_DELIMITER", "KEY_SCHEMA_ID",
    "VALUE_SCHEMA_ID", "KEY_SCHEMA_FULL_NAME", "VALUE_SCHEMA_FULL_NAME", "KEY_PROTOBUF_NULLABLE_REPRESENTATION",
    "VALUE_PROTOBUF_NULLABLE_REPRESENTATION",
)  # fmt: skip
_BEFORE_RELATIONS: Final = frozenset({"FROM", "JOIN", "INTO", "DESCRIBE", "EXTENDED", "SUMMARIZE", "STREAM", "TABLE"})
_PLAIN_NAME: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_RESERVED: Final = frozenset({
    "SELECT", "WITH", "FROM", "WHERE", "GROUP", "ORDER", "BY", "HAVING", "QUALIFY", "LIMIT", "OFFSET", "DISTINCT", "AS",
    "AND", "OR", "NOT", "NULL", "IS", "IN", "LIKE", "CASE", "WHEN", "THEN", "ELSE", "END", "CAST", "JOIN", "LEFT",
    "RIGHT", "FULL", "INNER", "ON", "USING", "UNION", "ALL", "ASC", "DESC", "TABLE", "INTO", "WINDOW", "TO", "AT",
    "CHECK", "COLUMN", "DEFAULT", "FOR", "CREATE", "PRIMARY", "REFERENCES", "UNIQUE", "TRUE", "FALSE", "SHOW",
})  # fmt: skip
"""Words that are likely as names, and need quotes."""


class SqlNames(Protocol):
    """The names in a cluster; none if the cluster does not answer."""

    def topics(self) -> Sequence[str]: ...

    def relations(self) -> Sequence[tuple[str, str]]:
        """The declared streams and tables, each with its kind."""

    def columns(self, name: str) -> Sequence[tuple[str, str]]:
        """The columns of a stream, table or topic, each with its type."""


class SqlCompletion(NamedTuple):
    """`text` replaces the `replaced` characters before the cursor."""

    text: str
    replaced: int
    about: str


def completions(text: str, cursor: int, names: SqlNames) -> list[SqlCompletion]:
    statement = _statement_at(text, cursor)
    before = [lexeme for lexeme in statement if lexeme.start < cursor]
    typed = ""
    if before and before[-1].end >= cursor and before[-1].kind != "symbol":
        typed = text[before.pop().start : cursor]
    words = [lexeme.text.upper() for lexeme in before]
    if typed.startswith("'"):
        topics = names.topics() if words[-2:] == ["KAFKA_TOPIC", "="] else ()
        return [SqlCompletion(f"'{name}'", len(typed), "topic") for name in topics if name.startswith(typed[1:])]
    if typed.startswith("/*"):
        return []
    is_ksql = not is_adhoc(" ".join(lexeme.text for lexeme in statement))
    if not words:
        return list(_keywords(_STARTS, typed))
    if words[-1] in _BEFORE_RELATIONS or words[-2:] == ["LATEST", "("]:
        if words[-1] in ("STREAM", "TABLE") and words[0] == "CREATE":
            return []
        has_topics = not is_ksql or words[0] == "DESCRIBE"
        topics = [name for name in names.topics() if typed or not name.startswith("_")] if has_topics else []
        return list(_names([*names.relations(), *((name, "topic") for name in topics)], typed, is_ksql))
    columns = [column for relation in _relations_in(statement) for column in names.columns(relation)]
    keywords = _keywords(KEYWORDS, typed) if typed and words[-1] != "." else ()
    return [*_names(dict(columns).items(), typed, is_ksql), *keywords]


def _statement_at(text: str, cursor: int) -> list[Lexeme]:
    statement: list[Lexeme] = []
    for lexeme in lexemes(text):
        if lexeme.text != ";":
            statement.append(lexeme)
        elif lexeme.start < cursor:
            statement = []
        else:
            break
    return statement


def _relations_in(statement: Sequence[Lexeme]) -> list[str]:
    """The names behind FROM, JOIN and INTO, and inside latest()."""
    found = [
        second.text if second.kind == "word" else second.text[1:-1]
        for first, second in pairwise(lexeme for lexeme in statement if lexeme.text != "(")
        if first.text.upper() in ("FROM", "JOIN", "INTO", "LATEST") and second.kind not in ("symbol", "unclosed")
    ]
    return [name for name in dict.fromkeys(found) if name.upper() not in ("LATEST", "SELECT")]


def _keywords(keywords: Iterable[str], typed: str) -> Iterator[SqlCompletion]:
    for keyword in keywords:
        if keyword.startswith(typed.upper()):
            yield SqlCompletion(keyword.lower() if typed.islower() else keyword, len(typed), "")


def _names(known: Iterable[tuple[str, str]], typed: str, is_ksql: bool) -> Iterator[SqlCompletion]:
    """KSQL turns a name without backticks into upper case."""
    quote = "`" if is_ksql else '"'
    for name, about in known:
        if name.isprintable() and name.lower().startswith(typed.lstrip('"`').lower()):
            keeps_case = not is_ksql or name == name.upper() or about == "topic"
            is_plain = _PLAIN_NAME.fullmatch(name) and name.upper() not in _RESERVED and keeps_case
            yield SqlCompletion(name if is_plain else quote + name.replace(quote, quote * 2) + quote, len(typed), about)
