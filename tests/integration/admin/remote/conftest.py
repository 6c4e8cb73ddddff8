"""One sshd for all tests of a file, and an empty inventory for each test."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.ssh_server import SshServer
from support.clusters.ssh_site import SshSite


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SshServer]:
    server = SshServer(tmp_path_factory.mktemp("sshd"))
    server.trust()
    yield server
    server.stop()


@pytest.fixture
def site(server: SshServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[SshSite]:
    monkeypatch.setenv("HOME", str(tmp_path))
    site = SshSite([server], tmp_path)
    yield site
    site.kill()
