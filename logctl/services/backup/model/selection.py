"""Chooses the points that a restore reads, and the points that a prune must keep."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple, NotRequired, TypedDict

from logctl.common.errors import UsageError
from logctl.services.backup.model.points import (
    Extent,
    Point,
    PointIndex,
    SavedGroup,
    SavedTopic,
    extents_from,
    extents_of,
    inherit_newest_time,
    is_compacted,
    point_time_ms,
)


class TopicSource(TypedDict):
    """A restore takes all records of the point `base`. It adds those of the point `following`, up to the first record
    of each partition that is later than `until_ms`. Either id may be ''. `end_offsets`: by partition number, the
    offset before which the partition ends, whatever its timestamps are."""

    topic: str
    base: str
    following: str
    until_ms: int | None
    end_offsets: NotRequired[dict[str, int]]


class SelectedTopic(NamedTuple):
    """`cut_from`: by partition, the offset from which `until_ms` applies; 0 where none is given."""

    saved: SavedTopic
    until_ms: int | None
    cut_from: dict[int, int]
    warnings: list[str]


def around(points: Sequence[Point], until_ms: int | None) -> tuple[Point | None, Point | None]:
    """Return the last point up to a time, and the first point after that time."""
    count = sum(until_ms is None or point_time_ms(point["id"]) <= until_ms for point in points)
    return points[count - 1] if count else None, points[count] if count < len(points) else None


def whole_topic(point_id: str, name: str) -> TopicSource:
    """Return the source for all records that the point has of a topic."""
    return TopicSource(topic=name, base=point_id, following="", until_ms=None)


def source_of(
    points: Sequence[Point],
    topic: str,
    until_ms: int | None,
    index_of: Callable[[str], PointIndex],
    named: str | None = None,
) -> TopicSource:
    """Return the source of a topic that is in at least one of a cluster's points.

    An unfinished restore counts only if the operator has `named` its point, or no other point has the topic. If the
    topic was created again between two points, the later topic is taken if its point is named, or if by `until_ms` the
    earlier topic was deleted and the later topic had records.
    """
    holding = [point for point in points if topic in point["topics"]]
    whole = [point for point in holding if topic not in point["unfinished"] or point["id"] == named]
    base, following = around(whole or holding, until_ms)
    if until_ms is not None and base and following and base["topics"][topic] != following["topics"][topic]:
        between = (point for point in points if point["id"] > base["id"] and point_time_ms(point["id"]) <= until_ms)
        was_deleted = bool(base["deletion"]) or any(
            topic not in point["cluster_topics"] or topic in point["unfinished"] for point in between
        )
        was_replaced = was_deleted and any(
            extent["oldest_ms"] <= until_ms for extent in extents_of([index_of(following["id"])["topics"][topic]])
        )
        base, following = (None, following) if was_replaced or following["id"] == named else (base, None)
    return TopicSource(
        topic=topic, base=base["id"] if base else "", following=following["id"] if following else "", until_ms=until_ms
    )


def select_topic(source: TopicSource, index_of: Callable[[str], PointIndex]) -> SelectedTopic:
    """Return what a source selects. Raises UsageError for an end offset that the points do not have."""
    topic = _joined_points(source, index_of)
    partitions, point_id = list(topic.saved["partitions"]), source["following"] or source["base"]
    ends = {int(number): end for number, end in source.get("end_offsets", {}).items()}
    for number, end in ends.items():
        problem = f"--end-offset {number}={end}: in point {point_id}, topic {source['topic']}"
        if number >= len(partitions):
            raise UsageError(f"{problem} has no partition {number}", f"name a partition below {len(partitions)}")
        if end > (saved_end := partitions[number]["end_offset"]):
            hint = "give a lower offset, or choose another point with --until or --point"
            raise UsageError(f"{problem} ends at offset {saved_end} in partition {number}", hint)
        partitions[number] = {**partitions[number], "extents": extents_before(partitions[number]["extents"], end)}
    return topic._replace(saved={**topic.saved, "partitions": partitions}, cut_from=topic.cut_from | ends)


def extents_before(extents: Sequence[Extent], offset: int) -> list[Extent]:
    return [
        extent
        if extent["end_offset"] <= offset
        else {**extent, "end_offset": offset, "records": min(extent["records"], offset - extent["first_offset"])}
        for extent in extents
        if extent["first_offset"] < offset
    ]


def _joined_points(source: TopicSource, index_of: Callable[[str], PointIndex]) -> SelectedTopic:
    """Join the points of a source. The earlier point has precedence, because the later one may show the accident."""
    name, until_ms = source["topic"], source["until_ms"]
    base = index_of(source["base"] or source["following"])["topics"][name]
    if not (source["base"] and source["following"]):
        return SelectedTopic(base, None if source["base"] else until_ms, {}, [])
    following = index_of(source["following"])["topics"][name]
    partitions, warnings = [*base["partitions"], *following["partitions"][len(base["partitions"]) :]], []
    for number, (earlier, later) in enumerate(zip(base["partitions"], following["partitions"], strict=False)):
        if earlier["history"] == later["history"]:
            added = extents_from(later["extents"], earlier["end_offset"])
            partitions[number] = {**later, "extents": earlier["extents"] + added}
        else:
            warnings.append(f"{name}:{number} ends at point {source['base']}, after which its log was replaced")
    if is_compacted(following):
        warnings.append(
            f"topic {name} is compacted, so a key that changed both before and after --until may get an older value; "
            f"--point {source['base']} without --until gives the state at that point"
        )
    joined: SavedTopic = {**base, "partitions": partitions, "groups": _joined_groups(base, following)}
    inherit_newest_time(joined, following)
    cut_from = {number: partition["end_offset"] for number, partition in enumerate(base["partitions"])}
    return SelectedTopic(joined, until_ms, cut_from, warnings)


def _joined_groups(base: SavedTopic, following: SavedTopic) -> dict[str, SavedGroup]:
    """Return the groups of both points. A group of the earlier point starts at the beginning of each partition that
    was added, or that the group first read, after that point."""
    groups, added = dict(following["groups"]), range(len(base["partitions"]), len(following["partitions"]))
    for name, group in base["groups"].items():
        later = {number for number, _, _ in groups.get(name, group)["offsets"]}.union(added)
        unread = sorted(later - {number for number, _, _ in group["offsets"]})
        groups[name] = {**group, "offsets": [*group["offsets"], *((number, 0, "") for number in unread)]}
    return groups


def existing_topics(points: Sequence[Point]) -> set[str]:
    """Return a cluster's topics at the last of its points. The point of a deletion only adds names, because its user
    may not see all topics."""
    regular = [point for point in points if not point["deletion"]]
    return {name for point in (*regular[-1:], *points[-1:]) for name in point["cluster_topics"]}


def overdue_topics(points: Sequence[Point], since_ms: float) -> list[str]:
    """Return the existing topics of the newest point's cluster that were last saved before a time. A topic that only
    a single run with --topic has saved is not expected to be saved again, nor is a topic that the runs of all
    topics now exclude."""
    regular = [point for point in points if not point["deletion"] and point["cluster_id"] == points[-1]["cluster_id"]]
    runs = Counter(name for point in regular for name in point["topics"])
    last_points = {name: point for point in regular for name in point["topics"]}
    existing = existing_topics(regular)
    of_all_topics = {
        point["id"]: point.get("excluded", [])
        for point in regular
        if {*point["topics"], *point.get("excluded", ())}.issuperset(point["cluster_topics"])
    }
    excluded = of_all_topics[max(of_all_topics)] if of_all_topics else []
    return sorted(
        name
        for name, point in last_points.items()
        if name in existing and point_time_ms(point["id"]) < since_ms
        if (name not in excluded if point["id"] in of_all_topics else runs[name] > 1)
    )


def overdue_partitions(points: Sequence[Point], since_ms: float) -> list[str]:
    """Return the partitions whose last point an open transaction has ended before a time, as 'orders:0'."""
    own = [point for point in points if point["cluster_id"] == points[-1]["cluster_id"]]
    last_points, existing = {name: point for point in own for name in point["topics"]}, existing_topics(own)
    return [
        f"{held['topic']}:{held['partition']}"
        for point in own
        for held in point.get("held_back", ())
        if held["since_ms"] < since_ms <= point_time_ms(point["id"])  # an older point is left to `overdue_topics`
        if held["topic"] in existing and last_points[held["topic"]] is point
    ]


def indispensable(points: Sequence[Point]) -> set[str]:
    """Return the points that no age removes. For each cluster, these are the newest complete point that has records,
    and the newest point of each part and of each topic that still exists. An unfinished restore does not
    replace the point that it needs."""
    clusters = {point["cluster_id"] for point in points}
    existing = {name: existing_topics([point for point in points if point["cluster_id"] == name]) for name in clusters}
    newest = {}
    for point in points:
        names = existing[point["cluster_id"]].intersection(point["topics"])
        roles = [f"topic {name}" for name in names] + [f"whole {name}" for name in names - set(point["unfinished"])]
        if point["records"] and not (point["failures"] or point["deletion"]):
            roles.append("complete")
        newest.update({(point["cluster_id"], role): point["id"] for role in (*roles, *point["parts"])})
    return set(newest.values())


def namesakes(points: Sequence[Point], name: str) -> list[Point]:
    """Return the last point of each topic that had this name, newest first, without unfinished restores."""
    whole = (point for point in points if name in point["topics"] and name not in point["unfinished"])
    return sorted({point["topics"][name]: point for point in whole}.values(), key=lambda point: point["id"])[::-1]


def used_namesakes(points: Sequence[Point], name: str, index_of: Callable[[str], PointIndex]) -> Iterator[Point]:
    """Yield those of `namesakes` whose topic has ever had a record."""
    for point in namesakes(points, name):
        if any(partition["end_offset"] for partition in index_of(point["id"])["topics"][name]["partitions"]):
            yield point


def before_empty_successors(points: Sequence[Point], index_of: Callable[[str], PointIndex]) -> Iterator[str]:
    """Yield the points that a restore takes for existing topics that were created again, which no age removes."""
    for cluster_id in {point["cluster_id"] for point in points}:
        own = [point for point in points if point["cluster_id"] == cluster_id]
        for name in existing_topics(own):
            if len(namesakes(own, name)) > 1 and (used := next(used_namesakes(own, name, index_of), None)):
                yield used["id"]
