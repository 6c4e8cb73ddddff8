"""The rules for queries whose topics a mirror has copied. Pure.

Theory of operation
-------------------
A mirror copies a query's inputs, results and definition, and translates the offsets of its group. The definition holds
the topic ids of one cluster, so it fails on the target, and the operator restarts the query. The new query continues at
the translated offsets, and takes the old query's state over (saved_state.py). A table without a saved state is computed
again, which replaces its rows. After a lost source the offsets do not match the results, and the state is out of reach,
so all results are computed again.

A query that belongs to the target, such as the original query after a failback, must not read copied input whose
results were copied too. That query waits while the mirror runs, and fails once the mirror has failed over. A query
that was created or restarted after the failover reads what the operator chose.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING

from logctl.common.advice import Command
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, QueryDefinition
from logctl.services.sql.model.saved_state import can_replay

if TYPE_CHECKING:
    from logctl.client.positions import TopicPartition
    from logctl.services.mirror.model.local_copies import LocalCopies


def definitions_mirror(mirrors: Iterable[LocalCopies]) -> LocalCopies | None:
    """Return the mirror that has copied SQL definitions to this cluster, and has not failed over."""
    for entry in mirrors:
        definitions = entry.topics.get(DEFINITIONS_TOPIC)
        if definitions is not None and definitions.has_records and not entry.phase.is_failed_over:
            return entry
    return None


def origin_mirror(query: QueryDefinition, topic: str, mirrors: Iterable[LocalCopies]) -> LocalCopies | None:
    """Return the newest mirror that has copied this input from the cluster on which the query was defined."""
    known = query.topic_ids.get(topic)
    found = [entry for entry in mirrors if known and topic in entry.topics and entry.topics[topic].source_id == known]
    return max(found, key=lambda entry: entry.phase.failed_over_ms or float("inf"), default=None)


def competing_mirror(
    query: QueryDefinition, offsets: Mapping[TopicPartition, int], mirrors: Iterable[LocalCopies]
) -> LocalCopies | None:
    """Return a mirror that brings both unread input of the query and the results. `offsets`: the committed offsets."""
    for entry in mirrors:
        results = entry.topics.get(query.sink.topic)
        inputs = {topic: entry.topics[topic] for topic in query.input_topics if topic in entry.topics}
        if results is None or not inputs:
            continue
        if entry.phase.failed_over_ms is None:
            return entry
        if entry.is_switching:  # a commit of the query would make the failover's move of its group fail
            return entry._replace(phase=entry.phase._replace(failed_over_ms=None))
        has_unread_copies = any(
            copy.has_records and offsets.get((topic, number), query.start_offset(topic, number)) < end
            for topic, copy in inputs.items()
            for number, end in copy.ends.items()
        )
        if has_unread_copies and results.has_records and query.created_ms < entry.phase.failed_over_ms:
            return entry
    return None


def copied_problem(mirror: LocalCopies, topic: str) -> str:
    """Return why a query of the mirror's source cluster cannot read this input."""
    return (
        f"the query was defined on the source cluster of mirror {mirror.mirror}, and its input topic {topic} is a copy"
    )


def waiting_problem(query: QueryDefinition, mirror: LocalCopies) -> str:
    """Return why a query of the target waits while a competing mirror runs."""
    return f"mirror {mirror.mirror} copies both the query's input and its result topic {query.sink.topic}"


def doubling_problem(query: QueryDefinition, mirror: LocalCopies) -> str:
    """Return why a query of the target must not continue after the failover of a competing mirror."""
    return (
        f"mirror {mirror.mirror} has copied both the query's unread input and the results in topic "
        f"{query.sink.topic}, so the query would compute the same input a second time"
    )


def uncounted_inputs(query: QueryDefinition, mirror: LocalCopies) -> list[str]:
    """Return a table's inputs that have kept records. The state from the mirror's source has never seen those."""
    inputs = (topic for topic in query.input_topics if topic in mirror.topics and query.sink.kind == "TABLE")
    return [topic for topic in inputs if mirror.topics[topic].kept_records]


def restart_start(query: QueryDefinition, *, has_moved_offsets: bool, has_state: bool = False) -> str:
    """Return the value of --from that continues the query without a second result for a stream's record. `has_state`:
    a saved state belongs to the offsets."""
    if has_moved_offsets and (has_state or can_replay(query)):
        return "state"
    if query.sink.kind == "TABLE":
        return "earliest"
    return "committed" if has_moved_offsets and query.engine == "logctl" else "latest"


def restart_command(query: QueryDefinition, start: str, shown: Callable[[Command], str] = str) -> str:
    """Return the command in backticks. `shown`: `status.named`, for a status."""
    return shown(Command(t"sql query restart {query.id} --from {start}"))


def skipping_advice(query: QueryDefinition, shown: Callable[[Command], str] = str) -> str:
    """Return the remedy for a query whose unread input already has results."""
    command = restart_command(query, restart_start(query, has_moved_offsets=False), shown)
    if query.sink.kind == "TABLE":
        return f"run {command}, which computes the table's rows again"
    return f"run {command} before the producers start, which skips the unread records"
