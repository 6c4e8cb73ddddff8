"""Helpers of the files test_tls.py in unit/client and interop/client."""

from __future__ import annotations

import socket
import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.fakes.scripted import ScriptedBroker
from support.generators.certificates import Authority, Identity

from logctl.admin.contexts.properties import Given, assemble
from logctl.client.connection.client import Client
from logctl.client.connection.link import Address
from logctl.client.deadline import Deadline
from logctl.common.errors import LogctlError, UsageError
from logctl.wire.messages.metadata import (
    MetadataRequest,
    MetadataResponse,
    MetadataResponseTopic,
)


@pytest.fixture(scope="module")
def authority(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("certificates"))


@pytest.fixture(scope="module")
def broker_identity(authority: Authority) -> Identity:
    return authority.issue("localhost")


def refuse_prompt(purpose: str) -> str:
    raise UsageError(f"{purpose}: there is no terminal")


def meet(port: int, timeout_s: float = 10.0, host: str = "localhost", **properties: object) -> MetadataResponse:
    """Ask a listener for metadata; a property's name is given with `_` for its dots."""
    named = {"security.protocol": "SSL"} | {name.replace("_", "."): str(value) for name, value in properties.items()}
    known = assemble([Given(name, value, "test") for name, value in named.items()], refuse_prompt)
    deadline = Deadline(timeout_s)
    with Client([Address(host, port)], "test", known.access()) as client:
        return client.ask(client.entrance(deadline), MetadataRequest(topics=[]), deadline)


def refused(port: int, timeout_s: float = 10.0, host: str = "localhost", **properties: object) -> LogctlError:
    with pytest.raises(LogctlError) as caught:
        meet(port, timeout_s, host, **properties)
    return caught.value


class TlsBroker(ScriptedBroker):
    """A scripted broker behind TLS; with `trusted` it asks for a client certificate."""

    def __init__(self, identity: Identity, trusted: Path | None = None) -> None:
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._tls.load_cert_chain(identity.pem)
        if trusted is not None:
            self._tls.verify_mode = ssl.CERT_REQUIRED
            self._tls.load_verify_locations(trusted)
        super().__init__()
        self.answer("Metadata", echo)

    def _serve(self, connection: socket.socket) -> None:
        try:
            secured = self._tls.wrap_socket(connection, server_side=True)
        except OSError:
            connection.close()
            return
        super()._serve(secured)


def echo(request: MetadataRequest, version: int) -> MetadataResponse:
    topics = [MetadataResponseTopic(name=topic.name) for topic in request.topics or ()]
    return MetadataResponse(cluster_id="scripted", topics=topics)


@contextmanager
def listening(identity: Identity, trusted: Path | None = None) -> Iterator[int]:
    with TlsBroker(identity, trusted) as broker:
        yield broker.port
