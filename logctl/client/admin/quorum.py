"""The quorum of the metadata log: leader, voters and observers, and how far each of them is.

DescribeQuorum (KIP-595, KIP-836) is answered by the leader alone; a broker forwards the request. During an election no
node can answer, so the request is repeated for some time.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.admin.refusals import classified_refusal
from logctl.client.capabilities import need
from logctl.client.deadline import Backoff, Deadline
from logctl.client.description import Trait
from logctl.client.routing import Cluster, refusal, refusal_in
from logctl.common.errors import DeadlineExceeded, LogctlError, Unreachable
from logctl.wire import errors
from logctl.wire.primitives import ZERO_UUID, uuid_text

if TYPE_CHECKING:
    from logctl.wire.messages.describe_quorum import DescribeQuorumResponse, ReplicaState

TOPIC: Final = "__cluster_metadata"

_WITHOUT_LEADER: Final = frozenset(
    (
        errors.NOT_LEADER_OR_FOLLOWER,
        errors.LEADER_NOT_AVAILABLE,
        errors.NOT_CONTROLLER,
        errors.BROKER_NOT_AVAILABLE,
        errors.FENCED_LEADER_EPOCH,
        errors.REQUEST_TIMED_OUT,  # the node has waited for a leader in vain
    )
)


class QuorumReplica(NamedTuple):
    """A node's copy of the metadata log. None where the leader does not know it, or its version does not report it.

    `caught_up_ms`: the time, by the leader's clock, up to which it has everything; `behind_records` and `behind_ms`
    are measured from the leader.
    """

    node_id: int
    directory_id: str | None
    end_offset: int | None
    fetched_ms: int | None
    caught_up_ms: int | None
    behind_records: int | None = None
    behind_ms: int | None = None


class Quorum(NamedTuple):
    """The quorum as its leader describes it; `leader_id` is None while it has none. `addresses`: of the
    voters, and on the bundled engine of observers that could vote."""

    leader_id: int | None
    leader_epoch: int
    high_watermark: int
    voters: tuple[QuorumReplica, ...]
    observers: tuple[QuorumReplica, ...]
    addresses: dict[int, str]


def describe_quorum(cluster: Cluster, deadline: Deadline) -> Quorum:
    """Return the metadata quorum as its leader describes it, retrying during an election.

    Raises NotOffered, and OperationFailed if there is no leader by the deadline.
    """
    from logctl.wire.messages.describe_quorum import (
        DescribeQuorumRequest,
        DescribeQuorumRequestPartitionData,
        DescribeQuorumRequestTopicData,
    )

    need(cluster, "DescribeQuorum", deadline)
    partition = DescribeQuorumRequestPartitionData(partition_index=0)
    request = DescribeQuorumRequest(topics=[DescribeQuorumRequestTopicData(topic_name=TOPIC, partitions=[partition])])
    backoff, refused = Backoff(), None
    while True:
        try:
            response = cluster.ask(request, deadline)
        except Unreachable, DeadlineExceeded:
            if refused is None:
                raise
            raise refused from None
        code = next((code for code in _codes(response) if code), errors.NONE)
        if code == errors.NONE:
            return quorum_from(response)
        hint = "check that a majority of the controllers is running" if code in _WITHOUT_LEADER else ""
        refused = refusal("cannot describe the metadata quorum", code, _message(response), hint)
        if code not in _WITHOUT_LEADER or deadline.expired:
            raise classified_refusal(cluster, Trait.QUORUM, refused, deadline)
        backoff.pause(deadline)


def _codes(response: DescribeQuorumResponse) -> Iterable[int]:
    yield response.error_code
    for topic in response.topics:
        for partition in topic.partitions:
            yield partition.error_code


def _message(response: DescribeQuorumResponse) -> str | None:
    inside = (partition.error_message for topic in response.topics for partition in topic.partitions)
    return response.error_message or next((message for message in inside if message), None)


def quorum_from(response: DescribeQuorumResponse) -> Quorum:
    """Return the quorum from a DescribeQuorumResponse without errors."""
    [partition] = response.topics[0].partitions
    leader = next((replica for replica in partition.current_voters if replica.replica_id == partition.leader_id), None)
    return Quorum(
        leader_id=partition.leader_id if partition.leader_id >= 0 else None,
        leader_epoch=partition.leader_epoch,
        high_watermark=partition.high_watermark,
        voters=tuple(_replica(replica, leader) for replica in partition.current_voters),
        observers=tuple(_replica(replica, leader) for replica in partition.observers),
        addresses={
            node.node_id: ", ".join(f"{listener.name}://{listener.host}:{listener.port}" for listener in node.listeners)
            for node in response.nodes
        },
    )


def _replica(replica: ReplicaState, leader: ReplicaState | None) -> QuorumReplica:
    end, caught_up_ms = _known(replica.log_end_offset), _known(replica.last_caught_up_timestamp)
    leader_end = None if leader is None else _known(leader.log_end_offset)
    leader_ms = None if leader is None else _known(leader.last_caught_up_timestamp)
    return QuorumReplica(
        node_id=replica.replica_id,
        directory_id=None if replica.replica_directory_id == ZERO_UUID else uuid_text(replica.replica_directory_id),
        end_offset=end,
        fetched_ms=_known(replica.last_fetch_timestamp),
        caught_up_ms=caught_up_ms,
        behind_records=_behind(leader_end, end),
        behind_ms=_behind(leader_ms, caught_up_ms),
    )


def _known(number: int) -> int | None:
    return number if number >= 0 else None


def _behind(leader: int | None, follower: int | None) -> int | None:
    return None if leader is None or follower is None else max(0, leader - follower)


def add_raft_voter(
    cluster: Cluster, node_id: int, directory_id: bytes, listeners: Iterable[tuple[str, str, int]], deadline: Deadline
) -> LogctlError | None:
    """Give a node a vote (KIP-853), once it has caught up. Returns the refusal; a node that votes is no error."""
    from logctl.wire.messages.add_raft_voter import AddRaftVoterRequest, Listener

    endpoints = [Listener(*listener) for listener in listeners]
    request = AddRaftVoterRequest(cluster.cluster_id, deadline.left_ms, node_id, directory_id, endpoints)
    return refusal_in(cluster.ask(request, deadline), f"cannot make node {node_id} a voter", errors.DUPLICATE_VOTER)


def remove_raft_voter(cluster: Cluster, node_id: int, directory_id: bytes, deadline: Deadline) -> LogctlError | None:
    """Remove a voter from the quorum, and return the refusal or None. A node that is no voter is no error."""
    from logctl.wire.messages.remove_raft_voter import RemoveRaftVoterRequest

    response = cluster.ask(RemoveRaftVoterRequest(cluster.cluster_id, node_id, directory_id), deadline)
    return refusal_in(response, f"cannot remove voter {node_id}", errors.VOTER_NOT_FOUND)
