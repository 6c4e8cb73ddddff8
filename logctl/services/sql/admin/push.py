"""SELECT ... EMIT CHANGES or EMIT FINAL, in this process: with the user's login and masks, and state in memory.

Streams are read from their end, unless the options say otherwise. A table whose rows matter for the result (it is
joined, filtered or grouped) is read from its beginning, and its earlier records give no output.

The progress of the service's queries is not known here. Over a topic that they write, the watermark rises only when the
topic has been read to its end, and only to the settled time.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import ExitStack
from copy import copy
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import duckdb

from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.admin.records.masks import MASK
from logctl.client.consuming.chunk_reader import ChunkReader
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition, ranges
from logctl.client.routing import METADATA_MAX_AGE_S
from logctl.common.errors import OperationFailed
from logctl.services.sql.admin.answer import SqlAnswer, SqlOptions, SqlRow
from logctl.services.sql.admin.definitions.new_queries import existing_topic, start_offsets
from logctl.services.sql.admin.masking import chunk_masker, masking_rules
from logctl.services.sql.admin.registry_schemas import registry_schemas
from logctl.services.sql.model.continuous.event_time import IDLE_AFTER_S, NO_TIME, SettledTime, default_idle_s
from logctl.services.sql.model.continuous.ordered_reader import OrderedReader, StepRecords
from logctl.services.sql.model.continuous.pipeline import QueryPipeline, StepResult
from logctl.services.sql.model.continuous.plan import QueryPlan
from logctl.services.sql.model.continuous.step_tables import StepTooLarge
from logctl.services.sql.model.continuous.table_precedence import PartitionOffsets, TablePrecedence
from logctl.services.sql.model.database import open_database
from logctl.services.sql.model.duckdb_faults import DuckDbFault
from logctl.wire.record_chunk import RecordChunk

_POLL_S: Final = 0.2
_FETCH_BYTES: Final = 2 << 20
_STEP_BYTES: Final = 8 << 20
_FROM_THE_END: Final = "waiting for new records; SET 'auto.offset.reset' = 'earliest' also reads the existing records"
_FAILED_ROW: Final = "failed row"
_KEYLESS: Final = "keyless record"
_LATE: Final = "late record"
_UNMATCHED: Final = "unmatched record"
_FAILED_EXPRESSION: Final = "a SQL expression caused an overflow, a bad cast or a division by zero"


def _affected(count: int, noun: str, plan: QueryPlan) -> str:
    """A failed row stays in the result, and so may a join's unmatched or late record."""
    if noun == _UNMATCHED:
        return f"{counted(count, 'record')} had no join partner"
    if noun == _LATE and plan.joins:
        return f"{counted(count, 'record')} came late"
    if noun == _FAILED_ROW:
        return f"the query used NULL for a failed calculation in {counted(count, 'row')}"
    return f"{counted(count, noun)} left out"


def push_query(
    session: Session, plan: QueryPlan, options: SqlOptions, limit: int | None = None, derived: Collection[str] = ()
) -> SqlAnswer:
    """`derived`: the topics that continuous queries write. The start offsets are fixed when this returns."""
    plan = plan.with_idle_wait(options.idle_wait_ms)
    with ExitStack() as resources:
        folder = resources.enter_context(TemporaryDirectory(prefix="logctl-sql-"))
        database = resources.enter_context(open_database(Path(folder), memory_bytes=options.memory_bytes))
        run = _PushRun(session, plan, options, database, derived)
        resources.callback(run.close)
        close = resources.pop_all().close
    return SqlAnswer(plan.sink.columns, run.batches(limit), run.notices, on_close=close, is_endless=True)


