"""Finds the state file that declares a resource. The texts may be forged, so they are only shown."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import Resource
from logctl.admin.contexts.session import Session
from logctl.admin.journal.applied import APPLIED, Applied, applied_name, newest_entries
from logctl.admin.journal.declarations import StoredDeclaration
from logctl.admin.journal.shapes import prose
from logctl.admin.journal.team_topics import PATIENCE_S
from logctl.client.deadline import Deadline
from logctl.common.errors import LogctlError

_BRIEF_S: Final = 1.0
"""The least wait for the owners. On a slow line the wait grows with the command's time so far, up to `PATIENCE_S`."""
_NAME_LENGTH: Final = 100


class Owners(NamedTuple):
    """The last applied values of a cluster, or the `error` of reading them."""

    find: Callable[[str], list[StoredDeclaration[Applied]]]
    error: LogctlError | None = None

    def of(self, resource: Resource) -> Applied | None:
        """Return the entry of a resource that a file declares. Each of its texts is one printable line."""
        name = applied_name(resource)
        entry = newest_entries(self.find(name)).get(name)
        if entry is None or not (entry.declared and entry.owner):
            return None
        others = {prose(owner[:_NAME_LENGTH]): source for owner, source in entry.other_owners.items()}
        return entry._replace(
            other_owners=others, owner=prose(entry.owner[:_NAME_LENGTH]), file=entry.file[:_NAME_LENGTH]
        )


def read_owners(session: Session, limit: Deadline | None = None) -> Owners:
    """Read the owners of a cluster that has reported its id."""
    try:
        return Owners(APPLIED.named(session.cluster, limit))
    except LogctlError as error:
        return Owners(lambda name: [], error)


def read_owners_briefly(session: Session) -> Owners:
    """Read the owners for a listing. The wait is a second, or on a slow line as long as the listing has taken so far,
    and does not count against the session's deadline."""
    limit = Deadline(min(max(_BRIEF_S, session.deadline.elapsed_s), PATIENCE_S), whole=session.deadline)
    owners = read_owners(session, limit)
    session.deadline.extend(limit.elapsed_s)
    return owners
