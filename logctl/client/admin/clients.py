"""The clients that logctl nodes report (DescribeClients)."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from logctl.client.connection.client import Gathered
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, refusal

if TYPE_CHECKING:
    from logctl.wire.messages.describe_clients import DescribeClientsResponse


class ClientFilter(NamedTuple):
    """Selects clients by exact names. With a topic, only the traffic of that topic counts."""

    topic: str | None = None
    user: str | None = None
    client_id: str | None = None


def reported_clients(
    cluster: Cluster, deadline: Deadline, wanted: ClientFilter
) -> Gathered[int, DescribeClientsResponse]:
    """Return the report of each known broker. The error in `missing` is NotOffered for a broker without the API."""
    from logctl.wire.messages.describe_clients import DescribeClientsRequest

    responses, missing = cluster.scatter(dict.fromkeys(cluster.brokers, DescribeClientsRequest(*wanted)), deadline)
    refused = {
        broker: refusal(f"cannot list the clients of broker {broker}", response.error_code)
        for broker, response in responses.items()
        if response.error_code
    }
    reports = {broker: response for broker, response in responses.items() if broker not in refused}
    return Gathered(reports, {**missing, **refused})