class _PushRun:
    def __init__(
        self,
        session: Session,
        plan: QueryPlan,
        options: SqlOptions,
        database: duckdb.DuckDBPyConnection,
        derived: Collection[str],
    ) -> None:
        self.notices = [] if options.from_beginning is not None else [_FROM_THE_END]
        self._session = session
        self._plan = plan
        self._options = options
        self._database = database
        self._schemas = registry_schemas(session)
        self._mask = MASK if masking_rules(session, options) else None
        self._pipeline = QueryPipeline(database, plan, self._schemas, self._mask, created_ms=now_ms())
        self._masked = chunk_masker(session, options, cache(lambda: registry_schemas(session)))
        self._left_out: Counter[str] = Counter()
        self._announced: Counter[str] = Counter()
        self._tables = plan.lookup_topics
        self._timed = {relation.topic for relation in plan.inputs} - self._tables
        self._derived = self._timed.intersection(derived)
        self._time, self._settled_ms = SettledTime(IDLE_AFTER_S), NO_TIME
        self._precedence = TablePrecedence(plan, lambda: self._set_barrier(self._timed))
        starts, self._history = self._start_offsets()
        self._fetcher = self._new_fetcher({partition: (start, None) for partition, start in starts.items()})
        self._moved = {partition: (start, time.monotonic()) for partition, start in starts.items()}
        """The position of each partition, and since when it has been there."""
        self._metadata_age = Deadline(METADATA_MAX_AGE_S)

    def _start_offsets(self) -> tuple[dict[TopicPartition, int], dict[TopicPartition, tuple[int, int]]]:
        """Where the output begins, and the earlier records that the state needs."""
        session, plan, from_end = self._session, self._plan, not self._options.from_beginning
        topics = {relation.topic: existing_topic(session, relation.topic) for relation in plan.inputs}
        offsets = start_offsets(session, plan.inputs, topics, from_end=from_end)
        starts = {(topic, number): start for topic, each in offsets.items() for number, start in enumerate(each)}
        if not (from_end and plan.source.kind == "TABLE"):
            return starts, {}
        held = ranges(session.cluster, starts, True, session.deadline)
        needs_rows = plan.where is not None or bool(plan.joins or plan.group_by or plan.aggregates)
        return {partition: span.end for partition, span in held.items()}, dict(held) if needs_rows else {}

    def _new_fetcher(self, spans: Mapping[TopicPartition, tuple[int, int | None]]) -> ChunkReader:
        return ChunkReader(
            self._session.cluster,
            spans,
            timeout_s=self._session.timeout_s,
            fetch_bytes=_FETCH_BYTES,
            with_headers=self._plan.reads_headers,
        )

    def _ordered(self, fetcher: ChunkReader) -> OrderedReader:
        def masked(chunk: RecordChunk, topic: str) -> RecordChunk:
            return self._masked.mask(chunk, topic)[0] if self._masked else chunk

        return OrderedReader(
            fetcher, self._plan, self._database, self._schemas, _STEP_BYTES, mask=self._mask, masked=masked
        )

    def batches(self, limit: int | None) -> Iterator[list[SqlRow]]:
        steps = self._steps()
        try:
            while limit != 0 and not (self._options.cancelled and self._options.cancelled.is_set()):
                rows = next(steps)[:limit]
                limit = None if limit is None else limit - len(rows)
                yield rows
        except duckdb.Error as error:
            if isinstance(error, duckdb.OutOfMemoryException) or DuckDbFault.OUT_OF_MEMORY_IN_COMMIT.found_in(error):
                raise OperationFailed(
                    "the SQL query's state exceeds its memory limit", "raise the query's memory limit with --memory"
                ) from None
            raise OperationFailed(f"the query has failed: {str(error).partition(chr(10))[0]}") from None
        finally:
            self.notices += [
                f"{_affected(count, noun, self._plan)} in all"
                for noun, count in self._left_out.items()
                if count > self._announced[noun]
            ]

    def _steps(self) -> Iterator[list[SqlRow]]:
        """Endless. No step takes long, so the caller can stop between any two."""
        history = self._ordered(self._new_fetcher(self._history))
        while history.has_backlog or not history.fetcher.is_finished:
            history.fetch(_POLL_S)
            self._step(history, history.peek(), is_shown=False)
            yield []
        history.fetcher.close()
        reader, has_read_tables = self._ordered(self._fetcher), None
        while True:
            if self._metadata_age.expired:
                self._add_new_partitions()
            if reader.fetch(_POLL_S) and self._tables:
                has_read_tables = self._set_barrier(self._tables)
            if has_read_tables is not None:
                reader.hold_streams(not has_read_tables(self._fetcher.positions))
            step, before = reader.peek(), (copy(self._precedence), self._settled_ms)
            rows = self._step(reader, step, self._idle_partitions(step.offsets), self._precedence.advance(step.offsets))
            if rows is None:
                self._precedence, self._settled_ms = before
            yield rows or []

    def _set_barrier(self, topics: Collection[str]) -> Callable[[PartitionOffsets], bool]:
        partitions = [partition for partition in self._fetcher.positions if partition[0] in topics]
        held = ranges(self._session.cluster, partitions, True, Deadline(self._session.timeout_s))
        return lambda offsets: all(offsets[partition] >= span.end for partition, span in held.items())

    def _add_new_partitions(self) -> None:
        session = self._session.renewed()
        for relation in self._plan.inputs:
            partitions = existing_topic(session, relation.topic).partitions
            self._fetcher.add({(relation.topic, partition.number): (0, None) for partition in partitions})
        self._metadata_age = Deadline(METADATA_MAX_AGE_S)

    def _idle_s(self) -> float:
        if self._options.idle_wait_ms is not None:
            return self._options.idle_wait_ms / 1000
        tables = self._pipeline.state_changes.tables.values()
        return default_idle_s(self._plan, sum(table.estimated_rows for table in tables))

    def _idle_partitions(self, positions: PartitionOffsets) -> list[TopicPartition]:
        """The partitions that have been at their end for a while. Only windows and joins depend on them."""
        if self._plan.window is None and not self._plan.joins:
            return []
        now_s = time.monotonic()
        self._time.delay_s = idle_s = self._idle_s()
        for partition, position in positions.items():
            if partition not in self._moved or self._moved[partition][0] != position:
                self._moved[partition] = position, now_s
        quiet = [partition for partition, (_, since_s) in self._moved.items() if now_s - since_s >= idle_s]
        if not quiet:
            return []
        # The caller may not have polled for that long, so the end offsets come from the leaders.
        held = ranges(self._session.cluster, quiet, False, Deadline(self._session.timeout_s))
        return [partition for partition in quiet if positions[partition] >= held[partition].end]

    def _step(
        self,
        reader: OrderedReader,
        step: StepRecords,
        idle: Sequence[TopicPartition] = (),
        preceding: PartitionOffsets | None = None,
        *,
        is_shown: bool = True,
    ) -> list[SqlRow] | None:
        """Return the results, or None if the step was rolled back and must be taken with fewer records."""
        if not (step.records or idle or preceding):
            return []
        now_s, positions, ends = time.monotonic(), step.offsets, self._fetcher.end_offsets
        derived = {partition: 0 for partition in positions if partition[0] in self._derived}
        if all(partition in ends and positions[partition] >= ends[partition] for partition in derived):
            self._settled_ms = self._time.settled_ms(now_s)
        limit_ms = self._settled_ms if derived or any(topic in self._timed for topic, _ in idle) else None
        self._database.begin()
        try:
            result = self._pipeline.step(
                step.chunks,
                positions,
                idle,
                watermark_limit_ms=limit_ms,
                derived_offsets=derived,
                preceding_offsets=preceding,
                merges_updates=self._options.merges_updates or not is_shown,
                can_shrink=step.records > 1,
            )
            rows = self._pipeline.rows() if is_shown else []
        except (StepTooLarge, duckdb.OutOfMemoryException) as error:
            if step.records <= 1:
                raise
            self._database.rollback()
            self._pipeline.state_rows()
            reader.size.shrink(step.records, error)
            return None
        self._database.commit()
        reader.consume(len(rows), result.load)
        self._time.note(now_s, result.highest_ms)
        self._account(result)
        return rows

    def _account(self, result: StepResult) -> None:
        """The first records of each kind are reported at once, and the totals at the end."""
        first = result.first_unreadable
        where = f"partition {first.partition} of {first.topic}, offset {first.offset}: {first.reason}" if first else ""
        late = "the window's grace period had ended"
        if self._plan.joins:
            late = "the grace period had ended, so partners or windows may have been missed"
        reasons = {
            "unreadable record": (result.unreadable, f"the first is in {where}"),
            _FAILED_ROW: (result.failed_rows - result.keyless, _FAILED_EXPRESSION),
            _KEYLESS: (result.keyless, "a table's record needs a key"),
            _LATE: (result.late, late),
            _UNMATCHED: (result.unmatched or 0, "JOIN leaves such a record out, and an outer join adds NULLs to it"),
        }
        for noun, (count, reason) in reasons.items():
            if count and self._options.strict and noun not in (_LATE, _UNMATCHED):
                effect = "" if noun == _FAILED_ROW else " would be left out of the query's result"
                raise OperationFailed(f"{counted(count, noun)}{effect}: {reason}", "leave out --strict")
            if count and not self._left_out[noun]:
                self.notices.append(f"{_affected(count, noun, self._plan)}: {reason}")
                self._announced[noun] = count
            self._left_out[noun] += count

    def close(self) -> None:
        self._fetcher.close()
