"""Connections to other nodes: a few for each, opened with the first request and kept.

Theory of operation
-------------------
A *line* is one connection to one node for one purpose (*lane*), so that what may wait (a long poll for the metadata
log) does not delay what may not (a vote). It connects, asks ApiVersions, and then sends requests in the newest version
that both ends know; responses come in order. Nothing here blocks.

The callback of a request is called exactly once: with the response, or with None when the connection broke, the peer
does not know the API, or time ran out. When a line breaks, all its requests fail. The next request connects again, but
not sooner than a moment after the last failure, doubling up to a second; a request before that fails at once.

A host name is looked up for each connection, in a thread: a container's name may resolve late, slowly, or to another
address than before. The name's addresses are tried in order.

Where the other node's listener requires it, a line begins with a TLS handshake, and logs in after ApiVersions. A login
that ends is renewed in time, between other requests.

A missing response cannot show whether a node is slow or lost. The other machine's kernel can, because it answers
however busy the process is. `probe` keeps an idle line for that purpose, and connects once more when the line breaks:

- a refused connection means that the machine is up and no process listens: `refused` is called with the node;
- an unanswered connection attempt or TCP keepalive means that the machine or the network is lost: `unreachable`.

A node without access to the other's listener only connects, and closes again. Its failure is reported only if the
attempt before it succeeded: otherwise a firewall may be the cause.
"""

from __future__ import annotations

import errno
import socket
from collections import defaultdict, deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from threading import Thread
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl import __version__
from logctl.common.errors import LogctlError
from logctl.engine.network.host_names import SocketAddress, resolve
from logctl.engine.network.keepalive import PROBE_KEEPALIVE
from logctl.security.channel import Access, Channel
from logctl.wire.connection import ClientConversation, NotOffered

if TYPE_CHECKING:
    from logctl.engine.network.event_loop import asyncio
    from logctl.security.sasl.exchange import SaslExchange
    from logctl.wire.schema import Message

Done = Callable[[Any], None]

_FIRST_PAUSE_S: Final = 0.05
_LONGEST_PAUSE_S: Final = 1.0
PROBE: Final = "probe"
_PROBE_CONNECT_S: Final = 1.5
"""Long enough for the kernel to repeat a lost SYN."""
_UNREACHABLE: Final = (errno.ETIMEDOUT, errno.EHOSTUNREACH, errno.ENETUNREACH, errno.EHOSTDOWN)
_RENEW_AFTER: Final = 0.85
"""The share of a login's lifetime after which it is renewed."""
PLAIN: Final = Access()


class PeerEndpoint(NamedTuple):
    """`access`: what the listener there requires. `only_connects`: that is unknown, so nothing is sent."""

    host: str
    port: int
    access: Access = PLAIN
    only_connects: bool = False


@dataclass(slots=True)
class LaneTraffic:
    """The totals of one lane to all nodes. Only the bytes include the negotiation of versions and logins."""

    requests: int = 0
    responses: int = 0
    bytes_out: int = 0
    bytes_in: int = 0


