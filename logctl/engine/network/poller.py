"""asyncio's loop with two additions, both in the selector, which asyncio lets one choose.

*A callback that runs last in every iteration with ready descriptors.* A tick ends when every readable connection has
been handled. asyncio has `call_soon` for that, but runs its callbacks in the next iteration, after polling once more.
So whenever the selector reports ready descriptors, it reports one more at the end, a pipe that is never really ready
and whose reader is the callback. That saves a poll and an iteration for each tick.

*Direct calls, with epoll.* On a node that is not saturated most iterations have a few readable connections and
no more, and asyncio's bookkeeping costs as much as a small request. In that case the selector calls the readers and
the last callback itself and polls again. It returns to asyncio when a timer is due, when a callback was scheduled, or
when anything else is ready, so no callback runs later than without direct calls.
"""

from __future__ import annotations

import os
import select
import selectors
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from time import monotonic, perf_counter
from typing import Any, Final

from logctl.engine.network.event_loop import asyncio

_EVENTS_MAX: Final = 32


class LoopTimes:
    """How long the loop has waited for descriptors and timers, and when it last woke, by `perf_counter`."""

    __slots__ = ("idle_s", "woke_s")

    def __init__(self) -> None:
        self.idle_s = 0.0
        self.woke_s = perf_counter()

    def timed[Ready](self, wait: Callable[..., Ready], *args: object) -> Ready:
        """Count the time of `wait(*args)` as idle."""
        begun_s = perf_counter()
        ready = wait(*args)
        self.woke_s = perf_counter()
        self.idle_s += self.woke_s - begun_s
        return ready


class _TickSelector(selectors.DefaultSelector):
    """`readers`: the callbacks that may be called directly, by descriptor. `report` gets their exceptions."""

    def __init__(self, report: Callable[[dict[str, Any]], None]) -> None:
        super().__init__()
        self.readers: dict[int, Callable[[], object]] = {}
        self.last: selectors.SelectorKey | None = None
        self.last_callback: Callable[[], object] = lambda: None
        self.loop_has_work = False
        self.times: LoopTimes | None = None
        self._report = report
        self._epoll: Any = select.epoll.fromfd(os.dup(self.fileno())) if hasattr(select, "epoll") else None

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        if self._epoll is not None and timeout and self.last is not None:
            if not self._call_readers(timeout):
                return []
            timeout = 0
        ready = super().select(timeout) if self.times is None else self.times.timed(super().select, timeout)
        if ready and self.last is not None:
            ready.append((self.last, selectors.EVENT_READ))
        return ready

    def _call_readers(self, timeout_s: float) -> bool:
        """Poll and call until asyncio has to take over; returns whether descriptors are ready for asyncio."""
        poll = self._epoll.poll if self.times is None else partial(self.times.timed, self._epoll.poll)
        readers, readable = self.readers, select.EPOLLIN
        until_s = monotonic() + timeout_s
        self.loop_has_work = False
        while events := poll(timeout_s, _EVENTS_MAX):
            for descriptor, mask in events:
                if mask != readable or descriptor not in readers or len(events) == _EVENTS_MAX:
                    return True
            try:
                try:
                    for descriptor, _ in events:
                        if (reader := readers.get(descriptor)) is not None:  # an earlier reader may have removed it
                            reader()
                finally:
                    self.last_callback()
            except Exception as error:
                self._report({"message": "The node failed to handle input from a socket or pipe", "exception": error})
            timeout_s = until_s - monotonic()
            if self.loop_has_work or timeout_s <= 0:
                break
        return False

    def close(self) -> None:
        if self._epoll is not None:
            self._epoll.close()
        super().close()


class TickLoop(asyncio.SelectorEventLoop):
    """An event loop that can run a callback at the end of each iteration with I/O."""

    def __init__(self) -> None:
        self._tick_selector = _TickSelector(self.call_exception_handler)
        super().__init__(self._tick_selector)
        self._marker = self._marker_writer = -1
        self._posted: deque[tuple[Callable[..., object], tuple[Any, ...]]] = deque()
        self._wakeup, self._wakeup_writer = os.pipe()
        self.add_reader(self._wakeup, self._run_posted)

    def post(self, callback: Callable[..., object], *args: Any) -> None:
        """Run a callback of another thread as a reader, which saves two iterations against `call_soon_threadsafe`."""
        self._posted.append((callback, args))
        os.write(self._wakeup_writer, b"\0")

    def _run_posted(self) -> None:
        os.read(self._wakeup, 1)
        callback, args = self._posted.popleft()
        callback(*args)

    def at_end_of_turn(self, callback: Callable[[], object]) -> None:
        """Run `callback` after all other callbacks of every iteration in which a descriptor was ready."""
        assert self._marker < 0, "one is enough"
        self._marker, self._marker_writer = os.pipe()
        self.add_reader(self._marker, callback)
        self._tick_selector.last = self._tick_selector.get_key(self._marker)
        self._tick_selector.last_callback = callback

    def add_reader(self, fd: Any, callback: Callable[..., object], *args: Any) -> None:  # type: ignore[override]
        super().add_reader(fd, callback, *args)
        self._tick_selector.readers[self._tick_selector.get_key(fd).fd] = partial(callback, *args) if args else callback

    def remove_reader(self, fd: Any) -> bool:
        if not self.is_closed():
            with suppress(KeyError):
                del self._tick_selector.readers[self._tick_selector.get_key(fd).fd]
        return super().remove_reader(fd)

    def call_soon(self, *args: Any, **options: Any) -> asyncio.Handle:  # type: ignore[override]
        self._tick_selector.loop_has_work = True
        return super().call_soon(*args, **options)

    def call_at(self, *args: Any, **options: Any) -> asyncio.TimerHandle:  # type: ignore[override]
        self._tick_selector.loop_has_work = True
        return super().call_at(*args, **options)

    def stop(self) -> None:
        self._tick_selector.loop_has_work = True
        super().stop()

    def measure(self) -> LoopTimes:
        """Keep these times from now on."""
        self._tick_selector.times = LoopTimes()
        return self._tick_selector.times

    def stop_measuring(self) -> None:
        self._tick_selector.times = None

    def close(self) -> None:
        """Close the loop."""
        if self._marker >= 0:
            self._tick_selector.last = None
            self.remove_reader(self._marker)
            os.close(self._marker)
            os.close(self._marker_writer)
            self._marker = -1
        if self.remove_reader(self._wakeup):
            os.close(self._wakeup)
            os.close(self._wakeup_writer)
            self._wakeup_writer = -1
        super().close()
