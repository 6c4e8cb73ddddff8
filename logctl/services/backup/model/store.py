"""Reads and writes the objects of backups, and checks their checksums.

No object is ever replaced, and there is no lock. A run writes data objects, its extent list, its index, and then its
point, all under names of its own. A run and a prune stay apart by their order: the prune removes points, reads the
remaining points, and only then removes other objects; the run writes its point, and then checks that the points it
built on are still there. Of other runs' objects, a new point needs only those that these points need.

Many points share a list, and a list covers many topics. So each list is stored twice.
"""

from __future__ import annotations

import gzip
import json
import re
import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import lru_cache
from itertools import groupby
from operator import itemgetter
from typing import Any, Final, NamedTuple, Protocol

from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, Unsupported
from logctl.services.backup.model.extent_lists import ExtentList, ListedRange, Place, StoredIndex, split_index
from logctl.services.backup.model.points import Extent, Point, PointIndex
from logctl.services.backup.model.restore_events import mark_unfinished
from logctl.tier.store import ObjectDamaged, ObjectMissing, ObjectStore, StoredObject
from logctl.wire.checksum import crc32c

_FORMAT_FIELD: Final = "logctl_backup"
_FORMAT: Final = 2
_READABLE_FORMATS: Final = (1, _FORMAT)
_KEY: Final = re.compile(
    r"(?:points|indexes|extents/[ab]|data/(?!\.\./)[a-z0-9._-]+)/(\d{8}T\d{6}\.\d{3}Z-[0-9a-f]{8})"
    r"(?:\.json\.gz|-\d+\.log)(?:\.[0-9a-f]+\.partial)?"
)
READ_THREADS: Final = 8
_POINT_THREADS: Final = 32


class ParallelMap(Protocol):
    def __call__[Item, Result](
        self, function: Callable[[Item], Result], items: Iterable[Item], threads: int
    ) -> Iterator[Result]:
        """Yield the results in the order of the items."""


class BackupDamaged(ObjectDamaged):
    """An object of a backup is missing, or differs from what was written."""

    def __init__(self, key: str, problem: str) -> None:
        super().__init__(
            f"the backup's object {key} {problem}", f"{Command('backup verify')} lists the affected points"
        )
        self.key, self.problem = key, problem


class StoredPoints(NamedTuple):
    """`points`: oldest first. `damaged`: the unreadable points by id."""

    points: list[Point]
    damaged: dict[str, BackupDamaged]


class StoredList(NamedTuple):
    """`content` is None if both copies are damaged."""

    id: str
    content: ExtentList | None
    damage: list[BackupDamaged]


def point_key(point_id: str) -> str:
    return f"points/{point_id}.json.gz"


def index_key(point_id: str) -> str:
    return f"indexes/{point_id}.json.gz"


def list_keys(list_id: str) -> tuple[str, str]:
    return f"extents/a/{list_id}.json.gz", f"extents/b/{list_id}.json.gz"


def data_key(topic: str, point_id: str, number: int) -> str:
    """Return the key of a data object. The folder is in lower case, because some file systems ignore case."""
    return f"data/{topic.lower()}/{point_id}-{number}.log"


def run_of(key: str) -> str:
    """Return the id of the run that wrote an object, or '' if the object is no part of a backup."""
    match = _KEY.fullmatch(key)
    return match[1] if match else ""


