"""Users that log in with a password (SCRAM). Passwords are asked for, and never shown."""

from __future__ import annotations

from typing import Final

from logctl.tui.control.actions import ONE, changes
from logctl.tui.optional import OptionalView, optional_source

USERS: Final = optional_source("users", "DescribeUserScramCredentials", 10.0, "user list")


class UsersView(OptionalView):
    name = "users"
    title = "Users"
    read = "user list"
    source = USERS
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
        changes("users.delete", "Delete", ("user", "delete"), lambda items: {"name": items[0]["name"]}, "ctrl+d", ONE),
    )


VIEW = UsersView
