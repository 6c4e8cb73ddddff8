"""Why a principal may do something, or not: the ACL that decides, those it shadows, and what would turn the answer.

The decision is that of logctl nodes (`security/acl_index.py`), on the ACLs that any cluster lists. Settings of the
brokers count too: `super.users` and `allow.everyone.if.no.acl.found`. Apache Kafka does not show their values. Where
the answer depends on the second one, or on a host that was not named, it is neither yes nor no.

The answer holds for a real client, which cannot read or write where `describe` is denied.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.acls.access_settings import ALLOW_WITHOUT_ACL, SUPER_USERS
from logctl.admin.acls.access_settings import AuthorizerSettings as AuthorizerSettings
from logctl.admin.acls.listing import ANSWERS
from logctl.admin.acls.rules import (
    ANYONE,
    ANYWHERE,
    CLUSTER_NAME,
    NEEDS_DESCRIBE,
    OPERATIONS,
    Filter,
    Rule,
    check_literal,
    code_of,
    entry_of,
    word_of,
)
from logctl.client.admin.acls import needs_parsing
from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.security.acl import need_of
from logctl.security.acl_index import AclIndex, AclQuestion
from logctl.wire.access_control import AccessControlEntry, AclOperation, AclPermission, AclResource
from logctl.wire.addresses import includes, java_spelling

_NO_CLIENT: Final = "no client"
_API_KEYS: Final = {("create", "topic"): 19, ("delete", "topic"): 20}
"""Requests for which a right on the cluster can stand in for the right on the resource."""
_CLOSED_CLUSTER: Final = Rule(ANYONE, ANYWHERE, "cluster", CLUSTER_NAME, "literal", "all", "deny")
_ARGUMENTS: Final = {
    "topic": "topic",
    "group": "group",
    "transactional-id": "transactional_id",
    "delegation-token": "delegation_token",
    "user": "user_principal",
}


class AccessCase(NamedTuple):
    """One question: may `principal` do this? An empty `host` means from anywhere."""

    principal: str
    host: str
    operation: str
    resource_type: str
    resource_name: str

    def __str__(self) -> str:
        on = "the cluster" if self.resource_type == "cluster" else f"{self.resource_type} {self.resource_name}"
        return f"{self.principal} {self.operation} on {on}" + (f" from {self.host}" if self.host else "")


class Explanation(NamedTuple):
    """The decision on one access case, with its reason. `allowed` is None when it depends on a setting or host that is
    not known. `rules`: the ACLs that apply, the one that decides first. `changes`: commands that turn the answer, all
    of them together. `acl_decides` is False where a cluster without ACLs decides, against all of `rules`."""

    case: AccessCase
    allowed: bool | None
    reason: str
    rules: tuple[Rule, ...]
    changes: tuple[str, ...]
    acl_decides: bool = True


def cases_of(
    principals: Sequence[str], hosts: Sequence[str], operations: Sequence[str], resources: Iterable[tuple[str, str]]
) -> list[AccessCase]:
    """Return a question for each operation on each resource. Raises UsageError."""
    principals, hosts = [name.strip() for name in principals], [java_spelling(name.strip()) for name in hosts]
    check_literal(principals, hosts)
    named = [(kind, name.strip()) for kind, name in resources]
    if len(principals) != 1 or len(hosts) > 1:
        raise UsageError(
            "access can be explained for exactly one principal and at most one host",
            "give --principal User:NAME once, and --host at most once",
        )
    if not named or not operations:
        raise UsageError(
            "explaining access requires an ACL operation and a resource",
            "add an ACL operation and a resource, for example --operation read --topic TOPIC",
        )
    host = "" if not hosts or hosts[0] == ANYWHERE else hosts[0]
    for kind, _ in named:
        for operation in operations:
            if operation not in OPERATIONS[kind]:
                raise UsageError(
                    f"the ACL operation '{operation}' does not apply to the resource type '{kind}'",
                    f"use one of these ACL operations: {', '.join(OPERATIONS[kind])}",
                )
    return [AccessCase(principals[0], host, operation, *resource) for resource in named for operation in operations]


def explain(rules: Iterable[Rule], case: AccessCase, settings: AuthorizerSettings) -> Explanation:
    """Return the brokers' decision for the case, with its reason. Nothing is sent."""
    rules = [rule for rule in rules if _concerns(rule, case)]
    answer = _explain_ranges(rules, case, settings)
    if (case.operation, case.resource_type) != ("delete", "topic"):
        return answer
    # DeleteTopics accepts a right on the cluster; DeleteRecords does not.
    records = _explain_ranges([*rules, _CLOSED_CLUSTER], case, settings)
    if records.allowed is answer.allowed:
        return answer
    reason = f"deleting its records needs the right on the topic itself, and is {ANSWERS[records.allowed]}"
    return answer._replace(reason=f"{answer.reason}; this holds only for deleting the topic: {reason}")


