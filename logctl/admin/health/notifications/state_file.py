"""Keeps the problems and the outbox of one URL across restarts of the watch."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from pathlib import Path
from typing import Final

from logctl.admin.health.notifications.problems import Problem, ProblemEvent, WatchState, after_restart
from logctl.common.atomic_write import atomic_write
from logctl.common.system.files import open_descriptor
from logctl.common.system.locks import try_lock

_VERSION: Final = 1


class WatchStateFile:
    """A file that cannot be read or written gives only a warning: a full disk must not prevent its own alert.
    `told_ms`: the time of each open problem's last message, by the problem's key; loaded and saved with the state."""

    def __init__(self, path: Path, warn: Callable[[str], None]) -> None:
        self.path = path
        self.told_ms: dict[str, int] = {}
        self._warn = warn
        self._lock: int | None = None
        self._saved: tuple[WatchState, dict[str, int]] | None = None
        self._is_failing = False

    def claim(self) -> bool:
        """Lock the file until `close`. Return False if another watch has the lock."""
        try:
            self.path.parent.mkdir(0o700, parents=True, exist_ok=True)
            self._lock = open_descriptor(self.path.with_suffix(".lock"), os.O_WRONLY | os.O_CREAT, 0o600)
            return try_lock(self._lock)
        except OSError as error:
            self._report(error)
            return True

    def close(self) -> None:
        if self._lock is not None:
            os.close(self._lock)
            self._lock = None

    def load(self) -> WatchState:
        try:
            stored = json.loads(self.path.read_bytes())
            if stored["version"] != _VERSION:
                raise ValueError(stored["version"])
            self.told_ms = {key: int(at_ms) for key, at_ms in dict(stored.get("told_ms", {})).items()}
            problems = [
                Problem(**{name: one[name] for name in Problem._fields if name in one}) for one in stored["problems"]
            ]
            return after_restart(WatchState(problems, [ProblemEvent(**fields) for fields in stored["outbox"]]))
        except FileNotFoundError, NotADirectoryError:
            pass
        except OSError, ValueError, KeyError, TypeError:
            self._warn(f"cannot read {self.path}, so the present problems are announced again")
        return WatchState()

    def save(self, state: WatchState) -> None:
        if (state, self.told_ms) == self._saved:
            return
        document = {
            "version": _VERSION,
            "problems": [problem._asdict() for problem in state.problems],
            "outbox": [event._asdict() for event in state.outbox],
            "told_ms": self.told_ms,
        }
        try:
            atomic_write(self.path, json.dumps(document), 0o600, durable=True)
            self._saved, self._is_failing = (state, dict(self.told_ms)), False
        except OSError as error:
            self._report(error)

    def _report(self, error: OSError) -> None:
        if not self._is_failing:
            self._warn(f"cannot write {self.path}: {error.strerror}; a restart of the watch may repeat messages")
        self._is_failing = True
