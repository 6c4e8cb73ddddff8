"""A node without the calls that only Linux has. This runs on Linux with these names removed, not on a Mac."""

from __future__ import annotations

import errno
import fcntl
import os
import resource
from pathlib import Path

import pytest
from clients.conftest import create_topic
from support.clients import Message, produce, read
from support.clients.librdkafka import Librdkafka
from support.node import running_node

from logctl.engine.log.disk import DiskFault, RealDisk

F_FULLFSYNC = 51
LIKE_MACOS = """
import os, resource, select, socket, sys

del os.eventfd, os.fdatasync, os.memfd_create, select.epoll, socket.MSG_MORE, socket.TCP_KEEPIDLE
del sys.modules["selectors"]
setrlimit = resource.setrlimit
setrlimit(resource.RLIMIT_NOFILE, (256, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))

def refuse_the_hard_limit(kind, limits):
    if limits[0] > 1000:
        raise ValueError("current limit exceeds maximum limit")
    setrlimit(kind, limits)

resource.setrlimit = refuse_the_hard_limit
"""


@pytest.mark.integration
def test_a_node_serves_large_fetches_and_raises_its_file_limit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "sitecustomize.py").write_text(LIKE_MACOS)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    values = [b"%d" % number * 300_000 for number in range(10)]
    with running_node(tmp_path / "data") as node:
        create_topic(node.address, "orders")
        produce(Librdkafka(), node.address, "orders", [Message(value) for value in values])
        node.stop()
        node.start()
        assert [record.value for record in read(Librdkafka(), node.address, "orders", 10)] == values
        assert 500 <= resource.prlimit(node.pid, resource.RLIMIT_NOFILE)[0] <= 1000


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
