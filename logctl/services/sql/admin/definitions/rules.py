"""The rules that the definitions of a cluster obey together. Pure.

A statement is checked when it is planned, and again under the writer's fence: other commands may have run in between.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from operator import attrgetter
from typing import Any, Final, NamedTuple, NotRequired, TypedDict

from logctl.admin.listings.wording import join_names
from logctl.client.names import near_names
from logctl.common.advice import Command
from logctl.common.errors import NotFound, OperationFailed, StalePlan
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import (
    DEFINITIONS_TOPIC,
    QUERY_PREFIX,
    RELATION_PREFIX,
    QueryDefinition,
    SqlDefinitions,
    query_document,
    query_from,
    query_record,
    relation_document,
    relation_from,
    relation_record,
    retirement_record,
)
from logctl.services.sql.model.evolution import extends, serves_input

DefinitionRecord = tuple[bytes, bytes | None]
_NO_RELATION_HINT: Final = (
    "run SHOW STREAMS or SHOW TABLES to list the names; to use a topic, first declare a stream over it with "
    "CREATE STREAM name (columns) WITH (KAFKA_TOPIC='topic', VALUE_FORMAT='JSON')"
)


class EditArguments(TypedDict):
    new_relations: list[dict[str, Any]]
    new_queries: list[dict[str, Any]]
    dropped_relations: list[dict[str, Any]]
    terminated_queries: list[str]
    replaced_relations: NotRequired[list[dict[str, Any]]]
    replaced_queries: NotRequired[list[dict[str, Any]]]


class DefinitionEdit(NamedTuple):
    """What one transaction changes. Removals come before additions. `replaced_relations`, `replaced_queries`: the
    definitions that new definitions with the same name or id overwrite."""

    new_relations: tuple[SqlRelation, ...] = ()
    new_queries: tuple[QueryDefinition, ...] = ()
    dropped_relations: tuple[SqlRelation, ...] = ()
    terminated_queries: tuple[str, ...] = ()
    replaced_relations: tuple[SqlRelation, ...] = ()
    replaced_queries: tuple[QueryDefinition, ...] = ()

    def arguments(self) -> EditArguments:
        return {
            "new_relations": [relation_document(relation) for relation in self.new_relations],
            "new_queries": [query_document(query) for query in self.new_queries],
            "dropped_relations": [relation_document(relation) for relation in self.dropped_relations],
            "terminated_queries": list(self.terminated_queries),
            "replaced_relations": [relation_document(relation) for relation in self.replaced_relations],
            "replaced_queries": [query_document(query) for query in self.replaced_queries],
        }

    @classmethod
    def from_arguments(cls, arguments: EditArguments) -> DefinitionEdit:
        return cls(
            tuple(map(relation_from, arguments["new_relations"])),
            tuple(map(query_from, arguments["new_queries"])),
            tuple(map(relation_from, arguments["dropped_relations"])),
            tuple(map(str, arguments["terminated_queries"])),
            tuple(map(relation_from, arguments.get("replaced_relations", ()))),
            tuple(map(query_from, arguments.get("replaced_queries", ()))),
        )

    def old_relation(self, new: SqlRelation) -> SqlRelation | None:
        return next((old for old in self.replaced_relations if old.name == new.name), None)

    def old_query(self, new: QueryDefinition) -> QueryDefinition | None:
        return next((old for old in self.replaced_queries if old.id == new.id), None)


def label(relation: SqlRelation) -> str:
    """'stream ORDERS'."""
    return f"{relation.kind.lower()} {relation.name}"


def apply_edit(definitions: SqlDefinitions, edit: DefinitionEdit) -> list[DefinitionRecord]:
    """Change `definitions`, and return the records of the change. Parts that are in place already give no record.
    Raises OperationFailed or StalePlan for an edit that breaks a rule; `definitions` is of no use then."""
    if edit.new_queries and all(_is_stored(definitions, query) for query in edit.new_queries):
        return []  # the transaction has been committed before
    records = []
    for record in chain(_removals(definitions, edit), _additions(definitions, edit)):
        definitions.apply(*record)  # the next record is checked against this one
        records.append(record)
    return records


def _is_stored(definitions: SqlDefinitions, query: QueryDefinition) -> bool:
    identity = attrgetter("statement", "inputs", "sink", "version", "idle_wait_ms")
    return query.id in definitions.queries and identity(definitions.queries[query.id]) == identity(query)


def _removals(definitions: SqlDefinitions, edit: DefinitionEdit) -> Iterator[DefinitionRecord]:
    for query_id in edit.terminated_queries:
        if query_id in definitions.queries or QUERY_PREFIX + query_id in definitions.unreadable:
            retirement = retirement_record(query_id, definitions.queries.get(query_id))
            yield (QUERY_PREFIX + query_id).encode(), None
            yield retirement
        elif edit.new_queries:
            raise _stale(f"query {query_id} has been terminated")
    for relation in edit.dropped_relations:
        if relation.name in definitions.relations:
            _check_drop(definitions, relation)
            yield (RELATION_PREFIX + relation.name).encode(), None


def _additions(definitions: SqlDefinitions, edit: DefinitionEdit) -> Iterator[DefinitionRecord]:
    sinks = {query.sink.name for query in edit.new_queries}
    for relation in edit.new_relations:
        refuse_unreadable(definitions, RELATION_PREFIX + relation.name)
        existing = definitions.relations.get(relation.name)
        old = edit.old_relation(relation)
        if old is not None and existing not in (old, relation):
            raise _stale(f"{label(old)} has been dropped or replaced")
        if existing is None or old is not None:
            yield relation_record(relation)
        elif existing != relation or relation.name in sinks:
            raise _stale(f"{label(existing)} has been created")
    for query in edit.new_queries:
        _check_query(definitions, query)
        if (replaced := edit.old_query(query)) is not None:
            if not _is_stored(definitions, replaced):
                raise _stale(f"query {query.id} has been replaced")
            query = query._replace(is_paused=definitions.queries[query.id].is_paused)
        yield query_record(query)
    for old in edit.replaced_relations:
        _check_users(definitions, definitions.relations[old.name])


def _check_users(definitions: SqlDefinitions, relation: SqlRelation) -> None:
    """Raise OperationFailed if a query cannot go on with its earlier definition of the relation."""
    users = [
        query
        for query in definitions.queries.values()
        if any(
            used.name == relation.name and not _serves(relation, used, query) for used in (*query.inputs, query.sink)
        )
    ]
    problem = (
        f"{label(relation)} can only gain columns, or lose columns that no query reads, while other queries use it"
    )
    refuse_users(problem, users)


def _serves(relation: SqlRelation, used: SqlRelation, query: QueryDefinition) -> bool:
    """Return whether the query can go on with `used`, its own definition of the relation."""
    return extends(relation, used) if used == query.sink else serves_input(relation, used, query)


def refuse_users(problem: str, users: Sequence[QueryDefinition]) -> None:
    """Raise OperationFailed, with the way past them, if there are queries that prevent a replacement."""
    ways = []
    if inserts := [query.id for query in users if query.is_insert]:
        ways.append(f"first run {Command(t'sql query terminate {inserts}')}")
    if results := [label(query.sink) for query in users if not query.is_insert]:
        ways.append(f"after this statement, in the same command, also CREATE OR REPLACE {', '.join(results)}")
    if ways:
        raise OperationFailed(f"{problem}: {join_names([query.id for query in users], 5)}", "; ".join(ways))


def _stale(event: str) -> StalePlan:
    hint = "check the definitions with SHOW STREAMS, SHOW TABLES and SHOW QUERIES, then repeat the command"
    return StalePlan(f"the planned SQL change is out of date: in the meantime, {event} by another command", hint)


def refuse_unreadable(definitions: SqlDefinitions, key: str) -> None:
    if key in definitions.unreadable:
        raise OperationFailed(
            f"the record with key {key} in topic {DEFINITIONS_TOPIC} cannot be read: {definitions.unreadable[key]}",
            unreadable_hint(key),
        )


def unreadable_hint(key: str) -> str:
    removal = f"write a tombstone for the key {key} to topic {DEFINITIONS_TOPIC} to remove the stream or table"
    if key.startswith(QUERY_PREFIX):
        removal = f"run {Command(t'sql query terminate {key.removeprefix(QUERY_PREFIX)}')}"
    return f"use the version of logctl that stored the SQL definition, or {removal}"


def _check_drop(definitions: SqlDefinitions, relation: SqlRelation) -> None:
    if definitions.relations[relation.name] != relation:
        raise _stale(f"{label(relation)} has been dropped and created again")
    for key in definitions.unreadable:
        if key.startswith(QUERY_PREFIX):  # the query may use the relation
            refuse_unreadable(definitions, key)
    readers, writers = definitions.readers_of(relation.name), definitions.writers_of(relation.name)
    if readers or writers:
        uses = [*(f"query {query.id} reads it" for query in readers), *(f"query {q.id} writes to it" for q in writers)]
        ids = list(dict.fromkeys(query.id for query in (*readers, *writers)))
        raise OperationFailed(
            f"cannot drop {label(relation)}: {join_names(uses, 5)}",
            f"first run {Command(t'sql query terminate {ids}')}",
        )


def _check_query(definitions: SqlDefinitions, query: QueryDefinition) -> None:
    if query.id in definitions.retired_ids:
        raise _stale(f"query {query.id} has been created and terminated")
    for relation in (*query.inputs, query.sink):
        current = definitions.relations.get(relation.name)
        if current is None or not _serves(current, relation, query):
            raise _stale(f"{label(relation)} has been dropped or replaced")
    if cycle := find_cycle(definitions.queries.values(), query):
        raise OperationFailed(
            f"the query would read its own results: topic {' -> '.join(cycle)}",
            "write the results to a topic that the query does not read, directly or through other queries",
        )
    for other in definitions.queries.values():
        if other.sink.topic != query.sink.topic or other.id == query.id:
            continue
        if (other.statement, other.inputs, other.sink) == (query.statement, query.inputs, query.sink):
            raise OperationFailed(
                f"query {other.id} runs the same statement, and a second query would write each result twice",
                f"to replace the query, first run {Command(t'sql query terminate {other.id}')}",
            )
        if "TABLE" in (other.sink.kind, query.sink.kind):
            raise OperationFailed(
                f"query {other.id} writes to topic {query.sink.topic}, and only one query may write to a table's topic",
                "name another result topic for the new query with the KAFKA_TOPIC property",
            )


def find_cycle(queries: Iterable[QueryDefinition], new: QueryDefinition) -> list[str]:
    """The topics on a way from an input of `new` back to that input; empty if there is none. Topics count, not names:
    two streams may share a topic."""
    sinks: dict[str, list[str]] = {}
    for query in queries:
        for topic in query.input_topics:
            sinks.setdefault(topic, []).append(query.sink.topic)
    previous: dict[str, str | None] = {new.sink.topic: None}
    reached = [new.sink.topic]
    for topic in reached:
        if topic in new.input_topics:
            way = [topic]
            while (before := previous[way[-1]]) is not None:
                way.append(before)
            return [topic, *reversed(way)]
        for sink in sinks.get(topic, ()):
            if sink not in previous:
                previous[sink] = topic
                reached.append(sink)
    return []


def find_relation(definitions: SqlDefinitions, name: str) -> SqlRelation:
    """Raises OperationFailed."""
    refuse_unreadable(definitions, RELATION_PREFIX + name)
    if name in definitions.relations:
        return definitions.relations[name]
    near = [other for other in definitions.relations if other.upper() == name.upper()]
    near = near or near_names(name, definitions.relations)
    spellings = {other: other if other.isupper() and other.isidentifier() else f"`{other}`" for other in near}
    meant = (f"the {definitions.relations[other].kind.lower()} {spelling}" for other, spelling in spellings.items())
    hint = f"did you mean {' or '.join(meant)}?" if near else _NO_RELATION_HINT
    raise NotFound(f"there is no stream or table {name}", hint)


def find_queries(definitions: SqlDefinitions, word: str) -> list[QueryDefinition]:
    """The query with this id, or else the queries that write to the stream or table of this name. Raises
    OperationFailed."""
    for name in (word, word.upper()):
        refuse_unreadable(definitions, QUERY_PREFIX + name)
        if found := [definitions.queries[name]] if name in definitions.queries else definitions.writers_of(name):
            return found
    near = near_names(word.upper(), [*definitions.queries, *(q.sink.name for q in definitions.queries.values())])
    meant = (f"the query {one}" if one in definitions.queries else f"the query that writes to {one}" for one in near)
    hint = (
        f"did you mean {' or '.join(dict.fromkeys(meant))}?"
        if near
        else f"{Command('sql query list')} lists the queries"
    )
    raise OperationFailed(f"no query has the id {word} or writes to a stream or table of that name", hint)
