"""The tour of README.md works line by line in an empty folder."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from support.ports import free_ports_in_a_row

README = Path(__file__).parents[3] / "README.md"


@pytest.fixture
def environment(tmp_path: Path) -> dict[str, str]:
    """A new user, with `logctl` on the PATH."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith(("LOGCTL_", "XDG_", "PYTEST_"))}
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    return {**kept, "HOME": str(tmp_path / "home"), "PATH": path}


@pytest.mark.smoke
def test_the_tour_works(tmp_path: Path, environment: dict[str, str]) -> None:
    tour = README.read_text(encoding="utf-8").partition("\n## Tour\n")[2].partition("\n## ")[0]
    script = "".join(re.findall(r"```sh\n(.*?)```", tour, re.DOTALL))
    assert script.count("logctl up") == script.count("logctl down") == 2
    script = script.replace("logctl up --detach", "logctl up --detach --port 0")
    script = script.replace("19092", str(free_ports_in_a_row(3)))
    folder = tmp_path / "empty"
    folder.mkdir()
    done = subprocess.run(
        ["bash", "-euxo", "pipefail", "-c", script],
        cwd=folder, env=environment, capture_output=True, text=True, timeout=160, check=False,
    )  # fmt: skip
    subprocess.run(["logctl", "down"], env=environment, check=False, capture_output=True)
    subprocess.run(["logctl", "down", "--data", "three"], cwd=folder, env=environment, check=False, capture_output=True)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "2 apples" in done.stdout
