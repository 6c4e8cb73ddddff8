"""Names in ACLs and quotas that match no user."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from logctl.admin.changes.consequence import Consequence, note
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.client.admin.users import list_users
from logctl.client.names import or_near
from logctl.common.errors import LogctlError


def unknown_users(plan: Plan, session: Session, names: Iterable[str]) -> Iterator[Consequence]:
    """Yield the names that no SCRAM user has. A cluster without SCRAM users has other users, which it cannot list."""
    wanted = set(names) - {"ANONYMOUS"}
    wanted -= {change.resource.name for change in plan.changes if change.resource.kind == "user"}
    users = scram_users(session) if wanted else []
    if users and (missing := sorted(wanted.difference(users))):
        message = f"no SCRAM user is named {join_names(missing)}"
        message = or_near(message, missing, users) if len(missing) == 1 else message
        yield note("unknown-user", f"{message}; users of other login methods cannot be listed", users=missing)


def scram_users(session: Session) -> list[str]:
    """Return the names of the SCRAM users; none if they cannot be listed."""
    try:
        return [user.name for user in list_users(session.cluster, session.deadline).users]
    except LogctlError:
        return []
