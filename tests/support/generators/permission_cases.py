"""Requests that need a permission: the right, the error without it, and the request."""

from __future__ import annotations

from typing import Any, Final, NamedTuple

from support.generators.logs import batch, numbered

from logctl.wire import errors
from logctl.wire.access_control import AccessControlEntry, AclOperation, AclPermission, AclResource, PatternType
from logctl.wire.api import API
from logctl.wire.schema import Message, Struct

ANN, HOST = "User:ann", "10.0.0.9"
TOPIC: Final = errors.TOPIC_AUTHORIZATION_FAILED
GROUP: Final = errors.GROUP_AUTHORIZATION_FAILED
CLUSTER: Final = errors.CLUSTER_AUTHORIZATION_FAILED
TRANSACTION: Final = errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
REFUSALS: Final = {TOPIC, GROUP, CLUSTER, TRANSACTION}

ORDERS_ID: Final = object()
"""Stands for the id of topic orders."""


class PermissionCase(NamedTuple):
    """`right`: 'WRITE TOPIC orders'. `others` are needed too, and granted in every situation."""

    right: str
    error: int
    api: str
    version: int
    body: dict[str, Any]
    others: tuple[str, ...] = ()
    label: str = ""

    def __str__(self) -> str:
        return f"{self.api}-{self.right.replace(' ', '-')}{self.label and '-'}{self.label}"


def request_of(case: PermissionCase, orders_id: bytes) -> Message:
    kind = next(one.request for one in API.values() if one.name == case.api)
    message: Message = _made(kind, case.body, orders_id)
    return message


def _made(kind: Any, values: dict[str, Any], orders_id: bytes) -> Any:
    types = {entry.name: entry.type for entry in kind.fields}
    return kind(**{name: _value(types[name], value, orders_id) for name, value in values.items()})


def _value(kind: Any, value: Any, orders_id: bytes) -> Any:
    if value is ORDERS_ID:
        return orders_id
    if isinstance(value, dict):
        return _made(kind, value, orders_id)
    return [_value(kind.element, one, orders_id) for one in value] if isinstance(value, list) else value


_ORDERS = {"name": "orders", "partitions": [{"partition_index": 0}]}
_PRODUCED = {"partition_data": [{"index": 0, "records": batch(1)}]}
_FETCHED = {"partitions": [{"partition": 0, "partition_max_bytes": 1000}]}
_ACL = {"resource_type": 2, "resource_name": "x", "principal": "User:x", "host": "*", "operation": 3}
_ANY = {"resource_type_filter": 1, "pattern_type_filter": 1, "operation": 1, "permission_type": 1}
_GROUP = {"group_id": "billing"}
_MEMBER = {**_GROUP, "member_id": "m"}
_JOIN = {**_GROUP, "protocol_type": "consumer", "protocols": [{"name": "range", "metadata": b""}]}
_BEAT = {**_MEMBER, "member_epoch": 0, "rebalance_timeout_ms": 1000, "topic_partitions": []}
_STREAMS_JOIN = {
    **_MEMBER,
    "rebalance_timeout_ms": 1000,
    "topology": {"subtopologies": [{"subtopology_id": "0", "source_topics": ["orders"]}]},
    **{f"{role}_tasks": [] for role in ("active", "standby", "warmup")},
}
_LEDGER = {"transactional_id": "ledger", "producer_id": 77}
_ADDED = {
    "v3_and_below_transactional_id": "ledger",
    "v3_and_below_producer_id": 77,
    "v3_and_below_topics": [{"name": "orders", "partitions": [0]}],
}
_MARKER = {"producer_id": 77, "topics": [{"name": "orders", "partition_indexes": [0]}]}
_SHARE_PARTITION = {**_GROUP, "topics": [{"topic_id": ORDERS_ID, "partitions": [{"partition": 0}]}]}
_SHARE_STATE_APIS = (
    "InitializeShareGroupState",
    "ReadShareGroupState",
    "WriteShareGroupState",
    "DeleteShareGroupState",
    "ReadShareGroupStateSummary",
)
_SHARE_FETCH = {**_MEMBER, "topics": [{"topic_id": ORDERS_ID, "partitions": [{"partition_index": 0}]}]}
_TO_WRITE = {"WRITE TRANSACTIONAL_ID ledger": TRANSACTION}
_VALUE = [{"name": "retention.ms", "value": "7"}]


def _configs(kind: int, name: str, **more: Any) -> dict[str, Any]:
    return {"resources": [{"resource_type": kind, "resource_name": name, **more}]}


