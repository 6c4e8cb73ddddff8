"""The controllers of voters that have exited, run again until the last brokers have stopped.

A broker of Apache Kafka waits up to five minutes for the quorum to approve its shutdown, and a node that is broker and
controller exits within a second of its own approval. The last broker of a cluster can therefore be left without a
majority. A process with the controller role alone needs no approval, and opens no log but the metadata log.
"""

from __future__ import annotations

import os
import subprocess
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from types import TracebackType
from typing import Final

from logctl.common.errors import UsageError
from logctl.common.files import properties
from logctl.common.node_description import LocalNode
from logctl.common.system.private_folders import open_private
from logctl.local.apache.layout import files_of
from logctl.local.apache.node import MAIN_CLASS, ending_with_parent
from logctl.local.jvm.jdk import java_environment

QUORUM_WAIT_S: Final = 8.0
"""With a quorum, an approval takes about two heartbeats of 2 s."""
_STOP_S: Final = 15.0


class TemporaryControllers:
    """Create this while the nodes still run: it reads their command lines."""

    def __init__(self, nodes: Sequence[LocalNode]) -> None:
        self._commands = {node.node_id: _controller_command(node) for node in nodes if "controller" in node.roles}
        self._exited: list[LocalNode] = []
        self._last_exit_s = 0.0
        self._processes: list[subprocess.Popen[bytes]] = []

    def record_exit(self, node: LocalNode) -> None:
        if self._commands.get(node.node_id):
            self._exited.append(node)
            self._last_exit_s = time.monotonic()

    def are_due(self) -> bool:
        """Whether voters have exited so long ago that a quorum would have approved every shutdown by now."""
        return bool(self._exited) and time.monotonic() - self._last_exit_s > QUORUM_WAIT_S

    def start(self) -> list[int]:
        """Start the controllers of the voters that have exited; returns the ids of those started."""
        exited, self._exited = self._exited, []
        started = []
        for node in exited:
            with suppress(OSError), open(files_of(Path(node.log_dir)).output, "ab", opener=open_private) as output:
                process = subprocess.Popen(
                    ending_with_parent(self._commands[node.node_id]), stdin=subprocess.DEVNULL, stdout=output,
                    stderr=subprocess.STDOUT, start_new_session=True, env=java_environment(), umask=0o077,
                )  # fmt: skip
                self._processes.append(process)
                started.append(node.node_id)
        return sorted(started)

    def __enter__(self) -> TemporaryControllers:
        return self

    def __exit__(self, kind: type[BaseException] | None, value: BaseException | None, tb: TracebackType | None) -> None:
        """Stop the controllers gracefully; after an error or an interrupt, at once."""
        deadline = time.monotonic() + (0.0 if kind else _STOP_S)
        try:
            for process in self._processes:
                process.terminate()
            for process in self._processes:
                with suppress(subprocess.TimeoutExpired):
                    process.wait(max(0.0, deadline - time.monotonic()))
        finally:
            for process in self._processes:
                process.kill()
                process.wait()


def _controller_command(node: LocalNode) -> list[str]:
    """The command line of a running node, without the broker role. Empty without /proc, and for another user's
    process, whose command line must not be run."""
    process = Path(f"/proc/{node.pid}")
    try:
        if process.stat().st_uid != os.geteuid():
            return []
        command = os.fsdecode((process / "cmdline").read_bytes()).removesuffix("\0").split("\0")
        pairs = properties.read(str(files_of(Path(node.log_dir)).properties))
    except OSError, UsageError:
        return []
    if MAIN_CLASS not in command:
        return []
    for name, value in _controller_settings({pair.name: pair.value for pair in pairs}).items():
        command += ["--override", f"{name}={value}"]
    return command


def _controller_settings(settings: Mapping[str, str]) -> dict[str, str]:
    """The settings that differ when a node runs as a controller only."""
    names = {name.strip().upper() for name in settings.get("controller.listener.names", "").split(",")}

    def of_controller(setting: str) -> str:
        listeners = (listener.strip() for listener in settings.get(setting, "").split(","))
        return ",".join(listener for listener in listeners if listener.partition("://")[0].upper() in names)

    listeners = of_controller("listeners")
    changed = {"process.roles": "controller", "listeners": listeners}
    if "advertised.listeners" in settings:
        changed["advertised.listeners"] = of_controller("advertised.listeners") or listeners
    return changed
