"""`logctl up --engine apache`: real brokers with the messages of logctl's; folders that store their engine."""

from __future__ import annotations

import json
import os
import re
import subprocess
from pathlib import Path
from typing import Any

import pytest
from support.clusters.apache import classpath, quick_environment
from support.fixtures.cli import command, environment, run
from support.manual import new_user
from support.ports import free_ports_in_a_row
from support.shared.cli_up_apache import data, up
from support.waiting import wait_until

from logctl.local import local_nodes
from logctl.local.apache import cluster

__all__ = ["data"]

SMALL = ("--heap", "256m", "-c", "offsets.topic.num.partitions=2", "--timeout", "120s")
SHORT_SESSIONS = ("-c", "broker.session.timeout.ms=2000", "-c", "broker.heartbeat.interval.ms=500")
"""Not for three voters: with frequent heartbeats the last broker loses its quorum more often, which slows the stop."""


def status(data: Path) -> dict[int, dict[str, Any]]:
    done = run("node", "status", "--data", str(data), "-o", "json")
    return {node["node_id"]: node for node in json.loads(done.out)["nodes"]}


# -- with --------------------------------------------------------------------------------------------------------------


def test_a_cluster_of_three_loses_a_node_and_gets_it_back(data: Path) -> None:
    classpath()
    first = free_ports_in_a_row(3)
    addresses = [f"127.0.0.1:{first + index}" for index in range(3)]
    done = up(data, "--engine", "apache", "--nodes", "3", "--port", str(first), "--detach", *SMALL)
    assert (done.code, done.out) == (0, ""), done.err
    for number, address in enumerate(addresses, 1):
        assert f"node {number} is ready at {address} (process " in done.err
    for node in status(data).values():
        assert (node["engine"], node["state"], node["roles"]) == ("apache", "running", ["broker", "controller"])
        assert node["memory_bytes"] > 50 << 20
    levels = json.loads(run("cluster", "features", "-o", "json", bootstrap=addresses[0]).out)["features"]
    assert next(one["level"] for one in levels if one["name"] == "group.version") == 1, "as Apache's tool formats it"
    assert run("topic", "create", "orders", "--replication-factor", "3", bootstrap=addresses[0]).code == 0

    assert re.fullmatch(r"node 2 \(process \d+\) stopped in .*\n", run("node", "stop", "2", "--data", str(data)).err)
    assert [node["state"] for node in status(data).values()] == ["running", "stopped", "running"]
    assert in_sync(addresses[0]) == [1, 3]
    again = up(data, "--nodes", "5", "--detach")
    assert (again.code, "the cluster runs with --nodes 3, and some of its nodes are up" in again.err) == (2, True)

    done = run("node", "start", "2", "--data", str(data), "--detach", "--timeout", "120s", env=quick_environment())
    assert (done.code, "node 2 is ready at" in done.err) == (0, True), done.err
    wait_until(lambda: in_sync(addresses[0]) == [1, 2, 3], "node 2 to be in sync again")
    assert up(data, "--detach").err.count("is already running") == 3

    pids = [node["pid"] for node in status(data).values()]
    assert run("down", "--data", str(data)).code == 0
    assert [node["state"] for node in status(data).values()] == ["stopped"] * 3
    assert not any(_lives(pid) for pid in pids)
    assert len(list(data.glob("node-*/.kafka_cleanshutdown"))) == 3, "each had a quorum that approved its end"
    log = (data / "node-2.log").read_text()
    kinds = [line.split()[1] for line in log.splitlines()]
    assert kinds == ["start", "start", "start", "stop", "stop", "start", "start", "stop", "stop"]

    done = up(data, "--engine", "logctl", "--detach")
    assert (done.code, "to logctl's own broker; switch back with" in done.err) == (0, True), done.err
    assert {node["engine"] for node in status(data).values()} == {"logctl"}
    wait_until(lambda: in_sync(addresses[0]) == [1, 2, 3], "the replicas to be in sync under logctl")


def test_a_secured_cluster_of_three_goes_to_apache_kafka_and_back(data: Path, tmp_path: Path) -> None:
    classpath()
    env = quick_environment() | {"XDG_CONFIG_HOME": str(tmp_path / "config")}

    def logctl(*arguments: str, stdin: bytes = b"") -> str:
        done = run(*arguments, stdin=stdin, env=env)
        assert done.code == 0, done.err
        return done.out

    port = free_ports_in_a_row(3)
    orders = ("orders", "-b", f"127.0.0.1:{port}", "--command-config", str(data / "tls" / "admin.properties"))

    def commit(value: str) -> None:
        logctl("record", "produce", *orders, "--transactional-id", "shop", "--timeout", "90s", stdin=value.encode())

    here, small = ("--data", str(data)), ("-c", "transaction.state.log.num.partitions=2", "--timeout", "180s")
    logctl("up", *here, "--nodes", "3", "--port", str(port), "--secure", "--detach", *small)
    logctl("topic", "create", *orders)
    commit("first")
    for engine, flags in (("apache", ("--heap", "256m")), ("logctl", ())):
        logctl("down", *here)
        logctl("up", *here, "--engine", engine, "--detach", *flags, *small)
        assert {(node["engine"], node["state"]) for node in status(data).values()} == {(engine, "running")}
        commit(engine)
    assert logctl("record", "consume", *orders, "-n", "3").split() == ["first", "apache", "logctl"]


