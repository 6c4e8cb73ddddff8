"""Moves a query's progress on, and with it the offsets from which a rebuild would have to read. Pure.

A mark notes the offsets and the highest stream time at one step. When the watermark has passed that time by the query's
horizon, no record before the mark affects the state: the replay offsets move to the mark, and a new mark is set. So a
rebuild of windows reads about two horizons of records, and survives the retention of older ones.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from logctl.client.positions import TopicPartition
from logctl.services.sql.model.continuous.plan import QueryPlan
from logctl.services.sql.model.continuous.replay import affects_state
from logctl.services.sql.server.checkpoint import PartitionProgress

QueryProgress = Mapping[TopicPartition, PartitionProgress]


class ReplayMark(NamedTuple):
    time_ms: int
    partitions: QueryProgress


def replayed_topics(plan: QueryPlan, kind: str) -> set[str]:
    """The topics of the inputs of this kind that a rebuild needs."""
    return {relation.topic for relation in plan.inputs if relation.kind == kind and affects_state(plan, relation)}


def advanced(
    plan: QueryPlan,
    before: QueryProgress,
    offsets: Mapping[TopicPartition, int],
    counts: Mapping[TopicPartition, int],
    derived_offsets: Mapping[TopicPartition, int],
) -> QueryProgress:
    """The progress after a step that has read `counts` records. A partition that is new starts at offset 0."""
    needed = replayed_topics(plan, "STREAM") | replayed_topics(plan, "TABLE")
    after = {}
    for partition, offset in offsets.items():
        _, replay_offset, replay_records, _ = before.get(partition, PartitionProgress(0, 0))
        derived_offset = derived_offsets.get(partition, -1)
        if partition[0] in needed:
            replay_records += counts.get(partition, 0)
            after[partition] = PartitionProgress(offset, replay_offset, replay_records, derived_offset)
        else:
            after[partition] = PartitionProgress(offset, offset, 0, derived_offset)
    return after


def moved_to(plan: QueryPlan, progress: QueryProgress, mark: ReplayMark) -> QueryProgress:
    """The progress without the streams' records before the mark."""
    topics = replayed_topics(plan, "STREAM") - replayed_topics(plan, "TABLE")
    after = dict(progress)
    for partition, marked in mark.partitions.items():
        if partition[0] in topics:
            replay_records = progress[partition].replay_records - marked.replay_records
            after[partition] = progress[partition]._replace(replay_offset=marked.offset, replay_records=replay_records)
    return after
