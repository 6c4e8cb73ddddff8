"""Users that log in with a password (SCRAM). Passwords are asked for, and never shown."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from logctl.admin.access.user_listing import LISTED
from logctl.tui.control.actions import ONE, changes
from logctl.tui.data.collect import PolledSource
from logctl.tui.optional import OptionalView, optional_source
from logctl.tui.widgets.columns import TableColumn, all_listed

if TYPE_CHECKING:
    from logctl.admin.access.user_listing import ListedUser
    from logctl.admin.contexts.session import Session


def _read(session: Session) -> list[ListedUser]:
    from logctl.admin.access.user_listing import user_item
    from logctl.admin.access.users import list_users

    return [user_item(user) for user in list_users(session.cluster, session.deadline).users]


USERS: Final = optional_source("users", "DescribeUserScramCredentials", 10.0, _read)


class UsersView(OptionalView):
    name = "users"
    title = "Users"
    actions = (
        changes("users.create", "New user", ("user", "create"), key="n", takes=0),
        changes(
            "users.alter",
            "Change the password",
            ("user", "alter"),
            lambda items: {"name": items[0]["name"], "mechanism": items[0]["credentials"][0]["mechanism"]},
            "e",
            ONE,
        ),
        changes(
            "users.delete", "Delete", ("user", "delete"), lambda items: {"name": items[0]["name"]}, "ctrl+d", ONE
        ),
    )

    def sources(self) -> Sequence[PolledSource]:
        return (USERS,)

    def columns(self) -> Sequence[TableColumn]:
        return all_listed(LISTED.columns)

    def command(self) -> str:
        return "logctl user list"


VIEW = UsersView
