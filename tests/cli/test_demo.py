"""The cluster of `logctl dash --demo`: it works for real, and leaves nothing behind."""

from __future__ import annotations

import os
import shlex
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from support.command_runner import run_command
from support.dashboard import dashboard
from support.waiting import wait_until

from logctl.cli.local.demo import demo_cluster
from logctl.errors import OperationFailed
from logctl.local import local_nodes

pytestmark = pytest.mark.integration

PROGRAM = """
import sys
from logctl.cli.local.demo import demo_cluster
with demo_cluster() as cluster:
    cluster.wait()
    print(cluster.folder, flush=True)
    sys.stdin.read()
"""


@pytest.mark.smoke
def test_the_demo_starts_healthy_and_has_its_own_folders():
    before = dict(os.environ)
    with demo_cluster() as cluster:
        cluster.wait()
        assert os.environ["XDG_STATE_HOME"].startswith(str(cluster.folder))
        assert logctl(cluster, "cluster health").code == 0
        with dashboard(cluster.addresses, "groups") as dash:
            dash.wait_for("billing")
    assert not cluster.folder.exists()
    assert dict(os.environ) == before


def logctl(cluster, command):
    return run_command(*shlex.split(command.removeprefix("logctl ")), "-b", cluster.addresses, env=dict(os.environ))


def remedies_of(cluster, name):
    def found():
        [health] = logctl(cluster, "cluster health -o json").json["clusters"]
        remedies[:] = [remedy for cause in health["causes"] if cause["name"] == name for remedy in cause["remedies"]]
        return remedies

    remedies = []
    wait_until(found, f"the cause {name}")
    return remedies


def test_the_incidents_are_fixed_by_their_remedies():
    with demo_cluster() as cluster:
        cluster.stage("group")
        cluster.wait()

        def stands_at_poison():
            shown[:] = remedies_of(cluster, "group-stalled group fraud")
            return "49,90" in logctl(cluster, shown[0]["command"]).out

        def committed():
            [group] = logctl(cluster, "group lag fraud -o json").json["groups"]
            return group["partitions"][record["partition"]]["committed"]

        shown = []
        wait_until(stands_at_poison, "the group to stall at the poison record")
        record = shown[0]["record"]
        assert logctl(cluster, shown[1]["command"] + " -y").code == 0
        wait_until(lambda: committed() > record["offset"] + 1, "the consumer to go on")

        cluster.stage("broker")
        assert logctl(cluster, remedies_of(cluster, "broker-down broker 2")[0]["command"]).code == 0
        pid = local_nodes.describe(cluster.folder / "nodes" / "node-2").pid
    wait_until(lambda: local_nodes.memory_bytes(pid) in (None, 0), "the restarted node to end with the demo")


@pytest.mark.parametrize(
    ("words", "hint"), [("--incident broker", "add --demo"), ("--demo --incident disk", "choose from: broker, group")]
)
def test_a_wrong_incident_is_refused(words, hint):
    done = run_command("dash", *words.split())
    assert (done.code, hint in done.err) == (2, True)


@pytest.mark.parametrize("end", ["kill", "close"])
def test_nothing_is_left_behind(end, tmp_path: Path):
    process = subprocess.Popen(
        [sys.executable, "-c", PROGRAM], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
        env={**os.environ, "TMPDIR": str(tmp_path)},
    )  # fmt: skip
    assert process.stdout is not None
    folder = Path(process.stdout.readline().strip())
    assert folder.parent == tmp_path
    assert folder.exists()
    if end == "kill":
        process.kill()
    process.communicate(timeout=60)
    wait_until(lambda: not folder.exists(), "the folder to be removed")


def test_a_demo_that_does_not_start_reports_the_reason(monkeypatch):
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        port = taken.getsockname()[1]
        monkeypatch.setattr("logctl.engine.network.port_owner.distinct_ports", lambda: lambda wanted: port)
        with demo_cluster() as cluster, pytest.raises(OperationFailed, match=f"the demo did not start: .*{port}"):
            cluster.wait()
