"""The consequences of a failover for continuous SQL queries. sql/model/mirrored.py has the rules."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Final

from logctl.admin.changes.consequence import Consequence, unknown, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.resource_kinds import AddedConsequences
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed
from logctl.services.mirror.admin.service_effects import failovers_in
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_rules import is_followed
from logctl.services.mirror.model.local_copies import local_copies
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.admin.queries.mirror_advice import INEXACT_AFTER_LOSS, advice_after_loss
from logctl.services.sql.admin.queries.positions import has_saved_state, query_positions
from logctl.services.sql.admin.queries.recomputing import input_histories, writers_first
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, QueryDefinition
from logctl.services.sql.model.input_history import result_changes
from logctl.services.sql.model.mirrored import (
    competing_mirror,
    restart_command,
    restart_start,
    skipping_advice,
    uncounted_inputs,
)
from logctl.services.sql.model.saved_state import needs_state
from logctl.wire.primitives import uuid_text

_NAMED_QUERIES: Final = 100


def _saving_advice() -> str:
    return (
        "the restart overwrites such a table's rows with results of the remaining records alone, also in sinks; if you "
        f"need the present rows, save them before the restart with {Command('record consume TOPIC -o json')}"
    )


def failover_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the consequences of each failover in the plan."""
    for failover in failovers_in(plan, session):
        yield from _query_consequences(session, *failover)


def _query_consequences(
    session: Session, source: Cluster | None, definition: MirrorDefinition, copied: Collection[str]
) -> Iterator[Consequence]:
    """Yield what the queries of both clusters need. `source` is None if it is lost. `copied`: the source's names."""
    session.deadline.renew()
    try:
        on_target = _queries(session, session.cluster)
        own = _runnable(session, on_target)
        on_source = [query for query in on_target if query not in own] if source is None else _queries(session, source)
        is_carried = DEFINITIONS_TOPIC in copied and not definition.has_prefix
        affected = [query for query in on_source if any(topic in copied for topic in query.input_topics)]
        if is_carried:
            moving = [query for query in affected if query.id not in {entry.id for entry in own}]
            yield from _of_carried(session, moving, on_source, definition, copied, source)
        else:
            written = {query.sink.topic for query in own}
            yield from _of_left([query for query in affected if query.sink.topic not in written], definition)
        yield from _of_target(session, own, definition)
    except (OperationFailed, DeadlineExceeded) as error:
        yield unknown(f"cannot check whether SQL queries use the mirrored topics: {error.message}")


def _queries(session: Session, cluster: Cluster) -> list[QueryDefinition]:
    """Return the queries, each after the writers of its inputs."""
    try:
        return writers_first(read_definitions(cluster, session.deadline).queries.values())
    except AccessDenied:  # also the answer of a cluster without SQL
        return []


def _runnable(session: Session, queries: Sequence[QueryDefinition]) -> list[QueryDefinition]:
    """Return the queries that were defined on the target's own topics."""
    if not queries:
        return []
    ids = {topic.name: uuid_text(topic.topic_id) for topic in session.cluster.refresh(session.deadline, None).topics}
    return [query for query in queries if all(ids.get(name) == known for name, known in query.topic_ids.items())]


def _about(queries: Sequence[QueryDefinition], effect: Consequence) -> Consequence:
    """Return the consequence with the ids of these queries, before its message and as a field."""
    ids = [query.id for query in queries]
    subject = f"SQL {'query' if len(ids) == 1 else 'queries'} {join_names(ids, _NAMED_QUERIES)}"
    return effect._replace(message=f"{subject}: {effect.message}", fields={"queries": ids})


def _of_left(queries: Sequence[QueryDefinition], definition: MirrorDefinition) -> Iterator[Consequence]:
    if not queries:
        return
    if definition.has_prefix:
        advice = "define the queries on the target with the prefixed topics, and with result topics of their own"
    else:
        advice = f"to carry the queries over, first add --topic {DEFINITIONS_TOPIC} to `mirror run`"
    effect = (
        "the definitions stay on the source cluster; a query that is defined anew on the target reads the copied "
        "input from its beginning, and repeats the results that were copied"
    )
    yield _about(queries, warning("sql-queries-left", effect, advice))


