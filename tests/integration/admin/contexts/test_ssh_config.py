"""~/.ssh/config as `ssh -G` resolves it, and machines without a working ssh."""

import os
import subprocess
import sys

import pytest

from logctl.admin.contexts.ssh_config import SshDestination, SshHost, ssh_host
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


@pytest.fixture
def config(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    (tmp_path / ".ssh").mkdir()
    return tmp_path / ".ssh/config"


def test_without_a_configuration_no_ssh_is_needed(config, monkeypatch):
    monkeypatch.setenv("PATH", "")
    assert ssh_host(SshDestination("a", "ann")) == SshHost("a", 22, "ann")


def test_a_configuration_is_not_ignored_where_ssh_is_missing(config, monkeypatch):
    monkeypatch.setenv("PATH", "")
    config.write_text("ProxyJump bastion")
    with pytest.raises(UsageError, match="ssh is not installed"):
        ssh_host(SshDestination("a"))


def test_a_configuration_that_ssh_rejects_is_refused_with_its_message(config):
    config.write_text("UnknownToSsh yes")
    with pytest.raises(UsageError, match=r"(?i)line 1: .*UnknownToSsh"):
        ssh_host(SshDestination("a"))
