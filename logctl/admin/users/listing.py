"""Users as front ends list them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, TypedDict

from logctl.admin.listings.columns import Column, plain
from logctl.admin.listings.listing import Listing, OfCluster

if TYPE_CHECKING:
    from logctl.client.admin.users import User


class ListedMechanism(TypedDict):
    mechanism: Annotated[str, "the SASL mechanism: SCRAM-SHA-256 or SCRAM-SHA-512"]
    iterations: Annotated[int, "the SCRAM iteration count of the password hash"]


class ListedUser(TypedDict):
    name: str
    credentials: Annotated[list[ListedMechanism], "the user's SCRAM credentials, one per mechanism"]


def _said(user: Mapping[str, Any]) -> str:
    return ", ".join(f"{credential['mechanism']} ({credential['iterations']})" for credential in user["credentials"])


LISTED = Listing(
    "users",
    ListedUser,
    (plain("NAME", "name"), Column("MECHANISMS", _said, prose=True)),
    also=OfCluster,
)


def user_item(user: User) -> ListedUser:
    credentials: list[ListedMechanism] = [
        {"mechanism": mechanism, "iterations": rounds} for mechanism, rounds in user.mechanisms.items()
    ]
    return {"name": user.name, "credentials": credentials}
