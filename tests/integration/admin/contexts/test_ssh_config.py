"""`Match exec` in ~/.ssh/config."""

import os
import subprocess
import sys

import pytest

LOOKUP = (
    "import sys; from logctl.admin.contexts.ssh_config import ssh_host; print(ssh_host('a').port, sys.stdin.read())"
)


@pytest.mark.parametrize(
    ("criteria", "port"),
    [('host * exec "cat"', 7), ('exec "test %h = b"', None), ('!exec "false" host a', 7), ('exec "true" host b', None)],
)
def test_a_condition_decides_without_reading_the_input(tmp_path, criteria, port):
    (tmp_path / ".ssh").mkdir()
    (tmp_path / ".ssh/config").write_text(f"Match {criteria}\n  Port 7\n")
    environment = {**os.environ, "HOME": str(tmp_path), "SHELL": "/bin/sh"}
    printed = subprocess.check_output([sys.executable, "-c", LOOKUP], input="records", text=True, env=environment)
    assert printed == f"{port} records\n"
