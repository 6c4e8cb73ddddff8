"""A running cluster is upgraded one node at a time, while clients work: from the previous release, and from release
0.2, whose nodes had no password of their own."""

import json
import stat
from pathlib import Path

import pytest
from released.archives import released_program
from support.clients.steady_load import steady_load
from support.clusters.data_folder import data_folder

from logctl.common.build import this_build
from logctl.engine.config.authorizer_settings import STANDARD

RELEASES = [path.parent.name for path in Path(__file__).parent.glob("v*/commit")]
PREVIOUS = max(RELEASES, key=lambda name: [int(number) for number in name.removeprefix("v").split(".")])
pytestmark = [pytest.mark.integration, pytest.mark.xdist_group("rolling upgrade")]


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    """The environment in which `python -m logctl` is release 0.2."""
    return released_program("v0.2", tmp_path_factory.mktemp("released"))


def check_builds(folder, upgraded, count, version):
    """Each node is listed with its build, and the upgrade in progress does not spoil the health."""
    nodes = json.loads(folder.admin("node", "list", "-o", "json").out)["nodes"]
    versions = {node["id"]: node["build"]["version"] for node in nodes}
    assert versions == {node: this_build().version if node in upgraded else version for node in range(1, count + 1)}
    health = folder.admin("cluster", "health", "mixed-builds", "-o", "json").out
    assert (f"{version} (commit unknown)" in health) == (len(upgraded) < count)


def upgrade(folder, node_ids, login=None, version="0.1.0"):
    """After each step every node leads a partition, and all others copy a record from it."""
    count = len(node_ids)
    for topic, min_isr in (("orders", 2), ("everywhere", count)):
        shape = ("--partitions", count, "--replication-factor", count, "--config", f"min.insync.replicas={min_isr}")
        folder.admin("topic", "create", topic, *shape)
    with steady_load(folder.address, "orders", login):
        for node_id in node_ids:
            folder.manage("node", "stop", node_id)
            folder.manage("node", "start", node_id, "--detach")
            folder.wait_in_sync()
            check_builds(folder, node_ids[: node_ids.index(node_id) + 1], count, version)
            folder.admin("partition", "elect", "--preferred", "--all", "-y")
            for partition in range(count):
                folder.admin("record", "produce", "everywhere", "--partition", partition, stdin=b"x\n")


def test_a_secured_cluster_of_the_previous_release(tmp_path):
    (program := tmp_path / "previous").mkdir()
    with data_folder(tmp_path / "secured") as folder:
        folder.up("--nodes", 3, "--secure", **released_program(PREVIOUS, program))
        login = folder.add_user("shop", "secret", "--topic", "orders", "--group", "*")
        upgrade(folder, (1, 2, 3), login, PREVIOUS.removeprefix("v"))


def test_a_plain_cluster_with_a_broker_that_has_no_vote(tmp_path, released):
    with data_folder(tmp_path / "plain") as folder:
        folder.up("--nodes", 3, **released)
        folder.manage("node", "join", "--detach", *folder.target, **released)
        upgrade(folder, (2, 4, 1, 3))


def test_a_secured_cluster_of_release_0_2(tmp_path, released):
    with data_folder(tmp_path / "secured") as folder:
        folder.up("--nodes", 3, "--secure", **released)
        assert folder.admin("config", "get", "--broker", 1, "super.users").out.strip() == "User:admin;User:node"
        named_node = folder.add_user("node", "secret")
        upgrade(folder, (1, 2, 3), folder.add_user("shop", "secret", "--topic", "orders", "--group", "*"))
        assert folder.topics_seen_by(named_node) == []
        assert stat.S_IMODE(folder.path.stat().st_mode) == 0o700


def test_nodes_with_acls_and_no_login_get_a_password_when_they_restart_together(tmp_path, released):
    acls = ("-c", f"authorizer.class.name={STANDARD}", "-c", "allow.everyone.if.no.acl.found=true")
    with data_folder(tmp_path / "acls") as folder:
        folder.up("--nodes", 3, *acls, **released)
        folder.admin("topic", "create", "orders", "--config", "min.insync.replicas=3")
        assert "restart all nodes together" in folder.manage(
            "node", "restart", "--rolling", "-y", *folder.target, code=5
        )
        folder.admin("acl", "grant", "--principal", "User:*", "--operation", "describe", "--cluster", "-y")
        folder.manage("down")
        folder.up()
        folder.wait_in_sync()
        folder.admin("record", "produce", "orders", stdin=b"x\n")


def test_the_first_start_stops_where_followers_would_be_refused(tmp_path, released):
    with data_folder(tmp_path / "secured") as folder:
        folder.up("--nodes", 2, "--secure", "-c", "listener.name.internal.ssl.client.auth=none", **released)
        folder.manage("node", "stop", 2)
        refusal = folder.manage("node", "start", 2, "--detach", code=2)
        assert "nodes connect to listener INTERNAL as User:ANONYMOUS" in refusal
