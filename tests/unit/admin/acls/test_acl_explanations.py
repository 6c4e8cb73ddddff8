"""`acl explain`: the ACL that decides, what it shadows, and commands that turn the answer."""

from __future__ import annotations

import shlex

import pytest

from logctl.admin.acls.explanations import AccessCase, AuthorizerSettings, cases_of, explain
from logctl.admin.acls.listing import explained_item
from logctl.admin.acls.rules import Rule
from logctl.common.errors import UsageError

READ = AccessCase("User:ann", "", "read", "topic", "orders")


def rule(text: str, host: str = "*", principal: str = "User:ann") -> Rule:
    """'allow read orders-*'"""
    permission, operation, name = text.split()
    prefix = len(name) > 1 and name.endswith("*")
    return Rule(
        principal,
        host,
        "topic",
        name.rstrip("*") if prefix else name,
        "prefixed" if prefix else "literal",
        operation,
        permission,
    )


def carried_out(rules: list[Rule], commands: tuple[str, ...]) -> list[Rule]:
    """The ACLs after these commands."""
    for command in commands:
        _, _, verb, *words = shlex.split(command)
        given = dict(zip(words[::2], words[1::2], strict=True))
        denies = "--deny-principal" in given
        meant = Rule(
            given.get("--deny-principal") or given["--principal"],
            given.get("--deny-host") or given.get("--host") or "*",
            "topic",
            given["--topic"],
            given.get("--pattern", "literal"),
            given["--operation"],
            "deny" if denies else "allow",
        )
        rules = [*rules, meant] if verb == "grant" else [one for one in rules if one != meant]
    return rules


@pytest.mark.parametrize(
    ("acls", "allowed", "reason"),
    [
        ([], False, "no ACL matches this resource"),
        ([rule("allow read orders")], True, "an ACL allows the operation"),
        ([rule("allow read orders"), rule("allow all *")], True, "an ACL allows the operation"),
        ([rule("allow all *", principal="User:*")], True, "an ACL allows the operation"),
        ([rule("allow read orders"), rule("deny all ord*")], False, "an ACL denies the operation"),
        ([rule("deny read orders"), rule("deny all *", principal="User:*")], False, "an ACL denies the operation"),
        ([rule("allow write orders")], False, "no ACL for this resource allows the operation"),
    ],
)
def test_the_commands_turn_the_answer(acls: list[Rule], allowed: bool, reason: str) -> None:
    found = explain(acls, READ, AuthorizerSettings())
    assert (found.allowed, found.reason) == (allowed, reason)
    assert found.changes
    after = carried_out(acls, found.changes)
    for default in (True, False):
        assert explain(after, READ, AuthorizerSettings(allow_without_acl=default)).allowed is not allowed


def test_the_deciding_acl_comes_first() -> None:
    acls = [rule("allow all *"), rule("allow read orders"), rule("deny read ord*"), rule("allow write orders")]
    assert [str(one) for one in explain(acls, READ, AuthorizerSettings()).rules] == [
        "deny User:ann read on topic prefix ord",
        "allow User:ann read on topic orders",
        "allow User:ann all on topic *",
    ]


def test_settings_that_are_not_shown_leave_it_open() -> None:
    hidden = AuthorizerSettings(None, None)
    found = explain([], READ, hidden)
    assert found.allowed is None
    assert "depends on the broker setting allow.everyone.if.no.acl.found" in found.reason
    denial = explain([rule("deny all *")], READ, hidden).reason
    assert "unless the principal is listed in the broker setting super.users" in denial
    assert explain([rule("allow all *")], READ, hidden).allowed


def test_a_super_user_needs_no_acl() -> None:
    found = explain([rule("deny all *")], READ, AuthorizerSettings(frozenset({"User:ann"})))
    assert (found.allowed, found.rules, found.changes) == (True, (), ())


@pytest.mark.parametrize(("operation", "differs"), [("describe", True), ("delete", False)])
def test_a_right_on_the_cluster_deletes_a_topic_but_not_its_records(operation: str, differs: bool) -> None:
    rules = [rule("allow all kafka-cluster")._replace(resource_type="cluster"), rule(f"allow {operation} orders")]
    answer = explain(rules, READ._replace(operation="delete"), AuthorizerSettings())
    assert (answer.allowed, "records" in answer.reason, answer.reason.endswith("denied")) == (True, differs, differs)


def test_a_denial_that_an_open_cluster_defeats_does_not_decide() -> None:
    answer = explain(
        [rule("deny all *")], READ._replace(operation="create"), AuthorizerSettings(allow_without_acl=True)
    )
    assert (answer.allowed, [acl["role"] for acl in explained_item(answer)["acls"]]) == (True, ["shadowed"])


def test_a_right_on_the_cluster() -> None:
    case = AccessCase("User:ann", "10.0.0.1", "alter", "cluster", "kafka-cluster")
    [command] = explain([], case, AuthorizerSettings()).changes
    assert command == "logctl acl grant --principal User:ann --host 10.0.0.1 --operation alter --cluster"


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (([], [], ["read"], [("topic", "t")]), "explained for exactly one principal"),
        ((["User:a", "User:b"], [], ["read"], [("topic", "t")]), "explained for exactly one principal"),
        ((["User:a"], [], [], [("topic", "t")]), "requires an ACL operation and a resource"),
        ((["User:a"], [], ["write"], [("group", "g")]), "'write' does not apply to the resource type 'group'"),
        ((["a"], [], ["read"], [("topic", "t")]), "'a' is not a valid principal"),
    ],
)
def test_questions_without_a_meaning(arguments: tuple[list[str], ...], sentence: str) -> None:
    with pytest.raises(UsageError, match=sentence):
        cases_of(*arguments)


def test_an_acl_for_one_host_is_shown_when_no_host_is_named() -> None:
    only_there = rule("allow read orders", "10.0.0.1")
    found = explain([only_there], READ, AuthorizerSettings())
    assert found[1:4] == (
        None,
        "access depends on the client's host: allowed from 10.0.0.1, otherwise denied",
        (only_there,),
    )


@pytest.mark.parametrize(("parses_hosts", "allowed"), [(True, False), (False, True), (None, None)])
@pytest.mark.parametrize(("denied", "client"), [("10.0.0.0/8", "10.0.0.1"), ("::1", "0:0:0:0:0:0:0:1")])
def test_a_host_that_needs_parsing_counts_only_where_the_brokers_parse_hosts(
    denied: str, client: str, parses_hosts: bool | None, allowed: bool | None
) -> None:
    rules = [rule("allow read orders"), rule("deny read orders", denied)]
    answer = explain(rules, READ._replace(host=client), AuthorizerSettings(parses_hosts=parses_hosts))
    assert answer.allowed is allowed


def test_a_range_that_matches_no_client_still_closes_its_resource() -> None:
    settings = AuthorizerSettings(allow_without_acl=True, parses_hosts=False)
    answer = explain([rule("allow read orders", "10.0.0.0/8")], READ._replace(host="10.0.0.1"), settings)
    assert answer.allowed is False
