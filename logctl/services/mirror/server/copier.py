"""Copies partitions exactly once, and leaves no transaction marker in them.

Theory of operation
-------------------
A partition is read only after a check of its target partition has passed (target_check.py). Batches go from the source
reader to the partition's lane. A commit stores two things for each partition that has changed: the position behind its
acknowledged batches, and the intent that announces its other batches. Only announced batches are sent
(client/producing/exact_writer.py). Commits do not wait for the batches in flight.

A fault has one of three consequences:

- The target refuses a record without appending it, or the source stops: the partition stops behind its acknowledged
  batches.
- The target is not as expected, or a batch's outcome is unknown: the partition returns to its committed position and
  intent, as after a crash. Its check finds the announced records that were written, and anything foreign.
- The outcome of a commit stays unknown, or the producer is fenced: CopierLost.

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
from logctl.client.producing.exact_writer import CONFLICTS, REFUSALS, relocating_producer
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, LogctlError, Unreachable
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.positions import PositionLog, PositionUpdate
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause
from logctl.services.mirror.server import target_stops
from logctl.services.mirror.server.copier_partition import UNKNOWN_OFFSET, CopiedPartition, StopOrigin
from logctl.services.mirror.server.copier_types import CopiedProgress, CopierLimits, CopierLost, CopierProgress
from logctl.services.mirror.server.source_reader import SourceBatches, SourceReader, SourceStopped
from logctl.services.mirror.server.target_check import check_targets, known_offsets, with_other_ends
from logctl.services.mirror.server.target_state import StateWriter, lost_when_away
from logctl.services.mirror.server.target_writer import TargetRefusal, TargetWriter, memory_bytes
from logctl.wire import errors
from logctl.wire.errors import WireError

_QUEUE_BYTES: Final = 16 << 20
_BACKLOG_BYTES: Final = 6 << 20
"""So many bytes are announced without waiting for the commit interval, when the writer has no more than that left."""
_PARTITIONS_PER_INTERVAL: Final = 200
"""A commit costs a position for each partition, so each 200 partitions add one commit interval."""
_MAX_INTERVALS: Final = 5
_BACKLOG_RECORDS: Final = 100
"""With so many records for each partition that cost is small, and the end of a backlog waits for one interval."""
_MOST_CONFLICTS: Final = 3
_FIRST_RETRY_S: Final = 0.05
_MAX_RETRY_S: Final = 1.0
_FINISH_S: Final = 2.0
_TARGET_ENDS_S: Final = 1.0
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
        self._writer = TargetWriter(target, limits)
        self._state = StateWriter(target, name, transactional_id, limits)
        self._producer: tuple[int, int] | None = None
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
        self._changed: set[CopiedPartition] = set()
        """The partitions that the next commit stores."""
        self._draining: set[CopiedPartition] = set()
        self._committed_s = -math.inf
        self._open_records = self._open_bytes = self._read_records = self._read_bytes = 0
        """What was acknowledged, and what was read, since the last commit."""

    # -- the caller's side -------------------------------------------------------------------------------------------

    def fence(self, lifetime: Deadline | None = None) -> None:
        """Take the transactional id, and wait until its open transaction has ended or `lifetime` is cancelled.

        Raises CopierLost while the target is away; AccessDenied, NotOffered or OperationFailed if it refuses."""
        self._halt()
        with self._halting():
            self._state.fence(Deadline(self._limits.request_timeout_s, whole=lifetime))
        self._has_new_epoch = True

    def start(
        self,
        partitions: Mapping[TopicPartition, MirroredTopic],
        first_positions: Mapping[TopicPartition, CopyPosition] | None = None,
        lifetime: Deadline | None = None,
    ) -> None:
        """Load the positions. `first_positions` apply to partitions without a stored position; other such partitions
        start at the source's first record. Raises as `fence` does."""
        assert self._has_new_epoch, (
            "the lanes of the state topics begin at sequence 0, so `fence` comes before each `start`"
        )
        self._has_new_epoch = False
        with self._halting(), lost_when_away():
            deadline = Deadline(self._limits.transaction_timeout_ms / 1000, whole=lifetime)
            self._state.open(deadline.at_most(self._limits.request_timeout_s))
            self._log = PositionLog.load(self._target, self._name, partitions, deadline)
        parts = {}
        for source, topic in partitions.items():
            part = CopiedPartition(source, topic, self._log.position(source), (first_positions or {}).get(source))
            part.return_to(self._log.intent(source))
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
            self._check_if_due()
            if self._commit_wait_s() <= 0:
                self._commit()
            self._writer.dispatch()
            self._read(min(max_wait_s, self._commit_wait_s(), self._writer.wait_s, self._check_wait_s()))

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
        """Write what was read, as far as the target takes it soon, and commit. Raises as `run_once` does."""
        patience = Deadline(_FINISH_S)
        with self._halting():
            while self._is_started and not patience.expired and (self._changed or self._writer.queued_bytes):
                if self._changed and not self._sending():
                    self._commit()
                self._writer.dispatch()
                self._await_response(patience.left_s if self._sending() or self._draining else 0.0)
                self._take_results()
            if self._is_started and self._changed:
                self._commit()

    def close(self) -> None:
        """Drop all uncommitted work. The connections stay open."""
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
        self._changed, self._draining = set(), set()
        self._count_copies()

    def _count_copies(self) -> None:
        self._records += self._open_records
        self._size_bytes += self._open_bytes
        self._open_records = self._open_bytes = self._read_records = self._read_bytes = 0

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
            self._read_records += batch.count
            self._read_bytes += memory_bytes(batch)
        if event.batches or event.next_offset > part.position.source_offset or not part.is_stored:
            self._change(part)

    def _stop_if_drained(self, part: CopiedPartition) -> None:
        """A stop at a source offset takes effect when the batches before that offset are committed."""
        if part.pending_stop is not None and not part.queue and part not in self._changed:
            stop_at, origin = part.pending_stop
            part.set_stop(stop_at(part.position), origin)
            self._write_problems.pop(part, None)
            self._has_new_acceptance = True
            self._release([part])

    def _change(self, part: CopiedPartition) -> None:
        if not part.is_draining:
            self._changed.add(part)

    def _release(self, parts: list[CopiedPartition]) -> None:
        """Stop reading, and drop the batches that were read. Acknowledged batches are still committed."""
        self._reader.drop([part.source for part in parts if part.is_reading])
        for part in parts:
            part.source_seen_ms = self._seen_ms(part)
            part.forget_read()
            self._writer.drop(part)

    # -- the target's responses --------------------------------------------------------------------------------------

    def _take_results(self) -> None:
        for result in self._writer.collect():
            part = result.lane
            assert isinstance(part, CopiedPartition)
            if part.is_draining:
                continue
            if isinstance(result, BatchAppended):
                self._appended(part, result)
            else:
                self._refused(part, result)
        if self._writer.failing:
            self._watch_failing()
        if self._draining:
            self._return_drained()

    def _appended(self, part: CopiedPartition, appended: BatchAppended[OutgoingBatch]) -> None:
        batch, result = appended.batch, appended.result
        self._open_records += batch.count
        self._open_bytes += len(batch.data)
        if result.log_append_time_ms != -1 and result.log_append_time_ms != batch.max_timestamp_ms:
            self._target.warn_operator(target_stops.restamped_sentence(part, result.base_offset))
            part.set_stop(target_stops.restamped(part), StopOrigin.CHECK)
            self._set_back(part)
        elif appended.skipped:
            self._set_back(part)
        else:
            part.appended(batch, result.base_offset)
            part.clear_stop(StopOrigin.WRITE)
            self._change(part)
            self._write_problems.pop(part, None)
            self._log.note_log_start(part.source, result.log_start_offset)

    def _refused(self, part: CopiedPartition, refused: TargetRefusal) -> None:
        """A batch is halved until the refused record is found. An unexpected error stops the partition only when it
        recurs."""
        self._write_problems.pop(part, None)
        if refused.code in CONFLICTS:
            part.conflict = part.identity, part.sequence
        if part.in_doubt or refused.code not in REFUSALS:
            recurs = part.setbacks >= (_MOST_CONFLICTS if refused.code in CONFLICTS else 1)
            if recurs and refused.code != errors.UNKNOWN_TOPIC_ID:
                part.set_stop(target_stops.refused_batch(part, refused), StopOrigin.WRITE)
            self._set_back(part)
        elif refused.code in RECORD_REFUSALS and (smaller := _halves_if_possible(part.queue[0])):
            self._writer.replace_first(part, smaller)
        else:
            batch = part.queue[0]
            self._release([part])
            part.pending_stop = partial(target_stops.refused_record, part, refused, batch), StopOrigin.WRITE
            self._stop_if_drained(part)

    def _set_back(self, part: CopiedPartition) -> None:
        """Send and commit nothing more of a partition, until it has returned to its committed position. After one
        setback after another it waits for the next periodic check."""
        part.setbacks += 1
        if part.setbacks > _MOST_CONFLICTS or part.stop is not None:
            part.held_until_s = time.monotonic() + self._limits.check_interval_s / 2
        part.is_draining = True
        self._draining.add(part)
        self._changed.discard(part)

    def _return_drained(self) -> None:
        if parts := [part for part in self._draining if not part.pending]:
            self._draining.difference_update(parts)
            self._release(parts)
            for part in parts:
                part.return_to(self._log.intent(part.source))
                part.suspect()
            self._has_new_acceptance = True
            self._check_soon(parts)

    def _watch_failing(self) -> None:
        """Report a partition that keeps failing, and free its memory for the other partitions."""
        now_s, timeout_s = time.monotonic(), self._limits.request_timeout_s
        for part in list(self._writer.failing):
            assert isinstance(part, CopiedPartition)
            failing_s = now_s - (part.failing_since_s or now_s)
            if failing_s < timeout_s / 5 or part.retry_at_s == math.inf or part.is_draining:
                continue
            self._write_problems[part] = part.problem
            if not part.pending:
                self._release([part])
                self._check_soon([part])

    # -- committing --------------------------------------------------------------------------------------------------

    def _commit_wait_s(self) -> float:
        """Return the time until the next commit. Batches that wait, as for the rate limit, need one for their lease."""
        renewal_s = self._writer.renewal_wait_s if self._writer.queued_bytes else math.inf
        if not self._changed:
            return renewal_s if renewal_s or self._sending() else math.inf
        if self._writer.queued_bytes - self._read_bytes <= _BACKLOG_BYTES <= self._read_bytes:
            return 0.0
        intervals = min(_MAX_INTERVALS, 1 + len(self._changed) / _PARTITIONS_PER_INTERVAL)
        is_backlog = max(self._open_records, self._read_records) >= _BACKLOG_RECORDS * len(self._changed)
        if is_backlog or (self._open_records and not self._writer.queued_bytes and not self._read_records):
            intervals = 1
        return min(
            renewal_s, max(0.0, self._committed_s + intervals * self._limits.commit_interval_s - time.monotonic())
        )

    def _sending(self) -> list[CopiedPartition]:
        return [part for part in self._parts.values() if part.announced and not part.is_draining]

    def _commit(self) -> None:
        parts = self._changed or self._sending()[:1]
        starting = [part for part in parts if part.queue and not part.announced]
        for part in parts:
            if part.queue and part.identity[0] < 0:
                part.identity = self._producer = self._producer or self._new_producer()
            part.announce(self._new_producer)
        updated_ms = now_ms()
        updates = {
            part: PositionUpdate(part.next_position(updated_ms), part.runs, part.copy_intent()) for part in parts
        }
        self._writer.lease(self._state.commit(self._log, {part.source: update for part, update in updates.items()}))
        self._committed_s, self._changed = time.monotonic(), set()
        self._count_copies()
        for part, update in updates.items():
            if part.resumed is not None:
                part.stop = part.stop_origin = None
                self._unchecked.add(part)
            if part in self._unchecked:
                self._check_unchecked_at_s, self._retry_s = 0.0, _FIRST_RETRY_S
            part.committed(update.position)
            self._stop_if_drained(part)
        with suppress(Unreachable, DeadlineExceeded):  # the writes report a target that fails
            for part in with_other_ends(self._target, starting, Deadline(_TARGET_ENDS_S)):
                self._set_back(part)

    def _new_producer(self) -> tuple[int, int]:
        with lost_when_away():
            return relocating_producer(self._target, self._deadline())

    def _deadline(self) -> Deadline:
        return Deadline(self._limits.request_timeout_s)

    # -- checking ----------------------------------------------------------------------------------------------------

    def _check_soon(self, parts: Iterable[CopiedPartition]) -> None:
        if not self._unchecked:
            self._check_unchecked_at_s = time.monotonic() + _FIRST_RETRY_S
        self._unchecked.update(parts)

    def _check_wait_s(self) -> float:
        at_s = min(self._check_all_at_s, self._check_unchecked_at_s if self._unchecked else math.inf)
        return max(0.0, at_s - time.monotonic())

    def _is_at_rest(self, part: CopiedPartition) -> bool:
        """Return whether the committed position describes the partition. The others are checked by their writes."""
        return not (part.announced or part.is_draining or part.runs or part.resumed)

    def _check_if_due(self) -> None:
        if time.monotonic() >= self._check_all_at_s:
            self._run_check(list(self._parts.values()))
            self._read_source_ends()
            self._check_all_at_s = time.monotonic() + self._limits.check_interval_s
        elif self._check_wait_s() <= 0:
            self._run_check(list(self._unchecked))
        if self._has_new_acceptance:
            self._has_new_acceptance = False
            for source, accepted in self._accepted.copy().items():
                if (part := self._parts.get(source)) is None or not part.is_accepted(accepted):
                    continue
                if self._is_at_rest(part):
                    self._resume(part, accepted)
                else:
                    self._has_new_acceptance = True

    def _resume(self, part: CopiedPartition, accepted: PartitionStop) -> None:
        self._release([part])
        if accepted.cause is StopCause.TARGET_RECREATED:
            part.begin_anew()
            self._check_soon([part])
        elif accepted.cause is StopCause.FOREIGN_RECORDS:
            self._run_check([part])  # the other producer may have written on since the last check
            if part.stop and part.stop.resumed and part.is_accepted(accepted) and self._is_at_rest(part):
                part.resume_at(part.stop.resumed, self._new_producer)
                self._change(part)
        elif accepted.resumed:
            part.resume_at(accepted.resumed, self._new_producer)
            self._change(part)

    def _run_check(self, parts: list[CopiedPartition]) -> None:
        """Start reading the partitions that pass, and stop those that fail."""
        self._unchecked.update(part for part in parts if not part.is_reading)
        parts = list(filter(self._is_at_rest, parts))
        try:
            stops, self._target_problem, written = check_targets(self._target, parts, self._deadline())
        except (Unreachable, DeadlineExceeded) as error:
            stops, self._target_problem, written = {}, error.message, {}
        self._release(list(written))
        for part, records in written.items():
            part.adopt(records, self._new_producer)
            self._write_problems.pop(part, None)
            self._change(part)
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
            if (intent := self._log.intent(part.source)) and intent.gaps:
                self._change(part)  # the gaps had no records
        if passed:
            self._reader.assign({part.source: (part.topic, part.position) for part in passed})
        self._unchecked = self._unchecked.union(parts) - stops.keys()
        self._unchecked -= {part for part in self._unchecked if part.is_reading and not self._is_at_rest(part)}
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
