"""DescribeShareWindows (key 20009): the in-flight records of share groups, in the partitions that a broker leads.

An API of logctl's nodes; Apache Kafka has none for this.

1   the records that were given up
"""

from __future__ import annotations

from logctl.wire.schema import BOOL, INT8, INT16, INT32, INT64, STRING, Message, RequestMessage, Struct, array, field


class DescribeShareWindowsRequest(
    RequestMessage["DescribeShareWindowsResponse"], api_key=20009, versions="0-1", flexible="0+"
):
    group_ids: list[str] = field(array(STRING), "0+")  # share groups


class PartitionWindow(Struct):
    topic: str = field(STRING, "0+")  # topic
    partition_index: int = field(INT32, "0+")  # partition number
    start_offset: int = field(INT64, "0+")  # first record that is not finished
    end_offset: int = field(INT64, "0+")  # first record that has not entered the window
    record_limit: int = field(INT32, "0+")  # share.partition.max.record.locks
    acquired: int = field(INT32, "0+")  # records that members hold
    available: int = field(INT32, "0+")  # records that were released or whose lock expired
    archiving: int = field(INT32, "0+")  # records on their way to the dead-letter topic
    redelivered: int = field(INT32, "0+")  # acquired records that are in at least their second delivery
    finished: int = field(INT32, "0+")  # acknowledged and archived records
    deliveries: int = field(INT64, "0+")  # deliveries since this leader loaded the partition
    redeliveries: int = field(INT64, "0+")  # those of them that were not a record's first
    # of the record at the start offset: 0 available, 1 acquired, 3 archiving; -1 if the window is empty
    front_state: int = field(INT8, "0+", default=-1)
    front_delivery_count: int = field(INT16, "0+")  # how often that record was delivered
    front_member_id: str | None = field(STRING, "0+", nullable="0+", default=None)  # member that holds that record


class PartitionFront(Struct):
    topic: str = field(STRING, "0+")  # topic
    partition_index: int = field(INT32, "0+")  # partition number
    start_offset: int = field(INT64, "0+")  # the stored start offset
    front_offset: int = field(INT64, "0+")  # first record from there on that is not stored as finished
    is_exact: bool = field(BOOL, "0+")  # false if the state also counts finished records that it does not name


class GroupWindows(Struct):
    group_id: str = field(STRING, "0+")  # group
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    partitions: list[PartitionWindow] = field(array(PartitionWindow), "0+")  # those that this leader has loaded
    fronts: list[PartitionFront] = field(array(PartitionFront), "0+")  # those whose share coordinator this node is


class PartitionGivenUp(Struct):
    group_id: str = field(STRING, "1+")  # group
    topic: str = field(STRING, "1+")  # topic
    partition_index: int = field(INT32, "1+")  # partition number
    record_count: int = field(INT64, "1+")  # records that reached the delivery limit while this process was the leader
    latest_offset: int = field(INT64, "1+")  # the latest of those records
    latest_age_ms: int = field(INT64, "1+")  # how long ago that record was given up


class DescribeShareWindowsResponse(Message, api_key=20009, versions="0-1", flexible="0+"):
    throttle_time_ms: int = field(INT32, "0+")  # how long the quota delayed this client
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    groups: list[GroupWindows] = field(array(GroupWindows), "0+")  # the groups with a window or state here, or an error
    # the partitions with a count above 0; null: not reported
    given_up: list[PartitionGivenUp] | None = field(array(PartitionGivenUp), "1+", nullable="1+", default=None)
