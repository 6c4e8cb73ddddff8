"""BeginQuorumEpoch (key 53): a new leader of the metadata quorum announces itself to the voters (KIP-595).

1   flexible; voters by directory too, addresses of the leader (KIP-853)
"""

from __future__ import annotations

from logctl.wire.messages.vote import NodeEndpoint
from logctl.wire.schema import INT16, INT32, STRING, UINT16, UUID, Message, RequestMessage, Struct, array, field


class BeginQuorumEpochRequestPartitionData(Struct):
    partition_index: int = field(INT32, "0+")  # partition number
    voter_directory_id: bytes = field(UUID, "1+")  # its log directory
    leader_id: int = field(INT32, "0+")  # the new leader
    leader_epoch: int = field(INT32, "0+")  # its term


class BeginQuorumEpochRequestTopicData(Struct):
    topic_name: str = field(STRING, "0+")  # topic
    # by partition
    partitions: list[BeginQuorumEpochRequestPartitionData] = field(array(BeginQuorumEpochRequestPartitionData), "0+")


class LeaderEndpoint(Struct):
    name: str = field(STRING, "1+")  # listener
    host: str = field(STRING, "1+")  # host name or address
    port: int = field(UINT16, "1+")  # TCP port


class BeginQuorumEpochRequest(RequestMessage["BeginQuorumEpochResponse"], api_key=53, versions="0-1", flexible="1+"):
    cluster_id: str | None = field(STRING, "0+", nullable="0+", default=None)  # cluster of the sender; null unknown
    voter_id: int = field(INT32, "1+", default=-1)  # voter that receives it; -1 not given
    topics: list[BeginQuorumEpochRequestTopicData] = field(array(BeginQuorumEpochRequestTopicData), "0+")  # by topic
    leader_endpoints: list[LeaderEndpoint] = field(array(LeaderEndpoint), "1+")  # where the leader can be reached


class QuorumEpochResponsePartitionData(Struct):
    partition_index: int = field(INT32, "0+")  # partition number
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    leader_id: int = field(INT32, "0+")  # leader that the receiver knows; -1 none
    leader_epoch: int = field(INT32, "0+")  # its term


class QuorumEpochResponseTopicData(Struct):
    topic_name: str = field(STRING, "0+")  # topic
    # by partition
    partitions: list[QuorumEpochResponsePartitionData] = field(array(QuorumEpochResponsePartitionData), "0+")


class BeginQuorumEpochResponse(Message, api_key=53, versions="0-1", flexible="1+"):
    error_code: int = field(INT16, "0+")  # 0, or what went wrong
    topics: list[QuorumEpochResponseTopicData] = field(array(QuorumEpochResponseTopicData), "0+")  # by topic
    # addresses of the leaders named above
    node_endpoints: list[NodeEndpoint] = field(array(NodeEndpoint), "1+", tagged="1+", tag=0)
