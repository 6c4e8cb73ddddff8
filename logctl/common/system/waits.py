"""Waits that Ctrl-C interrupts. On Windows, Python notices Ctrl-C only after a wait for a socket or a lock is over."""

from __future__ import annotations

import math
import sys
import time
from collections.abc import Callable
from typing import Final

_SLICE_S: Final = 0.1


def wait_interruptibly[Result](wait: Callable[[float | None], Result], timeout_s: float | None = None) -> Result:
    """Return `wait(timeout_s)`. Like `Event.wait`, the function must return a false value when its time is over."""
    if sys.platform != "win32":
        return wait(timeout_s)
    left_s = math.inf if timeout_s is None else timeout_s
    end_s = time.monotonic() + left_s
    while True:
        result = wait(min(left_s, _SLICE_S))
        if result or (left_s := end_s - time.monotonic()) <= 0:
            return result