class BackupStore:
    """The backups in one object store. Methods raise BackupDamaged, and StoreFault if the store itself fails."""

    def __init__(self, objects: ObjectStore, in_parallel: ParallelMap, *, checks_copies: bool = False) -> None:
        """`checks_copies`: read the second copy of a list even if the first copy is sound."""
        self._checks_copies = checks_copies
        self.objects, self.in_parallel = objects, in_parallel
        self.url = objects.url
        self.index = lru_cache(2)(self._index)
        self._lists: dict[str, StoredList] = {}

    def listing(self, *folders: str) -> list[StoredObject]:
        return [entry for folder in folders for entry in self.objects.objects(folder) if run_of(entry.key)]

    def point_ids(self, folder: str = "points") -> set[str]:
        return {run_of(entry.key) for entry in self.listing(folder) if entry.key.endswith(".gz")}

    def points(self, first_id: str = "") -> StoredPoints:
        """Return the points from an id on."""
        stored = StoredPoints([], {})

        def read(point_id: str) -> None:
            try:
                stored.points.append(self._document(point_key(point_id)))
            except BackupDamaged as damage:
                stored.damaged[point_id] = damage

        list(
            self.in_parallel(read, [point_id for point_id in self.point_ids() if point_id >= first_id], _POINT_THREADS)
        )
        stored.points.sort(key=lambda point: point["id"])
        mark_unfinished(self.objects, stored.points)
        return stored

    def lost_point_warnings(self) -> list[str]:
        """Return a sentence for each index that has no point."""
        return [
            f"the backup's object {point_key(point_id)} is missing: it was lost, or its run did not finish"
            for point_id in sorted(self.point_ids("indexes") - self.point_ids())
        ]

    def stored_indexes(self, point_ids: Iterable[str]) -> Iterator[tuple[str, StoredIndex | BackupDamaged]]:
        """Yield each point's id and index. Only one index is unpacked at a time, because format 1 has large indexes."""

        def fetch(point_id: str) -> tuple[str, bytes | memoryview | BackupDamaged]:
            try:
                return point_id, self._get(index_key(point_id))
            except BackupDamaged as damage:
                return point_id, damage

        for point_id, data in self.in_parallel(fetch, point_ids, READ_THREADS):
            try:
                index = data if isinstance(data, BackupDamaged) else StoredIndex.of(_parsed(index_key(point_id), data))
            except BackupDamaged as damage:
                index = damage
            yield point_id, index

    def read_lists(self, list_ids: Iterable[str]) -> Iterator[StoredList]:
        """Yield the lists, oldest first."""

        def read(list_id: str) -> StoredList:
            content, damage = None, []
            for key in list_keys(list_id):
                if content is None or self._checks_copies:
                    try:
                        document = self._document(key)
                        content = content or ExtentList.of(document)
                    except BackupDamaged as error:
                        damage.append(error)
            if content is not None:
                damage = [BackupDamaged(error.key, f"{error.problem}, but its other copy is sound") for error in damage]
            return StoredList(list_id, content, damage)

        return self.in_parallel(read, sorted(list_ids), READ_THREADS)

    def damaged_lists(self) -> list[BackupDamaged]:
        """Return the damaged copies that `index` has found."""
        return [damage for stored in self._lists.values() for damage in stored.damage]

    def read(self, extent: Extent) -> bytes | memoryview:
        data = self._get(extent["object"], extent["position"], extent["size_bytes"])
        if damage := _damage_in(data, extent):
            raise damage
        return data

    def check(self, extents: Iterable[Extent]) -> Iterator[tuple[Extent, BackupDamaged | None]]:
        """Read the extents, and yield each with its damage. Consecutive extents of an object take one request."""
        objects = (list(group) for _, group in groupby(extents, itemgetter("object")))
        for results in self.in_parallel(self._check_object, objects, READ_THREADS):
            yield from results

    def absent(self, extents: Iterable[Extent]) -> dict[str, BackupDamaged]:
        """Return the objects of these extents that a listing shows to be missing or too short, by key."""
        ends = dict(sorted((extent["object"], extent["position"] + extent["size_bytes"]) for extent in extents))
        folders = {key.rpartition("/")[0] for key in ends if run_of(key)}
        sizes = {entry.key: entry.size_bytes for entry in self.listing(*folders)}
        return {
            key: BackupDamaged(key, "is too short" if key in sizes else "is missing")
            for key, end in ends.items()
            if sizes.get(key, 0) < end
        }

    def commit(self, point: Point, index: PointIndex, built_on: Mapping[str, str]) -> None:
        """Make a point visible. `built_on`: by topic, the point from which the index has taken extents."""
        point_id = point["id"]
        if self.point_ids().issuperset(built_on.values()):
            self._put(index_key(point_id), self._put_list(point, index, built_on))
            self._put(point_key(point_id), point)
            if self.point_ids().issuperset(built_on.values()):
                return
            self.objects.delete([point_key(point_id), index_key(point_id), *list_keys(point_id)])
        raise OperationFailed("the point that this backup continues was pruned meanwhile", "repeat the command")

    def _put_list(self, point: Point, index: PointIndex, built_on: Mapping[str, str]) -> Mapping[str, object]:
        """Write the run's extent list, and return the index that refers to lists."""
        unsaved_topics = set(point["cluster_topics"]) - index["topics"].keys()
        stored_index, own_list = split_index(index, self._sound_ranges(built_on), self._list, unsaved_topics)
        list_document = {"id": point["id"], **own_list.document()}
        for key in list_keys(point["id"]) if own_list.extents else ():
            self._put(key, list_document)
        return stored_index

    def _sound_ranges(self, built_on: Mapping[str, str]) -> dict[Place, ListedRange]:
        """Return the topics' ranges in their points, except for those with a damaged copy of a list."""
        sound = {stored.id for stored in self._lists.values() if not stored.damage}
        return {
            place: listed
            for point_id, index in self.stored_indexes(set(built_on.values()))
            if isinstance(index, StoredIndex)
            for place, listed in index.ranges.items()
            if built_on.get(place[0]) == point_id and sound.issuperset(listed.list_ids)
        }

    def _index(self, point_id: str) -> PointIndex:
        index = StoredIndex.of(self._document(index_key(point_id)))
        unread = set(index.list_ids) - self._lists.keys()
        self._lists |= {stored.id: stored for stored in self.read_lists(unread)}
        return index.joined({list_id: self._list(list_id) for list_id in index.list_ids}.__getitem__)

    def _list(self, list_id: str) -> ExtentList:
        _, content, damage = self._lists[list_id]
        if content is None:
            raise damage[0]
        return content

    def _check_object(self, extents: list[Extent]) -> list[tuple[Extent, BackupDamaged | None]]:
        start = min(extent["position"] for extent in extents)
        end = max(extent["position"] + extent["size_bytes"] for extent in extents)
        try:
            data = memoryview(self._get(extents[0]["object"], start, end - start))
        except BackupDamaged as damage:
            return [(extent, damage) for extent in extents]
        return [(extent, _damage_in(data[extent["position"] - start :], extent)) for extent in extents]

    def _put(self, key: str, document: Mapping[str, object]) -> None:
        data = gzip.compress(json.dumps({**document, _FORMAT_FIELD: _FORMAT}).encode(), 6)
        self.objects.put(key, [data], len(data))

    def _get(self, key: str, position: int = 0, length: int | None = None) -> bytes | memoryview:
        if not run_of(key):
            raise BackupDamaged(key, "has an invalid name")
        with suppress(ObjectMissing):
            return self.objects.get(key, position, length)
        raise BackupDamaged(key, "is missing")

    def _document(self, key: str) -> Any:
        return _parsed(key, self._get(key))


def _parsed(key: str, data: bytes | memoryview) -> Any:
    try:
        document = json.loads(gzip.decompress(data))
        version = document[_FORMAT_FIELD]
    except OSError, EOFError, zlib.error, ValueError, KeyError, TypeError:
        raise BackupDamaged(key, "is damaged") from None
    if version not in _READABLE_FORMATS:
        message = f"the backup's object {key} has format version {version}, and this logctl reads up to {_FORMAT}"
        raise Unsupported(message, "use the release of logctl that wrote the backup, or a later release")
    if document.get("id") != run_of(key):
        raise BackupDamaged(key, "belongs to another point")
    return document


def _damage_in(data: bytes | memoryview, extent: Extent) -> BackupDamaged | None:
    """Check the bytes that begin at an extent's position."""
    if len(data) < extent["size_bytes"]:
        return BackupDamaged(extent["object"], "is too short")
    if crc32c(data[: extent["size_bytes"]]) != extent["crc32c"]:
        return BackupDamaged(extent["object"], "has a wrong checksum")
    return None
