"""Reads for a form, in a thread beside the screen."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any, NamedTuple

from logctl.admin.changes.guard import READ_ONLY
from logctl.common.errors import DeadlineExceeded, LogctlError, Unreachable, unexpected

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.client.deadline import Deadline
    from logctl.tui.data.cluster import ShownCluster


class FormLookup(NamedTuple):
    """`key` comes back with the result."""

    key: object
    read: Callable[[Session], Any]


class LookupWorker:
    """Reads in order, in a session that refuses changes. `deliver` is called in the thread, with the key and either
    the result or a LogctlError. `delay_s`: how long a lookup waits for its replacement before it starts."""

    def __init__(self, cluster: ShownCluster, deliver: Callable[[object, Any], None], delay_s: float = 0.0) -> None:
        self._cluster = cluster
        self._deliver = deliver
        self._delay_s = delay_s
        self._waiting: list[FormLookup] = []
        self._due_s = 0.0
        self._deadline: Deadline | None = None
        self._is_closed = False
        self._changed = threading.Condition()
        self._thread = threading.Thread(target=self._work, name="form lookups", daemon=True)

    def add(self, lookup: FormLookup) -> None:
        with self._changed:
            self._waiting.append(lookup)
            self._due_s = time.monotonic() + self._delay_s
            self._changed.notify()
        if self._thread.ident is None:
            self._thread.start()

    def clear(self) -> None:
        """Drop the waiting lookups, and end the running one."""
        with self._changed:
            self._waiting.clear()
            if self._deadline is not None:
                self._deadline.cancel()

    def close(self) -> None:
        with self._changed:
            self._is_closed = True
            self.clear()
            self._changed.notify()

    def _next(self) -> FormLookup | None:
        with self._changed:
            while not self._is_closed:
                wait_s = self._due_s - time.monotonic() if self._waiting else None
                if wait_s is not None and wait_s <= 0:
                    return self._waiting.pop(0)
                self._changed.wait(wait_s)
        return None

    def _work(self) -> None:
        session: Session | None = None
        with ExitStack() as connection:
            while (lookup := self._next()) is not None:
                try:
                    session = (session or connection.enter_context(self._cluster.connect())).renewed()
                    self._deadline = session.deadline
                    result = lookup.read(session._replace(guard=READ_ONLY))
                except LogctlError as error:
                    result = error
                except Exception as bug:
                    result = unexpected(bug)
                if session is None or not session.deadline.cancelled:
                    self._deliver(lookup.key, result)
                if isinstance(result, DeadlineExceeded | Unreachable):
                    connection.close()
                    session = None
