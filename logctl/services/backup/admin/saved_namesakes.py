"""Warns when state files declare a topic again whose records were deleted, and are in the backup store."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from logctl.admin.changes.consequence import Consequence, Urgency, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Topic
from logctl.admin.contexts.session import Session
from logctl.admin.contexts.target_flags import command_for
from logctl.client.positions import list_offsets, ranges
from logctl.common.errors import LogctlError
from logctl.common.system import shell_words
from logctl.services.backup.admin.location import StoreLocation, StoreOptions, open_backups
from logctl.services.backup.model.points import Point, point_time_ms


def restore_from(store: StoreLocation) -> str:
    return shell_words.join(["logctl", "backup", "restore", "--store", store["url"]])


def saved_namesakes(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield a warning for each topic that the plan creates or adopts without the records of its deleted namesake. Only
    such a plan reads the store, and a store that cannot be read stops no plan."""
    created = [step.arguments["name"] for step in plan.steps if step.action == "topic.create"]
    adopted = {topic.name: topic for topic in plan.state_files.adopted_topics} if plan.state_files else {}
    if not (created or adopted):
        return
    from logctl.services.backup.model.selection import used_namesakes

    with suppress(LogctlError):
        location = StoreOptions().locate(session)
        store = open_backups(location, session)
        points = [point for point in store.points().points if point["cluster_id"] == session.cluster.cluster_id]
        for name in (*created, *adopted):
            topic = adopted.get(name)
            lost = [point for point in points if topic is None or point["topics"].get(name) != topic.id_text]
            point = next(used_namesakes(lost, name, store.index), None)
            if point is None or (topic and _has_records_before(point, topic, session)):
                continue
            restore = f"{restore_from(location)} --topic {name} --point {point['id']}"
            replacing = f"stop the topic's clients and run `{command_for(session.target, f'{restore} --replace')}`"
            if topic:
                finding, advice = f"topic {name} was created again, perhaps by a producer", replacing
            else:
                finding = f"this plan creates topic {name} empty"
                advice = f"run `{command_for(session.target, restore)}` before the apply, or {replacing} afterwards"
            yield warning(
                "saved-records",
                f"{finding}, but {store.url} has records of its deleted namesake",
                f"to get the records back, {advice}",
                topic=name,
                point=point["id"],
            )._replace(urgency=Urgency.FIRST)


def _has_records_before(point: Point, topic: Topic, session: Session) -> bool:
    """Whether a partition begins with a record that is older than the point, as after a restore."""
    places = [(topic.name, number) for number in range(len(topic.partitions))]
    spans = ranges(session.cluster, places, False, session.deadline)
    newer = list_offsets(session.cluster, dict.fromkeys(places, point_time_ms(point["id"])), False, session.deadline)
    return any(span.first < span.end and newer[place] != span.first for place, span in spans.items())
