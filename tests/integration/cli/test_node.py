"""`logctl node`: started from a file, prepared, looked at."""

from __future__ import annotations

import json
import socket
import subprocess
from pathlib import Path
from typing import Any

import pytest
from support.clusters.node import Node, running_node
from support.fixtures.cli import CommandResult, command, environment, run
from support.ports import free_port
from support.waiting import wait_until

from logctl.local import local_nodes

CLUSTER = "4L6g3nShT-eMCtK--X86sw"


def format_config(config: Path, *more: str) -> CommandResult:
    return run("node", "format", "--config", str(config), *more)


def write_config(tmp_path: Path, name: str = "server.properties", **more: str) -> Path:
    """A config file in the form of its ending; the log directory is `data` beside it."""
    settings = {
        "process.roles": "broker,controller",
        "node.id": "7",
        "listeners": f"PLAINTEXT://127.0.0.1:{free_port()}",
        "log.dirs": str(tmp_path / "data"),
        **{key.replace("_", "."): value for key, value in more.items()},
    }
    between = "=" if name.endswith(".properties") else ": "
    path = tmp_path / name
    path.write_text("".join(f"{key}{between}{value}\n" for key, value in settings.items()))
    return path


def status(data: Path) -> list[dict[str, Any]]:
    done = run("node", "status", "--data", str(data), "-o", "json")
    assert done.code == 0
    nodes: list[dict[str, Any]] = json.loads(done.out)["nodes"]
    return nodes


# -- start -------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("name", ["server.properties", "node.yaml"])
def test_a_service_manager_starts_and_stops_a_node(tmp_path: Path, name: str) -> None:
    config = write_config(tmp_path, name)
    assert format_config(config).code == 0
    process = subprocess.Popen(
        command("node", "start", "--config", str(config)), stderr=subprocess.DEVNULL, env=environment(None)
    )
    try:
        wait_until(lambda: local_nodes.describe(tmp_path / "data").state == "running", "the node to run")
        [node] = status(tmp_path / "data")
        assert (node["node_id"], node["state"], node["pid"]) == (7, "running", process.pid)
        process.terminate()
        assert process.wait(30) == 0
    finally:
        process.kill()
        process.wait()
    assert (tmp_path / "data" / ".kafka_cleanshutdown").exists()


def test_an_apache_config_starts_a_node_as_it_is(tmp_path: Path) -> None:
    """The settings of Apache's quick start, quorum and controller listener included."""
    inner = free_port()
    config = write_config(
        tmp_path,
        listeners=f"PLAINTEXT://127.0.0.1:{free_port()},CONTROLLER://127.0.0.1:{inner}",
        controller_listener_names="CONTROLLER",
        inter_broker_listener_name="PLAINTEXT",
        listener_security_protocol_map="CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
        controller_quorum_voters=f"7@127.0.0.1:{inner}",
        num_network_threads="3",
        socket_send_buffer_bytes="102400",
    )
    format_config(config)
    log = tmp_path / "diary"
    with open(log, "wb") as out:
        process = subprocess.Popen(command("node", "start", "--config", str(config)), stderr=out, env=environment(None))
    try:
        wait_until(lambda: " ready " in log.read_text(), "the node to be ready")
        with socket.create_connection(("127.0.0.1", inner), 10):
            pass
    finally:
        process.kill()
        process.wait()
    assert "num.network.threads is accepted, but this node does not act on it" in log.read_text()


def test_a_folder_that_was_not_prepared_is_not_started_on(tmp_path: Path) -> None:
    done = run("node", "start", "--config", str(write_config(tmp_path)))
    assert done.code == 2
    assert f"error: {tmp_path}/data has no meta.properties" in done.err
    assert f"hint: format the log directory {tmp_path}/data with `logctl node format --config FILE`" in done.err


def test_a_folder_of_another_node_is_not_started_on(tmp_path: Path) -> None:
    format_config(write_config(tmp_path))
    before = (tmp_path / "data" / "meta.properties").read_bytes()
    done = run("node", "start", "--config", str(write_config(tmp_path, node_id="8")))
    assert done.code == 2
    assert f"error: {tmp_path}/data belongs to node 7, not to node 8" in done.err
    assert (tmp_path / "data" / "meta.properties").read_bytes() == before


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("node.id: [1\n", "node.yaml:2: "),
        ("log.dirs: /data\n", "node.id is not set"),
        ("node.id: 1\n", "log.dirs is not set"),
        ("node.id: one\n", "node.yaml:1: node.id cannot be 'one': the value is not a whole number"),
    ],
)
def test_a_config_that_makes_no_sense_is_reported_with_its_line(tmp_path: Path, text: str, says: str) -> None:
    config = tmp_path / "node.yaml"
    config.write_text(text)
    done = run("node", "start", "--config", str(config))
    assert done.code == 2
    assert says in done.err


