"""The health check for nodes that run different builds of logctl.

Mixed builds are normal during a rolling upgrade, in which some node starts every few minutes. They become a warning
once no node has started for `HealthThresholds.mixed_builds_ms`. The nodes measure that time, so a single look from any
machine decides. Nodes of Apache Kafka have no build, and are not compared.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from logctl.admin.health.findings import (
    CLUSTER,
    FindingSeverity,
    HealthFinding,
    HealthThresholds,
    finding_of,
)
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import with_noun
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.client.admin.builds import nodes_by_build
from logctl.common.advice import Command


def mixed_builds(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    builds = nodes_by_build(view.builds)
    times_ms = [node.stable_ms for node in view.builds.values() if node.stable_ms is not None]
    if not times_ms:  # every node is of an earlier release, or not logctl
        return
    if len(builds) > 1:
        listed = "; ".join(f"{build} on {_nodes(ids)}" for build, ids in builds.items())
        sentence, elapsed = f"nodes run {len(builds)} builds of logctl: {listed}", duration_text(min(times_ms))
        if min(times_ms) < limits.mixed_builds_ms:
            hint = f"a rolling upgrade may be in progress: a node started {elapsed} ago; to finish it, {_remedy()}"
            yield finding_of(FindingSeverity.INFO, CLUSTER, sentence, hint)
        else:
            hint = f"no node has started for {elapsed}; to bring all nodes to one build, {_remedy()}"
            yield finding_of(FindingSeverity.WARNING, CLUSTER, sentence, hint)
    for node_id in view.controllers_without_build:
        sentence = "the controller reports no build, so it runs logctl 0.1.0 or Apache Kafka"
        yield finding_of(FindingSeverity.INFO, f"node {node_id}", sentence, f"to upgrade logctl, {_remedy()}")


def _nodes(ids: Sequence[int]) -> str:
    return with_noun("node", ids, 10)


def _remedy() -> str:
    return (
        f"run {Command('node upgrade --rolling --executable FILE')} for installed machines, or "
        f"{Command('node restart --rolling')} for nodes on this machine"
    )
