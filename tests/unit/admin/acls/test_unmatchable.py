"""Names that can never match: commands refuse them, files warn, and what is stored can be removed."""

from __future__ import annotations

import pytest
from support.fakes.assessed import assessed, judged, warnings_of

from logctl.admin.acls.acls import Grant
from logctl.admin.acls.rules import Rule
from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.quotas.quotas import ChangeQuota, Subject
from logctl.common.errors import UsageError

GRANT = {"principal": ["User:bob"], "operation": ["all"], "topic": ["orders"]}
LIMITS = {"limits": {"producer_byte_rate": "1MiB"}}


@pytest.mark.parametrize(
    ("change", "arguments", "hint"),
    [
        ("acl grant", {**GRANT, "principal": ["user:bob"]}, "User:bob"),
        ("acl grant", {**GRANT, "principal": ["User:ann,User:bob"]}, "separately"),
        ("acl grant", {**GRANT, "topic": ["a,b"]}, "--topic a --topic b"),
        ("acl grant", {**GRANT, "topic": ["orders?"]}, "letters"),
        ("acl grant", {**GRANT, "topic": ["*"], "pattern": "prefixed"}, "literal"),
        ("acl grant", {**GRANT, "user_principal": ["ann"]}, "User:ann"),
        ("acl preset producer", {"principal": ["USER:bob"], "topic": ["orders"]}, "User:bob"),
        ("acl preset consumer", {"principal": ["User:bob"], "topic": ["a,b"], "group": ["g"]}, "--topic b"),
        ("quota set", {**LIMITS, "user": "*"}, "--user-defaults"),
        ("quota set", {**LIMITS, "client": "*"}, "--client-defaults"),
        ("quota set", {"limits": {"connection_creation_rate": "5"}, "ip": "10.0.0.0/8"}, "--ip-defaults"),
    ],
)
def test_a_command_refuses_a_name_that_never_matches(change, arguments, hint):
    with pytest.raises(UsageError) as refusal:
        find(*change.split(" ", 1)).operation(arguments)
    assert hint in refusal.value.hint


def test_what_never_matched_can_be_removed():
    find("acl", "revoke").operation({"principal": ["user:bob"], "topic": ["a,b"]})
    find("acl", "preset producer").operation({"principal": ["user:bob"], "topic": ["a,b"], "remove": True})
    find("quota", "unset").operation({"limits": ["producer_byte_rate"], "user": "*"})


@pytest.mark.parametrize(
    ("principal", "kind", "name", "warnings"),
    [
        ("user:bob", "topic", "orders", 1),
        ("Users:bob", "topic", "a,b", 2),
        ("User:app-*", "group", "a,b", 2),
        ("User:User:bob", "topic", "orders", 1),
        ("User:CN=bob,O=shop", "topic", "*", 0),
        ("User:*", "user", "User:ann", 0),
    ],
)
def test_the_plan_of_a_file_warns_once_for_each_name(principal, kind, name, warnings):
    rules = tuple(Rule(principal, "*", kind, name, "literal", operation, "allow") for operation in ("read", "describe"))
    assert len(warnings_of(judged(Grant(rules), Snapshot()))) == warnings


@pytest.mark.parametrize(
    ("name", "warnings"), [("*", 1), ("app-*", 1), ("user:ann", 1), ("a,b", 1), ("ann ", 1), ("CN=ann,O=shop", 0)]
)
def test_the_plan_of_a_quota_warns(name, warnings):
    quota = ChangeQuota(Subject((("user", name),)), {"request_percentage": 50.0})
    assert len(warnings_of(assessed(quota.against({})))) == warnings
