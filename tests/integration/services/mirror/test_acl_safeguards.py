"""A copy is never more open than its original, on a target that allows everything on resources without ACLs."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack
from typing import Any

import pytest
from support.allowances import ANY_ACL
from support.clusters.mirrors import NODE_SETTINGS, PATIENCE_S, ClusterPair, MirrorSide
from support.clusters.node import Node
from support.ports import free_port

from logctl.client.admin.acls import RangeSupport
from logctl.client.deadline import Deadline
from logctl.common.errors import AccessDenied
from logctl.security.acl_index import AclIndex
from logctl.services.mirror.model import acl_safeguards, acls, topic_changes
from logctl.services.mirror.model.acls import held_back_acls, read_acls
from logctl.services.mirror.model.control import ControlWriter, create_state_topics
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.server import topic_follower
from logctl.services.mirror.server.topic_follower import FollowedTopics, TopicFollower
from logctl.wire.access_control import AclOperation, AclResource

AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}


@pytest.fixture(scope="module")
def sides(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[MirrorSide]]:
    """An open source, an open target and a closed source."""
    with ExitStack() as stack:
        settings = [{"allow.everyone.if.no.acl.found": value} for value in ("true", "true", "false")]
        nodes = [
            stack.enter_context(Node(tmp_path_factory.mktemp("node"), free_port(), NODE_SETTINGS | AUTHORIZER | own))
            for own in settings
        ]
        yield [MirrorSide(node.address, node) for node in nodes]


@pytest.fixture
def pair(sides: list[MirrorSide]) -> ClusterPair:
    return ClusterPair(*sides[:2])


def acl(side: MirrorSide, line: str) -> None:
    side.logctl("acl", *line.split(), "--yes", ANY_ACL)


def define(pair: ClusterPair, name: str, **fields: Any) -> MirrorDefinition:
    """A mirror of the topics and groups whose names begin with its own name."""
    deadline = Deadline(PATIENCE_S)
    with pair.source.cluster() as source, pair.target.cluster() as target:
        fields = {"topics": (f"{name}*",), "groups": (f"{name}*",), "copies_acls": True, **fields}
        source_id = source.refresh(deadline).cluster_id
        definition = MirrorDefinition(name, pair.source.address, source_id, "a", "b", **fields)
        create_state_topics(target, name, deadline)
        ControlWriter(target, name).write_definition(definition, deadline)
    return definition


def follow(pair: ClusterPair, definition: MirrorDefinition) -> FollowedTopics:
    with pair.source.cluster() as source, pair.target.cluster() as target:
        return TopicFollower(source, target, definition.name).follow(definition, Deadline(PATIENCE_S))


def may_read(side: MirrorSide, name: str, user: str = "eve", resource: AclResource = AclResource.TOPIC) -> bool:
    """The decision of an open cluster's authorizer."""
    with side.cluster() as cluster:
        index = AclIndex(read_acls(cluster, "", Deadline(PATIENCE_S)), allow_without_acl=True)
    return index.decide(f"User:{user}", "10.0.0.1", AclOperation.READ, resource, name).allowed


@pytest.mark.parametrize(
    ("name", "grant"),
    [
        ("written", "--principal User:hr --operation write"),
        ("prefixed", "--principal User:hr --operation create --pattern prefixed"),
        ("frozen", "--deny-principal User:* --operation write"),
    ],
)
def test_a_copy_whose_acls_are_held_back_is_closed_before_it_exists(
    pair: ClusterPair, monkeypatch: pytest.MonkeyPatch, name: str, grant: str
) -> None:
    pair.source.create(name)
    acl(pair.source, f"grant {grant} --topic {name}")
    create, open_at_creation = topic_changes.create_topics, []

    def observed(*arguments: Any) -> Any:
        open_at_creation.append(may_read(pair.target, name))
        return create(*arguments)

    monkeypatch.setattr(topic_changes, "create_topics", observed)
    definition = define(pair, name)
    assert [topic.target for topic in follow(pair, definition).topics] == [name]
    assert (open_at_creation, may_read(pair.target, name)) == ([False], False)
    with pair.target.cluster() as target:
        assert len(held_back_acls(target, definition, Deadline(PATIENCE_S))) == 1


