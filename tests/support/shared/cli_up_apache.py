"""Helpers of the files test_up_apache.py in integration/cli and interop/cli."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.apache import quick_environment
from support.fixtures.cli import CommandResult, run

from logctl.local import local_nodes


@pytest.fixture
def data(tmp_path: Path) -> Iterator[Path]:
    """A data folder; its nodes are stopped at the end. Java reads files as Latin-1, and log4j takes % for its own."""
    folder = tmp_path / "jörg 100%d ключ"
    yield folder
    for node in local_nodes.nodes_in(folder):
        if node.pid is not None:
            os.kill(node.pid, signal.SIGKILL)


def up(data: Path, *more: str) -> CommandResult:
    return run("up", "--data", str(data), *more, env=quick_environment())
