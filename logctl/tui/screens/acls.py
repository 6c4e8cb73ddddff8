"""ACLs: principals, operations, resources and hosts."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final, cast

from logctl.admin.acls.listing import LISTED, explained_item, explained_lines
from logctl.common.system import shell_words
from logctl.tui.control.actions import ONE, SOME, Action, Dashboard, changes
from logctl.tui.data.collect import Item
from logctl.tui.optional import OptionalView, optional_source
from logctl.tui.view import Detail, Page
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import Line, wrapped

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp

_ARGUMENTS: Final = {
    "topic": "topic",
    "group": "group",
    "transactional-id": "transactional_id",
    "delegation-token": "delegation_token",
    "user": "user_principal",
}
"""Type of a resource -> the argument of `acl grant` that names it."""


ACLS: Final = optional_source("ACLs", "DescribeAcls", 10.0, "acl list")
ACCESS_PAGES: Final = (Page("ACLs", "acls"), Page("Users", "users"))


def _like(items: Sequence[Item]) -> dict[str, Any]:
    """Return the arguments that grant the same again, for the operator to edit."""
    item = items[0]
    deny = "deny_" if item["permission"] == "deny" else ""
    arguments: dict[str, Any] = {f"{deny}principal": [item["principal"]]}
    if item["host"] != "*":
        arguments[f"{deny}host"] = [item["host"]]
    arguments["operation"] = [item["operation"]]
    if item["resource_type"] == "cluster":
        arguments["cluster"] = True
    else:
        arguments[_ARGUMENTS[item["resource_type"]]] = [item["resource_name"]]
    return arguments | ({"pattern": "prefixed"} if item["pattern_type"] == "prefixed" else {})


def _revoke(dashboard: Dashboard, items: Sequence[Item]) -> None:
    """Preview the revocation of exactly the chosen ACLs. One command would select all combinations of their parts."""
    from logctl.admin.acls.acls import RevokeRules
    from logctl.admin.acls.explanations import acl_command
    from logctl.admin.acls.rules import Rule
    from logctl.admin.runner import Origin, plan_or_continue

    rules = tuple(Rule(*(item[field] for field in Rule._fields)) for item in items)
    commands = [acl_command("revoke", rule, with_host=True) for rule in rules]
    command = shell_words.chain(commands)
    cast("DashboardApp", dashboard).jobs.start(
        "acl revoke", command, lambda session: plan_or_continue(session, RevokeRules(rules), Origin(command))
    )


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
        Action("acls.explain", "Explain", _explain, "enter", ONE),
        Action("acls.revoke", "Revoke", _revoke, "ctrl+d", SOME, ("acl", "revoke")),
        changes("acls.grant-like", "New ACL from this row", ("acl", "grant"), _like, "K", ONE),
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
