"""DescribeReplicatedOffset (key 20006): the offset below which all replicas of a partition have every record.

An API between logctl's nodes; Apache Kafka has none for this.
"""

from __future__ import annotations

from logctl.wire.schema import INT16, INT32, INT64, UUID, Message, RequestMessage, field


class DescribeReplicatedOffsetRequest(
    RequestMessage["DescribeReplicatedOffsetResponse"], api_key=20006, versions="0", flexible="0+"
):
    topic_id: bytes = field(UUID, "0+")  # topic
    partition_index: int = field(INT32, "0+")  # partition number
    current_leader_epoch: int = field(INT32, "0+")  # as the follower knows it


class DescribeReplicatedOffsetResponse(Message, api_key=20006, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    offset: int = field(INT64, "0+")  # the lowest log end offset, in sync or not; 0 while one is unknown
