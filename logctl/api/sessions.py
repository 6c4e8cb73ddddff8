"""Gives each call a session of its own, so that threads neither share sockets nor wait for each other.

A session starts without cached metadata, as a command does. Calls in quick succession reuse a client, and so need no
new TLS handshake and login. A client that was idle for longer is closed: its brokers may have restarted meanwhile.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from logctl.admin.contexts.session import Session, session_with
from logctl.admin.contexts.target import ClusterTarget, resolve_connection
from logctl.api.messages import Messages, hints_in_tracebacks, refuse_prompt, trace_to_logger
from logctl.client.connection.client import Client
from logctl.client.deadline import Deadline
from logctl.common.advice import advising
from logctl.common.errors import Cancelled, DeadlineExceeded, Unreachable, UsageError

_IDLE_MAX_S: Final = 2.0


class Sessions:
    """The sessions of one connection. The context and its secrets are read once."""

    def __init__(self, target: ClusterTarget, timeout_s: float) -> None:
        trace_to_logger()
        self.target = target
        self.settings = resolve_connection(target._replace(broker_optional=True), refuse_prompt, timeout_s)
        self.closed = threading.Event()
        self._timeout_s = timeout_s
        self._lock = threading.Lock()
        self._idle_since_s: dict[Client, float] = {}
        self._running: set[Deadline] = set()
        for sentence in self.settings.warnings:
            Messages().warn(sentence)

    @contextmanager
    def open(self, messages: Messages | None = None, target: ClusterTarget | None = None) -> Iterator[Session]:
        """Open a session for one call. `target`: the connection's target with the services of this call."""
        target, front_end = target or self.target, (messages or Messages()).front_end()
        with hints_in_tracebacks(), advising(target):
            if not (self.settings.addresses or target.broker_optional):
                hint = "pass connect() a bootstrap address or a context that has one, or start a node with `logctl up`"
                raise UsageError("the connection has no broker address", hint)
            with (
                self._client() as client,
                session_with(self.settings, target, self._timeout_s, front_end, client) as session,
                self._cancellable(session.deadline),
            ):
                yield session

    def close(self) -> None:
        """Cancel the running calls, and close the idle clients."""
        with self._lock:
            self.closed.set()
            for deadline in self._running:
                deadline.cancel()
            self._close_idle(0.0)

    @contextmanager
    def _client(self) -> Iterator[Client]:
        with self._lock:
            self._close_idle(_IDLE_MAX_S)
            client = self._idle_since_s.popitem()[0] if self._idle_since_s else self.settings.client()
        try:
            yield client
        except BaseException:
            client.close()  # responses may be outstanding
            raise
        with self._lock:
            if self.closed.is_set():
                client.close()
            else:
                self._idle_since_s[client] = time.monotonic()

    @contextmanager
    def _cancellable(self, deadline: Deadline) -> Iterator[None]:
        with self._lock:
            if self.closed.is_set():
                raise UsageError("the connection is closed", "use the connection and its plans inside the `with` block")
            self._running.add(deadline)
        try:
            yield
        except (DeadlineExceeded, Unreachable) as error:
            if deadline.cancelled:
                raise Cancelled("the call was cancelled") from error
            raise
        finally:
            with self._lock:
                self._running.remove(deadline)

    def _close_idle(self, idle_s: float) -> None:
        for client, since_s in list(self._idle_since_s.items()):
            if time.monotonic() - since_s >= idle_s:
                del self._idle_since_s[client]
                client.close()
