"""The builds of brokers and separate controllers, and of nodes that lack the API."""

from typing import Any

from support.fakes.scripted import ScriptedCluster

from logctl.admin.health.checks import find
from logctl.client.admin.builds import NodeBuild, node_builds
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.build import Build
from logctl.wire import errors
from logctl.wire.messages.describe_build import DescribeBuildResponse

COMMIT = "a" * 40


def reported(request: Any, version: int) -> DescribeBuildResponse:
    code = {101: errors.UNSUPPORTED_VERSION, 102: errors.BROKER_NOT_AVAILABLE}.get(request.voter_id, errors.NONE)
    return DescribeBuildResponse(0, code, "0.4.0", COMMIT, int(request.voter_id == 100), 7, 5)


def test_each_node_is_shown_as_far_as_it_can_be_known() -> None:
    with ScriptedCluster(1, 2, 3) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        scripted.brokers[2].answer("DescribeCompaction", lambda request, version: None)
        scripted.brokers[3].answer("DescribeBuild", reported)
        cluster = Cluster(client)
        cluster.refresh(Deadline(30))
        builds, unknown = node_builds(cluster, (1, 2, 3, 100, 101, 102), Deadline(30))
        assert isinstance(node_builds(cluster, (1, 100), Deadline(30)).missing[100], NotOffered)
    assert builds == {
        1: NodeBuild(None),
        2: NodeBuild(Build("0.1.0")),
        3: NodeBuild(Build("0.4.0", COMMIT, False), 7, 5),
        100: NodeBuild(Build("0.4.0", COMMIT, True), 7, 5),
    }
    assert {node: isinstance(error, NotOffered) for node, error in unknown.items()} == {101: True, 102: False}


def test_health_names_the_missing_right() -> None:
    with ScriptedCluster(1) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        scripted.answer("DescribeBuild", lambda *_: DescribeBuildResponse(0, errors.CLUSTER_AUTHORIZATION_FAILED))
        [finding] = find(Cluster(client), ["mixed-builds"], Deadline(30))
    assert (finding.serious, finding.missing_right) == (False, "Describe on the cluster")
