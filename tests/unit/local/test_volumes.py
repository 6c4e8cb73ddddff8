"""A start is refused while the volume of a log directory is not mounted."""

import os
from pathlib import Path
from unittest.mock import Mock

import pytest

from logctl.admin.changes.operation import Risk
from logctl.admin.nodes import start
from logctl.client.deadline import Deadline
from logctl.common.errors import Declined
from logctl.common.node_description import LocalNode
from logctl.local import start_options
from logctl.local.local_cluster import identity_of, set_aside
from logctl.local.start_options import StartOptions
from logctl.local.volumes import check_volumes, note_volumes


@pytest.fixture
def mounts(tmp_path, monkeypatch):
    """The mount points apart from the root."""
    mounted = set()
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setattr(os.path, "ismount", lambda path: Path(path) in mounted or Path(path) == Path(path).parent)
    return mounted


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "disk/data/node-1").mkdir(parents=True)
    return tmp_path / "disk/data"


@pytest.mark.parametrize("mount", ["disk/data/node-1", "disk/data", "disk"])
def test_a_start_needs_the_volume_at_or_above_a_log_directory(tmp_path, folder, mounts, mount):
    mounts.add(tmp_path / mount)
    note_volumes(folder)
    assert check_volumes(folder, yes=False) == ""
    mounts.clear()
    with pytest.raises(Declined):
        check_volumes(folder, yes=False)
    assert str(folder / "node-1") in check_volumes(folder, yes=True)


@pytest.mark.usefixtures("mounts")
def test_a_deleted_log_directory_of_the_root_volume_is_no_reason_to_refuse(folder):
    note_volumes(folder)
    (folder / "node-1").rmdir()
    assert check_volumes(folder, yes=False) == ""


@pytest.mark.parametrize("is_mounted", [True, False])
def test_node_start_asks_before_a_start_without_the_volume(folder, mounts, monkeypatch, is_mounted):
    mounts.add(folder / "node-1")
    note_volumes(folder)
    if not is_mounted:
        mounts.clear()
    node = LocalNode(1, "shop", str(folder / "node-1"), start.EMPTIED)
    snapshot = Mock(states={start._resource(1, node.log_dir): {"state": "down"}})
    plan = start._plan([node], (), Mock(), snapshot)
    [step], refusing = plan.steps, [entry.kind for entry in plan.consequences if entry.refuses]
    assert (step.risk, refusing) == ((Risk.SAFE, []) if is_mounted else (Risk.DISRUPTIVE, ["volume-unmounted"]))

    started = []
    monkeypatch.setattr(start, "_planned_node", lambda *_: node)
    monkeypatch.setattr(start, "start_folder", lambda _folder, flags, _reporter: started.append(flags.yes))
    next(start.start_nodes.function(Mock(deadline=Deadline(30)), step.arguments, False))
    assert started == [not is_mounted]


def test_a_removed_node_on_a_mount_point_keeps_its_files_on_that_volume(tmp_path, monkeypatch):
    (log_dir := tmp_path / "node-4").mkdir()
    monkeypatch.setattr(type(log_dir), "is_mount", lambda path: path == log_dir)
    for name in ("removed-node-4", "removed-node-4-2"):
        (log_dir / "meta.properties").write_text("cluster.id=c\nnode.id=4\n")
        (log_dir / "orders-0").mkdir()
        kept = set_aside(log_dir)
        assert kept == log_dir / "lost+found" / name
        assert {path.name for path in kept.iterdir()} == {"meta.properties", "orders-0"}
        assert identity_of(log_dir) is None


@pytest.mark.parametrize("name", ["log.dirs", "log.dir"])
def test_a_log_directory_outside_the_folder_needs_its_volume(tmp_path, folder, mounts, name):
    start_options.save(folder, StartOptions(settings={name: str(tmp_path / "other/logs")}))
    mounts.add(tmp_path / "other")
    note_volumes(folder)
    mounts.clear()
    with pytest.raises(Declined):
        check_volumes(folder, yes=False)


def test_a_log_directory_that_was_copied_off_its_volume_may_start(folder, mounts):
    mounts.add(folder)
    note_volumes(folder)
    mounts.clear()
    (folder / "node-1/meta.properties").touch()
    assert check_volumes(folder, yes=False) == ""


def test_a_dry_run_of_node_start_starts_nothing():
    assert start.start_nodes(Mock(), {"nodes": [], "cluster_id": "c"}, True) == {}
