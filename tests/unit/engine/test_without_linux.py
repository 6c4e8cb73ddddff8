"""A node without the calls that only Linux has. This runs on Linux with these names removed, not on a Mac."""

from __future__ import annotations

import errno
import fcntl
import os
from pathlib import Path

import pytest

from logctl.engine.log.disk import DiskFault, RealDisk

F_FULLFSYNC = 51


def with_full_fsync(monkeypatch: pytest.MonkeyPatch, error: int) -> list[int | str]:
    """F_FULLFSYNC exists, and fails with `error` unless that is 0. Returns the list of the calls that flush."""
    calls: list[int | str] = []

    def control(descriptor: int, command: int) -> None:
        calls.append(command)
        if error:
            raise OSError(error, os.strerror(error))

    monkeypatch.setattr(fcntl, "F_FULLFSYNC", F_FULLFSYNC, raising=False)
    monkeypatch.setattr(fcntl, "fcntl", control)
    monkeypatch.setattr(os, "fsync", lambda descriptor: calls.append("fsync"))
    monkeypatch.delattr(os, "fdatasync")
    monkeypatch.delattr(os, "O_NOATIME")
    return calls


@pytest.mark.parametrize(("error", "expected"), [(0, [F_FULLFSYNC]), (errno.ENOTSUP, [F_FULLFSYNC, "fsync"])])
def test_segments_checkpoints_and_directories_are_flushed_fully(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, error: int, expected: list[int | str]
) -> None:
    calls = with_full_fsync(monkeypatch, error)
    RealDisk().open(f"{tmp_path}/segment", create=True).sync()
    RealDisk().write_file(f"{tmp_path}/checkpoint", b"0")
    assert calls == 3 * expected


def test_a_failed_full_flush_is_a_disk_fault(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with_full_fsync(monkeypatch, errno.EIO)
    with pytest.raises(DiskFault, match="Input/output error"):
        RealDisk().open(f"{tmp_path}/segment", create=True).sync()
