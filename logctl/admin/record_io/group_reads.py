"""The checks of a read as a member of a group. A group belongs to the application that its members are part of."""

from __future__ import annotations

from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.admin.record_io.decision import Permit, RecordWork
from logctl.client.admin.groups import describe
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.common.errors import Declined

_IN_USE: Final = "group-in-use"
_OWN_CLIENT: Final = "logctl"
_LOOK_AGAIN_S: Final = 5.0


def permit_group_read(session: Session, group: str, permit: Permit, *, has_filters: bool = False) -> Session:
    """Return the session in which the group may be joined. Raises Declined."""
    harms = _other_members(session, group)
    if has_filters:
        message = f"group {group} would move past the records that the filters leave out, and never deliver them"
        harms.append(warning("records-passed", message, "a read without a group moves no offsets", group=group))
    title = f"read topics as a member of group {group}"
    return permit(session, RecordWork("group.read", title, {"group": group}, tuple(harms)))


class MemberWatch:
    """Ends a read when another program joins its group."""

    def __init__(self, session: Session, group: str) -> None:
        self._session, self._group, self._due = session, group, Deadline(_LOOK_AGAIN_S)

    def check(self) -> None:
        """Raise Declined if the group has got other members. The coordinator is asked every few seconds."""
        if self._due.expired and _IN_USE not in self._session.allowed:
            for harm in _other_members(self._session.renewed(), self._group):
                raise Declined(f"the read has ended: {harm.message}", harm.advice)
            self._due.renew()


def _other_members(session: Session, group: str) -> list[Consequence]:
    """Return the harm to members with another client id than logctl's. Joining reports a group that cannot be read."""
    described = describe(Coordinators(session.cluster), {group: None}, session.deadline).groups.get(group)
    own = _OWN_CLIENT, session.connection_settings.client_id
    others = [member.sentence for member in (described.members if described else ()) if member.client_id not in own]
    if not others:
        return []
    message = (
        f"group {group} has members of another program ({join_names(dict.fromkeys(others))}), which would not get the "
        "records that are read here"
    )
    return [warning(_IN_USE, message, "read without a group, or with a group of your own", group=group, members=others)]
