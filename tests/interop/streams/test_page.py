"""The `sh` blocks of docs/guides/streams.md run in an empty folder, and print the lines of its `text` blocks."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest
from support.clusters.apache import QUICK_FLAGS
from support.clusters.engines import started
from support.clusters.stream_libraries import streams_jars

pytestmark = pytest.mark.timeout(400)

PAGE = (Path(__file__).parents[3] / "docs/guides/streams.md").read_text(encoding="utf-8")


def blocks(language: str) -> str:
    return "".join(re.findall(rf"(?ms)^```{language}\n(.*?)^```", PAGE))


def test_the_word_count_prints_what_the_page_shows(engine, tmp_path):
    """The test's node, with default settings on a free port, stands in for `logctl up`."""
    streams_jars()  # Maven has the artifacts from here on
    folder, transcript = tmp_path / "empty", tmp_path / "transcript"
    folder.mkdir()
    with started(engine, tmp_path / "node") as node, transcript.open("wb") as output:
        script = blocks("sh").removeprefix("logctl up --detach\n").replace("127.0.0.1:9092", node.address)
        environment = {
            **os.environ,
            "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
            "LOGCTL_BOOTSTRAP_SERVER": node.address,
            "JAVA_TOOL_OPTIONS": " ".join(["-Xmx256m", *QUICK_FLAGS]),
        }
        files = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
        with subprocess.Popen(["bash", "-ec", script], cwd=folder, env=environment, process_group=0, **files) as shell:
            try:
                shell.wait(300)
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(shell.pid, signal.SIGKILL)
                print(transcript.read_text())
    assert shell.returncode == 0
    printed = [" ".join(line.split()) for line in transcript.read_text().splitlines()]
    for line in filter(None, blocks("text").splitlines()):
        pattern = ".*".join(map(re.escape, " ".join(line.split()).split("...")))
        assert any(re.fullmatch(pattern, candidate) for candidate in printed), line
    assert "deleted topic word-count-counts-changelog" in printed
