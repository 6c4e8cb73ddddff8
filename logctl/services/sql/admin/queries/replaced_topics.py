"""What a failover or a restore means for continuous SQL queries. sql/model/mirrored.py has the rules."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from logctl.admin.changes.consequence import Consequence, unknown, warning
from logctl.admin.changes.snapshot import topics_of
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.admin.restoring.replaced import ReplacedTopics, ReplacedTopicsHook
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed
from logctl.services.mirror.model.local_copies import local_copies
from logctl.services.sql.admin.definitions.new_queries import record_ranges
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.admin.queries.mirror_advice import INEXACT_AFTER_LOSS, advice_after_loss
from logctl.services.sql.admin.queries.positions import committed_offsets, has_saved_state, query_positions
from logctl.services.sql.admin.queries.recomputing import input_histories, recovery_advice, writers_first
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, QueryDefinition, SqlDefinitions
from logctl.services.sql.model.input_history import InputHistory, result_changes
from logctl.services.sql.model.mirrored import (
    competing_mirror,
    restart_command,
    restart_start,
    skipping_advice,
    uncounted_inputs,
)
from logctl.services.sql.model.saved_state import needs_state, saved_state
from logctl.wire.primitives import uuid_text

_NAMED_QUERIES: Final = 100


def _saving_advice() -> str:
    return (
        "the restart overwrites such a table's rows with results of the remaining records alone, also in sinks; if you "
        f"need the present rows, save them before the restart with {Command('record consume TOPIC -o json')}"
    )


def _consequences(session: Session, event: ReplacedTopics) -> Iterator[Consequence]:
    try:
        yield from _after_failover(session, event) if event.mirror else _after_restore(session, event)
    except (AccessDenied, OperationFailed, DeadlineExceeded) as error:
        yield unknown(f"cannot check whether SQL queries use the topics: {error.message}")


def _after_failover(session: Session, event: ReplacedTopics) -> Iterator[Consequence]:
    """Yield what the queries of both clusters need."""
    on_target, source = _queries(session, session.cluster), event.source
    own = _runnable(session, on_target)
    on_source = [query for query in on_target if query not in own] if source is None else _queries(session, source)
    affected = [query for query in on_source if any(topic in event.names for topic in query.input_topics)]
    if event.keeps(DEFINITIONS_TOPIC):
        moving = [query for query in affected if query.id not in {entry.id for entry in own}]
        yield from _of_carried(session, moving, on_source, event)
    else:
        written = {query.sink.topic for query in own}
        yield from _of_left([query for query in affected if query.sink.topic not in written], event)
    yield from _of_target(session, own, event.mirror)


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


def _of_left(queries: Sequence[QueryDefinition], event: ReplacedTopics) -> Iterator[Consequence]:
    if not queries:
        return
    if not all(map(event.keeps, event.names)):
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
    event: ReplacedTopics,
) -> Iterator[Consequence]:
    copied, source = event.names, event.source
    if not queries:
        return
    if missing := sorted({topic for query in queries for _, topic in query.topic_rights if topic not in copied}):
        lacking = [query for query in queries if any(topic in missing for _, topic in query.topic_rights)]
        effect = f"the mirror does not copy {join_names(missing, 10)}, which the queries read or write"
        yield _about(lacking, warning("sql-topics-left-out", effect, "first run the mirror with these topics too"))

    def has_offsets(query: QueryDefinition) -> bool:
        return event.moves_group(query.group_id)

    if source is None:
        advice = advice_after_loss(session, queries, all_queries, has_offsets)
        yield _about(queries, warning("sql-inconsistent-results", INEXACT_AFTER_LOSS, advice))
        return
    inputs = {topic for query in queries for topic in query.input_topics}
    own = [entry for entry in local_copies(session.cluster, inputs, session.deadline) if entry.mirror == event.mirror]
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


def _of_target(session: Session, queries: Sequence[QueryDefinition], mirror: str) -> Iterator[Consequence]:
    """Yield a warning for each query of the target that will fail. The mirror is judged as if it had failed over."""
    if not queries:
        return
    topics = {topic for query in queries for _, topic in query.topic_rights}
    ended_ms = max(query.created_ms for query in queries) + 1
    ended = [
        entry._replace(phase=entry.phase._replace(failed_over_ms=ended_ms), is_switching=False)
        for entry in local_copies(session.cluster, topics, session.deadline)
        if entry.mirror == mirror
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


def _after_restore(session: Session, event: ReplacedTopics) -> Iterator[Consequence]:
    """Yield a warning for the queries that use the restored topics, with the commands that start them again."""
    topics, is_carried = event.restored, event.keeps(DEFINITIONS_TOPIC)
    queries = _saved_queries(event) if is_carried else _queries(session, session.cluster)
    if not queries:
        return
    existing, _ = topics_of(session.cluster, session.cluster.refresh(session.deadline, None))
    ids = {name: topic.id_text for name, topic in existing.items()}

    def replaced(query: QueryDefinition) -> set[str]:
        return {name for name, known in query.topic_ids.items() if ids.get(name) != known}.union(topics)

    def has_records(name: str) -> bool:
        if name in topics:
            return topics[name].has_records
        return name in existing and any(end > first for first, end in record_ranges(session, existing[name]))

    def has_group(query: QueryDefinition, name: str) -> bool:
        if name in topics:
            return query.group_id in topics[name].commits
        return any(
            topic == name for topic, _ in committed_offsets(session.cluster, [query], session.deadline)[query.id]
        )

    def has_offsets(query: QueryDefinition) -> bool:
        """Return whether --from committed doubles no results. It reads an input without offsets from the beginning,
        which is right if that input or the result topic is empty."""
        streams = {relation.topic for relation in query.inputs if relation.kind == "STREAM"}
        reread = (name for name in streams & replaced(query) if not has_group(query, name))
        return not (any(map(has_records, reread)) and has_records(query.sink.topic))

    def has_state(query: QueryDefinition) -> bool:
        """Return whether all inputs are replaced, and a changelog belongs to their offsets."""
        if not (set(query.input_topics) <= replaced(query) and has_records(query.changelog_topic)):
            return False
        if (head := topics.get(min(query.input_topics))) is None:
            return has_saved_state(session.cluster, query, session.deadline)
        return any(saved_state(query, metadata) for metadata in head.commits.get(query.group_id, ()))

    changed = set(topics).union(*map(replaced, queries if is_carried else ()))
    if failing := [query for query in queries if any(topic in changed for _, topic in query.topic_rights)]:
        saved = {
            name: InputHistory(one.cleanup_policy, one.first_offsets, one.topic_id) for name, one in topics.items()
        }
        starts = {
            query.id: restart_start(query, has_moved_offsets=has_offsets(query), has_state=has_state(query))
            for query in failing
        }
        advice = recovery_advice(
            failing, queries, input_histories(session, queries) | saved, starts, "after the restore"
        )
        effect = "a query cannot continue on a restored topic, and will fail"
        yield _about(failing, warning("restore-fails-queries", effect, advice))


def _saved_queries(event: ReplacedTopics) -> list[QueryDefinition]:
    definitions = SqlDefinitions()
    for key, value in event.newest_values(DEFINITIONS_TOPIC).items():
        definitions.apply(key, value)
    return list(definitions.queries.values())


HOOK: Final = ReplacedTopicsHook(_consequences)
