"""Helpers of the files test_apache.py in unit/local/apache and integration/local/apache and interop/local/apache."""

from __future__ import annotations

import os
import stat
from pathlib import Path

import pytest


def script(path: Path, text: str) -> Path:
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(path.stat().st_mode | stat.S_IXUSR)
    return path


@pytest.fixture
def tools(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A PATH with nothing on it but what the test puts there, and a data folder of its own."""
    folder = tmp_path / "bin"
    folder.mkdir()
    monkeypatch.setenv("PATH", str(folder))
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "share"))
    monkeypatch.delenv("JAVA_HOME", raising=False)
    return folder


# Fetching -------------------------------------------------------------------------------------------------------------


def maven(tools: Path, work: str) -> None:
    """A stand-in for Maven that knows where the jars are wanted."""
    script(
        tools / "mvn",
        f'PATH={os.defpath}; for flag; do case "$flag" in -DoutputDirectory=*) out=${{flag#*=}};; esac; done; {work}',
    )
