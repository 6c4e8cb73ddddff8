"""Reads and writes the objects of backups, and checks their checksums.

No object is ever replaced, and there is no lock. A run writes data objects, then its index, then its point, all under
names of its own. A run and a prune stay apart by their order: the prune removes points, reads the remaining points, and
only then removes data; the run writes its point, and then checks that the points it built on are still there.
"""

from __future__ import annotations

import gzip
import json
import re
import zlib
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import lru_cache
from typing import Any, Final, NamedTuple, Protocol, TypeVar

from logctl.common.errors import OperationFailed, Unsupported
from logctl.services.backup.model.points import Extent, Point, PointIndex
from logctl.tier.store import ObjectDamaged, ObjectMissing, ObjectStore, StoredObject
from logctl.wire.checksum import crc32c

_FORMAT_FIELD: Final = "logctl_backup"
_FORMAT: Final = 1
_KEY: Final = re.compile(
    r"(?:points|indexes|data/(?!\.\./)[a-z0-9._-]+)/(\d{8}T\d{6}\.\d{3}Z-[0-9a-f]{8})"
    r"(?:\.json\.gz|-\d+\.log)(?:\.[0-9a-f]+\.partial)?"
)
DATA_THREADS: Final = 8
_POINT_THREADS: Final = 32
_Item = TypeVar("_Item")
_Result = TypeVar("_Result")


class ParallelMap(Protocol):
    def __call__(self, function: Callable[[_Item], _Result], items: Iterable[_Item], threads: int) -> Iterator[_Result]:
        """Yield the results in the order of the items."""


class BackupDamaged(ObjectDamaged):
    """An object of a backup is missing, or differs from what was written."""

    def __init__(self, key: str, problem: str) -> None:
        super().__init__(f"the backup's object {key} {problem}", "`logctl backup verify` lists the affected points")
        self.key, self.problem = key, problem


class StoredPoints(NamedTuple):
    """`points`: oldest first. `damaged`: the unreadable points by id."""

    points: list[Point]
    damaged: dict[str, BackupDamaged]


def point_key(point_id: str) -> str:
    return f"points/{point_id}.json.gz"


def index_key(point_id: str) -> str:
    return f"indexes/{point_id}.json.gz"


def data_key(topic: str, point_id: str, number: int) -> str:
    """Return the key of a data object. The folder is in lower case, because some file systems ignore case."""
    return f"data/{topic.lower()}/{point_id}-{number}.log"


def run_of(key: str) -> str:
    """Return the id of the run that wrote an object, or '' if the object is no part of a backup."""
    match = _KEY.fullmatch(key)
    return match[1] if match else ""


class BackupStore:
    """The backups in one object store. Methods raise BackupDamaged, and StoreFault if the store itself fails."""

    def __init__(self, objects: ObjectStore, in_parallel: ParallelMap) -> None:
        self.objects, self.in_parallel = objects, in_parallel
        self.url = objects.url
        self.index = lru_cache(2)(self._index)

    def listing(self, *folders: str) -> list[StoredObject]:
        return [entry for folder in folders for entry in self.objects.objects(folder) if run_of(entry.key)]

    def point_ids(self, folder: str = "points") -> set[str]:
        return {run_of(entry.key) for entry in self.listing(folder) if entry.key.endswith(".gz")}

    def points(self) -> StoredPoints:
        stored = StoredPoints([], {})

        def read(point_id: str) -> None:
            try:
                stored.points.append(self._document(point_key(point_id)))
            except BackupDamaged as damage:
                stored.damaged[point_id] = damage

        list(self.in_parallel(read, self.point_ids(), _POINT_THREADS))
        stored.points.sort(key=lambda point: point["id"])
        return stored

    def lost_point_warnings(self) -> list[str]:
        """Return a sentence for each index that has no point."""
        return [
            f"the backup's object {point_key(point_id)} is missing: it was lost, or its run did not finish"
            for point_id in sorted(self.point_ids("indexes") - self.point_ids())
        ]

    def read(self, extent: Extent) -> bytes | memoryview:
        data = self._get(extent["object"], extent["position"], extent["size_bytes"])
        if len(data) < extent["size_bytes"]:
            raise BackupDamaged(extent["object"], "is too short")
        if crc32c(data) != extent["crc32c"]:
            raise BackupDamaged(extent["object"], "has a wrong checksum")
        return data

    def damage_of(self, extent: Extent) -> BackupDamaged | None:
        try:
            self.read(extent)
        except BackupDamaged as damage:
            return damage
        return None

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

    def commit(self, point: Point, index: PointIndex, built_on: Collection[str]) -> None:
        """Make a point visible. `built_on`: the points from which the index has taken extents."""
        keys = point_key(point["id"]), index_key(point["id"])
        if self.point_ids().issuperset(built_on):
            self._put(keys[1], index)
            self._put(keys[0], point)
            if self.point_ids().issuperset(built_on):
                return
            self.objects.delete(keys)
        raise OperationFailed("the point that this backup continues was pruned meanwhile", "repeat the command")

    def _index(self, point_id: str) -> PointIndex:
        index: PointIndex = self._document(index_key(point_id))
        return index

    def _put(self, key: str, document: Mapping[str, object]) -> None:
        data = gzip.compress(json.dumps({_FORMAT_FIELD: _FORMAT, **document}).encode(), 6)
        self.objects.put(key, [data], len(data))

    def _get(self, key: str, position: int = 0, length: int | None = None) -> bytes | memoryview:
        if not run_of(key):
            raise BackupDamaged(key, "has an invalid name")
        with suppress(ObjectMissing):
            return self.objects.get(key, position, length)
        raise BackupDamaged(key, "is missing")

    def _document(self, key: str) -> Any:
        data = self._get(key)
        try:
            document = json.loads(gzip.decompress(data))
            version = document[_FORMAT_FIELD]
        except (OSError, EOFError, zlib.error, ValueError, KeyError, TypeError):
            raise BackupDamaged(key, "is damaged") from None
        if version != _FORMAT:
            message = f"the backup's object {key} has format version {version}, and this logctl reads version {_FORMAT}"
            raise Unsupported(message, "use the release of logctl that wrote the backup, or a later release")
        if document.get("id") != run_of(key):
            raise BackupDamaged(key, "belongs to another point")
        return document
