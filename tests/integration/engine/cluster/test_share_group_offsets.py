"""A share group whose coordinator is on another node than its partition and its state."""

from __future__ import annotations

from support.clusters.fault_injection import ask, produce_request, produced
from support.waiting import wait_until

from logctl.wire import errors
from logctl.wire.messages.alter_share_group_offsets import (
    AlterShareGroupOffsetsRequest,
    AlterShareGroupOffsetsRequestPartition,
    AlterShareGroupOffsetsRequestTopic,
)
from logctl.wire.messages.delete_groups import DeleteGroupsRequest
from logctl.wire.messages.describe_share_group_offsets import (
    DescribeShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsRequestTopic,
)


def offsets_on(node, topics=None):
    request = DescribeShareGroupOffsetsRequest(groups=[DescribeShareGroupOffsetsRequestGroup("workers", topics)])
    [group] = ask(node, request, 1).groups
    return [(entry.error_code, entry.start_offset, entry.lag) for topic in group.topics for entry in topic.partitions]


def test_the_next_coordinator_has_the_lag_and_deletes_the_state(room):
    room.create("__consumer_offsets", replicas=[2, 3, 1])
    room.create("__share_group_state", replicas=[1, 3, 2])
    room.create("jobs", replicas=[1, 3, 2])
    assert produced(ask(room.nodes[1], produce_request("jobs", *range(9)), 9))[0] == "NONE"
    topic = AlterShareGroupOffsetsRequestTopic("jobs", [AlterShareGroupOffsetsRequestPartition(0, 2)])
    reset = AlterShareGroupOffsetsRequest("workers", [topic])

    def is_reset():
        response = ask(room.nodes[2], reset, 0)
        return not (response.error_code or response.responses[0].partitions[0].error_code)

    wait_until(is_reset, "the reset")
    assert offsets_on(room.nodes[2]) == [(errors.NONE, 2, 7)]
    room.nodes[2].kill()
    wait_until(lambda: offsets_on(room.nodes[3]) == [(errors.NONE, 2, 7)], "the lag from the next coordinator")
    assert ask(room.nodes[3], DeleteGroupsRequest(["workers"]), 2).results[0].error_code == errors.NONE
    assert offsets_on(room.nodes[3], [DescribeShareGroupOffsetsRequestTopic("jobs", [0])]) == [(errors.NONE, -1, -1)]