def _of_carried(
    session: Session,
    queries: Sequence[QueryDefinition],
    all_queries: Sequence[QueryDefinition],
    definition: MirrorDefinition,
    copied: Collection[str],
    source: Cluster | None,
) -> Iterator[Consequence]:
    if not queries:
        return
    if missing := sorted({topic for query in queries for _, topic in query.topic_rights if topic not in copied}):
        lacking = [query for query in queries if any(topic in missing for _, topic in query.topic_rights)]
        effect = f"the mirror does not copy {join_names(missing, 10)}, which the queries read or write"
        yield _about(lacking, warning("sql-topics-left-out", effect, "first run the mirror with these topics too"))

    def has_offsets(query: QueryDefinition) -> bool:
        return is_followed(definition, query.group_id)

    if source is None:
        advice = advice_after_loss(session, queries, all_queries, has_offsets)
        yield _about(queries, warning("sql-inconsistent-results", INEXACT_AFTER_LOSS, advice))
        return
    inputs = {topic for query in queries for topic in query.input_topics}
    own = [
        entry for entry in local_copies(session.cluster, inputs, session.deadline) if entry.mirror == definition.name
    ]
    uncounted = [query for query in queries if any(uncounted_inputs(query, entry) for entry in own)]

    def has_state(query: QueryDefinition) -> bool:
        return query not in uncounted and has_saved_state(source, query, session.deadline)

    starts = {
        query.id: restart_start(query, has_moved_offsets=has_offsets(query), has_state=has_state(query))
        for query in queries
    }
    commands = [restart_command(query, starts[query.id]) for query in queries]
    effect = "the definitions are copied, but no query runs on the target until it is restarted"
    if "state" in starts.values():
        effect += "; --from state reads the query's state from the source cluster, which must still be running"
    advice = f"after the failover and before the producers start, run on the target: {', '.join(commands)}"
    yield _about(queries, warning("sql-restart-needed", effect, advice))
    stateless = [query for query in queries if needs_state(query) and starts[query.id] != "state"]
    if joins := [query for query in stateless if query.sink.kind == "STREAM"]:
        effect = "the restarted join of streams does not pair a record from before the failover with a later record"
        yield _about(joins, warning("sql-join-state-left", effect))
    if tables := [query for query in stateless if query.sink.kind == "TABLE"]:
        effect = "the restart computes each table again, so its readers get the rows again"
        if uncounted:
            effect += ", and the rows count the records that `mirror resume` has kept, which --from state leaves out"
        histories = input_histories(session, tables, source)  # offsets in a new copy start at 0
        changes = [sentence for query in tables for sentence in result_changes(query, histories, query)]
        yield _about(
            tables, warning("sql-tables-recomputed", "; ".join((effect, *changes)), _saving_advice() if changes else "")
        )


def _of_target(
    session: Session, queries: Sequence[QueryDefinition], definition: MirrorDefinition
) -> Iterator[Consequence]:
    """Yield a warning for each query of the target that will fail. The mirror is judged as if it had failed over."""
    if not queries:
        return
    topics = {topic for query in queries for _, topic in query.topic_rights}
    ended_ms = max(query.created_ms for query in queries) + 1
    ended = [
        entry._replace(phase=entry.phase._replace(failed_over_ms=ended_ms), is_switching=False)
        for entry in local_copies(session.cluster, topics, session.deadline)
        if entry.mirror == definition.name
    ]
    positions = query_positions(session.cluster, queries, session.deadline) if ended else {}
    for query in queries:
        offsets = {(entry.topic, entry.partition): entry.offset for entry in positions.get(query.id, ())}
        if competing_mirror(query, offsets, ended):
            effect = (
                f"the mirror has copied both unread input of this query of the target and the results in topic "
                f"{query.sink.topic}, so the query must not continue where it is"
            )
            advice = (
                f"after the failover, pause the query on the target unless it has failed, and {skipping_advice(query)}"
            )
            yield _about([query], warning("sql-results-copied", effect, advice))


ADDED_CONSEQUENCES: Final = AddedConsequences(failover_consequences)
