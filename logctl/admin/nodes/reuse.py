"""Decides how long data of a cluster is reused: the longer, the more CPU time or traffic its read costs."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

from logctl.common.idle_backoff import IdleBackoff, IdleBudget

_CHEAP_S: Final = 0.02
"""Data that costs less CPU time is read in every round."""
_LONGEST_S: Final = 120.0


class Reuse:
    def __init__(self, cpu_clock: Callable[[], float] = time.thread_time) -> None:
        self._cpu_clock = cpu_clock
        self._until_s: dict[str, float] = {}
        self._backoffs: dict[str, IdleBackoff] = {}

    def is_fresh(self, name: str, now_s: float) -> bool:
        return name in self._until_s and now_s < self._until_s[name]

    @contextmanager
    def reading(self, name: str, now_s: float, factor: float) -> Iterator[None]:
        """Around a read, whose result then stays fresh for `factor` times its CPU time. The first read also pays for
        imports, and a failed read has no result, so neither is reused."""
        is_first = name not in self._until_s
        self._until_s[name] = now_s
        began_s = self._cpu_clock()
        yield
        cost_s = self._cpu_clock() - began_s
        if cost_s >= _CHEAP_S and not is_first:
            self._until_s[name] = now_s + min(cost_s * factor, _LONGEST_S)

    def keep_if_idle(self, name: str, now_s: float, state: object, read_bytes: int, budget: IdleBudget) -> None:
        """After a read, keep the result fresh for longer if `state` is the same as after the earlier reads."""
        pause_s = self._backoffs.setdefault(name, IdleBackoff(budget)).pause_s(state, read_bytes, now_s)
        self._until_s[name] = max(self._until_s.get(name, now_s), now_s + pause_s)


class NoReuse(Reuse):
    """Has everything read in every round."""

    def is_fresh(self, name: str, now_s: float) -> bool:
        return False
