"""The access that stays as it was despite a grant or a revocation, and the commands that change that access."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from logctl.admin.acls.access_changes import AclTransition
from logctl.admin.acls.access_settings import ALLOW_WITHOUT_ACL, AuthorizerSettings
from logctl.admin.acls.explanations import acl_command
from logctl.admin.acls.rules import OPERATIONS, Rule, rule_from
from logctl.admin.changes.consequence import Consequence, note, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.listings.wording import counted, join_names
from logctl.common.system import shell_words

ROWS_SHOWN: Final = 8


class _KeptAccess(NamedTuple):
    """One operation of the `requested` ACL, and the ACL that decides that operation against the request."""

    requested: Rule
    operation: str
    deciding: Rule


def planned_rules(plan: Plan, action: str) -> list[Rule]:
    return [rule_from(fields) for step in plan.steps if step.action == action for fields in step.arguments["rules"]]


def requested_transition(plan: Plan, present: Iterable[Rule], settings: AuthorizerSettings) -> AclTransition:
    """Return the transition that adds and removes every requested ACL, also those that need no step. The result is the
    same whether `present` was read before or after the change."""
    granted, revoked = (
        [*planned_rules(plan, f"acl.{verb}"), *map(rule_from, plan.aims.get("acl", {}).get(verb, ()))]
        for verb in ("grant", "revoke")
    )
    return AclTransition(sorted({*present, *revoked}.difference(granted)), granted, revoked, settings)


def overruled(transition: AclTransition, limit: int = ROWS_SHOWN) -> Iterator[Consequence]:
    """Yield the changed ACLs whose purpose another ACL, or super.users, defeats."""
    added, super_users = set(transition.added), transition.settings.super_users or ()
    kept: dict[tuple[str, str, bool], list[_KeptAccess]] = {}
    is_restricted: dict[str, bool] = {}
    for rule in (*transition.added, *transition.removed):
        should_allow = (rule.permission == "allow") == (rule in added)
        if rule.principal in super_users:
            is_restricted[rule.principal] = is_restricted.get(rule.principal) or not should_allow
            continue
        hosts = [rule.host] if rule in added else transition.hosts_within(rule)
        for access in _decisions(transition, rule, hosts):
            is_replacement = access.deciding in added and rule not in added
            if (access.deciding.permission == "allow") != should_allow and not is_replacement:
                kept.setdefault((rule.principal, rule.resource, should_allow), []).append(access)
    for principal in sorted(is_restricted):
        message = f"{principal} is a super user, to whom ACLs do not apply"
        if is_restricted[principal]:
            advice = "to end the access, remove the user from super.users and restart the nodes"
            yield warning("super-user", message, advice, principal=principal)
        else:
            yield note("super-user", message, principal=principal)
    groups = list(kept.values())
    yield from map(_kept_warning, groups[:limit])
    if rest := list(dict.fromkeys(str(access.requested) for group in groups[limit:] for access in group)):
        yield warning("more-acls-overruled", f"other ACLs overrule {counted(len(rest), 'more change')}", acls=rest)


def _decisions(transition: AclTransition, rule: Rule, hosts: Sequence[str]) -> Iterator[_KeptAccess]:
    for operation in OPERATIONS.get(rule.resource_type, ()) if rule.operation == "all" else (rule.operation,):
        for host in hosts:
            if deciding := transition.deciding_after(rule._replace(operation=operation, host=host)):
                yield _KeptAccess(rule, operation, deciding)


def _kept_warning(group: Sequence[_KeptAccess]) -> Consequence:
    """Return the warning for one principal and resource."""
    first = group[0].requested
    deciding = list(dict.fromkeys(access.deciding for access in group))
    operations = list(dict.fromkeys(access.operation for access in group))
    names = "all" if len(operations) == len(OPERATIONS[first.resource_type]) > 1 else ", ".join(operations)
    if deciding[0].permission == "allow":
        kind, state, advice = "access-kept", "allowed", _ending_advice(group)
    else:
        kind, state = "access-withheld", "denied"
        advice = f"to lift the denial: {shell_words.chain([acl_command('revoke', rule) for rule in deciding])}"
    message = f"{first.principal}: {names} on {first.resource} stays {state} (by: {join_names(deciding, 1)})"
    requested = dict.fromkeys(str(access.requested) for access in group)
    return warning(kind, message, advice, acls=list(requested), decided_by=str(deciding[0]))


def _ending_advice(group: Sequence[_KeptAccess]) -> str:
    """Return the commands that end the access. An ACL that allows more than was to be revoked stays, and a deny ACL
    overrides it. An operation that a remaining right implies gets no command, since that right needs the operation."""
    commands: dict[tuple[str, Rule], list[str]] = {}
    for requested, operation, deciding in group:
        if deciding.operation not in (operation, "all"):
            continue
        is_named = (deciding.principal, deciding.resource_name) == (requested.principal, requested.resource_name)
        if is_named and requested.operation in (deciding.operation, "all") and requested.host in (deciding.host, "*"):
            verb, rule = "revoke", deciding
        else:
            pattern_type = deciding.pattern_type if is_named else requested.pattern_type
            verb, rule = "grant", requested._replace(permission="deny", pattern_type=pattern_type)
        commands.setdefault((verb, rule._replace(operation="")), []).append(rule.operation)
    lines = [
        acl_command(verb, rule, ["all"] if verb == "grant" and "all" in operations else [*dict.fromkeys(operations)])
        for (verb, rule), operations in commands.items()
    ]
    return f"to end the access: {shell_words.chain(lines)}" if lines else ""


def left_open(transition: AclTransition) -> Iterator[Consequence]:
    """Yield that the principals of a revocation keep their access to the resources that have no ACL."""
    revoked = [rule for rule in transition.removed if rule.permission == "allow" and transition.may_be_open_after(rule)]
    if revoked:
        resources, principals = (
            sorted({rule.resource for rule in revoked}),
            sorted({rule.principal for rule in revoked}),
        )
        condition = "if" if transition.settings.allow_without_acl is None else "because"
        message = (
            f"{join_names(principals)} {'keeps' if len(principals) == 1 else 'keep'} access to {join_names(resources)} "
            f"without an ACL, {condition} {ALLOW_WITHOUT_ACL}=true"
        )
        advice = "to close a resource, give its intended clients their ACLs with `logctl acl grant`"
        yield warning("access-open", message, advice, resources=resources, principals=principals)
