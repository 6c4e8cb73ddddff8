"""Splits a point's index into a small stored index and extent lists that points share, and joins them again.

A run writes at most one list, normally with only its own extents. When a point would use more such lists than merged
lists, the run merges them into its own. So an extent is written about twice, and after n runs a point uses fewer than
3 * sqrt(n) lists. Expired extents stay in their lists until they are two thirds; then a run rewrites all lists.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any, Final, NamedTuple

from logctl.services.backup.model.points import Extent, PointIndex, SavedTopic, extents_from

_MAX_LISTED_PER_USED: Final = 3
_FIELDS: Final = tuple(Extent.__annotations__)
_COLUMNS: Final = ("topic", "partition", *_FIELDS)

Place = tuple[str, int]
"""A topic's name and a partition's number."""


class ExtentList(NamedTuple):
    """`is_merged`: the list replaces earlier lists, and is not merged again."""

    extents: dict[Place, list[Extent]]
    is_merged: bool

    @classmethod
    def of(cls, document: Mapping[str, Any]) -> ExtentList:
        extents: dict[Place, list[Any]] = {}
        for topic, partition, *values in zip(*(document[name] for name in _COLUMNS), strict=True):
            extents.setdefault((topic, partition), []).append(dict(zip(_FIELDS, values, strict=True)))
        return cls(extents, document["merged"])

    def document(self) -> dict[str, object]:
        """Return the extents as columns, which compress better than rows."""
        rows = [
            {"topic": topic, "partition": partition, **extent}
            for (topic, partition), extents in self.extents.items()
            for extent in extents
        ]
        columns = {name: [row[name] for row in rows] for name in _COLUMNS}
        return {"merged": self.is_merged, **columns}


ListReader = Callable[[str], ExtentList]


class ListedRange(NamedTuple):
    """A partition's extents in these lists, oldest first. `start_offset` lies in the first list."""

    list_ids: list[str]
    start_offset: int

    def extents(self, place: Place, list_of: ListReader) -> list[Extent]:
        listed = (extent for list_id in self.list_ids for extent in list_of(list_id).extents.get(place, ()))
        return extents_from(listed, self.start_offset)


class StoredIndex(NamedTuple):
    """An index as the store has it. Only in format 1 does `base` have extents; format 2 has `ranges`."""

    base: PointIndex
    ranges: dict[Place, ListedRange]
    list_ids: list[str]

    @classmethod
    def of(cls, document: Any) -> StoredIndex:
        list_ids, ranges = document.pop("lists", []), {}
        for name, topic in document["topics"].items():
            of_topic = [list_ids[position] for position in topic.pop("lists")] if "lists" in topic else list_ids
            for number, partition in enumerate(topic["partitions"]):
                partition.setdefault("extents", [])
                if count := partition.pop("list_count", 0):
                    ranges[name, number] = ListedRange(of_topic[-count:], partition.pop("start_offset"))
        return cls(document, ranges, list_ids)

    def joined(self, list_of: ListReader) -> PointIndex:
        """Return the index with all its extents."""
        topics: dict[str, SavedTopic] = {
            name: {**topic, "partitions": [partition.copy() for partition in topic["partitions"]]}
            for name, topic in self.base["topics"].items()
        }
        for (name, number), listed in self.ranges.items():
            topics[name]["partitions"][number]["extents"] = listed.extents((name, number), list_of)
        return {**self.base, "topics": topics}


def split_index(
    index: PointIndex, earlier: Mapping[Place, ListedRange], list_of: ListReader, unsaved_topics: Collection[str]
) -> tuple[dict[str, object], ExtentList]:
    """Return the document of an index, and the run's own list, which may be empty.

    `earlier`: the ranges that may be continued; those of one topic come from one point. `unsaved_topics`: the cluster's
    other topics, whose extents in shared lists do not count as expired.
    """
    extents = {
        (name, number): partition["extents"]
        for name, topic in index["topics"].items()
        for number, partition in enumerate(topic["partitions"])
        if partition["extents"]
    }
    shared = {place: _shared_lists(place, extents[place], earlier.get(place), list_of) for place in extents}
    lists = {list_id: list_of(list_id) for list_id in _distinct(shared.values())}
    replaced = _lists_to_replace(lists, sum(map(len, extents.values())), unsaved_topics)
    own, used = ExtentList({}, bool(replaced) or not lists), {}
    for place, list_ids in shared.items():
        kept = [list_id for list_id in list_ids if list_id not in replaced]
        covered = len(ListedRange(kept, extents[place][0]["first_offset"]).extents(place, list_of))
        used[place] = kept
        if added := extents[place][covered:]:
            own.extents[place] = added
    extended_topics = {name for name, _ in own.extents}
    for (name, _), list_ids in used.items():
        if name in extended_topics:
            list_ids.append(index["id"])
    return _index_document(index, used), own


def _distinct(groups: Iterable[Iterable[str]]) -> list[str]:
    return list(dict.fromkeys(list_id for group in groups for list_id in group))


def _shared_lists(place: Place, extents: list[Extent], earlier: ListedRange | None, list_of: ListReader) -> list[str]:
    """Return the earlier lists from the partition's first extent on, or no list if the extents differ."""
    list_ids, start_offset = earlier.list_ids if earlier else [], extents[0]["first_offset"]
    for position, list_id in enumerate(list_ids):
        if ListedRange([list_id], start_offset).extents(place, list_of):
            listed = ListedRange(list_ids[position:], start_offset).extents(place, list_of)
            return list_ids[position:] if listed == extents[: len(listed)] else []
    return []


def _lists_to_replace(lists: Mapping[str, ExtentList], used_extents: int, unsaved_topics: Collection[str]) -> set[str]:
    """Return the lists whose extents move into the run's own list. They are the last lists of each topic."""
    listed_extents = sum(
        len(extents)
        for entry in lists.values()
        for (topic, _), extents in entry.extents.items()
        if topic not in unsaved_topics
    )
    if listed_extents > _MAX_LISTED_PER_USED * used_extents:
        return set(lists)
    unmerged = {list_id for list_id, entry in lists.items() if not entry.is_merged}
    return unmerged if 2 * len(unmerged) > len(lists) else set()


def _index_document(index: PointIndex, used: Mapping[Place, list[str]]) -> dict[str, object]:
    """Return the index with references in place of extents. A partition uses the last lists of its topic."""
    positions = {list_id: position for position, list_id in enumerate(_distinct(used.values()))}
    topics = {}
    for name, topic in index["topics"].items():
        partitions: list[dict[str, object]] = []
        of_topic: list[str] = []
        for number, partition in enumerate(topic["partitions"]):
            partitions.append({field: value for field, value in partition.items() if field != "extents"})
            if list_ids := used.get((name, number)):
                partitions[-1] |= {"list_count": len(list_ids), "start_offset": partition["extents"][0]["first_offset"]}
                of_topic = max(of_topic, list_ids, key=len)
        topics[name] = {**topic, "partitions": partitions}
        if of_topic != list(positions):
            topics[name]["lists"] = [positions[list_id] for list_id in of_topic]
    return {**index, "topics": topics, "lists": list(positions)}
