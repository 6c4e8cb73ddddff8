"""One attempt to run a query: recover its state, then take steps until something fails.

Nothing is repaired in place. After any error the run is closed, and the next run recovers as after a crash, by the
rules in checkpoint.py. So each step has these points of failure, and no others:

    before the local commit    the database rolls back, and the records are read again
    before Kafka's commit      the next epoch aborts the transaction, and the outbox is sent again
    after Kafka's commit       the offsets have the step's token, and the outbox is dropped
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

import duckdb

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, ranges
from logctl.client.routing import Cluster
from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.event_time import NO_TIME
from logctl.services.sql.model.continuous.pipeline import QueryPipeline, StepResult
from logctl.services.sql.model.continuous.replay import StateFingerprints, highest_stream_time_ms, horizon_ms
from logctl.services.sql.model.definitions import QueryDefinition, plan_of
from logctl.services.sql.model.schemas import SqlSchemas
from logctl.services.sql.model.status import QueryState
from logctl.services.sql.server.chains import QueryChains
from logctl.services.sql.server.checkpoint import (
    PartitionProgress,
    QueryCheckpoint,
    QueryRecovery,
    QueryTotals,
    new_token,
    recovery_for,
    shortened,
)
from logctl.services.sql.server.commits import TIMEOUT_S, QueryCommitter, input_partitions
from logctl.services.sql.server.inputs import QueryInputs, StepInput, StepLimits, count_records
from logctl.services.sql.server.problems import QueryFailed, QueryProblem
from logctl.services.sql.server.rebuild import QueryEngineParts, replay, replay_spans
from logctl.services.sql.server.replay_marks import QueryProgress, ReplayMark, advanced, moved_to, replayed_topics
from logctl.services.sql.server.state_folder import QueryStore
from logctl.wire.records import NewRecord

Announce = Callable[[QueryState | None, str], None]
"""Takes the state that the query enters, if any, and a message for the log."""


class QueryRun:
    """Between calls, `checkpoint` is the one that Kafka has committed. `lifetime` ends the waits."""

    checkpoint: QueryCheckpoint

    def __init__(
        self,
        cluster: Cluster,
        query: QueryDefinition,
        schemas: SqlSchemas,
        folder: Path,
        limits: StepLimits,
        lifetime: Deadline,
        chains: QueryChains,
    ) -> None:
        try:
            self._plan = plan_of(query)
        except UsageError as error:
            advice = "run the SQL service with the version of logctl that created the query"
            raise QueryFailed(f"this logctl cannot run the query's statement: {error.message}", advice) from None
        self.state_rows = 0
        self._cluster = cluster
        self._query = query
        self._schemas = schemas
        self._folder = folder
        self._limits = limits
        self._lifetime = lifetime
        self._chains = chains
        self._limit_ms: int | None = None
        self._store: QueryStore | None = None
        self._mark: ReplayMark | None = None
        self._idle: frozenset[TopicPartition] = frozenset()
        self._interval = self._count_age = Deadline(0.0)

    def close(self) -> None:
        if self._store is not None:
            with suppress(duckdb.Error):
                self._store.close()

    def _deadline(self) -> Deadline:
        return Deadline(TIMEOUT_S, whole=self._lifetime)

    # -- recovery ----------------------------------------------------------------------------------------------------

    def open(self, memory_bytes: int, reported_read: int, announce: Announce) -> None:
        """`reported_read`: the count of records in the query's last status."""
        partitions = input_partitions(self._cluster, self._query, self._deadline())
        self._store = store = QueryStore(self._folder, memory_bytes)
        if store.damage is not None:
            announce(None, f"the query's local state database is damaged, and was moved aside: {store.damage}")
        self._committer = QueryCommitter(self._cluster, self._query, self._lifetime, store.outbox.records_count)
        committed, local = self._committer.read_checkpoint(partitions), store.found_checkpoint()
        outbox = None if local is None else store.outbox.read(local.token)
        recovery = recovery_for(local, committed, has_outbox=outbox is not None, reported_read=reported_read)
        if recovery is QueryRecovery.IMPOSSIBLE:
            raise QueryFailed(
                f"the offsets of group {self._query.group_id} have expired, or were deleted or reset, so the "
                "query cannot continue without repeating or losing results"
            )
        if recovery is QueryRecovery.START:
            self._start(store, partitions)
        elif recovery is QueryRecovery.REBUILD:
            assert committed is not None
            self._rebuild(store, committed, announce)
        else:
            assert local is not None
            self.checkpoint, self._mark = local, store.found_mark()
            self._open_pipeline(store)
        if recovery is QueryRecovery.RESTORE_OFFSETS:
            announce(None, "the query's committed offsets were deleted or reset; restoring them from the local state")
        self._committer.check_sink(self.checkpoint)
        self._committer.commit(self.checkpoint, outbox if outbox and recovery is QueryRecovery.RESEND else ())
        store.outbox.clear()
        self._highest_ms = highest_stream_time_ms(store.database, self._plan)
        self._inputs = QueryInputs(
            self._cluster, self._query, self._plan, self.checkpoint, self._limits, self._lifetime, self._chains
        )
        self._inputs.finish(self.checkpoint.watermark_ms, self._highest_ms)

    def _open_pipeline(self, store: QueryStore) -> None:
        pipeline = QueryPipeline(store.database, self._plan, self._schemas)
        fingerprints = StateFingerprints(store.database, self._plan)
        self._parts = QueryEngineParts(self._plan, store.database, pipeline, fingerprints)

    def _start(self, store: QueryStore, partitions: Sequence[TopicPartition]) -> None:
        """Compaction may move the first offset of a table, which is no loss before anything was read."""
        starts = {partition: self._query.start_offset(*partition) for partition in partitions}
        streams = {relation.topic for relation in self._plan.inputs if relation.kind == "STREAM"}
        tables = [partition for partition in partitions if partition[0] not in streams]
        for partition, held in ranges(self._cluster, tables, True, self._deadline()).items():
            starts[partition] = max(starts[partition], held.first)
        progress = {partition: PartitionProgress(offset, offset) for partition, offset in starts.items()}
        self.checkpoint = QueryCheckpoint(progress, self._committer.sink_id(), new_token())
        store.discard()
        self._open_pipeline(store)
        store.save(self.checkpoint)

    def _rebuild(self, store: QueryStore, committed: QueryCheckpoint, announce: Announce) -> None:
        """The database has no checkpoint until it is complete, so an interrupted rebuild starts over."""
        self._committer.check_sink(committed)
        spans = replay_spans(self._cluster, self._plan, committed, self._deadline())
        if spans:
            records = sum(progress.replay_records for progress in committed.partitions.values())
            message = (
                "the query's local state store is missing or outdated; "
                f"reading up to {records:,} records again to rebuild it"
            )
            announce("rebuilding", message)
        store.discard()
        self._open_pipeline(store)
        replay(self._cluster, self._parts, committed, spans, self._limits.step_bytes, self._lifetime)
        store.save(committed)
        self.checkpoint = committed

    # -- steps -------------------------------------------------------------------------------------------------------

    def advance(self) -> None:
        """Wait a moment for records, and take a step if there is anything new."""
        if not self._inputs.has_backlog:
            self._lifetime.pause(self._interval.left_s)
        step = self._inputs.next_input()
        if step.offsets != self.checkpoint.offsets or step.idle - self._idle or self._has_higher_limit(step):
            self._interval = Deadline(self._limits.interval_s)
            self._take_step(step)
        elif self._committer.is_renewal_due:
            self._committer.check_sink(self.checkpoint)
            self._committer.commit(self.checkpoint)
        self._idle, self._limit_ms = step.idle, step.watermark_limit_ms
        self._inputs.finish(self.checkpoint.watermark_ms, self._highest_ms)
        if self._count_age.expired:
            self.state_rows, self._count_age = self._parts.pipeline.state_rows(), Deadline(1.0)

    def obstacle(self) -> QueryProblem | None:
        """Why results are held back although the query takes its steps."""
        return self._inputs.obstacle()

    def _has_higher_limit(self, step: StepInput) -> bool:
        """Whether a limit that has held the watermark back has risen."""
        limit_ms, watermark_ms = step.watermark_limit_ms, self.checkpoint.watermark_ms
        if limit_ms is None or limit_ms == self._limit_ms:
            return False
        return min(limit_ms, self._highest_ms) > (NO_TIME if watermark_ms is None else watermark_ms)

    def _take_step(self, step: StepInput) -> None:
        store, before, (plan, database, pipeline, fingerprints) = self._store, self.checkpoint, self._parts
        assert store is not None
        database.begin()
        result = pipeline.step(
            step.chunks,
            step.offsets,
            step.idle,
            watermark_limit_ms=step.watermark_limit_ms,
            derived_offsets=step.derived_offsets,
        )
        records = pipeline.records()
        fingerprints.add(pipeline.joined_rows)
        progress = advanced(plan, before.partitions, step.offsets, count_records(step.chunks), step.derived_offsets)
        checkpoint = before._replace(
            partitions=self._with_mark(store, progress, result.watermark_ms),
            token=new_token(),
            previous=before.token,
            step=before.step + 1,
            watermark_ms=result.watermark_ms,
            fingerprint=fingerprints.current(result.watermark_ms),
            totals=_added(before.totals, result, records),
        )
        store.save(checkpoint)
        if records:
            store.outbox.write(checkpoint.token, records)
        database.commit()
        self._committer.commit(checkpoint, records)
        self.checkpoint, self._highest_ms = checkpoint, result.highest_ms
        store.outbox.clear()
        self._inputs.adapt(len(records))

    def _with_mark(self, store: QueryStore, progress: QueryProgress, watermark_ms: int | None) -> QueryProgress:
        if (horizon := horizon_ms(self._plan)) is None or not replayed_topics(self._plan, "STREAM"):
            return progress
        if self._mark is not None:
            if watermark_ms is None or watermark_ms < self._mark.time_ms + horizon:
                return progress
            progress = moved_to(self._plan, progress, self._mark)
        self._mark = ReplayMark(highest_stream_time_ms(store.database, self._plan), progress)
        store.save_mark(self._mark)
        return progress


def _added(totals: QueryTotals, result: StepResult, records: Sequence[NewRecord]) -> QueryTotals:
    first_unreadable = totals.first_unreadable
    if first_unreadable is None and (found := result.first_unreadable) is not None:
        where = f"partition {found.partition} of {found.topic}, offset {found.offset}"
        first_unreadable = f"{where}: {shortened(found.reason)}"
    return QueryTotals(
        totals.read + result.records_read,
        totals.written + len(records),
        totals.late + result.late,
        totals.unreadable + result.unreadable,
        first_unreadable,
        totals.failed_rows + result.failed_rows,
    )
