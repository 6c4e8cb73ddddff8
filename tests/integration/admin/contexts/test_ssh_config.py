"""The lines of ~/.ssh/config that only OpenSSH can follow."""

import os
import subprocess
import sys

import pytest

from logctl.admin.contexts.ssh_config import SshDestination, ssh_host
from logctl.common.errors import UsageError

LOOKUP = "from logctl.admin.contexts.ssh_config import *; print(ssh_host(SshDestination('a')).port, input())"


@pytest.mark.parametrize(
    ("criteria", "port"),
    [('host * exec "cat"', 7), ('exec "test %h = b"', 22), ('!exec "false" host a', 7), ('exec "true" host b', 22)],
)
def test_a_condition_decides_without_reading_the_input(tmp_path, criteria, port):
    (tmp_path / ".ssh").mkdir()
    (tmp_path / ".ssh/config").write_text(f"Match {criteria}\n  Port 7\n")
    environment = {**os.environ, "HOME": str(tmp_path), "SHELL": "/bin/sh"}
    printed = subprocess.check_output([sys.executable, "-c", LOOKUP], input="records", text=True, env=environment)
    assert printed == f"{port} records\n"


@pytest.mark.parametrize("line", ["Include other", "Match host * exec true", "Match Host a", "Match final all"])
def test_without_ssh_a_line_is_refused_rather_than_misread(tmp_path, monkeypatch, line):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("PATH", "")
    (tmp_path / ".ssh").mkdir()
    (tmp_path / ".ssh/config").write_text(f"{line}\n  Port 7\n")
    with pytest.raises(UsageError, match="only OpenSSH"):
        ssh_host(SshDestination("a"))
