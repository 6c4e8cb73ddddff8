"""Copies partitions exactly once: batches and positions are written in one transaction.

Theory of operation
-------------------
A partition is read only after a check of its target partition has passed (target_check.py). Batches go from the source
reader to the partition's lane, and from there to the target (target_writer.py). Each acknowledgement adds runs to the
partition. When a commit is due, no further batch is sent; once no batch is in flight or in doubt, the positions behind
the acknowledged batches are written, and the transaction commits. Unsent batches stay for the next transaction.

A fault has one of three consequences:

- The target refuses a record without appending it, or the source stops: the partition stops behind its acknowledged
  batches, and the transaction goes on.
- The transaction has batches that must not commit (foreign records between them, lost records before them, replaced
  timestamps): it is aborted. Its partitions are checked, and those that pass are read again from their positions.
- The outcome of a request stays unknown, or the producer is fenced: CopierLost.

A stopped partition is tried again at each check, and its stop ends when the step that failed succeeds.
"""

from __future__ import annotations

import math
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from typing import Final

from logctl.client.admin.partition_offsets import edges
from logctl.client.connection.client import await_response
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.producing.batch_sender import RECORD_REFUSALS, BatchAppended
from logctl.client.producing.batches import OutgoingBatch
from logctl.client.producing.batches_rewriter import halves
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, LogctlError, Unreachable
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.positions import PositionLog
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause
from logctl.services.mirror.server import target_stops
from logctl.services.mirror.server.copier_partition import UNKNOWN_OFFSET, CopiedPartition, StopOrigin
from logctl.services.mirror.server.copier_types import CopiedProgress, CopierLimits, CopierLost, CopierProgress
from logctl.services.mirror.server.source_reader import SourceBatches, SourceReader, SourceStopped
from logctl.services.mirror.server.target_check import check_targets, known_offsets, with_foreign_gaps
from logctl.services.mirror.server.target_state import StateWriter
from logctl.services.mirror.server.target_transaction import TargetTransaction, lost_when_away
from logctl.services.mirror.server.target_writer import REFUSALS, TargetRefusal, TargetWriter
from logctl.wire import errors
from logctl.wire.errors import WireError

_QUEUE_BYTES: Final = 16 << 20
_MAX_RUNS: Final = 50_000
"""A transaction commits early with so many runs, which are held in memory."""
_PARTITIONS_PER_INTERVAL: Final = 200
"""A commit costs a marker and a position for each partition, so each 200 partitions add one commit interval."""
_MAX_INTERVALS: Final = 5
_BACKLOG_RECORDS: Final = 100
"""With so many records for each partition that cost is small, and a copied backlog is committed after one interval."""
_FIRST_RETRY_S: Final = 0.05
_MAX_RETRY_S: Final = 1.0
_CLOSE_S: Final = 2.0
_SOURCE_OFFSETS_S: Final = 4.0


