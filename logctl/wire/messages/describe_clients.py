"""DescribeClients (key 20011): the clients of a broker, with their recent traffic by topic.

An API of logctl's nodes; Apache Kafka has none for this.
"""

from __future__ import annotations

from typing import Final

from logctl.wire.schema import FLOAT64, INT16, INT32, INT64, STRING, Message, RequestMessage, Struct, array, field

NAME_CHARS_MAX: Final = 256
"""Longer users and client ids are cut to this length."""
OTHER_TOPICS: Final = "<others>"
"""Stands for the topics that are not counted separately, or that the sender may not describe."""


class DescribeClientsRequest(RequestMessage["DescribeClientsResponse"], api_key=20011, versions="0", flexible="0+"):
    topic: str | None = field(STRING, "0+", nullable="0+", default=None)  # only the traffic of this topic
    user: str | None = field(STRING, "0+", nullable="0+", default=None)  # only the clients of this user
    client_id: str | None = field(STRING, "0+", nullable="0+", default=None)  # only the clients with this id


class TopicByteRate(Struct):
    topic: str = field(STRING, "0+")  # a topic with traffic in the last five minutes
    bytes_per_s: float = field(FLOAT64, "0+")  # of record batches, in about the last ten seconds


class ReportedClient(Struct):
    user: str = field(STRING, "0+")  # as quotas name the user
    client_id: str = field(STRING, "0+")  # empty if the client sends none
    host: str = field(STRING, "0+")  # IP address; empty for the sum of the clients that the broker had no room for
    software: str = field(STRING, "0+")  # name and version; empty if the client sends none
    connections: int = field(INT32, "0+")  # open connections
    throttled_ms: int = field(INT64, "0+")  # time in pauses since the client is listed
    throttled_share: float = field(FLOAT64, "0+")  # the part of about the last ten seconds that was spent in pauses
    produced: list[TopicByteRate] = field(array(TopicByteRate), "0+")  # bytes in
    fetched: list[TopicByteRate] = field(array(TopicByteRate), "0+")  # bytes out


class DescribeClientsResponse(Message, api_key=20011, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    clients: list[ReportedClient] = field(array(ReportedClient), "0+")  # busiest first
    omitted: int = field(INT32, "0+")  # the number of less busy clients that match too