def _group_and_topic(on_group: str, on_topic: str, api: str, version: int, body: Any) -> list[PermissionCase]:
    group, topic = f"{on_group} GROUP billing", f"{on_topic} TOPIC orders"
    return [
        PermissionCase(group, GROUP, api, version, body, (topic,)),
        PermissionCase(topic, TOPIC, api, version, body, (group,)),
    ]


def _share_offsets(partitions: list[Any]) -> dict[str, Any]:
    return {**_GROUP, "topics": [{"topic_name": "orders", "partitions": partitions}]}


def _cluster(right: str, api: str, version: int, /, **body: Any) -> PermissionCase:
    return PermissionCase(f"{right} CLUSTER kafka-cluster", CLUSTER, api, version, body)


def _each(rights: dict[str, int], api: str, version: int, body: dict[str, Any]) -> list[PermissionCase]:
    """A request that needs all of these rights."""
    return [
        PermissionCase(needed, error, api, version, body, tuple(other for other in rights if other != needed))
        for needed, error in rights.items()
    ]


CASES: Final = (
    PermissionCase(
        "WRITE TOPIC orders", TOPIC, "Produce", 9, {"acks": 1, "topic_data": [{"name": "orders", **_PRODUCED}]}
    ),
    PermissionCase(
        "WRITE TOPIC orders",
        TOPIC,
        "Produce",
        13,
        {"acks": 1, "topic_data": [{"topic_id": ORDERS_ID, **_PRODUCED}]},
        label="id",
    ),
    PermissionCase(
        "WRITE TRANSACTIONAL_ID ledger",
        TRANSACTION,
        "Produce",
        9,
        {
            "acks": 1,
            "transactional_id": "ledger",
            "topic_data": [
                {"name": "orders", "partition_data": [{"index": 0, "records": numbered(1, 0, transactional=True)}]}
            ],
        },
        ("WRITE TOPIC orders",),
    ),
    PermissionCase(
        "READ TOPIC orders", TOPIC, "Fetch", 12, {"max_bytes": 1000, "topics": [{"topic": "orders", **_FETCHED}]}
    ),
    PermissionCase(
        "READ TOPIC orders",
        TOPIC,
        "Fetch",
        13,
        {"max_bytes": 1000, "topics": [{"topic_id": ORDERS_ID, **_FETCHED}]},
        label="id",
    ),
    PermissionCase(
        "DESCRIBE TOPIC orders",
        TOPIC,
        "ListOffsets",
        9,
        {"topics": [{"name": "orders", "partitions": [{"partition_index": 0, "timestamp": -1}]}]},
    ),
    PermissionCase("DESCRIBE TOPIC orders", TOPIC, "Metadata", 12, {"topics": [{"name": "orders"}]}),
    PermissionCase(
        "DESCRIBE TOPIC orders", TOPIC, "Metadata", 12, {"topics": [{"name": None, "topic_id": ORDERS_ID}]}, label="id"
    ),
    PermissionCase(
        "CREATE TOPIC returns",
        TOPIC,
        "Metadata",
        12,
        {"topics": [{"name": "returns"}], "allow_auto_topic_creation": True},
        ("DESCRIBE TOPIC returns",),
    ),
    PermissionCase(
        "READ GROUP billing", GROUP, "OffsetCommit", 9, {**_GROUP, "topics": [_ORDERS]}, ("READ TOPIC orders",)
    ),
    PermissionCase(
        "READ TOPIC orders", TOPIC, "OffsetCommit", 9, {**_GROUP, "topics": [_ORDERS]}, ("READ GROUP billing",)
    ),
    PermissionCase("DESCRIBE GROUP billing", GROUP, "OffsetFetch", 9, {"groups": [{**_GROUP, "topics": None}]}),
    PermissionCase(
        "DESCRIBE TOPIC orders",
        TOPIC,
        "OffsetFetch",
        9,
        {"groups": [{**_GROUP, "topics": [{"name": "orders", "partition_indexes": [0]}]}]},
        ("DESCRIBE GROUP billing",),
    ),
    PermissionCase("DESCRIBE GROUP billing", GROUP, "FindCoordinator", 4, {"coordinator_keys": ["billing"]}),
    PermissionCase(
        "DESCRIBE TRANSACTIONAL_ID ledger",
        TRANSACTION,
        "FindCoordinator",
        4,
        {"coordinator_keys": ["ledger"], "key_type": 1},
    ),
    PermissionCase("READ GROUP billing", GROUP, "JoinGroup", 9, _JOIN),
    PermissionCase("READ GROUP billing", GROUP, "Heartbeat", 4, _MEMBER),
    PermissionCase("READ GROUP billing", GROUP, "LeaveGroup", 5, {**_GROUP, "members": [{"member_id": "m"}]}),
    PermissionCase(
        "READ GROUP billing", GROUP, "SyncGroup", 5, {**_MEMBER, "protocol_type": "consumer", "protocol_name": "range"}
    ),
    PermissionCase("DESCRIBE GROUP billing", GROUP, "DescribeGroups", 5, {"groups": ["billing"]}),
    PermissionCase(
        "CREATE TOPIC returns",
        TOPIC,
        "CreateTopics",
        7,
        {"topics": [{"name": "returns", "num_partitions": 1, "replication_factor": 1}]},
        ("DESCRIBE_CONFIGS TOPIC returns",),
    ),
    PermissionCase(
        "CREATE CLUSTER kafka-cluster",
        TOPIC,
        "CreateTopics",
        7,
        {"topics": [{"name": "returns", "num_partitions": 1, "replication_factor": 1}]},
        ("DESCRIBE_CONFIGS TOPIC returns",),
    ),
    PermissionCase("DELETE TOPIC orders", TOPIC, "DeleteTopics", 6, {"topics": [{"name": "orders"}]}),
    PermissionCase(
        "DELETE TOPIC orders", TOPIC, "DeleteTopics", 6, {"topics": [{"name": None, "topic_id": ORDERS_ID}]}, label="id"
    ),
    PermissionCase(
        "DELETE TOPIC orders",
        TOPIC,
        "DeleteRecords",
        2,
        {"topics": [{"name": "orders", "partitions": [{"partition_index": 0, "offset": 1}]}]},
    ),
    PermissionCase("IDEMPOTENT_WRITE CLUSTER kafka-cluster", CLUSTER, "InitProducerId", 4, {"transactional_id": None}),
    PermissionCase("WRITE TRANSACTIONAL_ID ledger", TRANSACTION, "InitProducerId", 4, {"transactional_id": "ledger"}),
    PermissionCase(
        "DESCRIBE TOPIC orders",
        TOPIC,
        "OffsetForLeaderEpoch",
        4,
        {"replica_id": -1, "topics": [{"topic": "orders", "partitions": [{"partition": 0}]}]},
    ),
    *_each(_TO_WRITE | {"WRITE TOPIC orders": TOPIC}, "AddPartitionsToTxn", 3, _ADDED),
    _cluster("CLUSTER_ACTION", "AddPartitionsToTxn", 5, transactions=[{**_LEDGER, "verify_only": True}]),
    *_each(_TO_WRITE | {"READ GROUP billing": GROUP}, "AddOffsetsToTxn", 4, {**_LEDGER, **_GROUP}),
    *_each(_TO_WRITE, "EndTxn", 5, _LEDGER),
    *_each({"READ GROUP billing": GROUP, "READ TOPIC orders": TOPIC}, "ShareFetch", 2, _SHARE_FETCH),
    PermissionCase("READ GROUP billing", GROUP, "ShareAcknowledge", 2, _SHARE_FETCH),
    _cluster("CLUSTER_ACTION", "FindCoordinator", 6, key_type=2, coordinator_keys=[f"billing:{'A' * 22}:0"]),
    *(_cluster("CLUSTER_ACTION", api, 0, **_SHARE_PARTITION) for api in _SHARE_STATE_APIS),
    _cluster("ALTER", "WriteTxnMarkers", 1, markers=[_MARKER]),
    _cluster("CLUSTER_ACTION", "WriteTxnMarkers", 1, markers=[_MARKER]),
    *_each(
        _TO_WRITE | {"READ GROUP billing": GROUP, "READ TOPIC orders": TOPIC},
        "TxnOffsetCommit",
        5,
        {**_LEDGER, **_GROUP, "topics": [_ORDERS]},
    ),
    PermissionCase(
        "DESCRIBE TRANSACTIONAL_ID ledger", TRANSACTION, "DescribeTransactions", 0, {"transactional_ids": ["ledger"]}
    ),
    _cluster("DESCRIBE", "DescribeAcls", 3, **_ANY),
    _cluster("ALTER", "CreateAcls", 3, creations=[{**_ACL, "permission_type": 3}]),
    _cluster("ALTER", "DeleteAcls", 3, filters=[{**_ANY, "principal_filter": "User:x"}]),
    PermissionCase("DESCRIBE_CONFIGS TOPIC orders", TOPIC, "DescribeConfigs", 4, _configs(2, "orders")),
    PermissionCase("DESCRIBE_CONFIGS CLUSTER kafka-cluster", CLUSTER, "DescribeConfigs", 4, _configs(4, "1")),
    PermissionCase("DESCRIBE_CONFIGS GROUP billing", GROUP, "DescribeConfigs", 4, _configs(32, "billing")),
    PermissionCase("ALTER_CONFIGS TOPIC orders", TOPIC, "AlterConfigs", 2, _configs(2, "orders", configs=_VALUE)),
    PermissionCase(
        "ALTER_CONFIGS TOPIC orders", TOPIC, "IncrementalAlterConfigs", 1, _configs(2, "orders", configs=_VALUE)
    ),
    PermissionCase(
        "ALTER_CONFIGS CLUSTER kafka-cluster",
        CLUSTER,
        "IncrementalAlterConfigs",
        1,
        _configs(4, "", configs=[{"name": "log.retention.ms", "value": "7"}]),
    ),
    _cluster(
        "ALTER", "AlterReplicaLogDirs", 2, dirs=[{"path": "/x", "topics": [{"name": "orders", "partitions": [0]}]}]
    ),
    _cluster("DESCRIBE", "DescribeLogDirs", 4, topics=None),
    PermissionCase(
        "ALTER TOPIC orders",
        TOPIC,
        "CreatePartitions",
        3,
        {"topics": [{"name": "orders", "count": 2, "assignments": None}]},
    ),
    PermissionCase("DELETE GROUP billing", GROUP, "DeleteGroups", 2, {"groups_names": ["billing"]}),
    _cluster("ALTER", "ElectLeaders", 2, topic_partitions=[{"topic": "orders", "partitions": [0]}]),
    _cluster(
        "ALTER",
        "AlterPartitionReassignments",
        0,
        topics=[{"name": "orders", "partitions": [{"partition_index": 0, "replicas": None}]}],
    ),
    _cluster("DESCRIBE", "ListPartitionReassignments", 0, topics=None),
    PermissionCase(
        "DELETE GROUP billing", GROUP, "OffsetDelete", 0, {**_GROUP, "topics": [_ORDERS]}, ("READ TOPIC orders",)
    ),
    PermissionCase(
        "READ TOPIC orders", TOPIC, "OffsetDelete", 0, {**_GROUP, "topics": [_ORDERS]}, ("DELETE GROUP billing",)
    ),
    _cluster("DESCRIBE_CONFIGS", "DescribeClientQuotas", 1),
    _cluster(
        "ALTER_CONFIGS",
        "AlterClientQuotas",
        1,
        entries=[
            {
                "entity": [{"entity_type": "user", "entity_name": "x"}],
                "ops": [{"key": "producer_byte_rate", "value": 7.0}],
            }
        ],
    ),
    _cluster("DESCRIBE", "DescribeUserScramCredentials", 0, users=None),
    _cluster("DESCRIBE", "DescribeQuorum", 2),
    _cluster(
        "ALTER",
        "UpdateFeatures",
        1,
        feature_updates=[{"feature": "group.version", "max_version_level": 0, "upgrade_type": 2}],
    ),
    PermissionCase(
        "READ TOPIC orders", TOPIC, "DescribeProducers", 0, {"topics": [{"name": "orders", "partition_indexes": [0]}]}
    ),
    _cluster("ALTER", "UnregisterBroker", 0, broker_id=9),
    PermissionCase(
        "READ GROUP billing",
        GROUP,
        "ConsumerGroupHeartbeat",
        1,
        {**_BEAT, "subscribed_topic_names": ["orders"]},
        ("DESCRIBE TOPIC orders",),
    ),
    PermissionCase(
        "DESCRIBE TOPIC orders",
        TOPIC,
        "ConsumerGroupHeartbeat",
        1,
        {**_BEAT, "subscribed_topic_names": ["orders"]},
        ("READ GROUP billing",),
    ),
    PermissionCase("DESCRIBE GROUP billing", GROUP, "ConsumerGroupDescribe", 1, {"group_ids": ["billing"]}),
    _cluster("DESCRIBE_CONFIGS", "ListConfigResources", 1),
    PermissionCase(
        "DESCRIBE TOPIC orders",
        TOPIC,
        "DescribeTopicPartitions",
        0,
        {"topics": [{"name": "orders"}], "response_partition_limit": 9},
    ),
    *_group_and_topic("READ", "DESCRIBE", "ShareGroupHeartbeat", 1, {**_MEMBER, "subscribed_topic_names": ["orders"]}),
    PermissionCase("DESCRIBE GROUP billing", GROUP, "ShareGroupDescribe", 1, {"group_ids": ["billing"]}),
    *_group_and_topic("DESCRIBE", "DESCRIBE", "DescribeShareGroupOffsets", 1, {"groups": [_share_offsets([0])]}),
    PermissionCase("READ GROUP billing", GROUP, "AlterShareGroupOffsets", 0, _GROUP),
    PermissionCase(  # a group of another kind would be refused as a whole
        "READ TOPIC orders",
        TOPIC,
        "AlterShareGroupOffsets",
        0,
        {**_share_offsets([{"partition_index": 0}]), "group_id": "jobs"},
        ("READ GROUP jobs",),
    ),
    PermissionCase("DELETE GROUP billing", GROUP, "DeleteShareGroupOffsets", 0, _GROUP),
    *_group_and_topic("READ", "DESCRIBE", "StreamsGroupHeartbeat", 1, _STREAMS_JOIN),
    PermissionCase("DESCRIBE GROUP billing", GROUP, "StreamsGroupDescribe", 1, {"group_ids": ["billing"]}),
    PermissionCase("READ GROUP billing", GROUP, "StreamsGroupTopologyDescriptionUpdate", 0, _MEMBER),
    _cluster("ALTER", "AddRaftVoter", 0, voter_id=9),
    _cluster("ALTER", "RemoveRaftVoter", 0, voter_id=9),
    _cluster("ALTER", "UnregisterController", 0, controller_id=9),
    PermissionCase(
        "ALTER TOPIC orders", TOPIC, "CompactPartitions", 0, {"topics": [{"name": "orders", "partitions": [0]}]}
    ),
    PermissionCase("ALTER TOPIC orders", TOPIC, "RepairRemoteSegment", 0, {"topic": "orders"}),
    _cluster("DESCRIBE", "DescribeDamage", 0),
    _cluster("CLUSTER_ACTION", "DescribeReplicatedOffset", 0),
    _cluster("CLUSTER_ACTION", "CheckReplica", 0),
    _cluster("CLUSTER_ACTION", "ReportStalledDisks", 0),
    _cluster("DESCRIBE", "DescribeBuild", 0),
    _cluster("DESCRIBE_CONFIGS", "DescribeClients", 0),
    _cluster("ALTER", "DescribeMetadataLog", 0),
    PermissionCase("DESCRIBE GROUP billing", GROUP, "DescribeShareWindows", 0, {"group_ids": ["billing"]}),
)


