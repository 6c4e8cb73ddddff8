"""The access that stays as it was despite a grant or a revocation, and the commands that change that access."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Final

from logctl.admin.acls.access_changes import AclTransition
from logctl.admin.acls.access_settings import ALLOW_WITHOUT_ACL, AuthorizerSettings
from logctl.admin.acls.explanations import acl_command
from logctl.admin.acls.overruling import Overruling, overrulings
from logctl.admin.acls.rules import ANYONE, ANYWHERE, CLUSTER_NAME, NEEDS_DESCRIBE, OPERATIONS, Rule, rule_from
from logctl.admin.changes.consequence import Consequence, note, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.listings.wording import counted, join_names
from logctl.common.advice import Command
from logctl.common.system import shell_words

ACLS_OVERLAP: Final = "acls-overlap"
"""Other ACLs or settings decide an access, and the plan still reaches its aim."""
ACCESS_MAYBE_OPEN: Final = "access-maybe-open"
OPERATOR_LOCKED_OUT: Final = "operator-locked-out"
ROWS_SHOWN: Final = 8
_IMPLIED: Final = frozenset(("describe", "describe-configs"))
_COMMANDS_SHOWN: Final = 8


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


def overruled(transition: AclTransition, limit: int = ROWS_SHOWN, *, removes: bool = True) -> Iterator[Consequence]:
    """Yield the access that other ACLs, or super.users, keep as it was: a warning for each principal and resource, the
    unmet aims first. `removes` is false if none of the ACLs to be revoked exists."""
    yield from _super_users(transition)
    kept: dict[tuple[str, ...], list[Overruling]] = {}
    for entry in overrulings(transition):
        kept.setdefault((entry.overlap.principal, *entry.requested[2:5], entry.deciding.permission), []).append(entry)
    ended = {rule[:5] for rule in transition.removed if rule.operation not in _IMPLIED}
    added = set(transition.added)

    def is_intended(group: Sequence[Overruling]) -> bool:
        return all(
            _only_implies(entry, ended) or ((removes or entry.requested in added) and _is_exception(entry))
            for entry in group
        )

    groups = sorted(kept.values(), key=is_intended)
    for group in groups[:limit]:
        stays = _kept_warning(group, transition)
        yield stays._replace(kind=ACLS_OVERLAP) if is_intended(group) else stays
    if rest := [entry for group in groups[limit:] for entry in group]:
        acls = [*map(str, dict.fromkeys(entry.requested for entry in rest))]
        principals = list(dict.fromkeys(entry.overlap.principal for entry in rest))
        message = f"other ACLs overrule {counted(len(acls), 'more change')}, for {join_names(principals)}"
        advice = f"{Command('acl explain')} gives the commands for each principal and resource"
        yield warning("more-acls-overruled", message, advice, acls=acls, principals=principals)


def _only_implies(entry: Overruling, ended: Collection[tuple[str, ...]]) -> bool:
    """Return whether only `describe` stays, because another right needs it. `ended`: the first fields of the revoked
    ACLs that name other operations; if `describe` alone is revoked, it is meant to end."""
    is_implied = _IMPLIED.issuperset(entry.operations) and entry.deciding.operation not in (*_IMPLIED, "all")
    return is_implied and entry.requested[:5] in ended


def _is_exception(entry: Overruling) -> bool:
    """Return whether the deciding ACL is an exception to the request, and not its defeat: it is for fewer principals,
    hosts, resources or operations."""
    requested, deciding, overlap, _ = entry
    if overlap[:5] != requested[:5]:
        return True
    is_wider_allowance = deciding.permission == "allow" and deciding[:5] != requested[:5]
    return requested.operation == "all" != deciding.operation and not is_wider_allowance


def _super_users(transition: AclTransition) -> Iterator[Consequence]:
    added, super_users = set(transition.added), transition.settings.super_users or ()
    rules = (*transition.added, *transition.removed)
    restricted = {rule.principal for rule in rules if (rule.permission == "deny") == (rule in added)}
    for principal in sorted({rule.principal for rule in rules}.intersection(super_users)):
        message = f"{principal} is a super user, to whom ACLs do not apply"
        if principal in restricted:
            advice = "to end the access, remove the user from super.users and restart the nodes"
            yield warning("super-user", message, advice, principal=principal)
        else:
            yield note("super-user", message, principal=principal)
    if ANYONE in restricted and (names := sorted(super_users)):
        yield note("super-users-exempt", f"super users keep all access: {join_names(names)}", principals=names)


def _kept_warning(group: Sequence[Overruling], transition: AclTransition) -> Consequence:
    """Return the warning for one principal and one requested resource."""
    first = group[0].overlap
    deciding = list(dict.fromkeys(entry.deciding for entry in group))
    operations = list(dict.fromkeys(operation for entry in group for operation in entry.operations))
    names = "all" if len(operations) == len(OPERATIONS[first.resource_type]) > 1 else ", ".join(operations)
    resources = join_names(dict.fromkeys(entry.overlap.resource for entry in group))
    hosts = dict.fromkeys(entry.overlap.host for entry in group)
    origin = "" if ANYWHERE in hosts else f" from {join_names(hosts)}"
    cause = join_names(deciding)
    if first.permission == "allow":
        kind, state, advice = "access-kept", "allowed", _ending_advice(group, transition)
    else:
        kind, state, advice = "access-withheld", "denied", _lifting_advice(deciding)
        if any(entry.deciding.operation == "describe" and entry.operations != ("describe",) for entry in group):
            cause += "; clients need describe first"
    message = f"{first.principal}: {names} on {resources}{origin} stays {state} (by: {cause})"
    requested = [*map(str, dict.fromkeys(entry.requested for entry in group))]
    texts = [*map(str, deciding)]
    return warning(kind, message, advice, acls=requested, decided_by=texts[0], overruled_by=texts)


def _lifting_advice(denials: Sequence[Rule]) -> str:
    shown = denials[:_COMMANDS_SHOWN]
    which = "the denial" if len(shown) == len(denials) else f"the first {len(shown)} of {len(denials):,} denials"
    return f"to lift {which}: {shell_words.chain([acl_command('revoke', rule) for rule in shown])}"


def _ending_advice(group: Sequence[Overruling], transition: AclTransition) -> str:
    """Return the commands that end the access. An ACL is revoked if it allows nothing but the requested access.
    Otherwise a deny ACL overrides it, and so it does if there are many ACLs, or if a resource without ACLs is open."""
    is_many = len({entry.deciding[:5] for entry in group}) > _COMMANDS_SHOWN
    may_revoke = not is_many and not transition.settings.allow_without_acl
    revoked = dict.fromkeys(entry.deciding for entry in group if may_revoke and _is_requested(entry))
    denied: dict[Rule, None] = {}
    for requested, deciding, overlap, operations in group:
        if deciding not in revoked:
            scope = requested._replace(principal=overlap.principal) if is_many else overlap
            # A denial of `all` would also defeat the ACLs that the change adds.
            names = operations if transition.added else (requested.operation,)
            denied.update({scope._replace(operation=name): None for name in names})
    aim = "to end the access"
    stopped = NEEDS_DESCRIBE.get(group[0].overlap.resource_type, ())
    if stopped and any(rule.operation == "describe" for rule in denied):
        aim += f", which also stops clients that {' or '.join(stopped)}"
    lines = [*_commands("revoke", revoked), *_commands("grant", map(_denial_of, denied))]
    return f"{aim}: {shell_words.chain(lines)}"


def _is_requested(entry: Overruling) -> bool:
    """Return whether the deciding ACL allows only what was to be revoked. A prefix counts as named by its text, since
    `--pattern prefixed` is easily forgotten."""
    requested, deciding, overlap, _ = entry
    return overlap[:4] == deciding[:4] and requested.operation in (deciding.operation, "all")


def _denial_of(rule: Rule) -> Rule:
    if rule.resource_type == "cluster":
        rule = rule._replace(resource_name=CLUSTER_NAME, pattern_type="literal")
    return rule._replace(permission="deny")


def _commands(verb: str, rules: Iterable[Rule]) -> list[str]:
    """Return one command for all ACLs that differ only in their operations."""
    operations: dict[Rule, list[str]] = {}
    for rule in dict.fromkeys(rules):
        operations.setdefault(rule._replace(operation=""), []).append(rule.operation)
    return [
        acl_command(verb, rule, ["all"] if verb == "grant" and "all" in names else names)
        for rule, names in operations.items()
    ]


def left_open(transition: AclTransition) -> Iterator[Consequence]:
    """Yield that the principals of a revocation keep their access to the resources that have no ACL."""
    revoked = [
        rule
        for rule in transition.removed
        if rule.permission == "allow"
        and rule.operation in ("all", *OPERATIONS.get(rule.resource_type, ()))
        and transition.may_be_open_after(rule)
    ]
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
        advice = f"to close a resource, give its intended clients their ACLs with {Command('acl grant')}"
        if len({rule[:5] for rule in revoked}) <= _COMMANDS_SHOWN:
            commands = shell_words.chain(_commands("grant", map(_denial_of, revoked)))
            advice = f"to end the access, also for all other users without an ACL: {commands}"
        entry = warning("access-open", message, advice, resources=resources, principals=principals)
        yield entry if transition.settings.allow_without_acl else entry._replace(kind=ACCESS_MAYBE_OPEN)
