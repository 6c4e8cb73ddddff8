"""Finds out what a restore can do with the topic that has its name."""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from enum import Enum, auto
from typing import Any

from logctl.admin.changes.snapshot import SnapshotRequest, Topic, observe_topics
from logctl.admin.configs.closing_marker import marker_of
from logctl.admin.contexts.session import Session
from logctl.admin.restoring.batches import PlainBatch
from logctl.admin.restoring.closing import places_of
from logctl.admin.restoring.interim import has_interim_settings
from logctl.admin.restoring.target import OtherRecords, TargetRecords
from logctl.client.positions import Range, ranges
from logctl.common.atomic_write import atomic_write
from logctl.common.errors import Declined, LogctlError
from logctl.common.system.folders import state_home
from logctl.common.system.private_folders import make_private_folder
from logctl.services.backup.admin.copying import keep_going
from logctl.services.backup.admin.restore_records import PartitionRecords
from logctl.services.backup.model.selection import TopicSource


class TargetState(Enum):
    EMPTY = auto()
    """The topic can be filled."""
    BEGUN = auto()
    """The topic is an unfinished restore that begins with the records to restore."""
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


def is_unfinished(topic: Topic) -> bool:
    """Return whether the topic has the settings of a running restore."""
    return has_interim_settings(topic.configs or {}) and "finished" not in RestoreNote(topic).fields


def partition_ranges(session: Session, topic: Topic) -> list[Range]:
    keep_going(session)
    return [held for _, held in sorted(ranges(session.cluster, places_of(topic), False, session.deadline).items())]


def target_state(
    session: Session, topic: Topic, partitions: Sequence[PartitionRecords], start_offsets: Mapping[int, int]
) -> TargetState:
    """Judge a topic by the first batch of each partition, without the records before `start_offsets`."""
    if len(topic.partitions) > len(partitions):
        return TargetState.USED
    has_records, lacks_records = False, len(topic.partitions) < len(partitions)
    for number, (first, end) in enumerate(partition_ranges(session, topic)):
        span = max(first, start_offsets.get(number, 0)), end
        present = TargetRecords(session.cluster, (topic.name, number), span, session.deadline)
        if present.is_exhausted:
            lacks_records = lacks_records or any(partitions[number].batches())
        elif _begins_with(present, next(partitions[number].batches(), None)):
            has_records = True
        else:
            return TargetState.USED
    if is_unfinished(topic):
        return TargetState.BEGUN
    if lacks_records or marker_of(topic.configs or {}):
        return TargetState.USED if has_records else TargetState.EMPTY
    return TargetState.ALIKE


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