def with_doubt(answer: Explanation, doubt: str) -> Explanation:
    """Return the answer as unknown if there is a `doubt` that the ACLs decide."""
    if not doubt:
        return answer
    reason = f"{doubt}; by the ACLs alone, access is {ANSWERS[answer.allowed]}: {answer.reason}"
    return answer._replace(allowed=None, reason=reason, changes=() if answer.allowed else answer.changes)


def _explain_ranges(rules: Sequence[Rule], case: AccessCase, settings: AuthorizerSettings) -> Explanation:
    """Return the answer with ranges matched as the brokers match them."""
    parsed = _explain_hosts(rules, case, settings)
    if settings.parses_hosts:
        return parsed
    # An ACL that matches no client still counts as an ACL of its resource.
    as_text = [rule._replace(host=_NO_CLIENT) if needs_parsing(rule.host) else rule for rule in rules]
    compared = _explain_hosts(as_text, case, settings)
    unmatched = ", ".join(f"'{rule}'" for rule in parsed.rules if needs_parsing(rule.host))
    if not unmatched:
        return compared
    if settings.parses_hosts is False:
        reason = f"{compared.reason}; no effect, because the brokers compare an ACL's host as text: {unmatched}"
        return compared._replace(reason=reason)
    if compared.allowed == parsed.allowed:
        return parsed
    reason = f"access depends on whether the brokers match the host of {unmatched}; {Command('acl explain')} asks them"
    return Explanation(case, None, reason, parsed.rules, ())


def _explain_hosts(rules: Sequence[Rule], case: AccessCase, settings: AuthorizerSettings) -> Explanation:
    """Return the answer for all hosts that the case covers."""
    general = _explain_request(rules, case, settings)
    hosts = {rule.host for rule in rules if rule.principal in (case.principal, ANYONE)} - {ANYWHERE, _NO_CLIENT}
    narrower = [case._replace(host=host) for host in sorted(hosts) if not case.host or includes(case.host, host)]
    by_host = [_explain_request(rules, narrow, settings) for narrow in narrower]
    exceptions = [answer for answer in by_host if answer.allowed != general.allowed]
    if not exceptions:
        return general
    listed = ", ".join(f"{ANSWERS[answer.allowed]} from {answer.case.host}" for answer in exceptions)
    applying = dict.fromkeys(rule for answer in (*exceptions, general) for rule in answer.rules)
    reason = f"access depends on the client's host: {listed}, otherwise {ANSWERS[general.allowed]}"
    return Explanation(case, None, reason, tuple(applying), ())


def _concerns(rule: Rule, case: AccessCase) -> bool:
    resources = (case.resource_type, case.resource_name), ("cluster", CLUSTER_NAME)
    return Filter(resources=resources, pattern_type="match").matches(rule)


def _explain_request(rules: Sequence[Rule], case: AccessCase, settings: AuthorizerSettings) -> Explanation:
    """Return the answer for one host. A right on the cluster is enough for some requests, whatever the resource's ACLs
    say."""
    own = _explain_right(rules, case, settings)
    if case.operation in NEEDS_DESCRIBE.get(case.resource_type, ()):
        return _with_lookup(own, _explain_right(rules, case._replace(operation="describe"), settings))
    for alternative in _alternatives(case):
        wider = _explain_right(rules, alternative, settings)
        if wider.allowed and own.allowed:
            return own._replace(rules=own.rules + wider.rules, changes=own.changes + wider.changes)
        if wider.allowed or (wider.allowed is None and own.allowed is False):
            reason = (
                f"the ACL operation '{alternative.operation}' on the cluster resource is sufficient for "
                f"'{case.operation}' on {case.resource_type} {case.resource_name}; "
                f"result of the check on the cluster resource: {wider.reason}"
            )
            changes = wider.changes if wider.allowed else own.changes
            return Explanation(case, wider.allowed, reason, wider.rules + own.rules, changes, bool(wider.rules))
    return own


def _with_lookup(own: Explanation, lookup: Explanation) -> Explanation:
    """Return the answer for a client that needs `describe` first. Allowing the operation implies `describe`, so only a
    deny ACL can stop the lookup."""
    denials = tuple(rule for rule in lookup.rules if rule.permission == "deny" and rule not in own.rules)
    if not denials:
        return own
    target = "the topic's partitions" if own.case.resource_type == "topic" else "the coordinator"
    reason = f"clients need describe to find {target}, and the ACL '{denials[0]}' denies that"
    lifts = tuple(acl_command("revoke", rule) for rule in denials)
    if own.allowed:
        return Explanation(own.case, False, f"{own.reason}, but {reason}", denials + own.rules, lifts)
    rules = own.rules + denials
    return own._replace(reason=f"{own.reason}; also, {reason}", rules=rules, changes=own.changes + lifts)


