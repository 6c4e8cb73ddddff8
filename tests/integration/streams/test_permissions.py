"""With few permissions `logctl stream` reports what it may not see, and deletes nothing on a guess."""

from __future__ import annotations

import pytest
from support.allowances import FIRST_ACL
from support.clients.shop import logctl
from support.clusters.node import running_node

AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "offsets.topic.num.partitions": "1",
}
OWN, NEIGHBOURS = "orders-counts-changelog", "orders-v2-counts-changelog"


@pytest.fixture
def address(tmp_path):
    """Applications `orders` and `orders-v2`, both at the end of their input."""
    with running_node(tmp_path, AUTHORIZER) as node:
        logctl(node.address, "topic", "create", "in", OWN, NEIGHBOURS, "--config", "message.timestamp.type=CreateTime")
        logctl(node.address, "group", "reset", "orders", "orders-v2", "--topic", "in", "--to-latest", "-y")
        yield node.address


def restrict(address: str, kind: str, *allowed: str) -> None:
    """Leave the user the resources of this kind with these names."""
    for principal, names in (("User:ANONYMOUS", allowed), ("User:other", ["*"])):
        resources = [word for name in names for word in (f"--{kind}", name)]
        logctl(address, "acl", "grant", FIRST_ACL, "--principal", principal, "--operation", "All", *resources, "-y")


def existing(address: str) -> set[str]:
    return {OWN, NEIGHBOURS} & set(logctl(address, "topic", "list", "-o", "name").out.split())


def test_a_hidden_group_of_a_longer_id_protects_its_topics(address):
    restrict(address, "group", "orders")
    assert "may not describe all groups" in logctl(address, "stream", "list", code=4).err
    refusal = logctl(address, "stream", "reset", "orders", "-y", code=8).err
    assert "could belong to group orders-v2, which this user may not describe" in refusal
    assert "GROUP_AUTHORIZATION_FAILED" in logctl(address, "stream", "describe", "orders-v2", code=8).err
    assert existing(address) == {OWN, NEIGHBOURS}


def test_hidden_topics_must_be_named(address):
    restrict(address, "topic", "in", OWN)
    document = logctl(address, "stream", "describe", "orders", "-o", "json", code=4).json
    assert [error["name"] for error in document["errors"]] == ["orders", "input topics"]
    assert document["applications"][0]["internal_bytes"] is None
    reset = "stream", "reset", "orders", "-y"
    hidden = "internal topics of Kafka Streams application orders may be hidden"
    assert hidden in logctl(address, *reset, code=8).err
    refusal = logctl(address, *reset, "--internal-topic", OWN, code=8).err
    assert "input topics of Kafka Streams applications may be hidden" in refusal
    logctl(address, *reset, "--internal-topic", OWN, "--input-topic", "in")
    assert existing(address) == set()


def test_no_topic_is_deleted_if_the_offsets_may_not_be_set(address):
    logctl(
        address,
        "acl",
        "grant",
        FIRST_ACL,
        "--principal",
        "User:*",
        "--operation",
        "Describe",
        "--group",
        "orders",
        "-y",
    )
    assert "GROUP_AUTHORIZATION_FAILED" in logctl(address, "stream", "reset", "orders", "-y", code=1).err
    assert existing(address) == {OWN, NEIGHBOURS}
