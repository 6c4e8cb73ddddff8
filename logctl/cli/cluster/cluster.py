"""logctl cluster: info, health, quorum (changes of it in cluster_quorum), features, api-versions, capabilities.

What a command works with is imported when it runs: its help and its usage errors cost nothing but Typer.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from logctl.admin.listings.listing import View
from logctl.admin.nodes.cluster_listing import (
    API_VERSIONS,
    CAPABILITIES,
    HEALTH,
    INFO,
    QUORUM,
    ClusterInfo,
    api_item,
    capability_item,
    health_item,
    ids_text,
    info_node,
    quorum_item,
)
from logctl.cli.cluster.features import features_command, metadata_flag
from logctl.cli.shell import output
from logctl.cli.shell.command import monitoring, reading
from logctl.cli.shell.registered import add_changes

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.nodes.health_monitor import HealthMonitor, HealthReport
    from logctl.cli.shell.command import Look


def register(app: typer.Typer) -> None:
    """Add `logctl cluster`."""
    cluster = typer.Typer(no_args_is_help=True, help="Look at the cluster as a whole: health, quorum, what it offers.")
    cluster.command("info")(info_command)
    cluster.command("health")(health_command)
    cluster.command("quorum")(quorum_command)
    cluster.command("features")(features_command)
    cluster.command("api-versions")(api_versions_command)
    cluster.command("capabilities")(capabilities_command)
    add_changes(cluster, "cluster", {"feature-upgrade": metadata_flag, "feature-downgrade": metadata_flag})
    app.add_typer(cluster, name="cluster")


# -- info --------------------------------------------------------------------------------------------------------------


@reading(INFO)
def info_command(session: Session) -> View:
    """Show the cluster's id, its controller, its nodes, and how much is in it.

    With -o name the id alone. Replaces kafka-cluster cluster-id and list-endpoints.

    \b
    Example:
      logctl cluster info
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
        "topics": sum(not topic.is_internal for topic in metadata.topics),
        "internal_topics": sum(topic.is_internal for topic in metadata.topics),
        "partitions": len(partitions),
        "replicas": sum(len(one.replica_nodes) for one in partitions),
        "metadata_version": release_of(levels.get(METADATA_VERSION, 0)),
        "features": levels,
        "nodes": [info_node(node) for node in nodes.found],
    }
    return INFO.view([item], {**features.failures, **nodes.failures}, cluster_id=nodes.cluster_id)


# -- health ------------------------------------------------------------------------------------------------------------


@monitoring(HEALTH)
def health_command(
    session: Session,
    checks: Annotated[
        list[str] | None, typer.Argument(metavar="[CHECK]...", help="Health checks to make; all by default.")
    ] = None,
    wait: Annotated[
        bool, typer.Option("--wait", help="Look until the cluster is healthy, for as long as --timeout allows.")
    ] = False,
    full: Annotated[
        int, typer.Option("--full", metavar="PERCENT", help="From which use on a volume is taken for nearly full.")
    ] = 85,
) -> Look:
    """Check the health of the cluster: partitions, replicas, controller, quorum, brokers, volumes, moves.

    Ends with 0 when it is healthy, and with 1 when it is degraded or critical; with --wait with 6 when it has not
    become healthy in time.

    \b
    Example:
      logctl cluster health --wait --timeout 2m
    """
    from logctl.admin.nodes.checks import HealthThresholds
    from logctl.admin.nodes.health_monitor import HealthMonitor
    from logctl.errors import UsageError

    if not 0 < full <= 100:
        raise UsageError(f"--full {full}: it is a percentage")
    monitor = HealthMonitor(checks or (), HealthThresholds(full_share=full / 100))

    def look(now: Session) -> View:
        from logctl.cli.shell.exits import Exit

        report = _until_healthy(monitor, now) if wait else monitor.look(now.cluster, now.deadline)
        code = Exit.DONE if report.verdict == "healthy" else Exit.UNKNOWN if wait else Exit.REFUSED
        view = HEALTH.view([health_item(report, monitor.checks)], cluster_id=report.view.cluster_id)
        return view._replace(code=code)

    return look


