"""Adds a point that has a topic's saved records, followed by the records of the topic that now has its name.

Once this *joined point* exists, the successor can be emptied, and the rest is an ordinary restore of that point.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import count, islice
from typing import Final, NamedTuple, NoReturn

from logctl.admin.changes.snapshot import Topic
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.client.deadline import now_ms
from logctl.client.producing.lanes import record_bytes
from logctl.common.errors import Declined, OperationFailed
from logctl.services.backup.admin.copying import keep_going
from logctl.services.backup.admin.restore_groups import with_readers
from logctl.services.backup.admin.restore_records import PartitionRecords
from logctl.services.backup.model.key_routing import KeyRouter, PlacedRecord
from logctl.services.backup.model.points import (
    Extent,
    Point,
    PointIndex,
    Replacement,
    SavedGroup,
    SavedPartition,
    SavedTopic,
    extents_from,
    extents_of,
    inherit_newest_time,
    new_point_id,
    point_time_ms,
    total_bytes,
)
from logctl.services.backup.model.selection import SelectedTopic, TopicSource, extents_before, select_topic, whole_topic
from logctl.services.backup.model.store import BackupDamaged, BackupStore, data_key, run_of
from logctl.wire import compression
from logctl.wire.checksum import crc32c
from logctl.wire.records import NewRecord, build_batch

_BATCH_BYTES: Final = 256 << 10
_OBJECT_BYTES: Final = 4 << 20
_SAMPLE_RECORDS: Final = 1000


class RestoreContent(NamedTuple):
    """What a restore writes. `source` may be a joined point in place of the requested source. The existing topic's
    records before `start_offsets` are in that point. `sources`: all sources that lead to this content."""

    source: TopicSource
    selected: SelectedTopic
    start_offsets: Mapping[int, int]
    sources: Sequence[Mapping[str, object]]

    @property
    def partition_count(self) -> int:
        return len(self.selected.saved["partitions"])


def content_of(
    store: BackupStore, source: TopicSource, name: str, existing: Topic | None, *, replaces: bool
) -> RestoreContent:
    """Return the content for a restore into this name. A replacement that was begun continues with its joined point."""
    for point in reversed(store.points(source["base"]).points) if existing or replaces else ():
        if (replacement := point.get("replacement")) and name in point["topics"] and source in replacement["sources"]:
            is_target = existing is not None and existing.id_text == replacement["topic_id"]
            if is_target or replaces:
                joined = whole_topic(point["id"], name)
                starts = dict(enumerate(replacement["end_offsets"])) if is_target else {}
                return RestoreContent(joined, select_topic(joined, store.index), starts, replacement["sources"])
    return RestoreContent(source, select_topic(source, store.index), {}, [source])


def without_restored(
    present: Iterable[PlacedRecord],
    saved: Callable[[], Iterator[PlacedRecord]],
    saved_ms: int,
    *,
    is_stopped: bool = True,
) -> Iterator[PlacedRecord]:
    """Yield a partition's records, except for those that an earlier restore of the `saved` records has written.

    A stopped restore has left the first saved records, perhaps among other records. A finished restore has left all
    of them at the partition's start, where compaction and retention may have removed some since.
    """
    numbered: Iterator[tuple[int, NewRecord]] = enumerate(placed.record for placed in saved())
    (index, expected), may_skip = next(numbered, (0, None)), True
    for placed in present:
        is_restored = (may_skip or is_stopped) and placed.record == expected
        if not is_restored and may_skip and expected and placed.record.timestamp <= saved_ms:
            is_restored = any(record == placed.record for _, record in numbered)
            if not is_restored:
                numbered = islice(enumerate(placed.record for placed in saved()), index + 1, None)
        if is_restored:
            index, expected = next(numbered, (0, None))
        else:
            may_skip = False
            yield placed


class TopicJoin:
    """Joins the content of a restore with the only topic of the point `successor`."""

    def __init__(
        self,
        session: Session,
        store: BackupStore,
        content: RestoreContent,
        successor: Point,
        on_damage: Callable[[BackupDamaged], None],
    ) -> None:
        self._session, self._store, self._content, self._on_damage = session, store, content, on_damage
        [self._name] = successor["topics"]
        self._point, self._successor = successor, store.index(successor["id"])["topics"][self._name]
        self._point_id = new_point_id(max(now_ms(), point_time_ms(successor["id"]) + 1))
        self._object_numbers = count()
        self._added_bytes = 0

    def refuse_merged(self) -> None:
        """Raise Declined if the successor has saved records elsewhere than at its beginning, which a join would move
        or double. Only the first and the last records of each saved partition are looked for, to bound the memory."""
        sample: set[int] = set()
        for number in range(self._content.partition_count):
            hashes = map(_record_hash, self._old_records(number))
            sample.update(islice(hashes, _SAMPLE_RECORDS))
            sample.update(deque(hashes, _SAMPLE_RECORDS))
        if not sample.isdisjoint(map(_record_hash, self._new_records(is_stopped=False))):
            raise Declined(
                f"topic {self._name} already has records of this backup, which --replace would reorder or double",
                "the topic is unchanged; for a copy of the backup, give --as NAME in place of --replace",
            )

    def commit(self) -> None:
        """Write the new records in their final partitions, and add the joined point."""
        saved, numbers = self._content.selected.saved, range(self._content.partition_count)
        partitions = [self._old_partition(number) for number in numbers]
        groups = _groups_within(saved, [partition["end_offset"] for partition in partitions])
        old = (placed for number in numbers for placed in self._old_records(number))
        is_reshaped = len(self._successor["partitions"]) != len(numbers)
        router = KeyRouter(old, self._new_records(), len(numbers), is_reshaped=is_reshaped)
        for chunk in _chunks(self._new_records(), _OBJECT_BYTES):
            self._append_object(chunk, router, partitions)
        if router.unplaced:
            self._session.front_end.warn(
                f"no known partitioner fits topic {self._name}, so {counted(router.unplaced, 'record')} with new keys "
                "may lie in other partitions than the later records of those keys"
            )
        joined: SavedTopic = {**saved, "partitions": partitions, "groups": groups}
        inherit_newest_time(joined, self._successor)
        self._add_point(joined)

    def _old_partition(self, number: int) -> SavedPartition:
        """Return a saved partition up to the offset at which --until ends the partition."""
        selected = self._content.selected
        partition = selected.saved["partitions"][number]
        end = partition["end_offset"]
        if selected.until_ms is not None:
            records = PartitionRecords(self._store, selected, number, self._on_damage)
            for _ in records.batches():
                keep_going(self._session)
            end = records.end_offset
        extents = extents_before(partition["extents"], end)
        return SavedPartition(history=self._point_id, end_offset=end, last_crc=-1, extents=extents)

    def _old_records(self, number: int) -> Iterator[PlacedRecord]:
        if number < self._content.partition_count:
            yield from self._decoded(
                PartitionRecords(self._store, self._content.selected, number, self._on_damage), number
            )

    def _new_records(self, *, is_stopped: bool = True) -> Iterator[PlacedRecord]:
        source, starts = self._content.source, self._content.start_offsets
        partitions: list[SavedPartition] = [
            {**partition, "extents": extents_from(partition["extents"], starts.get(number, 0))}
            for number, partition in enumerate(self._successor["partitions"])
        ]
        unjoined = SelectedTopic({**self._successor, "partitions": partitions}, None, {}, [])
        saved_ms = point_time_ms(source["following"] or source["base"])
        for number in range(len(partitions)):
            present = self._decoded(PartitionRecords(self._store, unjoined, number, _refuse_new_damage), number)
            yield from without_restored(present, partial(self._old_records, number), saved_ms, is_stopped=is_stopped)

    def _decoded(self, records: PartitionRecords, number: int) -> Iterator[PlacedRecord]:
        for batch in records.batches():
            keep_going(self._session)
            producer_id, codec = batch.header.producer_id, batch.header.compression
            yield from (PlacedRecord(number, producer_id, codec, record) for record in batch.new_records())

    def _append_object(self, chunk: list[PlacedRecord], router: KeyRouter, partitions: list[SavedPartition]) -> None:
        """Write the records as one data object, and add an extent to each of their partitions."""
        routed = defaultdict(list)
        for placed in chunk:
            routed[router.partition_of(placed)].append(placed)
        key, data = data_key(self._name, self._point_id, next(self._object_numbers)), bytearray()
        for number, records in routed.items():
            partition = partitions[number]
            batches = list(_batches(records, partition["end_offset"]))
            joined = b"".join(batches)
            extent = Extent(
                object=key,
                position=len(data),
                size_bytes=len(joined),
                crc32c=crc32c(joined),
                first_offset=partition["end_offset"],
                end_offset=partition["end_offset"] + len(records),
                records=len(records),
                oldest_ms=min(placed.record.timestamp for placed in records),
                largest_batch_bytes=max(map(len, batches)),
            )
            partition["extents"].append(extent)
            partition["end_offset"] = extent["end_offset"]
            data += joined
        self._store.objects.put(key, [bytes(data)], len(data))
        self._added_bytes += len(data)

    def _add_point(self, topic: SavedTopic) -> None:
        extents, source = list(extents_of([topic])), self._content.source
        point: Point = {
            **self._point,
            "id": self._point_id,
            "topics": {self._name: topic["id"]},
            "unfinished": [],
            "records": sum(extent["records"] for extent in extents),
            "size_bytes": total_bytes(extents),
            "added_bytes": self._added_bytes,
            "warnings": [],
            "replacement": Replacement(
                topic_id=self._successor["id"],
                end_offsets=[partition["end_offset"] for partition in self._successor["partitions"]],
                sources=[*self._content.sources, whole_topic(self._point_id, self._name)],
            ),
        }
        for damage in self._store.absent(extents).values():
            (_refuse_new_damage if run_of(damage.key) == self._point_id else self._on_damage)(damage)
        index = PointIndex(id=self._point_id, topics={self._name: topic})
        self._store.commit(point, index, {self._name: source["base"] or source["following"]})


def _record_hash(placed: PlacedRecord) -> int:
    key, value, headers, timestamp = placed.record
    return hash((timestamp, key, value, *headers))


def _refuse_new_damage(damage: BackupDamaged) -> NoReturn:
    raise OperationFailed(f"the topic's new records were not saved: {damage.message}", "check the store")


def _groups_within(topic: SavedTopic, ends: Sequence[int]) -> dict[str, SavedGroup]:
    """Return the groups with an offset in every partition, and none behind the end of the old records."""
    groups = with_readers(topic, {name: group["type"] for name, group in topic["groups"].items()})["groups"]
    return {
        name: {
            **group,
            "offsets": [(number, min(offset, ends[number]), text) for number, offset, text in group["offsets"]],
        }
        for name, group in groups.items()
    }


def _batches(records: Iterable[PlacedRecord], offset: int) -> Iterator[bytearray]:
    for chunk in _chunks(records, _BATCH_BYTES):
        codec = compression.NAMES[chunk[0].compression]
        yield build_batch([placed.record for placed in chunk], base_offset=offset, compression=codec)
        offset += len(chunk)


def _chunks(records: Iterable[PlacedRecord], size_bytes: int) -> Iterator[list[PlacedRecord]]:
    chunk, filled_bytes = [], 0
    for placed in records:
        chunk.append(placed)
        filled_bytes += record_bytes(placed.record)
        if filled_bytes >= size_bytes:
            yield chunk
            chunk, filled_bytes = [], 0
    if chunk:
        yield chunk