def _alternatives(case: AccessCase) -> Iterator[AccessCase]:
    api_key = _API_KEYS.get((case.operation, case.resource_type))
    for [(operation, resource)] in () if api_key is None else need_of(api_key).any_of:
        if resource is AclResource.CLUSTER:
            yield AccessCase(case.principal, case.host, word_of("operation", operation), "cluster", CLUSTER_NAME)


def _explain_right(rules: Sequence[Rule], case: AccessCase, settings: AuthorizerSettings) -> Explanation:
    by_entry = {entry_of(rule): rule for rule in rules}
    question = AclQuestion(
        case.principal,
        case.host,
        AclOperation(code_of("operation", case.operation)),
        AclResource(code_of("resource type", case.resource_type)),
        case.resource_name,
    )
    index = AclIndex(
        by_entry, super_users=settings.super_users or (), allow_without_acl=settings.allow_without_acl is True
    )
    decision = index.decide(*question)
    applying = sorted(index.applying(question), key=lambda entry: entry != decision.entry)
    deciding = tuple(by_entry[entry] for entry in applying)
    allowed: bool | None = decision.allowed
    reason = decision.cause
    if decision.entry is not None:
        reason = "an ACL allows the operation" if allowed else "an ACL denies the operation"
    if settings.allow_without_acl is None and not index.covers(question.resource, question.name) and not allowed:
        allowed, reason = None, f"the resource has no ACL, so access depends on the broker setting {ALLOW_WITHOUT_ACL}"
    elif allowed is False and settings.super_users is None:
        reason += f", unless the principal is listed in the broker setting {SUPER_USERS}, which logctl cannot read"
    if case.principal in (settings.super_users or ()):
        return Explanation(case, True, reason, (), ())
    return Explanation(case, allowed, reason, deciding, tuple(_changes(by_entry, question, case, allowed)))


def _changes(
    by_entry: dict[AccessControlEntry, Rule], question: AclQuestion, case: AccessCase, allowed: bool | None
) -> Iterator[str]:
    """Yield the fewest ACL commands that reverse the decision. Access that several ACLs or a wider ACL allow is
    reversed by a deny ACL."""
    applying = list(AclIndex(by_entry).applying(question))
    own = Rule(case.principal, case.host or ANYWHERE, *case[3:5], "literal", case.operation, "allow")
    if allowed and case.operation not in OPERATIONS[case.resource_type]:
        # Only `all` gives or denies this right, so revoking it is the smaller change.
        yield from (acl_command("revoke", by_entry[entry]) for entry in applying)
        if not applying:
            yield acl_command("grant", own._replace(operation="all", permission="deny"))
        return
    if allowed:
        only = by_entry[applying[0]] if len(applying) == 1 else None
        if only == own and AclIndex(entry for entry in by_entry if entry != applying[0]).covers(*question[3:]):
            yield acl_command("revoke", own)
        else:
            yield acl_command("grant", own._replace(permission="deny"))
        return
    denying = [entry for entry in applying if entry.permission_type == AclPermission.DENY]
    for entry in denying:
        yield acl_command("revoke", by_entry[entry])
    if len(denying) == len(applying):
        yield acl_command("grant", own)


def acl_command(verb: str, rule: Rule, operations: Sequence[str] = (), *, with_host: bool = False) -> str:
    """Return the shell's line that grants or revokes this ACL, or the same ACL for each of `operations`. `with_host`:
    name the host `*` too, without which a revocation takes the ACLs of all hosts."""
    from logctl.admin.changes.registry import find

    return find("acl", verb).advised(acl_arguments(rule, operations, with_host=with_host)).line


def acl_arguments(rule: Rule, operations: Sequence[str] = (), *, with_host: bool = False) -> dict[str, Any]:
    """Return the arguments of that command by name."""
    deny = "deny_" if rule.permission == "deny" else ""
    arguments: dict[str, Any] = {f"{deny}principal": [rule.principal], "operation": [*operations] or [rule.operation]}
    if with_host or rule.host != ANYWHERE:
        arguments[f"{deny}host"] = [rule.host]
    if rule.resource_type == "cluster":
        assert rule.resource_name == CLUSTER_NAME
        arguments["cluster"] = True
    else:
        arguments[_ARGUMENTS[rule.resource_type]] = [rule.resource_name]
    if rule.pattern_type != "literal":
        arguments["pattern"] = rule.pattern_type
    return arguments
