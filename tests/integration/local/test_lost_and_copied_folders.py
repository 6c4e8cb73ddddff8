"""Commands on a data folder that was deleted under its node, or copied."""

from __future__ import annotations

import json
import shutil
import sys

import pytest
from support.fixtures.cli import run

from logctl.local.folder_copies import cluster_id_of
from logctl.local.lost_nodes import holds_a_lock


def states(folder):
    listed = json.loads(run("node", "status", "--data", str(folder), "-o", "json").out)
    return [(item["state"], item["pid"]) for item in listed["nodes"]]


@pytest.fixture
def folder(tmp_path):
    assert run("up", "--data", str(tmp_path / "live"), "--port", "0", "--detach").code == 0
    yield tmp_path / "live"
    for name in ("live", "copy"):
        run("down", "--data", str(tmp_path / name))


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
def test_a_node_whose_folder_was_deleted_is_listed_and_stopped(folder):
    [(_, pid)] = states(folder)
    shutil.rmtree(folder)
    assert states(folder) == [("offline", pid)]
    assert run("down", "--data", str(folder)).code == 0
    assert not holds_a_lock(pid)
    assert not folder.exists()


def test_a_copy_of_a_running_folder_starts_as_another_cluster(folder):
    before = states(folder)
    copy = shutil.copytree(folder, folder.with_name("copy"))
    assert "is a copy of" in run("up", "--data", str(copy), "--port", "0", "--detach").err
    assert cluster_id_of(copy) != cluster_id_of(folder)
    assert run("down", "--data", str(copy)).code == 0
    assert states(folder) == before
