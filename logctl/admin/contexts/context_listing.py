"""Contexts as front ends list them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Final, Literal, TypedDict

from logctl.admin.listings.columns import DETAIL, Column, plain
from logctl.admin.listings.listing import Listing

if TYPE_CHECKING:
    from logctl.admin.contexts.contexts import Context, Contexts


class ListedContext(TypedDict):
    name: str
    current: Annotated[bool, "whether this context is used when no cluster is given"]
    bootstrap_servers: Annotated[
        str | None, "comma-separated bootstrap addresses; null if the client properties set them"
    ]
    cluster_id: Annotated[str | None, "the expected cluster id; null if any cluster is accepted"]
    guard: Annotated[
        str,
        "the context's protection against changes: none, confirm, read-only or type-name (a risky change must be "
        "confirmed with the name of the resource)",
    ]
    colour: str | None
    route: Annotated[str | None, "the tunnel and mapped addresses, as options of `context add`; null if direct"]


class TestedBroker(TypedDict):
    id: int
    address: Annotated[str, "the advertised address"]
    route: Annotated[str | None, "the mapped address and the tunnel; null for a direct connection"]
    tls_version: str | None
    certificate_until_ms: Annotated[int | None, "expiry of the broker's certificate, ms since 1970; null without TLS"]
    error: Annotated[str | None, "null if the address, TLS, the login and the cluster id are right"]


DutyVerdict = Literal["yes", "partly", "no", "unknown"]


class TestedDuty(TypedDict):
    name: Annotated[str, "topics, reassignment, quotas, acls, compaction or lag"]
    possible: DutyVerdict
    reason: Annotated[str, "what limits the duty; empty if it is possible"]


class TestedJournal(TypedDict):
    shared: Annotated[bool | None, "whether the cluster keeps the team's journal; null if this user cannot know"]
    missing_rights: Annotated[list[str], "the rights of a team member that this user lacks"]
    reason: Annotated[str, "what keeps this user from taking part; empty if nothing does"]


LISTED: Final = Listing(
    "contexts",
    ListedContext,
    (
        plain("CONTEXT", "name"),
        Column("CURRENT", lambda one: "*" if one["current"] else ""),
        plain("BOOTSTRAP-SERVERS", "bootstrap_servers", prose=True),
        plain("GUARD", "guard"),
        plain("CLUSTER", "cluster_id", spare=DETAIL),
        plain("COLOUR", "colour", wide=True),
        plain("ROUTE", "route", wide=True),
    ),
)


def context_item(context: Context, contexts: Contexts) -> ListedContext:
    return {
        "name": context.name,
        "current": context.name == contexts.current,
        "bootstrap_servers": context.bootstrap_servers,
        "cluster_id": context.cluster_id,
        "guard": context.guard,
        "colour": context.colour,
        "route": context.route_options or None,
    }
