"""The sessions that the dashboard's reads share. Each session has a connection to each broker that it has asked."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

Connect = Callable[[], AbstractContextManager["Session"]]

_PERMANENT_SESSIONS: Final = 2
_SPARE_IDLE_S: Final = 20.0
"""A session beyond the permanent sessions is closed after this time without use."""


class _PooledSession:
    def __init__(self) -> None:
        self.stack = ExitStack()
        self.session: Session | None = None
        self.is_lent = False
        self.returned_s = 0.0


class SessionPool:
    """Keeps two sessions open. While both are in use it opens spare sessions, so that a broker which does not answer
    one read holds up no other read. A spare session is closed when it has been idle for a while."""

    def __init__(self, connect: Connect, clock: Callable[[], float] = time.monotonic) -> None:
        self._connect = connect
        self._clock = clock
        self._sessions: list[_PooledSession] = []
        self._last_of_thread = threading.local()
        self._is_closed = False
        self._returned = threading.Condition()

    @contextmanager
    def borrow(self, patience_s: float = 0.0) -> Iterator[Session]:
        """Lend a session with a new deadline. `patience_s`: how long to wait before a spare session is used.

        After an exception the session is closed, because its connections may be half open.
        """
        pooled, is_sound = self._take(patience_s), False
        try:
            if pooled.session is None:  # outside the lock, because the demo waits for its cluster here
                pooled.session = pooled.stack.enter_context(self._connect())
            yield pooled.session.renewed()
            is_sound = True
        finally:
            with self._returned:
                pooled.is_lent, pooled.returned_s = False, self._clock()
                if not is_sound:
                    self._discard(pooled)
                self._discard_unneeded()
                self._returned.notify_all()

    def close(self) -> None:
        """Close the idle sessions now, and the others when they are returned."""
        with self._returned:
            self._is_closed = True
            self._discard_unneeded()

    def _take(self, patience_s: float) -> _PooledSession:
        with self._returned:
            self._returned.wait_for(self._has_permanent_session, patience_s)
            # A session keeps what was derived from its metadata, so a thread's last session is the cheapest.
            last = getattr(self._last_of_thread, "session", None)
            preferred = [pooled for pooled in self._sessions[:_PERMANENT_SESSIONS] if pooled is last]
            taken = next((pooled for pooled in (*preferred, *self._sessions) if not pooled.is_lent), None)
            if taken is None:
                self._sessions.append(taken := _PooledSession())
            taken.is_lent, self._last_of_thread.session = True, taken
            return taken

    def _has_permanent_session(self) -> bool:
        return sum(pooled.is_lent for pooled in self._sessions[:_PERMANENT_SESSIONS]) < _PERMANENT_SESSIONS

    def _discard_unneeded(self) -> None:
        for pooled in self._sessions[0 if self._is_closed else _PERMANENT_SESSIONS :]:
            if not pooled.is_lent and (self._is_closed or self._clock() - pooled.returned_s >= _SPARE_IDLE_S):
                self._discard(pooled)

    def _discard(self, pooled: _PooledSession) -> None:
        self._sessions.remove(pooled)
        pooled.stack.close()
