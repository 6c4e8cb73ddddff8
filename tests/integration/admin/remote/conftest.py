"""One sshd for all tests of a file."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from support.clusters.ssh_server import SshServer


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SshServer]:
    server = SshServer(tmp_path_factory.mktemp("sshd"))
    server.trust()
    yield server
    server.stop()
