"""How far continuous queries have read: their committed offsets and their lag."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import Topic, topics_of
from logctl.admin.groups.changes import group_states
from logctl.admin.groups.committed import place
from logctl.admin.groups.groups import GroupSelection
from logctl.admin.groups.lag_reading import lag_of_groups
from logctl.client.admin.offsets import stable_offsets
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, ranges
from logctl.client.routing import Cluster
from logctl.common.errors import Cancelled, LogctlError
from logctl.services.sql.model.definitions import QueryDefinition
from logctl.services.sql.model.saved_state import needs_state, saved_state
from logctl.wire.primitives import uuid_text

_PATIENCE_S: Final = 5.0


class QueryPosition(NamedTuple):
    """`offset`: the next offset to read. `end`: the last stable offset."""

    topic: str
    partition: int
    offset: int
    end: int
    lag: int


def committed_offsets(
    cluster: Cluster, queries: Sequence[QueryDefinition], deadline: Deadline
) -> dict[str, dict[TopicPartition, int]]:
    """By query id; empty for a query that has not committed a step."""
    groups = group_states(cluster, tuple(query.group_id for query in queries), deadline)
    for failure in groups.failures.values():
        raise failure
    offsets = {group: state["offsets"] for group, state in groups.states.items() if state}
    return {
        query.id: {place(name): offset for name, offset in offsets.get(query.group_id, {}).items()} for query in queries
    }


def checkpoint_text(cluster: Cluster, query: QueryDefinition, deadline: Deadline) -> str:
    """Return the metadata of the group's first offset, which holds the checkpoint; empty without that offset."""
    first = min(query.input_topics), 0
    cluster.refresh(deadline, query.input_topics)
    offsets = stable_offsets(cluster, query.group_id, [first], deadline.at_most(min(_PATIENCE_S, deadline.left_s / 2)))
    return offsets[first].metadata if first in offsets else ""


def has_saved_state(cluster: Cluster, query: QueryDefinition, deadline: Deadline) -> bool:
    """Return whether the query needs its state, and its committed offsets name a complete changelog."""
    return needs_state(query) and saved_state(query, checkpoint_text(cluster, query, deadline)) is not None


def kept_sink_partitions(
    cluster: Cluster, query: QueryDefinition, sink: Topic, deadline: Deadline
) -> tuple[int, list[str]]:
    """Return the `sink_partitions` for a query that replaces this query, and a warning if they are unknown. `sink`: the
    result topic as it is now."""
    if query.sink.kind != "TABLE" or query.engine != "logctl":
        return 0, []
    try:
        checkpoint = json.loads(checkpoint_text(cluster, query, deadline))
        is_same_topic = checkpoint["sink_id"] == uuid_text(sink.topic_id)
        return int(checkpoint.get("sink_partitions", 0)) if is_same_topic else 0, []
    except Cancelled:
        raise
    except LogctlError as error:
        reason = error.message
    except ValueError, TypeError, KeyError, RecursionError:
        reason = f"group {query.group_id} has no checkpoint"
    if query.sink_partitions or len(sink.partitions) == 1:
        return query.sink_partitions, []
    effect = f"if topic {query.sink.topic} has grown since the query began, keys move and their old rows stay"
    return 0, [f"{effect}, because the partitions of the keys are unknown: {reason}"]


def query_positions(
    cluster: Cluster, queries: Sequence[QueryDefinition], deadline: Deadline
) -> dict[str, list[QueryPosition]]:
    """By query id, without the queries whose topics are gone. A partition without a commit is at its start offset."""
    topics, _ = topics_of(cluster, cluster.refresh(deadline, {t for query in queries for t in query.input_topics}))
    queries = [query for query in queries if topics.keys() >= set(query.input_topics)]
    if not queries:
        return {}
    committed = committed_offsets(cluster, queries, deadline)
    only_markers = _only_markers_left(cluster, [query for query in queries if committed[query.id]], deadline)
    partitions = {name: [(name, entry.number) for entry in topic.partitions] for name, topic in topics.items()}
    held = ranges(cluster, [partition for each in partitions.values() for partition in each], True, deadline)

    def position(query: QueryDefinition, partition: TopicPartition) -> QueryPosition:
        offset, end = committed[query.id].get(partition, query.start_offset(*partition)), held[partition].end
        lag = 0 if (query.group_id, *partition, offset, end) in only_markers else max(0, end - offset)
        return QueryPosition(*partition, offset, end, lag)

    return {
        query.id: [position(query, partition) for topic in query.input_topics for partition in partitions[topic]]
        for query in queries
    }


def _only_markers_left(cluster: Cluster, queries: Sequence[QueryDefinition], deadline: Deadline) -> set[object]:
    """(group, topic, partition, offset, end) where no record lies between the offset and the end."""
    if not queries:
        return set()
    found = lag_of_groups(cluster, GroupSelection(tuple(query.group_id for query in queries)), deadline)
    return {
        (lag.group.name, entry.topic, entry.partition, entry.committed, entry.end)
        for lag in found.groups
        for entry in lag.partitions
        if entry.read_all
    }
