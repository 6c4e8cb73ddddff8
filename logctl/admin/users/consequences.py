"""The ACLs, quotas and delegation tokens that outlast a deleted user or pass to a new user, and the ends of logins."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final, NamedTuple

from logctl.admin.acls.acls import list_rules
from logctl.admin.acls.explanations import acl_command
from logctl.admin.acls.kept_access import OPERATOR_LOCKED_OUT, planned_rules
from logctl.admin.acls.rules import Filter
from logctl.admin.changes.consequence import Consequence, Severity, note, unknown, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.registry import find
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.quotas.quotas import Quota, list_quotas, subject_arguments, subject_from
from logctl.admin.users.request import unless_absent
from logctl.client.admin.tokens import list_tokens
from logctl.common.advice import Command
from logctl.common.errors import LogctlError

_USERS_SHOWN: Final = 10


class _Belonging(NamedTuple):
    """An ACL, a quota or a token that names a principal, with the command that removes it."""

    noun: str
    name: str
    removal: str
    gives_access: bool


def user_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield what stays of each deleted user, what each new user inherits, and the end of the operator's own login."""
    changes = [change for change in plan.changes if change.resource.kind == "user"]
    deleted = [change.resource.name for change in changes if change.after is None]
    created = [change.resource.name for change in changes if change.before is None]
    for resource, before, after in changes:
        had_password = before is not None and any(before["mechanisms"].values())
        if had_password and f"User:{resource.name}" == session.cluster.client.principal:
            if after is None:
                message = f"you are logged in as user {resource.name}, and could not log in again"
                yield warning(OPERATOR_LOCKED_OUT, message, "log in as another administrator", user=resource.name)
                continue
            message = f"you are logged in as user {resource.name}: your next login may fail"
            if place := session.cluster.client.password_place:
                message += f" until you update the login in {place}"
            yield warning("own-login-changed", message, user=resource.name)
    if not deleted and not created:
        return
    doubts: dict[str, str] = {}
    belongings = _belongings(plan, session, {f"User:{name}" for name in (*deleted, *created)}, doubts)
    if plan.state_files:  # a new user is meant to get what the files declare
        for principal in belongings.keys() & {f"User:{name}" for name in created}:
            declared = plan.state_files.declared
            belongings[principal] = [
                own for own in belongings[principal] if (own.noun.lower(), own.name) not in declared
            ]
    named = [name for name in (*deleted, *created) if belongings.get(f"User:{name}")]
    limit, is_asked = plan.list_limit(_USERS_SHOWN), not (plan.undoes or plan.state_files)
    for name in named[:limit]:
        own = belongings[f"User:{name}"]
        if name in deleted and is_asked and (access := [entry for entry in own if entry.gives_access]):
            yield _kept_access(name, access)
        else:
            yield _of_user(name, own, is_deleted=name in deleted)
    if rest := named[limit:]:
        yield warning(
            "more-user-leftovers", f"ACLs, quotas or tokens also name the users {join_names(rest)}", users=rest
        )
    if deleted:
        message = (
            "logctl's nodes close the user's connections, and other brokers after connections.max.reauth.ms, if set"
        )
        yield note("connections-stay", message)
        yield from (
            unknown(f"{noun} of a deleted user stay, and cannot be listed: {why}") for noun, why in doubts.items()
        )


