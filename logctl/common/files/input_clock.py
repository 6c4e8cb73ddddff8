"""A clock that stands still while the process waits for the user's input: --timeout limits the cluster's answers, not
the typing of a password or the program that writes to a pipe."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager

_waited_s = 0.0


def clock_s() -> float:
    """The monotonic clock, less the finished waits for input."""
    return time.monotonic() - _waited_s


@contextmanager
def waiting_for_input() -> Iterator[None]:
    global _waited_s
    began_s = time.monotonic()
    try:
        yield
    finally:
        _waited_s += time.monotonic() - began_s
