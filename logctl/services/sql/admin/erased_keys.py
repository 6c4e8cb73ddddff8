"""Names the continuous queries that may still hold the values of a key which was erased from a topic."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.resource_kinds import AddedConsequences
from logctl.admin.contexts.session import Session
from logctl.services.sql.admin.definitions.store import read_definitions


def queries_of_erased_key(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield each query that reads the topic, directly or through the results of other queries."""
    topic = plan.steps[0].arguments["topic"]
    others, reached = dict(read_definitions(session.cluster, session.deadline).queries), {topic}
    while readers := [query for query in others.values() if reached.intersection(query.input_topics)]:
        for query in readers:
            del others[query.id]
            reached.add(query.sink.topic)
            changelog = f" and its changelog {query.changelog_topic}" if query.engine == "logctl" else ""
            message = (
                f"query {query.id} may have copied the values to its result topic {query.sink.topic}, and to its "
                f"state{changelog}, if it keeps state"
            )
            advice = "erase them from the result topic too, and end the query if its state must lose them for certain"
            yield warning("query-results-remain", message, advice, topic=query.sink.topic, query=query.id)


ADDED_CONSEQUENCES: Final = AddedConsequences(queries_of_erased_key)
