"""Commands that meet another cluster or data folder than the operator means."""

import json
import os
import shutil

import pytest
from support.clusters.node import running_node
from support.command_runner import run_command
from support.fixtures.cli import run
from support.ports import free_port

from logctl.local import folder_copies, lifecycle, local_nodes
from logctl.local.missing_cluster import missing_cluster_warnings
from logctl.local.reporter import Reporter


@pytest.fixture(autouse=True)
def own_homes(tmp_path, monkeypatch):
    for kind in ("config", "state", "data"):
        monkeypatch.setenv(f"XDG_{kind.upper()}_HOME", str(tmp_path / kind))


@pytest.fixture
def folder(tmp_path):
    yield tmp_path / "C"
    lifecycle.stop(tmp_path / "C", 30, Reporter())


def logctl(line, code=0):
    result = run_command(*line.split())
    assert result.code == code, result.err
    return result


def test_undo_of_last_changes_only_the_selected_cluster(bootstrap, tmp_path):
    with running_node(tmp_path / "node") as other:
        logctl(f"context add east -b {bootstrap}")
        logctl("context use east")
        change = logctl(f"topic create elsewhere -b {other.address} -o json").json["id"]
        logctl("audit undo last -y", 2)
        own = logctl("topic create selected-for-undo -o json").json["id"]
        logctl(f"topic create later -b {other.address}")
        assert logctl("audit show last -o json").json["plans"][0]["name"] == own
        logctl("audit undo last -y")
        assert "selected-for-undo" not in logctl("topic list -o name").out.split()
        logctl(f"audit undo {change} -y")
        assert logctl(f"topic list -o name -b {other.address}").out.split() == ["later"]


def test_a_start_names_the_cluster_whose_directory_is_gone(folder):
    up = ("up", "--data", str(folder), "--port", str(free_port()), "--detach")
    assert "held the cluster" not in run(*up).err
    former_id = folder_copies.cluster_id_of(folder)
    logctl(f"down --data {folder}")
    assert missing_cluster_warnings(folder) == []
    shutil.rmtree(folder / "node-1")
    (folder / "node-1.log").unlink()
    assert (run(*up).code, (folder / "node-1").exists()) == (5, False)
    started = run(*up, "-y")
    assert (started.code, f"held the cluster {former_id}" in started.err) == (0, True)


def test_the_log_names_the_missing_cluster_of_an_earlier_release(tmp_path):
    (tmp_path / "node-1.log").write_text(json.dumps({"message": "Node 1 of cluster abc is starting as process 7"}))
    warnings = missing_cluster_warnings(tmp_path)
    assert "held the cluster abc" in warnings[0]


def test_node_stop_finds_the_folder_of_the_context_and_down_only_names_it(folder):
    port = free_port()
    logctl(f"up --data {folder} --port {port} --detach")
    logctl(f"context add here -b 127.0.0.1:{port}")
    logctl("context use here")
    assert f"`logctl down --data {folder}`" in logctl("down").err
    assert local_nodes.running_in(folder)
    logctl("node stop 1")
    assert not local_nodes.running_in(folder)


@pytest.mark.parametrize("nodes", [1, 2])
def test_a_start_is_refused_while_the_volume_is_not_mounted(folder, monkeypatch, nodes):
    mounted = {str(folder.parent.resolve()), "/"}
    monkeypatch.setattr(os.path, "ismount", lambda path: str(path) in mounted)
    up = f"up --data {folder} --port {free_port()} --nodes {nodes} --detach"
    logctl(up)
    logctl(f"down --data {folder}")
    shutil.rmtree(folder)
    assert "volume" not in logctl(up).err
    logctl(f"down --data {folder}")
    shutil.rmtree(folder)
    mounted = {"/"}
    assert "which is not mounted now" in logctl(up, 5).err
    assert not folder.exists()
    assert "would hide the records" in logctl(f"{up} -y").err
    logctl(f"down --data {folder}")
    assert "volume" not in logctl(up).err
