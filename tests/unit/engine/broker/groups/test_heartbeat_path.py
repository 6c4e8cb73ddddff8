"""Repeated heartbeats take the fast path, and get the general path's response after every change."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.fakes.live_server import Client, LiveServer

from logctl.engine.broker.groups.names import OFFSETS_TOPIC
from logctl.engine.config.authorizer_settings import STANDARD
from logctl.wire import errors
from logctl.wire.access_control import AccessControlEntry, AclOperation, AclPermission, AclResource, PatternType
from logctl.wire.messages.heartbeat import HeartbeatRequest, HeartbeatResponse
from logctl.wire.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse
from logctl.wire.messages.leave_group import LeaveGroupRequest
from logctl.wire.messages.sync_group import SyncGroupRequest

SESSION_MS = 10_000
SETTINGS = {
    "group.initial.rebalance.delay.ms": "0",
    "authorizer.class.name": STANDARD,
    "allow.everyone.if.no.acl.found": "true",
}


def join_request(member_id: str = "", instance_id: str | None = None) -> JoinGroupRequest:
    protocols = [JoinGroupRequestProtocol("range", b"")]
    return JoinGroupRequest("g", SESSION_MS, 20_000, member_id, instance_id, "other", protocols)


class Member:
    """The only member of a stable group. Its heartbeats take the fast path."""

    def __init__(self, server: LiveServer) -> None:
        self.server, self.client = server, server.connect()
        self.member_id = self.join(self.client)
        self.request = HeartbeatRequest("g", 1, self.member_id, "static")
        assert [self.heartbeat() for _ in range(3)] == [errors.NONE] * 3
        assert self.quick_count() == 2

    def join(self, client: Client, member_id: str = "") -> str:
        joined = client.ask(join_request(member_id, "static"), 5)
        assert not client.ask(SyncGroupRequest("g", joined.generation_id, joined.member_id, "static"), 3).error_code
        return joined.member_id

    def heartbeat(self, version: int = 4) -> int:
        return self.client.ask(self.request, version).error_code

    def quick_count(self) -> int:
        return self.server.run(lambda: self.server.server.metrics.requests_quick)


@pytest.fixture
def member(tmp_path: Path) -> Iterator[Member]:
    with LiveServer(tmp_path, settings=SETTINGS, flush_every_batch=False) as server:
        room = server.room
        server.create(OFFSETS_TOPIC)
        server.run(lambda: room.broker.groups.start(room.metadata.image, 1, room.now_ms))
        yield Member(server)


def test_heartbeats_renew_the_session_and_silence_ends_it(member: Member) -> None:
    for _ in range(4):
        member.server.pass_time(SESSION_MS - 1)
        assert member.heartbeat() == errors.NONE
    assert member.quick_count() == 6
    member.server.pass_time(SESSION_MS)
    assert member.heartbeat() == errors.UNKNOWN_MEMBER_ID


def test_a_heartbeat_behind_other_bytes_in_the_arena_takes_the_fast_path(member: Member) -> None:
    member.server.run(lambda: setattr(member.server.server.arena, "position", 1000))
    assert member.heartbeat() == errors.NONE
    assert member.quick_count() == 3


def test_a_response_that_the_socket_takes_in_pieces_arrives_whole(member: Member) -> None:
    def three_bytes(sock: socket.socket, parts: list[bytes]) -> int:
        sent = sock.send(parts[0][:3])
        parts[:] = filter(None, [parts[0][sent:], *parts[1:]])
        return sent

    [connection] = member.server.server.connections.values()
    connection.transmit = three_bytes
    assert [member.heartbeat() for _ in range(2)] == [errors.NONE] * 2
    assert member.quick_count() == 4


def test_a_rebalance_is_reported(member: Member) -> None:
    other = member.server.connect()
    other.send(join_request(), 3)
    groups = member.server.room.broker.groups
    while member.server.run(lambda: len(groups.coordinator("g").shard.groups["g"].members)) < 2:
        pass
    assert member.heartbeat() == errors.REBALANCE_IN_PROGRESS


def test_a_heartbeat_of_an_earlier_generation_is_refused(member: Member) -> None:
    member.join(member.client, member.member_id)
    assert member.heartbeat() == errors.ILLEGAL_GENERATION


def test_a_replaced_static_member_is_fenced(member: Member) -> None:
    member.join(member.server.connect())
    assert member.heartbeat() == errors.FENCED_INSTANCE_ID


def test_a_member_that_has_left_is_unknown(member: Member) -> None:
    assert not member.client.ask(LeaveGroupRequest("g", member.member_id), 2).error_code
    assert member.heartbeat() == errors.UNKNOWN_MEMBER_ID


def test_another_request_of_the_same_size_is_not_taken_for_the_heartbeat(member: Member) -> None:
    member.request.group_id = "h"
    assert member.heartbeat() == errors.UNKNOWN_MEMBER_ID


def test_a_new_acl_holds_at_once(member: Member) -> None:
    deny = AccessControlEntry(
        AclResource.GROUP, "g", PatternType.LITERAL, "User:ANONYMOUS", "*", AclOperation.READ, AclPermission.DENY
    )
    member.server.run(lambda: member.server.room.broker.authorization.follow({bytes(16): deny}))
    assert member.heartbeat() == errors.GROUP_AUTHORIZATION_FAILED


def test_a_node_whose_disk_failed_is_no_coordinator(member: Member) -> None:
    member.server.run(lambda: member.server.room.broker.groups.coordinator("g").replica.fence())
    assert member.heartbeat() == errors.NOT_COORDINATOR


def test_the_response_does_not_overtake_that_of_a_parked_request(member: Member) -> None:
    server, request = member.server, join_request()
    request.group_id = "waits"
    assert not server.connect().ask(request, 3).error_code
    member.client.send(request, 3)
    while not server.run(lambda: any(one.parked for one in server.server.connections.values())):
        pass
    member.client.send(member.request, 4)
    while not server.run(lambda: any(one.own for one in server.server.connections.values())):
        assert member.quick_count() == 2
    server.pass_time(SESSION_MS)
    assert [type(member.client.receive()[1]) for _ in range(2)] == [JoinGroupResponse, HeartbeatResponse]
