"""A cluster, its health, its quorum and what it offers, as front ends show them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, Literal, TypedDict

from logctl.admin.listings.cells import counted
from logctl.admin.listings.columns import DETAIL, USEFUL, Column, count, duration, moment, plain
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.text import neutral
from logctl.admin.nodes.listing import NODE_COLUMNS

if TYPE_CHECKING:
    from logctl.admin.nodes.health_monitor import HealthReport
    from logctl.admin.nodes.nodes import ClusterNode
    from logctl.admin.nodes.quorum import Quorum, QuorumReplica
    from logctl.client.capabilities import Compared, Offer


class InfoNode(TypedDict):
    id: int
    roles: list[str]
    host: Annotated[str | None, "null: the cluster does not report it"]
    port: Annotated[int | None, "null: the cluster does not report it"]
    rack: str | None
    controller: Annotated[bool | None, "is it the active controller? null: the cluster does not report it"]
    fenced: Annotated[bool | None, "registered and not serving; null: the cluster does not report it"]
    release: Annotated[str | None, "the newest metadata.version it can run"]


class ClusterInfo(TypedDict):
    name: Annotated[str, "the cluster's id"]
    controller: Annotated[int | None, "node id of the active controller; null while there is none"]
    topics: Annotated[int, "without the cluster's own"]
    internal_topics: int
    partitions: int
    replicas: int
    metadata_version: Annotated[str | None, "the level that was agreed on, by name"]
    features: Annotated[dict[str, int], "levels that were agreed on"]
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
    controller = "no controller" if item["controller"] is None else f"controller {item['controller']}"
    version = f", metadata.version {item['metadata_version']}" if item["metadata_version"] else ""
    return (
        neutral(
            f"cluster {item['name']}, {controller}, {counted(item['topics'], 'topic')} and"
            f" {item['internal_topics']} of its own, {counted(item['partitions'], 'partition')},"
            f" {counted(item['replicas'], 'replica')}{version}"
        )
        + "\n"
    )


class FoundFault(TypedDict):
    severity: Literal["critical", "warning", "info"]
    check: Annotated[str, "name of the health check that found it"]
    subject: Annotated[str, "what it is about: 'topic orders', 'broker 2', 'cluster'"]
    sentence: str
    hint: str


class Health(TypedDict):
    name: Annotated[str, "the cluster's id"]
    verdict: Literal["healthy", "degraded", "critical"]
    brokers: int
    topics: int
    partitions: int
    checks: Annotated[list[str], "the checks that were made"]
    findings: Annotated[list[FoundFault], "the worst first; info does not spoil the verdict"]


HEALTH = Listing(
    "clusters",
    Health,
    (
        plain("SEVERITY", "severity"),
        plain("CHECK", "check", spare=USEFUL),
        plain("SUBJECT", "subject"),
        plain("FINDING", "sentence", prose=True),
        plain("HINT", "hint", wide=True, prose=True),
    ),
    Nested(
        "findings",
        "CLUSTER",
        lambda item: _health_headline(item),
        (
            plain("VERDICT", "verdict"),
            plain("BROKERS", "brokers"),
            plain("TOPICS", "topics"),
            plain("PARTITIONS", "partitions"),
            plain("CHECKS", "checks"),
        ),
    ),
    OfCluster,
)


def health_item(report: HealthReport, names: list[str]) -> Health:
    view = report.view
    return {
        "name": view.cluster_id or "",
        "verdict": report.verdict,  # type: ignore[typeddict-item]
        "brokers": len(view.brokers),
        "topics": len(view.topics),
        "partitions": sum(len(topic.partitions) for topic in view.topics.values()),
        "checks": names,
        "findings": [
            {
                "severity": one.severity.value,
                "check": one.check,
                "subject": one.subject,
                "sentence": one.sentence,
                "hint": one.hint,
            }
            for one in report.findings
        ],
    }


def _health_headline(item: Mapping[str, Any]) -> str:
    """With what helps against the findings that spoil the verdict."""
    size = f"{counted(item['brokers'], 'broker')}, {counted(item['topics'], 'topic')}"
    first = f"cluster {item['name']} is {item['verdict']}: {size}, {len(item['checks'])} checks"
    serious = [found for found in item["findings"] if found["severity"] != "info" and found["hint"]]
    hints = dict.fromkeys(f"hint: {found['subject']}: {found['hint']}" for found in serious)
    return "".join(neutral(line) + "\n" for line in (first, *hints))


class QuorumNode(TypedDict):
    id: int
    role: Literal["leader", "voter", "observer"]
    end_offset: Annotated[int | None, "end of its log, as the leader knows it"]
    lag_records: Annotated[int | None, "records it is behind the leader"]
    lag_ms: Annotated[int | None, "how far behind the leader's clock it is caught up"]
    last_fetch_ms: Annotated[int | None, "when it last fetched, in ms since 1970; null: not reported"]
    caught_up_ms: Annotated[int | None, "up to when it has everything, in ms since 1970; null: not reported"]
    directory_id: Annotated[str | None, "of its log directory; null where voters are fixed by their settings"]
    address: Annotated[str | None, "where a voter listens; null: not reported"]


class QuorumItem(TypedDict):
    name: Annotated[str, "the cluster's id"]
    leader: Annotated[int | None, "null while there is none"]
    leader_epoch: int
    high_watermark: Annotated[int, "offset below which the metadata log is agreed on"]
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
    text = f"cluster {item['name']}, {leader}, epoch {item['leader_epoch']}, high watermark {item['high_watermark']}"
    return neutral(text) + "\n"


class BrokerRange(TypedDict):
    broker: int
    lowest: Annotated[int | None, "null where the broker does not offer the API"]
    highest: int | None


class ApiItem(TypedDict):
    name: str
    key: int
    lowest: Annotated[int | None, "lowest version that all brokers serve; null where they have none in common"]
    highest: int | None
    used: Annotated[int | None, "the version that logctl uses here; null where it supports none of them"]
    differs: Annotated[bool, "brokers serve different versions"]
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
    name: Annotated[str, "the API"]
    key: int
    offered: Literal["yes", "partly", "no"]
    purpose: Annotated[str, "what it is good for, to follow 'to'"]
    since: Annotated[str, "the release of Apache Kafka that first served it"]
    lowest: Annotated[int | None, "lowest version that all brokers that offer it serve"]
    highest: int | None
    lacked_by: Annotated[list[int], "brokers that do not offer it"]
    commands: Annotated[list[str], "of logctl, that depend on it"]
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


def capability_item(one: Offer) -> CapabilityItem:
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
        "commands": list(one.capability.commands),
        "sentence": one.sentence,
    }


def ids_text(ids: Any) -> str:
    return ", ".join(str(one) for one in sorted(ids))
