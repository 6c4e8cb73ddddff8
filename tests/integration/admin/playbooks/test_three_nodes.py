"""Ready-made playbooks on three nodes, rehearsed and run. Clients work meanwhile, and get no error."""

from __future__ import annotations

import json
import os
import signal
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from support.clients.steady_load import steady_load
from support.clusters.ssh_server import SshServer
from support.fixtures.playbooks import KILLED_BY_ANOTHER, PlaybookShell
from support.killed_commands import KillableCommands
from support.ports import free_ports_in_a_row
from support.waiting import wait_until

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.journal.cluster_lock import only_restart_on
from logctl.admin.journal.history import JournalledPlan, read_history
from logctl.admin.journal.journal import Journal
from logctl.admin.playbooks.catalogue import open_playbook
from logctl.admin.playbooks.model import values_of
from logctl.common.node_description import DESCRIPTION
from logctl.local import local_nodes
from logctl.local.reporter import Reporter
from logctl.sandbox.rehearsal.cluster import RehearsedCluster, RehearsedFault, rehearse_steps, rehearsed

pytestmark = pytest.mark.xdist_group("playbooks on three nodes")


class ThreeNodes(PlaybookShell):
    @property
    def data(self) -> str:
        return str(self.home / "data")

    def fenced_brokers(self) -> set[int]:
        """Also from an incomplete listing, which is the result while a dead broker still counts as running."""
        done = self.commands.run("node", "list", "-o", "json", "-b", self.address, env=self.env)
        assert done.code in (0, 4), done
        return {node["id"] for node in json.loads(done.out)["nodes"] if node["fenced"]}

    def node(self, node_id: int) -> dict[str, Any]:
        return {one["id"]: one for one in self.json("node", "list")["nodes"]}[node_id]


@pytest.fixture(scope="module")
def three(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ThreeNodes]:
    home: Path = tmp_path_factory.mktemp("three")
    port = free_ports_in_a_row(4)
    with KillableCommands() as commands:
        shell = ThreeNodes(commands, ",".join(f"127.0.0.1:{port + index}" for index in range(3)), home)
        try:
            shell("up", "--nodes", "3", "--port", str(port), "--data", shell.data, "--detach",
                  "-c", "offsets.topic.num.partitions=3")  # fmt: skip
            shell("topic", "create", "orders", "--partitions", "6", "--replication-factor", "3",
                  "--config", "min.insync.replicas=2")  # fmt: skip
            shell("group", "reset", "readers", "--topic", "orders", "--to-latest", "-y")
            yield shell
        finally:
            for node in local_nodes.nodes_in(Path(shell.data)):
                if node.pid is not None:
                    os.kill(node.pid, signal.SIGKILL)


@pytest.fixture(autouse=True)
def load(three: ThreeNodes) -> Iterator[None]:
    with steady_load(three.address, "orders"):
        yield


def systemctl_of(three: ThreeNodes, restart: str = "$node stop $here --blocking && $node start $here --detach") -> str:
    """A unit has the name of its node: `systemctl restart 2.service` restarts node 2."""
    return f"""
id=${{2%.service}} node="{sys.executable} -m logctl node"; here="$id --data {three.data}"
pid=$(sed 's/.*"pid": \\([0-9]*\\).*/\\1/' {three.data}/node-$id/{DESCRIPTION})
case $1 in
    show) kill -0 "$pid" || pid=0; echo "MainPID=$pid"; cat {three.home}/invocation-$id || true ;;
    restart) {restart} ;;
esac
"""


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SshServer]:
    server = SshServer(tmp_path_factory.mktemp("sshd"))
    server.trust()
    yield server
    server.stop()


@pytest.fixture(scope="module")
def machines(three: ThreeNodes, server: SshServer) -> ThreeNodes:
    """The three nodes in a context with an inventory: a real sshd stands for their machines."""
    server.program("systemctl", systemctl_of(three))
    nodes = "".join(f"      machine-{node}: {{node_id: {node}, service: {node}.service}}\n" for node in (1, 2, 3))
    folder = three.home / "config" / "logctl"
    folder.mkdir(parents=True)
    (folder / "contexts.yaml").write_text(
        f"contexts:\n  here:\n    bootstrap_servers: '{three.address}'\n"
        f"    node_defaults: {{host: 127.0.0.1, port: {server.port}, key: {server.key}}}\n    nodes:\n{nodes}"
    )
    (folder / "contexts.yaml").chmod(0o600)
    (three.home / ".ssh").mkdir()
    (three.home / ".ssh" / "known_hosts").write_text(server.known_hosts.read_text())
    three.env["HOME"] = str(three.home)
    return three


def pids(data: str) -> list[int | None]:
    return [node.pid for node in local_nodes.nodes_in(Path(data))]


def test_a_rolling_restart_reaches_every_node(three: ThreeNodes) -> None:
    before = pids(three.data)
    done = three("playbook", "run", "rolling-restart", "-p", f"data={three.data}", "-y")
    assert not set(before) & set(pids(three.data))
    assert done.err.count(" was restarted") == 3


