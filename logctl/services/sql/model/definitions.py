"""The streams, tables and continuous queries of a cluster, and their records in the definitions topic.

A record's key is `relation:NAME` or `query:ID`, its value a JSON object with a `version`; a null value removes the
definition. A record `retired:ID` keeps the id of a terminated query from being used again, and names the relation
that was created with the query. Commands write the records, one statement in one transaction. The service only reads.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final, Literal, NamedTuple, get_args

from logctl.services.sql.model.continuous.plan import (
    DataFormat,
    FormatOptions,
    HeaderColumn,
    NullableForm,
    QueryPlan,
    RelationKind,
    SqlColumn,
    SqlRelation,
)
from logctl.services.sql.model.ksql.rules import CURRENT_VERSION, FIRST_VERSION, QUERY_VERSION, QueryRules
from logctl.services.sql.model.status import CHANGELOG_PREFIX, query_group

DEFINITIONS_TOPIC: Final = "_logctl_sql_definitions"
RELATION_PREFIX: Final = "relation:"
QUERY_PREFIX: Final = "query:"
_RETIRED_PREFIX: Final = "retired:"

QueryEngine = Literal["logctl", "flink"]


class InheritedState(NamedTuple):
    """The state that a restarted query takes over: the entries of these steps in the changelog of query `query_id`.
    `generation`: how often this state has been taken over, this time included."""

    query_id: str
    first_step: int
    last_step: int
    digest: str
    generation: int

    @property
    def changelog_topic(self) -> str:
        return CHANGELOG_PREFIX + self.query_id


class ReplayedState(NamedTuple):
    """The state that a restarted join of streams builds by reading its inputs up to its start offsets, without writing
    results. `watermark_ms`: that of the old query at those offsets."""

    watermark_ms: int | None


class QueryDefinition(NamedTuple):
    """A continuous query. Under one `id` only `is_paused` and `flink_job_id` change, and the statement of a stream
    without state. No later query gets the same `id`, which consists of ASCII letters, digits and underscores.

    `inputs` and `sink` are the relations as they were when the query was created. `start_offsets`: for each input
    topic, the first offset of each partition; a partition that was added later starts at 0. `topic_ids`: the ids of
    the input topics, and for Flink of the sink's topic, as `uuid_text` writes them; a topic is missing on a cluster
    without topic ids. `version`: of the record, and of the statement's meaning.

    `sink_partitions`: how many partitions get the keys of a result table; 0 for all that its topic has at the query's
    first step. `has_own_topic`: that topic was created for the table, so no key was placed in another way before.

    `merges_updates`: the query has asked to write only the last update of each key in a step. `idle_wait_ms`: how long
    the query waits for a silent partition, if it has set that; all partitions then share one time.

    `foreign_ends`: the end offsets of the sink's topic if it had records before the sink was created, and otherwise
    empty. None in a definition of an earlier release, and for INSERT INTO. `joins_event_times`: the record timestamps
    of the stream that is joined with a table do not show when the records were written."""

    id: str
    statement: str
    inputs: tuple[SqlRelation, ...]
    sink: SqlRelation
    start_offsets: Mapping[str, tuple[int, ...]]
    topic_ids: Mapping[str, str]
    engine: QueryEngine = "logctl"
    is_paused: bool = False
    flink_job_id: str | None = None
    created_ms: int = 0
    version: int = QUERY_VERSION
    sink_partitions: int = 0
    has_own_topic: bool = False
    merges_updates: bool = False
    idle_wait_ms: int | None = None
    foreign_ends: tuple[int, ...] | None = None
    joins_event_times: bool = False
    inherited: InheritedState | None = None
    replayed: ReplayedState | None = None

    def is_merging(self, *, has_readers: bool) -> bool:
        """Return whether steps merge updates. A query of an earlier version does so until a query reads its result."""
        return self.merges_updates or (self.version < QUERY_VERSION and not has_readers)

    @property
    def group_id(self) -> str:
        """The group that holds the query's positions. The transactional id is the same text."""
        return query_group(self.id)

    @property
    def changelog_topic(self) -> str:
        """The topic in which the SQL service saves the query's state, if the query has any."""
        return CHANGELOG_PREFIX + self.id

    @property
    def input_topics(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys(relation.topic for relation in self.inputs))

    @property
    def topic_rights(self) -> tuple[tuple[str, str], ...]:
        """The operations and topics that the query uses: ('read', 'orders'), ('write', 'totals')."""
        return (*(("read", topic) for topic in self.input_topics), ("write", self.sink.topic))

    @property
    def is_insert(self) -> bool:
        """INSERT INTO ... SELECT. Any other query was created together with its sink."""
        return self.statement.lstrip()[:6].upper() == "INSERT"

    @property
    def can_change_statement(self) -> bool:
        """Whether the query is a stream without state in the SQL service, which keeps its id when it is replaced."""
        return (self.engine, self.sink.kind, len(self.inputs)) == ("logctl", "STREAM", 1)

    def start_offset(self, topic: str, partition: int) -> int:
        offsets = self.start_offsets.get(topic, ())
        return offsets[partition] if partition < len(offsets) else 0


