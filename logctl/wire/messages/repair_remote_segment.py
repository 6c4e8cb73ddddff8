"""RepairRemoteSegment (key 20004): have a broker upload the missing or damaged objects of a remote segment again.

An API of logctl's nodes; Apache Kafka has none for this.
"""

from __future__ import annotations

from logctl.wire.schema import BOOL, INT16, INT32, INT64, STRING, UUID, Message, RequestMessage, field


class RepairRemoteSegmentRequest(
    RequestMessage["RepairRemoteSegmentResponse"], api_key=20004, versions="0", flexible="0+"
):
    topic: str = field(STRING, "0+")  # name
    partition_index: int = field(INT32, "0+")  # partition number
    segment_id: bytes = field(UUID, "0+")  # as in __remote_log_metadata
    repair_id: int = field(INT64, "0+")  # chosen by the client; the same id asks for the state of this repair


class RepairRemoteSegmentResponse(Message, api_key=20004, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # the delay by a quota
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    error_message: str | None = field(STRING, "0+", nullable="0+", default=None)  # the reason in words
    is_running: bool = field(BOOL, "0+")  # ask again with the same id
