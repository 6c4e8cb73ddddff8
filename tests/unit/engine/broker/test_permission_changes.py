"""A change of ACLs holds at once, also on a connection that sends the same request all the time."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from support.fakes.in_memory_broker import batch
from support.fakes.live_server import Client, LiveServer

from logctl.engine.config.authorizer_settings import STANDARD
from logctl.wire import errors
from logctl.wire.access_control import AccessControlEntry, AclOperation, AclPermission, AclResource, PatternType
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData

ALLOW = AccessControlEntry(
    AclResource.TOPIC, "orders", PatternType.LITERAL, "User:ANONYMOUS", "*", AclOperation.WRITE, AclPermission.ALLOW
)
DENY = ALLOW._replace(permission_type=AclPermission.DENY)


@pytest.fixture
def server(tmp_path: Path) -> Iterator[LiveServer]:
    with LiveServer(tmp_path, settings={"authorizer.class.name": STANDARD}) as server:
        server.create("orders")
        yield server


def permit(server: LiveServer, *entries: AccessControlEntry) -> None:
    acls = {bytes([number]) * 16: entry for number, entry in enumerate(entries)}
    server.run(lambda: server.room.broker.authorization.follow(acls))


def produce(client: Client) -> int:
    data = TopicProduceData("orders", partition_data=[PartitionProduceData(0, batch(b"1"))])
    response = client.ask(ProduceRequest(acks=1, topic_data=[data]), 9)
    code: int = response.responses[0].partition_responses[0].error_code
    return code


def test_a_producer_is_stopped_while_it_writes(server: LiveServer) -> None:
    permit(server, ALLOW)
    client, metrics = server.connect(), server.server.metrics
    assert [produce(client) for _ in range(3)] == [errors.NONE] * 3
    assert metrics.requests_quick == 2, "the producer does not use the fast path"
    permit(server, ALLOW, DENY)
    assert produce(client) == errors.TOPIC_AUTHORIZATION_FAILED
    permit(server, ALLOW)
    assert produce(client) == errors.NONE
    permit(server)
    assert produce(client) == errors.TOPIC_AUTHORIZATION_FAILED
