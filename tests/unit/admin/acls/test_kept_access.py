"""Access that stays despite a grant or a revocation, further ACLs of a listing, and subjects of certificates."""

import random

import pytest

from logctl.admin.acls import acls
from logctl.admin.acls.access_changes import AclTransition
from logctl.admin.acls.access_settings import AuthorizerSettings
from logctl.admin.acls.acls import EVERY, Grant, Revoke, further_acls_note
from logctl.admin.acls.explanations import AccessCase, explain
from logctl.admin.acls.kept_access import left_open, overruled, requested_transition
from logctl.admin.acls.overruling import overrulings, regranted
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


def changed(others, added=(), removed=(), **settings):
    return AclTransition([*others, *removed], list(added), list(removed), AuthorizerSettings(**settings))


DENIAL = READ._replace(permission="deny")
NO_LOOKUP = DENIAL._replace(operation="describe")


@pytest.mark.parametrize(
    ("transition", "expected"),
    [
        (changed([NO_LOOKUP], [READ]), [("User:a", "*", "read")]),
        (changed([DENIAL._replace(operation="write")], [READ]), []),
        (changed([READ._replace(operation="describe")], removed=[READ]), []),
        (changed([DENIAL], [READ], super_users=("User:a",)), []),
        (changed([DENIAL._replace(host="10.0.0.1")], [READ]), [("User:a", "10.0.0.1", "read")]),
        (changed([DENIAL._replace(host="10.0.0.1")], [READ._replace(host="10.0.0.2")]), []),
        (changed([DENIAL._replace(host="no-address")], [READ]), []),
        (changed([DENIAL], [READ._replace(host="no-address")]), []),
        (changed([DENIAL], [READ._replace(principal="User:*")]), [("User:a", "*", "read")]),
        (changed([DENIAL._replace(resource_name="stock")], [PREFIX]), []),
        (changed([PREFIX._replace(permission="deny")], [PREFIX]), [("User:a", "*", "read")]),
        (changed([], [READ, DENIAL]), [("User:a", "*", "read")]),
        (changed([], [PREFIX, DENIAL]), []),
        (changed([PREFIX], [READ._replace(operation="all")], [READ]), []),
        (changed([], [READ._replace(operation="all")], [READ]), []),
    ],
)
def test_an_acl_overrules_only_the_requests_that_it_shares_with_a_change(transition, expected):
    assert [(*entry.overlap[:2], *entry.operations) for entry in overrulings(transition)] == expected


def test_an_acl_does_not_grant_itself_again():
    assert list(regranted([READ], [READ], [])) == []
    assert list(regranted([READ], [PREFIX], [])) == [(READ, PREFIX)]


@pytest.mark.parametrize(
    ("denial", "granted", "is_explained"),
    [(NO_LOOKUP, "read", True), (NO_LOOKUP, "describe", False), (DENIAL, "read", False)],
)
def test_a_denied_lookup_is_explained_where_it_stops_another_operation(denial, granted, is_explained):
    [withheld] = overruled(changed([denial], [READ._replace(operation=granted)]))
    assert ("describe first" in withheld.message) == is_explained


def test_access_that_stays_for_one_host_names_the_host():
    [kept] = overruled(changed([PREFIX._replace(host="10.0.0.1")], removed=[READ]))
    assert "from 10.0.0.1 stays" in kept.message


def test_warnings_beyond_the_limit_are_summed_up():
    users = [READ._replace(principal=f"User:{name}") for name in "abc"]
    first, rest = overruled(changed([DENIAL._replace(principal="User:*")], users), limit=1)
    assert (first.kind, rest.fields["principals"]) == ("access-withheld", ["User:b", "User:c"])


@pytest.mark.parametrize(("principal", "kinds"), [("User:*", ["super-users-exempt"]), ("User:a", [])])
def test_only_a_denial_of_everyone_notes_that_super_users_keep_access(principal, kinds):
    found = overruled(changed([], [DENIAL._replace(principal=principal)], super_users=("User:root",)))
    assert [entry.kind for entry in found] == kinds


@pytest.mark.parametrize(
    ("transition", "command"),
    [
        (
            changed([READ], removed=[READ._replace(operation="all")], allow_without_acl=True),
            f"{DENY} all --topic shop.orders",
        ),
        (changed([READ._replace(operation="all")], removed=[PREFIX]), f"{DENY} read --topic shop.orders"),
        (
            changed([PREFIX], [READ._replace(operation="describe")], [READ._replace(operation="all")]),
            f"{DENY} read --topic shop.orders",
        ),
    ],
)
def test_the_advised_denial_neither_opens_a_topic_nor_ends_wanted_access(transition, command):
    [kept] = overruled(transition)
    assert kept.advice.endswith(f": logctl acl {command}")


@pytest.mark.parametrize("removed", [DENIAL, READ._replace(operation="cluster-action")])
def test_the_end_of_an_acl_that_allowed_nothing_is_no_revocation_that_failed(removed):
    assert list(left_open(changed([], removed=[removed], allow_without_acl=True))) == []
