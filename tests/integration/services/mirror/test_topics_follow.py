"""Topics, settings and ACLs follow from one real cluster to another."""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from typing import Any

import pytest
from support.allowances import ANY_ACL
from support.clusters.mirrors import PATIENCE_S, ClusterPair, MirrorSide, cluster_pair
from support.waiting import wait_until

from logctl.client.admin.configs import HELD_RETENTION
from logctl.client.deadline import Deadline
from logctl.services.mirror.model import topic_changes, topic_planner
from logctl.services.mirror.model.acls import held_back_acls, read_acls
from logctl.services.mirror.model.control import ControlWriter, create_state_topics
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.held_settings import held_back_settings
from logctl.services.mirror.model.progress import StopCause
from logctl.services.mirror.server.topic_follower import FollowedTopics, TopicFollower
from logctl.wire.access_control import AclOperation, AclPermission

AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}
MIRROR_USER = "User:ANONYMOUS"


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterPair]:
    with cluster_pair(tmp_path_factory.mktemp("pair"), AUTHORIZER) as pair:
        for side in pair:
            grant(side, MIRROR_USER, "all", "*")
            side.logctl(
                "acl", "grant", ANY_ACL, "--principal", MIRROR_USER, "--operation", "all", "--group", "*", "--yes"
            )
        pair.target.admin.change("broker", "1", {"log.retention.ms": "60000000"})
        yield pair


def grant(side: MirrorSide, principal: str, operation: str, topic: str, flag: str = "--principal") -> None:
    side.logctl(
        "acl", "grant", ANY_ACL, flag, principal, "--operation", operation, "--topic", topic, "--yes", "--force"
    )


def revoke(side: MirrorSide, principal: str, topic: str) -> None:
    for flag in ("--principal", "--deny-principal"):
        side.logctl("acl", "revoke", ANY_ACL, flag, principal, "--topic", topic, "--yes", "--force")


def delete(side: MirrorSide, topic: str) -> None:
    side.logctl("topic", "delete", topic, "--yes", "--force")


def define(pair: ClusterPair, name: str, **fields: Any) -> MirrorDefinition:
    """A mirror of the topics whose names begin with its own name."""
    deadline = Deadline(PATIENCE_S)
    with pair.source.cluster() as source, pair.target.cluster() as target:
        fields = {"source_alias": "a", "target_alias": "b", "topics": (f"{name}*",), **fields}
        definition = MirrorDefinition(name, pair.source.address, source.refresh(deadline).cluster_id, **fields)
        create_state_topics(target, name, deadline)
        ControlWriter(target, name).write_definition(definition, deadline)
    return definition


def follow(pair: ClusterPair, definition: MirrorDefinition) -> FollowedTopics:
    with pair.source.cluster() as source, pair.target.cluster() as target:
        return TopicFollower(source, target, definition.name).follow(definition, Deadline(PATIENCE_S))


def setting(side: MirrorSide, topic: str, name: str) -> str | None:
    return side.admin.value("topic", topic, name)


def change(side: MirrorSide, topic: str, name: str, value: str) -> None:
    side.admin.change("topic", topic, {name: value})
    wait_until(lambda: setting(side, topic, name) == value, "the setting", PATIENCE_S)


def acls_of(side: MirrorSide, principal: str) -> set[tuple[str, str, str]]:
    with side.cluster() as cluster:
        acls = [acl for acl in read_acls(cluster, "", Deadline(PATIENCE_S)) if acl.principal == principal]
    return {(AclPermission(a.permission_type).name, AclOperation(a.operation).name, a.resource_name) for a in acls}


