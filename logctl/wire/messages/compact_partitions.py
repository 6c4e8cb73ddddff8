"""CompactPartitions (key 20001): have a broker clean its replicas of partitions now, whatever their dirty share.

An API of logctl's nodes; Apache Kafka has none for this.
"""

from __future__ import annotations

from logctl.wire.schema import INT16, INT32, INT64, STRING, Message, RequestMessage, Struct, array, field


class CompactPartitionsTopic(Struct):
    name: str = field(STRING, "0+")  # topic
    partitions: list[int] = field(array(INT32), "0+")  # partition numbers


class CompactPartitionsRequest(RequestMessage["CompactPartitionsResponse"], api_key=20001, versions="0", flexible="0+"):
    topics: list[CompactPartitionsTopic] = field(array(CompactPartitionsTopic), "0+")  # by topic


class CompactPartitionsPartitionResult(Struct):
    partition_index: int = field(INT32, "0+")  # partition number
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    error_message: str | None = field(STRING, "0+", nullable="0+", default=None)  # the same in a sentence
    end_offset: int = field(INT64, "0+", default=-1)  # the log is cleaned up to here


class CompactPartitionsTopicResult(Struct):
    name: str = field(STRING, "0+")  # topic
    partitions: list[CompactPartitionsPartitionResult] = field(array(CompactPartitionsPartitionResult), "0+")  # results


class CompactPartitionsResponse(Message, api_key=20001, versions="0", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    topics: list[CompactPartitionsTopicResult] = field(array(CompactPartitionsTopicResult), "0+")  # by topic