class SqlDefinitions:
    """The table of the definitions topic. `unreadable`: the reason for each key whose last record could not be read;
    such a definition is in neither `relations` nor `queries`, but it has not been removed. `terminated_writers`: by
    a relation's name, the id of the terminated query that was created with the relation. `retired_foreign_ends`: the
    `foreign_ends` of such queries, by id."""

    def __init__(self) -> None:
        self.relations: dict[str, SqlRelation] = {}
        self.queries: dict[str, QueryDefinition] = {}
        self.unreadable: dict[str, str] = {}
        self.retired_ids: set[str] = set()
        self.terminated_writers: dict[str, str] = {}
        self.retired_foreign_ends: dict[str, tuple[int, ...] | None] = {}

    def apply(self, key: bytes | None, value: bytes | None) -> None:
        """Take the next record of the topic. A record with any other key is ignored."""
        text = (key or b"").decode(errors="replace")
        self.unreadable.pop(text, None)
        try:
            if text.startswith(RELATION_PREFIX):
                self._apply_relation(text.removeprefix(RELATION_PREFIX), value)
            elif text.startswith(QUERY_PREFIX):
                self._apply_query(text.removeprefix(QUERY_PREFIX), value)
            elif text.startswith(_RETIRED_PREFIX) and value is not None:
                self._apply_retirement(text.removeprefix(_RETIRED_PREFIX), value)
        except KeyError as error:
            self.unreadable[text] = f"the field {error} is missing"
        except (ValueError, RecursionError) as error:
            self.unreadable[text] = str(error)

    def _apply_relation(self, name: str, value: bytes | None) -> None:
        self.relations.pop(name, None)
        self.terminated_writers.pop(name, None)
        if value is not None:
            relation = relation_from(_document(value))
            _check_name(relation.name, name)
            self.relations[name] = relation

    def _apply_query(self, query_id: str, value: bytes | None) -> None:
        self.queries.pop(query_id, None)
        if value is not None:
            query = query_from(_document(value, QUERY_VERSION))
            _check_name(query.id, query_id)
            self.queries[query_id] = query

    def _apply_retirement(self, query_id: str, value: bytes) -> None:
        self.retired_ids.add(query_id)
        with suppress(KeyError, ValueError, RecursionError):  # the key alone retires the id
            document = _document(value)
            self.terminated_writers[_field(document, "sink", str)] = query_id
            self.retired_foreign_ends[query_id] = _foreign_ends(document)

    @property
    def unreadable_queries(self) -> dict[str, str]:
        """The reasons why query definitions cannot be read, by query id."""
        return {
            key.removeprefix(QUERY_PREFIX): reason
            for key, reason in self.unreadable.items()
            if key.startswith(QUERY_PREFIX)
        }

    def readers_of(self, name: str) -> list[QueryDefinition]:
        return [query for query in self.queries.values() if any(source.name == name for source in query.inputs)]

    def writers_of(self, name: str) -> list[QueryDefinition]:
        return [query for query in self.queries.values() if query.sink.name == name]


