"""Incidents on real nodes: the first screen names the cause, and a few keys lead to the remedy."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from support.clients.committed import Committed
from support.clusters.node import running_node
from support.clusters.scram_node import scram_node
from support.command_runner import run_command
from support.dashboard import dashboard
from support.ports import free_ports_in_a_row

from logctl.admin.contexts.session import open_session
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.records.produce_rate import ProduceMeter
from logctl.common.errors import LogctlError
from logctl.local import local_nodes

SMALL = (80, 24)
QUICK = ("broker.session.timeout.ms=2000", "broker.heartbeat.interval.ms=300", "offsets.topic.num.partitions=3")


def run(*words, stdin=b""):
    done = run_command(*words, stdin=stdin)
    assert done.code == 0, done.err


class LocalCluster:
    def __init__(self, folder: Path, nodes: int) -> None:
        self.folder = folder
        first = free_ports_in_a_row(nodes)
        self.address = ",".join(f"127.0.0.1:{first + index}" for index in range(nodes))
        settings = [word for setting in QUICK for word in ("-c", setting)]
        options = ["--nodes", str(nodes), "--data", str(folder), "--port", str(first), "--detach", *settings]
        subprocess.run([sys.executable, "-m", "logctl", "up", *options], check=True, capture_output=True)

    def pid(self, node_id: int):
        return local_nodes.describe(local_nodes.log_dir_of(self.folder, node_id)).pid


@pytest.fixture
def three_nodes(tmp_path):
    cluster = LocalCluster(tmp_path / "data", 3)
    yield cluster
    run("down", "--data", str(cluster.folder))


def test_a_dead_broker_is_the_first_row_and_starts_with_two_keys(three_nodes):
    topics = [f"{'long.' * 10}{number}" for number in range(20)]
    run("topic", "create", *topics, "--replication-factor", "3", "-b", three_nodes.address)
    with dashboard(three_nodes.address, "overview", size=SMALL) as dash:
        dash.wait_for("3 brokers")
        os.kill(three_nodes.pid(2), signal.SIGKILL)
        lines = dash.wait_for("enter start broker 2").splitlines()
        assert "Broker 2 is down" in lines[0]
        assert "Broker 2 is down (2 of 3 up)" in lines[3]
        assert not [row for row in dash.rows()[1:] if "long." in row["CAUSE"]], "effects have no rows of their own"
        dash.press("Z")
        dash.wait_for("1 muted")
        dash.press(*":muted", "enter")
        dash.wait_for("muted until")
        dash.press("Z")
        dash.wait_for("no current cause is muted")
        dash.press("1")
        dash.wait_for("→ start broker 2")
        dash.press("enter")
        dash.wait_for("go ahead")
        dash.press("y")
        dash.wait_for(": done")
        assert three_nodes.pid(2) is not None
        dash.press("enter")
        dash.press(*":ended", "enter")
        dash.wait_for("Broker 2 was down")
        assert "resolved by: start" in dash.rows()[-1]["REMEDY"]
        dash.press("1")
        dash.wait_until_gone("Broker 2 was down")

        for node_id in (1, 2, 3):
            os.kill(three_nodes.pid(node_id), signal.SIGKILL)
        dash.press("r")
        screen = dash.wait_for("enter start nodes 1, 2, 3")
        assert "NO ANSWER from brokers for" in screen
        assert "running" not in screen
        dash.press("home", "enter")  # the cause has just taken the place of the selected row
        dash.wait_for("go ahead")
        dash.press("y")
        dash.wait_for(": done")
        dash.press("enter")
        dash.wait_until_gone("NO ANSWER")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node"), {"offsets.topic.num.partitions": "2"}) as running:
        run("topic", "create", "orders", "--partitions", "2", "-b", running.address)
        for partition in "01":
            lines = "".join(f"order {partition}-{number}\n" for number in range(1200)).encode()
            run("record", "produce", "orders", "-p", partition, "-b", running.address, stdin=lines)
        Committed(running.address, "billing").put("orders", {0: 1199, 1: 17})
        yield running


def test_two_keys_lead_to_the_record_that_a_group_reads_next(node):
    with dashboard(node.address, "overview", size=SMALL) as dash:
        dash.press("3")
        assert "1,184" in dash.wait_for("orders:1")
        dash.press("m")
        dash.wait_for("order 1-17")
        assert dash.app.table.current["name"] == "1:17"


def test_the_lag_of_a_group_keeps_the_committed_offset_at_80_columns(node):
    with dashboard(node.address, "lag", "billing", size=SMALL) as dash:
        dash.wait_for("orders:1")
        dash.wait_until(lambda: dash.rows()[0]["VERDICT"] != "-", "the verdict of the second sample")
        assert dash.rows()[0].items() >= {"COMMITTED": "17", "VERDICT": "stopped"}.items()
        dash.press("j", "m")
        dash.wait_for("order 0-1199")
        assert dash.app.table.current["name"] == "0:1199"


def test_a_suspended_node_has_no_produce_rate(node):
    meter = ProduceMeter(busiest=1)  # from the third look on, without a request for metadata
    with open_session(ClusterTarget(node.address), 30.0) as session:
        for _ in range(2):
            meter.look(session.cluster, session.deadline)
        os.kill(node.pid, signal.SIGSTOP)
        try:
            with pytest.raises(LogctlError):
                meter.look(session.cluster, session.deadline)
        finally:
            os.kill(node.pid, signal.SIGCONT)


def test_changes_of_another_cluster_are_not_listed(node, tmp_path):
    with running_node(tmp_path) as other:
        run("topic", "create", "invoices", "-b", other.address)
    run("topic", "create", "returns", "-b", node.address)
    for view in ("overview", "audit"):
        with dashboard(node.address, view, size=(140, 40)) as dash:
            assert "invoices" not in dash.wait_for("create topic returns")


def test_a_user_with_few_rights_sees_what_is_not_permitted(tmp_path, monkeypatch):
    monkeypatch.setenv("SECRET", "secret")
    authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    settings = {"authorizer.class.name": authorizer, "super.users": "User:ANONYMOUS"}
    with scram_node(tmp_path, {**settings, "allow.everyone.if.no.acl.found": "false"}) as node:
        assert node.logctl("topic", "create", "orders").code == 0
        assert node.logctl("user", "create", "ann", "--password", "env:SECRET", "-y", SECRET="secret").code == 0
        granted = node.logctl(
            "acl", "grant", "--principal", "User:ann", "--operation", "read", "--topic", "orders", "-y"
        )
        assert granted.code == 0, granted.err
        login = "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-512", "sasl.username=ann"
        with dashboard(
            node.login_address, "overview", size=SMALL, properties=[*login, "sasl.password=env:SECRET"]
        ) as dash:
            screen = dash.wait_for("not permitted")
            assert "HEALTHY" in screen
            assert "checks passed" not in screen
            dash.burst(":", *"configs orders", "enter")
            assert "describe-configs" in dash.wait_for("not permitted: ")
            dash.press("4")
            dash.wait_for("needs the describe permission on the cluster")
