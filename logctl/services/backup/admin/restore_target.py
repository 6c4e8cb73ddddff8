"""Finds out what a restore can do with the topic that has its name."""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from enum import Enum, auto
from typing import Any

from logctl.admin.changes.snapshot import SnapshotRequest, Topic, observe_topics
from logctl.admin.configs.closing_marker import marker_of
from logctl.admin.contexts.session import Session
from logctl.admin.restoring.batches import PlainBatch
from logctl.admin.restoring.closing import places_of
from logctl.admin.restoring.guard import Protection
from logctl.admin.restoring.interim import has_interim_settings, is_compacting
from logctl.admin.restoring.read_back import effective_settings
from logctl.admin.restoring.target import OtherRecords, TargetRecords
from logctl.client.positions import Range, ranges
from logctl.common.atomic_write import atomic_write
from logctl.common.errors import Declined, LogctlError
from logctl.common.system.folders import state_home
from logctl.common.system.private_folders import make_private_folder
from logctl.services.backup.admin.copying import keep_going
from logctl.services.backup.admin.restore_ledger import RestoreLedger
from logctl.services.backup.admin.restore_records import PartitionRecords
from logctl.services.backup.model.selection import TopicSource


class TargetState(Enum):
    EMPTY = auto()
    """The topic can be filled."""
    BEGUN = auto()
    """The topic is an unfinished restore that begins with the records to restore."""
    PARTIAL = auto()
    """The topic has only the first records to restore, and nothing shows whether its restore has ended."""
    ALIKE = auto()
    """The topic begins with the records to restore, and has its final settings. Its records are only compared."""
    USED = auto()
    """The topic has other records or more partitions, and so needs --replace."""


class RestoreNote:
    """What this machine remembers of a restore into a topic: the `producer`, so that brokers drop a killed run's late
    request, and the `finished` source, because compaction and new records rule out a later comparison."""

    def __init__(self, topic: Topic) -> None:
        self._path = state_home() / "restores" / topic.id_text / "backup.json"
        self._has_id = any(topic.topic_id)
        self.fields: dict[str, Any] = {}
        with suppress(OSError, ValueError, TypeError):
            self.fields = dict(json.loads(self._path.read_bytes()))

    def has_finished(self, source: TopicSource, groups: Collection[str]) -> bool:
        return self.fields.get("finished") == source and set(groups) <= set(self.fields.get("groups", ()))

    def forget(self) -> None:
        self.fields = {}
        self.save()

    def save(self, **fields: Any) -> None:
        self.fields |= fields
        if self._has_id:
            with suppress(OSError):
                make_private_folder(self._path.parent)
                atomic_write(self._path, json.dumps(self.fields), 0o600)


def existing_topic(session: Session, name: str) -> Topic | None:
    keep_going(session)
    snapshot = observe_topics(session.cluster, SnapshotRequest((name,), configs=True), session.deadline)
    snapshot.raise_failure(name)
    return snapshot.topics.get(name)


def is_unfinished(topic: Topic, ledger: RestoreLedger) -> bool:
    """Return whether the topic's settings, the journal or the store show a restore that has not ended."""
    is_begun = has_interim_settings(topic.configs or {}) or bool(ledger.unfinished_among([topic]))
    return is_begun and "finished" not in RestoreNote(topic).fields


def partition_ranges(session: Session, topic: Topic) -> list[Range]:
    keep_going(session)
    return [held for _, held in sorted(ranges(session.cluster, places_of(topic), False, session.deadline).items())]


class TargetCheck:
    """Compares an existing topic with the records to restore, without the topic's records before `start_offsets`.
    `records_of` returns a new reader of a partition's saved records."""

    def __init__(
        self,
        session: Session,
        topic: Topic,
        records_of: Callable[[int], PartitionRecords],
        start_offsets: Mapping[int, int],
    ) -> None:
        self._session, self._topic, self._records_of = session, topic, records_of
        held = enumerate(partition_ranges(session, topic))
        self._spans = [(max(first, start_offsets.get(number, 0)), end) for number, (first, end) in held]
        values = effective_settings(session.cluster, topic.name, session.deadline)
        self._is_compacted = records_of(0).is_compacted or is_compacting(values)

    def state(self, partition_count: int, ledger: RestoreLedger, protection: Protection) -> TargetState:
        topic = self._topic
        if len(topic.partitions) > partition_count:
            return TargetState.USED
        is_begun = is_unfinished(topic, ledger)
        state = self._by_first_batches(partition_count, is_begun=is_begun)
        if is_begun or state is TargetState.EMPTY or protection.by_brokers or len(topic.partitions) < partition_count:
            return state
        has_ended = "finished" in RestoreNote(topic).fields or ledger.has_ended(topic)
        return TargetState.PARTIAL if not has_ended and self._has_only_first_records() else state

    def _by_first_batches(self, partition_count: int, *, is_begun: bool) -> TargetState:
        has_records, lacks_records = False, len(self._spans) < partition_count
        for number in range(len(self._spans)):
            present = self._present(number, is_compacted=is_begun and self._is_compacted)
            if present.is_exhausted:
                lacks_records = lacks_records or any(self._records_of(number).batches())
            elif _begins_with(present, next(self._records_of(number).batches(), None)):
                has_records = True
            else:
                return TargetState.USED
        if is_begun:
            return TargetState.BEGUN
        if lacks_records or marker_of(self._topic.configs or {}):
            return TargetState.USED if has_records else TargetState.EMPTY
        return TargetState.ALIKE

    def _has_only_first_records(self) -> bool:
        """Compare all records. A restore writes the partitions in order, so a stopped restore lacks records of the last
        partition that has any."""
        lacks_records = False
        for number in reversed(range(len(self._spans))):
            present = self._present(number, is_compacted=self._is_compacted)
            batches = self._records_of(number).batches()
            while not present.is_exhausted:
                keep_going(self._session)
                if not _begins_with(present, next(batches, None)):
                    return False
            lacks_records = lacks_records or any(batches)
            if present.count and not lacks_records:
                return False
        return lacks_records

    def _present(self, number: int, *, is_compacted: bool) -> TargetRecords:
        session, place = self._session, (self._topic.name, number)
        return TargetRecords(session.cluster, place, self._spans[number], session.deadline, is_compacted=is_compacted)


def _begins_with(present: TargetRecords, batch: PlainBatch | None) -> bool:
    if batch is None:
        return False
    try:
        present.expect(batch)
    except OtherRecords:
        return False
    return True


def used_topic(topic: Topic, partition_count: int, hint: str = "") -> OtherRecords:
    difference = "other records than the backup"
    if len(topic.partitions) > partition_count:
        difference = f"{len(topic.partitions)} partitions where the backup has {partition_count}"
    return OtherRecords(f"topic {topic.name} already exists, and has {difference}", hint)


def name_taken(name: str) -> Declined:
    return Declined(
        f"topic {name} already exists, and is not an unfinished restore of this backup",
        "restore under another name with --as NAME, select other topics with --topic, or delete the topic first",
    )


def raise_first(errors: Mapping[Any, LogctlError | None]) -> None:
    for error in filter(None, errors.values()):
        raise error
