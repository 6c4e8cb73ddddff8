"""Where a node of Apache Kafka that is started with a config file has its generated files."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from logctl.common.errors import OperationFailed
from logctl.local.apache.by_config import start_lock_of
from logctl.local.apache.layout import files_of


def log_dir_beside(parent: Path, name: str) -> Path:
    (parent / name).parent.mkdir(exist_ok=True)
    (parent / name).touch()
    (parent / "kafka").mkdir()
    return parent / "kafka"


@pytest.mark.parametrize("name", ["options.json", "nodes.json", "apache/cluster.json", "apache/kafka.properties"])
def test_data_folders_and_earlier_releases_keep_their_layout(tmp_path: Path, name: str) -> None:
    log_dir = log_dir_beside(tmp_path, name)
    assert start_lock_of(log_dir) is None
    assert files_of(log_dir).log == tmp_path / "apache" / "kafka.log"
    assert os.listdir(log_dir) == []


@pytest.mark.parametrize("name", ["dpkg", "apache/httpd.conf", "apache/other.properties"])
def test_any_other_parent_is_left_alone(tmp_path: Path, name: str) -> None:
    log_dir = log_dir_beside(tmp_path, name)
    assert start_lock_of(log_dir) == log_dir / ".logctl-apache.lock"
    assert {path.parent for path in files_of(log_dir) if path != log_dir} == {log_dir}


def test_a_folder_of_another_user_is_left_alone(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """An earlier release formatted the node as root."""
    log_dir = log_dir_beside(tmp_path, "apache/kafka.properties")
    monkeypatch.setattr(os, "access", lambda path, mode: False)
    start_lock_of(log_dir)
    monkeypatch.undo()
    assert files_of(log_dir).log == log_dir / ".logctl-apache.log"
    assert start_lock_of(log_dir) == log_dir / ".logctl-apache.lock"


def test_a_log_directory_that_cannot_be_written_is_named(tmp_path: Path) -> None:
    (tmp_path / ".logctl-apache.lock").mkdir()
    with pytest.raises(OperationFailed, match=r"cannot write .*logctl-apache\.lock: Is a directory"):
        start_lock_of(tmp_path)
