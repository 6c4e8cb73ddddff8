"""Bugs planted into share groups and streams groups, at least one for each invariant of their simulation."""

from __future__ import annotations

from typing import Any, NamedTuple

import pytest
from support.fakes.planted import Plant

from logctl.engine.broker.groups.share.group import ShareGroup
from logctl.engine.broker.groups.streams import reconcile
from logctl.engine.broker.groups.streams.group import StreamsGroup
from logctl.engine.broker.partitions.file_range import FileRange
from logctl.engine.broker.shares.dead_letters import DeadLetterWriter
from logctl.engine.broker.shares.leader import partition, window
from logctl.engine.broker.shares.leader.fetching import ShareFetching
from logctl.engine.broker.shares.leader.log_reader import LogExcerpt
from logctl.engine.broker.shares.leader.partition import SharePartition
from logctl.engine.broker.shares.leader.share_leader import ShareLeader
from logctl.engine.broker.shares.leader.spans import ACKNOWLEDGED, ARCHIVED, AVAILABLE, RecordSpan
from logctl.engine.broker.shares.leader.window import ShareWindow
from logctl.engine.broker.shares.state.shard import ShareStateShard
from logctl.wire.stored.streams_group_topology import StreamsGroupTopologyKey


def answers_an_acknowledgement_before_its_write(patch: pytest.MonkeyPatch) -> None:
    genuine = SharePartition.acknowledge

    def acknowledge(self: SharePartition, member_id: str, batches: Any, now_ms: int, done: Any) -> bool:
        genuine(self, member_id, batches, now_ms, lambda error: None)
        return False

    patch.setattr(SharePartition, "acknowledge", acknowledge)


def expires_a_lock_after_its_acknowledgement(patch: pytest.MonkeyPatch) -> None:
    """KAFKA-19476."""
    genuine = ShareWindow.expire

    def expire(self: ShareWindow, rules: Any, now_ms: int) -> list[RecordSpan]:
        for span in self.spans:
            if span.state == ACKNOWLEDGED and 0 < span.deadline_ms <= now_ms and span.count < rules.delivery_limit:
                span.state = AVAILABLE
        return genuine(self, rules, now_ms)

    patch.setattr(ShareWindow, "expire", expire)


def keeps_a_record_locked_after_a_failed_write(patch: pytest.MonkeyPatch) -> None:
    """KAFKA-19476."""
    patch.setattr(ShareWindow, "roll_back", lambda self, spans: None)


def skips_the_delivery_limit_after_a_failed_write(patch: pytest.MonkeyPatch) -> None:
    """KAFKA-19476."""

    def roll_back(self: ShareWindow, spans: list[RecordSpan]) -> None:
        for span in spans:
            span.pending = AVAILABLE
        self.commit(spans)

    patch.setattr(ShareWindow, "roll_back", roll_back)


def revives_records_below_the_log_start(patch: pytest.MonkeyPatch) -> None:
    """KAFKA-19476: records that were lent before the log's start passed them return, while their segment exists."""
    genuine_trim, genuine_read = ShareWindow.trim, partition.read_log

    def trim(self: ShareWindow, log_start_offset: int) -> None:
        genuine_trim(self, min([log_start_offset, *(span.first for span in self.spans if span.count == 1)]))

    def read_log(broker: Any, replica: Any, offset: int, limits: Any) -> LogExcerpt | None:
        log = replica.log
        if not log.history.bases[0] <= offset < log.start_offset or limits.is_committed:
            return genuine_read(broker, replica, offset, limits)
        found = log.history.read(offset, 1, replica.high_watermark, True)
        records = FileRange(found.file, found.position, found.length)
        return LogExcerpt(broker, replica, records, (offset, replica.high_watermark - 1), None)

    patch.setattr(ShareWindow, "trim", trim)
    patch.setattr(partition, "read_log", read_log)


def delivers_whole_batches_to_the_last(patch: pytest.MonkeyPatch) -> None:
    """KAFKA-17541."""
    genuine = ShareWindow._acquire_again

    def acquire_again(self: ShareWindow, spans: Any, last: int, limit: int | None, rules: Any) -> list[RecordSpan]:
        return genuine(self, spans, last, limit, rules._replace(delivery_limit=100))

    patch.setattr(ShareWindow, "_acquire_again", acquire_again)


def keeps_finished_fetches(patch: pytest.MonkeyPatch) -> None:
    """KAFKA-19389."""
    genuine = ShareFetching.reply

    def reply(self: Any, now_ms: int) -> None:
        vars(self._leader).setdefault("finished", []).append(self)
        genuine(self, now_ms)

    patch.setattr(ShareFetching, "reply", reply)


def keeps_partitions_that_moved_away(patch: pytest.MonkeyPatch) -> None:
    """KAFKA-21096."""
    patch.setattr(ShareLeader, "apply", lambda self, delta: None)


