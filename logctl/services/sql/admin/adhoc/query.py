"""Runs an ad-hoc query: a SELECT in DuckDB's SQL over topics, declared streams and tables, and named files.

Theory of operation. Each name in FROM becomes a view over a stream of typed rows, which is fetched while DuckDB runs.
The result goes into a table, which spills to disk, and is handed out only when it is complete. So an attempt can be
repeated without a trace: that happens when a record does not fit the columns that the sample gave. All attempts read
up to the same end offsets. In a query that reads a stream or table, expressions have KSQL's meaning.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import duckdb

from logctl.admin.contexts.session import Session
from logctl.client.consuming.read_errors import OffsetsGone
from logctl.common.errors import AccessDenied, NotFound, OperationFailed, UsageError
from logctl.common.system.files import replace_file
from logctl.common.system.fsync import fsync
from logctl.services.sql.admin.adhoc.declared_names import DeclaredNames
from logctl.services.sql.admin.adhoc.pull_attempts import ROW_FAILURES, PullAttempts, with_common_conditions
from logctl.services.sql.admin.adhoc.reads import AdhocReads
from logctl.services.sql.admin.adhoc.topic_source import AdhocSource, ColumnsChanged, TopicSource
from logctl.services.sql.admin.answer import SqlAnswer, SqlOptions, SqlRow
from logctl.services.sql.model.adhoc.added_functions import function_definitions
from logctl.services.sql.model.adhoc.failures import adhoc_failure, quoting_hints
from logctl.services.sql.model.adhoc.pushdown import ReadBounds
from logctl.services.sql.model.adhoc.streamed_query import run_streamed
from logctl.services.sql.model.adhoc.syntax import AdhocSyntax, TableReference
from logctl.services.sql.model.adhoc.time_offsets import with_offsets
from logctl.services.sql.model.adhoc.topic_fields import RECORD_COLUMNS, TopicFields
from logctl.services.sql.model.continuous.plan import SqlColumn, SqlRelation
from logctl.services.sql.model.database import open_database, quote_name, quote_text
from logctl.services.sql.model.duckdb_faults import DuckDbFault
from logctl.services.sql.model.ksql.pull_text import in_duckdb_spelling

_RESULT: Final = quote_name("the result")
_PLAIN_RESULT: Final = quote_name("the result for plain topics")
_BATCH_ROWS: Final = 2048
_THREAD_BYTES: Final = 128 << 20
"""Of the memory limit, for each of DuckDB's threads: with less, sorts and joins fail instead of spilling."""
_MOST_DELETIONS: Final = 3
_PYTHON_TYPES: Final = {
    "TIMESTAMP WITH TIME ZONE": "TIMESTAMP",
    "TIMESTAMPTZ_NS": "VARCHAR",
    "TIMESTAMP_NS": "VARCHAR",
    "TIME_NS": "VARCHAR",
    "INTERVAL": "VARCHAR",
}
"""Python's types have no months and no nanoseconds, and DuckDB needs another package for time zones."""
_PARQUET_TYPES: Final = {"HUGEINT": "DECIMAL(38,0)", "UHUGEINT": "DECIMAL(38,0)", "INTERVAL": "VARCHAR"}
"""DuckDB would write these integers as doubles. Parquet's intervals have no microseconds and no sign."""


def ask(session: Session, text: str, options: SqlOptions, declared: DeclaredNames | None = None) -> SqlAnswer:
    """Returns when the topics have been read. Without `declared`, each name in FROM is a topic.

    Raises UsageError for a mistake in the query, OperationFailed, Cancelled, and the errors of the cluster."""
    written, text = text, in_duckdb_spelling(text, declared.find) if declared else text
    with ExitStack() as resources:
        reads = AdhocReads(session, options)
        partial_file = _partial_file(options.parquet_file, resources)
        database = _open(options, partial_file, resources)
        sources: dict[int, AdhocSource] = {}
        try:
            syntax = AdhocSyntax(database, text)
            sources = _sources(reads, database, syntax, declared)
            pull = _compute(reads, database, syntax, sources)
            if pull and declared and (hidden := _hidden_topics(reads, syntax, declared)):
                _compare_with_topics(reads, database, written, hidden, _ksql_differences(pull, sources))
            topics = [source for source in sources.values() if isinstance(source, TopicSource)]
            reads.notices |= dict.fromkeys(notice for topic in topics for notice in topic.order_notices(syntax))
            notices = [*reads.notices, *_notices(sources)]
            if partial_file is not None:
                notices.append(_write_parquet(reads, database, partial_file))
                return SqlAnswer(_columns(database, f"FROM {_RESULT}"), (), notices)
            columns = _columns(database, _result_select(database, _PYTHON_TYPES))
        except duckdb.ParserException as error:
            raise adhoc_failure(error, quoting_hints(database, text)) from None
        except duckdb.Error as error:
            is_unknown = DuckDbFault.UNKNOWN_COLUMN.found_in(error)
            hints = [source.column_list() for source in sources.values()] if is_unknown else _notices(sources)
            raise adhoc_failure(error, list(dict.fromkeys([*hints, *(reads.notices if is_unknown else ())]))) from None
        return SqlAnswer(columns, _batches(database), notices, on_close=resources.pop_all().close)


