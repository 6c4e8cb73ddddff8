"""The installed command on this system. Hosted CI runs this folder on Windows and macOS, without tests/conftest.py."""

import os
import socket
import subprocess
import sys

import pytest


@pytest.fixture
def logctl(tmp_path):
    homes = {f"XDG_{name}_HOME": str(tmp_path / name) for name in ("CONFIG", "STATE", "DATA")}

    def run(*words, stdin="", code=0):
        done = subprocess.run(
            [sys.executable, "-m", "logctl", *words],
            input=stdin,
            env=os.environ | homes,
            cwd=tmp_path,
            capture_output=True,
            encoding="utf-8",
            check=False,
        )
        assert done.returncode == code, done.stderr
        return done.stderr if code else done.stdout

    return run


def test_a_context_is_saved_and_its_address_is_dialled(logctl):
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{unused.getsockname()[1]}"
        logctl("context", "add", "prod", "-b", address, "--use")
        assert address in logctl("context", "list")
        assert address in logctl("topic", "list", "--timeout", "1s", code=7)


def test_the_bundled_playbooks_are_read(logctl):
    assert "rolling-restart" in logctl("playbook", "list")


if sys.platform == "win32":

    def test_a_node_is_refused(logctl):
        assert "WSL" in logctl("up", code=2)

else:

    def test_a_port_is_taken_by_a_listener_on_all_interfaces(logctl):
        with socket.create_server(("", 0)) as other:
            assert "cannot listen" in logctl("up", "--port", str(other.getsockname()[1]), code=2)

    def test_a_node_keeps_records_over_a_restart(logctl):
        records = "Zürich\n" + "x" * 900_000 + "\n"  # large enough for sendfile
        try:
            logctl("up", "--detach", "--port", "0")
            logctl("topic", "create", "cities", "--partitions", "1")
            logctl("record", "produce", "cities", stdin=records)
            logctl("down")
            logctl("up", "--detach", "--port", "0")
            assert logctl("record", "consume", "cities", "--from", "beginning", "-n", "2") == records
        finally:
            logctl("down")
