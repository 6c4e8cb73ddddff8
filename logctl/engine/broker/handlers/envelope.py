"""Envelope (58), version 0: a client's request that another node has forwarded to the controller (KIP-590).

Permissions are checked for the client, whose principal and address the envelope names. Nodes send it with an
authorizer, with a controller mutation quota, and for delegation tokens; otherwise they forward requests unwrapped. An
API that is not forwardable gets INVALID_REQUEST. A new leader answers NOT_CONTROLLER until it has loaded all committed
ACLs, and the request is retried.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from logctl.engine.broker.metadata.envelopes import request_in, sealed
from logctl.engine.broker.metadata.forwarding import FORWARDED
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.envelope import EnvelopeRequest, EnvelopeResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 58
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[EnvelopeRequest], now_ms: int) -> Answer:
    if not broker.metadata.raft.has_committed or not broker.authorization.is_loaded:
        raise WireError(errors.NOT_CONTROLLER, "This node is not the active controller, or is not ready yet")
    inner = request_in(request)
    if inner.api_key not in FORWARDED:
        raise WireError(errors.INVALID_REQUEST, f"API key {inner.api_key} cannot be forwarded to the controller")

    def answered(response: Any) -> None:
        unread = EnvelopeResponse(error_code=errors.UNSUPPORTED_VERSION)
        broker.reply(request, unread if response is None else sealed(inner, response))

    broker.handle_inner(inner, answered)
    return PARKED
