"""Starting the dashboard: the first read runs, and its rows are drawn, while Textual is imported."""

from __future__ import annotations

import gc
import os
import signal
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Final, Protocol

from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.common.allocation import use_one_arena
from logctl.common.collector import CycleCollector
from logctl.common.system.signals import TERMINATION_SIGNALS, end_by_signal
from logctl.tui.control.actions import Action, Dashboard
from logctl.tui.data.cluster import ShownCluster
from logctl.tui.data.collect import Collector, Reading
from logctl.tui.data.store import ReadingStore
from logctl.tui.recordings.recorder import ReadingRecorder
from logctl.tui.recordings.recording import load
from logctl.tui.terminal.first_frame import FirstFrame
from logctl.tui.view import view_class
from logctl.tui.widgets.header import cluster_label

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.control.jobs import Job

_INCIDENT_KEYS: Final = "!@#"
_OBJECTS_PER_COLLECTION: Final = 60_000
"""More than the metadata of 10,000 partitions, which is freed without a collection."""
_CYCLES_CHECK_S: Final = 60.0
"""With that threshold, Python hardly ever collects old objects. Such a collection holds up the screen for a moment."""
_FRAMES_PER_S: Final = "500"
"""Textual paints a change at its next frame; at its 60 a second, a key waits up to 17 ms for nothing."""
_SWITCH_S: Final = 0.0005
"""So long a thread that reads may keep the interpreter from the screen; with Python's 5 ms keys are late."""


class ClusterStart(Protocol):
    """A cluster that is being started while the first screen is shown already."""

    sentence: str
    """What is being done."""
    on_progress: Callable[[str], object]

    @property
    def is_ready(self) -> bool:
        """Whether `wait` returns at once."""

    @property
    def incidents(self) -> Mapping[str, str]:
        """The incidents that can be staged, by name, with their labels."""

    @property
    def notices(self) -> Mapping[str, str]:
        """Why views are empty, by their names. The mapping changes while the cluster runs."""

    def stage(self, name: str) -> None:
        """Start an incident; returns at once."""

    def add_features(self, view: str) -> None:
        """Start what the view shows, unless that runs already; returns at once."""

    def wait(self) -> None:
        """Until it answers. Raises LogctlError when it does not start."""


def run(
    target: ClusterTarget,
    connection_settings: ConnectionSettings,
    view: str,
    argument: str,
    *,
    read_only: bool = False,
    label: str = "",
    record: Path | None = None,
    start: ClusterStart | None = None,
) -> list[str]:
    """Show the cluster until the operator quits, and return sentences about interrupted changes and the recording.

    `label`: what the cluster is called there, by default its context or address. Nothing is read before the `start` is
    over. Raises UsageError for a view that does not exist, and for a file that does.
    """
    view_class(view)
    cluster = ShownCluster(target, connection_settings, read_only=read_only, name=label)
    recorder = ReadingRecorder(record, cluster.label) if record is not None else None
    try:
        interruptions = _show(cluster, view, argument, recorder, start)
    finally:
        if recorder is not None:
            recorder.close()
    return [*interruptions, *([recorder.summary] if recorder is not None else [])]


