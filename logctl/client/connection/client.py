"""The Kafka client of the administration suite: one connection per broker, many requests at once, one deadline.

`submit` sends a request, and `wait` serves all connections until the given calls are done or the deadline has passed;
`ask` is both for a single request. A client belongs to one thread. Other threads may cancel its deadline, and read
`requests_sent`, `bytes_sent` and `bytes_received`.

A broker that cannot handle a request may close the connection, which also fails the requests behind that request. So a
lookup whose connection broke is repeated on a connection of its own (`_ask_alone`).
"""

from __future__ import annotations

import math
import selectors
import time
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, NamedTuple

from logctl.client.connection.call import Call, Traffic
from logctl.client.connection.cluster_identity import ExpectedCluster, OtherCluster
from logctl.client.connection.link import Address, Link, State
from logctl.client.deadline import LOOK_AGAIN_S, Deadline, this_thread
from logctl.client.metadata_request import metadata_request
from logctl.common.errors import AccessDenied, DeadlineExceeded, LogctlError, Unreachable, UsageError
from logctl.common.system.posix_only import NO_CLUSTER_HINT
from logctl.common.system.sockets import ready_sockets
from logctl.common.trace import tracers
from logctl.security.channel import Access, Secured
from logctl.security.route import Route, TunnelDown
from logctl.wire.schema import Message, RequestMessage, Versions

_NEXT_ADDRESS_AFTER_S: Final = 1.0
"""How long connecting may take before the next broker is tried as well."""
_NEXT_ANSWER_AFTER_S: Final = 5.0
"""How long the response may then take, or a third of the time left if that is less."""
_LEAST_PATIENCE_S: Final = 0.25
_CONNECT_SHARE: Final = 6
"""One of several brokers may take this part of the time left to connect: a sixth."""
_LOOKUPS: Final = ("Describe", "List", "GroupDescribe", "OffsetFetch", "FindCoordinator")
"""Parts of the names of the APIs that change nothing, keep no session and are answered without waiting."""
_CLOSINGS: Final = 2
_ALONE_S: Final = 5.0
"""How long repeating a lookup may take, or a third of the time left if that is less."""
_SILENCE_HINT: Final = (
    "if the address is right, the broker's process may hang or its disk may have stalled: "
    "check the node's log and, on a logctl node, the metric logctl_log_dir_stalled"
)


class Lost(Unreachable):
    """The connection broke after the request had been sent: the broker may have acted on it."""


class ClosesAtRequest(Lost):
    """A running broker closes the connection whenever it gets this request, so a retry is useless."""


class Gathered[KeyT, AnswerT](NamedTuple):
    """The responses of several brokers, by the keys of the requests, and the errors of the others."""

    answers: dict[KeyT, AnswerT]
    missing: dict[KeyT, LogctlError]

    @property
    def complete(self) -> bool:
        return not self.missing

    def some(self) -> Gathered[KeyT, AnswerT]:
        """Itself. Raises the error when no broker answered; a denial comes before any other error."""
        if self.answers or not self.missing:
            return self
        errors = list(self.missing.values())
        for error in errors:
            if len(errors) == 1 or isinstance(error, AccessDenied):
                raise error
        raise Unreachable("no broker answered: " + "; ".join(error.message for error in errors), errors[0].hint)


