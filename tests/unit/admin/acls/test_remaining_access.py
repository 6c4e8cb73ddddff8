"""Warnings of remaining access and `acl explain`, held against the engine's authorizer on random ACLs."""

import random
from itertools import product

import pytest
from support.shared.remaining_access import advised

from logctl.admin.acls.access_settings import AuthorizerSettings
from logctl.admin.acls.acls import EVERY, Grant, Revoke
from logctl.admin.acls.explanations import AccessCase, explain
from logctl.admin.acls.kept_access import left_open, overruled, planned_rules, requested_transition
from logctl.admin.acls.rules import OPERATIONS, Filter, Rule, code_of, entry_of
from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import Snapshot
from logctl.security.acl import AclOperation, AclResource
from logctl.security.acl_index import AclIndex

# Each value stands for the members that it has in a small universe; no ACL names the last member of a `*`.
PRINCIPALS = {"User:a": ["User:a"], "User:b": ["User:b"], "User:*": ["User:a", "User:b", "User:z"]}
HOSTS = {
    "10.0.0.1": ["10.0.0.1"],
    "10.0.0.0/8": ["10.0.0.1", "10.9.9.9"],
    "*": ["10.0.0.1", "10.9.9.9", "192.0.2.1"],
}
NAMES = {
    ("s", "literal"): ["s"],
    ("sc", "literal"): ["sc"],
    ("sc", "prefixed"): ["sc", "scz"],
    ("s", "prefixed"): ["s", "sc", "scz", "sz"],
    ("*", "literal"): ["s", "sc", "scz", "sz", "z"],
}
READ = Rule("User:a", "*", "topic", "s", "prefixed", "read", "allow")


def random_rule(chance, permissions=("allow", "allow", "deny")):
    return Rule(
        chance.choice([*PRINCIPALS]),
        chance.choice([*HOSTS, "*", "*"]),
        "topic",
        *chance.choice([*NAMES]),
        chance.choice(["read", "read", "write", "describe", "all"]),
        chance.choice(permissions),
    )


def requests_of(rule):
    operations = OPERATIONS["topic"] if rule.operation == "all" else [rule.operation]
    return product(PRINCIPALS[rule.principal], HOSTS[rule.host], operations, NAMES[rule[3:5]])


def authorizer(rules, is_open=False):
    index = AclIndex(map(entry_of, rules), allow_without_acl=is_open)
    return lambda principal, host, operation, name: (
        index.decide(principal, host, AclOperation(code_of("operation", operation)), AclResource.TOPIC, name).allowed
    )


def is_usable(allows, principal, host, operation, name):
    needed = (operation, "describe") if operation in ("read", "write") else (operation,)
    return all(allows(principal, host, each, name) for each in needed)


def carry_out(operation, rules, is_open=False):
    """Return the ACLs after the operation, and its warnings."""
    plan = operation.plan(Snapshot("c", states={EVERY: {"rules": [rule._asdict() for rule in sorted(rules)]}}))
    transition = requested_transition(plan, rules, AuthorizerSettings(allow_without_acl=is_open))
    after = {*rules, *planned_rules(plan, "acl.grant")}.difference(planned_rules(plan, "acl.revoke"))
    return after, [*overruled(transition, removes=bool(plan.steps)), *left_open(transition)]


def follow(advice, rules):
    for _, verb, *words in advised(advice):
        arguments = {}
        for option, value in zip(words[::2], words[1::2], strict=True):
            arguments.setdefault(option[2:].replace("-", "_"), []).append(value)
        arguments["pattern"] = arguments.get("pattern", ["literal"])[0]
        rules, _ = carry_out(find("acl", verb).operation(arguments), rules)
    return rules


def revocation(rule):
    hosts, operations = [() if word in ("*", "all") else (word,) for word in (rule.host, rule.operation)]
    return Revoke(Filter((rule.principal,), hosts, (rule[2:4],), rule.pattern_type, operations, rule.permission))


def cases(seed, permission, count=120):
    """Yield random ACLs and one ACL to change, which is among them in half of the cases."""
    chance = random.Random(seed)
    for _ in range(count):
        rule = random_rule(chance, [permission])
        yield {random_rule(chance) for _ in range(chance.randrange(6))} | set([rule][: chance.randrange(2)]), rule


@pytest.mark.parametrize("is_open", [False, True])
def test_a_revocation_warns_exactly_if_access_remains_and_its_advice_ends_the_access(is_open):
    for rules, rule in cases(1, "allow"):
        after, warnings = carry_out(revocation(rule), rules, is_open)
        allows = authorizer(after, is_open)
        assert bool(warnings) == any(allows(*request) for request in requests_of(rule)), (rule, rules)
        for entry in warnings:
            after = follow(entry.advice, after)
        allows = authorizer(after, is_open)
        assert not any(allows(*request) for request in requests_of(rule)), (rule, rules)


@pytest.mark.parametrize("permission", ["allow", "deny"])
def test_a_grant_or_a_lifted_denial_warns_exactly_if_a_denial_stops_a_client(permission):
    for rules, rule in cases(2, permission):
        after, warnings = carry_out(Grant((rule,)) if permission == "allow" else revocation(rule), rules)
        grant = rule._replace(permission="allow")
        allows = authorizer({*after, grant})
        assert bool(warnings) != all(is_usable(allows, *request) for request in requests_of(rule)), (rule, rules)
        for entry in warnings:
            after = follow(entry.advice, after)
        allows = authorizer({*after, grant})
        assert all(is_usable(allows, *request) for request in requests_of(rule)), (rule, rules)


def test_an_explanation_holds_for_a_client_and_its_commands_reverse_the_answer():
    for (rules, _), operation in product(cases(3, "allow"), ["read", "write"]):
        request = "User:a", "10.0.0.1", operation, "sc"
        answer = explain(rules, AccessCase(*request[:3], "topic", "sc"), AuthorizerSettings())
        assert answer.allowed == is_usable(authorizer(rules), *request), rules
        assert answer.allowed != is_usable(authorizer(follow(" && ".join(answer.changes), rules)), *request), rules


def test_the_grants_inside_a_revoked_prefix_are_named_and_revoked():
    inside = [READ._replace(resource_name="sc"), READ._replace(resource_name="sp", pattern_type="literal")]
    after, [kept] = carry_out(revocation(READ), {READ, *inside})
    assert kept.message.startswith("User:a: read on every topic beginning with sc, topic sp stays allowed")
    assert (kept.fields["overruled_by"], follow(kept.advice, after)) == ([*map(str, inside)], set())


def test_many_grants_inside_a_prefix_are_ended_by_one_denial():
    after, [kept] = carry_out(revocation(READ), {READ._replace(resource_name=f"s{number}") for number in range(20)})
    assert follow(kept.advice, after) - after == {READ._replace(permission="deny")}


@pytest.mark.parametrize(
    "wanted",
    [Filter(resources=(("topic", "s"),), pattern_type="prefixed"), Filter(("User:a",), operations=("read",))],
)
def test_a_filter_without_a_principal_or_a_resource_finds_the_remaining_access(wanted):
    _, [kept] = carry_out(Revoke(wanted), {READ._replace(resource_name="sc", operation="all")})
    assert kept.kind == "access-kept"


def test_an_exception_that_is_granted_with_its_rule_is_intended():
    assert carry_out(Grant((READ, READ._replace(resource_name="sc", permission="deny"))), set())[1] == []