def plan_of(query: QueryDefinition) -> QueryPlan:
    """Plan the statement again, against the relations that the query was created with. Raises UsageError."""
    plan = replanned(query, QueryRules(query.version))
    if query.joins_event_times:
        plan = plan._replace(joins=tuple(join._replace(misses_new_keys=False) for join in plan.joins))
    return plan._replace(sink=query.sink).with_idle_wait(query.idle_wait_ms)


def former_rules(query: QueryDefinition) -> list[str]:
    """Describe the rules by which the query differs from a new definition with the same text. Raises UsageError."""
    rules = QueryRules(query.version)
    if query.version != QUERY_VERSION:
        replanned(query, rules)
    return rules.sentences()


def replanned(query: QueryDefinition, rules: QueryRules) -> QueryPlan:
    """Plan the query's statement by `rules`, with the sink that these rules give. Raises UsageError."""
    from logctl.services.sql.model.ksql.parsing import parse_statement
    from logctl.services.sql.model.ksql.planning import plan_query

    relations = {relation.name: relation for relation in query.inputs}
    if query.is_insert:
        relations[query.sink.name] = query.sink
    return plan_query(parse_statement(query.statement), relations, rules)


# -- records -----------------------------------------------------------------------------------------------------------


def relation_record(relation: SqlRelation) -> tuple[bytes, bytes]:
    return (RELATION_PREFIX + relation.name).encode(), record_value(relation_document(relation))


def query_record(query: QueryDefinition) -> tuple[bytes, bytes]:
    return (QUERY_PREFIX + query.id).encode(), record_value(query_document(query))


def retirement_record(query_id: str, query: QueryDefinition | None = None) -> tuple[bytes, bytes]:
    """`query`: the definition, if it is readable."""
    document = {} if query is None or query.is_insert else {"sink": query.sink.name, "foreign_ends": query.foreign_ends}
    return (_RETIRED_PREFIX + query_id).encode(), record_value(document)


def record_value(document: Mapping[str, Any]) -> bytes:
    return json.dumps({"version": FIRST_VERSION, **document}, separators=(",", ":")).encode()


def relation_document(relation: SqlRelation) -> dict[str, Any]:
    return {
        **relation._asdict(),
        "columns": [column._asdict() for column in relation.columns],
        "key_options": relation.key_options._asdict(),
        "value_options": relation.value_options._asdict(),
        "header_columns": [column._asdict() for column in relation.header_columns],
    }


def query_document(query: QueryDefinition) -> dict[str, Any]:
    document = {
        **query._asdict(),
        "inputs": [relation_document(relation) for relation in query.inputs],
        "sink": relation_document(query.sink),
        "start_offsets": {topic: list(offsets) for topic, offsets in query.start_offsets.items()},
        "topic_ids": dict(query.topic_ids),
        "foreign_ends": None if query.foreign_ends is None else list(query.foreign_ends),
    }
    del document["inherited"], document["replayed"]  # tokens have a checksum of the record as earlier releases wrote it
    for name, state in ("inherited", query.inherited), ("replayed", query.replayed):
        if state is not None:
            document[name] = state._asdict()
    return document


def relation_from(document: Any) -> SqlRelation:
    """Raises KeyError for a missing field, and ValueError for any other fault."""
    columns = (
        SqlColumn(_field(column, "name", str), _field(column, "type", str), _field(column, "is_key", bool))
        for column in _field(document, "columns", list)
    )
    return SqlRelation(
        _field(document, "name", str),
        _choice(document, "kind", RelationKind),
        _field(document, "topic", str),
        tuple(columns),
        _choice(document, "key_format", DataFormat),
        _choice(document, "value_format", DataFormat),
        _optional(document, "timestamp_column", str),
        _optional(document, "timestamp_format", str),
        _optional(document, "window_size_ms", int),
        key_options=_options(_optional(document, "key_options", dict) or {}),
        value_options=_options(_optional(document, "value_options", dict) or {}),
        header_columns=tuple(
            HeaderColumn(_field(column, "name", str), _optional(column, "header", str))
            for column in _optional(document, "header_columns", list) or ()
        ),
        has_sessions=_optional(document, "has_sessions", bool) or False,
        window_retention_ms=_optional(document, "window_retention_ms", int),
        is_source=_optional(document, "is_source", bool) or False,
        version=_optional(document, "version", int) or FIRST_VERSION,
    )


