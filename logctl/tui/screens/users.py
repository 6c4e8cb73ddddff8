"""Users that log in with a password (SCRAM). Passwords are asked for, and never shown."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.tui.control.actions import ONE, changes
from logctl.tui.data.collect import Item, PolledSource
from logctl.tui.optional import OptionalView, optional_source
from logctl.tui.screens.acls import ACCESS_PAGES, ACLS, rights_of
from logctl.tui.screens.quotas import QUOTAS, limits_of
from logctl.tui.view import Detail, Page
from logctl.tui.widgets.columns import MUTED
from logctl.tui.widgets.styled import Line, wrapped

USERS: Final = optional_source("users", "DescribeUserScramCredentials", 10.0, "user list")


def _principal(item: Item) -> str:
    return f"User:{item['name']}"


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
        changes(
            "users.grant",
            "Grant access",
            ("acl", "grant"),
            lambda items: {"principal": [_principal(item) for item in items]},
            "A",
        ),
        changes("users.quota", "Set a quota", ("quota", "set"), lambda items: {"user": items[0]["name"]}, "L", ONE),
    )

    def pages(self) -> Sequence[Page]:
        return ACCESS_PAGES

    def detail_sources(self, item: Item) -> Sequence[PolledSource]:
        return ACLS, QUOTAS

    def detail(self, item: Item, width: int) -> Detail:
        lines = rights_of(_principal(item), self.store.items(ACLS.name), width) or wrapped(self._without_acls(), width)
        for quota in self.store.items(QUOTAS.name):
            if {"type": "user", "name": item["name"]} in quota["entity"]:
                clients = [part["name"] or "<default>" for part in quota["entity"] if part["type"] != "user"]
                scope = (f", for client id {clients[0]}" if clients else "", MUTED)
                lines += [[("quota  ", MUTED), (f"{name} ", ""), *value, scope] for name, value in limits_of(quota)]
        return Detail(_principal(item), lines)

    def _without_acls(self) -> Line:
        reading = self.store.reading(ACLS.name)
        if reading.value is None:
            return [("…" if reading.error is None else reading.error.message, MUTED)]
        return [(reading.value.facts.get("lacking") or "no ACL names this user; press A to grant access", MUTED)]

    def notice(self) -> str:
        return self.store.fact(USERS.name, "lacking") or "there are no users; press n to create a SCRAM user"


VIEW = UsersView
