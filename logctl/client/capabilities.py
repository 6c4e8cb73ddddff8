"""What a cluster offers, in an operator's words, and since which version Apache Kafka has it.

A capability is an API that a broker's ApiVersions lists; nothing is concluded from a vendor's name. The table has for
each API its purpose and the Apache Kafka release that introduced it. APIs between nodes are included.

The release is the one that clusters without ZooKeeper need, and without a switch for early access. They came with 2.8:
what they had from the beginning has the release in which the API was new. Clusters with ZooKeeper had the others
earlier, SCRAM users since 2.7 for example.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl import __version__
from logctl.client.connection.client import Gathered
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.description import refuse_broken_api
from logctl.client.routing import Cluster, NeedsKRaft, refusal
from logctl.common.advice import Command
from logctl.wire.api import API, BY_NAME, OWN_KEYS

if TYPE_CHECKING:
    from logctl.wire.messages.api_versions import ApiVersionsRequest, ApiVersionsResponse

_PATIENCE_S: Final = 5.0
_LAST_KEY_BEFORE_KRAFT: Final = 51


class Capability(NamedTuple):
    """`called`: what it is for, to follow 'to'; `since`: a release of Apache Kafka."""

    called: str
    since: str


_ROWS: Final = """
Produce                      | 0.8    | write records
Fetch                        | 0.8    | read records
ListOffsets                  | 0.8    | find offsets by time, and where a log begins and ends
Metadata                     | 0.8    | list brokers, topics and leaders
OffsetCommit                 | 0.8.1  | commit a group's offsets
OffsetFetch                  | 0.8.1  | read a group's offsets
FindCoordinator              | 0.8.2  | find the coordinator of a group or a transaction
JoinGroup                    | 0.9    | take part in a classic group
Heartbeat                    | 0.9    | stay in a classic group
LeaveGroup                   | 0.9    | leave a classic group
SyncGroup                    | 0.9    | assign the partitions of a classic group
DescribeGroups               | 0.9    | show the members of classic groups
ListGroups                   | 0.9    | list groups
SaslHandshake                | 0.10.0 | negotiate a SASL mechanism
ApiVersions                  | 0.10.0 | list a broker's API versions
CreateTopics                 | 0.10.1 | create topics
DeleteTopics                 | 0.10.1 | delete topics
DeleteRecords                | 0.11   | delete records before an offset
InitProducerId               | 3.0    | write idempotently or in transactions
OffsetForLeaderEpoch         | 0.11   | find the end offset of a leader epoch
AddPartitionsToTxn           | 3.0    | add a partition to a transaction
AddOffsetsToTxn              | 3.0    | add a group's offsets to a transaction
EndTxn                       | 3.0    | commit or abort a transaction
WriteTxnMarkers              | 0.11   | end a transaction that hangs
TxnOffsetCommit              | 3.0    | commit a group's offsets in a transaction
DescribeAcls                 | 3.2    | list permissions
CreateAcls                   | 3.2    | grant permissions
DeleteAcls                   | 3.2    | revoke permissions
DescribeConfigs              | 0.11   | show settings
AlterConfigs                 | 3.0    | replace all settings of a resource
AlterReplicaLogDirs          | 1.1    | move replicas between the log directories of a broker
DescribeLogDirs              | 1.0    | show how full log directories are
SaslAuthenticate             | 1.0    | authenticate
CreatePartitions             | 3.0    | add partitions to topics
CreateDelegationToken        | 3.6    | issue delegation tokens
RenewDelegationToken         | 3.6    | renew delegation tokens
ExpireDelegationToken        | 3.6    | withdraw delegation tokens
DescribeDelegationToken      | 3.6    | list delegation tokens
DeleteGroups                 | 1.1    | delete groups
ElectLeaders                 | 3.0    | elect leaders of partitions
IncrementalAlterConfigs      | 2.3    | change single settings
AlterPartitionReassignments  | 3.0    | move replicas between brokers
ListPartitionReassignments   | 3.0    | list reassignments in progress
OffsetDelete                 | 2.4    | delete a group's offsets of a topic
DescribeClientQuotas         | 3.0    | list quotas
AlterClientQuotas            | 2.6    | change quotas
DescribeUserScramCredentials | 3.5    | list users that have a password (SCRAM)
AlterUserScramCredentials    | 3.5    | create users and change their passwords (SCRAM)
Vote                         | 2.8    | elect the leader of the metadata quorum
BeginQuorumEpoch             | 2.8    | announce the leader of the metadata quorum to the voters
EndQuorumEpoch               | 2.8    | resign as leader of the metadata quorum
DescribeQuorum               | 2.8    | show leader, voters and observers of the metadata log
AlterPartition               | 2.7    | report in-sync replicas to the controller
UpdateFeatures               | 3.3    | raise or lower the feature levels of the cluster
Envelope                     | 2.8    | pass a client's request on to the controller
FetchSnapshot                | 2.8    | copy a snapshot of the metadata log
DescribeCluster              | 2.8    | show brokers (since Kafka 4.0 also fenced brokers)
DescribeProducers            | 2.8    | show the producers of a partition
BrokerRegistration           | 2.8    | join the cluster as a broker
BrokerHeartbeat              | 2.8    | stay in the cluster as a broker
UnregisterBroker             | 3.3    | remove the registration of a stopped broker
DescribeTransactions         | 3.0    | show transactions
ListTransactions             | 3.0    | list transactions
AllocateProducerIds          | 3.0    | allocate producer ids to brokers
ConsumerGroupHeartbeat       | 4.0    | take part in a consumer group of the KIP-848 protocol
ConsumerGroupDescribe        | 4.0    | show the members of consumer groups
ControllerRegistration       | 3.7    | join the cluster as a controller
GetTelemetrySubscriptions    | 3.7    | ask brokers which client metrics to send
PushTelemetry                | 3.7    | send client metrics to brokers
AssignReplicasToDirs         | 3.7    | report the directory of a replica to the controller
ListConfigResources          | 3.7    | list config resources (before Kafka 4.1 only client metrics)
DescribeTopicPartitions      | 3.8    | show partitions page by page, with eligible leaders
ShareGroupHeartbeat          | 4.1    | take part in a share group
ShareGroupDescribe           | 4.1    | show the members of share groups
ShareFetch                   | 4.1    | read records in a share group
ShareAcknowledge             | 4.1    | acknowledge records in a share group
AddRaftVoter                 | 3.9    | add a voter to the metadata quorum
RemoveRaftVoter              | 3.9    | take a voter out of the metadata quorum
UpdateRaftVoter              | 3.9    | report a voter's endpoints and versions to the quorum
InitializeShareGroupState    | 4.1    | initialise the state of a share group
ReadShareGroupState          | 4.1    | read the state of a share group
WriteShareGroupState         | 4.1    | write the state of a share group
DeleteShareGroupState        | 4.1    | delete the state of a share group
ReadShareGroupStateSummary   | 4.1    | read a summary of a share group's state
StreamsGroupHeartbeat        | 4.2    | take part in a streams group
StreamsGroupDescribe         | 4.2    | show the members of streams groups
DescribeShareGroupOffsets    | 4.1    | show the start offsets of share groups
AlterShareGroupOffsets       | 4.1    | move the start offsets of share groups
DeleteShareGroupOffsets      | 4.1    | delete the start offsets of share groups
StreamsGroupTopologyDescriptionUpdate | 4.4 | describe the topology of a streams group
UnregisterController         | 4.4    | remove the registration of a stopped controller
"""
"""API, the release of Apache Kafka since which clusters without ZooKeeper have it, and what it is good for (to follow
'to')."""


def _cells(text: str) -> list[list[str]]:
    return [[cell.strip() for cell in line.split("|")] for line in text.strip().splitlines()]


CAPABILITIES: Final[Mapping[str, Capability]] = {api: Capability(called, since) for api, since, called in _cells(_ROWS)}
"""Name of an API -> what it is for."""


_OF_KRAFT: Final = ("DescribeQuorum", "AddRaftVoter", "RemoveRaftVoter", "UnregisterBroker", "UnregisterController")


def lacking(api: str) -> NotOffered:
    """The refusal where a cluster does not offer `api`: one sentence with the Apache Kafka release that does."""
    key = BY_NAME[api].key
    if key >= OWN_KEYS:
        return NotOffered(f"this cluster does not offer {api} (API key {key}); only logctl nodes offer it")
    since = CAPABILITIES[api].since
    origin = f"was added in Apache Kafka {since}"
    if key <= _LAST_KEY_BEFORE_KRAFT and since >= "3":
        origin = f"Apache Kafka offers (in KRaft mode since {since})"
    return NotOffered(
        f"this cluster does not offer {api} (API key {key}), which {origin}",
        f"run {Command('cluster capabilities')} to list the supported APIs",
    )


def need(cluster: Cluster, api: str, deadline: Deadline) -> None:
    """Make sure that the cluster offers `api`. Raises NotOffered, or Unreachable when no broker answers."""
    key, ours = BY_NAME[api].key, BY_NAME[api].versions
    offered = cluster.client.versions(cluster.entrance(deadline)).get(key)
    if api in _OF_KRAFT and cluster.uses_zookeeper:
        hint = f"{Command('node list')} shows the brokers and the controller"
        raise NeedsKRaft(f"this cluster uses ZooKeeper, and {api} requires a cluster with a KRaft quorum", hint)
    if offered is None:
        raise lacking(api)
    refuse_broken_api(cluster, api, deadline)
    lowest, highest = offered
    if lowest > ours.highest or highest < BY_NAME[api].request.versions.lowest:
        raise NotOffered(
            f"this cluster offers {api} (API key {key}) in versions {lowest} to {highest}, but logctl supports "
            f"versions {ours}",
            f"upgrade logctl: a newer release may support the cluster's versions of the {api} API"
            if lowest > ours.highest
            else f"the cluster is too old: it offers no version of the {api} API that logctl supports",
        )


class Offer(NamedTuple):
    """One API of a cluster. `versions`: what all brokers that offer it serve; None where there is none."""

    api: str
    key: int
    versions: tuple[int, int] | None
    offered_by: tuple[int, ...]
    lacked_by: tuple[int, ...]

    @property
    def capability(self) -> Capability:
        return CAPABILITIES[self.api]

    @property
    def sentence(self) -> str:
        """What the cluster can or cannot do, and what an operator misses by it."""
        about = self.capability
        if not self.lacked_by:
            return f"the cluster offers the {self.api} API to {about.called}"
        if self.offered_by:
            brokers = ", ".join(str(one) for one in self.lacked_by)
            word = "broker" if len(self.lacked_by) == 1 else "brokers"
            return f"the cluster offers the {self.api} API to {about.called}, but not on {word} {brokers}"
        return f"the cluster does not offer the {self.api} API to {about.called} (added in Apache Kafka {about.since})"


def offers(served: Mapping[int, Mapping[int, tuple[int, int]]], *, everything: bool = False) -> list[Offer]:
    """What a cluster offers, by API. `served`: broker -> key -> versions, from their ApiVersions responses. Without
    `everything` the APIs that are the controllers' alone are left out, unless a broker serves them."""
    found = []
    for key, api in API.items():
        if key >= OWN_KEYS:
            continue
        having = {broker: versions[key] for broker, versions in served.items() if key in versions}
        if api.on_brokers or having or everything:
            lacked = tuple(sorted(served.keys() - having.keys()))
            found.append(Offer(api.name, key, _common(having.values()), tuple(sorted(having)), lacked))
    return found


