"""Bugs planted into a node, to see that the simulation finds them. They live in tests alone: the node has no switch.

Each function breaks one promise the way a hurried change might. `BUGS` lists them.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from logctl.engine.broker.handlers import allocate_producer_ids
from logctl.engine.broker.metadata.log_replication import MetadataLogView
from logctl.engine.broker.metadata.metadata_log import MetadataLog
from logctl.engine.broker.metadata.snapshot_policy import SnapshotTask
from logctl.engine.broker.partitions.log_dirs import LogDir
from logctl.engine.broker.partitions.replica import Replica
from logctl.engine.controller.decision import Decision
from logctl.engine.log import checkpoints, producer_snapshot
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.flush import Flush
from logctl.engine.log.flush_journal import FlushJournal
from logctl.engine.log.log import Log
from logctl.engine.log.producers import ProducerStates
from logctl.engine.log.recovery import Recovery
from logctl.engine.log.scan import Scanner
from logctl.engine.network import connection
from logctl.engine.simulation.disk import SimulatedFile

Plant = Callable[[pytest.MonkeyPatch], None]


def answers_before_the_flush(patch: pytest.MonkeyPatch) -> None:
    genuine = connection.Connection.release

    def release(self: Any, ticket: int) -> bool:
        self.waits = False
        return genuine(self, ticket)

    patch.setattr(connection.Connection, "release", release)


def ignores_a_failed_flush(patch: pytest.MonkeyPatch) -> None:
    genuine = Flush.run

    def run(self: Flush) -> None:
        try:
            genuine(self)
        except DiskFault:
            pass

    patch.setattr(Flush, "run", run)


def does_not_sync_names(patch: pytest.MonkeyPatch) -> None:
    def run(self: Flush) -> None:
        for file in self.files.values():
            file.sync()

    patch.setattr(Flush, "run", run)


def does_not_sync_the_journal(patch: pytest.MonkeyPatch) -> None:
    genuine = SimulatedFile.sync
    patch.setattr(SimulatedFile, "sync", lambda file: file.path.endswith(".journal") or genuine(file))


def empties_the_journal_before_its_segments_are_synced(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(FlushJournal, "_sync", lambda journal, segments: None)


def serves_unflushed_records(patch: pytest.MonkeyPatch) -> None:
    genuine = Replica.written

    def written(self: Replica, now_ms: int) -> None:
        genuine(self, now_ms)
        self.high_watermark = self.log.written_end
        self.waiting.mark(self)

    patch.setattr(Replica, "written", written)


def recovers_without_checksums(patch: pytest.MonkeyPatch) -> None:
    genuine = Scanner.__init__

    def begin(self: Scanner, file: Any, position: int, end: int, *, next_offset: int, **checks: Any) -> None:
        genuine(self, file, position, end, next_offset=next_offset, check=False)

    patch.setattr(Scanner, "__init__", begin)


def checkpoints_ahead_of_the_flush(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Log, "recovery_point", property(lambda self: self.written_end))


def keeps_the_clean_shutdown_mark(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(LogDir, "begin", lambda self: None)


def truncates_to_the_checkpointed_high_watermark(patch: pytest.MonkeyPatch) -> None:
    """KIP-101's first scenario, on one node."""
    genuine = Log.open.__func__  # type: ignore[attr-defined]

    def open_(cls: type[Log], disk: Any, path: str, **given: Any) -> Log:
        log: Log = genuine(cls, disk, path, **given)
        noted = checkpoints.read_offsets(disk, f"{path.rpartition('/')[0]}/{checkpoints.HIGH_WATERMARKS}", [])
        end = noted.get((given["topic"], given["partition"]))
        if end is not None and log.start_offset <= end < log.end_offset:
            log.truncation.truncate_to(end)
        return log

    patch.setattr(Log, "open", classmethod(open_))


def drops_producers_at_recovery(patch: pytest.MonkeyPatch) -> None:
    genuine = Recovery._replay

    def replay(self: Recovery, found: Any, verified_from: int) -> None:
        genuine(self, found, verified_from)
        found.producers = ProducerStates()

    patch.setattr(Recovery, "_replay", replay)


def keeps_one_batch_of_five(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(producer_snapshot, "REMEMBERED_BATCHES", 1)


def reverts_a_corrected_response(patch: pytest.MonkeyPatch) -> None:
    def correct(parts: list[Any], doubts: list[Any], lost: Any) -> bool:
        for index, doubt in enumerate(doubts):
            if doubt is not None:
                parts[index] = doubt.instead(parts[index], lost)
        return True

    patch.setattr(connection, "correct_lost", correct)


def answers_before_the_metadata_is_committed(patch: pytest.MonkeyPatch) -> None:
    genuine = MetadataLog.decide

    def decide(self: MetadataLog, *given: Any) -> None:
        genuine(self, *given)
        self.on_flushed()

    patch.setattr(MetadataLog, "decide", decide)
    patch.setattr(MetadataLogView, "flushed_end", property(lambda self: self.log.written_end))


def does_not_record_producer_ids(patch: pytest.MonkeyPatch) -> None:
    genuine = allocate_producer_ids.allocate_producer_ids
    patch.setattr(
        allocate_producer_ids,
        "allocate_producer_ids",
        lambda controller, wanted: Decision([], genuine(controller, wanted).response),
    )


def does_not_sync_snapshots(patch: pytest.MonkeyPatch) -> None:
    genuine = SnapshotTask.run

    def run(self: SnapshotTask) -> None:
        write_file = self.disk.write_file
        self.disk.write_file = lambda path, data, durable=True: write_file(path, data, False)  # type: ignore[method-assign]
        try:
            genuine(self)
        finally:
            del self.disk.write_file

    patch.setattr(SnapshotTask, "run", run)


BUGS: dict[Plant, int] = {
    answers_before_the_flush: 0,
    answers_before_the_metadata_is_committed: 12,
    checkpoints_ahead_of_the_flush: 8,
    truncates_to_the_checkpointed_high_watermark: 0,
    does_not_record_producer_ids: 0,
    does_not_sync_names: 0,
    does_not_sync_snapshots: 3,
    does_not_sync_the_journal: 0,
    empties_the_journal_before_its_segments_are_synced: 0,
    drops_producers_at_recovery: 0,
    keeps_the_clean_shutdown_mark: 1,
    keeps_one_batch_of_five: 0,
    serves_unflushed_records: 0,
    ignores_a_failed_flush: 8,
    recovers_without_checksums: 20,
    reverts_a_corrected_response: 13,
}
"""Each bug, with the first seed in which it is looked for."""
