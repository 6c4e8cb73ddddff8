"""Compares the records that a topic has with those of a restore, and appends the rest."""

from __future__ import annotations

import time
from collections.abc import Callable, Generator, Iterator
from typing import Final, NamedTuple

from logctl.admin.changes.events import Event, Progressed
from logctl.admin.changes.snapshot import Topic
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.admin.restoring.guard import RestoreGuard
from logctl.admin.restoring.interim import is_compacting
from logctl.admin.restoring.other_producers import batches_between
from logctl.admin.restoring.read_back import SettingsWatch
from logctl.admin.restoring.target import TargetRecords, other_records
from logctl.admin.restoring.writer import PartitionAppender
from logctl.client.positions import list_offsets
from logctl.client.producing.exact_writer import relocating_producer
from logctl.services.backup.admin.copying import keep_going
from logctl.services.backup.admin.restore_records import PartitionRecords
from logctl.services.backup.admin.restore_target import RestoreNote, partition_ranges, used_topic
from logctl.wire.records import read_header
from logctl.wire.special_timestamps import LATEST

_PROGRESS_S: Final = 0.2


class RestoredPartition(NamedTuple):
    """`compared` has read the records that were there, and `appender` has written the others."""

    records: PartitionRecords
    compared: TargetRecords
    appender: PartitionAppender

    def new_offset(self, committed: int) -> int:
        """Return the offset of the first record from a group's saved offset on, or else the end."""
        return self._offset_of(self.records.index_of(committed))

    def keeps_distances(self, committed: int) -> bool:
        """Return whether the records from a group's saved offset on have no gaps, neither as saved nor as restored.
        Commit metadata can name records by their distance from the offset, as Confluent's Parallel Consumer does."""
        first, end = self.records.index_of(committed), self.records.count
        if first == end:
            return True
        restored_span = self._offset_of(end - 1) + 1 - self._offset_of(first)
        return end - first == self.records.end_offset - committed == restored_span

    def _offset_of(self, index: int) -> int:
        earlier = self.compared.count
        return self.compared.offset_of(index) if index < earlier else self.appender.offset_of(index - earlier)


class TopicCopy:
    """One pass over a topic. `records_of` returns a new reader of a partition's saved records. Without a `watch`
    the topic is a finished restore, whose records are only compared."""

    def __init__(
        self,
        session: Session,
        topic: Topic,
        records_of: Callable[[int], PartitionRecords],
        size_bytes: int,
        watch: SettingsWatch | None,
    ) -> None:
        self._watch, self._values = watch, watch.values if watch else {}
        self._session, self._cluster, self._deadline = session, session.cluster, session.deadline
        self._topic, self._records_of, self._total_bytes = topic, records_of, size_bytes
        self._done_bytes, self._shown_s = 0, time.monotonic()
        self.ranges = partition_ranges(session, topic)

    def events(self, guard: RestoreGuard) -> Generator[Event, None, list[RestoredPartition]]:
        """Complete all partitions. Raises OtherRecords and OtherProducer."""
        note, compared = RestoreNote(self._topic), {}
        for number in range(len(self.ranges)):
            compared[number] = yield from self._compare(number)
            self._warn_of_aborted(number, compared[number].count)
        keep_going(self._session)
        known = next(filter(None, (present.producer for present in compared.values())), None)
        producer_id, epoch = note.fields.get("producer") or known or relocating_producer(self._cluster, self._deadline)
        note.save(producer=(producer_id, epoch))
        self._done_bytes, partitions = 0, []
        for number, present in compared.items():
            records = self._records_of(number)
            appender = guard.appender(number, present.producer or (producer_id, epoch), self.ranges[number].end)
            appender.fit_batches_to(self._values)
            for batch in records.batches():
                if records.count > present.count:
                    if not self._watch:
                        raise used_topic(self._topic, len(compared))
                    appender.append(batch)
                yield from self._progress("partition", number, len(batch.data))
            appender.flush()
            partitions.append(RestoredPartition(records, present, appender))
        return partitions

    def _compare(self, number: int) -> Generator[Event, None, TargetRecords]:
        """Check that the partition has only the first records of the restore."""
        place, held = (self._topic.name, number), self.ranges[number]
        self._deadline.renew()
        if (
            held.first < held.end
            and list_offsets(self._cluster, {place: LATEST}, True, self._deadline)[place] < held.end
        ):
            raise other_records(place, "another producer has an open transaction")
        records = self._records_of(number)
        is_compacted = self._watch is not None and (records.is_compacted or is_compacting(self._values))
        present = TargetRecords(self._cluster, place, held, self._deadline, is_compacted=is_compacted)
        batches = records.batches()
        while not present.is_exhausted:
            if (batch := next(batches, None)) is None:
                raise other_records(place, f"the records to restore end at offset {present.offset}")
            present.expect(batch)
            yield from self._progress("compared partition", number, len(batch.data))
        return present

    def _warn_of_aborted(self, number: int, committed: int) -> None:
        """Warn if a partition that is to be continued has more records than the committed records."""
        place, held = (self._topic.name, number), self.ranges[number]
        if not self._watch or held.end - held.first <= committed + 1:  # a transaction's marker takes an offset
            return
        headers = map(read_header, batches_between(self._cluster, place, held, self._deadline))
        total = sum(header.count for header in headers if not header.is_control and header.base_offset < held.end)
        if total > committed:
            self._cluster.warn_operator(
                f"partition {number} of topic {place[0]} keeps {counted(total - committed, 'aborted record')} from "
                "an earlier attempt, which read_uncommitted consumers (the Java default) get besides the restored "
                "records; for a topic without them, delete the topic and restore it again"
            )

    def _progress(self, noun: str, number: int, size_bytes: int) -> Iterator[Event]:
        self._done_bytes = min(self._done_bytes + size_bytes, self._total_bytes)
        if time.monotonic() - self._shown_s >= _PROGRESS_S:
            keep_going(self._session)
            if self._watch:
                self._watch.check_if_due()
            self._shown_s = time.monotonic()
            yield Progressed(noun, number, len(self.ranges), self._done_bytes, self._total_bytes, is_local=True)
