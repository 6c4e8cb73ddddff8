"""The invariants of logs that lose records on purpose: by compaction, retention and DeleteRecords.

Every record is noted when a leader commits it. The message of `InvariantViolation` begins with the invariant's name:

- *offsets*: the log of a leader never ends below an offset that was committed, so no offset is assigned twice;
- *acknowledged*: an acknowledged record is the one committed at its offset; *unchanged*: every replica has that record
  there, or none; *dense*: only compacted logs have gaps;
- *table*: a compacted log replays to the same table as all committed records from its start offset on;
- *clean*: below its cleaner offset a log has no key twice;
- *early*: no record is removed before retention.ms or min.compaction.lag.ms, unless DeleteRecords asked for that;
- *deleted*: records whose deletion was acknowledged do not return;
- *due*: a node's cleaner does not rest while a log is due.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.simulation.client_ledger import ClientLedger, Partition, ensure
from logctl.engine.simulation.cluster_invariants import batches_of
from logctl.wire.records import Record, iter_records, read_header

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.log.log import Log
    from logctl.engine.simulation.machine import Machine

_CLEANER_IDLE_S: Final = 0.7
"""More than twice log.cleaner.backoff.ms of the simulation."""


@dataclass(slots=True)
class CommittedRecords:
    """Of one partition. `start_offset`: the highest of all replicas. `leader_epoch`: of the last leader to commit.
    `hidden`: the offsets of records whose transaction is open or aborted."""

    records: dict[int, Record] = field(default_factory=dict)
    hidden: set[int] = field(default_factory=set)
    start_offset: int = 0
    end_offset: int = 0
    leader_epoch: int = -1

    def from_offset(self, offset: int) -> list[Record]:
        return [
            record for record in self.records.values() if record.offset >= offset and record.offset not in self.hidden
        ]


class StorageLedger(ClientLedger):
    """`now_ms`: the latest time that the wall clock of any machine has shown."""

    def __init__(self) -> None:
        super().__init__()
        self.now_ms = 0
        self._committed: dict[Partition, CommittedRecords] = {}
        self._compared: dict[Log, object] = {}

    def observe(self, replica: Replica, cleaner_offset: int) -> None:
        """Check an open replica at the end of a tick; its records only when its files were replaced."""
        partition, log = (replica.topic_id, replica.partition), replica.log
        committed = self._committed.get(partition) or self._committed.setdefault(partition, CommittedRecords())
        if replica.is_leader and replica.leader_epoch >= committed.leader_epoch:
            self._observe_leader(partition, replica, committed)
        if log.start_offset > committed.start_offset:
            self._check_expiry(partition, log, committed)
        files = cleaner_offset, log.cut_count, log.segments[:-1]
        if replica.high_watermark == committed.end_offset and self._compared.get(log) != files:
            self._compared[log] = files
            self.check_log(partition, replica, settled=False)
            keys = [record.key for record in _read(log, 0, cleaner_offset)]
            ensure(
                len(keys) == len(set(keys)),
                f"clean: {log.path} has a duplicate key below offset {cleaner_offset}, in the compacted part",
            )

    def _observe_leader(self, partition: Partition, replica: Replica, committed: CommittedRecords) -> None:
        log, end, deleted = replica.log, committed.end_offset, self.cut_at_least.get(partition, 0)
        _check_end(log, end)
        ensure(
            log.start_offset >= deleted,
            f"deleted: {log.name} begins at offset {log.start_offset}, though the records below offset {deleted} were "
            "deleted",
        )
        committed.leader_epoch = replica.leader_epoch
        if replica.high_watermark > end:
            committed.records |= {record.offset: record for record in _read(log, end, replica.high_watermark)}
            self._note_batches(partition, log, end, replica.high_watermark)
            committed.end_offset = self.shown_end[partition] = replica.high_watermark

    def _note_batches(self, partition: Partition, log: Log, start: int, end: int) -> None:
        """The high watermark of a partition has passed these offsets for the first time."""

    def _check_expiry(self, partition: Partition, log: Log, committed: CommittedRecords) -> None:
        records = committed.from_offset(max(committed.start_offset, self.cut_at_most.get(partition, 0)))
        config = log.config
        for record in _table(records).values() if config.compacts else records:
            age_ms = self.now_ms - record.timestamp
            ensure(
                record.offset >= log.start_offset or (config.deletes and 0 <= config.retention_ms < age_ms),
                f"early: {log.name} begins at offset {log.start_offset}, so offset {record.offset} was deleted at the "
                f"age of {age_ms} ms, which the topic's retention settings do not allow",
            )
        committed.start_offset = log.start_offset

    def check_log(self, partition: Partition, replica: Any, *, settled: bool = True) -> None:
        """Compare the records of a replica that has caught up with the committed ones. `settled`: there is no
        other replica."""
        committed, log = self._committed.get(partition), replica.log
        if committed is not None and settled:
            _check_end(log, committed.end_offset)
        if committed is None or replica.high_watermark != committed.end_offset:
            return
        expected = committed.from_offset(log.local_start_offset)
        found = {record.offset: record for record in _read(log, 0, committed.end_offset)}
        acknowledged = self.acknowledged.get(partition, {})
        for record in expected:
            where, number = f"offset {record.offset} of {log.path}", number_of(record)
            ensure(
                acknowledged.get(record.offset, number) == number,
                f"acknowledged: {where} does not hold the record that was acknowledged to the producer",
            )
            ensure(found.get(record.offset, record) == record, f"unchanged: the committed record at {where} changed")
            if record.offset not in found:
                ensure(log.config.compacts, f"dense: {where} is missing, although the log is not compacted")
                lag_ms, age_ms = log.config.min_compaction_lag_ms, self.now_ms - record.timestamp
                ensure(
                    not lag_ms or age_ms >= lag_ms,
                    f"early: {where} was compacted at the age of {age_ms} ms, before min.compaction.lag.ms",
                )
        replayed = _table(record for record in expected if record.offset in found)
        wrong = sorted(record.offset for _, record in replayed.items() ^ _table(expected).items())
        ensure(
            not wrong,
            f"table: {log.path} has lost the latest record of some keys; offsets of the lost records and of any "
            f"older records left in their place: {', '.join(map(str, wrong))}",
        )


class CleanerInvariant:
    """Notices a cleaner that rests while a log is due, by its dirty ratio or by max.compaction.lag.ms."""

    def __init__(self) -> None:
        self._waiting: dict[int, tuple[object, float]] = {}

    def check(self, machine: Machine, now_s: float) -> None:
        before = self._waiting.pop(machine.node_id, None)
        if machine.node is None or not machine.serves or machine.suspended or machine.faulty:
            return
        broker = machine.node.broker
        due = next((replica for replica in broker.replicas if _is_due(broker, replica, machine.clock.now_ms())), None)
        if due is None or broker.cleaner.task is not None:
            return
        state = due.log.segments[-1], broker.cleaner.last.get(due)
        since_s = before[1] if before is not None and before[0] == state else now_s
        self._waiting[machine.node_id] = state, since_s
        ensure(
            now_s - since_s < _CLEANER_IDLE_S,
            f"due: {due.log.name} is due for compaction, but the log cleaner of {machine.name} is idle",
        )


def _is_due(broker: Any, replica: Replica, now_ms: int) -> bool:
    if not replica.awake or replica in broker.cleaner.failures or broker.replicas.moves.of(replica) is not None:
        return False
    found = broker.cleaner.measure(replica, now_ms)
    if found is None or not replica.log.checks.is_checked:
        return False
    active, config = replica.log.segments[-1], replica.log.config
    overdue_ms = broker.wall.at(now_ms) - config.max_compaction_lag_ms
    must_roll = active.size > 0 and 0 <= active.earliest_timestamp() < overdue_ms
    return must_roll or bool(found.is_due(config.min_cleanable_dirty_ratio))


def number_of(record: Record) -> int:
    """The number that the producer has given to the record."""
    return int(record.headers[0][1] or 0)


def _check_end(log: Log, end: int) -> None:
    ensure(
        log.end_offset >= end,
        f"offsets: {log.name} ends at offset {log.end_offset}, below its earlier high watermark {end}",
    )


def _read(log: Log, start: int, end: int) -> list[Record]:
    start = max(start, log.local_start_offset)
    records = (record for _, data in batches_of(log, start, end) for record in _records_of(data))
    return [record for record in records if record.offset >= start]


@lru_cache(maxsize=1024)
def _records_of(batch: bytes) -> tuple[Record, ...]:
    return () if read_header(batch).is_control else tuple(iter_records(batch))


def _table(records: Iterable[Record]) -> dict[bytes | None, Record]:
    """The newest record of each key that is not deleted."""
    newest = {record.key: record for record in records}
    return {key: record for key, record in newest.items() if record.value is not None}
