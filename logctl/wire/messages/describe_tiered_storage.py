"""DescribeTieredStorage (key 20003): what a broker has in remote storage, what is still to be uploaded, and its errors.

An API of logctl's nodes; Apache Kafka has none for this.
"""

from __future__ import annotations

from logctl.wire.schema import BOOL, INT8, INT16, INT32, INT64, STRING, Message, RequestMessage, Struct, array, field


class DescribeTieredStorageRequest(
    RequestMessage["DescribeTieredStorageResponse"], api_key=20003, versions="0", flexible="0+"
):
    topics: list[str] | None = field(array(STRING), "0+", nullable="0+")  # names; null for all that are tiered


class TierFailure(Struct):
    # 0 upload, 1 local retention, 2 read, 3 follower, 4 deletion, 5 metadata, 6 settings, 7 continuation:
    task: int = field(INT8, "0+")  # what has failed
    message: str = field(STRING, "0+")  # the last error
    hint: str = field(STRING, "0+")  # what to do; may be empty
    since_ms: int = field(INT64, "0+")  # the first failure of the series; -1 unknown


class TieredPartitionState(Struct):
    partition_index: int = field(INT32, "0+")  # partition number
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    is_leader: bool = field(BOOL, "0+")  # this broker leads the partition
    start_offset: int = field(INT64, "0+", default=-1)  # start of the log
    local_start_offset: int = field(INT64, "0+", default=-1)  # start of the local log
    tiered_end_offset: int = field(INT64, "0+", default=-1)  # first offset that is not uploaded; -1 not loaded
    end_offset: int = field(INT64, "0+", default=-1)  # high watermark
    local_bytes: int = field(INT64, "0+")  # local segments
    remote_bytes: int = field(INT64, "0+", default=-1)  # uploaded segments, duplicates included
    remote_segments: int = field(INT32, "0+", default=-1)  # their number
    remote_only_bytes: int = field(INT64, "0+", default=-1)  # the part of the log below the local start
    backlog_bytes: int = field(INT64, "0+", default=-1)  # closed segments that are not uploaded
    backlog_segments: int = field(INT32, "0+", default=-1)  # their number
    waiting_since_ms: int = field(INT64, "0+", default=-1)  # last progress of the due upload; -1 none is due
    failures: list[TierFailure] = field(array(TierFailure), "0+")  # tasks whose last attempt failed
    # The local segments that are not uploaded, the active one included, and the timestamp of their first batch:
    local_only_bytes: int = field(INT64, "0+", tagged="0+", tag=0, default=-1)  # -1 not loaded
    local_only_since_ms: int = field(INT64, "0+", tagged="0+", tag=1, default=-1)  # -1 none


class TieredTopicState(Struct):
    name: str = field(STRING, "0+")  # topic
    partitions: list[TieredPartitionState] = field(array(TieredPartitionState), "0+")  # replicas on this broker


class DescribeTieredStorageResponse(Message, api_key=20003, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    is_enabled: bool = field(BOOL, "0+")  # the broker has a store
    url: str | None = field(STRING, "0+", nullable="0+", default=None)  # the store; null without permission
    pending_deletions: int = field(INT32, "0+")  # segments that this broker has to delete
    failures: list[TierFailure] = field(array(TierFailure), "0+")  # of the broker as a whole
    topics: list[TieredTopicState] = field(array(TieredTopicState), "0+")  # by topic
