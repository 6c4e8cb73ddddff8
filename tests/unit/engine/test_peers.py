"""Connections to other nodes, over real sockets: each request gets one response or None, whatever the peer does."""

from __future__ import annotations

import socket
import struct
from collections.abc import Callable, Iterator
from functools import partial
from threading import Event, current_thread, main_thread
from typing import Any

import pytest
from support.fakes.scripted import SILENCE, ScriptedBroker

from logctl.engine.network.peers import PeerEndpoint, Peers
from logctl.engine.network.poller import TickLoop
from logctl.wire import errors
from logctl.wire.messages.api_versions import ApiVersion, ApiVersionsResponse
from logctl.wire.messages.metadata import MetadataRequest
from logctl.wire.messages.vote import VoteRequest, VoteResponse


class Room:
    """A node with its connections; `responses` has the responses."""

    def __init__(self, endpoints: dict[int, PeerEndpoint], timeout_ms: int = 2000) -> None:
        self.loop = TickLoop()
        self.responses: list[Any] = []
        self.said: list[str] = []
        self.refused: list[int] = []
        self.endpoints = endpoints
        self.peers = Peers(
            self.loop,
            lambda node_id, lane: self.endpoints.get(node_id),
            client_id="node-1",
            timeout_ms=timeout_ms,
            on_response=lambda: None,
            log_event=lambda kind, sentence: self.said.append(sentence),
        )
        self.peers.refused = self._refused

    def ask(self, request: Any, node_id: int = 2, lane: str = "quorum") -> None:
        self.peers.ask(node_id, lane, request, self._heard)

    def _heard(self, response: Any) -> None:
        self.responses.append(response)
        self.loop.stop()

    def _refused(self, node_id: int) -> None:
        self.refused.append(node_id)
        self.loop.stop()

    def answers(self, count: int) -> list[Any]:
        """The first answers, when so many are there."""
        while len(self.responses) < count:
            self.loop.run_forever()
        return self.responses

    def close(self) -> None:
        self.peers.close()
        self.loop.close()


@pytest.fixture
def broker() -> Iterator[ScriptedBroker]:
    with ScriptedBroker() as scripted:
        scripted.answer("Vote", lambda request, version: VoteResponse(error_code=7))
        yield scripted


@pytest.fixture
def room(broker: ScriptedBroker) -> Iterator[Room]:
    made = Room({2: PeerEndpoint("127.0.0.1", broker.port)}, timeout_ms=300)
    yield made
    made.close()


def test_requests_of_a_connection_are_answered_in_order(room: Room, broker: ScriptedBroker) -> None:
    answers = iter(range(10, 13))
    broker.answer("Vote", lambda request, version: VoteResponse(error_code=next(answers)))
    for _ in range(3):
        room.ask(VoteRequest())
    assert [one.error_code for one in room.answers(3)] == [10, 11, 12]
    assert broker.count("ApiVersions") == 1, "one line, opened once"


def test_waiting_fetches_do_not_delay_other_requests(room: Room, broker: ScriptedBroker) -> None:
    broker.answer("Metadata", lambda request, version: SILENCE)
    room.ask(MetadataRequest(), lane="metadata")
    room.ask(VoteRequest(), lane="quorum")
    assert [type(one) for one in room.answers(1)] == [VoteResponse]


def test_a_connection_is_replaced_after_a_timeout(room: Room, broker: ScriptedBroker) -> None:
    broker.answer("Vote", lambda request, version: SILENCE)
    room.ask(VoteRequest())
    assert room.answers(1) == [None]
    broker.answer("Vote", lambda request, version: VoteResponse(error_code=9))
    while room.responses[-1] is None:
        room.ask(VoteRequest())
        room.answers(len(room.responses) + 1)
    assert room.responses[-1].error_code == 9


def test_a_refused_connection_and_an_unknown_node_give_no_response() -> None:
    room = Room({2: PeerEndpoint("127.0.0.1", 1)})
    room.ask(VoteRequest())
    room.ask(VoteRequest(), node_id=3)
    assert room.answers(2) == [None, None]
    room.close()


def test_an_unsupported_api_fails_that_request_only(room: Room) -> None:
    room.ask(MetadataRequest())
    room.ask(VoteRequest())
    answers = room.answers(2)
    assert sorted(type(one).__name__ for one in answers) == ["NoneType", "VoteResponse"]
    room.ask(MetadataRequest())
    room.ask(VoteRequest())
    assert len(room.answers(4)) == 4, "also when the line is open already"
    assert any("does not offer Metadata" in sentence for sentence in room.said)


def test_an_older_version_of_api_versions_is_negotiated(room: Room, broker: ScriptedBroker) -> None:
    def answer(request: Any, version: int) -> Any:
        rows = [ApiVersion(api_key=18, max_version=3), ApiVersion(api_key=52, max_version=2)]
        if version <= 3:
            return ApiVersionsResponse(api_keys=rows)
        body = ApiVersionsResponse(error_code=errors.UNSUPPORTED_VERSION, api_keys=rows[:1]).encode(0)
        return struct.pack(">ii", len(body) + 4, 1) + body

    broker.answer("ApiVersions", answer)
    room.ask(VoteRequest())
    assert [one.error_code for one in room.answers(1)] == [7]