def test_a_rolling_restart_that_interrupts_writes_needs_the_parameter_blocking(three: ThreeNodes) -> None:
    three("topic", "create", "strict", "--replication-factor", "3", "--config", "min.insync.replicas=3")
    restart = ("rolling-restart", "-p", f"data={three.data}")
    try:
        assert "--allow outage" in three("playbook", "run", *restart, "-y", code=5).err
        planned = three("playbook", "plan", *restart, "-p", "blocking=true")
        assert "while node 1 restarts" in planned.out + planned.err
    finally:
        three("topic", "delete", "strict", "-y")


@pytest.mark.parametrize(
    ("restart", "error"),
    [
        ("true", "has no new process after its restart"),
        ("echo InvocationID=$$ >{home}/invocation-$id", "its connections stayed open"),
    ],
)
def test_a_restart_that_restarts_nothing_fails(
    machines: ThreeNodes, server: SshServer, restart: str, error: str
) -> None:
    server.program("systemctl", systemctl_of(machines, restart.format(home=machines.home)))
    try:
        assert error in machines("node", "restart", "machine-1", "-C", "here", "-y", code=1).err
    finally:
        server.program("systemctl", systemctl_of(machines))


def test_a_machine_that_runs_another_node_than_the_inventory_says_is_not_restarted(machines: ThreeNodes) -> None:
    before, file = pids(machines.data), machines.home / "config" / "logctl" / "contexts.yaml"
    inventory = file.read_text()
    file.write_text(inventory.replace("node_id: 1, service: 1", "node_id: 1, service: 2"))
    try:
        refused = machines("node", "restart", "machine-1", "-C", "here", "-y", code=5)
    finally:
        file.write_text(inventory)
    assert "machine-1 has node 2, but the inventory gives it node_id 1" in refused.err
    assert pids(machines.data) == before


def test_a_node_is_not_restarted_while_another_process_restarts_a_node(three: ThreeNodes) -> None:
    before = pids(three.data)
    with only_restart_on(local_nodes.nodes_in(Path(three.data))[0].cluster_id, three.home / "state" / "logctl", 3):
        refused = three("node", "restart", "2", "--data", three.data, "-y", code=5)
    assert "another node is being restarted: node 3" in refused.err
    assert pids(three.data) == before


def test_a_rolling_restart_stops_at_a_node_that_stays_down_and_checks_again_on_resume(
    machines: ThreeNodes, server: SshServer
) -> None:
    before, here = pids(machines.data), ("-C", "here", "-y")
    server.program("systemctl", systemctl_of(machines, "$node stop $here --blocking"))
    failed = machines("node", "restart", "--rolling", *here, code=1)
    server.program("systemctl", systemctl_of(machines))
    assert "has no new process after its restart\nhint: no further node was stopped" in failed.err
    assert len(set(before) & set(pids(machines.data))) == 2

    machines(
        "topic",
        "create",
        "pairs",
        "--partitions",
        "1",
        "--replication-factor",
        "2",
        "--config",
        "min.insync.replicas=2",
    )
    plan_id = next(plan.plan_id for plan in journalled(machines) if plan.plan().title.startswith("restart"))
    refused = machines("audit", "resume", plan_id, *here, "--timeout", "10s", code=4)
    assert "1 partition of topic pairs will refuse writes with acks=all" in refused.err
    assert "add --allow outage" in refused.err
    assert (None in pids(machines.data), len(set(before) & set(pids(machines.data)))) == (False, 2)

    machines("topic", "delete", "pairs", "-y")
    machines("audit", "resume", plan_id, *here)
    assert not {None, *before} & set(pids(machines.data))


def test_a_playbook_that_failed_with_a_node_down_is_resumed(machines: ThreeNodes, server: SshServer) -> None:
    before, here = pids(machines.data), ("-C", "here", "-y")
    server.program("systemctl", systemctl_of(machines, "$node stop $here --blocking"))
    machines("playbook", "run", "rolling-restart", *here, code=1)
    server.program("systemctl", systemctl_of(machines))
    assert None in pids(machines.data)
    machines("playbook", "resume", "last", *here)
    assert not {None, *before} & set(pids(machines.data))


def journalled(shell: ThreeNodes) -> list[JournalledPlan]:
    """The newest plan first."""
    return list(reversed(read_history(Journal(shell.home / "state" / "logctl")).records))


def test_a_topic_gets_more_replicas_and_loses_them_in_the_rollback(three: ThreeNodes) -> None:
    three("topic", "create", "single", "--partitions", "3", "--replication-factor", "1")
    three("playbook", "run", "raise-replication-factor", "-p", "topic=single", "-y")
    assert three.topic("single")["replication_factor"] == 3
    assert "--allow min-isr" in three("playbook", "rollback", "last", "-y", code=5).err
    three("config", "set", "--topic", "single", "min.insync.replicas=1", "-y")
    three("playbook", "rollback", "last", "-y")
    assert three.topic("single")["replication_factor"] == 1
    three("topic", "delete", "single", "-y")


