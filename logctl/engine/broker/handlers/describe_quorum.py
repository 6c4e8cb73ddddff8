"""DescribeQuorum (55), versions 0 to 2: the leader, voters and observers of the metadata log, with their offsets.

Only the leader can answer; another node answers NOT_CONTROLLER to a node, and forwards a client's request. A voter that
has not fetched from this leader yet has end offset and times -1.

Version 1 adds the time at which each replica last had caught up, version 2 addresses and error messages. The one
partition that has a quorum is __cluster_metadata-0; any other is answered with UNKNOWN_TOPIC_OR_PARTITION. A voter's
addresses are those that the metadata log names, or, where voters are fixed, that of the settings, or that of the broker
of a node by itself; directory ids are zero then, as in Apache Kafka. An observer is listed until its last fetch is five
minutes old. Unlike in Apache Kafka, observers that are registered as controllers are listed with their addresses: they
can become voters.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.engine.broker.request import Request
from logctl.wire import errors
from logctl.wire.messages.describe_quorum import (
    DescribeQuorumRequest,
    DescribeQuorumRequestPartitionData,
    DescribeQuorumResponse,
    DescribeQuorumResponsePartitionData,
    DescribeQuorumResponseTopicData,
    Listener,
    Node,
    ReplicaState,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.quorum.leader_state import VoterProgress
    from logctl.engine.quorum.voters import VoterNode

API_KEY = 55
VERSIONS = (0, 2)

TOPIC: Final = "__cluster_metadata"
OBSERVED_MS: Final = 300_000


def handle(broker: Broker, request: Request[DescribeQuorumRequest], now_ms: int) -> DescribeQuorumResponse:
    if request.peer.at_controller and not broker.metadata.is_leader:
        return DescribeQuorumResponse(
            error_code=errors.NOT_CONTROLLER, error_message="This node is not the quorum leader"
        )
    topics = [
        DescribeQuorumResponseTopicData(
            topic.topic_name, [_partition(broker, topic.topic_name, one, now_ms) for one in topic.partitions]
        )
        for topic in request.body.topics
    ]
    known = any(not one.error_code for topic in topics for one in topic.partitions)
    return DescribeQuorumResponse(error_message=None, topics=topics, nodes=_nodes(broker) if known else [])


def _partition(
    broker: Broker, topic: str, asked: DescribeQuorumRequestPartitionData, now_ms: int
) -> DescribeQuorumResponsePartitionData:
    if topic != TOPIC or asked.partition_index:
        return DescribeQuorumResponsePartitionData(
            partition_index=asked.partition_index,
            error_code=errors.UNKNOWN_TOPIC_OR_PARTITION,
            error_message=f"{topic}-{asked.partition_index} is not the metadata partition, {TOPIC}-0",
        )
    status = broker.metadata.describe()
    return DescribeQuorumResponsePartitionData(
        partition_index=0,
        error_message=None,
        leader_id=status.leader_id,
        leader_epoch=status.leader_epoch,
        high_watermark=status.high_watermark,
        current_voters=[_voter(broker, voter, now_ms) for voter in status.voters],
        observers=_observers(broker, now_ms),
    )


def _voter(broker: Broker, voter: VoterNode, now_ms: int) -> ReplicaState:
    if voter.node_id == broker.node_id:
        return _own(broker, voter.directory_id, now_ms)
    return _state(broker, voter.node_id, voter.directory_id, broker.metadata.raft.progress_of(voter.node_id))


def _observers(broker: Broker, now_ms: int) -> list[ReplicaState]:
    """Observers; the leader itself after its removal from the voters."""
    raft = broker.metadata.raft
    found = [_state(broker, *who, seen) for who, seen in sorted(raft.observers(now_ms, OBSERVED_MS).items())]
    return found if raft.is_voter else [_own(broker, raft.directory_id, now_ms), *found]


def _own(broker: Broker, directory_id: bytes, now_ms: int) -> ReplicaState:
    """A leader is level with itself at any time."""
    return ReplicaState(
        replica_id=broker.node_id,
        replica_directory_id=directory_id,
        log_end_offset=broker.metadata.log_end,
        last_fetch_timestamp=broker.wall.at(now_ms),
        last_caught_up_timestamp=broker.wall.at(now_ms),
    )


def _state(broker: Broker, node_id: int, directory_id: bytes, seen: VoterProgress | None) -> ReplicaState:
    if seen is None:
        return ReplicaState(replica_id=node_id, replica_directory_id=directory_id, log_end_offset=-1)
    return ReplicaState(
        replica_id=node_id,
        replica_directory_id=directory_id,
        log_end_offset=seen.offset,
        last_fetch_timestamp=broker.wall.at(seen.fetched_ms) if seen.fetched_ms >= 0 else -1,
        last_caught_up_timestamp=broker.wall.at(seen.caught_up_ms) if seen.caught_up_ms >= 0 else -1,
    )


def _nodes(broker: Broker) -> list[Node]:
    voters = {voter.node_id: _listeners(broker, voter) for voter in broker.metadata.describe().voters}
    controllers = broker.metadata.image.controllers
    able = {
        node_id: [Listener(one.name, one.host, one.port) for one in controllers[node_id].end_points]
        for node_id, _ in broker.metadata.raft.observers(broker.clock(), OBSERVED_MS)
        if node_id in controllers
    }
    return [Node(node_id, listeners) for node_id, listeners in sorted((able | voters).items()) if listeners]


def _listeners(broker: Broker, voter: VoterNode) -> list[Listener]:
    if voter.addresses:
        return [Listener(*address) for address in voter.addresses]
    fixed = broker.voter_changes.where(voter.node_id)
    if fixed is not None:
        return [Listener(*fixed)]
    registered = broker.metadata.image.brokers.get(voter.node_id)
    return [Listener(one.name, one.host, one.port) for one in registered.endpoints] if registered else []
