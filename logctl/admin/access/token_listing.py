"""Delegation tokens as front ends list them: without their secrets."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, TypedDict

from logctl.admin.listings.columns import DETAIL, USEFUL, moment, plain
from logctl.admin.listings.listing import Listing, OfCluster

if TYPE_CHECKING:
    from logctl.wire.messages.describe_delegation_token import DescribedDelegationToken


class ListedToken(TypedDict):
    name: Annotated[str, "the id of the delegation token"]
    owner: Annotated[str, "the principal that the token logs in as"]
    requester: Annotated[str | None, "the principal that created the token; null: not reported"]
    renewers: list[str]
    issued_ms: int
    expires_ms: Annotated[int, "when the token expires unless renewed, in ms since 1970"]
    renewable_until_ms: int


LISTED = Listing(
    "tokens",
    ListedToken,
    (
        plain("ID", "name"),
        plain("OWNER", "owner"),
        plain("REQUESTER", "requester", wide=True),
        plain("RENEWERS", "renewers", spare=USEFUL),
        moment("ISSUED", "issued_ms", wide=True),
        moment("EXPIRES", "expires_ms"),
        moment("RENEWABLE-UNTIL", "renewable_until_ms", spare=DETAIL),
    ),
    also=OfCluster,
)


def token_item(token: DescribedDelegationToken) -> ListedToken:
    requester = token.token_requester_principal_name
    return {
        "name": token.token_id,
        "owner": f"{token.principal_type}:{token.principal_name}",
        "requester": f"{token.token_requester_principal_type}:{requester}" if requester else None,
        "renewers": [f"{one.principal_type}:{one.principal_name}" for one in token.renewers],
        "issued_ms": token.issue_timestamp,
        "expires_ms": token.expiry_timestamp,
        "renewable_until_ms": token.max_timestamp,
    }