class Copier:
    """Partitions have the source's topic names. The copier needs both clusters' connections for itself, and belongs to
    one thread, except for `progress` and `accept`. It may be used again after CopierLost and after `finish`."""

    def __init__(
        self, source: Cluster, target: Cluster, name: str, transactional_id: str, limits: CopierLimits
    ) -> None:
        self._source = source
        self._target = target
        self._name = name
        self._limits = limits
        self._transaction = TargetTransaction(target, transactional_id, limits)
        self._writer = TargetWriter(target, self._transaction, limits)
        self._state = StateWriter(target, name, self._writer, limits.request_timeout_s)
        self._reader = SourceReader(source, {})
        self._log = PositionLog()
        self._parts: dict[TopicPartition, CopiedPartition] = {}
        self._accepted: dict[TopicPartition, PartitionStop] = {}
        self._has_new_epoch = self._is_started = False
        self._records = self._size_bytes = 0
        self._source_problem: str | None = None
        self._target_problem: str | None = None
        self._write_problems: dict[CopiedPartition, str] = {}
        self._polled_ms = -1
        self._unchecked: set[CopiedPartition] = set()
        self._check_all_at_s = self._check_unchecked_at_s = 0.0
        self._retry_s = _FIRST_RETRY_S
        self._has_new_acceptance = False
        self._begin()

    def _begin(self) -> None:
        """`_changed`: the partitions whose position the next commit stores."""
        self._changed: set[CopiedPartition] = set()
        self._began_s: float | None = None
        self._must_abort = False
        self._open_records = self._open_bytes = self._open_runs = 0
        self._writer.next_transaction()

    # -- the caller's side -------------------------------------------------------------------------------------------

    def fence(self, lifetime: Deadline | None = None) -> None:
        """Take the transactional id, and wait until its open transaction has ended or `lifetime` is cancelled.

        Raises CopierLost while the target is away; AccessDenied, NotOffered or OperationFailed if it refuses."""
        self._halt()
        with self._halting():
            self._transaction.fence(Deadline(self._limits.request_timeout_s, whole=lifetime))
        self._has_new_epoch = True

    def start(
        self,
        partitions: Mapping[TopicPartition, MirroredTopic],
        first_positions: Mapping[TopicPartition, CopyPosition] | None = None,
        lifetime: Deadline | None = None,
    ) -> None:
        """Load the positions. `first_positions` apply to partitions without a stored position; other such partitions
        start at the source's first record. Raises as `fence` does."""
        assert self._has_new_epoch, "new lanes begin at sequence 0, so `fence` comes before each `start`"
        self._has_new_epoch = False
        with self._halting(), lost_when_away():
            deadline = Deadline(self._limits.transaction_timeout_ms / 1000, whole=lifetime)
            self._state.open(deadline.at_most(self._limits.request_timeout_s))
            self._log = PositionLog.load(self._target, self._name, partitions, deadline)
        parts = {}
        for source, topic in partitions.items():
            part = CopiedPartition(source, topic, self._log.position(source), (first_positions or {}).get(source))
            if (old := self._parts.get(source)) is not None:
                part.inherit(old)
            parts[source] = part
        self._parts, self._write_problems, self._unchecked = parts, {}, set()
        self._reader = SourceReader(self._source, {})
        self._check_all_at_s, self._target_problem, self._is_started = 0.0, None, True

    def run_once(self, max_wait_s: float) -> None:
        """Read, write and commit as far as that is due. Raises CopierLost, and another LogctlError if the target
        refuses the transactional id or the state topics."""
        if not self._is_started:
            raise CopierLost("the mirror's transactional producer is not initialized on the target cluster")
        with self._halting():
            self._take_results()
            if self._commit_wait_s() <= 0 and not self._end_transaction():
                self._await_response(max_wait_s)
                return
            if self._began_s is None:
                self._between_transactions()
            self._send()
            self._read(min(max_wait_s, self._commit_wait_s(), self._writer.wait_s, self._check_wait_s()))
            self._send()

    def update_topics(self, topics: Mapping[str, MirroredTopic]) -> None:
        """Adopt changed limits and ids, by source topic. Other partitions need `finish`, `fence` and `start`."""
        changed = {}
        for part in self._parts.values():
            if (topic := topics.get(part.source[0], part.topic)) != part.topic:
                part.topic = changed[topic.source] = topic
        if changed:
            self._reader.update_topics(changed.values())
            self._check_all_at_s = 0.0

    def accept(self, partition: TopicPartition, stop: PartitionStop) -> None:
        """Go on from `stop.resumed` if the partition has this very stop, now or later. May be repeated."""
        if self._accepted.get(partition) != stop:
            self._accepted[partition] = stop
            self._has_new_acceptance = True

    def finish(self) -> None:
        """Commit the open transaction. Raises as `run_once` does."""
        with self._halting():
            while self._is_started and self._began_s is not None:
                self._take_results()
                if not self._end_transaction():
                    self._await_response(_MAX_RETRY_S)

    def close(self) -> None:
        """Abort the open transaction if the target answers soon. The connections stay open."""
        if self._is_started and self._transaction.is_open:
            deadline = Deadline(_CLOSE_S)
            with suppress(LogctlError):
                while self._writer.is_sending and not deadline.expired:
                    self._await_response(deadline.left_s)
                    self._writer.collect()
                if self._can_abort():
                    self._transaction.end(commit=False, deadline=deadline)
        self._halt()

    def progress(self) -> CopierProgress:
        partitions = {}
        for source, part in self._parts.items():
            position = part.position if part.is_stored else None
            has_fault = part.stop is not None or self._reader.is_failing(source) or part in self._write_problems
            is_copying = part.is_reading and not has_fault
            partitions[source] = CopiedProgress(
                position, part.source_end, self._seen_ms(part), part.oldest_timestamp_ms, part.stop, is_copying
            )
        target_away = self._target_problem or next(iter(self._write_problems.copy().values()), None)
        return CopierProgress(partitions, self._records, self._size_bytes, self._source_problem, target_away)

    def _seen_ms(self, part: CopiedPartition) -> int:
        """Return when the source last confirmed the partition's end. A poll confirms it for idle partitions too."""
        is_current = part.is_reading and part.read_offset != UNKNOWN_OFFSET
        return max(part.source_seen_ms, self._polled_ms) if is_current else part.source_seen_ms

    @contextmanager
    def _halting(self) -> Iterator[None]:
        try:
            yield
        except BaseException as error:
            if isinstance(error, CopierLost) and isinstance(error.__cause__, Unreachable | DeadlineExceeded):
                self._target_problem = error.__cause__.message
            self._halt()
            raise

    def _halt(self) -> None:
        """Drop all uncommitted work. Only `fence` and `start` lead on."""
        self._has_new_epoch = self._is_started = False
        self._reader.close()
        self._writer.reset()
        for part in self._parts.values():
            part.source_seen_ms, part.is_reading = self._seen_ms(part), False
            part.queue.clear()
        self._begin()

    # -- reading and sending -----------------------------------------------------------------------------------------

    def _read(self, wait_s: float) -> None:
        """With requests in flight, a response of either cluster ends the wait."""
        has_room = self._writer.queued_bytes < _QUEUE_BYTES
        is_waiting_for_both = self._writer.is_sending or self._writer.has_results or not has_room
        events = self._reader.poll(0.0 if is_waiting_for_both else wait_s) if has_room else []
        away = self._reader.away
        self._source_problem = None if away is None else away.message
        if has_room and away is None:
            self._polled_ms = now_ms() - int(self._source.client.silent_s * 1000)
        for event in events:
            part = self._parts[event.partition]
            if isinstance(event, SourceStopped):
                part.pending_stop = event.at, StopOrigin.READ
                self._stop_if_drained(part)
            else:
                self._take_batches(part, event)
        if is_waiting_for_both:
            self._await_response(0.0 if events else wait_s)

    def _await_response(self, wait_s: float) -> None:
        if not self._writer.has_results:
            await_response((self._source.client, self._target.client), min(wait_s, self._writer.wait_s))

    def _take_batches(self, part: CopiedPartition, event: SourceBatches) -> None:
        part.clear_stop(StopOrigin.READ)
        part.note_read(event, now_ms())
        for batch in event.batches:
            self._writer.enqueue(part, batch)
        if not part.queue and (event.next_offset > part.position.source_offset or not part.is_stored):
            self._change(part)

    def _stop_if_drained(self, part: CopiedPartition) -> None:
        """A stop at a source offset takes effect when the batches before that offset are committed."""
        if part.pending_stop is not None and not part.queue and part not in self._changed:
            stop_at, origin = part.pending_stop
            part.set_stop(stop_at(part.position), origin)
            self._write_problems.pop(part, None)
            self._has_new_acceptance = True
            self._release([part])

    def _send(self) -> None:
        if self._commit_wait_s() > 0:
            self._writer.dispatch()
            if self._began_s is None and self._transaction.is_open:
                self._began_s = time.monotonic()

    def _change(self, part: CopiedPartition) -> None:
        self._changed.add(part)
        if self._began_s is None:
            self._began_s = time.monotonic()

    def _release(self, parts: list[CopiedPartition]) -> None:
        """Stop reading, and drop the batches that were read. Acknowledged batches stay in the transaction."""
        self._reader.drop([part.source for part in parts if part.is_reading])
        for part in parts:
            self._writer.drop(part)
            part.source_seen_ms = self._seen_ms(part)
            part.forget_read()

    # -- the target's responses --------------------------------------------------------------------------------------

    def _take_results(self) -> None:
        for result in self._writer.collect():
            part = result.lane
            assert isinstance(part, CopiedPartition)
            if isinstance(result, BatchAppended):
                self._appended(part, result)
            else:
                self._refused(part, result)
        if self._writer.failing:
            self._watch_failing()

    def _appended(self, part: CopiedPartition, appended: BatchAppended[OutgoingBatch]) -> None:
        batch, result = appended.batch, appended.result
        self._change(part)
        if result.log_append_time_ms != -1 and result.log_append_time_ms != batch.max_timestamp_ms:
            part.set_stop(target_stops.restamped(part), StopOrigin.CHECK)
            self._abort_for(part)
        elif not part.appended(batch, result.base_offset):
            self._abort_for(part)
        else:
            part.clear_stop(StopOrigin.WRITE)
            self._write_problems.pop(part, None)
            self._log.note_log_start(part.source, result.log_start_offset)
            self._open_records += batch.count
            self._open_bytes += len(batch.data)
            self._open_runs += len(batch.source_runs)

    def _refused(self, part: CopiedPartition, refused: TargetRefusal) -> None:
        """A batch is halved until the refused record is found. An unexpected error stops the partition only when it
        recurs."""
        self._write_problems.pop(part, None)
        if part.in_doubt or refused.code not in REFUSALS:
            if refused.code in REFUSALS or (part.aborts and refused.code != errors.UNKNOWN_TOPIC_ID):
                part.set_stop(target_stops.refused_batch(part, refused), StopOrigin.WRITE)
            self._abort_for(part)
        elif refused.code in RECORD_REFUSALS and (smaller := _halves_if_possible(part.queue[0])):
            self._writer.replace_first(part, smaller)
        else:
            batch = part.queue[0]
            self._release([part])
            part.pending_stop = partial(target_stops.refused_record, part, refused, batch), StopOrigin.WRITE
            self._stop_if_drained(part)

    def _abort_for(self, part: CopiedPartition) -> None:
        """A partition that causes one abort after another waits for the next periodic check, so that others go on."""
        if not part.causes_abort:
            part.aborts += 1
        if part.aborts > 1 or part.stop is not None:
            part.held_until_s = time.monotonic() + self._limits.check_interval_s / 2
        part.causes_abort = part.is_suspect = self._must_abort = True
        self._change(part)

    def _watch_failing(self) -> None:
        """Report a partition that keeps failing, and free its memory for the other partitions."""
        now_s, timeout_s = time.monotonic(), self._limits.request_timeout_s
        for part in list(self._writer.failing):
            assert isinstance(part, CopiedPartition)
            failing_s = now_s - (part.failing_since_s or now_s)
            if failing_s < timeout_s / 5 or part.retry_at_s == math.inf:
                continue
            self._write_problems[part] = part.problem
            if not part.in_doubt and not part.pending:
                self._release([part])
                self._check_soon([part])
            elif part.in_doubt and failing_s > 2 * timeout_s:
                self._abort_for(part)

    # -- ending a transaction ----------------------------------------------------------------------------------------

    def _commit_wait_s(self) -> float:
        if self._must_abort or self._open_runs >= _MAX_RUNS:
            return 0.0
        if self._began_s is None:
            return math.inf
        open_s, interval_s = time.monotonic() - self._began_s, self._limits.commit_interval_s
        if open_s >= interval_s and self._has_copied_backlog():
            return 0.0
        intervals = min(_MAX_INTERVALS, 1 + len(self._changed) / _PARTITIONS_PER_INTERVAL)
        return max(0.0, intervals * interval_s - open_s)

    def _has_copied_backlog(self) -> bool:
        if self._writer.queued_bytes or self._open_records < _BACKLOG_RECORDS * len(self._changed):
            return False
        return all(part.read_offset >= part.source_end for part in self._parts.values() if part.is_reading)

    def _end_transaction(self) -> bool:
        """False while responses are awaited."""
        in_doubt = [] if self._must_abort else self._writer.lanes_in_doubt
        self._writer.dispatch(only=in_doubt)
        if in_doubt or self._writer.is_sending or self._writer.has_results:
            return False
        if not self._must_abort:
            for part in with_foreign_gaps(self._target, self._changed, self._transaction.deadline()):
                self._abort_for(part)
        was_aborted = self._must_abort or not self._changed
        if was_aborted:
            self._abort()
        else:
            self._commit()
        self._begin()
        self._transaction.prepare_next(was_aborted)
        return True

    def _commit(self) -> None:
        updated_ms = now_ms()
        updates = {part.source: (part.next_position(updated_ms), part.runs) for part in self._changed}
        self._state.write(self._log, updates)
        self._transaction.end(commit=True)
        self._log.committed()
        self._records += self._open_records
        self._size_bytes += self._open_bytes
        changed, self._changed = self._changed, set()
        for part in changed:
            if part.resumed is not None:
                part.stop = part.stop_origin = None
                self._check_soon([part])
            part.committed(updates[part.source][0])
            self._stop_if_drained(part)

    def _can_abort(self) -> bool:
        """In the older protocol, only the abort by InitProducerId keeps a late batch out of the next transaction."""
        return self._transaction.fences_late_batches or not (self._writer.is_sending or self._writer.lanes_in_doubt)

    def _abort(self) -> None:
        if not self._can_abort():
            problem = self._writer.lanes_in_doubt[0].problem
            raise CopierLost(f"target cluster: the outcome of a write by the mirror is unknown: {problem}")
        self._transaction.end(commit=False)
        in_doubt = [lane for lane in self._writer.lanes_in_doubt if isinstance(lane, CopiedPartition)]
        parts = list(self._changed.union(in_doubt))
        self._release(parts)
        for part in parts:
            part.forget_transaction()
            if part.is_suspect:
                part.suspect()
        self._has_new_acceptance = True
        self._check_soon(parts)

    # -- checking ----------------------------------------------------------------------------------------------------

    def _check_soon(self, parts: Iterable[CopiedPartition]) -> None:
        if not self._unchecked:
            self._check_unchecked_at_s = time.monotonic() + _FIRST_RETRY_S
        self._unchecked.update(parts)

    def _check_wait_s(self) -> float:
        if self._began_s is not None:
            return math.inf
        at_s = min(self._check_all_at_s, self._check_unchecked_at_s if self._unchecked else math.inf)
        return max(0.0, at_s - time.monotonic())

    def _between_transactions(self) -> None:
        if time.monotonic() >= self._check_all_at_s:
            self._run_check(list(self._parts.values()))
            self._read_source_ends()
            self._check_all_at_s = time.monotonic() + self._limits.check_interval_s
        elif self._check_wait_s() <= 0:
            self._run_check(list(self._unchecked))
        if self._has_new_acceptance:
            self._has_new_acceptance = False
            for source, accepted in self._accepted.copy().items():
                if (part := self._parts.get(source)) is not None and part.is_accepted(accepted):
                    self._resume(part, accepted)

    def _resume(self, part: CopiedPartition, accepted: PartitionStop) -> None:
        self._release([part])
        if accepted.cause is StopCause.TARGET_RECREATED:
            part.begin_anew()
            self._check_soon([part])
        elif accepted.cause is StopCause.FOREIGN_RECORDS:
            self._run_check([part])  # the other producer may have written on since the last check
            if part.stop is not None and part.is_accepted(accepted):
                part.resumed = part.stop.resumed
                self._change(part)
        else:
            part.resumed = accepted.resumed
            self._change(part)

    def _run_check(self, parts: list[CopiedPartition]) -> None:
        """Start reading the partitions that pass, and stop those that fail."""
        try:
            stops, self._target_problem = check_targets(self._target, parts, self._transaction.deadline())
        except (Unreachable, DeadlineExceeded) as error:
            stops, self._target_problem = {}, error.message
        for part, stop in stops.items():
            if stop is not None:
                part.set_stop(stop, StopOrigin.CHECK)
                self._write_problems.pop(part, None)
                self._has_new_acceptance = True
        self._release([part for part, stop in stops.items() if stop is not None])
        now_s = time.monotonic()
        passed = [part for part in stops if not (stops[part] or part.is_reading or now_s < part.held_until_s)]
        for part in passed:
            part.clear_stop(StopOrigin.CHECK)
            part.is_reading = True
        for part in (part for part, stop in stops.items() if stop is None):
            stored = self._log.position(part.source)
            if part.is_stored and stored is not None and stored.target_topic_id != part.position.target_topic_id:
                self._change(part)  # the target topic is new, and an empty partition may never get a batch
        if passed:
            self._reader.assign({part.source: (part.topic, part.position) for part in passed})
        self._unchecked = {part for part in parts if part not in stops}
        self._retry_s = min(_MAX_RETRY_S, 2 * self._retry_s) if self._unchecked else _FIRST_RETRY_S
        self._check_unchecked_at_s = time.monotonic() + self._retry_s

    def _read_source_ends(self) -> None:
        """For the partitions that the reader does not report on: stopped ones, and all while the queue is full."""
        is_polling = self._writer.queued_bytes < _QUEUE_BYTES
        parts = [part for part in self._parts.values() if part.stop is not None or not is_polling]
        if not parts or self._reader.away is not None:
            return
        deadline, seen_ms = Deadline(min(_SOURCE_OFFSETS_S, self._limits.request_timeout_s)), now_ms()
        wanted = by_topic(part.source for part in parts)
        with suppress(LogctlError):  # the reader reports a source that fails
            self._source.refresh(deadline, wanted)
            ends = known_offsets(edges(self._source, wanted, deadline, first=False).stable, wanted)
            for part in parts:
                if part.source in ends:
                    part.source_end, part.source_seen_ms = ends[part.source], seen_ms


def _halves_if_possible(batch: OutgoingBatch) -> list[OutgoingBatch]:
    """A batch that was passed on unchanged may have a correct checksum and invalid records."""
    with suppress(WireError):
        if batch.count > 1:
            return halves(batch)
    return []
