"""Delegation tokens (KIP-48). Each call raises the refusal of the cluster."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.capabilities import need
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, refusal, top_level
from logctl.wire import errors
from logctl.wire.api import API
from logctl.wire.schema import Message, RequestMessage

if TYPE_CHECKING:
    from logctl.wire.messages.describe_delegation_token import DescribedDelegationToken

_FAILURES: Final = {
    "DescribeDelegationToken": "cannot list the delegation tokens",
    "CreateDelegationToken": "cannot create the delegation token",
    "RenewDelegationToken": "cannot renew the delegation token",
    "ExpireDelegationToken": "cannot expire the delegation token",
}
_HINTS: Final = {
    errors.DELEGATION_TOKEN_AUTH_DISABLED: (
        "to enable delegation tokens, set the same delegation.token.secret.key on all brokers"
    ),
    errors.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED: (
        "to manage delegation tokens, log in with SASL or a client certificate, and not with a token"
    ),
    errors.DELEGATION_TOKEN_AUTHORIZATION_FAILED: (
        "to create a delegation token for another owner, get an ACL that allows create-tokens on that user"
    ),
    errors.DELEGATION_TOKEN_OWNER_MISMATCH: "log in as the delegation token's owner or renewer",
    errors.DELEGATION_TOKEN_EXPIRED: "create a new delegation token",
}


class DelegationToken(NamedTuple):
    """A delegation token. `hmac` is its secret. `requester` is None if the cluster does not report it."""

    token_id: str
    hmac: bytes
    owner: str
    requester: str | None
    renewers: list[str]
    issued_ms: int
    expires_ms: int
    renewable_until_ms: int


def list_tokens(cluster: Cluster, deadline: Deadline) -> dict[str, DelegationToken]:
    """Return the tokens that the user may see, by id."""
    from logctl.wire.messages.describe_delegation_token import DescribeDelegationTokenRequest

    response = _ask(cluster, DescribeDelegationTokenRequest(owners=None), deadline)
    return {token.token_id: _token(token) for token in response.tokens}


def _token(token: DescribedDelegationToken) -> DelegationToken:
    requester = token.token_requester_principal_name
    return DelegationToken(
        token_id=token.token_id,
        hmac=bytes(token.hmac),
        owner=f"{token.principal_type}:{token.principal_name}",
        requester=f"{token.token_requester_principal_type}:{requester}" if requester else None,
        renewers=[f"{renewer.principal_type}:{renewer.principal_name}" for renewer in token.renewers],
        issued_ms=token.issue_timestamp,
        expires_ms=token.expiry_timestamp,
        renewable_until_ms=token.max_timestamp,
    )


def create_token(
    cluster: Cluster, owner: str | None, renewers: Iterable[str], lifetime_ms: int, deadline: Deadline
) -> tuple[str, bytes]:
    """Create a delegation token, and return its id and secret. Without an `owner` the token is the user's own."""
    from logctl.wire.messages.create_delegation_token import CreatableRenewers, CreateDelegationTokenRequest

    principals = [CreatableRenewers(*principal.split(":", 1)) for principal in renewers]
    request = CreateDelegationTokenRequest(renewers=principals, max_lifetime_ms=lifetime_ms)
    if owner:
        request.owner_principal_type, request.owner_principal_name = owner.split(":", 1)
    token = _ask(cluster, request, deadline)
    return token.token_id, bytes(token.hmac)


def set_token_expiry(cluster: Cluster, hmac: bytes, period_ms: int, deadline: Deadline, *, renew: bool) -> int:
    """Renew or expire the token with this secret. Returns when it ends, in ms since 1970."""
    from logctl.wire.messages.expire_delegation_token import ExpireDelegationTokenRequest
    from logctl.wire.messages.renew_delegation_token import RenewDelegationTokenRequest

    if renew:
        return _ask(cluster, RenewDelegationTokenRequest(hmac, period_ms), deadline).expiry_timestamp_ms
    return _ask(cluster, ExpireDelegationTokenRequest(hmac, period_ms), deadline).expiry_timestamp_ms


def _ask[ResponseT: Message](cluster: Cluster, request: RequestMessage[ResponseT], deadline: Deadline) -> ResponseT:
    api = API[request.api_key].name
    need(cluster, api, deadline)
    response, may_be_repeated = cluster.change(request, deadline)
    [code] = top_level(response)
    is_gone = api == "ExpireDelegationToken" and code == errors.DELEGATION_TOKEN_NOT_FOUND
    if code and not (is_gone and may_be_repeated):
        hint = _HINTS.get(code, "")
        raise refusal(_FAILURES[api], code, hint=hint)
    return response
