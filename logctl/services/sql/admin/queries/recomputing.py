"""The commands with which an operator computes the results of queries again, without doubling any in their topics."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Final

from logctl.services.sql.model.definitions import QueryDefinition

RECOMPUTING_COSTS: Final = (
    "Sink connectors and other groups that read the result topics then get all results again, so empty their "
    "destinations first; a mirror's target keeps the old results too, until you trim it. The trim also deletes rows "
    "of other producers, and results whose input has expired"
)


def upstream_queries(queries: Iterable[QueryDefinition], topic: str) -> list[QueryDefinition]:
    """Return the queries whose results reach the topic, each after its own writers."""
    writers: dict[str, list[QueryDefinition]] = {}
    for query in queries:
        writers.setdefault(query.sink.topic, []).append(query)
    ordered: list[QueryDefinition] = []

    def visit(written: str) -> None:
        for query in writers.pop(written, ()):
            for input_topic in query.input_topics:
                visit(input_topic)
            ordered.append(query)

    visit(topic)
    return ordered


def writers_first(queries: Collection[QueryDefinition]) -> list[QueryDefinition]:
    """Return the queries, each after the writers of its inputs."""
    ordered = {entry.id: entry for query in queries for entry in upstream_queries(queries, query.sink.topic)}
    return list(ordered.values())


def recomputing_steps(failed: Sequence[QueryDefinition], queries: Sequence[QueryDefinition]) -> Iterator[str]:
    """Yield the steps for the failed queries, and for all queries that read or write an emptied result topic."""
    affected = list(failed)
    for query in affected:  # which grows meanwhile
        users = (other for other in queries if query.sink.topic in (*other.input_topics, other.sink.topic))
        affected += [other for other in users if other not in affected]
    pausable = [query for query in affected if query.engine == "logctl"]
    if pausable:
        yield f"`logctl sql query pause {' '.join(query.id for query in pausable)}`"
        yield "`logctl sql query list` until they have stopped"
    for topic in dict.fromkeys(query.sink.topic for query in affected):
        yield f"`logctl topic trim {topic} --to-latest`"
    jobs = [query for query in reversed(affected) if query not in pausable]
    for query in (*jobs, *pausable):  # a Flink job still runs, and must end before its input is written again
        yield f"`logctl sql query restart {query.id} --from earliest`"
