"""The changes of access that follow from changed ACLs, against the authorizer's decisions before and after."""

from __future__ import annotations

import itertools
import random

import pytest
from support.generators.acl_cases import ADDRESSES, NAMES, random_rule, stated

from logctl.admin.acls.access_changes import AclTransition
from logctl.admin.acls.access_settings import AuthorizerSettings
from logctl.admin.acls.consequences import _own_losses, access_rows, kept_by_cluster
from logctl.admin.acls.rules import CLUSTER_NAME, OPERATIONS, Rule, code_of, entry_of
from logctl.admin.changes.consequence import Severity
from logctl.security.acl_index import AclIndex

USERS = ("User:ann", "User:bob")
RESOURCES = (*(("topic", name) for name in NAMES), ("group", "payments"), ("group", "x"), ("cluster", CLUSTER_NAME))


def rule(text: str, host: str = "*") -> Rule:
    """'allow ann read pay*' on topics."""
    permission, user, operation, name = text.split()
    pattern = "prefixed" if name != "*" and name.endswith("*") else "literal"
    return Rule(f"User:{user}", host, "topic", name.rstrip("*") or "*", pattern, operation, permission)


def on_cluster(text: str, host: str = "*") -> Rule:
    """'allow ann all'"""
    return rule(f"{text} {CLUSTER_NAME}", host)._replace(resource_type="cluster")


def rows(present, added=(), removed=(), topics=None, **settings):
    transition = AclTransition(present, added, removed, AuthorizerSettings(**settings))
    return list(access_rows(transition.changes(), topics))


def allowed(index: AclIndex, principal: str, address: str, kind: str, name: str) -> set[str]:
    def decide(operation, kind, name):
        return index.decide(principal, address, code_of("operation", operation), code_of("resource type", kind), name)

    operations = {operation for operation in OPERATIONS[kind] if decide(operation, kind, name).allowed}
    if kind == "topic" and "delete" in operations:
        operations.add("delete-records")
    by_cluster = ("create", "delete") if kind == "topic" else ()
    return operations | {operation for operation in by_cluster if decide(operation, "cluster", CLUSTER_NAME).allowed}


@pytest.mark.parametrize("default", [False, True, None])
def test_each_changed_decision_is_stated_exactly_once(default):
    for seed in range(60):
        chance = random.Random(seed)
        present = list(dict.fromkeys(random_rule(chance, USERS) for _ in range(chance.choice((0, 2, 5, 15)))))
        added = [random_rule(chance, USERS) for _ in range(chance.randrange(4))]
        removed = [old for old in present if chance.random() < 0.3 and old not in added]
        after = {*present, *added} - {*removed}
        changes = {"access-gained": [], "access-lost": []}
        for row in rows(present, added, removed, allow_without_acl=default):
            changes["access-gained" if row.label == "Gains access" else "access-lost"] += row.fields["changes"]
        for is_open in (False, True) if default is None else (default,):
            indexes = [AclIndex(map(entry_of, rules), allow_without_acl=is_open) for rules in (present, after)]
            for principal, address, resource in itertools.product((*USERS, "User:eve"), ADDRESSES, RESOURCES):
                case = principal, address, *resource
                old, new = (allowed(index, *case) for index in indexes)
                assert stated(changes["access-gained"], *case, is_open) == sorted(new - old), (seed, case)
                assert stated(changes["access-lost"], *case, is_open) == sorted(old - new), (seed, case)


def test_a_loss_names_the_acl_that_allowed_the_access():
    lost, gained = rows([rule("allow * read pay*")], [rule("deny mallory read payments")])
    assert (
        lost.message == "User:mallory: read on topic payments (was allowed by: allow User:* read on topic prefix pay)"
    )
    assert (lost.severity, gained.message) == (Severity.NOTE, "nobody")


def test_a_prefix_names_its_exceptions_and_its_present_topics():
    topics = ["orders", "payments", "payroll"]
    _, gained = rows([rule("deny ann all payroll")], [rule("allow ann write pay*")], topics=topics)
    assert "beginning with pay except topic payroll [now payments]" in gained.message


