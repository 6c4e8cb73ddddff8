"""DescribeQuotaUsage (20002), version 0: what a client or an address has used lately of its quotas on this node.

An API of logctl; Apache Kafka has no such request, and its clients ignore the key. Of each quota of which something was
used: the limit, the rate that is compared with it, and how long the client has to pause. Clients that share a limit are
counted together.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.request import Request
from logctl.security.quotas import address, client
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.describe_quota_usage import (
    DescribeQuotaUsageRequest,
    DescribeQuotaUsageResponse,
    QuotaUsageData,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 20002
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[DescribeQuotaUsageRequest], now_ms: int) -> DescribeQuotaUsageResponse:
    body = request.body
    if (body.ip is None) == (body.user is None or body.client_id is None):
        message = "A DescribeQuotaUsage request must name either an IP address, or both a user and a client id"
        raise WireError(errors.INVALID_REQUEST, message)
    names = client(body.user or "", body.client_id or "") if body.ip is None else address(body.ip)
    return DescribeQuotaUsageResponse(
        usages=[
            QuotaUsageData(key, usage.limit, usage.per_second(now_ms), usage.pause_left_ms(now_ms))
            for key, usage in broker.client_quotas.used(names)
        ]
    )
