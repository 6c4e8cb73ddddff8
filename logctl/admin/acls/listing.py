"""Access rules as front ends list them."""

from __future__ import annotations

from collections.abc import Mapping
from operator import itemgetter
from typing import TYPE_CHECKING, Annotated, Any, TypedDict

from logctl.admin.listings.columns import USEFUL, Column, plain
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.text import neutral

if TYPE_CHECKING:
    from logctl.admin.acls.explanations import Explanation
    from logctl.admin.acls.rules import Rule

ANSWERS = {True: "allowed", False: "denied", None: "unknown"}


class ListedAcl(TypedDict):
    name: Annotated[str, "the ACL as one line of text"]
    principal: Annotated[str, "the principal that the ACL applies to, e.g. 'User:alice'; 'User:*' is everyone"]
    host: Annotated[str, "the client address that the ACL applies to; '*' is any host"]
    resource_type: Annotated[str, "resource type: topic, group, cluster, transactional-id, delegation-token or user"]
    resource_name: Annotated[str, "the resource's name, or a name prefix in a prefixed ACL; '*' is any name"]
    pattern_type: Annotated[str, "how the ACL matches resource names: literal or prefixed"]
    operation: Annotated[str, "the ACL's operation: all, read, write, create, delete, alter, describe, ..."]
    permission: Annotated[str, "the ACL's permission type: allow or deny"]


def _name_cell(acl: Mapping[str, Any]) -> str:
    """Return 'shop.*' for a prefix, because a narrow table leaves out the pattern type."""
    return f"{acl['resource_name']}{'*' if acl['pattern_type'] == 'prefixed' else ''}"


LISTED = Listing(
    "acls",
    ListedAcl,
    (
        plain("PRINCIPAL", "principal"),
        plain("HOST", "host", spare=USEFUL),
        plain("RESOURCE-TYPE", "resource_type"),
        Column("RESOURCE-NAME", _name_cell, value=itemgetter("resource_name")),
        plain("PATTERN-TYPE", "pattern_type", spare=USEFUL),
        plain("OPERATION", "operation"),
        plain("PERMISSION", "permission"),
    ),
    also=OfCluster,
)


class AppliedAcl(ListedAcl):
    role: Annotated[str, "'decides' for the ACL that decides access; 'shadowed' for every other matching ACL"]


class ExplainedAccess(TypedDict):
    name: Annotated[str, "the principal, operation and resource that were checked"]
    allowed: Annotated[bool | None, "whether access is allowed; null: depends on client host or broker settings"]
    reason: str
    acls: Annotated[list[AppliedAcl], "the ACLs that match the request, with the deciding ACL first"]
    changes: Annotated[list[str], "ACL commands that together would turn allowed access into denied, or the reverse"]


def _answer(item: Mapping[str, Any]) -> str:
    answer = ANSWERS[item["allowed"]]
    aim = "deny" if item["allowed"] else "allow"
    ways = "".join(f"  to {aim} access: {neutral(command)}\n" for command in item["changes"])
    return f"{neutral(item['name'])}: {answer} ({neutral(item['reason'])})\n{ways}"


def explained_lines(item: ExplainedAccess) -> list[str]:
    """Format an explanation as lines of text, with the ACLs in words."""
    return [*_answer(item).splitlines(), *(f"  {acl['role']}: {neutral(acl['name'])}" for acl in item["acls"]), ""]


EXPLAINED = Listing(
    "explanations",
    ExplainedAccess,
    (plain("ROLE", "role"), *LISTED.columns),
    Nested("acls", "ACCESS", _answer, (plain("ALLOWED", "allowed"), plain("REASON", "reason", prose=True))),
    OfCluster,
)


def explained_item(explanation: Explanation) -> ExplainedAccess:
    return {
        "name": str(explanation.case),
        "allowed": explanation.allowed,
        "reason": explanation.reason,
        "acls": [
            {"role": "decides" if explanation.acl_decides and not place else "shadowed", **acl_item(rule)}
            for place, rule in enumerate(explanation.rules)
        ],
        "changes": list(explanation.changes),
    }


def acl_item(rule: Rule) -> ListedAcl:
    return {
        "name": str(rule),
        "principal": rule.principal,
        "host": rule.host,
        "resource_type": rule.resource_type,
        "resource_name": rule.resource_name,
        "pattern_type": rule.pattern_type,
        "operation": rule.operation,
        "permission": rule.permission,
    }
