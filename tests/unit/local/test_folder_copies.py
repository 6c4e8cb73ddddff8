"""Which data folder is a copy, and how a copy is kept apart from its original."""

from __future__ import annotations

import json
import shutil
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.journal.recorded_clusters import records_of
from logctl.common.node_description import LocalNode, publish
from logctl.local import known_folders, local_nodes
from logctl.local.folder_copies import as_copy, cluster_id_of, last_cluster_id, note_location, ports_of_copies


def lay_out(folder, port):
    members = [{"node_id": number, "port": port + number} for number in (1, 2)]
    (folder / "nodes.json").write_text(json.dumps({"cluster_id": "first", "nodes": members}))


@pytest.fixture
def live(tmp_path, monkeypatch):
    """A folder as release 0.7.0 leaves it after a start."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    folder = tmp_path / "live"
    for number in (1, 2):
        (folder / f"node-{number}").mkdir(parents=True)
        (folder / f"node-{number}/meta.properties").write_text(f"cluster.id=first\nnode.id={number}\n")
    lay_out(folder, 100)
    known_folders.remember(folder)
    return folder


@pytest.fixture
def old_copy(live):
    """A copy that release 0.7.0 has started at other ports."""
    folder = shutil.copytree(live, live.with_name("stage"))
    lay_out(folder, 200)
    known_folders.remember(folder)
    return folder


@pytest.mark.parametrize("has_location", [False, True])
def test_a_copy_gets_its_own_id_once(live, has_location):
    if has_location:
        note_location(live)
    folder = shutil.copytree(live, live.with_name("copy"))
    assert as_copy(live) is as_copy(live, gets_new_ports=True) is None
    copy = as_copy(folder)
    copy.separate()
    assert {node.cluster_id for node in local_nodes.nodes_in(folder)} == {cluster_id_of(folder)} == {copy.cluster_id}
    assert cluster_id_of(live) == "first" != copy.cluster_id
    assert as_copy(folder) is None


def test_a_moved_folder_and_a_backup_in_its_place_are_no_copies(live):
    note_location(live)
    backup = shutil.copytree(live, live.with_name("backup"))
    moved = live.rename(live.with_name("moved"))
    assert as_copy(moved) is None
    assert as_copy(shutil.copytree(backup, live)) is None


def test_a_copied_description_names_no_process_or_directory_of_the_original(live):
    publish(LocalNode(1, "first", str(live / "node-1"), "running", pid=1, engine="apache"))
    folder = shutil.copytree(live, live.with_name("copy"))
    node = local_nodes.describe(folder / "node-1")
    assert (node.log_dir, node.state, node.pid) == (str(folder / "node-1"), "stopped", None)


def test_copies_of_an_earlier_release_are_told_apart_by_their_log_directories(live, old_copy):
    assert known_folders.nodes_of_cluster("first") == {}
    found = known_folders.nodes_of_cluster("first", [str(live / "node-1")])
    assert [node.log_dir for node in found.values()] == [str(live / "node-1"), str(live / "node-2")]


def test_the_recovery_of_a_copy_does_not_hide_the_plans_of_the_original(live):
    place = {"is_foreign": False, "context": None, "bootstrap": "127.0.0.1:101"}
    own, recovery = (
        SimpleNamespace(cluster_id=name, recovers_quorum=name == "new", **place) for name in ("first", "new")
    )
    assert records_of([own, recovery], ClusterTarget(bootstrap="127.0.0.1:101"), lambda: None) == [own]


def test_the_journal_keeps_the_plans_of_such_a_copy_apart_also_after_its_new_id(live, old_copy):
    records = [
        SimpleNamespace(cluster_id="first", is_foreign=False, context=None, bootstrap=address)
        for address in ("localhost:102", "127.0.0.1:101", "127.0.0.1:201")
    ]
    target = ClusterTarget(bootstrap="127.0.0.1:101")
    assert records_of(records, target, lambda: None) == records[:2]
    assert as_copy(old_copy) is None
    as_copy(old_copy, gets_new_ports=True).separate()
    assert records_of(records, target, lambda: None) == records[:2]


def test_a_copy_that_was_never_started_is_not_the_original_of_a_moved_folder(live):
    note_location(live)
    known_folders.remember(shutil.copytree(live, live.with_name("backup")))
    moved = live.rename(live.with_name("moved"))
    assert as_copy(moved) is None


def test_a_folder_of_another_cluster_is_not_the_original_of_a_moved_folder(live, old_copy):
    note_location(live)
    as_copy(old_copy, gets_new_ports=True).separate()
    note_location(old_copy)
    assert as_copy(live.rename(live.with_name("moved"))) is None


def test_a_folder_whose_nodes_run_gets_no_new_id(live, monkeypatch):
    folder = shutil.copytree(live, live.with_name("copy"))
    fix_results(monkeypatch, local_nodes, running_in=["node 1"])
    assert as_copy(folder) is None


def test_empty_folders_are_no_copies_of_each_other(live):
    (empty := live.with_name("empty")).mkdir()
    known_folders.remember(empty)
    note_location(empty)
    assert as_copy(shutil.copytree(empty, live.with_name("new"))) is None


def test_the_ports_of_another_cluster_are_not_those_of_a_copy(live, old_copy):
    assert ports_of_copies("first", [("127.0.0.1", 101)]) == {201, 202}
    (old_copy / "nodes.json").write_text((old_copy / "nodes.json").read_text().replace("first", "other"))
    assert ports_of_copies("first", [("127.0.0.1", 101)]) == set()


def test_a_moved_folder_is_the_original_after_its_next_start(live):
    note_location(live)
    note_location(moved := live.rename(live.with_name("moved")))
    assert as_copy(shutil.copytree(moved, live)).original == moved


def test_the_noted_id_follows_a_new_cluster_and_outlasts_its_log_directories(live):
    note_location(live)
    (live / "nodes.json").write_text('{"cluster_id": "second"}')
    note_location(live)
    for path in [live / "nodes.json", *live.glob("node-*/meta.properties")]:
        path.unlink()
    note_location(live)
    assert last_cluster_id(live) == "second"


@pytest.mark.parametrize(("holder", "state"), [(7, "running"), (8, "starting")])
def test_a_moved_description_counts_only_for_the_process_that_holds_the_lock(live, monkeypatch, holder, state):
    publish(LocalNode(1, "first", str(live / "node-1"), "running", pid=7))
    fix_results(monkeypatch, local_nodes, lock_holder=holder)
    node = local_nodes.describe(live.rename(live.with_name("moved")) / "node-1")
    assert (node.state, node.pid) == (state, holder)


@pytest.mark.parametrize(
    ("copied", "reported", "folders"), [([3], [], "live"), ([2, 3], [], ""), ([2, 3], ["live"], "live")]
)
def test_of_folders_that_share_a_node_only_the_one_that_the_cluster_reports_counts(
    monkeypatch, tmp_path, copied, reported, folders
):
    held = {"live": [1, 2], "copy": copied}
    (tmp_path / "live").mkdir()
    fix_results(monkeypatch, known_folders, candidates=[tmp_path / name for name in held])
    monkeypatch.setattr(
        known_folders, "nodes_of", lambda folder: [LocalNode(n, "first", folder.name, "") for n in held[folder.name]]
    )
    found = known_folders.nodes_of_cluster("first", [str(tmp_path / name / "node-1") for name in reported])
    assert [found[n].log_dir for n in (1, 2) if n in found] == folders.split() * 2


def test_a_log_directory_outside_any_data_folder_adds_no_folder(live, tmp_path):
    assert tmp_path / "other" not in known_folders.candidates([str(tmp_path / "other/node-1")])