class Peers:
    """All lines of a node. `find(node_id, lane)` is the address of that node for that purpose, None when it is not
    known. `on_response` is called after callbacks have run, `log_event` writes to the node's log.
    `on_routine_response`: by lane, what is called instead when the responses were read from a socket."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        find: Callable[[int, str], PeerEndpoint | None],
        *,
        client_id: str,
        timeout_ms: int,
        on_response: Callable[[], None],
        log_event: Callable[[str, str], None],
        on_routine_response: Mapping[str, Callable[[], None]] | None = None,
    ) -> None:
        self._loop = loop
        self._find = find
        self._client_id = client_id
        self._timeout_s = timeout_ms / 1000
        self._on_response = on_response
        self._on_routine_response = on_routine_response or {}
        self._log_event = log_event
        self._lines: dict[tuple[int, str], _Line] = {}
        self.traffic: defaultdict[str, LaneTraffic] = defaultdict(LaneTraffic)
        self.closed = False
        self.refused: Callable[[int], None] = lambda node_id: None
        """Called with the id of a node each time it refuses a connection."""
        self.unreachable: Callable[[int], None] = lambda node_id: None
        """Called with the id of a probed node each time its machine does not answer."""

    def ask(
        self, node_id: int, lane: str, request: Message, done: Done, version: int | None = None, timeout_ms: int = 0
    ) -> None:
        """Send a request. `done` is called with the response, or None, and never before this returns.
        `timeout_ms` replaces the timeout of all lines."""
        line = self._lines.get((node_id, lane))
        if line is None or line.endpoint != self._find(node_id, lane):
            line = self._open(node_id, lane, line)
        if line is None or self.closed:
            self._loop.call_soon(self._complete, done, None)
        else:
            line.ask(request, done, version, timeout_ms / 1000 or self._timeout_s)

    def abandon(self, node_id: int, lane: str) -> None:
        """Close a line whose responses are of no use any more; its pending requests fail at once."""
        line = self._lines.pop((node_id, lane), None)
        if line is not None:
            line.fail()

    def probe(self, node_id: int) -> None:
        """Watch that node's machine and process, from now on."""
        line = self._lines.get((node_id, PROBE))
        if line is None or line.endpoint != self._find(node_id, PROBE):
            line = self._open(node_id, PROBE, line)
        if line is not None:
            line.probe()

    def _open(self, node_id: int, lane: str, old: _Line | None) -> _Line | None:
        if old is not None:
            old.fail()
        endpoint = self._find(node_id, lane)
        if endpoint is None:
            self._lines.pop((node_id, lane), None)
            return None
        line = _Line(self, node_id, endpoint, lane)
        self._lines[node_id, lane] = line
        return line

    def _complete(self, done: Done, response: Any) -> None:
        done(response)
        self._on_response()

    def close(self) -> None:
        """Close every line; pending requests fail."""
        self.closed = True
        for line in self._lines.values():
            line.fail()
        self._lines.clear()

    # ---- for lines ----

    @property
    def loop(self) -> asyncio.AbstractEventLoop:
        return self._loop

    def conversation(self, node_id: int) -> ClientConversation:
        return ClientConversation(self._client_id, software=("logctl", __version__), peer=f"node {node_id}")

    def complete_all(self, answers: list[tuple[Done, Any]], lane: str = "") -> None:
        for done, response in answers:
            done(response)
        if answers:
            self._on_routine_response.get(lane, self._on_response)()

    def report(self, finding: Callable[[int], None], node_id: int, endpoint: PeerEndpoint) -> None:
        """Only the probed address counts: a restarted node may vote before it has registered its other listeners."""
        if endpoint == self._find(node_id, PROBE):
            finding(node_id)
            self._on_response()

    def note(self, message: str) -> None:
        self._log_event("peers", message)


class _Asked(NamedTuple):
    request: Message
    version: int | None
    done: Done
    deadline_s: float


