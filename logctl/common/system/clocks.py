"""The clock that includes the time during which the machine is suspended."""

from __future__ import annotations

import sys
import time


def boot_time_s() -> float:
    """A monotonic clock that runs on while the machine is suspended, for times that other machines count too."""
    if sys.platform == "win32":
        return time.monotonic()
    return time.clock_gettime(getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))  # the latter does so on macOS
