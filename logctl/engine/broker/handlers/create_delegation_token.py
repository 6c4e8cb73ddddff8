"""CreateDelegationToken (38), versions 1 to 3: a token that logs in as its owner, by SCRAM.

Needs `delegation.token.secret.key`, and a login or client certificate that is no token itself. More than 10,000 tokens
in a cluster, or 4,096 characters of principals in one, are POLICY_VIOLATION.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.authorization import token_requester
from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.delegation_tokens import create_token
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.create_delegation_token import CreateDelegationTokenRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 38
VERSIONS = (1, 3)


def handle(broker: Broker, request: Request[CreateDelegationTokenRequest], now_ms: int) -> Answer:
    requester = token_requester(request.peer, broker.metadata.rules.tokens)
    body = request.body
    owner = f"{body.owner_principal_type}:{body.owner_principal_name}" if body.owner_principal_name else requester
    if owner != requester and not broker.may(request, AclOperation.CREATE_TOKENS, AclResource.USER, owner):
        raise WireError(errors.DELEGATION_TOKEN_AUTHORIZATION_FAILED)
    return answer_decided(broker, request, lambda controller: create_token(controller, body, owner, requester))
