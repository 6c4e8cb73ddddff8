"""The current code opens the data of release 0.3; `writer_v0_3.py` lists it."""

import json
import shutil

import pytest
from released.since_v0_3 import *  # noqa: F403 - the tests, their fixtures and `pytestmark`
from released.since_v0_3 import SOURCE
from support.clusters.ssh_server import SshServer

from logctl.admin.contexts.inventory import inventory
from logctl.admin.remote.nodes import RemoteNodes


@pytest.fixture(scope="module")
def release():
    return "v0.3"


@pytest.fixture
def machine(tmp_path, monkeypatch):
    """Runs an sshd, which is the machine `kafka-1` of the context `prod`."""
    server = SshServer(tmp_path)
    try:
        server.trust()
        for name in (".ssh", "logctl"):
            (tmp_path / name).mkdir()
        shutil.copy(server.known_hosts, tmp_path / ".ssh")
        nodes = {"kafka-1": {"host": server.host, "port": server.port, "key": str(server.key)}}
        contexts = {"contexts": {"prod": {"bootstrap_servers": SOURCE, "nodes": nodes}}}
        (tmp_path / "logctl" / "contexts.yaml").write_text(json.dumps(contexts))
        for name in ("HOME", "XDG_CONFIG_HOME"):
            monkeypatch.setenv(name, str(tmp_path))
        monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
        yield server
    finally:
        server.stop()


def test_the_python_example_of_the_release_runs_a_remote_command(machine):
    machine.program("uptime", "echo up")
    _, hosts = inventory("prod")
    with RemoteNodes(hosts, ask=input) as nodes:
        output, done = nodes.run(["kafka-1"], ["uptime"])
    assert (type(output).__name__, output.host, output.text) == ("RemoteOutput", "kafka-1", "up\n")
    assert (type(done).__name__, done.code, done.stdout) == ("RemoteDone", 0, b"up\n")
