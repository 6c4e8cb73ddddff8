"""One attempt to run a query: recover its state, then take steps until something fails.

Nothing is repaired in place. After any error the run is closed, and the next run recovers as after a crash, by the
rules in checkpoint.py. So each step has these points of failure, and no others:

    before the local commit    the database rolls back, and the records are read again
    before Kafka's commit      the next epoch aborts the transaction, and the outbox is sent again
    while results are written  the next run finishes the pending step (results.py)
    after Kafka's commit       the offsets have the step's token, and the outbox is dropped
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

import duckdb

from logctl.client.consuming.chunk_reader import ChunkReader
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition, ranges
from logctl.client.producing.transaction_errors import TransactionAbortable
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.services.sql.model.continuous.changelog import ChangelogPosition, ChangelogSpan, ChangelogWriter
from logctl.services.sql.model.continuous.changelog_entries import StateMismatch, restore_state
from logctl.services.sql.model.continuous.event_time import NO_TIME, EventTime
from logctl.services.sql.model.continuous.ordered_reader import OrderedReader
from logctl.services.sql.model.continuous.pipeline import QueryPipeline, StepResult
from logctl.services.sql.model.continuous.replay import StateFingerprints, highest_stream_time_ms
from logctl.services.sql.model.continuous.step_tables import StepTooLarge
from logctl.services.sql.model.definitions import QueryDefinition, plan_of
from logctl.services.sql.model.ksql.rules import QUERY_VERSION
from logctl.services.sql.model.schemas import SqlSchemas
from logctl.services.sql.model.status import CHANGELOG_PREFIX, QueryState, QueryStatus
from logctl.services.sql.server.chains import QueryChains
from logctl.services.sql.server.changelog_topic import ChangelogTopic
from logctl.services.sql.server.checkpoint import (
    PartitionProgress,
    QueryCheckpoint,
    QueryRecovery,
    QueryTotals,
    new_token,
    recovery_for,
    shortened,
    token_prefix,
)
from logctl.services.sql.server.commits import TIMEOUT_S, QueryCommitter, input_partitions
from logctl.services.sql.server.inputs import QueryInputs, StepInput, StepLimits
from logctl.services.sql.server.problems import QueryFailed, QueryProblem, StateLost
from logctl.services.sql.server.rebuild import (
    QueryEngineParts,
    RebuildImpossible,
    count_records,
    replay,
    replay_spans,
    with_replay_spans,
)
from logctl.services.sql.server.results import ResultWriter
from logctl.services.sql.server.state_folder import QueryStore
from logctl.services.sql.server.time_limit import ResultTimeLimit
from logctl.services.sql.server.tombstones import TombstoneWatch
from logctl.wire.records import NewRecord

CHANGELOG_CHECK_S: Final = 30.0

_OUTDATED: Final = "the query's local state store is missing or outdated"

Announce = Callable[[QueryState | None, str], None]
"""Takes the state that the query enters, if any, and a message for the log."""


class _FoundState(NamedTuple):
    """`outbox`: the records of the local checkpoint's step, if its commit was not confirmed."""

    store: QueryStore
    committed: QueryCheckpoint | None
    local: QueryCheckpoint | None
    outbox: list[NewRecord] | None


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
        if reserved := [topic for _, topic in query.topic_rights if topic.startswith(CHANGELOG_PREFIX)]:
            message = f"the query may not use topic {reserved[0]}, whose name is reserved for the state of a query"
            raise QueryFailed(message, f"run `sql query terminate {query.id}`")
        self.state_rows = 0
        self._cluster = cluster
        self._query = query
        self._token_prefix = token_prefix(query)
        self._schemas = schemas
        self._folder = folder
        self._limits = limits
        self._lifetime = lifetime
        self._chains = chains
        self._checks_result_times = False
        self._limit_ms: int | None = None
        self._store: QueryStore | None = None
        self._changelog = ChangelogTopic(cluster, query, lifetime)
        self._idle: frozenset[TopicPartition] = frozenset()
        self._interval = self._count_age = self._changelog_age = Deadline(0.0)

    def close(self) -> None:
        if self._store is not None:
            with suppress(duckdb.Error):
                self._store.close()

    def watch_tombstones(self, caught_up_ms: int | None) -> TombstoneWatch:
        return TombstoneWatch(self._cluster, self._query, caught_up_ms, self._lifetime)

    def _deadline(self) -> Deadline:
        return Deadline(TIMEOUT_S, whole=self._lifetime)

    # -- recovery ----------------------------------------------------------------------------------------------------

    def open(self, memory_bytes: int, reported: QueryStatus, announce: Announce) -> None:
        """`reported`: the query's last status, perhaps from another instance."""
        found = self._find_state(memory_bytes, announce)
        try:
            self._continue(found, reported, announce)
        except LogctlError as error:
            if not self._can_repeat_step(found, error):
                raise
            announce(None, "the result topic has refused a time in the future; repeating the query's last step")
            self._checks_result_times = True
            self._continue(found._replace(outbox=None), reported, announce)
        else:
            self._checks_result_times = self._plan.sets_timestamps
            # A wrong time can close windows or become a group's time without any result being refused.
            self._measure_time_limit(assumes_default=self._has_state and self._query.version >= QUERY_VERSION)
        self._highest_ms = highest_stream_time_ms(found.store.database, self._plan)
        spans = {partition: (offset, None) for partition, offset in self.checkpoint.offsets.items()}
        fetcher = ChunkReader(self._cluster, spans, with_headers=self._plan.reads_headers, timeout_s=TIMEOUT_S)
        self._reader = reader = OrderedReader(
            fetcher,
            self._plan,
            found.store.database,
            self._schemas,
            self._limits.step_bytes,
            latest_ms=self._latest_input_ms,
        )
        self._inputs = QueryInputs(
            self._cluster, self._query, self._plan, self.checkpoint, self._limits, self._lifetime, self._chains, reader
        )
        self._inputs.finish(self.checkpoint.watermark_ms, self._highest_ms)

    def _find_state(self, memory_bytes: int, announce: Announce) -> _FoundState:
        self._partitions = input_partitions(self._cluster, self._query, self._deadline())
        self._store = store = QueryStore(self._folder, memory_bytes)
        if store.damage is not None:
            announce(None, f"the query's local state database is damaged, and was moved aside: {store.damage}")
        committed, local = self._open_committer(store.outbox.records_count), store.found_checkpoint()
        if committed and local and not local.token.startswith(self._token_prefix):
            return _FoundState(store, committed, local, None)
        return _FoundState(store, committed, local, None if local is None else store.outbox.read(local.token))

    def _open_committer(self, waiting_records: int = 0) -> QueryCheckpoint | None:
        """Fence earlier runs, and return the committed checkpoint after any pending step."""
        self._committer = QueryCommitter(self._cluster, self._query, self._lifetime, waiting_records)
        self._results = ResultWriter(self._cluster, self._query, self._committer, self._lifetime)
        return self._results.finish(self._committer.read_checkpoint(self._partitions))

    def _continue(self, found: _FoundState, reported: QueryStatus, announce: Announce) -> None:
        """Make the local state current, and commit its checkpoint."""
        store, committed, local, outbox = found
        recovery = recovery_for(local, committed, has_outbox=outbox is not None, reported_read=reported.read)
        if recovery is QueryRecovery.IMPOSSIBLE:
            raise QueryFailed(
                f"the offsets of group {self._query.group_id} have expired, or were deleted or reset, so the "
                "query cannot continue without repeating or losing results"
            )
        if recovery is QueryRecovery.START:
            self._start(store, self._partitions, announce)
        elif recovery is QueryRecovery.REBUILD:
            assert committed is not None
            self._recover(store, committed, announce)
        else:
            assert local is not None
            # Another instance may have given up the changelog, failed to restore it, or written further entries.
            is_continued = recovery is QueryRecovery.RESEND or (committed and committed.changelog == local.changelog)
            is_doubted = reported.is_state_saved is False and local.changelog and local.changelog.complete
            self.checkpoint = local if is_continued and not is_doubted else local._replace(changelog=None)
            self._open_pipeline(store)
        if recovery is QueryRecovery.RESTORE_OFFSETS:
            announce(None, "the query's committed offsets were deleted or reset; restoring them from the local state")
        partitions_count = self._committer.check_sink(committed or self.checkpoint)
        self.checkpoint = self.checkpoint._replace(sink_partitions=partitions_count)
        if not self._check_changelog((committed or self.checkpoint).step):
            announce(None, f"{self._changelog.lost().message}; the query continues with its local state")
            self.checkpoint = self.checkpoint._replace(changelog=None)
        self._results.check_if_due()
        if committed and outbox and recovery is QueryRecovery.RESEND:
            results_count = self.checkpoint.totals.written - committed.totals.written
            self._commit(self.checkpoint, outbox[:results_count], outbox[-1].value)
        else:
            self._commit(self.checkpoint)
        store.outbox.clear()

    def _open_pipeline(self, store: QueryStore) -> None:
        query = self._query
        generation = query.inherited.generation if query.inherited else 0
        self._pipeline = QueryPipeline(
            store.database, self._plan, self._schemas, created_ms=query.created_ms, generation=generation
        )
        self._writer = ChangelogWriter(store.database, self._pipeline.state_changes)
        self._has_state = bool(self._pipeline.state_changes.tables)
        self._fingerprints: StateFingerprints | None = None
        if self.checkpoint.fingerprint is not None and self._has_state:
            self._fingerprints = StateFingerprints(store.database, self._plan)

    def _start(self, store: QueryStore, partitions: Sequence[TopicPartition], announce: Announce) -> None:
        """Make the first checkpoint. Compaction may move the first offset of a table, which is no loss before anything
        was read."""
        starts = {partition: self._query.start_offset(*partition) for partition in partitions}
        streams = {relation.topic for relation in self._plan.inputs if relation.kind == "STREAM"}
        tables = [partition for partition in partitions if partition[0] not in streams]
        for partition, held in ranges(self._cluster, tables, True, self._deadline()).items():
            starts[partition] = max(starts[partition], held.first)
        progress = {partition: PartitionProgress(offset) for partition, offset in starts.items()}
        self.checkpoint = QueryCheckpoint(
            progress, self._committer.sink_id(), new_token(), sink_partitions=self._query.sink_partitions
        )
        self._begin_state(store, announce)
        store.save(self.checkpoint)

    def _begin_state(self, store: QueryStore, announce: Announce) -> None:
        """Replace the local state with that of a query that has read nothing: an inherited, replayed or empty state."""
        inherited = self._query.inherited
        if inherited is None:
            store.discard()
            self._open_pipeline(store)
            if self._query.replayed is not None:
                self.checkpoint = self.checkpoint._replace(watermark_ms=self._query.replayed.watermark_ms)
                announce("rebuilding", "reading the inputs up to the committed offsets, to rebuild the join's state")
                self._replay_inputs(store)
            return
        topic = ChangelogTopic(self._cluster, self._query, self._lifetime, inherited.query_id)
        announce("rebuilding", f"loading the state of query {inherited.query_id} from topic {topic.name}")
        self._restore(store, topic, None, ChangelogSpan(0, inherited.first_step, inherited.digest), inherited.last_step)
        watermark_ms = EventTime.load(store.database).watermark_ms
        self.checkpoint = self.checkpoint._replace(watermark_ms=None if watermark_ms == NO_TIME else watermark_ms)

    def _replay_inputs(self, store: QueryStore) -> None:
        """Fill the empty state from all records before the checkpoint's offsets."""
        ends = self.checkpoint.offsets
        held = ranges(self._cluster, ends, False, self._deadline())
        spans = {
            partition: (held[partition].first, end) for partition, end in ends.items() if held[partition].first < end
        }
        parts = QueryEngineParts(self._plan, store.database, self._pipeline, None, self._schemas)
        replay(self._cluster, parts, self.checkpoint, spans, self._limits.step_bytes, self._lifetime)

    def _restore(
        self, store: QueryStore, topic: ChangelogTopic, topic_id: str | None, span: ChangelogSpan, last_step: int
    ) -> None:
        """Replace the local state with the state in a changelog. Raises StateLost."""
        entries = topic.download(topic_id, span, last_step, store.download)
        store.discard()
        self._open_pipeline(store)
        try:
            restore_state(store.database, self._pipeline.state_changes, entries, span.step)
        except StateMismatch as error:
            raise topic.damaged(str(error)) from None
        store.download.unlink()

    def _recover(self, store: QueryStore, committed: QueryCheckpoint, announce: Announce) -> None:
        """Replace a state that is missing or outdated. The database has no checkpoint until it is complete, so an
        interrupted recovery starts over."""
        self._committer.check_sink(committed)
        position = committed.changelog
        if position is not None and position.complete is not None:
            self.checkpoint = committed
            announce("rebuilding", f"{_OUTDATED}; restoring it from topic {self._changelog.name}")
            self._restore(store, self._changelog, position.topic_id, position.complete, committed.step)
        elif (self._query.inherited or self._query.replayed) and not committed.totals.read:
            self.checkpoint = committed._replace(changelog=None)
            self._begin_state(store, announce)
        else:
            self.checkpoint = committed._replace(changelog=None)  # rebuilt rows get other ids
            self._open_pipeline(store)
            try:
                self._rebuild(store, announce)
            except RebuildImpossible as error:
                raise StateLost(f"cannot be rebuilt from the inputs: {error}") from None
        store.save(self.checkpoint)

    def _rebuild(self, store: QueryStore, announce: Announce) -> None:
        """Recover without a changelog. A query without state needs only its watermark."""
        checkpoint, spans = self.checkpoint, {}
        if self._fingerprints is not None:
            spans = replay_spans(self._cluster, self._plan, checkpoint, self._deadline())
        elif self._has_state and checkpoint.totals.read:
            raise StateLost(f"was not saved completely in topic {self._changelog.name}")
        if spans:
            records = sum(progress.replay_records for progress in checkpoint.partitions.values())
            announce("rebuilding", f"{_OUTDATED}; reading up to {records:,} records again to rebuild it")
        store.discard()
        self._open_pipeline(store)
        if self._fingerprints is None:
            self._pipeline.restore_watermark(checkpoint.watermark_ms)
        else:
            parts = QueryEngineParts(self._plan, store.database, self._pipeline, self._fingerprints, self._schemas)
            replay(self._cluster, parts, checkpoint, spans, self._limits.step_bytes, self._lifetime)

    # -- times in the future -----------------------------------------------------------------------------------------

    def _measure_time_limit(self, *, assumes_default: bool) -> None:
        self._time_limit = ResultTimeLimit(
            self._cluster, self._query, lambda: self._committer.renew(self.checkpoint), assumes_default=assumes_default
        )

    def _latest_input_ms(self, highest_ms: int) -> int:
        """Return the latest ROWTIME that is read. Any time is read if the results get another time, or if a rebuild
        from the inputs must find the same records."""
        if self._plan.sets_timestamps or self._fingerprints is not None:
            return highest_ms
        return self._time_limit.latest_ms(highest_ms)

    def _can_repeat_step(self, found: _FoundState, error: LogctlError) -> bool:
        """Return whether the outbox was refused for a time in the future, and the state before its step can be
        restored. The step was then taken without the topic's present limit. Replaces the committer."""
        cause = error.cause if isinstance(error, TransactionAbortable) else error
        _, committed, _, outbox = found
        if cause.kafka_name != "INVALID_TIMESTAMP" or committed is None or not outbox:
            return False
        if self._has_state and committed.totals.read and not (committed.changelog and committed.changelog.complete):
            return False
        if self._open_committer() != committed:
            return False
        self.checkpoint = committed
        self._committer.renew(committed)
        self._measure_time_limit(assumes_default=True)
        highest_ms = max(record.timestamp for record in outbox)
        return highest_ms > self._time_limit.latest_ms(highest_ms)

    # -- the changelog -----------------------------------------------------------------------------------------------

    def _check_changelog(self, committed_step: int) -> bool:
        """Return False if the checkpoint has a changelog that cannot be continued."""
        self._changelog_age = Deadline(CHANGELOG_CHECK_S if self._has_state else float("inf"))
        if self._has_state:
            self._changelog.check()
        position = self.checkpoint.changelog
        return position is None or self._changelog.holds(position, committed_step)

    def _next_position(self) -> ChangelogPosition | None:
        """Return the position at which the next step's entry is written, with a snapshot if one is due."""
        position, topic = self.checkpoint.changelog, self._changelog
        if position is None and topic.topic_id is not None:
            position = self._writer.first_position(topic.topic_id)
        if position is not None and self._writer.is_snapshot_due(position):
            return self._writer.with_snapshot(position, topic.offsets().end, self.checkpoint.step + 1, topic.seed)
        return position

    def changelog_status(self) -> dict[str, Any]:
        """Return the fields of QueryStatus that describe the changelog and the outbox topic."""
        fields = self._changelog.status(self.checkpoint.changelog)
        fields = fields if self._has_state else dict.fromkeys(fields)
        if (problem := self._results.problem) and not fields["changelog_problem"]:
            fields |= {"changelog_problem": problem.text, "changelog_advice": problem.advice}
        return fields

    def save_state(self, memory_bytes: int, reported: QueryStatus, announce: Announce) -> None:
        """Complete the changelog from the local state, without reading an input or writing a result. This replaces
        `open` for a query that does not run. Raises as `open`, also if a query with state has no current state here."""
        store, committed, local, outbox = found = self._find_state(memory_bytes, announce)
        recovery = recovery_for(local, committed, has_outbox=outbox is not None, reported_read=reported.read)
        if committed is None:
            raise OperationFailed(f"group {self._query.group_id} has lost the query's offsets")
        if not (
            local is not None
            and recovery in (QueryRecovery.CONTINUE, QueryRecovery.RESEND)
            and (local.offsets, local.totals.written) == (committed.offsets, committed.totals.written)
        ):
            self.checkpoint = committed
            self._open_pipeline(store)
            if self._has_state:
                raise OperationFailed("this instance does not have the state of the query's last commit")
            return
        self._continue(found, reported, announce)
        while not self._lifetime.expired and (position := self._next_position()) and not position.complete:
            checkpoint = self.checkpoint
            limit_ms = NO_TIME if checkpoint.watermark_ms is None else checkpoint.watermark_ms
            step = StepInput({}, checkpoint.offsets, frozenset(), limit_ms, checkpoint.derived_offsets, {})
            self._take_step(step, position)

    # -- steps -------------------------------------------------------------------------------------------------------

    def advance(self) -> None:
        """Wait a moment for records, and take a step if there is anything new or a snapshot is being written."""
        self._results.check_if_due()
        self._results.trim_if_due()
        if self._changelog_age.expired:
            if not self._check_changelog(self.checkpoint.step):
                raise self._changelog.lost()
            if self.checkpoint.changelog is not None:
                self._changelog.trim(self.checkpoint.changelog, repeats=True)
        if not self._reader.has_backlog:
            self._lifetime.pause(self._interval.left_s)
        position = self._next_position()
        step = self._inputs.next_input(self.state_rows)
        has_news = step.offsets != self.checkpoint.offsets or step.idle - self._idle or self._has_higher_limit(step)
        if has_news or step.preceding_offsets or (position and position.snapshot):
            self._interval = Deadline(self._limits.interval_s)
            if not self._take_step(step, position):
                self._inputs.take_back()
                return
        elif self._committer.is_renewal_due:
            self._committer.check_sink(self.checkpoint)
            self._committer.renew(self.checkpoint)
        self._idle, self._limit_ms = step.idle, step.watermark_limit_ms
        self._inputs.finish(self.checkpoint.watermark_ms, self._highest_ms)
        if self._count_age.expired:
            self.state_rows, self._count_age = self._pipeline.state_rows(), Deadline(1.0)

    def obstacle(self) -> QueryProblem | None:
        """Why results are held back although the query takes its steps."""
        return self._inputs.obstacle()

    def _has_higher_limit(self, step: StepInput) -> bool:
        """Whether a limit that has held the watermark back has risen."""
        limit_ms, watermark_ms = step.watermark_limit_ms, self.checkpoint.watermark_ms
        if limit_ms is None or limit_ms == self._limit_ms:
            return False
        return min(limit_ms, self._highest_ms) > (NO_TIME if watermark_ms is None else watermark_ms)

    def _take_step(self, step: StepInput, position: ChangelogPosition | None) -> bool:
        """Return False if the step was rolled back, and must be taken with fewer records."""
        store, pipeline = self._store, self._pipeline
        assert store is not None
        store.database.begin()
        self._writer.watch(position)
        try:
            result = pipeline.step(
                step.chunks,
                step.offsets,
                step.idle,
                watermark_limit_ms=step.watermark_limit_ms,
                derived_offsets=step.derived_offsets,
                preceding_offsets=step.preceding_offsets,
                merges_updates=self._query.is_merging(has_readers=self._chains.is_read(self._query.sink.topic)),
                can_shrink=step.records > 1,
            )
            refused = pipeline.remove_mistimed(self._time_limit.latest_ms) if self._checks_result_times else 0
            records = pipeline.records()
        except (StepTooLarge, duckdb.OutOfMemoryException) as error:
            if step.records <= 1:
                raise
            store.database.rollback()
            self.state_rows = pipeline.state_rows()
            self._reader.size.shrink(step.records, error)
            return False
        if step.records:
            self._reader.consume(len(records), result.load)
        result = result._replace(records_read=result.records_read + step.mistimed)
        totals = _added(self.checkpoint.totals, result, len(records), step.mistimed + refused)
        self._commit_step(step, position, result, records, totals)
        return True

    def _commit_step(
        self,
        step: StepInput,
        position: ChangelogPosition | None,
        result: StepResult,
        records: Sequence[NewRecord],
        totals: QueryTotals,
    ) -> None:
        store, before, pipeline, entry = self._store, self.checkpoint, self._pipeline, None
        assert store is not None
        if position is not None:
            entry, position = self._writer.entry(position)
        checkpoint = QueryCheckpoint(
            {
                partition: PartitionProgress(offset, derived_offset=step.derived_offsets.get(partition, -1))
                for partition, offset in step.offsets.items()
            },
            before.sink_id,
            new_token(self._token_prefix),
            before.token,
            before.step + 1,
            result.watermark_ms,
            totals=totals,
            changelog=position,
            sink_partitions=before.sink_partitions,
        )
        if position is not None and position.complete is not None:
            self._fingerprints = None
        if self._fingerprints is not None:
            self._fingerprints.add(pipeline.joined_rows)
            progress = with_replay_spans(
                self._plan, before.partitions, checkpoint.partitions, count_records(step.chunks)
            )
            fingerprint = self._fingerprints.current(result.watermark_ms)
            checkpoint = checkpoint._replace(partitions=progress, fingerprint=fingerprint)
        store.save(checkpoint)
        if outbox := records if entry is None else [*records, NewRecord(None, entry)]:
            store.outbox.write(checkpoint.token, outbox)
        store.database.commit()
        self._commit(checkpoint, records, entry)
        self.checkpoint, self._highest_ms = checkpoint, result.highest_ms
        store.outbox.clear()

    def _commit(
        self, checkpoint: QueryCheckpoint, records: Sequence[NewRecord] = (), entry: bytes | None = None
    ) -> None:
        """`entry` is left out if the checkpoint has no changelog."""
        position = checkpoint.changelog
        parts = self._changelog.records(checkpoint.step, entry) if position and entry else ()
        self._results.commit(checkpoint, records, entry if parts and entry else b"", parts)
        if position is not None:
            self._changelog.trim(position)


def _added(totals: QueryTotals, result: StepResult, written: int, mistimed: int) -> QueryTotals:
    first_unreadable = totals.first_unreadable
    if first_unreadable is None and (found := result.first_unreadable) is not None:
        where = f"partition {found.partition} of {found.topic}, offset {found.offset}"
        first_unreadable = f"{where}: {shortened(found.reason)}"
    return QueryTotals(
        totals.read + result.records_read,
        totals.written + written,
        totals.late + result.late,
        totals.unreadable + result.unreadable,
        first_unreadable,
        totals.failed_rows + result.failed_rows,
        None if result.unmatched is None else (totals.unmatched or 0) + result.unmatched,
        totals.ungrouped + result.ungrouped,
        totals.mistimed + mistimed,
        now_ms() if result.late or result.unreadable or result.failed_rows or mistimed else totals.last_drop_ms,
    )
