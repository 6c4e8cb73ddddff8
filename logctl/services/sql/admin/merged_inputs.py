"""Warnings for a stream or a stream's join that depends on updates which another query has merged. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from logctl.services.sql.admin.definition_rules import label
from logctl.services.sql.admin.writer_checks import upstream_queries
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import QueryDefinition, SqlDefinitions, plan_of
from logctl.services.sql.model.flink.sinks import must_merge_updates
from logctl.services.sql.model.ksql.rules import QUERY_VERSION


def merge_warnings(definitions: SqlDefinitions, reader: SqlRelation, topics: Iterable[str]) -> Iterator[str]:
    """Yield a warning for each merging query whose results reach the topics."""
    for query in (query for topic in topics for query in upstream_queries(definitions, topic)):
        if query.sink.kind == "TABLE" and (cause := _cause(query)):
            reason, condition = cause
            yield (
                f"{label(reader)} will miss updates of {label(query.sink)}, because query {query.id} {reason}; "
                f"to get every update, repeat that query's statement with CREATE OR REPLACE{condition}"
            )


def _cause(query: QueryDefinition) -> tuple[str, str] | None:
    """Return why the query's topic lacks updates, and what a replacement must leave out."""
    plan = plan_of(query)
    if query.engine == "flink" and must_merge_updates(plan):
        return "merges them on Flink", ", without --engine flink"
    if query.merges_updates:
        return "merges them", ", without SET 'cache.max.bytes.buffering'"
    if query.version < QUERY_VERSION and plan.can_merge_updates:
        return "is of an earlier release and has merged them", ""
    return None
