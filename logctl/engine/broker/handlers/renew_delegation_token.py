"""RenewDelegationToken (39), versions 1 to 2: a later expiry, by `delegation.token.expiry.time.ms` at most and never
beyond the token's lifetime. For its owner, its requester and its renewers.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.authorization import token_requester
from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.delegation_tokens import renew_token
from logctl.wire.messages.renew_delegation_token import RenewDelegationTokenRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 39
VERSIONS = (1, 2)


def handle(broker: Broker, request: Request[RenewDelegationTokenRequest], now_ms: int) -> Answer:
    requester = token_requester(request.peer, broker.metadata.rules.tokens)
    return answer_decided(broker, request, lambda controller: renew_token(controller, request.body, requester))