def expires_locks_early(patch: pytest.MonkeyPatch) -> None:
    genuine = ShareLeader.rules_of
    patch.setattr(ShareLeader, "rules_of", lambda self, group_id: genuine(self, group_id)._replace(lock_ms=100))


def lends_locked_records(patch: pytest.MonkeyPatch) -> None:
    genuine = ShareWindow.next_offset

    def next_offset(self: ShareWindow, max_locks: int) -> int | None:
        for span in self.spans:
            if span.is_locked and span.count == 1:
                span.state, self._first_available = AVAILABLE, None
        return genuine(self, max_locks)

    patch.setattr(ShareWindow, "next_offset", next_offset)


def archives_released_records_when_loading(patch: pytest.MonkeyPatch) -> None:
    genuine = ShareWindow.__init__

    def load(self: ShareWindow, start_offset: int, stored: Any = ()) -> None:
        genuine(self, start_offset, [(first, last, state or ARCHIVED, count) for first, last, state, count in stored])

    patch.setattr(ShareWindow, "__init__", load)


def forgets_delivery_counts_when_loading(patch: pytest.MonkeyPatch) -> None:
    genuine = ShareWindow.__init__

    def load(self: ShareWindow, start_offset: int, stored: Any = ()) -> None:
        genuine(self, start_offset, [entry for entry in stored if entry[2] != AVAILABLE])

    patch.setattr(ShareWindow, "__init__", load)


def lends_aborted_records(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(LogExcerpt, "aborted_batches", lambda self: [])


def exceeds_the_strict_record_limit(patch: pytest.MonkeyPatch) -> None:
    genuine = ShareWindow.acquire
    patch.setattr(
        ShareWindow, "acquire", lambda self, demand, *rest: genuine(self, demand._replace(is_strict=False), *rest)
    )


def writes_no_letters_for_exhausted_records(patch: pytest.MonkeyPatch) -> None:
    genuine = window._next_state

    def next_state(span: RecordSpan, kind: int, rules: Any) -> int:
        return genuine(span, kind, rules._replace(has_dead_letters=False) if kind == window.RELEASE else rules)

    patch.setattr(window, "_next_state", next_state)


def writes_a_letter_too_many(patch: pytest.MonkeyPatch) -> None:
    genuine = DeadLetterWriter.write
    patch.setattr(
        DeadLetterWriter, "write", lambda self, key, first, last, *rest: genuine(self, key, first, last + 1, *rest)
    )


def trims_snapshots_that_are_needed(patch: pytest.MonkeyPatch) -> None:
    def needed_offset(self: ShareStateShard) -> int:
        return max((state.snapshot_offset for state in self.states.values()), default=0)

    patch.setattr(ShareStateShard, "needed_offset", property(needed_offset))


def writes_no_record_of_initialized_topics(patch: pytest.MonkeyPatch) -> None:
    genuine = ShareGroup.write_inventory
    patch.setattr(ShareGroup, "write_inventory", lambda self, result, *rest: genuine(self, type(result)(0), *rest))


def writes_no_record_of_the_topology(patch: pytest.MonkeyPatch) -> None:
    genuine = StreamsGroup.write

    def write(self: StreamsGroup, result: Any, key: Any, value: Any) -> None:
        genuine(self, type(result)(0) if isinstance(key, StreamsGroupTopologyKey) else result, key, value)

    patch.setattr(StreamsGroup, "write", write)


def assigns_tasks_before_they_are_revoked(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(reconcile, "_is_free", lambda *arguments: True)


class Search(NamedTuple):
    """Where a bug is looked for, and the first words of the violation."""

    beginning: str
    first_seed: int = 0


SHARES: dict[Plant, Search] = {
    answers_an_acknowledgement_before_its_write: Search("settled:"),
    expires_a_lock_after_its_acknowledgement: Search("settled:"),
    keeps_a_record_locked_after_a_failed_write: Search("expiry:"),
    skips_the_delivery_limit_after_a_failed_write: Search("count:"),
    revives_records_below_the_log_start: Search("settled:"),
    delivers_whole_batches_to_the_last: Search("alone:"),
    keeps_finished_fetches: Search("memory:", 1),
    keeps_partitions_that_moved_away: Search("memory:", 8),
    expires_locks_early: Search("held:"),
    lends_locked_records: Search("exclusive:"),
    archives_released_records_when_loading: Search("delivered:"),
    forgets_delivery_counts_when_loading: Search("count:"),
    lends_aborted_records: Search("aborted read:"),
    exceeds_the_strict_record_limit: Search("acquired:"),
    writes_no_letters_for_exhausted_records: Search("dead letter:"),
    writes_a_letter_too_many: Search("dead letter:"),
    trims_snapshots_that_are_needed: Search("replay:"),
    writes_no_record_of_initialized_topics: Search("replay:"),
    writes_no_record_of_the_topology: Search("replay:"),
    assigns_tasks_before_they_are_revoked: Search("one owner:"),
}