def test_a_topic_gets_the_effective_settings_and_follows_changes(pair: ClusterPair) -> None:
    configs = {"cleanup.policy": "compact,delete", "message.timestamp.type": "LogAppendTime"}
    pair.source.create("new", 2, {**configs, "max.message.bytes": "5000"})
    definition = define(pair, "new")
    [topic] = follow(pair, definition).topics
    assert (topic.partitions, topic.max_batch_bytes, topic.delete_retention_ms) == (2, 5000, 86_400_000)
    assert setting(pair.target, "new", "retention.ms") == HELD_RETENTION
    assert setting(pair.target, "new", "message.timestamp.type") == "CreateTime"
    with pair.target.cluster() as target:
        held_back = held_back_settings(target, definition, Deadline(PATIENCE_S))
    assert held_back["new"]["message.timestamp.type"] == "LogAppendTime"
    assert held_back["new"]["retention.ms"] == "604800000"
    pair.source.logctl("topic", "alter", "new", "--partitions", "3", "--config", "retention.ms=-1", "--yes", "--force")
    change(pair.target, "new", "max.message.bytes", "9000")
    assert follow(pair, definition).topics == [topic._replace(partitions=3, max_batch_bytes=9000)]
    assert setting(pair.target, "new", "retention.ms") == "-1"


def test_a_target_topic_with_other_records_is_not_changed(pair: ClusterPair) -> None:
    for name, partitions, retention_ms in (("used", 1, "1000"), ("used-wide", 2, "1000"), ("used-long", 1, "-1")):
        pair.source.create(name, partitions, {"retention.ms": retention_ms})
        pair.target.create(name)
        pair.target.fill(name, 1)
    found = follow(pair, define(pair, "used"))
    assert [topic.source for topic in found.topics] == ["used"]
    assert "only 1 of the source topic's 2 partitions" in found.stops["used-wide"].problem
    assert "retention.ms=60000000 would delete records" in found.stops["used-long"].problem
    assert setting(pair.target, "used", "retention.ms") == "60000000"


def test_each_missing_right_stops_its_topic_until_it_is_granted(pair: ClusterPair) -> None:
    denied = {
        "right-create": (pair.target, "create"),
        "right-grow": (pair.target, "alter"),
        "right-set": (pair.target, "alter-configs"),
        "right-read": (pair.source, "describe-configs"),
    }
    pair.source.create("right-fine")
    for name, (side, operation) in denied.items():
        pair.source.create(name, 2)
        if name in ("right-grow", "right-set"):
            pair.target.create(name)
        grant(side, MIRROR_USER, operation, name, "--deny-principal")
    pair.target.logctl(
        "acl", "grant", ANY_ACL, "--principal", MIRROR_USER, "--operation", "alter", "--cluster", "--yes"
    )
    definition = define(pair, "right")
    found = follow(pair, definition)
    assert {name: stop.cause for name, stop in found.stops.items()} == dict.fromkeys(denied, StopCause.NOT_AUTHORIZED)
    advice = found.stops["right-set"].advice
    assert advice == "grant the mirror's user AlterConfigs on topic right-set on the target cluster"
    assert {topic.source: topic.partitions for topic in found.topics} == {"right-fine": 1, "right-grow": 1}
    for name, (side, _) in denied.items():
        revoke(side, MIRROR_USER, name)
    assert follow(pair, definition).stops == {}


def test_a_long_name_and_too_many_replicas_are_stops(pair: ClusterPair) -> None:
    long_name = "long" + "g" * 245
    for name in ("long", long_name):
        pair.source.create(name)
    stops = follow(pair, define(pair, "long", has_prefix=True, replication_factor=2)).stops
    assert "of 251 characters" in stops[long_name].problem
    assert "--replication-factor" in stops["long"].advice


def test_an_internal_topic_that_is_named_exactly_is_a_problem(pair: ClusterPair) -> None:
    define(pair.back, "inner")
    found = follow(pair, define(pair, "inner", topics=("__mirror.inner.control", "__mirror.inner.*")))
    assert found.topics == []
    assert [one.problem.partition(":")[0] for one in found.problems] == ["topic __mirror.inner.control is not copied"]


def test_a_topic_deleted_on_the_source_is_a_stop_until_its_copy_is_deleted(pair: ClusterPair) -> None:
    pair.source.create("gone")
    definition = define(pair, "gone")
    follow(pair, definition)
    delete(pair.source, "gone")
    assert follow(pair, definition).stops["gone"].cause is StopCause.SOURCE_DELETED
    delete(pair.target, "gone")
    assert follow(pair, definition) == ([], {}, {}, [])
    assert pair.target.control("gone").with_prefix("topic/") == {}


