"""The modes of docs/reference/files.md hold under any umask."""

from __future__ import annotations

import os
import stat
import subprocess
import sys
from pathlib import Path

import pytest

from logctl.common.system.folders import user_folders


@pytest.mark.parametrize("umask", [0o000, 0o077])
def test_only_the_owner_can_use_what_the_commands_create(tmp_path: Path, umask: int) -> None:
    def logctl(*words: str) -> None:
        command, environment = [sys.executable, "-m", "logctl", *words], os.environ | user_folders(tmp_path)
        done = subprocess.run(command, input="secret\n", capture_output=True, text=True, env=environment, umask=umask)
        assert done.returncode == 0, done.stderr

    try:
        options = "--secure", "--with", "registry", "--tier", str(tmp_path / "store")
        logctl("up", "--detach", "--port", "0", *options)
        logctl("topic", "create", "orders")
        logctl("record", "produce", "orders")
        running = modes_in(tmp_path)
    finally:
        logctl("down")
    modes = running | modes_in(tmp_path)
    assert {"journal.jsonl", "contexts.yaml", "orders-0", "store", "services"} <= {path.name for path in modes}
    open_modes = {path.name: mode for path, mode in modes.items() if mode not in ("drwx------", "-rw-------")}
    assert open_modes == ({} if umask else {"ca.pem": "-rw-r--r--"})


def modes_in(folder: Path) -> dict[Path, str]:
    paths = (path for path in folder.rglob("*") if not path.is_symlink() and path.suffix not in (".tmp", ".partial"))
    return {path: stat.filemode(path.stat().st_mode) for path in paths}
