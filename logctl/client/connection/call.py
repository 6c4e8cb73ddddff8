"""A request on its way to a broker, and the count of what a client has sent and received."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.common.errors import LogctlError
from logctl.wire.api import API
from logctl.wire.schema import Message

if TYPE_CHECKING:
    from logctl.client.connection.link import Link


class Traffic:
    """What all connections of a client have sent and received."""

    __slots__ = ("bytes_received", "bytes_sent", "requests", "responses")

    def __init__(self) -> None:
        self.requests = 0
        self.responses = 0
        self.bytes_sent = 0
        self.bytes_received = 0


class Call[ResponseT: Message]:
    """One request on its way. `sent`: some of it reached the socket, so the broker may have acted on it.
    `max_version`: the newest version to send it in, for APIs whose later versions have another meaning."""

    __slots__ = ("error", "link", "max_version", "request", "response", "sent")

    def __init__(self, request: Message, max_version: int | None = None) -> None:
        self.request = request
        self.max_version = max_version
        self.link: Link | None = None
        self.sent = False
        self.response: ResponseT | None = None
        self.error: LogctlError | None = None

    @property
    def done(self) -> bool:
        return self.response is not None or self.error is not None

    @property
    def name(self) -> str:
        return API[self.request.api_key].name

    @property
    def connecting(self) -> bool:
        """It waits for a connection that is not ready yet."""
        return not self.done and self.link is not None and self.link.is_opening

    @property
    def throttled_s(self) -> float:
        """How long a quota still keeps it from being sent."""
        return 0.0 if self.done or self.sent or self.link is None else self.link.throttled_s

    def result(self) -> ResponseT:
        """Return the response of a call that is done, or raise its error."""
        if self.error is not None:
            raise self.error
        assert self.response is not None
        return self.response
