"""The builds and loads that running nodes report (DescribeBuild), and what is known of nodes without that API."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.connection.client import Gathered
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, refusal
from logctl.common.build import Build
from logctl.common.errors import LogctlError
from logctl.wire import errors
from logctl.wire.api import BY_NAME

if TYPE_CHECKING:
    from logctl.wire.messages.describe_build import DescribeBuildRequest, DescribeBuildResponse, LoadTotals

_BEFORE_BUILDS: Final = Build("0.1.0")
"""Every release without DescribeBuild has this version."""


class NodeBuild(NamedTuple):
    """What a node runs. `build` is None for a node without logctl's APIs, such as Apache Kafka. `uptime_ms`: the time
    since the node's start. `stable_ms`: the time since then, or since the node last saw a broker register."""

    build: Build | None
    uptime_ms: int | None = None
    stable_ms: int | None = None

    def __str__(self) -> str:
        return "not logctl" if self.build is None else str(self.build)


def node_builds(cluster: Cluster, node_ids: Iterable[int], deadline: Deadline) -> Gathered[int, NodeBuild]:
    """Return the build of each node by id; `missing` has the error of each other node.

    An id that is no live broker is taken for a separate controller, which is asked through one of the named brokers, or
    through any broker if none is named. The error is NotOffered if the controller or these brokers lack the API.
    """
    wanted = set(node_ids)
    controllers = sorted(wanted - cluster.brokers.keys())
    brokers = sorted(wanted & cluster.brokers.keys() or (cluster.brokers if controllers else ()))
    of_brokers = deadline.at_most(deadline.left_s / 2) if controllers else deadline
    responses, missing = cluster.scatter(dict.fromkeys(brokers, _request()), of_brokers)
    relays = [cluster.address(broker) for broker in responses]
    if controllers and relays:
        requests = {voter: (relays[index % len(relays)], _request(voter)) for index, voter in enumerate(controllers)}
        relayed = cluster.client.scatter(requests, deadline)
        responses, missing = {**responses, **relayed.answers}, {**missing, **relayed.missing}
    else:
        missing = {**missing, **{voter: _not_reported(voter) for voter in controllers}}
    results = {node: _without_api(cluster, node, error) for node, error in missing.items()}
    results |= {node: _reported(node, response) for node, response in responses.items()}
    return Gathered(
        {node: result for node in sorted(wanted) if isinstance(result := results[node], NodeBuild)},
        {node: result for node in sorted(wanted) if isinstance(result := results[node], LogctlError)},
    )


def peer_versions(
    cluster: Cluster, members: Collection[int], restarted: Collection[int], deadline: Deadline
) -> dict[str, str]:
    """Return by name the version of each logctl node that runs while another node of `restarted` starts."""
    peers = [node_id for node_id in members if any(other != node_id for other in restarted)]
    builds = node_builds(cluster, peers, deadline.at_most(deadline.left_s / 2)).answers
    return {f"node {node_id}": node.build.version for node_id, node in builds.items() if node.build}


def nodes_by_build(builds: Mapping[int, NodeBuild]) -> dict[Build, list[int]]:
    """Return the ids of the logctl nodes that run each build."""
    nodes: dict[Build, list[int]] = {}
    for node_id, node in sorted(builds.items()):
        if node.build is not None:
            nodes.setdefault(node.build, []).append(node_id)
    return nodes


def load_totals(cluster: Cluster, deadline: Deadline) -> dict[int, LoadTotals]:
    """Return the totals by broker, without the brokers that do not answer, refuse, or do not report their load."""
    responses = cluster.scatter(dict.fromkeys(cluster.brokers, _request(with_load=True)), deadline).answers
    return {broker: response.load for broker, response in responses.items() if response.load.epoch}


def honour_closed_topics(cluster: Cluster, deadline: Deadline) -> bool:
    """Return whether all running brokers refuse the producers of a topic with a marker (`wire/closed_topics.py`)."""
    return _all_brokers(cluster, lambda response: response.closes_topics, deadline)


def withhold_offsets(cluster: Cluster, deadline: Deadline) -> bool:
    """Return whether all running brokers make consumers wait for the offsets of a topic with a restore's marker."""
    return _all_brokers(cluster, lambda response: response.withholds_offsets, deadline)


def _all_brokers(cluster: Cluster, has_feature: Callable[[DescribeBuildResponse], bool], deadline: Deadline) -> bool:
    cluster.refresh(deadline)
    if not cluster.offers("DescribeBuild"):
        return False
    responses, missing = cluster.scatter(
        dict.fromkeys(cluster.brokers, _request()), deadline.at_most(deadline.left_s / 2)
    )
    return not missing and all(map(has_feature, responses.values()))


def _request(voter_id: int = -1, *, with_load: bool = False) -> DescribeBuildRequest:
    from logctl.wire.messages.describe_build import DescribeBuildRequest

    return DescribeBuildRequest(voter_id, with_load)


def _reported(node_id: int, response: DescribeBuildResponse) -> NodeBuild | LogctlError:
    if response.error_code == errors.UNSUPPORTED_VERSION:
        return _not_reported(node_id)
    if response.error_code:
        return refusal(f"cannot read the build of node {node_id}", response.error_code)
    build = Build(response.version, response.commit, None if response.modified < 0 else bool(response.modified))
    return NodeBuild(build, response.uptime_ms, response.stable_ms)


def _without_api(cluster: Cluster, node_id: int, error: LogctlError) -> NodeBuild | LogctlError:
    if not isinstance(error, NotOffered) or node_id not in cluster.brokers:
        return error
    is_logctl = BY_NAME["DescribeCompaction"].key in cluster.client.versions(cluster.address(node_id))
    return NodeBuild(_BEFORE_BUILDS if is_logctl else None)


def _not_reported(node_id: int) -> NotOffered:
    return NotOffered(f"node {node_id} does not report its build; that needs logctl on the node and on a broker")