def test_the_first_and_the_last_acl_of_an_open_cluster_are_warnings():
    only = rule("allow ann all orders")
    lost, _ = rows([], [only], allow_without_acl=True)
    _, gained = rows([only], removed=[only], allow_without_acl=True)
    for row in (lost, gained):
        assert (row.severity, row.fields["changes"][0]["except_principals"]) == (Severity.WARNING, ["User:ann"])
    assert {row.severity for row in rows([], [only])} == {Severity.NOTE}


def test_a_right_on_the_cluster_does_not_delete_records():
    present, deletion = [on_cluster("allow bob all"), rule("allow bob describe pay")], rule("allow bob delete pay")
    _, gained = rows(present, [deletion])
    lost, _ = rows([*present, deletion], removed=[deletion])
    for row in (gained, lost):
        assert row.message.startswith("User:bob: record deletion on topic pay")


@pytest.mark.parametrize("is_undone", [False, True])
def test_the_first_and_the_last_acl_of_the_cluster_are_the_reason_only_for_their_operations(is_undone):
    kept, old, new = rule("allow bob read pay"), [on_cluster("allow bob describe")], [rule("allow ann read pay")]
    old, new = (new, old) if is_undone else (old, new)
    reasons = {
        tuple(change["operations"]): (row.severity, "the cluster's" in row.message, change["by_cluster"])
        for row in rows([kept, *old], new, old, allow_without_acl=True)
        for change in row.fields["changes"]
        if change["resource_type"] == "topic"
    }
    assert reasons == {
        ("read", "describe"): (Severity.NOTE, False, False),
        ("create", "delete"): (Severity.WARNING, True, True),
    }


@pytest.mark.parametrize(
    ("present", "denial", "default", "deciding"),
    [
        ([], "deny bob delete pay", True, [None]),
        ([], "deny bob create pay", None, [None]),
        ([], "deny bob delete pay", False, []),
        ([], "deny bob read pay", True, []),
        ([on_cluster("allow ann all")], "deny bob all pay", True, []),
        ([on_cluster("allow ann all")], "deny * all pay", True, [str(on_cluster("allow ann all"))]),
        ([on_cluster("allow bob create")], "deny bob delete pay", False, []),
        ([on_cluster("allow * all"), on_cluster("deny bob all")], "deny bob delete pay", False, []),
        ([on_cluster("allow * all", "::1")], "deny bob delete pay", False, [str(on_cluster("allow * all", "::1"))]),
    ],
)
def test_a_denial_that_the_cluster_defeats_is_a_warning(present, denial, default, deciding):
    transition = AclTransition(present, [rule(denial)], [], AuthorizerSettings(allow_without_acl=default))
    kept = list(kept_by_cluster(transition, "User:root"))
    assert [(row.severity, row.fields["decided_by"]) for row in kept] == [(Severity.WARNING, acl) for acl in deciding]
    assert all("User:root --operation all --cluster" in row.advice for row in kept if not present)


def test_a_super_user_loses_nothing():
    lost, _ = rows([rule("allow * read *")], [rule("deny root read orders")], super_users=frozenset(["User:root"]))
    assert lost.fields["changes"] == []


@pytest.mark.parametrize(("host", "parses_hosts"), [("10.0.0.0/8", False), ("db1", True)])
def test_a_host_that_no_client_matches_gives_nothing_and_still_closes_the_topic(host, parses_hosts):
    lost, gained = rows([], [rule("allow ann read orders", host)], allow_without_acl=True, parses_hosts=parses_hosts)
    assert (lost.fields["changes"][0]["except_principals"], gained.fields["changes"]) == ([], [])


def test_many_rows_are_summed_up_and_stay_in_the_fields():
    _, *gained = rows([], [rule(f"allow u{number} read orders") for number in range(30)])
    assert (len(gained), sum(len(row.fields["changes"]) for row in gained)) == (9, 30)


def test_the_operators_own_loss_names_each_resource_once():
    own, settings = rule("allow ann all orders"), AuthorizerSettings(allow_without_acl=None)
    changes = AclTransition([own, rule("allow bob read orders")], [], [own], settings).changes()
    assert len(changes) > 1
    [loss] = _own_losses(changes, "User:ann", settings)
    assert loss.message == "you (User:ann) lose all operations but create, topic deletion on topic orders"
