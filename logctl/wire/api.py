"""Every API of Apache Kafka 4.4: key, name, the versions a node advertises, and where its messages live.

Those from `OWN_KEYS` on are logctl's: Apache Kafka counts its keys up from 0, and its clients ignore what they do not
know.

The bounds are Apache's own, the lower ones exactly: old librdkafka releases switch whole features by them. Two rows
differ from what the message can be encoded in: Produce is advertised from 0 although 0 to 2 are refused (older
librdkafka would stop compressing), and InitProducerId ends at 5 because 6 is unstable.
"""

from __future__ import annotations

import re
from functools import cached_property
from importlib import import_module
from types import ModuleType
from typing import Final

from logctl.wire.schema import Message, Versions


class Api:
    """One API. `request` and `response` import the messages on first use; `on_brokers` is false on controllers' own."""

    def __init__(self, key: int, name: str, versions: str, flexible: str, *, on_brokers: bool = True) -> None:
        self.key = key
        self.name = name
        self.versions = Versions.parse(versions)
        self.flexible = Versions.parse(flexible)
        self.on_brokers = on_brokers

    @property
    def module_name(self) -> str:
        """The file under messages/ and handlers/: CreateTopics lives in create_topics."""
        return re.sub(r"(?<!^)(?=[A-Z])", "_", self.name).lower()

    @cached_property
    def _module(self) -> ModuleType:
        return import_module(f"logctl.wire.messages.{self.module_name}")

    @cached_property
    def request(self) -> type[Message]:
        found: type[Message] = getattr(self._module, f"{self.name}Request")
        return found

    @cached_property
    def response(self) -> type[Message]:
        found: type[Message] = getattr(self._module, f"{self.name}Response")
        return found

    def response_header_is_flexible(self, version: int) -> bool:
        """ApiVersions answers with the oldest header whatever the version: the versions are not negotiated yet."""
        return self.key != API_VERSIONS and version in self.flexible


API_VERSIONS: Final = 18
OWN_KEYS: Final = 20000