def test_a_response_before_a_malformed_one_is_delivered(room: Room, broker: ScriptedBroker) -> None:
    both = VoteResponse(error_code=7).encode(2)
    stream = struct.pack(">iib", len(both) + 5, 2, 0) + both + struct.pack(">iib", 5, 99, 0)
    broker.answer("Vote", lambda request, version: stream)
    room.ask(VoteRequest())
    assert [one.error_code for one in room.answers(1)] == [7]


def test_a_closed_connection_fails_its_pending_requests(room: Room, broker: ScriptedBroker) -> None:
    broker.answer("Vote", lambda request, version: None)
    room.ask(VoteRequest())
    room.ask(VoteRequest())
    assert room.answers(2) == [None, None]


def test_a_peer_that_moved_is_found_at_its_new_address(room: Room) -> None:
    room.ask(VoteRequest())
    room.answers(1)
    with ScriptedBroker() as elsewhere:
        elsewhere.answer("Vote", lambda request, version: VoteResponse(error_code=8))
        room.endpoints[2] = PeerEndpoint("127.0.0.1", elsewhere.port)
        room.ask(VoteRequest())
        assert room.answers(2)[-1].error_code == 8


def test_the_end_of_a_process_is_noticed_by_refused_connections() -> None:
    with ScriptedBroker() as listening:
        room = Room({2: PeerEndpoint("127.0.0.1", listening.port)})
        room.peers.probe(2)
        room.ask(VoteRequest())
        room.answers(1)
        assert not room.refused, "the peer listens"
    room.loop.run_forever()
    assert room.refused[:1] == [2], "reported without a request"
    room.close()


def test_a_peer_that_closes_connections_but_listens_is_not_reported_as_gone(room: Room, broker: ScriptedBroker) -> None:
    room.peers.probe(2)
    room.ask(VoteRequest())
    room.answers(1)
    broker.hang_up()
    while len(room.responses) < 2 or room.responses[-1] is None:
        room.ask(VoteRequest())
        room.answers(len(room.responses) + 1)
    assert not room.refused


def test_a_probe_that_only_connects_reports_a_refusal_only_after_a_success(room: Room) -> None:
    def probe() -> None:
        room.peers.probe(3)
        line = room.peers._lines[3, "probe"]
        while line._socket is not None or room.loop.time() < line._closed_until_s:
            room.loop.call_later(0.01, room.loop.stop)
            room.loop.run_forever()

    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        room.endpoints[3] = PeerEndpoint(*listener.getsockname(), only_connects=True)
        probe()
        listener.listen()
        probe()
        assert not room.refused
    probe()
    assert room.refused == [3]


def test_a_removed_peer_is_not_contacted(room: Room) -> None:
    room.peers.close()
    room.peers.probe(2)
    room.ask(VoteRequest())
    assert room.answers(1) == [None]


@pytest.mark.parametrize("host", ["a..invalid", "ä..invalid", "x" * 64 + ".invalid"])
def test_a_malformed_host_name_fails_the_request_like_an_unknown_host(room: Room, host: str) -> None:
    room.endpoints[3] = PeerEndpoint(host, 9093)
    room.loop.set_exception_handler(lambda loop, context: room._heard(context["exception"]))
    room.ask(VoteRequest(), node_id=3)
    assert room.answers(1) == [None]
    assert room.said == [f"The connection to node 3 failed: its host name {host!r} does not resolve"]


class Names:
    """Stands in for the resolver: `addresses` are those of every name. A lookup waits until `answers` is set."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.addresses: list[str] = []
        self.answers = Event()
        self.answers.set()
        self._numeric = partial(socket.getaddrinfo, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST)
        monkeypatch.setattr(socket, "getaddrinfo", self._look_up)

    def _look_up(self, host: bytes, port: int, flags: int, **_: object) -> list[Any]:
        if flags & socket.AI_NUMERICHOST or host[:1].isdigit():
            return self._numeric(host, port)
        assert current_thread() is not main_thread(), "a lookup would stop the node"
        self.answers.wait()
        if not self.addresses:
            raise socket.gaierror(socket.EAI_NONAME, "unknown")
        return [self._numeric(address, port)[0] for address in self.addresses]


def test_a_slow_lookup_delays_no_other_node(
    room: Room, broker: ScriptedBroker, monkeypatch: pytest.MonkeyPatch
) -> None:
    names = Names(monkeypatch)
    names.answers.clear()
    room.endpoints[3] = PeerEndpoint("kafka-3", broker.port)
    room.ask(VoteRequest(), node_id=3)
    assert room.answers(1) == [None]
    while room.responses[-1] is None:
        room.ask(VoteRequest())
        room.answers(len(room.responses) + 1)
    names.answers.set()


def test_a_name_may_resolve_late_and_to_other_addresses(
    room: Room, broker: ScriptedBroker, monkeypatch: pytest.MonkeyPatch
) -> None:
    def ask_until(condition: Callable[[], object]) -> None:
        while not condition():
            room.ask(VoteRequest(), node_id=3)
            room.answers(len(room.responses) + 1)

    names = Names(monkeypatch)
    room.endpoints[3] = PeerEndpoint("kafka-3", broker.port)
    ask_until(lambda: room.said)
    names.addresses = ["127.0.0.2"]
    ask_until(lambda: room.refused)
    assert room.refused == [3]
    names.addresses = ["127.0.0.2", "127.0.0.1"]
    ask_until(lambda: room.responses[-1] is not None or len(room.refused) > 1)
    assert room.refused == [3], "a refusal counts only if no address of the name accepts"
