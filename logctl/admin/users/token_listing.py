"""Delegation tokens as front ends list them: without their secrets."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, TypedDict

from logctl.admin.listings.columns import DETAIL, USEFUL, moment, plain
from logctl.admin.listings.listing import Listing, OfCluster

if TYPE_CHECKING:
    from logctl.client.admin.tokens import DelegationToken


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


def token_item(token: DelegationToken) -> ListedToken:
    return {
        "name": token.token_id,
        "owner": token.owner,
        "requester": token.requester,
        "renewers": token.renewers,
        "issued_ms": token.issued_ms,
        "expires_ms": token.expires_ms,
        "renewable_until_ms": token.renewable_until_ms,
    }
