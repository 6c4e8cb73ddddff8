"""Names the queries that count records again, or keep deleted rows, when a source connector repeats its records."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.resource_kinds import AddedConsequences
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.common.errors import AccessDenied
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.admin.queries.recomputing import RECOMPUTING_COSTS, recomputing_steps, writers_first
from logctl.services.sql.model.definitions import QueryDefinition

_KIND: Final = "sql-input-repeated"
_NAMED: Final = 100
_MOMENT: Final = "after the connector has stopped and before you resume it"
_WHEN: Final = f"to count each record once, {_MOMENT}"
_INPUT_COST: Final = (
    "The trim of the connector's topics deletes records that other groups have not read, and the connector writes "
    "again only what its system still has"
)


def repeat_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield a warning for each connector in a plan of mirror/admin/repeated_records.py whose records count twice."""
    try:
        queries = writers_first(read_definitions(session.cluster, session.deadline).queries.values())
    except AccessDenied:  # also the answer of a cluster without SQL
        return
    for step in plan.steps:
        name, topics = step.arguments["name"], step.arguments["topics"]
        yield from _of_known_topics(name, topics, queries) if topics else _of_unknown_topics(name, queries)


def _stream_topics(queries: Sequence[QueryDefinition]) -> set[str]:
    return {relation.topic for query in queries for relation in query.inputs if relation.kind == "STREAM"}


def _stream_readers(topics: Collection[str], queries: Sequence[QueryDefinition]) -> list[QueryDefinition]:
    return [query for query in queries if not _stream_topics([query]).isdisjoint(topics)]


def _of_known_topics(name: str, topics: Collection[str], queries: Sequence[QueryDefinition]) -> Iterator[Consequence]:
    repeated = sorted(_stream_topics(queries).intersection(topics))
    if readers := _stream_readers(repeated, queries):
        ids = [query.id for query in readers]
        message = (
            f"if connector {name} writes its records again, the SQL queries that read {join_names(repeated, _NAMED)} "
            f"as a stream count or emit those records again: {join_names(ids, _NAMED)}"
        )
        steps = ", ".join(recomputing_steps(readers, queries, emptied_inputs=repeated))
        advice = f"{_WHEN}, run: {steps}. {_INPUT_COST}. {RECOMPUTING_COSTS}"
        yield warning(_KIND, message, advice, connector=name, queries=ids, topics=repeated)
    looked_up = [topic for topic in topics if topic not in repeated]
    if tables := [query for query in queries if query.sink.kind == "TABLE" and {*query.input_topics} & {*looked_up}]:
        ids, read = [query.id for query in tables], [t for t in looked_up if any(t in q.input_topics for q in tables)]
        message = (
            f"a new snapshot of connector {name} has no record for a row that was deleted meanwhile, so such a row "
            f"stays in {join_names(read, _NAMED)} and in the results of {join_names(ids, _NAMED)}"
        )
        steps = ", ".join(recomputing_steps(tables, queries, emptied_inputs=read))
        advice = f"to remove such rows, {_MOMENT}, run: {steps}. {_INPUT_COST}. {RECOMPUTING_COSTS}"
        yield warning("sql-deleted-rows-stay", message, advice, connector=name, queries=ids, topics=read)


def _of_unknown_topics(name: str, queries: Sequence[QueryDefinition]) -> Iterator[Consequence]:
    candidates = _stream_topics(queries) - {query.sink.topic for query in queries}
    if ids := [query.id for query in _stream_readers(candidates, queries)]:
        message = (
            f"if connector {name} writes its records again, each SQL query that reads one of its topics as a stream "
            "counts or emits those records again; the connector's topics are unknown, so check "
            f"{join_names(ids, _NAMED)}"
        )
        advice = (
            f"{_WHEN}, pause those queries and the queries that read their results, trim the topics of the connector "
            f"and of the results with --to-latest, and restart the queries with --from earliest. {_INPUT_COST}. "
            f"{RECOMPUTING_COSTS}"
        )
        yield warning(_KIND, message, advice, connector=name, queries=ids, topics=[])


ADDED_CONSEQUENCES: Final = AddedConsequences(repeat_consequences)
