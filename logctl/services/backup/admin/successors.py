"""Chooses between a lost topic and its successor, the topic that was created under the same name afterwards."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress

from logctl.admin.wording import counted
from logctl.services.backup.admin.saved_records import saved_batches, saved_records
from logctl.services.backup.model.points import Point, SavedTopic, extents_of
from logctl.services.backup.model.selection import TopicSource, namesakes, used_namesakes
from logctl.services.backup.model.store import BackupDamaged, BackupStore


def record_count(topic: SavedTopic) -> int:
    return sum(extent["records"] for extent in extents_of([topic]))


def is_restored_from(store: BackupStore, successor: SavedTopic, lost: SavedTopic) -> bool:
    """Return whether a partition of the successor begins with a record of the lost topic."""
    for later, earlier in zip(successor["partitions"], lost["partitions"], strict=False):
        first = next(saved_records(store, later["extents"]), None)
        if first and any(
            (record.timestamp, record.key, record.value) == (first.timestamp, first.key, first.value)
            for batch in saved_batches(store, earlier["extents"])
            if not 0 <= batch.header.max_timestamp < first.timestamp
            for record in batch.records()
        ):
            return True
    return False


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


def undo_source(
    store: BackupStore, points: Sequence[Point], deletion: Point, name: str
) -> tuple[TopicSource, list[str]]:
    """Return the source for the undo of a deletion, and the warnings about earlier topics of that name."""
    own = [point for point in points if point["cluster_id"] == deletion["cluster_id"] and point["id"] <= deletion["id"]]
    source = TopicSource(topic=name, base=deletion["id"], following="", until_ms=None)
    if name not in deletion["unfinished"]:
        source = preferred_source(store, own, source)
    return source, list(namesake_warnings(store, own, source))


def namesake_warnings(store: BackupStore, points: Sequence[Point], source: TopicSource) -> Iterator[str]:
    """Yield a warning for each other saved topic of the source's name."""
    name = source["topic"]
    taken = next(point for point in points if point["id"] == (source["base"] or source["following"]))
    last_points = {point["topics"][name]: point for point in points if name in point["topics"]}
    del last_points[taken["topics"][name]]
    for point in last_points.values():
        advice = f"if you need that topic, run `logctl backup restore --topic {name} --point {point['id']}`"
        if name in point["unfinished"]:
            yield f"the store also has an unfinished restore of topic {name}; {advice}"
            continue
        ours, other = ("later", "earlier") if point["id"] < taken["id"] else ("earlier", "later")
        yield (
            f"topic {name} was deleted and created again: the backup of the {ours} topic ({_size(store, taken, name)}) "
            f"is restored, not that of the {other} topic ({_size(store, point, name)})"
            + (f"; {advice}" if other == "earlier" else f", which is in point {point['id']}")
        )


def _topic(store: BackupStore, point: Point, name: str) -> SavedTopic:
    return store.index(point["id"])["topics"][name]


def _size(store: BackupStore, point: Point, name: str) -> str:
    with suppress(BackupDamaged):
        return counted(record_count(_topic(store, point, name)), "record")
    return "damaged"
