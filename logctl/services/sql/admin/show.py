"""The answers to SHOW and DESCRIBE."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from logctl.admin.changes.snapshot import SnapshotRequest, observe
from logctl.admin.contexts.session import Session
from logctl.client.names import legal
from logctl.common.errors import AccessDenied, OperationFailed
from logctl.services.sql.admin.answer import SqlAnswer, SqlOptions, SqlRow
from logctl.services.sql.admin.definitions.new_queries import find_topic
from logctl.services.sql.admin.definitions.plans import columns_text, relation_properties
from logctl.services.sql.admin.definitions.rules import find_relation
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.admin.queries.reads import described_queries, select_queries
from logctl.services.sql.model.continuous.plan import SqlColumn, SqlRelation
from logctl.services.sql.model.definitions import QUERY_PREFIX, RELATION_PREFIX, SqlDefinitions
from logctl.services.sql.model.ksql.statements import DescribeStatement, ShowStatement

_QUERY_COLUMNS: Final = {
    "id": "VARCHAR",
    "sink": "VARCHAR",
    "state": "VARCHAR",
    "lag": "BIGINT",
    "records_per_s": "DOUBLE",
    "late": "BIGINT",
    "unreadable": "BIGINT",
    "problem": "VARCHAR",
}
_MORE_QUERY_COLUMNS: Final = {
    "engine": "VARCHAR",
    "read": "BIGINT",
    "written": "BIGINT",
    "failed_rows": "BIGINT",
    "state_rows": "BIGINT",
    "statement": "VARCHAR",
    "unmatched": "BIGINT",
    "ungrouped": "BIGINT",
    "mistimed": "BIGINT",
}


def _answer(columns: dict[str, str], rows: Iterable[SqlRow], notices: Iterable[str] = ()) -> SqlAnswer:
    return SqlAnswer([SqlColumn(*column) for column in columns.items()], [list(rows)], list(notices))


def _texts(*names: str) -> dict[str, str]:
    return dict.fromkeys(names, "VARCHAR")


def _unreadable(definitions: SqlDefinitions, prefix: str) -> Iterator[str]:
    noun = "query" if prefix == QUERY_PREFIX else "stream or table"
    for key, reason in definitions.unreadable.items():
        if key.startswith(prefix):
            yield f"{noun} {key.removeprefix(prefix)} is not listed, because its definition cannot be read: {reason}"


def show(session: Session, statement: ShowStatement) -> SqlAnswer:
    if statement.subject == "TOPICS":
        return _show_topics(session, statement)
    definitions = read_definitions(session.cluster, session.deadline)
    if statement.subject == "QUERIES":
        columns = _QUERY_COLUMNS | (_MORE_QUERY_COLUMNS if statement.is_extended else {})
        items = ({**item, "id": item["name"]} for item in described_queries(session, select_queries(definitions, ())))
        rows = (tuple(item[name] for name in columns) for item in items)
        return _answer(columns, rows, _unreadable(definitions, QUERY_PREFIX))
    columns = _texts("name", "topic", "key_format", "value_format") | {"window_ms": "BIGINT"}
    columns |= _texts("timestamp", "columns") if statement.is_extended else {}
    relations = sorted(one for one in definitions.relations.values() if f"{one.kind}S" == statement.subject)
    rows = (_relation_row(relation)[: len(columns)] for relation in relations)
    return _answer(columns, rows, _unreadable(definitions, RELATION_PREFIX))


def _relation_row(relation: SqlRelation) -> SqlRow:
    formats = relation.key_format, relation.value_format
    details = relation.window_size_ms, relation.timestamp_column, columns_text(relation)
    return relation.name, relation.topic, *formats, *details


def _show_topics(session: Session, statement: ShowStatement) -> SqlAnswer:
    """Names that begin with an underscore are, by custom, those of services' topics."""
    topics = observe(session, SnapshotRequest(None)).topics
    rows: list[SqlRow] = [
        (name, len(topic.partitions), topic.replication_factor)
        for name, topic in sorted(topics.items())
        if statement.includes_internal or not (topic.internal or name.startswith("_"))
    ]
    columns = {"name": "VARCHAR", "partitions": "INTEGER", "replicas": "INTEGER"}
    if statement.is_extended:
        relations = sorted(read_definitions(session.cluster, session.deadline).relations.values())
        columns["declared_as"] = "VARCHAR[]"
        rows = [(*row, [relation.name for relation in relations if relation.topic == row[0]]) for row in rows]
    return _answer(columns, rows)


def describe(session: Session, statement: DescribeStatement, options: SqlOptions) -> SqlAnswer:
    """Of the stream or table with that name, or else of the topic, as in an ad-hoc query."""
    denied = None
    try:
        definitions = read_definitions(session.cluster, session.deadline)
    except AccessDenied as error:
        definitions, denied = SqlDefinitions(), error
    is_declared = statement.name in definitions.relations or RELATION_PREFIX + statement.name in definitions.unreadable
    if not is_declared and legal(statement.written_name) and find_topic(session, statement.written_name):
        from logctl.services.sql.admin.adhoc.query import columns_of

        columns = columns_of(session, statement.written_name, options)
        notice = f"{statement.written_name} is a topic, not a stream or table; SELECT can still read its columns"
        if denied is not None:
            notice = f"{statement.written_name} is described as a topic: streams and tables could not be looked up"
            notice += f" ({denied.with_hint()})"
        return _answer(_texts("name", "type", "role"), ((name, kind, None) for name, kind, _ in columns), [notice])
    try:
        relation = find_relation(definitions, statement.name)
    except OperationFailed as error:
        if is_declared:
            raise
        raise denied or OperationFailed(f"{error.message}, and no topic {statement.written_name}", error.hint) from None
    if statement.is_extended:
        return _answer(_texts("property", "value"), _properties(session, relation, definitions))
    return _answer(_texts("name", "type", "role"), _column_rows(relation))


def _column_rows(relation: SqlRelation) -> Iterator[SqlRow]:
    key = "primary key" if relation.kind == "TABLE" else "key"
    headers = {name: ["headers" if header is None else f"header {header}"] for name, header in relation.header_columns}
    for name, kind, is_key in relation.columns:
        roles = [key] * is_key + headers.get(name, []) + ["timestamp"] * (name == relation.timestamp_column)
        yield name, kind, ", ".join(roles) or None
    if relation.is_windowed:
        yield from ((name, "BIGINT", "window") for name in ("WINDOWSTART", "WINDOWEND"))


def _properties(session: Session, relation: SqlRelation, definitions: SqlDefinitions) -> Iterator[SqlRow]:
    topic = find_topic(session, relation.topic)
    yield from ((name, str(value)) for name, value in relation_properties(relation).items() if name != "columns")
    yield "partitions", f"topic {relation.topic} does not exist" if topic is None else str(len(topic.partitions))
    for name, kind, role in _column_rows(relation):
        yield f"column {name}", f"{kind} ({role})" if role else kind
    for item in described_queries(session, definitions.writers_of(relation.name)):
        lag = "" if item["lag"] is None else f", lag {item['lag']:,}"
        yield "written by", f"{item['name']}: {item['state']}{lag}"
        yield "statement", item["statement"]
    yield from (("read by", query.id) for query in definitions.readers_of(relation.name))
