"""logctl acl on every cluster: other clients read back what it grants and revokes, and it reads what they grant."""

from __future__ import annotations

import functools
import shlex
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from kafka.admin import (
    ACL,
    ACLFilter,
    ACLOperation,
    ACLPermissionType,
    ACLResourcePatternType,
    ResourcePattern,
    ResourcePatternFilter,
    ResourceType,
)
from support.allowances import ANY_ACL, FIRST_ACL, LAST_ACL
from support.clusters.engine_matrix import ReferenceClients, only
from support.clusters.node import running_node
from support.command_runner import CommandResult
from support.waiting import settles, wait_until

Logctl = Callable[..., CommandResult]
Fresh = Callable[[str], str]

NOWHERE = {"LOGCTL_BOOTSTRAP_SERVER": "127.0.0.1:1"}


def texts(logctl: Logctl, *filters: str) -> set[str]:
    return set(logctl("acl", "list", *filters, "-o", "name").out.splitlines())


def seen_by(
    reference: ReferenceClients, principal: str | None, topic: str | None = None, pattern: str = "ANY"
) -> set[tuple[str, ...]]:
    """(principal, host, operation, permission, resource type, name, pattern) as kafka-python reads them."""
    where = ResourcePatternFilter(ResourceType.ANY, topic, ACLResourcePatternType[pattern])
    wanted = ACLFilter(principal, None, ACLOperation.ANY, ACLPermissionType.ANY, where)
    found, _ = reference.admin.describe_acls(wanted)
    return {_told(one) for one in found}


def names_seen(reference: ReferenceClients, principal: str, topic: str, pattern: str) -> set[str]:
    return {one[5] for one in seen_by(reference, principal, topic, pattern)}


def _told(acl: Any) -> tuple[str, ...]:
    on = acl.resource_pattern
    what = acl.operation.name, acl.permission_type.name
    return (acl.principal, acl.host, *what, on.resource_type.name, on.resource_name, on.pattern_type.name)


@only("ours", "ours3", "apache", "apache3")
def test_what_is_granted_is_seen_by_others_and_can_be_taken_back(
    logctl: Logctl, fresh: Fresh, reference: ReferenceClients
) -> None:
    who, topic = f"User:{fresh('alice')}", fresh("orders")
    grant = (
        "acl",
        "grant",
        FIRST_ACL,
        "--principal",
        who,
        "--operation",
        "read",
        "--operation",
        "Describe",
        "--topic",
        topic,
    )
    logctl(*grant, "--dry-run")
    settles(lambda: seen_by(reference, who), set())
    first = logctl(*grant)
    assert "the first ACL is added" in " ".join(first.err.split())
    read = (who, "*", "READ", "ALLOW", "TOPIC", topic, "LITERAL")
    settles(lambda: seen_by(reference, who), {read, (*read[:2], "DESCRIBE", *read[3:])})
    assert "nothing to do" in logctl(*grant).err
    plan_id = logctl("audit", "list", "-o", "name").out.split()[-1]
    logctl("audit", "undo", plan_id, code=5)
    logctl("audit", "undo", plan_id, "-y", LAST_ACL)
    settles(lambda: seen_by(reference, who), set())


@only("ours", "apache", "apache3")
def test_a_misspelt_principal_is_named(logctl: Logctl, fresh: Fresh) -> None:
    who = f"User:{fresh('carol')}"
    logctl("acl", "grant", FIRST_ACL, "--principal", who, "--operation", "read", "--topic", fresh("orders"))
    settles(lambda: len(texts(logctl, "--principal", who)), 1)
    for command in (("list",), ("revoke", "-y")):
        assert f"no ACL matches (did you mean {who}" in logctl("acl", *command, "--principal", f"{who}x").err
    logctl("acl", "revoke", LAST_ACL, "--principal", who, "-y")


