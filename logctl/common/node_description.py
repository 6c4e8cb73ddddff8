"""The file in which a running node describes itself, in its log directory. `local/local_nodes.py` reads the file."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Final

from logctl.common.reserve_file import write_with_reserve

DESCRIPTION: Final = ".logctl-node.json"


@dataclass(frozen=True, slots=True)
class LocalNode:
    """The description of a node. `state`: starting, running or stopping; `stopped` and `died` follow from the lock.
    `addresses`: its listeners for clients, as host:port. `diary`: its log file, if any. `engine`: "logctl" for the
    bundled one, or "apache". `metrics_address`: host:port of its metrics endpoint, if it has one."""

    node_id: int
    cluster_id: str
    log_dir: str
    state: str
    pid: int | None = None
    addresses: list[str] = field(default_factory=list)
    roles: list[str] = field(default_factory=list)
    log_dirs: list[str] = field(default_factory=list)
    started_ms: int = 0
    diary: str | None = None
    engine: str = "logctl"
    metrics_address: str | None = None

    @property
    def metrics_url(self) -> str | None:
        return self.metrics_address and f"http://{self.metrics_address}/metrics"

    @property
    def is_running(self) -> bool:
        return self.pid is not None


def publish(node: LocalNode) -> None:
    """Write a node's description. The node does this itself, while it holds the lock."""
    write_with_reserve(Path(node.log_dir) / DESCRIPTION, json.dumps(asdict(node)))


def withdraw(node: LocalNode) -> None:
    """Remove a node's description, at an orderly stop."""
    (Path(node.log_dir) / DESCRIPTION).unlink(missing_ok=True)
