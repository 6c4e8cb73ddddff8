"""Names the backups that may still hold a key which was erased from a topic."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.resource_kinds import AddedConsequences
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names
from logctl.services.backup.admin.location import StoreOptions, open_backups


def backups_of_erased_key(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the points in the configured backup store that have the topic."""
    topic = plan.steps[0].arguments["topic"]
    if not session.connection_settings.backup_store:
        return
    store = open_backups(StoreOptions().locate(session), session)
    points, damaged = store.points()
    if names := [*(point["id"] for point in points if topic in point["topics"]), *damaged]:
        message = (
            f"{counted(len(names), 'backup point')} in {store.url} may hold the values until deleted: "
            f"{join_names(names)}"
        )
        yield warning("backups-remain", message, "erase the key again after a restore", topic=topic, points=names)


ADDED_CONSEQUENCES: Final = AddedConsequences(backups_of_erased_key)
