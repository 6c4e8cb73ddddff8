"""A running cluster of the previous release is upgraded and rolled back one node at a time, while clients work.
A cluster of an older release has to stop first."""

import json
from pathlib import Path

import pytest
from released.archives import released_program
from support.clients.steady_load import steady_load
from support.clusters.data_folder import data_folder

from logctl.common.build import this_build
from logctl.common.releases import PREVIOUS_RELEASE, release_of
from logctl.local import local_nodes

RELEASES = [path.parent.name for path in Path(__file__).parent.glob("v*/commit")]
PREVIOUS = max(RELEASES, key=lambda name: [int(number) for number in name.removeprefix("v").split(".")])
NODES = (1, 2, 3)
pytestmark = [pytest.mark.integration, pytest.mark.xdist_group("rolling upgrade")]


def check_builds(folder, upgraded):
    """Each node is listed with its build, and the upgrade in progress does not spoil the health."""
    nodes = json.loads(folder.admin("node", "list", "-o", "json").out)["nodes"]
    versions = {node["id"]: node["build"]["version"] for node in nodes}
    version = PREVIOUS.removeprefix("v")
    assert versions == {node: this_build().version if node in upgraded else version for node in NODES}
    health = folder.admin("cluster", "health", "mixed-builds", "-o", "json").out
    assert (f"{version} (commit unknown)" in health) == (0 < len(upgraded) < len(NODES))


def restart(folder, node_id, **program):
    """Restart a node with a program. Afterwards every node leads a partition, and all others copy a record from it."""
    folder.manage("node", "stop", node_id, "--blocking", **program)
    folder.manage("node", "start", node_id, "--detach", **program)
    folder.wait_in_sync()
    folder.admin("partition", "elect", "--preferred", "--all", "-y")
    for partition in range(len(NODES)):
        folder.admin("record", "produce", "everywhere", "--partition", partition, stdin=b"x\n")


def test_a_secured_cluster_of_the_previous_release_is_upgraded_and_rolled_back(tmp_path):
    (program := tmp_path / "previous").mkdir()
    previous = released_program(PREVIOUS, program)
    with data_folder(tmp_path / "secured") as folder:
        folder.up("--nodes", len(NODES), "--secure", **previous)
        login = folder.add_user("shop", "secret", "--topic", "orders", "--group", "*")
        for topic, min_isr in (("orders", 2), ("everywhere", 3)):
            shape = ("--partitions", 3, "--replication-factor", 3, "--config", f"min.insync.replicas={min_isr}")
            folder.admin("topic", "create", topic, *shape)
        with steady_load(folder.address, "orders", login):
            for node_id in NODES:
                restart(folder, node_id)
                check_builds(folder, NODES[:node_id])
            for node_id in NODES:
                restart(folder, node_id, **previous)
            check_builds(folder, ())


def test_the_previous_release_is_the_last_recorded_release_before_this_one():
    earlier = [name for name in RELEASES if release_of(name) < release_of(this_build().version)]
    assert release_of(PREVIOUS_RELEASE) == max(map(release_of, earlier))


@pytest.mark.parametrize("release", ["v0.2", "v0.7.0"])
def test_a_running_cluster_of_an_older_release_is_refused_and_starts_after_a_stop(tmp_path, release):
    (program := tmp_path / "older").mkdir()
    older = released_program(release, program)
    with data_folder(tmp_path / "plain") as folder:
        folder.up("--nodes", 3, **older)
        folder.admin("topic", "create", "orders", "--config", "min.insync.replicas=3")
        running = local_nodes.running_in(folder.path)
        assert PREVIOUS_RELEASE in folder.manage("node", "restart", "--rolling", "-y", *folder.target, code=5)
        assert local_nodes.running_in(folder.path) == running

        folder.manage("down")
        folder.up()
        folder.wait_in_sync()
        folder.admin("record", "produce", "orders", stdin=b"x\n")
