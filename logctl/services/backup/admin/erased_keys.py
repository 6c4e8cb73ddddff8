"""Names the backups that may still hold a key which was erased from a topic."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.registry import find
from logctl.admin.changes.resource_kinds import AddedConsequences
from logctl.admin.contexts.protection import backup_stores
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names
from logctl.common.advice import Command
from logctl.services.backup.admin.location import StoreOptions, open_backups
from logctl.services.backup.admin.restore_advice import store_arguments

_POINTS_SHOWN: Final = 20


def backups_of_erased_key(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the points in the backup stores that have the topic, with the command that removes the values."""
    for url in filter(None, backup_stores(session.target, session.connection_settings)):
        yield from _points_in(url, plan, session)


def _points_in(url: str, plan: Plan, session: Session) -> Iterator[Consequence]:
    topic = plan.steps[0].arguments["topic"]
    location = StoreOptions(url).locate(session)
    store = open_backups(location, session)
    points, damaged = store.points()
    holders = [point for point in points if topic in point["topics"]]
    if not (names := [*(point["id"] for point in holders), *damaged]):
        return
    message = f"{counted(len(names), 'backup point')} in {store.url} may hold the values: {join_names(names)}"

    def command(verb: str, **arguments: object) -> Command:
        return find("backup", verb).advised({**store_arguments(session, location), **arguments})

    advice = (
        "to remove the values, wait for a regular backup, for partitions above 4 MiB a day later, then run "
        f"{command('prune', points=names[:_POINTS_SHOWN])}, with a further --point for each other point of the topic "
        "before that backup; erase the key again after a restore of an old point"
    )
    yield warning("backups-remain", message, advice, topic=topic, points=names)


ADDED_CONSEQUENCES: Final = AddedConsequences(backups_of_erased_key)
