"""ReportLogEnds (key 20010): a broker describes its logs of leaderless partitions to the controller.

An API between logctl's nodes, in the place of GetReplicaLogInfo in KIP-966.
"""

from __future__ import annotations

from logctl.wire.schema import BOOL, INT8, INT16, INT32, INT64, UUID, Message, RequestMessage, Struct, array, field


class EpochStart(Struct):
    leader_epoch: int = field(INT32, "0+")  # an epoch in which the log has records
    start_offset: int = field(INT64, "0+")  # from this offset on


class LogEnd(Struct):
    topic_id: bytes = field(UUID, "0+")  # topic
    partition_index: int = field(INT32, "0+")  # partition number
    current_leader_epoch: int = field(INT32, "0+")  # the partition's epoch; the report is void in a later epoch
    condition: int = field(INT8, "0+")  # whether the log can have lost records: `wire.log_ends.LogCondition`
    start_offset: int = field(INT64, "0+")  # log start offset
    high_watermark: int = field(INT64, "0+")  # as last stored, so later records can be committed too
    end_offset: int = field(INT64, "0+")  # log end offset
    epochs: list[EpochStart] = field(array(EpochStart), "0+")  # of the last committed record and all later records
    is_lost: bool = field(BOOL, "0+")  # the replica's directory is reported as LOST, so no election can choose it


class ReportLogEndsRequest(RequestMessage["ReportLogEndsResponse"], api_key=20010, versions="0", flexible="0+"):
    broker_id: int = field(INT32, "0+")  # broker
    broker_epoch: int = field(INT64, "0+")  # the epoch of its registration
    logs: list[LogEnd] = field(array(LogEnd), "0+")  # added to the broker's earlier reports


class ReportLogEndsResponse(Message, api_key=20010, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
