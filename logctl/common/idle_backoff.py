"""Decides how long a watcher waits before it reads data again that has not changed.

Kafka's protocol has no request for only the changes, so a watcher saves traffic by asking less often. The pause grows
with the size of the read and with the time for which the data has stayed the same. A small cluster is thus read at
the usual interval, and so is any cluster while its data changes.
"""

from __future__ import annotations

from typing import Final, NamedTuple


class IdleBudget(NamedTuple):
    """The traffic that reading unchanged data may cause, and the longest pause that is accepted for it."""

    bytes_per_s: float
    max_pause_s: float


FOR_FIGURES: Final = IdleBudget(1300.0, 45.0)
"""For offsets, sizes and other data that changes with the clients' traffic."""
FOR_SETTINGS: Final = IdleBudget(300.0, 300.0)
_MIN_PAUSE_S: Final = 5.0
"""A shorter pause saves too little to be worth older data."""


class IdleBackoff:
    """The backoff of one repeated read."""

    def __init__(self, budget: IdleBudget = FOR_FIGURES) -> None:
        self._budget = budget
        self._state: object = None
        self._changed_s = 0.0

    def pause_s(self, state: object, read_bytes: int, now_s: float) -> float:
        """Take the result of a read, and return the least pause before the next read.

        `state` is equal for reads between which nothing has changed. None always counts as a change.
        """
        if state is None or state != self._state:
            self._state, self._changed_s = state, now_s
        pause_s = min(now_s - self._changed_s, read_bytes / self._budget.bytes_per_s, self._budget.max_pause_s)
        return pause_s if pause_s >= _MIN_PAUSE_S else 0.0