def _common(ranges: Iterable[tuple[int, int]]) -> tuple[int, int] | None:
    """The versions that all of the ranges have."""
    known = list(ranges)
    if not known:
        return None
    lowest, highest = max(low for low, _ in known), min(high for _, high in known)
    return (lowest, highest) if lowest <= highest else None


def versions_request() -> ApiVersionsRequest:
    from logctl.wire.messages.api_versions import ApiVersionsRequest

    return ApiVersionsRequest(client_software_name="logctl", client_software_version=__version__)


def ask_each(cluster: Cluster, deadline: Deadline) -> Gathered[int, ApiVersionsResponse]:
    """The ApiVersions answer of every broker that the cluster lists, by its id; a broker that refuses is missing.

    A silent broker costs a few seconds, and never more than half of the time there is.
    """
    patience = deadline.at_most(min(_PATIENCE_S, deadline.left_s / 2))
    gathered = cluster.scatter(dict.fromkeys(cluster.brokers, versions_request()), patience)
    refused = {
        node: refusal(f"cannot read the API versions of broker {node}", answer.error_code)
        for node, answer in gathered.answers.items()
        if answer.error_code
    }
    answers = {node: answer for node, answer in gathered.answers.items() if node not in refused}
    return Gathered(answers, {**gathered.missing, **refused})


