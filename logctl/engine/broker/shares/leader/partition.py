"""One share partition at its leader: the window, joined to the log, the share coordinator and the dead-letter writer.

Theory of operation
-------------------
The first fetch reads the stored state, which fences earlier leaders (`state_loader.py`). Every change of the window is
stored before it takes effect; the share coordinator's client keeps the order of the writes. An acknowledgement or a
release whose write fails is rolled back. An expiry and the end of archiving take effect even then, because no member
would repeat them.

An operator resets or deletes the state at the share coordinator, which notifies no leader. A leader detects the reset
when a write is fenced, and asks whenever a member adds the partition to its session.

Waiting fetches watch this object, which is stirred whenever records may have become available.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.partitions.purgatory import WatchKey
from logctl.engine.broker.shares.dead_letters import DeadLetterCause
from logctl.engine.broker.shares.leader.log_reader import LogExcerpt, ReadLimits, read_log
from logctl.engine.broker.shares.leader.spans import ACQUIRED, ARCHIVED, ARCHIVING, DeliveryRules, Demand, RecordSpan
from logctl.engine.broker.shares.leader.state_loader import StateLoader, end_of_epoch
from logctl.engine.broker.shares.leader.window import Delivery, ShareWindow
from logctl.engine.broker.shares.state.model import UNSET, SharePartitionKey, StateAnswer, StateWrite
from logctl.engine.broker.tiering.faults import ReadPending
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.file_range import FileRange
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.shares.leader.share_leader import ShareLeader
    from logctl.engine.broker.tiering.offset_lookup import OffsetLookup
    from logctl.wire.messages.share_acknowledge import AcknowledgementBatch

OnStored = Callable[[WireError | None], None]

IDLE_MS: Final = 300_000
"""A share partition without locks that no member has fetched for so long is dropped from memory."""
_READS_AT_ONCE: Final = 8
"""Reads that find only aborted or removed records, before other requests get their turn."""
_CODE_FOR_MEMBERS: Final = {
    errors.NOT_COORDINATOR: errors.COORDINATOR_NOT_AVAILABLE,
    errors.COORDINATOR_NOT_AVAILABLE: errors.COORDINATOR_NOT_AVAILABLE,
    errors.COORDINATOR_LOAD_IN_PROGRESS: errors.COORDINATOR_NOT_AVAILABLE,
    errors.KAFKA_STORAGE_ERROR: errors.KAFKA_STORAGE_ERROR,
    errors.GROUP_ID_NOT_FOUND: errors.GROUP_ID_NOT_FOUND,
    errors.UNKNOWN_TOPIC_OR_PARTITION: errors.UNKNOWN_TOPIC_OR_PARTITION,
    errors.FENCED_LEADER_EPOCH: errors.NOT_LEADER_OR_FOLLOWER,
    errors.FENCED_STATE_EPOCH: errors.NOT_LEADER_OR_FOLLOWER,
}
"""By the share coordinator's error; all others become UNKNOWN_SERVER_ERROR."""
_OUTDATED: Final = (
    errors.GROUP_ID_NOT_FOUND,
    errors.UNKNOWN_TOPIC_OR_PARTITION,
    errors.FENCED_LEADER_EPOCH,
    errors.FENCED_STATE_EPOCH,
    errors.INVALID_REQUEST,
)
"""The share coordinator's errors that say that the window belongs to an earlier leader or state."""