def _show(
    cluster: ShownCluster, view: str, argument: str, recorder: ReadingRecorder | None, start: ClusterStart | None
) -> list[str]:
    """Run the dashboard, and return a sentence for each interrupted change. Nothing is left of a demo's changes."""

    @contextmanager
    def connect() -> Iterator[Session]:
        if start is not None:
            start.wait()
        with cluster.connect() as session:
            yield session

    store = ReadingStore()
    if start is not None:
        store.notices, store.waiting_text = start.notices, lambda: _waiting_text(start)
    first = view_class(view)(store, argument)
    header = cluster_label(cluster)._replace(waiting_text="connecting" if start is None else "starting")
    with FirstFrame(header, first) as frame:
        frame.begin()
        relay = _Relay(store, frame, recorder)
        use_one_arena()
        collector = Collector(connect, relay.deliver)
        collector.watch(first.sources())

        os.environ.setdefault("TEXTUAL_FPS", _FRAMES_PER_S)
        from logctl.tui.app import DashboardApp
        from logctl.tui.terminal.driver import SameScreenDriver

        def collector_of(deliver: Callable[[Reading], None]) -> Collector:
            relay.application = deliver
            return collector

        app = DashboardApp(cluster, collector_of, store, (view, argument), driver_class=SameScreenDriver)
        if recorder is not None:
            app.sub_title = "recording"
            recorder.on_failure = lambda sentence: app.call_later(app.recording_failed, sentence)
        if start is not None:
            app.waits_for, app.view_entered = header.waiting_text, start.add_features
            app.mode_title, app.mode_actions = "Demo", _incident_actions(start)
            start.on_progress = lambda sentence: app.is_running and app.call_later(app.refresh_soon)
        frame.end()
        # What is loaded is no garbage: to look through it takes longer than to paint the screen.
        gc.freeze()
        gc.set_threshold(_OBJECTS_PER_COLLECTION)
        sys.setswitchinterval(_SWITCH_S)
        try:
            with _stopping(app.jobs):
                app.run_to_end()
        finally:
            frame.is_left = SameScreenDriver.has_left
    return list(app.jobs.interruptions()) if start is None else []


def _waiting_text(start: ClusterStart) -> str:
    return "reading…" if start.is_ready else f"The demo is {start.sentence}…"


def _incident_actions(start: ClusterStart) -> list[Action]:
    def action(key: str, name: str, label: str) -> Action:
        def stage(dashboard: Dashboard, items: object) -> None:
            start.stage(name)
            dashboard.say(f"demo incident '{label}' started; the Overview tab will show its effects")

        return Action(f"demo.{name}", label, stage, key)

    return [action(key, *incident) for key, incident in zip(_INCIDENT_KEYS, start.incidents.items(), strict=False)]


@contextmanager
def _stopping(jobs: list[Job]) -> Iterator[None]:
    """Stop the running jobs when the block ends, and before SIGTERM or SIGHUP ends the process."""

    def terminate(number: int, frame: object) -> None:
        signal.signal(number, signal.SIG_IGN)
        for job in jobs:
            job.stop()
        end_by_signal(number)

    for number in TERMINATION_SIGNALS:
        if signal.getsignal(number) is signal.SIG_DFL:
            signal.signal(number, terminate)
    try:
        yield
    finally:
        for job in jobs:
            job.stop()


class _Relay:
    """Passes readings to the recorder, and to the first frame until the application is there. Frees old readings."""

    def __init__(self, store: ReadingStore, frame: FirstFrame, recorder: ReadingRecorder | None) -> None:
        self.application: Callable[[Reading], None] | None = None
        self._store = store
        self._frame = frame
        self._recorder = recorder
        self._cycles, self._next_check_s = CycleCollector(), time.monotonic() + _CYCLES_CHECK_S

    def deliver(self, reading: Reading) -> None:
        """Called by worker threads."""
        if self._recorder is not None:
            self._recorder.put(reading)
        if self.application is not None:
            self.application(reading)
        else:
            self._store.put(reading)
            self._frame.draw()
        if time.monotonic() >= self._next_check_s:
            self._next_check_s = time.monotonic() + _CYCLES_CHECK_S
            self._cycles.collect_if_grown()


def replay(path: Path, view: str, argument: str) -> None:
    """Show a recording until the operator quits. Raises UsageError for a file that is none."""
    from logctl.tui.recordings.player import RecordingPlayer

    view_class(view)
    recording = load(path)

    from logctl.tui.recordings.replay import ReplayApp
    from logctl.tui.terminal.driver import TerminalDriver

    app = ReplayApp(RecordingPlayer(recording), (view, argument))
    app.driver_class = TerminalDriver
    app.run_to_end()
