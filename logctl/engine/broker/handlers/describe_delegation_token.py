"""DescribeDelegationToken (41), versions 1 to 3: the tokens that the sender owns, has requested, may renew or may
describe, with their secrets.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.authorization import token_requester
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.delegation_tokens import hmac_of, principals_of, tokens
from logctl.security.acl import AclOperation, AclResource
from logctl.wire.messages.describe_delegation_token import (
    DescribedDelegationToken,
    DescribedDelegationTokenRenewer,
    DescribeDelegationTokenRequest,
    DescribeDelegationTokenResponse,
)
from logctl.wire.stored.delegation_token_record import DelegationTokenRecord

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 41
VERSIONS = (1, 3)


def handle(broker: Broker, request: Request[DescribeDelegationTokenRequest], now_ms: int) -> Answer:
    requester = token_requester(request.peer, broker.metadata.rules.tokens)
    owners = request.body.owners
    wanted = {f"{one.principal_type}:{one.principal_name}" for one in owners or ()}
    shown = [
        _described(token, broker.metadata.rules.tokens.secret_key)
        for token in tokens(broker.image)
        if (owners is None or wanted & principals_of(token))
        and (requester in principals_of(token) or _may_describe(broker, request, token))
    ]
    return DescribeDelegationTokenResponse(tokens=shown)


def _may_describe(
    broker: Broker, request: Request[DescribeDelegationTokenRequest], token: DelegationTokenRecord
) -> bool:
    return broker.shows(request, AclResource.DELEGATION_TOKEN, token.token_id) or broker.authorization.may(
        request, AclOperation.DESCRIBE_TOKENS, AclResource.USER, token.owner, reported=False
    )


def _described(token: DelegationTokenRecord, secret_key: bytes) -> DescribedDelegationToken:
    entry = DescribedDelegationToken(
        issue_timestamp=token.issue_timestamp,
        expiry_timestamp=token.expiration_timestamp,
        max_timestamp=token.max_timestamp,
        token_id=token.token_id,
        hmac=hmac_of(secret_key, token.token_id),
        renewers=[DescribedDelegationTokenRenewer(*principal.split(":", 1)) for principal in token.renewers],
    )
    entry.principal_type, _, entry.principal_name = token.owner.partition(":")
    entry.token_requester_principal_type, _, entry.token_requester_principal_name = token.requester.partition(":")
    return entry
