"""The temporary ACLs that deny other principals the right to write to a topic during its restore.

An ACL has no label. So each denial has a companion, the same ACL for a principal that does not exist and whose name
contains the denied principal. The companion is created first and deleted last.

Only principals that an ACL allows to write are denied. A topic without any ACL therefore gets none: with
allow.everyone.if.no.acl.found, its first ACL would shut out its consumers and the restore too.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from logctl.admin.acls.rules import ANYONE, ANYWHERE, Filter, Rule, entry_of, rule_of
from logctl.admin.listings.wording import join_names
from logctl.client.admin.acls import create_acls, delete_acls, describe_acls
from logctl.client.admin.cluster import cluster_operations, topic_operations
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError
from logctl.wire.access_control import ANY, AclOperation, AclPermission

_COMPANION: Final = "User:logctl-restore/"


def visible_rules(cluster: Cluster, deadline: Deadline, permission: int = ANY) -> list[Rule]:
    """Return the cluster's ACLs, or none if it has no authorizer or does not show them to this user."""
    acls = describe_acls(cluster, "ACLs", deadline, permission) if cluster.offers("DescribeAcls") else []
    return [] if isinstance(acls, LogctlError) else sorted(map(rule_of, acls))


def temporary_rules(rules: Collection[Rule]) -> list[Rule]:
    """Return the denials of restores among these ACLs, followed by their companions."""
    companions = [
        rule
        for rule in rules
        if rule.principal.startswith(_COMPANION) and rule == _denial(rule.resource_name, rule.principal)
    ]
    denials = (_denial(rule.resource_name, rule.principal.removeprefix(_COMPANION)) for rule in companions)
    return [*(rule for rule in denials if rule in rules), *companions]


def other_writers(rules: Collection[Rule], topic: str, own_principal: str) -> list[str]:
    """Return the users to deny. A denial of all users, or of a group, could also apply to the restore's own user."""
    writing = Filter(resources=(("topic", topic),), pattern_type="match", operations=("write", "all"))
    lasting = set(filter(writing.matches, rules)).difference(temporary_rules(rules))
    allowed = {rule.principal for rule in lasting if rule.permission == "allow"} - {own_principal, ANYONE}
    return sorted(name for name in allowed if name.startswith("User:") and _denial(topic, name) not in lasting)


def temporary_rules_of(cluster: Cluster, topic: str, deadline: Deadline) -> list[Rule]:
    """Return the temporary ACLs of a topic, as far as this user may see them."""
    rules = temporary_rules(visible_rules(cluster, deadline, AclPermission.DENY))
    return [rule for rule in rules if rule.resource_name == topic]


def deny_only(cluster: Cluster, topic: str, principals: Collection[str], deadline: Deadline) -> None:
    """Leave the topic with temporary denials of exactly these principals. Raises LogctlError."""
    present = temporary_rules_of(cluster, topic, deadline)
    wanted = [_denial(topic, prefix + name) for prefix in (_COMPANION, "") for name in principals]
    for change, verb, rules in (
        (delete_acls, "delete", [rule for rule in present if rule not in wanted]),
        (create_acls, "create", [rule for rule in wanted if rule not in present]),
    ):
        subjects = {entry_of(rule): f"cannot {verb} the temporary ACLs of topic {topic}" for rule in rules}
        for error in filter(None, change(cluster, subjects, deadline)):
            raise error


def check_may_lift(cluster: Cluster, topic: str, deadline: Deadline) -> None:
    """Raise AccessDenied if an unfinished restore has left temporary ACLs that this user cannot remove. A user who may
    not see ACLs notices them by the lack of the right to write to the topic."""
    if has_cluster_right(cluster, AclOperation.ALTER, deadline):
        return
    ask = "ask a user with `alter` on the cluster to run"
    if principals := [rule.principal for rule in temporary_rules_of(cluster, topic, deadline)]:
        from logctl.admin.changes.registry import find

        denials = {"topic": [topic], "deny_principal": principals, "deny_host": [ANYWHERE], "operation": ["write"]}
        raise AccessDenied(
            f"you may not remove the temporary ACLs of an unfinished restore, which deny {join_names(principals, 10)} "
            f"to write to topic {topic}",
            f"{ask} {find('acl', 'revoke').advised(denials)}, and then repeat your command",
        )
    if has_cluster_right(cluster, AclOperation.DESCRIBE, deadline):
        return
    if not _includes(topic_operations(cluster, [topic], deadline).get(topic, -1), AclOperation.WRITE):
        raise AccessDenied(
            f"you may not write to topic {topic}, probably because of the temporary ACLs of an unfinished restore, "
            "which you may neither see nor remove",
            f"{ask} your command, or the {Command('acl revoke')} that {Command('cluster health')} shows to that user",
        )


def has_cluster_right(cluster: Cluster, operation: int, deadline: Deadline) -> bool:
    """Return whether the user has this right on the cluster, or the cluster does not report rights."""
    return _includes(cluster_operations(cluster, deadline), operation)


def _includes(operations: int, operation: int) -> bool:
    return operations < 0 or bool(operations & 1 << operation)


def _denial(topic: str, principal: str) -> Rule:
    return Rule(principal, ANYWHERE, "topic", topic, "literal", "write", "deny")
