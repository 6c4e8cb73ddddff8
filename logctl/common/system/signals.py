"""The signals that end a process, and timers that work with signals."""

from __future__ import annotations

import os
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

if sys.platform == "win32":
    TERMINATION_SIGNALS: Final = (signal.SIGTERM, signal.SIGBREAK)
else:
    TERMINATION_SIGNALS: Final = (signal.SIGTERM, signal.SIGHUP)


def end_by_signal(number: int) -> None:
    """End the process as the signal does by default."""
    if sys.platform == "win32":
        os._exit(128 + number)  # the default is the exit code 3, which has another meaning in logctl
    signal.signal(number, signal.SIG_DFL)
    signal.raise_signal(number)


@contextmanager
def signal_timer(
    expire: Callable[[], None], after_s: float, every_s: float, *, cpu_time: bool = False
) -> Iterator[None]:
    """Interrupt the block with calls of `expire`. Does nothing outside the main thread, and on Windows."""
    if sys.platform == "win32" or threading.current_thread() is not threading.main_thread():
        yield
        return
    number, clock = (signal.SIGVTALRM, signal.ITIMER_VIRTUAL) if cpu_time else (signal.SIGALRM, signal.ITIMER_REAL)
    handler = signal.signal(number, lambda number, frame: expire())
    timer = signal.setitimer(clock, after_s, every_s)
    try:
        yield
    finally:
        signal.setitimer(clock, *timer)
        signal.signal(number, handler)
