"""Finds the saved schema versions that the records of a restore need."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import islice
from typing import Final
from uuid import UUID

from logctl.schemas.codecs.id_headers import HeaderId, id_header
from logctl.schemas.registry_client import RegisteredVersion, context_of
from logctl.services.backup.admin.restore_records import PartitionRecords
from logctl.services.backup.admin.saved_records import saved_batches
from logctl.services.backup.model.points import SavedTopic
from logctl.services.backup.model.selection import TopicSource, select_topic
from logctl.services.backup.model.store import BackupStore
from logctl.services.registry.admin.export_folder import ExportedSubject
from logctl.services.registry.admin.subjects import VersionKey
from logctl.services.registry.model.state import LATEST
from logctl.wire.records import NewRecord, Record

_PREFIX_BYTES: Final = 5


def needed_subjects(
    store: BackupStore, sources: Iterable[TopicSource], subjects: Sequence[ExportedSubject]
) -> list[ExportedSubject]:
    """Return the subjects with only the versions that the sources' records name, and the versions that those refer to.

    Of the subjects that share an id, the topic's own subject is preferred. A point has no guids, so a guid stands for
    every version of that subject, or else of the registry.
    """
    versions = [entry for subject in subjects for entry in subject.versions]
    ids, named = {entry.id for entry in versions}, []
    for source in sources:
        for part, schema_id in {use for use in schema_uses(store, source) if use[1] is None or use[1] in ids}:
            holders = [entry for entry in versions if schema_id in (None, entry.id)]
            own = f"{source['topic']}-{part}"
            named += [entry for entry in holders if entry.subject == context_of(entry.subject) + own] or holders
    needed = _with_references(named, subjects)
    return [
        subject._replace(versions=kept)
        for subject in subjects
        if (kept := [entry for entry in subject.versions if (entry.subject, entry.version) in needed])
    ]


def _with_references(named: Iterable[RegisteredVersion], subjects: Iterable[ExportedSubject]) -> set[VersionKey]:
    """Return the named versions, and all that they refer to directly or indirectly."""
    by_key = {}
    for subject in subjects:
        for entry in subject.versions:
            by_key[subject.name, entry.version] = entry
            if entry.version not in subject.deleted:
                by_key[subject.name, LATEST] = entry
    waiting, keys = list(named), set()
    while waiting:
        entry = waiting.pop()
        if (entry.subject, entry.version) not in keys:
            keys.add((entry.subject, entry.version))
            waiting += filter(None, (by_key.get((name, number)) for _, name, number in entry.source.references))
    return keys


def schema_uses(store: BackupStore, source: TopicSource) -> Iterator[tuple[str, int | None]]:
    """Yield 'key' or 'value' with the schema id of that part of each record, or with None for a guid."""
    return (use for record in _records(store, source) for use in _schema_ids(record))


def uses_schemas(store: BackupStore, topic: SavedTopic) -> bool:
    """Return whether a record has a schema id in the first batch of a partition's oldest or newest extent."""
    ends = (partition["extents"][at:][:1] for partition in topic["partitions"] for at in (0, -1))
    firsts = (
        record for extents in ends for batch in islice(saved_batches(store, extents), 1) for record in batch.records()
    )
    return any(any(_schema_ids(record)) for record in firsts)


def _records(store: BackupStore, source: TopicSource) -> Iterator[NewRecord]:
    topic = select_topic(source, store.index)
    for number in range(len(topic.saved["partitions"])):
        for batch in PartitionRecords(store, topic, number, lambda damage: None).batches():
            yield from batch.new_records()


def _schema_ids(record: NewRecord | Record) -> Iterator[tuple[str, int | None]]:
    for part, data in (("key", record.key), ("value", record.value)):
        if record.headers and (header := id_header(record.headers, part)) is not None:
            with suppress(ValueError):
                schema = HeaderId.parse(header).schema
                yield part, None if isinstance(schema, UUID) else schema
        elif data and not data[0] and len(data) >= _PREFIX_BYTES:
            yield part, int.from_bytes(data[1:_PREFIX_BYTES])
