"""Apache's Connect worker on a logctl node, with the file connectors and tests/interop/services/connect/java."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, Final, NamedTuple

from support.clients.shop import Jvm
from support.clusters.node import running_node
from support.clusters.stream_libraries import connect_jars
from support.command_runner import CommandResult, run_command
from support.java import compile_java
from support.ports import free_port
from support.waiting import wait_until

from logctl.client.deadline import Deadline
from logctl.common.errors import Unreachable
from logctl.security.http_json import JsonService

PATIENCE_S: Final = 180
_SOURCE: Final = Path(__file__).parents[2] / "interop" / "services" / "connect" / "java" / "VaultSource.java"


class Worker(NamedTuple):
    url: str
    bootstrap: str

    def logctl(self, *words: object, stdin: bytes = b"") -> CommandResult:
        """A command with the flags for the worker and its cluster."""
        flags = "--connect", self.url, "-b", self.bootstrap, "--timeout", f"{PATIENCE_S}s"
        return run_command(*map(str, words), *flags, stdin=stdin)

    def get(self, path: str) -> Any:
        """The worker's own answer, with secrets in clear; None for an error."""
        with closing(JsonService("the worker", [self.url])) as service:
            try:
                response = service.call("GET", path, Deadline(PATIENCE_S))
            except Unreachable:
                return None
        return response.document if response.ok else None


@contextmanager
def running_worker(folder: Path) -> Iterator[Worker]:
    jars, port = connect_jars(), free_port()
    manifest = folder / "manifest" / "META-INF" / "services" / "org.apache.kafka.connect.source.SourceConnector"
    manifest.parent.mkdir(parents=True)
    manifest.write_text("VaultSource\n")
    classpath = [*jars, compile_java([_SOURCE], jars), folder / "manifest"]
    with running_node(folder / "node", {"group.initial.rebalance.delay.ms": "0"}) as node:
        settings = {
            "bootstrap.servers": node.address,
            "group.id": "connect",
            "listeners": f"http://127.0.0.1:{port}",
            "plugin.discovery": "service_load",
            "offset.flush.interval.ms": "200",
            "session.timeout.ms": "60000",
            **{f"{part}.converter": "org.apache.kafka.connect.storage.StringConverter" for part in ("key", "value")},
            **{f"{kind}.storage.partitions": "1" for kind in ("offset", "status")},
            **{f"{kind}.storage.topic": f"connect-{kind}" for kind in ("config", "offset", "status")},
            **{f"{kind}.storage.replication.factor": "1" for kind in ("config", "offset", "status")},
        }
        path = folder / "worker.properties"
        path.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
        with Jvm(folder, "org.apache.kafka.connect.cli.ConnectDistributed", classpath, str(path)):
            worker = Worker(f"http://127.0.0.1:{port}", node.address)
            wait_until(lambda: worker.get("/health"), "the Connect worker", PATIENCE_S)
            yield worker
