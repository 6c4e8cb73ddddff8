"""DescribeQuotaUsage (key 20002): what a client or an address has used lately of its quotas on a broker.

An API of logctl's nodes; Apache Kafka has none for this.
"""

from __future__ import annotations

from logctl.wire.schema import FLOAT64, INT16, INT32, STRING, Message, RequestMessage, Struct, array, field


class DescribeQuotaUsageRequest(
    RequestMessage["DescribeQuotaUsageResponse"], api_key=20002, versions="0", flexible="0+"
):
    user: str | None = field(STRING, "0+", nullable="0+", default=None)  # with `client_id`, or neither of them
    client_id: str | None = field(STRING, "0+", nullable="0+", default=None)  # client id
    ip: str | None = field(STRING, "0+", nullable="0+", default=None)  # an address instead


class QuotaUsageData(Struct):
    key: str = field(STRING, "0+")  # quota, e.g. "producer_byte_rate"
    limit: float = field(FLOAT64, "0+")  # the limit that this broker applies
    rate: float = field(FLOAT64, "0+")  # use a second, as it is compared with the limit
    pause_ms: int = field(INT32, "0+")  # how long the client has to pause now


class DescribeQuotaUsageResponse(Message, api_key=20002, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    usages: list[QuotaUsageData] = field(array(QuotaUsageData), "0+")  # quotas of which something was used