def test_a_config_that_is_not_there(tmp_path: Path) -> None:
    done = run("node", "start", "--config", str(tmp_path / "none.yaml"))
    assert done.code == 2
    assert done.err == f"error: {tmp_path}/none.yaml cannot be read: no such file or directory\n"


# -- format ------------------------------------------------------------------------------------------------------------


def test_a_folder_is_prepared_for_a_given_cluster(tmp_path: Path) -> None:
    config = write_config(tmp_path)
    done = format_config(config, "--cluster-id", CLUSTER)
    assert (done.code, done.err) == (0, f"{tmp_path}/data is formatted for node 7 of cluster {CLUSTER}\n")
    said = local_nodes.read_properties(tmp_path / "data" / "meta.properties")
    assert (said["cluster.id"], said["node.id"], said["version"]) == (CLUSTER, "7", "1")


def test_preparing_twice_changes_nothing(tmp_path: Path) -> None:
    config = write_config(tmp_path)
    format_config(config)
    before = (tmp_path / "data" / "meta.properties").read_bytes()
    done = format_config(config)
    assert done.code == 0
    assert "was already formatted for node 7" in done.err
    assert (tmp_path / "data" / "meta.properties").read_bytes() == before


def test_a_folder_of_another_cluster_is_left_alone(tmp_path: Path) -> None:
    config = write_config(tmp_path)
    format_config(config, "--cluster-id", CLUSTER)
    before = (tmp_path / "data" / "meta.properties").read_bytes()
    done = format_config(config, "--cluster-id", "another")
    assert done.code == 2
    assert f"belongs to cluster {CLUSTER}, not to cluster another" in done.err
    assert (tmp_path / "data" / "meta.properties").read_bytes() == before


def test_a_data_folder_is_prepared_for_up(tmp_path: Path) -> None:
    assert run("node", "format", "--data", str(tmp_path), "--cluster-id", CLUSTER).code == 0
    with running_node(tmp_path) as node:
        assert local_nodes.describe(node.log_dir).cluster_id == CLUSTER


def test_format_without_a_target_is_refused(tmp_path: Path) -> None:
    assert run("node", "format").code == 2
    assert run("node", "format", "--data", str(tmp_path), "--config", str(write_config(tmp_path))).code == 2


# -- status ------------------------------------------------------------------------------------------------------------


def test_status_of_a_node_from_start_to_stop(tmp_path: Path) -> None:
    node = Node(tmp_path, free_port(), {})
    assert status(tmp_path) == []
    with node:
        [seen] = status(tmp_path)
        assert (seen["state"], seen["pid"], seen["addresses"]) == ("running", node.pid, [node.address])
        assert seen["roles"] == ["broker", "controller"]
        assert seen["log_dir"] == str(node.log_dir)
        end = seen["metadata_end"]
        assert end > 0
        run("topic", "create", "orders", bootstrap=node.address)
        assert status(tmp_path)[0]["metadata_end"] > end
        node.kill()
        assert status(tmp_path)[0]["state"] == "died"
        node.start()
        node.stop()
        [seen] = status(tmp_path)
        assert (seen["state"], seen["pid"], seen["addresses"]) == ("stopped", None, [])


def test_status_finds_the_folder_of_the_current_context(tmp_path: Path, monkeypatch) -> None:
    for name in ("CONFIG", "STATE", "DATA"):
        monkeypatch.setenv(f"XDG_{name}_HOME", str(tmp_path / name))
    data, port = str(tmp_path / "prod"), free_port()
    try:
        assert run("up", "--detach", "--data", data, "--port", str(port)).code == 0
        assert run("context", "add", "prod", "-b", f"127.0.0.1:{port}").code == 0
        assert run("context", "use", "prod").code == 0
        assert f":{port}" in run("node", "status").out
        assert "there is no node" in run("node", "status", "--data", str(tmp_path / "DATA")).err
    finally:
        run("down", "--data", data)


def test_status_as_a_table(tmp_path: Path) -> None:
    with running_node(tmp_path) as node:
        done = run("node", "status", "--data", str(tmp_path))
    titles, row = done.out.splitlines()
    expected = ["NODE", "ENGINE", "STATE", "PID", "ADDRESS", "ROLES", "MEMORY", "METADATA-END", "DATA", "SETTINGS"]
    assert titles.split() == expected
    assert row.split()[:5] == ["1", "logctl", "running", row.split()[3], node.address]
