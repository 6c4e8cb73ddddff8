"""The ACLs that apply to a topic: by its name, by a prefix of its name, and by the wildcard."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from logctl.admin.acls.listing import LISTED
from logctl.admin.acls.rules import Filter, Rule
from logctl.admin.changes.registry import find
from logctl.admin.listings.columns import Column
from logctl.client.names import check_name
from logctl.tui.control.actions import NOTHING, Action, Dashboard
from logctl.tui.data.collect import Item, PolledSource
from logctl.tui.data.store import ReadingStore
from logctl.tui.optional import OptionalView
from logctl.tui.screens.acls import ACLS, AclsView
from logctl.tui.screens.topic_page import TopicPage, summary_source
from logctl.tui.view import Detail
from logctl.tui.widgets.columns import MUTED, WARNING, TableColumn, listed
from logctl.tui.widgets.styled import Line, labelled

_SHARED_ACTIONS: Final = ("acls.explain", "acls.revoke")


def _scope(item: Item) -> str:
    if item["pattern_type"] == "prefixed":
        return f"topics with name prefix {item['resource_name']}"
    return "all topics" if item["resource_name"] == "*" else "this topic"


def _permission_style(item: Item) -> str:
    return WARNING if item["permission"] == "deny" else ""


def _grant(dashboard: Dashboard, items: Sequence[Item]) -> None:
    dashboard.change(find("acl", "grant"), {"principal": None, "operation": None, "topic": [dashboard.view.argument]})


class TopicAclsView(TopicPage, OptionalView):
    name = "topic-acls"
    title = "ACLs of topic"
    needs = "topic"
    read = "acl list"
    actions = (
        Action("topic-acls.grant", "Grant", _grant, "n", NOTHING, ("acl", "grant")),
        *(action for action in AclsView.actions if action.name in _SHARED_ACTIONS),
    )

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        super().__init__(store, argument)
        check_name(argument)
        self.topic = argument
        self._filter = Filter(resources=(("topic", argument),), pattern_type="match")

    def arguments(self) -> Mapping[str, Any]:
        return {"topic": [self.argument], "pattern": "match"}

    def sources(self) -> Sequence[PolledSource]:
        return (ACLS, summary_source(self.argument))

    def items(self) -> Sequence[Item]:
        """Denials first, since they override every grant."""
        rules = ((item, Rule(*(item[field] for field in Rule._fields))) for item in super().items())
        applying = [item for item, rule in rules if self._filter.matches(rule)]
        return sorted(applying, key=lambda item: (item["permission"] != "deny", item["principal"]))

    def columns(self) -> Sequence[TableColumn]:
        of_acl = {column.title: column for column in LISTED.columns}
        return [
            listed(of_acl["PRINCIPAL"]),
            listed(of_acl["PERMISSION"], _permission_style),
            listed(of_acl["OPERATION"]),
            listed(Column("APPLIES-TO", _scope))._replace(least=26),
            listed(of_acl["HOST"]),
        ]

    def detail(self, item: Item, width: int) -> Detail | None:
        is_shared = item["pattern_type"] == "prefixed" or item["resource_name"] == "*"
        note = [(" share this ACL; revoking it affects them all", MUTED)] if is_shared else []
        fields: list[tuple[str, str | Line]] = [
            (item["permission"], [(item["operation"], _permission_style(item))]),
            ("on", [(_scope(item), ""), *note]),
            ("from", "any host" if item["host"] == "*" else item["host"]),
        ]
        return Detail(item["principal"], labelled(fields, width))

    def notice(self) -> str:
        return self.store.fact(ACLS.name, "lacking") or f"no ACL applies to topic {self.argument}"


VIEW = TopicAclsView
