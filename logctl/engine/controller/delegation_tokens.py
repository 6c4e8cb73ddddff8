"""Delegation tokens in the metadata log (KIP-48, KIP-373).

The secret of a token is not stored: it is the HMAC of its id under `delegation.token.secret.key`. Requests name a token
by that secret.
"""

from __future__ import annotations

import hmac
from collections.abc import Iterator
from copy import copy
from functools import lru_cache
from typing import Final

from logctl.engine.controller.decision import Controller, Decision
from logctl.engine.controller.image import Image
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.create_delegation_token import CreateDelegationTokenRequest, CreateDelegationTokenResponse
from logctl.wire.messages.expire_delegation_token import ExpireDelegationTokenRequest, ExpireDelegationTokenResponse
from logctl.wire.messages.renew_delegation_token import RenewDelegationTokenRequest, RenewDelegationTokenResponse
from logctl.wire.primitives import Buffer, uuid_text
from logctl.wire.stored.delegation_token_record import DelegationTokenRecord
from logctl.wire.stored.remove_delegation_token_record import RemoveDelegationTokenRecord

TOKENS_MAX: Final = 10_000
"""Every user may create tokens, and every node keeps them in memory."""
_PRINCIPALS_LENGTH_MAX: Final = 4096
_LATEST_MS: Final = 2**63 - 1


def token_by_id(image: Image, token_id: str) -> DelegationTokenRecord | None:
    found: DelegationTokenRecord | None = image.kept.get((DelegationTokenRecord.api_key, token_id))
    return found


def tokens(image: Image) -> Iterator[DelegationTokenRecord]:
    return (record for key, record in image.kept.items() if key[0] == DelegationTokenRecord.api_key)


@lru_cache(maxsize=TOKENS_MAX)
def hmac_of(secret_key: bytes, token_id: str) -> bytes:
    return hmac.digest(secret_key, token_id.encode(), "sha512")


def principals_of(token: DelegationTokenRecord) -> set[str]:
    """The principals that may see, renew and expire it."""
    return {token.owner, token.requester, *token.renewers}


def create_token(
    controller: Controller, request: CreateDelegationTokenRequest, owner: str, requester: str
) -> Decision[CreateDelegationTokenResponse]:
    settings, now_ms = controller.rules.tokens, controller.now_ms
    renewers = [f"{one.principal_type}:{one.principal_name}" for one in request.renewers]
    if not all(principal.startswith("User:") for principal in (owner, *renewers)):
        raise WireError(errors.INVALID_PRINCIPAL_TYPE)
    if sum(map(len, (owner, *renewers))) > _PRINCIPALS_LENGTH_MAX or len(list(tokens(controller.image))) >= TOKENS_MAX:
        raise WireError(errors.POLICY_VIOLATION)
    max_ms = min(now_ms + _at_most(request.max_lifetime_ms, settings.lifetime_max_ms), _LATEST_MS)
    expiry_ms = min(max_ms, now_ms + settings.period_ms)
    ids = map(uuid_text, iter(controller.new_uuid, None))
    token_id = next(text for text in ids if not text.startswith("-"))  # which a command line takes for an option
    response = CreateDelegationTokenResponse(
        issue_timestamp_ms=now_ms,
        expiry_timestamp_ms=expiry_ms,
        max_timestamp_ms=max_ms,
        token_id=token_id,
        hmac=hmac_of(settings.secret_key, token_id),
    )
    response.principal_type, _, response.principal_name = owner.partition(":")
    response.token_requester_principal_type, _, response.token_requester_principal_name = requester.partition(":")
    return Decision([DelegationTokenRecord(owner, requester, renewers, now_ms, max_ms, expiry_ms, token_id)], response)


def renew_token(
    controller: Controller, request: RenewDelegationTokenRequest, principal: str
) -> Decision[RenewDelegationTokenResponse]:
    period_ms = _at_most(request.renew_period_ms, controller.rules.tokens.period_ms)
    token = _ending_in(_own_token(controller, request.hmac, principal), period_ms, controller.now_ms)
    return Decision([token], RenewDelegationTokenResponse(expiry_timestamp_ms=token.expiration_timestamp))


def expire_token(
    controller: Controller, request: ExpireDelegationTokenRequest, principal: str
) -> Decision[ExpireDelegationTokenResponse]:
    token = _own_token(controller, request.hmac, principal)
    if request.expiry_time_period_ms < 0:
        removal = RemoveDelegationTokenRecord(token.token_id)
        return Decision([removal], ExpireDelegationTokenResponse(expiry_timestamp_ms=controller.now_ms))
    token = _ending_in(token, request.expiry_time_period_ms, controller.now_ms)
    return Decision([token], ExpireDelegationTokenResponse(expiry_timestamp_ms=token.expiration_timestamp))


def remove_expired(controller: Controller) -> Decision[None]:
    expired = (token for token in tokens(controller.image) if token.expiration_timestamp < controller.now_ms)
    return Decision([RemoveDelegationTokenRecord(token.token_id) for token in expired], None)


def _at_most(asked_ms: int, limit_ms: int) -> int:
    return min(asked_ms, limit_ms) if asked_ms > 0 else limit_ms


def _own_token(controller: Controller, secret: Buffer, principal: str) -> DelegationTokenRecord:
    for token in tokens(controller.image):
        if hmac.compare_digest(hmac_of(controller.rules.tokens.secret_key, token.token_id), secret):
            if principal not in principals_of(token):
                raise WireError(errors.DELEGATION_TOKEN_OWNER_MISMATCH)
            return token
    raise WireError(errors.DELEGATION_TOKEN_NOT_FOUND)


def _ending_in(token: DelegationTokenRecord, period_ms: int, now_ms: int) -> DelegationTokenRecord:
    if token.expiration_timestamp < now_ms:
        raise WireError(errors.DELEGATION_TOKEN_EXPIRED)
    changed = copy(token)
    changed.expiration_timestamp = min(token.max_timestamp, now_ms + period_ms)
    return changed
