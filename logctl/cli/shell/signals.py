"""Turns signals into KeyboardInterrupt: termination signals during a change, and Ctrl-C during a blocking read."""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import Final

from logctl.common.system.signals import TERMINATION_SIGNALS, end_by_signal, signal_timer

SIGNAL_CHECK_S: Final = 0.2


@contextmanager
def termination_as_interrupt() -> Iterator[None]:
    """Turn SIGTERM and SIGHUP into KeyboardInterrupt during the block, and end the process after the block.

    Only the first signal interrupts: `timeout` sends two. A signal that is ignored (`nohup`) or handled stays so.
    """
    received: list[int] = []

    def interrupt(number: int, frame: object) -> None:
        received.append(number)
        if len(received) == 1:
            raise KeyboardInterrupt

    candidates = TERMINATION_SIGNALS if threading.current_thread() is threading.main_thread() else ()
    handled = [number for number in candidates if signal.getsignal(number) is signal.SIG_DFL]
    for number in handled:
        signal.signal(number, interrupt)
    try:
        yield
    finally:
        for number in handled:
            signal.signal(number, signal.SIG_DFL)
        if received:
            end_by_signal(received[0])


def interruptible_reads() -> AbstractContextManager[None]:
    """Interrupt blocking reads with a timer, so that Python runs the pending signal handlers and reads again.

    Otherwise a signal that arrives just before the read begins has no effect until there is input.
    """
    return signal_timer(lambda: None, SIGNAL_CHECK_S, SIGNAL_CHECK_S)
