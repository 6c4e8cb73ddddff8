"""One deadline for everything a command does: connect, send, retry, and watch the outcome.

It can be cancelled from another thread: then no time is left, for the whole work and for all its parts. Whatever waits
for a broker stops within 0.2 s, with the errors of a deadline that has passed; `cancelled` distinguishes the two. Only
the resolution of a name is waited for.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Sequence
from typing import Any, Final

from logctl.common.errors import OperationFailed
from logctl.common.system.waits import wait_interruptibly

LOOK_AGAIN_S: Final = 0.2
"""How often a wait checks whether its deadline was cancelled."""


class _ThisThread(threading.local):
    end_turn: Callable[[Sequence[Any], float], bool] | None = None
    """Set in a read that takes turns with others (turns.py), and called with the links and the time of each wait."""


this_thread: Final = _ThisThread()


def request_timeout_ms(timeout_s: float) -> int:
    """A timeout as a request carries it: positive, and within an int32 (24.8 days)."""
    return max(1, min(int(timeout_s * 1000), 0x7FFFFFFF))


def now_ms() -> int:
    """The wall clock, for timestamps of records."""
    return time.time_ns() // 1_000_000


class Deadline:
    """A moment on the monotonic clock. What is left of it is handed down instead of a timeout per call. `whole`: the
    deadline of the work that this one is a part of."""

    __slots__ = ("_cancelled", "_clock", "_end_s", "_whole", "timeout_s")

    def __init__(
        self, timeout_s: float, clock: Callable[[], float] = time.monotonic, whole: Deadline | None = None
    ) -> None:
        self.timeout_s = timeout_s
        self._clock = clock
        self._end_s = clock() + timeout_s
        self._whole = whole
        self._cancelled: threading.Event = threading.Event() if whole is None else whole._cancelled

    @property
    def left_s(self) -> float:
        """Seconds left, never below zero."""
        return 0.0 if self.cancelled else max(0.0, self._end_s - self._clock())

    @property
    def elapsed_s(self) -> float:
        """Seconds used, also beyond the end."""
        return self.timeout_s - (self._end_s - self._clock())

    @property
    def left_ms(self) -> int:
        """The time left as the timeout field of a request."""
        return request_timeout_ms(self.left_s)

    @property
    def expired(self) -> bool:
        return self.left_s <= 0.0

    @property
    def cancelled(self) -> bool:
        return self._cancelled.is_set()

    @property
    def cancellation(self) -> threading.Event:
        """Set by `cancel`. For work that has no time limit as a whole, but must end with this deadline's work."""
        return self._cancelled

    def cancel(self) -> None:
        """End it now, for good: neither `extend` nor `renew` gives it time again. From any thread."""
        self._cancelled.set()

    @property
    def limit(self) -> str:
        """When the time was over, as the end of a message: 'within 10 s'."""
        shown_s = round(self.timeout_s, 2 if self.timeout_s >= 1 else 3)  # a part of a deadline has any fraction
        return "before the operation was cancelled" if self.cancelled else f"within {shown_s:g} s"

    def at_most(self, timeout_s: float) -> Deadline:
        """An earlier deadline for one part of the work, never later than this one."""
        return Deadline(min(timeout_s, self.left_s), self._clock, self)

    def at_least(self, timeout_s: float) -> Deadline:
        """A deadline for one part of the work that may end later than this one. Both are cancelled together."""
        return Deadline(max(timeout_s, self.left_s), self._clock, self)

    def extend(self, seconds: float) -> None:
        """Move the end, here and of the whole work: a wait that a broker's quota demands does not count."""
        self._end_s += seconds
        if self._whole is not None:
            self._whole.extend(seconds)

    def renew(self) -> None:
        """All the time there was at first, from now on: what takes long has got on."""
        self._end_s = self._clock() + self.timeout_s

    def pause(self, seconds: float) -> None:
        """Sleep, but not past the deadline."""
        if this_thread.end_turn is None:
            wait_interruptibly(self._cancelled.wait, min(seconds, self.left_s))
            return
        end_s = time.monotonic() + min(seconds, self.left_s)
        while not self.cancelled and (left_s := end_s - time.monotonic()) > 0:
            this_thread.end_turn((), min(left_s, LOOK_AGAIN_S))


class Backoff:
    """Waiting times between attempts: doubling from `first_s` to one second."""

    __slots__ = ("_next_s",)

    def __init__(self, first_s: float = 0.05) -> None:
        self._next_s = first_s

    def pause(self, deadline: Deadline) -> None:
        deadline.pause(self._next_s)
        self._next_s = min(1.0, self._next_s * 2)


def wait_until(
    is_met: Callable[[], bool], deadline: Deadline, first_s: float = 0.05, *, checks_at_end: bool = True
) -> bool:
    """Poll a condition with a `Backoff`, and return whether it was met by the deadline.

    `checks_at_end`: whether to check once more after the last pause. A request under the same deadline would then fail
    with its own error.
    """
    backoff = Backoff(first_s)
    while not is_met():
        if deadline.expired:
            return False
        backoff.pause(deadline)
        if deadline.expired and not checks_at_end:
            return False
    return True


def wait_for(is_met: Callable[[], bool], failure: str, deadline: Deadline, hint: str = "repeat the command") -> None:
    """Wait for a condition. Raises OperationFailed at the deadline, with a message that begins with `failure`."""
    if not wait_until(is_met, deadline, 0.01, checks_at_end=False):
        raise OperationFailed(f"{failure} {deadline.limit}", hint)
