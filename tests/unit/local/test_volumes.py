"""A start is refused while the volume of a log directory is not mounted."""

import os
from pathlib import Path

import pytest

from logctl.common.errors import Declined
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
