"""A running dashboard, and its screens from a released recording."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from support.dashboard import Dashboard

from logctl.tui.app import DashboardApp
from logctl.tui.recordings.player import RecordingPlayer
from logctl.tui.recordings.recording import load
from logctl.tui.recordings.replay import ReplayApp

RECORDING = Path(__file__).parents[1] / "unit/tui/demo.rec"


@contextmanager
def running(app: DashboardApp, size: tuple[int, int]) -> Iterator[Dashboard]:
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
    with running(app, size) as dash:
        dash.press("$")
        yield dash
