"""From an API key to the handler that answers it.

Three questions, in this order: is the API served in this version; may its sender ask; what does its handler say. As in
Apache Kafka a request for an API or version that was not advertised closes the connection: the sender has got the
ranges, and there is no body in common in which an error could stand. ApiVersions alone is answered in any version, with
UNSUPPORTED_VERSION in the form of version 0, because it is how the ranges are learnt.

`SERVED` is the whole surface of the node: what is not in it is not advertised. A handler's module is imported when its
API is first asked for.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache, lru_cache
from importlib import import_module
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.engine.broker.request import Answer, Request
from logctl.wire.api import API, API_VERSIONS
from logctl.wire.errors import WireError
from logctl.wire.schema import Message

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

SERVED: Final = (
    0,  # Produce
    1,  # Fetch
    2,  # ListOffsets
    3,  # Metadata
    8,  # OffsetCommit
    9,  # OffsetFetch
    10,  # FindCoordinator
    11,  # JoinGroup
    12,  # Heartbeat
    13,  # LeaveGroup
    14,  # SyncGroup
    15,  # DescribeGroups
    16,  # ListGroups
    17,  # SaslHandshake
    18,  # ApiVersions
    19,  # CreateTopics
    20,  # DeleteTopics
    21,  # DeleteRecords
    22,  # InitProducerId
    23,  # OffsetForLeaderEpoch
    24,  # AddPartitionsToTxn
    25,  # AddOffsetsToTxn
    26,  # EndTxn
    27,  # WriteTxnMarkers
    28,  # TxnOffsetCommit
    29,  # DescribeAcls
    30,  # CreateAcls
    31,  # DeleteAcls
    32,  # DescribeConfigs
    33,  # AlterConfigs
    34,  # AlterReplicaLogDirs
    35,  # DescribeLogDirs
    36,  # SaslAuthenticate
    37,  # CreatePartitions
    38,  # CreateDelegationToken
    39,  # RenewDelegationToken
    40,  # ExpireDelegationToken
    41,  # DescribeDelegationToken
    42,  # DeleteGroups
    43,  # ElectLeaders
    44,  # IncrementalAlterConfigs
    45,  # AlterPartitionReassignments
    46,  # ListPartitionReassignments
    47,  # OffsetDelete
    48,  # DescribeClientQuotas
    49,  # AlterClientQuotas
    50,  # DescribeUserScramCredentials
    51,  # AlterUserScramCredentials
    55,  # DescribeQuorum
    57,  # UpdateFeatures
    60,  # DescribeCluster
    61,  # DescribeProducers
    64,  # UnregisterBroker
    65,  # DescribeTransactions
    66,  # ListTransactions
    68,  # ConsumerGroupHeartbeat
    69,  # ConsumerGroupDescribe
    74,  # ListConfigResources
    75,  # DescribeTopicPartitions
    76,  # ShareGroupHeartbeat
    77,  # ShareGroupDescribe
    78,  # ShareFetch
    79,  # ShareAcknowledge
    80,  # AddRaftVoter
    81,  # RemoveRaftVoter
    83,  # InitializeShareGroupState
    84,  # ReadShareGroupState
    85,  # WriteShareGroupState
    86,  # DeleteShareGroupState
    87,  # ReadShareGroupStateSummary
    88,  # StreamsGroupHeartbeat
    89,  # StreamsGroupDescribe
    90,  # DescribeShareGroupOffsets
    91,  # AlterShareGroupOffsets
    92,  # DeleteShareGroupOffsets
    93,  # StreamsGroupTopologyDescriptionUpdate
    94,  # UnregisterController
    20000,  # DescribeCompaction
    20001,  # CompactPartitions
    20002,  # DescribeQuotaUsage
    20003,  # DescribeTieredStorage
    20004,  # RepairRemoteSegment
    20005,  # DescribeDamage
    20006,  # DescribeReplicatedOffset
    20007,  # CheckReplica
    20008,  # DescribeBuild
    20009,  # DescribeShareWindows
    20011,  # DescribeClients
    20012,  # ReportStalledDisks
    20013,  # DescribeMetadataLog
)

SERVED_BY_CONTROLLER: Final = (
    1,  # Fetch, of the metadata log
    17,  # SaslHandshake
    18,  # ApiVersions
    19,  # CreateTopics
    20,  # DeleteTopics
    29,  # DescribeAcls
    30,  # CreateAcls
    31,  # DeleteAcls
    32,  # DescribeConfigs
    33,  # AlterConfigs
    36,  # SaslAuthenticate
    37,  # CreatePartitions
    38,  # CreateDelegationToken
    39,  # RenewDelegationToken
    40,  # ExpireDelegationToken
    41,  # DescribeDelegationToken
    43,  # ElectLeaders
    44,  # IncrementalAlterConfigs
    45,  # AlterPartitionReassignments
    46,  # ListPartitionReassignments
    49,  # AlterClientQuotas
    50,  # DescribeUserScramCredentials
    51,  # AlterUserScramCredentials
    52,  # Vote
    53,  # BeginQuorumEpoch
    54,  # EndQuorumEpoch
    55,  # DescribeQuorum
    56,  # AlterPartition
    57,  # UpdateFeatures
    58,  # Envelope
    59,  # FetchSnapshot
    60,  # DescribeCluster, of controllers
    62,  # BrokerRegistration
    63,  # BrokerHeartbeat
    64,  # UnregisterBroker
    67,  # AllocateProducerIds
    70,  # ControllerRegistration
    73,  # AssignReplicasToDirs
    80,  # AddRaftVoter
    81,  # RemoveRaftVoter
    82,  # UpdateRaftVoter
    94,  # UnregisterController
    20005,  # DescribeDamage
    20008,  # DescribeBuild
    20010,  # ReportLogEnds
    20012,  # ReportStalledDisks
)
"""The APIs of the listeners in controller.listener.names: the quorum, registration of brokers, forwarded requests
(`forwarding.py`), and tools that are given --bootstrap-controller (KIP-919)."""

LOWEST_SERVED: Final = {0: 3, 17: 1}
"""Where the lowest version that is answered is higher than the lowest that is advertised: Produce, for the sake of old
clients that would otherwise believe they may not compress, and SaslHandshake, whose version 0 precedes bare tokens."""

Handler = Callable[["Broker", Request[Any], int], Answer]


Refusal = Callable[[Request[Any], WireError], "Message | None"]


class Route(NamedTuple):
    """A handler, and how it says that a whole request is refused (None: the connection is closed)."""

    handle: Handler
    refused: Refusal
    check: Callable[[Broker, Request[Any]], Answer] | None = None
    """Runs on the broker that the client has asked, before a request is forwarded. Returns None, or the answer in place
    of the handler's. Raises WireError."""


