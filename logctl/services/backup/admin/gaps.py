"""Finds what a new point lacks by comparing it with the earlier points of its cluster."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.client.consuming.fetch_session import FetchOptions
from logctl.client.consuming.span_reader import Portion, SpanReader
from logctl.client.deadline import now_ms
from logctl.client.positions import TopicPartition
from logctl.client.service_records import customary_format
from logctl.services.backup.admin.successors import is_restored_from, record_count
from logctl.services.backup.model.points import HeldPartition, Point, SavedTopic, point_time_ms
from logctl.services.backup.model.selection import TopicSource, used_namesakes, whole_topic
from logctl.services.backup.model.store import BackupDamaged, BackupStore
from logctl.services.sql.model.status import CHANGELOG_PREFIX

_FIRST_BATCH: Final = FetchOptions(max_bytes=1 << 20, partition_bytes=32 << 10)


def _last_point(points: Sequence[Point], name: str) -> Point | None:
    return next((point for point in reversed(points) if name in point["topics"]), None)


def _last_needed_point(points: Sequence[Point], name: str) -> Point | None:
    """Return the topic's last point, or None for a changelog: the SQL service deletes it with its query."""
    return None if name.startswith(CHANGELOG_PREFIX) else _last_point(points, name)


def has_used_registry(points: Sequence[Point], topics: Iterable[str]) -> bool:
    """Return whether a point has schemas, or one of the cluster's topics has the name of a registry's topic."""
    has_topic = any((known := customary_format(name)) and known.role == "schemas" for name in topics)
    return has_topic or any("schemas" in point["parts"] for point in points)


def replaced_topics(
    store: BackupStore, points: Sequence[Point], topics: Mapping[str, SavedTopic]
) -> Iterator[tuple[str, str, bool, TopicSource | None]]:
    """Yield each topic that was created again since its last point, other than by a restore, with a warning,
    whether the earlier topic was deleted unsaved, and the last topic of that name that had records."""
    for name, topic in topics.items():
        last = _last_needed_point(points, name)
        if last is None or last["topics"][name] == topic["id"] or name in last["unfinished"]:
            continue
        offered, count = last, None
        with suppress(BackupDamaged):
            offered = next(used_namesakes(points, name, store.index), last)
            lost = store.index(offered["id"])["topics"][name]
            if is_restored_from(store, topic, lost):
                continue
            count = record_count(lost)
        sentence = f"topic {name} was deleted and created again, and now has {counted(record_count(topic), 'record')}"
        if count != 0:
            earlier = "the earlier topic" + (f" with {counted(count, 'record')}" if count else "")
            yield (
                name,
                f"{sentence}; point {offered['id']} has {earlier}",
                not last["deletion"],
                whole_topic(offered["id"], name),
            )
        elif not last["deletion"]:
            yield name, f"{sentence}; the earlier topic was empty at its last point, {last['id']}", True, None


def deleted_topics(points: Sequence[Point], absent: Iterable[str]) -> Iterator[str]:
    """Yield a warning for each absent topic that its deletion did not save, unless a point already has the warning."""
    reported = {sentence for point in points for sentence in point["warnings"]}
    for name in sorted(absent):
        if (last := _last_needed_point(points, name)) and not last["deletion"]:
            sentence = f"topic {name} was deleted, or is hidden from this user; its last point is {last['id']}"
            if sentence not in reported:
                yield sentence


def held_partitions(
    session: Session, points: Sequence[Point], ends: Mapping[TopicPartition, int]
) -> Iterator[HeldPartition]:
    """Yield the partitions with the time of the first unsaved record. Producers choose that time, so the topic's last
    point limits it."""
    times_ms = _batch_times_ms(session, ends) if ends else {}
    for (name, number), end in ends.items():
        since_ms = min(times_ms.get((name, number), now_ms()), now_ms())
        if last := _last_point(points, name):
            known_ms = (
                held["since_ms"]
                for held in last.get("held_back", ())
                if (held["topic"], held["partition"], held["offset"]) == (name, number, end)
            )
            since_ms = next(known_ms, max(since_ms, point_time_ms(last["id"])))
        yield HeldPartition(topic=name, partition=number, offset=end, since_ms=since_ms)


def _batch_times_ms(session: Session, offsets: Mapping[TopicPartition, int]) -> dict[TopicPartition, int]:
    reader = SpanReader(session.cluster, _FIRST_BATCH, session.timeout_s, skips_unreadable=True)
    reader.add({place: (offset, offset + 1) for place, offset in offsets.items()})
    return {
        event.partition: time_ms
        for event in reader.events()
        if isinstance(event, Portion) and event.walked and (time_ms := event.walked[0][1].max_timestamp) >= 0
    }
