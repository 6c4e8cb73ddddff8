"""What the arguments of ACL commands and changes mean: principals, resources and filters."""

from __future__ import annotations

from collections.abc import Sequence

from logctl.admin.acls.acls import Grant, RevokeRules
from logctl.admin.acls.name_mismatch import refuse_certain
from logctl.admin.acls.rules import (
    CLUSTER_NAME,
    Filter,
    PrincipalsAndHosts,
    Rule,
    check_literal,
    check_principal,
    word_from,
)
from logctl.admin.acls.unmatchable import acl_mismatches
from logctl.common.errors import UsageError
from logctl.wire.addresses import java_spelling

Names = Sequence[str]


def principals_of(principal: Names, deny_principal: Names, host: Names, deny_host: Names) -> PrincipalsAndHosts:
    """Return the principals and hosts that rules are for, spelt as brokers compare them. Raises UsageError for none,
    for patterns, for host names and for a host without a principal of its permission."""
    principals = [tuple(name.strip() for name in names) for names in (principal, deny_principal)]
    hosts = [tuple(java_spelling(name.strip()) for name in names) for names in (host, deny_host)]
    parties = PrincipalsAndHosts(*principals, *hosts)
    check_literal(parties.allowed + parties.denied, parties.allowed_hosts + parties.denied_hosts)
    if parties.allowed_hosts and not parties.allowed:
        hint = "to deny only from that host, use --deny-host" if parties.denied else "add --principal User:NAME"
        raise UsageError(
            "--host restricts the ACLs that allow, but no --principal to allow was named",
            f"{hint}; to allow every user, write --principal 'User:*'",
        )
    if parties.denied_hosts and not parties.denied:
        hint = "to allow only from that host, use --host" if parties.allowed else "add --deny-principal User:NAME"
        raise UsageError(
            "--deny-host restricts the ACLs that deny, but no --deny-principal was named",
            f"{hint}; to deny every user, write --deny-principal 'User:*'",
        )
    if not list(parties.each()):
        raise UsageError("no principal was named", "add --principal User:NAME; 'User:*' matches every user")
    return parties


def resources_of(
    topic: Names = (),
    group: Names = (),
    cluster: bool = False,
    transactional_id: Names = (),
    delegation_token: Names = (),
    user_principal: Names = (),
) -> list[tuple[str, str]]:
    """Return the named resources as pairs of type and name."""
    named = {
        "topic": topic,
        "group": group,
        "cluster": [CLUSTER_NAME] if cluster else [],
        "transactional-id": transactional_id,
        "delegation-token": delegation_token,
        "user": user_principal,
    }
    return [(kind, name) for kind, names in named.items() for name in names]


def filter_of(
    principals: Names = (),
    hosts: Names = (),
    operations: Names = (),
    resources: Sequence[tuple[str, str]] = (),
    pattern: str = "any",
    permission: str | None = None,
) -> Filter:
    """Build the ACL filter that the arguments describe. Raises UsageError."""
    for principal in principals:
        check_principal(principal)
    return Filter(
        tuple(principals),
        tuple(hosts),
        tuple(resources),
        word_from("pattern type", pattern),
        tuple(operation for operation in operations_of(operations) if operation != "any"),
        word_from("permission", permission or "any"),
    )


def operations_of(operations: Names) -> list[str]:
    """Return the ACL operations in logctl's spelling. A value may list several, with commas. Raises UsageError."""
    return [word_from("operation", operation) for listed in operations for operation in listed.split(",")]


def grant_of(rules: Sequence[Rule]) -> Grant:
    """Return the grant of a command. Raises UsageError for an ACL that can never match."""
    refuse_certain(mismatch for rule in rules for mismatch in acl_mismatches(rule))
    return Grant(tuple(rules))


def preset_of(rules: Sequence[Rule], remove: bool) -> Grant | RevokeRules:
    """Grant the rules of a preset, or revoke them."""
    return RevokeRules(tuple(rules)) if remove else grant_of(rules)