class Client:
    """Connections to the brokers of one cluster. `bootstrap`: the first addresses; others come from metadata. `access`:
    what its listeners require; without it they are plaintext and without a login."""

    def __init__(self, bootstrap: Sequence[Address], client_id: str = "logctl", access: Access | None = None) -> None:
        self.bootstrap = list(bootstrap)
        self._client_id = client_id
        self._access = access or Access()
        self._links: dict[Address, Link] = {}
        self._traffic = Traffic()
        self.timeouts = 0
        """The number of calls that were given up."""
        self.on_throttle: Callable[[Address, float], None] = lambda address, wait_s: None
        """Called when a request has to wait because of a quota, with the broker and the time."""
        self.expected_cluster = ExpectedCluster()
        """Holds for the connections that are opened after it is set."""
        self.checks_cluster = True
        """False for controllers, which answer no Metadata request; each request to them names the cluster."""
        self.find_fallback: Callable[[], Mapping[Address, ExpectedCluster]] = dict
        """Called once no bootstrap address answers; returns further addresses, each with the cluster it must serve."""
        self.fallback: dict[Address, ExpectedCluster] = {}

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        for link in self._links.values():
            link.close()
        self._links.clear()

    @property
    def route(self) -> Route:
        return self._access.route

    @property
    def principal(self) -> str | None:
        """'User:ann' for a login with a user name; None where the broker derives the principal."""
        from logctl.security.sasl.client import Login

        login = self._access.login
        return f"User:{login.user}" if isinstance(login, Login) and not login.is_token else None

    @property
    def password_place(self) -> str:
        """The file and line of client properties that hold the login's password; empty for any other source."""
        return getattr(self._access.login, "place", "")

    @property
    def uses_iam(self) -> bool:
        """Whether the login is an identity of AWS IAM."""
        return getattr(self._access.login, "is_iam", False)

    @property
    def is_anonymous(self) -> bool:
        """Whether brokers see User:ANONYMOUS: the client has neither a login nor a certificate."""
        tls = self._access.tls
        return self._access.login is None and (tls is None or tls.identity is None)

    @property
    def requests_sent(self) -> int:
        """Of all connections since the client was made, including those for versions and logins."""
        return self._traffic.requests

    @property
    def bytes_sent(self) -> int:
        """Of all connections, without what TLS adds."""
        return self._traffic.bytes_sent

    @property
    def bytes_received(self) -> int:
        """Of all connections, without what TLS adds."""
        return self._traffic.bytes_received

    @property
    def traffic_bytes(self) -> int:
        """The bytes sent and received."""
        return self.bytes_sent + self.bytes_received

    @property
    def silent_s(self) -> float:
        """The longest time for which a broker has sent nothing while a response is pending."""
        return max((link.silent_s for link in self._links.values()), default=0.0)

    def submit[ResponseT: Message](
        self, address: Address, request: RequestMessage[ResponseT], max_version: int | None = None
    ) -> Call[ResponseT]:
        """Send a request to the broker at `address`, and connect first if necessary."""
        call: Call[ResponseT] = Call(request, max_version)
        self._link(address).submit(call)
        if wait_s := call.throttled_s:
            self.on_throttle(address, wait_s)
        return call

    def wait(self, calls: Iterable[Call[Any]], deadline: Deadline, *, any_one: bool = False) -> None:
        """Serve all connections until the calls (or any one of them) are done, or until the deadline. The time that a
        quota delays one of them does not count."""
        pending = list(calls)
        enough = any if any_one else all
        self._drive(lambda: enough(call.done for call in pending), deadline, pending)

    def turn(self, calls: Iterable[Call[Any]], wait_s: float) -> None:
        """Receive for at most `wait_s`; returns as soon as one of the calls is done."""
        pending = list(calls)
        self._drive(lambda: any(call.done for call in pending), Deadline(wait_s))

    def throttled_s(self, address: Address) -> float:
        """How long the quota of the broker at `address` still delays requests."""
        link = self._links.get(address)
        return link.throttled_s if link is not None else 0.0

    def ask[ResponseT: Message](
        self, address: Address, request: RequestMessage[ResponseT], deadline: Deadline
    ) -> ResponseT:
        """The response of one broker. Raises Unreachable, NotOffered, or DeadlineExceeded when it does not answer."""
        call = self.submit(address, request)
        self.wait([call], deadline)
        return self._finish_or_repeat(call, deadline)

    def ask_one_of[ResponseT: Message](
        self, addresses: Sequence[Address], request: RequestMessage[ResponseT], deadline: Deadline
    ) -> ResponseT:
        """The response of the first of several brokers. When it is slow, the next ones are asked as well, and the first
        response counts. For requests that change nothing. Raises what `ask` does."""
        calls: list[Call[ResponseT]] = []
        for address in addresses:
            calls.append(self.submit(address, request))
            self._give_time(calls, deadline)
            if _decided(calls):
                break
        self._drive(lambda: _decided(calls) or all(call.done for call in calls), deadline, calls)
        chosen = next((call for call in calls if _decided([call])), calls[0])
        for call in calls:
            if call is not chosen and not call.done:
                self._give_up(call, deadline)
        return self._finish_or_repeat(chosen, deadline)

    def _give_time(self, calls: Sequence[Call[Any]], deadline: Deadline) -> None:
        """Wait as long as the last broker may take to connect, and then to answer."""
        last = calls[-1]
        assert last.link is not None
        connect_s = _patience_s(last.link, _NEXT_ADDRESS_AFTER_S)
        self._drive(lambda: _decided(calls) or not last.connecting, deadline.at_most(connect_s), calls)
        if not (last.done or last.connecting):
            answer_s = _patience_s(last.link, min(_NEXT_ANSWER_AFTER_S, deadline.left_s / 3))
            self._drive(lambda: _decided(calls) or last.done, deadline.at_most(answer_s), calls)

    def scatter[KeyT, ResponseT: Message](
        self, requests: Mapping[KeyT, tuple[Address, RequestMessage[ResponseT]]], deadline: Deadline
    ) -> Gathered[KeyT, ResponseT]:
        """Ask several brokers at once and collect until the deadline. A connection that does not get ready is closed
        earlier, to leave time for what follows: at once when others are ready, or else about halfway."""
        calls = {name: self.submit(address, request) for name, (address, request) in requests.items()}
        connect_s = max(_NEXT_ADDRESS_AFTER_S, deadline.left_s / _CONNECT_SHARE)
        links = [call.link for call in calls.values() if call.link is not None]
        connecting = deadline.at_most(max((_patience_s(link, connect_s) for link in links), default=0.0))
        self._drive(lambda: not any(call.connecting for call in calls.values()), connecting, list(calls.values()))
        connected = [call for call in calls.values() if not call.connecting]
        self.wait(connected or calls.values(), deadline if connected else deadline.at_most(deadline.left_s / 2))
        answers, missing = {}, {}
        for name, call in calls.items():
            try:
                answers[name] = self._finish_or_repeat(call, deadline)
            except LogctlError as error:
                missing[name] = error.with_traceback(None)  # a cycle with the frames would keep the callers' data
        return Gathered(answers, missing)

    def finish[ResponseT: Message](self, call: Call[ResponseT], deadline: Deadline) -> ResponseT:
        """The response of a call after `wait`, or an error that says how far it got.

        Without a response the connection is closed: later responses would wait behind the missing one.
        """
        if not call.done:
            self._give_up(call, deadline)
        if call.sent and isinstance(call.error, Unreachable) and not isinstance(call.error, OtherCluster):
            raise Lost(f"{call.error.message} after the {call.name} request was sent", call.error.hint)
        return call.result()

    def _finish_or_repeat[ResponseT: Message](self, call: Call[ResponseT], deadline: Deadline) -> ResponseT:
        """Do the same as `finish`, but repeat a lookup whose connection broke."""
        try:
            return self.finish(call, deadline)
        except Lost:
            if deadline.expired or not any(part in call.name for part in _LOOKUPS):
                raise
            if (response := self._ask_alone(call, deadline.at_most(min(_ALONE_S, deadline.left_s / 3)))) is None:
                raise
            return response

    def _ask_alone[ResponseT: Message](self, call: Call[ResponseT], deadline: Deadline) -> ResponseT | None:
        """Repeat the call on new connections that carry no other call; None if the broker is not serving.

        Raises ClosesAtRequest if the broker closes two connections at the request, and answers Metadata before,
        between and after. A broker that stops, starts or refuses the login does not answer these.
        """
        assert call.link is not None
        address = call.link.address
        with Client([address], self._client_id, self._access) as alone, suppress(LogctlError):
            alone.expected_cluster, alone.fallback, alone._traffic = self.expected_cluster, self.fallback, self._traffic
            for _ in range(_CLOSINGS):
                alone.ask(address, metadata_request(), deadline)
                again: Call[ResponseT] = Call(call.request, call.max_version)
                alone._link(address).submit(again)
                alone.wait([again], deadline)
                with suppress(Lost):
                    return alone.finish(again, deadline)
            alone.ask(address, metadata_request(), deadline)
            call.error = ClosesAtRequest(
                f"{address}: the broker closes the connection at the {call.name} request, although it answers others",
                f"look for the reason in the broker's log; the broker may not support this use of {call.name}",
            )
        if isinstance(call.error, ClosesAtRequest):
            raise call.error from None
        return None

    def _give_up(self, call: Call[Any], deadline: Deadline) -> None:
        """Fail the call. The calls of other reads that take turns with this read keep their own deadlines."""
        assert call.link is not None
        self.timeouts += 1
        call.link.give_up(deadline.limit, None if this_thread.end_turn is None else call)

    def entrance(self, deadline: Deadline, addresses: Sequence[Address] = ()) -> Address:
        """One of the addresses that answers, by default of the bootstrap ones. The next one is tried as well after a
        second without an answer.

        Raises Unreachable with every address and why it failed.
        """
        if not (addresses or self.bootstrap):
            raise UsageError("no cluster was named, and no local node is running", NO_CLUSTER_HINT)
        tried: list[Link] = []
        for address in addresses or self._entrances():
            link = self._link(address)
            if len(addresses or self.bootstrap) > 1 or address in self.fallback:
                link.require_identity()  # an address of another cluster must not be chosen over the others
            tried.append(link)
            self._drive(lambda: _settled(tried), deadline.at_most(_patience_s(link, _NEXT_ADDRESS_AFTER_S)))
            if _ready(tried) or _turned_away(tried):
                break
        self._drive(lambda: _settled(tried), deadline)
        for link in tried:
            if link.is_usable:
                return link.address
        raise _no_answer(tried, self.fallback, deadline)

    def _entrances(self) -> Iterator[Address]:
        yield from list(self.bootstrap)
        yield from self.add_fallback()

    def add_fallback(self) -> list[Address]:
        """Append the fallback addresses to the bootstrap addresses; returns those that are new."""
        added = {address: cluster for address, cluster in self.find_fallback().items() if address not in self.bootstrap}
        self.find_fallback = dict
        self.fallback |= added
        self.bootstrap += added
        for address in added.keys() & self._links.keys():
            self.disconnect(address)  # the next connection checks the cluster
        return list(added)

    def _link(self, address: Address) -> Link:
        link = self._links.get(address)
        if link is not None and link.state is State.READY and not link.busy:
            link.notice_end()
        if link is None or link.state is State.CLOSED:
            expected = [cluster for cluster in (self.fallback.get(address), self.expected_cluster) if cluster]
            expected = expected if self.checks_cluster else []
            before, link = link, _link_class()(address, self._client_id, self._access, self._traffic, expected)
            if before is not None:
                # Its versions are assumed until the new connection has negotiated.
                link.inherit(before)
            link.is_advertised = address not in self.bootstrap
            self._links[address] = link
            link.open()
        return link

    def open_spare(self, address: Address) -> None:
        """Begin to connect to a broker that this client has not tried yet."""
        if address not in self._links:
            self._link(address).is_spare = True

    def close_spare(self) -> None:
        """Close the unused connections of `open_spare` that are not ready: nothing would serve their handshakes."""
        for link in self._links.values():
            if link.is_spare and link.is_opening:
                link.close()

    def versions(self, address: Address) -> dict[int, Versions]:
        """The API versions that the broker at `address` offers; empty before its first answer."""
        return self._link(address).versions

    def secured(self, address: Address) -> Secured | None:
        """What TLS agreed on with the broker at `address`; None in plaintext."""
        return self._link(address).secured

    def connection(self, address: Address) -> Link:
        """The connection to the broker at `address`; the same object until it is closed."""
        return self._link(address)

    def disconnect(self, address: Address) -> None:
        """Close an idle connection; the next request opens another."""
        if (link := self._links.get(address)) and not link.busy:
            link.close()

    def _drive(self, enough: Callable[[], bool], deadline: Deadline, awaited: Sequence[Call[Any]] = ()) -> None:
        """Serve the connections until `enough()`. The time that a quota delays one of the calls `awaited` does not
        count."""
        while not enough():
            busy = [link for link in self._links.values() if link.busy]
            if not busy:
                return
            throttled = not deadline.expired and any(call.throttled_s for call in awaited)
            left_s = math.inf if throttled else deadline.left_s
            began_s = time.monotonic()
            wait_s = min([left_s, LOOK_AGAIN_S, *(link.throttled_s for link in busy if link.keeps_back)])
            moved = serve(busy, wait_s)
            if throttled:
                deadline.extend(time.monotonic() - began_s)
            if not moved and deadline.expired:
                return
            for link in busy:
                link.resume()


