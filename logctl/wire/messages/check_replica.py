"""CheckReplica (key 20007): whether a recent scrub has found a broker's replica of a partition undamaged.

An API between logctl's nodes; Apache Kafka has none for this.
"""

from __future__ import annotations

from logctl.wire.schema import BOOL, INT16, INT32, INT64, UUID, Message, RequestMessage, field


class CheckReplicaRequest(RequestMessage["CheckReplicaResponse"], api_key=20007, versions="0", flexible="0+"):
    topic_id: bytes = field(UUID, "0+")  # topic
    partition_index: int = field(INT32, "0+")  # partition number
    since_ms: int = field(INT64, "0+", default=-1)  # from the previous response; -1 begins a new check


class CheckReplicaResponse(Message, api_key=20007, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    since_ms: int = field(INT64, "0+", default=-1)  # when the check began, on this broker's monotonic clock
    is_sound: bool = field(BOOL, "0+")  # a scrub that began since then has ended, and no damage is known