def test_a_new_topic_gets_more_replicas_in_the_same_run(three: ThreeNodes) -> None:
    path = three.write("""
  - {change: topic create, with: {topic: fresh, partitions: 2, replication_factor: 1}}
  - {change: topic alter, with: {topic: fresh, replication_factor: 2}}
""")
    assert "without a leader" not in three("playbook", "run", path, "-y").err
    three("topic", "delete", "fresh", "-y")


def test_playbooks_that_wait_for_a_stopped_broker_are_not_refused(three: ThreeNodes) -> None:
    three("node", "stop", "3", "--blocking", "--data", three.data)
    try:
        wait_until(lambda: 3 in three.fenced_brokers(), "the cluster to notice")
        for playbook in (("preferred-leaders",), ("add-broker-and-rebalance", "-p", "node=3")):
            states = [step["state"] for step in three.json("playbook", "plan", *playbook)["steps"]]
            assert [state for state in states if state != "check"][-1] == "planned when it is reached"
    finally:
        three("node", "start", "3", "--data", three.data, "--detach")
    three("playbook", "run", "preferred-leaders", "-y")


REHEARSED = {
    "compact-now": "compacted=prices",
    "disk-nearly-full": "topic=orders",
    "move-group-to-cluster": "group=readers read=orders since=2026-01-31T12:00:00",
    "move-group-to-topic": "group=readers old=orders new=invoices",
    "weekly-health-report": "",
    "preferred-leaders": "",
    "rolling-restart": "data=/unused",
    "failover-drill": "",
    "add-broker-and-rebalance": "node=4",
    "raise-replication-factor": "topic=prices factor=3",
    "drain-and-decommission": "node=5 data=/unused",
    "replace-dead-broker": "dead=3 new=4",
}
"""Playbook -> its parameters, in an order in which the cluster allows all of them: two nodes more take part from
add-broker-and-rebalance on."""


@pytest.mark.filterwarnings(KILLED_BY_ANOTHER)
def test_playbooks_are_rehearsed(three: ThreeNodes) -> None:
    three("topic", "create", "prices", "--config", "cleanup.policy=compact")
    before = pids(three.data)
    with open_session(ClusterTarget(three.address), 60) as session, rehearsed(session, Reporter()) as cluster:
        for name, given in REHEARSED.items():
            if name == "add-broker-and-rebalance":
                three("up", "--nodes", "5", "--data", str(cluster.folder), "--detach")
            _rehearse(cluster, name, dict(pair.split("=") for pair in given.split()))
        assert sorted(cluster.session.cluster.refresh(cluster.session.deadline).brokers) == [1, 2, 4]
    assert pids(three.data) == before


def _rehearse(cluster: RehearsedCluster, name: str, given: dict[str, str]) -> None:
    playbook = open_playbook(name)
    faults = [RehearsedFault("1", "kill", 3)] if name == "replace-dead-broker" else []
    cluster.session.deadline.renew()
    list(rehearse_steps(cluster, playbook, values_of(playbook, given), faults))


def test_a_broker_on_another_machine_is_filled_and_drained_before_its_stop_is_asked_for(three: ThreeNodes) -> None:
    """The rehearsal above decommissions a node of this machine."""
    three("up", "--nodes", "4", "--data", three.data, "--detach")
    node = three.json("node", "list")["nodes"][-1]["id"]
    three("playbook", "run", "add-broker-and-rebalance", "-p", f"node={node}", "-y")
    assert three.node(node)["replicas"] > 0
    drain = "drain-and-decommission", "-p", f"node={node}", "-p", f"data={three.home}/elsewhere"
    assert f"node {node} holds no replicas" not in str(three.json("playbook", "plan", *drain))
    assert "stop the node on its host" in three("playbook", "run", *drain, "-y", code=5).err
    assert three.node(node)["replicas"] == 0
    three("node", "stop", str(node), "--data", three.data)
    wait_until(lambda: node in three.fenced_brokers(), "the cluster to notice")
    three("playbook", "resume", "last", "-y")
    assert [one["id"] for one in three.json("node", "list")["nodes"]] == [1, 2, 3]


def test_a_new_broker_takes_the_place_of_a_dead_one(three: ThreeNodes) -> None:
    three("up", "--nodes", "4", "--data", three.data, "--detach")
    new = three.json("node", "list")["nodes"][-1]["id"]
    dead = local_nodes.describe(local_nodes.log_dir_of(Path(three.data), 3)).pid
    assert dead is not None
    os.kill(dead, signal.SIGKILL)
    wait_until(lambda: 3 in three.fenced_brokers(), "the cluster to notice")
    replace = "replace-dead-broker", "-p", "dead=3", "-p", f"new={new}"
    rehearsal = three("playbook", "rehearse", *replace).err
    assert "stopped node 3 of the rehearsal's test cluster: it is down in the real cluster" in rehearsal
    assert f"copy the replicas of broker 3 to broker {new}: done" in rehearsal
    three("playbook", "run", *replace, "-y")
    assert [one["id"] for one in three.json("node", "list")["nodes"]] == [1, 2, new]
    assert three.node(new)["replicas"] > 0