class _Line:
    """One connection. `_waiting` are requests that were not sent yet; those that were are in the conversation."""

    def __init__(self, peers: Peers, node_id: int, endpoint: PeerEndpoint, lane: str) -> None:
        self.endpoint = endpoint
        self._lane, self._traffic = lane, peers.traffic[lane]
        self._peers = peers
        self._node_id = node_id
        self._socket: socket.socket | Channel | None = None
        """What the loop watches: with TLS the channel, once it is connected."""
        self._channel: Channel
        self._lookup_runs = False
        self._awaits_lookup = False
        """False when the line has failed since the lookup began."""
        self._untried: list[SocketAddress] = []
        self._was_refused = False
        self._connected = False
        self._secured = False
        self._exchange: SaslExchange | None = None
        """A login that is not complete."""
        self._renewal: asyncio.TimerHandle | None = None
        self._trouble = ""
        self._probing = False
        self._was_reached = False
        self._failed_handshakes = 0
        self._conversation = peers.conversation(node_id)
        self._waiting: deque[_Asked] = deque()
        self._outgoing = bytearray()
        self._pause_s = _FIRST_PAUSE_S
        self._closed_until_s = 0.0
        self._watch: asyncio.TimerHandle | None = None

    def ask(self, request: Message, done: Done, version: int | None, timeout_s: float) -> None:
        now_s = self._peers.loop.time()
        if self._socket is None and now_s < self._closed_until_s:
            self._peers.loop.call_soon(self._peers.complete_all, [(done, None)])
            return
        self._waiting.append(_Asked(request, version, done, now_s + timeout_s))
        if self._socket is None:
            self._connect()
        elif self._is_ready:
            self._send_waiting()
        self._watch_time()

    @property
    def _is_ready(self) -> bool:
        return self._conversation.negotiated and (self._exchange is None or self._renewal is not None)

    def probe(self) -> None:
        self._probing = True
        if self._socket is None and self._peers.loop.time() >= self._closed_until_s and not self._peers.closed:
            self._connect()

    def _give_up_connecting(self) -> None:
        self._watch = None
        if not self._connected:
            self._not_reached(errno.ETIMEDOUT)

    # ---- the connection ----

    def _connect(self) -> None:
        self._conversation = self._peers.conversation(self._node_id)
        self._connected = self._secured = self._was_refused = False
        self._awaits_lookup = True
        try:
            addresses = resolve(self.endpoint.host, self.endpoint.port, socket.AI_NUMERICHOST)
        except OSError:
            if not self._lookup_runs:
                Thread(target=self._look_up, name="lookup", daemon=True).start()
                self._lookup_runs = True
        else:
            self._on_addresses(addresses)

    def _look_up(self) -> None:
        addresses: Sequence[SocketAddress] = ()
        with suppress(OSError):
            addresses = resolve(self.endpoint.host, self.endpoint.port)
        with suppress(RuntimeError):  # the node has stopped, and its loop is closed
            self._peers.loop.call_soon_threadsafe(self._on_addresses, addresses)

    def _on_addresses(self, addresses: Sequence[SocketAddress]) -> None:
        is_awaited, self._awaits_lookup, self._lookup_runs = self._awaits_lookup, False, False
        if is_awaited and addresses:
            self._untried = list(addresses)
            self._connect_next()
        elif is_awaited:
            self._break(f"its host name {self.endpoint.host!r} does not resolve")

    def _connect_next(self) -> None:
        family, kind, protocol, _, address = self._untried.pop(0)
        try:
            self._socket = bare = socket.socket(family, kind, protocol)
            bare.setblocking(False)
            bare.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for option in PROBE_KEEPALIVE if self._probing else ():
                bare.setsockopt(*option)
            bare.connect(address)
        except BlockingIOError:
            pass
        except OSError as problem:
            self._peers.loop.call_soon(self._not_reached, problem.errno)
            return
        self._await_connection()

    def _await_connection(self) -> None:
        assert self._socket is not None
        self._peers.loop.add_writer(self._socket, self._writable)
        if self._probing:
            self._stop_watching()
            self._watch = self._peers.loop.call_later(_PROBE_CONNECT_S, self._give_up_connecting)

    def _writable(self) -> None:
        if not self._connected:
            bare: Any = self._socket
            code = bare.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
            if code:
                self._not_reached(code)
            elif self.endpoint.only_connects:
                self._was_reached, self._pause_s = True, _FIRST_PAUSE_S
                self.fail()
            else:
                self._open_channel(bare)
        elif self._secured:
            self._write()
        else:
            self._secure()

    def _open_channel(self, bare: socket.socket) -> None:
        """The connection is there."""
        self._connected = True
        self._peers.loop.remove_writer(bare)
        try:
            self._channel = self.endpoint.access.channel(bare, self.endpoint.host, self._failed_handshakes)
        except (LogctlError, OSError, ValueError) as fault:
            self._break(f"TLS cannot begin: {fault}")
            return
        if self.endpoint.access.tls is not None:
            self._socket = self._channel
        self._peers.loop.add_reader(self._watched, self._readable)
        self._secure()

    def _secure(self) -> None:
        """Continue the TLS handshake, and ask for the versions behind it."""
        channel = self._channel
        try:
            self._secured = channel.handshake()
        except OSError as problem:
            self._break_off(problem)
            return
        if self._secured:
            self._outgoing += b"".join(self._conversation.negotiate())
            self._write()
        elif channel.handshake_wants_write:
            self._peers.loop.add_writer(self._watched, self._writable)
        else:
            self._peers.loop.remove_writer(self._watched)

    @property
    def _watched(self) -> socket.socket | Channel:
        assert self._socket is not None
        return self._socket

    def _write(self) -> None:
        channel = self._channel
        try:
            if self._outgoing:
                with memoryview(self._outgoing) as view:
                    sent = channel.send([view])
                del self._outgoing[:sent]
                self._traffic.bytes_out += sent
        except BlockingIOError:
            pass
        except OSError as problem:
            self._break_off(problem)
            return
        if self._outgoing and not channel.write_waits_for_read:
            self._peers.loop.add_writer(self._watched, self._writable)
        else:
            self._peers.loop.remove_writer(self._watched)

    def _readable(self) -> None:
        if not self._secured:
            self._secure()
            return
        channel = self._channel
        while self._receive(channel) and self._socket is not None and self._channel is channel and channel.has_more:
            pass

    def _receive(self, channel: Channel) -> bool:
        """Receive once and act on it; False when nothing was there, or the line is broken."""
        try:
            count = channel.receive(self._conversation.room())
        except BlockingIOError:
            return False
        except OSError as problem:
            self._break_off(problem)
            return False
        if not count:
            self.fail()
            return False
        self._traffic.bytes_in += count
        responses: list[tuple[Done, Any]] = []
        try:
            for answer in self._conversation.arrived(count):
                if answer.context is not None:
                    responses.append((answer.context.done, answer.response))
                    self._traffic.responses += 1
                elif self._conversation.negotiated:
                    self._log_in(answer.response)
        except LogctlError as fault:
            self._break(str(fault), responses)
            return False
        if self._is_ready:
            self._pause_s = _FIRST_PAUSE_S
            self._trouble = ""
            self._send_waiting()
        elif not self._conversation.negotiated and not self._conversation.pending:
            self._outgoing += b"".join(self._conversation.negotiate())
        if self._outgoing:
            self._write()
        self._peers.complete_all(responses, self._lane)
        self._watch_time()
        return True

    # ---- the login ----

    def _log_in(self, response: Any) -> None:
        """The versions are known, or the last request of a login was answered: send the next. Raises LogctlError."""
        login = self.endpoint.access.login
        if login is None:
            return
        if self._exchange is None:
            self._begin_login()
            return
        request = self._exchange.proceed(response)
        if request is not None:
            self._outgoing += b"".join(self._conversation.send(request))
            return
        lifetime_ms, self._exchange = self._exchange.lifetime_ms, None
        if lifetime_ms:
            self._renewal = self._peers.loop.call_later(lifetime_ms * _RENEW_AFTER / 1000, self._begin_login)

    def _begin_login(self) -> None:
        """Get the credentials in a thread: a KDC or an identity provider may be slow."""
        from logctl.security.sasl.exchange import SaslExchange

        login = self.endpoint.access.login
        assert login is not None
        self._exchange = exchange = SaslExchange(login, self.endpoint.host, f"node {self._node_id}")

        def begin() -> None:
            first: Message | LogctlError
            try:
                first = exchange.begin()
            except LogctlError as error:
                first = error
            with suppress(RuntimeError):  # the node has stopped, and its loop is closed
                self._peers.loop.call_soon_threadsafe(self._send_handshake, exchange, first)

        Thread(target=begin, name="login", daemon=True).start()

    def _send_handshake(self, exchange: SaslExchange, first: Message | LogctlError) -> None:
        if exchange is not self._exchange:
            return
        try:
            if isinstance(first, LogctlError):
                raise first
            self._outgoing += b"".join(self._conversation.send(first))
        except LogctlError as error:
            self._break(error.message)
        else:
            self._write()

    def _send_waiting(self) -> None:
        """What the peer does not know is not sent, and answered with None like what was lost."""
        while self._waiting:
            asked = self._waiting.popleft()
            try:
                self._outgoing += b"".join(self._conversation.send(asked.request, asked.version, asked))
                self._traffic.requests += 1
            except NotOffered as refusal:
                self._peers.note(refusal.message)
                self._peers.loop.call_soon(self._peers.complete_all, [(asked.done, None)])
        if self._outgoing and self._socket is not None:
            self._write()

    # ---- its end ----

    def _break_off(self, problem: OSError) -> None:
        """The socket failed, perhaps for a reason that TLS knows."""
        place = f"node {self._node_id} at {self.endpoint.host}:{self.endpoint.port}"
        explained = self._channel.explain(problem, place)
        if problem.errno in _UNREACHABLE:
            self._not_reached(problem.errno)
        elif explained is None:
            self.fail()
        else:
            self._break(f"{explained.message}. {explained.hint}".strip())

    def _break(self, trouble: str, responses: Sequence[tuple[Done, Any]] = ()) -> None:
        """Fail for a reason that does not pass by itself, and note it once."""
        if trouble != self._trouble:
            self._peers.note(f"The connection to node {self._node_id} failed: {trouble}")
        self._trouble = trouble
        self.fail(responses)

    def _not_reached(self, code: int | None) -> None:
        self._was_refused |= code == errno.ECONNREFUSED
        if self._untried and not self._connected:
            self._close_socket()
            self._connect_next()
            return
        was_refused = code == errno.ECONNREFUSED or (self._was_refused and not self._connected)
        self.fail()
        was_reached, self._was_reached = self._was_reached, False
        if self.endpoint.only_connects and not was_reached:
            return
        if was_refused:
            self._peers.report(self._peers.refused, self._node_id, self.endpoint)
        elif code in _UNREACHABLE and self._probing:
            self._peers.report(self._peers.unreachable, self._node_id, self.endpoint)

    def fail(self, responses: Sequence[tuple[Done, Any]] = ()) -> None:
        """The line is broken: its requests fail, and the next attempt is a moment later. `responses` are responses that
        came before it broke."""
        loop = self._peers.loop
        self._close_socket()
        self._awaits_lookup, self._untried = False, []
        self._closed_until_s = loop.time() + self._pause_s
        if self._connected and not self._conversation.negotiated:
            self._failed_handshakes += 1
        if self._connected and self._probing:
            loop.call_at(self._closed_until_s, self.probe)
        self._connected = False
        self._exchange = None
        if self._renewal is not None:
            self._renewal.cancel()
            self._renewal = None
        self._pause_s = min(_LONGEST_PAUSE_S, self._pause_s * 2)
        self._outgoing.clear()
        lost = [(asked.done, None) for asked in (*self._unanswered(), *self._waiting)]
        self._conversation.pending.clear()
        self._waiting.clear()
        self._stop_watching()
        self._peers.complete_all([*responses, *lost])

    def _close_socket(self) -> None:
        if self._socket is not None:
            self._peers.loop.remove_reader(self._socket)
            self._peers.loop.remove_writer(self._socket)
            self._socket.close()
            self._socket = None

    def _stop_watching(self) -> None:
        if self._watch is not None:
            self._watch.cancel()
            self._watch = None

    def _unanswered(self) -> Iterator[_Asked]:
        """What was sent, in order, without the negotiation of versions."""
        return (request.context for request in self._conversation.pending if request.context is not None)

    def _watch_time(self) -> None:
        """See to it that a silent peer is given up."""
        oldest = next(self._unanswered(), None) or next(iter(self._waiting), None)
        if self._watch is not None or oldest is None:
            return
        self._watch = self._peers.loop.call_at(oldest.deadline_s, self._time_is_up)

    def _time_is_up(self) -> None:
        self._watch = None
        oldest = next(self._unanswered(), None) or next(iter(self._waiting), None)
        if oldest is not None and oldest.deadline_s <= self._peers.loop.time():
            self.fail()
        else:
            self._watch_time()