def test_a_copy_opens_with_its_original(pair: ClusterPair) -> None:
    pair.source.create("public")
    acl(pair.source, "grant --principal User:hr --operation write --topic public")
    follow(pair, definition := define(pair, "public"))
    acl(pair.source, "revoke --topic public")
    follow(pair, definition)
    assert may_read(pair.target, "public")


def test_topics_and_groups_without_acls_on_a_closed_source_stay_closed(sides: list[MirrorSide]) -> None:
    pair = ClusterPair(sides[2], sides[1])
    pair.source.create("bare")
    pair.source.logctl("group", "reset", "bare-readers", "--topic", "bare", "--to-earliest", "--yes")
    assert follow(pair, define(pair, "bare")).problems == []
    assert not may_read(pair.target, "bare")
    assert not may_read(pair.target, "bare-readers", resource=AclResource.GROUP)


def test_a_copy_that_is_no_longer_mirrored_stays_closed(pair: ClusterPair) -> None:
    pair.source.create("dropped")
    acl(pair.source, "grant --principal User:ann --operation read --topic dropped")
    follow(pair, define(pair, "dropped"))
    for _ in range(2):
        follow(pair, define(pair, "dropped", excluded_topics=("dropped",)))
        assert not may_read(pair.target, "dropped")


def test_a_copy_is_closed_while_its_only_acl_is_replaced(pair: ClusterPair, monkeypatch: pytest.MonkeyPatch) -> None:
    pair.source.create("swapped")
    acl(pair.source, "grant --principal User:ann --operation read --topic swapped")
    follow(pair, definition := define(pair, "swapped"))
    acl(pair.source, "grant --principal User:bob --operation read --topic swapped")
    acl(pair.source, "revoke --principal User:ann --topic swapped")
    change, opened = acls._change, []

    def observed(*arguments: Any) -> None:
        change(*arguments)
        opened.append(may_read(pair.target, "swapped"))

    monkeypatch.setattr(acls, "_change", observed)
    follow(pair, definition)
    assert (set(opened), may_read(pair.target, "swapped", "ann")) == ({False}, False)


@pytest.mark.parametrize(
    ("name", "function", "copied"), [("unread", "plan_acls", []), ("unwritten", "apply_acls", ["unwritten-public"])]
)
def test_a_topic_is_not_copied_without_its_acls(
    pair: ClusterPair, monkeypatch: pytest.MonkeyPatch, name: str, function: str, copied: list[str]
) -> None:
    def refuse(*_: object) -> None:
        raise AccessDenied("no right on the cluster")

    for topic in (name, f"{name}-public"):
        pair.source.create(topic)
    acl(pair.source, f"grant --principal User:ann --operation read --topic {name}")
    definition = define(pair, name)
    with monkeypatch.context() as patch:
        patch.setattr(topic_follower, function, refuse)
        found = follow(pair, definition)
    assert ([topic.source for topic in found.topics], name in found.stops) == (copied, True)
    assert name not in pair.target.topics()
    assert follow(pair, definition).stops == {}


def test_ranges_that_the_target_refuses_open_nothing(pair: ClusterPair, monkeypatch: pytest.MonkeyPatch) -> None:
    for topic in ("ranged-allow", "ranged-deny"):
        pair.source.create(topic)
    acl(pair.source, "grant --principal User:ann --host 192.168.0.0/16 --operation read --topic ranged-allow")
    denial = "--deny-principal User:eve --deny-host 10.0.0.0/8"
    acl(pair.source, f"grant --principal User:* {denial} --operation read --topic ranged-deny")
    monkeypatch.setattr(acl_safeguards, "range_support", lambda *_: RangeSupport(accepted=False, matched=True))
    found = follow(pair, define(pair, "ranged"))
    assert (len(found.topics), [problem.area for problem in found.problems]) == (2, ["acls"])
    assert [may_read(pair.target, "ranged-deny", user) for user in ("eve", "ann")] == [False, True]
    assert not may_read(pair.target, "ranged-allow")
