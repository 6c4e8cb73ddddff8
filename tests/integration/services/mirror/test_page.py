"""The `sh` blocks of docs/mirror.md run in an empty folder. Each prints the lines of the `text` block that follows."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from support.command_runner import run_command
from support.ports import free_port

DOCS = Path(__file__).parents[4] / "docs"
PAGE = (DOCS / "mirror.md").read_text(encoding="utf-8")
BLOCKS = re.findall(r"(?ms)^```(sh|text|yaml)\n(.*?)^```", PAGE)


def run_block(script: str, folder: Path) -> list[str]:
    """The lines of both outputs, with single spaces."""
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    done = subprocess.run(
        ["bash", "-eo", "pipefail", "-c", script], cwd=folder, env=os.environ | {"PATH": path}, timeout=300,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
    )  # fmt: skip
    print(script, done.stdout, sep="\n")
    assert done.returncode == 0
    return [" ".join(line.split()) for line in done.stdout.splitlines()]


@pytest.mark.timeout(600)
def test_the_migration_prints_what_the_page_shows(tmp_path):
    ports, printed = {"19092": str(free_port()), "29092": str(free_port())}, []
    try:
        for language, block in BLOCKS:
            if language == "sh":
                printed = run_block(re.sub(r"[12]9092", lambda port: ports[port[0]], block), tmp_path)
            for line in filter(None, block.splitlines()) if language == "text" else ():
                pattern = ".*".join(map(re.escape, " ".join(line.split()).split("...")))
                assert any(re.fullmatch(pattern, candidate) for candidate in printed), line
    finally:
        run_command("service", "stop", "mirror", "--force")
        for folder in ("old", "new"):
            run_command("down", "--data", str(tmp_path / folder))
