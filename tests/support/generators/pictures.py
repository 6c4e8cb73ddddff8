"""Screens of the dashboard: from a released recording for tests, and from the running demo for the manual.

PYTHONPATH=tests python tests/support/generators/pictures.py    # writes docs/pictures; takes two minutes
"""

import re
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from support.dashboard import Dashboard

from logctl.admin.contexts.target import ClusterTarget, resolve_connection
from logctl.sandbox.demo.cluster import demo_cluster
from logctl.tui.app import DashboardApp
from logctl.tui.data.cluster import ShownCluster
from logctl.tui.data.collect import Collector
from logctl.tui.recordings.player import RecordingPlayer
from logctl.tui.recordings.recording import load
from logctl.tui.recordings.replay import ReplayApp

TESTS = Path(__file__).parents[2]
RECORDING = TESTS / "unit" / "tui" / "demo.rec"
PICTURES = TESTS.parent / "docs" / "pictures"
_GRAPH_FILLS_S = 60
_FONT = re.compile(r"@font-face \{.*?\}\s*", re.DOTALL)
"""Fonts of another site; the reader's own will do."""


@contextmanager
def _running(app: DashboardApp, size: tuple[int, int]) -> Iterator[Dashboard]:
    dash = Dashboard(app, size)
    dash.start()
    try:
        yield dash
    finally:
        dash.stop()


@contextmanager
def replayed(view: str, about: str = "", size: tuple[int, int] = (120, 30), theme: str = "") -> Iterator[Dashboard]:
    """The recording at its end, paused."""
    app = ReplayApp(RecordingPlayer(load(RECORDING)), (view, about))
    if theme:
        app.theme = theme
    with _running(app, size) as dash:
        dash.press("$")
        yield dash


def _save(dash: Dashboard, name: str, complete: str) -> None:
    dash.wait_for(complete)
    picture = _FONT.sub("", dash.picture()).replace("<svg ", '<svg xml:space="preserve" ', 1)
    (PICTURES / f"{name}.svg").write_text(picture, encoding="utf-8")


def main() -> None:
    with demo_cluster() as demo:
        demo.add_features()
        demo.wait_for_features()
        target = ClusterTarget(demo.addresses)
        cluster = ShownCluster(target, resolve_connection(target), name="demo")
        app = DashboardApp(cluster, lambda deliver: Collector(cluster.connect, deliver))
        app.title, app.theme = "logctl dash --demo", "textual-dark"
        with _running(app, (120, 32)) as dash:
            demo.stage("group")
            time.sleep(_GRAPH_FILLS_S)
            demo.stage("broker")
            dash.wait_for("is down")
            dash.wait_for("is stalled")
            _save(dash, "overview", "2 problems")  # the mirror has a finding until it reconnects
            dash.press("g", "j", "enter")
            _save(dash, "record", "headers  ")
            dash.press("3")
            dash.wait_for("Stalled: ")
            dash.press("R")
            _save(dash, "reset", "lag ")


if __name__ == "__main__":
    main()
