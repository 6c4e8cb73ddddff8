"""DescribeMetadataLog (key 20013): a piece of a broker's copy of the metadata log, without its secrets.

An API of logctl's nodes; Apache Kafka gives that log only to holders of ClusterAction, on the controller listener.
"""

from __future__ import annotations

from logctl.wire.primitives import Buffer
from logctl.wire.schema import BYTES, INT16, INT32, INT64, Message, RequestMessage, field


class DescribeMetadataLogRequest(
    RequestMessage["DescribeMetadataLogResponse"], api_key=20013, versions="0", flexible="0+"
):
    offset: int = field(INT64, "0+", default=-1)  # where to read, or the end of the snapshot; -1 for no batches
    snapshot_position: int = field(INT64, "0+", default=-1)  # where to read in the snapshot's file; -1 for the log


class DescribeMetadataLogResponse(Message, api_key=20013, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    start_offset: int = field(INT64, "0+")  # the end of the oldest snapshot that the log follows; 0 for a whole log
    end_offset: int = field(INT64, "0+")  # the end of the committed records that the broker has applied
    batches: Buffer = field(BYTES, "0+")  # whole record batches
    next_position: int = field(INT64, "0+", default=-1)  # of the snapshot's next piece; -1 after the last
