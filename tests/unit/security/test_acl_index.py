"""What ACLs decide: deny before allow, patterns, principals, hosts, and operations that are allowed with others."""

from __future__ import annotations

import random
from typing import Any

import pytest

from logctl.security.acl_index import AclIndex, AclQuestion
from logctl.wire.access_control import (
    CLUSTER_NAME,
    AccessControlEntry,
    AclOperation,
    AclPermission,
    AclResource,
    PatternType,
)

ALICE = "User:alice"


def acl(text: str, **changes: Any) -> AccessControlEntry:
    """'allow read orders', 'deny all orders-*', 'allow read *': for alice on topics, from anywhere."""
    permission, operation, name = text.split()
    prefix = len(name) > 1 and name.endswith("*")
    entry = AccessControlEntry(
        AclResource.TOPIC,
        name.rstrip("*") if prefix else name,
        PatternType.PREFIXED if prefix else PatternType.LITERAL,
        ALICE,
        "*",
        AclOperation[operation.upper()],
        AclPermission[permission.upper()],
    )
    return entry._replace(**changes)


def may(index: AclIndex, operation: str, name: str, principal: str = ALICE, host: str = "10.0.0.1") -> bool:
    return index.decide(principal, host, AclOperation[operation.upper()], AclResource.TOPIC, name).allowed


@pytest.mark.parametrize(
    ("acls", "allowed", "denied"),
    [
        (["allow read orders"], ["read orders", "describe orders"], ["write orders", "read order", "read orders-1"]),
        (["allow read orders*"], ["read orders", "read orders-1"], ["read order", "write orders"]),
        (["allow read *"], ["read orders", "describe x"], ["write orders"]),
        (["allow all orders"], ["read orders", "alter_configs orders"], ["read other"]),
        (["allow all *", "deny read orders"], ["write orders", "describe orders", "read other"], ["read orders"]),
        (["allow read orders", "deny read o*"], [], ["read orders"]),
        (["allow read orders", "deny all *"], [], ["read orders", "describe orders"]),
        (["deny read orders", "allow describe orders"], ["describe orders"], ["read orders"]),
        (["allow alter_configs t"], ["describe_configs t", "alter_configs t"], ["describe t", "alter t"]),
        (["allow write t"], ["describe t"], ["describe_configs t"]),
        (["allow delete t"], ["describe t"], ["read t"]),
        (["allow alter t"], ["describe t"], ["delete t"]),
        (["allow create t"], ["create t"], ["describe t"]),
        (["allow read foo*", "deny read foob*", "allow read foobar"], ["read foo", "read food"], ["read foobar"]),
    ],
)
def test_decisions(acls: list[str], allowed: list[str], denied: list[str]) -> None:
    index = AclIndex(map(acl, acls))
    assert [one for one in allowed if not may(index, *one.split())] == []
    assert [one for one in denied if may(index, *one.split())] == []


def test_principal_and_host_are_compared_as_a_whole() -> None:
    index = AclIndex([acl("allow read t", host="10.0.0.1"), acl("allow write t", principal="User:*")])
    assert may(index, "read", "t")
    assert not may(index, "read", "t", host="10.0.0.11")
    assert not may(index, "read", "t", principal="User:alic")
    assert may(index, "write", "t", principal="Group:x")
    assert not may(AclIndex([acl("allow read t", principal="User:a*")]), "read", "t")


def test_a_super_user_may_do_what_is_denied() -> None:
    index = AclIndex([acl("deny all *", principal="User:*")], super_users=["User:root"])
    assert may(index, "read", "t", principal="User:root")
    assert not may(index, "read", "t")


def test_allow_everyone_holds_for_resources_without_any_acl() -> None:
    index = AclIndex([acl("allow read orders*", principal="User:bob")], allow_without_acl=True)
    assert may(index, "write", "payments")
    assert not may(index, "write", "orders-1")
    assert not may(AclIndex([acl("allow read *", principal="User:bob")], allow_without_acl=True), "read", "payments")
    assert not may(AclIndex(), "read", "payments")


def test_the_reason_names_the_acl() -> None:
    index = AclIndex([acl("allow all *"), acl("deny read orders*")])
    decision = index.decide(ALICE, "10.0.0.1", AclOperation.READ, AclResource.TOPIC, "orders-1")
    assert decision.reason == "denied by DENY User:alice READ on TOPIC prefix orders from *"
    assert index.decide("User:eve", "", AclOperation.READ, AclResource.TOPIC, "x").reason == (
        "no ACL for this resource allows the operation"
    )


def test_a_change_holds_at_once() -> None:
    index, entry = AclIndex(), acl("allow read orders*")
    assert not may(index, "read", "orders-1")
    index.add(entry)
    assert may(index, "read", "orders-1")
    index.add(acl("deny read orders-1"))
    assert not may(index, "read", "orders-1")
    index.remove(acl("deny read orders-1"))
    assert may(index, "read", "orders-1")
    index.remove(entry)
    assert not may(index, "read", "orders-1")


@pytest.mark.parametrize(
    ("acls", "any_topic"),
    [
        ([], False),
        (["allow write t"], True),
        (["allow read t"], False),
        (["allow write t", "deny write t"], False),
        (["allow write t", "deny all *"], False),
        (["allow write orders-1", "deny write ord*"], False),
        (["allow write orders*", "deny write orders-1"], True),
        (["allow write *", "deny write t"], True),
    ],
)
def test_whether_any_topic_may_be_written(acls: list[str], any_topic: bool) -> None:
    index = AclIndex(map(acl, acls))
    assert index.allows_any(ALICE, "10.0.0.1", AclOperation.WRITE, AclResource.TOPIC) == any_topic
    assert not index.allows_any("User:eve", "10.0.0.1", AclOperation.WRITE, AclResource.TOPIC)


def test_the_index_finds_what_a_look_at_every_acl_finds() -> None:
    """Entries are added and removed at random (CVE-2024-27309: a removal made others be ignored)."""
    chance = random.Random(7)
    names = ["a", "ab", "abc", "b", "*"]
    index, held = AclIndex(), list[AccessControlEntry]()
    for _ in range(600):
        if held and chance.random() < 0.45:
            index.remove(held.pop(chance.randrange(len(held))))
        else:
            entry = acl(
                f"{chance.choice(['allow', 'deny'])} {chance.choice(['read', 'all'])} {chance.choice(names)}",
                pattern_type=chance.choice([PatternType.LITERAL, PatternType.PREFIXED]),
                principal=chance.choice([ALICE, "User:*", "User:bob"]),
            )
            if entry not in held:
                index.add(entry)
                held.append(entry)
        name = chance.choice(["a", "ab", "abcd", "c"])
        fitting = [one for one in held if one.principal != "User:bob" and _covers(one, name)]
        permissions = {one.permission_type for one in fitting}
        assert may(index, "read", name) == (permissions == {AclPermission.ALLOW}), (name, held)
        applying = index.applying(AclQuestion(ALICE, "10.0.0.1", AclOperation.READ, AclResource.TOPIC, name))
        assert sorted(applying) == sorted(fitting)


def _covers(entry: AccessControlEntry, name: str) -> bool:
    if entry.pattern_type == PatternType.PREFIXED:
        return name.startswith(entry.resource_name)
    return entry.resource_name in (name, "*")


def test_the_cluster_is_a_resource_of_its_own() -> None:
    index = AclIndex([acl("allow alter *")])
    assert not index.decide(ALICE, "", AclOperation.ALTER, AclResource.CLUSTER, CLUSTER_NAME).allowed