@only("ours", "apache", "apache3")
def test_what_others_granted_is_listed_and_revoked_by_what_was_seen(
    logctl: Logctl, fresh: Fresh, reference: ReferenceClients
) -> None:
    who, topic = f"User:{fresh('bob')}", fresh("orders")
    for name, pattern in ((topic, "LITERAL"), (topic[:-1], "PREFIXED"), (f"{topic}-other", "LITERAL")):
        on = ResourcePattern(ResourceType.TOPIC, name, ACLResourcePatternType[pattern])
        reference.admin.create_acls([ACL(who, "10.0.0.1", ACLOperation.WRITE, ACLPermissionType.DENY, on)])
    wait_until(lambda: len(texts(logctl, "--principal", who)) == 3, "the ACLs to be seen")
    listed = logctl("acl", "list", "--principal", who, "-o", "json").json
    assert [one["resource_name"] for one in listed["acls"]] == sorted([topic[:-1], topic, f"{topic}-other"])
    assert listed["acls"][0] == {
        "name": f"deny {who} write on topic prefix {topic[:-1]} from 10.0.0.1",
        "principal": who,
        "host": "10.0.0.1",
        "resource_type": "topic",
        "resource_name": topic[:-1],
        "pattern_type": "prefixed",
        "operation": "write",
        "permission": "deny",
    }
    for pattern in ("literal", "prefixed", "match", "any"):
        ours = logctl("acl", "list", "--principal", who, "--topic", topic, "--pattern", pattern, "-o", "json").json
        names = {one["resource_name"] for one in ours["acls"]}
        settles(functools.partial(names_seen, reference, who, topic, pattern.upper()), names)
    revoke = "acl", "revoke", LAST_ACL, "--deny-principal", who, "--topic", topic, "--pattern", "match"
    previewed = logctl(*revoke, "--dry-run").out
    assert f"deny {who} write on topic prefix {topic[:-1]} from 10.0.0.1" in previewed
    logctl(*revoke, code=5)
    assert len(seen_by(reference, who)) == 3
    logctl(*revoke, "-y")
    settles(lambda: {one[5] for one in seen_by(reference, who)}, {f"{topic}-other"})
    assert "no ACL matches" in logctl(*revoke, "-y").err
    logctl("acl", "revoke", LAST_ACL, "--deny-principal", who, "-y")
    settles(lambda: texts(logctl, "--principal", who), set())


@only("ours", "apache")
def test_an_answer_is_explained_and_turned(logctl: Logctl, fresh: Fresh) -> None:
    who, topic = f"User:{fresh('dan')}", fresh("orders")
    explain = "acl", "explain", "--principal", who, "--operation", "read", "--topic", topic, "-o", "json"
    logctl("acl", "grant", FIRST_ACL, "--principal", who, "--operation", "read", "--topic", topic)
    logctl(
        "acl",
        "grant",
        ANY_ACL,
        "--deny-principal",
        who,
        "--operation",
        "all",
        "--topic",
        topic[:-1],
        "--pattern",
        "prefixed",
        "-y",
    )
    settles(lambda: len(texts(logctl, "--principal", who)), 2)
    [denied] = logctl(*explain).json["explanations"]
    assert (denied["allowed"], [acl["permission"] for acl in denied["acls"]]) == (False, ["deny", "allow"])
    for command in denied["changes"]:
        logctl(*shlex.split(command)[1:], "-y", ANY_ACL)
    settles(lambda: logctl(*explain).json["explanations"][0]["allowed"], True)
    logctl("acl", "revoke", LAST_ACL, "--principal", who, "-y")


@only("ours", "apache", "apache3")
def test_a_preset_is_what_apaches_tool_grants(logctl: Logctl, fresh: Fresh, reference: ReferenceClients) -> None:
    ours, theirs, topic, group = f"User:{fresh('c')}", f"User:{fresh('d')}", fresh("orders"), fresh("billing")
    producer = "--topic", topic, "--transactional-id", "tx", "--idempotent", "--resource-pattern-type", "prefixed"
    consumer = "--topic", topic, "--group", group
    logctl("acl", "preset", "producer", FIRST_ACL, "--allow-principal", ours, *producer)
    logctl("acl", "preset", "consumer", FIRST_ACL, "--allow-principal", ours, *consumer)
    reference.script("kafka-acls", "--add", "--producer", "--allow-principal", theirs, *producer)
    reference.script("kafka-acls", "--add", "--consumer", "--allow-principal", theirs, *consumer)
    assert len(texts(logctl, "--principal", ours)) == 9
    settles(lambda: {one[1:] for one in seen_by(reference, theirs)}, {one[1:] for one in seen_by(reference, ours)})
    wait_until(lambda: len(texts(logctl, "--principal", theirs)) == 9, "what Apache's tool granted to be seen")
    logctl("acl", "preset", "producer", LAST_ACL, "--principal", theirs, *producer, "--remove", "-y")
    logctl("acl", "preset", "consumer", LAST_ACL, "--principal", theirs, *consumer, "--remove", "-y")
    settles(lambda: seen_by(reference, theirs), set())
    logctl("acl", "revoke", LAST_ACL, "--principal", ours, "-y")


