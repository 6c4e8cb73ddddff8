"""What one broker was told, another shows a moment later: looking until all is as it should be."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import TypeVar

Seen = TypeVar("Seen")


def settles(look: Callable[[], Seen], wanted: Seen, timeout_s: float = 20.0) -> None:
    """Look until `wanted` is seen; when time is up, fail with the difference that is left."""
    deadline = time.monotonic() + timeout_s
    seen, pause_s = look(), 0.05
    while seen != wanted and time.monotonic() < deadline:
        time.sleep(pause_s)
        seen, pause_s = look(), min(pause_s * 1.5, 0.3)
    assert seen == wanted, f"{seen!r} instead of {wanted!r}"
