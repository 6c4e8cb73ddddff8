"""Requests that another node forwards are checked for the client that sent them."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from support.fakes.assembled import Assembled

from logctl.engine.broker.metadata.envelopes import envelope_of, response_in
from logctl.engine.broker.metadata.forwarding import Forwarding
from logctl.engine.broker.request import Peer, Request
from logctl.engine.config.authorizer_settings import STANDARD
from logctl.engine.quorum.raft import RaftNode
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest
from logctl.wire.messages.envelope import EnvelopeRequest, EnvelopeResponse
from logctl.wire.messages.metadata import MetadataRequest

NODE = Peer(1, "10.0.0.2", 9093, "CONTROLLER", "User:node", at_controller=True)


@pytest.fixture
def node(tmp_path: Path) -> Assembled:
    node = Assembled(tmp_path, {"authorizer.class.name": STANDARD, "super.users": "User:admin;User:node"})
    node.peer = NODE
    return node


def asked_by(principal: str, host: str = "10.0.0.9", body: Any = None) -> Request[Any]:
    body = body or CreateTopicsRequest(topics=[CreatableTopic("orders", 1, 1)])
    return Request(type(body).api_key, 7, 3, "app", body, Peer(5, host, 1, principal=principal), 0)


@pytest.mark.parametrize("host", ["10.0.0.9", "fe80::1"])
def test_the_client_decides_and_not_the_node(node: Assembled, host: str) -> None:
    for principal, expected in (("User:ann", errors.TOPIC_AUTHORIZATION_FAILED), ("User:admin", errors.NONE)):
        request = asked_by(principal, host)
        response: Any = response_in(request, node.ask(envelope_of(request), 0))
        assert [topic.error_code for topic in response.topics] == [expected]
    assert f"User:ann from {host} may not CREATE TOPIC 'orders'" in node.said("authorization")[0]


def test_a_node_needs_cluster_action(node: Assembled) -> None:
    refused = errors.CLUSTER_AUTHORIZATION_FAILED
    for principal, expected in (("User:ann", refused), ("User:ANONYMOUS", refused), ("User:node", errors.NONE)):
        node.peer = Peer(1, "10.0.0.2", 9093, "CONTROLLER", principal, at_controller=True)
        assert node.ask(envelope_of(asked_by("User:admin")), 0).error_code == expected


def test_what_is_no_request_of_a_client_is_refused(node: Assembled) -> None:
    metadata = envelope_of(asked_by("User:admin", body=MetadataRequest()))
    assert node.ask(metadata, 0).error_code == errors.INVALID_REQUEST
    whole = envelope_of(asked_by("User:admin"))
    for field, value, code in (
        ("request_principal", None, errors.PRINCIPAL_DESERIALIZATION_FAILURE),
        ("request_principal", b"\0\0\x7f", errors.PRINCIPAL_DESERIALIZATION_FAILURE),
        ("client_host_address", b"\1", errors.INVALID_REQUEST),
        ("request_data", b"\0\x13", errors.INVALID_REQUEST),
    ):
        values = {name: getattr(whole, name) for name in ("request_data", "request_principal", "client_host_address")}
        assert node.ask(EnvelopeRequest(**{**values, field: value}), 0).error_code == code, field


def test_a_new_leader_is_asked_again_once_it_knows_the_acls(node: Assembled, monkeypatch: pytest.MonkeyPatch) -> None:
    replies: list[Any] = []
    refusals: list[WireError] = []

    def ask(node_id: int, lane: str, envelope: Any, done: Any, *options: object) -> None:
        done(node.ask(envelope, 0))

    transport: Any = SimpleNamespace(ask=ask)
    forwarding = Forwarding(
        transport,
        leader=lambda: 1,
        clock=lambda: node.now_ms,
        reply=lambda request, response: replies.append(response),
        refuse=lambda request, error: refusals.append(error),
        keeps_principal=lambda: True,
    )
    with monkeypatch.context() as patched:
        patched.setattr(RaftNode, "has_committed", False)
        forwarding.forward(asked_by("User:admin"), node.now_ms)
        assert (replies, refusals) == ([], [])
    node.now_ms += 50
    forwarding.tick(node.now_ms)
    assert [topic.error_code for topic in replies[0].topics] == [errors.NONE]


@pytest.mark.parametrize(("hung_ms", "refused_ms"), [(0, 5_000), (4_000, 9_000), (20_000, 20_000)])
def test_the_wait_for_an_election_begins_when_a_hung_leader_is_given_up(hung_ms: int, refused_ms: int) -> None:
    world = SimpleNamespace(now_ms=0, leader=1, asked=[], refusals=[])
    transport: Any = SimpleNamespace(ask=lambda node_id, lane, message, done, *options: world.asked.append(done))
    forwarding = Forwarding(
        transport,
        leader=lambda: world.leader,
        clock=lambda: world.now_ms,
        reply=lambda request, response: pytest.fail("no leader has responded"),
        refuse=lambda request, error: world.refusals.append((world.now_ms, error.code)),
    )
    forwarding.forward(asked_by("User:admin"), world.now_ms)
    world.now_ms, world.leader = hung_ms, -1
    world.asked.pop()(None)
    while (due_ms := forwarding.next_deadline_ms()) is not None:
        world.now_ms = due_ms
        forwarding.tick(due_ms)
    assert world.refusals == [(refused_ms, errors.REQUEST_TIMED_OUT)]


def test_a_client_cannot_send_one(node: Assembled) -> None:
    node.peer = Peer(1, "10.0.0.9", 1, principal="User:admin")
    assert node.ask(envelope_of(asked_by("User:admin")), 0) is None


def test_a_controller_that_refuses_the_node_is_reported() -> None:

    with pytest.raises(WireError, match="refused the request"):
        response_in(asked_by("User:ann"), EnvelopeResponse(error_code=errors.CLUSTER_AUTHORIZATION_FAILED))
