"""Warns when state files declare a topic again whose records were deleted, and are in the backup store."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import partial

from logctl.admin.changes.consequence import Consequence, Urgency, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.admin.team.field_values import changed_values
from logctl.common.advice import Command
from logctl.common.errors import LogctlError
from logctl.services.backup.admin.location import StoreLocation, StoreOptions, open_backups


def restore_from(store: StoreLocation, topics: Iterable[str], point_id: str, *options: str) -> Command:
    """Return the command that restores these topics from a point of this store."""
    named = [word for topic in topics for word in ("--topic", topic)]
    return Command(t"backup restore --store {store['url']} {named} --point {point_id} {list(options)}")


def saved_namesakes(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield a warning for each topic that the plan creates or adopts without the records of its deleted namesake. Only
    such a plan reads the store, and a store that cannot be read stops no plan."""
    created = [step.arguments["name"] for step in plan.steps if step.action == "topic.create"]
    adopted = {topic.name: topic for topic in plan.state_files.adopted_topics} if plan.state_files else {}
    if not (created or adopted):
        return
    from logctl.services.backup.admin.lost_namesakes import missing_namesakes

    with suppress(LogctlError):
        location = StoreOptions().locate(session)
        store = open_backups(location, session)
        points = [point for point in store.points().points if point["cluster_id"] == session.cluster.cluster_id]
        declared: dict[str, dict[str, str | None]] = {}
        for change in plan.changes:
            for resource, field, _, value in changed_values(change) if change.resource.kind == "topic" else ():
                declared.setdefault(resource.name, {})[field] = value
        for name in (*created, *adopted):
            topic = adopted.get(name)
            if not (missing := missing_namesakes(session, store, points, name, topic, declared.get(name, {}))):
                continue
            chosen, *others = missing
            restore = partial(restore_from, location, [name], chosen.point_id)
            replacing = f"stop the topic's clients and run {restore('--replace')}"
            if topic:
                finding, advice = f"topic {name} was created again, perhaps by a producer", replacing
            else:
                finding = f"this plan creates topic {name} empty"
                advice = f"run {restore()} before the apply, or {replacing} afterwards"
            if others:
                places = join_names([f"point {other.point_id} ({other.size})" for other in others], 5)
                advice += f"; the store also has that name in {places}"
            yield warning(
                "saved-records",
                f"{finding}, but {store.url} has records of its deleted namesake ({chosen.size})",
                f"to get the records back, {advice}",
                topic=name,
                point=chosen.point_id,
            )._replace(urgency=Urgency.FIRST)
