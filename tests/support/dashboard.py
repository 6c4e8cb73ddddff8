"""The dashboard without a terminal, driven as an operator drives it.

    with dashboard(node.address, "topics") as dash:
        dash.press("n")
        dash.type("orders")
        dash.press("enter")
        dash.wait_for("create topic orders")

The application runs in a thread of its own. `stall_ms` is the most CPU time that it spent at a stretch after its first
screen, during which no key was handled: time of the thread, so that other work on the machine does not count.
"""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from support.waiting import wait_until
from textual import events
from textual.widget import Widget

from logctl.admin.contexts.target import ClusterTarget, resolve_connection
from logctl.tui.app import DashboardApp
from logctl.tui.data.cluster import ShownCluster
from logctl.tui.data.collect import Collector

START_TIMEOUT_S = 30.0
WAIT_TIMEOUT_S = 30.0
_BEAT_S = 0.01


class Dashboard:
    """A running dashboard."""

    def __init__(self, app: DashboardApp, size: tuple[int, int]) -> None:
        self.app = app
        self.stall_ms = 0.0
        self._size = size
        self._ready = threading.Event()
        self._end: asyncio.Event | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._pilot: Any = None
        self._failure: BaseException | None = None
        self._thread = threading.Thread(target=self._run, name="dashboard", daemon=True)

    def start(self) -> None:
        self._thread.start()
        assert self._ready.wait(START_TIMEOUT_S), "the dashboard did not start"
        if self._failure is not None:
            raise self._failure

    def stop(self) -> None:
        """End it. Raises what it failed with."""
        assert self._loop is not None
        assert self._end is not None
        if self._thread.is_alive():
            self._loop.call_soon_threadsafe(self._end.set)
        self._thread.join(START_TIMEOUT_S)
        if self._failure is not None:
            raise self._failure

    def press(self, *keys: str) -> None:
        """Press keys by Textual's names: 'n', 'ctrl+d', 'enter'; returns when they were handled."""
        self._call(lambda: self._pilot.press(*keys))

    def type(self, text: str) -> None:
        """Type a text, character by character."""
        self.press(*({" ": "space"}.get(one, one) for one in text))

    def burst(self, *keys: str) -> None:
        """Press keys at once, as they arrive over a slow line; returns before they were handled."""
        assert self._loop is not None
        for key in keys:
            character = key if len(key) == 1 else None
            self._loop.call_soon_threadsafe(self.app.post_message, events.Key(key, character))

    def click(self, x: int, y: int, times: int = 1) -> None:
        """Click on a cell of the screen."""
        self._call(lambda: self._pilot.click(offset=(x, y), times=times))

    def resize(self, width: int, height: int) -> None:
        self._call(lambda: self._pilot.resize_terminal(width, height))

    def text(self) -> str:
        """What is on the screen, without styles."""
        return self._once_laid_out(lambda: _text_of(self.app))

    def rows(self) -> list[dict[str, str]]:
        """The cells of the table with the cursor, by the titles of the columns that have room."""

        def cells() -> list[dict[str, str]]:
            table = self.app.table
            columns = [column for column in table.columns if column.title not in table.left_out]
            return [{column.title: column.text(item) for column in columns} for item in table.shown]

        return self._on_loop(cells)

    def styles(self) -> set[Any]:
        """The Rich styles that reach the terminal."""
        strips = self._once_laid_out(lambda: self.app.screen._compositor.render_strips())
        return {segment.style for strip in strips for segment in strip if segment.style}

    def picture(self) -> str:
        """The screen as SVG."""
        return self._once_laid_out(self.app.export_screenshot)

    def wait_for(self, text: str) -> str:
        """Wait until the text is on the screen; answers the screen."""
        return self._wait(lambda screen: text in screen, f"{text!r} to appear")

    def wait_until_gone(self, text: str) -> str:
        """Wait until the text is no longer on the screen."""
        return self._wait(lambda screen: text not in screen, f"{text!r} to go")

    def wait_until(self, holds: Callable[[], object], what: str) -> str:
        """Wait for a condition that the screen does not show."""
        return self._wait(lambda screen: bool(holds()), what)

    def _wait(self, holds: Callable[[str], bool], what: str) -> str:
        screen = ""

        def is_shown() -> bool:
            nonlocal screen
            screen = self.text()
            return holds(screen)

        wait_until(is_shown, lambda: f"{what}; the screen is\n{screen}", WAIT_TIMEOUT_S, max_pause_s=0.15)
        return screen

    # -- the thread ----------------------------------------------------------------------------------------------------

    def _run(self) -> None:
        try:
            asyncio.run(self._main())
        except BaseException as failure:
            self._failure = failure
        finally:
            self._ready.set()

    async def _main(self) -> None:
        self._loop, self._end = asyncio.get_running_loop(), asyncio.Event()
        async with self.app.run_test(size=self._size) as pilot:
            self._pilot = pilot
            self._ready.set()
            self._watch_stalls(time.thread_time())
            await self._end.wait()
            self.app.collector.close()

    def _watch_stalls(self, before_s: float) -> None:
        """A call of the loop and not a task, which would wait for one more turn of the loop."""
        assert self._loop is not None
        now_s = time.thread_time()
        self.stall_ms = max(self.stall_ms, (now_s - before_s) * 1000)
        self._loop.call_later(_BEAT_S, self._watch_stalls, now_s)

    def _call(self, make: Callable[[], Any]) -> Any:
        """Await something in the application's loop and context. Raises the exception that ended the application."""
        assert self._loop is not None
        if self.app._exception is not None:
            raise self.app._exception

        async def run() -> Any:
            with self.app._context():
                return await make()

        return asyncio.run_coroutine_threadsafe(run(), self._loop).result(START_TIMEOUT_S)

    def _on_loop(self, make: Callable[[], Any]) -> Any:
        async def run() -> Any:
            return make()

        return self._call(run)

    def _once_laid_out(self, make: Callable[[], Any]) -> Any:
        """Textual gives widgets their new sizes some turns of the loop after their new content. A screen drawn in
        between has, for example, the title of a finished job without the job's results."""

        async def run() -> Any:
            while awaits_layout(self.app):
                await asyncio.sleep(_BEAT_S)
            return make()

        return self._call(run)


def awaits_layout(app: DashboardApp) -> bool:
    widgets = app.screen.walk_children(Widget, with_self=True)
    return any(widget._layout_required or widget._scroll_required or widget.message_queue_size for widget in widgets)


def _text_of(app: DashboardApp) -> str:
    update = app.screen._compositor.render_update(full=True, screen_stack=app._background_screens)
    return "\n".join("".join(strip.text for strip in line) for line in update.strips)


@contextmanager
def dashboard(
    bootstrap: str,
    view: str = "topics",
    about: str = "",
    *,
    size: tuple[int, int] = (120, 40),
    context: str | None = None,
    read_only: bool = False,
    properties: Sequence[str] = (),
) -> Iterator[Dashboard]:
    """The dashboard on a cluster."""
    target = ClusterTarget(None if context else bootstrap, context, properties=properties)
    cluster = ShownCluster(target, resolve_connection(target), read_only=read_only)
    app = DashboardApp(cluster, lambda deliver: Collector(cluster.connect, deliver), first=(view, about))
    running = Dashboard(app, size)
    running.start()
    try:
        yield running
    finally:
        running.stop()
