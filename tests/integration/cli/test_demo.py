"""The cluster of `logctl dash --demo`: it works for real, and leaves nothing behind."""

from __future__ import annotations

import json
import os
import shlex
import socket
import subprocess
import sys
import threading
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from unittest.mock import Mock

import pytest
from support.command_runner import run_command
from support.dashboard import dashboard
from support.waiting import wait_until

from logctl.admin.catalogue.read_registry import find_read
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.journal.history import read_history
from logctl.admin.journal.journal import Journal
from logctl.common.errors import OperationFailed
from logctl.local import local_nodes
from logctl.sandbox.demo.cluster import DemoCluster, demo_cluster, user_folders
from logctl.sandbox.demo.features import DemoFeatures

PROGRAM = """
import sys
from logctl.sandbox.demo.cluster import demo_cluster
with demo_cluster(past_s=0) as cluster:
    cluster.add_features()
    cluster.wait()
    print(cluster.folder, flush=True)
    sys.stdin.read()
"""
WHOLE_DEMO = """
import json, sys
from logctl.sandbox.demo.cluster import demo_cluster
with demo_cluster(past_s=0) as cluster:
    cluster.add_features()
    cluster.wait_for_features()
    print(json.dumps([str(cluster.folder), cluster.addresses, cluster.notices]), flush=True)
    sys.stdin.read()
"""
ROWS = {
    "group lag 'packing*'": "IN-FLIGHT",
    "txn list": "ledger-writer",
    "tier status": "access-log",
    "acl list": "User:billing",
    "user list": "checkout",
    "record consume reviews --decode --max-messages 1": '"stars"',
    "query list": "running",
    "record consume shipments --max-messages 1": '"city"',
}


@pytest.mark.smoke
def test_the_demo_starts_healthy_and_has_its_own_folders():
    before = dict(os.environ)
    with demo_cluster(past_s=0) as cluster:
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


def history_of(cluster, group):
    return logctl(cluster, f"group history {group} --since 30m --step 10s -o json").json


def test_the_past_has_its_incidents_and_leaves_no_alarm():
    with demo_cluster() as cluster:
        cluster.wait()
        assert logctl(cluster, "cluster health").code == 0
        billing, analytics, shipping = (history_of(cluster, name) for name in ("billing", "analytics", "shipping"))
        _, quota, undo = read_history(Journal()).records

    lags = {point["time_ms"] / 1000: point["lag"] for point in billing["points"] if point["lag"] is not None}
    set_s, undone_s = (datetime.fromisoformat(change.at).timestamp() for change in (quota, undo))
    assert len(lags) >= 90
    assert undo.undoes == quota.plan_id
    assert max(lag for at_s, lag in lags.items() if at_s < set_s) < 200 < 2000 < max(lags.values())
    assert max(lags, key=lags.get) == pytest.approx(undone_s, abs=20)
    events = [event for event in billing["events"] if event["kind"] != "changed"]
    assert [event for event in events if event["kind"] == "rebalanced"] == events[:1]
    assert max(point["lag"] or 0 for point in analytics["points"]) > 400
    assert {event["kind"] for event in shipping["events"]} - {"changed"} == {"rebalanced", "stalled", "resumed"}


def test_the_incidents_are_fixed_by_their_remedies(monkeypatch):
    monkeypatch.setattr("logctl.admin.groups.commit_pattern.PATIENCE_S", 4.0)
    with demo_cluster(past_s=0) as cluster, open_session(ClusterTarget(cluster.addresses), 30) as session:
        watch = find_read("cluster health").poller({})
        cluster.stage("group")
        cluster.wait()

        def stands_at_poison():
            [health] = watch(session.renewed()).items
            stalls = (cause for cause in health["causes"] if cause["name"] == "group-stalled group fraud")
            shown[:] = [remedy for cause in stalls for remedy in cause["remedies"]]
            return len(shown) == 4 and "49,90" in logctl(cluster, shown[0]["command"]).out

        def committed():
            [group] = logctl(cluster, "group lag fraud -o json").json["groups"]
            return group["partitions"][record["partition"]]["committed"]

        shown = []
        wait_until(stands_at_poison, "the group to stall at the poison record")
        record = shown[0]["record"]
        assert [logctl(cluster, remedy["command"] + " -y").code for remedy in shown[1:3]] == [0, 0]
        wait_until(lambda: committed() > record["offset"] + 1, "the consumer to go on")

        cluster.stage("broker")
        assert logctl(cluster, remedies_of(cluster, "broker-down broker 2")[0]["command"]).code == 0
        pid = local_nodes.describe(cluster.folder / "nodes" / "node-2").pid
    wait_until(lambda: local_nodes.memory_bytes(pid) in (None, 0), "the restarted node to end with the demo")


