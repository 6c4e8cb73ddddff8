"""Random ACLs that overlap in many ways, and a reader of the changes of access in a plan's consequences."""

from __future__ import annotations

import random
from ipaddress import ip_address, ip_network

from logctl.admin.acls.rules import CLUSTER_NAME, OPERATIONS, Rule

HOSTS = ("*", "*", "*", "*", "127.0.0.1", "127.0.0.2", "127.0.0.0/30", "127.0.0.0/8", "127.0.0.1/32", "10.0.0.0/8")
ADDRESSES = ("127.0.0.1", "127.0.0.2", "127.0.0.9")
NAMES = ("pay", "payments", "payments.eu", "payroll", "orders", "other")
_PATTERNS = (
    *((name, "literal") for name in ("pay", "payments", "orders", "*")),
    *((name, "prefixed") for name in ("p", "pay", "payments", "ord")),
)


def random_rule(chance: random.Random, principals) -> Rule:
    kind = chance.choice(("topic",) * 5 + ("group", "cluster"))
    name, pattern = (CLUSTER_NAME, "literal") if kind == "cluster" else chance.choice(_PATTERNS)
    operation = chance.choice((*OPERATIONS[kind], "all", "all", OPERATIONS[kind][0]))
    principal, permission = chance.choice((*principals, "User:*")), chance.choice(("allow", "allow", "deny"))
    return Rule(principal, chance.choice(HOSTS), kind, name, pattern, operation, permission)


def stated(changes, principal: str, address: str, kind: str, name: str, is_open: bool) -> list[str]:
    """Return the operations that the `changes` of a consequence state for one client and resource, sorted."""

    def has_address(host):
        return host == "*" or ip_address(address) in ip_network(host)

    def has_name(resource):
        return name.startswith(resource["name"]) if resource["is_prefix"] else name == resource["name"]

    return sorted(
        operation
        for change in changes
        if change["resource_type"] == kind
        and change["if_allow_without_acl"] in (None, is_open)
        and change["principal"] in (principal, "User:*")
        and principal not in change["except_principals"]
        and has_address(change["host"])
        and not any(map(has_address, change["except_hosts"]))
        and has_name(change["resource"])
        and not any(map(has_name, change["except_resources"]))
        for operation in change["operations"]
    )