_TABLE: Final = (
    Api(0, "Produce", "0-13", "9+"),
    Api(1, "Fetch", "4-18", "12+"),
    Api(2, "ListOffsets", "1-11", "6+"),
    Api(3, "Metadata", "0-13", "9+"),
    Api(8, "OffsetCommit", "2-10", "8+"),
    Api(9, "OffsetFetch", "1-10", "6+"),
    Api(10, "FindCoordinator", "0-6", "3+"),
    Api(11, "JoinGroup", "0-9", "6+"),
    Api(12, "Heartbeat", "0-4", "4+"),
    Api(13, "LeaveGroup", "0-5", "4+"),
    Api(14, "SyncGroup", "0-5", "4+"),
    Api(15, "DescribeGroups", "0-6", "5+"),
    Api(16, "ListGroups", "0-5", "3+"),
    Api(17, "SaslHandshake", "0-1", "none"),
    Api(18, "ApiVersions", "0-5", "3+"),
    Api(19, "CreateTopics", "2-7", "5+"),
    Api(20, "DeleteTopics", "1-6", "4+"),
    Api(21, "DeleteRecords", "0-2", "2+"),
    Api(22, "InitProducerId", "0-5", "2+"),
    Api(23, "OffsetForLeaderEpoch", "2-4", "4+"),
    Api(24, "AddPartitionsToTxn", "0-5", "3+"),
    Api(25, "AddOffsetsToTxn", "0-4", "3+"),
    Api(26, "EndTxn", "0-5", "3+"),
    Api(27, "WriteTxnMarkers", "1-2", "1+"),
    Api(28, "TxnOffsetCommit", "0-6", "3+"),
    Api(29, "DescribeAcls", "1-3", "2+"),
    Api(30, "CreateAcls", "1-3", "2+"),
    Api(31, "DeleteAcls", "1-3", "2+"),
    Api(32, "DescribeConfigs", "1-4", "4+"),
    Api(33, "AlterConfigs", "0-2", "2+"),
    Api(34, "AlterReplicaLogDirs", "1-2", "2+"),
    Api(35, "DescribeLogDirs", "1-5", "2+"),
    Api(36, "SaslAuthenticate", "0-2", "2+"),
    Api(37, "CreatePartitions", "0-3", "2+"),
    Api(38, "CreateDelegationToken", "1-3", "2+"),
    Api(39, "RenewDelegationToken", "1-2", "2+"),
    Api(40, "ExpireDelegationToken", "1-2", "2+"),
    Api(41, "DescribeDelegationToken", "1-3", "2+"),
    Api(42, "DeleteGroups", "0-3", "2+"),
    Api(43, "ElectLeaders", "0-2", "2+"),
    Api(44, "IncrementalAlterConfigs", "0-1", "1+"),
    Api(45, "AlterPartitionReassignments", "0-1", "0+"),
    Api(46, "ListPartitionReassignments", "0", "0+"),
    Api(47, "OffsetDelete", "0", "none"),
    Api(48, "DescribeClientQuotas", "0-1", "1+"),
    Api(49, "AlterClientQuotas", "0-1", "1+"),
    Api(50, "DescribeUserScramCredentials", "0", "0+"),
    Api(51, "AlterUserScramCredentials", "0", "0+"),
    Api(52, "Vote", "0-2", "0+", on_brokers=False),
    Api(53, "BeginQuorumEpoch", "0-1", "1+", on_brokers=False),
    Api(54, "EndQuorumEpoch", "0-1", "1+", on_brokers=False),
    Api(55, "DescribeQuorum", "0-2", "0+"),
    Api(56, "AlterPartition", "2-3", "0+", on_brokers=False),
    Api(57, "UpdateFeatures", "0-2", "0+"),
    Api(58, "Envelope", "0", "0+", on_brokers=False),
    Api(59, "FetchSnapshot", "0-1", "0+", on_brokers=False),
    Api(60, "DescribeCluster", "0-2", "0+"),
    Api(61, "DescribeProducers", "0", "0+"),
    Api(62, "BrokerRegistration", "0-4", "0+", on_brokers=False),
    Api(63, "BrokerHeartbeat", "0-2", "0+", on_brokers=False),
    Api(64, "UnregisterBroker", "0", "0+"),
    Api(65, "DescribeTransactions", "0", "0+"),
    Api(66, "ListTransactions", "0-2", "0+"),
    Api(67, "AllocateProducerIds", "0", "0+", on_brokers=False),
    Api(68, "ConsumerGroupHeartbeat", "0-1", "0+"),
    Api(69, "ConsumerGroupDescribe", "0-1", "0+"),
    Api(70, "ControllerRegistration", "0", "0+", on_brokers=False),
    Api(71, "GetTelemetrySubscriptions", "0", "0+"),
    Api(72, "PushTelemetry", "0", "0+"),
    Api(73, "AssignReplicasToDirs", "0", "0+", on_brokers=False),
    Api(74, "ListConfigResources", "0-1", "0+"),
    Api(75, "DescribeTopicPartitions", "0", "0+"),
    Api(76, "ShareGroupHeartbeat", "1", "0+"),
    Api(77, "ShareGroupDescribe", "1", "0+"),
    Api(78, "ShareFetch", "1-2", "0+"),
    Api(79, "ShareAcknowledge", "1-2", "0+"),
    Api(80, "AddRaftVoter", "0-1", "0+"),
    Api(81, "RemoveRaftVoter", "0", "0+"),
    Api(82, "UpdateRaftVoter", "0", "0+", on_brokers=False),
    Api(83, "InitializeShareGroupState", "0", "0+"),
    Api(84, "ReadShareGroupState", "0", "0+"),
    Api(85, "WriteShareGroupState", "0-1", "0+"),
    Api(86, "DeleteShareGroupState", "0", "0+"),
    Api(87, "ReadShareGroupStateSummary", "0-1", "0+"),
    Api(88, "StreamsGroupHeartbeat", "0-1", "0+"),
    Api(89, "StreamsGroupDescribe", "0-1", "0+"),
    Api(90, "DescribeShareGroupOffsets", "0-1", "0+"),
    Api(91, "AlterShareGroupOffsets", "0", "0+"),
    Api(92, "DeleteShareGroupOffsets", "0", "0+"),
    Api(93, "StreamsGroupTopologyDescriptionUpdate", "0", "0+"),
    Api(94, "UnregisterController", "0", "0+"),
    Api(20000, "DescribeCompaction", "0", "0+"),
    Api(20001, "CompactPartitions", "0", "0+"),
    Api(20002, "DescribeQuotaUsage", "0", "0+"),
    Api(20003, "DescribeTieredStorage", "0", "0+"),
    Api(20004, "RepairRemoteSegment", "0", "0+"),
    Api(20005, "DescribeDamage", "0", "0+"),
    Api(20006, "DescribeReplicatedOffset", "0", "0+"),
    Api(20007, "CheckReplica", "0", "0+"),
    Api(20008, "DescribeBuild", "0", "0+"),
    Api(20009, "DescribeShareWindows", "0-1", "0+"),
    Api(20010, "ReportLogEnds", "0", "0+"),
    Api(20011, "DescribeClients", "0", "0+"),
    Api(20012, "ReportStalledDisks", "0", "0+"),
    Api(20013, "DescribeMetadataLog", "0", "0+"),
)

API: Final[dict[int, Api]] = {api.key: api for api in _TABLE}
BY_NAME: Final[dict[str, Api]] = {api.name: api for api in _TABLE}
