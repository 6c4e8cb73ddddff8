"""CreateDelegationToken (key 38): a secret with a lifetime that stands for its owner (KIP-48).

2   flexible
3   a token for another principal (KIP-373)
"""

from __future__ import annotations

from logctl.wire.primitives import Buffer
from logctl.wire.schema import BYTES, INT16, INT32, INT64, STRING, Message, RequestMessage, Struct, array, field


class CreatableRenewers(Struct):
    principal_type: str = field(STRING, "0+")  # "User"
    principal_name: str = field(STRING, "0+")  # name of the principal


class CreateDelegationTokenRequest(
    RequestMessage["CreateDelegationTokenResponse"], api_key=38, versions="1-3", flexible="2+"
):
    owner_principal_type: str | None = field(STRING, "3+", nullable="3+")  # owner of the token; null: the caller
    owner_principal_name: str | None = field(STRING, "3+", nullable="3+")  # owner of the token; null: the caller
    renewers: list[CreatableRenewers] = field(array(CreatableRenewers), "0+")  # further principals that may renew it
    max_lifetime_ms: int = field(INT64, "0+")  # time after which it cannot be renewed; -1 the broker's setting


class CreateDelegationTokenResponse(Message, api_key=38, versions="1-3", flexible="2+"):
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    principal_type: str = field(STRING, "0+")  # kind of the owner
    principal_name: str = field(STRING, "0+")  # owner
    token_requester_principal_type: str = field(STRING, "3+")  # type of the principal that requested it
    token_requester_principal_name: str = field(STRING, "3+")  # principal that requested it
    issue_timestamp_ms: int = field(INT64, "0+")  # when it was made
    expiry_timestamp_ms: int = field(INT64, "0+")  # when it ends unless renewed
    max_timestamp_ms: int = field(INT64, "0+")  # when it ends whatever happens
    token_id: str = field(STRING, "0+")  # public name of the token
    hmac: Buffer = field(BYTES, "0+")  # the token's secret, which also names it
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed, or is to delay, this client
