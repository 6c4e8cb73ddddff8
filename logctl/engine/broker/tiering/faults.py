"""Why a task of tiered storage cannot go on, and when to try again."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from logctl.common.errors import LogctlError

_FIRST_BACKOFF_MS: Final = 500
_LONGEST_BACKOFF_MS: Final = 30_000


class ReadPending(Exception):
    """A request needs something from remote storage that has not arrived yet."""


class TaskFault:
    """`message` is empty while the task succeeds. The node's log gets the first error of a series, and its end."""

    __slots__ = ("_backoff_ms", "_log", "_longest_ms", "_task", "hint", "message", "retry_ms", "since_ms")

    def __init__(self, task: str, log: Callable[[str], None]) -> None:
        self.message = self.hint = ""
        self.since_ms = -1
        self.retry_ms = 0
        self._task = task
        self._log = log
        self._backoff_ms = 0
        self._longest_ms = _LONGEST_BACKOFF_MS

    def failed(self, error: LogctlError, now_ms: int, backoff_ms: int = 0) -> None:
        """Without `backoff_ms` the pause doubles with each failure."""
        if not self.message:
            self.since_ms = now_ms
            self._log(f"{self._task} failed: {error.message}. {error.hint}".removesuffix(". "))
        self.message, self.hint = error.message, error.hint
        self._backoff_ms = min(max(2 * self._backoff_ms, _FIRST_BACKOFF_MS), _LONGEST_BACKOFF_MS)
        self.retry_ms = now_ms + (backoff_ms or self._backoff_ms)
        self._longest_ms = backoff_ms or _LONGEST_BACKOFF_MS

    @property
    def retry_text(self) -> str:
        """For a task that is repeated at `retry_ms`."""
        return f"The broker retries the failed tiered storage task, with pauses of at most {self._longest_ms // 1000} s"

    def succeeded(self) -> None:
        if self.message:
            self._log(f"{self._task} works again")
            self.forget()

    def forget(self) -> None:
        """The task is not needed any more."""
        self.message = self.hint = ""
        self.since_ms, self.retry_ms, self._backoff_ms = -1, 0, 0
