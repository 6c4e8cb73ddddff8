"""A connection to one broker that never blocks.

Theory of operation
-------------------
A link connects, asks ApiVersions, and then sends the calls submitted to it in order; Kafka answers them in that order.
What is sent and received is up to `ClientConversation` (wire/connection); a link adds the socket and the time.
Nothing here blocks: `Client` watches the sockets of all links and calls `advance` on those that are ready, so that many
brokers are asked at once and a silent one costs only its own answer.

    RESTING -> CONNECTING -> SECURING -> NEGOTIATING -> AUTHENTICATING -> READY -> CLOSED

SECURING is the handshake of TLS (security/channel) and AUTHENTICATING the login with SASL (security/sasl/exchange),
where the cluster's listeners require them. A login may hold for a while only (KIP-368): the link goes back to
AUTHENTICATING in time, behind the calls that were sent and before those that were not. A READY link sends no
change until the broker has reported the expected cluster id (cluster_identity.py).

A call that is not answered in time takes the link with it (`give_up`): Kafka answers in order, so whatever is asked
after it on the same connection would wait behind an answer that may never come. The next call opens a new one.

Under a quota a broker answers at once, names a time to wait (`throttle_time_ms`), and reads nothing more from the
connection until it has passed (KIP-219). Calls submitted meanwhile are kept back, so none of them counts as sent, and
`Client` does not count that time against their deadline.

CONNECTING follows the route of the context (dial.py). Whatever ends the link is one sentence in `failure`, and
every call that waited on it gets that as its error.
"""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Sequence
from enum import Enum
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl import __version__
from logctl.client.connection.call import Call, Traffic
from logctl.client.connection.cluster_identity import ExpectedCluster, OtherCluster, is_safe_on_any_cluster, needs_check
from logctl.client.connection.dial import (
    AdvertisedUnreachable,
    DialFailed,
    DirectDial,
    ThreadDial,
    dial,
    reason_of,
    route_hint,
)
from logctl.client.metadata_request import metadata_request
from logctl.common.errors import AccessDenied, DeadlineExceeded, LogctlError, Unreachable
from logctl.common.system.sockets import WRITE_PARTS
from logctl.security.channel import Access, Channel, Secured
from logctl.security.route import address_text
from logctl.wire.api import API_VERSIONS
from logctl.wire.connection import METADATA, ClientConversation, CorrelatedResponse, expects_response
from logctl.wire.connection import NotOffered as NotOffered
from logctl.wire.schema import Message, Versions

if TYPE_CHECKING:
    from logctl.security.sasl.exchange import SaslExchange

_FIRST_THAT_LEAVES_THE_WAIT_TO_CLIENTS: Final = 2
"""Version of ApiVersions, raised with all others by KIP-219."""
_FIRST_API_VERSIONS: Final = 3
"""Brokers since Apache Kafka 2.4 accept this version, and a refusal of a newer version would cost a round trip."""
_NO_ANSWER: Final = "no answer to the connection attempt"
_LOGIN_PAUSE_S: Final = 1.0
_RENEW_AFTER: Final = 0.85
"""The share of a login's lifetime after which it is renewed."""


class Address(NamedTuple):
    """Where a broker listens."""

    host: str
    port: int

    def __str__(self) -> str:
        return address_text(*self)


class State(Enum):
    RESTING = "resting"
    CONNECTING = "connecting"
    SECURING = "securing"
    NEGOTIATING = "negotiating"
    AUTHENTICATING = "authenticating"
    READY = "ready"
    CLOSED = "closed"


class _OwnCall(Call[Any]):
    """A request that the link sends by itself: for the login, or for the cluster id."""

    __slots__ = ()


_OPENING: Final = (State.CONNECTING, State.SECURING, State.NEGOTIATING, State.AUTHENTICATING)


