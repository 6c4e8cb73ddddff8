"""DescribeClients (20011), version 0: the clients of this node, with their byte rates by topic and their pauses.

An API of logctl; Apache Kafka has no such request. The response has the 1,000 busiest clients that match the request.
Replication is not counted, and another node is listed only if it produces or consumes as a client does. Topics that the
sender may not describe are summed up without their names.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import cache, partial
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.client_table import TrackedClient
from logctl.engine.broker.request import Request
from logctl.security.acl import AclResource
from logctl.wire.messages.describe_clients import (
    NAME_CHARS_MAX,
    OTHER_TOPICS,
    DescribeClientsRequest,
    DescribeClientsResponse,
    ReportedClient,
    TopicByteRate,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 20011
VERSIONS = (0, 0)

_REPORTED_MAX: Final = 1000


def handle(broker: Broker, request: Request[DescribeClientsRequest], now_ms: int) -> DescribeClientsResponse:
    table, topic = broker.clients, request.body.topic
    is_visible = cache(partial(broker.shows, request, AclResource.TOPIC))
    if topic is not None and not is_visible(topic):
        return DescribeClientsResponse()
    rates = {
        client: [_of_topic(table.rates(client, flow, now_ms), topic) for flow in (client.produced, client.fetched)]
        for client in table.clients.values()
        if _is_wanted(client, request.body)
    }
    busiest = sorted(rates, key=lambda client: -sum(sum(flow.values()) for flow in rates[client]))
    response = DescribeClientsResponse(clients=[], omitted=max(0, len(busiest) - _REPORTED_MAX))
    for client in busiest[:_REPORTED_MAX]:
        share = table.throttled_share(client, now_ms)
        produced, fetched = (_entries(flow, is_visible) for flow in rates[client])
        response.clients.append(
            ReportedClient(*client.identity, client.connections, client.throttled_ms, share, produced, fetched)
        )
    return response


def _is_wanted(client: TrackedClient, body: DescribeClientsRequest) -> bool:
    user, client_id, _, software = client.identity
    is_node = client_id.startswith("node-") and software.startswith("logctl ")
    return (
        (body.user is None or body.user[:NAME_CHARS_MAX] == user)
        and (body.client_id is None or body.client_id[:NAME_CHARS_MAX] == client_id)
        and (body.topic is None or body.topic in client.produced or body.topic in client.fetched)
        and (not is_node or bool(client.produced or client.fetched))
    )


def _of_topic(rates: dict[str, float], topic: str | None) -> dict[str, float]:
    return rates if topic is None else {name: rate for name, rate in rates.items() if name == topic}


def _entries(rates: Mapping[str, float], is_visible: Callable[[str], bool]) -> list[TopicByteRate]:
    shown: dict[str, float] = {}
    for topic, rate in rates.items():
        name = topic if is_visible(topic) else OTHER_TOPICS
        shown[name] = shown.get(name, 0.0) + rate
    return [TopicByteRate(*entry) for entry in shown.items()]
