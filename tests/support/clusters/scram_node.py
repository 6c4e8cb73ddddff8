"""A node with an open listener for administration, and a second listener on which SCRAM passwords can be tried."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from support.clusters.engine_matrix import OUR_SETTINGS
from support.clusters.node import running_node
from support.command_runner import CommandResult, run_command
from support.ports import free_port


class ScramNode(NamedTuple):
    address: str
    login_address: str
    folder: Path

    def logctl(self, *words: str, **variables: str) -> CommandResult:
        return run_command(*words, env={"HOME": str(self.folder), "LOGCTL_BOOTSTRAP_SERVER": self.address, **variables})

    def admits(self, user: str, password: str, mechanism: str) -> bool:
        login = "security.protocol=SASL_PLAINTEXT", f"sasl.mechanism={mechanism}", f"sasl.username={user}"
        flags = [word for pair in (*login, "sasl.password=env:PASSWORD") for word in ("-X", pair)]
        return self.logctl("topic", "list", "-b", self.login_address, *flags, PASSWORD=password).code == 0


@contextmanager
def scram_node(folder: Path, settings: Mapping[str, str]) -> Iterator[ScramNode]:
    port, login_address = free_port(), f"127.0.0.1:{free_port()}"
    listeners = f"PLAINTEXT://127.0.0.1:{port},SASL_PLAINTEXT://{login_address}"
    own = {
        "listeners": listeners,
        "advertised.listeners": listeners,
        "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512",
        "connection.failed.authentication.delay.ms": "0",
    }
    with running_node(folder, {**OUR_SETTINGS, **own, **settings}, port) as node:
        yield ScramNode(node.address, login_address, folder)
