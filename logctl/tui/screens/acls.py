"""ACLs: principals, operations, resources and hosts."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from logctl.admin.acls.listing import LISTED, explained_item, explained_lines
from logctl.admin.changes.registry import find
from logctl.common.errors import UsageError
from logctl.tui.control.actions import ONE, SOME, Action, Dashboard, changes
from logctl.tui.data.collect import Item
from logctl.tui.optional import OptionalView, optional_source
from logctl.tui.view import Detail, Page
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import Line, wrapped

_ARGUMENTS: Final = {
    "topic": "topic",
    "group": "group",
    "transactional-id": "transactional_id",
    "delegation-token": "delegation_token",
    "user": "user_principal",
}
"""Type of a resource -> the argument of `acl grant` and `acl revoke` that names it."""


ACLS: Final = optional_source("ACLs", "DescribeAcls", 10.0, "acl list")
ACCESS_PAGES: Final = (Page("ACLs", "acls"), Page("Users", "users"))


def _described(items: Sequence[Item]) -> dict[str, Any]:
    """What the ACLs say, as arguments that several of them can share."""
    found: dict[str, Any] = {}
    for item in items:
        deny = "deny_" if item["permission"] == "deny" else ""
        _add(found, f"{deny}principal", item["principal"])
        _add(found, f"{deny}host", item["host"])
        _add(found, "operation", item["operation"])
        if item["resource_type"] == "cluster":
            found["cluster"] = True
        else:
            _add(found, _ARGUMENTS[item["resource_type"]], item["resource_name"])
    return found


def _add(arguments: dict[str, Any], name: str, value: str) -> None:
    values = arguments.setdefault(name, [])
    if value not in values:
        values.append(value)


def _like(items: Sequence[Item]) -> dict[str, Any]:
    """Arguments that grant the same again, for the operator to edit."""
    arguments = _described(items[:1])
    anywhere = {name: value for name, value in arguments.items() if name.endswith("host") and value == ["*"]}
    pattern = {"pattern": "prefixed"} if items[0]["pattern_type"] == "prefixed" else {}
    return {name: value for name, value in arguments.items() if name not in anywhere} | pattern


def _revoke(dashboard: Dashboard, items: Sequence[Item]) -> None:
    """Revoke exactly the chosen ACLs. Raises UsageError where the arguments would mean others too."""
    from logctl.admin.acls.acls import Revoke
    from logctl.admin.acls.rules import Rule

    patterns = {item["pattern_type"] for item in items}
    arguments = _described(items) | {"pattern": patterns.pop() if len(patterns) == 1 else "any"}
    change = find("acl", "revoke")
    operation = change.operation(arguments)
    assert isinstance(operation, Revoke)
    chosen = {item["name"] for item in items}
    for item in dashboard.store.items(ACLS.name):
        rule = Rule(*(item[field] for field in Rule._fields))
        if item["name"] not in chosen and operation.wanted.matches(rule):
            raise UsageError(
                f"the marked ACLs cannot be revoked together: that would also revoke the unmarked ACL '{rule}'",
                "revoke the ACLs one at a time",
            )
    dashboard.change(change, arguments)


def _explain(dashboard: Dashboard, items: Sequence[Item]) -> None:
    """Show whether the ACL's principal may do what it speaks of, from the ACLs on the screen."""
    from logctl.admin.acls.explanations import AccessCase, AuthorizerSettings, explain
    from logctl.admin.acls.rules import ANYWHERE, OPERATIONS, Rule

    rules = [Rule(*(item[field] for field in Rule._fields)) for item in dashboard.store.items(ACLS.name)]
    [chosen] = items
    kind, host = chosen["resource_type"], chosen["host"]
    operations = OPERATIONS[kind] if chosen["operation"] == "all" else (chosen["operation"],)
    lines: list[str] = []
    for operation in operations:
        where = "" if host == ANYWHERE else host
        case = AccessCase(chosen["principal"], where, operation, kind, chosen["resource_name"])
        lines += explained_lines(explained_item(explain(rules, case, AuthorizerSettings(None, None, None))))
    dashboard.show("Access", [*lines, "Only ACLs are considered here, and no roles or IAM policies."])


def rights_of(principal: str, acls: Sequence[Item], width: int) -> list[Line]:
    """A line for each resource on which the principal, or everyone, is allowed or denied operations; denials first."""
    from logctl.admin.acls.rules import ANYONE, ANYWHERE, Rule

    operations: dict[tuple[bool, str, str], list[str]] = {}
    for item in acls:
        if item["principal"] in (principal, ANYONE):
            rule = Rule(*(item[field] for field in Rule._fields))
            remark = "" if rule.host == ANYWHERE else f" from {rule.host}"
            remark += "" if rule.principal == principal else f" (as {ANYONE})"
            operations.setdefault((rule.permission == "allow", rule.resource, remark), []).append(rule.operation)
    lines: list[Line] = [
        [
            ("allow  ", GOOD) if allows else ("deny   ", ALERT),
            (f"{', '.join(names)} on {resource}", ""),
            (remark, MUTED),
        ]
        for (allows, resource, remark), names in sorted(operations.items())
    ]
    return [piece for line in lines for piece in wrapped(line, width, len("allow  "))]


class AclsView(OptionalView):
    name = "acls"
    title = "ACLs"
    read = "acl list"
    source = ACLS
    actions = (
        changes(
            "acls.grant",
            "Grant",
            ("acl", "grant"),
            lambda items: dict.fromkeys(("principal", "operation", "topic", "group")),
            "n",
            takes=0,
        ),
        changes("acls.grant-like", "New ACL from this row", ("acl", "grant"), _like, "K", ONE),
        Action("acls.explain", "Explain", _explain, "enter", ONE),
        Action("acls.revoke", "Revoke", _revoke, "ctrl+d", SOME, ("acl", "revoke")),
        changes(
            "acls.consumer",
            "Grant consumer ACLs",
            ("acl", "preset consumer"),
            lambda items: dict.fromkeys(("principal", "topic", "group")),
            takes=0,
        ),
        changes(
            "acls.producer",
            "Grant producer ACLs",
            ("acl", "preset producer"),
            lambda items: dict.fromkeys(("principal", "topic")),
            takes=0,
        ),
        changes(
            "acls.streams",
            "Grant Kafka Streams ACLs",
            ("acl", "preset streams"),
            lambda items: dict.fromkeys(("application", "principal", "input_topic", "output_topic", "exactly_once")),
            takes=0,
        ),
    )

    def columns(self) -> Sequence[TableColumn]:
        return all_listed(LISTED.columns, {"PERMISSION": lambda item: WARNING if item["permission"] == "deny" else ""})

    def pages(self) -> Sequence[Page]:
        return ACCESS_PAGES

    def detail(self, item: Item, width: int) -> Detail:
        return Detail(f"ACLs of {item['principal']}", rights_of(item["principal"], self.items(), width))

    def notice(self) -> str:
        return self.store.fact(ACLS.name, "lacking") or "there are no ACLs; press n to grant a user access"


VIEW = AclsView
