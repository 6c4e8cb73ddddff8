"""`logctl dash observe` records a cluster, and the dashboard shows the recording."""

from __future__ import annotations

import signal
import subprocess
import sys
from pathlib import Path

import pytest
from support.clusters.node import running_node
from support.dashboard import Dashboard
from support.waiting import wait_until

from logctl.tui.recordings.observe import main_sources
from logctl.tui.recordings.player import RecordingPlayer
from logctl.tui.recordings.recording import load
from logctl.tui.recordings.replay import ReplayApp

PROGRAM = """
import sys
from logctl.__main__ import main
code = main()
sys.exit(code or ("textual" in sys.modules and 99))
"""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as running:
        yield running


def observe(*arguments: str) -> subprocess.Popen[str]:
    command = [sys.executable, "-c", PROGRAM, "observe", *arguments]
    return subprocess.Popen(command, stderr=subprocess.PIPE, text=True)


def test_a_cluster_is_recorded_until_ctrl_c(node, tmp_path: Path):
    path = tmp_path / "recording"
    process = observe("--record", str(path), "--every", "1s", "-b", node.address)
    assert process.stderr is not None
    assert "healthy, 1 broker" in process.stderr.readline()
    wanted = {source.name for source in main_sources()}
    wait_until(lambda: path.stat().st_size > 1000 and load(path).readings.keys() >= wanted, "a reading of each source")
    process.send_signal(signal.SIGINT)
    _, said = process.communicate(timeout=30)
    assert process.returncode == 0, said
    assert f"`logctl dash --replay {path}`" in said
    recording = load(path)
    assert not recording.damage
    dash = Dashboard(ReplayApp(RecordingPlayer(recording)), (80, 24))
    dash.start()
    try:
        dash.press("$")
        dash.wait_for("The health checks passed")
    finally:
        dash.stop()


def test_it_ends_by_itself_and_replaces_nothing(node, tmp_path: Path):
    path = tmp_path / "recording"
    process = observe("--record", str(path), "--for", "2s", "-b", node.address)
    process.communicate(timeout=60)
    assert process.returncode == 0
    before = path.read_bytes()
    process = observe("--record", str(path), "-b", node.address)
    _, said = process.communicate(timeout=60)
    assert (process.returncode, path.read_bytes()) == (2, before)
    assert "already exists" in said


def test_without_a_cluster_it_fails_with_the_reason(tmp_path: Path):
    process = observe("--record", str(tmp_path / "recording"), "--for", "1ms", "-b", "127.0.0.1:1")
    _, said = process.communicate(timeout=60)
    assert process.returncode == 7
    assert "no answer: " in said


@pytest.mark.parametrize("variable", ["LOGCTL_BOOTSTRAP_SERVER", "LOGCTL_CONTEXT"])
def test_the_environment_names_the_cluster(variable, tmp_path: Path, monkeypatch):
    monkeypatch.setenv(variable, "no:such")
    process = observe("--record", str(tmp_path / "recording"), "--for", "1")
    assert "no:such" in process.communicate(timeout=30)[1]
    assert process.returncode == 2
