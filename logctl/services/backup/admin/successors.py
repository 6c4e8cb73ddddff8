"""Chooses between a lost topic and its successor, the topic that was created under the same name afterwards."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.listings.wording import counted
from logctl.common.advice import Command
from logctl.services.backup.admin.saved_records import saved_batches, saved_records
from logctl.services.backup.model.points import Point, SavedTopic, extents_of
from logctl.services.backup.model.selection import TopicSource, namesakes, used_namesakes, whole_topic
from logctl.services.backup.model.store import BackupDamaged, BackupStore
from logctl.wire.records import Record

ReplaceCommand = Callable[[TopicSource], Command]
"""Returns the command that restores a source with --replace."""


def record_count(topic: SavedTopic) -> int:
    return sum(extent["records"] for extent in extents_of([topic]))


def is_restored_from(store: BackupStore, successor: SavedTopic, lost: SavedTopic) -> bool:
    """Return whether a partition of the successor begins with a record of the lost topic."""
    firsts = (next(saved_records(store, partition["extents"]), None) for partition in successor["partitions"])
    return has_any_record(store, lost, firsts)


def has_any_record(store: BackupStore, topic: SavedTopic, wanted: Iterable[Record | None]) -> bool:
    """Return whether a partition of the saved topic has its wanted record. `wanted` is in the partitions' order."""
    return any(
        (record.timestamp, record.key, record.value) == (first.timestamp, first.key, first.value)
        for partition, first in zip(topic["partitions"], wanted, strict=False)
        if first
        for batch in saved_batches(store, partition["extents"])
        if not 0 <= batch.header.max_timestamp < first.timestamp
        for record in batch.records()
    )


def preferred_source(
    store: BackupStore, points: Sequence[Point], source: TopicSource, target_id: str | None = None
) -> TopicSource:
    """Return the source of the lost topic in place of a successor that never had a record, or that is the restore's
    target, with `target_id`, and has not got the lost records yet. Any other source is returned as it is."""
    name = source["topic"]
    if source["until_ms"] is not None or len(namesakes(points, name)) < 2:
        return source
    used = used_namesakes(points, name, store.index)
    if (chosen := next(used, None)) is None:
        return source
    if chosen["topics"][name] == target_id and (earlier := list(used)):
        target = _topic(store, chosen, name)
        if not any(is_restored_from(store, target, _topic(store, point, name)) for point in earlier):
            chosen = earlier[0]
    return {**source, "base": chosen["id"]}


def points_until(points: Sequence[Point], last: Point) -> list[Point]:
    """Return the points of the same cluster up to this point."""
    return [point for point in points if point["cluster_id"] == last["cluster_id"] and point["id"] <= last["id"]]


def undo_source(store: BackupStore, points: Sequence[Point], deletion: Point, name: str) -> TopicSource:
    """Return the source for the undo of a deletion."""
    source = whole_topic(deletion["id"], name)
    return source if name in deletion["unfinished"] else preferred_source(store, points_until(points, deletion), source)


def namesake_warnings(
    store: BackupStore,
    points: Sequence[Point],
    source: TopicSource,
    command: ReplaceCommand,
    kept_id: str | None = None,
) -> Iterator[Consequence]:
    """Yield a warning for each other saved topic of the source's name whose records the restore leaves out.
    `kept_id`: the existing topic whose records --replace keeps."""
    name = source["topic"]
    taken = next(point for point in points if point["id"] == (source["base"] or source["following"]))
    last_points = {point["topics"][name]: point for point in points if name in point["topics"]}
    replaced = {point["replacement"]["topic_id"] for point in points if "replacement" in point}
    order = ""
    for topic_id, point in reversed(last_points.items()):  # the order in which the commands must run
        is_joined = topic_id in replaced and name in point["unfinished"]
        if topic_id in (taken["topics"][name], kept_id) or is_joined or _is_merged(store, taken, point, name):
            continue
        if point["id"] < taken["id"] and _count(store, point, name) == 0:
            continue
        advice = f"if you need that topic, run {command(whole_topic(point['id'], name))}"
        if name in point["unfinished"]:
            yield warning(
                "namesake-not-restored",
                f"the store also has an unfinished restore of topic {name}",
                advice,
                topic=name,
                point=point["id"],
            )
            continue
        ours, other = ("later", "earlier") if point["id"] < taken["id"] else ("earlier", "later")
        yield (
            warning(
                "namesake-not-restored",
                f"topic {name} was deleted and created again: the backup of the {ours} topic "
                f"({_size(store, taken, name)}) is restored, not that of the {other} topic "
                f"({_size(store, point, name)})"
                + (f"; {advice}{order}" if other == "earlier" else f", which is in point {point['id']}"),
                topic=name,
                point=point["id"],
            )
        )
        if other == "earlier":
            order = " after the previous command, to keep the records in order"


def _is_merged(store: BackupStore, taken: Point, other: Point, name: str) -> bool:
    """Return whether a restore has brought the records of the other topic into the taken topic."""
    if other["id"] < taken["id"]:
        with suppress(BackupDamaged):
            whole, part = _topic(store, taken, name), _topic(store, other, name)
            if "replacement" in other and is_restored_from(store, whole, part):
                return True
            return record_count(whole) >= record_count(part) and _has_last_records(store, whole, part)
    return False


def _has_last_records(store: BackupStore, whole: SavedTopic, part: SavedTopic) -> bool:
    """Return whether `whole` has, in any partition, the last record of each partition of `part`."""
    missing = {
        (record.timestamp, record.key, record.value)
        for partition in part["partitions"]
        for record in deque(saved_records(store, partition["extents"][-1:]), 1)
    }
    if not missing:
        return False
    newest_ms = max(timestamp for timestamp, _, _ in missing)
    extents = (extent for extent in extents_of([whole]) if extent["oldest_ms"] <= newest_ms)
    for record in saved_records(store, sorted(extents, key=lambda extent: -extent["oldest_ms"])):
        missing.discard((record.timestamp, record.key, record.value))
        if not missing:
            return True
    return False


def _topic(store: BackupStore, point: Point, name: str) -> SavedTopic:
    return store.index(point["id"])["topics"][name]


def _count(store: BackupStore, point: Point, name: str) -> int | None:
    """Return the number of the topic's records in the point, or None if the point is damaged."""
    with suppress(BackupDamaged):
        return record_count(_topic(store, point, name))
    return None


def _size(store: BackupStore, point: Point, name: str) -> str:
    count = _count(store, point, name)
    return "damaged" if count is None else counted(count, "record")
