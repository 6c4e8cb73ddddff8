"""Helpers of the files test_listeners.py in integration/engine and interop/engine."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

import pytest
from support.clusters.node import Node
from support.fakes.live_server import Client as Wire
from support.generators.certificates import Authority, Identity
from support.ports import free_port

from logctl.cli.main import main

PROTOCOLS = {
    "PLAINTEXT": "PLAINTEXT", "SSL": "SSL", "MUTUAL": "SSL", "SASL_PLAINTEXT": "SASL_PLAINTEXT", "SASL_SSL": "SASL_SSL",
}  # fmt: skip
MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")
PASSWORD = 'sec,ret="x" ﬁ'
"""SASLprep would make another password of it; Kafka takes passwords as they are."""
JAAS = "org.apache.kafka.common.security.plain.PlainLoginModule required user_ann={};"
QUOTED = '"' + PASSWORD.replace('"', '\\"') + '"'


class Listeners(NamedTuple):
    node: Node
    ports: Mapping[str, int]
    authority: Authority
    ann: Identity

    def kcat(self, listener: str, *arguments: str, text: bytes = b"", **properties: object) -> str:
        """What kcat prints; raises CalledProcessError."""
        given = {"security.protocol": PROTOCOLS[listener], "ssl.ca.location": self.authority.trust}
        given |= {name.replace("_", "."): value for name, value in properties.items()}
        options = [word for name, value in given.items() for word in ("-X", f"{name}={value}")]
        command = ["kcat", "-b", f"localhost:{self.ports[listener]}", *options, *arguments]
        done = subprocess.run(command, input=text, capture_output=True, timeout=20, check=True)
        return done.stdout.decode()

    @contextmanager
    def connected(self, listener: str) -> Iterator[Wire]:
        client = Wire(self.ports[listener], host="localhost")
        try:
            yield client
        finally:
            client.close()


@pytest.fixture(scope="module")
def listeners(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Listeners]:
    folder = tmp_path_factory.mktemp("listeners")
    authority = Authority(folder)
    ports = {name: free_port() for name in PROTOCOLS}
    settings = {
        "listeners": ",".join(f"{name}://localhost:{port}" for name, port in ports.items()),
        "listener.security.protocol.map": ",".join(map(":".join, PROTOCOLS.items())),
        "ssl.keystore.location": str(authority.issue("localhost").pem),
        "ssl.truststore.location": str(authority.trust),
        "listener.name.mutual.ssl.client.auth": "required",
        "ssl.principal.mapping.rules": "RULE:.*CN=(?!unmapped)([^,]*).*/$1/",
        "sasl.enabled.mechanisms": ",".join(MECHANISMS),
        "connection.failed.authentication.delay.ms": "20",
    }
    for name in ("sasl_plaintext", "sasl_ssl"):
        settings[f"listener.name.{name}.plain.sasl.jaas.config"] = JAAS.format(QUOTED)
    node = Node(folder / "node", ports["PLAINTEXT"], settings)
    node.start()
    add_ann(node.address, folder / "password")
    yield Listeners(node, ports, authority, authority.issue("ann"))
    node.stop()


def add_ann(bootstrap: str, path: Path) -> None:
    path.write_text(PASSWORD, encoding="utf-8")
    path.chmod(0o600)
    for verb, mechanism in (("create", "SCRAM-SHA-256"), ("alter", "SCRAM-SHA-512")):
        arguments = ["user", verb, "ann", "--mechanism", mechanism, "--password", f"file:{path}", "-b", bootstrap]
        assert main([*arguments, "--yes"]) == 0