def token_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield whose access a new delegation token carries, and whose logins an expired token ends."""
    for step in plan.steps:
        if step.action == "token.create":
            owner = step.arguments["owner"] or session.cluster.client.principal
            message = f"the file {step.arguments['path']} allows a login with all access of {owner or 'your login'}"
            yield note("token-access", message, owner=owner)
        elif step.action == "token.expire":
            message = "clients that use the token cannot log in once it has expired; the owner's other logins stay"
            yield note("token-logins-end", message, token=step.arguments["token_id"])


def _kept_access(name: str, access: Sequence[_Belonging]) -> Consequence:
    acls, tokens = ([entry.name for entry in access if entry.noun == noun] for noun in ("ACL", "token"))
    effects = [f"the next user of that name would get {counted(len(acls), 'ACL')} ({join_names(acls, 2)})"] * bool(acls)
    effects += [f"{counted(len(tokens), 'delegation token')} would still log in"] * bool(tokens)
    advice = f"to remove that access too, run {Command(t'user delete {name} --revoke')}"
    message = f"the name {name} keeps its access: {', and '.join(effects)}"
    return warning("user-keeps-access", message, advice, user=name, acls=acls, tokens=tokens)


def _of_user(name: str, belongings: Sequence[_Belonging], *, is_deleted: bool) -> Consequence:
    names: dict[str, list[str]] = {"ACL": [], "quota": [], "token": []}
    for belonging in belongings:
        names[belonging.noun].append(belonging.name)
    amounts = " and ".join(counted(len(items), noun) for noun, items in names.items() if items)
    commands = list(dict.fromkeys(belonging.removal for belonging in belongings))
    fields = {"user": name, **{f"{noun.lower()}s": items for noun, items in names.items()}, "commands": commands}
    advice = f"to remove them: {'; '.join(commands)}"
    if not is_deleted:
        message = f"user {name} inherits {amounts} that the cluster already has for that name"
        advice = f"that is right after a mirror or a restore; if an earlier user left them, run: {'; '.join(commands)}"
        return Consequence("user-inherits", Severity.WARNING, message, fields, advice)
    message = f"user {name} leaves behind {amounts}, which the next user of that name gets"
    if names["token"]:
        message += "; a token logs in without the password"
    return Consequence("user-leftovers", Severity.WARNING, message, fields, advice)


def _belongings(
    plan: Plan, session: Session, principals: set[str], doubts: dict[str, str]
) -> dict[str, list[_Belonging]]:
    """Return what names each principal and is not removed by the plan. Adds the listings that fail to `doubts`."""

    def read[Item](noun: str, items: Callable[[], list[Item]]) -> list[Item]:
        try:
            return unless_absent(items)
        except LogctlError as error:
            doubts[noun] = error.kafka_name or error.message
            return []

    cluster, deadline = session.cluster, session.deadline
    belongings: dict[str, list[_Belonging]] = {}
    revoked = set(planned_rules(plan, "acl.revoke"))
    has_wanted_acls = bool(plan.state_files or planned_rules(plan, "acl.grant"))  # which a removal must spare
    for rule in read("ACLs", lambda: list_rules(cluster, Filter(), deadline)):
        if rule.principal in principals and rule not in revoked:
            argument = "deny_principal" if rule.permission == "deny" else "principal"
            whole_principal = find("acl", "revoke").advised({argument: [rule.principal]}).line
            removal = acl_command("revoke", rule, with_host=True) if has_wanted_acls else whole_principal
            acl = _Belonging("ACL", str(rule), removal, rule.permission == "allow")
            belongings.setdefault(rule.principal, []).append(acl)
    for quota in _remaining(plan, read("quotas", lambda: list_quotas(cluster, deadline))):
        user = dict(quota.subject.parts).get("user")
        if user is not None and f"User:{user}" in principals:
            limited = _Belonging("quota", str(quota.subject), _unset(quota), False)
            belongings.setdefault(f"User:{user}", []).append(limited)
    if not cluster.client.is_anonymous:  # brokers refuse token requests without a login
        expiries = (step.arguments for step in plan.steps if step.action == "token.expire")
        expired = {expiry["token_id"] for expiry in expiries if expiry["period_ms"] < 0}
        for token in read("delegation tokens", lambda: list(list_tokens(cluster, deadline).values())):
            if token.owner in principals and token.token_id not in expired:
                removal = Command(t"token expire {token.token_id}").line
                belongings.setdefault(token.owner, []).append(_Belonging("token", token.token_id, removal, True))
    return belongings


def _remaining(plan: Plan, quotas: Sequence[Quota]) -> Iterator[Quota]:
    """Yield the quotas without the limits that the plan removes."""
    removed = {
        (subject_from(step.arguments["entity"]), key)
        for step in plan.steps
        if step.action == "quota.change"
        for key, value in step.arguments["limits"].items()
        if value is None
    }
    for subject, limits in quotas:
        if kept := {key: value for key, value in limits.items() if (subject, key) not in removed}:
            yield Quota(subject, kept)


def _unset(quota: Quota) -> str:
    return find("quota", "unset").advised({"limits": list(quota.limits), **subject_arguments(quota.subject)}).line