class SharePartition(WatchKey):
    """`window` is None until the state is read and the start offset is known. `is_dropped`: the leader has forgotten
    this object, and `load_error` is the code for members if the state could not be read."""

    def __init__(self, leader: ShareLeader, key: SharePartitionKey, replica: Replica, now_ms: int) -> None:
        super().__init__()
        self.key = key
        self.replica = replica
        self.leader_epoch = replica.leader_epoch
        self.window: ShareWindow | None = None
        self.is_dropped = False
        self.load_error = errors.NONE
        self.fetched_ms = now_ms
        self.timer_ms: int | None = None
        self.reads_under_way = 0
        """Of the stored state. No record is acquired meanwhile."""
        self.deliveries = self.redeliveries = 0
        """Counts of records, for operators."""
        self._leader = leader
        self._broker = leader.broker
        self._state_epoch = 0
        self._has_stored_start = False
        self._changes_under_way = 0
        """Writes of state and of dead letters."""
        self._time_search: tuple[int, OffsetLookup] | None = None
        self._load()

    # The stored state.

    def _load(self) -> None:
        self.window, self._time_search = None, None
        self.reads_under_way += 1
        is_old_topic = self.key.topic_id in self._broker.replicas.topic_ids_at_start
        is_inherited = is_old_topic and self.key not in self._leader.loaded_keys
        StateLoader(
            self._broker,
            self.key,
            self.replica,
            lambda: not self.is_dropped,
            self._on_loaded,
            is_inherited=is_inherited,
        ).start()

    def _on_loaded(self, answer: StateAnswer) -> None:
        self.reads_under_way -= 1
        if self.is_dropped:
            return
        if answer.code:
            self.load_error = _error_for_members(answer).code
            self._leader.drop(self)
            return
        self._leader.loaded_keys.add(self.key)
        self._state_epoch, self._has_stored_start = answer.state_epoch, answer.start_offset != UNSET
        if self._has_stored_start:
            self.window = window = ShareWindow(answer.start_offset, answer.ranges)
            delivery_limit = self._rules().delivery_limit
            for span in window.spans:
                span.is_rejected = span.count < delivery_limit
            self._write_dead_letters(window, window.spans)
        else:  # a count would be that of a deleted group with the same name
            self._leader.given_up.counts.pop(self.key, None)
        self._broker.waiting.stir(self)

    def enter_epoch(self) -> bool:
        """Continue in the replica's leader epoch; returns False if the window cannot be kept. No record is acquired
        until the epoch is stored, or the next leader would take the progress in this epoch for lost records."""
        if self.window is None or not self.replica.awake:
            return False
        if self.window.end > end_of_epoch(self.replica, self.leader_epoch):
            return False
        self.leader_epoch = self.replica.leader_epoch
        self.reads_under_way += 1
        self._broker.share_state.read(self.key, self.leader_epoch, self._on_epoch_stored)
        return True

    def _on_epoch_stored(self, answer: StateAnswer) -> None:
        self.reads_under_way -= 1
        if answer.code:
            self._leader.drop(self)
        self._broker.waiting.stir(self)

    def check_state_epoch(self) -> None:
        """Read the state again if it was reset or deleted."""
        if self.window is not None:
            self.reads_under_way += 1
            self._broker.share_state.summarize(self.key, partial(self._on_summary, self.window))

    def _on_summary(self, window: ShareWindow, answer: StateAnswer) -> None:
        self.reads_under_way -= 1
        is_reset = answer.state_epoch != self._state_epoch or (self._has_stored_start and answer.start_offset == UNSET)
        if is_reset and not answer.code and window is self.window:
            self._load()
        self._broker.waiting.stir(self)

    def _begin(self, now_ms: int) -> ShareWindow:
        """Start where `share.auto.offset.reset` says. A start that depends on the time is stored at once, or the next
        leader would choose a later one and pass over records. Raises ReadPending, WireError and DiskFault."""
        settings, replica = self._broker.groups.share_settings(self.key.group_id), self.replica
        if settings.offset_reset == "earliest":
            self.window = ShareWindow(replica.log.start_offset)
            return self.window
        if not replica.is_established:
            raise ReadPending
        start_offset = replica.high_watermark
        if settings.offset_reset == "by_duration":
            start_offset = self._offset_at(max(self._broker.wall.at(now_ms) - settings.offset_reset_duration_ms, 0))
        self.window = window = ShareWindow(start_offset)
        self.reads_under_way += 1
        self._store(window, [], self._on_begun)
        raise ReadPending

    def _on_begun(self, error: WireError | None) -> None:
        self.reads_under_way -= 1
        if error is not None:
            self.load_error = error.code
            self._leader.drop(self)

    def _offset_at(self, timestamp_ms: int) -> int:
        """The first record of this time or later; the high watermark if there is none."""
        replica, tier = self.replica, self._broker.tier
        if not replica.log.has_remote_part:
            stamp = replica.log.offset_for_timestamp(timestamp_ms, replica.high_watermark)
        elif tier is None:
            raise WireError(errors.KAFKA_STORAGE_ERROR)
        else:
            timestamp_ms, lookup = self._time_search or (timestamp_ms, tier.new_lookup(replica))
            self._time_search = None
            try:
                stamp = lookup.first_at(timestamp_ms, replica.high_watermark)
            except ReadPending:
                self._time_search = timestamp_ms, lookup
                raise
        return replica.high_watermark if stamp is None else stamp.offset

    def _store(self, window: ShareWindow, spans: list[RecordSpan], done: OnStored | None) -> None:
        """Write pending spans. Without `done` they take effect even if the write fails."""
        ranges = [(span.first, span.last, span.pending or 0, span.count) for span in spans]
        change = StateWrite(self._state_epoch, self.leader_epoch, window.start, window.complete_count(), ranges)
        self._changes_under_way += 1
        self._broker.share_state.write(self.key, change, partial(self._on_stored, window, spans, done))

    def _on_stored(
        self, window: ShareWindow, spans: list[RecordSpan], done: OnStored | None, answer: StateAnswer
    ) -> None:
        self._changes_under_way -= 1
        self._leader.totals.failed_writes += answer.code != errors.NONE
        if window is self.window:
            self._has_stored_start |= not answer.code
            if answer.code in _OUTDATED:
                self._leader.drop(self)
            elif answer.code and done is not None:
                window.roll_back(spans)
                self._leader.wake_at(self, window.next_deadline_ms())
            else:
                self._count_given_up(spans)
                self._count_missing_letters(spans)
                window.commit(spans)
                self._write_dead_letters(window, spans)
        self._broker.waiting.stir(self)
        if done is not None:
            done(_error_for_members(answer) if answer.code else None)

    def _count_given_up(self, spans: list[RecordSpan]) -> None:
        """Report the records whose last permitted delivery has just failed."""
        ended = (span for span in spans if span.state == ACQUIRED and span.pending in (ARCHIVING, ARCHIVED))
        if ranges := [(span.first, span.last) for span in ended if span.has_failed and not span.is_rejected]:
            self._leader.given_up.add(self.key, self.replica.topic, ranges, self._broker.clock())

    def _count_missing_letters(self, spans: list[RecordSpan]) -> None:
        """Report the failed records that are about to be archived without the state "archiving"."""
        failed = [span for span in spans if span.has_failed and (span.state, span.pending) == (ACQUIRED, ARCHIVED)]
        if failed and self._broker.groups.share_settings(self.key.group_id).dead_letter_topic:
            count = sum(map(len, failed))
            self._broker.dead_letters.count_disabled(self.key, self.replica.topic, failed[0].first, count)

    def _write_dead_letters(self, window: ShareWindow, spans: list[RecordSpan]) -> None:
        for span in spans:
            if span.state == ARCHIVING and span.last >= window.start:
                cause = DeadLetterCause.REJECTED if span.is_rejected else DeadLetterCause.DELIVERY_LIMIT
                self._changes_under_way += 1
                done = partial(self._on_dead_letters, window, span)
                self._broker.dead_letters.write(self.key, span.first, span.last, span.count, cause, done)

    def _on_dead_letters(self, window: ShareWindow, span: RecordSpan) -> None:
        self._changes_under_way -= 1
        if window is self.window and (spans := window.finish_archiving(span)):
            self._store(window, spans, None)

    # Fetching.

    def next_offset(self, rules: DeliveryRules, now_ms: int) -> int | None:
        """The lowest offset that can be acquired, whether or not the log has it yet; None while the window is full.
        Raises ReadPending until the window is known, WireError and DiskFault."""
        self.fetched_ms = now_ms
        if self.window is not None and self.window.end > self.replica.log.end_offset:
            self._load()
        if self.reads_under_way:
            raise ReadPending
        window, log_start_offset = self.window or self._begin(now_ms), self.replica.log.start_offset
        offset = window.next_offset(rules.max_locks)
        if window.start < log_start_offset and (offset is None or offset < log_start_offset):
            window.trim(log_start_offset)
            self._store(window, [], None)  # the lag needs the new start, and perhaps no acknowledgement will store it
            offset = window.next_offset(rules.max_locks)
        return offset

    def read(self, rules: DeliveryRules, limits: ReadLimits) -> LogExcerpt | None:
        """The batches from `next_offset` on. Raises ReadPending, WireError and DiskFault."""
        offset = self.window.next_offset(rules.max_locks) if self.window is not None else None
        return None if offset is None else read_log(self._broker, self.replica, offset, limits)

    def acquire(
        self, demand: Demand, rules: DeliveryRules, limits: ReadLimits, now_ms: int
    ) -> tuple[FileRange, list[Delivery]] | None:
        """Lock records for a member; returns their batches and ranges. Raises ReadPending, WireError and DiskFault."""
        for _ in range(_READS_AT_ONCE):
            excerpt = self.read(rules, limits)
            if excerpt is None:
                return None
            if deliveries := self._acquire_from(excerpt, demand, rules, limits.is_committed, now_ms):
                self._leader.wake_at(self, now_ms + rules.lock_ms)
                return excerpt.records_of(deliveries[0][0], deliveries[-1][1]), deliveries
        self._leader.wake_at(self, now_ms + 1)
        return None

    def _acquire_from(
        self, excerpt: LogExcerpt, demand: Demand, rules: DeliveryRules, is_committed: bool, now_ms: int
    ) -> list[Delivery]:
        window = self.window
        assert window is not None
        offset = window.next_offset(rules.max_locks)
        assert offset is not None
        excerpt.scan(window.reach(demand, rules.max_locks))
        if excerpt.batches[0][0] > offset:
            window.skip(offset, excerpt.batches[0][0] - 1)
            return []
        aborted = excerpt.aborted_batches() if is_committed else []
        deliveries = window.acquire(demand, excerpt.batches, rules, now_ms)
        if aborted:
            deliveries = window.discard(deliveries, aborted)
        if deliveries and not any(excerpt.has_record(first, last) for first, last, _ in deliveries):
            # librdkafka does not acknowledge a response without records, whose locks would hold the window.
            window.discard(deliveries, [(deliveries[0][0], deliveries[-1][1])])
            self._store(window, [], None)
            return []
        return deliveries

    # Acknowledgements, releases and expiry.

    def acknowledge(self, member_id: str, batches: Sequence[AcknowledgementBatch], now_ms: int, done: OnStored) -> bool:
        """Returns whether a write is under way, at whose end `done` is called. Raises WireError.

        Records below the window's start succeed once that start is stored: the window may have passed them without a
        write, and the next leader would deliver them again.
        """
        if self.window is None:
            raise WireError(errors.INVALID_RECORD_STATE, "The member holds no record of this partition")
        rules = self._rules()
        spans = self.window.acknowledge(member_id, batches, rules, now_ms)
        self._leader.wake_at(self, now_ms + rules.lock_ms)
        needs_write = bool(spans) or batches[0].first_offset < self.window.start
        if needs_write:
            self._store(self.window, spans, done)
        return needs_write

    def release(self, member_id: str, done: OnStored) -> bool:
        """Release a member's records. Returns whether a write is under way, at whose end `done` is called."""
        if self.window is None or not (spans := self.window.release(member_id, self._rules())):
            return False
        self._store(self.window, spans, done)
        return True

    def on_timer(self, now_ms: int) -> None:
        """Release the records whose locks have expired, let waiting fetches read on, and drop an idle partition."""
        window, due_ms = self.window, None
        self._broker.waiting.stir(self)
        if window is not None:
            if spans := window.expire(self._rules(), now_ms):
                self._leader.totals.expired_locks += sum(map(len, spans))
                self._store(window, spans, None)
            due_ms = window.next_deadline_ms()
        if due_ms is not None:
            self._leader.wake_at(self, due_ms)
        elif self.watchers or self._changes_under_way or now_ms < self.fetched_ms + IDLE_MS:
            self._leader.wake_at(self, now_ms + IDLE_MS)
        else:
            self._leader.drop(self)

    def _rules(self) -> DeliveryRules:
        return self._leader.rules_of(self.key.group_id)


def _error_for_members(answer: StateAnswer) -> WireError:
    return WireError(_CODE_FOR_MEMBERS.get(answer.code, errors.UNKNOWN_SERVER_ERROR), answer.message or "")
