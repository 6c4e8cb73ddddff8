"""Nodes as front ends list and describe them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Annotated, Any, TypedDict

from logctl.admin.listings.cells import address_text, plain_cell
from logctl.admin.listings.columns import DETAIL, USEFUL, Column, count, duration, plain, size
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.text import neutral, neutral_text
from logctl.admin.listings.units import count_text, duration_text

if TYPE_CHECKING:
    from logctl.admin.nodes.nodes import ClusterNode
    from logctl.client.admin.builds import NodeBuild


class ListedBuild(TypedDict):
    name: Annotated[str, "the build as `logctl --version` prints it, or 'not logctl'"]
    version: Annotated[str | None, "the version of logctl; null: the node is not logctl, but Apache Kafka for example"]
    commit: Annotated[str | None, "the full hash of the commit; null: unknown"]
    modified: Annotated[bool | None, "whether the source differed from the commit; null: unknown, as in a checkout"]


class NodeFacts(TypedDict):
    name: Annotated[str, "'node-1'"]
    id: int
    host: Annotated[str | None, "the node's host name or IP address; null: not reported"]
    port: int | None
    rack: str | None
    roles: Annotated[list[str], "the node's roles: 'broker', 'controller' or both"]
    controller: Annotated[bool | None, "whether the node is the active controller; null: not reported"]
    fenced: Annotated[bool | None, "whether the broker is fenced (registered but not serving); null: not reported"]
    leaders: Annotated[int, "number of partitions that the node leads"]
    replicas: int
    size_bytes: Annotated[int | None, "disk space used by the node's replicas; null: not reported"]
    release: Annotated[str | None, "the newest metadata.version that the node supports, such as 4.4-IV2"]
    build: Annotated[ListedBuild | None, "the build of logctl that the node runs; null: not reported"]


class ListedNode(NodeFacts):
    cordoned: Annotated[bool | None, "whether the broker is closed to new replicas; null: not reported"]


class CertificateFacts(TypedDict):
    broker: int
    fingerprint: Annotated[str, "the certificate's SHA-256 hash, in hexadecimal"]
    subject: str
    expires_ms: Annotated[int | None, "null if the client does not verify certificates"]


class VersionFacts(TypedDict):
    node: int
    engine: Annotated[str | None, "'logctl', or 'apache' for every other broker; null: not reported"]
    version: Annotated[str | None, "logctl's build, or the newest supported metadata.version; null: not reported"]


class NodeDirectory(TypedDict):
    path: str
    error: Annotated[str | None, "Kafka's error name if the log directory is offline"]
    size_bytes: Annotated[int, "disk space used by the replicas in the log directory"]
    total_bytes: Annotated[int | None, "size of the log directory's volume; null: not reported"]
    usable_bytes: Annotated[int | None, "free space on the log directory's volume; null: not reported"]
    replicas: int
    cordoned: Annotated[bool, "whether the log directory is closed to new replicas"]


class Level(TypedDict):
    lowest: int
    highest: int


class DescribedNode(NodeFacts):
    quorum_lag_records: Annotated[int | None, "the node's lag in metadata records; null: not reported"]
    quorum_lag_ms: int | None
    uptime_ms: Annotated[int | None, "time since the node's start; null: not reported"]
    features: Annotated[dict[str, Level] | None, "the feature levels that the node supports; null: not reported"]
    log_dirs: list[NodeDirectory]


NODE_COLUMNS = (
    plain("NODE", "id", number=True),
    plain("ROLES", "roles", spare=USEFUL),
    Column("ADDRESS", address_text),
    plain("RACK", "rack", spare=DETAIL),
    plain("CONTROLLER", "controller"),
    plain("FENCED", "fenced", spare=USEFUL),
)
"""What every list of nodes begins with."""


def _build_column(field: str) -> Column:
    return Column(field.upper(), lambda item: item["build"] and plain_cell(item["build"][field]), wide=True)


_BUILD_COLUMNS = (
    _build_column("name")._replace(title="BUILD", wide=False, spare=DETAIL),
    *map(_build_column, ("version", "commit", "modified")),
)

LISTED = Listing(
    "nodes",
    ListedNode,
    (
        *NODE_COLUMNS,
        count("LEADERS", "leaders"),
        count("REPLICAS", "replicas"),
        size("SIZE", "size_bytes"),
        plain("RELEASE", "release", spare=DETAIL),
        *_BUILD_COLUMNS,
        plain("CORDONED", "cordoned", spare=USEFUL),
    ),
    also=OfCluster,
)


DESCRIBED = Listing(
    "nodes",
    DescribedNode,
    (
        plain("LOG-DIR", "path"),
        Column("STATE", lambda one: one["error"] or ("cordoned" if one["cordoned"] else "online")),
        plain("REPLICAS", "replicas", number=True),
        size("SIZE", "size_bytes"),
        size("FREE", "usable_bytes"),
        size("VOLUME", "total_bytes", spare=USEFUL),
    ),
    Nested(
        "log_dirs",
        "NODE",
        lambda item: _headline(item),
        (
            Column("ADDRESS", address_text),
            plain("RACK", "rack"),
            plain("ROLES", "roles"),
            plain("CONTROLLER", "controller"),
            plain("FENCED", "fenced"),
            plain("LEADERS", "leaders"),
            plain("ALL-REPLICAS", "replicas"),
            plain("ALL-SIZE", "size_bytes"),
            plain("RELEASE", "release"),
            plain("METADATA-LAG", "quorum_lag_records"),
            duration("METADATA-BEHIND", "quorum_lag_ms"),
            Column("FEATURES", lambda item: _features(item, ";").strip(" ;") or None),
            *_BUILD_COLUMNS,
            duration("UPTIME", "uptime_ms"),
        ),
    ),
    OfCluster,
)


def node_row(node: ClusterNode) -> ListedNode:
    return {**_node_facts(node), "cordoned": node.cordoned}


def _node_facts(node: ClusterNode) -> NodeFacts:
    return {
        "name": f"node-{node.node_id}",
        "id": node.node_id,
        "host": node.host,
        "port": node.port,
        "rack": node.rack,
        "roles": list(node.roles),
        "controller": node.controller,
        "fenced": node.fenced,
        "leaders": node.leaders,
        "replicas": node.replicas,
        "size_bytes": node.size_bytes,
        "release": node.release,
        "build": node.build and listed_build(node.build),
    }


def listed_build(node: NodeBuild) -> ListedBuild:
    if node.build is None:
        return {"name": str(node), "version": None, "commit": None, "modified": None}
    build = node.build
    return {"name": str(build), "version": build.version, "commit": build.commit, "modified": build.is_modified}


def described(node: ClusterNode) -> DescribedNode:
    features = node.features
    return {
        **_node_facts(node),
        "quorum_lag_records": node.quorum.behind_records if node.quorum else None,
        "quorum_lag_ms": node.quorum.behind_ms if node.quorum else None,
        "uptime_ms": node.build.uptime_ms if node.build else None,
        "features": None
        if features is None
        else {name: {"lowest": low, "highest": high} for name, (low, high) in sorted(features.items())},
        "log_dirs": [
            {
                "path": one.path,
                "error": one.error,
                "size_bytes": one.size_bytes,
                "total_bytes": one.total_bytes,
                "usable_bytes": one.usable_bytes,
                "replicas": one.replica_count,
                "cordoned": one.cordoned,
            }
            for one in node.log_dirs or ()
        ],
    }


def _headline(item: Mapping[str, Any]) -> str:
    parts = [
        f"node {item['id']}",
        " and ".join(item["roles"]) + (" (active)" if item["controller"] else ""),
        address_text(item) or "no address",
        *([f"rack {item['rack']}"] if item["rack"] else []),
        *(["fenced"] if item["fenced"] else []),
        f"leads {count_text(item['leaders'])} of its {count_text(item['replicas'])} partitions",
    ]
    if item["quorum_lag_records"] is not None:
        late = duration_text(item["quorum_lag_ms"])
        records = count_text(item["quorum_lag_records"])
        parts.append(f"metadata log is {records} records and {late} behind the quorum leader")
    return neutral(", ".join(parts)) + "\n" + neutral_text(_build_line(item) + _features(item, "\n"))


def _build_line(item: Mapping[str, Any]) -> str:
    uptime = "" if item["uptime_ms"] is None else f", running for {duration_text(item['uptime_ms'])}"
    return f"  build: {item['build']['name'] if item['build'] else 'unknown'}{uptime}\n"


def _features(item: Mapping[str, Any], end: str) -> str:
    levels = (item["features"] or {}).items()
    return "".join(f"  {name} {one['lowest']} to {one['highest']}{end}" for name, one in levels)


def ids_text(ids: Iterable[int]) -> str:
    return ", ".join(map(str, sorted(ids)))