def test_the_last_broker_stops_cleanly_when_the_other_voters_have_exited_before_its_approval(
    data: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    classpath()
    done = up(data, "--engine", "apache", "--nodes", "3", "--port", str(free_ports_in_a_row(3)), "--detach", *SMALL)
    assert done.code == 0, done.err
    in_order = cluster._in_order
    monkeypatch.setattr(cluster, "_in_order", lambda nodes: [(group, False) for group, _ in in_order(nodes)])
    stopped: list[int] = []
    notes: list[str] = []

    cluster.stop(local_nodes.nodes_in(data), 120, lambda node, _: stopped.append(node.node_id), progress=notes.append)

    assert sorted(stopped) == [1, 2, 3]
    assert notes[-1].endswith(f"until the metadata quorum has approved the shutdown of broker {stopped[-1]}")
    assert [(node.state, node.pid) for node in local_nodes.nodes_in(data)] == [("stopped", None)] * 3
    assert len(list(data.glob("node-*/.kafka_cleanshutdown"))) == 3


def in_sync(bootstrap: str) -> list[int]:
    done = run("topic", "describe", "orders", "-o", "json", bootstrap=bootstrap)
    return sorted(json.loads(done.out)["topics"][0]["partitions"][0]["isr"])


def _lives(pid: int) -> bool:
    """What has ended may still be in the table until its parent looks; it has no command line any more."""
    try:
        return bool(Path(f"/proc/{pid}/cmdline").read_bytes())
    except OSError:
        return False


def test_a_folder_changes_engines_and_an_orphan_is_found(data: Path) -> None:
    classpath()
    port = str(free_ports_in_a_row(1))
    address = f"127.0.0.1:{port}"
    up(data, "--port", port, "--detach")
    run("topic", "create", "orders", bootstrap=address)
    run("record", "produce", "orders", bootstrap=address, stdin=b"one\ntwo\n")
    refused = up(data, "--engine", "apache")
    assert (refused.code, "node 1 runs with logctl's own broker" in refused.err) == (5, True)
    run("down", "--data", str(data))

    log = data.parent / "diary"
    with log.open("wb") as out:
        arguments = command("up", "--data", str(data), "--engine", "apache", "--port", port, *SMALL, *SHORT_SESSIONS)
        process = subprocess.Popen(arguments, stdout=out, stderr=out, env=environment(None, quick_environment()))
    wait_until(lambda: " ready " in log.read_text() or process.poll() is not None, "Apache Kafka to be ready")
    process.kill()
    process.wait()
    assert "to Apache Kafka; switch back with `logctl up --engine logctl --data" in log.read_text()
    assert run("record", "consume", "orders", "-n", "2", bootstrap=address).out == "one\ntwo\n"
    assert status(data)[1]["state"] == "running"
    assert run("down", "--data", str(data)).code == 0
    assert status(data)[1]["state"] == "stopped"

    bad = up(data, "-c", "num.io.threads=many", "--detach")
    assert bad.code == 1
    assert "error: node 1 ended while it was starting: org.apache.kafka.common.config.ConfigException" in bad.err
    assert "Invalid value many for configuration num.io.threads" in bad.err
    assert "options kept from the last start: offsets.topic.num.partitions=2" in bad.err
    node = status(data)[1]
    assert (node["heap"], node["settings"].get("offsets.topic.num.partitions")) == ("256m", "2")
    assert "num.io.threads" not in node["settings"], "it did not start with that"

    done = up(data, "--engine", "logctl", "--port", port, "--detach")
    assert "from Apache Kafka to logctl's own broker" in done.err
    assert run("record", "consume", "orders", "-n", "2", bootstrap=address).out == "one\ntwo\n"
    assert status(data)[1]["engine"] == "logctl"


def test_the_guide_prints_what_it_shows(tmp_path: Path) -> None:
    jar = Path(classpath().split(os.pathsep)[0])
    installed = next(folder for folder in jar.parents if folder.parts[-3:-1] == ("logctl", "apache"))
    with new_user(tmp_path) as shell:
        (folder := Path(shell.environment["XDG_DATA_HOME"], "logctl", "apache")).mkdir(parents=True)
        (folder / installed.name).symlink_to(installed)  # only the release: the node's files are written beside it
        shell.environment |= quick_environment()
        shell.follow("guides/apache-kafka.md")
