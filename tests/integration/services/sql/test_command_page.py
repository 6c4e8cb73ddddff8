"""The `sh` blocks of docs/guides/sql.md run in an empty folder, and each prints the `text` block behind it."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from support.waiting import wait_until

pytestmark = pytest.mark.timeout(300)

PAGE = (Path(__file__).parents[4] / "docs/guides/sql.md").read_text(encoding="utf-8")
BLOCKS = re.findall(r"(?ms)^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```)?", PAGE)
OF_THE_SERVICE = re.compile(r"FROM (totals|per_minute)|query list")
"""Blocks that show the work of the service, which takes a moment."""


def test_the_page_prints_what_it_shows(tmp_path):
    assert len(BLOCKS) == PAGE.count("```sh")
    environment = {name: value for name, value in os.environ.items() if not name.startswith("LOGCTL_")}
    environment |= {f"XDG_{kind}_HOME": str(tmp_path / kind.lower()) for kind in ("DATA", "STATE", "CONFIG")}
    environment["PATH"] = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"

    def run(script: str) -> str:
        command = ["bash", "-ec", script.replace("logctl up ", "logctl up --port 0 ")]
        done = subprocess.run(command, cwd=tmp_path, env=environment, input="", capture_output=True, text=True)
        print(script, done.stdout, done.stderr)
        assert done.returncode == 0
        return done.stdout

    try:
        for script, shown in BLOCKS:
            if shown and OF_THE_SERVICE.search(script):
                wait_until(lambda script=script, shown=shown: run(script) == shown, shown, 60)
            else:
                assert shown in ("", run(script))
    finally:
        subprocess.run([sys.executable, "-m", "logctl", "down"], env=environment, check=False)