class Link:
    """A connection to the broker at `address`; see the module's theory of operation."""

    def __init__(
        self, address: Address, client_id: str, access: Access, traffic: Traffic, expected: Sequence[ExpectedCluster]
    ) -> None:
        self.address = address
        self.is_advertised = False
        """The address comes from the cluster, and not from the operator."""
        self.is_spare = False
        """The link was opened ahead, and has had no call yet."""
        self.state = State.RESTING
        self.failure: LogctlError | None = None
        self.secured: Secured | None = None
        self.created_s = time.monotonic()
        self._access = access
        self._traffic = traffic
        self._unconfirmed = expected
        """Empty once the cluster id is checked."""
        self._identity_call: Call[Any] | None = None
        """The Metadata request for that check, while its response is awaited."""
        self._requires_identity = False
        self._login: SaslExchange | None = None
        self._renew_at_s: float | None = None
        self._throttled_until_s = 0.0
        self._awaiting_since_s = time.monotonic()
        self._given_up = False
        self._answered = 0
        self._refused_keys = 0
        self._login_limit = ""
        """The message of a rate limit that has refused the login."""
        self._dial: DirectDial | ThreadDial | None = None
        self._channel: Channel | None = None
        self._queue: deque[Call[Any]] = deque()
        self._conversation = ClientConversation(client_id, software=("logctl", __version__), peer=str(address))
        self._conversation.api_versions_version = _FIRST_API_VERSIONS
        self._outgoing: deque[memoryview] = deque()
        self._unsent: deque[tuple[int, Call[Any]]] = deque()
        self._written_bytes = 0
        self._queued_bytes = 0

    # -- what the client asks of a link ------------------------------------------------------------------------------

    @property
    def versions(self) -> dict[int, Versions]:
        """What the broker serves, by API key; empty while that is not known."""
        return self._conversation.versions

    def submit(self, call: Call[Any]) -> None:
        """Send `call` as soon as the broker's versions are known; fails it at once on a link that is closed."""
        call.link = self
        if self.is_spare:
            self.is_spare, self._awaiting_since_s = False, time.monotonic()
        if self.state is State.READY and self._renew_at_s is not None and time.monotonic() >= self._renew_at_s:
            self._begin_login()
        if self.state is State.CLOSED:
            call.error = self.failure
        else:
            self._queue.append(call)
            self.resume()

    def require_identity(self) -> None:
        """Ask for the cluster id now, if a certain id is expected; `is_usable` then waits for the check."""
        if not self._requires_identity and any(expected.cluster_id for expected in self._unconfirmed):
            self._requires_identity = True
            self.submit(Call(metadata_request()))

    @property
    def is_usable(self) -> bool:
        return self.state is State.READY and not (self._requires_identity and self._unconfirmed)

    @property
    def is_opening(self) -> bool:
        return self.state in _OPENING

    @property
    def throttled_s(self) -> float:
        """How long the broker's quota still delays requests."""
        return max(0.0, self._throttled_until_s - time.monotonic())

    @property
    def silent_s(self) -> float:
        """For how long nothing was received while a response is pending."""
        awaited = self.state in _OPENING or bool(self._conversation.pending)
        return time.monotonic() - self._awaiting_since_s if awaited else 0.0

    @property
    def keeps_back(self) -> bool:
        """Whether calls wait here for the end of a throttle."""
        return self.state is State.READY and bool(self._queue) and self._identity_call is None

    def resume(self) -> None:
        """Send the waiting calls in order, as far as a throttle and the check of the cluster id allow."""
        while self._queue and self.state is State.READY and not self.throttled_s:
            request = self._queue[0].request
            if self._unconfirmed and self._identity_call is None and needs_check(request):
                self._ask_identity()
            elif self._unconfirmed and not is_safe_on_any_cluster(request):
                return
            else:
                self._send(self._queue.popleft())

    def inherit(self, before: Link) -> None:
        """Take over what is known of the broker from an earlier connection, also since when it has not answered."""
        self._conversation.versions, self.secured = before.versions, before.secured
        if before._given_up:
            self._awaiting_since_s = before._awaiting_since_s
        self._throttled_until_s = before._throttled_until_s

    def open(self, delay_s: float = 0.0) -> None:
        """Begin to connect. Name resolution is the one step that blocks."""
        self.state = State.CONNECTING
        self._dial = dial(self._access.route, *self.address, delay_s)
        self._finish_connecting()

    def fileno(self) -> int:
        end = self._channel or self._dial
        return end.fileno() if end is not None else -1

    @property
    def wants_write(self) -> bool:
        if self.state is State.SECURING:
            assert self._channel is not None
            return self._channel.handshake_wants_write
        if self._channel is not None and self._channel.write_waits_for_read:
            return False
        if self.state is State.CONNECTING:
            return self._dial is not None and self._dial.wants_write
        return bool(self._outgoing)

    @property
    def busy(self) -> bool:
        """Something is under way: an answer is awaited, or calls or bytes wait to be sent."""
        awaited = self.state in _OPENING or bool(self._conversation.pending)
        return awaited or bool(self._outgoing) or self.keeps_back

    def advance(self, *, readable: bool, writable: bool) -> None:
        """The socket is ready: do what can be done without blocking."""
        try:
            if self.state is State.CONNECTING:
                self._finish_connecting()
                return
            if self.state is State.SECURING:
                self._secure()
                return
            if readable:
                self._receive()
            if writable and self._outgoing:
                self._flush()
        except OSError as error:
            self._fail(self._explain_error(error))
        except LogctlError as error:
            self._close(error)

    def notice_end(self) -> None:
        """Close an idle connection that the broker has closed."""
        assert self._channel is not None
        if self._channel.ended():
            self.close()

    def close(self) -> None:
        self._close(Unreachable(f"{self.address}: the connection was closed"))

    def give_up(self, limit: str, only: Call[Any] | None = None) -> None:
        """Fail the pending calls after the deadline, or `only` that call, and close once no call is left. Each error
        says how far the call got. `limit`: see Deadline."""
        silence = self.explain_silence()
        for call in self._waiting() if only is None else [only]:
            if call.sent:
                call.error = DeadlineExceeded(f"{silence}: the {call.name} request was sent and not answered {limit}")
            elif self.state is State.CONNECTING and not self._login_limit:
                call.error = self._not_connected(_NO_ANSWER if self.is_advertised else f"{_NO_ANSWER} {limit}")
            else:
                call.error = Unreachable(self.explain_silence(limit))
        self._queue = deque(call for call in self._queue if not call.done)
        self._close_if_abandoned()

    def _close_if_abandoned(self) -> None:
        if all(isinstance(call, _OwnCall) for call in self._waiting()):
            self._given_up = True
            self.close()

    def explain_silence(self, limit: str = "") -> str:
        """What the broker did not do before the deadline, from the state of the connection. `limit`: 'within 10 s'."""
        when = f" {limit}" if limit else ""
        if self._login_limit and self.is_opening:
            return f"{self._login_limit}; no login was accepted{when}"
        if self.state is State.CONNECTING:
            return self._not_connected(f"{_NO_ANSWER}{when}").message
        if self.state is State.SECURING:
            return f"{self.address}: the server accepted the connection but did not answer the TLS handshake{when}"
        if self.state is State.NEGOTIATING:
            wanted = "Kafka listener" if self.secured else "plaintext Kafka listener"
            question = f"is this a {wanted}, and does its controller quorum have a leader?"
            return f"{self.address}: the server accepted the connection but sent nothing{when}; {question}"
        if self.state is State.AUTHENTICATING:
            return f"{self.address}: the broker did not answer the login{when}"
        return f"{self.address}: the broker did not answer {limit or 'in time'}"

    # -- connecting --------------------------------------------------------------------------------------------------

    def _not_connected(self, reason: str) -> Unreachable:
        """Return the error of a connection attempt, which names the route and an advertised address as such."""
        route = self._access.route
        message = f"{self.address} {route.detour(*self.address)}".rstrip() + f": {reason}"
        if self.is_advertised and not self.versions:
            return AdvertisedUnreachable(f"advertised address {message}", route_hint(route, *self.address))
        return Unreachable(message)

    def _finish_connecting(self) -> None:
        assert self._dial is not None
        try:
            if (connection := self._dial.advance()) is None:
                return
            self._channel = self._access.channel(connection, self.address.host, self._refused_keys)
        except DialFailed as error:
            self._close(self._not_connected(str(error)))
            return
        except ValueError as error:
            self._close(Unreachable(f"{self.address}: the host name is not valid for TLS ({error})"))
            return
        except (LogctlError, OSError) as error:
            self._close(error if isinstance(error, LogctlError) else self._explain_error(error))
            return
        self.state = State.SECURING
        self._secure()

    def _secure(self) -> None:
        assert self._channel is not None
        try:
            if not self._channel.handshake():
                return
        except OSError as error:
            self._fail(self._explain_error(error))
            return
        self.secured = self._channel.secured()
        self.state = State.NEGOTIATING
        self._write(self._conversation.negotiate())

    def _versions_answered(self) -> None:
        if not self._conversation.negotiated:
            self._write(self._conversation.negotiate())
        elif self._access.login is None:
            self._welcome()
        else:
            self._begin_login()

    def _welcome(self) -> None:
        self._answered = 0
        self.state = State.READY
        self.resume()

    def _ask_identity(self) -> None:
        """Send a Metadata request: the first waiting call, if that is such a request."""
        first = self._queue[0].request
        is_metadata = first.api_key == METADATA and is_safe_on_any_cluster(first)
        call = self._identity_call = self._queue.popleft() if is_metadata else _OwnCall(metadata_request())
        self._send(call)
        if isinstance(call.error, NotOffered):  # a controller's listener
            self._check_identity(call, None)

    def _check_identity(self, call: Call[Any], cluster_id: str | None) -> None:
        """Confirm the cluster, or fail all calls and close."""
        try:
            for expected in self._unconfirmed:
                expected.check(str(self.address), cluster_id)
        except OtherCluster as error:
            call.response, call.error = None, error
            self._close(error)
        else:
            self._unconfirmed, self._identity_call = (), None

    # -- logging in --------------------------------------------------------------------------------------------------

    def _begin_login(self) -> None:
        from logctl.security.sasl.exchange import SaslExchange

        assert self._access.login is not None
        self.state = State.AUTHENTICATING
        self._login = SaslExchange(self._access.login, self.address.host, str(self.address))
        try:
            self._ask(self._login.begin())
        except LogctlError as error:
            self._close(error)

    def _ask(self, request: Message) -> None:
        call = _OwnCall(request)
        self._send(call)
        if call.error is not None:
            self._close(call.error)

    def _login_answered(self, call: Call[Any]) -> None:
        from logctl.security.sasl.exchange import LoginThrottled

        assert self._login is not None
        try:
            following = self._login.proceed(call.response)
        except LoginThrottled as error:
            self._login_limit = error.message
            self._reconnect(_LOGIN_PAUSE_S)
            return
        except LogctlError as error:
            self._close(error)
            return
        if following is not None:
            self._ask(following)
            return
        lifetime_ms = self._login.lifetime_ms
        self._renew_at_s = time.monotonic() + lifetime_ms / 1000 * _RENEW_AFTER if lifetime_ms > 0 else None
        self._welcome()

    # -- writing -----------------------------------------------------------------------------------------------------

    def _send(self, call: Call[Any]) -> None:
        idle = not self._conversation.pending
        try:
            version = self._conversation.version_for(call.request.api_key, call.max_version)
            parts = self._conversation.send(call.request, version, call)
        except NotOffered as error:
            call.error = error
            return
        if idle and self.state is State.READY:
            self._awaiting_since_s = time.monotonic()
        self._unsent.append((self._queued_bytes, call))
        self._write(parts)

    def _write(self, parts: list[Any]) -> None:
        self._traffic.requests += 1
        if len(parts) > WRITE_PARTS:
            parts = [b"".join(parts)]
        for part in parts:
            if part:
                self._outgoing.append(memoryview(part))
                self._queued_bytes += len(part)
        try:
            self._flush()
        except OSError as error:
            self._fail(self._explain_error(error))

    def _flush(self) -> None:
        assert self._channel is not None
        while self._outgoing:
            batch = [self._outgoing[i] for i in range(min(len(self._outgoing), WRITE_PARTS))]
            try:
                written = self._channel.send(batch)
            except BlockingIOError:
                return
            self._written_bytes += written
            self._traffic.bytes_sent += written
            self._drop(written)
            self._mark_sent()

    def _drop(self, written: int) -> None:
        while written:
            first = self._outgoing[0]
            if written < first.nbytes:
                self._outgoing[0] = first[written:]
                return
            written -= first.nbytes
            self._outgoing.popleft()

    def _mark_sent(self) -> None:
        while self._unsent and self._unsent[0][0] < self._written_bytes:
            _, call = self._unsent.popleft()
            call.sent = True
            if not expects_response(call.request):
                call.response = Message()  # marks the call as done

    # -- reading -----------------------------------------------------------------------------------------------------

    def _receive(self) -> None:
        while self._channel is not None:
            try:
                count = self._channel.receive(self._conversation.room())
            except BlockingIOError:
                return
            if count == 0:
                self._fail(self._explain_end())
                return
            self._awaiting_since_s = time.monotonic()
            self._traffic.bytes_received += count
            self._arrived(count)

    def _arrived(self, count: int) -> None:
        for answer in self._conversation.arrived(count):
            self._answered_with(answer)
            if self.state is State.CLOSED:
                return
        if (pending := self._conversation.pending) and pending[0].context and pending[0].context.done:
            self._close_if_abandoned()

    def _answered_with(self, answer: CorrelatedResponse) -> None:
        call: Call[Any] | None = answer.context
        if call is None:
            self._versions_answered()
            return
        call.response = answer.response
        if isinstance(call, _OwnCall) and call is not self._identity_call:
            self._login_answered(call)
        else:
            self._answered += 1
            self._traffic.responses += 1
            self._heed_throttle(call.response)
            if call is self._identity_call:
                self._check_identity(call, call.response.cluster_id)
                self.resume()

    def _heed_throttle(self, response: Any) -> None:
        """Brokers before Apache Kafka 2.0 waited themselves before they answered."""
        wait_ms = getattr(response, "throttle_time_ms", 0)
        if wait_ms > 0 and self.versions.get(API_VERSIONS, (0, 0))[1] >= _FIRST_THAT_LEAVES_THE_WAIT_TO_CLIENTS:
            self._throttled_until_s = max(self._throttled_until_s, time.monotonic() + wait_ms / 1000)

    # -- ending ------------------------------------------------------------------------------------------------------

    def _fail(self, failure: LogctlError) -> None:
        """Close; or connect again with the next key of the keystore, where the broker may have refused this key."""
        if self.state not in (State.SECURING, State.NEGOTIATING) or self._refused_keys + 1 >= self._access.key_count:
            self._close(failure)
            return
        self._refused_keys += 1
        self._reconnect()

    def _reconnect(self, delay_s: float = 0.0) -> None:
        """Replace a connection on which no call is pending."""
        assert self._channel is not None
        self._channel.close()
        self._channel = None
        self._conversation.pending.clear()
        self._outgoing.clear()
        self._written_bytes = self._queued_bytes = 0
        self.open(delay_s)

    def _close(self, failure: LogctlError) -> None:
        if self.state is State.CLOSED:
            return
        self.state = State.CLOSED
        self.failure = failure
        for open_end in (self._channel, self._dial):
            if open_end is not None:
                open_end.close()
        self._channel = self._dial = None
        for call in self._waiting():
            call.error = failure
        self._conversation.pending.clear()
        self._unsent.clear()
        self._queue.clear()
        self._outgoing.clear()

    def _waiting(self) -> list[Call[Any]]:
        sent = [request.context for request in self._conversation.pending]
        known = [*sent, *(call for _, call in self._unsent), *self._queue]
        return [call for call in known if call is not None and not call.done]

    def _explain_error(self, error: OSError) -> LogctlError:
        known = self._channel.explain(error, str(self.address)) if self._channel is not None else None
        ended = isinstance(error, ConnectionError) or type(error).__name__ in ("SSLEOFError", "SSLZeroReturnError")
        if known is None and ended and self.state is not State.CONNECTING:
            return self._explain_end()
        return known or Unreachable(f"{self.address}: {reason_of(error)}")

    def _explain_end(self) -> LogctlError:
        if self.state is State.NEGOTIATING:
            return Unreachable(
                f"{self.address}: the server closed the connection without answering", _hint_for_early_end(self._access)
            )
        if self.state is State.AUTHENTICATING:
            return AccessDenied(f"{self.address}: the broker closed the connection during the login")
        if self._access.login is None and not self._answered:
            protocol = "SASL_SSL" if self.secured else "SASL_PLAINTEXT"
            return Unreachable(
                f"{self.address}: the broker closed the connection at the first request",
                f"the listener may require a login: set security.protocol={protocol}, sasl.mechanism, sasl.username",
            )
        return Unreachable(f"{self.address}: the broker closed the connection")


def _hint_for_early_end(access: Access) -> str:
    if access.tls is None:
        return "the port may expect TLS (security.protocol=SSL), or a protocol other than Kafka's"
    if access.tls.identity is None:
        return "the listener may require a client certificate (ssl.keystore.location)"
    return (
        "check the broker's log: the broker may distrust the client certificate, or the certificate's subject may "
        "match no rule of ssl.principal.mapping.rules"
    )
