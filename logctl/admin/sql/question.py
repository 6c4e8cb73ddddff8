"""Answers a SELECT over topics."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory

import duckdb

from logctl.admin.contexts.session import Session
from logctl.admin.sql.answer import SqlAnswer, SqlOptions
from logctl.admin.sql.masking import chunk_masker
from logctl.client.chunk_reader import ChunkReader
from logctl.client.positions import ranges
from logctl.errors import UsageError
from logctl.sql.arrow import ChunkTable
from logctl.sql.continuous.plan import SqlColumn, SqlRelation
from logctl.sql.database import open_database, quote_name, quote_text


def ask(
    session: Session, text: str, options: SqlOptions, declared: Callable[[str], SqlRelation | None] = lambda name: None
) -> SqlAnswer:
    """Returns when the topics have been read. `declared` gets each name in FROM as it was written."""
    with TemporaryDirectory() as folder, open_database(Path(folder)) as database:
        for entry in session.cluster.refresh(session.deadline, None).topics:
            if re.search(rf"\b{re.escape(entry.name)}\b", text):
                _load(session, options, database, entry.name, len(entry.partitions))
        try:
            result = database.execute(text)
        except duckdb.Error as error:
            raise UsageError(str(error)) from None
        return SqlAnswer([SqlColumn(name, str(kind)) for name, kind, *_ in result.description], [result.fetchall()])


def columns_of(session: Session, topic: str, options: SqlOptions) -> tuple[SqlColumn, ...]:
    """The columns that a sample of the topic shows."""
    return ask(session, f"FROM {quote_name(topic)} LIMIT 0", options).columns


def _load(session: Session, options: SqlOptions, database: duckdb.DuckDBPyConnection, topic: str, count: int) -> None:
    spans = ranges(session.cluster, [(topic, number) for number in range(count)], True, session.deadline)
    reader, chunks = ChunkReader(session.cluster, spans), []
    masked = chunk_masker(session, options) or (lambda chunk: chunk)
    while not reader.is_finished:
        chunks += [masked(chunk) for _, chunk in reader.poll(1.0)]
    raw = f"records of {topic}"
    database.register(raw, ChunkTable(chunks))
    document = "try(decode(_value)::JSON)"
    [(shape,)] = database.execute(f"SELECT json_group_structure({document}) FROM {quote_name(raw)}").fetchall()
    fields = f"unnest(json_transform({document}, {quote_text(shape)})), " if (shape or "").startswith('{"') else ""
    database.execute(
        f"CREATE VIEW {quote_name(topic)} AS SELECT {fields}_partition, _offset, "
        f"epoch_ms(_timestamp_ms) AS _timestamp, try(decode(_key)) AS _key, try(decode(_value)) AS _value "
        f"FROM {quote_name(raw)}"
    )
