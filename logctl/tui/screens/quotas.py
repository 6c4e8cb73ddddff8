"""Quotas of users, client ids and addresses."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from logctl.tui.control.actions import ONE, changes
from logctl.tui.data.collect import Item
from logctl.tui.optional import OptionalView, optional_source

_ARGUMENTS: Final = {"user": "user", "client-id": "client", "ip": "ip"}
"""Part of an entity -> the argument that names it; that of the default ends in `_defaults`."""


QUOTAS: Final = optional_source("quotas", "DescribeClientQuotas", 10.0, "quota list")


def _whose(item: Item) -> dict[str, Any]:
    found: dict[str, Any] = {}
    for part in item["entity"]:
        argument = _ARGUMENTS[part["type"]]
        found |= {f"{argument}_defaults": True} if part["name"] is None else {argument: part["name"]}
    return found


def _edit(items: Sequence[Item]) -> Mapping[str, Any]:
    from logctl.admin.access.quotas import exact

    return {**_whose(items[0]), "limits": {name: str(exact(value)) for name, value in items[0]["limits"].items()}}


class QuotasView(OptionalView):
    name = "quotas"
    title = "Quotas"
    read = "quota list"
    source = QUOTAS
    actions = (
        changes(
            "quotas.new",
            "New quota",
            ("quota", "set"),
            lambda items: dict.fromkeys(("limits", "user", "client")),
            "n",
            takes=0,
        ),
        changes("quotas.set", "Edit", ("quota", "set"), _edit, "e", ONE),
        changes(
            "quotas.unset",
            "Remove",
            ("quota", "unset"),
            lambda items: {"limits": list(items[0]["limits"]), **_whose(items[0])},
            "ctrl+d",
            ONE,
        ),
    )


VIEW = QuotasView
