"""Finds the objects and extents that points need. Each index and each shared list is read once."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping

from logctl.services.backup.model.extent_lists import Place, StoredIndex
from logctl.services.backup.model.points import Extent, extents_from, extents_of
from logctl.services.backup.model.store import BackupDamaged, BackupStore, index_key, list_keys, point_key

DamagedExtents = Mapping[tuple[str, int], BackupDamaged]
"""By object and position."""


class Usage:
    """What a set of points needs. The attributes are complete when `extents` or `needed_keys` has ended.

    `unreadable`: the indexes and lists whose extents are unknown. `damaged_lists`: the damaged copies by list.
    """

    def __init__(self, store: BackupStore, point_ids: Collection[str]) -> None:
        self._store, self._point_ids = store, sorted(point_ids)
        self._list_ids: set[str] = set()
        self._whole_lists: defaultdict[Place, set[str]] = defaultdict(set)
        self._start_offsets: defaultdict[str, dict[Place, int]] = defaultdict(dict)
        self.unreadable: list[BackupDamaged] = []
        self.damaged_lists: dict[str, list[BackupDamaged]] = {}

    def extents(self) -> Iterator[list[Extent]]:
        """Yield the needed extents of each index and each list. An extent can occur in several of them."""
        for _, index in self._store.stored_indexes(self._point_ids):
            if isinstance(index, BackupDamaged):
                self.unreadable.append(index)
                continue
            self._add(index)
            yield list(extents_of(index.base["topics"].values()))
        for list_id, extents in self._lists():
            yield [extent for place in extents for extent in self._needed(list_id, place, extents[place])]

    def needed_keys(self) -> set[str]:
        """Return the keys of all needed objects."""
        keys = {extent["object"] for extents in self.extents() for extent in extents}
        keys.update(*map(list_keys, self._list_ids), map(point_key, self._point_ids), map(index_key, self._point_ids))
        return keys

    def affected_points(self, damaged: DamagedExtents) -> Iterator[tuple[str, BackupDamaged]]:
        """Yield each point's id with each damage to a part that the point needs. Call this after `extents`."""
        if not (damaged or self.unreadable or self.damaged_lists):
            return
        ends: defaultdict[Place, list[tuple[str, int, BackupDamaged]]] = defaultdict(list)
        for list_id, extents in self._lists() if damaged else ():
            for place in extents:
                ends[place] += ((list_id, *entry) for entry in _damaged_ends(extents[place], damaged))
        for point_id, index in self._store.stored_indexes(self._point_ids):
            if isinstance(index, BackupDamaged):
                yield point_id, index
                continue
            found = [damage for list_id in index.list_ids for damage in self.damaged_lists.get(list_id, ())]
            found += (damage for _, damage in _damaged_ends(extents_of(index.base["topics"].values()), damaged))
            for place, (list_ids, start_offset) in index.ranges.items():
                used = set(list_ids)
                found += (damage for list_id, end, damage in ends[place] if end > start_offset and list_id in used)
            yield from ((point_id, damage) for damage in {damage.key: damage for damage in found}.values())

    def _lists(self) -> Iterator[tuple[str, dict[Place, list[Extent]]]]:
        for list_id, content, damage in self._store.read_lists(self._list_ids):
            if damage:
                self.damaged_lists[list_id] = damage
            if content is None:
                self.unreadable += damage
            else:
                yield list_id, content.extents

    def _add(self, index: StoredIndex) -> None:
        self._list_ids.update(index.list_ids)
        for place, (list_ids, start_offset) in index.ranges.items():
            starts = self._start_offsets[list_ids[0]]
            starts[place] = min(start_offset, starts.get(place, start_offset))
            self._whole_lists[place].update(list_ids[1:])

    def _needed(self, list_id: str, place: Place, extents: list[Extent]) -> list[Extent]:
        if list_id in self._whole_lists[place]:
            return extents
        start_offset = self._start_offsets[list_id].get(place)
        return [] if start_offset is None else extents_from(extents, start_offset)


def _damaged_ends(extents: Iterable[Extent], damaged: DamagedExtents) -> Iterator[tuple[int, BackupDamaged]]:
    """Yield the end offset of each damaged extent, with the damage."""
    for extent in extents:
        if damage := damaged.get((extent["object"], extent["position"])):
            yield extent["end_offset"], damage