def right(text: str) -> AccessControlEntry:
    """'READ TOPIC orders': ann may, from anywhere."""
    operation, resource, name = text.split()
    return AccessControlEntry(
        AclResource[resource], name, PatternType.LITERAL, ANN, "*", AclOperation[operation], AclPermission.ALLOW
    )


def situations(case: PermissionCase) -> dict[str, tuple[bool, list[AccessControlEntry]]]:
    """Whether the request is allowed, and the ACLs."""
    exact = right(case.right)
    denied = exact._replace(permission_type=AclPermission.DENY, principal="User:*")
    found = {
        "no ACL": (False, []),
        "other operation": (False, [exact._replace(operation=AclOperation.CREATE_TOKENS)]),
        "other host": (False, [exact._replace(host="10.0.0.99")]),
        "other principal": (False, [exact._replace(principal="User:anna")]),
        "deny over allow": (False, [exact, denied]),
        "all denied": (False, [exact, denied._replace(operation=AclOperation.ALL)]),
        "the right": (True, [exact]),
        "its host": (True, [exact._replace(host=HOST)]),
        "everyone": (True, [exact._replace(principal="User:*", operation=AclOperation.ALL)]),
    }
    if exact.resource_type != AclResource.CLUSTER:
        prefix = exact._replace(resource_name=exact.resource_name[:2], pattern_type=PatternType.PREFIXED)
        found |= {
            "other resource": (False, [exact._replace(resource_name="other")]),
            "beginning taken literally": (False, [prefix._replace(pattern_type=PatternType.LITERAL)]),
            "every name denied": (False, [exact, denied._replace(resource_name="*")]),
            "prefix": (True, [prefix]),
            "wildcard": (True, [exact._replace(resource_name="*")]),
        }
    return dict(sorted(found.items(), key=lambda item: item[1][0]))


def codes_in(value: Any) -> set[int]:
    """Every error code of a response."""
    if isinstance(value, list):
        return {code for one in value for code in codes_in(one)}
    if not isinstance(value, Struct):
        return set()
    values = {entry.name: getattr(value, entry.name) for entry in type(value).fields}
    own = {held for name, held in values.items() if name.endswith("error_code")}
    return own | {code for held in values.values() for code in codes_in(held)}
