"""Quotas as front ends list and describe them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

from logctl.admin.listings.columns import Column, plain, unit_of
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import with_letters

if TYPE_CHECKING:
    from logctl.admin.quotas.explanations import ExplainedQuota
    from logctl.admin.quotas.quotas import Quota


class QuotaEntityPart(TypedDict):
    type: Annotated[str, "the quota entity's type: user, client-id or ip"]
    name: Annotated[str | None, "the user, client id or IP address; null: the default entity of the type"]


class ListedQuota(TypedDict):
    name: Annotated[str, "the user, client id or IP address that the quota applies to, as one string"]
    entity: Annotated[list[QuotaEntityPart], "whom the quota limits: a user, a client id, both, or an IP address"]
    limits: Annotated[dict[str, float], "quota limits by name, in bytes/s, percent of a thread's time, or count/s"]


class DescribedLimit(TypedDict):
    limit: str
    value: Annotated[float, "the quota limit, in bytes/s, percent of a thread's time, or a count per second"]
    each: Annotated[str, "scope of the quota limit: 'per broker', or 'of the controller' for one cluster-wide limit"]
    meaning: str


class DescribedQuota(TypedDict):
    name: Annotated[str, "the user, client id or IP address that the quota applies to, as one string"]
    entity: Annotated[list[QuotaEntityPart], "whom the quota limits: a user, a client id, both, or an IP address"]
    limits: list[DescribedLimit]


def _entity_column(field: str) -> Column:
    return Column("OF", lambda row: with_letters(row[field]), prose=True, value=lambda row: row[field], field=field)


def _column(title: str, key: str) -> Column:
    def cell(quota: Mapping[str, Any]) -> str | None:
        from logctl.admin.quotas.quotas import limit_text

        return limit_text(key, quota["limits"][key]) if key in quota["limits"] else None

    return Column(title, cell, number=True, value=lambda quota: quota["limits"].get(key), unit=unit_of(key))


LIMIT_OF_COLUMN: Final = {
    "PRODUCE": "producer_byte_rate",
    "CONSUME": "consumer_byte_rate",
    "REQUESTS": "request_percentage",
    "MUTATIONS": "controller_mutation_rate",
    "CONNECTIONS": "connection_creation_rate",
}
LISTED = Listing(
    "quotas",
    ListedQuota,
    (_entity_column("name"), *(_column(title, key) for title, key in LIMIT_OF_COLUMN.items())),
    also=OfCluster,
)


def _figure(row: Mapping[str, Any]) -> str:
    from logctl.admin.quotas.quotas import limit_text

    return limit_text(row["limit"], row["value"])


def _number(row: Mapping[str, Any]) -> object:
    from logctl.admin.quotas.quotas import exact

    return exact(row["value"])


DESCRIBED = Listing(
    "quotas",
    DescribedQuota,
    (
        plain("LIMIT", "limit"),
        Column("VALUE", _figure, number=True, value=lambda row: row["value"]),
        plain("EACH", "each"),
        Column("NUMBER", _number, number=True, wide=True),
        plain("MEANING", "meaning", wide=True, prose=True),
    ),
    Nested("limits", "OF", lambda quota: f"quota of {neutral(with_letters(quota['name']))}\n"),
    OfCluster,
)


class AppliedQuota(TypedDict):
    role: Annotated[str, "'applies' for the quota in effect, 'shadowed' for a matching quota of lower precedence"]
    of: Annotated[str, "the user, client id or IP address that the quota applies to, as one string"]
    value: Annotated[float, "the quota limit, in bytes/s, percent of a thread's time, or a count per second"]


class ExplainedLimit(TypedDict):
    name: Annotated[str, "the quota limit's name, such as producer_byte_rate"]
    limit: Annotated[float | None, "the value of the quota limit in effect; null: not limited"]
    rate: Annotated[float | None, "the client's highest quota usage on any broker, in the limit's unit; null: unknown"]
    broker: Annotated[int | None, "id of the broker on which the client's measured rate is highest"]
    pause_ms: Annotated[int | None, "the client's current throttle time on the broker where its rate is highest"]
    quotas: Annotated[list[AppliedQuota], "the quotas that match the client, the effective quota first"]


def _verdict(item: Mapping[str, Any]) -> str:
    from logctl.admin.quotas.quotas import limit_text

    if item["limit"] is None:
        return f"{item['name']}: not limited\n"
    text = f"{item['name']}: {limit_text(item['name'], item['limit'])}"
    if item["rate"] is None:
        return f"{text}\n"
    share = f"{100 * item['rate'] / item['limit']:.0f}% of the limit on broker {item['broker']}"
    rate = limit_text(item["name"], float(f"{item['rate']:.3g}"))
    pause = f", paused for {duration_text(item['pause_ms'])}" if item["pause_ms"] else ""
    return f"{text}; the client now uses {rate} ({share}{pause})\n"


def _applied_figure(row: Mapping[str, Any]) -> str:
    from logctl.admin.quotas.quotas import exact

    return str(exact(row["value"]))


EXPLAINED = Listing(
    "explanations",
    ExplainedLimit,
    (
        plain("ROLE", "role"),
        _entity_column("of"),
        Column("VALUE", _applied_figure, number=True, value=lambda row: row["value"]),
    ),
    Nested(
        "quotas",
        "LIMIT",
        _verdict,
        (
            plain("LIMITED-TO", "limit"),
            plain("RATE", "rate"),
            plain("BROKER", "broker"),
            plain("PAUSE-MS", "pause_ms"),
        ),
    ),
    OfCluster,
)


def explained_limit(explained: ExplainedQuota) -> ExplainedLimit:
    observed = explained.observed
    return {
        "name": explained.key,
        "limit": explained.limits[0].value if explained.limits else None,
        "rate": None if observed is None else observed.rate,
        "broker": None if observed is None else observed.broker,
        "pause_ms": None if observed is None else observed.pause_ms,
        "quotas": [
            {"role": "shadowed" if place else "applies", "of": str(limit.subject), "value": limit.value}
            for place, limit in enumerate(explained.limits)
        ],
    }


def entity_parts(quota: Quota) -> list[QuotaEntityPart]:
    return [{"type": kind, "name": name} for kind, name in quota.subject.parts]


def quota_item(quota: Quota) -> ListedQuota:
    return {"name": str(quota.subject), "entity": entity_parts(quota), "limits": quota.limits}


def described_limit(key: str, value: float) -> DescribedLimit:
    from logctl.admin.quotas.quotas import LIMITS

    known = LIMITS.get(key)
    return {
        "limit": key,
        "value": value,
        "each": known.each if known else "",
        "meaning": known.meaning if known else "",
    }
