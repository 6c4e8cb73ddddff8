"""A real node without the calls that only Linux has. This runs on Linux with these names removed."""

from __future__ import annotations

import resource
from pathlib import Path

import pytest
from support.clients import Message, produce, read
from support.clients.librdkafka import Librdkafka
from support.clusters.node import running_node
from support.fixtures.clients import create_topic

LIKE_MACOS = """
import os, resource, select, socket, sys

vars(os).pop("memfd_create", None)  # which a Python built for an old glibc lacks
del os.O_DIRECT, os.eventfd, os.fdatasync, select.epoll, socket.MSG_MORE, socket.TCP_KEEPIDLE
sys.modules.pop("selectors", None)
setrlimit = resource.setrlimit
setrlimit(resource.RLIMIT_NOFILE, (256, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))

def refuse_the_hard_limit(kind, limits):
    if limits[0] > 1000:
        raise ValueError("current limit exceeds maximum limit")
    setrlimit(kind, limits)

resource.setrlimit = refuse_the_hard_limit
"""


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