@cache
def route(api_key: int) -> Route:
    """The route of a served API; its messages and handler are imported here, at the first request."""
    module = import_module(f"logctl.engine.broker.handlers.{API[api_key].module_name}")
    return Route(module.handle, getattr(module, "refused", refused), getattr(module, "check", None))


def refused(request: Request[Any], error: WireError) -> Message | None:
    """The error in the response's own place for one, when this version has such a place."""
    response = API[request.api_key].response
    named = {entry.name for entry in response.fields if request.version in entry.versions}
    if "error_code" not in named:
        return None
    answer = response(error_code=error.code)
    if "error_message" in named:
        setattr(answer, "error_message", error.message)  # noqa: B010  # not every response has the field
    return answer


@lru_cache(maxsize=256)
def refusal(api_key: int, version: int, *, at_controller: bool = False) -> str:
    """Why a request with this header cannot be read, as the end of a sentence for the node's log; empty when it can."""
    if api_key not in (SERVED_BY_CONTROLLER if at_controller else SERVED):
        name = API[api_key].name if api_key in API else "which does not exist"
        return f"asked for API {api_key} ({name}), which this node does not serve"
    lowest, highest = versions_answered(api_key)
    if api_key != API_VERSIONS and not lowest <= version <= highest:
        return f"asked for {API[api_key].name} in version {version}; this node supports versions {lowest} to {highest}"
    return ""


def versions_answered(api_key: int) -> tuple[int, int]:
    versions = API[api_key].versions
    return LOWEST_SERVED.get(api_key, versions.lowest), versions.highest
