"""ExpireDelegationToken (40), versions 1 to 2: end a token after a period, or remove it with a negative one. Open
sessions last until the expiry that they were given at their login.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.authorization import token_requester
from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.delegation_tokens import expire_token
from logctl.wire.messages.expire_delegation_token import ExpireDelegationTokenRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 40
VERSIONS = (1, 2)


def handle(broker: Broker, request: Request[ExpireDelegationTokenRequest], now_ms: int) -> Answer:
    requester = token_requester(request.peer, broker.metadata.rules.tokens)
    return answer_decided(broker, request, lambda controller: expire_token(controller, request.body, requester))
