"""The cluster of `logctl dash --demo`: it works for real, and leaves nothing behind."""

from __future__ import annotations

import os
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from support.dashboard import dashboard
from support.waiting import wait_until

from logctl.cli.local.demo import demo_cluster
from logctl.errors import OperationFailed

pytestmark = pytest.mark.integration

PROGRAM = """
import sys
from logctl.cli.local.demo import demo_cluster
with demo_cluster() as cluster:
    cluster.wait()
    print(cluster.folder, flush=True)
    sys.stdin.read()
"""


@pytest.mark.smoke
def test_the_overview_shows_the_activity_of_the_demo():
    before = dict(os.environ)
    with demo_cluster() as cluster:
        cluster.wait()
        assert os.environ["XDG_STATE_HOME"].startswith(str(cluster.folder))
        with dashboard(cluster.addresses, "overview") as dash:
            dash.wait_for("3 brokers")
            dash.wait_for("create topic orders")
            dash.wait_for("reports")
            dash.wait_for("billing")
    assert not cluster.folder.exists()
    assert dict(os.environ) == before


@pytest.mark.parametrize("end", ["kill", "close"])
def test_nothing_is_left_behind(end, tmp_path: Path):
    process = subprocess.Popen(
        [sys.executable, "-c", PROGRAM], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
        env={**os.environ, "TMPDIR": str(tmp_path)},
    )  # fmt: skip
    assert process.stdout is not None
    folder = Path(process.stdout.readline().strip())
    assert folder.parent == tmp_path
    assert folder.exists()
    if end == "kill":
        process.kill()
    process.communicate(timeout=60)
    wait_until(lambda: not folder.exists(), "the folder to be removed")


def test_a_demo_that_does_not_start_reports_the_reason(monkeypatch):
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        port = taken.getsockname()[1]
        monkeypatch.setattr("logctl.engine.network.port_owner.free_port", lambda wanted: port)
        with demo_cluster() as cluster, pytest.raises(OperationFailed, match=f"the demo did not start: .*{port}"):
            cluster.wait()