def keeping_to(expected: ExpectedCluster, new_client: Callable[[], Client]) -> Callable[[], Client]:
    """As `new_client`, but the clients expect this cluster."""

    def new_checking_client() -> Client:
        client = new_client()
        client.expected_cluster = expected
        return client

    return new_checking_client


def await_response(clients: Sequence[Client], wait_s: float) -> None:
    """Serve the connections of several clients of one thread until a response arrives or a connection closes, for at
    most `wait_s`."""
    deadline = Deadline(wait_s)
    responses = sum(client._traffic.responses for client in clients)
    while busy := [link for client in clients for link in client._links.values() if link.busy]:
        _advance(busy, min([deadline.left_s, *(link.throttled_s for link in busy if link.keeps_back)]))
        for link in busy:
            link.resume()
        has_arrived = responses != sum(client._traffic.responses for client in clients)
        if has_arrived or deadline.expired or any(link.state is State.CLOSED for link in busy):
            return
    deadline.pause(wait_s)


def serve(links: list[Link], timeout_s: float) -> bool:
    """Serve the links as `_advance` does. A read that takes turns with others leaves that to its caller."""
    return (this_thread.end_turn or _advance)(links, timeout_s)


def _advance(links: list[Link], timeout_s: float) -> bool:
    """Wait until sockets are ready, and serve them; False when none was in time."""
    with selectors.DefaultSelector() as selector:
        for link in links:
            mask = selectors.EVENT_READ | (selectors.EVENT_WRITE if link.wants_write else 0)
            selector.register(link.fileno(), mask, link)
        events = ready_sockets(selector, timeout_s)
    for key, mask in events:
        key.data.advance(readable=bool(mask & selectors.EVENT_READ), writable=bool(mask & selectors.EVENT_WRITE))
    return bool(events)


