from collections.abc import Iterator

import pytest
from support.clients.sql_statements import SqlOperator
from support.fixtures.services import folder, scripted_java

from logctl.embedded import Node

__all__ = ["folder", "scripted_java"]

WITH_ACLS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": True,
}


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with Node(settings=WITH_ACLS) as running:
        yield running


@pytest.fixture
def operator(node, tmp_path) -> SqlOperator:
    """The cluster has only the topic `orders`, with two partitions."""
    node.reset()
    node.create_topic("orders", partitions=2, configs={"retention.ms": -1})
    return SqlOperator(node.bootstrap_servers, tmp_path)
