"""Clients as front ends list them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Final, TypedDict

from logctl.admin.listings.columns import Column, count, duration, frequency, plain, rate
from logctl.admin.listings.listing import Listing, OfCluster
from logctl.admin.listings.wording import join_names
from logctl.admin.quotas.listing import QuotaEntityPart


class ClientTopic(TypedDict):
    topic: str
    bytes_in_per_s: Annotated[float | None, "null if the client has not produced to the topic lately, or unknown"]
    bytes_out_per_s: Annotated[float | None, "null if the client has not fetched from the topic lately, or unknown"]


class ClientLimit(TypedDict):
    limit: Annotated[str, "the quota limit's name, such as producer_byte_rate"]
    value: float
    entity: Annotated[list[QuotaEntityPart], "whom the quota limits: a user, a client id, or both"]


class ListedClient(TypedDict):
    name: Annotated[str, "client id, user, address and software as one string"]
    user: Annotated[str | None, "ANONYMOUS without a login; null if unknown"]
    client_id: Annotated[str | None, "null if unknown"]
    address: Annotated[str | None, "the client's IP address; null if unknown"]
    software: Annotated[str | None, "name and version of the client library; null if unknown"]
    connections: Annotated[int | None, "open connections to all brokers; null if unknown"]
    bytes_in_per_s: Annotated[float | None, "produced in about the last ten seconds; null if unknown"]
    bytes_out_per_s: Annotated[float | None, "fetched in about the last ten seconds; null if unknown"]
    throttled_percent: Annotated[int | None, "the part of those seconds that a quota paused it; null if unknown"]
    throttled_ms: Annotated[int | None, "total of its pauses, on the broker that paused it most; null if unknown"]
    topics: Annotated[list[str], "topics that it used in the last five minutes or is assigned, busiest first"]
    traffic: Annotated[list[ClientTopic], "`topic`, `bytes_in_per_s` and `bytes_out_per_s` for each of the topics"]
    groups: Annotated[list[str], "groups that have a member with this client id and address"]
    quotas: Annotated[list[ClientLimit], "`limit`, `value` and `entity` of each quota that is known to apply"]
    producer_id: Annotated[int | None, "only for producers of brokers that do not report clients"]
    transactional_id: Annotated[str | None, "only with `producer_id`"]
    records_in_per_s: Annotated[float | None, "only with `producer_id`"]


class AboutClients(OfCluster):
    unknown: Annotated[list[str], "what the cluster does not report, as sentences"]


def client_label(item: Mapping[str, Any]) -> str:
    """Return the client id, or what stands for a missing id."""
    if item["producer_id"] is not None:
        return f"<producer {item['transactional_id'] or item['producer_id']}>"
    return "<others>" if item["client_id"] is None else item["client_id"] or "<none>"


def _names(title: str, field: str, spare: int) -> Column:
    return Column(
        title, lambda item: join_names(item[field], 2) or None, value=lambda item: ",".join(item[field]), spare=spare
    )


def _throttled(item: Mapping[str, Any]) -> str | None:
    return None if item["throttled_percent"] is None else f"{item['throttled_percent']}%"


CLIENTS: Final = Listing(
    "clients",
    ListedClient,
    (
        Column("CLIENT-ID", client_label, value=lambda item: item["client_id"], field="client_id"),
        plain("USER", "user", spare=2),
        plain("ADDRESS", "address", spare=3),
        rate("IN", "bytes_in_per_s"),
        rate("OUT", "bytes_out_per_s"),
        frequency("RECORDS-IN", "records_in_per_s"),
        Column("THROTTLED", _throttled, number=True, value=lambda item: item["throttled_percent"], unit="percent"),
        _names("TOPICS", "topics", 1),
        _names("GROUPS", "groups", 4),
        plain("SOFTWARE", "software", spare=5),
        duration("THROTTLED-FOR", "throttled_ms", wide=True, spare=6),
        count("CONNECTIONS", "connections", wide=True, spare=6),
        plain("PRODUCER-ID", "producer_id", number=True, wide=True, spare=7),
        plain("TRANSACTIONAL-ID", "transactional_id", wide=True, spare=7),
    ),
    also=AboutClients,
)


def client_columns(*, has_reports: bool, has_estimates: bool) -> list[Column]:
    """Return the columns. Those that no broker of the cluster can fill are left to wide tables."""
    empty = (
        (() if has_reports else ("USER", "IN", "OUT", "THROTTLED", "SOFTWARE")) if has_estimates else ("RECORDS-IN",)
    )
    return [column._replace(wide=True, spare=7) if column.title in empty else column for column in CLIENTS.columns]
