"""Waiting for a condition with a deadline, in place of a fixed sleep."""

from __future__ import annotations

import time
from collections.abc import Callable


def wait_until(
    condition: Callable[[], object], what: str | Callable[[], str], timeout_s: float = 60.0, max_pause_s: float = 0.1
) -> None:
    """Poll until `condition()` is true. After the timeout fail with `what`; a function can describe the last state."""
    deadline = time.monotonic() + timeout_s
    pause_s = max_pause_s / 10
    before_cpu_s = time.thread_time()
    while not condition():
        assert time.monotonic() < deadline, f"waited {timeout_s:.0f} s for {what() if callable(what) else what}"
        # Many conditions run a command. Polling gets a tenth of a core, and the awaited processes get the rest.
        time.sleep(max(pause_s, min(9 * (time.thread_time() - before_cpu_s), 5 * max_pause_s)))
        pause_s = min(pause_s * 1.2, max_pause_s)
        before_cpu_s = time.thread_time()


def settles[Value](look: Callable[[], Value], wanted: Value, timeout_s: float = 20.0) -> None:
    """Poll until `look()` returns `wanted`. After the timeout fail with the last value."""
    seen = None

    def is_wanted() -> bool:
        nonlocal seen
        seen = look()
        return seen == wanted

    wait_until(is_wanted, lambda: f"{wanted!r}, and last saw {seen!r}", timeout_s, max_pause_s=0.3)
