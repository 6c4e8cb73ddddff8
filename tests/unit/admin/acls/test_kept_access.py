"""Access that stays despite a grant or a revocation, further ACLs of a listing, and subjects of certificates."""

import random

import pytest

from logctl.admin.acls import acls
from logctl.admin.acls.access_settings import AuthorizerSettings
from logctl.admin.acls.acls import EVERY, Grant, Revoke, further_acls_note
from logctl.admin.acls.explanations import AccessCase, explain
from logctl.admin.acls.kept_access import left_open, overruled, requested_transition
from logctl.admin.acls.rules import Filter, Rule
from logctl.admin.acls.unmatchable import acl_mismatches
from logctl.admin.changes.plan_files import plan_from
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.quotas.unmatchable import quota_mismatches
from logctl.security.distinguished_name import brokers_spelling

READ = Rule("User:a", "*", "topic", "shop.orders", "literal", "read", "allow")
PREFIX = READ._replace(resource_name="shop.", pattern_type="prefixed")
DENY = "grant --deny-principal User:a --operation"


def revoke(topic, *operations):
    return Revoke(Filter(("User:a",), (), (("topic", topic),), "literal", operations, "allow"))


def warnings(operation, rules):
    plan = operation.plan(Snapshot("c", states={EVERY: {"rules": [rule._asdict() for rule in rules]}}))
    return list(overruled(requested_transition(plan_from(plan.document(), "plan"), rules, AuthorizerSettings())))


@pytest.mark.parametrize(
    ("operation", "rules", "command"),
    [
        (revoke("shop.orders"), [PREFIX], f"{DENY} all --topic shop.orders"),
        (revoke("shop."), [PREFIX], "revoke --principal User:a --operation read --topic shop. --pattern prefixed"),
        (revoke("shop.orders", "write"), [READ._replace(operation="all")], f"{DENY} write --topic shop.orders"),
        (Revoke(Filter(("User:a",))), [READ._replace(principal="User:*")], f"{DENY} all --topic shop.orders"),
        (
            Grant((READ,)),
            [READ, READ._replace(permission="deny")],
            "revoke --deny-principal User:a --operation read --topic shop.orders",
        ),
    ],
)
def test_a_plan_without_steps_gives_the_command_for_what_remains(operation, rules, command):
    [kept] = warnings(operation, rules)
    assert kept.advice.endswith(f": logctl acl {command}")


def test_a_revocation_warns_exactly_if_the_access_stays():
    chance, operation = random.Random(1), revoke("shop.orders", "read")
    for _ in range(300):
        rules = {
            chance.choice([READ, PREFIX, READ._replace(resource_name="*"), READ._replace(resource_name="x")])._replace(
                principal=chance.choice(["User:a", "User:b", "User:*"]),
                host=chance.choice(["*", "10.0.0.1"]),
                operation=chance.choice(["read", "write", "all"]),
                permission=chance.choice(["allow", "allow", "deny"]),
            )
            for _ in range(4)
        }
        left = [rule for rule in rules if not operation.wanted.matches(rule)]
        decision = explain(left, AccessCase("User:a", "", "read", "topic", "shop.orders"), AuthorizerSettings())
        assert bool(warnings(operation, rules)) == (decision.allowed is not False), rules


@pytest.mark.parametrize(("is_open", "conditions"), [(True, ["because"]), (None, ["if"]), (False, [])])
def test_a_user_keeps_access_to_an_open_resource_whose_last_acl_is_revoked(is_open, conditions):
    plan = revoke("shop.orders").plan(Snapshot("c", states={EVERY: {"rules": [READ._asdict()]}}))
    transition = requested_transition(plan, [READ], AuthorizerSettings(allow_without_acl=is_open))
    assert [entry.message for entry in left_open(transition)] == [
        f"User:a keeps access to topic shop.orders without an ACL, {condition} allow.everyone.if.no.acl.found=true"
        for condition in conditions
    ]


def test_a_listing_names_the_options_that_show_further_acls():
    wanted = Filter(("User:a",), resources=(("topic", "shop.orders"),))
    assert further_acls_note(wanted, [READ]) == ""
    assert further_acls_note(wanted, [READ, PREFIX]).endswith("prefix shop.); to list all, add --pattern match")
    assert further_acls_note(wanted, [READ._replace(principal="User:*")]).endswith("add --principal 'User:*'")


@pytest.mark.parametrize(
    "printed",
    [
        'CN=app, OU=eng, O="Shop, Inc"',
        'subject=O = "Shop, Inc", OU = eng, CN = app',
        'O="Shop, Inc", OU=eng, CN=app',
        "/O=Shop, Inc/OU=eng/CN=app",
    ],
)
def test_a_subject_as_tools_print_it_gets_the_spelling_of_brokers(printed):
    [of_acl] = acl_mismatches(READ._replace(principal=f"User:{printed}"))
    [of_quota] = quota_mismatches([("user", printed)])
    assert of_acl.hint == r"write 'User:CN=app,OU=eng,O=Shop\, Inc'"
    assert of_quota.hint == r"write 'CN=app,OU=eng,O=Shop\, Inc'"


@pytest.mark.parametrize("name", ["alice", "", "a=b, x=y", "O=Shop,CN=my app", r"CN=a\, b,O=c", "cn=app,o=shop"])
def test_other_names_keep_their_spelling(name):
    assert brokers_spelling(name) == name


@pytest.mark.parametrize(
    ("name", "rules", "principals"),
    [
        ("shop.orders", [PREFIX], {"User:a"}),
        ("mail", [PREFIX], set()),
        ("*", [PREFIX], {"User:a"}),
        ("shop.orders", [READ._replace(resource_type="group")], set()),
        ("shop.orders", [READ, PREFIX._replace(principal="User:*")], {"User:*"}),
    ],
)
def test_a_revocation_without_principals_concerns_all_who_have_an_acl_on_the_name(name, rules, principals):
    assert acls._principals_on([("topic", name, "literal")], rules) == principals
