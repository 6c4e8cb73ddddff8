"""DescribeCompaction (key 20000): how dirty the compacted logs of a broker are, and how their cleaning goes.

An API of logctl's nodes; Apache Kafka has none for this.
"""

from __future__ import annotations

from logctl.wire.schema import (
    BOOL,
    FLOAT64,
    INT8,
    INT16,
    INT32,
    INT64,
    STRING,
    Message,
    RequestMessage,
    Struct,
    array,
    field,
)


class DescribeCompactionRequest(
    RequestMessage["DescribeCompactionResponse"], api_key=20000, versions="0", flexible="0+"
):
    topics: list[str] | None = field(array(STRING), "0+", nullable="0+")  # names; null for all that are compacted


class CompactionPartition(Struct):
    partition_index: int = field(INT32, "0+")  # partition number
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    first_dirty_offset: int = field(INT64, "0+", default=-1)  # everything before it was cleaned
    end_offset: int = field(INT64, "0+", default=-1)  # end of the log
    clean_bytes: int = field(INT64, "0+")  # segments that were cleaned
    dirty_bytes: int = field(INT64, "0+")  # segments that can be cleaned now
    held_bytes: int = field(INT64, "0+")  # segments that cannot be cleaned yet
    held_by: int = field(INT8, "0+")  # why: 0 none, 1 active segment, 2 last stable offset, 3 min.compaction.lag.ms
    dirty_ratio: float = field(FLOAT64, "0+")  # dirty share of what can be cleaned
    min_ratio: float = field(FLOAT64, "0+")  # the share from which on it is cleaned
    is_running: bool = field(BOOL, "0+")  # it is being cleaned
    is_triggered: bool = field(BOOL, "0+")  # it will be, whatever its dirty share
    failure: str | None = field(STRING, "0+", nullable="0+", default=None)  # why it cannot be cleaned
    last_ended_ms: int = field(INT64, "0+", default=-1)  # end of the last round; -1 unknown
    last_before_bytes: int = field(INT64, "0+")  # what the last round read
    last_after_bytes: int = field(INT64, "0+")  # what it left of that


class CompactionTopic(Struct):
    name: str = field(STRING, "0+")  # topic
    partitions: list[CompactionPartition] = field(array(CompactionPartition), "0+")  # replicas on this broker


class DescribeCompactionResponse(Message, api_key=20000, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    topics: list[CompactionTopic] = field(array(CompactionTopic), "0+")  # by topic