def _decided(calls: Iterable[Call[Any]]) -> bool:
    """Whether a broker has answered, or failed in a way that another broker would too."""
    return any(call.done and not isinstance(call.error, Unreachable | DeadlineExceeded) for call in calls)


def _patience_s(link: Link, usual_s: float) -> float:
    """How long to wait for a broker: less when it has not answered before."""
    return max(_LEAST_PATIENCE_S, usual_s - link.silent_s)


def _ready(links: list[Link]) -> bool:
    return any(link.is_usable for link in links)


def _turned_away(links: list[Link]) -> LogctlError | None:
    """The refusal of a login or of settings: other brokers would refuse too, and may count the attempts."""
    failures = (link.failure for link in links)
    return next((failure for failure in failures if isinstance(failure, AccessDenied | UsageError)), None)


def _settled(links: list[Link]) -> bool:
    return _ready(links) or _turned_away(links) is not None or all(link.state is State.CLOSED for link in links)


def _no_answer(tried: list[Link], unnamed: Container[Address], deadline: Deadline) -> LogctlError:
    if (no := _turned_away(tried)) is not None:
        return no
    failures = [link.failure for link in tried]
    if all(isinstance(failure, TunnelDown) for failure in failures) and failures[0] is not None:
        return failures[0]
    is_single = all(link.address in unnamed for link in tried[1:])
    if is_single and failures[0] is not None and not isinstance(failures[0], Unreachable):
        return failures[0]
    why = [str(link.failure or link.explain_silence(deadline.limit)) for link in tried]
    hints = [failure.hint for failure in failures if failure is not None and failure.hint]
    if any(link.state in (State.SECURING, State.NEGOTIATING) for link in tried):
        hints.append(_SILENCE_HINT)
    return Unreachable(
        "no broker could be reached: " + "; ".join(why),
        hints[0] if hints else "check the broker's address, and that the broker is running",
    )


