"""A link that reports its connection, login and requests to the trace. Without a tracer, clients use the plain Link."""

from __future__ import annotations

import time
from collections import Counter, deque
from collections.abc import Iterator, Sequence
from typing import Any, Final

from logctl.client.connection.call import Call, Traffic
from logctl.client.connection.cluster_identity import ExpectedCluster
from logctl.client.connection.link import Address, Link, NotOffered
from logctl.common.errors import LogctlError
from logctl.common.trace import is_tracing, trace_event
from logctl.security.channel import Access
from logctl.wire import errors
from logctl.wire.api import API
from logctl.wire.connection import CorrelatedResponse, PendingRequest, expects_response
from logctl.wire.schema import Struct

_CONNECT: Final = "connect"
_GIVEN_UP: Final = "timed out or cancelled"
_HANDSHAKE: Final = "TLS handshake"


class TracedLink(Link):
    """Reports each phase (connecting, TLS, a login) and each request once, when it has ended."""

    def __init__(
        self, address: Address, client_id: str, access: Access, traffic: Traffic, expected: Sequence[ExpectedCluster]
    ) -> None:
        super().__init__(address, client_id, access, traffic, expected)
        self._phase = ""
        self._phase_began_s = 0.0
        self._unanswered: deque[tuple[PendingRequest, float]] = deque()
        """Each pending request, and when it was sent."""

    def open(self, delay_s: float = 0.0) -> None:
        self._begin_phase(_CONNECT)
        super().open(delay_s)

    def _secure(self) -> None:
        if self._phase == _CONNECT:
            self._end_phase()
            if self._access.tls is not None:
                self._begin_phase(_HANDSHAKE)
        super()._secure()

    def _begin_login(self) -> None:
        assert self._access.login is not None
        self._begin_phase(f"login {self._access.login.mechanism}")
        super()._begin_login()

    def _welcome(self) -> None:
        self._end_phase()
        super()._welcome()

    def _send(self, call: Call[Any]) -> None:
        began_s = time.monotonic()
        super()._send(call)
        if isinstance(call.error, NotOffered):
            trace_event(str(self.address), call.name, began_s, "not sent: the broker offers no common version")
        elif not expects_response(call.request):
            version = self._conversation.version_for(call.request.api_key, call.max_version)
            error = _reason(call.error) if call.error else None
            trace_event(str(self.address), f"{call.name} (acks=0)", began_s, error, version)

    def _write(self, parts: list[Any]) -> None:
        if self._phase == _HANDSHAKE:
            self._end_phase()
        if len(self._conversation.pending) > len(self._unanswered):
            self._unanswered.append((self._conversation.pending[-1], time.monotonic()))
        super()._write(parts)

    def _answered_with(self, answer: CorrelatedResponse) -> None:
        self._end_request(_error_names(answer.response) if is_tracing() else None)
        super()._answered_with(answer)

    def _reconnect(self, delay_s: float = 0.0) -> None:
        self._end_all("the broker refused; connecting again")
        super()._reconnect(delay_s)

    def close(self) -> None:
        self._end_all(_GIVEN_UP if self._given_up else "no answer before logctl closed the connection")
        super().close()

    def _close(self, failure: LogctlError) -> None:
        self._end_all(_reason(failure))
        super()._close(failure)

    def _begin_phase(self, phase: str) -> None:
        self._phase, self._phase_began_s = phase, time.monotonic()

    def _end_phase(self, error: str | None = None) -> None:
        if self._phase:
            trace_event(str(self.address), self._phase, self._phase_began_s, error)
            self._phase = ""

    def _end_request(self, error: str | None) -> None:
        """Report the oldest pending request. A call that has already failed was answered too late, or never."""
        pending, began_s = self._unanswered.popleft()
        if pending.context is not None and pending.context.error is not None:
            error = _GIVEN_UP
        trace_event(str(self.address), API[pending.request.api_key].name, began_s, error, pending.version)

    def _end_all(self, error: str) -> None:
        while self._unanswered:
            self._end_request(error)
        self._end_phase(error)


def _reason(failure: LogctlError) -> str:
    """Return the error's name if it has one, because a broker's own message may quote the request."""
    return failure.kafka_name or failure.message


def _error_names(response: Struct) -> str | None:
    """Return the names of a response's errors, with the count of each repeated error."""
    counts = Counter(errors.describe(code).name for code in _error_codes(response))
    return ", ".join(name if count == 1 else f"{name} ({count} times)" for name, count in counts.items()) or None


def _error_codes(struct: Struct) -> Iterator[int]:
    """Yield the error codes at every depth, such as those of topics and partitions."""
    for field in struct.fields:
        value = getattr(struct, field.name)
        if value and field.name.endswith("error_code"):
            yield value
        for entry in value if isinstance(value, list | tuple) else (value,):
            if isinstance(entry, Struct):
                yield from _error_codes(entry)