def served(answers: Mapping[int, ApiVersionsResponse]) -> dict[int, dict[int, tuple[int, int]]]:
    """Broker -> key -> versions, of the answers of `ask_each`."""
    return {
        node: {one.api_key: (one.min_version, one.max_version) for one in answer.api_keys}
        for node, answer in answers.items()
    }


Range = tuple[int | None, int | None]
"""Lowest and highest version; (None, None) where there is none."""


class Compared(NamedTuple):
    """An API as brokers serve it. `common`: what all of them serve; `ranges`: by broker."""

    key: int
    common: Range
    ranges: Mapping[int, Range]

    @property
    def name(self) -> str:
        return API[self.key].name if self.key in API else f"(API key {self.key}, unknown to logctl)"

    @property
    def differs(self) -> bool:
        return len(set(self.ranges.values())) > 1

    @property
    def used(self) -> int | None:
        """The newest version that all of them and logctl support; None where there is none."""
        lowest, highest = self.common
        if self.key not in API or lowest is None or highest is None:
            return None
        chosen = min(highest, API[self.key].versions.highest)
        return chosen if chosen >= max(lowest, API[self.key].request.versions.lowest) else None


def compared(served: Mapping[int, Mapping[int, tuple[int, int]]]) -> list[Compared]:
    """Every API that any of the brokers serves, by key. `served`: broker -> key -> versions."""
    found = []
    for key in sorted({key for versions in served.values() for key in versions}):
        ranges: dict[int, Range] = {broker: served[broker].get(key, (None, None)) for broker in sorted(served)}
        everywhere = [versions[key] for versions in served.values() if key in versions]
        common = _common(everywhere) if len(everywhere) == len(served) else None
        found.append(Compared(key, common or (None, None), ranges))
    return found
