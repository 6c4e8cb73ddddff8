"""Finds the streams and the joins of streams that depend on updates which another query has merged. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from typing import NamedTuple

from logctl.common.errors import UsageError
from logctl.services.sql.admin.definitions.rules import label
from logctl.services.sql.admin.queries.recomputing import upstream_queries
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import QueryDefinition, SqlDefinitions, plan_of
from logctl.services.sql.model.ksql.rules import QUERY_VERSION


class MergingWriter(NamedTuple):
    """A query whose topic lacks updates. `reason`: the end of a sentence about the query."""

    query_id: str
    sink: SqlRelation
    reason: str
    remedy: str


def merging_writers(
    queries: Collection[QueryDefinition], topics: Iterable[str], *, with_former: bool
) -> Iterator[MergingWriter]:
    """Yield the merging queries whose results reach the topics. `with_former`: also the queries of earlier releases,
    which merge only until a query reads their results."""
    upstream = {query.id: query for topic in topics for query in upstream_queries(queries, topic)}
    for query in upstream.values():
        if query.sink.kind == "TABLE" and (cause := _cause(query, with_former)):
            reason, condition = cause
            remedy = f"to get every update, repeat the statement of {label(query.sink)} with CREATE OR REPLACE"
            yield MergingWriter(query.id, query.sink, reason, remedy + condition)


def merge_warnings(definitions: SqlDefinitions, reader: SqlRelation, topics: Iterable[str]) -> Iterator[str]:
    """Yield the warnings for a new reader of the topics."""
    for query_id, sink, reason, remedy in merging_writers(definitions.queries.values(), topics, with_former=True):
        yield f"{label(reader)} will miss updates of {label(sink)}, because query {query_id} {reason}; {remedy}"


def _cause(query: QueryDefinition, with_former: bool) -> tuple[str, str] | None:
    """Return why the query's topic lacks updates, and what a replacement must leave out."""
    with suppress(UsageError):  # the statement is of a later release
        if query.engine == "flink":
            from logctl.services.sql.model.flink.sinks import must_merge_updates

            if must_merge_updates(plan_of(query)):
                return "merges its updates on Flink", ", without --engine flink"
        if query.merges_updates:
            return "merges its updates", ", without SET 'cache.max.bytes.buffering'"
        if with_former and query.version < QUERY_VERSION and plan_of(query).can_merge_updates:
            return "is of an earlier release and has merged its updates", ""
    return None