def _until_healthy(monitor: HealthMonitor, session: Session) -> HealthReport:
    """Look again until nothing serious is found or time is up; a cluster that is away meanwhile is not given up."""
    from logctl.client.deadline import Backoff
    from logctl.errors import DeadlineExceeded, Unreachable

    backoff, progress = Backoff(), output.Progress()
    seen: HealthReport | None = None
    while True:
        try:
            seen = monitor.look(session.cluster, session.deadline)
        except (Unreachable, DeadlineExceeded):
            if session.deadline.expired:
                if seen is None:
                    raise
                return seen
        if seen is not None and (seen.verdict == "healthy" or session.deadline.expired):
            progress.clear()
            return seen
        if progress.due():
            left = len(seen.findings) if seen else "all"
            progress.show_line(f"waiting for {left} findings to go, {progress.elapsed_s:.0f} s")
        backoff.pause(session.deadline)


# -- quorum ------------------------------------------------------------------------------------------------------------


@reading(QUORUM, watch=True)
def quorum_command(
    session: Session,
    status: Annotated[bool, typer.Option("--status", hidden=True)] = False,
    replication: Annotated[bool, typer.Option("--replication", hidden=True)] = False,
) -> View:
    """Show leader, voters and observers of the metadata log, and the lag of each.

    Replaces kafka-metadata-quorum describe --status and --replication.

    \b
    Example:
      logctl cluster quorum
    """
    from logctl.admin.nodes.quorum import describe_quorum

    quorum = describe_quorum(session.cluster, session.deadline)
    cluster_id = session.cluster.cluster_id or session.cluster.refresh(session.deadline).cluster_id
    return QUORUM.view([quorum_item(quorum, cluster_id or "")], cluster_id=cluster_id)


# -- api-versions ------------------------------------------------------------------------------------------------------


@reading(API_VERSIONS)
def api_versions_command(
    session: Session,
    brokers: Annotated[list[int] | None, typer.Option("--broker", metavar="ID", help="These brokers only.")] = None,
    differences: Annotated[
        bool, typer.Option("--differences", help="Only what the brokers do not all serve alike.")
    ] = False,
) -> View:
    """Show which versions of each API the brokers serve, and which one logctl uses.

    Replaces kafka-broker-api-versions.

    \b
    Example:
      logctl cluster api-versions --differences
    """
    from logctl.client.capabilities import ask_each, compared, served
    from logctl.errors import OperationFailed

    metadata = session.cluster.refresh(session.deadline)
    for broker in brokers or ():
        if broker not in metadata.brokers:
            raise OperationFailed(f"broker {broker} is not in the cluster", f"there are {ids_text(metadata.brokers)}")
    gathered = ask_each(session.cluster, session.deadline)
    wanted = brokers or list(metadata.brokers)
    versions = {node: known for node, known in served(gathered.answers).items() if node in wanted}
    items = [api_item(one) for one in compared(versions)]
    failures = {f"broker {node}": error for node, error in gathered.missing.items() if node in wanted}
    shown = [item for item in items if item["differs"] or not differences]
    return API_VERSIONS.view(shown, failures, cluster_id=metadata.cluster_id)


# -- capabilities ------------------------------------------------------------------------------------------------------


@reading(CAPABILITIES)
def capabilities_command(
    session: Session,
    lacking: Annotated[bool, typer.Option("--lacking", help="Only what the cluster does not offer.")] = False,
    everything: Annotated[bool, typer.Option("--all", help="Also what no command of logctl depends on.")] = False,
) -> View:
    """Show what the cluster offers and what it lacks, and which commands depend on it.

    \b
    Example:
      logctl cluster capabilities --lacking
    """
    from logctl.client.capabilities import ask_each, offers, served

    metadata = session.cluster.refresh(session.deadline)
    gathered = ask_each(session.cluster, session.deadline)
    found = offers(served(gathered.answers))
    chosen = [one for one in found if (everything or one.capability.commands) and (one.lacked_by or not lacking)]
    failures = {f"broker {node}": error for node, error in gathered.missing.items()}
    return CAPABILITIES.view([capability_item(one) for one in chosen], failures, cluster_id=metadata.cluster_id)


# -- words -------------------------------------------------------------------------------------------------------------


