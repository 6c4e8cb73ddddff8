"""The advice for queries that cannot continue: to keep their results, or to compute them again without doubling any."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from logctl.client.admin.configs import TopicSettings, topic_settings
from logctl.client.positions import ranges
from logctl.common.advice import Command
from logctl.services.sql.model.definitions import QueryDefinition
from logctl.services.sql.model.input_history import InputHistory, result_changes
from logctl.services.sql.model.mirrored import restart_command
from logctl.wire.primitives import uuid_text

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.client.routing import Cluster

RECOMPUTING_COSTS: Final = (
    "Sink connectors and other groups that read the result topics then get all results again, so empty their "
    "destinations first; a mirror's target keeps the old results too, until you trim it. The trim also deletes rows "
    "of other producers, and results whose input has expired"
)
REPLAY_COST: Final = (
    "a join of streams without a saved state reads its inputs again, and finds no partners among expired records"
)
_START_COSTS: Final = {
    "committed": (
        "At its committed offsets, a query repeats or misses results as far as those offsets are older or newer than "
        "the results"
    ),
    "earliest": "With --from earliest, a table's rows no longer count input that has expired",
    "latest": "A query with --from latest has no offsets to continue at, and skips its unread records",
}


def input_histories(
    session: Session, queries: Iterable[QueryDefinition], source: Cluster | None = None
) -> dict[str, InputHistory]:
    """Return the history of each input topic that exists and that this user may describe. `source`: read that cluster
    in place of the session's."""
    cluster, deadline = source or session.cluster, session.deadline
    names = sorted({name for query in queries for name in query.input_topics})
    topics = [topic for topic in cluster.refresh(deadline, names).topics if not topic.error_code]
    partitions = {topic.name: [(topic.name, n) for n in range(len(topic.partitions))] for topic in topics}
    held = ranges(cluster, [partition for each in partitions.values() for partition in each], False, deadline)
    values = {
        name: settings.values
        for name, settings in topic_settings(cluster, partitions, deadline).items()
        if isinstance(settings, TopicSettings)
    }
    return {
        topic.name: InputHistory(
            values.get(topic.name, {}).get("cleanup.policy"),
            tuple(held[partition].first for partition in partitions[topic.name]),
            uuid_text(topic.topic_id),
            all(values.get(topic.name, {}).get(limit) == "-1" for limit in ("retention.ms", "retention.bytes")),
        )
        for topic in topics
    }


def recovery_advice(
    failed: Sequence[QueryDefinition],
    queries: Sequence[QueryDefinition],
    histories: Mapping[str, InputHistory],
    starts: Mapping[str, str],
    when: str,
) -> str:
    """Return the remedy for the `failed` ones among all `queries`. `starts`: for each failed query, the --from that
    keeps its results. That way comes first if it keeps a table's state, or if the other way changes a stream."""
    affected = _affected(failed, queries)
    changes = {query.id: list(result_changes(query, histories, query)) for query in affected}
    reasons = "; ".join(sentence for sentences in changes.values() for sentence in sentences)
    replacing = f"run {when}: {', '.join(recomputing_steps(failed, queries))}. {RECOMPUTING_COSTS}"
    keeping = f"run {when}: {_keeping_steps(failed, starts)}"
    start = f"computing the results again can change them: {reasons}. To" if reasons else "to"
    changes_stream = any(changes[query.id] for query in affected if query.sink.kind == "STREAM")
    keeps_table = any(starts[query.id] == "state" for query in failed if query.sink.kind == "TABLE")
    if changes_stream or keeps_table:
        return f"{start} keep the existing results, {keeping}. To replace the results instead, {replacing}"
    return f"{start} replace the results, {replacing}. To keep the existing results instead, {keeping}"


def _keeping_steps(failed: Sequence[QueryDefinition], starts: Mapping[str, str]) -> str:
    """Return the commands that restart the queries without emptying a topic, and what each kind of start costs."""
    restarts = (restart_command(query, starts[query.id]) for query in failed)
    used = {"committed" if start == "state" else start for start in starts.values()}
    costs = (cost for start, cost in _START_COSTS.items() if start in used)
    return ". ".join((", ".join((*_pausing_steps(failed), *restarts)), *costs))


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


def _affected(failed: Sequence[QueryDefinition], queries: Sequence[QueryDefinition]) -> list[QueryDefinition]:
    """Return the failed queries, and all queries that read or write an emptied result topic."""
    affected = list(failed)
    for query in affected:  # which grows meanwhile
        users = (other for other in queries if query.sink.topic in (*other.input_topics, other.sink.topic))
        affected += [other for other in users if other not in affected]
    return affected


def _pausing_steps(queries: Sequence[QueryDefinition]) -> Iterator[str]:
    if ids := [query.id for query in queries if query.engine == "logctl"]:
        yield str(Command(t"sql query pause {ids}"))
        yield f"{Command('sql query list')} until they have stopped"


def recomputing_steps(
    failed: Sequence[QueryDefinition], queries: Sequence[QueryDefinition], emptied_inputs: Sequence[str] = ()
) -> Iterator[str]:
    """Yield the steps for the failed queries, and for all queries that read or write an emptied result topic. The
    steps also trim the topics in `emptied_inputs`."""
    affected = _affected(failed, queries)
    pausable = [query for query in affected if query.engine == "logctl"]
    yield from _pausing_steps(affected)
    for topic in dict.fromkeys((*emptied_inputs, *(query.sink.topic for query in affected))):
        yield str(Command(t"topic trim {topic} --to-latest"))
    jobs = [query for query in reversed(affected) if query not in pausable]
    for query in (*jobs, *pausable):  # a Flink job still runs, and must end before its input is written again
        yield restart_command(query, "earliest")