def _options(document: Any) -> FormatOptions:
    return FormatOptions(
        _optional(document, "is_wrapped", bool),
        _optional(document, "delimiter", str),
        _optional(document, "schema_name", str),
        _optional(document, "schema_id", int),
        document.get("nullable") and _choice(document, "nullable", NullableForm),
        _optional(document, "keeps_microseconds", bool) or False,
    )


def query_from(document: Any) -> QueryDefinition:
    """Raises as `relation_from`."""
    query_id = _field(document, "id", str)
    if not (query_id.isascii() and query_id.replace("_", "").isalnum()):
        raise ValueError("the query id has characters other than ASCII letters, digits and underscores")
    starts, ids = _field(document, "start_offsets", dict), _field(document, "topic_ids", dict)
    offsets = {topic: tuple(_field(starts, topic, list)) for topic in starts}
    if any(type(offset) is not int or offset < 0 for each in offsets.values() for offset in each):
        raise ValueError("the field 'start_offsets' holds a value that is not an offset")
    return QueryDefinition(
        query_id,
        _field(document, "statement", str),
        tuple(map(relation_from, _field(document, "inputs", list))),
        relation_from(_field(document, "sink", dict)),
        offsets,
        {topic: _field(ids, topic, str) for topic in ids},
        _choice(document, "engine", QueryEngine),
        _field(document, "is_paused", bool),
        _optional(document, "flink_job_id", str),
        _field(document, "created_ms", int),
        _optional(document, "version", int) or FIRST_VERSION,  # saved plans of version 1 lack the field
        max(0, _optional(document, "sink_partitions", int) or 0),
        _optional(document, "has_own_topic", bool) or False,
        _optional(document, "merges_updates", bool) or False,
        _optional(document, "idle_wait_ms", int),
        _foreign_ends(document),
        _optional(document, "joins_event_times", bool) or False,
        _inherited_state(_optional(document, "inherited", dict)),
        _replayed_state(_optional(document, "replayed", dict)),
    )


def _replayed_state(document: Any) -> ReplayedState | None:
    return None if document is None else ReplayedState(_optional(document, "watermark_ms", int))


def _inherited_state(document: Any) -> InheritedState | None:
    if document is None:
        return None
    return InheritedState(
        query_id=_field(document, "query_id", str),
        first_step=_field(document, "first_step", int),
        last_step=_field(document, "last_step", int),
        digest=_field(document, "digest", str),
        generation=_field(document, "generation", int),
    )


def _foreign_ends(document: Any) -> tuple[int, ...] | None:
    ends = _optional(document, "foreign_ends", list)
    if any(type(end) is not int for end in ends or ()):
        raise ValueError("the field 'foreign_ends' holds a value that is not an offset")
    return None if ends is None else tuple(ends)


def _document(value: bytes, newest_version: int = CURRENT_VERSION) -> Any:
    try:
        document = json.loads(value)
    except ValueError:
        raise ValueError("the SQL definition record is not JSON") from None
    if not FIRST_VERSION <= (version := _field(document, "version", int)) <= newest_version:
        raise ValueError(f"the record has format version {version}, but this logctl reads up to {newest_version}")
    return document


def _check_name(in_value: str, in_key: str) -> None:
    if in_value != in_key:
        raise ValueError(f"the record's value defines SQL object {in_value}, but its key names {in_key}")


def _field[Value](document: Any, name: str, kind: type[Value]) -> Value:
    if not isinstance(document, dict):
        raise ValueError(f"the stored SQL definition lacks a JSON object with the field {name!r}")
    value = document[name]
    if type(value) is not kind:
        raise ValueError(f"the SQL definition's field {name!r} has the wrong type")
    return value


def _optional[Value](document: Any, name: str, kind: type[Value]) -> Value | None:
    return None if document.get(name) is None else _field(document, name, kind)


def _choice(document: Any, name: str, literal: Any) -> Any:
    if (value := _field(document, name, str)) not in get_args(literal):
        raise ValueError(f"the field {name!r} has the unknown value {value!r}")
    return value
