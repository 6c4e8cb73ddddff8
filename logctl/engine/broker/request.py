"""One request on its way through the broker, and the four kinds of answer a handler may give.

A handler is a plain call, `handle(broker, request, now_ms)`, that returns one of

- a response message: it is encoded and sent;
- `NO_RESPONSE`: the client asked for none (Produce with acks=0);
- `PARKED`: the handler has kept the request and will give the answer later through `broker.reply`;
- `AfterFlush`: the answer is known but may leave only once the appends of this tick are on disk.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from enum import Enum
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.refused_batches import RefusedBatches

if TYPE_CHECKING:
    from logctl.engine.broker.client_table import TrackedClient
    from logctl.security.sasl.login_session import LoginSession
    from logctl.wire.schema import Message


class Signal(Enum):
    PARKED = "the answer comes later through broker.reply"
    NO_RESPONSE = "the client asked for no answer"


PARKED: Final = Signal.PARKED
NO_RESPONSE: Final = Signal.NO_RESPONSE


@dataclass(frozen=True, slots=True)
class AfterFlush:
    """`response` leaves once the tick's appends are flushed; if the flush fails, `failure()` is sent instead."""

    response: Message
    failure: Callable[[], Message]


Answer = Any
"""A response message, `Signal` or `AfterFlush`; a union of every response class would say no more."""


@dataclass(slots=True)
class Peer:
    """The other end of a connection. `at_controller`: connected to a controller listener, which selects the APIs and
    grants no right. `is_forwarded`: a client of the connected node, which has forwarded its request."""

    connection_id: int
    host: str
    port: int
    listener: str = "PLAINTEXT"
    principal: str = "User:ANONYMOUS"
    client_software_name: str = "unknown"
    client_software_version: str = "unknown"
    at_controller: bool = False
    is_forwarded: bool = False
    login: LoginSession | None = None
    """Where the listener requires a login."""
    by_token: bool = False
    """The login was with a delegation token."""
    refused_batches: RefusedBatches = field(default_factory=RefusedBatches, compare=False)
    on_close: Callable[[int], None] | None = field(default=None, compare=False)
    """Called with the connection id when the connection closes while the node runs."""
    client: TrackedClient | None = field(default=None, compare=False)
    """Counts the traffic of the requests with `client_id`. None before the first request after the login."""
    client_id: str | None = field(default=None, compare=False)


VERIFICATION_LANE: Final = "verification"
MARKER_LANE: Final = "markers"
"""The connections to other brokers for transactions. They are two because a verification may wait for a marker."""
TIER_READ_LANE: Final = "tier-reads"
TIER_WRITE_LANE: Final = "tier-writes"
"""The connections for tiered storage: one waits for new metadata, the other has all other requests."""
CLEANER_LANE: Final = "cleaner"
SHARE_STATE_LANES: Final = tuple(f"share-state-{number}" for number in range(4))
"""Several connections, because a request names only one share group and waits for replication."""
DEAD_LETTER_LANE: Final = "dead-letters"
END_OFFSET_LANE: Final = "end-offsets"
STALL_LANE: Final = "stalls"
BROKER_LANES: Final = (
    STALL_LANE,
    VERIFICATION_LANE,
    MARKER_LANE,
    TIER_READ_LANE,
    TIER_WRITE_LANE,
    CLEANER_LANE,
    *SHARE_STATE_LANES,
    END_OFFSET_LANE,
    DEAD_LETTER_LANE,
)
"""Beside replication, the connections that go to the inter-broker listener."""

HERE: Final = Peer(-1, "here", 0, at_controller=True)
"""The sender of requests of this node to its own controller."""


@dataclass(slots=True, eq=False)
class Request[Body: Message]:
    """A decoded request. Identity, not equality, distinguishes two requests."""

    api_key: int
    version: int
    correlation_id: int
    client_id: str | None
    body: Body
    peer: Peer
    received_ms: int
    size: int = 0
    """In bytes, without the length in front of it."""
    throttle_ms: int = 0
    """How long the client has to pause after the response, because it is above a quota."""
    from_node: bool = False
    """A request of the quorum or of replication, by a principal with CLUSTER_ACTION. Client quotas do not apply."""
