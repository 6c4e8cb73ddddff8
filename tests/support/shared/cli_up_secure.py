"""Helpers of the files test_up_secure.py in integration/cli and interop/cli."""

from __future__ import annotations

import os
import signal
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from support.command_runner import CommandResult, run_command

from logctl.local import local_nodes

Logctl = Callable[..., CommandResult]


@pytest.fixture
def logctl(tmp_path: Path) -> Iterator[Logctl]:
    """Commands with a configuration folder of their own; their nodes are ended."""
    env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "PASSWORD": "sec,ret"}

    def run(*arguments: str, code: int = 0) -> CommandResult:
        done = run_command(*arguments, env=env)
        assert done.code == code, done.err
        return done

    yield run
    for node in [*local_nodes.nodes_in(tmp_path / "data"), *local_nodes.nodes_in(tmp_path / "my data")]:
        if node.is_running and node.pid is not None:
            os.kill(node.pid, signal.SIGKILL)