def columns_of(session: Session, topic: str, options: SqlOptions) -> tuple[SqlColumn, ...]:
    """The fields that a sample of the topic shows, and the columns that every topic has."""
    with ExitStack() as resources:
        reads = AdhocReads(session, options)
        fields = TopicFields(reads.find_topic(topic), (), needs_all=False)
        source = TopicSource(reads, _open(options, None, resources), TableReference(topic, "", 0), fields)
        source.sample(reads.spans(fields.topic, ReadBounds()))
    inferred = [SqlColumn(column.name, column.type) for column in fields.all_columns()]
    return (*inferred, *(SqlColumn(name, column_type) for name, column_type in RECORD_COLUMNS.items()))


def _open(options: SqlOptions, partial_file: Path | None, resources: ExitStack) -> duckdb.DuckDBPyConnection:
    try:
        folder = resources.enter_context(TemporaryDirectory(prefix="logctl-sql-"))
    except OSError as error:
        message = f"cannot create a temporary folder for the query: {error}"
        raise OperationFailed(message, "set TMPDIR to a writable folder") from None
    database = open_database(
        Path(folder),
        memory_bytes=options.memory_bytes,
        allowed_paths=[*options.allowed_files, *([] if partial_file is None else [str(partial_file)])],
        threads=max(1, min(os.cpu_count() or 1, options.memory_bytes // _THREAD_BYTES)),
    )
    return resources.enter_context(database)


def _sources(
    reads: AdhocReads, database: duckdb.DuckDBPyConnection, syntax: AdhocSyntax, declared: DeclaredNames | None
) -> dict[int, AdhocSource]:
    """By `TableReference.start`. Files are left to DuckDB."""
    sources: dict[int, AdhocSource] = {}
    fields: dict[str, TopicFields] = {}
    named = (table for table in syntax.tables if table.function in ("", "declared") and not syntax.is_string(table))
    relations = {table.start: declared.find_input(table.name) for table in named} if declared else {}
    for table in syntax.tables:
        if syntax.is_string(table) and not table.function:
            if not {table.name, os.path.abspath(table.name)} & set(reads.options.allowed_files):
                raise UsageError(
                    f"a query may read only files given with --allow-file, and {table.name!r} was not given",
                    "to query a file, name it with --allow-file; to query a topic, write its name in double quotes",
                )
            continue
        table = with_common_conditions(table) if any(relations.values()) else table
        if declared and (relation := relations.get(table.start)) is not None:
            from logctl.services.sql.admin.adhoc.declared_source import DeclaredSource

            hashed_partitions = declared.hashed_partitions(relation)
            sources[table.start] = DeclaredSource(reads, database.cursor(), table, relation, syntax, hashed_partitions)
            continue
        if table.function == "declared":
            raise NotFound(f"no stream or table {table.name} was found", "SHOW STREAMS and SHOW TABLES list them")
        topic = reads.find_topic(table.name)
        shared = fields.setdefault(topic, TopicFields(topic, syntax.names, syntax.needs_all_columns))
        sources[table.start] = TopicSource(reads, database.cursor(), table, shared)
    return sources


def _compute(
    reads: AdhocReads,
    database: duckdb.DuckDBPyConnection,
    syntax: AdhocSyntax,
    sources: dict[int, AdhocSource],
    into: str = _RESULT,
) -> PullAttempts | None:
    """Fill the result table. Each repetition follows a wider type or a new column, so the attempts come to an end."""
    deletions, is_topic = 0, [isinstance(source, TopicSource) for source in sources.values()]
    pull = None if all(is_topic) else PullAttempts(is_strict=reads.options.strict, has_topics=any(is_topic))
    while True:
        try:
            try:
                _attempt(reads, database.cursor(), syntax, sources, pull, into)
                return pull
            except (duckdb.BinderException, UsageError) as error:  # KSQL too refuses a field of undecided type
                only_undecided = not DuckDbFault.UNKNOWN_COLUMN.found_in(error)
                if not any(source.search_fields(only_undecided=only_undecided) for source in sources.values()):
                    raise
        except ColumnsChanged:
            pass
        except ROW_FAILURES as error:
            if pull is None or not pull.tolerates(error):
                raise
        except OffsetsGone as gone:
            deletions += 1
            if deletions > _MOST_DELETIONS or reads.options.strict:
                raise
            reads.skip_deleted(gone)


def _attempt(
    reads: AdhocReads,
    connection: duckdb.DuckDBPyConnection,
    syntax: AdhocSyntax,
    sources: dict[int, AdhocSource],
    pull: PullAttempts | None,
    into: str,
) -> None:
    with closing(connection):
        connection.execute("BEGIN")
        for source in sources.values():
            source.prepare(connection)
        plans = {start: source.plan(f"rows {start}") for start, source in sources.items()}
        reads.offsets_read, reads.offsets_total = 0, sum(plan.offsets for plan in plans.values())
        query = syntax.with_views({start: f"table {start}" for start in plans})
        definitions = [f'CREATE TEMP VIEW "table {start}" AS {plan.select}' for start, plan in plans.items()]

        def statements() -> Iterator[str]:
            yield from (*definitions, *function_definitions(query))
            select = pull.translated(connection, query) if pull else query
            select, notices = with_offsets(connection, select, is_pull=pull is not None)
            yield from (f"CREATE TABLE {into} AS FROM (\n{select}\n)", "COMMIT")
            reads.notices |= dict.fromkeys([*notices, *(pull.notices if pull else ())])

        feeds = {f"rows {start}": plan.feed for start, plan in plans.items()}
        run_streamed(connection, statements(), feeds, reads.turn)
        reads.turn()


def _notices(sources: dict[int, AdhocSource]) -> list[str]:
    return list(dict.fromkeys(notice for source in sources.values() for notice in source.notices()))


# ---- hidden topics ---------------------------------------------------------------------------------------------------


def _hidden_topics(reads: AdhocReads, syntax: AdhocSyntax, declared: DeclaredNames) -> dict[str, SqlRelation]:
    """Return the relations by the topics that they hide; none if the statement cannot be about topics alone."""
    hidden = {}
    for table in syntax.tables:
        if table.function == "declared":
            return {}
        if not (table.function or syntax.is_string(table)) and (relation := declared.find(table.name)):
            try:
                topic = reads.find_topic(table.name)
            except OperationFailed, UsageError, AccessDenied:
                return {}
            if topic == relation.topic and declared.is_result(relation):
                return {}
            hidden[topic] = relation
    return hidden


def _ksql_differences(pull: PullAttempts, sources: dict[int, AdhocSource]) -> list[str]:
    """Return the rules of KSQL that may have affected the result."""
    from logctl.services.sql.admin.adhoc.declared_source import DeclaredSource

    scanned = [source for source in sources.values() if isinstance(source, DeclaredSource)]
    reasons = [f"KSQL's meaning holds for {', '.join(pull.ksql_names)}"] if pull.ksql_names else []
    if pull.replaces_nulls and (len(sources) > 1 or any(source.has_nulls for source in scanned)):
        reasons.append("in KSQL, a comparison with NULL is false, and a group's sum or average of no values is 0")
    if any(source.has_tombstones for source in scanned):
        reasons.append("tombstones are left out")
    return reasons


def _compare_with_topics(
    reads: AdhocReads,
    database: duckdb.DuckDBPyConnection,
    text: str,
    hidden: dict[str, SqlRelation],
    reasons: list[str],
) -> None:
    """Add a notice if the statement has another answer for the hidden topics. Raises OperationFailed if strict."""
    from logctl.services.sql.admin.adhoc.hidden_topics import (
        changed_answer,
        has_same_rows,
        names_declared_column,
        relation_differences,
    )

    plain, is_certain = reads.for_comparison(), True
    try:
        syntax = AdhocSyntax(database, in_duckdb_spelling(text, lambda name: None))
        sources = _sources(plain, database, syntax, None)
        for table in syntax.tables:
            source = sources.get(table.start)
            if isinstance(source, TopicSource) and (topic := plain.find_topic(table.name)) in hidden:
                source.prepare(database)
                if names_declared_column(hidden[topic], syntax.names, source.used_fields()):
                    return
                reasons = [*reasons, *relation_differences(hidden[topic], topic, source.used_fields())]
        if not reasons:
            return
        _compute(plain, database, syntax, sources, _PLAIN_RESULT)
        if has_same_rows(database, _RESULT, _PLAIN_RESULT, by_name=syntax.needs_all_columns):
            return
    except UsageError, AccessDenied, duckdb.ProgrammingError, duckdb.DataError:
        return  # the statement has no answer for the topics
    except OperationFailed, duckdb.Error:
        is_certain = False
    if reasons:
        change = changed_answer(hidden, reasons, is_certain=is_certain)
        if reads.options.strict and not reads.options.is_playbook_check:
            raise change
        reads.notices[f"{change.message}; {change.hint}"] = None


# ---- the result ------------------------------------------------------------------------------------------------------


def _columns(database: duckdb.DuckDBPyConnection, select: str) -> list[SqlColumn]:
    result = database.sql(select)
    return [SqlColumn(name, str(column_type)) for name, column_type in zip(result.columns, result.types, strict=True)]


def _result_select(database: duckdb.DuckDBPyConnection, *casts: dict[str, str]) -> str:
    """With some types replaced, also inside of lists and structs. Each of `casts` replaces the result's own types."""
    values = []
    for name, column_type, _ in _columns(database, f"FROM {_RESULT}"):
        value = quote_name(name)
        for replaced in dict.fromkeys(_with_types(column_type, replacements) for replacements in casts):
            value = value if replaced == column_type else f"CAST({value} AS {replaced})"
        values.append(f"{value} AS {quote_name(name)}")
    return f"SELECT {', '.join(values)} FROM {_RESULT}"


def _with_types(column_type: str, replacements: dict[str, str]) -> str:
    pattern = rf""""[^"]*"|'[^']*'|\b(?:{"|".join(replacements)})\b(?! \w)"""
    return re.sub(pattern, lambda found: replacements.get(found[0], found[0]), column_type)


def _batches(database: duckdb.DuckDBPyConnection) -> Iterator[list[SqlRow]]:
    """A FLOAT goes through its shortest text, since Python would widen 0.1 to 0.10000000149011612."""
    casts = [_PYTHON_TYPES | {"FLOAT": float_type} for float_type in ("VARCHAR", "DOUBLE")]
    try:
        database.execute(_result_select(database, *casts))
        while rows := database.fetchmany(_BATCH_ROWS):
            yield rows
    except duckdb.Error as error:
        raise adhoc_failure(error) from None


def _partial_file(target: Path | None, resources: ExitStack) -> Path | None:
    """Where the Parquet file is written before it gets its name. Raises UsageError before anything is read."""
    if target is None:
        return None
    try:
        folder = resources.enter_context(TemporaryDirectory(prefix=".logctl-", dir=target.absolute().parent))
    except OSError as error:
        raise UsageError(f"the Parquet file {target} cannot be written: {error.strerror}") from None
    return Path(folder, "result.parquet")


def _write_parquet(reads: AdhocReads, database: duckdb.DuckDBPyConnection, partial_file: Path) -> str:
    """Returns a notice with the number of rows that the file holds."""
    target, path = reads.options.parquet_file, quote_text(str(partial_file))
    assert target is not None
    options = "FORMAT parquet, COMPRESSION zstd, USE_TMP_FILE false, ROW_GROUP_SIZE 32768"
    copy = f"COPY ({_result_select(database, _PARQUET_TYPES)}) TO {path} ({options})"
    run_streamed(database.cursor(), [copy], {}, reads.turn)
    [(rows,)] = database.execute(f"SELECT count(*) FROM {_RESULT}").fetchall()
    try:
        with partial_file.open("r+b") as written:  # Windows flushes only a writable file
            fsync(written.fileno())
        replace_file(partial_file, target)
    except OSError as error:
        raise OperationFailed(f"the Parquet file {target} cannot be written: {error.strerror}") from None
    return f"wrote {rows:,} {'row' if rows == 1 else 'rows'} to {target}"