def test_the_same_name_in_both_directions_is_refused_as_a_loop(pair: ClusterPair) -> None:
    pair.source.create("loop-a")
    pair.target.create("loop-b")
    forward, back = define(pair, "loop"), define(pair.back, "loop")
    follow(pair, forward)
    for found, copied, refused in ((follow(pair.back, back), "b", "a"), (follow(pair, forward), "a", "b")):
        assert [topic.source for topic in found.topics] == [f"loop-{copied}"]
        assert "would be a loop" in found.stops[f"loop-{refused}"].problem


def test_prefixes_in_both_directions_make_no_loop_even_with_equal_aliases(pair: ClusterPair) -> None:
    mirrors = []
    for direction in (pair, pair.back):
        direction.source.create("ring")
        mirrors.append((direction, define(direction, "ring", has_prefix=True, topics=("*ring",))))
    for direction, definition in mirrors * 2:
        assert [topic.target for topic in follow(direction, definition).topics] == ["a.ring"]


def test_acls_follow_and_only_the_mirrors_own_are_deleted(pair: ClusterPair) -> None:
    pair.source.create("acl")
    for operation, *more in (("read",), ("write",), ("describe",), ("delete", "--deny-principal")):
        grant(pair.source, "User:ann", operation, "acl", *more)
    grant(pair.source, "User:ann", "read", "elsewhere")
    grant(pair.target, "User:ann", "describe", "acl")
    definition = define(pair, "acl", copies_acls=True, groups=("acl",))
    assert follow(pair, definition).problems == []
    own = {("ALLOW", "DESCRIBE", "acl")}
    assert acls_of(pair.target, "User:ann") == own | {("ALLOW", "READ", "acl"), ("DENY", "DELETE", "acl")}
    with pair.target.cluster() as target:
        held_back = [acl for acl in held_back_acls(target, definition, Deadline(PATIENCE_S)) if "ann" in acl.principal]
    assert [acl.operation for acl in held_back] == [AclOperation.WRITE]
    revoke(pair.source, "User:ann", "acl")
    follow(pair, definition)
    assert acls_of(pair.target, "User:ann") == own
    assert not [key for key in pair.target.control("acl").records if "ann" in key]


def test_a_revoked_acl_does_not_return_through_the_opposite_mirror(pair: ClusterPair) -> None:
    grant(pair.source, "User:bob", "read", "echo")
    fields = {"copies_acls": True, "has_prefix": True, "topics": ("echo", "a.echo"), "groups": ("echo",)}
    forward, back = define(pair, "echo", **fields), define(pair.back, "echo", **fields)
    follow(pair, forward)
    assert acls_of(pair.target, "User:bob") == {("ALLOW", "READ", "a.echo")}
    revoke(pair.source, "User:bob", "echo")
    follow(pair.back, back)
    assert acls_of(pair.source, "User:bob") == set()


@pytest.mark.parametrize(
    ("name", "module", "function", "call"),
    [
        ("raced-defaults", topic_planner, "create_topics", 1),
        ("raced-settings", topic_planner, "create_topics", 2),
        ("raced-creation", topic_changes, "create_topics", 1),
        ("raced-growth", topic_changes, "create_partitions", 1),
    ],
    ids=["defaults", "settings", "creation", "growth"],
)
def test_a_topic_that_another_instance_changes_is_not_stopped(pair, monkeypatch, name, module, function, call) -> None:
    pair.source.create(name, 3)
    change(pair.source, name, "retention.ms", "90000000")
    definition = define(pair, name)
    if function == "create_partitions":
        pair.target.create(name, 1)
    request, calls = getattr(module, function), itertools.count(1)

    def after_another_instance(*arguments, **options):
        if next(calls) == call:
            follow(pair, definition)
        return request(*arguments, **options)

    monkeypatch.setattr(module, function, after_another_instance)
    followed = follow(pair, definition)
    assert followed.stops == {}
    assert [(topic.target, topic.partitions) for topic in followed.topics] == [(name, 3)]
