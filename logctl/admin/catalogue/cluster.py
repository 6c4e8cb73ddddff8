"""Show a cluster's health, clients, metadata quorum, features and APIs; change features and voters."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, TypedDict

from logctl.admin.catalogue.cluster_changes import changes as changes
from logctl.admin.catalogue.cluster_health import health as health
from logctl.admin.catalogue.cluster_review import review as review
from logctl.admin.catalogue.read_registry import ItemFact, Poll, Repeat, RowsFact, SnapshotFact, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.admin.nodes.cluster_listing import (
    API_VERSIONS,
    CAPABILITIES,
    FEATURES,
    INFO,
    QUORUM,
    ClusterInfo,
    FeatureItem,
    QuorumItem,
    api_item,
    capability_item,
    info_node,
    quorum_item,
)
from logctl.admin.nodes.listing import ids_text
from logctl.admin.quotas.client_listing import CLIENTS, ListedClient
from logctl.client.names import is_internal
from logctl.common.errors import OperationFailed

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session
    from logctl.admin.nodes.cluster_view import ClusterView

Levels = Annotated[
    Mapping[str, str] | None,
    Argument(
        "Features with their new levels; metadata.version also takes a version, such as 4.2-IV1 or 4.2.",
        "FEATURE=LEVEL",
        also=("--feature",),
        also_adds=True,
    ),
]
Release = Annotated[
    str | None,
    Argument("Use the default feature levels of this Apache Kafka release.", "4.2", also=("--release-version",)),
]
DirectoryId = Annotated[
    str | None,
    Argument(
        "The controller's directory id; needed if two quorum members share a node id.",
        "ID",
        also=("--controller-directory-id",),
    ),
]


# -- reads -------------------------------------------------------------------------------------------------------------


class ClusterFacts(TypedDict):
    id: str | None
    controller: Annotated[int, "id of the active controller; -1 if there is none"]
    missing_brokers: Annotated[list[int], "brokers that hold replicas or are registered, but are offline"]
    offline_partitions: Annotated[int, "number of partitions without a leader"]
    under_replicated: Annotated[int, "number of partitions with a replica that is not in sync"]
    under_min_isr: Annotated[
        int, "number of partitions that refuse writes with acks=all; `under_replicated` if that is unknown"
    ]
    moving: Annotated[int | None, "number of partitions that are being reassigned; null if not reported"]
    reports_replicas: Annotated[bool, "false if the cluster lists its partitions without their replicas"]
    voters: Annotated[list[int], "the voters of the metadata quorum; empty if the cluster reports no quorum"]
    possible_voters: Annotated[list[int], "the observers that logctl can make voters"]


def _cluster_facts(view: ClusterView) -> ClusterFacts:
    from logctl.admin.nodes.cluster_view import active_controller, partition_counts

    counts, quorum = partition_counts(view), view.quorum
    possible_voters = quorum.addresses.keys() & {node.node_id for node in quorum.observers} if quorum else ()
    holding = {broker for topic in view.topics.values() for one in topic.partitions for broker in one.replicas}
    lacks_min_isr = "min_isr" in view.unseen or view.denied_min_isr
    return {
        "id": view.cluster_id,
        "controller": active_controller(view),
        "missing_brokers": sorted((holding | view.fenced) - view.brokers.keys() - {-1}),
        "offline_partitions": counts.offline,
        "under_replicated": counts.under_replicated,
        "under_min_isr": counts.under_replicated if lacks_min_isr else counts.under_min_isr,
        "moving": None if "moves" in view.unseen else len(view.moves),
        "reports_replicas": bool(holding) or not any(topic.partitions for topic in view.topics.values()),
        "voters": sorted(node.node_id for node in quorum.voters) if quorum else [],
        "possible_voters": sorted(possible_voters),
    }


@read(
    INFO, fact=SnapshotFact("cluster", ClusterFacts, ("topics", "min_isr", "moves", "quorum", "fenced"), _cluster_facts)
)
def info(session: Session) -> View:
    """Show the cluster id, the controller, the nodes, and the number of topics and partitions.

    -o name prints only the cluster id. Replaces kafka-cluster cluster-id and list-endpoints.
    """
    from logctl.admin.nodes.features import METADATA_VERSION, list_features, release_of
    from logctl.admin.nodes.nodes import list_nodes

    features = list_features(session.cluster, session.deadline)
    metadata = session.cluster.refresh(session.deadline, None)
    nodes = list_nodes(session.cluster, session.deadline)
    levels = {one.name: one.level for one in features.found if one.level}
    partitions = [one for topic in metadata.topics for one in topic.partitions]
    item: ClusterInfo = {
        "name": nodes.cluster_id or "",
        "controller": next((node.node_id for node in nodes.found if node.controller), None),
        "topics": sum(not is_internal(topic) for topic in metadata.topics),
        "internal_topics": sum(map(is_internal, metadata.topics)),
        "partitions": len(partitions),
        "replicas": sum(len(one.replica_nodes) for one in partitions),
        "metadata_version": release_of(levels.get(METADATA_VERSION, 0)),
        "features": levels,
        "nodes": [info_node(node) for node in nodes.found],
    }
    return INFO.view([item], {**features.failures, **nodes.failures}, cluster_id=nodes.cluster_id)


def _clients_caveat(entries: list[ListedClient]) -> str:
    is_measured = entries and all(entry["connections"] is not None for entry in entries)
    return "" if is_measured else "the fact `clients` is incomplete: a broker does not report its clients"


@read(
    CLIENTS,
    example="--topic orders",
    watch=Repeat(),
    fact=RowsFact("clients", ListedClient, caveat=_clients_caveat),
)
def clients(
    session: Session,
    *,
    topic: Annotated[str | None, Argument("Show only the traffic of this topic, writers first.", "TOPIC")] = None,
    user: Annotated[str | None, Argument("Show only the clients of this user.", "NAME")] = None,
    client: Annotated[str | None, Argument("Show only the clients with this id.", "ID", also=("--client-id",))] = None,
) -> Poll:
    """Show who writes and reads how much, and who is throttled, busiest first.

    IN and OUT are the bytes that a client produced and fetched in about the last ten seconds, and THROTTLED is the part
    of that time for which a quota paused the client. Only logctl nodes report these figures.

    Details:
    Clusters without logctl nodes show the members of groups, and idempotent producers with their records a second.
    """
    from logctl.admin.quotas.client_monitor import ClientMonitor
    from logctl.client.admin.clients import ClientFilter
    from logctl.client.names import check_name

    if topic is not None:
        check_name(topic)
    return ClientMonitor(ClientFilter(topic, user, client)).look


class QuorumFacts(TypedDict):
    leader: Annotated[int | None, "node id of the active controller; null if there is none"]
    epoch: int
    voters: list[int]
    observers: list[int]
    lag_records: Annotated[int | None, "largest lag of a voter in metadata records; null if a voter's lag is unknown"]
    lag_ms: Annotated[int | None, "longest time since a voter was caught up with the leader; null if unknown"]


def _quorum_facts(item: QuorumItem) -> QuorumFacts:
    voters = [node for node in item["replicas"] if node["role"] != "observer"]
    return {
        "leader": item["leader"],
        "epoch": item["leader_epoch"],
        "voters": sorted(node["id"] for node in voters),
        "observers": sorted(node["id"] for node in item["replicas"] if node["role"] == "observer"),
        "lag_records": _largest([node["lag_records"] for node in voters]),
        "lag_ms": _largest([node["lag_ms"] for node in voters if node["role"] != "leader"]),
    }


def _largest(values: list[int | None]) -> int | None:
    return None if None in values else max(filter(None, values), default=0)


@read(QUORUM, watch=Repeat(), fact=ItemFact("quorum", QuorumFacts, _quorum_facts))
def quorum(
    session: Session,
    *,
    status: Annotated[
        bool,
        Argument(
            "Accepted for compatibility with kafka-metadata-quorum; has no effect.",
            aliases=("--replication",),
            hidden=True,
        ),
    ] = False,
) -> View:
    """Show the leader, voters and observers of the metadata quorum, with the lag of each.

    Replaces kafka-metadata-quorum describe --status and --replication.
    """
    from logctl.client.admin.quorum import describe_quorum

    quorum = describe_quorum(session.cluster, session.deadline)
    cluster_id = session.cluster.cluster_id or session.cluster.refresh(session.deadline).cluster_id
    return QUORUM.view([quorum_item(quorum, cluster_id or "")], cluster_id=cluster_id)


@read(FEATURES, fact=RowsFact("features", FeatureItem))
def features(session: Session) -> View:
    """Show the finalized level of each feature, and the levels that the brokers support.

    Replaces kafka-features describe.
    """
    from logctl.admin.nodes.features import METADATA_VERSION, list_features, release_of

    found = list_features(session.cluster, session.deadline)
    items: list[FeatureItem] = [
        {
            "name": one.name,
            "lowest": one.lowest,
            "highest": one.highest,
            "level": one.level,
            "release": release_of(one.level) if one.name == METADATA_VERSION else None,
            "can_rise": one.highest is not None and one.highest > one.level,
        }
        for one in found.found
    ]
    return FEATURES.view(items, found.failures, cluster_id=found.cluster_id, epoch=found.epoch)


@read(API_VERSIONS, example="--differences")
def api_versions(
    session: Session,
    *,
    brokers: Annotated[tuple[int, ...], Argument("Show only the API versions of this broker.", "ID", "--broker")] = (),
    differences: Annotated[bool, Argument("Show only APIs whose supported versions differ between brokers.")] = False,
) -> View:
    """Show the versions of each API that the brokers support, and the version that logctl uses.

    Replaces kafka-broker-api-versions.
    """
    from logctl.client.capabilities import ask_each, compared, served

    metadata = session.cluster.refresh(session.deadline)
    for broker in brokers:
        if broker not in metadata.brokers:
            raise OperationFailed(
                f"broker {broker} is not in the cluster", f"the cluster's brokers are {ids_text(metadata.brokers)}"
            )
    gathered = ask_each(session.cluster, session.deadline)
    wanted = brokers or list(metadata.brokers)
    versions = {node: known for node, known in served(gathered.answers).items() if node in wanted}
    items = [api_item(one) for one in compared(versions)]
    failures = {f"broker {node}": error for node, error in gathered.missing.items() if node in wanted}
    shown = [item for item in items if item["differs"] or not differences]
    return API_VERSIONS.view(shown, failures, cluster_id=metadata.cluster_id)


@read(CAPABILITIES, example="--lacking")
def capabilities(
    session: Session,
    *,
    lacking: Annotated[bool, Argument("List only APIs that at least one broker does not support.")] = False,
    everything: Annotated[bool, Argument("Also list APIs that no logctl command uses.", option="--all")] = False,
) -> View:
    """Show which APIs the cluster supports, and which logctl commands need each API."""
    from logctl.admin.catalogue.needed_apis import commands_by_api
    from logctl.client.capabilities import ask_each, offers, served

    metadata = session.cluster.refresh(session.deadline)
    gathered = ask_each(session.cluster, session.deadline)
    found, commands = offers(served(gathered.answers)), commands_by_api()
    chosen = [one for one in found if (everything or one.api in commands) and (one.lacked_by or not lacking)]
    failures = {f"broker {node}": error for node, error in gathered.missing.items()}
    items = [capability_item(offer, commands.get(offer.api, [])) for offer in chosen]
    view = CAPABILITIES.view(items, failures, cluster_id=metadata.cluster_id)
    return view._replace(empty="the cluster offers every API that logctl uses")


# -- changes -----------------------------------------------------------------------------------------------------------


@change(actions="feature.update", risk=Risk.DISRUPTIVE, example={"release": "4.3"})
def feature_upgrade(levels: Levels = None, *, release: Release = None) -> Operation:
    """Upgrade features to levels that every broker supports.

    Replaces kafka-features upgrade.
    """
    from logctl.admin.nodes.features import RAISE, ChangeFeatures, levels_wanted

    return ChangeFeatures(levels_wanted(levels or {}, release), RAISE, release is not None)


_AllowLoss = Annotated[
    tuple[str, ...], Argument("Accept this kind of harm; metadata-lost does what --unsafe does.", "KIND")
]


@change(actions="feature.update", risk=Risk.DESTRUCTIVE, example={"levels": {"group.version": "0"}})
def feature_downgrade(
    levels: Levels = None,
    *,
    release: Release = None,
    unsafe: Annotated[bool, Argument("Downgrade the named features even if doing so loses metadata.")] = False,
    allow: _AllowLoss = (),
) -> Operation:
    """Downgrade feature levels.

    Replaces kafka-features downgrade.
    """
    from logctl.admin.nodes.features import ChangeFeatures, levels_wanted, lowering

    wanted = levels_wanted(levels or {}, release)
    return ChangeFeatures(wanted, lowering(unsafe, allow), release is not None)


@change(actions="feature.update", risk=Risk.DESTRUCTIVE, example={"features": ["group.version"]})
def feature_disable(
    features: Annotated[
        tuple[str, ...], Argument("Names of the features to disable.", "FEATURE", also=("--feature",), also_adds=True)
    ] = (),
    *,
    unsafe: Annotated[bool, Argument("Disable the named features even if doing so loses metadata.")] = False,
    allow: _AllowLoss = (),
) -> Operation:
    """Disable features by setting their level to 0.

    Replaces kafka-features disable.
    """
    from logctl.admin.nodes.features import ChangeFeatures, lowering

    return ChangeFeatures(dict.fromkeys(features, 0), lowering(unsafe, allow))


@change(actions="voter.add node-settings.edit", example={"node": 4, "listener": ["CONTROLLER://10.0.0.4:9093"]})
def quorum_add(
    node: Annotated[int | None, Argument("Id of the observer that becomes a voter.", "NODE")] = None,
    *,
    listener: Annotated[tuple[str, ...], Argument("A controller listener of the new voter.", "NAME://HOST:PORT")] = (),
    config: Annotated[
        str | None, Argument("Read the new voter's id and listeners from this server.properties.", "FILE")
    ] = None,
    directory_id: DirectoryId = None,
) -> Unresolved:
    """Make an observer of the metadata quorum a voter.

    The machines in the `nodes` list of the context get the new controller.quorum.bootstrap.servers.
    Replaces kafka-metadata-quorum add-controller.
    """
    from logctl.admin.nodes.voter_settings import voter_to_add
    from logctl.admin.remote.node_requests import VoterChange

    return VoterChange(voter_to_add(node, listener, config, directory_id))


@change(actions="voter.remove node-settings.edit", risk=Risk.DISRUPTIVE, example={"node": 4})
def quorum_remove(
    node: Annotated[int, Argument("Id of the voter to remove.", "NODE", also=("--controller-id",))],
    *,
    directory_id: DirectoryId = None,
) -> Unresolved:
    """Remove a voter from the metadata quorum.

    Refused unless a majority of the remaining voters is running. The machines in the `nodes` list of the context get
    the new controller.quorum.bootstrap.servers. Replaces kafka-metadata-quorum remove-controller.
    """
    from logctl.admin.nodes.voters import RemoveVoter
    from logctl.admin.remote.node_requests import VoterChange

    return VoterChange(RemoveVoter(node, directory_id))


@change(actions="metadata-log.recover", risk=Risk.DESTRUCTIVE, example={"config": "server.properties", "survivor": 1})
def quorum_recover(
    *,
    config: Annotated[str | None, Argument("Settings file of the stopped node on this machine.", "FILE")] = None,
    data: Annotated[str | None, Argument("Data folder of the stopped nodes, as given to `logctl up`.", "DIR")] = None,
    survivor: Annotated[
        int | None, Argument("Id of the node whose metadata continues. Default with --data: the longest log.", "NODE")
    ] = None,
    metadata_log: Annotated[
        str | None, Argument("Give the survivor this copy of another node's folder __cluster_metadata-0.", "DIR")
    ] = None,
    port: Annotated[
        int | None, Argument("With --data: give the nodes new ports, for clients from this port on.", "PORT")
    ] = None,
) -> Unresolved:
    """Recover the quorum from stopped nodes, after most voters were lost or moved.

    Metadata changes that the survivor lacks are lost. With --config, run the command on every machine with the same
    --survivor; without that option, the command only says where the node's log ends.

    Details:
    Refused while the node runs or the old controllers accept connections. Each old metadata log is kept as
    metadata-before-recovery-N.tar in its log directory. After an interruption, repeat the command.
    """
    from logctl.admin.nodes.quorum_recovery import RecoverQuorum

    return RecoverQuorum(config, data, survivor, metadata_log, port)