def refuse_credentials(text: str) -> None:
    """Raises UsageError for addresses with a login, and does not repeat them."""
    if "@" in text:
        raise UsageError(
            "the address of a broker must not contain a user name or a password",
            "give the broker's address as HOST:PORT, and store the login in a context with `logctl context add`",
        )


def _link_class() -> type[Link]:
    if not tracers:
        return Link
    from logctl.client.connection.traced_link import TracedLink

    return TracedLink


def parse_addresses(text: str) -> list[Address]:
    """'host:port,[::1]:port' as a bootstrap list. The port may be left out: 9092. A protocol or the name of a listener
    may stand in front, as in `advertised.listeners`: 'SASL_SSL://host:port'. Raises UsageError."""
    refuse_credentials(text)
    found = [_parse_address(part.strip()) for part in text.split(",") if part.strip()]
    if not found:
        raise UsageError("the bootstrap address is empty", "give the bootstrap address as -b HOST:PORT")
    return list(dict.fromkeys(found))


def _parse_address(text: str) -> Address:
    text = text.rpartition("://")[2]
    host, colon, port = text.rpartition(":")
    if not colon or text.endswith("]") or (":" in host and not host.startswith("[")):
        host, port = text, "9092"
    host = host.removeprefix("[").removesuffix("]")
    if not host or not port.isascii() or not port.isdigit() or not 0 < int(port) < 65536:
        raise UsageError(f"{text!r} is not an address of the form HOST:PORT")
    return Address(host, int(port))
