"""Bugs of checkpoints, retention, moves and the cleaner that a released version had, planted again to see that the
storage simulation finds them."""

from __future__ import annotations

import errno
from collections import deque
from typing import Any

import pytest
from support.fakes.planted import Plant

from logctl.engine.broker.partitions import directory_watch, log_cleaner
from logctl.engine.broker.partitions.log_cleaner import CleaningTask, LogCleaner
from logctl.engine.broker.partitions.log_dirs import LogDir
from logctl.engine.broker.partitions.replica import Replica
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.log import Log
from logctl.engine.log.segment_retention import SegmentRetention
from logctl.wire import records
from logctl.wire.errors import KAFKA_STORAGE_ERROR


def keeps_the_checkpoints_of_a_deleted_topic(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(LogDir, "save_corrections", lambda self: None)


def trusts_the_max_timestamp_of_a_producer(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(records, "stamp_max_timestamp", lambda batch, timestamp, log_append_time: None)


def finishes_a_round_of_a_log_that_moves(patch: pytest.MonkeyPatch) -> None:
    genuine = LogCleaner._is_current

    def is_current(self: LogCleaner, task: CleaningTask) -> bool:
        with patch.context() as meanwhile:
            meanwhile.setattr(LogCleaner, "_is_moving", lambda self, replica: False)
            return genuine(self, task)

    patch.setattr(LogCleaner, "_is_current", is_current)


def removes_the_last_segment_file(patch: pytest.MonkeyPatch) -> None:
    """The successor gets a file only where retention itself has rolled the log."""
    genuine = SegmentRetention._drop

    def keep_only_the_producers(self: SegmentRetention, segment: object) -> None:
        self.log.snapshots.sync_from(segment.base)
        self.log.disk.sync_dir(self.log.path)

    def drop(self: SegmentRetention, count: int, reason: str, now_ms: int) -> str:
        with patch.context() as meanwhile:
            if count < len(self.log.segments):
                meanwhile.setattr(SegmentRetention, "_secure_successor", keep_only_the_producers)
            return genuine(self, count, reason, now_ms)

    patch.setattr(SegmentRetention, "_drop", drop)


def surveys_only_triggered_logs(patch: pytest.MonkeyPatch) -> None:
    genuine = LogCleaner._to_survey

    def to_survey(self: LogCleaner, now_ms: int) -> deque:
        replicas = genuine(self, now_ms)
        return deque(self._triggered) or replicas

    patch.setattr(LogCleaner, "_to_survey", to_survey)


def keeps_the_trigger_of_a_removed_replica(patch: pytest.MonkeyPatch) -> None:
    genuine = LogCleaner._to_survey
    patch.setattr(LogCleaner, "_to_survey", lambda self, now_ms: deque([*self._triggered, *genuine(self, now_ms)]))
    patch.setattr(log_cleaner, "_NOT_HERE", (KAFKA_STORAGE_ERROR,))


def closes_a_directory_for_good_without_descriptors(patch: pytest.MonkeyPatch) -> None:
    genuine = directory_watch._probe

    def probe(directory: Any, fault: DiskFault | None) -> DiskFault | None:
        return fault if fault is not None and fault.code == errno.EMFILE else genuine(directory, fault)

    patch.setattr(DiskFault, "lacks_descriptors", False)
    patch.setattr(directory_watch, "_probe", probe)


def expires_tombstones_that_a_replica_lacks(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Replica, "replicated_offset", property(lambda self: 1 << 62))


def continues_a_first_copy_from_another_leader(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Log, "mark_first_copy", lambda self, copy: None)


STORAGE: dict[Plant, tuple[int, str]] = {
    keeps_the_checkpoints_of_a_deleted_topic: (17, "early"),
    trusts_the_max_timestamp_of_a_producer: (1, "early"),
    finishes_a_round_of_a_log_that_moves: (2, "clean"),
    removes_the_last_segment_file: (3, "offsets"),
    keeps_the_trigger_of_a_removed_replica: (3, "fault"),
    closes_a_directory_for_good_without_descriptors: (1, "writable"),
}
"""Each with the seed from which on it is looked for on one node, and the invariant that it violates."""

HARD: tuple[Plant, ...] = (surveys_only_triggered_logs,)
"""Found after dozens of seeds, so only `tests/bench/planted.py` looks for these."""

REPLICATED: tuple[Plant, ...] = (expires_tombstones_that_a_replica_lacks, continues_a_first_copy_from_another_leader)
"""On three nodes: `tests/simulation/test_compaction_scenarios.py` finds these step by step."""
