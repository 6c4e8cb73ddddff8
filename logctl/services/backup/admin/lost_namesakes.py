"""Finds the deleted topics in a backup store whose records a declared topic of the same name lacks."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from logctl.admin.changes.snapshot import Topic
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.client.consuming.span_reader import Portion, SpanReader, fetch_options
from logctl.client.positions import ranges
from logctl.common.errors import LogctlError
from logctl.services.backup.admin.successors import has_any_record, record_count
from logctl.services.backup.model.points import Point, SavedTopic
from logctl.services.backup.model.selection import used_namesakes
from logctl.services.backup.model.store import BackupDamaged, BackupStore
from logctl.wire.records import Record


class LostTopic(NamedTuple):
    point_id: str
    saved: SavedTopic

    @property
    def size(self) -> str:
        return f"{counted(record_count(self.saved), 'record')}, {counted(len(self.saved['partitions']), 'partition')}"

    def matches(self, declared: Mapping[str, str | None]) -> int:
        """Return how many of the declared values the topic had."""
        values = {**self.saved["configs"], "partitions": str(len(self.saved["partitions"]))}
        return sum(values.get(field) == value for field, value in declared.items())


def missing_namesakes(
    session: Session,
    store: BackupStore,
    points: Sequence[Point],
    name: str,
    existing: Topic | None,
    declared: Mapping[str, str | None],
) -> list[LostTopic]:
    """Return the deleted topics of this name, or none if the existing topic was restored. The topic with the most
    `declared` values comes first, and of equal topics the newest: a topic that a producer created has the defaults."""
    others = [point for point in points if existing is None or point["topics"].get(name) != existing.id_text]
    lost = []
    with suppress(BackupDamaged):
        for point in used_namesakes(others, name, store.index):
            lost.append(LostTopic(point["id"], store.index(point["id"])["topics"][name]))  # noqa: PERF401
    lost.sort(key=lambda topic: -topic.matches(declared))
    if existing and lost:
        firsts = _first_records(session, existing)
        # A restore puts its records first, so an earlier topic may have been restored on top of the wanted topic.
        if any(has_any_record(store, topic.saved, firsts) for topic in lost if topic.point_id <= lost[0].point_id):
            return []
    return lost


def _first_records(session: Session, topic: Topic) -> list[Record | None]:
    """Return the first record of each partition, or None where there is none or it cannot be read. The age of a record
    does not show a restore, because producers retry the writes that a deletion refused with their first timestamps."""
    firsts: list[Record | None] = [None] * len(topic.partitions)
    with suppress(LogctlError):
        spans = ranges(session.cluster, [(topic.name, number) for number in range(len(firsts))], True, session.deadline)
        options = fetch_options(committed=True, count=1)
        reader = SpanReader(session.cluster, options, session.timeout_s, skips_unreadable=True)
        reader.add({place: (span.first, span.end) for place, span in spans.items() if span.first < span.end})
        for event in reader.events():
            if isinstance(event, Portion) and firsts[number := event.partition[1]] is None:
                firsts[number] = next((records[0] for records, _ in reader.records(event) if records), None)
                if firsts[number]:
                    reader.drop([event.partition])
    return firsts
