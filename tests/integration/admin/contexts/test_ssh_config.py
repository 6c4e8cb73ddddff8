"""`Match` and `Include` in ~/.ssh/config, with and without a working ssh."""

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
@pytest.mark.parametrize("rejected", ["", "UnknownToSsh yes"])
def test_a_condition_decides_without_reading_the_input(tmp_path, rejected, criteria, port):
    (tmp_path / ".ssh").mkdir()
    (tmp_path / ".ssh/config").write_text(f"{rejected}\nMatch {criteria}\n  Port 7\n")
    environment = {**os.environ, "HOME": str(tmp_path), "SHELL": "/bin/sh"}
    printed = subprocess.check_output([sys.executable, "-c", LOOKUP], input="records", text=True, env=environment)
    assert printed == f"{port} records\n"


@pytest.fixture
def config_without_ssh(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("PATH", "")
    (tmp_path / ".ssh").mkdir()
    (tmp_path / ".ssh/a b").write_text("Host a\nPort 7")
    (tmp_path / ".ssh/other").write_text("Host b\nPort 8")
    return tmp_path / ".ssh/config"


@pytest.mark.parametrize(
    ("text", "port"),
    [
        ('Include missing "a b"', 7),
        ("Include ~/.ssh/a*", 7),
        ("Host b\nInclude a*", 22),
        ("Include other\nPort 7", 7),
        ("Include config\nPort 7", 7),
        ("Match Host b\nPort 7", 22),
        ("Match final all\nPort 7", 7),
        ('HostName c\nMatch exec "false || test %h = c" # comment\nInclude a*', 7),
    ],
)
def test_without_ssh_includes_and_conditions_apply(config_without_ssh, text, port):
    config_without_ssh.write_text(text)
    assert ssh_host(SshDestination("a")).port == port


@pytest.mark.parametrize(
    ("criteria", "ignored"), [("tagged a", "Match tagged"), ("host a !localnetwork 10.0.0.0/8", "Match localnetwork")]
)
def test_without_ssh_a_section_with_a_newer_criterion_is_skipped_and_named(config_without_ssh, criteria, ignored):
    config_without_ssh.write_text(f"Match {criteria}\nPort 6\nInclude a*\nHost a\nPort 9")
    host = ssh_host(SshDestination("a"))
    assert (host.port, host.options.ignored) == (9, (ignored,))


def test_without_ssh_a_criterion_without_a_value_is_refused(config_without_ssh):
    config_without_ssh.write_text("Match exec\nPort 7")
    with pytest.raises(UsageError, match="lacks a value"):
        ssh_host(SshDestination("a"))
