"""What creating a query and restarting a query have in common: its id, its start offsets, and who will run it."""

from __future__ import annotations

import re
import secrets
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from typing import Final, Literal

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.snapshot import Topic, topics_of
from logctl.admin.contexts.session import Session
from logctl.admin.topics.service_topics import service_topics
from logctl.client.deadline import now_ms
from logctl.client.names import unknown_topics
from logctl.client.positions import ranges
from logctl.common.errors import AccessDenied, Declined, UsageError
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.admin.definitions.store import read_statuses
from logctl.services.sql.admin.masking import masking_rules
from logctl.services.sql.admin.queries.reads import describe_election, start_service_advice
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, QueryDefinition
from logctl.services.sql.model.status import STATUS_TOPIC

QueryStart = Literal["earliest", "latest", "committed", "state"]
_NAME_IN_ID_MAX: Final = 40


def new_query_id(sink: SqlRelation, is_insert: bool) -> str:
    """'CTAS_TOTALS_3F9A1C'. The id is random, so that it differs also from the ids of a deleted definitions topic."""
    prefix = "INSERTQUERY" if is_insert else "CSAS" if sink.kind == "STREAM" else "CTAS"
    name = re.sub("[^A-Z0-9]+", "_", sink.name.upper())[:_NAME_IN_ID_MAX]
    return f"{prefix}_{name}_{secrets.token_hex(3).upper()}"


def find_topic(session: Session, name: str) -> Topic | None:
    topics, failures = topics_of(session.cluster, session.cluster.refresh(session.deadline, (name,)))
    for failure in failures.values():
        raise failure
    return topics.get(name)


def existing_topic(session: Session, name: str) -> Topic:
    """Raises OperationFailed, with similar names."""
    if (topic := find_topic(session, name)) is None:
        raise unknown_topics([name], [other.name for other in session.cluster.refresh(session.deadline, None).topics])
    return topic


def refuse_reserved_topic(session: Session, name: str, topic: Topic | None) -> None:
    """Raises Declined for a topic that holds the state of brokers or of a service."""
    held = service_topics(session.cluster, [name], session.deadline).get(name)
    if held or name in (DEFINITIONS_TOPIC, STATUS_TOPIC) or name.startswith("__") or (topic and topic.internal):
        reason = held.reason if held else "the topic is an internal topic"
        raise Declined(f"SQL statements do not change topic {name}: {reason}", "name another topic")


def refuse_copy_under_masks(session: Session, options: SqlOptions) -> None:
    if masking_rules(session, options):
        raise Declined(
            "cannot start a continuous query while masking rules apply: its result topic would hold unmasked values",
            "start the continuous query in a context without masking rules, or view masked results with "
            "SELECT ... EMIT CHANGES",
        )


def start_offsets(
    session: Session, inputs: Sequence[SqlRelation], topics: Mapping[str, Topic], *, from_end: bool
) -> dict[str, tuple[int, ...]]:
    """For the input topics that are in `topics`. A table is always read from its beginning: all its rows count."""
    whole = table_topics(inputs, is_skipping=from_end)
    partitions = [(name, partition.number) for name, topic in topics.items() for partition in topic.partitions]
    held = ranges(session.cluster, partitions, True, session.deadline)
    return {
        name: tuple(
            held[name, partition.number].end if from_end and name not in whole else held[name, partition.number].first
            for partition in topic.partitions
        )
        for name, topic in topics.items()
    }


def record_ranges(session: Session, topic: Topic) -> list[tuple[int, int]]:
    """Return the first offset and the end offset of each partition, by its number."""
    partitions = [(topic.name, number) for number in range(len(topic.partitions))]
    held = ranges(session.cluster, partitions, False, session.deadline)
    return [held[partition] for partition in partitions]


def table_topics(inputs: Sequence[SqlRelation], *, is_skipping: bool) -> set[str]:
    """Raises UsageError if a stream that is to skip records shares its topic with a table."""
    whole = {relation.topic for relation in inputs if relation.kind == "TABLE"}
    for relation in inputs:
        if is_skipping and relation.kind == "STREAM" and relation.topic in whole:
            raise UsageError(
                f"the query cannot skip earlier records of stream {relation.name}: the query also reads the stream's "
                f"topic {relation.topic} as a table, which needs all records",
                "use SET 'auto.offset.reset' = 'earliest' for a new query, or --from earliest to restart a query",
            )
    return whole


def topic_ids(topics: Mapping[str, Topic]) -> dict[str, str]:
    return {name: topic.id_text for name, topic in topics.items() if any(topic.topic_id)}


def service_warnings(session: Session, queries: Collection[QueryDefinition]) -> list[Consequence]:
    """A warning if one of the queries needs the SQL service, and no instance that can run it is seen."""
    if all(query.engine != "logctl" for query in queries):
        return []
    has_instance, failure = describe_election(session)
    if has_instance:
        return []
    with suppress(AccessDenied):
        if any(not status.is_stale(now_ms()) for status in read_statuses(session.cluster, session.deadline).values()):
            return []
    if failure is not None:
        message = f"cannot check whether the SQL service, which the query needs, is running: {failure.message}"
        return [warning("sql-service-absent", message)]
    message = f"no SQL service runs for this cluster, so the query gives no results yet: {start_service_advice()}"
    return [warning("sql-service-absent", message)]
