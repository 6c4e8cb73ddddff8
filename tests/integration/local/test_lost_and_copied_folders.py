"""Commands on a data folder that was deleted under its node, or copied."""

from __future__ import annotations

import json
import shutil
import sys

import pytest
from support.clusters.tier import fill_tiered, read_values, stored_files
from support.fixtures.cli import run
from support.waiting import wait_until

from logctl.local.folder_copies import cluster_id_of
from logctl.local.local_nodes import addresses_in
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
    start = "up", "--data", str(copy), "--port", "0", "--detach"
    assert (run(*start, "-y").code, cluster_id_of(copy)) == (5, cluster_id_of(folder))
    assert run(*start, "--as-copy").code == 0
    assert cluster_id_of(copy) != cluster_id_of(folder)
    assert run("down", "--data", str(copy)).code == 0
    assert states(folder) == before


def test_a_copy_deletes_nothing_in_the_store_of_its_original(tmp_path):
    live, copy, store, own = (tmp_path / name for name in ("live", "copy", "store", "own"))
    interval = "-c", "remote.log.manager.task.interval.ms=200"
    start = "up", "--data", str(copy), "--port", "0", "--detach", "--as-copy", "-y"
    try:
        assert run("up", "--data", str(live), "--port", "0", "--detach", "--tier", str(store), *interval).code == 0
        values = fill_tiered(addresses_in(live)[0], "events", 40)
        assert run("down", "--data", str(live)).code == 0
        shutil.copytree(live, copy)
        shutil.copytree(store, own)
        assert run("up", "--data", str(live), "--detach").code == 0
        assert run(*start).code == 5
        assert run(*start, "--tier", str(own), "--change-tier").code == 0
        assert read_values(addresses_in(copy)[0], "events") == values
        assert run("topic", "delete", "events", "-y", "-b", addresses_in(copy)[0]).code == 0
        wait_until(lambda: not stored_files(own, "events"), "the deletion in the copy's store")
        assert read_values(addresses_in(live)[0], "events") == values
    finally:
        for folder in live, copy:
            run("down", "--data", str(folder))
