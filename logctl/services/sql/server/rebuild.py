"""Rebuilds a query's state from its input topics, up to a checkpoint.

This serves a restarted join of streams, and the queries that a release without changelogs has started, until their
changelog is complete. For those earlier queries, fingerprints prove that the state is the same.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from contextlib import closing
from typing import Final, NamedTuple

import duckdb
import numpy as np

from logctl.client.consuming.chunk_reader import ChunkReader
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, ranges
from logctl.client.routing import Cluster
from logctl.common.errors import Cancelled
from logctl.services.sql.model.continuous.event_time import NO_TIME
from logctl.services.sql.model.continuous.ordered_reader import OrderedReader
from logctl.services.sql.model.continuous.pipeline import QueryPipeline
from logctl.services.sql.model.continuous.plan import QueryPlan
from logctl.services.sql.model.continuous.record_order import TopicChunks
from logctl.services.sql.model.continuous.replay import StateFingerprints, affects_state
from logctl.services.sql.model.schemas import SqlSchemas
from logctl.services.sql.server.checkpoint import PartitionProgress, QueryCheckpoint
from logctl.services.sql.server.commits import TIMEOUT_S

_POLL_S: Final = 0.25

ReplaySpans = dict[TopicPartition, tuple[int, int]]


class QueryEngineParts(NamedTuple):
    plan: QueryPlan
    database: duckdb.DuckDBPyConnection
    pipeline: QueryPipeline
    fingerprints: StateFingerprints | None
    schemas: SqlSchemas


class RebuildImpossible(ValueError):
    """The inputs no longer give the state that the query had."""


def replayed_topics(plan: QueryPlan, kind: str) -> set[str]:
    """The topics of the inputs of this kind that a rebuild needs."""
    return {relation.topic for relation in plan.inputs if relation.kind == kind and affects_state(plan, relation)}


def count_records(chunks: TopicChunks) -> Counter[TopicPartition]:
    counts: Counter[TopicPartition] = Counter()
    for topic, of_topic in chunks.items():
        for chunk in of_topic:
            counts.update({(topic, number): rows for number, rows in enumerate(np.bincount(chunk.partitions).tolist())})
    return counts


def with_replay_spans(
    plan: QueryPlan,
    before: Mapping[TopicPartition, PartitionProgress],
    after: Mapping[TopicPartition, PartitionProgress],
    counts: Counter[TopicPartition],
) -> dict[TopicPartition, PartitionProgress]:
    """Return the progress after a step that has read `counts` records, with the records that a rebuild needs."""
    needed, progress = replayed_topics(plan, "STREAM") | replayed_topics(plan, "TABLE"), dict(after)
    for partition in (partition for partition in after if partition[0] in needed):
        _, offset, records, _ = before.get(partition, PartitionProgress(0))
        progress[partition] = after[partition]._replace(
            replay_offset=offset, replay_records=records + counts[partition]
        )
    return progress


def replay_spans(cluster: Cluster, plan: QueryPlan, checkpoint: QueryCheckpoint, deadline: Deadline) -> ReplaySpans:
    """Raises RebuildImpossible. The fingerprint decides whether the lost first records of a table mattered."""
    held, streams, spans = ranges(cluster, checkpoint.partitions, False, deadline), replayed_topics(plan, "STREAM"), {}
    for (topic, number), progress in checkpoint.partitions.items():
        first, end = held[topic, number]
        if end < progress.offset:
            raise RebuildImpossible(
                f"partition {number} of topic {topic} has lost offsets {end} to {progress.offset - 1}"
            )
        if topic in streams and progress.replay_records and first > progress.replay_offset:
            raise RebuildImpossible(
                f"the state depends on partition {number} of topic {topic} from offset {progress.replay_offset}, and "
                f"retention or a DeleteRecords request has deleted the records before offset {first}"
            )
        if progress.replay_records and first < progress.offset:
            spans[topic, number] = max(first, progress.replay_offset), progress.offset
    return spans


def replay(
    cluster: Cluster,
    parts: QueryEngineParts,
    checkpoint: QueryCheckpoint,
    spans: ReplaySpans,
    step_bytes: int,
    lifetime: Deadline,
) -> None:
    """Fill an empty database. Raises RebuildImpossible if the state is not the checkpoint's, and Cancelled."""
    plan, database, pipeline, fingerprints, schemas = parts
    tables = plan.lookup_topics
    derived = checkpoint.derived_offsets
    # The stream times of derived topics may be far ahead of the watermark under which their records were read.
    is_held = any(topic not in tables for topic, _ in derived)
    limit_ms = NO_TIME if checkpoint.watermark_ms is None or is_held else checkpoint.watermark_ms
    counts: Counter[TopicPartition] = Counter()
    with closing(ChunkReader(cluster, spans, with_headers=plan.reads_headers, timeout_s=TIMEOUT_S)) as fetcher:
        reader = OrderedReader(fetcher, plan, database, schemas, step_bytes)
        unfinished = set(spans)
        while unfinished:
            if lifetime.cancelled:
                raise Cancelled("the rebuild of the query's state was stopped")
            reader.hold_streams(any(topic in tables for topic, _ in unfinished))
            reader.fetch(_POLL_S)
            chunks, offsets, _, _ = reader.peek()
            counts += count_records(chunks)
            unfinished = {partition for partition, (_, end) in spans.items() if offsets[partition] < end}
            database.begin()
            idle = checkpoint.partitions.keys() - unfinished
            result = pipeline.step(
                chunks,
                checkpoint.partitions,
                idle,
                watermark_limit_ms=limit_ms,
                derived_offsets=derived,
                merges_updates=True,
            )
            if fingerprints is not None:
                fingerprints.add(pipeline.joined_rows)
            database.commit()
            reader.consume(0, result.load)
    database.begin()
    pipeline.restore_watermark(checkpoint.watermark_ms)
    if fingerprints is not None:
        fingerprints.add(pipeline.joined_rows)
    database.commit()
    if fingerprints is not None:
        _check(plan, fingerprints, checkpoint, counts)


def _check(
    plan: QueryPlan, fingerprints: StateFingerprints, checkpoint: QueryCheckpoint, counts: Counter[TopicPartition]
) -> None:
    streams = replayed_topics(plan, "STREAM")
    for (topic, number), progress in checkpoint.partitions.items():
        if topic in streams and counts[topic, number] != progress.replay_records:
            raise RebuildImpossible(
                f"the query's state depends on {progress.replay_records:,} records of partition {number} "
                f"of topic {topic}, and compaction has left {counts[topic, number]:,} records"
            )
    assert checkpoint.fingerprint is not None
    found, wanted = fingerprints.current(checkpoint.watermark_ms), checkpoint.fingerprint
    if found.table_rows != wanted.table_rows:
        topic = " and ".join(sorted(replayed_topics(plan, "TABLE")))
        raise RebuildImpossible(
            f"the state had {wanted.table_rows:,} rows of topic {topic}, and compaction or retention has left "
            f"{found.table_rows:,} rows in the part of the topic that the query had read"
        )
    if found != wanted:
        raise RebuildImpossible(
            "replaying the join gives different rows, because records arrived after the matching records had been "
            "joined, or because compaction has removed earlier versions of the table's rows"
        )
