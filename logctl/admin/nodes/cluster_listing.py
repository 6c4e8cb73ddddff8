"""A cluster, its quorum and what it offers, as front ends show them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, Literal, TypedDict

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, count, duration, moment, plain
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.text import neutral
from logctl.admin.listings.wording import counted
from logctl.admin.nodes.listing import NODE_COLUMNS

if TYPE_CHECKING:
    from logctl.admin.nodes.nodes import ClusterNode
    from logctl.client.admin.quorum import Quorum, QuorumReplica
    from logctl.client.capabilities import Compared, Offer


class InfoNode(TypedDict):
    id: int
    roles: list[str]
    host: Annotated[str | None, "the node's host name or IP address; null: not reported"]
    port: Annotated[int | None, "the node's port; null: not reported"]
    rack: str | None
    controller: Annotated[bool | None, "whether the node is the active controller; null: not reported"]
    fenced: Annotated[bool | None, "whether the broker is fenced (registered but not serving); null: not reported"]
    release: Annotated[str | None, "the newest metadata.version that the node supports, such as 4.4-IV2"]


class ClusterInfo(TypedDict):
    name: Annotated[str, "the cluster's id"]
    controller: Annotated[int | None, "node id of the active controller; null while there is none"]
    topics: Annotated[int, "number of topics in the cluster, excluding internal topics"]
    internal_topics: int
    partitions: int
    replicas: int
    metadata_version: Annotated[str | None, "the name of the cluster's finalized metadata.version"]
    features: Annotated[dict[str, int], "the finalized level of each feature"]
    nodes: list[InfoNode]


INFO = Listing(
    "clusters",
    ClusterInfo,
    (
        *NODE_COLUMNS,
        plain("RELEASE", "release", spare=DETAIL),
    ),
    Nested(
        "nodes",
        "CLUSTER",
        lambda item: _info_headline(item),
        (
            plain("TOPICS", "topics"),
            plain("INTERNAL-TOPICS", "internal_topics"),
            plain("PARTITIONS", "partitions"),
            plain("REPLICAS", "replicas"),
            plain("FEATURES", "features"),
        ),
    ),
    OfCluster,
)


def info_node(node: ClusterNode) -> InfoNode:
    return {
        "id": node.node_id,
        "roles": list(node.roles),
        "host": node.host,
        "port": node.port,
        "rack": node.rack,
        "controller": node.controller,
        "fenced": node.fenced,
        "release": node.release,
    }


def _info_headline(item: Mapping[str, Any]) -> str:
    absent = "controller unknown" if any(node["controller"] is None for node in item["nodes"]) else "no controller"
    controller = absent if item["controller"] is None else f"controller {item['controller']}"
    version = f", metadata.version {item['metadata_version']}" if item["metadata_version"] else ""
    return (
        neutral(
            f"cluster {item['name']}, {controller}, {counted(item['topics'], 'topic')}, "
            f"{counted(item['internal_topics'], 'internal topic')}, "
            f"{counted(item['partitions'], 'partition')}, {counted(item['replicas'], 'replica')}{version}"
        )
        + "\n"
    )


class QuorumNode(TypedDict):
    id: int
    role: Literal["leader", "voter", "observer"]
    end_offset: Annotated[int | None, "end offset of the node's metadata log, as known to the quorum leader"]
    lag_records: Annotated[int | None, "number of metadata records that the node is behind the quorum leader"]
    lag_ms: Annotated[int | None, "time since the node was last caught up with the quorum leader"]
    last_fetch_ms: Annotated[int | None, "time of the node's last metadata fetch, in ms since 1970; null: not reported"]
    caught_up_ms: Annotated[int | None, "when the node was last caught up, in ms since 1970; null: not reported"]
    directory_id: Annotated[str | None, "id of the node's metadata log directory; null in a static quorum"]
    address: Annotated[str | None, "the voter's controller listeners; null: not reported"]


class QuorumItem(TypedDict):
    name: Annotated[str, "the cluster's id"]
    leader: Annotated[int | None, "node id of the quorum leader; null: no leader"]
    leader_epoch: int
    high_watermark: Annotated[int, "offset below which the metadata log is committed"]
    replicas: list[QuorumNode]


QUORUM = Listing(
    "clusters",
    QuorumItem,
    (
        plain("NODE", "id", number=True),
        plain("ROLE", "role"),
        plain("END", "end_offset", number=True),
        count("LAG", "lag_records"),
        duration("BEHIND", "lag_ms"),
        moment("LAST-FETCH", "last_fetch_ms", wide=True),
        moment("CAUGHT-UP", "caught_up_ms", spare=DETAIL),
        plain("DIRECTORY-ID", "directory_id", wide=True),
        plain("ADDRESS", "address", wide=True),
    ),
    Nested(
        "replicas",
        "CLUSTER",
        lambda item: _quorum_headline(item),
        (plain("LEADER", "leader"), plain("EPOCH", "leader_epoch"), plain("HIGH-WATERMARK", "high_watermark")),
    ),
    OfCluster,
)


def quorum_item(quorum: Quorum, cluster_id: str) -> QuorumItem:
    voters = [_quorum_node(quorum, one, "voter") for one in quorum.voters]
    return {
        "name": cluster_id,
        "leader": quorum.leader_id,
        "leader_epoch": quorum.leader_epoch,
        "high_watermark": quorum.high_watermark,
        "replicas": voters + [_quorum_node(quorum, one, "observer") for one in quorum.observers],
    }


def _quorum_node(quorum: Quorum, one: QuorumReplica, role: str) -> QuorumNode:
    return {
        "id": one.node_id,
        "role": "leader" if role == "voter" and one.node_id == quorum.leader_id else role,  # type: ignore[typeddict-item]
        "end_offset": one.end_offset,
        "lag_records": one.behind_records,
        "lag_ms": one.behind_ms,
        "last_fetch_ms": one.fetched_ms,
        "caught_up_ms": one.caught_up_ms,
        "directory_id": one.directory_id,
        "address": quorum.addresses.get(one.node_id) or None,
    }


def _quorum_headline(item: Mapping[str, Any]) -> str:
    leader = "no leader" if item["leader"] is None else f"leader {item['leader']}"
    state = f"{leader}, epoch {item['leader_epoch']}, high watermark {item['high_watermark']}"
    return neutral(f"metadata quorum of cluster {item['name']}: {state}") + "\n"


class BrokerRange(TypedDict):
    broker: int
    lowest: Annotated[int | None, "lowest API version that the broker supports; null: API not supported"]
    highest: int | None


class ApiItem(TypedDict):
    name: str
    key: int
    lowest: Annotated[int | None, "lowest API version that all brokers support; null: no common version"]
    highest: int | None
    used: Annotated[int | None, "the API version that logctl uses with this cluster; null: no common version"]
    differs: Annotated[bool, "whether the brokers support different versions of the API"]
    brokers: list[BrokerRange]


API_VERSIONS = Listing(
    "apis",
    ApiItem,
    (
        plain("API", "name"),
        plain("KEY", "key", number=True),
        Column("VERSIONS", lambda api: _range(api["lowest"], api["highest"])),
        plain("USED", "used", number=True),
        Column("BROKERS", lambda api: _ranges(api), prose=True),
    ),
    also=OfCluster,
)


def api_item(one: Compared) -> ApiItem:
    lowest, highest = one.common
    return {
        "name": one.name,
        "key": one.key,
        "lowest": lowest,
        "highest": highest,
        "used": one.used,
        "differs": one.differs,
        "brokers": [{"broker": broker, "lowest": low, "highest": high} for broker, (low, high) in one.ranges.items()],
    }


def _range(lowest: int | None, highest: int | None) -> str | None:
    if lowest is None:
        return None
    return str(lowest) if lowest == highest else f"{lowest}-{highest}"


def _ranges(api: Mapping[str, Any]) -> str:
    if not api["differs"]:
        return "all alike"
    return ", ".join(f"{one['broker']}: {_range(one['lowest'], one['highest'])}" for one in api["brokers"])


class CapabilityItem(TypedDict):
    name: Annotated[str, "the name of the Kafka API"]
    key: int
    offered: Literal["yes", "partly", "no"]
    purpose: Annotated[str, "what the Kafka API is used for"]
    since: Annotated[str, "the first Apache Kafka release with this Kafka API"]
    lowest: Annotated[int | None, "lowest version of this Kafka API supported by all brokers that offer it"]
    highest: int | None
    lacked_by: Annotated[list[int], "ids of the brokers that do not offer this Kafka API"]
    commands: Annotated[list[str], "the logctl commands that need this Kafka API"]
    sentence: str


CAPABILITIES = Listing(
    "capabilities",
    CapabilityItem,
    (
        plain("API", "name"),
        plain("OFFERED", "offered"),
        plain("SINCE", "since"),
        plain("TO", "purpose", prose=True),
        Column("COMMANDS", lambda one: ", ".join(one["commands"]) or None, prose=True, spare=USEFUL),
        plain("SENTENCE", "sentence", wide=True, prose=True),
        plain("KEY", "key", number=True, wide=True),
        plain("LOWEST", "lowest", number=True, wide=True),
        plain("HIGHEST", "highest", number=True, wide=True),
        plain("LACKED-BY", "lacked_by", wide=True),
    ),
    also=OfCluster,
)


def capability_item(one: Offer, commands: list[str]) -> CapabilityItem:
    lowest, highest = one.versions or (None, None)
    return {
        "name": one.api,
        "key": one.key,
        "offered": "yes" if not one.lacked_by else "partly" if one.offered_by else "no",
        "purpose": one.capability.called,
        "since": one.capability.since,
        "lowest": lowest,
        "highest": highest,
        "lacked_by": list(one.lacked_by),
        "commands": commands,
        "sentence": one.sentence,
    }


class FeatureItem(TypedDict):
    name: str
    lowest: Annotated[int | None, "lowest feature level that all brokers support; null if they share none"]
    highest: int | None
    level: Annotated[int, "the feature's finalized level; 0 if disabled"]
    release: Annotated[str | None, "name of the finalized level, such as 4.0-IV3; only for metadata.version"]
    can_rise: Annotated[bool, "whether all brokers support a level of this feature above its finalized level"]


class OfFeatures(TypedDict):
    cluster_id: str | None
    epoch: Annotated[int | None, "epoch of the finalized features; grows when a feature level changes"]


FEATURES = Listing(
    "features",
    FeatureItem,
    (
        plain("FEATURE", "name"),
        plain("LEVEL", "level", number=True),
        plain("RELEASE", "release"),
        plain("LOWEST", "lowest", number=True),
        plain("HIGHEST", "highest", number=True),
        plain("CAN-RISE", "can_rise"),
    ),
    also=OfFeatures,
)