@only("ours", "apache", "apache3")
def test_acls_go_to_a_file_and_back(logctl: Logctl, fresh: Fresh, tmp_path: Path) -> None:
    who, topic = f"User:{fresh('eve x')}", fresh("orders")
    logctl(
        "acl",
        "grant",
        FIRST_ACL,
        "--principal",
        who,
        "--operation",
        "all",
        "--topic",
        topic,
        "--cluster",
        "--group",
        "*",
    )
    before = texts(logctl, "--principal", who)
    assert len(before) == 3
    path = tmp_path / "acls.yaml"
    for written in (
        logctl("acl", "export", "--principal", who),
        logctl("acl", "export", "--principal", who, "-o", "json"),
        logctl("acl", "list", "--principal", who, "-o", "yaml"),
    ):
        path.write_bytes(written.data)
        assert "nothing to do" in logctl("acl", "import", FIRST_ACL, str(path)).err
    logctl("acl", "revoke", LAST_ACL, "--principal", who, "-y")
    logctl("acl", "import", FIRST_ACL, str(path))
    settles(lambda: texts(logctl, "--principal", who), before)
    logctl("acl", "revoke", LAST_ACL, "--principal", who, "-y")
    logctl("acl", "export", "-o", "csv", code=2)


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (("grant", "--topic", "t", "--operation", "read"), "no principal was named"),
        (("grant", "--principal", "User:a"), "no resource was named"),
        (("grant", "--principal", "a", "--topic", "t"), "'a' is not a valid principal"),
        (
            ("grant", "--principal", "User:a", "--topic", "t", "--operation", "reed"),
            "'reed' is not a valid ACL operation",
        ),
        (
            ("grant", "--principal", "User:a", "--group", "g", "--operation", "write"),
            "does not apply to the resource type 'group'",
        ),
        (("grant", "--principal", "User:a", "--topic", "t", "--pattern", "match"), "'literal' or 'prefixed'"),
        (
            ("grant", "--principal", "User:a", "--topic", "t"),
            "no ACL operation was named\nhint: name the ACL operation with --operation",
        ),
        (
            ("grant", "--principal", "User:a", "--operation", "read", "--topic", "ord*"),
            "not as a pattern\nhint: to match every topic whose name starts with ord, "
            "use the name ord with --pattern prefixed",
        ),
        (("preset", "producer", "--principal", "User:a", "--topic", "ord*"), "ord* as the literal name of one topic"),
        (
            ("grant", "--principal", "User:a*", "--operation", "read", "--topic", "t"),
            "User:a* as the literal name of one user",
        ),
        (("grant", "--principal", "User:a", "--host", "10.0.0.*", "--topic", "t"), "10.0.0.* is not an IP address"),
        (("revoke",), "neither a principal nor a resource was named"),
        (("revoke", "--principal", "User:a", "--deny-principal", "User:b"), "revoked in one command"),
        (("list", "--pattern", "glob"), "'glob' is not a valid ACL pattern type"),
        (("list", "--permission", "maybe"), "'maybe' is not a valid ACL permission"),
        (("preset", "consumer", "--principal", "User:a", "--group", "g"), "no topic was named"),
        (("import", "/nowhere.yaml"), "/nowhere.yaml cannot be read"),
    ],
)
@only("ours")
def test_what_is_wrong_is_found_before_connecting(logctl: Logctl, arguments: tuple[str, ...], sentence: str) -> None:
    assert sentence in logctl("acl", *arguments, env=NOWHERE, code=2).err


@only("ours")
def test_a_node_without_an_authorizer_is_reported(logctl: Logctl, tmp_path: Path) -> None:
    state = tmp_path / "access.yaml"
    state.write_text("owner: team\nscope: {acls: ['User:team']}\n")
    with running_node(tmp_path / "node") as node:
        for arguments in (
            ("acl", "list"),
            ("acl", "grant", "--principal", "User:a", "--operation", "read", "--topic", "t"),
            ("state", "apply", str(state)),
            ("state", "export", "--kind", "acls"),
        ):
            told = logctl(*arguments, env={"LOGCTL_BOOTSTRAP_SERVER": node.address}, code=1).err
            assert "the brokers run without authorizer.class.name, so all access is allowed" in told


def test_the_streams_preset_is_granted_and_removed_whole(logctl: Logctl, fresh: Fresh) -> None:
    user, application = f"User:{fresh('s')}", fresh("totals")
    options = application, "--principal", user, "--input-topic", fresh("orders")
    logctl("acl", "preset", "streams", FIRST_ACL, *options, "-y")
    wait_until(lambda: f"topic prefix {application}-" in str(texts(logctl, "--principal", user)), "the ACLs")
    logctl("acl", "preset", "streams", LAST_ACL, *options, "--remove", "-y")
    wait_until(lambda: not texts(logctl, "--principal", user), "the removal")