@pytest.mark.parametrize(
    ("words", "hint"),
    [("--incident broker", "add --demo"), ("--demo --incident disk", "choose a demo incident from: broker, group")],
)
def test_a_wrong_incident_is_refused(words, hint):
    done = run_command("dash", *words.split())
    assert (done.code, hint in done.err) == (2, True)


@contextmanager
def demo_program(text, folder):
    with subprocess.Popen(
        [sys.executable, "-c", text], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
        env={**os.environ, "TMPDIR": str(folder)},
    ) as process:  # fmt: skip
        try:
            yield process
        finally:
            process.kill()


def test_every_view_without_a_jvm_gets_rows_and_a_kill_leaves_no_process(tmp_path: Path):
    with demo_program(WHOLE_DEMO, tmp_path) as process:
        folder, addresses, notices = json.loads(process.stdout.readline())
        assert {view for view, reason in notices.items() if reason} == {"connectors", "streams"}, notices
        env = {**os.environ, **user_folders(Path(folder))}

        def output(command):
            return run_command(*shlex.split(command), env={**env, "LOGCTL_BOOTSTRAP_SERVER": addresses}).out

        for command, row in ROWS.items():
            wait_until(lambda command=command, row=row: row in output(command), f"{row} in `{command}`")
        pids = [service["pid"] for service in json.loads(output("service list -o json"))["services"]]
        assert len(pids) == 3
        pids += [node.pid for name in ("nodes", "warehouse") for node in local_nodes.nodes_in(Path(folder, name))]
        process.kill()
    wait_until(lambda: not any(map(local_nodes.memory_bytes, pids)), "the services and nodes to end")
    wait_until(lambda: not any(tmp_path.iterdir()), "the folder to be removed")


def test_a_part_whose_package_is_missing_names_the_package_and_the_others_start(tmp_path: Path, monkeypatch):
    monkeypatch.setattr("logctl.common.extras._is_installed", lambda module: module not in ("aiohttp", "duckdb"))
    commands, notices = Mock(closed=threading.Event()), {}
    DemoFeatures(tmp_path, commands, Mock(), Mock(), notices.__setitem__).add("*")
    assert {view for view, reason in notices.items() if reason} == {"subjects", "queries"}
    assert notices["subjects"].endswith(" aiohttp")
    assert notices["queries"].startswith("the demo runs without a continuous query: SQL needs Python packages")
    assert [call.args[0].split()[0] for call in commands.serve.call_args_list] == ["mirror"]


@pytest.mark.parametrize("end", ["kill", "close"])
def test_nothing_is_left_behind(end, tmp_path: Path):
    with demo_program(PROGRAM, tmp_path) as process:
        folder = Path(process.stdout.readline().strip())
        assert folder.parent == tmp_path
        assert folder.exists()
        if end == "kill":
            process.kill()
        process.communicate(timeout=60)
    wait_until(lambda: not folder.exists(), "the folder to be removed")


@pytest.mark.parametrize("wait", [DemoCluster.wait, DemoCluster.wait_for_features])
def test_a_demo_that_does_not_start_reports_the_reason(wait, monkeypatch):
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        port = taken.getsockname()[1]
        monkeypatch.setattr("logctl.sandbox.demo.cluster.distinct_ports", lambda: lambda wanted: port)
        with (
            demo_cluster(past_s=0) as cluster,
            pytest.raises(OperationFailed, match=f"the demo did not start: .*{port}"),
        ):
            wait(cluster)
